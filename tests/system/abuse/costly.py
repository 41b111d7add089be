"""Attacks by calls and frames that cost the node far more than they cost the client."""

import asyncio
import time

from aioquic.buffer import encode_uint_var as varint

from quic_peer import END, frame, request

from .bare import connect, connect_if_any, packed, stream_frame
from .shares import NO_CREDIT, STREAMS
from .table import case

MUCH = {"max_data": 1 << 30, "max_stream_data": 1 << 20}


async def steadily(a, write, per_s):
    """Calls write(n) per_s times a second, evenly, until the attack ends."""
    begun = time.monotonic()
    while a.on():
        due = min((time.monotonic() - begun) * per_s, a.sent + per_s)  # a slow machine never catches up
        while a.sent < due:
            write(a.sent)
            a.sent += 1
        await asyncio.sleep(0.001)


def calls_case(name, shows, method, params, per_s):
    """One call in each packet. The client allows new streams as old ones end."""

    @case(shows, name, "alone")
    async def attack(a):
        conns = [await connect(a, **MUCH) for _ in range(8)]
        a.in_place()
        await steadily(a, lambda n: conns[n % 8].write(stream_frame(n // 8, request(n, method, params), fin=True)), per_s)


HALF_TEXT = "\u00e4".encode() * 221 + b"\xff" + b"x" * 443
calls_case("bad_texts", "2,000 calls of fail a second, each with a text that is broken in its middle", "fail", HALF_TEXT, 2000)


def credit_case(name, shows, per_s):
    @case(shows, name, "alone")
    async def attack(a):
        """After each datagram the node checks whether a stream can continue."""
        b = await connect(a, max_data=100, max_stream_data=1 << 20)
        await b.send(packed(stream_frame(i, request(i, "echo"), fin=True) for i in range(STREAMS)))
        a.in_place()
        await steadily(a, lambda n: b.write(b"\x10" + varint(101 + n) + b"\0\0"), per_s)


credit_case("credit_by_bytes", "10,000 answers that wait for credit of the connection, which comes byte by byte, 2,000 times a second", 2000)


@case("streams that tick 100 times a second, 10,000 on each of 5 connections", on="alone")
async def ticking_streams(a):
    conns = [await connect(a, **NO_CREDIT) for _ in range(5)]
    a.in_place()
    for b in conns:
        await b.send(packed(stream_frame(i, frame(b"tick_stream") + END, fin=True) for i in range(STREAMS)), most_s=1)
        a.sent += STREAMS
        if not a.on():
            break
    await a.rest()


@case("requests to reverse 30 MB of text, whose last byte comes at once", on="alone")
async def long_texts(a):
    text = "\u00e4".encode() * 15_000_000
    held = []
    for _ in range(3):
        b = await connect_if_any(a)
        whole = request(1, "reverse", text)
        if b and await b.pour(0, whole[:-1], 1) == len(whole) - 1:
            held.append((b, whole))
    a.in_place()
    for b, whole in held:
        b.write(stream_frame(0, whole[-1:], offset=len(whole) - 1))
        a.sent += 1
    await a.rest()
