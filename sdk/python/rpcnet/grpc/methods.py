"""Makes methods of a Service from the handlers of grpcio, and passes their calls through interceptors."""

# grpcio is optional, and has no annotations.
# mypy: allow-subclassing-any, disable-error-code="import-untyped, import-not-found"

from __future__ import annotations

import asyncio
import collections
import concurrent.futures
import contextvars
import functools
import sys
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import grpc

from rpcnet.call import Call, Items
from rpcnet.errors import Code
from rpcnet.grpc import health, metadata
from rpcnet.grpc.behaviour import Behaviour
from rpcnet.handlers import Served, _fail
from rpcnet.logs import log
from rpcnet.places import Places

if TYPE_CHECKING:
    from rpcnet.service import Service, _Attachment

Handlers = list[tuple[str, grpc.RpcMethodHandler]]
"""By their paths, such as /shop.v1.Shop/Order."""

_DICTIONARY = type(grpc.method_handlers_generic_handler("", {}))
_places_of_executors: weakref.WeakKeyDictionary[Any, Places] = weakref.WeakKeyDictionary()


class CallDetails(collections.namedtuple("CallDetails", ("method", "invocation_metadata")), grpc.HandlerCallDetails):
    """What an interceptor gets."""


def workers_of(executor: Any) -> int:
    """Only the size of an executor is used. The service's own threads take less time for each call."""
    usual = concurrent.futures.ThreadPoolExecutor
    if not isinstance(executor, usual) or type(executor).submit is not usual.submit:
        raise NotImplementedError(f"rpcnet.grpc lacks executors with a `submit` of their own, such as {type(executor).__qualname__}: give threads=COUNT")
    holder: Any = getattr(executor, "_create_worker_context", lambda: None)()  # Python 3.14 keeps the initializer there
    if getattr(executor, "_initializer", None) or getattr(holder, "initializer", None):
        raise NotImplementedError("rpcnet.grpc lacks the initializer of an executor: use threading.local in the servicer")
    return executor._max_workers


def of_generic(generic_rpc_handlers: Iterable[Any]) -> Handlers:
    handlers: Handlers = []
    for generic in generic_rpc_handlers:
        if getattr(type(generic), "service", None) is not _DICTIONARY.service:
            raise NotImplementedError(f"rpcnet.grpc lacks generic handlers with a `service` of their own, such as {type(generic).__qualname__}: "
                                      "a node needs the name of each method, so use grpc.method_handlers_generic_handler")
        handlers += generic._method_handlers.items()
    return handlers


def of_registered(service_name: str, method_handlers: Mapping[str, grpc.RpcMethodHandler]) -> Handlers:
    return [(f"/{service_name}/{name}", handler) for name, handler in method_handlers.items()]


class Method(Served):
    """A method without interceptors."""

    def __init__(self, path: str, handler: grpc.RpcMethodHandler, spare_threads: Places) -> None:
        """spare_threads run the functions with `def` if the method has no places."""
        self.name, self._spare_threads = path[1:].replace("/", "."), spare_threads
        self.behaviour = own = Behaviour(self, path, handler)
        self.streaming, self.holds_thread = own.takes_stream or own.gives_stream, not own.is_async and not own.is_detached

    def begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        self._start(host, self.behaviour, call, data)

    def _start(self, host: _Attachment, behaviour: Behaviour, call: Call, data: bytes | None) -> None:
        if self.streaming:
            call._items, data = Items(call, bytes, behaviour.is_async), None
        if behaviour.is_async:
            call._task = _task(host.loop, behaviour.run_async(call, data), self.streaming)
        else:
            self._submit(host, behaviour, call, data)

    def _submit(self, host: _Attachment, behaviour: Behaviour, call: Call, data: bytes | None) -> None:
        run = functools.partial(behaviour.run, loop=host.loop) if behaviour.is_detached else behaviour.run
        host.pool_of(self.places or self._spare_threads).submit(run, call, data)


