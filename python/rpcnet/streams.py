"""The client's side of a streaming call."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterable, Iterable
from typing import TYPE_CHECKING, Any, Generic, Self, TypeVar

from rpcnet import _native, errors
from rpcnet.metadata import Metadata

if TYPE_CHECKING:
    from rpcnet._native import Answer
    from rpcnet.table import Method

Sent = TypeVar("Sent")
Received = TypeVar("Received")

_END: Any = object()


class _Sender:
    """The half of a stream that a thread or a task feeds. It does not keep the stream, so a dropped stream is closed."""

    def __init__(self, native: _native.Stream, typed: Method | None) -> None:
        self.native, self.typed = native, typed
        self.failure: BaseException | None = None
        self.closed = False

    def encoded(self, item: Any) -> Any:
        return item if self.typed is None else self.typed.encode_request(item)

    def offer(self, data: Any) -> int:
        """Returns OK, AGAIN or CLOSED."""
        if self.typed is not None and not data:
            return errors.OK  # the server takes the end of the stream for a request of no bytes
        status = self.native.send(data)
        if status == errors.TOOBIG:
            raise errors.ResourceExhausted("the item is longer than the option max_bytes allows")
        if status not in (errors.OK, errors.AGAIN, errors.CLOSED):
            raise MemoryError if len(data) else ValueError("an item of a stream cannot be empty")
        return status

    def send(self, item: Any) -> bool:
        data = self.encoded(item)
        while (status := self.offer(data)) == errors.AGAIN:
            pass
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
        except Exception as error:
            self.close(error)
            news.set()

    def close(self, failure: BaseException | None = None) -> None:
        if not self.closed:
            self.failure, self.closed = failure, True
        self.native.close()


class _Base:
    def __init__(self, native: _native.Stream, metadata: Metadata | None, typed: Method | None) -> None:
        self._native, self._typed, self._sender, self._over = native, typed, _Sender(native, typed), False
        self.metadata = metadata if metadata is not None else Metadata()
        """The server's entries: those that came with the first item, and at the end all of them."""

    def _read(self, answer: bytes | Answer | None) -> Any:
        """Returns an item or _END. None stands for a stream that was closed here."""
        if isinstance(answer, tuple):
            status, code, data, _, pairs, *_ = answer
            self.metadata.pairs = pairs or self.metadata.pairs
            if status != errors.OK:
                self._over = True
                self.close()
            if status == errors.ANSWER_END:
                return _END
            if code != errors.OK:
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

    def __init__(self, native: _native.Stream, items: Iterable[Sent] | None, metadata: Metadata | None, typed: Method | None) -> None:
        super().__init__(native, metadata, typed)
        if isinstance(items, list | tuple) and len(items) <= 1:  # one item always has room
            for item in items:
                self.send(item)
            self.end()
        elif items is not None:
            threading.Thread(target=self._sender.feed, args=(iter(items),), name="rpcnet-stream", daemon=True).start()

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
            pass
        item: Received = self._read(answer)
        if item is _END:
            raise StopIteration
        return item

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncStream(_Base, Generic[Sent, Received]):
    """A streaming call in asyncio. Use `async for` for the server's items. One task may send while another receives."""

    _feeder: asyncio.Task[None] | None = None

    def __init__(self, native: _native.Stream, items: Iterable[Sent] | AsyncIterable[Sent] | None, metadata: Metadata | None, typed: Method | None,
                 news: asyncio.Event, client: object) -> None:
        super().__init__(native, metadata, typed)
        self._news, self._client, self._loop = news, client, asyncio.get_running_loop()
        if items is not None:
            self._feeder = self._loop.create_task(self._sender.feed_async(items, news))

    async def send(self, item: Sent) -> bool:
        """Sends an item, and waits if the server reads too slowly. False: the server takes no more, and receiving says why."""
        return await self._sender.send_async(item, self._news)

    def end(self) -> None:
        """Says that no more items follow. The server may still send some."""
        self._native.end()

    def close(self) -> None:
        """Cancels the call, unless it is over."""
        super().close()
        if not self._loop.is_closed():
            self._news.set()
            if self._feeder is not None:
                self._feeder.cancel()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Received:
        while (answer := self._native.next()) is None and not self._sender.closed:
            self._news.clear()
            await self._news.wait()
        item: Received = self._read(answer)
        if item is _END:
            raise StopAsyncIteration
        return item

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
