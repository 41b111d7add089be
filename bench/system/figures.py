"""Figures of several rounds, and how they are printed. Shared by the programs of bench."""
import statistics
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

Round = dict[str, float]  # the figures of one round, by name
Part = Iterator[tuple[str | None, dict[Any, Any]]]  # see parts.py


@dataclass(frozen=True)
class Often:
    """A way that has several turns in each round, because a target depends on a small difference."""
    way: Callable[[], Round]
    turns: int = 5

    def __call__(self) -> Round:
        return self.way()


def was_idle(run: dict[str, Any]) -> bool:
    """Whether the machine had no other work when this run began. Older results have only the load average."""
    return bool(run["busy_pct_before"] <= 10 if "busy_pct_before" in run else run["load_average_before"] <= 0.5)


def medians(rounds):
    return {k: {"median": statistics.median(r[k] for r in rounds), "min": min(r[k] for r in rounds),
                "max": max(r[k] for r in rounds)} for k in rounds[0]}


def over(a, b):
    return a / b if b else float("inf")


@dataclass(frozen=True)
class Figure:
    """A median with the lowest and the highest value. A ratio or difference of two figures has the
    widest spread that their values allow. of: the case in which it was measured, if that is not
    clear."""
    median: float
    min: float
    max: float
    of: str = ""

    def __truediv__(self, other):
        return Figure(over(self.median, other.median), over(self.min, other.max), over(self.max, other.min))

    def __sub__(self, other):
        return Figure(self.median - other.median, self.min - other.max, self.max - other.min)

    def __rtruediv__(self, one):
        return Figure(over(one, self.median), over(one, self.max), over(one, self.min))


def count(x):
    for unit, size in ((" M", 1e6), (" k", 1e3)):
        if x >= size:
            return f"{x / size:.{0 if x >= 100 * size else 1 if x >= 10 * size else 2}f}{unit}"
    return f"{x:.3g}"


def time_of(us):
    for unit, size in (("s", 1e6), ("ms", 1e3)):
        if us >= size:
            return f"{us / size:.2g} {unit}" if us < 99.5 * size else f"{us / size:.0f} {unit}"
    return f"{us:.0f} us" if us >= 10 else f"{us:.1f} us"


def spread(m, how):
    low, middle, high = how(m["min"]), how(m["median"]), how(m["max"])
    return middle if low == high else f"{middle} ({low}-{high})"


def markdown(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join([f"| {' | '.join(titles)} |", "|---" * len(titles) + "|", *(f"| {' | '.join(row)} |" for row in rows)])
