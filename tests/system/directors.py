#!/usr/bin/env python3
"""Clients of librpcnet with three directors, of which they are given one (docs/operations/directors.md).

Without --long, one director is killed and one is drained, and no time is judged. --long does each
20 times under 3,000 calls a second, and judges the longest time without an answer. It also runs
directors of the release 3d5437c, which it builds first.

example: tests/system/directors.py --long 'drains_*'
"""
import contextlib
import ipaddress
import json
import os
import statistics
import struct
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main, note
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, check, run, until

ROUNDS, RATE = 20, 3000
LOOP, BLOCKING = 0, 16  # threads that make blocking calls
KILL_GAP_MS, DRAIN_GAP_MS = 1500, 50


class Cluster(Fleet):
    """Directors in the zones a, b and c, and two workers."""

    def __init__(self, world, build=BUILD, route="reverse", patient=False):
        super().__init__(world, [route], patient=patient)
        self.place, world.build = world.place(), build
        for zone in "abc":
            self.add_director(f"director-{zone}", cluster={"tags": {"zone": zone}})
        for _ in range(2):
            self.add_worker()
        world.start()
        self.settle()

    def settle(self):
        def knows_all(director):
            alive = {m["id"] for m in director.try_ask("members").get("members", []) if m["state"] == "alive"}
            return all(node.id in alive for node in self.world.nodes if node is not director)

        for director in self.directors:
            until(lambda d=director: knows_all(d), PATIENCE_S, f"{director.name} knows the cluster")

    def listed(self, node):
        """The result of rpcnet.directors: (address, zone, draining) for each entry."""
        data = subprocess.run([*self.place.enter, f"{BUILD}/tools/rpcnet-call", node.addr, "rpcnet.directors"], stdout=subprocess.PIPE, check=True).stdout
        entries, at = [], 8
        for _ in range(struct.unpack_from("<Q", data)[0]):
            _, ip, port, length = struct.unpack_from("<I4sHQ", data, at)
            at += 18 + length + 1
            entries.append((f"{ipaddress.ip_address(ip)}:{port}", data[at - 1 - length:at - 1].decode(), bool(data[at - 1])))
        return entries

    def busy(self):
        """The directors that forward calls now."""
        running = [d for d in self.directors if d.process.poll() is None]
        before = [d.total("forward", "calls") for d in running]
        time.sleep(0.2)
        return [d for d, calls in zip(running, before, strict=True) if d.total("forward", "calls") > calls]

    def only_busy(self):
        return until(lambda: busy[0] if len(busy := self.busy()) == 1 else None, PATIENCE_S, "one director has all calls")[0]


