"""The speed targets of this project, and the claims of the published crate's guide. Each is
declared once, here. bench/run shows them beside its measurements."""
import operator
import statistics
from dataclasses import dataclass, replace
from typing import Callable

from figures import Figure, count, spread, time_of

PEERS = {"published": "the Rust crate", "s2n-quic": "s2n-quic", "grpc": "gRPC"}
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

    def sizes_differ(self, theirs):
        """By how many percent the size of our encoding differs from theirs, in the codec where it differs most."""
        return max((replace(self.paired("serialization", codec, "bytes", "ours", theirs, lambda a, b: 100 * abs(a / b - 1)), of=codec)
                    for codec in self.medians["serialization"]), key=lambda f: f.median)

    def against_best(self, size):
        """Calls per CPU second, as a multiple of the fastest peer's. Only the Rust crate may be missing:
        it answers no large call within a round."""
        peers = [who for who in PEERS if who != "published" or who in self.medians["payloads"][size]]
        return min((replace(self.ratio("payloads", size, "rps_per_core", theirs=who), of=PEERS[who]) for who in peers), key=lambda f: f.median)

    def slowest_size(self, theirs):
        """The lowest rate of the published client by the wall clock, as a multiple of that with another server."""
        return min((replace(self.ratio("crate_sizes", size, "rps", theirs=theirs), of=name) for size, name in SIZES.items()), key=lambda f: f.median)

    def worst_of_udp(self):
        """The fewest calls per CPU second of driver udp, as a multiple of the published server's."""
        return min((replace(self.ratio("udp", case, "rps_per_core", "udp"), of=case) for case, ways in self.medians["udp"].items() if "published" in ways), key=lambda f: f.median)

    def between(self, part, case, other, figure):
        return self(part, case, "node", figure) / self(part, other, "node", figure)

    def worst(self, *parts):
        """The highest latency, as a multiple of the published server's at the same load."""
        loads = [(part, case) for part in parts for case, ways in self.medians.get(part, {}).items() if {"node", "published"} <= ways.keys() and "%" not in case]
        return max((replace(self.ratio(part, case, f"{k}_us"), of=f"{part} {case}: {k}") for part, case in loads for k in ("p50", "p99")), key=lambda f: f.median)

    def client_time(self):
        """The published client's CPU time for a call to our node, as a multiple of that for a call
        to the published server. Returns the highest of all cases."""
        def of(case, who):
            return self("crate", case, who, "client_cpu_pct") / self("crate", case, who, "rps")

        return max((of(case, "node") / of(case, "published") for case in self.medians["crate"]), key=lambda f: f.median)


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


def nanoseconds(x):
    return f"{x:.0f} ns"


def octets(x):
    return f"{x / 1e3:.1f} KB"


AT_MOST, AT_LEAST = "at most", "at least"
FULL = ("guide", "3 workers", "forwarded")
OFFERED = ("guide", "3 workers, 172,000 calls/s", "forwarded")
RIVALS = {"earlier": "the earlier build", "published": "the Rust server"}

