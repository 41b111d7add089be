#!/usr/bin/env python3
"""usage: tests/system/grpc_servicers.py [--long] [CASE...]

Servicers of grpcio run behind nodes with two lcores, and are called directly and through a director. The cases are the
functions of tests/system/servicers/servicer_cases.py, and some of tests/system/jobs/job_cases.py.

  --long  with a current grpcio in place of Debian's, and with its packages for reflection, health and statuses, which the first
          run downloads to build/python-packages; all cases of jobs with each kind of server

example: tests/system/grpc_servicers.py as_grpcio 'redeployed.*'
"""
import asyncio
import contextlib
import faulthandler
import fnmatch
import importlib
import inspect
import os
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs"), str(HERE / "servicers")]
from cases import report  # noqa: E402
from entry import ROOT, enter  # noqa: E402
from nodes import LONG, PATIENCE_S, World, run  # noqa: E402
from python_site import other_packages, use_package  # noqa: E402

NEED_CURRENT = {"companions", "companions_of_aio"}
USUAL_JOBS = [("cancelled", ("plain", "aio")), ("redeployed", ("plain", "service")), ("redeployed", ("aio", "plain"))]
ALL_JOBS = [(case, styles) for case in ("no_idle_place", "cancelled", "redeployed", "crashed", "uploads", "all_redeployed")
            for styles in (("plain", "aio"), ("aio", "service"), ("service", "plain"))]


def generate(definition, site):
    protoc = [sys.executable, "-m", "grpc_tools.protoc"] if LONG else ["protoc", "--plugin=protoc-gen-grpc_python=/usr/bin/grpc_python_plugin"]
    run(*protoc, f"-I{definition.parent}", f"--python_out={site}", f"--grpc_python_out={site}", definition)


def job_case(cluster, name, case, styles):
    async def play():
        with importlib.import_module("rig").Scene(cluster, name, [[sys.executable, HERE / "servicers/jobs_servicer.py", style] for style in styles]) as scene:
            async with asyncio.timeout(5 * PATIENCE_S):
                await case(scene)
                await scene.end()

    return report(name, play, more=f": {case.__doc__}")


def main():
    enter()
    patterns = [word for word in sys.argv[1:] if word != "--long"] or ["*"]
    packages = other_packages(HERE / "servicers/requirements.txt") if LONG else None
    with World() as world, contextlib.ExitStack() as stack:
        site = use_package(world.work)
        if packages:
            sys.path.insert(1, str(packages))
            os.environ["PYTHONPATH"] += f":{packages}"
        sys.path.append(str(HERE / "python"))  # for its helpers
        os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # its handlers for forks race with the programs that the cases start
        generate(HERE / "servicers/probe.proto", site)
        generate(ROOT / "examples/grpc/shop.proto", site)
        own, jobs = importlib.import_module("servicer_cases"), importlib.import_module("job_cases")
        cases = {name: f for name, f in vars(own).items() if inspect.isfunction(f) and f.__module__ == own.__name__ and name[0] != "_"
                 and (LONG or name not in NEED_CURRENT)}
        runs = {f"{case}.{styles[0]}": (getattr(jobs, case), styles) for case, styles in (ALL_JOBS if LONG else USUAL_JOBS)}
        chosen = [name for name in (*runs, *cases) if any(fnmatch.fnmatch(name, pattern) for pattern in patterns)]
        if not chosen:
            sys.exit(f"the cases are {', '.join((*runs, *cases))}")
        cluster = importlib.import_module("rig").Cluster(world)
        stage, passed = importlib.import_module("stage").Stage(cluster, stack), []
        for name in chosen:
            faulthandler.dump_traceback_later(6 * PATIENCE_S, exit=True)
            passed.append(job_case(cluster, name, *runs[name]) if name in runs else report(name, cases[name], stage, more=f": {cases[name].__doc__}", logs=stage.logs))
        return not all(passed)


sys.exit(main())
