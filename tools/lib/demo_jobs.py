"""The run of tools/demo --jobs: nodes of `rpcnetd --dev`, with the worker and the client of examples/jobs."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import importlib
import json
import math
import os
import random
import re
import resource
import signal
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT / "tests/harness"), str(ROOT / "examples/jobs")]
from demo_jobs_figures import Job, Life, Report  # noqa: E402
from nodes import BUILD, Failed, run, until  # noqa: E402
from python_site import PATIENCE_S, Program, dev_node, use_package  # noqa: E402

DIRECTOR = 9000  # its port; those of the workers follow
JOBS_OF_A_CLIENT = 2
LONG_S, LOADING_S = 40, 10
LARGE = bytes(10_000_000)


def make_jobs(count: int, pace: float) -> list[Job]:
    """Of 100 jobs, one is long and five are large."""
    draw = random.Random(1)
    return [Job(f"job-{n}", (LONG_S if n % 100 == 10 else draw.uniform(0.3, 1.5)) / pace, len(LARGE) if n % 20 == 5 else 1000) for n in range(count)]


def peak_bytes(pid: int) -> int:
    """The sum of the peaks of resident memory, over a process and its descendants. A shared page counts in each of them."""
    try:
        own = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text(encoding="utf-8"))
        children = [child for path in Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text(encoding="utf-8").split()]
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return (1024 * int(own[1]) if own else 0) + sum(peak_bytes(int(child)) for child in children)


class Cluster:
    """The processes, which end with the stack. The methods block."""

    def __init__(self, work: str, stack: contextlib.ExitStack) -> None:
        self.work, self.stack = work, stack
        self.nodes: dict[int, Program] = {}
        self.services: dict[int, list[Program]] = {}
        self.stopped: dict[Program, float] = {}
        self.peaks: dict[int, int] = {}

    def start_node(self, port: int) -> None:
        role = ["--director"] if port == DIRECTOR else ["--join", str(DIRECTOR)]
        self.nodes[port] = self.stack.enter_context(dev_node(self.work, "--listen", str(port), "--gateway", "off", *role))

    def start_service(self, port: int, loading_s: float) -> Program:
        earlier = self.services.setdefault(port, [])
        earlier.append(self.stack.enter_context(Program(f"{self.work}/service-{port}-{len(earlier)}.log", sys.executable, ROOT / "examples/jobs/worker.py",
                                                        loading_s, env={**os.environ, "RPCNET_DEV": str(port)})))
        return earlier[-1]

    def stop_service(self, port: int) -> Program:
        service = self.services[port][-1]
        self.stopped[service] = time.time()
        service.process.terminate()
        return service

    def ask_director(self, *words: str) -> Any:
        return json.loads(run(ROOT / BUILD / "tools/rpcnetctl", *words, "--json", env={**os.environ, "RPCNET_DEV": str(DIRECTOR)}))

    def start(self, workers: range) -> None:
        for port in DIRECTOR, *workers:
            self.start_node(port)
        for service in [self.start_service(port, 0) for port in workers]:
            service.awaits("loaded")
        until(lambda: len(self.ask_director("workers", "render")["workers"]) == len(workers), PATIENCE_S, "the director knows its workers", 0.2)

    def measure_memory(self) -> None:
        for port, node in list(self.nodes.items()):
            self.peaks[port] = max(self.peaks.get(port, 0), peak_bytes(node.process.pid))

    def lives(self, port: int) -> list[Life]:
        return [Life(service.log(), self.stopped.get(service, math.inf)) for service in self.services[port]]


class Demo:
    def __init__(self, cluster: Cluster, options: argparse.Namespace) -> None:
        self.rpcnet, self.example = importlib.import_module("rpcnet"), importlib.import_module("submit")
        self.cluster, self.clients, self.loading_s = cluster, options.clients, LOADING_S / options.pace
        self.workers = range(DIRECTOR + 1, DIRECTOR + 1 + options.workers)
        self.jobs = make_jobs(JOBS_OF_A_CLIENT * options.clients, options.pace)
        self.began, self.ended, self.connections = time.time(), 0, 0

    def say(self, text: str) -> None:
        print(f"{time.time() - self.began:5.0f} s  {text}", flush=True)

    async def submit(self, client: Any, jobs: list[Job]) -> None:
        for job in jobs:
            job.submitted = time.time()
            try:
                reports = [report async for report in self.example.render(client, job.name, job.seconds, LARGE[:job.input_bytes])]
                if len(reports) < 2 or reports[-1].get("result") != job.input_bytes:
                    job.error = "the progress or the result is wrong"
            except self.rpcnet.Error as error:
                job.error = f"{error.code.name}: {error}"
            job.ended = time.time()
            self.ended += 1

    async def reach(self, part: float) -> None:
        """Waits until this part of the jobs has ended."""
        while self.ended < part * len(self.jobs):
            await asyncio.sleep(0.1)

    async def redeploy(self, port: int) -> None:
        """The successor starts only when the old process has ended, as it must if both need the same GPU."""
        await self.reach(0.02 + 0.35 * self.workers.index(port) / len(self.workers))  # jobs still wait after the longest drain
        self.say(f"worker {port - DIRECTOR}: the service drains")
        old = self.cluster.stop_service(port)
        while old.process.poll() is None:
            await asyncio.sleep(0.1)
        self.say(f"worker {port - DIRECTOR}: a new service loads for {self.loading_s:g} s")
        self.cluster.start_service(port, self.loading_s)

    async def add_worker(self) -> None:
        await self.reach(0.4)
        self.say(f"worker {self.workers.stop - DIRECTOR} is added")
        await asyncio.to_thread(self.cluster.start_node, self.workers.stop)
        self.cluster.start_service(self.workers.stop, self.loading_s)

    async def watch(self) -> None:
        self.cluster.measure_memory()
        metrics = (await asyncio.to_thread(self.cluster.ask_director, "stats"))["lcores"][0]["metrics"]
        self.connections = max(self.connections, metrics["quic"]["conns"])
        self.say(f"{self.ended:,} jobs have ended, {sum(bool(job.error) for job in self.jobs):,} have failed, {metrics['queue']['waiting']:,} wait at the director")

    async def run(self) -> None:
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(self.rpcnet.AsyncClient(f"localhost:{DIRECTOR}")) for _ in range(self.clients)]
            self.began = time.time()
            self.say(f"{self.clients:,} clients connect, and each submits {JOBS_OF_A_CLIENT} jobs, one after the other")
            everything = asyncio.gather(*(self.submit(client, self.jobs[n::self.clients]) for n, client in enumerate(clients)),
                                        *map(self.redeploy, self.workers), self.add_worker())
            while not everything.done():
                await asyncio.wait([everything], timeout=15)
                await self.watch()
            await everything

    def report(self) -> Report:
        cluster, report = self.cluster, Report()
        lives = {port: cluster.lives(port) for port in cluster.services}
        replaced = sum(cluster.services[port][0].process.poll() == 0 and bool(lives[port][1].times("began")) for port in self.workers)
        added = len(lives[self.workers.stop][0].times("began"))
        print(f"\n{'measured':>56}   target")
        report.row("seconds", "seconds", round(time.time() - self.began))
        report.row("connections", "connections of the director", self.connections, target=f"at least {self.clients:,}", met=self.connections >= self.clients)
        report.of_jobs(self.jobs, [life for some in lives.values() for life in some])
        report.exactly("redeployed", "services drained, and replaced under load", replaced, len(self.workers))
        report.row("jobs_of_added_worker", "jobs of the added worker", added, target="at least 1", met=added > 0)
        report.of_memory("director_bytes", "peak resident memory of the director", cluster.peaks[DIRECTOR])
        report.of_memory("worker_bytes", "peak resident memory of a worker's node", max(cluster.peaks[port] for port in lives))
        return report


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="example: tools/in-env python3 tools/lib/demo_jobs.py --workers 2 --clients 100 --pace 4")
    parser.add_argument("--workers", type=int, default=10)
    parser.add_argument("--clients", type=int, default=1000)
    parser.add_argument("--pace", type=float, default=1, help="jobs and loading are this many times as fast")
    parser.add_argument("--json", type=Path, metavar="FILE")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))  # each client has its own
    with tempfile.TemporaryDirectory(dir="/tmp") as work, contextlib.ExitStack() as stack:
        os.environ.update(XDG_RUNTIME_DIR=tempfile.mkdtemp(dir=work), XDG_STATE_HOME=tempfile.mkdtemp(dir=work))
        use_package(work)
        demo = Demo(Cluster(work, stack), options)
        print(f"starting a director and {options.workers} workers, which run examples/jobs/worker.py", flush=True)
        demo.cluster.start(demo.workers)
        asyncio.run(demo.run())
        report = demo.report()
    if options.json:
        options.json.write_text(json.dumps({**report.figures, "missed": report.missed}, indent=2) + "\n", encoding="utf-8")
    return 1 if report.missed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failed as why:
        sys.exit(f"demo: {why}")
    except KeyboardInterrupt:
        sys.exit(130)
