#!/usr/bin/env python3
"""usage: tests/system/drains.py [--long] [CASE...]

The only worker or its service drains, or the only marked handler dies. The nodes have default timeouts.
--long also checks that the calls which can go on pause for less than a second, and that they outlast a short grace.

example: tests/system/drains.py 'all_callers_*'
"""
import asyncio
import contextlib
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, each, fixture, long_case, main
from fleet import Fleet
from nodes import PATIENCE_S, check, timely, until
from python_site import use_package

MOST = 2  # max_per_worker of the method `counted`
ROUTES = [{"method": "counted", "max_per_worker": MOST}, "*"]
# `quick` and `counted` return how many calls of theirs run at once.
SERVICE = """
import asyncio, collections, os, sys, rpcnet
service, running = rpcnet.Service(drain=3600, wait=60), collections.Counter()
def serve(name):
    async def work(request):
        if request == b"long":
            os.write(1, b"began\\n")
            await asyncio.Event().wait()
        if request == b"slow":
            os.write(1, b"began\\n")
            while not os.path.exists(sys.argv[1]):
                await asyncio.sleep(0.01)
        running[name] += 1
        await asyncio.sleep(0.005)
        running[name] -= 1
        return str(running[name] + 1)
    service.method(name, idempotent="marked" in sys.argv, **({"concurrency": 1} if "one_slot" in sys.argv else {}))(work)
serve("quick"), serve("counted")
@service.stream
async def watch(_):
    os.write(1, b"watches\\n")
    yield b"now"
    await asyncio.Event().wait()
service.run()
"""
COMMAND = sys.executable, "-B", "-c", SERVICE


@fixture
def fleet(world):
    use_package(world.work)
    with Fleet(world, ROUTES, patient=False, limits=None) as made:
        made.add_director(lcores={"count": 2})
        yield made


def start(fleet, *arguments):
    worker = fleet.add_worker(*COMMAND, *arguments, lcores={"count": 2})
    fleet.start("quick")
    fleet.world.place().move_in()
    return worker, fleet.services[worker][0]


def client_of(fleet, caller="director"):
    import rpcnet

    return rpcnet.AsyncClient(fleet.addr, server_name="localhost", timeout=15, cluster=caller == "cluster_client")


async def eventually(ready, what):
    await asyncio.to_thread(until, ready, PATIENCE_S, what)


async def all_drop_the_worker(fleet, cluster_client):
    await eventually(lambda: not fleet.director.ask("workers")["workers"], "the director drops the worker")
    async with asyncio.timeout(PATIENCE_S):
        while await cluster_client.workers():
            await asyncio.sleep(0.01)


async def calls_go_on(client, method, stop):
    """Calls without a pause until `stop` is set, and once more. Returns the longest time of a round."""
    longest_s, is_last, now = 0, False, asyncio.get_running_loop().time
    while not is_last:
        is_last, began = stop.is_set(), now()
        at_once = await asyncio.gather(*(client.call(method, "") for _ in range(2 * MOST)))
        check(method != "counted" or max(map(int, at_once)) <= MOST, f"the worker had {at_once} calls at once")
        longest_s = max(longest_s, now() - began)
    return longest_s


@case
@each("part", ["service", "worker"])
async def all_callers_go_on_while_a_subscription_holds_the_only_drain(fleet, part):
    worker, service = start(fleet)
    process, stop = (worker if part == "worker" else service).process, asyncio.Event()
    plain, cluster = client_of(fleet), client_of(fleet, "cluster_client")
    callers = {"director": (plain, "quick"), "max_per_worker": (plain, "counted"), "cluster client": (cluster, "quick")}
    async with cluster.stream("watch") as watch, contextlib.AsyncExitStack() as streams:
        await anext(watch)
        loops = [asyncio.create_task(calls_go_on(*caller, stop)) for caller in callers.values()]
        process.terminate()
        await (all_drop_the_worker(fleet, cluster) if part == "worker" else eventually(lambda: "leaving" in worker.ctl("apps"), "the drain begins"))
        # These could outlast the drain, so they wait for a successor, and no other call waits behind them.
        late = [asyncio.ensure_future(anext(await streams.enter_async_context(client.stream("watch")))) for client in (plain, cluster)]
        if part == "worker":
            await eventually(lambda: worker.total("rpc", "draining"), "the worker refuses other calls")
        loops.append(asyncio.create_task(calls_go_on(client_of(fleet, "cluster_client"), "quick", stop)))
        stop.set()
        pauses = dict(zip([*callers, "new cluster client"], await asyncio.gather(*loops, return_exceptions=True), strict=True))
        check(all(isinstance(pause_s, float) and pause_s < timely(1) for pause_s in pauses.values()), f"the longest pauses: {pauses}")
        check(process.poll() is None, "the subscription was cut off")
        check(service.log().count("watches") == 1 and all(stream.cancel() for stream in late), "a new subscription has not waited")
        await asyncio.wait(late)
        busy = [asyncio.create_task(calls_go_on(*caller, asyncio.Event())) for caller in callers.values()]
    check(await asyncio.to_thread(process.wait, PATIENCE_S) == 0, "the drain has failed")
    check(all(loop.cancel() for loop in busy), "a call has failed at the end of the drain")
    await asyncio.wait(busy)


