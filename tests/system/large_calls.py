#!/usr/bin/env python3
"""usage: tests/system/large_calls.py [--long] [CASE...]

More large calls at a time than a node's memory holds. All must succeed: at a worker and through a
director, from one client and from many, and beside clients that freeze while they send. The nodes are those of `rpcnetd --dev`.

  --long  100 calls of 10 MB in each of the four ways, in place of 12 calls in one

example: tests/system/large_calls.py --long answers
"""
import asyncio
import contextlib
import importlib
import json
import os
import signal
import sys
import time
import zlib
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, each, fixture, main, note
from evidence import work_directory
from nodes import BUILD, LONG, PATIENCE_S, check, run
from python_site import Program, be_alone, dev_node, use_package

DIRECTOR, WORKER = "9000", "9001"
DATA = bytes(range(250)) * 40_000
CHECKSUM = str(zlib.crc32(DATA)).encode()
SERVICE = """
import asyncio, zlib, rpcnet
service, lock, DATA = rpcnet.Service(), asyncio.Lock(), bytes(range(250)) * 40_000

@service.method
async def checksum(params):
    return str(zlib.crc32(params))

@service.method(concurrency=2)
async def two_slots(params):
    return str(zlib.crc32(params))

@service.method
async def download(_):
    return DATA

@service.stream(concurrency=1)
async def queued(pieces):
    crc = 0
    async for piece in pieces:
        crc = zlib.crc32(piece, crc)
    yield str(crc)

@service.stream
async def locked(pieces):
    async with lock:
        async for item in queued(pieces):
            yield item

service.run()
"""
UPLOADERS = """
import asyncio, sys, zlib, rpcnet
DATA = bytes(range(250)) * 40_000

async def upload(client):
    for _ in range(2):
        assert await client.call(sys.argv[2], DATA) == str(zlib.crc32(DATA)).encode()
        print("uploaded", flush=True)

async def main():
    clients = [rpcnet.AsyncClient(sys.argv[1], timeout=300) for _ in range(8)]
    await asyncio.gather(*(upload(client) for client in clients for _ in range(3)))

asyncio.run(main())
"""
WAYS = {f"{clients}_clients_{way}": (port, clients, 100 if LONG else 12)
        for way, port in ([("direct", WORKER)] if LONG else []) + [("forwarded", DIRECTOR)] for clients in ((1, 100) if LONG else (12,))}


async def upload(client: Any, method: str, piece_bytes: int) -> list[bytes]:
    pieces = (DATA[at : at + piece_bytes] for at in range(0, len(DATA), piece_bytes))
    return [item async for item in client.stream(method, pieces)]


async def all_succeed(call: Callable[[Any], Awaitable[Any]], wanted: object, way: str) -> None:
    async def succeeds(client: Any) -> bool:
        return await call(client) == wanted

    port, client_count, calls = WAYS[way]
    rpcnet = importlib.import_module("rpcnet")
    async with contextlib.AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(rpcnet.AsyncClient(f"localhost:{port}", timeout=5 * PATIENCE_S)) for _ in range(client_count)]
        results = await asyncio.gather(*(succeeds(clients[i % client_count]) for i in range(calls)), return_exceptions=True)
    failures = Counter(repr(result) for result in results if result is not True)
    check(not failures, dict(failures))


async def until_served() -> None:
    rpcnet = importlib.import_module("rpcnet")
    async with asyncio.timeout(PATIENCE_S), rpcnet.AsyncClient(f"localhost:{DIRECTOR}") as client:
        while True:
            with contextlib.suppress(rpcnet.Error):
                await upload(client, "locked", len(DATA))
                return
            await asyncio.sleep(0.1)


@fixture(scope="module")
def nodes() -> Iterator[Path]:
    with work_directory() as work:
        be_alone(work)
        use_package(work)
        with dev_node(work, "--listen", DIRECTOR, "--director"), dev_node(work, "--listen", WORKER, "--join", DIRECTOR):
            socket = next(work.glob(f"**/{WORKER}/**/app.sock"))
            with Program(f"{work}/service.log", sys.executable, "-c", SERVICE, env={**os.environ, "RPCNET_APP_SOCKET": str(socket)}):
                asyncio.run(until_served())
                yield work
                lcores = json.loads(run(f"{BUILD}/tools/rpcnetctl", "--socket", socket.with_name("control.sock"), "stats", "--json"))["lcores"]
                note(f"{sum(lcore['metrics']['rpc']['body_waits'] for lcore in lcores)} messages waited for memory at the worker")


@case
@each("way", WAYS)
async def requests(nodes: Path, way: str) -> None:
    await all_succeed(lambda client: client.call("checksum", DATA), CHECKSUM, way)


@case
@each("way", WAYS)
async def answers(nodes: Path, way: str) -> None:
    await all_succeed(lambda client: client.call("download"), DATA, way)


@case
@each("way", WAYS)
async def uploads_to_one_place(nodes: Path, way: str) -> None:
    await all_succeed(lambda client: upload(client, "queued", 100_000), [CHECKSUM], way)


@case
@each("way", WAYS)
async def uploads_behind_a_lock(nodes: Path, way: str) -> None:
    await all_succeed(lambda client: upload(client, "locked", 2_500_000), [CHECKSUM], way)


@case
@each("method", ["two_slots", "checksum"])
@each("way", ["direct", "forwarded"])
async def frozen_uploaders(nodes: Path, way: str, method: str) -> None:
    """24 requests that hold the slots or the memory give way, and succeed when their clients go on"""
    address = f"localhost:{WORKER if way == 'direct' else DIRECTOR}"
    with Program(f"{nodes}/uploaders.log", sys.executable, "-c", UPLOADERS, address, method) as uploaders:
        uploaders.awaits("uploaded", 2)
        uploaders.process.send_signal(signal.SIGSTOP)
        async with importlib.import_module("rpcnet").AsyncClient(address, timeout=5 * PATIENCE_S) as client:
            for data in (b"small", DATA, b"small", DATA):
                began = time.monotonic()
                check(await client.call(method, data) == str(zlib.crc32(data)).encode(), "a wrong checksum")
                note(f"{len(data)} bytes took {time.monotonic() - began:.2f} s")
        uploaders.process.send_signal(signal.SIGCONT)
        check(uploaders.process.wait(5 * PATIENCE_S) == 0, uploaders.log()[-2000:])


if __name__ == "__main__":
    sys.exit(main(__doc__))
