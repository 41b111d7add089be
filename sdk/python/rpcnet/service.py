"""Service: serves methods through the rpcnet node of this machine."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import inspect
import math
import os
import signal
import sys
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Any, TypeVar, overload

from rpcnet import _native, errors, options, signals
from rpcnet.batches import Batched, Batching, Gatherer
from rpcnet.call import Call
from rpcnet.compat import Self
from rpcnet.formats import Formats, Returns, Takes
from rpcnet.handlers import Handler, Served, is_generator
from rpcnet.logs import log
from rpcnet.places import MOST, Concurrency, Places, places_of
from rpcnet.pool import Pool
from rpcnet.processes import TERMINATED, Supervisor, end_with
from rpcnet.typed import TypedServer

F = TypeVar("F", bound=Callable[..., Any])
_Health = Callable[[list[str]], Awaitable[set[str]]]  # returns those of the methods that should get no calls

# enum event of sdk/python/native/service.c
_REQUEST, _OPEN, _ITEM, _END, _WRITABLE, _CANCEL = range(6)
_RETRY_S = 0.1
_HEALTH_POLL_S = 0.5
_FIRST_HEALTH_S = 5.0  # a check may wait for something that happens only after the start
_THREADS_POLL_S = 0.005
_CLEAN_UP_S = 1.0  # for tasks that were cancelled at the end

_APPS: set[_native.App] = set()  # those that are attached


def _after_fork() -> None:
    """A child that kept the socket would hide the death of its parent from the node."""
    while _APPS:
        _APPS.pop().close()


os.register_at_fork(after_in_child=_after_fork)


class _Attachment:
    """A service while it is attached to the node. It belongs to one event loop."""

    def __init__(self, app: _native.App, events: list[Any], handlers: dict[str, Served], unannounced: set[str]) -> None:
        self._unannounced = unannounced  # methods that have been unhealthy since the start
        self._follower: asyncio.Task[None] | None = None
        self.app, self._events, self._handlers = app, events, handlers
        self._pools: dict[Places, Pool] = {}
        self.gatherers: dict[str, Gatherer] = {}  # by method
        self.loop, self._fd, self._trouble = asyncio.get_running_loop(), app.fd(), ""
        self._cancelled: set[asyncio.Task[None]] = set()
        self._drained = asyncio.Event()
        self._until_s = math.inf  # of the drain
        self._limit: tuple[float, str] | None = None
        self._drain: asyncio.Task[None] | None = None
        self.loop.add_reader(self._fd, self._process)
        _APPS.add(app)

    def _process(self) -> None:
        status = self.app.process()
        self._dispatch()
        if status < 0:
            self.loop.remove_reader(self._fd)
            self._drained.set()
        elif status == 0 and (trouble := self.app.error()) != self._trouble:
            self._trouble = trouble
            log.warning("%s", trouble or "attached to the node again")

    def _dispatch(self) -> None:
        events = self._events[:]
        self._events.clear()
        for call, event, data in events:
            if event <= _OPEN:
                self._handlers[call._method()].begin(self, call, data)
            elif event == _CANCEL:
                self._cancel(call)
            elif (items := call._items) is not None:
                if event == _ITEM:
                    items._queue.append(data)
                items._ended |= event == _END
                (items._writable if event == _WRITABLE else items._readable).set()

    def pool_of(self, places: Places | None) -> Pool:
        assert places is not None  # each handler with `def` has some
        return self._pools.get(places) or self._pools.setdefault(places, Pool(places.count))

    def _cancel(self, call: Call) -> None:
        if (items := call._items) is not None:
            items._cancel()  # first: a function of on_cancel may need a lock that a waiting thread holds
        call._tell()
        task = call._task
        for gatherer in self.gatherers.values():
            task = task or gatherer.withdraw(call)
        if task is None:
            for pool in self._pools.values():
                pool.withdraw(call)
            return

        def over(_: object) -> None:  # a task that has not begun runs none of its code
            call._drop()
            self._cancelled.discard(task)

        self._cancelled.add(task)
        task.add_done_callback(over)
        task.cancel()

    def follow(self, health: _Health) -> None:
        self._follower = self.loop.create_task(self._follow(health))

    async def _follow(self, health: _Health) -> None:
        paused, logged = set(self._unannounced), set[str]()
        while True:
            await asyncio.sleep(_HEALTH_POLL_S)
            for name in paused ^ await health(list(self._handlers)):
                try:
                    self._pause(name, name not in paused)
                    paused ^= {name}
                except errors.Error as error:
                    if name not in logged:
                        log.error("%s", error)
                    logged.add(name)

    def _pause(self, name: str, is_paused: bool) -> None:
        if name in self._unannounced:
            Service._announce(self.app, self._handlers[name])
            self._unannounced.remove(name)
        elif not self.app.pause(name, is_paused):
            raise errors.FailedPrecondition(self.app.error())

    async def _handlers_end(self) -> None:
        """If the node is gone, its calls are over at once, but their threads still have to clean up."""
        await self._drained.wait()
        while any(pool.is_busy() for pool in self._pools.values()):
            await asyncio.sleep(_THREADS_POLL_S)

    @property
    def is_draining(self) -> bool:
        return self._drain is not None

    def limit_drain(self, drain_s: float, setting: str | None) -> None:
        """The drain ends in that time from now, unless it has to end sooner. If that cancels calls, the log names the setting, unless it is None."""
        if (until_s := self.loop.time() + drain_s) < self._until_s:
            self._until_s, self._limit = until_s, None if setting is None else (drain_s, setting)
        if self._drain is not None:
            timer = self.loop.call_at(self._until_s, self._drain.cancel)
            self._drain.add_done_callback(lambda _: timer.cancel())

    async def close(self, drain_s: float, setting: str | None) -> bool:
        """Returns whether all calls were finished in time."""
        self.app.stop()
        if self._follower is not None:
            self._follower.cancel()
        self._drain = self.loop.create_task(self._handlers_end())
        for gatherer in self.gatherers.values():
            gatherer.look_at(0)  # no further call will fill its batch
        try:
            self.limit_drain(drain_s, setting)
            await asyncio.wait([self._drain])
        finally:
            self._drain.cancel()
            self.loop.remove_reader(self._fd)
            _APPS.discard(self.app)
            self.app.close()
            self._dispatch()
            for pool in self._pools.values():
                pool.close()
        if self._limit is not None and not self._drained.is_set():
            log.error("the service ends with calls in progress: they took longer than %g s, which %s sets", *self._limit)
        if self._cancelled:
            await asyncio.wait(self._cancelled, timeout=_CLEAN_UP_S)
        return self._drained.is_set()


class Service:
    """Methods, and the process that serves them.

    A handler with `async def` runs in the event loop, and one with `def` in a thread, where it may block.
    """

    process_index: int = 0
    """Which of the processes of `run` this is, from 0. A new process gets the index of the one that it replaces."""

    def __init__(self, *servers: TypedServer, name: str | None = None, socket: options.Path | None = None, threads: int = 32, calls: int | None = None,
                 drain: float = 8.0, wait: float = 0.0, concurrency: Concurrency = None) -> None:
        """
        servers: implementations of typed services, as for `add`.
        name: how `rpcnetctl apps` shows the service. Default: the name of the script.
        socket: that of the node. Default: $RPCNET_APP_SOCKET, the installed node, or this user's `rpcnetd --dev`.
        threads: the concurrency that the handlers with `def` share if they have no other.
        calls: the most calls of all methods together that one process runs at once, whatever their concurrency. Default: no limit.
        drain: seconds that calls in progress get at the end. Make it longer than the longest job.
        wait: seconds to wait at the start for a node that does not run yet. Default: $RPCNET_APP_WAIT_MS, or else none.
        concurrency: the most calls that one process runs at once, of all methods that have no concurrency of their own.
        """
        if threads < 1:
            raise ValueError("threads: a service needs at least one")
        self.name = name or os.path.basename(sys.argv[0]).removesuffix(".py").lstrip("-") or "python"
        self._socket = None if socket is None else os.fspath(socket)
        self._places, self._thread_places = places_of(concurrency), Places(math.ceil(min(threads, MOST)))
        self._calls, self._drain_s, self._wait_s = options.count("calls", calls), drain, wait
        self._handlers: dict[str, Served] = {}
        self._hooks: collections.deque[Callable[[], object]] = collections.deque()  # those of on_start that have not run
        self._attachment: _Attachment | None = None
        self._health: _Health | None = None
        self._stopped = asyncio.Event()
        self._was_signalled = False
        for server in servers:
            self.add(server)

    # ---- methods ----

    def _add(self, handler: Served, places: Places | None) -> None:
        if handler.name in self._handlers:
            raise ValueError(f"the service has the method {handler.name} already")
        handler.places = places or (self._thread_places if handler.holds_thread else None)
        if self._attachment is not None:
            handler.settle()
            self._announce(self._attachment.app, handler)
        self._handlers[handler.name] = handler

    def _follow(self, health: _Health) -> None:
        self._health = health
        if self._attachment is not None:
            self._attachment.follow(health)

    async def _unhealthy(self) -> set[str]:
        if self._health is not None:
            with contextlib.suppress(asyncio.TimeoutError):
                return await asyncio.wait_for(self._health(list(self._handlers)), _FIRST_HEALTH_S)
        return set()

    @staticmethod
    def _announce(app: _native.App, handler: Served) -> None:
        handler.pid = os.getpid()
        pattern = handler.name + "*" if handler.name.endswith("*") else handler.name  # the library takes a last `*` for a wildcard
        if (places := handler.places) is not None and not app.concurrency(pattern, places.count, places._group):
            raise errors.FailedPrecondition(app.error())
        if handler.description is not None:
            app.describe(handler.name, handler.description)
        if not app.add(handler.name, handler.streaming, handler.idempotent):
            raise errors.FailedPrecondition(app.error())

    def _add_batched(self, handler: Handler, batching: Batching) -> None:
        self._add(Batched(handler, batching), Places(batching._slots))
        if 0 < self._calls < batching.max_size:
            log.warning("%s: no batch can reach max_size=%d, because the service has calls=%d", handler.name, batching.max_size, self._calls)

    def _decorate(self, target: Any, takes: Takes, returns: Returns, *, takes_stream: bool = False, idempotent: bool = False,
                  concurrency: Concurrency = None, batching: Batching | None = None) -> Any:
        def add(function: F) -> F:
            name = target if isinstance(target, str) else function.__name__
            gives_stream, is_batch = is_generator(function), batching is not None
            formats = Formats(name, function, takes, returns, takes_items=takes_stream or is_batch, gives_items=gives_stream or is_batch)
            handler = Handler(name, function, takes_stream=takes_stream, gives_stream=gives_stream, idempotent=idempotent, formats=formats)
            if batching is None:
                self._add(handler, places_of(concurrency) or self._places)
            else:
                self._add_batched(handler, batching)
            return function

        return add(target) if callable(target) else add

    @overload
    def method(self, target: F, /, *, idempotent: bool = False, concurrency: Concurrency = None, takes: Takes = None, returns: Returns = None) -> F: ...
    @overload
    def method(self, target: str | None = None, /, *, idempotent: bool = False, concurrency: Concurrency = None,
               takes: Takes = None, returns: Returns = None) -> Callable[[F], F]: ...

    def method(self, target: Any = None, /, *, idempotent: bool = False, concurrency: Concurrency = None, takes: Takes = None, returns: Returns = None) -> Any:
        """Decorates a handler that takes one request. It returns the answer, or is a generator of a stream's items.

        The method has the function's name, unless one is given. If it is idempotent, another process gets the calls of one that dies.
        concurrency is the most calls of the method that one process runs at once, or Places that it shares with other methods.
        takes and returns are "bytes", "text", "json", a type of JSON, or a function that converts. The default is bytes, or JSON if the request's
        annotation names a dataclass or a model of pydantic. A method that takes JSON returns JSON.
        """
        return self._decorate(target, takes, returns, idempotent=idempotent, concurrency=concurrency)

    @overload
    def stream(self, target: F, /, *, concurrency: Concurrency = None, takes: Takes = None, returns: Returns = None) -> F: ...
    @overload
    def stream(self, target: str | None = None, /, *, concurrency: Concurrency = None, takes: Takes = None, returns: Returns = None) -> Callable[[F], F]: ...

    def stream(self, target: Any = None, /, *, concurrency: Concurrency = None, takes: Takes = None, returns: Returns = None) -> Any:
        """Decorates a handler that takes the caller's Items. It is a generator of items, or returns the only one. The options are as for `method`."""
        return self._decorate(target, takes, returns, takes_stream=True, concurrency=concurrency)

    @overload
    def batch(self, target: F, /, *, max_size: int = ..., max_wait: float = ..., concurrent_batches: int = ..., idempotent: bool = False,
              takes: Takes = None, returns: Returns = None) -> F: ...
    @overload
    def batch(self, target: str | None = None, /, *, max_size: int = ..., max_wait: float = ..., concurrent_batches: int = ..., idempotent: bool = False,
              takes: Takes = None, returns: Returns = None) -> Callable[[F], F]: ...

    def batch(self, target: Any = None, /, *, max_size: int = Batching.max_size, max_wait: float = Batching.max_wait,
              concurrent_batches: int = Batching.concurrent_batches, idempotent: bool = False, takes: Takes = None, returns: Returns = None) -> Any:
        """Decorates a handler that takes the requests of several calls as a list, and returns a result or an exception for each.

        A batch that could begin waits up to max_wait seconds for max_size calls. A process runs concurrent_batches at once.
        If the handler raises, the whole batch fails. If it is idempotent, the batch runs again in halves instead, until the cause is alone.
        A second parameter gets the list of the calls. takes and returns are as for `method`, and apply to each request and result.
        """
        if not (target is None or isinstance(target, str) or callable(target)):
            raise TypeError(f"expected the name of a method, not {target!r}: give the size as max_size=...")
        return self._decorate(target, takes, returns, idempotent=idempotent, batching=Batching(max_size, max_wait, concurrent_batches))

    def add(self, server: TypedServer, *, concurrency: Concurrency | Mapping[str, Concurrency] = None, batches: Mapping[str, Batching] | None = None) -> None:
        """Serves the methods that a subclass of a generated server overrides.

        concurrency is shared by all of these methods. A mapping, such as {"render": 2}, gives one to each method that it names.
        batches names the methods that take and return lists, as for `batch`. They declare their own concurrency.
        """
        if not isinstance(server, TypedServer):
            raise TypeError(f"expected an instance of a server class from rpcnet-gen, not {server!r}")
        handlers = list(server._handlers())
        served = [handler.typed.attribute for handler in handlers if handler.typed is not None]
        if not isinstance(concurrency, Mapping):
            concurrency = dict.fromkeys(served, places_of(concurrency))
        for option, names in ("concurrency", concurrency), ("batches", batches or ()):
            if unknown := [name for name in names if name not in served]:
                raise ValueError(f"{option}: {type(server).__qualname__} serves {', '.join(served)}, but not {unknown[0]}")
        places = {name: places_of(concurrency.get(name)) or self._places for name in served}
        for handler in handlers:
            if batches and handler.typed is not None and handler.typed.attribute in batches:
                self._add_batched(handler, batches[handler.typed.attribute])
            else:
                self._add(handler, places[handler.typed.attribute] if handler.typed is not None else None)  # the describer takes no place

    def add_generic_rpc_handlers(self, generic_rpc_handlers: Iterable[Any]) -> None:
        """Serves the methods of a servicer of grpcio. Its generated function `add_..._to_server` calls this."""
        from rpcnet.grpc import methods  # it needs grpcio

        methods.add(self, methods.of_generic(generic_rpc_handlers))

    def add_registered_method_handlers(self, service_name: str, method_handlers: Mapping[str, Any]) -> None:
        """The code of later releases of grpcio calls this too, with the same methods."""
        from rpcnet.grpc import methods

        methods.add(self, methods.of_registered(service_name, method_handlers))

    # ---- serving ----

    def on_start(self, function: F) -> F:
        """Decorates a function that runs once in each process, before that process gets calls. Load a model here.

        It has no parameters, and may be a coroutine function. Several run in their order. If one raises, the process does not serve.
        """
        if self._attachment is not None:
            raise RuntimeError("the service runs already")
        if not callable(function) or is_generator(function):
            raise TypeError(f"on_start takes a function with `def` or `async def` that is no generator, not {function!r}")
        self._hooks.append(function)
        return function

    def _run_plain_hooks(self) -> None:
        """Runs functions of on_start until one needs an event loop. Outside a loop, Ctrl-C ends them at once."""
        while self._hooks:
            if inspect.isawaitable(result := self._hooks[0]()):
                self._hooks[0] = functools.partial(lambda awaitable: awaitable, result)
                return
            self._hooks.popleft()

    async def _run_hooks(self) -> None:
        while self._hooks:
            if inspect.isawaitable(result := self._hooks[0]()):
                await result
            self._hooks.popleft()

    async def start(self) -> None:
        """Runs the functions of `on_start`, attaches to the node, and serves in the running event loop until `close`.

        Raises Unavailable if there is no node.
        """
        if self._attachment is not None:
            raise RuntimeError("the service runs already")
        await self._run_hooks()
        for handler in self._handlers.values():
            handler.settle()
        loop, unhealthy = asyncio.get_running_loop(), await self._unhealthy()
        until_s = loop.time() + (self._wait_s or options.seconds_of_variable("RPCNET_APP_WAIT_MS"))
        events: list[Any] = []
        drain_ms = int(min(max(self._drain_s, 0), 86400) * 1000)
        while (app := _native.App(self._socket, self.name, self._calls, drain_ms, events, Call)).fd() < 0:
            why = app.error()
            app.close()
            if loop.time() >= until_s:
                raise errors.Unavailable(why)
            await asyncio.sleep(_RETRY_S)
        try:
            for handler in self._handlers.values():
                if handler.name not in unhealthy:
                    self._announce(app, handler)
        except BaseException:
            app.close()
            raise
        self._stopped = asyncio.Event()
        self._attachment = _Attachment(app, events, self._handlers, unhealthy)
        if self._health is not None:
            self._attachment.follow(self._health)

    async def close(self) -> bool:
        """Takes no new calls, waits for those in progress, and leaves the node. False: some were cancelled after `drain` seconds."""
        attachment, self._attachment = self._attachment, None
        self._stopped.set()
        return attachment is None or await attachment.close(self._drain_s, "rpcnet.Service(drain=...)")

    def stop(self) -> None:
        """Makes `serve` and `run` return, after the calls in progress. Any thread may use it."""
        if (attachment := self._attachment) is not None:
            attachment.loop.call_soon_threadsafe(self._stopped.set)

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def serve(self) -> bool:
        """Serves until SIGTERM, SIGINT or `stop`, and returns as `close` does. The same signal a second time ends the process."""
        await self.start()
        return await self._serve((signal.SIGTERM, signal.SIGINT))

    async def _serve(self, numbers: tuple[signal.Signals, ...]) -> bool:
        loop, stopped = asyncio.get_running_loop(), self._stopped

        def on_signal() -> None:
            self._was_signalled = True
            if self._attachment is not None:
                self._attachment.app.drain()  # at once, so that no job begins before the loop has come to `close`
            loop.call_soon_threadsafe(stopped.set)

        with signals.handled(numbers, on_signal):
            try:
                await stopped.wait()
            finally:
                drained = await self.close()
        return drained

    async def _main(self, leash: int | None = None, ready: Callable[[], object] | None = None) -> int:
        await self._run_hooks()  # their errors need a traceback
        try:
            await self.start()
        except errors.Error as error:
            print(f"{self.name}: {error}", file=sys.stderr)
            return 1
        if leash is None or ready is None:
            return 0 if await self._serve((signal.SIGTERM, signal.SIGINT)) else 1
        loop = asyncio.get_running_loop()

        def on_leash() -> None:
            loop.remove_reader(leash)
            self._stopped.set()

        loop.add_reader(leash, on_leash)
        with contextlib.suppress(BrokenPipeError):
            ready()
        drained = await self._serve((signal.SIGTERM,))
        return 1 if not drained else TERMINATED if self._was_signalled else 0

    def _process(self, index: int = 0, leash: int | None = None, ready: Callable[[], object] | None = None) -> int:
        self.process_index = index
        if leash is not None and self._hooks:
            end_with(leash, lambda: bool(self._hooks))
        self._run_plain_hooks()
        return asyncio.run(self._main(leash, ready))

    def run(self, processes: int = 1) -> None:
        """Is the main function of a service: `serve` in an event loop of its own. After an error it exits with status 1.

        With several processes, this one forks them, and replaces one that dies. Each has the whole concurrency, and the node spreads the calls.
        """
        if processes < 1:
            raise ValueError("processes: a service needs at least one")
        status = self._process() if processes == 1 else Supervisor(self._process).run(processes)
        if status != 0:
            raise SystemExit(status)
