"""The cases of tests/system/jobs.py. After each, Scene.end checks that all jobs succeed, run once, and keep to the places."""
import asyncio
import os
import signal

import rpcnet
from nodes import LONG, PATIENCE_S, Node, check
from rig import Scene, Service, eventually


async def busy(scene: Scene, waiting: int) -> tuple[Service, Service, list[str]]:
    """Fills the places of both workers. Returns their services, and the jobs that wait."""
    first, second = await scene.serve(*scene.cluster.workers)
    scene.submit(4)
    await scene.settles([2, 2], 0)
    names = scene.submit(waiting)
    await scene.settles([2, 2], waiting)
    return first, second, names


async def drain(scene: Scene, service: Service, node: Node, is_last: bool = False) -> None:
    # A director that knows of no other offer takes this service for its last resort. A node renews its offer once a second.
    await asyncio.sleep(1.1)
    await eventually(lambda: [worker.id for worker in scene.cluster.workers
                              if len({at.members()[worker.id]["tags"].get("rpcnet.methods") for at in (scene.cluster.director, worker)}) > 1], [], "offers that the director lacks")
    service.process.terminate()
    await eventually(lambda: {app["state"] for app in node.ask("apps")["applications"]}, {"leaving"}, "the states of the service's threads")
    await scene.finish(service.running())
    async with asyncio.timeout(PATIENCE_S):
        while is_last and service.process.poll() is None:  # as the last resort, it may begin waiting jobs, and must finish them
            await scene.finish(service.running())
            await asyncio.sleep(0.02)
    await eventually(service.process.poll, 0, "the status of the service")


async def no_idle_place(scene: Scene) -> None:
    """all waiting jobs go through the one place that becomes free, and direct callers share the same places"""
    _, second, waiting = await busy(scene, 12)
    waiting += scene.submit(4, client=scene.client(scene.cluster.workers[1]))
    await scene.finish([*waiting, second.running()[0]])
    await scene.settles([2, 1], 0)


async def cancelled(scene: Scene) -> None:
    """a cancelled job keeps its place until its handler returns, and one that waited never runs"""
    first, second, waiting = await busy(scene, 6)
    running = first.running() + second.running()
    for name in running + waiting[:2]:
        scene.jobs[name].cancel()
    await scene.settles([2, 2], 4)
    await scene.finish(running + waiting)
    check(not set(waiting[:2]) & {*first.said("began"), *second.said("began")}, "a cancelled job ran")


async def redeployed(scene: Scene) -> None:
    """a service that drains finishes its jobs and begins no other; its successor gets waiting jobs"""
    old, _, _ = await busy(scene, 8)
    node = scene.cluster.workers[0]
    await drain(scene, old, node)
    await scene.settles([0, 2], 8)
    await scene.serve(node)
    await scene.settles([0, 2, 2], 6)


async def crashed(scene: Scene) -> None:
    """a crash fails only the jobs that had begun"""
    victim, _, _ = await busy(scene, 8)
    os.killpg(victim.process.pid, signal.SIGKILL)
    for error in await asyncio.gather(*map(scene.jobs.pop, victim.running()), return_exceptions=True):
        check(isinstance(error, rpcnet.Unavailable) and error.may_have_run, f"a job that had begun ends with {error!r}")


async def control_crashed(scene: Scene) -> None:
    """a crash of the workers' rpcnet-control ends no job, and the services still drain afterwards"""
    first, _, _ = await busy(scene, 4)
    for node in scene.cluster.workers:
        os.kill(node.pids()["control"], signal.SIGKILL)
    await eventually(lambda: [sum(app["in_flight"] for app in node.try_ask("apps").get("applications", [])) for node in scene.cluster.workers], [2, 2], "running jobs")
    await drain(scene, first, scene.cluster.workers[0])


async def loading(scene: Scene) -> None:
    """a worker whose service has not attached fails no job, and gets waiting jobs once it has"""
    await scene.serve(scene.cluster.workers[0])
    scene.submit(12)
    await scene.settles([2], 10)
    await scene.serve(scene.cluster.workers[1])
    await scene.settles([2, 2], 8)


