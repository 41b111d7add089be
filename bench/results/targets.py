"""The speed targets of this project, and the claims of the published crate's guide. Each is
declared once, here. bench/run and bench/packet-rate show them beside their measurements."""
import operator
import statistics
from dataclasses import dataclass, replace
from functools import partial
from itertools import takewhile
from typing import Callable

from figures import Figure, count, spread, time_of
from packet_loads import CASES

PROXIES = {"haproxy": "untuned HAProxy", "haproxy, tuned": "tuned HAProxy", "nginx": "nginx"}
WITH_GRPC = {"haproxy, grpc": "untuned HAProxy with gRPC", "haproxy, tuned, grpc": "tuned HAProxy with gRPC"}
NATS = {"nats": "NATS", "nats, asap": "NATS with SendAsap"}
PATH_PEERS = {**WITH_GRPC, **NATS}
BASELINE = "43d721c0"  # the last release, which the targets mean by the earlier build
SIZES = {"32": "32 B", "1000": "1 KB", "10000": "10 KB", "100000": "100 KB", "1000000": "1 MB"}


class Found:
    """The medians of a run of bench/run."""

    def __init__(self, medians, rounds=None):
        self.medians, self.rounds = medians, rounds
        self.asked = []  # (part, case, who) of each figure so far

    def __call__(self, part, case, who, figure):
        """KeyError: it was not measured."""
        self.asked.append((part, case, who))
        return Figure(**self.medians[part][case][who][figure])

    def ratio(self, part, case, figure, ours="node", theirs="published"):
        return self(part, case, ours, figure) / self(part, case, theirs, figure)

    def paired(self, part, case, figure, ours, theirs, compare=operator.truediv):
        """Compares the two within each round."""
        self.asked += [(part, case, ours), (part, case, theirs)]
        values = [compare(a[figure], b[figure]) for a, b in zip(self.rounds[part][case][ours], self.rounds[part][case][theirs], strict=True)]
        return Figure(statistics.median(values), min(values), max(values))

    def beside(self, part, case, figure, one, other):
        """One's figure as a multiple of the other's. It is compared within each round, unless a round has failed."""
        ratio, rounds = self.ratio(part, case, figure, one, other), self.rounds and self.rounds[part][case]
        return self.paired(part, case, figure, one, other) if rounds and len(rounds[one]) == len(rounds[other]) else ratio

    def over_idle(self, case, figure):
        """A latency beside other work, as a multiple of the idle node's median. The second best round counts."""
        idle = self("beside", "nothing", "node", "p50_us").median
        self("beside", case, "node", figure)
        values = sorted(one[figure] / idle for one in self.rounds["beside"][case]["node"])
        return Figure(values[:2][-1], values[0], values[-1], f"median {times(statistics.median(values))}")

    def highest_rate(self, who):
        """The last of RATES up to which all calls were answered with a p99 within TAIL_MOST_US: by the median, the worst and the best rounds."""
        self("rate", str(RATES[0]), who, "p99_us")

        def holds(per_s, tail, rate):
            found = self.medians["rate"].get(str(per_s), {}).get(who)
            return found and found["p99_us"][tail] <= TAIL_MOST_US and found["rps"][rate] >= 0.97 * per_s

        return Figure(*(max(takewhile(partial(holds, tail=tail, rate=rate), RATES), default=0) for tail, rate in (("median", "median"), ("max", "min"), ("min", "max"))))

    def rate_against_best(self):
        best = max(RATE_PEERS, key=lambda who: self.highest_rate(who).median)
        ours, theirs = self.highest_rate("node"), self.highest_rate(best)
        if ours.median < RATES[0] <= theirs.median:
            return Figure(0, 0, ours.max / theirs.median, RATE_PEERS[best])
        # A peer that misses the bound at the lowest rate may hold it just below that. If all miss it, they are level.
        ours, theirs = (Figure(*(max(x, RATES[0]) for x in (one.median, one.min, one.max))) for one in (ours, theirs))
        return replace(ours / theirs, of=RATE_PEERS[best])

    def sizes_differ(self, theirs):
        """By how many percent the size of our encoding differs from theirs, in the codec where it differs most."""
        return max((replace(self.paired("serialization", codec, "bytes", "ours", theirs, lambda a, b: 100 * abs(a / b - 1)), of=codec)
                    for codec in self.medians["serialization"]), key=lambda f: f.median)

    def between(self, part, case, other, figure):
        return self(part, case, "node", figure) / self(part, other, "node", figure)


