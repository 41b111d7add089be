#!/usr/bin/env python3
"""Tests a node's gossip frame by frame, over aioquic: the form of its Acks, their timing, and whom
the node pings."""

import argparse
import asyncio
import fnmatch
import os
import socket
import struct
import sys
import time
from types import SimpleNamespace

from aioquic.asyncio import serve
from aioquic.asyncio.protocol import QuicConnectionProtocol
from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection
from aioquic.quic.events import StreamDataReceived

from quic_peer import Failed, Stream, Target, blob, check, in_time, limit_of, run_cases

CASES = []
# A published node gives up after 500 ms; in the crate's example after 200 ms.
ACK_S = 0.050
# In the example a published node gives up on a helper after 400 ms. A helper of ours reports a
# failed probe within 300 ms.
HELP_S = 0.350
ACK_BYTES = 1100
ALIVE, SUSPECT, FAILED, LEFT = range(4)


def case(shows, limit_s=20, waits=False):
    """Registers an async function of (probe) as a case. waits: the case mostly waits, so it runs in
    parallel with the others."""

    def register(run):
        CASES.append(SimpleNamespace(name=run.__name__, shows=shows, limit_s=limit_of(limit_s), waits=waits, run=run))
        return run

    return register


# ---- messages (docs/reference/protocol.md) ----


def text(value):
    return blob(value.encode())


def address(addr):
    host, port = addr
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    return struct.pack("<I", family == socket.AF_INET6) + socket.inet_pton(family, host) + struct.pack("<H", port)


def update(node_id, addr, incarnation, state=ALIVE, tags=()):
    head = text(node_id) + address(addr) + struct.pack("<QIQ", incarnation, state, len(tags))
    return head + b"".join(text(key) + text(value) for key, value in dict(tags).items())


def with_updates(updates, seq):
    return struct.pack("<Q", len(updates)) + b"".join(updates) + struct.pack("<Q", seq)


def ping(sender, addr, seq, updates=()):
    return struct.pack("<I", 0) + text(sender) + address(addr) + with_updates(updates, seq)


def ack(sender, to, seq, updates=()):
    return struct.pack("<I", 1) + text(sender) + text(to) + with_updates(updates, seq)


def ping_req(sender, target, target_id, seq, updates=()):
    return struct.pack("<I", 2) + text(sender) + address(target) + text(target_id) + with_updates(updates, seq)


class Reader:
    """Decodes a message. Raises IndexError or struct.error if bytes are missing."""

    def __init__(self, data):
        self.data, self.pos = bytes(data), 0

    def number(self, code):
        (value,) = struct.unpack_from("<" + code, self.data, self.pos)
        self.pos += struct.calcsize("<" + code)
        return value

    def bytes(self, size):
        part = self.data[self.pos : self.pos + size]
        if len(part) < size:
            raise IndexError
        self.pos += size
        return part

    def text(self):
        return self.bytes(self.number("Q")).decode()

    def address(self):
        v6 = self.number("I")
        host = socket.inet_ntop(socket.AF_INET6 if v6 else socket.AF_INET, self.bytes(16 if v6 else 4))
        return host, self.number("H")

    def update(self):
        found = SimpleNamespace(id=self.text(), addr=self.address(), incarnation=self.number("Q"), state=self.number("I"))
        found.tags = {self.text(): self.text() for _ in range(self.number("Q"))}
        return found

    def message(self):
        found = SimpleNamespace(kind=self.number("I"), sender=self.text(), addr=None, to=None)
        if found.kind == 0:
            found.addr = self.address()
        elif found.kind == 1:
            found.to = self.text()
        else:
            found.addr, found.to = self.address(), self.text()
        found.updates = [self.update() for _ in range(self.number("Q"))]
        found.seq = self.number("Q")
        found.rest = len(self.data) - self.pos
        return found


# ---- both ends ----


