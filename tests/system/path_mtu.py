#!/usr/bin/env python3
"""usage: tests/system/path_mtu.py [--long] [CASE...]

Real nodes behind a router whose MTU changes. --long: the MTU also falls and rises under load.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/path_mtu.py --long 'forwarded_*'
"""
import json
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main, note
from nodes import BUILD, PATIENCE_S, check, timely, until
from wiring import add_address, endpoint, sysctl, unplug

JUMBO = 9000
LOAD_S = 40


class Router:
    """The bridge's namespace routes between places, each in a network of its own with jumbo frames."""

    def __init__(self, world, icmp, six=False):
        self.world, self.host, self.six, self.routes = world, world.bridge, six, []
        sysctl(self.host, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1)
        if not icmp:
            self.host.ip("rule add iif lo ipproto icmp blackhole")

    def plug(self, place):
        """Returns the place's address."""
        net, bits = (f"fd89:{len(self.routes) + 1}::", 64) if self.six else (f"10.89.{len(self.routes)}.", 24)
        unplug(place)
        self.host.ip(f"link set {place.port} mtu {JUMBO}", add_address(f"{net}1/{bits}", place.port), add_address("fe80::2/64", place.port))
        place.ip(f"link set eth0 mtu {JUMBO}", add_address(f"{net}2/{bits}"), f"route add default via {net}1")
        self.routes.append(f"{net}2 dev {place.port}")
        return f"{net}2"

    def node(self, name, **sections):
        node = self.world.add(name, **sections)
        node.addr = endpoint(self.plug(node.place))
        node.start()
        return node

    def set_mtu(self, mtu):
        self.host.ip(*(f"route replace {route} mtu lock {mtu}" for route in self.routes))

    def load(self, node, seconds):
        """Starts calls of 100 KB on one connection."""
        place = self.world.place()
        self.plug(place)
        words = f"--rate 20 --payload 100000 --duration {seconds} --connections 1 --method echo --timeout {timely(10)} --warmup 0 --json --quiet"
        return place.popen(f"{BUILD}/tools/bench/rpcnet-bench", "load", node.addr, *words.split(), stdout=subprocess.PIPE, text=True)


def no_call_fails(load):
    figures = json.loads(load.communicate(timeout=2 * PATIENCE_S)[0])
    note(f"{figures['calls']} calls, {figures['errors']} errors")
    check(figures["calls"] > 0 and figures["errors"] == 0, f"{figures['errors']} of {figures['calls']} calls failed")


def mean_datagrams(node):
    """The mean length of the datagrams that the node receives, and of those that it sends, during its next calls."""
    before = node.counters()[0]["quic"]

    def moved():
        now = node.counters()[0]["quic"]
        grown = {name: now[name] - before[name] for name in now}
        return grown if min(grown["stream_rx_bytes"], grown["stream_tx_bytes"]) >= 500000 else None

    grown, _ = until(moved, timely(20), f"{node.name} serves calls", 0.2)
    return [grown[f"{way}_bytes"] // grown[f"{way}_datagrams"] for way in ("rx", "tx")]


def settles_at(node, mtu):
    """Acknowledgements lower the mean."""
    means = []

    def fits():
        means[:] = mean_datagrams(node)
        return all(mtu // 3 < mean <= mtu for mean in means)

    _, took = until(fits, timely(30), lambda: f"at MTU {mtu}, the mean datagrams of {node.name} have {means} bytes")
    note(f"MTU {mtu}: after {took:.1f} s the mean datagram has {means[0]} bytes in, {means[1]} out")


def falls_and_rises(router, icmp, front, server):
    """front: the node that is called. server: the one that answers."""
    load = router.load(front, LOAD_S)
    try:
        for mtu in (JUMBO, 1500, 1280, JUMBO):
            router.set_mtu(mtu)
            settles_at(server, mtu)
        no_call_fails(load)
    finally:
        load.kill()
    for node in {front, server}:
        check(node.total("quic", "mtu_lowered") >= 2, f"{node.name} has not lowered its size twice")
        check((node.total("quic", "mtu_hints") > 0) == icmp, f"{node.name} has used {node.total('quic', 'mtu_hints')} ICMP messages")


def direct(world, icmp, six=False):
    router = Router(world, icmp, six)
    node = router.node("node")
    falls_and_rises(router, icmp, node, node)


def forwarded(world, icmp):
    router = Router(world, icmp)
    routes = [{"method": "echo", "tags": {"role": "worker"}, "timeout": "10s"}]
    director = router.node("director", cluster={"enabled": True}, director={"enabled": True, "routes": routes})
    worker = router.node("worker", cluster={"enabled": True, "tags": {"role": "worker"}, "seeds": [director.addr]})
    until(lambda: director.try_ask("workers", "echo").get("workers"), PATIENCE_S, "the director knows its worker")
    falls_and_rises(router, icmp, director, worker)


@case
def jumbo_frames_are_used_both_ways(world):
    router = Router(world, icmp=False)
    node = router.node("node")
    no_call_fails(router.load(node, 1))
    node.await_counters()
    for way in ("rx", "tx"):
        mean = node.total("quic", f"{way}_bytes") // node.total("quic", f"{way}_datagrams")
        check(mean > 1500, f"{way}: the mean datagram has {mean} bytes")


@long_case
def direct_with_icmp(world):
    direct(world, True)


@long_case
def direct_with_icmpv6(world):
    direct(world, True, six=True)


@long_case
def direct_without_icmp(world):
    direct(world, False)


@long_case
def forwarded_with_icmp(world):
    forwarded(world, True)


@long_case
def forwarded_without_icmp(world):
    forwarded(world, False)


if __name__ == "__main__":
    sys.exit(main(__doc__))
