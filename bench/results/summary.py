"""The comparisons that docs/benchmarks.md and the README show. Each is a row, taken from one of the full tables."""
from collections.abc import Sequence
from typing import NamedTuple

import packet_tables
import table_page
from figures import Figure, count, markdown, spread
from layout import BETTER, WORSE, cell, listed, verdict
from stored import CRATE, TAIL, Quantity, Run
from targets import BESIDE_BULK, BULK, CROWD, KILO, NATS, RATE_PEERS, RATES, TAIL_MOST_US, TENTH, WHOLE_GUIDE, WITH_GRPC, Found, times

# The whole path is stored as a time and shown as a rate, as its targets are.
OF_ALL_SERVERS = Quantity("servers_us", "calls per CPU second", lambda us: count(1e6 / us))
STACKS = dict.fromkeys(WITH_GRPC, "HAProxy with gRPC") | dict.fromkeys(NATS, "NATS")
TUNED = {"haproxy-tuned": "tuned HAProxy"}
TITLES = ["", "rpcnet", "peers", "ratio to the best peer"]
NO_RESULT = "not measured"
AT_SATURATION = "A lead *at saturation* needs many calls in flight, which share packets and wake-ups. At a light load, expect a smaller lead or none."


class Row(NamedTuple):
    what: str
    table: str  # the title of the full table
    case: str
    key: str  # of the quantity
    saturated: bool = False  # many calls are always in flight
    who: str = ""  # our column; "": the table's first
    peers: dict[str, str] | None = None  # None: all of the table. Those of one name are configurations of one peer, whose best counts


def whole_path(what: str, case: str, saturated: bool = True) -> Row:
    return Row(what, "Whole path beside peers", case, OF_ALL_SERVERS.key, saturated, peers=STACKS)


PATH_SMALL = whole_path("Native calls through a director, 1 KB, 16 in flight: calls per CPU second", KILO)
PATH_LARGE = whole_path("The same with 100 KB", BULK)
PATH_CROWD = whole_path("The same with 32 B from 1,000 clients", CROWD)
AT_RATE, SHARE = "Latency against rate", "One worker's share"
OPEN_STACKS = {who: STACKS[who] for who in RATE_PEERS}
LIGHT_TAIL = Row(f"1,000 clients offer {RATES[0]:,} small calls a second through a director: p99", AT_RATE, f"{RATES[0]:,}", TAIL.key, peers=OPEN_STACKS)
BULK_TAIL = Row("Small calls through a director, beside calls of 1 MB: p99", "Whole path beside large calls", BESIDE_BULK, TAIL.key, peers=STACKS)
PYTHON = Row("Python client and service, one call at a time: calls per CPU second", "Python", "threads, 1", "rps_per_cpu")
GATEWAY_SMALL = Row("gRPC through the gateway, 32 B, 64 connections: calls per CPU second", "Gateway", "64 connections with 1, 32 B, h2load", "rps_per_core", True)
GATEWAY_LARGE = Row("The same with 100 KB, 16 in flight on one connection", "Gateway", "16, 100 KB", "rps_per_core", True)
ATTACHED = Row("An attached gRPC server at 80 % load: CPU time for a call, between client and server", "Existing gRPC servers", "0.8x the capacity", "cpu_us", peers=TUNED)
HANDSHAKES = Row("Handshakes per CPU second", "Handshakes", "16", "rps_per_core", peers=CRATE)


def marked(word: str) -> str:
    return f"**{word}**" if word == WORSE else word


