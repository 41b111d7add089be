"""What can happen to the cluster, and the schedule of a seed. Each disturbance undoes its harm before it returns."""
import contextlib
import dataclasses
import itertools
import os
import random
import signal
import time
from collections.abc import Callable, Iterator

import load
from cluster import DIRECTORS, PLACES, WORKERS, Cluster
from nodes import TIMED, Failed, Node, until
from stage import PATIENCE_S

NODES = DIRECTORS + WORKERS
SERVICES = tuple(f"service@{name}" for name in WORKERS)
PROCESSES = "rpcnetd", "control", "dataplane", "resolve", "relay", "export"
# Clients leave a silent director after 1 s, and directors a silent worker after 3 s. These times lie around both.
HOLDS_S = 0.3, 1.5, 3.5
NUMBERS = itertools.count()

Act = Callable[..., None]  # takes the cluster, the seconds for which the harm lasts, and a node for each target


@dataclasses.dataclass(frozen=True)
class Kind:
    act: Act
    targets: tuple[tuple[str, ...], ...]  # the choices for each argument
    planned: bool  # a routine event, which must fail no call
    ends: tuple[str, ...]  # processes of its first target


KINDS: dict[str, Kind] = {}


def kind(*targets: tuple[str, ...], planned: bool = False, ends: tuple[str, ...] = ()) -> Callable[[Act], Act]:
    return lambda act: KINDS.setdefault(act.__name__, Kind(act, targets, planned, ends)).act


@kind(NODES, ends=PROCESSES)
def kill(_: Cluster, hold_s: float, node: Node) -> None:
    node.kill()
    time.sleep(hold_s)
    node.start()


def kill_process(node: Node, name: str) -> None:
    os.kill(pid := node.pids()[name], signal.SIGKILL)
    until(lambda: node.pids().get(name, pid) != pid and node.try_ask("stats").get("lcores"), PATIENCE_S, f"{node.name} has a new {name}", 0.1)


@kind(NODES, ends=("dataplane", "relay"))
def kill_dataplane(_: Cluster, __: float, node: Node) -> None:
    kill_process(node, "dataplane")


@kind(NODES, planned=True, ends=("control", "resolve", "export"))
def kill_control(_: Cluster, __: float, node: Node) -> None:
    kill_process(node, "control")


@kind(NODES)
def pause(_: Cluster, hold_s: float, node: Node) -> None:
    node.freeze()
    time.sleep(hold_s)
    node.thaw()


@kind(NODES, planned=True, ends=PROCESSES)
def drain(cluster: Cluster, _: float, node: Node) -> None:
    cluster.stage.note("exit", name=node.name, status=node.stop())
    node.start()


@kind(NODES, planned=True)
def reload(_: Cluster, hold_s: float, node: Node) -> None:
    """There and back again. A director's routes change, so it stands in for the other no more."""
    director = node.sections.get("director")
    if node.name in DIRECTORS:
        node.configure(director={"routes": [{"method": "Other.*"}, *({**route, "strategy": "round_robin"} for route in director["routes"])]})
    node.configure(apps={"waiting": 1000, "open_calls": 1000})
    node.ctl("reload")
    time.sleep(hold_s)
    node.configure(director=director, apps=None)
    node.ctl("reload")


@kind(NODES, planned=True, ends=("control", "resolve", "relay", "export"))
def upgrade(cluster: Cluster, _: float, node: Node) -> None:
    """A node gives up an upgrade whose programs take some seconds to start, as on a busy machine. That must fail no call either."""
    try:
        node.ctl("upgrade")
    except Failed as why:
        if TIMED or " in time" not in str(why):
            raise
        cluster.stage.note("disturbance", given_up=str(why))
        node.ctl("status", "--wait", str(PATIENCE_S))


@kind(NODES)
def cut_off(_: Cluster, hold_s: float, node: Node) -> None:
    node.place.cut()
    time.sleep(hold_s)
    node.place.mend()


@kind(DIRECTORS, WORKERS)
def partition(cluster: Cluster, hold_s: float, *nodes: Node) -> None:
    """These two lose each other, and all others still reach both."""
    for state, pause_s in ("on", hold_s), ("off", 0):
        cluster.stage.world.bridge.ip(*(f"link set {node.place.port} type bridge_slave isolated {state}" for node in nodes))
        time.sleep(pause_s)


