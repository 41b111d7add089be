"""The parts of bench/run that measure what users run: client, director, worker and application. The
director has core 0, and all else shares core 1. parts.py explains what a part is."""
import shutil
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

from applications import attached
from farm import Farm
from figures import Part, Round
from loads import Load, stages, wait_until_idle
from parts import Bench, in_turn
from path_peers import HaproxyWithGrpc, Nats
from profiles import top_functions
from proxies import PROXIES, Proxies, Site
from servers import counters, cpu_s, sampled
from switch import Switch

DIRECTOR_TICK = "500us"
SLOW_US = 5000
ONE_CLIENT = {"1x64, 32 B": Load(), "1x16, 1 KB": Load(1, 16, 1000), "1x16, 10 KB": Load(1, 16, 10_000), "1x16, 100 KB": Load(1, 16, 100_000)}
CROWDS = {"1000x1, 32 B": Load(1000, 1), "1000x1, 1 KB": Load(1000, 1, 1000)}
PROFILE_S = 0.7


def user_and_system_ticks(pids: list[int]) -> tuple[int, int]:
    fields = [Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split() for pid in pids]
    return sum(int(f[11]) for f in fields), sum(int(f[12]) for f in fields)


def swing(samples: list[tuple[float, int]]) -> Round:
    """The cost of a call in the best and the worst second. samples: the processor time and the calls so far, after each second."""
    steps = [(cpu1 - cpu0, calls1 - calls0) for (cpu0, calls0), (cpu1, calls1) in pairwise(samples)]
    if not all(calls for _, calls in steps):
        sys.exit("no call was answered for a whole second")
    costs = [1e6 * cpu / calls for cpu, calls in steps]
    return {"best_second_us": min(costs), "worst_second_us": max(costs), "swing": max(costs) / min(costs)}


class WholePath:
    """A farm with an application at each worker, which ends with the stack. slow_us: how long the first application blocks in a call.
    A switch takes the place of the kernel's bridge."""

    def __init__(self, stack: ExitStack, build: str, workers: int, slow_us: int = 0, switch: Switch | None = None) -> None:
        self.farm = stack.enter_context(closing(Farm([1] * workers, range(workers), build=build, plug=switch.plug_node if switch else lambda _: None)))
        self.port = switch.plug_client(self.farm.client) if switch else []
        self.workers = [pid for worker in self.farm.workers for pid in worker.pids().values()]
        self.apps = [stack.enter_context(attached(worker, delay_us=0 if i else slow_us)) for i, worker in enumerate(self.farm.workers)]

    def command(self, load: Load, seconds: float, director: Any = None) -> list[str]:
        """One client is librpcnet in an event loop. Many clients, an open load, or a client on virtio are rpcnet-bench's own."""
        mode = ["load", "--rate", str(load.rate)] if load.rate else ["throughput"]
        caller = ["--connections", str(load.connections), "--context", "empty", *self.port] if load.connections > 1 or load.rate or self.port else ["--library", "loop"]
        return list(self.farm.command(director or self.farm.director, *mode, *caller, "--method", "app.echo", "--outstanding", load.outstanding, "--payload", load.payload,
                                      "--spin", 0, "--duration", seconds))

    def pids(self) -> list[int]:
        return [*self.farm.director.pids().values(), *self.workers, *self.apps]

    def measure(self, load: Load, warmup_s: float, seconds: float, *options: str, director: Any = None, meanwhile: Callable[[], object] = lambda: None) -> Round:
        director = director or self.farm.director
        front = list(director.pids().values())

        def count() -> tuple[int, ...]:
            (lcore,) = counters(director)
            return *user_and_system_ticks(front), lcore["lcore"]["busy_ns"], lcore["port"]["tx_frames"], lcore["forward"]["answered"]

        command = [*self.command(load, seconds, director), *options]
        (result,), shares, (before, after, _) = sampled([[*self.farm.client.enter, "taskset", "-c", "1", *command]], warmup_s, seconds,
                                                        [front, self.workers, self.apps], count, meanwhile)
        wait_until_idle(front + self.workers + self.apps)
        user, system, busy_ns, frames, calls = (b - a for a, b in zip(before, after, strict=True))
        figures = stages(result, shares)
        return {**figures, "director_user_us": figures["director_us"] * user / max(user + system, 1),
                "director_busy_us": busy_ns / 1e3 / max(calls, 1), "director_frames": frames / max(calls, 1)}

    def warm_up(self, load: Load) -> None:
        """A new director first connects to its workers and touches its memory, which can outlast a short round."""
        with suppress(SystemExit):  # a lasting fault also fails the rounds
            self.measure(load, load.settle_s(), 0.3)

    def profile(self, b: Bench, title: str, load: Load) -> None:
        """With --profile, adds a profile to the results. It has a round of its own, because sampling slows the nodes."""
        if not b.options.profile:
            return
        groups = {"director": list(self.farm.director.pids().values()), "workers and applications": self.workers + self.apps}
        try:
            found = top_functions(groups, lambda record: self.measure(load, load.settle_s(), PROFILE_S + 0.3, meanwhile=record), PROFILE_S)
            b.fields.setdefault("profiles", {})[title] = found
        except (Exception, SystemExit) as why:
            b.leave_out(f"the profile of {title}", why, failed=False)

    def by_second(self, load: Load, seconds: int) -> Round:
        pids, samples = self.pids(), []

        def watch() -> None:
            began = time.monotonic()
            for second in range(seconds + 1):
                time.sleep(max(0, began + second - time.monotonic()))
                samples.append((cpu_s(pids), counters(self.farm.director)[0]["forward"]["answered"]))

        # The load outlasts the last sample, which would otherwise count the closing of its connections.
        return {**self.measure(load, load.settle_s(), seconds + 0.1, meanwhile=watch), **swing(samples)}


