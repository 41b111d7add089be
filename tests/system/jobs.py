#!/usr/bin/env python3
"""Services whose jobs take time run behind a director. The nodes have two lcores and default limits. A job
ends when the test opens its gate. The cases are in tests/system/jobs/job_cases.py.

With --long, each case runs with each pair of styles, in both orders, and uploads have 10 MB.

example: tests/system/jobs.py redeployed
"""
import asyncio
import importlib
import sys
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs")]
import rust_programs  # noqa: E402
from cases import case, command_line, each, fixture, main  # noqa: E402
from entry import ROOT  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, World  # noqa: E402
from python_site import use_package  # noqa: E402

PARSER = command_line(__doc__)
PARSER.add_argument("--rust", action="store_true", help="services in Rust, in place of those in C and Python")

# The styles of the services of the two workers.
C, PYTHON, MORE_PYTHON, RUST = ("c", "c-blocking"), ("python-pool", "python-async"), ("python-processes", "python"), ("rust", "rust-all")
OF_SERVICES = ["no_idle_place", "cancelled", "redeployed", "crashed", "control_crashed", "uploads", "open_streams"]
OF_NODES = ["loading", "all_redeployed", "full_queue", "added_worker", "drained_director"]


def plan() -> list[tuple[str, tuple[str, ...]]]:
    pairs = [RUST] if "--rust" in sys.argv else [C, PYTHON, MORE_PYTHON]
    if LONG:
        runs = [(name, styles) for name in OF_SERVICES + OF_NODES for pair in pairs for styles in (pair, pair[::-1])]
        return [run for run in runs if run != ("open_streams", C[::-1])]  # each stream would take one of its two places
    runs = [(name, pair) for pair in pairs[:2] for name in OF_SERVICES]
    return runs if "--rust" in sys.argv else [*runs, ("redeployed", MORE_PYTHON), *((name, C) for name in OF_NODES)]


def command(style: str) -> list[Any]:
    if style in RUST:
        return [rust_programs.application("sdk/rust/tests/jobs.rs"), style]
    return [ROOT / BUILD / "tests/system/job-service", style] if style in C else [sys.executable, HERE / "jobs/service.py", style]


@fixture(scope="module")
def cluster(shared_world: World) -> Any:
    use_package(shared_world.work)
    return importlib.import_module("rig").Cluster(shared_world)


def declare(name: str) -> None:
    """Its variants are named by the style of the first service."""
    async def play(cluster: Any, styles: tuple[str, ...]) -> str:
        function = getattr(importlib.import_module("job_cases"), name)
        with importlib.import_module("rig").Scene(cluster, f"{name}.{styles[0]}", list(map(command, styles))) as scene:
            async with asyncio.timeout(5 * PATIENCE_S):
                await function(scene)
                await scene.end()
        return function.__doc__

    variants = [styles for other, styles in plan() if other == name]
    globals()[name] = case(each("styles", variants, [styles[0] for styles in variants])(play))


for planned in dict(plan()):
    declare(planned)

if __name__ == "__main__":
    sys.exit(main(PARSER, crate="--rust" in sys.argv))