def _task(loop: asyncio.AbstractEventLoop, coroutine: Any, is_stream: bool) -> asyncio.Task[None]:
    """Most unary calls never wait. A task that starts at once then costs no turn of the loop."""
    if sys.version_info >= (3, 12) and not is_stream and loop.get_task_factory() is None:
        return asyncio.Task(coroutine, loop=loop, eager_start=True)
    return loop.create_task(coroutine)


Lookup = Callable[[str], "grpc.RpcMethodHandler | None"]


class InterceptedMethod(Method):
    """Its interceptors run in the event loop, as grpcio runs them in the thread that takes all calls."""

    def __init__(self, path: str, handler: grpc.RpcMethodHandler, spare_threads: Places, interceptors: Sequence[Any], lookup: Lookup) -> None:
        super().__init__(path, handler, spare_threads)
        self._lookup = lookup
        self._intercept: Callable[[Any], Any] = self._find
        for interceptor in reversed(interceptors):
            self._intercept = functools.partial(interceptor.intercept_service, self._intercept)

    def _find(self, details: Any) -> Any:
        return self.behaviour.handler if details.method == self.behaviour.path else self._lookup(details.method)

    def _details(self, call: Call) -> CallDetails:
        return CallDetails(self.behaviour.path, metadata.received(call))

    def _behaviour_of(self, handler: grpc.RpcMethodHandler | None, call: Call) -> Behaviour | None:
        if handler is None:
            self._refuse(call, Code.UNIMPLEMENTED, "Method not found!")
            return None
        return self.behaviour if handler is self.behaviour.handler else Behaviour(self, self.behaviour.path, handler)

    @staticmethod
    def _refuse(call: Call, code: Code, text: str) -> None:
        _fail(call, code, text)
        call._task = call._items = None

    def _failed(self, call: Call) -> None:
        log.exception("%s: an interceptor failed", self.behaviour.path)
        self._refuse(call, Code.UNKNOWN, "Error in service handler!")

    def begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        contextvars.copy_context().run(self._begin, host, call, data)  # the handler sees what the interceptors have set, and no other call does

    def _begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        try:
            behaviour = self._behaviour_of(self._intercept(self._details(call)), call)
        except Exception:
            self._failed(call)
            return
        if behaviour is not None:
            self._start(host, behaviour, call, data)


class AsyncInterceptedMethod(InterceptedMethod):
    """Its interceptors are those of grpc.aio."""

    async def _find(self, details: Any) -> Any:
        return super()._find(details)

    def begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        if self.streaming:
            call._items = Items(call, bytes, True)
        call._task = host.loop.create_task(self._begin_async(host, call, None if self.streaming else data))

    async def _begin_async(self, host: _Attachment, call: Call, data: bytes | None) -> None:
        try:
            behaviour = self._behaviour_of(await self._intercept(self._details(call)), call)
        except asyncio.CancelledError:
            self._refuse(call, Code.CANCELLED, "the handler was cancelled")
            return
        except Exception:
            self._failed(call)
            return
        if behaviour is None:
            return
        if behaviour.is_async:
            await behaviour.run_async(call, data)
            return
        if call._items is not None:
            call._items._move_to_thread()
        call._task = None
        self._submit(host, behaviour, call, data)


def add(service: Service, handlers: Handlers, interceptors: Sequence[Any] = (), are_async: bool = False) -> None:
    """Generated code adds each handler twice: as a generic one, and as a registered one."""
    def lookup(path: str) -> grpc.RpcMethodHandler | None:
        known = service._handlers.get(path[1:].replace("/", "."))
        return known.behaviour.handler if isinstance(known, Method) else None

    for path, handler in handlers:
        if lookup(path) is handler:
            continue
        kind = AsyncInterceptedMethod if are_async else InterceptedMethod
        method = kind(path, handler, service._thread_places, interceptors, lookup) if interceptors else Method(path, handler, service._thread_places)
        places = service._places
        if (executor := getattr(method.behaviour.function, "experimental_thread_pool", None)) is not None:
            places = method._spare_threads = _places_of_executors.setdefault(executor, Places(workers_of(executor)))
        service._add(method, None if method.behaviour.is_detached else places)  # a subscription would keep its place for ever
        if path == health.CHECK:
            service._follow(health.Health(method.behaviour).paused)