@dataclass(frozen=True)
class Target:
    what: str
    order: str
    bound: float
    show: Callable  # formats a value
    part: str  # of bench/run
    value: Callable  # Found -> Figure
    stretch: float = 0  # a harder bound that is hoped for; 0: none


def times(x):
    digits = 2 if x < 4 or round(x, 1) == round(x) > x else 1  # a near miss must not read as the target
    return f"{x:.{digits}f}".rstrip("0").removesuffix(".") + "x"


def tenths(x):
    return f"{round(x, 1)}x"


def percent(x):
    return f"{x:.1f}".removesuffix(".0") + " %"


def octets(x):
    return f"{x / 1e3:.1f} KB"


AT_MOST, AT_LEAST = "at most", "at least"
LONE, KILO, BULK, CROWD = "1x1, 32 B", "1x16, 1 KB", "1x16, 100 KB", "1000x1, 32 B"  # cases of the whole path
RATES = (2000, 5000, 8000, 12_000, 16_000, 24_000, 32_000, 48_000, 64_000, 96_000)  # offered to it
TAIL_MOST_US = 2000  # the p99 within which a rate counts as served
BESIDE_BULK = "1 MB calls"
HANDSHAKING, BULK_CLIENTS, ANCHORS = "128 handshakes", "32 bulk clients", "changing anchors"  # cases of the part beside
RATE_PEERS = {"haproxy, grpc": "HAProxy with gRPC", **NATS}
WHOLE_GUIDE, TENTH = "172,000 from 4 clients", "18,000 from 100 clients"  # offered to one worker
STYLES = ("threads", "asyncio")  # of a servicer
CLIENTS = {"64, 32 B, h2load": "h2load", "64, 32 B": "the client of gRPC C++"}  # of the gateway, by case


def kept(what, part, case, figure, ours="node", theirs="earlier"):
    return Target(f"{what}: calls per CPU second, against the earlier build", AT_LEAST, 0.95, times, part, lambda f: f.beside(part, case, figure, ours, theirs))


def faster(part, case, bound, stretch):
    return Target(f"{CASES[case].title}, {'in memory' if part == 'memory' else 'on virtio'}: calls per busy second, against the earlier build", AT_LEAST, bound, times, part,
                  lambda f: f.beside(part, case, "busy_us", "earlier", "node"), stretch)


# Of bench/packet-rate.
PACKET_TARGETS = (
    faster("memory", "forwarded", 2.2, 3),
    faster("virtio", "forwarded", 1.7, 2.1),
    faster("memory", "forwarded-crowd", 1.8, 2.3),
    faster("virtio", "echo", 1.8, 2.4),
    faster("virtio", "app", 1.4, 2),
    faster("virtio", "forwarded-1k", 1.3, 1.5),
    faster("virtio", "resting", 2, 5),
    faster("virtio", "app-64", 1.2, 1.7),
    *(faster("virtio", case, 1.1, 1.5) for case in ("download", "upload")),
    *(faster("virtio", case, 0.95, 1.1) for case in ("echo-100k", "app-100k", "forwarded-100k", "forwarded-crowd")),
    Target("A busy connection: memory, against the earlier build", AT_MOST, 1.1, times, "connections", lambda f: f.beside("connections", "busy", "bytes_each", "node", "earlier"), 0.5),
    Target("An idle connection while the heap is short: heap, against the earlier build", AT_MOST, 1.05, times, "connections",
           lambda f: f.beside("connections", "packed", "heap_bytes_each", "node", "earlier")),
)