class Results:
    """All stored results, with `run` as the default run."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.tables = {table.title: table for table in table_page.tables(run)}

    def quantity(self, title: str, key: str) -> Quantity:
        return OF_ALL_SERVERS if key == OF_ALL_SERVERS.key else next(q for q in self.tables[title].quantities if q.key == key)

    def value(self, title: str, case: str, who: str, key: str) -> str:
        """A median, for a sentence."""
        figure = self.tables[title].figure(case, who, key)
        return self.quantity(title, key).show(figure.median) if figure else NO_RESULT

    def ours(self, row: Row) -> str:
        return row.who or next(iter(self.tables[row.table].ours))

    def ratio(self, row: Row, peer: str) -> Figure:
        """Our figure as a multiple of the peer's, as the row shows them."""
        pair = (peer, self.ours(row)) if row.key == OF_ALL_SERVERS.key else (self.ours(row), peer)
        return self.tables[row.table].ratio(row.case, row.key, *pair)

    def more_is_better(self, row: Row) -> bool:
        return row.key == OF_ALL_SERVERS.key or self.quantity(row.table, row.key).more_is_better

    def best(self, row: Row, peers: Sequence[str]) -> str | None:
        """The peer over which we have the smallest lead. All have to be measured, because a missing one might be the best."""
        if not all(self.tables[row.table].figure(row.case, who, row.key) for who in (self.ours(row), *peers)):
            return None
        return (min if self.more_is_better(row) else max)(peers, key=lambda peer: self.ratio(row, peer).median)

    def peers(self, row: Row) -> dict[str, str]:
        return row.peers or self.tables[row.table].peers

    def factor(self, row: Row) -> str:
        """The ratio to the best peer, for a sentence."""
        best = self.best(row, list(self.peers(row)))
        return times(self.ratio(row, best).median) if best else NO_RESULT

    def judged(self, row: Row) -> str:
        best = self.best(row, list(self.peers(row)))
        if best is None:
            return "-"
        ratio = self.ratio(row, best)
        word = verdict(ratio, self.more_is_better(row))
        word = f"{word} at saturation" if word == BETTER and row.saturated else marked(word)
        return f"{word}: {spread(vars(ratio), times)}"

    def cells(self, row: Row) -> list[str]:
        peers = self.peers(row)
        best = {name: self.best(row, [who for who in peers if peers[who] == name]) for name in peers.values()}
        theirs = "; ".join(f"{name} {self.value(row.table, row.case, who, row.key) if who else NO_RESULT}" for name, who in best.items())
        return [row.what, self.value(row.table, row.case, self.ours(row), row.key), theirs, self.judged(row)]

    def table(self, *rows: Row) -> str:
        return str(markdown(TITLES, map(self.cells, rows)))

    def machines(self) -> str:
        """The simulated figures of these pages are the same on every machine."""
        runs = [self.run, *(run for command, run in table_page.further_runs().items() if not command.endswith("simulations"))]
        return listed(list(dict.fromkeys(f"a virtual machine with {run['cores']} cores of {run['cpu']}" for run in runs)))


def rate_cells(results: Results) -> list[str]:
    what, found = "The highest of their rates with a p99 within 2 ms", Found(results.run["medians"])
    try:
        ratio, highest = found.rate_against_best(), {who: found.highest_rate(who).median for who in ("node", *OPEN_STACKS)}
    except KeyError:
        return [what, NO_RESULT, NO_RESULT, "-"]

    def best(*some: str) -> str:
        return count(most) if (most := max(highest[who] for who in some)) else f"below {count(RATES[0])}"

    theirs = "; ".join(f"{name} {best(*(who for who in OPEN_STACKS if OPEN_STACKS[who] == name))}" for name in dict.fromkeys(OPEN_STACKS.values()))
    return [what, best("node"), theirs, f"{marked(verdict(ratio, True))}: {spread(vars(ratio), times)}"]


def latency_plot(run: Run) -> str:
    """The picture, and a warning if the machine hides the differences of the tails."""
    tails = [figures[TAIL.key]["median"] for figures in run["medians"].get("rate", {}).get(str(RATES[0]), {}).values()]
    warning = ("\n\nEvery stack has a p99 of milliseconds even at the lowest rate, because this virtual machine pauses for that long. The p90 depends less on those pauses."
               if len(tails) > 1 and min(tails) > TAIL_MOST_US else "")
    return f"![The p99 and p90 of small calls against their rate, for rpcnet, NATS and HAProxy with gRPC](latency.svg){warning}"


def guide_cells(results: Results) -> list[list[str]]:
    """The two cases of the Rust crate's guide. Its claims take the place of the peers."""
    def cells(what: str, case: str, per_s: int, claim: str, most_us: int) -> list[str]:
        rate, tail = (results.tables[SHARE].figure(case, "node", key) for key in ("rps", TAIL.key))
        judged = "-" if not rate or not tail else "met" if rate.median >= 0.99 * per_s and tail.median <= most_us else "**missed**"
        return [what, cell(results.tables[SHARE], case, "node", TAIL) if tail else NO_RESULT, f"The Rust crate's guide claims {claim}", judged]

    return [cells("172,000 direct calls a second to one worker: p99", WHOLE_GUIDE, 172_000, "2 to 5 ms with three workers", 5000),
            cells("Ten workers, 1,000 direct clients and 180,000 calls a second: p99, inferred from one worker with a tenth of that", TENTH, 18_000, "2 ms", 2000)]


def headline(run: Run) -> str:
    """The README's block. It has at most eight rows, each of which stands for a use."""
    results = Results(run)
    packets = packet_tables.stored()
    rows = map(results.cells, (PATH_SMALL, PYTHON, GATEWAY_SMALL, GATEWAY_LARGE, ATTACHED, HANDSHAKES))
    return f"""{markdown(TITLES, [*packet_tables.bypass_cells(packets, marked), *rows])}

{packet_tables.over_the_limit(packets)}\
These are [medians and ranges](docs/benchmarks.md#method) from {results.machines()}. \
The CPU time of all processes that serve a call counts, and ratios depend on the machine. {AT_SATURATION}
"""
