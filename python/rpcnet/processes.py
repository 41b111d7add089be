"""Runs a service in several processes, and replaces one that dies."""

from __future__ import annotations

import logging
import os
import signal
import sys
import time
import traceback
from collections.abc import Callable

log = logging.getLogger("rpcnet")

_WATCHED = {signal.SIGCHLD, signal.SIGINT, signal.SIGTERM}
RESTART_PAUSE_S = 1.0  # between two starts in one place, so that a crash at the start does not spin

Child = Callable[[int, Callable[[], object]], int]
"""Gets a descriptor that is readable when it has to end, and a function to call once it serves. Returns its exit status."""


class Supervisor:
    """The children read a pipe that only this process can write. So they also end if it is killed."""

    def __init__(self, child: Child) -> None:
        self._child = child
        self._started: dict[int, float] = {}  # by process id
        self._due: list[float] = []
        self._leash, self._hand = os.pipe()
        self._stopping, self._status = False, 0
        self._mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())

    def _start(self) -> int:
        """Returns a descriptor that gives one byte when the child serves, and none if it fails."""
        ready, tell = os.pipe()
        sys.stdout.flush()
        sys.stderr.flush()
        pid = os.fork()
        if pid != 0:
            self._started[pid] = time.monotonic()
            os.close(tell)
            return ready
        status = 1
        try:
            os.close(self._hand)
            signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C reaches the parent too, which decides
            signal.pthread_sigmask(signal.SIG_SETMASK, self._mask)
            status = self._child(self._leash, lambda: os.write(tell, b"."))
        except BaseException:
            traceback.print_exc()
        finally:
            logging.shutdown()
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(status)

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
            began, code = self._started.pop(pid), os.waitstatus_to_exitcode(status)
            if self._stopping:
                self._status |= code != 0
            elif code != 0:
                log.error("process %d %s: a new process takes its place", pid, f"was killed by signal {-code}" if code < 0 else f"ended with status {code}")
                self._due.append(began + RESTART_PAUSE_S)

    def _watch(self) -> None:
        while self._started or self._due:
            got = signal.sigtimedwait(_WATCHED, max(0.0, min(self._due, default=time.monotonic() + 1) - time.monotonic()))
            if got is not None and got.si_signo != signal.SIGCHLD:
                for pid in self._started if self._stopping else ():
                    os.kill(pid, signal.SIGKILL)
                self._stop()
            self._reap()
            if self._due and min(self._due) <= time.monotonic():
                self._due.remove(min(self._due))
                os.close(self._start())

    def run(self, count: int) -> int:
        """Returns the exit status. If the first child cannot serve, no other is started."""
        with open(self._start(), "rb", buffering=0) as ready:
            try:
                served = ready.read(1)
            except BaseException:
                self._stop()
                raise
        signal.pthread_sigmask(signal.SIG_BLOCK, _WATCHED)
        try:
            for _ in range(count - 1 if served else 0):
                os.close(self._start())
            if not served:
                self._stop()
            self._watch()
        finally:
            self._stop()
            os.close(self._leash)
            signal.pthread_sigmask(signal.SIG_SETMASK, self._mask)
        return self._status
