"""Gathers the calls of a method into batches, and runs its handler once for each batch.

    node --> Gatherer (event loop) --> _Batch (a thread or a task) --> a response for each call

The node sees only single calls. The method has slots for the batches that run, and a batch takes all of its own when it begins.
So further calls wait in the node.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import itertools
import math
import os
from collections.abc import Iterator, Mapping, Set
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from rpcnet import errors
from rpcnet.call import Call
from rpcnet.handlers import _PASSED_ON, Handler, Served, UnusableResult
from rpcnet.logs import log
from rpcnet.places import MOST, Places
from rpcnet.processes import end_child

if TYPE_CHECKING:
    from rpcnet.service import _Attachment

_Part = dict[Call, Any]  # the calls for one run of the handler, and their decoded requests


@dataclass(frozen=True)
class Batching:
    """How the calls of a method are gathered into batches."""

    max_size: int = 32
    """The most calls in a batch."""
    max_wait: float = 0.005
    """Seconds that a batch which could begin waits for more calls. It never waits beyond half of a call's time."""
    concurrent_batches: int = 1
    """The most batches that one process runs at once."""

    def __post_init__(self) -> None:
        for name in "max_size", "concurrent_batches":
            if not isinstance(count := getattr(self, name), int) or isinstance(count, bool):
                raise TypeError(f"{name}: expected a whole number, not {count!r}")
            if count < 1:
                raise ValueError(f"{name}: expected 1 or more, not {count}")
        if not isinstance(self.max_wait, int | float):
            raise TypeError(f"max_wait: expected a number of seconds, not {self.max_wait!r}")
        if not 0 <= self.max_wait < math.inf:
            raise ValueError(f"max_wait: expected a finite number of seconds from 0, not {self.max_wait}")
        if self._slots > MOST:
            raise ValueError(f"max_size: these batches need {self._slots:,} slots, and a method can have {MOST:,}")

    @property
    def _slots(self) -> int:
        return self.max_size * self.concurrent_batches


class Batched(Served):
    """A method whose handler takes a list of requests."""

    streaming = holds_thread = False

    def __init__(self, handler: Handler, batching: Batching) -> None:
        if not isinstance(batching, Batching):
            raise TypeError(f"{handler.name}: expected an rpcnet.Batching, not {batching!r}")
        if handler.streaming or handler._count == 0:
            raise TypeError(f"{handler.name}: a handler of batches takes a list of requests and returns a list of results, without a stream")
        self.handler, self.batching = handler, batching
        self.name, self.idempotent, self.description = handler.name, handler.idempotent, handler.description

    def settle(self) -> None:
        self.handler.settle()

    def begin(self, host: _Attachment, call: Call, data: bytes) -> None:
        if self.name not in host.gatherers:
            self.handler.pid = self.pid
            host.gatherers[self.name] = Gatherer(host, self.handler, self.batching)
        host.gatherers[self.name].add(call, data)


