"""The parts of bench/run that offer small calls to the whole path in an open loop, beside NATS and HAProxy with gRPC.
The front has core 0, and all else shares core 1. parts.py explains what a part is."""
import statistics
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

from figures import Part, Round
from loads import Load, wait_until_idle
from parts import Bench
from path_peers import HaproxyWithGrpc, Nats
from servers import sampled
from tail import OTHERS, SMALL, latency_of
from targets import BESIDE_BULK, RATES
from whole_path import of_builds, sites

CLIENTS, WORKERS = 1000, 10
HOPELESS_US = 10_000  # a stack whose p99 is above this is offered no higher rate


class Way(NamedTuple):
    enter: list[str]  # the client's namespace
    command: Callable[[Load, float], list[str]]
    pids: list[int]

    def measure(self, seconds: float, load: Load, *others: Load) -> Round:
        """The other clients get only the time that the first one and the workers leave."""
        pinned = [*self.enter, "taskset", "-c", "1"]
        commands = [[*pinned, *self.command(load, seconds)], *([*pinned, "chrt", "--idle", "0", *self.command(other, seconds)] for other in others)]
        results, (cores,), _ = sampled(commands, max(one.settle_s() for one in (load, *others)), seconds, [self.pids])
        wait_until_idle(self.pids)
        return {**latency_of(results, seconds), "rps": results[0]["calls"] / seconds, "cpu_pct": 100 * cores, "client_cpu_pct": results[0]["client_cpu_pct"]}


def ways_of(b: Bench, stack: ExitStack, workers: int, left_out: Sequence[str] = ()) -> dict[str, Way]:
    paths = of_builds(b, stack, workers)
    peers = sites(b, stack, paths["node"].farm, (HaproxyWithGrpc, Nats))
    return {**{who: Way(one.farm.client.enter, one.command, one.pids()) for who, one in paths.items()},
            **{name: Way(site.client.enter, partial(site.command, name), site.pids(name)) for site in peers for name in site.fronts if name not in left_out}}


def rate(b: Bench) -> Part:
    """The calls come evenly, from each client in turn. HAProxy's larger buffers only slow small calls."""
    with ExitStack() as stack:
        ways = ways_of(b, stack, WORKERS, ["haproxy, tuned, grpc"])
        for per_s in b.some(RATES, RATES[:1]):
            yield str(per_s), {who: partial(way.measure, 2 * b.seconds, Load(CLIENTS, 64, rate=per_s)) for who, way in ways.items()}
            ways = {who: ways[who] for who, rounds in b.found["rate"].get(str(per_s), {}).items() if statistics.median(one["p99_us"] for one in rounds) < HOPELESS_US}


def path_beside(b: Bench) -> Part:
    """Both clients call the only worker."""
    with ExitStack() as stack:
        ways = ways_of(b, stack, 1)
        for case, large in (BESIDE_BULK, OTHERS[BESIDE_BULK]), *b.some([("one 1 MB call at a time", Load(1, 1, 1_000_000))], []):
            yield case, {who: partial(way.measure, 2 * b.seconds, SMALL, large) for who, way in ways.items()}
