"""Client and AsyncClient."""

from __future__ import annotations

import asyncio
import contextvars
import functools
import os
import sys
import weakref
from collections.abc import AsyncIterable, Callable, Iterable
from typing import TYPE_CHECKING, Any

from rpcnet import _native, errors, exits, json_text, options, outgoing
from rpcnet.compat import Self, Unpack
from rpcnet.data import Data, Item, flat, items_of
from rpcnet.links import HubLink, Link, LoopLink, current_hub, for_driver
from rpcnet.metadata import Metadata
from rpcnet.options import CallOptions, ClientOptions, Context, Servers, Tags, Worker
from rpcnet.streams import AsyncStream, Stream

if TYPE_CHECKING:
    from rpcnet._native import Answer, Options
    from rpcnet.table import Method

_EVENTS = ("joined", "left", "changed")
_NONE: CallOptions = {}
_CLIENTS: weakref.WeakSet[_Base] = weakref.WeakSet()

_Links = dict[weakref.ref[Any] | None, Link]
"""A client's links, by their event loop or hub. The one of None has neither. Threads share this without a lock: each change is one operation."""


def _after_fork() -> None:
    """In the child, the next call makes a connection of this process."""
    for client in _CLIENTS:
        while client._links:
            client._links.popitem()[1].disown()


os.register_at_fork(after_in_child=_after_fork)


def _close(links: _Links, only_over: bool = False) -> None:
    for key, link in links.copy().items():
        if (not only_over or link.is_over()) and links.pop(key, None) is not None:
            link.close()


def result(answer: bytes | Answer, given: CallOptions, error_of: Callable[[Answer], errors.Error] = errors.of_answer) -> bytes:
    if isinstance(answer, bytes):
        return answer
    if (wanted := given.get("response_metadata")) is not None:
        wanted.pairs = answer[4]
    if answer[0] != errors.OK:
        exits.stop_daemon()
        raise error_of(answer)
    return answer[2]


def _results(answer: bytes | Answer) -> dict[str, bytes | errors.Error]:
    if isinstance(answer, bytes) or not answer[7]:
        result(answer, {})
        return {}
    return {one[6][0]: one[2] if one[0] == errors.OK else errors.of_answer(one) for one in answer[7]}


def _json_result(method: str, data: bytes) -> Any:
    try:
        return json_text.from_json(data)
    except ValueError as why:
        raise errors.Internal(f"{method}: the response cannot be decoded: {why}") from None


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
        self._context = contextvars.copy_context()
        self._links: _Links = {}
        self._unwatched()
        _CLIENTS.add(self)
        weakref.finalize(self, _close, self._links).atexit = False  # a loop or hub keeps its link, but not the client

    def _open(self, with_thread: bool = True) -> Link:
        exits.stop_daemon()
        if self._closed:
            raise self._refusal()
        get: Any = self._given.get
        ca, cert, key, sessions = (os.fspath(get(name)) if get(name) is not None else None for name in ("ca", "cert", "key", "sessions"))
        numbers = (options.count(name, get(name)) for name in ("calls", "max_bytes", "spin_us"))
        failover = get("zone"), options.count("silence_ms", get("silence_ms")), options.directors(get("directors"))
        changed, context = get("changed"), self._context
        events: list[tuple[Any, Any]] = []

        def tell(event: int, worker: tuple[Any, ...]) -> None:
            if event < len(_EVENTS):
                for_driver(events, functools.partial(context.copy().run, changed, _EVENTS[event], Worker(*worker)))

        native = _native.Client(self._server, events,
                                (with_thread and get("thread"), *numbers, get("unverified"), ca, get("server_name"), cert, key, sessions, get("groups"), *failover,
                                 get("congestion")),
                                bool(get("cluster")), (get("strategy"), options.tags_text(get("tags")), get("worker_name")), tell if changed else None)
        if native.error():
            raise errors.not_run(errors.InvalidArgument(native.error()))
        return Link(native, events)

    def _keep(self, key: weakref.ref[Any] | None, link: Link) -> Link:
        """Another thread may close the client or mark a method meanwhile. It then sees the link, or this thread sees the change."""
        link.forget = functools.partial(self._links.pop, key, None)
        exits.watch(link)
        link = self._links.setdefault(key, link)
        for method, early in self._marks.copy():
            link.native.mark(method, early)
        if self._closed:
            _close(self._links)
        return link

    def _unwatched(self) -> Link:
        return self._links.get(None) or self._keep(None, self._open())

    def _current(self) -> Link:
        """Returns the link for this thread."""
        raise NotImplementedError

    def _options(self, given: CallOptions) -> Options:
        return options.native(given, self._timeout, self._metadata) if given else self._usual

    def _refusal(self) -> errors.Error:
        exits.stop_daemon()
        return errors.not_run(errors.Cancelled("the client is closed") if self._closed else errors.ResourceExhausted("there is no memory for the call"))

    def _mark(self, method: str, early: bool) -> None:
        if (method, early) in self._marks:
            return
        link = self._current()
        if not link.native.mark(method, early):
            raise self._refusal()
        self._marks.add((method, early))
        for other in self._links.copy().values():
            if other is not link:
                other.native.mark(method, early)

    def idempotent(self, method: str) -> None:
        """Says that the server may run calls of this method more than once. They are then made again if the connection is lost."""
        self._mark(method, False)

    def early(self, method: str) -> None:
        """Lets calls of this method go with the first packets of a connection (0-RTT). They may then run twice."""
        self._mark(method, True)

    def servers(self) -> Servers:
        """Tells which server gets the calls, and which one would take them over."""
        fields = self._current().native.servers()
        if fields is None:
            raise self._refusal()
        return Servers(*fields)

    def close(self) -> None:
        """Cancels the calls in progress, and closes the connections."""
        self._closed = True
        _close(self._links)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._server}{', closed' if self._closed else ''}>"


