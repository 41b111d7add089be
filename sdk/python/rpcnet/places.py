"""Places: how many calls of some methods run at once."""

from __future__ import annotations

import itertools
from typing import TypeAlias

MOST = 1_000_000  # of rpcnet_app_concurrency
_numbers = itertools.count(1)


class Places:
    """A concurrency that several methods share, as in `gpu = Places(2)` and `@service.method(concurrency=gpu)`.

    Each process runs at most `count` calls of these methods at once. Further calls wait outside it, where another process can get them.
    """

    def __init__(self, count: int) -> None:
        if not isinstance(count, int) or isinstance(count, bool):
            raise TypeError(f"concurrency: expected a whole number, not {count!r}")
        if not 1 <= count <= MOST:
            raise ValueError(f"concurrency: {count} is not between 1 and {MOST:,}")
        self._count, self._group = count, f"python-{next(_numbers)}"

    @property
    def count(self) -> int:
        return self._count

    def __repr__(self) -> str:
        return f"Places({self._count})"


Concurrency: TypeAlias = int | Places | None


def places_of(concurrency: Concurrency) -> Places | None:
    return concurrency if concurrency is None or isinstance(concurrency, Places) else Places(concurrency)
