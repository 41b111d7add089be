"""The signals that end a service. A process that the service forks does not inherit their handlers."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator

_taken: set[signal.Signals] = set()  # those whose handlers a service has set
_forking = threading.local()


def _before_fork() -> None:
    """A signal that reaches the child before it has its own handlers would be lost."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _taken) if _taken else None


def _after_fork() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _in_child() -> None:
    if _taken:
        signal.set_wakeup_fd(-1)  # the parent's event loop reads it
    while _taken:
        number = _taken.pop()
        signal.signal(number, signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL)
    _after_fork()


os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_in_child)


def pass_over(number: signal.Signals) -> None:
    """From now on, a signal does nothing to this process. Unlike SIG_IGN, that does not hold for its children."""
    _taken.add(number)
    signal.signal(number, lambda *_: None)


@contextlib.contextmanager
def handled(numbers: tuple[signal.Signals, ...], function: Callable[[], object]) -> Iterator[None]:
    """Calls the function for each of these signals, also if a handler blocks the running loop. The same signal a second time ends the process.

    It leaves ignored signals alone, and does nothing outside the main thread.
    """
    loop, is_main = asyncio._get_running_loop(), threading.current_thread() is threading.main_thread()
    before = {number: signal.getsignal(number) for number in numbers if is_main and signal.getsignal(number) not in (signal.SIG_IGN, None)}

    def on_signal(number: int, _: object) -> None:
        signal.signal(number, signal.SIG_DFL)
        function()

    _taken.update(before)
    for number in before:
        if loop is not None:
            loop.add_signal_handler(number, lambda: None)  # wakes the loop if another thread gets the signal
        signal.signal(number, on_signal)
    try:
        yield
    finally:
        for number, handler in before.items():
            if loop is not None:
                loop.remove_signal_handler(number)
            signal.signal(number, handler)
        _taken.difference_update(before)
