"""Runs a service in several processes, and replaces one that dies."""

from __future__ import annotations

import contextlib
import logging
import os
import select
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import NoReturn

from rpcnet import exits, signals
from rpcnet.logs import log

_WATCHED = {signal.SIGCHLD, signal.SIGINT, signal.SIGTERM}
RESTART_PAUSE_S = 1.0  # between two starts in one place, so that a crash at the start does not spin
TERMINATED = os.EX_TEMPFAIL  # the status of a child that has finished its calls after a SIGTERM of its own

Child = Callable[[int, int, Callable[[], object]], int]
"""Gets its index, a descriptor that is readable when it has to end, and a function to call once it serves. Returns its exit status."""


def _exit(status: int) -> NoReturn:
    """Ends a forked process. The functions of atexit are its parent's."""
    try:
        logging.shutdown()
        exits.close_all()
        for stream in sys.stdout, sys.stderr:
            with contextlib.suppress(Exception):
                stream.flush()
    finally:
        os._exit(status)


def end_child(error: BaseException) -> NoReturn:
    """Ends a forked process as an uncaught exception would. It must not return into the code of its parent."""
    status = error.code if isinstance(error, SystemExit) else 1
    try:
        if not isinstance(error, SystemExit):
            traceback.print_exception(error)
        elif status is not None and not isinstance(status, int):
            print(status, file=sys.stderr)
    finally:
        _exit(status & 0xFF if isinstance(status, int) else int(status is not None))


def end_with(leash: int, may_end: Callable[[], bool]) -> None:
    """Ends a child at once when its leash becomes readable, if the function allows it then."""
    def watch() -> None:
        waiting = select.poll()
        waiting.register(leash, select.POLLIN)
        waiting.poll()
        if may_end():
            _exit(0)

    threading.Thread(target=watch, name="rpcnet-leash", daemon=True).start()


class Supervisor:
    """The children read a pipe that only this process can write. So they also end if it is killed."""

    def __init__(self, child: Child) -> None:
        self._child = child
        self._started: dict[int, tuple[float, int]] = {}  # by process id: when, and with which index
        self._due: list[tuple[float, int]] = []
        self._leash, self._hand = os.pipe()
        self._stopping, self._status = False, 0
        self._mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())

    def _start(self, index: int) -> int:
        """Returns a descriptor that gives one byte when the child serves, and none if it fails."""
        ready, tell = os.pipe()
        sys.stdout.flush()
        sys.stderr.flush()
        pid = os.fork()
        if pid != 0:
            self._started[pid] = time.monotonic(), index
            os.close(tell)
            return ready
        try:
            os.close(self._hand)
            signals.pass_over(signal.SIGINT)  # Ctrl-C reaches the parent too, which decides
            signal.pthread_sigmask(signal.SIG_SETMASK, self._mask)
            _exit(self._child(index, self._leash, lambda: os.write(tell, b".")))
        except BaseException as error:
            end_child(error)

    def _stop(self) -> None:
        if not self._stopping:
            self._stopping = True
            self._due.clear()
            os.close(self._hand)

    def _reap(self) -> None:
        for pid in list(self._started):
            found, status = os.waitpid(pid, os.WNOHANG)
            if found == 0:
                continue
            (began, index), code = self._started.pop(pid), os.waitstatus_to_exitcode(status)
            if self._stopping:
                self._status |= code not in (0, TERMINATED)
            elif code == TERMINATED:
                log.warning("process %d has got SIGTERM: a new process takes its place", pid)
                self._due.append((began + RESTART_PAUSE_S, index))
            elif code != 0:
                log.error("process %d %s: a new process takes its place", pid, f"was killed by signal {-code}" if code < 0 else f"ended with status {code}")
                self._due.append((began + RESTART_PAUSE_S, index))

    def _watch(self) -> None:
        while self._started or self._due:
            got = signal.sigtimedwait(_WATCHED, max(0.0, min(self._due)[0] - time.monotonic()) if self._due else 1)
            if got is not None and got.si_signo != signal.SIGCHLD:
                for pid in self._started if self._stopping else ():
                    os.kill(pid, signal.SIGKILL)
                self._stop()
            self._reap()
            if self._due and (first := min(self._due))[0] <= time.monotonic():
                self._due.remove(first)
                os.close(self._start(first[1]))

    def run(self, count: int) -> int:
        """Returns the exit status. If the first child cannot serve, no other is started."""
        with open(self._start(0), "rb", buffering=0) as ready:
            try:
                served = ready.read(1)
            except BaseException:
                self._stop()
                raise
        signal.pthread_sigmask(signal.SIG_BLOCK, _WATCHED)
        try:
            for index in range(1, count if served else 1):
                os.close(self._start(index))
            if not served:
                self._stop()
            self._watch()
        finally:
            self._stop()
            os.close(self._leash)
            signal.pthread_sigmask(signal.SIG_SETMASK, self._mask)
        return self._status
