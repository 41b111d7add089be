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
    So a call waits here only until its thread wakes up.
    """

    def __init__(self, most: int) -> None:
        self._most, self._count = most, 0
        self._waiting: collections.OrderedDict[Call, tuple[contextvars.Context, Callable[[Call, Any], None], Any]] = collections.OrderedDict()
        self._open: set[Call] = set()  # those that wait or run
        self._tickets: queue.SimpleQueue[bool] = queue.SimpleQueue()  # at least one True for each waiting call; False ends a thread

    def submit(self, function: Callable[[Call, Any], None], call: Call, argument: Any) -> None:
        """The call gets a copy of the present ContextVars, as a task does."""
        self._open.add(call)
        self._waiting[call] = contextvars.copy_context(), function, argument
        self._tickets.put(True)
        if self._count < self._most and self._count < len(self._open):
            with contextlib.suppress(RuntimeError):  # the system allows no more threads, so the call waits
                threading.Thread(target=self._work, name=f"rpcnet-{self._count}", daemon=True).start()
                self._count += 1

    def withdraw(self, call: Call) -> None:
        """Finishes a cancelled call if it has no thread yet."""
        if self._waiting.pop(call, None) is not None:
            self._open.discard(call)
            call._drop()
            with contextlib.suppress(queue.Empty):
                self._tickets.get_nowait()

    def _work(self) -> None:
        while self._tickets.get():
            try:
                call, (context, function, argument) = self._waiting.popitem(last=False)
            except KeyError:
                continue
            if call._is_cancelled():
                call._drop()
            else:
                context.run(function, call, argument)
            self._open.discard(call)
            del call, context, argument

    def is_busy(self) -> bool:
        return bool(self._open)

    def close(self) -> None:
        for _ in range(self._count):
            self._tickets.put(False)
