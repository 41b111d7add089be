#!/usr/bin/env python3
"""usage: tests/system/large_calls.py [--long] [CASE...]

More large calls at a time than a node's memory holds. All must succeed: at a worker and through a
director, from one client and from many. The nodes are those of `rpcnetd --dev`.

  --long  100 calls of 10 MB in each of the four ways, in place of 12 calls in one

example: tests/system/large_calls.py --long answers
"""
import asyncio
import contextlib
import importlib
import json
import os
import sys
import tempfile
import zlib
from collections import Counter
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import choose, report
from entry import enter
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
Case = Callable[[Any], Awaitable[bool]]


async def requests(client: Any) -> bool:
    return await client.call("checksum", DATA) == CHECKSUM


async def answers(client: Any) -> bool:
    return await client.call("download") == DATA


async def upload(client: Any, method: str, piece_bytes: int) -> bool:
    pieces = (DATA[at : at + piece_bytes] for at in range(0, len(DATA), piece_bytes))
    return [item async for item in client.stream(method, pieces)] == [CHECKSUM]


async def uploads_to_one_place(client: Any) -> bool:
    return await upload(client, "queued", 100_000)


async def uploads_behind_a_lock(client: Any) -> bool:
    return await upload(client, "locked", 2_500_000)


async def all_succeed(case: Case, port: str, client_count: int, calls: int) -> None:
    rpcnet = importlib.import_module("rpcnet")
    async with contextlib.AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(rpcnet.AsyncClient(f"localhost:{port}", timeout=5 * PATIENCE_S)) for _ in range(client_count)]
        results = await asyncio.gather(*(case(clients[i % client_count]) for i in range(calls)), return_exceptions=True)
    failures = Counter(repr(result) for result in results if result is not True)
    check(not failures, dict(failures))


def passes(case: Case, port: str, client_count: int, calls: int) -> bool:
    name = f"{case.__name__}: {calls} calls of {client_count} clients, {'direct' if port == WORKER else 'forwarded'}"
    return report(name, all_succeed, case, port, client_count, calls)


async def until_served() -> None:
    rpcnet = importlib.import_module("rpcnet")
    async with asyncio.timeout(PATIENCE_S), rpcnet.AsyncClient(f"localhost:{DIRECTOR}") as client:
        while True:
            with contextlib.suppress(rpcnet.Error):
                await upload(client, "locked", len(DATA))
                return
            await asyncio.sleep(0.1)


def main() -> bool:
    enter()
    cases = choose([requests, answers, uploads_to_one_place, uploads_behind_a_lock])
    ways = [(port, clients, 100) for port in (WORKER, DIRECTOR) for clients in (1, 100)] if LONG else [(DIRECTOR, 12, 12)]
    with tempfile.TemporaryDirectory(dir="/tmp") as work:
        be_alone(work)
        use_package(work)
        with dev_node(work, "--listen", DIRECTOR, "--director"), dev_node(work, "--listen", WORKER, "--join", DIRECTOR):
            socket = next(Path(work).glob(f"**/{WORKER}/**/app.sock"))
            with Program(f"{work}/service.log", sys.executable, "-c", SERVICE, env={**os.environ, "RPCNET_APP_SOCKET": str(socket)}):
                asyncio.run(until_served())
                passed = [passes(case, *way) for case in cases for way in ways]
                lcores = json.loads(run(f"{BUILD}/tools/rpcnetctl", "--socket", socket.with_name("control.sock"), "stats", "--json"))["lcores"]
                print(f"# {sum(lcore['metrics']['rpc']['body_waits'] for lcore in lcores)} messages waited for memory at the worker")
                return all(passed)


sys.exit(not main())
