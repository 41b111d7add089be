#!/usr/bin/env python3
"""usage: tests/system/jobs.py [--rust] [--long] [CASE...]

Services whose jobs take time run behind a director. The nodes have two lcores and default limits. A job
ends when the test opens its gate. The cases are in tests/system/jobs/job_cases.py; a CASE may be a pattern.

  --rust  services in Rust, in place of those in C and Python
  --long  each case with each pair of styles, in both orders; uploads of 10 MB

example: tests/system/jobs.py 'redeployed.*'
"""
import asyncio
import fnmatch
import importlib
import sys
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs")]
import rust_programs  # noqa: E402
from cases import report  # noqa: E402
from entry import ROOT, enter  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, World  # noqa: E402
from python_site import use_package  # noqa: E402

# The styles of the services of the two workers.
C, PYTHON, MORE_PYTHON, RUST = ("c", "c-blocking"), ("python-pool", "python-async"), ("python-processes", "python"), ("rust", "rust-all")
OF_SERVICES = ["no_idle_place", "cancelled", "redeployed", "crashed", "control_crashed", "uploads", "open_streams"]
OF_NODES = ["loading", "all_redeployed", "full_queue", "added_worker", "drained_director"]


def plan() -> list[tuple[str, tuple[str, ...]]]:
    pairs = [RUST] if "--rust" in sys.argv else [C, PYTHON, MORE_PYTHON]
    if LONG:
        runs = [(case, styles) for case in OF_SERVICES + OF_NODES for pair in pairs for styles in (pair, pair[::-1])]
        return [run for run in runs if run != ("open_streams", C[::-1])]  # each stream would take one of its two places
    runs = [(case, pair) for pair in pairs[:2] for case in OF_SERVICES]
    return runs if "--rust" in sys.argv else [*runs, ("redeployed", MORE_PYTHON), *((case, C) for case in OF_NODES)]


def command(style: str) -> list[Any]:
    if style in RUST:
        return [rust_programs.application("sdk/rust/tests/jobs.rs"), style]
    return [ROOT / BUILD / "tests/system/job-service", style] if style in C else [sys.executable, HERE / "jobs/service.py", style]


def passes(case: Any, scene: Any) -> bool:
    async def play() -> None:
        with scene:
            async with asyncio.timeout(5 * PATIENCE_S):
                await case(scene)
                await scene.end()

    return report(scene.name, play, more=f": {case.__doc__}", logs=lambda: [f"service {n}: {service.log()[-600:]!r}" for n, service in enumerate(scene.services)])


def main() -> bool:
    enter(crate="--rust" in sys.argv)
    patterns = [word for word in sys.argv[1:] if word not in ("--rust", "--long")] or ["*"]
    runs = {f"{case}.{styles[0]}": (case, styles) for case, styles in plan()}
    chosen = {name: run for name, run in runs.items() if any(pattern == run[0] or fnmatch.fnmatch(name, pattern) for pattern in patterns)}
    if not chosen:
        sys.exit(f"the cases are {', '.join(runs)}")
    with World() as world:
        use_package(world.work)
        rig, cases = importlib.import_module("rig"), importlib.import_module("job_cases")
        cluster = rig.Cluster(world)
        return not all([passes(getattr(cases, case), rig.Scene(cluster, name, list(map(command, styles)))) for name, (case, styles) in chosen.items()])


sys.exit(main())