TARGETS = (
    Target("64 calls at a time: calls per CPU second, against the Rust server", AT_LEAST, 8, times, "outstanding", lambda f: f.ratio("outstanding", "64", "rps_per_core"), 12),
    *(Target(f"{SIZES[size]}: calls per CPU second, against the best peer", AT_LEAST, bound, times, "payloads", lambda f, size=size: f.against_best(size), stretch)
      for size, bound, stretch in (("1000", 2.2, 4), ("10000", 1.8, 3), ("100000", 1.4, 2), ("1000000", 1.3, 2))),
    Target("100 KB at MTU 9000: calls per CPU second, against s2n-quic at MTU 1500", AT_LEAST, 3.5, times, "payloads",
           lambda f: f.ratio("payloads", "100000", "rps_per_core", "jumbo", "s2n-quic"), 5),
    Target("100 KB over vhost_user at MTU 1500: share of the AES-GCM limit", AT_LEAST, 25, percent, "vhost_user", lambda f: f("vhost_user", "16, 100 KB", "node", "aead_pct"), 40),
    Target("100 KB over vhost_user at MTU 9000: share of the AES-GCM limit", AT_LEAST, 45, percent, "vhost_user", lambda f: f("vhost_user", "16, 100 KB", "jumbo", "aead_pct"), 65),
    Target("driver udp, 64 calls at a time: calls per CPU second, against the Rust server", AT_LEAST, 3, times, "udp", lambda f: f.ratio("udp", "1x64", "rps_per_core", "udp")),
    Target("driver udp, the worst load: calls per CPU second, against the Rust server", AT_LEAST, 1, times, "udp", Found.worst_of_udp),
    Target("1,000 clients with one call each: calls per CPU second, against s2n-quic", AT_LEAST, 2.2, times, "clients",
           lambda f: f.ratio("clients", "1000", "rps_per_core", theirs="s2n-quic"), 4),
    Target("1,000 clients forwarded to 10 workers: calls per CPU second of the director, against the earlier build", AT_LEAST, 1.6, times, "forwarding",
           lambda f: f.ratio("forwarding", "1000", "rps_per_core", theirs="earlier"), 2.5),
    *(Target(f"open loop at {rate:,} calls a second: p99, against the Rust server", AT_MOST, 1, times, "load", lambda f, rate=rate: f.ratio("load", str(rate), "p99_us"), 0.5)
      for rate in (1000, 10_000)),
    Target("10,000 calls a second beside a busy program: p50, against the Rust server", AT_MOST, 1.5, times, "neighbour", lambda f: f.ratio("neighbour", "10000", "p50_us"), 1),
    Target("full handshakes per CPU second, against the Rust server", AT_LEAST, 0.7, times, "handshakes", lambda f: f.ratio("handshakes", "16", "rps_per_core"), 1),
    Target("calls of 10 MB: CPU time for each byte, against calls of 1 MB", AT_MOST, 1.3, times, "growth", lambda f: f.between("growth", "1000000", "10000000", "gbit_per_core")),
    Target("10,000 clients: CPU time for each call, against 1,000 clients", AT_MOST, 1.3, times, "clients", lambda f: f.between("clients", "1000", "10000", "rps_per_core")),
    Target("10,000 clients: memory for each connection, against 1,000 clients", AT_MOST, 1.3, times, "clients", lambda f: f.between("clients", "10000", "1000", "bytes_each")),
    Target("32 B beside calls of 1 MB on one connection: p99, against the earlier build", AT_MOST, 1, times, "mixed", lambda f: f.ratio("mixed", "1000000", "p99_us", theirs="earlier")),
    *(Target(f"Rust client, {name}: calls per CPU second, against {rival}", AT_LEAST, 1, times, "crate_sizes",
             lambda f, size=size, who=who: f.ratio("crate_sizes", size, "rps_per_core", theirs=who)) for who, rival in RIVALS.items() for size, name in SIZES.items()),
    *(Target(f"Rust client, the worst size: calls a second, against {rival}", AT_LEAST, 1, times, "crate_sizes", lambda f, who=who: f.slowest_size(who)) for who, rival in RIVALS.items()),
    Target("64 calls at a time: calls per busy second, against the Rust server", AT_LEAST, 10, times, "outstanding", lambda f: f.ratio("outstanding", "64", "rps_per_busy_core")),
    Target("64 calls at a time over vhost_user: calls per busy second, against the Rust server", AT_LEAST, 15, times, "vhost_user",
           lambda f: f("vhost_user", "64", "node", "rps_per_busy_core") / f("outstanding", "64", "published", "rps_per_core")),
    Target("worst p50 or p99 of all loads, against the Rust server", AT_MOST, 1, times, "outstanding", lambda f: f.worst("outstanding", "connections", "payloads", "load", "streams")),
    Target("Rust client, 64 calls at a time: calls per CPU second, against the Rust server", AT_LEAST, 5, times, "crate", lambda f: f.ratio("crate", "1x64", "rps_per_core")),
    Target("Rust client, 64 calls on each of 4 connections: calls per CPU second, against the Rust server", AT_LEAST, 8, times, "crate", lambda f: f.ratio("crate", "4x64", "rps_per_core")),
    Target("Rust client, one call at a time: calls per CPU second, against the Rust server", AT_LEAST, 1, times, "crate", lambda f: f.ratio("crate", "1x1", "rps_per_core")),
    Target("Rust client, one call at a time: calls a second, against the Rust server", AT_LEAST, 1, times, "crate", lambda f: f.ratio("crate", "1x1", "rps")),
    Target("Rust client, all loads: the client's CPU time for a call, against the Rust server", AT_MOST, 1, times, "crate", Found.client_time),
    Target("a call in memory, QUIC and RPC, 64 at a time", AT_MOST, 90, nanoseconds, "limits", lambda f: f("limits", "64", "calls", "busy_ns")),
    Target("calls through an application per busy second, against a built-in method", AT_LEAST, 0.7, times, "application",
           lambda f: f.ratio("application", "1x64", "rps_per_busy_core", "application", "built-in")),
    Target("a call through an application in memory, 64 at a time", AT_MOST, 400, nanoseconds, "limits", lambda f: f("limits", "64", "calls", "by_application_ns")),
    Target("added by an application to one call at a time, in memory: p50", AT_MOST, 1, time_of, "limits", lambda f: f("limits", "1", "calls", "added_p50_us")),
    Target("added by an application to one call at a time, in memory: p99", AT_MOST, 3, time_of, "limits", lambda f: f("limits", "1", "calls", "added_p99_us")),
    Target("items of a stream per busy second", AT_LEAST, 10e6, count, "streams", lambda f: f("streams", "256", "node", "rps_per_busy_core")),
    Target("open loop at 70 % of the peak: p99", AT_MOST, 100, time_of, "load", lambda f: f("load", "70 % of peak", "node", "p99_us")),
    Target("open loop at 70 % of the peak: p99.9", AT_MOST, 1000, time_of, "load", lambda f: f("load", "70 % of peak", "node", "p999_us")),
    Target("full handshakes per CPU second, all processes", AT_LEAST, 4500, count, "handshakes", lambda f: f("handshakes", "16", "node", "rps_per_core")),
    Target("resumed handshakes per CPU second, against full ones", AT_LEAST, 1.15, times, "resumption", lambda f: f.ratio("resumption", "16", "rps_per_core", "resumed", "full")),
    Target("memory of an idle connection", AT_MOST, 14e3, octets, "memory", lambda f: f("memory", "idle connection", "node", "bytes_each")),
    Target("a call with 1,000 connections, against one connection: busy time", AT_MOST, 3, times, "connections",
           lambda f: f("connections", "1", "node", "rps_per_busy_core") / f("connections", "1000", "node", "rps_per_busy_core")),
    Target("two lcores: calls a second, against one", AT_LEAST, 1.9, times, "lcores", lambda f: f.ratio("lcores", "16x64", "rps", "two lcores", "node")),
    Target("forwarded calls per busy second", AT_LEAST, 1e6, count, "director", lambda f: f("director", "16x64", "forwarded", "rps_per_busy_core")),
    Target("added by a director to one call at a time: p50", AT_MOST, 10, time_of, "director", lambda f: f("director", "1x1", "forwarded", "p50_us") - f("director", "1x1", "beside", "p50_us")),
    Target("director, three workers and client on the same cores: forwarded calls a second", AT_LEAST, 400e3, count, "guide", lambda f: f(*FULL, "rps")),
    Target("that cluster with 172,000 calls offered a second: p50", AT_MOST, 500, time_of, "guide", lambda f: f(*OFFERED, "p50_us")),
    Target("that cluster with 172,000 calls offered a second: p99", AT_MOST, 2000, time_of, "guide", lambda f: f(*OFFERED, "p99_us")),
    Target("that cluster with 172,000 calls offered a second: CPU use of the busiest node", AT_MOST, 35, percent, "guide", lambda f: f(*OFFERED, "cpu_pct")),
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
    Target("encoded size: difference from the Rust crates", AT_MOST, 0, percent, "serialization", lambda f: f.sizes_differ("crates")),
    Target("encoded size: difference from the guide", AT_MOST, 10, percent, "serialization", lambda f: f.sizes_differ("guide")),
    *(Target(f"bincode, {step}: time, against the {theirs}", AT_MOST, bound, times, "serialization",
             lambda f, step=step, theirs=theirs: f.ratio("serialization", "bincode", f"{step}_us", "ours", theirs))
      for theirs, bound, steps in (("guide", 0.2, ("encode", "decode")), ("crates", 1, ("encode", "kept", "decode"))) for step in steps),
)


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
        good = value.median >= t.bound if t.order == AT_LEAST else value.median <= t.bound
        flawed = any(f"{part}, {case}, {who}" in failed or medians[part][case][who].get("errors", {}).get("max") for part, case, who in found.asked)
        texts = (spread(vars(value), t.show), value.of, "some calls or rounds failed on one of the sides" if flawed else "")
        yield {**row, "found": ", ".join(filter(None, texts)), "met": "met" if good else "missed", "from": found.asked}


