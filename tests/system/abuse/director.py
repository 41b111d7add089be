"""Attacks on a director by its clients: on its memory for forwarded calls, and on the reputation of
its workers."""

import asyncio
import struct

from quic_peer import check, frame, request

from .bare import connect, connect_if_any, hold, packed, stream_frame
from .crowds import Crowd
from .table import case

HALF = request(1, "echo", b"x" * 300)[:140]
OTHER_HALF = request(1, "reverse", b"x" * 300)[:140]
SLEEP = struct.pack("<Q", 25_000)  # milliseconds


def begun_case(name, shows, streams):
    """Sends each of `streams`, the first bytes of a request, on a stream of its own. Then keeps
    opening more streams, to take any memory that becomes free."""

    @case(shows, name, "director")
    async def attack(a):
        held = []
        for first in range(0, len(streams), 6_000):
            b = await connect_if_any(a)
            if b:
                await b.send(packed(stream_frame(i, data) for i, data in enumerate(streams[first : first + 6_000])))
                held.append(b)
        check(held, "no connection")
        a.sent = len(streams)
        a.in_place()
        number = 6_000
        while a.on():
            await held[0].send(packed(stream_frame(number + i, streams[i]) for i in range(30)), most_s=1)
            number += 30
            a.sent += 30
            await asyncio.sleep(0.05)


begun_case("half_idempotent", "17,200 requests for two idempotent routes, of which 140 bytes came", [HALF, OTHER_HALF] * 8_600)
begun_case("half_of_a_route", "12,500 requests for one route, of which 40 bytes came", [HALF[:40]] * 12_500)
begun_case("slow_calls", "12,500 calls that last 25 s, for the route that streaming calls take too", [request(1, "sleep", SLEEP)] * 12_500)


@case("a route full of calls: 10,000 that last 25 s on one connection, and 11 on each of 170 others", on="director", forward_ended_route=1)
async def full_route(a):
    b = await connect(a)
    await b.send(packed(stream_frame(i, request(1, "sleep", SLEEP)) for i in range(10_000)))
    async with Crowd(a, a.place.attacker_address, 170, 11) as crowd:
        await crowd.holds()
        a.sent = 10_000 + 1_870
        await hold(a)


def bad_case(name, shows, call, **counters):
    """Sends a call that no worker can answer, over and over. No worker may lose its reputation."""

    @case(shows, name, "director", never=["director_ejected"], **counters)
    async def attack(a):
        b, i = await connect(a), 0
        while a.on() and i < 9_000:
            await b.send(packed(stream_frame(i + k, call, fin=True) for k in range(20)))
            i = a.sent = i + 20
            await asyncio.sleep(0.02)


bad_case("cut_requests", "requests that end in the middle, over and over", request(1, "echo", b"x" * 100)[:50], forward_cut=20)
bad_case("refused_items", "streaming calls with an item of 4 GiB, which workers refuse", frame(b"echo_stream") + b"\xff\xff\xff\xff", forward_answered_errors=20)
