"""A network path in a test's hands: it delays datagrams, counts QUIC packets, and keeps first flights."""

import collections
import selectors
import socket
import threading
import time

INITIAL, ZERO_RTT = 0, 1


def varint(data, at):
    """The number at data[at], and the index behind it (RFC 9000, 16)."""
    size = 1 << (data[at] >> 6)
    return int.from_bytes(data[at : at + size]) & ((1 << (8 * size - 2)) - 1), at + size


def long_packets(data):
    """(type, source connection ID) of each packet with a long header in a client's datagram."""
    at = 0
    while at < len(data) and data[at] & 0x80:
        kind = data[at] >> 4 & 3
        at += 6 + data[at + 5]
        source, at = data[at + 1 : at + 1 + data[at]], at + 1 + data[at]
        if kind == INITIAL:
            token, at = varint(data, at)
            at += token
        length, at = varint(data, at)
        at += length
        yield kind, source


class Relay:
    """Stands between clients and a server, in the namespace of the calling thread. Clients dial addr.
    The server sees each of them at a port of its own."""

    def __init__(self, server, round_trip_s=0.0):
        self.server, self.delay_s = server, round_trip_s / 2
        self._selector = selectors.DefaultSelector()  # select() takes only 1,024 descriptors
        self.front = self._socket()
        self.addr = f"127.0.0.1:{self.front.getsockname()[1]}"
        self.early_packets = 0
        self.flights = {}  # connection ID of the client -> its datagrams up to the last with early data
        self._firsts = collections.defaultdict(list)
        self._backs, self._clients, self._queue, self._ending = {}, {}, collections.deque(), False
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _socket(self):
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        s.bind(("0.0.0.0", 0))
        self._selector.register(s, selectors.EVENT_READ)
        return s

    def _from_client(self, data, client):
        packets = list(long_packets(data))
        if packets:
            self._firsts[packets[0][1]].append(data)
        for kind, source in packets:
            if kind == ZERO_RTT:
                self.early_packets += 1
                self.flights[source] = list(self._firsts[source])
        if client not in self._backs:
            self._backs[client] = self._socket()
            self._clients[self._backs[client]] = client
        return self._backs[client], self.server

    def _run(self):
        while not self._ending:
            wait_s = max(0, self._queue[0][0] - time.monotonic()) if self._queue else 0.05
            for s in (key.fileobj for key, _ in self._selector.select(wait_s)):
                data, sender = s.recvfrom(2048)
                way = self._from_client(data, sender) if s is self.front else (self.front, self._clients[s])
                self._queue.append((time.monotonic() + self.delay_s, data, *way))
            while self._queue and self._queue[0][0] <= time.monotonic():
                _, data, s, to = self._queue.popleft()
                s.sendto(data, to)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._ending = True
        self._thread.join()
        for s in (self._selector, self.front, *self._clients):
            s.close()