async def uploads(scene: Scene) -> None:
    """large jobs wait without holding up the running ones, or another method"""
    await scene.serve(*scene.cluster.workers)
    scene.submit(12, pieces=100 if LONG else 20)
    await scene.settles([2, 2], 8)
    check(await scene.clients[0].call("echo", "on", PATIENCE_S) == b"on", "the echo")


async def open_streams(scene: Scene) -> None:
    """one thread serves 10,000 open streams, with jobs and short calls beside them"""
    node = scene.cluster.workers[0]
    await scene.serve(node)
    clients = [scene.client(node) for _ in range(20)]
    streams = [client.stream(f"{scene.name}.news", "x") for client in clients for _ in range(500)]
    check({await anext(stream) for stream in streams} == {b"news"}, "the first items")
    scene.submit(4)
    await scene.settles([2], 2)
    check(await scene.clients[0].call(f"{scene.name}.ping", "on", PATIENCE_S) == b"on", "the short call")
    for client in clients:
        client.close()
    await eventually(lambda: node.total("apps", "in_flight"), 2, "open calls")


async def added_worker(scene: Scene) -> None:
    """a node that joins gets jobs that waited before it started"""
    await busy(scene, 8)
    node = scene.enter_context(scene.cluster.briefly(scene.cluster.add_worker(name=f"node-{scene.name}")))
    await asyncio.to_thread(node.wait_ready, PATIENCE_S)
    await scene.serve(node)
    await scene.settles([2, 2, 2], 6)


async def drained_director(scene: Scene) -> None:
    """large jobs that wait at a director that drains move to another"""
    await busy(scene, 0)
    node = scene.enter_context(scene.cluster.briefly(scene.cluster.add_director(f"node-{scene.name}", cluster={"tags": {"zone": "near"}}, node={"drain_timeout": "4s"})))
    await asyncio.to_thread(node.wait_ready, PATIENCE_S)
    await eventually(lambda: len(node.try_ask("workers", f"{scene.name}.unary").get("workers", [])) >= 2, True, "the new director knows the workers")
    await eventually(lambda: scene.cluster.director.id in node.members(), True, "the new director knows the other")
    # A director that has not heard of the method yet would send the jobs to the client's spare.
    await asyncio.to_thread(scene.cluster.await_offers, [node], scene.cluster.workers)
    client = scene.client(node, zone="near", silence_ms=20_000)
    await client.call("echo", "on")
    await eventually(lambda: (client.servers().server, client.servers().spare), (node.addr, scene.cluster.director.addr), "the client's director and spare")
    scene.submit(4, pieces=30, client=client)
    nodes = [node, scene.cluster.director, *scene.cluster.workers]
    await eventually(lambda: scene.check() or [each.total("queue", "waiting") for each in nodes], [4, 0, 0, 0], "jobs that wait at the directors and the workers")
    await asyncio.to_thread(node.stop)
    await scene.settles([2, 2], 4)


async def all_redeployed(scene: Scene) -> None:
    """jobs go on waiting while no worker serves their method"""
    *old, _ = await busy(scene, 6)
    for service, node in zip(old, scene.cluster.workers, strict=True):
        await drain(scene, service, node, is_last=service is old[-1])
    scene.submit(2)
    await scene.settles([0, 0], sum(not job.done() for job in scene.jobs.values()))
    await scene.serve(scene.cluster.workers[1])


async def full_queue(scene: Scene) -> None:
    """a full queue refuses at once and names its limit, and the jobs that waited before go on"""
    await busy(scene, 2)
    clients = [scene.client(scene.cluster.director) for _ in range(21)]  # each lcore keeps 10,000 calls
    calls = [asyncio.create_task(client.call(f"{scene.name}.unary", "too_many")) for client in clients for _ in range(1000)]
    error = (await asyncio.wait(calls, return_when=asyncio.FIRST_COMPLETED))[0].pop().exception()
    for client in clients:
        client.close()
    await asyncio.gather(*calls, return_exceptions=True)
    check(isinstance(error, rpcnet.ResourceExhausted) and not error.may_have_run and "director.waiting" in str(error), repr(error))
    await scene.settles([2, 2], 2)
