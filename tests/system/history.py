#!/usr/bin/env python3
"""The history check: services and callers journal each call, while a seeded schedule disturbs a cluster, two disturbances at
a time. tests/system/history/checker.py then judges the journals. Those of a run that fails stay in build/journals.

A seed fixes the disturbances and the calls, but not how they interleave, so keep the journals of a failure. Search them for the
call's ID, and compare the times with the nodes' logs beside them. --judge judges them again.

tests/system/scripted/rules.py has the rules for single calls, and checker.py those for a whole run. A new rule needs a planted fault
in tests/unit/harness/test_history.py. With --days, memory and descriptors must level off: history/days.py has that rule.

example: tests/system/history.py --seed 7 --storms 2 --kinds drain,redeploy
"""
import contextlib
import itertools
import random
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / "history"), str(HERE / "scripted"), str(HERE.parent / "harness")]
import checker  # noqa: E402
import days  # noqa: E402
import load  # noqa: E402
from cluster import ROUTES, Cluster  # noqa: E402
from disturbances import KINDS, Disturbance, schedule, spared  # noqa: E402
from journal import History  # noqa: E402
from cases import case, command_line, has_progressed, main, verdict  # noqa: E402
from nodes import Failed, World, check  # noqa: E402
from python_site import Program  # noqa: E402
from stage import PATIENCE_S, Stage  # noqa: E402

USUAL = "kill,kill_service,pause,drain,reload,upgrade,overload,partition"
STALL_S = 0.5  # well below the second of silence after which a client leaves its director
MORTAL = "director1", "worker2", "service@worker2"  # with --minutes, all other processes live through the run

PARSER = command_line(__doc__)
PARSER.add_argument("--seed", type=int, default=1, metavar="N", help="its case is seed_N")
PARSER.add_argument("--seeds", type=int, default=1, metavar="N", help="run this many, from --seed on")
PARSER.add_argument("--storms", type=int, metavar="N", help="for each seed; default: enough for each kind of disturbance")
PARSER.add_argument("--kinds", type=lambda text: list(KINDS) if text == "all" else text.split(","), default=USUAL, metavar="KIND,KIND",
                    help=f"all, or some of {', '.join(KINDS)}; default: {USUAL}")
PARSER.add_argument("--minutes", type=float, metavar="N", help="go on for this long, with updates of keys, and check that memory and descriptors level off")
PARSER.add_argument("--days", type=int, metavar="N", help="in place of storms, let this many days of routine changes pass: history/days.py")
PARSER.add_argument("--lax", action="store_true", help="with --days: do not set tls.enforce_expiry, which older releases lack")
PARSER.add_argument("--keep", action="store_true", help="keep the journals of a run that passes too")
PARSER.add_argument("--judge", type=Path, metavar="DIRECTORY", help="run nothing, but judge these journals again")
OPTIONS = PARSER.parse_intermixed_args()


class Run:
    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.seed, self.cluster = stage, seed, Cluster(stage)
        self.cluster.note_counts(0)

    @contextlib.contextmanager
    def period(self, storm: list[Disturbance]) -> Iterator[tuple[int, random.Random]]:
        def watch() -> bool:
            stalled, last = False, time.monotonic()
            while not over.wait(0.05):
                stalled, last = stalled or time.monotonic() - last > STALL_S, time.monotonic()
            return stalled or time.monotonic() - last > STALL_S

        history, over = self.stage.history, threading.Event()
        number, first = len(history.facts["period"]) + 1, len(history.orders)
        with ThreadPoolExecutor(1) as pool:
            stalled = pool.submit(watch)
            try:
                yield number, random.Random(f"{self.seed} {storm or number}")
                self.stage.finish(list(history.orders.values())[first:])
            finally:
                over.set()
        self.cluster.note_counts(number)
        self.stage.note("period", number=number, storm=bool(storm), spared=spared(self.cluster, storm) if storm else [],
                        ended=[process for one in storm for process in one.ended()], stalled=stalled.result())

    def recover(self) -> None:
        calm, limit = [], time.monotonic() + PATIENCE_S
        while lack := checker.lacks_for_recovery(self.stage.history, calm):
            check(time.monotonic() < limit, f"no recovery: {lack}")
            with self.period([]) as (number, rng):
                calm.append(load.calm(self.cluster, number, rng, 300 << min(len(calm), 6)))

    def weather(self, storm: list[Disturbance]) -> None:
        stop = threading.Event()
        with self.period(storm) as (number, rng), ThreadPoolExecutor(3) as pool:
            calls = pool.submit(load.steady, self.cluster, number, rng, stop)
            try:
                for done in [pool.submit(one.happen, self.cluster) for one in storm]:
                    done.result()
                time.sleep(0.3)  # for calls that meet what has just come back
            finally:
                stop.set()
            calls.result()
        self.recover()


