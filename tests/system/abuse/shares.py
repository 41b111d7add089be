"""Attacks on resources that all connections of an lcore share, against a node with the default
limits. One client, or a few connections, take everything at little cost. Each attack first takes
all that it can get. Then its time starts, in which the other clients must still be served."""

import asyncio
import struct

from aioquic.buffer import encode_uint_var as varint

from quic_peer import frame, limit_of, request

from .bare import connect, connect_if_any, hold, packed, stream_frame
from .table import case

STREAMS = 10_000  # quic.max_concurrent_streams
COUNT = frame(b"count_stream") + frame(b"\xff\xff\xff\xff")
NO_CREDIT = {"max_data": 1 << 30, "max_stream_data": 0}


case("no attack: whether the machine has time for honest clients", "calm", "alone")(hold)
case("the same through a director", "director_calm", "director")(hold)


# ---- answers that stay in the node's send buffers ----


def unread_items(name, on, shows, streams, acks=True, **how):
    counter = "rpc.stream_stalls" if acks else "quic.seg_exhausted"  # items without credit stop before the buffers are full

    @case(shows, name, on, **({counter.replace(".", "_"): 1} if on == "alone" else {}))
    async def attack(a):
        b = await connect(a, acks, **how)
        await b.send(packed(stream_frame(i, COUNT) for i in range(streams)))
        a.sent = streams
        if on == "alone":
            await a.wait(lambda: counter in a.grown(), f"{counter} does not grow")
        await hold(a, b)


unread_items("unread_items", "alone", "60 streams of items without end, for which there is no credit", 60, **NO_CREDIT)
unread_items("unacked_items", "alone", "the same with credit, but no packet is acknowledged", 60, acks=False, max_data=1 << 30, max_stream_data=1 << 30)
unread_items("forwarded_unread_items", "director", "300 streams of items without end through a director, for which there is no credit", 300, **NO_CREDIT)
unread_items("forwarded_unacked_items", "director", "the same with credit, but no packet is acknowledged", 300, acks=False, max_data=1 << 30, max_stream_data=1 << 30)


@case("270,000 small answers on 27 connections, for which there is no credit", on="alone", quic_seg_exhausted=1)
async def unread_answers(a):
    asks = packed(stream_frame(i, request(i, "echo")) for i in range(STREAMS))
    held = []
    for _ in range(27):
        b = await connect_if_any(a, **NO_CREDIT)
        if b and await b.send(asks):
            held.append(b)
            a.sent += STREAMS
    await hold(a, *held)


@case("12 connections that read their items byte by byte, and 300 that hold what is left", on="alone")
async def dripping_readers(a):
    """Each connection reads a little all the time, but never frees any memory."""
    readers = []
    for i in range(310):
        b = await connect_if_any(a, **NO_CREDIT)
        if b is None:
            continue
        a.sent += 1
        if i < 12:
            readers.append(b)
        await b.send(packed(stream_frame(n, COUNT) for n in range(30 if i < 12 else 1)), most_s=1)
    a.in_place()
    credit = 0
    while a.on():
        credit += 1
        for b in readers:
            b.write(b"\x11" + varint(0) + varint(credit) + b"\0")
        await asyncio.sleep(0.2)


# ---- memory of connections ----


def gap(i):
    """The second byte of a stream. The first byte never comes."""
    return stream_frame(i, b"A", offset=1)


async def fill_heap(a):
    """Opens connections with as many gaps as the node accepts, then with fewer and fewer, then with
    none, until no connection fits."""
    held, count = [], STREAMS
    while len(held) < 64:
        b = await connect_if_any(a)
        if b is None:
            break
        if await b.send(packed(gap(i) for i in range(count))):
            held.append(b)
            a.sent += count
        # The node ended it for lack of memory, and has freed what it held.
        else:
            count //= 4
    return held


def gap_case(name, on):
    @case("streams with a gap until no connection finds memory, and then nothing but PINGs", name, on, quic_heap_limit=1)
    async def attack(a):
        await hold(a, *await fill_heap(a))


gap_case("stream_gaps", "alone")
gap_case("director_stream_gaps", "director")


# ---- memory of requests ----


def begun_case(name, on, shows, data, conns):
    """Sends the first bytes of a call on each stream of `conns` connections."""

    @case(shows, name, on)
    async def attack(a):
        begun, held = packed(stream_frame(i, data) for i in range(STREAMS)), []
        for _ in range(conns):
            b = await connect_if_any(a)
            if b and await b.send(begun):
                held.append(b)
                a.sent += STREAMS
        await hold(a, *held)


begun_case("one_byte_requests", "alone", "the first byte of 70,000 requests", b"\x01", 7)
begun_case("one_byte_items", "alone", "70,000 streaming calls, each with the first byte of an item", frame(b"echo_stream") + b"\x09", 7)
begun_case("forwarded_one_byte_items", "director", "20,000 of them through a director", frame(b"echo_stream") + b"\x09", 2)


def halves_case(name, on, **counters):
    case("halves of 16 requests of 10 MB, and the first byte of 5,000 for what is left beside them", name, on, **counters)(large_halves)


async def large_halves(a):
    b = await connect(a)
    half = request(1, "echo", b"")[:-8] + struct.pack("<Q", 10_000_000) + bytes(4_200_000)
    for i in range(16):
        a.sent += await b.pour(i, half, 2 if a.sent == i else 0.1) == len(half)  # after the first that waits, all do
    await b.send(packed(stream_frame(16 + i, b"\x01") for i in range(5_000)))
    await hold(a, b)


halves_case("large_halves", "alone", rpc_body_waits=1)
halves_case("forwarded_large_halves", "director")


# ---- clients that never end their half ----


@case("12,300 calls on one connection whose client never sends FIN", on="alone", quic_streams_forgotten=300)
async def never_fin(a):
    """A stream is over once its call is answered, even without the client's FIN. So only a few
    streams may still be open, and the connection has to accept further calls."""
    b, done = await connect(a), 0
    for wanted in (300, 6300, 12300):
        await b.send(packed(stream_frame(i, request(i, "echo")) for i in range(done, wanted)))
        done = a.sent = wanted
        await a.wait(lambda: len(b.answered) >= a.sent, lambda: f"{len(b.answered)} of {a.sent} calls were answered", limit_of(2))
        await a.wait(lambda: a.place.counters()["quic.streams"] <= 50, f"more than 50 streams are open after {wanted} answered calls", limit_of(6))
