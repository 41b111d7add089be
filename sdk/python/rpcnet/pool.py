"""The threads for handlers that are plain functions."""

from __future__ import annotations

import collections
import contextlib
import contextvars
import queue
import threading
from collections.abc import Callable
from typing import Any

from rpcnet.call import Call


class Pool:
    """Starts threads as they are needed. Unlike those of concurrent.futures, they do not keep a process from ending.

    The node gives out no more calls than there are places, and each place gets a thread.
    So a call waits here only until a thread wakes up.

    Waking a thread costs more than a short handler. So only one is woken at a time: it wakes the next before it runs a call, if more wait.
    Short handlers then run one after the other in one thread, and handlers that block still get a thread each.
    """

    def __init__(self, most: int) -> None:
        self._most, self._count = most, 0
        self._waiting: collections.OrderedDict[object, tuple[contextvars.Context, Callable[[Any, Any], None], Any]] = collections.OrderedDict()
        self._open: set[object] = set()  # those that wait or run
        self._tickets: queue.SimpleQueue[bool] = queue.SimpleQueue()  # True wakes a thread, and False ends one
        self._is_waking = False  # a thread has a ticket, and has yet to look for calls

    def submit(self, function: Callable[[Any, Any], None], call: object, argument: Any) -> None:
        """The call, or the batch of calls, gets a copy of the present ContextVars, as a task does."""
        self._open.add(call)
        self._waiting[call] = contextvars.copy_context(), function, argument
        self._wake()
        if self._count < self._most and self._count < len(self._open):
            with contextlib.suppress(RuntimeError):  # the system allows no more threads, so the call waits
                threading.Thread(target=self._work, name=f"rpcnet-{self._count}", daemon=True).start()
                self._count += 1

    def withdraw(self, call: Call) -> None:
        """Finishes a cancelled call if it has no thread yet."""
        if self._waiting.pop(call, None) is not None:
            self._open.discard(call)
            call._drop()

    def _wake(self) -> None:
        if not self._is_waking:
            self._is_waking = True
            self._tickets.put(True)

    def _work(self) -> None:
        while self._tickets.get():
            self._is_waking = False
            while self._waiting:
                self._run_next()

    def _run_next(self) -> None:
        try:
            call, (context, function, argument) = self._waiting.popitem(last=False)
        except KeyError:
            return
        if self._waiting:
            self._wake()
        if isinstance(call, Call) and call._is_cancelled():
            call._drop()
        else:
            context.run(function, call, argument)
        self._open.discard(call)

    def is_busy(self) -> bool:
        return bool(self._open)

    def close(self) -> None:
        for _ in range(self._count):
            self._tickets.put(False)
