#!/usr/bin/env python3
"""usage: tests/system/grpc_servicers.py [--long] [CASE...]

Servicers of grpcio run behind nodes with two lcores, and are called directly and through a director. The cases are the
functions of tests/system/servicers/servicer_cases.py, and some of tests/system/jobs/job_cases.py.

  --long  with a current grpcio in place of Debian's, and with its packages for reflection, health and statuses, which the first
          run downloads to build/python-packages; all cases of jobs with each kind of server

example: tests/system/grpc_servicers.py as_grpcio 'job?redeployed*'
"""
import asyncio
import os
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
SERVICERS = HERE / "servicers"
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs"), str(SERVICERS)]
sys.path.append(str(HERE / "python"))  # for its helpers
from cases import case, each, fixture, main  # noqa: E402
from entry import ROOT, enter  # noqa: E402
from nodes import LONG, PATIENCE_S, run  # noqa: E402
from python_site import import_package, other_packages, use_package  # noqa: E402
from two_workers import TwoWorkers  # noqa: E402

enter()
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # its handlers for forks race with the programs that the cases start
PACKAGES = [str(other_packages(SERVICERS / "requirements.txt"))] if LONG else []
sys.path[:0] = PACKAGES
import_package()
import job_cases  # noqa: E402
from rig import Scene  # noqa: E402
from stage import Stage  # noqa: E402

USUAL_JOBS = [("cancelled", ("plain", "aio")), ("redeployed", ("plain", "service")), ("redeployed", ("aio", "plain"))]
ALL_JOBS = [(name, styles) for name in ("no_idle_place", "cancelled", "redeployed", "crashed", "uploads", "all_redeployed")
            for styles in (("plain", "aio"), ("aio", "service"), ("service", "plain"))]
JOBS = {f"{name}.{styles[0]}": (getattr(job_cases, name), styles) for name, styles in (ALL_JOBS if LONG else USUAL_JOBS)}


@fixture(scope="module")
def site(shared_world):
    made = use_package(shared_world.work)
    os.environ["PYTHONPATH"] = ":".join([str(made), *PACKAGES])
    protoc = [sys.executable, "-m", "grpc_tools.protoc"] if LONG else ["protoc", "--plugin=protoc-gen-grpc_python=/usr/bin/grpc_python_plugin"]
    for definition in SERVICERS / "probe.proto", ROOT / "examples/grpc/shop.proto":
        run(*protoc, f"-I{definition.parent}", f"--python_out={made}", f"--grpc_python_out={made}", definition)


@fixture(scope="module")
def stage(shared_world, site):
    with TwoWorkers(shared_world) as cluster:
        yield Stage(cluster)


@case
@each("name", JOBS)
async def job(stage, name):
    play, styles = JOBS[name]
    with Scene(stage.cluster, name, [[sys.executable, SERVICERS / "jobs_servicer.py", style] for style in styles]) as scene:
        async with asyncio.timeout(5 * PATIENCE_S):
            await play(scene)
            await scene.end()


# After the jobs, which count the places in use.
from servicer_cases import *  # noqa: E402, F403

if __name__ == "__main__":
    sys.exit(main(__doc__))
