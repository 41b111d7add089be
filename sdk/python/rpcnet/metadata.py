"""The metadata of a call or of an answer."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TypeAlias

Entries: TypeAlias = Mapping[str, str | bytes] | Iterable[tuple[str, str | bytes]]


def encoded(value: str | bytes) -> bytes:
    if isinstance(value, str):
        return value.encode(errors="surrogateescape")
    if not isinstance(value, bytes | bytearray | memoryview):
        raise TypeError(f"a value of metadata is str or bytes, not {type(value).__qualname__}")
    return bytes(value)


class Metadata(Mapping[str, str]):
    """Keys and values. A key may occur several times, and indexing gives its first value as text.

    Bytes that are not UTF-8 become lone surrogates, as in os.environ. So a value can be passed on unchanged.
    """

    __slots__ = ("pairs",)

    def __init__(self, entries: Entries = ()) -> None:
        given = entries.pairs if isinstance(entries, Metadata) else entries.items() if isinstance(entries, Mapping) else entries
        self.pairs: tuple[tuple[str, bytes], ...] = tuple((key, encoded(value)) for key, value in given)
        """All entries, in their order."""

    def get_all(self, key: str) -> list[str]:
        """Returns each value of a key."""
        return [value.decode(errors="surrogateescape") for name, value in self.pairs if name == key]

    def get_bytes(self, key: str) -> bytes | None:
        """Returns the first value of a key as bytes, or None."""
        return next((value for name, value in self.pairs if name == key), None)

    def __getitem__(self, key: str) -> str:
        value = self.get_bytes(key)
        if value is None:
            raise KeyError(key)
        return value.decode(errors="surrogateescape")

    def __iter__(self) -> Iterator[str]:
        return iter(dict(self.pairs))

    def __len__(self) -> int:
        return len(dict(self.pairs))

    def __repr__(self) -> str:
        return f"Metadata({list(self.pairs)!r})"
