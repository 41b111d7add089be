"""The comparisons that docs/benchmarks.md and the README show. Each is a row, taken from one of the full tables."""
from collections.abc import Sequence
from typing import NamedTuple

import table_page
from figures import Figure, count, markdown, spread
from layout import BETTER, WORSE, cell, listed, verdict
from stored import CRATE, P99, Quantity, Run
from targets import BULK, CROWD, KILO, NATS, OFFERED, WITH_GRPC, claims, times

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
PYTHON = Row("Python client and service, one call at a time: calls per CPU second", "Python", "threads, 1", "rps_per_cpu")
GATEWAY_SMALL = Row("gRPC through the gateway, 32 B, 64 connections: calls per CPU second", "Gateway", "64 connections with 1, 32 B, h2load", "rps_per_core", True)
GATEWAY_LARGE = Row("The same with 100 KB, 16 in flight on one connection", "Gateway", "16, 100 KB", "rps_per_core", True)
ATTACHED = Row("An attached gRPC server at 80 % load: CPU time that a call takes on its way", "Existing gRPC servers", "0.8x the capacity", "cpu_us", peers=TUNED)
HANDSHAKES = Row("Handshakes per CPU second", "Handshakes", "16", "rps_per_core", peers=CRATE)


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
        word = f"**{word}**" if word == WORSE else f"{word} at saturation" if word == BETTER and row.saturated else word
        return f"{word}: {spread(vars(ratio), times)}"

    def cells(self, row: Row) -> list[str]:
        peers = self.peers(row)
        best = {name: self.best(row, [who for who in peers if peers[who] == name]) for name in peers.values()}
        theirs = "; ".join(f"{name} {self.value(row.table, row.case, who, row.key) if who else NO_RESULT}" for name, who in best.items())
        return [row.what, self.value(row.table, row.case, self.ours(row), row.key), theirs, self.judged(row)]

    def table(self, *rows: Row) -> str:
        return str(markdown(TITLES, map(self.cells, rows)))

    def machines(self) -> str:
        return listed(list(dict.fromkeys(f"{run['cores']} cores of {run['cpu']}" for run in (self.run, *table_page.further_runs().values()))))


def guide_cells(results: Results) -> list[str]:
    """The case of the Rust crate's guide that is stored as an open loop. The guide's claim takes the place of the peers."""
    claim, (direct, *_) = next((claim, ways) for what, claim, ways in claims(results.run["medians"]) if what == "172,000 offered: p99")
    return ["172,000 calls a second, offered directly to the built-in echo of three workers: p99", cell(results.tables["Clusters"], OFFERED, "node", P99) if direct else NO_RESULT,
            f"The Rust crate's guide claims {claim}", "-" if not direct else "met" if direct[1] else "**missed**"]


def headline(run: Run) -> str:
    """The README's block. It has at most ten rows, each of which stands for a use."""
    results = Results(run)
    rows = [*map(results.cells, (PATH_SMALL, PATH_LARGE)), guide_cells(results), *map(results.cells, (PYTHON, GATEWAY_SMALL, GATEWAY_LARGE, ATTACHED, HANDSHAKES))]
    return f"""{markdown(TITLES, rows)}

The figures are [medians](docs/benchmarks.md#method) from a virtual machine with {results.machines()}, and the range of the rounds is in parentheses. \
The CPU time of all processes that serve a call counts. A ratio is rpcnet's figure divided by the peer's within each round, and it depends on the machine. {AT_SATURATION}
"""
