#!/usr/bin/env python3
"""usage: tests/system/python_examples.py [CASE...]

Runs each Python example of the README and the manual beside `rpcnetd --dev`, unless its fence is "python outline".
An example with handlers is served, and each of its methods is called. The others then run as clients of these.

example: tests/system/python_examples.py
"""
import ast
import contextlib
import os
import re
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "harness"))
from cases import case, main, note  # noqa: E402
from entry import enter  # noqa: E402
from evidence import work_directory  # noqa: E402
from nodes import BUILD, PATIENCE_S, check, run, until  # noqa: E402
from python_site import ROOT, Program, be_alone, dev_node, generate_python, import_package, other_packages, use_package  # noqa: E402

enter()
import_package()
import rpcnet  # noqa: E402

# For each method of an example: a request, and its response or the items of its stream.
CALLS = {
    ("README.md", "greet"): ('{"name": "Ada"}', b'{"greeting":"Hello, Ada!"}'),
    ("python.md", "greet"): ("Ada", b"Hello, Ada!"),
    ("python.md", "shout"): ("hello", b"HELLO"),
    ("python.md", "add"): ('{"a": 1, "b": 2}', b'{"sum":3}'),
    ("python.md", "search"): ('{"text": "a", "since": "2027-01-02"}', b'[{"text":"a","since":"2027-01-02"}]'),
    ("python.md", "generate"): ("a prompt", [b"a", b"prompt"]),
    ("python.md", "chat"): ("hello", [b"HELLO"]),
    ("python.md", "render"): ("", b""),
    ("python.md", "transcode"): ("a", []),
    ("python.md", "status"): ("", b""),
}
# An example may leave out the lines that its page has shown before.
SERVICE, RUN, CLIENT = "service = rpcnet.Service()\n", "service.run()\n", 'client = rpcnet.Client("localhost:8080")\n'


def examples(paths):
    """Yields the page and the code of those that are to run. An outline only has to be Python."""
    for path in paths:
        for mark, code in re.findall(r"(?ms)^```(py[^\n]*)\n(.*?)^```", path.read_text(encoding="utf-8")):
            check(mark in ("python", "python outline"), f"{path.name} has the fence {mark}")
            compile(code, path.name, "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
            if mark == "python":
                yield path.name, code.replace("172.28.80.10", "localhost")


def await_methods(program, methods):
    def has_attached():
        check(program.process.poll() is None, program.log())
        listed = run(ROOT / BUILD / "tools/rpcnetctl", "apps", "--json")
        return all(f'"{method}"' in listed for method in methods)

    until(has_attached, PATIENCE_S, f"{methods} are served", 0.1)


def serve(stack, path, page, code):
    whole = "import rpcnet\n" + SERVICE * ("Service(" not in code) + code + RUN * (RUN not in code)
    path.write_text(whole, encoding="utf-8")
    program = stack.enter_context(Program(path.with_suffix(".log"), sys.executable, path))
    await_methods(program, methods := re.findall(r"(?m)^@service\..*\n(?:async )?def (\w+)", code))
    with rpcnet.Client(timeout=PATIENCE_S) as client:
        for method in methods:
            request, wanted = CALLS[page, method]
            got = client.call(method, request) if isinstance(wanted, bytes) else list(client.stream(method, request))
            check(got == wanted, f"{method} of {page} gives {got}")
    check(program.log() == "", f"{page}: {program.log()}")


def run_all(paths):
    found = list(examples(paths))
    check(found, "there is no example")
    with work_directory() as work, contextlib.ExitStack() as stack:
        be_alone(work)
        generate_python(ROOT / "examples/kv.rpc.rs", use_package(work))
        os.environ["PYTHONPATH"] += f":{other_packages(HERE / 'python/requirements.txt')}"
        stack.enter_context(dev_node(work))
        await_methods(stack.enter_context(Program(work / "kv.log", sys.executable, "-B", ROOT / "examples/python/kv_server.py")), ["Kv.put"])
        for number, (page, code) in enumerate(found):
            if "@service." in code:
                serve(stack, work / f"service{number}.py", page, code)
        for _, code in found:
            if "@service." not in code:
                run(sys.executable, "-c", "import rpcnet\n" + CLIENT * ("client." in code and "Client(" not in code) + code)
    note(f"{len(found)} examples")


@case
def the_readme():
    run_all([ROOT / "README.md"])


@case
def the_manual():
    run_all(sorted(ROOT.glob("docs/**/*.md")))


if __name__ == "__main__":
    sys.exit(main(__doc__))
