"""The client's side of a streaming call."""

from __future__ import annotations

import asyncio
import weakref
from collections.abc import AsyncIterable, Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from rpcnet import _native, errors, exits, outgoing
from rpcnet.compat import Self
from rpcnet.links import Link, on_loop
from rpcnet.metadata import Metadata

if TYPE_CHECKING:
    from rpcnet._native import Answer
    from rpcnet.table import Method

Sent = TypeVar("Sent")
Received = TypeVar("Received")

_END: Any = object()
_STREAMS_OF: weakref.WeakKeyDictionary[asyncio.Task[Any], weakref.WeakSet[AsyncStream[Any, Any]]] = weakref.WeakKeyDictionary()


def _nothing() -> None:
    pass


_FAILED_ITEM = b"Error processing request"


class _Sender:
    """The half of a stream that a thread or a task feeds. It does not keep the stream, so a dropped stream is closed."""

    def __init__(self, native: _native.Stream, typed: Method | None, wait: Callable[[], object], wake: Callable[[], object]) -> None:
        self.native, self.typed, self.wait, self.wake = native, typed, wait, wake
        self.failure: BaseException | None = None
        self.closed = False

    def encoded(self, item: Any) -> Any:
        return outgoing.to_item(item) if self.typed is None else self.typed.encode_request(item)

    def offer(self, data: Any) -> int:
        """Returns OK, AGAIN or CLOSED."""
        if self.typed is not None and not data:
            return errors.OK  # an only request: every server takes the end of the stream for it
        status = self.native.send(data)
        if status == errors.TOOBIG:
            raise errors.ResourceExhausted("the item is longer than the option max_bytes allows")
        if status not in (errors.OK, errors.AGAIN, errors.CLOSED):
            raise MemoryError
        return status

    def send(self, item: Any) -> bool:
        data = self.encoded(item)
        while (status := self.offer(data)) == errors.AGAIN:
            self.wait()
        return status == errors.OK

    async def send_async(self, item: Any, news: asyncio.Event) -> bool:
        data = self.encoded(item)
        while (status := self.offer(data)) == errors.AGAIN:
            news.clear()
            await news.wait()
        return status == errors.OK

    def feed(self, items: Iterable[Any]) -> None:
        try:
            if all(map(self.send, items)):
                self.native.end()
        except BaseException as error:
            self.close(error)

    async def feed_async(self, items: Iterable[Any] | AsyncIterable[Any], news: asyncio.Event) -> None:
        try:
            if isinstance(items, AsyncIterable):
                async for item in items:
                    if not await self.send_async(item, news):
                        return
            else:
                for item in items:
                    if not await self.send_async(item, news):
                        return
            self.native.end()
        except BaseException as error:
            self.close(error if isinstance(error, Exception) else None)
            if not isinstance(error, Exception):
                raise

    def close(self, failure: BaseException | None = None) -> None:
        if not self.closed:
            self.failure, self.closed = failure, True
        self.native.close()
        self.wake()


class _Base:
    def __init__(self, sender: _Sender, metadata: Metadata | None, client: object) -> None:
        self._native, self._typed, self._sender, self._over = sender.native, sender.typed, sender, False
        self._failure: Answer | None = None  # each further read raises it again, or a cut stream would look whole
        self._client = client  # a client that is dropped closes its streams
        self.metadata = metadata if metadata is not None else Metadata()
        """The server's entries: those that came with the first item, and at the end all of them."""

    def _read(self, answer: bytes | Answer | None) -> Any:
        """Returns an item or _END. None stands for a stream that was closed here."""
        answer = self._failure or answer
        if isinstance(answer, tuple):
            status, code, data, _, pairs, *_ = answer
            self.metadata.pairs = pairs or self.metadata.pairs
            if status != errors.OK:
                self._over = True
                self.close()
                if status != errors.ANSWER_END and (code, data) != (errors.Code.UNKNOWN, _FAILED_ITEM):  # a last item that failed is one error
                    self._failure = answer
            if status == errors.ANSWER_END:
                return _END
            if code != errors.OK:
                exits.stop_daemon()
                raise errors.of_answer(answer) if self._typed is None else self._typed.error_of(answer)
            answer = data
        if answer is not None:
            return answer if self._typed is None else self._typed.decode_response(answer)
        if self._over:
            return _END
        raise self._sender.failure or errors.Cancelled("the stream is closed")

    def close(self) -> None:
        """Cancels the call, unless it is over."""
        self._sender.close()

    def __del__(self) -> None:
        self.close()