class _Batch:
    """Calls that run together. Each is decoded, encoded and answered on its own."""

    task: asyncio.Task[None] | None = None

    def __init__(self, handler: Handler, calls: dict[Call, bytes]) -> None:
        self._handler, self.calls = handler, calls
        self._pending = [list(calls)]  # the last one runs next
        self._has_logged = False

    def run(self) -> None:
        for part in self._parts():
            try:
                results = self._handler._invoke(list(part.values()), list(part))
                results = list(results) if isinstance(results, Iterator) else results
            except BaseException as error:
                self._split_or_fail(part, error)
            else:
                self._answer(part, results)

    async def run_async(self) -> None:
        for part in self._parts():
            try:
                results = await self._handler._invoke(list(part.values()), list(part))
                results = list(results) if isinstance(results, Iterator) else results
            except BaseException as error:
                self._split_or_fail(part, error)
            else:
                self._answer(part, results)

    def drop_pending(self) -> None:
        """A task that is cancelled before it has begun runs none of its code."""
        for call in itertools.chain(*self._pending):
            call._drop()

    def _parts(self) -> Iterator[_Part]:
        """Yields the whole batch, and then the halves of each part that was split. Each is decoded anew, because a handler may change its requests."""
        while self._pending:
            part = {}
            for call in self._pending.pop():
                try:
                    if call.cancelled:
                        call._drop()
                    else:
                        part[call] = self._handler.decode(self.calls[call])
                except BaseException as error:
                    self._handler.fail(call, error)
            if part:
                yield part

    def _split_or_fail(self, part: _Part, error: BaseException) -> None:
        """Only another run can tell which request has caused an exception, and only an idempotent method allows one."""
        if os.getpid() != self._handler.pid:
            end_child(error)
        concerns_all = not isinstance(error, Exception) or (isinstance(error, errors.Error) and error.code in _PASSED_ON)
        if len(part) == 1 or concerns_all:
            self._fail(part, error)
        elif self._handler.idempotent:
            self._split(part, error)
        else:  # the error's code and text may be about another caller's request
            log.error("%s: a batch of %d calls has failed. To fail only one call, return its exception as its result, or set idempotent=True",
                      self._handler.name, len(part), exc_info=error)
            self._fail(part, errors.Internal(f"Internal error: the handler raised {type(error).__qualname__} for a batch of {len(part)} calls"))

    def _split(self, part: _Part, error: BaseException) -> None:
        if not self._has_logged and not isinstance(error, errors.Error):
            self._has_logged = True
            log.warning("%s: a batch of %d calls raised %r, and runs again in halves", self._handler.name, len(part), error)
        calls = list(part)
        self._pending += calls[len(calls) // 2:], calls[:len(calls) // 2]

    def _fail(self, part: _Part, error: BaseException) -> None:
        for count, call in enumerate(part, 1):
            self._handler.fail(call, error, logs=count == len(part))

    def _answer(self, part: _Part, results: Any) -> None:
        try:
            if isinstance(results, str | bytes | Mapping | Set) or not hasattr(results, "__len__"):
                raise UnusableResult(f"a handler of batches returns a list of results, not {type(results).__qualname__}")
            if len(results := list(results)) != len(part):
                raise UnusableResult(f"the handler has returned {len(results)} results for {len(part)} requests")
        except Exception as error:
            self._fail(part, error)
            return
        responses = {}
        for call, result in zip(part, results, strict=True):
            if isinstance(result, BaseException):
                self._handler.fail(call, result)
                continue
            try:
                responses[call] = self._handler.encode(result)
            except BaseException as error:
                self._handler.fail(call, error)
        for call, response in responses.items():  # in one burst, so that they share the node's wake-ups
            try:
                call._settle()
                call._reply(response)
            except Exception as error:
                self._handler.fail(call, error)


class _Waiting(NamedTuple):
    data: bytes
    came_s: float
    latest_s: float  # half of its time has passed then


class Gatherer:
    """The calls of one method that wait for a batch, and its running batches. It belongs to the event loop."""

    def __init__(self, host: _Attachment, handler: Handler, batching: Batching) -> None:
        self._host, self._loop, self._handler, self._batching = host, host.loop, handler, batching
        self._pool = host.pool_of(Places(batching.concurrent_batches))
        self._context = contextvars.copy_context()  # or a batch would inherit the ContextVars of the previous batch
        self._waiting: dict[Call, _Waiting] = {}  # oldest first
        self._free_s = 0.0  # since when another batch may begin
        self._running: set[_Batch] = set()
        self._timer: asyncio.Handle | None = None
        self._timer_s = math.inf

    def add(self, call: Call, data: bytes) -> None:
        now_s, left_s = self._loop.time(), call.time_left
        waiting = self._waiting[call] = _Waiting(data, now_s, math.inf if left_s is None else now_s + left_s / 2)
        if self._has_room():
            self.look_at(0 if self._cannot_grow() else self._due_s(waiting))

    def withdraw(self, call: Call) -> asyncio.Task[None] | None:
        """For a cancelled call of any method. Returns the task of its batch, once, if no caller waits for that any more."""
        if self._waiting.pop(call, None) is not None:
            call._drop()
            for batch in self._running:  # the call had taken a slot just as the batch began
                self._occupy(batch)
        for batch in self._running:
            if batch.task is not None and call in batch.calls and all(other.cancelled for other in batch.calls):
                task, batch.task = batch.task, None
                return task
        return None

    def look_at(self, when_s: float) -> None:
        """Even a batch that is due begins only in the loop's next turn, so that calls which came together stay together."""
        if when_s < self._timer_s:
            if self._timer is not None:
                self._timer.cancel()
            self._timer, self._timer_s = self._loop.call_at(when_s, self._on_timer, context=self._context), when_s

    def _due_s(self, waiting: _Waiting) -> float:
        """Time behind a running batch does not count. Or callers that call again at once would stay divided between two small batches."""
        return min(max(waiting.came_s, self._free_s) + self._batching.max_wait, waiting.latest_s)

    def _has_room(self) -> bool:
        return len(self._running) < self._batching.concurrent_batches

    def _cannot_grow(self) -> bool:
        return len(self._waiting) >= self._batching.max_size or self._host.is_draining

    def _on_timer(self) -> None:
        now_s = max(self._loop.time(), self._timer_s)  # uvloop rounds to milliseconds, and may be early
        self._timer, self._timer_s = None, math.inf
        self._begin_due(now_s)

    def _begin_due(self, now_s: float) -> None:
        while self._waiting and self._has_room():
            if not self._cannot_grow() and (first_s := min(map(self._due_s, self._waiting.values()))) > now_s:
                self.look_at(first_s)
                return
            calls = list(itertools.islice(self._waiting, self._batching.max_size))
            self._begin(_Batch(self._handler, {call: self._waiting.pop(call).data for call in calls}))

    def _occupy(self, batch: _Batch) -> None:
        """The last call is answered last."""
        if len(batch.calls) < self._batching.max_size:
            next(reversed(batch.calls))._occupy(1 + self._batching.max_size - len(batch.calls))

    def _begin(self, batch: _Batch) -> None:
        self._running.add(batch)
        self._occupy(batch)
        if self._handler.is_async:
            batch.task = self._loop.create_task(batch.run_async())
            batch.task.add_done_callback(lambda _: self._end(batch), context=self._context)
        else:
            self._pool.submit(self._in_thread, batch, None)

    def _in_thread(self, batch: _Batch, _: None) -> None:
        try:
            batch.run()
        finally:
            with contextlib.suppress(RuntimeError):  # the batch has outlasted the drain, and the loop is closed
                self._loop.call_soon_threadsafe(self._end, batch, context=self._context)

    def _end(self, batch: _Batch) -> None:
        batch.drop_pending()
        if not self._has_room():
            self._free_s = self._loop.time()
        self._running.remove(batch)
        self._begin_due(self._loop.time())
