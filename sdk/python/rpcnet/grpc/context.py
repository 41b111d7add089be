"""The contexts that servicers get, and the one way in which their calls end.

grpcio's two servers differ in many details. Context follows grpc/_server.py, and AsyncContext follows grpc.aio.
"""

# grpcio is optional, and has no annotations.
# mypy: allow-subclassing-any, disable-error-code="import-untyped, import-not-found"

from __future__ import annotations

import asyncio
import collections
import functools
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, NoReturn

import grpc
import grpc.aio

from rpcnet import errors
from rpcnet.call import Call, Items
from rpcnet.compat import Self
from rpcnet.errors import Code
from rpcnet.grpc import metadata
from rpcnet.grpc.json_codec import Refusal
from rpcnet.handlers import _fail
from rpcnet.logs import log

if TYPE_CHECKING:
    from rpcnet.grpc.behaviour import Behaviour

_CODES = {status: Code(status.value[0]) for status in grpc.StatusCode}
_TEXT_BYTES = 1000  # of rpcnet_call_fail
_NO_DEADLINE_S = float(2**63 - 1)  # about what grpcio's server says


@functools.cache
def _warn_once(path: str, text: str) -> None:
    log.warning("%s: %s", path, text)


class _Base:
    """Most calls change nothing here, so the defaults are attributes of the class."""

    _code: Any = None
    _details: Any = None
    _trailing: Any = None
    _trailers: Iterable[tuple[str, bytes]] = ()
    _received: tuple[metadata.Metadatum, ...] | None = None
    _callbacks: collections.deque[Callable[[], object]] | None = None
    _has_begun = False  # it is too late for initial metadata
    _is_over = False  # the status is sent
    _was_cancelled = False  # once it is over: by the caller, or with `cancel`
    _response: bytes | None = None  # of a unary call

    def __init__(self, behaviour: Behaviour, call: Call, request: bytes | None) -> None:
        self._behaviour, self._request = behaviour, request
        self._items: Items[bytes] | None = call._items
        self.rpcnet_call = call
        """For `parent=` of rpcnet's clients."""

    # ---- the caller ----

    def invocation_metadata(self) -> tuple[metadata.Metadatum, ...]:
        if self._received is None:
            self._received = metadata.received(self.rpcnet_call)
        return self._received

    def peer(self) -> str:
        return metadata.peer(self.rpcnet_call)

    def auth_context(self) -> metadata.AuthContext:
        return metadata.AuthContext(self.rpcnet_call)

    def peer_identities(self) -> list[bytes] | None:
        names: list[bytes] | None = self.auth_context().get(metadata.IDENTITY_KEY)
        return names

    def peer_identity_key(self) -> str | None:
        return metadata.IDENTITY_KEY if self.peer_identities() else None

    def _keep_caller(self) -> None:
        """For code that runs after the end of the call, when the library has forgotten it."""
        if not self._is_over:
            self.invocation_metadata()
            self.peer()

    # ---- the answer ----

    def set_code(self, code: grpc.StatusCode) -> None:
        self._code = code

    def code(self) -> Any:
        return self._code

    def details(self) -> Any:
        return self._details

    def set_trailing_metadata(self, trailing_metadata: Any) -> None:
        kept = None if trailing_metadata is None else tuple(trailing_metadata)
        self._trailers, self._trailing = metadata.to_send(kept, metadata.TRAILER), kept

    def trailing_metadata(self) -> Any:
        return self._trailing

    def set_compression(self, compression: grpc.Compression) -> None:
        if compression:
            _warn_once(self._behaviour.path, "rpcnet.grpc ignores set_compression: it compresses no response")

    def disable_next_message_compression(self) -> None:
        """No message is compressed."""

    def _send_headers(self, initial_metadata: Any) -> None:
        for key, value in metadata.to_send(initial_metadata):
            self.rpcnet_call.add_metadata(key, value)
        self.rpcnet_call.send_metadata()
        self._has_begun = True

    def _status(self) -> Code:
        """The code that the servicer has set."""
        return Code.OK if self._code is None else _CODES.get(self._code, Code.UNKNOWN)

    def _offer(self, data: bytes) -> bool:
        """Sends a response, or drops it if the call is over. False: the caller reads too slowly, and the event `_writable` follows."""
        self._has_begun = True
        if (items := self._items) is None:
            if self._response is not None:
                self._end_early(Code.INTERNAL, f"{self._behaviour.path} is a unary method, and its handler has sent a second response")
            self._response = data
            return True
        items._writable.clear()
        status = errors.CLOSED if items._cancelled else self.rpcnet_call._send(data)
        if status == errors.TOOBIG:
            self._end_early(Code.RESOURCE_EXHAUSTED, f"a response of {len(data)} bytes is longer than the node allows")
        elif status == errors.CLOSED:
            items._cancel()
        return status != errors.AGAIN

    # ---- the end ----

    def _is_cancelled(self) -> bool:
        if self._is_over:
            return self._was_cancelled
        return self.rpcnet_call._is_cancelled() or (self._items is not None and self._items._cancelled)

    def _end(self, code: Code, text: str | bytes | None) -> None:
        """Sends the status, unless that has been done."""
        if self._is_over:
            return
        call, items = self.rpcnet_call, self._items
        if items is not None or self._callbacks is not None:  # only then code of the servicer can still ask
            self._was_cancelled |= self._is_cancelled()
        self._is_over = True
        try:
            for key, value in self._trailers:
                call.add_metadata(key, value)
        except ValueError as why:
            code, text = Code.INTERNAL, f"rpcnet.grpc cannot send the trailing metadata: {why}"
            log.error("%s: %s", self._behaviour.path, text)
        if code:
            self._send_error(code, text or "")
        elif items is not None:
            call._end()
        elif self._response is not None:
            call._reply(self._response)
        else:
            self._send_error(Code.INTERNAL, f"{self._behaviour.path} is a unary method, and its handler has sent no response")
        if text and not code:
            _warn_once(self._behaviour.path, "rpcnet.grpc sends no details with the code OK")
        call._callbacks = None
        if items is not None:
            items._cancel()
            call._items = None

    def _send_error(self, code: Code, text: str | bytes) -> None:
        text = text.decode(errors="replace") if isinstance(text, bytes) else str(text)
        if len(text.encode(errors="replace")) > _TEXT_BYTES:
            _warn_once(self._behaviour.path, f"rpcnet.grpc sends only the first {_TEXT_BYTES} bytes of an error's details")
        _fail(self.rpcnet_call, code, text)

    def _end_early(self, code: Code, text: str | bytes | None) -> None:
        """The same while the servicer's code still runs."""
        self._keep_caller()
        self._end(code, text)

    def _add_callback(self, callback: Callable[[], object]) -> None:
        self._keep_caller()
        vars(self).setdefault("_callbacks", collections.deque()).append(callback)

    def _call_back(self) -> None:
        """Runs each callback once, even if the event loop and a thread do this at the same time."""
        while callbacks := self._callbacks:
            try:
                callback = callbacks.popleft()
            except IndexError:
                return
            try:
                callback()
            except Exception:
                log.exception("%s: a callback failed", self._behaviour.path)