# Of the default run of bench/run.
TARGETS = (
    *(Target(f"small calls beside {case}: {name}, against the idle node's median", AT_MOST, bound, times, "beside", lambda f, case=case, name=name: f.over_idle(case, f"{name}_us"))
      for case in (HANDSHAKING, BULK_CLIENTS, ANCHORS) for name, bound in (("p90", 8), ("p99", 20))),
    *(Target(f"{case} beside small calls: their rate, against the earlier build", AT_LEAST, 0.95, times, "beside",
             lambda f, case=case: f.beside("beside", case, "other_per_s", "node", "earlier")) for case in (HANDSHAKING, BULK_CLIENTS)),
    *(kept(f"direct echo, {name}", "payloads", size, "rps_per_core") for size, name in SIZES.items()),
    *(kept(f"{title}, {case}", part, case, "servers_us", "earlier", "node") for part, title in (("path", "whole path"), ("bypassed", "bypassed path"))
      for case in ("1x64, 32 B", KILO, "1x16, 10 KB", BULK, CROWD)),
    *(Target(f"one stream at 100 ms and 200 Mbit/s, {way}, {route}: share of the link's rate", AT_LEAST, 90, percent, "links",
             lambda f, way=way, who=who: f("links", f"100 ms, {way}", who, "link_pct")) for who, route in (("node", "direct"), ("forwarded", "forwarded"), ("beside", "beside small calls")) for way in ("down", "up")),
    *(Target(f"whole path, one slow worker, calls come {case}: p99, against the earlier build", AT_MOST, 1.05, times, "slow_worker",
             lambda f, case=case: f.beside("slow_worker", case, "p99_us", "node", "earlier")) for case in ("evenly", "in bursts")),
    Target("calls of 10 MB: CPU time for each byte, against calls of 1 MB", AT_MOST, 1.3, times, "growth", lambda f: f.between("growth", "1000000", "10000000", "gbit_per_core")),
    Target("10,000 clients: memory for each connection, against 1,000 clients", AT_MOST, 1.3, times, "clients", lambda f: f.between("clients", "10000", "1000", "bytes_each")),
)

# Of the parts that run only if they are named.
LIBRARY_TARGETS = (
    Target("librpcnet, 64 calls at a time: calls per CPU second, against the Rust client", AT_LEAST, 10, tenths, "client",
           lambda f: f.paired("client", "64", "rps_per_cpu", "loop", "published")),
    *(Target(f"Python, {load} at a time: calls per CPU second, against grpcio", AT_LEAST, 3, tenths, "python",
             lambda f, load=load: f.paired("python", load, "rps_per_cpu", "rpcnet", "grpcio")) for load in ("asyncio, 64", "asyncio, 1", "threads, 16", "threads, 1")),
    Target("rpcnet-app, 64 calls at a time: calls per CPU second, against the Rust crate's server", AT_LEAST, 3, tenths, "rust_app",
           lambda f: f.paired("rust_app", "1 x 64", "rps_per_core", "rpcnet-app", "published")),
    *(Target(f"gateway{tick}, node and a C service, 64 small calls at a time from {CLIENTS[case]}: calls per CPU second, against gRPC C++", AT_LEAST, 2, tenths, "gateway",
             lambda f, case=case, way=way: f.beside("gateway", case, "rps_per_core", way, "grpc"))
      for case, way, tick in (*((case, "gateway, C", "") for case in CLIENTS), ("64, 32 B", "gateway, C, tick", " with --tick 1ms"))),
    *(Target(f"gateway, node and a Python servicer with {style}, 64 small calls at a time from {client}: calls per CPU second, against the better server of grpcio", AT_LEAST, 5, tenths, "gateway",
             lambda f, case=case, style=style: min((f.beside("gateway", case, "rps_per_core", f"gateway, {style}", f"grpcio, {theirs}") for theirs in STYLES), key=lambda x: x.median), 10)
      for case, client in CLIENTS.items() for style in STYLES),
    Target("encoded size: difference from the Rust crates", AT_MOST, 0, percent, "serialization", lambda f: f.sizes_differ("crates")),
    Target("encoded size: difference from the guide", AT_MOST, 10, percent, "serialization", lambda f: f.sizes_differ("guide")),
    *(Target(f"bincode, {step}: time, against the crates", AT_MOST, 1, times, "serialization", lambda f, step=step: f.ratio("serialization", "bincode", f"{step}_us", "ours", "crates"))
      for step in ("encode", "kept", "decode")),
)


def meets(value, order, bound):
    return value.median >= bound if order == AT_LEAST else value.median <= bound


