#!/usr/bin/env python3
"""usage: tests/system/cluster_queue.py [CASE...]

The cluster client, through the Python package, calls two workers whose services have one place each.
The test decides when a job ends. The cases share one cluster.

example: tests/system/cluster_queue.py jobs_are_bound_late
"""

import asyncio
import contextlib
import importlib
import json
import os
import sys
import zlib
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main
from fleet import Fleet
from nodes import PATIENCE_S, Failed, World, check, until
from python_site import use_package

NAMES = "w0", "w1"
LARGE = os.urandom(5_000_000)


async def soon(condition: Callable[[], object], what: str) -> None:
    await asyncio.to_thread(until, condition, PATIENCE_S, what, 0.02)


class Farm(Fleet):
    """This process is in a place beside the nodes."""

    def __init__(self, world: World) -> None:
        super().__init__(world, [{"method": "job", "strategy": "consistent_hash"}])
        self.work, self.holds = Path(world.work), 0
        use_package(self.work)
        self.rpcnet = importlib.import_module("rpcnet")
        self.add_director()
        for name in NAMES:
            self.add_worker("tests/system/lib/gated_service.py", f"{world.work}/{name}/run/app.sock", name, self.work, name=name, limits=None)
        world.place().move_in()

    def latest(self) -> dict[str, Any]:
        """The last service of each worker."""
        return {worker.name: self.services[worker][-1] for worker in self.workers}

    def runs(self, job: str) -> int:
        return self.service_logs().count(f"began {job}\n")

    def total(self, counter: str) -> int:
        return sum(worker.total("queue", counter) for worker in self.workers)

    @contextlib.asynccontextmanager
    async def client(self, **options: Any) -> AsyncIterator[Any]:
        """A client that knows both workers with their services."""
        for worker in self.workers:
            if self.services[worker][-1].process.poll() is not None:
                self.serve(worker)
        await soon(lambda: all("upload" in json.dumps(w.ask("apps")) for w in self.workers), "the services are attached")
        async with (asyncio.timeout(2 * PATIENCE_S),
                    self.rpcnet.AsyncClient(self.director.addr, cluster=True, server_name="localhost", timeout=PATIENCE_S, **options) as client):
            while len(offers := [w.tags.partition("rpcnet.methods=")[2].partition(",")[0] for w in await client.workers()]) < 2 or offers[0] != offers[1]:
                await asyncio.sleep(0.02)
            yield client

    async def hold(self, client: Any, method: str = "job", **choice: Any) -> Callable[[], Awaitable[str]]:
        """Occupies a place. Returns the function that ends the job."""
        self.holds += 1
        name = f"held{self.holds}"
        task = asyncio.create_task(call(client, name, method=method, **choice))
        await soon(lambda: self.runs(name), f"{name} has begun")

        def release() -> Awaitable[str]:
            (self.work / name).touch()
            return task

        return release

    async def queue(self, *jobs: Awaitable[str], claims: int = 1) -> "asyncio.Future[list[str]]":
        """Starts jobs that find no place."""
        before, answers = self.total("claims"), asyncio.gather(*jobs)
        await soon(lambda: self.total("claims") >= before + claims, "the client claims a place")
        return answers


@fixture(scope="module")
def farm(shared_world: World) -> Iterator[Farm]:
    with Farm(shared_world) as made:
        yield made.start()


def worker_of(answer: bytes, request: bytes) -> str:
    worker, checksum = answer.decode().split()
    check(int(checksum) == zlib.crc32(request), "the request has changed on its way")
    return worker


async def call(client: Any, name: str, data: bytes = b"", method: str = "job", **options: Any) -> str:
    request = f"{name} ".encode() + data
    return worker_of(await client.call(method, request, **options), request)


async def upload(client: Any, name: str, data: bytes = b"", item_bytes: int = 50_000, **options: Any) -> str:
    items = [f"{name} ".encode(), *(data[at : at + item_bytes] for at in range(0, len(data), item_bytes))]
    (answer,) = [item async for item in client.stream("upload", items, **options)]
    return worker_of(answer, b"".join(items))


async def fails(job: Awaitable[str], kind: Any, text: str, may_have_run: bool = False) -> None:
    try:
        await job
    except kind as error:
        check(text in str(error) and error.may_have_run == may_have_run, f"{error!r}, may have run: {error.may_have_run}")
    else:
        raise Failed(f"no error {text!r}")


