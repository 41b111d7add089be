"""Runs a method of a servicer for one call. Codes and texts of errors are those of grpcio's servers."""

# grpcio is optional, and has no annotations.
# mypy: disable-error-code="import-untyped, import-not-found"

from __future__ import annotations

import asyncio
import copy
import functools
import inspect
import os
from collections.abc import AsyncGenerator, Callable, Generator
from typing import Any

import grpc
import grpc.aio

from rpcnet.call import Call
from rpcnet.errors import Code
from rpcnet.grpc.context import AsyncContext, AsyncRequests, Context, Requests
from rpcnet.grpc.json_codec import codec_for
from rpcnet.handlers import Served
from rpcnet.logs import log
from rpcnet.processes import end_child


def _text_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return f"an unprintable {type(error).__qualname__}"


class Behaviour:
    """A grpc.RpcMethodHandler. That of an interceptor may be of another kind than the method, so the call's kind is not taken from here."""

    def __init__(self, method: Served, path: str, handler: grpc.RpcMethodHandler) -> None:
        self._method, self.path, self.handler = method, path, handler
        self.takes_stream, self.gives_stream = handler.request_streaming, handler.response_streaming
        self.deserialize: Callable[[bytes], Any] | None = handler.request_deserializer
        self.serialize: Callable[[Any], bytes] | None = handler.response_serializer
        self.function = getattr(handler, f"{'stream' if self.takes_stream else 'unary'}_{'stream' if self.gives_stream else 'unary'}")
        self.is_async = inspect.iscoroutinefunction(self.function) or inspect.isasyncgenfunction(self.function)
        # The health service of grpcio does this: the function returns at once, and gets a callback for its responses.
        self.is_detached = self.gives_stream and not self.is_async and bool(getattr(self.function, "experimental_non_blocking", False))

    def _for_json(self) -> Behaviour:
        other = copy.copy(self)
        other.deserialize, other.serialize = codec_for(self.path, self.deserialize, self.serialize)
        return other

    def _no_request(self) -> str:
        return f'"{self.path}" requires exactly one request message.'

    def _leave_child(self, error: BaseException) -> None:
        if os.getpid() != self._method.pid:
            end_child(error)

    # ---- in a thread ----

    def run(self, call: Call, data: bytes | None, loop: asyncio.AbstractEventLoop | None = None) -> None:
        """data is None for a streaming call. A detached function needs the service's loop."""
        context, doing = Context(self._for_json() if call._is_json() else self, call, data), "calling application"
        try:
            if (request := Requests(context) if self.takes_stream else context._read()) is None:
                context._fail(Code.UNIMPLEMENTED, self._no_request())
            elif not self.gives_stream:
                context._write(self.function(request, context))
            elif self.is_detached:
                context._loop = loop
                context._keep_caller()
                self.function(request, context, functools.partial(self._respond, context))
                if not context._is_over:
                    call.on_cancel(functools.partial(self._respond, context, None))
                return
            else:
                responses, doing = self.function(request, context), "iterating responses"
                self._write_all(context, responses)
            context._end(context._status(), context._details)
        except BaseException as error:
            self._leave_child(error)
            text = f"Exception {doing}: {_text_of(error)}"
            if not context._is_aborted and not (type(error) is grpc.RpcError and context._is_cancelled()):
                log.error("%s: %s", self.path, text, exc_info=error)
            context._fail(Code.UNKNOWN, text)
        if context._callbacks is not None:
            context._call_back()

    @staticmethod
    def _write_all(context: Context, responses: Any) -> None:
        try:
            while (response := next(responses, None)) is not None:
                context._write(response)
                if not context.is_active():
                    return
        finally:
            if isinstance(responses, Generator):
                responses.close()

    @staticmethod
    def _respond(context: Context, response: Any) -> None:
        """For a detached function, in any thread. None ends the call."""
        if response is None:
            context._end(context._status(), context._details)
        else:
            context._write(response)
        if context._is_over:
            context._call_back()

    # ---- in a task ----

    async def run_async(self, call: Call, data: bytes | None) -> None:
        context = AsyncContext(self._for_json() if call._is_json() else self, call, data)
        try:
            if self.takes_stream:
                request = AsyncRequests(context)
            elif data is not None:
                request, context._request = context._decoded(data), None
            elif (request := await context.read()) is grpc.aio.EOF:
                await context.abort(grpc.StatusCode.UNIMPLEMENTED, self._no_request())
            result = self.function(request, context)
            if self.gives_stream:
                await self._write_all_async(context, result)
            else:
                response = await result
                if context._code is None or not context._status():
                    if data is None:
                        await context.write(response)
                    else:
                        context._response = context._encoded(response)
            context._end(context._status(), context._details)
        except BaseException as error:
            self._fail_async(context, error)
        finally:
            call._task = None
            if context._callbacks is not None:
                context._call_back()

    @staticmethod
    async def _write_all_async(context: AsyncContext, result: Any) -> None:
        if not isinstance(result, AsyncGenerator):
            await result  # it uses context.write
            return
        try:
            async for response in result:
                await context.write(response)
        finally:
            await result.aclose()

    def _fail_async(self, context: AsyncContext, error: BaseException) -> None:
        self._leave_child(error)
        if isinstance(error, asyncio.CancelledError):
            context._end(Code.CANCELLED, "the handler was cancelled")
        elif error is not context._abort:
            log.error("%s: the servicer raised %s", self.path, type(error).__qualname__, exc_info=error)
            context._end(context._status() or Code.UNKNOWN, f"Unexpected {type(error)}: {_text_of(error)}")
            if isinstance(error, KeyboardInterrupt | SystemExit):
                raise error
