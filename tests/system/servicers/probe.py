"""usage: probe.py grpcio|rpcnet STYLE...

One servicer, on a server of grpcio or of rpcnet.grpc. A call's metadata `play` says what it does before its first response,
and `then` what it does before the second. `before` is for a chat that has read nothing.
A style is plain, aio or mixed (`def` in an aio server), and may end with -intercepted.
"""
import asyncio
import collections
import contextlib
import contextvars
import inspect
import os
import sys
import threading
from concurrent import futures

import grpc
import rpcnet.grpc
from probe_pb2 import Note
from probe_pb2_grpc import ProbeServicer, add_ProbeServicer_to_server

Code = grpc.StatusCode
Status = collections.namedtuple("Status", "code details trailing_metadata")
USER = contextvars.ContextVar("user", default="nobody")
TRAILERS = (("x-last", "a"), ("x-last", "b"), ("x-raw-bin", b"\0\xff"))


def say(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


async def done(result):
    return await result if inspect.isawaitable(result) else result


def now(coroutine):
    """With a plain context, `act` never waits."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value


async def act(context, step, text):
    match dict(context.invocation_metadata()).get(step):
        case "abort":
            await done(context.abort(Code.NOT_FOUND, "no such note: 100 % \u00fc\n"))
        case "abort_silently":
            await done(context.abort(Code.ABORTED, ""))
        case "abort_with_status":
            await done(context.abort_with_status(Status(Code.OUT_OF_RANGE, "rich", (("grpc-status-details-bin", b"\x08\x0b" + b"\x12\x04rich"), *TRAILERS))))
        case "abort_suppressed":
            with contextlib.suppress(Exception):
                await done(context.abort(Code.PERMISSION_DENIED, "still refused"))
        case "set_code":
            context.set_code(Code.ALREADY_EXISTS)
            context.set_details("twice")
            context.set_trailing_metadata(TRAILERS)
        case "set_code_none":
            context.set_code(Code.INVALID_ARGUMENT)
            context.set_details("wrong")
            return None
        case "set_code_number":
            context.set_code(5)
        case "set_code_raise":
            context.set_code(Code.DATA_LOSS)
            raise KeyError("lost")
        case "raise":
            raise KeyError("gone")
        case "none":
            return None
        case "wrong_type":
            return 7
        case "empty":
            return Note()
        case "large":
            return Note(text=text * 100_000)
        case "metadata":
            await done(context.send_initial_metadata([entry for entry in context.invocation_metadata() if entry[0].startswith("x-")]))
            context.set_trailing_metadata(TRAILERS)
        case "headers":
            await done(context.send_initial_metadata((("x-first", "1"),)))
        case "headers_abort":
            await done(context.send_initial_metadata((("x-first", "1"),)))
            await done(context.abort(Code.UNAUTHENTICATED, "who?"))
        case "context":
            text = f"{context.peer().split(':')[0]} {0 < context.time_remaining() < 1000} {context.peer_identities()} {context.peer_identity_key()}"
        case "user":
            text = USER.get()
        case "cancel":
            context.cancel()
        case "peer":
            text = f"{context.peer()} {context.peer_identity_key()} {context.peer_identities()} {dict(context.invocation_metadata()).get('traceparent')}"
        case "compress":
            context.set_compression(grpc.Compression.Gzip)
        case "reserved":
            context.set_trailing_metadata((("grpc-timeout", "1"),))
        case "many_trailers":
            context.set_trailing_metadata((("x-long", "x" * 7000),))
        case "common_name":
            context.auth_context().get("x509_common_name")
    return Note(text=text)


def holds(context):
    return dict(context.invocation_metadata()).get("hold")


class Plain(ProbeServicer):
    def hold(self, context):
        """Waits for the end of the call."""
        if name := holds(context):
            ended = threading.Event()
            context.add_callback(ended.set)
            say(name, "began")
            ended.wait()
            say(name, "ended", context.is_active(), context.add_callback(print))

    def Unary(self, request, context):
        if request.text == "callback":
            context.add_callback(lambda: say("called back by", context.peer()[:4]))
        self.hold(context)
        return now(act(context, "play", request.text))

    def Download(self, request, context):
        try:
            yield now(act(context, "play", request.text))
            while request.text == "endless":
                yield Note(text="x" * 10_000)
            yield now(act(context, "then", "second"))
        finally:
            if request.text == "endless":
                say(holds(context), "ended")

    def Upload(self, requests, context):
        try:
            text = "".join(say(holds(context), "began") or "" if request.text == "held" else request.text for request in requests)
        except grpc.RpcError:
            say(holds(context), "ended")
            raise
        return now(act(context, "play", text))

    def Chat(self, requests, context):
        now(act(context, "before", ""))
        for number, request in enumerate(requests):
            yield now(act(context, "then" if number else "play", request.text))


class Aio(ProbeServicer):
    async def Unary(self, request, context):
        if request.text == "callback":
            context.add_done_callback(lambda ended: say("called back by", ended.peer()[:4]))
        if name := holds(context):
            context.add_done_callback(lambda ended: say(name, "ended", not ended.done(), not ended.cancelled()))
            say(name, "began")
            await asyncio.Event().wait()
        await asyncio.sleep(0.001 if request.text == "one" else 0)
        return await act(context, "play", request.text)

    async def Download(self, request, context):
        try:
            yield await act(context, "play", request.text)
            while request.text == "endless":
                yield Note(text="x" * 10_000)
            yield await act(context, "then", "second")
        finally:
            if request.text == "endless":
                say(holds(context), "ended")

    async def Upload(self, requests, context):
        try:
            text = "".join([say(holds(context), "began") or "" if request.text == "held" else request.text async for request in requests])
        except asyncio.CancelledError:
            say(holds(context), "ended")
            raise
        return await act(context, "play", text)

    async def Chat(self, _, context):
        await act(context, "before", "")
        step = "play"
        while (request := await context.read()) is not grpc.aio.EOF:
            await context.write(await act(context, step, request.text))
            step = "then"


def deny(_, context):
    context.abort(Code.UNAUTHENTICATED, "denied")


async def deny_async(_, context):
    await context.abort(Code.UNAUTHENTICATED, "denied")


def intercepted(handler, details, refuse):
    match dict(details.invocation_metadata).get("play"):
        case "deny":
            return grpc.unary_unary_rpc_method_handler(refuse)
        case "deny_as_stream":
            return grpc.stream_stream_rpc_method_handler(refuse)
        case "hide":
            return None
        case "replace":
            return grpc.unary_unary_rpc_method_handler(lambda *_: Note(text=details.method).SerializeToString())
        case "break":
            raise KeyError("in an interceptor")
    return handler


def sign(details, name):
    if dict(details.invocation_metadata).get("play") == "user":
        USER.set(f"{USER.get()} {name}")


class Outer(grpc.ServerInterceptor):
    def intercept_service(self, continuation, details):
        sign(details, "outer")
        return continuation(details)


class Inner(grpc.ServerInterceptor):
    def intercept_service(self, continuation, details):
        sign(details, "inner")
        return intercepted(continuation(details), details, deny)


class AsyncOuter(grpc.aio.ServerInterceptor):
    async def intercept_service(self, continuation, details):
        await asyncio.sleep(0.001)
        return await Outer().intercept_service(continuation, details)


class AsyncInner(grpc.aio.ServerInterceptor):
    async def intercept_service(self, continuation, details):
        sign(details, "inner")
        return intercepted(await continuation(details), details, deny_async)


class Renamed:
    """Each style has a name of its own, so that all of them can be behind one node."""

    def __init__(self, server, name):
        self.server, self.name = server, name

    def add_generic_rpc_handlers(self, generic):
        handlers = {path.split("/")[-1]: handler for path, handler in generic[0]._method_handlers.items()}
        self.server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(self.name, handlers)])

    def add_registered_method_handlers(self, _, handlers):
        self.server.add_registered_method_handlers(self.name, handlers)


def made(package, style):
    kind, _, intercepts = style.partition("-")
    make, interceptors = (package.server, [Outer(), Inner()]) if kind == "plain" else (package.aio.server, [AsyncOuter(), AsyncInner()])
    server = make(futures.ThreadPoolExecutor(max_workers=8), interceptors=interceptors if intercepts else None)
    add_ProbeServicer_to_server(Aio() if kind == "aio" else Plain(), Renamed(server, f"probe.{style}"))
    return server, server.add_insecure_port("127.0.0.1:0") if package is grpc else 0


async def main():
    servers = {style: made(grpc if sys.argv[1] == "grpcio" else rpcnet.grpc, style) for style in sys.argv[2:]}
    for style, (server, port) in servers.items():
        await done(server.start())
        say("serves", style, port)
    await asyncio.Event().wait()


asyncio.run(main())
