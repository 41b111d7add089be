"""The speed targets of this project, and the claims of the published crate's guide. Each is
declared once, here. bench/run shows them beside its measurements."""
import operator
import statistics
from dataclasses import dataclass, replace
from typing import Callable

from figures import Figure, count, spread, time_of

PEERS = {"published": "the Rust crate", "s2n-quic": "s2n-quic", "grpc": "gRPC"}
PROXIES = {"haproxy": "HAProxy", "nginx": "nginx"}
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

    def against_proxies(self, case, *proxies, ours="node"):
        """The processor time of the fastest of these proxies, as a multiple of the director's."""
        return min((replace(self.beside("path", case, "director_us", who, ours), of=PROXIES[who] if len(proxies) > 1 else "") for who in proxies), key=lambda f: f.median)

    def sizes_differ(self, theirs):
        """By how many percent the size of our encoding differs from theirs, in the codec where it differs most."""
        return max((replace(self.paired("serialization", codec, "bytes", "ours", theirs, lambda a, b: 100 * abs(a / b - 1)), of=codec)
                    for codec in self.medians["serialization"]), key=lambda f: f.median)

    def against_best(self, size):
        """Calls per CPU second, as a multiple of the fastest peer's. Only the Rust crate may be missing:
        it answers no large call within a round."""
        peers = [who for who in PEERS if who != "published" or who in self.medians["payloads"][size]]
        return min((replace(self.beside("payloads", size, "rps_per_core", "node", who), of=PEERS[who]) for who in peers), key=lambda f: f.median)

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
    is_open: bool = False  # no way to reach it is known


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
KILO, CROWD = "1x16, 1 KB", "1000x1, 32 B"  # cases of the part path
TICKS = {"node": "", "tick": ", lcores.tick 500us"}
STYLES = ("threads", "asyncio")  # of a servicer
CLIENTS = {"64, 32 B, h2load": "h2load", "64, 32 B": "the client of gRPC C++"}  # of the gateway, by case
NODE_TICKS = {"node": "", "tick": ", lcores.tick 200us"}

TARGETS = (
    Target("whole path, 1 KB, 16 at a time: calls per CPU second of all servers, against the earlier build", AT_LEAST, 2, times, "path",
           lambda f: f.beside("path", KILO, "servers_us", "earlier", "node"), 3),
    *(Target(f"whole path, 1,000 clients{option}: calls per CPU second of all servers, against the earlier build", AT_LEAST, 1.7, times, "path",
             lambda f, who=who: f.beside("path", CROWD, "servers_us", "earlier", who), 2.5) for who, option in TICKS.items()),
    Target("director, 1 KB: calls per CPU second, against HAProxy", AT_LEAST, 4.5, times, "path", lambda f: f.against_proxies(KILO, "haproxy"), 6),
    *(Target(f"director, 1,000 clients{option}: calls per CPU second, against HAProxy", AT_LEAST, 5, times, "path",
             lambda f, who=who: f.against_proxies(CROWD, "haproxy", ours=who), 7) for who, option in TICKS.items()),
    Target("director, 100 KB: calls per CPU second, against the better of HAProxy and nginx", AT_LEAST, 1.3, times, "path", lambda f: f.against_proxies("1x16, 100 KB", *PROXIES), 2),
    # From the time for a call, so that a node which answers fewer calls does not look better.
    *(Target(f"172,000 direct calls a second{option}: use of one core", AT_MOST, 45, percent, "load", lambda f, who=who: 100 * 172e3 / f("load", "172000", who, "rps_per_core"), 35)
      for who, option in NODE_TICKS.items()),
    *(Target(f"172,000 direct calls a second{option}: p50", AT_MOST, 500, time_of, "load", lambda f, who=who: f("load", "172000", who, "p50_us")) for who, option in NODE_TICKS.items()),
    Target("two lcores, stop and go: capacity, against one lcore", AT_LEAST, 1.85, times, "lcores", lambda f: f.beside("lcores", "stop and go", "capacity", "two lcores", "node"), 1.95),
    Target("choosing a worker with 32 lcores: time, against one lcore", AT_MOST, 1.5, times, "lcores", lambda f: f.beside("lcores", "choosing a worker", "busy_ns", "32 lcores", "node"), 1.2),
    Target("the busiest of a worker's 8 lcores behind a director: share of the calls", AT_MOST, 25, percent, "lcores", lambda f: f("lcores", "worker with 8 lcores", "node", "busiest_pct"), 16),
    *(Target(f"one stream at 100 ms and 200 Mbit/s, {way}, {route}: share of the link's rate", AT_LEAST, 85, percent, "links",
             lambda f, way=way, who=who: f("links", f"100 ms, {way}", who, "link_pct"), 95) for who, route in (("node", "direct"), ("forwarded", "forwarded")) for way in ("down", "up")),
    Target("lone small calls at 2 % loss and 20 ms: p99, against gRPC over TCP", AT_MOST, 0.3, times, "links", lambda f: f.beside("links", "2 % loss, lone calls", "p99_us", "node", "grpc"), 0.2),
    Target("heap of a busy connection", AT_MOST, 22e3, octets, "clients", lambda f: f("clients", "1000", "node", "heap_bytes_each"), 18e3),
    Target("memory of a started node, against the Rust server", AT_MOST, 4, times, "memory", lambda f: f.beside("memory", "start", "bytes_each", "node", "published"), 2),
    # What has to stay as it is.
    Target("whole path, a lone call: p50, against the earlier build", AT_MOST, 1, times, "path", lambda f: f.beside("path", "1x1, 32 B", "p50_us", "node", "earlier")),
    *(Target(f"whole path, one slow worker, calls come {case}: p99, against the earlier build", AT_MOST, 1, times, "slow_worker",
             lambda f, case=case: f.beside("slow_worker", case, "p99_us", "node", "earlier")) for case in ("evenly", "in bursts")),
    *(Target(f"direct echo, {name}: calls per CPU second, against the earlier build", AT_LEAST, 0.95, times, "payloads",
             lambda f, size=size: f.beside("payloads", size, "rps_per_core", "node", "earlier")) for size, name in SIZES.items()),
    *(Target(f"direct echo, {name}: calls per CPU second, against the best peer", AT_LEAST, 1, times, "payloads", lambda f, size=size: f.against_best(size)) for size, name in SIZES.items()),
    Target("calls of 10 MB: CPU time for each byte, against calls of 1 MB", AT_MOST, 1.3, times, "growth", lambda f: f.between("growth", "1000000", "10000000", "gbit_per_core")),
    Target("10,000 clients: memory for each connection, against 1,000 clients", AT_MOST, 1.3, times, "clients", lambda f: f.between("clients", "10000", "1000", "bytes_each")),
    Target("full handshakes per CPU second, against the Rust server", AT_LEAST, 1, times, "handshakes", lambda f: f.beside("handshakes", "16", "rps_per_core", "node", "published"), is_open=True),
    Target("100 KB over vhost_user: share of the AES-GCM limit", AT_LEAST, 40, percent, "vhost_user", lambda f: f("vhost_user", "16, 100 KB", "node", "aead_pct"), is_open=True),
    Target("ten workers and 1,000 direct clients: calls a second", AT_LEAST, 180e3, count, "guide", lambda f: f("guide", "10 workers, 1,000 clients", "node", "rps"), is_open=True),
    Target("ten workers and 1,000 direct clients: p99", AT_MOST, 2000, time_of, "guide", lambda f: f("guide", "10 workers, 1,000 clients", "node", "p99_us"), is_open=True),
)

