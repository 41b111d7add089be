#!/usr/bin/env python3
"""usage: tests/interop/pairs.py [CASE...]

One typed service, examples/kv.rpc.rs, is served from C, Python and Rust behind `rpcnetd --dev`, and called from C, Python,
the Rust crate and the shell. Each of the twelve pairs has to give the same answers: results, errors with their fields, and
a stream with an error among its items. The programs are those of examples. The cases are pair[SERVER-CLIENT].

example: tests/interop/pairs.py 'pair[Rust-shell]'
"""
import json
import os
import subprocess
import sys
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
import rust_programs
from cases import case, each, fixture, main
from entry import ROOT
from evidence import work_directory
from nodes import BUILD, PATIENCE_S, check, run, until
from python_site import Program, be_alone, dev_node, generate_python, use_package

NODE = "127.0.0.1:8080"
# The words for a client, and the lines that it has to print. Each client has keys of its own, with its name for the "@".
SCRIPT = [
    (["put", "@/é", "1"], ["@/é=1 v1"]),
    (["put", "@/é", 'a "b" 🦀', "1"], ['@/é=a "b" 🦀 v2']),
    (["put", "@/é", "3", str(2**64 - 1)], [f"error: Conflict {{ expected: {2**64 - 1}, found: 2 }}"]),
    (["put", "@/a", "", "0"], ["@/a= v1"]),
    (["get", "@/é"], ['@/é=a "b" 🦀 v2']),
    (["get", "@/b"], ['error: NotFound("@/b")']),
    (["get", ""], ["error: EmptyKey"]),
    (["scan", "@/"], ["@/a= v1", '@/é=a "b" 🦀 v2']),
    (["scan", "@/", "1"], ["@/a= v1"]),
    (["scan", "@/b"], ['error: NotFound("@/b")']),
]


def printed(*command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    return done.returncode, (done.stdout or done.stderr).splitlines()


def as_rust(name, fields):
    """An error as {:?} prints it."""
    if isinstance(fields, dict):
        return f"error: {name} {{ {', '.join(f'{key}: {value}' for key, value in fields.items())} }}"
    return f"error: {name}" + ("" if fields is None else f"({json.dumps(fields)})")


def from_python(*words):
    """The example prints an error as Python does: KvError.Conflict(expected=1, found=2)."""
    def translated(line):
        if not line.startswith("error: KvError."):
            return line
        name, _, inside = line.removeprefix("error: KvError.").removesuffix(")").partition("(")
        return as_rust(name, dict(pair.split("=") for pair in inside.split(", ")) if "=" in inside else inside.strip("'") or None)

    status, lines = printed(sys.executable, ROOT / "examples/python/kv_client.py", NODE, *words)
    return status, list(map(translated, lines))


def from_shell(options, verb, first, *rest):
    """Without the option --definition, rpcnet-call asks the server for the types."""
    def translated(line):
        value = json.loads(line) if line.startswith("{") else {}
        if "Err" in value:
            return as_rust(*(next(iter(value["Err"].items())) if isinstance(value["Err"], dict) else (value["Err"], None)))
        return "{key}={value} v{version}".format(**value.get("Ok", value)) if value else line

    request = {"prefix": first, **({"limit": int(rest[0])} if rest else {})} if verb == "scan" else {"key": first}
    if verb == "put":
        request.update(value=rest[0], if_version=int(rest[1]) if rest[1:] else None)
    status, lines = printed(ROOT / BUILD / "tools/rpcnet-call", NODE, "--json", f"Kv.{verb}", json.dumps(request), *options)
    return status, list(map(translated, lines))


def build(work):
    """Returns the command of each server, and a function for each client."""
    generate_python("examples/kv.rpc.rs", use_package(work))
    run(f"{BUILD}/tools/rpcnet-gen/rpcnet-gen", "--input", "examples/kv.rpc.rs", "--output", work)
    in_c = {side: work / f"kv-{side}" for side in ("server", "client")}
    for side, library in ("server", "sdk/app/librpcnet-app.a"), ("client", "sdk/client/librpcnet.a"):
        run("gcc", "-Iinclude", f"-I{work}", "-o", in_c[side], f"examples/kv_{side}.c", work / "kv/types.c", work / f"kv/{side}.c",
            f"{BUILD}/lib/codec/librpcnet-codec.a", f"{BUILD}/{library}", "-lssl", "-lcrypto", "-lyyjson")
    return ({"C": [in_c["server"]], "Python": [sys.executable, "examples/python/kv_server.py"], "Rust": [rust_programs.kv_server()]},
            {"C": partial(printed, in_c["client"], NODE), "Python": from_python, "Rust": partial(printed, rust_programs.kv_client(), NODE)})


@fixture(scope="module")
def scene():
    with work_directory() as work:
        servers, clients = build(work)
        be_alone(work)
        with dev_node(work):
            os.environ["PATH"] = f"{ROOT / BUILD}/tools/rpcnet-gen:{os.environ['PATH']}"
            os.environ["RPCNET_CA"] = f"{os.environ['XDG_STATE_HOME']}/rpcnet/node.crt"
            yield work, servers, clients


@fixture(scope="module", params=["C", "Python", "Rust"])
def clients(scene, request):
    """The server of one language runs for them."""
    (work, servers, others), language = scene, request.param
    shell = partial(from_shell, ["--definition", "examples/kv.rpc.rs"] if language == "Rust" else [])
    with Program(work / f"{language}.log", *servers[language]) as server:
        until(lambda: all(shell(*words)[1][0].startswith("error: ") for words in (["get", ""], ["put", "", ""], ["scan", ""])), PATIENCE_S,
              lambda: f"{shell('get', '')}; {server.log()}")
        yield {**others, "shell": shell}
        server.process.terminate()
        server.wait()


@case
@each("name", ["C", "Python", "Rust", "shell"])
def pair(clients, name):
    for words, lines in SCRIPT:
        wanted = int(lines[0].startswith("error: ")), [line.replace("@", name) for line in lines]
        got = clients[name](*(word.replace("@", name) for word in words))
        check(got == wanted, f"{words}: {got} in place of {wanted}")


if __name__ == "__main__":
    sys.exit(main(__doc__, crate=True))