@case
async def jobs_are_bound_late(farm: Farm) -> None:
    """calls and streams of any size wait at the client, and all go to the worker that gets free"""
    async with farm.client(strategy="round_robin") as client:
        first, second = [await farm.hold(client, worker=name) for name in NAMES]
        jobs = await farm.queue(
            *(kind(client, f"late{i}") for i, kind in enumerate([call, upload] * 10)),
            call(client, "late20", LARGE),
            upload(client, "late21", LARGE),
            upload(client, "late22", LARGE, len(LARGE) // 2),
        )
        check(await client.call("echo", "x") == b"x", "another method is held up")
        await second()
        check(set(await jobs) == {"w1"} and all(farm.runs(f"late{i}") == 1 for i in range(23)), "a job has not run once, at w1")
        await first()
        check(all((w.failures, w.in_flight) == (0, 0) for w in await client.workers()), await client.workers())


@case
async def waiting_ends(farm: Farm) -> None:
    """a waiting job ends by its deadline, a cancellation, the option calls or the client's close, and never runs"""
    async with farm.client() as holder:
        held = [await farm.hold(holder, worker=name) for name in NAMES]
        async with farm.client(calls=4) as client:
            jobs = await farm.queue(call(client, "never"), upload(client, "never"), claims=4)
            late = (kind(client, "never", timeout=0.3) for kind in (call, upload))
            await asyncio.gather(*(fails(job, farm.rpcnet.DeadlineExceeded, "timeout_ms") for job in late))
            left = asyncio.gather(call(client, "never"), call(client, "never"), return_exceptions=True)
            await asyncio.sleep(0)
            await fails(call(client, "never"), farm.rpcnet.ResourceExhausted, "the option calls")
            jobs.cancel()
            await asyncio.gather(jobs, return_exceptions=True)
        check(all(isinstance(error, farm.rpcnet.Cancelled) for error in await left), "the close has not ended the calls")
        await asyncio.gather(*(release() for release in held))
        await asyncio.gather(*(call(holder, "after", worker=name) for name in NAMES))
        check(farm.runs("never") == 0, "a job has run after its end")


@case
async def keys_wait_for_their_worker(farm: Farm) -> None:
    """a job with a hash key waits for its own worker, and holds up no key of another"""
    async with farm.client(strategy="consistent_hash") as client:
        keys = {await call(client, "key", key=str(i)): str(i) for i in range(24)}
        release = await farm.hold(client, key=keys["w0"])
        jobs = await farm.queue(call(client, "key", key=keys["w0"]), upload(client, "key", key=keys["w0"]))
        check(await call(client, "key", key=keys["w1"]) == "w1", "the other key has moved")
        await release()
        check(await jobs == ["w0", "w0"], "the key has moved")


@case
async def keys_leave_a_hung_worker(farm: Farm) -> None:
    """the keys of a worker whose only place is stuck go to the other worker, also through a director"""

    async def until_all_succeed(client: Any) -> None:
        timeout, answers = 0.1, []
        while set(answers) != {"w1"}:
            answers = await asyncio.gather(*(call(client, "key", key=os.urandom(8).hex(), timeout=timeout) for _ in range(16)), return_exceptions=True)
            timeout += 0.01  # for slow machines

    async with farm.client(strategy="consistent_hash") as direct, farm.rpcnet.AsyncClient(farm.director.addr, server_name="localhost") as forwarded:
        release = await farm.hold(direct, worker="w0")  # no balancer knows of this job
        await asyncio.gather(until_all_succeed(direct), until_all_succeed(forwarded))
        await release()


@case
async def clients_share_the_places(farm: Farm) -> None:
    """the batches of two clients run once"""
    async with farm.client() as one, farm.client(strategy="least_load") as other:
        await asyncio.gather(*(call(client, "batch") for client in (one, other) * 100))
        check(farm.runs("batch") == 200, f"{farm.runs('batch')} runs")


@case
async def a_redeployment_loses_no_job(farm: Farm) -> None:
    """waiting jobs outlast all services, and go to the first new one"""
    async with farm.client() as client:
        held = [await farm.hold(client, worker=name) for name in NAMES]
        jobs = await farm.queue(*(kind(client, "kept") for kind in [call, upload] * 4))
        for service in farm.latest().values():
            service.process.kill()
            service.wait()
        await asyncio.gather(*(fails(release(), farm.rpcnet.Unavailable, "has ended", True) for release in held))
        farm.serve(farm.workers[1])
        check(set(await jobs) == {"w1"} and farm.runs("kept") == 8, "a job has not run once, at w1")


@case
async def idempotent_jobs_outlive_their_service(farm: Farm) -> None:
    """a job is repeated at another worker if its service or its client calls it idempotent"""
    for method in "repeatable", "job":
        async with farm.client() as client:
            client.idempotent("job")
            release = await farm.hold(client, method)
            name, service = next((n, s) for n, s in farm.latest().items() if f"held{farm.holds}\n" in s.log())
            service.process.kill()
            service.wait()
            check(await release() != name, "the dead service has answered")


if __name__ == "__main__":
    sys.exit(main(__doc__))