@long_case
async def calls_that_wait_for_max_per_worker_outlast_the_grace(world):
    use_package(world.work)
    with Fleet(world, ROUTES, patient=False, limits=None, role_in="apps", apps={"grace": "1s"}) as fleet:
        fleet.add_director(director={"grace": "1s"})
        _, service = start(fleet)
        client = client_of(fleet)
        async with client.stream("watch") as watch:
            await anext(watch)
            service.process.terminate()
            await eventually(lambda: not fleet.director.ask("workers")["workers"], "the worker drops its tags")
            await asyncio.sleep(2)
            await asyncio.gather(*(client.call("counted", "") for _ in range(20 * MOST)))


@case
async def a_worker_that_has_announced_its_drain_begins_no_job_that_prolongs_it(fleet):
    worker, service = start(fleet)
    clients = client_of(fleet), client_of(fleet, "cluster_client")
    await asyncio.gather(*(client.call("quick", "") for client in clients))
    worker.process.terminate()
    await all_drop_the_worker(fleet, clients[1])
    jobs = [asyncio.create_task(client.call(method, "long")) for client in clients for method in ("quick", "counted")]
    check(await asyncio.to_thread(worker.process.wait, PATIENCE_S) == 0, "the drain has failed")
    check("began" not in service.log() and all(job.cancel() for job in jobs), "a job has not waited for the successor")
    await asyncio.wait(jobs)


@case
@each("caller", ["director", "cluster_client"])
async def no_call_waits_behind_one_that_has_lost_the_last_marked_handler(fleet, caller):
    _, service = start(fleet, "marked", "one_slot")
    client, stop, now = client_of(fleet, caller), asyncio.Event(), asyncio.get_running_loop().time
    job = asyncio.create_task(client.call("quick", "long"))
    await eventually(lambda: "began" in service.log(), "the job begins")
    other = fleet.add_worker(*COMMAND, "one_slot")
    await asyncio.to_thread(fleet.start, "quick")
    others = [asyncio.create_task(calls_go_on(client, "quick", stop)) for _ in range(2)]  # so that the queue stands
    await asyncio.gather(*(client.call("quick", "") for _ in range(20)))
    service.process.kill()
    began = now()
    (error,) = await asyncio.gather(job, return_exceptions=True)
    took_s = now() - began
    stop.set()
    pause_s = max(await asyncio.gather(*others))
    check(error.may_have_run and error.code.name == "UNAVAILABLE" and "began" not in fleet.services[other][0].log(), repr(error))
    check(took_s < timely(1) and pause_s < timely(0.75), f"the call failed after {took_s:.2f} s, and others waited for {pause_s:.2f} s")


@case
async def a_director_without_a_past_awaits_a_worker_that_restarts(fleet):
    import rpcnet

    absent = fleet.add_worker(sys.executable, "-B", "-c", SERVICE.replace('serve("quick")', 'serve("own")'))
    present = fleet.add_worker(*COMMAND)
    fleet.start("counted")
    fleet.world.place().move_in()
    check(absent.stop() == 0, "the drain has failed")
    until(lambda: present.members()[absent.id]["state"] != "alive", PATIENCE_S, "the other worker hears of it")
    fleet.director.kill()
    Path(fleet.director.directory, "run/members").unlink(missing_ok=True)
    fleet.director.configure(cluster={"seeds": [present.addr]})
    fleet.director.start()
    if timely(0):  # on a busy machine, the table may take longer than the director holds its first workers back
        await eventually(lambda: absent.id in fleet.director.members(), "the director learns of the worker")
    client = client_of(fleet)
    job = asyncio.create_task(client.call("own", "", timeout=PATIENCE_S))
    await client.call("quick", "")
    (error,) = await asyncio.gather(client.call("foo.bar", ""), return_exceptions=True)
    check(isinstance(error, rpcnet.Error) and error.code.name == "UNIMPLEMENTED", repr(error))
    later = asyncio.create_task(client.call("own", "", timeout=PATIENCE_S))
    await asyncio.to_thread(absent.start)
    fleet.serve(absent)
    await asyncio.gather(job, later)


@long_case
async def a_client_that_was_killed_does_not_hold_a_drain(fleet):
    gate = Path(fleet.world.work, "gate")
    worker, service = start(fleet, str(gate))
    script = f"import rpcnet; rpcnet.Client({worker.addr!r}, server_name='localhost').call('quick', 'slow')"
    client = fleet.program("client", fleet.world.place(), sys.executable, "-B", "-c", script)
    await eventually(lambda: "began" in service.log(), "the job begins")
    client.process.kill()
    client.process.wait()
    gate.touch()
    await eventually(lambda: not worker.total("rpc", "calls"), "the job ends")
    check(worker.stop(10) == 0, "the drain has waited for the client")


if __name__ == "__main__":
    sys.exit(main(__doc__))
