"""What a handler gets: the call, and the items of a stream."""

from __future__ import annotations

import asyncio
import collections
import contextvars
import inspect
import threading
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Generic, TypeVar

from rpcnet import _native, errors
from rpcnet.compat import Self
from rpcnet.logs import log
from rpcnet.metadata import Metadata, encoded

T_co = TypeVar("T_co", covariant=True)
F = TypeVar("F", bound=Callable[[], object])


@dataclass(frozen=True)
class Caller:
    """Who calls. Behind a director in rpc.trusted_directors, it is the director's own caller."""

    address: str
    """As "192.0.2.1:4433" or "[2001:db8::1]:4433". Empty if it is not known."""
    names: tuple[str, ...]
    """Those of its verified certificate, as rpc.access writes them: "spiffe://...", "dns:..." and "sha256:..."."""


class Call(_native.Call):
    """A call that is being served. A handler gets it as its second argument, if it has one. It is valid until the handler returns."""

    _task: asyncio.Task[None] | None = None
    _items: Items[Any] | None = None
    _callbacks: collections.deque[tuple[contextvars.Context, Callable[[], object]]] | None = None

    @cached_property
    def method(self) -> str:
        return self._method()

    @cached_property
    def caller(self) -> Caller:
        address, *names = self._caller()
        return Caller(address, tuple(names))

    @cached_property
    def metadata(self) -> Metadata:
        """The caller's entries."""
        return Metadata(self._metadata())

    @property
    def traceparent(self) -> str | None:
        """The trace context, as in the header of W3C Trace Context. None if the call has none."""
        return self._trace()[0]

    @property
    def tracestate(self) -> str:
        return self._trace()[1]

    @property
    def time_left(self) -> float | None:
        """Seconds until the caller, a director or the node gives up. None if there is no limit."""
        left_ns = self._left_ns()
        return None if left_ns is None else left_ns / 1e9

    @property
    def cancelled(self) -> bool:
        """Whether the caller has stopped waiting. A handler in a thread has to ask, or use on_cancel; a task is cancelled."""
        return self._is_cancelled()

    def on_cancel(self, callback: F) -> F:
        """Calls a function once if the caller gives up, or its time runs out, before the handler has ended. If that has happened, it calls it now.

        The function may run in the service's event loop, so it must not block. It suits `process.terminate` or `event.set`.
        """
        if not callable(callback) or inspect.iscoroutinefunction(callback):
            raise TypeError(f"on_cancel takes a function with `def`, not {callback!r}")
        vars(self).setdefault("_callbacks", collections.deque()).append((contextvars.copy_context(), callback))
        self._tell()
        return callback

    def _tell(self) -> None:
        """Calls the functions of on_cancel, if they are due. The event loop and the handler may do that at the same time."""
        while (callbacks := self._callbacks) and self._is_cancelled() and self._is_open():
            try:
                context, callback = callbacks.popleft()
            except IndexError:
                return
            try:
                context.run(callback)
            except Exception:
                log.exception("a function of on_cancel failed")

    def _settle(self) -> None:
        """For a handler that has ended. It may have seen the cancellation before the event loop."""
        if self._callbacks:
            self._tell()
            self._callbacks = None

    def add_metadata(self, key: str, value: str | bytes) -> None:
        """Adds an entry to the answer, be it a result or an error. A stream sends it with its first item, or else with its end."""
        status = self._add_metadata(key, encoded(value))
        if status == errors.TOOBIG:
            raise ValueError("the metadata of an answer may take 6,144 bytes")
        if status not in (errors.OK, errors.CLOSED):
            raise ValueError(f"a key of metadata has 1 to 255 of a-z, 0-9, '-', '_' and '.', unlike {key!r}")

    def send_metadata(self) -> None:
        """Sends the entries of a stream now, ahead of its first item. Later entries go with its end. For a unary call this does nothing."""
        self._send_metadata()

    def _drop(self) -> None:
        """Finishes a cancelled call whose handler does not run."""
        self._fail(errors.Code.CANCELLED, b"the caller has given up", b"")
        self._task = self._items = None

    def _is_open(self) -> bool:
        try:
            return bool(self._method())
        except RuntimeError:
            return False


class Items(Generic[T_co]):
    """The items that the caller of a streaming method sends. Use `for` in a function, and `async for` in a coroutine."""

    def __init__(self, call: Call, decode: Callable[[bytes], T_co], is_async: bool) -> None:
        self._call, self._decode = call, decode
        self._queue: collections.deque[bytes] = collections.deque()
        self._ended = self._cancelled = False
        # The event loop sets these. The handler clears one, looks again, and only then waits.
        event: Any = asyncio.Event if is_async else threading.Event
        self._readable, self._writable, self._is_async = event(), event(), is_async

    def _cancel(self) -> None:
        """Ends all reading and sending, and wakes what waits for either."""
        self._cancelled = True
        self._readable.set()
        self._writable.set()

    def _move_to_thread(self) -> None:
        """For a task that gives its call to a thread, before anything has waited."""
        self._readable, self._writable, self._is_async = threading.Event(), threading.Event(), False

    def _refuse_more(self) -> None:
        """For a method that takes one request, after it has taken that."""
        if self._queue:
            raise errors.InvalidArgument(f"{self._call.method} takes one request, and the caller has sent more")

    def _must_wait(self) -> bool:
        if not self._queue:
            self._readable.clear()
        return not (self._ended or self._cancelled or self._queue)

    def _take(self, end: type[Exception]) -> T_co:
        if self._cancelled:
            raise errors.Cancelled("the caller has given up")
        if not self._queue:
            raise end
        data = self._queue.popleft()
        self._call._taken(data)
        return self._decode(data)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T_co:
        if self._is_async:
            raise TypeError("a handler with `async def` reads its items with `async for`")
        while self._must_wait():
            self._readable.wait()
        return self._take(StopIteration)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T_co:
        if not self._is_async:
            raise TypeError("a handler with `def` reads its items with `for`")
        while self._must_wait():
            await self._readable.wait()
        return self._take(StopAsyncIteration)
