"""Shows the frames that an aioquic connection receives."""

import time
from itertools import pairwise

PING, CRYPTO, NEW_TOKEN = 0x01, 0x06, 0x07


def on_frame(quic, kind, note):
    """Calls note(context, buffer) before aioquic reads a frame of this type."""
    handlers = quic._QuicConnection__frame_handlers
    handle, epochs = handlers[kind]

    def noted(context, frame_type, buf):
        at = buf.tell()
        note(context, buf)
        buf.seek(at)
        handle(context, frame_type, buf)

    handlers[kind] = (noted, epochs)


def times_of(quic, kind):
    """Returns a list that gets the time of each frame of this type."""
    times = []
    on_frame(quic, kind, lambda *_: times.append(time.monotonic()))
    return times


def keep_coming(pings):
    """Whether PINGs come again and again, with pauses. A node also sends some when we are late with
    an acknowledgement, but we read those all at once."""
    return sum(later - earlier > 0.05 for earlier, later in pairwise(pings)) >= 4
