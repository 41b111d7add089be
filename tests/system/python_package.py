#!/usr/bin/env python3
"""usage: tests/system/python_package.py [--long] [CASE...]

The Python package: its clients call its services through `rpcnetd --dev`, in a network namespace of
their own. The cases are the functions of tests/system/python/*_cases.py. The first run downloads
numpy, gevent and uvloop to build/python-packages. In tools/in-env, any Python from 3.10 on can run this program.

  --long  a million calls for the case memory, in place of 3,000; the case annotations, which runs mypy; and example_of_jobs

example: tests/system/python_package.py handler_raises ctrl_c
"""
import faulthandler
import importlib
import inspect
import os
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "python")]
from cases import choose, report  # noqa: E402
from entry import enter  # noqa: E402
from nodes import LONG, PATIENCE_S  # noqa: E402
from python_site import ROOT, Program, be_alone, dev_node, generate_python, other_packages, use_package  # noqa: E402

SLOW = {"annotations", "example_of_jobs"}


def passes(case, scene):
    faulthandler.dump_traceback_later(3600 if LONG else 5 * PATIENCE_S, exit=True)
    return report(case.__name__, case, scene, more=f": {case.__doc__}", logs=lambda: scene.served.log()[-600:].splitlines())


def main():
    enter()
    packages = other_packages(HERE / "python" / ("requirements.txt" if sys.version_info >= (3, 11) else "requirements-3.10.txt"))
    with tempfile.TemporaryDirectory(dir="/tmp") as work:
        be_alone(work)
        site = use_package(work)
        sys.path.append(str(packages))
        os.environ["PYTHONPATH"] += f":{packages}"
        for path in HERE / "python/helpers.py", HERE.parent / "harness/evidence.py", HERE.parent / "harness/nodes.py", HERE.parent / "harness/python_site.py":
            (site / path.name).symlink_to(path)  # for the scripts of the cases
        generate_python(ROOT / "examples/kv.rpc.rs", site)
        generate_python(HERE / "python/shapes.rpc.rs", site, "--codec", "json")
        modules = [importlib.import_module(path.stem) for path in sorted((HERE / "python").glob("*_cases.py"))]
        cases = [f for m in modules for name, f in vars(m).items() if inspect.isfunction(f) and f.__module__ == m.__name__ and name[0] != "_"]
        chosen = choose([case for case in cases if LONG or case.__name__ not in SLOW], cases)
        rpcnet = importlib.import_module("rpcnet")
        with dev_node(work), Program(f"{work}/served.log", sys.executable, HERE / "python/served.py") as served, rpcnet.Client(timeout=PATIENCE_S) as client:
            served.awaits("serving")
            scene = SimpleNamespace(work=Path(work), site=site, served=served, client=client)
            return not all([passes(case, scene) for case in chosen])


sys.exit(main())