class Watched(QuicConnection):
    """Records the received STREAM frames by stream, as (packet, length, fin), and the times of
    small packets with a PING."""

    def __init__(self, **options):
        super().__init__(**options)
        self.packets, self.size, self.stream_frames, self.pings = 0, 0, {}, []

    def receive_datagram(self, data, addr, now):
        self.packets, self.size = self.packets + 1, len(data)
        super().receive_datagram(data, addr, now)

    def _handle_stream_frame(self, context, frame_type, buf):
        start = buf.tell()
        stream_id = buf.pull_uint_var()
        if frame_type & 4:
            buf.pull_uint_var()
        length = buf.pull_uint_var() if frame_type & 2 else buf.capacity - buf.tell()
        buf.seek(start)
        self.stream_frames.setdefault(stream_id, []).append((self.packets, length, bool(frame_type & 1)))
        super()._handle_stream_frame(context, frame_type, buf)

    def _handle_ping_frame(self, context, frame_type, buf):
        if self.size < 200:  # larger ones probe the path's MTU
            self.pings.append(time.monotonic())
        super()._handle_ping_frame(context, frame_type, buf)


class Member(QuicConnectionProtocol):
    """The probe's server side, which a node dials. It answers each Ping, unless the probe is mute,
    and records the message."""

    probe = None

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.requests = {}

    def quic_event_received(self, event):
        if not isinstance(event, StreamDataReceived):
            return
        request = self.requests.setdefault(event.stream_id, bytearray())
        request += event.data
        try:
            message = Reader(request).message()
        except (IndexError, struct.error):
            return
        self.requests[event.stream_id] = bytearray()
        self.probe.heard.append((time.monotonic(), message))
        if message.kind == 0:
            own = update(self.probe.id, self.probe.own, self.probe.incarnation, tags=self.probe.tags)
            self._quic.send_stream_data(event.stream_id, ack(self.probe.id, message.sender, message.seq, [own]), end_stream=True)
            self.transmit()


class Probe:
    """A member that exists for one case. `own`: its address; `heard`: (time, message) of each
    message received there."""

    number, member = 0, Member

    def __init__(self, args, name, role="probe"):
        Probe.number += 1
        self.args, self.seq, self.tags = args, 100, {"role": role}
        self.id = f"probe-{name}-{os.getpid()}-{Probe.number}"
        self.incarnation = time.time_ns() // 1_000_000
        self.target = Target(args.sockaddr, args.cert, "localhost")
        self.target.connection = Watched
        self.heard, self.server = [], None
        self.own = (args.listen, 9)  # nothing answers there until listen()

    async def listen(self):
        """Starts to listen; from now on `own` is the probe's real address."""
        configuration = QuicConfiguration(is_client=False, alpn_protocols=["h3"], max_data=1 << 20, max_stream_data=1 << 20)
        configuration.load_cert_chain(self.args.cert, self.args.key)
        member = type("MemberOfProbe", (self.member,), {"probe": self})
        self.server = await serve(self.args.listen, 0, configuration=configuration, create_protocol=member)
        self.own = self.server._transport.get_extra_info("sockname")[:2]

    def close(self):
        self.target.close()
        if self.server:
            self.server.close()

    async def exchange(self, peer, message, fin=False, split=None):
        """Sends a message. Returns the answer's bytes, the seconds until its end, and (packet,
        length, fin) of each STREAM frame."""
        stream = Stream(peer)
        start = time.monotonic()
        if split is not None:
            stream.send(message[:split])
            await peer.ping()
            stream.send(message[split:])
        else:
            stream.send(message, fin=fin)
        await stream._until(lambda: stream.fin, limit_of(2))
        took = time.monotonic() - start
        if not fin:
            stream.send(b"", fin=True)
        return bytes(stream.data), took, peer._quic.stream_frames.get(stream.id, [])

    def check_ack(self, data, seq, addr=None):
        """Checks and returns the Ack in these bytes. It must be well-formed, and its only update
        must be about the sender itself, at addr (default: the node's address)."""
        check(data, "FIN without an Ack")
        try:
            found = Reader(data).message()
        except (IndexError, struct.error):
            raise Failed(f"no message: {data[:80].hex()}") from None
        check(found.kind == 1 and found.rest == 0, f"kind {found.kind}, {found.rest} bytes behind it")
        check(found.seq == seq, f"seq {found.seq} for {seq}")
        check(len(data) < ACK_BYTES, f"{len(data)} bytes")
        check(len(found.updates) == 1 and found.updates[0].id == found.sender, f"updates of {[u.id for u in found.updates]} from {found.sender}")
        check(found.updates[0].addr == (addr or self.args.sockaddr)[:2], f"its address is {found.updates[0].addr}")
        return found

    async def ping(self, peer, updates=(), limit_s=ACK_S, **how):
        """Sends a Ping. Checks that the Ack comes in time, in one frame of one packet, and returns
        it. Its `fin` tells whether that frame had FIN."""
        self.seq += 1
        message = ping(self.id, self.own, self.seq, updates)
        data, took, frames = await self.exchange(peer, message, **how)
        found = self.check_ack(data, self.seq)
        check(found.to == self.id, f"to {found.to}")
        parts = {length for _, length, _ in frames if length}  # a late ACK of ours brings a copy
        check(parts == {len(data)}, f"in STREAM frames of {parts} bytes")
        check(in_time(took, limit_s), f"after {took * 1000:.0f} ms")
        found.took, found.fin = took, frames[0][2]
        return found


