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
sys.dont_write_bytecode = True
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs")]
import rust_programs  # noqa: E402
from nodes import BUILD, World  # noqa: E402
from python_site import use_package  # noqa: E402
from toolchain import ROOT, enter  # noqa: E402

# The styles of the services of the two workers.
C, PYTHON, MORE_PYTHON, RUST = ("c", "c-blocking"), ("python-pool", "python-async"), ("python-processes", "python"), ("rust", "rust-all")
OF_SERVICES = ["no_idle_place", "cancelled", "redeployed", "crashed", "uploads", "open_streams"]
OF_NODES = ["loading", "all_redeployed", "full_queue", "added_worker", "drained_director"]


def plan() -> list[tuple[str, tuple[str, ...]]]:
    pairs = [RUST] if "--rust" in sys.argv else [C, PYTHON, MORE_PYTHON]
    if "--long" in sys.argv:
        runs = [(case, styles) for case in OF_SERVICES + OF_NODES for pair in pairs for styles in (pair, pair[::-1])]
        return [run for run in runs if run != ("open_streams", C[::-1])]  # each stream would take one of its two places
    runs = [(case, pair) for pair in pairs[:2] for case in OF_SERVICES]
    return runs if "--rust" in sys.argv else [*runs, ("redeployed", MORE_PYTHON), *((case, C) for case in OF_NODES)]


def command(style: str) -> list[Any]:
    if style in RUST:
        return [rust_programs.application("sdk/rust/tests/jobs.rs"), style]
    return [ROOT / BUILD / "tests/system/job-service", style] if style in C else [sys.executable, HERE / "jobs/service.py", style]


async def passes(case: Any, scene: Any) -> bool:
    with scene:
        try:
            async with asyncio.timeout(300):
                await case(scene)
                await scene.end()
        except Exception as why:
            print("".join(f"# service {n}: {service.log()[-600:]!r}\n" for n, service in enumerate(scene.services)), end="")
            print(f"not ok {scene.name}: {why!r:.500}", flush=True)
            return False
    print(f"ok {scene.name}: {case.__doc__}", flush=True)
    return True


def main() -> bool:
    enter(crate="--rust" in sys.argv)
    patterns = [word for word in sys.argv[1:] if word not in ("--rust", "--long")] or ["*"]
    runs = {f"{case}.{styles[0]}": (case, styles) for case, styles in plan()}
    chosen = {name: run for name, run in runs.items() if any(pattern == run[0] or fnmatch.fnmatch(name, pattern) for pattern in patterns)}
    if not chosen:
        sys.exit(f"the cases are {', '.join(runs)}")
    world = World()
    try:
        use_package(world.work)
        rig, cases = importlib.import_module("rig"), importlib.import_module("job_cases")
        cluster = rig.Cluster(world)
        return not all([asyncio.run(passes(getattr(cases, case), rig.Scene(cluster, name, list(map(command, styles))))) for name, (case, styles) in chosen.items()])
    finally:
        world.close()


sys.exit(main())
