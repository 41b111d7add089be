"""Runs a user's function for one call, and turns what it returns, yields or raises into the answer."""

from __future__ import annotations

import abc
import asyncio
import contextlib
import inspect
import os
from collections.abc import AsyncGenerator, AsyncIterable, Callable, Generator
from typing import TYPE_CHECKING, Any

from rpcnet import errors
from rpcnet.call import Call, Items
from rpcnet.data import flat, items_of, typed_items_of
from rpcnet.errors import Code
from rpcnet.formats import Formats, bytes_or_model
from rpcnet.logs import log
from rpcnet.processes import end_child

if TYPE_CHECKING:
    from rpcnet.places import Places
    from rpcnet.service import _Attachment
    from rpcnet.table import Method

# A handler with one request may end before the caller's end has come. A surplus item may be on its way then, which has to fail the call.
# But a caller may also read to the end without sending its own.
END_WAIT_S = 1.0

# An error of a call that the handler made is the handler's own fault, unless it has one of these codes.
_PASSED_ON = (Code.CANCELLED, Code.DEADLINE_EXCEEDED, Code.UNAVAILABLE)


class UnusableResult(Exception):
    """The handler has raised nothing, but its result cannot be sent. The text is for the caller."""


def _is(test: Callable[[Any], bool], function: Callable[..., Any]) -> bool:
    """Looks behind decorators and callable objects too."""
    return test(function) or test(inspect.unwrap(function)) or test(type(function).__call__)


def is_generator(function: Callable[..., Any]) -> bool:
    return _is(inspect.isgeneratorfunction, function) or _is(inspect.isasyncgenfunction, function)


def _arguments(name: str, function: Callable[..., Any]) -> int:
    """How many of the request and the call a function takes. A parameter with a default gets the call only if it is named so."""
    try:
        signature = inspect.signature(function)
    except ValueError:  # some builtins have none
        return 1
    second = [*signature.parameters.values(), None, None][1]
    wants_call = second is not None and (second.name == "call" or second.default is second.empty)
    for count in (2, 1, 0) if wants_call else (1, 0):
        try:
            signature.bind(*[None] * count)
            return count
        except TypeError:
            continue
    raise TypeError(f"{name}: a handler takes the request, and may take the call as its second argument")


def _end_wait(call: Call) -> float:
    """The wait must not make a call late whose items have all been sent."""
    left = call.time_left
    return END_WAIT_S if left is None else min(END_WAIT_S, left / 2)


def _raw(result: Any) -> Any:
    return result if type(result) is bytes else bytes_or_model(result)


def _raw_item(item: Any) -> Any:
    return flat(item) if item is None else _raw(item)


def _fail(call: Call, code: Code, text: str, details: bytes = b"") -> None:
    call._settle()
    call._fail(code, text.replace("\0", "\ufffd").encode(errors="replace"), details)


class Served(abc.ABC):
    """What a service knows of a method."""

    name: str
    streaming: bool
    idempotent = False
    description: str | None = None
    holds_thread: bool
    """Each call has a thread until it ends, so the method needs places."""
    pid: int  # the service sets it in each process
    places: Places | None = None  # the service sets them; None: no limit

    def settle(self) -> None:  # noqa: B027
        """The method is about to be served. Raises TypeError if it cannot be."""

    @abc.abstractmethod
    def begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        """Gives a new call to a task or a thread. It runs in the event loop. Only a unary call has data."""


