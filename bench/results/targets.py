"""The speed targets of this project, and the claims of the published crate's guide. Each is
declared once, here. bench/run shows them beside its measurements."""
from dataclasses import dataclass, replace
from typing import Callable

from figures import Figure, count, spread, time_of


class Found:
    """The medians of a run of bench/run."""

    def __init__(self, medians):
        self.medians = medians

    def __call__(self, part, case, who, figure):
        """KeyError: it was not measured."""
        return Figure(**self.medians[part][case][who][figure])

    def ratio(self, part, case, figure, ours="node", theirs="published"):
        return self(part, case, ours, figure) / self(part, case, theirs, figure)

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


def times(x):
    if x < 1 or round(x, 1) == round(x) > x:  # a near miss must not read as the target
        return f"{x:.2f}x"
    return f"{x:.1f}".removesuffix(".0") + "x"


def percent(x):
    return f"{x:.0f} %"


def nanoseconds(x):
    return f"{x:.0f} ns"


def octets(x):
    return f"{x / 1e3:.1f} KB"


AT_MOST, AT_LEAST = "at most", "at least"
FULL = ("guide", "3 workers", "forwarded")
OFFERED = ("guide", "3 workers, 172,000 calls/s", "forwarded")

TARGETS = (
    Target("64 calls at a time: calls per busy second, against the Rust server", AT_LEAST, 10, times, "outstanding", lambda f: f.ratio("outstanding", "64", "rps_per_busy_core")),
    Target("64 calls at a time: calls per CPU second, against the Rust server", AT_LEAST, 8, times, "outstanding", lambda f: f.ratio("outstanding", "64", "rps_per_core")),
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


def targets(medians):
    """Yields for each target its aim and the measured value, as text, and whether it is met. found
    and met are None if the target was not measured."""
    found = Found(medians)
    for t in TARGETS:
        row = {"what": t.what, "aim": f"{t.order} {t.show(t.bound)}", "part": t.part, "found": None, "met": None}
        try:
            value = t.value(found)
        except (KeyError, ValueError):  # ValueError: max() of no values
            yield row
            continue
        good = value.median >= t.bound if t.order == AT_LEAST else value.median <= t.bound
        yield {**row, "found": spread(vars(value), t.show) + (f", {value.of}" if value.of else ""), "met": "met" if good else "missed"}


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
