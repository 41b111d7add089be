"""usage: caller.py PLAN CALLER SERVER

One caller of tests/system/healthy_calls.py, which never retries. It prints "ready", and begins at SIGUSR1. For each call it
then prints "ended CALL BEGIN END CODE TEXT".
"""

import asyncio
import importlib
import os
import signal
import sys
import time
from pathlib import Path

import rpcnet
from drawn import calls_of, message, read_plan

PLAN = read_plan(sys.argv[1])
CALLER = PLAN["caller"][int(sys.argv[2])]


class Native:
    def __init__(self, server):
        client = rpcnet.AsyncClient(server, cluster=CALLER.path == "cluster")
        self.call, self.stream, self.error = client.call, client.stream, rpcnet.Error

    def describe(self, error):
        return f"{error.code.name} {error}"


class Grpc:
    def __init__(self, server):
        grpc = importlib.import_module("grpc")  # slow, so the other callers do without it
        trust = grpc.ssl_channel_credentials(Path(os.environ["RPCNET_CA"]).read_bytes())
        self.channel, self.error = grpc.aio.secure_channel(server, trust, [("grpc.enable_http_proxy", 0)]), grpc.RpcError

    def call(self, method, request, **options):
        return self.channel.unary_unary(f"/{method.replace('.', '/')}")(request, wait_for_ready=True, **options)

    def stream(self, method, items, **options):
        return self.channel.stream_stream(f"/{method.replace('.', '/')}")(items, wait_for_ready=True, **options)

    def describe(self, error):
        return f"{error.code().name} {error.details()}"


async def requests(number, burst):
    for index in range(burst.up_count):
        await asyncio.sleep(burst.up_gap_ms / 1000 if index else 0)
        yield message(number, index, burst.up_bytes)


async def is_answered_rightly(client, number, burst):
    options = {"metadata": [("call", str(number))], **({"timeout": burst.deadline_ms / 1000} if burst.deadline_ms else {})}
    if not burst.method.endswith(".stream"):
        return await client.call(burst.method, message(number, 0, burst.up_bytes), **options) == message(number, 0, burst.down_bytes)
    stream, taken = client.stream(burst.method, requests(number, burst), **options), 0
    await asyncio.sleep(burst.read_pause_ms / 1000)
    async for item in stream:
        if item != message(number, taken, burst.down_bytes):
            return False
        taken += 1
        await asyncio.sleep(burst.read_gap_ms / 1000)
    return taken == burst.echo * burst.up_count + burst.down_count


async def make_call(client, number, burst):
    await asyncio.sleep(burst.at_ms / 1000)
    began = time.monotonic()
    try:
        result = "OK " if await is_answered_rightly(client, number, burst) else "DATA_LOSS the response is wrong"
    except client.error as error:
        result = client.describe(error)
    print(f"ended {number} {began} {time.monotonic()} {result}", flush=True)


async def main():
    client, start = (Grpc if CALLER.path == "gateway" else Native)(sys.argv[3]), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, start.set)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, sys.exit)  # an exit closes the connection
    await client.call("echo", b"", timeout=120)  # before its first connection, a client takes a closed port for a wrong address
    print("ready", flush=True)
    await start.wait()
    await asyncio.gather(*(make_call(client, number, burst) for number, burst in calls_of(PLAN).items() if burst.caller == CALLER.id))


asyncio.run(main())
