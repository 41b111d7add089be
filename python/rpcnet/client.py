"""Client and AsyncClient."""

from __future__ import annotations

import asyncio
import concurrent.futures
import os
import threading
import weakref
from collections.abc import AsyncIterable, Callable, Iterable
from typing import TYPE_CHECKING, Any, Self, Unpack

from rpcnet import _native, errors, options
from rpcnet.metadata import Metadata
from rpcnet.options import CallOptions, ClientOptions, Context, Data, Servers, Tags, Worker
from rpcnet.streams import AsyncStream, Stream

if TYPE_CHECKING:
    from rpcnet._native import Answer, Options
    from rpcnet.table import Method

_EVENTS = ("joined", "left", "changed")
_NONE: CallOptions = {}
_CLIENTS: weakref.WeakSet[_Base] = weakref.WeakSet()


def _after_fork() -> None:
    for client in _CLIENTS:
        client._disown()


os.register_at_fork(after_in_child=_after_fork)


def result(answer: bytes | Answer, given: CallOptions, error_of: Callable[[Answer], errors.Error] = errors.of_answer) -> bytes:
    if isinstance(answer, bytes):
        return answer
    if (wanted := given.get("response_metadata")) is not None:
        wanted.pairs = answer[4]
    if answer[0] != errors.OK:
        raise error_of(answer)
    return answer[2]


def _results(answer: bytes | Answer) -> dict[str, bytes | errors.Error]:
    if isinstance(answer, bytes) or not answer[7]:
        result(answer, {})
        return {}
    return {one[6][0]: one[2] if one[0] == errors.OK else errors.of_answer(one) for one in answer[7]}


def _workers(answer: Answer) -> list[Worker]:
    result(answer, {})
    return [Worker(*one[6]) for one in answer[7]]


class _Base:
    def __init__(self, server: str = "localhost", **given: Unpack[ClientOptions]) -> None:
        """server is "NAME:PORT", or several with commas between them. The client connects with its first call, and again when it has to."""
        options.refuse_unknown(given, ClientOptions.__optional_keys__)
        for name in "strategy", "tags", "worker_name", "changed":
            if given.get(name) is not None and not given.get("cluster"):
                raise TypeError(f"the option {name} needs cluster=True")
        self._server, self._given, self._closed = server, given, False
        self._timeout, self._metadata = given.get("timeout"), Metadata(given.get("metadata") or ())
        self._usual = options.native({}, self._timeout, self._metadata) if self._timeout is not None or self._metadata else None
        self._marks: set[tuple[str, bool]] = set()
        self._events: list[tuple[Any, Any]] = []
        self._native: _native.Client | None = None
        self._open()
        _CLIENTS.add(self)

    def _open(self) -> _native.Client:
        if self._closed:
            raise errors.not_run(errors.Cancelled("the client is closed"))
        get: Any = self._given.get
        ca, cert, key, sessions = (os.fspath(get(name)) if get(name) is not None else None for name in ("ca", "cert", "key", "sessions"))
        numbers = (options.count(name, get(name)) for name in ("calls", "max_bytes", "spin_us"))
        failover = get("zone"), options.count("silence_ms", get("silence_ms")), options.directors(get("directors"))
        changed = get("changed")

        def tell(event: int, worker: tuple[Any, ...]) -> None:
            if event < len(_EVENTS):
                changed(_EVENTS[event], Worker(*worker))

        native = _native.Client(self._server, self._events, (get("thread"), *numbers, get("unverified"), ca, get("server_name"), cert, key, sessions, get("groups"), *failover),
                                bool(get("cluster")), (get("strategy"), options.tags_text(get("tags")), get("worker_name")), tell if changed else None)
        if native.error():
            raise errors.not_run(errors.InvalidArgument(native.error()))
        for method, early in self._marks:
            native.mark(method, early)
        self._native = native
        return native

    def _disown(self) -> None:
        """In the child of a fork: the next call makes a connection of this process."""
        self._native, self._events = None, []

    def _options(self, given: CallOptions) -> Options:
        return options.native(given, self._timeout, self._metadata) if given else self._usual

    def _refusal(self) -> errors.Error:
        return errors.not_run(errors.Cancelled("the client is closed") if self._closed else errors.ResourceExhausted("there is no memory for the call"))

    def _mark(self, method: str, early: bool) -> None:
        if (method, early) not in self._marks and not (self._native or self._open()).mark(method, early):
            raise self._refusal()
        self._marks.add((method, early))

    def idempotent(self, method: str) -> None:
        """Says that the server may run calls of this method more than once. They are then made again if the connection is lost."""
        self._mark(method, False)

    def early(self, method: str) -> None:
        """Lets calls of this method go with the first packets of a connection (0-RTT). They may then run twice."""
        self._mark(method, True)

    def servers(self) -> Servers:
        """Tells which server gets the calls, and which one would take them over."""
        fields = (self._native or self._open()).servers()
        if fields is None:
            raise self._refusal()
        return Servers(*fields)

    def _ask(self, lists: bool, given: CallOptions) -> concurrent.futures.Future[Answer]:
        """The library has only a blocking function for this, which neither Ctrl-C nor an event loop can leave."""
        native, native_options = self._native or self._open(), self._options(given)
        future: concurrent.futures.Future[Answer] = concurrent.futures.Future()

        def ask() -> None:
            try:
                future.set_result(native.ask(lists, native_options))
            except Exception as error:
                future.set_exception(error)

        future.set_running_or_notify_cancel()
        threading.Thread(target=ask, name="rpcnet-workers", daemon=True).start()
        return future

    def close(self) -> None:
        """Cancels the calls in progress, and closes the connections."""
        native, self._native, self._closed = self._native, None, True
        if native is not None:
            native.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._server}{', closed' if self._closed else ''}>"


