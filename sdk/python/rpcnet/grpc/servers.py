"""The two servers, which look like those of grpcio and have a Service inside."""

# grpcio is optional, and has no annotations.
# mypy: allow-subclassing-any, disable-error-code="import-untyped, import-not-found"

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import inspect
import math
import os
import signal
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, TypedDict

import grpc
import grpc.aio

from rpcnet import signals
from rpcnet.compat import Unpack
from rpcnet.grpc import credentials, methods
from rpcnet.links import in_thread
from rpcnet.logs import log
from rpcnet.options import Path
from rpcnet.places import Concurrency
from rpcnet.service import Service, _Attachment

_SIGNAL_POLL_S = 0.1  # a signal that another thread gets does not wake the main thread

_running: set[_Base] = set()
os.register_at_fork(after_in_child=_running.clear)


class ServiceOptions(TypedDict, total=False):
    """The options of rpcnet.Service. `drain` is the grace after SIGTERM."""

    name: str | None
    socket: Path | None
    threads: int
    calls: int | None
    drain: float
    wait: float
    concurrency: Concurrency


def _drain_all() -> None:
    for server in list(_running):
        server._stop(server._service._drain_s, "the server's option drain")


def _drain_on_sigterm() -> contextlib.AbstractContextManager[None]:
    """SIGTERM would kill the process and its calls, unless the program has a handler of its own."""
    return signals.handled((signal.SIGTERM,) if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL else (), _drain_all)


class _Base:
    _is_async: bool

    def __init__(self, executor: Any, handlers: Iterable[Any] | None, interceptors: Sequence[Any] | None, options: Sequence[tuple[str, Any]] | None,
                 maximum_concurrent_rpcs: int | None, compression: Any, given: ServiceOptions) -> None:
        self._ignored = [f"the option {key}" for key, _ in options or ()] + (["compression"] if compression else [])
        if executor is not None:
            given.setdefault("threads", methods.workers_of(executor))
        given.setdefault("calls", maximum_concurrent_rpcs)
        self._service, self._interceptors = Service(**given), tuple(interceptors or ())
        for interceptor in self._interceptors:
            if self._is_async and not isinstance(interceptor, grpc.aio.ServerInterceptor):
                raise ValueError(f"{type(interceptor).__qualname__} is no grpc.aio.ServerInterceptor")
            if not self._is_async and inspect.iscoroutinefunction(interceptor.intercept_service):
                raise ValueError(f"{type(interceptor).__qualname__} has `async def`, so it needs rpcnet.grpc.aio.server")
        self._attachment: _Attachment | None = None
        self._closing: asyncio.Task[None] | None = None
        self._ended: concurrent.futures.Future[None] = concurrent.futures.Future()
        self.add_generic_rpc_handlers(handlers or ())

    def add_generic_rpc_handlers(self, generic_rpc_handlers: Iterable[Any]) -> None:
        self._add(methods.of_generic(generic_rpc_handlers))

    def add_registered_method_handlers(self, service_name: str, method_handlers: Mapping[str, Any]) -> None:
        self._add(methods.of_registered(service_name, method_handlers))

    def _add(self, handlers: methods.Handlers) -> None:
        async def add() -> None:
            methods.add(self._service, handlers, self._interceptors, self._is_async)

        if self._attachment is None or self._attachment.loop is asyncio._get_running_loop():
            methods.add(self._service, handlers, self._interceptors, self._is_async)
        elif self._ended.done():
            raise ValueError("the server has been stopped")
        else:  # only the thread that has attached may use the library
            asyncio.run_coroutine_threadsafe(add(), self._attachment.loop).result()

    def add_insecure_port(self, address: str) -> int:
        """Opens no port. Returns the number in the address, or 1 if it has none, as grpcio does for a Unix socket."""
        self._ignored.append(f"the port {address}")
        port = address.rpartition(":")[2]
        return int(port) if port.isdecimal() else 1

    def add_secure_port(self, address: str, server_credentials: object) -> int:
        """The same, unless ignoring the credentials would let other clients in."""
        if not credentials.admit_anyone(server_credentials):
            raise NotImplementedError("rpcnet.grpc lacks credentials that demand client certificates, or that are not TLS: remove add_secure_port, "
                                      f"and run rpcnet-gateway --listen {address} with --tls-cert, --client-ca and --require-client-cert")
        port = self.add_insecure_port(address)
        self._ignored[-1] += " with its TLS"
        return port

    async def _attach(self, on_end: Callable[[], object]) -> None:
        if self._ignored:
            log.warning("rpcnet.grpc ignores %s: clients connect to rpcnet-gateway, whose options set ports, TLS and limits", ", ".join(self._ignored))
        await self._service.start()
        self._attachment = self._service._attachment
        self._ended.add_done_callback(lambda _: on_end())
        _running.add(self)

    def _stop(self, grace: float | None, setting: str = "the grace of stop") -> None:
        """For any thread, and for handlers of signals. Of several graces, the one that ends first holds."""
        if (attachment := self._attachment) is None or self._ended.done():
            return
        drain_s, named = (grace, setting) if grace else (0.0, None)

        async def close() -> None:
            self._service._attachment = None
            try:
                await attachment.close(drain_s, named)
            finally:
                _running.discard(self)
                self._ended.set_result(None)

        def begin() -> None:
            attachment.limit_drain(drain_s, named)
            self._closing = self._closing or attachment.loop.create_task(close())

        attachment.app.stop()  # at once, even if a handler blocks the loop
        with contextlib.suppress(RuntimeError):  # the loop has just been closed
            attachment.loop.call_soon_threadsafe(begin)


