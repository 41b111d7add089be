#!/usr/bin/env python3
"""usage: tests/interop/fast_share.py [--long] [CASE...]

The packets of real clients take the fast path, at a director and at its workers, whose services answer.
There are 40 clients, and half of the packets must take it: on a busy machine, late packets look like losses.
--long: 1,000 clients, and nine of ten packets.

Prints "ok NAME" or "not ok NAME: why" lines, with the share and the reasons for leaving.

example: tests/interop/fast_share.py --long the_crate
"""
import resource
import subprocess
import sys
from collections import Counter
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench/system"))
from cases import case, has_progressed, long_case, main
from emulated import Link
from fleet import Fleet
from nodes import BUILD, LONG, PATIENCE_S, PORT, check, until

CLIENTS, LEAST = (1000, 0.9) if LONG else (40, 0.5)
CALLS = 100 * CLIENTS  # that are counted, after a fifth as many
SERVICE = (f"{BUILD}/tests/system/busy-service", "serve", "1", "0")


def fleet_of(world, **sections):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    fleet = Fleet(world, limits=None, **sections)
    fleet.add_director()
    for _ in range(2):
        fleet.add_worker(*SERVICE, lcores={"count": 1})
    return fleet


def library(addr, cert="", key="", methods=("mirror",)):
    return [f"{BUILD}/tests/system/many-callers", addr, CLIENTS, cert, key, *methods]


def counted(node):
    node.await_counters()
    sums = Counter()
    for lcore in node.counters():
        sums.update(lcore["quic"])
        sums.update(calls=lcore["forward"]["answered"], errors=lcore["forward"]["errors"])
    return sums


def share_of(fleet, command, least=LEAST):
    """Runs the clients. Their handshakes and first calls are not counted."""
    director, nodes = fleet.director, [fleet.director, *fleet.workers]

    def await_more(what, count, since):
        def has_them():
            check(clients.poll() is None, "the clients have ended")
            has_progressed()
            return counted(director)[what] >= since[what] + count

        until(has_them, 5 * PATIENCE_S, lambda: f"the director counts {count} more {what}: {counted(director) - since}", 0.3)

    at_first = counted(director)
    with fleet.world.place().popen(*command, stdout=subprocess.DEVNULL) as clients:
        try:
            await_more("conns_ready", CLIENTS, at_first)
            await_more("calls", CALLS // 5, counted(director))
            before = [counted(node) for node in nodes]
            await_more("calls", CALLS, before[0])
            grown = [counted(node) - was for node, was in zip(nodes, before, strict=True)]
        finally:
            clients.kill()
    check(grown[0]["errors"] == 0, f"{grown[0]['errors']} calls have failed")
    shares, texts = [], []
    for name, sums in ("director", grown[0]), ("workers", sum(grown[1:], Counter())):
        shares.append(sums["fast_datagrams"] / (sums["rx_datagrams"] + sums["tx_datagrams"]))
        left = {key.removeprefix("fast_left_"): count for key, count in sums.items() if key.startswith("fast_left_")}
        texts.append(f"{name} {shares[-1]:.1%} {left}")
    check(min(shares) >= least, f"less than {least:.0%}: {texts}")
    return "; ".join(texts)


@case
def the_crate(world):
    with fleet_of(world).start("mirror") as fleet:
        return share_of(fleet, ["build/interop-target/release/interop-bench", "--addr", fleet.addr, "--cert", fleet.ca, "--connections", CLIENTS,
                                "--outstanding", 1, "--duration", 3600])


@case
def librpcnet_with_several_methods_certificates_and_rules_over_ipv6(world):
    with fleet_of(world) as fleet:
        rules = [{"method": "mirror", "clients": ["dns:localhost"]}, {"method": "Billing.*", "clients": ["dns:billing"]}]
        for node in fleet.director, *fleet.workers:
            node.configure(tls={"ca": fleet.ca, "require_client_cert": True}, cluster={"ca": fleet.ca},
                           rpc={"access": rules, "trusted_directors": ["dns:localhost"]})
        fleet.start("mirror")
        return share_of(fleet, library(f"[{fleet.director.place.ip6}]:{PORT}", fleet.ca, f"{world.certs}/node.key", ("mirror", "echo", "reverse", "binary_echo")))


@long_case
def librpcnet(world):
    with fleet_of(world).start("mirror") as fleet:
        return share_of(fleet, library(fleet.addr))


@long_case
def sixteen_lcores(world):
    with fleet_of(world, lcores={"count": 16}).start("mirror") as fleet:
        return share_of(fleet, library(fleet.addr))


@long_case
def one_percent_of_the_directors_frames_is_lost(world):
    with fleet_of(world) as fleet, closing(Link(world, f"{BUILD}/bench/link-emulator", fleet.director.place)) as link:
        link.reshape((1, 1000, "1", 0))
        fleet.start("mirror")
        return share_of(fleet, library(fleet.addr), least=0.5)


if __name__ == "__main__":
    sys.exit(main(__doc__, crate=True))
