"""usage: service.py PLAN HOST

The service of one worker in tests/system/healthy_calls.py. It prints "began CALL TIME" for each run of a handler.
"""

import asyncio
import itertools
import sys
import time

import rpcnet
from drawn import calls_of, message, read_plan

PLAN = read_plan(sys.argv[1])
HOST, CALLS = PLAN["host"][int(sys.argv[2])], calls_of(PLAN)


def begin(call):
    number = int(call.metadata["call"])
    print(f"began {number} {time.monotonic()}", flush=True)
    return number, CALLS[number]


def expect(got, wanted):
    if got != wanted:
        raise rpcnet.DataLoss(f"the handler got {got!r:.40} in place of {wanted!r:.40}")


async def work(burst):
    """A job cannot be interrupted."""
    job = asyncio.create_task(asyncio.sleep(burst.work_ms * HOST.slowness_pct / 100_000))
    try:
        await asyncio.shield(job)
    finally:
        await job


async def unary(request: bytes, call: rpcnet.Call) -> bytes:
    number, burst = begin(call)
    expect(request, message(number, 0, burst.up_bytes))
    await work(burst)
    return message(number, 0, burst.down_bytes)


async def stream(items: rpcnet.Items[bytes], call: rpcnet.Call):
    number, burst = begin(call)
    taken, responses = 0, (message(number, index, burst.down_bytes) for index in itertools.count())
    async for item in items:
        expect(item, message(number, taken, burst.up_bytes))
        taken += 1
        if burst.echo:
            yield next(responses)
    expect(taken, burst.up_count)
    await work(burst)
    for index in range(burst.down_count):
        await asyncio.sleep(burst.down_gap_ms / 1000 if index else 0)
        yield next(responses)


service = rpcnet.Service(drain=3600, wait=120)
for prefix, slots in ("Job", rpcnet.Places(HOST.slots)), ("Free", None):
    service.method(f"{prefix}.unary", concurrency=slots)(unary)
    service.method(f"{prefix}.idempotent", concurrency=slots, idempotent=True)(unary)
    service.stream(f"{prefix}.stream", concurrency=slots)(stream)
service.run()
