"""Attacks by an application that is attached to the node: tests/system/app_liar. An honest
application is attached too, and its calls have to be answered. In the last case a client attacks an
application."""

import asyncio
import os
import struct
import sys
from pathlib import Path

from quic_peer import Failed, Stream, check, frame, request

from .bare import connect, packed, stream_frame
from .table import case

LIAR = Path(__file__).resolve().parents[1] / "app_liar"


async def attach(a, example):
    """Starts a program of examples/ that serves methods."""
    path = f"{a.place.node.directory}/run/app.sock"
    return await asyncio.create_subprocess_exec(f"{a.place.build}/examples/example-{example}", env={**os.environ, "RPCNET_APP_SOCKET": path})


async def call_both(a, peer):
    """Calls examples/calculator.c, and returns whether it answers. It also calls the liar, without
    waiting for the liar's answer."""
    Stream(peer).send(request(1, "lie", b"x" * 100), fin=True)
    try:
        return await peer.call("plus", struct.pack("<qq", 40, 2), wait_s=a.patience_s) == (struct.pack("<q", 42), None)
    except Failed:
        return False


def liar_case(kind, shows, **counters):
    @case(shows, f"app_{kind}", "alone", **counters)
    async def attack(a):
        path = f"{a.place.node.directory}/run/app.sock"
        honest = await attach(a, "calculator")
        liar = None
        try:
            peer = await a.connect()
            while (await peer.call("plus", struct.pack("<qq", 40, 2)))[1]:
                await asyncio.sleep(0.01)
            liar = await asyncio.create_subprocess_exec(sys.executable, LIAR, kind, path, stdout=asyncio.subprocess.PIPE)
            print(f"# app_{kind}: {(await liar.stdout.readline()).decode().strip()}", flush=True)
            a.in_place()
            await a.serves(lambda: call_both(a, peer), "calls of the honest application were answered")
        finally:
            for program in filter(None, (liar, honest)):
                program.terminate()
                await program.wait()
        a.sent = int(await liar.stdout.read())
        check(a.sent > 0, "it did not get to lie")


liar_case("messages", "an application that answers what makes no sense", apps_corrupt=1)
liar_case("memory", "an application that writes random bytes into the memory that it shares with the lcores", apps_calls=10)
liar_case("positions", "the same where both sides say how far they are", apps_calls=10)
liar_case("holes", "an application that takes the pages of that memory away", apps_calls=10)
liar_case("bells", "an application that wakes the lcores all the time", apps_calls=10)
liar_case("requests", "an application that attaches, serves and forgets methods, and sends nonsense, without end", apps_calls=10)


async def visits(a, peer):
    """Joins examples/chat.c as a guest and leaves again. Returns whether that worked."""
    guest = peer.stream("chat")
    try:
        return await guest.item(wait_s=a.patience_s) == b""
    except Failed:
        guest.abort()
        return False


@case("5,000 guests of one client who come to a chat, say nothing and never leave", on="alone", apps_held_back=1)
async def app_silent_streams(a):
    """A guest may keep its place in the application for as long as it likes."""
    chat = await attach(a, "chat")
    try:
        peer = await a.connect()
        while not await visits(a, peer):
            await asyncio.sleep(0.01)
        b = await connect(a)
        await b.send(packed(stream_frame(i, frame(b"chat")) for i in range(5_000)))
        a.sent = 5_000
        a.in_place()
        await a.serves(lambda: visits(a, peer), "other guests got in")
    finally:
        chat.terminate()
        await chat.wait()