class Stream(_Base, Generic[Sent, Received]):
    """A streaming call. Iterate over it for the server's items. One thread may send while another receives."""

    def __init__(self, native: _native.Stream, items: Iterable[Sent] | None, metadata: Metadata | None, typed: Method | None,
                 link: Link | None = None, news: Any = None, client: object = None) -> None:
        wait, wake = (_nothing, _nothing) if link is None or news is None else (partial(link.wait, news), news.set)
        super().__init__(_Sender(native, typed, wait, wake), metadata, client)
        if isinstance(items, list | tuple) and len(items) <= 1:  # one item always has room
            for item in items:
                self.send(item)
            self.end()
        elif items is not None:
            (link or Link).spawn(self._sender.feed, iter(items))

    def send(self, item: Sent) -> bool:
        """Sends an item, and waits if the server reads too slowly. False: the server takes no more, and receiving says why."""
        return self._sender.send(item)

    def end(self) -> None:
        """Says that no more items follow. The server may still send some."""
        self._native.end()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Received:
        while (answer := self._native.next()) is None and not self._sender.closed:
            self._sender.wait()
        item: Received = self._read(answer)
        if item is _END:
            raise StopIteration
        return item

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _is_one_read(task: asyncio.Task[Any]) -> bool:
    """Whether a task only wraps `anext(stream)`, as in asyncio.wait_for. Cancelling it gives up that read, and not the stream."""
    code = getattr(task.get_coro(), "cr_code", None)
    return code is None or code is AsyncStream.__anext__.__code__ or code.co_name == "_wrap_awaitable"


def _on_task_done(task: asyncio.Task[Any]) -> None:
    for stream in list(_STREAMS_OF.pop(task, ())):
        if stream._task is task:
            stream._task = None
            if task.cancelled():
                stream.close()


def _wake(loop: asyncio.AbstractEventLoop, news: asyncio.Event) -> None:
    if not loop.is_closed():
        on_loop(loop, news.set)


class AsyncStream(_Base, Generic[Sent, Received]):
    """A streaming call in asyncio. Use `async for` for the server's items. One task may send while another receives.

    The call is cancelled with the task that has last read from it, or else with the task that has made it.
    """

    _feeder: asyncio.Task[None] | None = None
    _task: asyncio.Task[Any] | None = None

    def __init__(self, native: _native.Stream, items: Iterable[Sent] | AsyncIterable[Sent] | None, metadata: Metadata | None, typed: Method | None,
                 news: asyncio.Event, client: object) -> None:
        self._news, self._loop = news, asyncio.get_running_loop()
        super().__init__(_Sender(native, typed, _nothing, partial(_wake, self._loop, news)), metadata, client)
        self._follow(asyncio.current_task())
        if items is not None:
            self._feeder = self._loop.create_task(self._sender.feed_async(items, news))

    def _follow(self, task: asyncio.Task[Any] | None) -> None:
        """Dropping the stream would not do: the traceback of a cancelled task keeps it."""
        if task is None or self._sender.closed or _is_one_read(task):
            return
        if task not in _STREAMS_OF:
            _STREAMS_OF[task] = weakref.WeakSet()
            task.add_done_callback(_on_task_done)
        _STREAMS_OF[task].add(self)
        self._task = task

    def _check_loop(self) -> None:
        if asyncio.get_running_loop() is not self._loop:
            raise RuntimeError("the stream belongs to another event loop")

    async def send(self, item: Sent) -> bool:
        """Sends an item, and waits if the server reads too slowly. False: the server takes no more, and receiving says why."""
        self._check_loop()
        return await self._sender.send_async(item, self._news)

    def end(self) -> None:
        """Says that no more items follow. The server may still send some."""
        self._native.end()

    def close(self) -> None:
        """Cancels the call, unless it is over."""
        super().close()
        feeder, self._feeder = self._feeder, None
        if feeder is not None and not self._loop.is_closed():
            on_loop(self._loop, feeder.cancel)

    async def aclose(self) -> None:
        """The same as `close`, for contextlib.aclosing."""
        self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Received:
        if (task := asyncio.current_task()) is not self._task:
            self._check_loop()
            self._follow(task)
        try:
            while (answer := self._native.next()) is None and not self._sender.closed:
                self._news.clear()
                await self._news.wait()
        except asyncio.CancelledError:
            del self  # the traceback must not keep a stream that nothing else refers to
            raise
        item: Received = self._read(answer)
        if item is _END:
            raise StopAsyncIteration
        return item

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
