"""The parts of bench/run that show the tail of small calls beside other work. parts.py explains what a part is."""
import os
import ssl
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from itertools import cycle
from pathlib import Path
from typing import Any

from figures import Part, Round
from loads import Load, rpcnet_bench
from parts import Bench, Earlier, in_turn
from servers import Node, run, sampled, variant
from targets import ANCHORS, BESIDE_BULK, BULK_CLIENTS, HANDSHAKING

SMALL = Load(outstanding=1024, rate=2000)
OTHERS = {
    HANDSHAKING: Load(connections=128, kind="handshakes"),
    BULK_CLIENTS: Load(32, 1, 100_000),
    "32 bulk clients, 4 calls each": Load(32, 4, 100_000),
    BESIDE_BULK: Load(1, 4, 1_000_000),
}
CROWD = 1000
REST_S = 4  # longer than an lcore waits before it packs an idle connection
SPINNING = {"lcores": {"idle": "spin"}}
KINDS = variant(Node, sections=SPINNING), variant(Earlier, sections=SPINNING)


@contextmanager
def spinning(b: Bench) -> Iterator[list[Any]]:
    """They all spin on one core, so they are stopped between their rounds."""
    with b.servers(*KINDS) as servers:
        try:
            for server in servers:
                server.node.freeze()
            yield servers
        finally:
            for server in servers:
                server.node.thaw()


def command_of(b: Bench, server: Any, load: Load, seconds: float, *wrapper: str) -> list[str]:
    return ["ip", "netns", "exec", "rnvsc", "taskset", "-c", "1", *wrapper, *rpcnet_bench(b.build, b.work, f"{server.addr}:8080", load, seconds)]


def measure(server: Any, commands: list[list[str]], warmup_s: float, seconds: float, meanwhile: Callable[[], object] = lambda: None) -> Round:
    server.node.thaw()
    try:
        return latency_of(sampled(commands, warmup_s, seconds, [], meanwhile=meanwhile)[0], seconds)
    finally:
        server.node.freeze()


def latency_of(results: list[Round], seconds: float) -> Round:
    """The latency is that of the first client, and the rate `other_per_s` that of the others."""
    small, *others = results
    if small["calls"] == 0:
        sys.exit(f"no small call was answered within {seconds:.1f} s")
    return {**{key: small[key] for key in ("p50_us", "p90_us", "p99_us", "p999_us")}, "errors": sum(one["errors"] for one in (small, *others)),
            "other_per_s": sum(one["calls"] for one in others) / seconds}


def with_others(b: Bench, server: Any, *others: Load) -> Round:
    """The other clients share the core of the small one, and get only the time that it leaves."""
    seconds = 2 * b.seconds
    commands = [command_of(b, server, SMALL, seconds), *(command_of(b, server, load, seconds, "chrt", "--idle", "0") for load in others)]
    return measure(server, commands, max(load.settle_s() for load in (SMALL, *others)), seconds)


def step_back(pid: int) -> None:
    """Moves a process to the client's core, at idle priority. Only its own user may do that here."""
    uid = int(Path(f"/proc/{pid}/status").read_text(encoding="ascii").partition("Uid:")[2].split()[1])
    run(sys.executable, "-c", f"import os; os.sched_setaffinity({pid}, [1]); os.sched_setscheduler({pid}, os.SCHED_IDLE, os.sched_param(0))", user=uid)


def with_reloads(b: Bench, server: Any, anchors: Path) -> Round:
    """tls.ca is the system's bundle, whose certificates change their order at each reload."""
    bundle, own = Path(ssl.get_default_verify_paths().cafile).read_bytes(), (b.work / "node.crt").read_bytes()
    seconds, texts, reloads = 2 * b.seconds, cycle((own + bundle, bundle + own)), []

    def reload() -> None:
        os.sched_setaffinity(0, [1])  # of this thread, and of rpcnetctl
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            anchors.write_bytes(next(texts))
            reloads.append(server.node.ctl("reload"))

    server.node.configure(tls={"ca": str(anchors)})
    for name in "rpcnetd", "control":  # they read the bundle too, and would delay the client
        step_back(server.node.pids()[name])
    with ThreadPoolExecutor(1) as pool:
        figures = measure(server, [command_of(b, server, SMALL, seconds)], SMALL.settle_s(), seconds, lambda: pool.submit(reload).result())
    return {**figures, "other_per_s": len(reloads) / seconds}


def beside(b: Bench) -> Part:
    """One spinning lcore on a veth answers 2,000 small calls a second."""
    with spinning(b) as servers:
        cases: dict[str, tuple[Load, ...]] = {"nothing": (), **{name: (load,) for name, load in OTHERS.items()}}
        yield in_turn({name: {s.name: partial(with_others, b, s, *others) for s in servers} for name, others in cases.items()})
        yield ANCHORS, {s.name: partial(with_reloads, b, s, b.work / f"{s.name}-anchors.crt") for s in servers}


def at_once(b: Bench, server: Any, every_s: float) -> Round:
    """Only the burst after REST_S counts."""
    command = command_of(b, server, Load(CROWD, 1, rate=CROWD / every_s), 0.5)
    return measure(server, [[*command, "--burst", str(CROWD)]], REST_S - 0.25, 0.5)


def burst(b: Bench) -> Part:
    """Each of 1,000 clients makes one call at the same moment."""
    with spinning(b) as servers:
        yield in_turn({name: {s.name: partial(at_once, b, s, every_s) for s in servers} for name, every_s in (("awake", 1), ("idle", REST_S))})
