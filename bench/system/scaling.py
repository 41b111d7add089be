"""The part of bench/run that measures several lcores, with as many cores as the machine has. parts.py explains what a part is."""
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from contextlib import ExitStack, closing
from functools import partial
from typing import Any

from farm import Farm
from figures import Part, Round
from loads import Load
from parts import Bench
from servers import Node, counters, cpu_s, variant

WARM_CYCLES, CYCLES = 8, 12
FILL_S, WORK_S = 0.02, 0.025
WORKER_LCORES = 8
LCORES_MAX = 64
TwoLcores = variant(Node, name="two lcores", cores=[0, 1])


def each_lcore(node: Any, group: str, name: str) -> list[int]:
    return [lcore[group][name] for lcore in counters(node)]


def calls_between(before: list[int], after: list[int]) -> tuple[int, float]:
    """The calls of all lcores in between, and the busiest lcore's percentage of them."""
    calls = [b - a for a, b in zip(before, after, strict=True)]
    if sum(calls) == 0:
        sys.exit("no lcore has counted a call")
    return sum(calls), 100 * max(calls) / sum(calls)


def send(sig: signal.Signals, pids: Iterable[int]) -> None:
    for pid in pids:
        os.kill(pid, sig)


def stop_and_go(farm: Any, director: Any) -> Round:
    """The director is stopped while the client and the workers fill its queues. Then those are stopped, and it has
    both cores to itself. So its lcores work at the same time, and their cost for a call shows what they take from each other."""
    ours = [director.pids()["dataplane"]]
    command = farm.command(director, "throughput", "--connections", 128, "--outstanding", 32, "--context", "empty", "--spin", 0, "--duration", 600)
    with ExitStack() as stack:
        client = stack.enter_context(farm.client.popen(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        others = [client.pid, *(worker.pids()["dataplane"] for worker in farm.workers)]
        stack.callback(client.terminate)
        stack.callback(send, signal.SIGCONT, ours + others)
        if "connected\n" not in client.stdout:
            sys.exit("the client could not connect")
        print(time.time(), file=client.stdin, flush=True)
        edges = []
        for cycles in WARM_CYCLES, CYCLES:
            for _ in range(cycles):
                for stopped, running, seconds in (ours, others, FILL_S), (others, ours, WORK_S):
                    send(signal.SIGSTOP, stopped)
                    send(signal.SIGCONT, running)
                    time.sleep(seconds)
            director.await_counters()
            edges.append((each_lcore(director, "forward", "answered"), cpu_s(ours)))
    (calls0, cpu0), (calls1, cpu1) = edges
    calls, busiest_pct = calls_between(calls0, calls1)
    if len(calls0) > 1 and busiest_pct > 75:  # the lcores have hardly worked at the same time
        sys.exit(f"one lcore has forwarded {busiest_pct:.0f} % of the calls")
    return {"director_us": 1e6 * (cpu1 - cpu0) / calls, "capacity": len(calls0) * calls / (cpu1 - cpu0), "busiest_pct": busiest_pct}


def spread_at_worker(farm: Any, seconds: float) -> Round:
    seen: list[list[int]] = []
    result, _ = farm.measure(farm.director, [], 0.5, seconds, "throughput", "--connections", 100, "--outstanding", 2, "--spin", 0,
                             at_edge=lambda: seen.append(each_lcore(farm.workers[0], "rpc", "requests")))
    return {"busiest_pct": calls_between(*seen)[1], "errors": result["errors"]}


def pick(b: Bench, count: int) -> Round:
    return {"busy_ns": b.micro("pick_limit", "0,1", "--workers", 10, "--lcores", count)[0]["ns_per_pick"]}


def lcores(b: Bench) -> Part:
    with ExitStack() as stack:
        farms = {who: stack.enter_context(closing(Farm([1] * 10, range(10), build=build))) for who, build in b.builds().items()}
        ways = {name: partial(stop_and_go, farms[who], farms[who].another_director(f"lcores{len(cores)}", lcores={"cores": cores}, port={"rx_descriptors": 4096}))
                for name, who, cores in (("node", "node", [0]), ("two lcores", "node", [0, 1]), ("earlier, two lcores", "earlier", [0, 1])) if who in farms}
        yield "stop and go", {name: way if name == "node" else b.often(way, 3) for name, way in ways.items()}
    with ExitStack() as stack:
        farms = {who: stack.enter_context(closing(Farm([1], [0], build=build, worker_lcores={"count": WORKER_LCORES}))) for who, build in b.builds().items()}
        yield "worker with 8 lcores", {who: partial(spread_at_worker, farm, b.seconds) for who, farm in farms.items()}
    yield "choosing a worker", {"node": partial(pick, b, 1), "32 lcores": partial(pick, b, 32)}
    if (os.cpu_count() or 0) >= 4:  # two lcores, and two cores for their client
        with b.servers(Node, TwoLcores) as servers:
            # The kernel chooses an lcore by the client's port.
            yield "16x64", b.calls(servers, Load(connections=16, threads=8))
    most = min((os.cpu_count() or 0) // 2, LCORES_MAX)  # the other half of the cores is the client's
    for count in sorted({count for count in (4, 8, 16, 32, most) if 4 <= count <= most}):
        with b.servers(variant(Node, name="node", cores=list(range(count)))) as servers:
            yield f"{count} lcores", b.calls(servers, Load(connections=16 * count, threads=count))
