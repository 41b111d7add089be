"""Reads what tests/sim/harmless_plan prints, and makes the messages of its calls."""

import collections
from pathlib import Path
from types import SimpleNamespace


def read_plan(path):
    """The lines of each type, with their fields as attributes."""
    plan = collections.defaultdict(list)
    for line in Path(path).read_text(encoding="utf-8").splitlines():
        kind, *pairs = line.split()
        fields = dict(pair.split("=") for pair in pairs)
        plan[kind].append(SimpleNamespace(line=line, **{key: int(value) if value.lstrip("-").isdigit() else value for key, value in fields.items()}))
    return plan


def calls_of(plan):
    """The burst of each call, by the call's number."""
    return {number: burst for burst in plan["calls"] for number in range(burst.first, burst.first + burst.count)}


def message(number, index, size):
    """Its bytes tell the call, and the position in its direction."""
    mark = b"%d.%d " % (index, number)
    return (mark * (size // len(mark) + 1))[:size]
