"""What the page of bench/run shows of the simulated clusters of bench/cluster/run: ours beside plain SWIM."""
import json
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from figures import Figure

sys.path.append(str(Path(__file__).resolve().parents[1] / "cluster"))
from price import price  # noqa: E402

Record = dict[str, Any]
VARIANTS = {"ours": "ours", "plain": "plain SWIM"}
COLOURS = ("node", "published", "s2n-quic")  # classes of page.css
DISTURBANCES = {"steady": "nothing", "loss5": "5 % loss", "loss10": "10 % loss", "loss20": "20 % loss", "slow": "20 % slow", "overload": "overloaded",
                "one_way": "cut one way", "jumps": "clocks jump", "restart": "mass restart"}
# The title of each kind of wrong verdict, and the counts that add up to it.
VERDICTS = {"A node without fault is suspected": ("suspected_healthy",), "An impaired node is suspected": ("suspected_impaired",),
            "A running node is called failed": ("failed_healthy", "failed_impaired")}


def delay(key: str, record: Record) -> Figure | None:
    """The p99, with a spread down to the median. None if some events did not happen."""
    times = record.get(key)
    return Figure(times["p99"], times["p50"], times["p99"]) if times and times["n"] and not times["missed"] else None


def cost(key: str, record: Record) -> Figure | None:
    value = {**record["cost"], **price(record["cost"])}[key]
    return Figure(value, value, value) if value else None


# Each plot: its title, its scenario, and the function that gives a point of each line.
PLOTS: tuple[tuple[str, str, dict[str, Callable[[Record], Figure | None]]], ...] = (
    ("A node crashes: seconds until it is known, p99 and down to p50", "crash",
     {"everyone": partial(delay, "everyone"), "the director": partial(delay, "director"), "first suspicion": partial(delay, "first_suspect")}),
    ("A node changes a tag: seconds until it is known, p99 and down to p50", "tags", {"everyone": partial(delay, "everyone"), "the director": partial(delay, "director")}),
    ("A quiet cluster: bytes that a node sends in a second", "steady", {"with QUIC": partial(cost, "bytes_per_s"), "messages": partial(cost, "message_bytes_per_s")}),
    ("A quiet cluster: % of a core", "steady", {"with the data plane": partial(cost, "cpu_percent"), "rpcnet-control": partial(cost, "cpu_control")}),
)


def read(path: Path) -> list[Record]:
    return sorted(map(json.loads, path.read_text(encoding="utf-8").splitlines()), key=lambda record: record["nodes"])


def by_size(records: list[Record]) -> Iterator[tuple[str, list[Any]]]:
    """Yields the title of each plot that has points, and its series for charts.lines."""
    for title, scenario, lines in PLOTS:
        series = []
        for variant, who in VARIANTS.items():
            played = [r for r in records if (r["scenario"], r["variant"]) == (scenario, variant)]
            for colour, (what, value) in zip(COLOURS, lines.items(), strict=False):
                if points := [(r["nodes"], figure) for r in played if (figure := value(r))]:
                    series.append((colour, f"{who}: {what}", variant == "plain", points))
        if series:
            yield title, series


def wrong_verdicts(records: list[Record]) -> Iterator[tuple[str, list[Any]]]:
    """Yields titles and bars, for the largest of the clusters that had the most disturbances."""
    played = [r for name in DISTURBANCES for r in records if r["scenario"] == name and "wrong" in r]
    sizes = [r["nodes"] for r in played]
    nodes = max(sizes, key=lambda n: (sizes.count(n), n), default=0)
    for title, keys in VERDICTS.items() if played else ():
        rates = [(r, sum(r["wrong"][key] for key in keys) / r["wrong"]["node_hours"]) for r in played if r["nodes"] == nodes]
        yield (f"{title}: times for each node and hour, {nodes:,} nodes",
               [("node", f"{DISTURBANCES[r['scenario']]}, {VARIANTS[r['variant']]}", r["variant"] == "plain", Figure(rate, rate, rate)) for r, rate in rates])