class Client(_Base):
    """Calls a server, and waits for its answers. Any number of threads, or greenlets of gevent, may use it at the same time."""

    def _current(self) -> Link:
        if "gevent" in sys.modules and (hub := current_hub()) is not None:
            return self._links.get(weakref.ref(hub)) or self._attach(hub)
        return self._unwatched()

    def _attach(self, hub: Any) -> Link:
        _close(self._links, only_over=True)
        return self._keep(weakref.ref(hub), HubLink(self._open(with_thread=False), hub))

    def _call(self, method: str, params: Data, given: CallOptions, to_all: bool = False) -> bytes | Answer:
        link = self._current()
        answer = link.call(method, flat(params), self._options(given), to_all)
        if answer is None:
            raise self._refusal()
        return answer

    def call(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> bytes:
        """Returns the result, or raises the Error for the answer's code."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return result(self._call(method, params, given), given)

    def call_json(self, method: str, value: Any = None, timeout: float | None = None, **context: Unpack[Context]) -> Any:
        """As `call`, but sends a value as JSON, and reads the result as JSON."""
        return _json_result(method, self.call(method, outgoing.to_json(value), timeout, **context))

    def _stream(self, method: str, items: Iterable[Any] | None, given: CallOptions, typed: Method | None = None) -> Stream[Any, Any]:
        link = self._current()
        news = link.news()
        native = link.native.stream(method, options.native(given, None, self._metadata), news)
        if native is None:
            raise self._refusal()
        if news is not None or not self._given.get("thread"):
            link.keep()
        return Stream(native, items, given.get("response_metadata"), typed, link, news, self)

    def stream(self, method: str, items: Item | Iterable[Item] | None = None, **given: Unpack[CallOptions]) -> Stream[Item, bytes]:
        """Calls a streaming method. items is one request, or an iterable of them. A model goes as JSON. Without items, use send and end of the stream."""
        return self._stream(method, items_of(items), given)

    def call_all(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> dict[str, bytes | errors.Error]:
        """Calls all workers of a cluster at the same time. Returns the result or the Error of each, by its id."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return _results(self._call(method, params, given, True))

    def workers(self, timeout: float | None = None, *, tags: Tags | None = None, worker: str | None = None) -> list[Worker]:
        """Lists the workers of a cluster."""
        return _workers(self._current().ask(True, self._options({"timeout": timeout, "tags": tags, "worker": worker})))

    def get_worker(self, timeout: float | None = None) -> str:
        """Returns the address of a worker that the director chooses."""
        return result(self._current().ask(False, self._options({"timeout": timeout})), {}).decode()


class AsyncClient(_Base):
    """Calls a server from asyncio. It can be made before the event loop runs. Each loop that uses it gets a connection of its own."""

    def _current(self) -> Link:
        loop = asyncio._get_running_loop()
        own = self._links.get(weakref.ref(loop)) if loop is not None else None
        return own or next(iter(self._links.copy().values()), None) or self._unwatched()

    def _attached(self, loop: asyncio.AbstractEventLoop) -> Link:
        return self._links.get(weakref.ref(loop)) or self._attach(loop)

    def _attach(self, loop: asyncio.AbstractEventLoop) -> Link:
        if self._given.get("thread"):
            raise TypeError("an AsyncClient cannot have the option thread")
        _close(self._links, only_over=True)
        unused = self._links.pop(None, None)
        return self._keep(weakref.ref(loop), LoopLink(unused or self._open(), loop))

    async def _call(self, method: str, params: Data, given: CallOptions, to_all: bool = False) -> bytes | Answer:
        loop = asyncio.get_running_loop()
        link, terms = self._attached(loop), self._options(given)
        future: asyncio.Future[bytes | Answer] = asyncio.Future(loop=loop)
        number = link.native.start(method, flat(params), terms, to_all, future)
        if number == 0:
            raise self._refusal()
        link.keep_call(terms, 1)
        try:
            return await future
        except (asyncio.CancelledError, GeneratorExit):
            link.native.cancel(number)
            raise
        finally:
            link.keep_call(terms, -1)

    async def call(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> bytes:
        """Returns the result, or raises the Error for the answer's code. Cancelling the task cancels the call."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return result(await self._call(method, params, given), given)

    async def call_json(self, method: str, value: Any = None, timeout: float | None = None, **context: Unpack[Context]) -> Any:
        """As `call`, but sends a value as JSON, and reads the result as JSON."""
        return _json_result(method, await self.call(method, outgoing.to_json(value), timeout, **context))

    def _stream(self, method: str, items: Iterable[Any] | AsyncIterable[Any] | None, given: CallOptions, typed: Method | None = None) -> AsyncStream[Any, Any]:
        news, link = asyncio.Event(), self._attached(asyncio.get_running_loop())
        native = link.native.stream(method, options.native(given, None, self._metadata), news)
        if native is None:
            raise self._refusal()
        link.keep()
        return AsyncStream(native, items, given.get("response_metadata"), typed, news, self)

    def stream(self, method: str, items: Item | Iterable[Item] | AsyncIterable[Item] | None = None, **given: Unpack[CallOptions]) -> AsyncStream[Item, bytes]:
        """Calls a streaming method. items is one request, or an iterable of them. A model goes as JSON. Without items, use send and end of the stream."""
        return self._stream(method, items_of(items), given)

    async def call_all(self, method: str, params: Data = b"", timeout: float | None = None, **context: Unpack[Context]) -> dict[str, bytes | errors.Error]:
        """Calls all workers of a cluster at the same time. Returns the result or the Error of each, by its id."""
        given: CallOptions = {"timeout": timeout, **context} if timeout is not None or context else _NONE
        return _results(await self._call(method, params, given, True))

    def _ask(self, lists: bool, given: CallOptions) -> asyncio.Future[Answer]:
        return asyncio.wrap_future(self._attached(asyncio.get_running_loop()).asking(lists, self._options(given)))

    async def workers(self, timeout: float | None = None, *, tags: Tags | None = None, worker: str | None = None) -> list[Worker]:
        """Lists the workers of a cluster."""
        return _workers(await self._ask(True, {"timeout": timeout, "tags": tags, "worker": worker}))

    async def get_worker(self, timeout: float | None = None) -> str:
        """Returns the address of a worker that the director chooses."""
        return result(await self._ask(False, {"timeout": timeout}), {}).decode()

    async def __aenter__(self) -> Self:
        self._attached(asyncio.get_running_loop())
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