def storms(run: Run) -> None:
    for storm in itertools.islice(schedule(run.seed, OPTIONS.kinds), OPTIONS.storms or (len(OPTIONS.kinds) + 1) // 2):
        print(f"# {' and '.join(map(str, storm))}", flush=True)
        run.weather(storm)


def soak(run: Run) -> None:
    world, nodes, end = run.stage.world, [node.addr for node in run.cluster.nodes.values()], time.monotonic() + 60 * OPTIONS.minutes
    with Program(f"{world.work}/keys.log", *world.place().enter, sys.executable, "-B", HERE / "history/keys.py", f"{world.certs}/node.crt", *nodes) as keys:
        for count, storm in enumerate(schedule(run.seed, OPTIONS.kinds, MORTAL), 1):
            run.weather(storm)
            run.cluster.note_use(count)
            has_progressed()
            if count >= checker.LEAST_SAMPLES and time.monotonic() > end:
                break
        updates = Counter(keys.log().splitlines())
        check(keys.process.poll() is None and all(updates[node] >= count for node in nodes), f"the updates of keys have failed: {keys.log()[-500:]}")
    print(f"# {updates.total():,} updates of keys. The most KiB, and descriptors, in each third of {count} storms:")
    for (process, kib), descriptors in zip(*(checker.thirds(run.stage.history, "kib").items(), checker.thirds(run.stage.history, "descriptors").values()), strict=True):
        print(f"# {process:28}", *(f"{max(part):8}" for part in kib + descriptors))


def broken_rules(history: History) -> str:
    found = {}
    for rule, seen in checker.violations(history):
        found.setdefault(rule, []).append(seen)
    for rule, all_seen in found.items():
        print("".join(f"# {rule} ({len(all_seen)} times): {seen:.700}\n" for seen in all_seen[:3]), end="")
    periods, codes = history.facts["period"], Counter(map(history.code, history.orders.values()))
    print(f"# {len(history.orders):,} calls in {len(periods)} periods, of which {sum(period['stalled'] for period in periods)} stalled: {dict(codes.most_common())}")
    return ", ".join(found)


def play(world: World, seed: int) -> None:
    with Stage(world, ["ada", "bob", "eve"], ROUTES, patient=False) as stage:
        trouble = ""
        try:
            run = Run(stage, seed)
            run.recover()
            (soak if OPTIONS.minutes else storms)(run)
        except (Failed, subprocess.TimeoutExpired) as why:
            trouble = str(why)
        broken = broken_rules(stage.look())
        if trouble or broken or OPTIONS.keep:
            print(f"# the journals and logs are in {stage.keep(f'seed_{seed}')}")
        check(not trouble and not broken, trouble or broken)


if OPTIONS.days:
    days_pass = case(lambda world: days.play(world, OPTIONS.days, not OPTIONS.lax))
for number in range(OPTIONS.seed, OPTIONS.seed + (0 if OPTIONS.days else OPTIONS.seeds)):
    globals()[f"seed_{number}"] = case(lambda world, seed=number: play(world, seed))

if __name__ == "__main__":
    if not set(OPTIONS.kinds) <= set(KINDS):
        PARSER.error(f"the kinds are {', '.join(KINDS)}")
    if OPTIONS.judge:
        journals = {path.stem: path.read_text(encoding="utf-8", errors="replace") for path in OPTIONS.judge.glob("*.journal")}
        sys.exit(not verdict(OPTIONS.judge.name, broken_rules(History(**journals)) if journals else "it has no journals"))
    sys.exit(main(PARSER))
