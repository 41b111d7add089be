"""Closes the connections when the process exits, so that servers cancel its calls at once, and not after their idle timeout.

That happens after all other functions of atexit, which may still make calls. Only daemon threads run by then.
"""

from __future__ import annotations

import atexit
import contextlib
import os
import sys
import threading
import time
import weakref
from typing import Any

_CLOSE_S = 5.0  # for threads to leave the library, which each of them does after 0.1 s
_LAST = -1_000_000  # among the finalizers of multiprocessing

_links: weakref.WeakValueDictionary[int, Any] = weakref.WeakValueDictionary()
_exiting: int | None = None  # the thread that ends the process
_forked = _finalizes = False


def _after_fork() -> None:
    global _exiting, _forked, _finalizes
    _exiting, _forked, _finalizes = None, True, False
    _links.clear()


def close_all() -> None:
    global _exiting
    _exiting = threading.get_ident()
    links = [link for ref in _links.valuerefs() if (link := ref()) is not None]
    for link in links:
        link.forget()
        link.disown()
    until_s = time.monotonic() + _CLOSE_S
    while (links := [link for link in links if not link.native.close()]) and time.monotonic() < until_s:
        time.sleep(0.005)


def stop_daemon() -> None:
    """Never returns in a daemon thread whose call the exit has ended. Python would stop that thread a moment later.

    An exception would print a traceback, or make the thread try again.
    """
    while _exiting is not None and _exiting != threading.get_ident():
        time.sleep(3600)


def _busy_threads() -> list[threading.Thread]:
    return [thread for thread in threading.enumerate() if not thread.daemon and thread not in (threading.main_thread(), threading.current_thread())]


def _close_after_threads() -> None:
    while threads := _busy_threads():
        threads[0].join()
    close_all()


def _finalize() -> None:
    """Before Python 3.13, multiprocessing calls this before it waits for the threads of the process."""
    if not _busy_threads():
        close_all()
        return
    with contextlib.suppress(RuntimeError):
        threading.Thread(target=_close_after_threads, name="rpcnet-exit", daemon=False).start()


def watch(link: Any) -> None:
    """Closes a link at the exit, unless it is freed before."""
    global _finalizes
    _links[id(link)] = link
    package, util = sys.modules.get("multiprocessing"), sys.modules.get("multiprocessing.util")
    if not _finalizes and package and util and package.parent_process() is not None and (_forked or package.get_start_method(allow_none=True) != "spawn"):
        _finalizes = True  # such a process ends with os._exit
        util.Finalize(None, _finalize, exitpriority=_LAST)


class _Last:
    """atexit drops its functions when it has called all of them, and with that this object."""

    _is_due = False

    def become_due(self) -> None:
        self._is_due = True

    def __del__(self) -> None:
        if self._is_due:
            close_all()


atexit.register(_Last().become_due)
os.register_at_fork(after_in_child=_after_fork)
