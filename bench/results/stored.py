"""Reads the stored results of this folder, and says what a table of them consists of."""
import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from figures import Figure, Round, count, medians, time_of
from targets import Found

HERE = Path(__file__).resolve().parent
Run = dict[str, Any]  # the JSON of bench/run
Cases = dict[str, dict[str, list[Round]]]  # the rounds by case, and then by who was measured


@dataclass(frozen=True)
class Quantity:
    key: str
    name: str
    show: Callable[[float], str]
    more_is_better: bool = False
    compared: bool = True  # False: a peer's better value is not listed as a loss


@dataclass(frozen=True)
class Table:
    title: str
    command: str
    method: str
    case_title: str
    cases: Cases
    ours: dict[str, str]  # the key and the title of each column
    peers: dict[str, str]
    quantities: tuple[Quantity, ...]
    across: bool = False  # True: each quantity has a column, and each case and server a row

    def figure(self, case: str, who: str, key: str) -> Figure | None:
        """None: it was not measured."""
        rounds = self.cases.get(case, {}).get(who)
        return Figure(**medians(rounds)[key]) if rounds and key in rounds[0] else None

    def ratio(self, case: str, key: str, one: str, other: str) -> Figure:
        """One's figure as a multiple of the other's, by the rule of the targets. Both must have been measured."""
        found = Found({self.title: {case: {who: medians(self.cases[case][who]) for who in (one, other)}}}, {self.title: self.cases})
        # A round with a zero has no ratio of its own.
        compare = found.beside if found(self.title, case, other, key).min else found.ratio
        return compare(self.title, case, key, one, other)


def octets(x: float) -> str:
    for unit, size in (("MB", 1e6), ("KB", 1e3)):
        if x >= size:
            return f"{x / size:.3g} {unit}"
    return f"{x:.0f} B"


def nanoseconds(x: float) -> str:
    return f"{x:,.0f} ns"


def seconds(x: float) -> str:
    return f"{x:.1f} s"


RATE = Quantity("rps", "per second", count, True)
# Where the client limits the rate, the rate says little about the server.
WALL_RATE = Quantity("rps", "per second", count, True, compared=False)
PER_CPU = Quantity("rps_per_core", "per CPU second", count, True)
PER_BUSY = Quantity("rps_per_busy_core", "per busy second", count, True, compared=False)
P50 = Quantity("p50_us", "p50", time_of)
P99 = Quantity("p99_us", "p99", time_of, compared=False)
BUSY_NS = Quantity("busy_ns", "busy time for each", nanoseconds)
TAIL = Quantity("p99_us", "p99", time_of)  # of an open load, where it does not follow from the rate
MEMORY = Quantity("bytes_each", "memory", octets)
CLIENT_BUSY = Quantity("client_busy_pct", "client busy", "{:.0f} %".format, compared=False)
CLOSED_LOOP = (PER_CPU, WALL_RATE, P50, P99)
GBIT_PER_CPU = Quantity("gbit_per_core", "Gbit per CPU second", count, True, compared=False)
BITS = (GBIT_PER_CPU, Quantity("aead_pct", "share of the AES-GCM limit", "{:.1f} %".format, True, compared=False),
        Quantity("gbit_per_s", "Gbit/s", count, True, compared=False))

NODE = {"node": "rpcnet"}
EARLIER = {"earlier": "earlier build"}
CRATE = {"published": "Rust crate"}
PEERS = {**CRATE, "s2n-quic": "s2n-quic", "grpc": "gRPC"}


def read(name: str) -> Any:
    """The content of a results file. A .jsonl file has one object on each line."""
    text = (HERE / name).read_text(encoding="utf-8")
    return [json.loads(line) for line in text.splitlines()] if name.endswith(".jsonl") else json.loads(text)


def median(run: Run, part: str, case: str, who: str, key: str) -> float | None:
    """None: the run has no such figure."""
    figure = run["medians"].get(part, {}).get(case, {}).get(who, {}).get(key)
    return None if figure is None else float(figure["median"])


def further_busy_bytes(run: Run) -> float | None:
    """The memory of each further busy connection of a node, between 1,000 and 10,000. Fixed costs cancel out."""
    few, many = (median(run, "clients", clients, "node", MEMORY.key) for clients in ("1000", "10000"))
    return None if few is None or many is None else (10_000 * many - 1000 * few) / 9000
