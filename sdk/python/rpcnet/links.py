"""A client of the C library, and what drives it: the threads that wait for it, an event loop of asyncio, or a hub of gevent.

A program may be busy with one item of a stream for longer than the idle timeout. So while a link has streams, another thread, the keeper,
runs the client whenever nothing else does. The same holds for long calls of an event loop, which another task may block.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import importlib
import os
import select
import sys
import threading
import types
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, ClassVar

from rpcnet import _native

if TYPE_CHECKING:
    from rpcnet._native import Answer, Options

_HUB_WAIT_S = 1.0
_KEEP_S = 0.1
_LONG_MS = 30_000  # a shorter call ends before the default idle timeout
_STANDS_IN: contextvars.ContextVar[bool] = contextvars.ContextVar("rpcnet_stands_in", default=False)


def _unpatched(module: str, name: str) -> Any:
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original(module, name) if monkey else getattr(sys.modules[module], name)


def _start_keeper(running: Any, step: Callable[[], object], is_needed: Callable[[], bool]) -> None:
    """Starts a thread that repeats a step, unless one holds the lock `running`. Without a real thread, streams depend on the program alone."""

    def run() -> None:
        while True:
            try:
                step()
            finally:
                running.release()  # before the test, or a stream that begins now would get no keeper
            if not is_needed() or not running.acquire(False):
                return

    if running.acquire(False) and isinstance(start := _unpatched("_thread", "start_new_thread"), types.BuiltinFunctionType):
        try:
            start(run, ())
        except RuntimeError:
            running.release()


def for_driver(events: list[tuple[Any, Any]], function: Callable[[], object]) -> None:
    """Runs a function of the user now, unless a keeper stands in for an event loop. Then the loop does it."""
    if _STANDS_IN.get():
        events.append((function, _STANDS_IN))
    else:
        function()


def in_thread(name: str, function: Callable[..., object], *args: object) -> None:
    """Runs a function for the caller, with the caller's ContextVars. The thread does not keep the process from ending."""
    threading.Thread(target=contextvars.copy_context().run, args=(function, *args), name=name, daemon=True).start()


def on_loop(loop: asyncio.AbstractEventLoop, function: Callable[[], object]) -> None:
    """Runs a function now, unless the loop runs in another thread. Then that thread does it."""
    if loop.is_running() and loop is not asyncio._get_running_loop():
        with contextlib.suppress(RuntimeError):  # the loop has just been closed
            loop.call_soon_threadsafe(function)
            return
    function()


class Link:
    """The threads that wait for an answer drive the client, and they wait in C."""

    forget: Callable[[], object]
    """Makes the link's owner open a new link for its next call."""
    _long_calls = 0

    def __init__(self, native: _native.Client, events: list[tuple[Any, Any]]) -> None:
        self.native, self.events = native, events
        self.call: Callable[[str, Any, Options, bool], bytes | Answer | None] = native.call
        """Waits for the answer. None: the call was not started."""
        self._keeping = _unpatched("_thread", "allocate_lock")()

    def keep(self) -> None:
        """Has a keeper run the client while it has streams. This one needs no GIL, which the program may hold for long."""
        _start_keeper(self._keeping, self.native.keep, self.native.has_streams)

    def keep_call(self, options: Options, change: int) -> None:
        """Counts a call of an event loop: 1 at its start, and -1 at its end."""
        if options is not None and options[0] > _LONG_MS:
            self._long_calls += change
            if change > 0:
                self.keep()

    def news(self) -> Any:
        """Returns the event that a stream waits for; None if it waits in C."""
        return None

    def wait(self, news: Any) -> None:
        """Follows each try of a stream that had to wait."""

    @staticmethod
    def spawn(function: Callable[..., object], *args: object) -> None:
        in_thread("rpcnet-stream", function, *args)

    def asking(self, lists: bool, options: Options) -> concurrent.futures.Future[Answer]:
        """The library has only a blocking function for this, which neither Ctrl-C nor an event loop can leave."""
        future: concurrent.futures.Future[Answer] = concurrent.futures.Future()

        def ask() -> None:
            try:
                future.set_result(self.native.ask(lists, options))
            except Exception as error:
                future.set_exception(error)

        future.set_running_or_notify_cancel()
        in_thread("rpcnet-workers", ask)
        return future

    def ask(self, lists: bool, options: Options) -> Answer:
        return self.asking(lists, options).result()

    def is_over(self) -> bool:
        """Whether its driver has ended for good."""
        return False

    def close(self) -> None:
        """Cancels the calls in progress. Any thread may use it."""
        self.native.close()

    def disown(self) -> None:
        """Stops driving the client, at the exit or in the child of a fork."""


