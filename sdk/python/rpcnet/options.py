"""The options of a client, and of one call."""

from __future__ import annotations

import math
import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, TypedDict

from rpcnet import errors
from rpcnet.call import Call
from rpcnet.metadata import Entries, Metadata

if TYPE_CHECKING:
    from rpcnet._native import Options

Tags: TypeAlias = str | Mapping[str, str]
Path: TypeAlias = str | os.PathLike[str]

TIMEOUT_MAX_S = 86400


@dataclass(frozen=True)
class Worker:
    """A worker of a cluster, and this client's figures for it, as in struct rpcnet_worker."""

    id: str
    address: str
    tags: str
    calls: int
    failures: int
    waits: int
    connections: int
    in_flight: int
    connected: bool
    down: bool
    rtt_us: int


@dataclass(frozen=True)
class Servers:
    """The servers that a client is connected to, as in struct rpcnet_servers."""

    server: str
    """The address of the server that gets the calls; empty if there is none now."""
    spare: str
    """The address of the server that would take them over; empty if there is none."""
    no_spare: str
    """Why there is no spare."""
    listed: int
    moves: int


class Context(TypedDict, total=False):
    """The keyword arguments of a call or a stream, besides its timeout."""

    metadata: Entries | None
    """Entries for the handler. Keys consist of a-z, 0-9, '-', '_' and '.'."""
    response_metadata: Metadata | None
    """An empty Metadata, which receives the entries of the answer."""
    parent: Call | None
    """The call that is being served. This call gets its deadline, its trace and its cancellation."""
    traceparent: str | bytes | None
    tracestate: str | bytes | None
    key: str | bytes | None
    """With consistent_hash, calls with the same key go to the same worker."""
    tags: Tags | None
    """In a cluster: only workers with all of these tags."""
    worker: str | None
    """In a cluster: only the worker with this id."""


class CallOptions(Context, total=False):
    """The keyword arguments of a call or a stream."""

    timeout: float | None
    """Seconds, at most 24 hours. Default: the time of the parent; else 30 for a call, and no limit for a stream."""


class ClientOptions(TypedDict, total=False):
    """The keyword arguments of a client. Most are the fields of the same names in rpcnet/client.h and rpcnet/cluster.h."""

    timeout: float | None
    """The default for calls, but not for streams."""
    metadata: Entries | None
    """Entries for each call. They follow the call's own."""
    ca: Path | None
    server_name: str | None
    cert: Path | None
    key: Path | None
    unverified: bool
    sessions: Path | None
    groups: str | None
    congestion: Literal["cubic", "newreno", "bbr"] | None
    calls: int
    max_bytes: int
    spin_us: int
    zone: str | None
    silence_ms: int
    directors: Literal["auto", "named", "all"] | None
    thread: bool
    """Client only: a thread keeps the connection, moves large items at full speed and calls `changed` while the program does other things."""
    cluster: bool
    """The servers are directors, and calls go directly to their workers."""
    strategy: str | None
    tags: Tags | None
    worker_name: str | None
    changed: Callable[[Literal["joined", "left", "changed"], Worker], object] | None


def refuse_unknown(given: Mapping[str, Any], known: frozenset[str]) -> None:
    if not given.keys() <= known:
        raise TypeError(f"there is no option {min(given.keys() - known)}; the options are {', '.join(sorted(known))}")


def tags_text(tags: Tags | None) -> str | None:
    return ",".join(f"{key}={value}" for key, value in tags.items()) if isinstance(tags, Mapping) else tags


def count(name: str, value: int | None) -> int:
    """0 stands for the default. The library checks the range, but would see only 32 bits."""
    if value is not None and not 0 <= value < 2**32:
        raise ValueError(f"{name}: {value} is out of range")
    return value or 0


def directors(word: str | None) -> int:
    """Returns the value of enum rpcnet_directors."""
    words = "auto", "named", "all"
    if word is not None and word not in words:
        raise ValueError(f"directors: write one of these, not {word!r}: {', '.join(words)}")
    return words.index(word or "auto")


def _header(value: Any) -> Any:
    """A trace header as text that C can read. A character outside printable ASCII stays invalid, but spoils only its own entry."""
    if isinstance(value, bytes):
        value = value.decode("latin-1")
    if isinstance(value, str) and (not value.isascii() or "\0" in value):
        return "".join(char if "\0" < char < "\x80" else "\x01" for char in value)
    return value


def native(given: CallOptions, timeout: float | None = None, metadata: Metadata | None = None) -> Options:
    """timeout and metadata are the client's."""
    refuse_unknown(given, CallOptions.__optional_keys__)
    get: Any = given.get
    own, entries, parent = get("timeout"), get("metadata"), get("parent")
    timeout = own if own is not None else timeout
    if timeout is not None and not timeout > 0:
        raise errors.not_run(errors.DeadlineExceeded(f"the call was not made: its timeout is {timeout}"))
    if isinstance(parent, Call) and parent.cancelled:
        late = parent.time_left == 0 and parent._is_open()
        raise errors.not_run((errors.DeadlineExceeded if late else errors.Cancelled)("the call was not made: its parent is over"))
    pairs = (Metadata(entries).pairs if entries else ()) + (metadata.pairs if metadata is not None else ())
    timeout_ms = 0 if timeout is None else math.ceil(min(timeout, TIMEOUT_MAX_S) * 1000)
    return timeout_ms, pairs, get("key"), _header(get("traceparent")), _header(get("tracestate")), parent, tags_text(get("tags")), get("worker")


def seconds_of_variable(name: str) -> float:
    """The time in an environment variable that counts milliseconds; 0 if it is not set."""
    text = os.environ.get(name) or "0"
    if not (text.isascii() and text.isdigit() and len(text) <= 10 and int(text) < 2**32):
        raise ValueError(f"{name} is not a number of milliseconds, such as 60000")
    return int(text) / 1000
