"""Probes of the sections node, http and lcores."""

import asyncio
import os
import signal

from .apps import serves
from .scene import AN_HOUR, begin
from .table import NEVER, probe

HTTP = {"http.enabled": True, "http.listen": "{node}:9464", "http.timeout": NEVER}


async def http_connect(look, port=9464):
    reader, writer = await asyncio.open_connection(look.addr[0], port)
    look.undo.callback(writer.close)
    return reader, writer


async def metrics(look, port=9464):
    """The text of /metrics; "" if nothing listens."""
    try:
        reader, writer = await http_connect(look, port)
        writer.write(b"GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n")
        return (await reader.read()).decode()
    except (ConnectionRefusedError, ConnectionResetError):  # a socket that is closed resets what it has not accepted
        return ""


async def ends_one_of(look, count):
    """Whether the node ends one of these silent HTTP connections."""
    readers = [(await http_connect(look))[0] for _ in range(count)]
    return await look.soon(lambda: any(reader.at_eof() or reader.exception() for reader in readers))


@probe("node.name", "renamed", HTTP)
async def name(look):
    async def is_in_metrics():  # the node reuses their text for a moment
        return 'node="renamed"' in await metrics(look)

    return await look.soon(is_in_metrics)


@probe("node.drain_timeout", "100ms", {"node.drain_timeout": NEVER, "rpc.request_timeout": NEVER}, alone=True)
async def drain_timeout(look):
    await look.client.end()
    peer = await look.connect()
    begin(peer, "sleep", AN_HOUR)
    await peer.echo(1)  # so the node has the call before it
    await look.ask("drain")
    return await look.soon(lambda: look.node.process.poll() is not None) and "1 calls have not finished in time" in look.node.log()


@probe("node.hang_timeout", "3s", {"node.hang_timeout": NEVER}, alone=True, slow=True)
async def hang_timeout(look):
    await look.client.end()
    os.kill(pid := look.node.pids()["dataplane"], signal.SIGSTOP)
    look.undo.callback(os.kill, pid, signal.SIGCONT)
    return await look.soon(lambda: "has made no progress" in look.node.log())


@probe("node.log_level", "debug")
async def log_level(look):
    known = len(look.node.log())
    return await serves(look) and await look.soon(lambda: "serves plus" in look.node.log()[known:])


@probe("http.enabled", True, {"http.listen": "{node}:9464"})
async def http_enabled(look):
    return "rpcnet_ready" in await metrics(look)


@probe("http.listen", "{node}:9465", HTTP)
async def http_listen(look):
    return "rpcnet_ready" in await metrics(look, 9465) and not await metrics(look)


@probe("http.hosts", ["another.example.org"], HTTP)
async def http_hosts(look):
    return " 421 " in (await metrics(look))[:20]


@probe("http.connections", 2, HTTP)
async def http_connections(look):
    return await ends_one_of(look, 3)


@probe("http.timeout", "100ms", HTTP)
async def http_timeout(look):
    return await ends_one_of(look, 1)


@probe("lcores.idle", "adaptive", {"lcores.idle": "spin"})
async def idle(look):
    await (await look.connect()).echo(1)  # so the counters are newer than the last reload
    return await look.soon(await look.rise("lcore.sleeps"))


@probe("lcores.tick", "200us")
async def tick(look):
    return await look.soon(await look.rise("lcore.ticks"))


@probe("lcores.trace_interval", "1ms", {"lcores.trace_interval": "none"})
async def trace_interval(look):
    async def traced():
        return sum((await look.ask("trace"))["written"])

    async def traces_more():
        return await traced() > before + 5  # an earlier trace may still end

    before = await traced()
    return await look.soon(traces_more)