class Server(_Base, grpc.Server):
    """Stands for grpc.server. It serves in a thread of its own, and the methods with `def` share max_workers places."""

    _is_async = False

    def __init__(self, thread_pool: concurrent.futures.ThreadPoolExecutor | None = None, handlers: Iterable[Any] | None = None,
                 interceptors: Sequence[Any] | None = None, options: Sequence[tuple[str, Any]] | None = None, maximum_concurrent_rpcs: int | None = None,
                 compression: Any = None, xds: bool = False, **given: Unpack[ServiceOptions]) -> None:
        if xds:
            raise NotImplementedError("rpcnet.grpc lacks xds")
        super().__init__(thread_pool, handlers, interceptors, options, maximum_concurrent_rpcs, compression, given)

    def start(self) -> None:
        """Attaches to the node. Raises rpcnet.Unavailable if there is none."""
        if self._attachment is not None:
            raise ValueError("Cannot start already-started server!")
        started: concurrent.futures.Future[None] = concurrent.futures.Future()

        async def serve() -> None:
            ended = asyncio.Event()
            try:
                await self._attach(ended.set)
            except Exception as error:
                started.set_exception(error)
                return
            started.set_result(None)
            await ended.wait()

        in_thread("rpcnet-grpc", asyncio.run, serve())
        started.result()

    def stop(self, grace: float | None) -> threading.Event:
        """Takes no new calls, and cancels those that outlast the grace. The event is set at the end. Without a grace, this waits for it."""
        event = threading.Event()
        if self._attachment is None:
            event.set()
            return event
        self._ended.add_done_callback(lambda _: event.set())
        self._stop(grace)
        if grace is None and self._attachment.loop is not asyncio._get_running_loop():
            event.wait()
        return event

    def wait_for_termination(self, timeout: float | None = None) -> bool:
        """Returns whether the time has run out. Meanwhile SIGTERM drains the server, unless the program handles that signal."""
        until_s = math.inf if timeout is None else time.monotonic() + timeout
        with _drain_on_sigterm():
            while not self._ended.done() and (left_s := until_s - time.monotonic()) > 0:
                with contextlib.suppress(concurrent.futures.TimeoutError):
                    self._ended.result(min(left_s, _SIGNAL_POLL_S))
        return not self._ended.done()


class AsyncServer(_Base, grpc.aio.Server):
    """Stands for grpc.aio.server. It serves in the running event loop. The option `concurrency` gives places to the methods with `async def`."""

    _is_async = True

    def __init__(self, migration_thread_pool: concurrent.futures.ThreadPoolExecutor | None = None, handlers: Iterable[Any] | None = None,
                 interceptors: Sequence[Any] | None = None, options: Sequence[tuple[str, Any]] | None = None, maximum_concurrent_rpcs: int | None = None,
                 compression: Any = None, **given: Unpack[ServiceOptions]) -> None:
        super().__init__(migration_thread_pool, handlers, interceptors, options, maximum_concurrent_rpcs, compression, given)
        self._terminated = asyncio.Event()

    async def start(self) -> None:
        """Attaches to the node. Raises rpcnet.Unavailable if there is none."""
        if self._attachment is not None:
            raise grpc.aio.UsageError("Server not in ready state")
        await self._attach(self._terminated.set)

    async def stop(self, grace: float | None) -> None:
        """Takes no new calls, waits for those in progress, and cancels those that outlast the grace."""
        if self._attachment is not None:
            self._stop(grace)
            await self._terminated.wait()

    async def wait_for_termination(self, timeout: float | None = None) -> bool:
        """Returns whether the time has run out. Meanwhile SIGTERM drains the server, unless the program handles that signal."""
        with _drain_on_sigterm(), contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._terminated.wait(), timeout)
        return not self._terminated.is_set()