@contextlib.contextmanager
def usurped(cluster: Cluster, node: Node) -> Iterator[None]:
    """Meanwhile a node of another cluster has the address. That cluster has the same certificate and the same methods."""
    stage, is_director = cluster.stage, node.name in DIRECTORS
    foreigners = [worker := stage.foreigner(f"foreigner{next(NUMBERS)}", "worker", [])]
    if is_director:
        foreigners.append(stage.foreigner(f"foreigner{next(NUMBERS)}", "director", [worker]))
    foreigners[-1].place, foreigners[-1].addr = node.place, node.addr
    node.kill()
    for one in foreigners:
        one.launch()
    stage.attached(service := stage.service("c", worker, "Job", PLACES, foreign=True))
    foreigners[-1].wait_ready()
    yield
    stage.kill(service)
    for one in foreigners:
        one.kill()
    node.start()


@kind(WORKERS[1:], ends=PROCESSES)  # the direct caller knows nothing of clusters
def usurp_worker(cluster: Cluster, hold_s: float, node: Node) -> None:
    with usurped(cluster, node):
        time.sleep(1 + hold_s)


@kind(DIRECTORS, ends=PROCESSES)
def usurp_director(cluster: Cluster, hold_s: float, node: Node) -> None:
    with usurped(cluster, node):
        time.sleep(1 + hold_s)


def replace_service(cluster: Cluster, node: Node) -> None:
    cluster.services[node.name] = cluster.serve(node.name)
    cluster.stage.attached(cluster.services[node.name])


@kind(SERVICES)
def kill_service(cluster: Cluster, hold_s: float, node: Node) -> None:
    cluster.stage.kill(cluster.services[node.name])
    time.sleep(hold_s)
    replace_service(cluster, node)


@kind(SERVICES)
def pause_service(cluster: Cluster, hold_s: float, node: Node) -> None:
    cluster.services[node.name].process.send_signal(signal.SIGSTOP)
    time.sleep(hold_s)
    cluster.services[node.name].process.send_signal(signal.SIGCONT)


@kind(SERVICES, planned=True)
def redeploy(cluster: Cluster, hold_s: float, node: Node) -> None:
    """The successor comes before the old process drains, or some time after it has ended."""
    old, overlaps = cluster.services[node.name], hold_s == HOLDS_S[0]
    if overlaps:
        replace_service(cluster, node)
    old.process.terminate()
    cluster.stage.note("exit", name=old.name, status=old.process.wait(PATIENCE_S))
    if not overlaps:
        time.sleep(hold_s / 2)
        replace_service(cluster, node)


@kind(planned=True)
def overload(cluster: Cluster, hold_s: float) -> None:
    load.surge(cluster, 1 + hold_s / 2)


@dataclasses.dataclass(frozen=True)
class Disturbance:
    name: str
    targets: tuple[str, ...]
    delay_s: float
    hold_s: float

    def __str__(self) -> str:
        return " ".join((self.name, *self.targets, f"({self.hold_s} s)"))

    def happen(self, cluster: Cluster) -> None:
        time.sleep(self.delay_s)
        cluster.stage.note("disturbance", begins=str(self))
        KINDS[self.name].act(cluster, self.hold_s, *(cluster.nodes[target.removeprefix("service@")] for target in self.targets))
        cluster.stage.note("disturbance", ends=str(self))

    def ended(self) -> list[str]:
        return [f"{self.targets[0]}/{process}" for process in KINDS[self.name].ends]


def spared(cluster: Cluster, storm: list[Disturbance]) -> list[str]:
    """The callers that must lose no call."""
    return [caller.name for caller in cluster.callers] if all(KINDS[one.name].planned for one in storm) else []


def schedule(seed: int, names: list[str], mortal: tuple[str, ...] = NODES + SERVICES) -> Iterator[list[Disturbance]]:
    """Yields pairs of disturbances. Each kind is drawn once before any is drawn again. A pair that finds no different targets is
    left out. mortal: whose processes may end."""
    rng = random.Random(seed)

    def draw(name: str) -> Disturbance:
        ends = KINDS[name].ends or name in ("kill_service", "redeploy")
        targets = tuple(rng.choice([target for target in choices if target in mortal or not ends or i > 0]) for i, choices in enumerate(KINDS[name].targets))
        return Disturbance(name, targets, round(rng.uniform(0.2, 0.7), 2), rng.choice(HOLDS_S))

    for pair in itertools.batched((name for _ in range(10_000) for name in rng.sample(names, len(names))), 2):
        for _ in range(100):
            storm = [draw(name) for name in pair]
            targets = [target for one in storm for target in one.targets]
            if len(targets) == len(set(targets)):
                yield storm
                break