def of_builds(b: Bench, stack: ExitStack, workers: int, slow_us: int = 0) -> dict[str, WholePath]:
    return {who: WholePath(stack, build, workers, slow_us) for who, build in b.builds().items()}


def in_memory(b: Bench, load: Load, workers: int) -> Round:
    """The director without kernel and driver."""
    found = b.micro("path_limit", "0", "--clients", load.connections, "--workers", workers, "--bytes", load.payload, load.outstanding)[0]
    return {"director_us": found["director_ns"] / 1e3}


def sites(b: Bench, stack: ExitStack, farm: Farm, kinds: Sequence[type[Site]] = (Proxies, HaproxyWithGrpc, Nats)) -> list[Any]:
    """The peers that start."""
    started: list[Site] = []
    for kind in kinds:
        if absent := [program for program in kind.programs if shutil.which(program) is None]:
            b.leave_out(kind.title, f"not installed: {', '.join(absent)}", failed=False)
            continue
        try:
            started.append(kind(stack, farm))
        except (Exception, SystemExit) as why:
            b.leave_out(kind.title, why)
    return started


def rivals(b: Bench, stack: ExitStack, workers: int) -> tuple[dict[str, WholePath], Any]:
    """The whole path of each build, and a function that gives all ways for a load and its times."""
    paths = of_builds(b, stack, workers)
    peers = sites(b, stack, paths["node"].farm)

    def ways(load: Load, warmup_s: float, seconds: float) -> dict[str, Any]:
        skipped = PROXIES if not b.named and load.payload < 1000 else ()
        return {**{who: partial(one.measure, load, warmup_s, seconds) for who, one in paths.items()},
                **{name: partial(site.measure, name, load, warmup_s, seconds) for site in peers for name in site.fronts if name not in skipped},
                **dict(b.if_named(("in memory", partial(in_memory, b, load, workers))))}

    return paths, ways


def path(b: Bench) -> Part:
    """One client has 3 workers, and 1,000 clients have 10."""
    with ExitStack() as stack:
        paths, ways = rivals(b, stack, 3)
        yield "1x1, 32 B", ways(Load(outstanding=1), 0.2, b.seconds)
        for case in b.some(ONE_CLIENT, ("1x16, 1 KB", "1x16, 100 KB")):
            yield case, {who: b.often(way, 3) if who in paths else way for who, way in ways(ONE_CLIENT[case], 0.2, b.seconds).items()}
            if ONE_CLIENT[case].payload >= 1000:
                paths["node"].profile(b, f"path, {case}", ONE_CLIENT[case])
    with ExitStack() as stack:
        paths, ways = rivals(b, stack, 10)
        ours, crowd = paths["node"], Load(1000, 1)
        ticking = ours.farm.another_director("ticking", lcores={"tick": DIRECTOR_TICK})
        times = crowd.settle_s(), 2 * b.seconds
        yield "1000x1, 32 B", {**ways(crowd, *times), "tick": partial(ours.measure, crowd, *times, director=ticking)}
        ours.profile(b, "path, 1000x1, 32 B", crowd)
        # 1,000 calls of 100 KB can leave a whole second without an answer.
        sizes = [("1 KB", 1000, 2), ("10 KB", 10_000, 2), *b.if_named(("100 KB", 100_000, 16))]
        for name, size, longer in b.some(sizes, ()):
            load = Load(1000, 1, size)
            yield f"1000x1, {name}", {"node": partial(ours.measure, load, load.settle_s(), longer * b.seconds)}


def bypassed(b: Bench) -> Part:
    """The loads of `path`, with each node and the client on virtio."""
    kinds = [*((who, build, 1500) for who, build in b.builds().items()), *b.some([("jumbo", b.build, 9000)], [])]
    for workers, loads in b.some(((3, ONE_CLIENT), (10, CROWDS)), ((3, ONE_CLIENT),)):
        with ExitStack() as stack:
            paths = {who: WholePath(stack, build, workers, switch=Switch(stack, b.build, workers + 1, mtu)) for who, build, mtu in kinds}
            for one in paths.values():
                one.warm_up([*loads.values()][-1])
            for case in b.some(loads, ("1x16, 100 KB",)):
                ways = {who: partial(one.measure, loads[case], 0.1 + loads[case].settle_s(), b.seconds) for who, one in paths.items()}
                if not b.named and loads[case].payload < 1000:
                    ways.pop("jumbo", None)
                yield case, ways | {who: b.often(ways[who], 3) for who in b.builds()}
                if case in ("1x16, 1 KB", "1x16, 100 KB", "1000x1, 32 B"):
                    paths["node"].profile(b, f"bypassed, {case}", loads[case])


def steady(b: Bench) -> Part:
    """1,000 clients for ten seconds. A short round can miss the seconds in which a call costs most."""
    with ExitStack() as stack:
        yield "1000x1, 32 B", {who: partial(one.by_second, Load(1000, 1), 10) for who, one in of_builds(b, stack, 10).items()}


def slow_worker(b: Bench) -> Part:
    """The application of one of three workers blocks in each call. Calls that come in a burst could all wait for it."""
    load = Load(outstanding=1024, rate=5000)
    with ExitStack() as stack:
        paths = of_builds(b, stack, 3, SLOW_US)
        yield in_turn({case: {who: b.often(partial(one.measure, load, 0.2, b.seconds, *options), 3) for who, one in paths.items()}
                       for case, options in (("evenly", ()), ("in bursts", ("--tick", "2000")))})
