"""The parts of bench/run that measure what users run: client, director, worker and application. The
director has core 0, and all else shares core 1. parts.py explains what a part is."""
import sys
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Any

import proxies
from applications import attached
from farm import Farm
from figures import Part, Round
from loads import Load, wait_until_idle
from parts import Bench, in_turn
from servers import sampled

DIRECTOR_TICK = "500us"
SLOW_US = 5000
ONE_CLIENT = {"1x64, 32 B": Load(), "1x16, 1 KB": Load(1, 16, 1000), "1x16, 10 KB": Load(1, 16, 10_000), "1x16, 100 KB": Load(1, 16, 100_000)}


def user_and_system_ticks(pids: list[int]) -> tuple[int, int]:
    fields = [Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split() for pid in pids]
    return sum(int(f[11]) for f in fields), sum(int(f[12]) for f in fields)


def stages(result: dict[str, Any], shares: list[float], user_share: float) -> Round:
    """The processor time of each stage for one call. shares: of a core, for the director, the workers and the applications."""
    rps = result["calls"] / result["seconds"]
    if rps == 0:
        sys.exit(f"no call was answered within {result['seconds']:.1f} s, and {result['errors']} failed")
    director, worker, application = (1e6 * share / rps for share in shares)
    return {"rps": rps, **{key: result[key] for key in ("p50_us", "p99_us", "errors")}, "client_us": 1e4 * result["client_cpu_pct"] / rps,
            "director_us": director, "director_user_us": director * user_share, "worker_us": worker, "application_us": application,
            "servers_us": director + worker + application, "cpu_pct": 100 * shares[0], "rps_per_core": 1e6 / director}


class WholePath:
    """A farm with an application at each worker, which ends with the stack. slow_us: how long the first application blocks in a call."""

    def __init__(self, stack: ExitStack, build: str, workers: int, slow_us: int = 0) -> None:
        self.farm = stack.enter_context(closing(Farm([1] * workers, range(workers), build=build)))
        self.workers = [pid for worker in self.farm.workers for pid in worker.pids().values()]
        self.apps = [stack.enter_context(attached(worker, delay_us=0 if i else slow_us)) for i, worker in enumerate(self.farm.workers)]

    def measure(self, load: Load, warmup_s: float, seconds: float, *options: str, director: Any = None) -> Round:
        """One client is librpcnet in an event loop. Many clients, or an open load, are rpcnet-bench's own."""
        director = director or self.farm.director
        front = list(director.pids().values())
        mode = ["load", "--rate", str(load.rate)] if load.rate else ["throughput"]
        caller = ["--library", "loop"] if load.connections == 1 and not load.rate else ["--connections", str(load.connections), "--context", "empty"]
        command = self.farm.command(director, *mode, *caller, "--method", "app.echo", "--outstanding", load.outstanding, "--payload", load.payload,
                                    "--spin", 0, "--duration", seconds, *options)
        (result,), shares, (before, after, _) = sampled([[*self.farm.client.enter, "taskset", "-c", "1", *command]], warmup_s, seconds,
                                                        [front, self.workers, self.apps], partial(user_and_system_ticks, front))
        wait_until_idle(front + self.workers + self.apps)
        user, system = (b - a for a, b in zip(before, after, strict=True))
        return stages(result, shares, user / max(user + system, 1))


def of_builds(b: Bench, stack: ExitStack, workers: int, slow_us: int = 0) -> dict[str, WholePath]:
    return {who: WholePath(stack, build, workers, slow_us) for who, build in b.builds().items()}


def in_memory(b: Bench, load: Load, workers: int) -> Round:
    """The director without kernel and driver."""
    found = b.micro("path_limit", "0", "--clients", load.connections, "--workers", workers, "--bytes", load.payload, load.outstanding)[0]
    return {"director_us": found["director_ns"] / 1e3}


def rivals(b: Bench, stack: ExitStack, workers: int) -> tuple[dict[str, WholePath], Any]:
    """The whole path of each build, and a function that gives all ways for a load and its times."""
    paths = of_builds(b, stack, workers)
    outside = None if proxies.missing() else proxies.Proxies(stack, paths["node"].farm)

    def ways(load: Load, warmup_s: float, seconds: float) -> dict[str, Any]:
        return {**{who: partial(one.measure, load, warmup_s, seconds) for who, one in paths.items()},
                **({name: partial(outside.measure, name, load, warmup_s, seconds) for name in proxies.PROXIES} if outside else {}),
                "in memory": partial(in_memory, b, load, workers)}

    return paths, ways


def path(b: Bench) -> Part:
    """One client has 3 workers, and 1,000 clients have 10."""
    if absent := proxies.missing():
        b.leave_out("HAProxy and nginx", f"not installed: {', '.join(absent)}", failed=False)
    with ExitStack() as stack:
        paths, ways = rivals(b, stack, 3)
        yield "1x1, 32 B", {who: partial(one.measure, Load(outstanding=1), 0.2, b.seconds) for who, one in paths.items()}
        for case in b.some(ONE_CLIENT, ("1x16, 1 KB", "1x16, 100 KB")):
            yield case, ways(ONE_CLIENT[case], 0.3, b.seconds)
    with ExitStack() as stack:
        paths, ways = rivals(b, stack, 10)
        ours, crowd = paths["node"], Load(1000, 1)
        ticking = ours.farm.another_director("ticking", lcores={"tick": DIRECTOR_TICK})
        times = crowd.settle_s(), 2 * b.seconds
        yield "1000x1, 32 B", {**ways(crowd, *times), "tick": partial(ours.measure, crowd, *times, director=ticking)}
        # 1,000 calls of 100 KB can leave a whole second without an answer.
        sizes = [("1 KB", 1000, 2), ("10 KB", 10_000, 2), *b.if_named(("100 KB", 100_000, 16))]
        for name, size, longer in b.some(sizes, ()):
            load = Load(1000, 1, size)
            yield f"1000x1, {name}", {"node": partial(ours.measure, load, load.settle_s(), longer * b.seconds)}


def slow_worker(b: Bench) -> Part:
    """The application of one of three workers blocks in each call. Calls that come in a burst could all wait for it."""
    load = Load(outstanding=1024, rate=5000)
    with ExitStack() as stack:
        paths = of_builds(b, stack, 3, SLOW_US)
        yield in_turn({case: {who: partial(one.measure, load, 0.3, 2 * b.seconds, *options) for who, one in paths.items()}
                       for case, options in (("evenly", ()), ("in bursts", ("--tick", "2000")))})