def targets(medians, left_out=(), chosen=TARGETS, rounds=None):
    """Yields for each target its aim and the measured value, as text, and its verdict: met, missed, or
    failed if a load that it needs gave no figure. found and met are None if the target was not measured.
    from: the (part, case, who) of the figures behind a value."""
    failed = {one["what"] for one in left_out if one.get("failed")}
    for t in chosen:
        found = Found(medians, rounds)
        row = {"what": t.what, "aim": f"{t.order} {t.show(t.bound)}" + (f", stretch {t.show(t.stretch)}" if t.stretch else ""), "part": t.part, "found": None, "met": None}
        try:
            value = t.value(found)
        except (KeyError, ValueError):  # ValueError: max() of no values
            causes = {t.part, *(name for key in found.asked[-1:] for name in (", ".join(key), key[2]))}
            yield {**row, "met": "failed" if causes & failed else None}
            continue
        flawed = any(f"{part}, {case}, {who}" in failed or medians[part][case][who].get("errors", {}).get("max") for part, case, who in found.asked)
        is_near_miss = not meets(value, t.order, t.bound) and t.show(value.median) == t.show(t.bound)
        texts = (spread(vars(value), t.show), f"median {value.median:.4g}" if is_near_miss else "", value.of, "some calls or rounds failed on one of the sides" if flawed else "")
        yield {**row, "found": ", ".join(filter(None, texts)), "met": "met" if meets(value, t.order, t.bound) else "missed", "from": found.asked}


def of_run(run):
    """The rows of `targets` for the JSON of a run. Those of the libraries are left out unless their parts ran."""
    yield from targets(run["medians"], run["left_out"], rounds=run["rounds_of"])
    yield from (row for row in targets(run["medians"], run["left_out"], LIBRARY_TARGETS, run["rounds_of"]) if row["met"])


# ---- the published crate's guide ----

def in_guide(case, figure):
    return lambda f, way: f("guide", case, way, figure)


OFFERED = "3 workers, 172,000 calls/s"
# what, the guide's claim, the order and the bound that meet it, how a value is shown, and the value of a way
CLAIMS = (
    ("three workers: calls a second", "130,000 to 150,000; tuned 172,000", AT_LEAST, 172e3, count, in_guide("3 workers", "rps")),
    ("172,000 offered: calls a second", "172,000", AT_LEAST, 0.99 * 172e3, count, in_guide(OFFERED, "rps")),
    ("172,000 offered: p50", "0.5 to 0.8 ms", AT_MOST, 800, time_of, in_guide(OFFERED, "p50_us")),
    ("the same, tuned", "below 0.5 ms", AT_MOST, 500, time_of, in_guide(OFFERED, "p50_us")),
    ("172,000 offered: p99", "2 to 5 ms", AT_MOST, 5000, time_of, in_guide(OFFERED, "p99_us")),
    ("172,000 offered: CPU use of the busiest node", "40 to 60 %", AT_MOST, 60, percent, in_guide(OFFERED, "cpu_pct")),
    ("the same, tuned", "below 35 %", AT_MOST, 35, percent, in_guide(OFFERED, "cpu_pct")),
    ("memory of a worker", "50 to 100 MB", AT_MOST, 100, "{:.0f} MB".format, in_guide("3 workers", "worker_mb")),
    ("five workers: calls a second", "250,000", AT_LEAST, 250e3, count, in_guide("5 workers", "rps")),
    ("ten workers, 1,000 clients: calls a second, inferred from one worker", "180,000", AT_LEAST, 0.99 * 180e3, count,
     lambda f, way: f("share", TENTH, way, "rps") / Figure(0.1, 0.1, 0.1)),
    ("ten workers, 1,000 clients: p99, inferred from one worker", "2 ms", AT_MOST, 2000, time_of, lambda f, way: f("share", TENTH, way, "p99_us")),
    ("one slow worker: calls with least_connections, against round_robin", "15 to 20 % more", AT_LEAST, 1.15, times,
     lambda f, way: f("strategies", "least_connections", way, "rps") / f("strategies", "round_robin", way, "rps")),
)
WAYS = {"node": "rpcnet, direct", "tick": "direct, lcores.tick 200us", "forwarded": "rpcnet, forwarded", "published": "Rust crate, here"}


def claims(medians):
    """Yields (what, the guide's claim, for each of WAYS the figure and whether it meets the claim). None: not measured."""
    def of(way, order, bound, show, value):
        try:
            figure = value(Found(medians), way)
        except KeyError:
            return None
        return spread(vars(figure), show), meets(figure, order, bound)

    for what, claim, *how in CLAIMS:
        yield what, claim, [of(way, *how) for way in WAYS]
