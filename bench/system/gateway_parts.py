"""The part of bench/run that measures rpcnet-gateway. parts.py explains what a part is."""
import json
import re
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import h2load
from figures import Part, Round
from library_parts import GRPCIO, with_wheels
from loads import Load, grpc_client
from parts import Bench, in_turn
from servers import GRPC, ROOT, Grpc, UdpNode, cpu_s, variant

# servers.py has put tests/harness on the path.
from nodes import run

LOADS = {"64, 32 B": Load(), "1, 32 B": Load(outstanding=1), "16, 100 KB": Load(outstanding=16, payload=100_000)}
H2LOADS = {"64, 32 B, h2load": Load(), "64 connections with 1, 32 B, h2load": Load(64, 1)}
TICK = "1ms"
MONITOR = "127.0.0.1:9090"
FETCH = "import sys, http.client; c = http.client.HTTPConnection(sys.argv[1]); c.request('GET', '/metrics'); print(c.getresponse().read().decode())"
LONGER = 2  # than the usual round, because grpcio answers few calls
PROTO = ("-Ibench/peers", "bench/peers/echo.proto")


class BehindGateway(UdpNode):
    """A gateway, a node and a service, all on core 0. The gateway calls the node over loopback."""
    program: Any = GRPC  # its client
    service: tuple[str, ...] = ()
    options: tuple[str, ...] = ()  # of the gateway
    others: tuple[subprocess.Popen[bytes], ...] = ()

    def launch(self, *command: str | Path) -> None:
        with open(self.work / f"{self.netns}.others.log", "ab") as log:
            self.others += (self.popen("taskset", "-c", "0", *command, stdout=log, stderr=log),)

    def said(self) -> str:
        text: str = (self.work / f"{self.netns}.others.log").read_text(encoding="utf-8")
        if any(process.poll() is not None for process in self.others):
            sys.exit(f"the gateway or the service has ended: {text}")
        return text

    def start(self) -> None:
        cert, key = self.work / "node.crt", self.work / "node.key"
        (self.work / f"{self.netns}.others.log").write_bytes(b"")
        run("ip", "-n", self.netns, "link", "set", "lo", "up")
        super().start()
        self.launch("env", f"RPCNET_APP_SOCKET={self.node.directory}/run/app.sock", *self.service)
        self.wait_for(lambda: self.said() is not None and '"peers.Echo.Call"' in json.dumps(self.ask("apps")))
        self.launch(f"{self.build}/gateway/rpcnet-gateway", "--listen", f"{self.addr}:8080", "--http", MONITOR, "--allow", "peers.Echo.*",
                    "--tls-cert", cert, "--tls-key", key, "--ca", cert, *self.options, "127.0.0.1:8080")
        self.wait_for(lambda: "serves at" in self.said())

    def stop(self) -> None:
        for process in self.others:
            process.kill()
            process.wait()
        self.others = ()
        super().stop()

    def failed_calls(self) -> int:
        """By the gateway's count. A client cancels its open calls when a round ends."""
        codes = dict(re.findall(r'calls_total\{code="(\w+)"\} (\d+)', run("ip", "netns", "exec", self.netns, sys.executable, "-c", FETCH, MONITOR)))
        del codes["OK"]
        return sum(int(count) for code, count in codes.items() if code != "CANCELLED")

    def programs(self) -> dict[str, list[int]]:
        service, gateway = self.others
        return {"gateway_us": [gateway.pid], "node_us": super().pids(), "service_us": [service.pid]}

    def pids(self) -> list[int]:
        return [pid for pids in self.programs().values() for pid in pids]

    def busy_s(self) -> None:
        """All processor time counts, also the node's polling."""


class Grpcio(Grpc):
    """grpcio's own server."""
    service: tuple[str, ...] = ()

    def start(self) -> None:
        self.spawn("taskset", "-c", "0", *self.service, f"{self.addr}:8080", self.work)


def service_in_c(b: Bench) -> tuple[str, ...]:
    library, program = ROOT / b.build / "sdk/app", b.work / "protobuf-echo"
    run("protoc", f"--c_out={b.work}", *PROTO)
    run("gcc", "-O2", "-Iinclude", "bench/peers/protobuf_echo.c", b.work / "echo.pb-c.c", "-o", program,
        f"-L{library}", f"-Wl,-rpath,{library}", "-lrpcnet-app", "-lprotobuf-c")
    return (str(program),)


def service_in_python(b: Bench) -> tuple[str, ...]:
    python = with_wheels(b.work / "gateway", b.options.wheel, GRPCIO.replace("==", "-tools=="))
    run(python, "-m", "grpc_tools.protoc", f"--python_out={b.work}", f"--grpc_python_out={b.work}", *PROTO)
    return "env", f"PYTHONPATH={b.work}", str(python), "bench/peers/python_servicer.py"


def with_grpc(b: Bench, server: Any, load: Load, at_edge: Callable[[], None]) -> Round:
    figures: Round = b.call(server, load, grpc_client, LONGER, at_edge=at_edge)
    del figures["busy_pct"], figures["rps_per_busy_core"]
    return figures


def with_h2load(b: Bench, server: Any, load: Load, at_edge: Callable[[], None]) -> Round:
    """It sends the same message as the client of gRPC C++, which takes more time for a call than some of the servers."""
    def popen(*command: str, **options: Any) -> Any:
        return subprocess.Popen(["ip", "netns", "exec", "rnvsc", *command], **options)

    return h2load.grpc_echo(popen, f"{server.addr}:8080", b.work, load, (load.settle_s(), LONGER * b.seconds), server.pids(), at_edge)


def one_round(b: Bench, server: Any, load: Load, client: Callable[..., Round]) -> Round:
    """Also says how the processor time of a call is shared among the programs behind a gateway."""
    programs = server.programs() if isinstance(server, BehindGateway) else {}
    edges: list[dict[str, float]] = []
    figures = client(b, server, load, lambda: edges.append({key: cpu_s(pids) for key, pids in programs.items()}))
    if failed := figures["errors"] or (isinstance(server, BehindGateway) and server.failed_calls()):
        sys.exit(f"{failed} calls failed")
    used_s = {key: edges[1][key] - edges[0][key] for key in programs}
    servers_us = 1e6 / figures["rps_per_core"]
    return {**figures, "servers_us": servers_us, **{key: servers_us * s / sum(used_s.values()) for key, s in used_s.items()}}


def gateway(b: Bench) -> Part:
    """h2load, or the client of gRPC C++, calls an echo of protobuf messages, with TLS. The servers are
    gRPC C++, grpcio with threads and with asyncio, and a gateway with a node and a service: in C, or the same
    servicers as grpcio's. Each server has core 0, and the processor time of all its processes counts."""
    python = service_in_python(b)
    in_c = variant(BehindGateway, name="gateway, C", service=service_in_c(b))
    kinds = [in_c, variant(in_c, name="gateway, C, tick", options=("--tick", TICK)), Grpc]
    for style in "threads", "asyncio":
        kinds += [variant(BehindGateway, name=f"gateway, {style}", service=(*python, "rpcnet", style)),
                  variant(Grpcio, name=f"grpcio, {style}", service=(*python, "grpcio", style))]
    b.fields.update(python=sys.version.split()[0], peer=GRPCIO)
    with b.servers(*kinds) as servers:
        cases = {name: (load, client) for loads, client in ((H2LOADS, with_h2load), (LOADS, with_grpc)) for name, load in loads.items()}
        yield in_turn({name: {s.name: partial(one_round, b, s, *case) for s in servers} for name, case in cases.items()})
