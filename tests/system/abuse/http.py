"""Attacks on the port for metrics and health."""

import asyncio
import contextlib
import socket

from quic_peer import check

from .table import case

SLOTS = 16  # http.connections


async def is_alive(a):
    """True if a health probe from an address of its own is answered in time. An
    orchestrator probes like this, and ends a node that fails."""
    try:
        async with asyncio.timeout(a.patience_s):
            reader, writer = await asyncio.open_connection(a.addr[0], 9464, local_addr=(a.place.second_address, 0))
            writer.write(b"GET /health/live HTTP/1.1\r\nHost: node\r\n\r\n")
            line = await reader.readline()
            writer.close()
            return b" 200 " in line
    except (OSError, TimeoutError):
        return False


async def probe_beside(a, hold_one):
    check(await is_alive(a), "no answer before the attack")
    a.tasks += [asyncio.create_task(hold_one()) for _ in range(SLOTS)]
    await a.wait(lambda: a.sent >= SLOTS, "the attacker does not connect")
    a.in_place()
    await a.serves(lambda: is_alive(a), "health probes were answered")


@case("HTTP connections that ask nothing, as many as there may be", on="alone")
async def silent_http(a):
    async def hold_one():
        while True:
            with contextlib.suppress(OSError):
                reader, writer = await asyncio.open_connection(a.addr[0], 9464)
                a.sent += 1
                await reader.read()  # until it is closed
                writer.close()
            await asyncio.sleep(0.005)

    await probe_beside(a, hold_one)


@case("HTTP connections that ask for metrics and do not read them, as many as there may be", on="alone")
async def unread_metrics(a):
    async def hold_one():
        while True:
            with contextlib.suppress(OSError), socket.socket() as s:
                s.setblocking(False)
                s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)  # the smallest possible
                await asyncio.get_running_loop().sock_connect(s, (a.addr[0], 9464))
                await asyncio.get_running_loop().sock_sendall(s, b"GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n")
                a.sent += 1
                await asyncio.sleep(a.patience_s + 4.1)  # longer than a node allows by default, and than a probe waits
            await asyncio.sleep(0.005)

    await probe_beside(a, hold_one)
