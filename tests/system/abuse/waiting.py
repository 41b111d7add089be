"""Clients that hold places or memory for which others wait, and do not use them."""

import asyncio
import contextlib
import os
import struct
from collections.abc import AsyncIterator
from typing import Any

from quic_peer import Peer, Stream, check, frame, request

from .bare import connect, hold, packed, stream_frame
from .shares import NO_CREDIT
from .table import case

PATIENCE_S = 25  # below rpc.request_timeout, which would free the places too


def announced(method: str, size: int) -> bytes:
    return request(1, method)[:-8] + struct.pack("<Q", size)


@contextlib.asynccontextmanager
async def few_places(a: Any) -> AsyncIterator[Peer]:
    """Runs tests/system/programs/few_places.c. Yields an honest client's connection."""
    path = f"{a.place.node.directory}/run/app.sock"
    service = await asyncio.create_subprocess_exec(f"{a.build}/tests/system/few-places", env={**os.environ, "RPCNET_APP_SOCKET": path})
    try:
        peer = await a.connect()
        while (await peer.call("job", b""))[1]:
            await asyncio.sleep(0.01)
        yield peer
    finally:
        a.close()
        service.kill()
        await service.wait()


@contextlib.asynccontextmanager
async def least_rate(a: Any) -> AsyncIterator[None]:
    """Sets rpc.min_rate, as a node for strangers does."""
    a.place.node.configure(rpc={"min_rate": "16KiB/s"})
    a.place.node.ctl("reload")
    try:
        yield
    finally:
        a.place.node.configure(rpc={"min_rate": "auto"})
        a.place.node.ctl("reload")


@case("half requests, trickling uploads and unread downloads in all slots, with rpc.min_rate set", on="alone", light=True, rpc_slow_callers=2, queue_paused=1)
async def slow_callers(a: Any) -> None:
    async def trickle(streams: list[Stream]) -> None:
        while True:
            for s in streams:
                s.send(frame(b"x"))
            await asyncio.sleep(0.3)

    async with least_rate(a), few_places(a) as peer:
        sender, reader = await a.connect(), await connect(a, **NO_CREDIT)
        for _ in range(2):
            Stream(sender).send(announced("job", 10_000_000) + bytes(2000))
        uploads = asyncio.create_task(trickle([sender.stream("upload", end=False) for _ in range(2)]))
        await reader.send(packed(stream_frame(i, frame(b"download")) for i in range(2)))
        a.sent = 6
        await a.wait(lambda: a.place.counters()["apps.places_used"] >= a.sent, "the places are not taken")
        a.in_place()
        upload, download = peer.stream("upload"), peer.stream("download", end=False)
        answers = await asyncio.gather(peer.call("job", b"x", wait_s=PATIENCE_S), upload.item(PATIENCE_S), download.item(PATIENCE_S))
        uploads.cancel()
        check(answers == [(b"1", None), b"", bytes(1000)], f"the calls that waited got {answers!r:.200}")


@case("claims for all places, after which no call comes", on="alone", light=True, queue_unused=1)
async def unused_claims(a: Any) -> None:
    field = bytes([18, 8]) + bytes(5) + b"job"  # lib/wire/claim.h
    async with few_places(a) as peer:
        await asyncio.sleep(0.2)  # right after a quick job, a grant reserves no place
        for _ in range(2):
            claim = Stream(await a.connect(alpn_protocols=["rpcnet/1"]))
            claim.send(bytes([len(field)]) + field + frame(b"rpcnet.place"))
            await claim.changed.wait()
            a.sent += 1
        a.in_place()
        check(await peer.call("job", b"x", wait_s=PATIENCE_S) == (b"1", None), "the call that waited failed")
        await a.wait(lambda: "queue.unused" in a.grown(), "no claim has lapsed", PATIENCE_S)


@case("2,000 requests that announce 16 MB and send 1 kB", on="alone", light=True, never=["rpc_body_waits"])
async def false_lengths(a: Any) -> None:
    liar, peer = await connect(a), await a.connect()
    a.sent = 2000
    await liar.send(packed(stream_frame(i, announced("echo", 16_000_000) + bytes(1000)) for i in range(a.sent)))
    check(await peer.call("echo", bytes(300_000), wait_s=PATIENCE_S) == (bytes(300_000), None), "a large call failed")
    await hold(a, liar)
