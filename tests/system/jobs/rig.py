"""The nodes, services and callers of tests/system/jobs.py.

A service gets its style and the names of four methods as arguments:

  unary, stream  run jobs, and share two places. The first eight bytes of a job are its name. The service prints
                 "began NAME", and "works NAME" when it has all input. It then waits, even if the job is cancelled, for
                 the file NAME or `all` in its directory. Last it prints "ended NAME", and answers the input's length
  news           sends one item, and stays open
  ping           answers with its request
"""
import asyncio
import contextlib
import itertools
import os
import re
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import rpcnet
from fleet import Fleet
from nodes import PATIENCE_S, Failed, Node, World, check
from python_site import Program

PLACES = 2
CLIENTS = 8  # so that both lcores of the director have some


async def eventually(read: Callable[[], object], wanted: object, what: str) -> None:
    end = time.monotonic() + PATIENCE_S
    while (got := read()) != wanted:
        check(time.monotonic() < end, f"{what}: {got} in place of {wanted}")
        await asyncio.sleep(0.02)


class Cluster(Fleet):
    """A director and two workers, with two lcores each and default limits. This process moves to a place beside them."""

    def __init__(self, world: World) -> None:
        super().__init__(world, limits=None, lcores={"count": 2})
        self.add_director()
        for _ in range(2):
            self.add_worker()
        self.start()
        world.place().move_in()

    @contextlib.contextmanager
    def briefly(self, node: Node) -> Iterator[Node]:
        """Launches a node that was just added. It leaves the cluster with the block."""
        (self.workers if node in self.workers else self.directors).remove(node)
        node.launch()
        try:
            yield node
        finally:
            node.stop()


class Service(Program):
    def said(self, word: str) -> list[str]:
        return re.findall(rf"(?m)^{word} (\w{{8}})$", self.log())

    def running(self) -> list[str]:
        works, ended = self.said("works"), self.said("ended")
        return [name for name in works if name not in ended]

    def most_at_once(self) -> int:
        return max(itertools.accumulate((1 if word == "began" else -1 for word in re.findall(r"(?m)^(began|ended) ", self.log())), initial=0))


class Scene(contextlib.ExitStack):
    """One case. Its methods have names of their own, so that what the nodes have learnt in other cases does not count."""

    def __init__(self, cluster: Cluster, name: str, commands: list[list[Any]]) -> None:
        super().__init__()
        self.cluster, self.name, self.commands = cluster, name, itertools.cycle(commands)
        self.directory = Path(cluster.world.work, name)
        self.directory.mkdir()
        self.services: list[Service] = []
        self.jobs: dict[str, asyncio.Task[None]] = {}
        self.paused_before = [(node, node.total("queue", "paused")) for node in cluster.workers]
        self.clients = [self.client(cluster.director) for _ in range(CLIENTS)]
        self.callback(lambda: [task.cancel() for task in self.jobs.values()])

    def client(self, node: Node, **options: Any) -> rpcnet.AsyncClient:
        return self.enter_context(rpcnet.AsyncClient(node.addr, ca=self.cluster.ca, server_name="localhost", timeout=600, **options))

    async def serve(self, *nodes: Node) -> list[Service]:
        """Starts a service at each node, each in the next style."""
        methods = [f"{self.name}.{kind}" for kind in ("unary", "stream", "news", "ping")]
        for node in nodes:
            self.services.append(self.enter_context(Service(self.directory / f"{len(self.services)}.log", *next(self.commands), *methods, cwd=self.directory,
                                                            env={**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock"})))
        await eventually(lambda: all(method in apps for apps in (node.ctl("apps", "--json") for node in nodes) for method in methods), True, "the services attach")
        if len(self.services) == 1:
            await self.learns_of_only_service(nodes[0])
        return self.services[-len(nodes):]

    async def learns_of_only_service(self, worker: Node) -> None:
        """Until gossip has brought the method's first offer, the director may answer that it is unknown."""
        await asyncio.sleep(1.1)  # a node renews its offer once a second. An earlier one may lack some of the methods
        async with asyncio.timeout(PATIENCE_S):
            while True:
                offers = {node.members()[worker.id]["tags"].get("rpcnet.methods") for node in (self.cluster.director, worker)}
                answers = await asyncio.gather(*(client.call(f"{self.name}.ping", "on") for client in self.clients * 4), return_exceptions=True)
                if len(offers) == 1 and None not in offers and set(answers) == {b"on"}:
                    return
                await asyncio.sleep(0.1)

    async def job(self, client: rpcnet.AsyncClient, name: str, streams: bool, pieces: int) -> None:
        items = [name.encode(), *[bytes(100_000)] * pieces]
        if streams:
            async with client.stream(f"{self.name}.stream", items) as stream:
                answer = b"".join([item async for item in stream])
        else:
            answer = await client.call(f"{self.name}.unary", b"".join(items))
        check(answer == b"%d" % sum(map(len, items)), f"{name} is answered with {answer!r}")

    def submit(self, count: int, pieces: int = 0, client: rpcnet.AsyncClient | None = None) -> list[str]:
        """Every other job is a stream. Returns their names."""
        for number in range(len(self.jobs), len(self.jobs) + count):
            name = f"job{number:05}"
            self.jobs[name] = asyncio.create_task(self.job(client or self.clients[number % CLIENTS], name, number % 2 == 1, pieces))
        return list(self.jobs)[-count:]

    def check(self) -> None:
        """What must hold at all times."""
        began = [name for service in self.services for name in service.said("began")]
        check(len(began) == len(set(began)), f"a job ran twice: {sorted(began)}")
        check(all(service.most_at_once() <= PLACES for service in self.services), "a service ran more jobs at once than it has places")
        for name, task in self.jobs.items():
            if task.done() and not task.cancelled() and task.exception():
                raise Failed(f"{name}: {task.exception()!r}")

    def waiting(self, wanted: int) -> int:
        """Jobs wait at the director. Only an upload that has paused, as on a busy machine, may wait at its worker."""
        count: int = self.cluster.director.total("queue", "waiting")
        if count < wanted:
            count += sum(min(node.total("queue", "waiting"), node.total("queue", "paused") - before) for node, before in self.paused_before)
        return count

    async def settles(self, running: list[int], waiting: int) -> None:
        """Waits for these counts of jobs: those that each service runs, and those that wait."""
        def read() -> tuple[list[int], int]:
            self.check()
            return [len(service.running()) for service in self.services], self.waiting(waiting)

        await eventually(read, (running, waiting), "running and waiting jobs")

    async def finish(self, names: Iterable[str]) -> None:
        """Opens the gates of these jobs, and waits for their answers."""
        tasks = {name: self.jobs[name] for name in names}
        for name in tasks:
            (self.directory / name).touch()
        await eventually(lambda: [name for name, task in tasks.items() if not task.done()], [], "jobs without an answer")
        self.check()

    async def end(self) -> None:
        """All jobs succeed, and no place stays taken."""
        (self.directory / "all").touch()
        await self.finish(self.jobs)
        await eventually(lambda: [node.total("apps", "places_used") for node in self.cluster.workers], [0, 0], "places in use")
