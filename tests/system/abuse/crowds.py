"""Attacks by many connections of one client (tests/system/programs/crowd.c), each of which holds little."""

import asyncio
import contextlib
import subprocess

from quic_peer import check

from .bare import hold
from .table import case


class Crowd:
    """A client with `conns` connections from the address `own`. Each has `calls` calls, of which
    `size` bytes are sent. In the end only every keep-th call is kept."""

    def __init__(self, a, own, conns, calls=1, size=1, keep=1):
        self.args = [f"{a.build}/tests/system/crowd", f"{a.addr[0]}:{a.addr[1]}", own, *map(str, (conns, calls, size, keep))]

    async def __aenter__(self):
        self.process = await asyncio.create_subprocess_exec("nice", *self.args, stdout=asyncio.subprocess.PIPE)
        return self

    async def holds(self):
        """Returns once the crowd has set up all its connections and calls."""
        check(await self.process.stdout.readline(), "the crowd has ended")

    async def __aexit__(self, *_):
        if self.process.returncode is None:
            self.process.terminate()
        await self.process.communicate()


@case("more calls than there is room for", rpc_call_limit=5)
async def call_limit(a):
    async with Crowd(a, "0.0.0.0", 3, 900):
        a.sent = 2700
        await hold(a)


@case("4,840 connections from 22 networks, each with a call that does not end", on="alone", quic_ended_in_use=1)
async def many_networks(a):
    """The node counts clients by network: an IPv4 /24 or an IPv6 /56. A site with an IPv6 /48 has
    256 such networks."""
    async with contextlib.AsyncExitStack() as stack:
        for i in range(22):
            own = f"10.88.{100 + i}.1"
            subprocess.run(["ip", "address", "replace", own + "/16", "dev", a.interface], check=True)
            crowd = await stack.enter_async_context(Crowd(a, own, 220))
            a.sent += 220
            if i < 18:
                await crowd.holds()
        await asyncio.sleep(5)  # the node has no room for all of them
        await hold(a)


@case("960 connections that hold 4 KiB of every 16, and 300 for what is left in one piece", on="alone")
async def split_memory(a):
    async with Crowd(a, a.place.attacker_address, 960, 64, 1050, 4) as small:
        await small.holds()
        async with Crowd(a, a.place.attacker_address, 300, 4, 4700, 1) as large:
            await large.holds()
            a.sent = 960 * 64 + 1200
            await hold(a)
