"""The places of attacks: each has a node, the attacker's network namespace, and honest clients."""

import json
from pathlib import Path

from nodes import World, until
from quic_peer import TIMED

# So low that a slow attacker reaches them.
LOW_LIMITS = {
    "quic": {"max_idle_timeout": "3s", "handshake_timeout": "2s", "max_concurrent_streams": 1000},
    "rpc": {"request_timeout": "2s", "stream_item_timeout": "2s", "max_request_bytes": "1MiB", "max_item_bytes": "1MiB"},
    "limits": {"connections": 48, "half_open": 24, "signing_queue": 24, "streams": 8192, "calls": 1024, "request_buffer": "8MiB",
               "connection_heap": "32MiB", "send_segments": 16384, "bulk_segments": 2048, "stateless_answers": 20000},
}
HELD = {"quic": ["conns", "half_open", "streams", "segs", "sign_jobs", "heap_bytes"], "rpc": ["calls", "body_bytes"], "forward": ["in_flight", "buffers"],
        "apps": ["attached", "in_flight", "waiting"]}
ROUTES = [
    *({"method": m, "idempotent": True} for m in ("echo", "reverse")),
    {"method": "binary_echo", "tags": {"role": "false"}},
    {"method": "health", "tags": {"role": "false"}, "call_all": True, "timeout": "1s"},
    {"method": "*"},  # also takes echo_stream of the honest clients
]


class Place:
    """A node under attack, in a world of its own. workers: how many workers the node has to know
    before a case begins. idle: the resources that it holds without clients. honest: (name, command
    prefix, own address) of each honest client. One client has an address of its own; the other
    shares the attacker's, as behind a NAT. direct: the attacker is at the other end of the node's
    link, because a bridge drops packets with errors in their IP header. Then the node reaches no
    other host."""

    def __init__(self, world, node, workers=0, idle=(), direct=False):
        self.world, self.node, self.workers, self.idle = world, node, workers, dict(idle)
        self.spoilt = False  # the node still holds something, so it is restarted before the next case
        self.addr, self.certs, self.build = (node.place.ip4, 8080), world.certs, world.build
        self.idle_timeout_s = int(node.sections.get("quic", {}).get("max_idle_timeout", "30s").removesuffix("s"))
        self.mac = bytes.fromhex(json.loads(node.place.run("ip", "-j", "link", "show", "eth0"))[0]["address"].replace(":", ""))
        self.attacker = world.place()
        if direct:
            world.bridge.ip(f"link set {node.place.port} nomaster netns {self.attacker.path}")
            self.attacker.ip("link del eth0", f"link set {node.place.port} name eth0", "link set eth0 up", f"address add {self.attacker.ip4}/16 dev eth0")
        other = self.attacker if direct else world.place()
        self.interface, self.attacker_address, self.second_address = "eth0", self.attacker.ip4, "10.88.201.1"
        other.ip("address add 10.88.200.1/16 dev eth0")
        self.attacker.ip(f"address add {self.second_address}/16 dev eth0")
        self.honest = [("own", other.enter, "10.88.200.1"), ("shared", [], self.attacker_address)]
        self.await_ready()

    def await_ready(self):
        """Waits until a case may begin."""

        def knows_all():
            now = self.counters()
            return now["director.workers"] >= self.workers and now["pool.conns_ready"] >= self.workers

        if self.workers:
            until(knows_all, 120, "the director knows its workers")

    def starts(self):
        """Number of starts of the data plane."""
        return self.node.ask("status")["dataplane"]["starts"]

    def counters(self):
        """Counters of the first lcore."""
        return {f"{group}.{name}": value for group, names in self.node.counters()[0].items() for name, value in names.items()}

    def held(self):
        """What the node holds now, beyond what it holds without clients. A director keeps its idle
        connections to workers on purpose, for longer than a case waits."""
        now = self.counters()
        now["quic.conns"] -= now.get("pool.conns_idle", 0)
        names = (f"{group}.{name}" for group, names in HELD.items() for name in names)
        return {name: now[name] for name in names if now.get(name, 0) > self.idle.get(name, 0)}

    def rss_kib(self):
        for line in Path(f"/proc/{self.node.pids()['dataplane']}/status").read_text(encoding="ascii").splitlines():
            if line.startswith("VmRSS"):
                return int(line.split()[1])
        return 0

    def enter(self):
        self.attacker.move_in()

    def renew(self):
        self.node.end()
        self.node.start()

    def close(self):
        status = self.node.stop()
        self.world.close()
        return status


def small(slow):
    world = World()
    node = world.add("node", lcores={"cores": [0]}, **LOW_LIMITS)
    node.start()
    return Place(world, node, direct=True)


def alone(slow):
    world = World()
    http = {"enabled": True, "listen": "0.0.0.0:9464", "timeout": "5s" if TIMED else "1m"}  # longer than a probe waits
    node = world.add("node", limits=None, lcores={"cores": [0]}, http=http,
                     apps={"open_calls": 4096})  # one connection cannot fill the default
    node.start()
    return Place(world, node)


def director(slow):
    """A director with two workers, which share one secret file. On a slow machine it waits longer
    before it takes a worker for dead."""
    world = World()
    cluster = {"enabled": True, "gossip_interval": f"{slow}s", "probe_timeout": f"{500 * slow}ms"}
    tags = {**cluster, "tags": {"role": "worker"}}
    first = world.add("director", limits=None, lcores={"cores": [0]}, cluster=cluster, director={"enabled": True, "routes": ROUTES})
    first.start()
    for name in ("worker1", "worker2"):
        world.add(name, limits=None, node={"secret_file": f"{world.work}/secret"}, cluster={**tags, "seeds": [first.addr]}).start()
    # The idle values are not 0: gossip continues, on connections that open and close.
    return Place(world, first, 2, {"quic.conns": 20, "quic.streams": 20, "quic.segs": 100, "quic.heap_bytes": 16 << 20, "rpc.calls": 10})


OPEN = {"small": small, "alone": alone, "director": director}
