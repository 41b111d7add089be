"""The package's logger. It drops records that would wait for a stalled reader, because most come from an event loop."""

from __future__ import annotations

import fcntl
import logging
import os
import select
import stat
import sys
import termios
from collections.abc import Iterator

log = logging.getLogger("rpcnet")


def _handlers() -> Iterator[logging.Handler]:
    """Yields the handlers that get the logger's records."""
    logger: logging.Logger | None = log
    while logger is not None:
        yield from logger.handlers
        logger = logger.parent if logger.propagate else None
    if logging.lastResort is not None and not log.hasHandlers():
        yield logging.lastResort


def _is_stalled(handler: logging.Handler, busy_ms: int) -> bool:
    """A pipe must be half empty, because a traceback needs more room than poll() promises. A terminal has no room while
    another process writes to it, so it gets busy_ms."""
    if not isinstance(handler, logging.StreamHandler):
        return False
    try:
        fd = handler.stream.fileno()
        waiting = select.poll()
        waiting.register(fd, select.POLLOUT)
        if not waiting.poll(busy_ms if os.isatty(fd) else 0):
            return True
        if not stat.S_ISFIFO(os.fstat(fd).st_mode):
            return False
        unread = int.from_bytes(fcntl.ioctl(fd, termios.FIONREAD, bytes(4)), sys.byteorder)
        return unread > fcntl.fcntl(fd, fcntl.F_GETPIPE_SZ) // 2
    except (AttributeError, OSError, TypeError, ValueError):  # a stream without a descriptor
        return False


class _UnlessStalled(logging.Filter):
    dropped = 0

    def filter(self, record: logging.LogRecord) -> bool:
        handlers = [handler for handler in _handlers() if record.levelno >= handler.level]
        ready = [handler for handler in handlers if not _is_stalled(handler, 0 if self.dropped else 8)]
        if len(ready) < len(handlers):
            for handler in ready:
                handler.handle(record)
            self.dropped += 1
            return False
        dropped, self.dropped = self.dropped, 0
        if dropped > 0:
            log.warning("%d lines of the log were dropped, because nothing read them", dropped)
        return True


log.addFilter(_UnlessStalled())
