#!/usr/bin/env python3
"""usage: tests/system/python_package.py [--long] [CASE...]

The Python package: its clients call its services through `rpcnetd --dev`, in a network namespace of
their own. The cases are the functions of tests/system/python/*_cases.py. The first run downloads
numpy, pydantic, gevent and uvloop to build/python-packages. In tools/in-env, any Python from 3.10 on can run this program;
pytest is downloaded too if that Python lacks it.

  --long  a million calls for the case memory, in place of 3,000; the case annotations, which runs mypy; and example_of_jobs

example: tests/system/python_package.py handler_raises ctrl_c
"""
import importlib.util
import os
import sys
from pathlib import Path
from types import SimpleNamespace

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "python")]
from cases import fixture, main  # noqa: E402
from entry import enter  # noqa: E402
from evidence import work_directory  # noqa: E402
from nodes import PATIENCE_S  # noqa: E402
from python_site import ROOT, Program, be_alone, dev_node, generate_python, import_package, other_packages, use_package  # noqa: E402

enter()
PACKAGES = other_packages(HERE / "python" / ("requirements.txt" if sys.version_info >= (3, 11) else "requirements-3.10.txt"))
sys.path.append(str(PACKAGES))
import_package()
import rpcnet  # noqa: E402
from batch_cases import *  # noqa: E402, F403
from client_cases import *  # noqa: E402, F403
from format_cases import *  # noqa: E402, F403
from habit_cases import *  # noqa: E402, F403
from model_cases import *  # noqa: E402, F403
from service_cases import *  # noqa: E402, F403
from typed_cases import *  # noqa: E402, F403


@fixture(scope="module")
def scene():
    with work_directory() as work:
        be_alone(work)
        site = use_package(work)
        os.environ["PYTHONPATH"] += f":{PACKAGES}"
        for path in HERE / "python/helpers.py", HERE.parent / "harness/evidence.py", HERE.parent / "harness/nodes.py", HERE.parent / "harness/python_site.py":
            (site / path.name).symlink_to(path)  # for the scripts of the cases
        generate_python(ROOT / "examples/kv.rpc.rs", site)
        generate_python(HERE / "python/shapes.rpc.rs", site, "--codec", "json")
        with dev_node(work), Program(work / "served.log", sys.executable, HERE / "python/served.py") as served, rpcnet.Client(timeout=PATIENCE_S) as client:
            served.awaits("serving")
            yield SimpleNamespace(work=work, site=site, served=served, client=client, shapes=importlib.import_module("shapes"))


if __name__ == "__main__":
    if not importlib.util.find_spec("pytest"):
        os.environ["PYTHONPATH"] = str(other_packages(HERE / "python/requirements-pytest.txt"))
    if sys.version_info < (3, 11):  # main() needs Python's option -P
        words = [word if word == "--long" else f"--case={word}" for word in sys.argv[1:]]
        os.execv(sys.executable, [sys.executable, "-B", "-m", "pytest", HERE / "python_package.py", "--lines", "-sqq", "--no-summary", *words])
    sys.exit(main(__doc__))
