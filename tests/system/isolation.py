#!/usr/bin/env python3
"""usage: tests/system/isolation.py [CASE...]

One part is broken, or drains, and the calls that it need not touch go on. bad_day.py draws such troubles at random.

example: tests/system/isolation.py 'a_lone_*'
"""
import asyncio
import contextlib
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, each, fixture, main
from fleet import Fleet
from nodes import PATIENCE_S, check, until
from python_site import use_package

# A job ends when the file that it names exists.
SERVICE = """
import asyncio, os, sys, time, rpcnet
service = rpcnet.Service(drain=3600, wait=60)
def work(gate):
    os.write(1, b"began\\n")
    while not os.path.exists(gate):
        time.sleep(0.05)
    return gate
service.method("render", idempotent="marked" in sys.argv)(work)
service.batch("embed", max_size=4, max_wait=0)(lambda gates: [work(gate) for gate in gates])
@service.stream
async def watch(_):
    yield b"now"
    await asyncio.Event().wait()
@service.method
def leave(_):
    sys.exit()
service.run()
"""
COMMAND = sys.executable, "-B", "-c", SERVICE


@fixture
def fleet(world):
    use_package(world.work)
    with Fleet(world, limits=None) as made:
        made.add_director(director={"silence_timeout": "3s"})
        made.gate = Path(world.work, "gate")
        yield made


def start(fleet, *arguments, workers=1):
    for _ in range(workers):
        fleet.add_worker(*COMMAND, *arguments)
    fleet.start("render")
    fleet.world.place().move_in()
    return fleet.services[fleet.workers[0]][0]


def start_worker(fleet):
    (node := fleet.add_worker(*COMMAND)).start()
    return node


def client_of(node, **options):
    import rpcnet

    return rpcnet.AsyncClient(node.addr, server_name="localhost", timeout=PATIENCE_S, **options)


async def eventually(ready, what):
    await asyncio.to_thread(until, ready, PATIENCE_S, what)


async def batch_runs(fleet, service):
    await eventually(lambda: "began" in service.log() and fleet.workers[0].total("apps", "places_used") >= 4, "a batch begins, and takes all its slots")


async def failure_of(call):
    (result,) = await asyncio.gather(call, return_exceptions=True)
    check(hasattr(result, "may_have_run"), f"the call gave {result!r}")
    return result


@case
@each("successor", ["marked", "unmarked"])
async def a_dead_workers_job_moves_only_to_a_marked_handler(fleet, successor):
    service = start(fleet, "marked")
    job = asyncio.create_task(client_of(fleet.director).call("render", str(fleet.gate)))
    await eventually(lambda: "began" in service.log(), "the job begins")
    other = fleet.add_worker(*COMMAND, successor)
    await asyncio.to_thread(fleet.start, "render")
    fleet.workers[0].place.cut()
    fleet.gate.touch()
    if successor == "marked":
        check(await job == bytes(fleet.gate), "the response is wrong")
    else:
        check((error := await failure_of(job)).may_have_run and error.code.name == "UNAVAILABLE", repr(error))
    check(fleet.services[other][0].log().count("began") == (successor == "marked"), fleet.service_logs())


@case
@each("marks", ["marked", "unmarked", "marked+unmarked"])
async def a_request_of_several_packets_is_refused_only_if_no_process_has_the_mark(fleet, marks):
    first, *others = marks.split("+")
    start(fleet, first)
    worker, gate = fleet.workers[0], "/" * 4000
    for mark in others:
        fleet.serve(worker, *COMMAND, mark)
        await eventually(lambda: worker.total("apps", "attached") == 2, "the second process has attached")
    check(await client_of(fleet.director).call("render", gate) == gate.encode(), "the response is wrong")
    worker.await_counters()
    check((refused := worker.total("rpc", "unmarked")) == (marks == "unmarked"), f"{refused} calls were refused")