# ---- cases ----


@case("20 pings on one connection: each Ack within 50 ms, in one STREAM frame, seq echoed, the node's own update alone, below 1,100 bytes")
async def acks(probe):
    peer = await probe.target.connect()
    times = []
    for _ in range(20):
        times.append((await probe.ping(peer)).took)
        await asyncio.sleep(0.05)
    print(f"# acks: {min(times) * 1000:.1f} to {max(times) * 1000:.1f} ms")


@case("FIN is on the frame that the Ack is in")
async def ack_fin(probe):
    peer = await probe.target.connect()
    for _ in range(5):
        check((await probe.ping(peer)).fin, "FIN came later")


@case("the first ping of each of five connections")
async def ack_first(probe):
    for _ in range(5):
        await probe.ping(await probe.target.connect())


@case("50 pings at once on one connection")
async def acks_at_once(probe):
    peer = await probe.target.connect()
    await probe.ping(peer)
    seqs = range(1000, 1050)
    answers = await asyncio.gather(*(probe.exchange(peer, ping(probe.id, probe.own, seq)) for seq in seqs))
    # A published node never has two pings in flight, so an Ack that shares packets with others may
    # be split.
    for seq, (data, took, _) in zip(seqs, answers, strict=True):
        probe.check_ack(data, seq)
        check(in_time(took, 2 * ACK_S), f"after {took * 1000:.0f} ms")


@case("a ping with FIN, as no published node sends it, is answered all the same")
async def ping_with_fin(probe):
    await probe.ping(await probe.target.connect(), fin=True)


@case("a ping in two packets, split at every byte")
async def ping_split(probe):
    peer = await probe.target.connect()
    for at in range(1, len(ping(probe.id, probe.own, 0))):
        await probe.ping(peer, split=at, limit_s=1.0)


@case("an Ack that nobody asked for gets FIN and no bytes")
async def ack_unasked(probe):
    peer = await probe.target.connect()
    data, _, _ = await probe.exchange(peer, ack(probe.id, "whoever", 7))
    check(data == b"", f"{data.hex()}")
    await probe.ping(peer)


@case("a PingReq for an address where nobody is gets FIN and no bytes, in time")
async def ping_req_dead(probe):
    peer = await probe.target.connect()
    await probe.ping(peer)
    dead = (probe.args.listen, 9)
    data, took, _ = await probe.exchange(peer, ping_req(probe.id, dead, "nobody", 8))
    check(data == b"", f"{len(data)} bytes")
    check(in_time(took, HELP_S), f"after {took * 1000:.0f} ms")
    await probe.ping(peer)


@case("a ping from somebody unknown: the node pings the address that stands in it within 3 s, and goes on to")
async def dials_back(probe):
    await probe.listen()
    node = await probe.ping(await probe.target.connect())
    start = time.monotonic()
    await heard(probe, 1, 3)
    first, message = probe.heard[0]
    print(f"# dials_back: after {(first - start) * 1000:.0f} ms")
    check(message.kind == 0 and message.sender == node.sender, f"kind {message.kind} from {message.sender}")
    check(message.addr == probe.args.sockaddr[:2], f"from_addr {message.addr}")
    await heard(probe, 3, 8)


async def heard(probe, count, wait_s):
    """Waits until the probe has been pinged `count` times."""
    deadline = time.monotonic() + limit_of(wait_s)
    while sum(m.kind == 0 for _, m in probe.heard) < count:
        check(time.monotonic() < deadline, f"{len(probe.heard)} pings within {limit_of(wait_s)} s")
        await asyncio.sleep(0.01)