class Client(_Base):
    """Calls a server, and waits for its answers. Any number of threads may use it at the same time."""

    def _call(self, method: str, params: Data, given: CallOptions, to_all: bool = False) -> bytes | Answer:
        answer = (self._native or self._open()).call(method, params, self._options(given), to_all)
        if answer is None:
            raise self._refusal()
        return answer

    def call(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> bytes:
        """Returns the result, or raises the Error for the answer's code."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return result(self._call(method, params, given), given)

    def _stream(self, method: str, items: Iterable[Any] | None, given: CallOptions, typed: Method | None = None) -> Stream[Any, Any]:
        native = (self._native or self._open()).stream(method, options.native(given, None, self._metadata), None)
        if native is None:
            raise self._refusal()
        return Stream(native, items, given.get("response_metadata"), typed)

    def stream(self, method: str, items: Data | Iterable[Data] | None = None, **given: Unpack[CallOptions]) -> Stream[Data, bytes]:
        """Calls a streaming method. items is one request, or an iterable of them. Without it, use send and end of the stream."""
        return self._stream(method, (items,) if isinstance(items, Data) else items, given)

    def call_all(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> dict[str, bytes | errors.Error]:
        """Calls all workers of a cluster at the same time. Returns the result or the Error of each, by its id."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return _results(self._call(method, params, given, True))

    def workers(self, timeout: float | None = None, *, tags: Tags | None = None, worker: str | None = None) -> list[Worker]:
        """Lists the workers of a cluster."""
        return _workers(self._ask(True, {"timeout": timeout, "tags": tags, "worker": worker}).result())

    def get_worker(self, timeout: float | None = None) -> str:
        """Returns the address of a worker that the director chooses."""
        return result(self._ask(False, {"timeout": timeout}).result(), {}).decode()


def _deliver(events: list[tuple[Any, Any]]) -> None:
    taken = events[:]
    events.clear()
    for token, answer in taken:
        if answer is None:
            token.set()
        elif not token.done():
            token.set_result(answer)


def _process(native: _native.Client, events: list[tuple[Any, Any]]) -> None:
    native.process()
    if events:
        _deliver(events)


def _release(loop: asyncio.AbstractEventLoop, fd: int, native: _native.Client, events: list[tuple[Any, Any]]) -> None:
    loop.remove_reader(fd)
    native.close()
    if not loop.is_closed():
        _deliver(events)


class AsyncClient(_Base):
    """Calls a server from asyncio. It can be made before the event loop runs, and belongs to the loop of its first call."""

    _loop: asyncio.AbstractEventLoop | None = None
    _release: weakref.finalize[Any, Any] | None = None

    def _attach(self, loop: asyncio.AbstractEventLoop) -> _native.Client:
        if self._loop is not None and not self._loop.is_closed():
            raise RuntimeError("the client belongs to another event loop: make one for each loop")
        if self._release is not None:
            self._release()
            self._disown()
        native = self._native or self._open()
        fd = native.fd()
        if fd < 0:
            raise TypeError("an AsyncClient cannot have the option thread") if self._given.get("thread") else OSError("no file descriptor is left")
        loop.add_reader(fd, _process, native, self._events)
        # The loop holds no reference to the client, so one that is dropped without close frees its sockets too.
        self._loop, self._release = loop, weakref.finalize(self, _release, loop, fd, native, self._events)
        self._release.atexit = False
        return native

    def _attached(self) -> _native.Client:
        loop = asyncio.get_running_loop()
        return self._native if loop is self._loop and self._native is not None else self._attach(loop)

    def _disown(self) -> None:
        super()._disown()
        if self._release is not None:
            self._release.detach()
        self._loop = self._release = None

    async def _call(self, method: str, params: Data, given: CallOptions, to_all: bool = False) -> bytes | Answer:
        native = self._attached()
        future: asyncio.Future[bytes | Answer] = asyncio.Future(loop=self._loop)
        number = native.start(method, params, self._options(given), to_all, future)
        if number == 0:
            raise self._refusal()
        try:
            return await future
        except asyncio.CancelledError:
            native.cancel(number)
            raise

    async def call(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> bytes:
        """Returns the result, or raises the Error for the answer's code. Cancelling the task cancels the call."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return result(await self._call(method, params, given), given)

    def _stream(self, method: str, items: Iterable[Any] | AsyncIterable[Any] | None, given: CallOptions, typed: Method | None = None) -> AsyncStream[Any, Any]:
        news = asyncio.Event()
        native = self._attached().stream(method, options.native(given, None, self._metadata), news)
        if native is None:
            raise self._refusal()
        return AsyncStream(native, items, given.get("response_metadata"), typed, news, self)

    def stream(self, method: str, items: Data | Iterable[Data] | AsyncIterable[Data] | None = None, **given: Unpack[CallOptions]) -> AsyncStream[Data, bytes]:
        """Calls a streaming method. items is one request, or an iterable of them. Without it, use send and end of the stream."""
        return self._stream(method, (items,) if isinstance(items, Data) else items, given)

    async def call_all(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> dict[str, bytes | errors.Error]:
        """Calls all workers of a cluster at the same time. Returns the result or the Error of each, by its id."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return _results(await self._call(method, params, given, True))

    async def workers(self, timeout: float | None = None, *, tags: Tags | None = None, worker: str | None = None) -> list[Worker]:
        """Lists the workers of a cluster."""
        self._attached()
        return _workers(await asyncio.wrap_future(self._ask(True, {"timeout": timeout, "tags": tags, "worker": worker})))

    async def get_worker(self, timeout: float | None = None) -> str:
        """Returns the address of a worker that the director chooses."""
        self._attached()
        answer = await asyncio.wrap_future(self._ask(False, {"timeout": timeout}))
        return result(answer, {}).decode()

    def close(self) -> None:
        """Cancels the calls in progress, and closes the connections."""
        if self._release is not None:
            self._release()
        self._loop = self._release = None
        super().close()

    async def __aenter__(self) -> Self:
        self._attached()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
