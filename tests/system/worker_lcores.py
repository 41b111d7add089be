#!/usr/bin/env python3
"""usage: tests/system/worker_lcores.py [CASE...]

A director uses the lcores of its workers, and their answers reach its own lcores.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/worker_lcores.py
"""

import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, PORT, check, until


@case
def a_busy_director_finds_the_other_lcore(world):
    fleet = Fleet(world, ["sleep"])
    director, worker = fleet.add_director(), fleet.add_worker(lcores={"count": 2})
    fleet.start()
    until(lambda: director.total("pool", "conns_ready") == 1, PATIENCE_S, "the director has a connection")
    options = ["--method", "sleep", "--outstanding", 32, "--duration", 600, "--quiet"]
    with world.place().popen(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", director.addr, *options, stdout=subprocess.DEVNULL) as load:
        try:
            until(lambda: min(lcore["rpc"]["requests"] for lcore in worker.counters()) > 500, PATIENCE_S, "each lcore has got 500 calls")
        finally:
            load.kill()
    check(director.total("pool", "conns_ready") <= 2, "more connections than the worker has lcores")


@case
def no_lcore_gets_two_connections_when_others_are_out_of_reach(world):
    """Four ports reach at most four of the eight lcores."""
    fleet = Fleet(world, ["sleep"])
    director, _ = fleet.add_director(port={"dial_ports": 4}), fleet.add_worker(lcores={"count": 8})
    fleet.start()
    until(lambda: director.total("pool", "conns_ready") == 1, PATIENCE_S, "the director has a connection")
    options = ["--method", "sleep", "--outstanding", 100, "--duration", 2, "--quiet"]
    world.place().run(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", director.addr, *options)
    director.await_counters()
    conns = director.total("pool", "conns_ready")
    check(conns <= 4, f"{conns} connections from 4 ports")


@case
def each_of_32_lcores_has_a_dial_port(world):
    """A hash over 64 ports would leave about four lcores without one, for each worker."""
    fleet = Fleet(world, ["echo"])
    director, _, _ = fleet.add_director(lcores={"count": 32}), fleet.add_worker(), fleet.add_worker()
    fleet.start()
    until(lambda: director.total("pool", "conns_ready") == 64, PATIENCE_S, "each lcore has a connection to each worker")
    blind = director.total("lcore", "dial_blind")
    check(blind <= director.total("pool", "dial_failures"), f"{blind} connections were dialled blind")  # a busy machine may fail dials


SEND = """
import socket, sys
for _ in range(60):
    socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM).sendto(b"x", (sys.argv[1], int(sys.argv[2])))
"""


@case
def few_dial_ports_are_dealt_to_the_lcores(world):
    node = world.add("node", port={"driver": "af_packet", "dial_ports": 5}, lcores={"count": 3})
    node.start()
    peer = world.place()

    def received():
        return [lcore["net"]["rx_udp"] for lcore in node.counters()]

    def reached(ip, port):
        """The lcores that get datagrams from 60 source ports."""
        before = received()
        peer.run(sys.executable, "-c", SEND, ip, port)
        until(lambda: sum(received()) == sum(before) + 60, PATIENCE_S, lambda: f"the datagrams for {ip} arrive: {before}, then {received()}")
        return [idx for idx, count in enumerate(received()) if count > before[idx]]

    def gets_through(ip):
        """The kernel takes its time until a link that is up again carries frames."""
        before = sum(received())
        peer.run(sys.executable, "-c", SEND, ip, PORT)
        node.await_counters()
        return sum(received()) > before

    for ip in (node.place.ip4, node.place.ip6):
        until(lambda ip=ip: gets_through(ip), PATIENCE_S, f"datagrams reach {ip}")
        node.await_counters()
        found = [reached(ip, PORT + nth) for nth in range(5)]
        check(found == [[0, 1, 2], [0], [1], [2], [0]], f"the ports of {ip} reach the lcores {found}")
        node.place.ip("link set eth0 down", "link set eth0 up", f"address replace {node.place.ip6}/64 dev eth0 nodad")  # the kernel makes the group anew
        node.await_counters()


if __name__ == "__main__":
    sys.exit(main(__doc__))