class _Watched(Link):
    """An event loop watches the client's descriptor, and wakes the callers. All such links share one keeper, because it needs the GIL."""

    _kept: ClassVar[set[_Watched]]
    _keeping_all: ClassVar[Any]

    def __init__(self, link: Link) -> None:
        self.native, self.events = link.native, link.events
        self._has_run = self._is_woken = False
        self._fd = self.native.fd()
        if self._fd < 0:
            raise OSError("no file descriptor is left")

    def _deliver(self) -> None:
        self._is_woken = False
        taken = self.events[:]
        del self.events[:len(taken)]  # the keeper may have added more
        for token, answer in taken:
            if answer is None:
                token.set()
            elif answer is _STANDS_IN:
                self._soon(token)
            elif not token.done():
                token.set_result(answer)

    def _soon(self, function: Callable[[], object]) -> None:
        """Lets the loop run a function. Any thread may use it."""
        raise NotImplementedError

    def keep(self) -> None:
        self._has_run = True
        _Watched._kept.add(self)
        _start_keeper(_Watched._keeping_all, _Watched._keep_all, lambda: bool(_Watched._kept))

    def _needs_keeper(self) -> bool:
        return (self.native.has_streams() or self._long_calls > 0) and not self.is_over()

    @staticmethod
    def _keep_all() -> None:
        """Runs each client that has work which its loop has left undone."""
        _STANDS_IN.set(True)
        _unpatched("time", "sleep")(_KEEP_S)
        poll, idle = _unpatched(select.__name__, "poll")(), {}
        for link in _Watched._kept.copy():
            _Watched._kept.discard(link)  # before the test, or a stream that begins now would get no keeper
            if link._needs_keeper():
                _Watched._kept.add(link)
                if not link._has_run:
                    idle[link] = link._fd
                    poll.register(link._fd, select.POLLIN)
                link._has_run = False
        ready = dict(poll.poll(0))
        for link, fd in idle.items():
            if fd in ready:
                link._stand_in()

    def _stand_in(self) -> None:
        self.native.process()
        if self.events and not self._is_woken:
            self._is_woken = True
            with contextlib.suppress(ValueError):  # gevent's loop has just been destroyed
                self._soon(self._deliver)

    @staticmethod
    def _reset_keeper() -> None:
        _Watched._kept, _Watched._keeping_all = set(), _unpatched("_thread", "allocate_lock")()

    def _process(self) -> None:
        self._has_run = True
        self.native.process()
        if self.events:
            self._deliver()


_Watched._reset_keeper()
os.register_at_fork(after_in_child=_Watched._reset_keeper)


class LoopLink(_Watched):
    """It does not keep its loop, so the link of a loop that is dropped without `close` is over too."""

    def __init__(self, link: Link, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(link)
        self._loop = weakref.ref(loop)
        loop.add_reader(self._fd, self._process)

    def _soon(self, function: Callable[[], object]) -> None:
        if (loop := self._loop()) is not None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(function)

    def is_over(self) -> bool:
        return (loop := self._loop()) is None or loop.is_closed()

    def close(self) -> None:
        if (loop := self._loop()) is None or loop.is_closed():
            self.native.close()
            return

        def release() -> None:
            loop.remove_reader(self._fd)
            self.native.close()
            if not loop.is_closed():
                self._deliver()

        on_loop(loop, release)


def current_hub() -> Any:
    """Returns gevent's hub if other greenlets would have to wait for a call that blocks; else None."""
    gevent, monkey = sys.modules["gevent"], sys.modules.get("gevent.monkey")
    if not hasattr(gevent, "Greenlet"):  # it is being imported
        return None
    current = gevent.getcurrent()
    if not isinstance(current, gevent.Greenlet) and not (monkey and monkey.is_anything_patched() and threading.get_native_id() == os.getpid()):
        return None
    hub = gevent.get_hub()
    return hub if current is not hub else None


class HubLink(_Watched):
    """Greenlets wait in gevent's hub, so they can be killed, and gevent.Timeout reaches them.

    The watcher does not keep the hub running, or gevent.wait would never return. So each wait has a timer, which does.
    """

    def __init__(self, link: Link, hub: Any) -> None:
        super().__init__(link)
        self._waits: Any = importlib.import_module("gevent.event")
        self._hub, self._thread = hub, threading.get_native_id()
        self._watcher = hub.loop.io(self._fd, 1, ref=False)  # 1: readable
        self._watcher.start(self._process)

    def call(self, method: str, data: Any, options: Options, to_all: bool) -> bytes | Answer | None:
        future = self._waits.AsyncResult()
        number = self.native.start(method, data, options, to_all, future)
        self.keep_call(options, 1)
        try:
            while number != 0 and not future.ready():
                future.wait(_HUB_WAIT_S)
        except BaseException:
            self.native.cancel(number)
            raise
        finally:
            self.keep_call(options, -1)
        answer: bytes | Answer | None = future.value
        return answer

    def news(self) -> Any:
        return self._waits.Event()

    def wait(self, news: Any) -> None:
        news.clear()
        news.wait(_HUB_WAIT_S)

    @staticmethod
    def spawn(function: Callable[..., object], *args: object) -> None:
        sys.modules["gevent"].spawn(contextvars.copy_context().run, function, *args)

    def ask(self, lists: bool, options: Options) -> Answer:
        answer: Answer = self._hub.threadpool.apply(self.native.ask, (lists, options))
        return answer

    def is_over(self) -> bool:
        return bool(self._hub.dead) or self._hub.loop is None

    def _soon(self, function: Callable[[], object]) -> None:
        if (loop := self._hub.loop) is not None:
            loop.run_callback_threadsafe(function)

    def _release(self) -> None:
        self.disown()
        self.native.close()
        self._deliver()

    def close(self) -> None:
        if self.is_over():
            self.native.close()
        elif threading.get_native_id() == self._thread:
            self._release()
        else:
            self._hub.loop.run_callback_threadsafe(self._release)

    def disown(self) -> None:
        if self._watcher is not None:
            self._watcher.stop()
            self._watcher.close()
        self._watcher = None