@case
async def a_lost_call_fails_at_once_if_only_unmarked_handlers_remain(fleet):
    service = start(fleet, "marked")
    job = asyncio.create_task(client_of(fleet.director).call("render", str(fleet.gate)))
    await eventually(lambda: "began" in service.log(), "the job begins")
    fleet.add_worker(*COMMAND)
    await asyncio.to_thread(fleet.start, "render")
    service.process.kill()
    check((error := await failure_of(job)).may_have_run and error.code.name == "UNAVAILABLE", repr(error))


@case
async def calls_behind_a_batch_survive_its_crash(fleet):
    service, client = start(fleet), client_of(fleet.workers[0])
    first = asyncio.create_task(client.call("embed", str(fleet.gate)))
    await batch_runs(fleet, service)
    later = [asyncio.create_task(client.call("embed", "/")) for _ in range(10)]
    await eventually(lambda: fleet.workers[0].total("queue", "waiting") == 10, "the other calls wait in the node")
    service.process.kill()
    await failure_of(first)
    fleet.serve(fleet.workers[0])
    check(await asyncio.gather(*later) == [b"/"] * 10, "a response is wrong")


@case
async def a_dead_service_is_named_and_leaves_room_for_others(fleet):
    service, client = start(fleet), client_of(fleet.director, calls=20)
    await failure_of(client.call("leave"))
    check(await asyncio.to_thread(service.wait) == 1, f"SystemExit in a handler: {service.log()}")
    error = await failure_of(client.call("render", "/", timeout=5))
    check(error.code.name == "DEADLINE_EXCEEDED" and "render" in str(error), repr(error))
    waiting = [asyncio.create_task(client.call("render", "/")) for _ in range(20)]
    await asyncio.sleep(0)
    check(await client.call("echo", "x") == b"x", "the response is wrong")
    check((await failure_of(waiting.pop())).code.name == "RESOURCE_EXHAUSTED", "the newest call has not given way")
    fleet.serve(fleet.workers[0])
    await asyncio.gather(*waiting)


@case
@each("part", ["director", "service", "service_behind_director", "worker_behind_director"])
async def a_lone_part_answers_while_a_subscription_holds_its_drain(fleet, part):
    service, worker = start(fleet), fleet.workers[0]
    node, process = fleet.director if part == "director" else worker, {"director": fleet.director, "worker_behind_director": worker}.get(part, service).process
    client = client_of(worker if part == "service" else fleet.director)
    async with client.stream("watch") as watch, contextlib.AsyncExitStack() as streams:
        await anext(watch)
        process.terminate()
        await eventually(lambda: node.total("rpc", "draining") or "leaving" in node.ctl("apps"), "the drain begins")
        late = asyncio.ensure_future(anext(await streams.enter_async_context(client.stream("watch"))))
        for _ in range(2):  # more than the method's slots
            check(await asyncio.gather(*(client.call("embed", "/") for _ in range(20))) == [b"/"] * 20, "a response is wrong")
        check(process.poll() is None, "the subscription was cut off")
        check(late.cancel(), "a new subscription has not waited")
        await asyncio.wait([late])
    check(await asyncio.to_thread(process.wait, PATIENCE_S) == 0, "the drain has failed")


@case
async def calls_that_wait_at_a_draining_service_move_to_its_successor(fleet):
    service, client = start(fleet), client_of(fleet.director)
    async with client.stream("watch") as watch:
        await anext(watch)
        service.process.terminate()
        await eventually(lambda: "leaving" in fleet.workers[0].ctl("apps"), "the drain begins")
        long = asyncio.create_task(client.call("embed", str(fleet.gate)))
        await batch_runs(fleet, service)
        later = [asyncio.create_task(client.call("embed", "/")) for _ in range(5)]
        await eventually(lambda: fleet.workers[0].total("queue", "waiting"), "calls wait at the worker")
        fleet.serve(await asyncio.to_thread(start_worker, fleet))
        check(await asyncio.gather(*later) == [b"/"] * 5, "a response is wrong")
        fleet.gate.touch()
        await long


if __name__ == "__main__":
    sys.exit(main(__doc__))