class Handler(Served):
    """A method and its function."""

    def __init__(self, name: str, function: Callable[..., Any], *, takes_stream: bool, gives_stream: bool, idempotent: bool = False,
                 typed: Method | None = None, description: str | None = None, formats: Formats | None = None) -> None:
        self.name, self.function, self.typed, self.idempotent = name, function, typed, idempotent
        self.description = description
        self.takes_stream, self.gives_stream, self.streaming = takes_stream, gives_stream, takes_stream or gives_stream
        self.is_async = _is(inspect.iscoroutinefunction, function) or _is(inspect.isasyncgenfunction, function)
        self.holds_thread = not self.is_async
        self._count = _arguments(name, function)
        self._formats = formats
        self._decode: Callable[[bytes], Any] | None = typed.decode_request if typed is not None else None
        self._encode: Callable[[Any], Any] = typed.encode_response if typed is not None else _raw_item if gives_stream else _raw
        if idempotent and self.streaming:
            raise ValueError(f"{name}: a stream cannot be idempotent here: only a client or a route can mark it")
        if is_generator(function) and not gives_stream:
            raise TypeError(f"{name}: this method returns one response, so its handler cannot be a generator")

    def settle(self) -> None:
        if (formats := self._formats) is not None:
            if not formats.is_settled:
                formats.settle()
            self._decode, self._encode = formats.decode if self._count > 0 else None, formats.encode or self._encode

    def decode(self, data: bytes) -> Any:
        if self._decode is None:
            return data
        try:
            return self._decode(data)
        except ValueError as why:
            raise errors.InvalidArgument(f"Serialization error: {why}") from None

    def encode(self, result: Any) -> Any:
        try:
            data = self._encode(result)
            return data.encode() if type(data) is str and not data.isascii() else data  # half of a surrogate pair fails here
        except errors.Error:
            raise
        except Exception as why:
            raise UnusableResult(f"the handler's result cannot be encoded ({type(why).__qualname__})") from why

    def _invoke(self, request: Any, call: Call | list[Call]) -> Any:
        return self.function(request) if self._count == 1 else self.function(request, call) if self._count == 2 else self.function()

    def begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        if not self.streaming:
            if self.is_async:
                call._task = host.loop.create_task(self.answer_async(call, data))
            else:
                host.pool_of(self.places).submit(self.answer, call, data)
            return
        items = call._items = Items(call, self.decode, self.is_async)
        if self.is_async:
            call._task = host.loop.create_task(self.stream_async(call, items))
        else:
            host.pool_of(self.places).submit(self.stream, call, items)

    # ---- unary calls ----

    def answer(self, call: Call, data: bytes) -> None:
        try:
            result = self.encode(self._invoke(self.decode(data), call))
            call._settle()
            call._reply(result)
        except BaseException as error:
            self.fail(call, error)

    async def answer_async(self, call: Call, data: bytes) -> None:
        try:
            result = self.encode(await self._invoke(self.decode(data), call))
            call._settle()
            call._reply(result)
        except BaseException as error:
            self.fail(call, error)
        call._task = None

    # ---- streams ----

    def _offer(self, call: Call, items: Items[Any], data: Any) -> bool:
        """False: the caller reads too slowly, and items._writable follows."""
        if not self.takes_stream:
            items._refuse_more()
        items._writable.clear()
        status = errors.CLOSED if items._cancelled else call._send(data)
        if status == errors.CLOSED:
            raise errors.Cancelled("the caller has given up")
        if status == errors.TOOBIG:
            raise errors.ResourceExhausted("an item is longer than the node allows")
        return status == errors.OK

    def _as_response(self, error: errors.ServiceError) -> Any:
        """The one response to a stream of requests travels as a Result, and so does its error."""
        if self.gives_stream or self.typed is None or not self.typed.is_own(error):
            raise error
        return error

    def _responses(self, result: Any) -> Any:
        if self.gives_stream:
            return items_of(result) if self.typed is None else typed_items_of(result, self._encode)
        return (result,) if self._encode is not _raw or len(self.encode(result)) else ()

    def _only(self, request: Any, items: Items[Any]) -> Any:
        """Returns the one request. A caller sends none in place of one without bytes."""
        items._refuse_more()
        return self.decode(b"") if request is items else request

    def _end(self, call: Call, items: Items[Any]) -> None:
        if not self.takes_stream:
            items._refuse_more()
        call._settle()
        call._end()

    def stream(self, call: Call, items: Items[Any]) -> None:
        try:
            try:
                result = self._invoke(items if self.takes_stream else self._only(next(items, items), items), call)
            except errors.ServiceError as error:
                result = self._as_response(error)
            try:
                for item in self._responses(result):
                    data = self.encode(item)
                    while not self._offer(call, items, data):
                        items._writable.wait()
            finally:
                if isinstance(result, Generator):
                    result.close()
            if not self.takes_stream and items._must_wait():
                items._readable.wait(_end_wait(call))
            self._end(call, items)
        except BaseException as error:
            self.fail(call, error)
        call._items = None

    async def _send_async(self, call: Call, items: Items[Any], item: Any) -> None:
        data = self.encode(item)
        while not self._offer(call, items, data):
            await items._writable.wait()

    async def stream_async(self, call: Call, items: Items[Any]) -> None:
        try:
            try:
                result = self._invoke(items if self.takes_stream else self._only(await anext(items, items), items), call)
                result = await result if inspect.isawaitable(result) else result
            except errors.ServiceError as error:
                result = self._as_response(error)
            try:
                if isinstance(result, AsyncIterable):
                    async for item in result:
                        await self._send_async(call, items, item)
                else:
                    for item in self._responses(result):
                        await self._send_async(call, items, item)
            finally:
                if isinstance(result, AsyncGenerator):
                    await result.aclose()
                elif isinstance(result, Generator):
                    result.close()
            if not self.takes_stream and items._must_wait():
                with contextlib.suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(items._readable.wait(), _end_wait(call))
            self._end(call, items)
        except BaseException as error:
            self.fail(call, error)
        call._task = call._items = None

    # ---- errors ----

    def _explain(self, call: Call, error: BaseException) -> bool:
        """Answers with an error that the handler has meant. False: the error was not meant."""
        if isinstance(error, asyncio.CancelledError):
            _fail(call, Code.CANCELLED, "the handler was cancelled")
        elif isinstance(error, errors.ServiceError):
            if self.typed is None or not self.typed.is_own(error):
                return False
            _fail(call, error.code, *self.typed.encode_error(error))
        elif isinstance(error, errors.Error) and (error.status is None or error.code in _PASSED_ON):
            _fail(call, error.code, str(error) or error.code.name, error.details)
        else:
            return False
        return True

    def fail(self, call: Call, error: BaseException, logs: bool = True) -> None:
        """The caller learns only the class of an unexpected exception: its text may hold secrets."""
        if os.getpid() != self.pid:
            end_child(error)
        if isinstance(error, SystemExit):
            log.error("%s: the handler has raised SystemExit, which ends the process", self.name, exc_info=error)
            end_child(error if error.code else SystemExit(1))  # its other calls are lost
        try:
            if self._explain(call, error):
                return
        except Exception as other:  # the error itself cannot be encoded
            error = other
        what = str(error) if isinstance(error, UnusableResult) else f"the handler raised {type(error).__qualname__}"
        _fail(call, Code.INTERNAL, f"Internal error: {what}")
        if not logs:
            return
        log.error("%s: the handler failed", self.name, exc_info=error)
        if self.is_async and isinstance(error, KeyboardInterrupt):
            raise error
