"""An HTTP/2 server in threads of the test, for what no gRPC library would send."""
import collections
import contextlib
import itertools
import socket
import struct
import threading

import h2.config
import h2.connection
import h2.events
import h2.settings

HEAD = [(":status", "200"), ("content-type", "application/grpc")]
GOOD = [("grpc-status", "0")]


def envelope(message, flags=0):
    return struct.pack(">BI", flags, len(message)) + message


def goaway(last):
    """h2 would send nothing more after a GOAWAY of its own."""
    return struct.pack(">BHBBIII", 0, 8, 7, 0, 0, last, 0)


class Request(collections.namedtuple("Request", "h2 socket connection id body")):
    def respond(self, body, head=HEAD, trailers=GOOD):
        self.h2.send_headers(self.id, head)
        self.h2.send_data(self.id, body, end_stream=not trailers)
        if trailers:
            self.h2.send_headers(self.id, trailers, end_stream=True)

    def end_with(self, block):
        """Sends bytes as the stream's last header block, in several frames."""
        pieces = [block[at:at + 16000] for at in range(0, len(block), 16000)]
        frames = [(1, 1, pieces[0]), *((9, 0, piece) for piece in pieces[1:]), (9, 4, b"")]
        self.raw(b"".join(struct.pack(">BHBBI", 0, len(piece), kind, flags, self.id) + piece for kind, flags, piece in frames))

    def raw(self, data):
        self.socket.sendall(self.h2.data_to_send() + data)


class Rogue:
    """Calls `act` with each whole Request. With a greeting, it sends only that."""

    def __init__(self, act=None, greeting=None, streams=100):
        self.act, self.greeting, self.streams, self.events = act, greeting, streams, collections.Counter()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError), self.listener:
            for number in itertools.count():
                threading.Thread(target=self.serve, args=(self.listener.accept()[0], number), daemon=True).start()

    def serve(self, sock, number):
        session = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, validate_outbound_headers=False, normalize_outbound_headers=False))
        session.local_settings = h2.settings.Settings(False, {h2.settings.SettingCodes.MAX_CONCURRENT_STREAMS: self.streams})
        session.initiate_connection()
        bodies = collections.defaultdict(bytes)
        with contextlib.suppress(OSError), sock:
            while data := sock.recv(65536):
                for event in session.receive_data(data):
                    self.events[type(event).__name__] += 1
                    if isinstance(event, h2.events.DataReceived):
                        bodies[event.stream_id] += event.data
                    elif isinstance(event, h2.events.StreamEnded):
                        self.act(Request(session, sock, number, event.stream_id, bodies.pop(event.stream_id, b"")))
                sock.sendall(self.greeting or session.data_to_send())

    def close(self):
        """Open connections go on."""
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