class Load:
    """A process of tests/system/programs/paced.c."""

    def __init__(self, cluster, servers, idempotent, rate, threads, zone=""):
        self.process = cluster.place.popen(
            f"{BUILD}/tests/system/paced", ",".join(d.addr for d in servers), "reverse", "idempotent" if idempotent else "once", rate, threads,
            env={**os.environ, "RPCNET_ZONE": zone}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.answered, self.gap_ms = 0, 0

    def read(self):
        report = json.loads(self.process.stdout.readline())
        check(report["failed"] == 0, f"{report['failed']} calls have failed after {self.answered} answers, with a gap of {report['gap_ms']} ms: {report['error']}")
        self.answered += report["answered"]
        self.gap_ms = max(self.gap_ms, report["gap_ms"])
        return report["answered"]

    def look(self):
        """Returns how many calls were answered since the last look. Fails if any has failed."""
        print(file=self.process.stdin, flush=True)
        return self.read()

    def goes_on(self):
        """Waits for more answers. Returns the longest time without one since the last such wait, in ms."""
        self.look()
        enough = self.answered + 50
        until(lambda: self.look() and self.answered >= enough, PATIENCE_S, "calls are answered")
        gap_ms, self.gap_ms = self.gap_ms, 0
        return gap_ms

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        with self.process:
            if error:
                self.process.kill()
            else:
                self.process.stdin.close()
                self.read()  # of the calls that were still open


def kill(director):
    director.kill()


def drain(director):
    check(director.stop() == 0, f"{director.name} has not ended well")


def check_lists(cluster):
    a, b, c = cluster.directors
    everyone = {(d.addr, zone, False) for d, zone in zip(cluster.directors, "abc", strict=True)}
    for director in cluster.directors:
        until(lambda d=director: set(got := cluster.listed(d)) == everyone and got[0][0] == d.addr, PATIENCE_S, lambda d=director: cluster.listed(d))
    check(cluster.listed(cluster.workers[0]) == [], "a worker lists directors")
    c.ctl("tag", "set", "draining", "yes")
    until(lambda: (c.addr, "c", True) in cluster.listed(a), PATIENCE_S, "the tag draining is listed")
    c.ctl("tag", "unset", "draining")
    for director in cluster.directors:
        director.configure(tls={"ca": cluster.ca}, cluster={"ca": cluster.ca})  # rules need it
        director.ctl("reload")
    routes, rules = b.sections["director"]["routes"], [{"method": "sleep", "clients": ["dns:nobody"]}]
    for director, rpc, count in (({"routes": [{"method": "Other.*"}]}, None, 2), ({"routes": routes}, None, 3), ({}, {"access": rules}, 2), ({}, None, 3)):
        c.configure(director=director, rpc=rpc)
        c.ctl("reload")
        until(lambda n=count: all(len(got := cluster.listed(d)) == n and set(got) <= everyone for d in (a, b)), PATIENCE_S, f"{count} directors stand in for each other")


@case
def clients_learn_the_directors_and_outlive_two(world):
    cluster = Cluster(world, patient=True)
    a, b, c = cluster.directors
    check_lists(cluster)
    for named, victim, zone, end in ((b, a, "a", kill), (c, b, "b", drain)):
        with contextlib.ExitStack() as stack:
            loads = [stack.enter_context(Load(cluster, [named], end is kill, 300, threads, zone)) for threads in (LOOP, BLOCKING)]
            for load in loads:
                load.goes_on()
            # After a slow handshake, a client moves only with its next list.
            until(lambda v=victim: cluster.busy() == [v], 200, "the clients move to their zone")
            end(victim)
            for load in loads:
                load.goes_on()


def rounds(cluster, servers, end, idempotent, threads, count=ROUNDS):
    """Ends the director that one client uses, again and again. Returns the longest gap in ms."""
    gaps, quiet, loads, rates = [], [], [], []
    with Load(cluster, servers, idempotent, RATE, threads) as load:
        for _ in range(count):
            time.sleep(1)  # for the spare connection
            victim = cluster.only_busy()
            load.goes_on()
            answered, began = load.answered, time.monotonic()
            time.sleep(1)
            quiet.append(load.goes_on())
            rates.append((load.answered - answered) / (time.monotonic() - began))
            end(victim)
            gaps.append(load.goes_on())
            loads.append(os.getloadavg()[0])
            victim.start()
            cluster.settle()
    note(f"{count} times {end.__name__}, {threads or 'no'} blocking threads, {'' if idempotent else 'not '}idempotent: {load.answered} calls, none failed, "
         f"{statistics.median(rates):.0f} a second; longest gap {max(gaps)} ms, median {statistics.median(gaps):.1f} ms; in the second before each: "
         f"{max(quiet)} ms at most; load average {statistics.median(loads):.1f} on {os.cpu_count()} cores")
    return max(gaps)


def judge(world, end, idempotent, threads):
    cluster, most_ms = Cluster(world), KILL_GAP_MS if end is kill else DRAIN_GAP_MS
    gap_ms = rounds(cluster, cluster.directors[:1], end, idempotent, threads)
    check(gap_ms <= most_ms, f"a gap of {gap_ms} ms is longer than {most_ms} ms")


@long_case
def kills_under_an_event_loop(world):
    judge(world, kill, True, LOOP)


@long_case
def kills_under_blocking_calls(world):
    judge(world, kill, True, BLOCKING)


@long_case
def drains_under_an_event_loop(world):
    judge(world, drain, False, LOOP)


@long_case
def drains_under_blocking_calls(world):
    judge(world, drain, False, BLOCKING)


@long_case
def drains_under_idempotent_calls(world):
    judge(world, drain, True, LOOP)


@long_case
def directors_of_the_last_release(world):
    """They list no directors, so the client is given all three. Their route would forward the question."""
    cluster = Cluster(world, run("tests/released/build").split()[-1], route="*")
    gap_ms = rounds(cluster, cluster.directors, kill, True, LOOP, count=3)
    check(gap_ms <= KILL_GAP_MS, f"a gap of {gap_ms} ms after a kill")
    rounds(cluster, cluster.directors, drain, True, BLOCKING, count=3)
    check(all(w.total("rpc", "errors_unknown") == 0 for w in cluster.workers), "a worker was asked for the directors")


if __name__ == "__main__":
    sys.exit(main(__doc__))