# Of the parts that run only if they are named.
LIBRARY_TARGETS = (
    Target("librpcnet, 64 calls at a time: calls per CPU second, against the Rust client", AT_LEAST, 10, tenths, "client",
           lambda f: f.paired("client", "64", "rps_per_cpu", "loop", "published")),
    Target("added by the blocking librpcnet to one call at a time: p50", AT_MOST, 1, time_of, "client", lambda f: f.paired("client", "1", "p50_us", "blocking", "internal", operator.sub)),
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
    *(Target(f"bincode, {step}: time, against the {theirs}", AT_MOST, bound, times, "serialization",
             lambda f, step=step, theirs=theirs: f.ratio("serialization", "bincode", f"{step}_us", "ours", theirs))
      for theirs, bound, steps in (("guide", 0.2, ("encode", "decode")), ("crates", 1, ("encode", "kept", "decode"))) for step in steps),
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
        row = {"what": t.what, "aim": f"{t.order} {t.show(t.bound)}" + (f", stretch {t.show(t.stretch)}" if t.stretch else ", open" if t.is_open else ""), "part": t.part, "found": None, "met": None}
        try:
            value = t.value(found)
        except (KeyError, ValueError):  # ValueError: max() of no values
            causes = {t.part, *(name for key in found.asked[-1:] for name in (", ".join(key), key[2]))}
            yield {**row, "met": "failed" if causes & failed else None}
            continue
        flawed = any(f"{part}, {case}, {who}" in failed or medians[part][case][who].get("errors", {}).get("max") for part, case, who in found.asked)
        texts = (spread(vars(value), t.show), value.of, "some calls or rounds failed on one of the sides" if flawed else "")
        yield {**row, "found": ", ".join(filter(None, texts)), "met": "met" if meets(value, t.order, t.bound) else "missed", "from": found.asked}


def of_run(run):
    """The rows of `targets` for the JSON of a run. Those of the libraries are left out unless their parts ran."""
    yield from targets(run["medians"], run["left_out"], rounds=run["rounds_of"])
    yield from (row for row in targets(run["medians"], run["left_out"], LIBRARY_TARGETS, run["rounds_of"]) if row["met"])


# ---- the published crate's guide ----

def in_guide(case, figure):
    return lambda f, way: f("guide", case, way, figure)


OFFERED, THOUSAND = "3 workers, 172,000 calls/s", "10 workers, 1,000 clients"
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
    ("ten workers, 1,000 clients: calls a second", "180,000", AT_LEAST, 180e3, count, in_guide(THOUSAND, "rps")),
    ("ten workers, 1,000 clients: p99", "2 ms", AT_MOST, 2000, time_of, in_guide(THOUSAND, "p99_us")),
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
