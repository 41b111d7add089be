"""A stand-in for an OpenTelemetry collector, at the loopback address of a network namespace. Also calls
with a context, for connections of quic_peer with the ALPN name rpcnet/1."""

import os
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

from nodes import PATIENCE_S
from quic_peer import Stream, request, response


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        collector = self.server.collector
        body = self.rfile.read(int(self.headers["Content-Length"]))
        collector.answering.wait()
        collector.headers = self.headers
        status, answer, *headers = collector.next_answers.pop(0) if collector.next_answers else (200, b"")
        if (self.path, self.headers["Content-Type"]) != ("/v1/traces", "application/x-protobuf"):
            status = 404
        if len(body) > collector.most_bytes:
            status = 413
        if status == 200:
            collector.bodies.append(body)
        self.send_response(status)
        for name, value in [("Content-Length", str(len(answer))), *headers]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_):
        pass


class Server(ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True

    def handle_error(self, *_):
        """The node may give up a request at any time."""


class Collector:
    """bodies: of the requests that it has accepted. answering: while it is clear, requests hang.
    next_answers: (status, body, header...) for the next requests. most_bytes: of a request. headers: of
    the last one. certs: a directory, for https."""

    def __init__(self, place, port=4318, certs=None):
        def listen():
            with open(place.path, "rb") as namespace:
                os.setns(namespace, os.CLONE_NEWNET)
            return Server(("127.0.0.1", port), Handler)

        self.bodies, self.next_answers, self.answering = [], [], threading.Event()
        self.most_bytes, self.headers = 1 << 20, {}
        self.answering.set()
        with ThreadPoolExecutor(1) as own_thread:
            self.server = own_thread.submit(listen).result()
        if certs:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(f"{certs}/node.crt", f"{certs}/node.key")
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.server.collector = self
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def has(self, text):
        return any(text in body for body in self.bodies)

    def close(self):
        self.answering.set()
        self.server.shutdown()
        self.server.server_close()


# ---- the blocks of docs/reference/protocol.md ----

TRACE, METADATA, CODE = 1, 5, 9


def number(n):
    return bytes([n]) if n < 0x40 else (0x4000 + n).to_bytes(2)


def sized(value):
    return number(len(value)) + value


def take_sized(data):
    """Returns the value at the start of data, and the rest."""
    start, size = (1, data[0]) if data[0] < 0x40 else (2, int.from_bytes(data[:2]) - 0x4000)
    return data[start : start + size], data[start + size :]


def trace(traceparent):
    return number(TRACE) + sized(bytes.fromhex("".join(traceparent.split("-")[1:])))


def metadata(key, value):
    return number(METADATA) + sized(bytes([len(key)]) + key.encode() + value)


async def call_with(peer, fields, method, params=b""):
    """Makes a unary call. Returns its code, and its result or the text of its error."""
    stream, status = Stream(peer), {}
    stream.send(sized(fields) + request(1, method, params))
    block, rest = take_sized(await stream.rest(PATIENCE_S))
    while block:
        kind = block[0]
        status[kind], block = take_sized(block[1:])
    _, result, error = response(rest)
    return (0, result) if error is None else (status.get(CODE, [2])[0], error)
