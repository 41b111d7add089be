"""The loads of bench/packet-rate, by the names that its options and its JSON have."""
from dataclasses import dataclass

from loads import Load

APP, ITEM_BYTES = "app.echo", 16384  # as in bench/echo_app.c
REST_S = 5


@dataclass(frozen=True)
class Case:
    title: str
    load: Load
    workers: int = 0  # behind a director; 0: the clients call one node
    mtu: int = 1500

    def has_application(self) -> bool:
        return bool(self.load.method.startswith("app."))

    def fits_memory(self) -> bool:
        """Whether bench/micro/path_limit.c can make this load."""
        return self.load.kind == "calls" and self.mtu == Case.mtu


def crowd(payload: int, method: str = "echo", clients: int = 1000) -> Load:
    return Load(clients, 1, payload, method=method)


def bulk(method: str = "echo") -> Load:
    return Load(1, 16, 100_000, method=method)


CASES = {
    "forwarded": Case("Forwarded, 32 B, 1,000 clients", crowd(32, APP), 10),
    "forwarded-1k": Case("Forwarded, 1 KB, 1,000 clients", crowd(1000, APP), 10),
    "forwarded-crowd": Case("Forwarded, 32 B, 10,000 clients", crowd(32, APP, 10_000), 10),
    "forwarded-100k": Case("Forwarded, 100 KB", bulk(APP), 3),
    "forwarded-jumbo": Case("Forwarded, 100 KB, MTU 9000", bulk(APP), 3, 9000),
    "echo": Case("Built-in echo, 32 B, 1,000 clients", crowd(32)),
    "echo-100k": Case("Built-in echo, 100 KB", bulk()),
    "resting": Case(f"Built-in echo, 32 B, each client every {REST_S} s", Load(1000, 1, rate=1000 / REST_S)),
    "app": Case("Application, 32 B, 1,000 clients", crowd(32, APP)),
    "app-1k": Case("Application, 1 KB, 1,000 clients", crowd(1000, APP)),
    "app-64": Case("Application, 32 B, 64 in flight", Load(method=APP)),
    "app-100k": Case("Application, 100 KB", bulk(APP)),
    "app-jumbo": Case("Application, 100 KB, MTU 9000", bulk(APP), mtu=9000),
    "download": Case("Stream from an application, 16 KiB items", Load(payload=1, method="app.source", kind="stream")),
    "upload": Case("Stream to an application, 16 KiB items", Load(payload=ITEM_BYTES, method="app.sink", kind="stream")),
}

DRIVERS = {"udp": "`udp`", "af_packet": "`af_packet`", "af_xdp": "`af_xdp`, copy mode", "backend": "`vhost_user`, backend", "frontend": "`vhost_user`, frontend"}
DRIVER_CASES = {"echo": Case("32 B, 1,000 clients", crowd(32)), "echo-1k": Case("1 KB, 1,000 clients", crowd(1000)), "echo-100k": Case("100 KB", bulk())}
STATES = {"busy": "Busy, with one small call in flight", "idle": "Idle, not packed", "packed": "Idle, packed"}