class Context(_Base, grpc.ServicerContext):
    """For a method with `def`."""

    _is_aborted = False
    _loop: asyncio.AbstractEventLoop | None = None  # the service's, if any thread may send responses

    def is_active(self) -> bool:
        return not self._is_over and not self._is_cancelled()

    def time_remaining(self) -> float:
        left = self.rpcnet_call.time_left
        return _NO_DEADLINE_S if left is None else left

    def cancel(self) -> None:
        self._was_cancelled |= not self._is_over
        self._end_early(Code.CANCELLED, "CANCELLED")
        self._call_back()

    def add_callback(self, callback: Callable[[], object]) -> bool:
        """The callback runs when the call ends. After a cancellation that is in the event loop, so it must not block."""
        if not self.is_active():
            return False
        is_first = self._callbacks is None
        self._add_callback(callback)
        if is_first:
            self.rpcnet_call.on_cancel(self._call_back)
        if not self.is_active():  # it has ended meanwhile
            self._call_back()
        return True

    def send_initial_metadata(self, initial_metadata: Any) -> None:
        if self._is_cancelled():
            raise grpc.RpcError()
        if self._has_begun:
            raise ValueError("Initial metadata no longer allowed!")
        self._send_headers(initial_metadata)

    def set_details(self, details: str | bytes) -> None:
        self._details = details if isinstance(details, bytes) else details.encode()

    def abort(self, code: grpc.StatusCode, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        """The last argument is what grpc.aio gives to a method with `def`."""
        if code == grpc.StatusCode.OK:
            log.error("%s: abort() with StatusCode.OK gives UNKNOWN", self._behaviour.path)
            code, details = grpc.StatusCode.UNKNOWN, ""
        if trailing_metadata:
            self.set_trailing_metadata(trailing_metadata)
        self.set_details(details)
        self._code, self._is_aborted = code, True
        raise Exception()  # interceptors know an abort by this very class, without arguments

    def abort_with_status(self, status: grpc.Status) -> NoReturn:
        self.set_trailing_metadata(status.trailing_metadata)
        self.abort(status.code, status.details)

    def _fail(self, code: Code, text: str) -> None:
        """A code and details that the servicer has set come first."""
        self._end_early(self._status() or code, text if self._details is None else self._details)

    def _read(self) -> Any:
        """Returns the next request; None if there is no more. Raises RpcError if the call was cancelled."""
        data, self._request = self._request, None
        if self._items is not None:
            try:
                data = next(self._items, None)
            except errors.Cancelled:
                if not self._is_cancelled():
                    return None
                raise grpc.RpcError() from None
        if data is None or (deserialize := self._behaviour.deserialize) is None:
            return data
        try:
            request = deserialize(data)
        except Refusal as why:
            self._is_aborted = True
            self._end_early(why.code, str(why))
            raise grpc.RpcError() from None
        except Exception:
            log.exception("%s: a request cannot be decoded", self._behaviour.path)
            request = None
        if request is None:
            self._fail(Code.INTERNAL, "Exception deserializing request!")
        return request

    def _write(self, response: Any) -> None:
        try:
            data = response if (serialize := self._behaviour.serialize) is None else serialize(response)
            if not isinstance(data, bytes):
                raise TypeError(f"expected bytes, not {type(data).__qualname__}")
        except Exception:
            if response is not None or not self._status():  # `set_code` and a bare `return` is a usual way to fail
                log.exception("%s: a response cannot be encoded", self._behaviour.path)
            self._fail(Code.INTERNAL, "Failed to serialize response!")
            return
        if not self._behaviour.gives_stream and self._code is not None and self._status():
            return
        while not self._offer(data):
            assert self._items is not None
            if self._loop is not None and self._loop is asyncio._get_running_loop():  # only that loop could end the wait
                self._end_early(Code.RESOURCE_EXHAUSTED, "the caller reads too slowly for responses that the service's event loop sends")
            self._items._writable.wait()


class Requests:
    """The argument of a method with `def` that takes a stream."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Any:
        if (request := self._context._read()) is None:
            raise StopIteration
        return request

    next = __next__


class AsyncContext(_Base, grpc.aio.ServicerContext):
    """For a method with `async def`."""

    _details: Any = ""
    _trailing: Any = ()
    _abort: BaseException | None = None

    def time_remaining(self) -> float | None:
        return self.rpcnet_call.time_left

    def set_details(self, details: str) -> None:
        self._details = details

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        self._add_callback(functools.partial(callback, self))

    def done(self) -> bool:
        return self._is_over or self._is_cancelled()

    def cancelled(self) -> bool:
        return self._is_cancelled() or self._status() == Code.CANCELLED

    def _status(self) -> Code:
        if isinstance(self._code, int):
            return Code(self._code) if 0 <= self._code <= Code.UNAUTHENTICATED else Code.UNKNOWN
        return super()._status()

    def _check_open(self) -> None:
        if self._abort is not None:
            raise self._abort
        if self._is_cancelled():
            raise asyncio.CancelledError
        if self._is_over:
            raise grpc.aio.UsageError("RPC already finished.")

    async def send_initial_metadata(self, initial_metadata: Any) -> None:
        self._check_open()
        if self._has_begun:
            raise grpc.aio.UsageError("Send initial metadata failed: already sent")
        self._send_headers(initial_metadata)

    async def abort(self, code: grpc.StatusCode, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        if self._abort is not None:
            raise grpc.aio.UsageError("Abort already called!")
        if trailing_metadata:
            self.set_trailing_metadata(trailing_metadata)
        self._code, self._details, self._abort = code, details or self._details, grpc.aio.AbortError("Locally aborted.")
        self._end_early(self._status(), self._details)
        raise self._abort

    async def abort_with_status(self, status: grpc.Status) -> NoReturn:
        await self.abort(status.code, status.details, status.trailing_metadata)

    def _decoded(self, data: bytes | None) -> Any:
        deserialize = self._behaviour.deserialize
        try:
            return grpc.aio.EOF if data is None else data if deserialize is None else deserialize(data)
        except Refusal as why:
            self._abort = abort = grpc.aio.AbortError(str(why))
            self._end_early(why.code, str(why))
            raise abort from None

    def _encoded(self, response: Any) -> bytes:
        response = response.encode() if isinstance(response, str) else response
        data = response if (serialize := self._behaviour.serialize) is None else serialize(response)
        if data is not None and not isinstance(data, bytes):
            raise TypeError(f"Expected bytes, got {type(data).__qualname__}")
        return data or b""

    async def read(self) -> Any:
        self._check_open()
        data, self._request = self._request, None
        if self._items is not None:
            try:
                data = await anext(self._items, None)
            except errors.Cancelled:
                self._check_open()
        return self._decoded(data)

    async def write(self, message: Any) -> None:
        self._check_open()
        data = self._encoded(message)
        while not self._offer(data):
            assert self._items is not None
            await self._items._writable.wait()
        self._check_open()


class AsyncRequests:
    """The argument of a method with `async def` that takes a stream."""

    def __init__(self, context: AsyncContext) -> None:
        self._context = context

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Any:
        if (request := await self._context.read()) is grpc.aio.EOF:
            raise StopAsyncIteration
        return request