def of_run(run):
    """The rows of `targets` for the JSON of a run. Those of the libraries are left out unless their parts ran."""
    yield from targets(run["medians"], run["left_out"])
    yield from (row for row in targets(run["medians"], run["left_out"], LIBRARY_TARGETS, run["rounds_of"]) if row["met"])


# ---- the published crate's guide ----

# what, the guide's claim, case of the part guide, figure, how it is shown
CLAIMS = (
    ("one director, three workers: calls a second", "130,000 to 150,000; tuned 172,000", "3 workers", "rps", count),
    ("three workers, 172,000 offered: calls a second", "172,000", "3 workers, 172,000 calls/s", "rps", count),
    ("three workers, 172,000 offered: p50", "0.5 to 0.8 ms; tuned below 0.5 ms", "3 workers, 172,000 calls/s", "p50_us", time_of),
    ("three workers, 172,000 offered: p99", "2 to 5 ms", "3 workers, 172,000 calls/s", "p99_us", time_of),
    ("three workers, 172,000 offered: CPU use of the busiest node", "40 to 60 %; tuned below 35 %", "3 workers, 172,000 calls/s", "cpu_pct", percent),
    ("memory of a worker", "50 to 100 MB", "3 workers", "worker_mb", "{:.0f} MB".format),
    ("five workers: calls a second", "250,000", "5 workers", "rps", count),
    ("ten workers, 1,000 clients: calls a second", "180,000", "10 workers, 1,000 clients", "rps", count),
    ("ten workers, 1,000 clients: p99", "2 ms", "10 workers, 1,000 clients", "p99_us", time_of),
)
WAYS = ("published", "node", "forwarded")


def claims(medians):
    """Yields (what, the guide's claim, what was found in each of WAYS); "": not measured."""
    found = Found(medians)

    def of(value):
        try:
            return value()
        except KeyError:
            return ""

    for what, claim, case, figure, show in CLAIMS:
        yield what, claim, [of(lambda w=way: spread(vars(found("guide", case, w, figure)), show)) for way in WAYS]
    more = [of(lambda w=way: found("strategies", "least_connections", w, "rps") / found("strategies", "round_robin", w, "rps")) for way in WAYS]
    yield "least_connections against round_robin, one worker slow: calls", "15 to 20 % more", [m and spread(vars(m), times) for m in more]
