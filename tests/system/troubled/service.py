"""usage: service.py DAY PROCESS DIRECTORS START_MS [swapped]

One process of tests/system/bad_day.py. Its handlers notice no cancellation. It prints "ran TRY MARKED" for each run of a
handler, and reads from the file DAY.began when the day began.
"""

import asyncio
import functools
import os
import sys
import time
from pathlib import Path

import rpcnet
from tries import attempt, read_plan

PLAN = read_plan(sys.argv[1])
DAY, PROCESS = PLAN["day"][0], PLAN["process"][int(sys.argv[2])]
MARKED = "plain" if "swapped" in sys.argv else "marked"


@functools.cache
def began():
    return float(Path(f"{sys.argv[1]}.began").read_text(encoding="utf-8"))


def note_run(call):
    os.write(1, b"ran %d %d\n" % (int(call.metadata["try"]), call.method.endswith(MARKED)))


def begin(*calls):
    """Returns how long the job takes, and whether it fails then."""
    for call in calls:
        note_run(call)
    now_ms = 1000 * (time.monotonic() - began())
    trouble = DAY.trouble if PROCESS.is_struck and DAY.from_ms <= now_ms < DAY.to_ms else None
    if trouble == "crashes":
        os._exit(1)
    job_ms = {"fails": 0, "hangs": DAY.to_ms - now_ms, "slows": DAY.slower * PROCESS.job_ms}.get(trouble, PROCESS.job_ms)
    return job_ms / 1000, trouble in ("fails", "fails_late")


def result(fails):
    if fails:
        raise rpcnet.Internal("the device is lost")
    return b"done"


async def work(seconds):
    job = asyncio.create_task(asyncio.sleep(seconds))
    try:
        await asyncio.shield(job)
    finally:
        await job


async def unary(_: bytes, call: rpcnet.Call) -> bytes:
    seconds, fails = begin(call)
    await work(seconds)
    return result(fails)


async def stream(_: rpcnet.Items[bytes], call: rpcnet.Call):
    seconds, fails = begin(call)
    if seconds:
        yield b"first"
    await work(seconds)
    result(fails)


def batch(requests: list[bytes], calls: list[rpcnet.Call]) -> list[bytes]:
    seconds, fails = begin(*calls)
    time.sleep(seconds)
    return [result(fails)] * len(requests)


@functools.cache
def client():
    return rpcnet.AsyncClient(sys.argv[3])


async def order(_: bytes, call: rpcnet.Call) -> bytes:
    note_run(call)
    child = int(call.metadata["try"]) + 1
    if failure := await attempt(child, client().call("Job.back.marked", b"", parent=call, metadata={"try": str(child)})):
        raise rpcnet.Internal(failure)
    return b"done"


async def watch(_: rpcnet.Items[bytes]):
    yield b"first"
    await asyncio.Event().wait()


service = rpcnet.Service(wait=120)
if PROCESS.service == "front":
    service.method("Job.front.order")(order)
    service.stream("Job.front.watch")(watch)
else:
    for name in "plain", "marked":
        service.method(f"Job.{PROCESS.service}.{name}", concurrency=PROCESS.slots, idempotent=name == MARKED)(unary)
    service.stream(f"Job.{PROCESS.service}.stream", concurrency=PROCESS.slots)(stream)
    if "swapped" in sys.argv:
        service.stream(f"Job.{PROCESS.service}.new", concurrency=PROCESS.slots)(stream)
    for idx in range(PROCESS.idle_methods):
        service.method(f"Job.idle.{DAY.to_ms + idx}")(unary)
    service.batch(f"Job.{PROCESS.service}.batch", max_size=DAY.batch, max_wait=0.005)(batch)
if start_ms := float(sys.argv[4]):
    time.sleep(max(0, began() + start_ms / 1000 - time.monotonic()))
service.run()
