"""A client that writes its packets itself once its handshake is complete. It has no flow control,
no congestion control and no state for its streams, and puts as many frames into a datagram as fit.
It takes milliseconds where aioquic needs seconds."""

import asyncio
import time

from aioquic.buffer import encode_uint_var as varint
from aioquic.quic.packet import pull_ack_frame
from aioquic.tls import Epoch

from quic_peer import Failed, limit_of

ROOM = 1150  # bytes of frames in a datagram
# Limit of unacknowledged datagrams. The node's port can hold that many, and a connection of the
# node sends fewer at once.
WINDOW = 200
PING = b"\x01\0\0\0"  # with padding: a packet has a minimum size


def stream_frame(number, data, *, offset=0, fin=False):
    """A STREAM frame on the client's stream with this number, counted from 0."""
    kind = 0x0A | (4 if offset else 0) | fin
    return bytes([kind]) + varint(4 * number) + (varint(offset) if offset else b"") + varint(len(data)) + data


def packed(frames):
    """Packs the frames into the payloads of as few packets as possible. The payloads may be used
    for several connections."""
    payloads, parts, size = [], [], 0
    for frame in frames:
        if size + len(frame) > ROOM:
            payloads.append(b"".join(parts))
            parts, size = [], 0
        parts.append(frame)
        size += len(frame)
    return [*payloads, b"".join(parts).ljust(4, b"\0")]


def write_packet(peer, payload):
    """Sends a packet with these frames on an aioquic connection, without aioquic's checks. Returns
    its packet number."""
    quic, crypto = peer._quic, peer._quic._cryptos[Epoch.ONE_RTT]
    number = quic._packet_number
    quic._packet_number += 1
    head = bytes([0x41 | crypto.key_phase << 2]) + quic._peer_cid.cid + (number & 0xFFFF).to_bytes(2, "big")
    peer._transport.sendto(crypto.encrypt_packet(head, payload, number), quic._network_paths[0].addr)
    return number


class Bare:
    """A connection of this client. peer: a connected quic_peer.Peer. acks: acknowledge the node's
    packets. answered: numbers of the streams that the node has ended. reset: numbers of those that
    it has reset. bytes: stream data received."""

    def __init__(self, peer, acks=True):
        self.peer, self.quic = peer, peer._quic
        self.answered, self.reset, self.bytes = set(), set(), 0
        self.unacked = {}  # packet number of the first copy: payload, time of the newest copy
        self.numbers = {}  # packet number: packet number of the first copy of its payload
        self.heard = 0.0  # time of the last ACK
        self.poured, self.credit = 0, {}
        self.space = self.quic._spaces[Epoch.ONE_RTT]
        handlers = self.quic._QuicConnection__frame_handlers
        epochs = handlers[0x08][1]
        for kind in range(0x08, 0x10):
            handlers[kind] = (self._on_stream, epochs)
        handlers[0x02] = (self._on_ack, handlers[0x02][1])
        handlers[0x04] = (self._on_reset, epochs)
        for kind in (0x05, 0x15):  # STOP_SENDING, STREAM_DATA_BLOCKED
            handlers[kind] = (self._skip_two, epochs)
        handlers[0x11] = (self._on_credit, epochs)
        if not acks:
            self.quic._write_ack_frame = self._no_ack

    @property
    def closed(self):
        return self.peer.closed is not None

    def _no_ack(self, builder, space, now):
        space.ack_at = None

    def _on_stream(self, context, kind, buf):
        number = buf.pull_uint_var() // 4
        if kind & 4:
            buf.pull_uint_var()
        size = buf.pull_uint_var() if kind & 2 else buf.capacity - buf.tell()
        buf.seek(buf.tell() + size)
        self.bytes += size
        if kind & 1:
            self.answered.add(number)

    def _on_reset(self, context, kind, buf):
        self.reset.add(buf.pull_uint_var() // 4)
        self._skip_two(context, kind, buf)

    def _skip_two(self, context, kind, buf):
        buf.pull_uint_var()
        buf.pull_uint_var()

    def _on_credit(self, context, kind, buf):
        number = buf.pull_uint_var() // 4
        self.credit[number] = buf.pull_uint_var()

    def _on_ack(self, context, kind, buf):
        begin, self.heard = buf.tell(), time.monotonic()
        ranges, _ = pull_ack_frame(buf)
        for number in [n for n in self.numbers if n in ranges]:
            self.unacked.pop(self.numbers.pop(number), None)
        buf.seek(begin)
        self.quic._handle_ack_frame(context, kind, buf)

    def write(self, payload, first=None):
        """Sends a packet. first: if this is a retransmission, the packet number of the first copy.
        An ACK of any copy counts; otherwise a slow node would get retransmissions forever."""
        if not self.closed:
            number = write_packet(self.peer, payload)
            first = number if first is None else first
            self.numbers[number] = first
            self.unacked[first] = payload, time.monotonic()

    def _repeat_lost(self):
        late = time.monotonic() - 0.5
        for first, payload in [(n, payload) for n, (payload, at) in self.unacked.items() if at < late]:
            self.write(payload, first)

    async def send(self, payloads, most_s=limit_of(8)):
        """Sends these payloads, and repeats lost ones. Ends when all have arrived, when the node
        has been silent for long, after most_s, or with the connection. False: the connection has
        ended."""
        todo, more = iter(payloads), True
        self.heard = begun = time.monotonic()
        while (more or self.unacked) and not self.closed and time.monotonic() < min(self.heard + limit_of(3), begun + most_s):
            while more and len(self.unacked) < WINDOW:
                payload = next(todo, None)
                more = payload is not None
                if more:
                    self.write(payload)
            await asyncio.sleep(0.001)
            self._repeat_lost()
        return not self.closed

    async def pour(self, number, data, patience_s=0.3):
        """Sends data on the stream as far as flow control allows. Ends when all has arrived, and no
        credit has come for patience_s. Returns the number of bytes sent."""
        quic, at, moved = self.quic, 0, time.monotonic()
        while at < len(data) and time.monotonic() - moved < patience_s and not self.closed:
            of_stream = self.credit.get(number, quic._remote_max_stream_data_bidi_remote)
            upto = min(at + 1100, len(data), of_stream, at + quic._remote_max_data - self.poured)
            if upto > at and len(self.unacked) < WINDOW:
                self.write(stream_frame(number, data[at:upto], offset=at))
                self.poured += upto - at
                at, moved = upto, time.monotonic()
            else:
                moved = time.monotonic() if self.unacked else moved
                await asyncio.sleep(0.001)
                self._repeat_lost()
        return at

    def ping(self):
        """Sends a PING, which is not repeated when it is lost."""
        if not self.closed:
            write_packet(self.peer, PING)

    async def keep_alive(self, every_s):
        while not self.closed:
            await asyncio.sleep(every_s)
            self.ping()


async def hold(a, *bares):
    """Starts the attack's time, and sends PINGs on these connections until it is over."""
    a.in_place()
    a.tasks += [asyncio.create_task(b.keep_alive(0.5)) for b in bares]
    await a.rest()


async def connect(a, acks=True, **how):
    """The connection lives until the attack ends, however long others take to set up."""
    b = Bare(await a.connect(**how), acks)
    a.tasks.append(asyncio.create_task(b.keep_alive(10)))
    return b


async def connect_if_any(a, **how):
    """Connects. None: the node accepts no new connection."""
    try:
        return await connect(a, wait_s=limit_of(a.slow), **how)
    except Failed:
        return None