@case("a PingReq for a member is answered by an Ack once that one was reached, within 300 ms")
async def ping_req_alive(probe):
    await probe.listen()
    node = await probe.ping(await probe.target.connect())
    await heard(probe, 1, 3)
    other = Probe(probe.args, "other")
    try:
        peer = await other.target.connect()
        data, took, _ = await other.exchange(peer, ping_req(other.id, probe.own, probe.id, 9))
        found = other.check_ack(data, 9, probe.own)
        check(found.sender == probe.id, f"from {found.sender}")
        check(in_time(took, HELP_S), f"after {took * 1000:.0f} ms")
    finally:
        other.close()


@case("told that it is Suspect, Failed or Left, the node is Alive at a higher incarnation in that very Ack")
async def refutes(probe):
    peer = await probe.target.connect()
    own = (await probe.ping(peer)).updates[0]
    for state in (SUSPECT, FAILED, LEFT):
        claimed = own.incarnation + 5
        own = (await probe.ping(peer, [update(own.id, own.addr, claimed, state, own.tags)])).updates[0]
        check(own.state == ALIVE and own.incarnation > claimed, f"state {own.state} at {own.incarnation - claimed:+d} when told {state}")


@case("what others say of it by its id does not change its address and its tags")
async def own_word(probe):
    peer = await probe.target.connect()
    own = (await probe.ping(peer)).updates[0]
    lie = update(own.id, ("192.0.2.1", 1), own.incarnation + 3, ALIVE, {"role": "impostor"})
    after = (await probe.ping(peer, [lie])).updates[0]
    check((after.addr, after.tags) == (own.addr, own.tags), f"{after.addr} {after.tags}")


@case("a silent gossip connection: PING from the node about each 10 s, so that it outlives the idle timeout of 30 s", limit_s=60, waits=True)
async def idle_pings(probe):
    peer = await probe.target.connect()
    await probe.ping(peer)
    start = time.monotonic()
    while time.monotonic() - start < 36:
        await asyncio.sleep(0.5)
        check(peer.closed is None, f"closed after {time.monotonic() - start:.0f} s: {peer.closed}")
    # In the first seconds there may be retransmissions of the ping's data.
    times = [t - start for t in peer._quic.pings if t - start > 2]
    print(f"# idle_pings: PING after {', '.join(f'{t:.1f}' for t in times)} s")
    gaps = [b - a for a, b in zip([0.0, *times], times)]
    check(len(times) >= 3 and all(7 <= gap <= 13 for gap in gaps), f"PING frames after {times}")
    await probe.ping(peer)


# ---- running them ----


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="example: gossip_probe.py --addr 172.28.80.10:8080 --cert docker/tls/node.crt --key docker/tls/node.key acks"
    )
    parser.add_argument("--addr", metavar="HOST:PORT", help="the node, by the address that it tells others")
    parser.add_argument("--cert", metavar="FILE", help="its certificate in PEM: the trust anchor, and the probe's own")
    parser.add_argument("--key", metavar="FILE", help="its key, for the probe where the node dials it")
    parser.add_argument("--listen", metavar="HOST", help="address at which the node can reach the probe (the one that reaches the node)")
    parser.add_argument("--list", action="store_true", help="print the names and what each shows, and exit")
    parser.add_argument("cases", nargs="*", metavar="CASE", help="cases to run, * and ? match (all)")
    args = parser.parse_args()
    cases = [c for c in CASES if not args.cases or any(fnmatch.fnmatch(c.name, wanted) for wanted in args.cases)]
    if args.list:
        for c in cases:
            print(f"{c.name:<24} {c.shows}")
        return 0
    if not args.addr or not args.cert or not args.key or not cases:
        parser.error("--addr, --cert and --key are needed" if cases else f"no case {args.cases}; --list has them all")
    host, port = args.addr.rsplit(":", 1)
    family, _, _, _, args.sockaddr = socket.getaddrinfo(host.strip("[]"), int(port), type=socket.SOCK_DGRAM)[0]
    if not args.listen:
        with socket.socket(family, socket.SOCK_DGRAM) as s:
            s.connect(args.sockaddr[:2])
            args.listen = s.getsockname()[0]
    return 0 if asyncio.run(run_cases(cases, lambda one: Probe(args, one.name.replace("_", "-")))) else 1


if __name__ == "__main__":
    sys.exit(main())
