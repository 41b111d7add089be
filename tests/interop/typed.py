#!/usr/bin/env python3
"""usage: tests/interop/typed.py [CASE...]

The published crate's five example definitions, and the two of its cluster example. Its own generator
makes a Rust client and server of each file, and rpcnet-gen a client and a server in C. All follow one
script, with each method and each error. Each side prints the values that it gets. What Rust prints with
Rust is what the other three pairs have to print.

example: tests/interop/typed.py
"""
import json
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, each, fixture, main
from entry import ROOT
from nodes import PATIENCE_S, check, run, until
from toolchain import WARNINGS, Crate, cached_rustc, cc, generate, install, side_by_side

HERE = ROOT / "tests/interop/typed"
ODD = "\"Zoë\" 'n'\t\\ \u0301\u200b\x7f 🦀"
LONG = [i * 7 % 256 for i in range(70_000)]
U64, I64 = 2**64 - 1, -2**63

# method: request, response, errors. Services stay together, and Inference comes last.
CALLS = {
    "Greeting.greet": ({"name": ODD}, {"message": ""}, ["EmptyName", {"InvalidInput": ODD}]),
    "Calculator.add": ({"a": I64, "b": 1}, {"result": -1}, ["Overflow"]),
    "Calculator.subtract": ({"a": 5, "b": -7}, {"result": 12}, [{"InvalidInput": ""}]),
    "Calculator.multiply": ({"a": 2**31, "b": 2**31}, {"result": 2**62}, []),
    "Calculator.divide": ({"dividend": 1e300, "divisor": -0.0}, {"result": 1 / 3}, ["DivisionByZero"]),
    "Echo.echo": ({"message": "x" * 5000, "times": 2**32 - 1}, {"echoed_message": ODD * 300}, ["TooManyRepetitions", "EmptyMessage"]),
    "Echo.binary_echo": ({"data": LONG}, {"data": LONG[::-1]}, ["DataTooLarge"]),
    "FileTransfer.upload_chunk": ({"file_id": "f", "chunk_number": 1, "total_chunks": 2, "data": []}, {"success": True, "bytes_received": U64},
                                  ["ChunkTooLarge", {"StorageError": "disk\nfull"}]),
    "FileTransfer.download_chunk": ({"file_id": "f", "chunk_number": 9}, {"data": [0, 255], "chunk_number": 9, "is_last_chunk": False}, ["ChunkOutOfRange"]),
    "FileTransfer.get_file_info": ({"file_id": ""}, {"file_id": "g", "total_size": 2**40, "total_chunks": 3, "chunk_size": 4}, ["FileNotFound", "InvalidFileId"]),
    "ConcurrentDemo.compute": ({"task_id": "t", "iterations": U64}, {"task_id": "t", "result": 1, "duration_ms": 2}, ["InvalidParameters"]),
    "ConcurrentDemo.async_task": ({"task_id": "u", "delay_ms": 3}, {"task_id": "u", "completed_at": 4}, ["TaskTimeout"]),
    "ConcurrentDemo.increment": ({"amount": -5}, {"new_value": I64}, []),
    "ConcurrentDemo.get_counter": (None, {"value": 6}, ["SystemOverload"]),
    "DirectorRegistry.get_worker": ({"connection_id": None, "prompt": "p"},
                                    {"success": True, "worker_addr": "[::1]:62001", "worker_label": None, "connection_id": "c", "message": None},
                                    ["NoWorkersAvailable", {"InvalidRequest": ODD}]),
}
ITEMS = [("ok", {"Connected": {"worker": "w", "connection_id": "c"}}), ("ok", {"Token": {"text": ODD, "sequence": U64}}), ("err", {"WorkerFailed": ODD}),
         ("ok", {"Error": {"message": "m"}}), ("err", {"InvalidRequest": ""}), ("ok", "Done")]
SCRIPT = [(method, request, *answer) for method, (request, response, errors) in CALLS.items() for answer in [("ok", response), *(("err", e) for e in errors)]]
SCRIPT += [("Inference.generate", {"connection_id": "c", "prompt": f"p{i}"}, *item) for i, item in enumerate(ITEMS)]


def snake(name):
    return re.sub("(?<=.)([A-Z])", r"_\1", name).lower()


class Definition:
    def __init__(self, path):
        text = path.read_text(encoding="utf-8")
        self.path, self.module, self.name = path, path.name.split(".")[0], re.search(r"pub trait (\w+)", text)[1]
        self.methods = re.findall(r"async fn (\w+)\(&self, request: (\w+)\) -> Result<(\w+), (\w+)>", text)

    def in_c(self, name):
        return f"{snake(self.name)}_{snake(name).removeprefix(snake(self.name) + '_')}"


def rust_peer(work, crate, unary, inference):
    run(crate.generator, work, *(d.path for d in [*unary, inference]))
    (work / "inference/client.rs").write_text("", encoding="utf-8")
    services = "\n".join(f'{d.module} {d.name}Handler {d.name}Server {d.name}Client "{d.name}" [{" ".join(" ".join(m) for m in d.methods)}]' for d in unary)
    modules = "".join(f"mod {d.module};\n" for d in [*unary, inference])
    (work / "main.rs").write_text(f"{(HERE / 'peer.rs').read_text(encoding='utf-8')}{modules}services! {{\n{services}\n}}\n", encoding="utf-8")
    # The crate's generator writes its items in a random order, so the definitions stand for the modules.
    definitions = [d.path.read_text(encoding="utf-8") for d in [*unary, inference]]
    return cached_rustc(work / "peer", work / "main.rs", sorted(crate.options), definitions)


def c_peer(work, unary, inference):
    directories = [generate(d.path, work) for d in [*unary, inference]]
    methods = " ".join(f'X("{d.name}.{m[0]}", {snake(d.name)}_{m[0]}, {", ".join(map(d.in_c, m[1:]))})' for d in unary for m in d.methods)
    serve = ", ".join(f"{snake(d.name)}_serve(app, &(struct {snake(d.name)}_service){{ {', '.join(f'.{m[0]} = on_{snake(d.name)}_{m[0]}' for m in d.methods)} }})" for d in unary)
    includes = "".join(f'#include "{d.name}/{d.name}.h"\n' for d in directories)
    (work / "main.c").write_text(f'{includes}#define METHODS(X) {methods}\n#define SERVE(app) {serve}\n#include "{HERE}/peer.h"\n', encoding="utf-8")
    run("clang", *WARNINGS, "-fsyntax-only", f"-I{work}", *run("pkg-config", "--cflags", "rpcnet-codec").split(), *work.glob("*/*.c"))
    sources = [d / name for d in directories for name in ("types.c", "server.c", "client.c")]
    return cc(work / "peer", ["rpcnet", "rpcnet-app"], "-D_DEFAULT_SOURCE", "-fsanitize=address,undefined", "-fno-sanitize-recover", work / "main.c", *sources)


class Scene:
    def __init__(self, world):
        self.world, self.work, self.cert = world, Path(world.work), f"{world.certs}/node.crt"
        self.caller, self.host, self.node = world.place(), world.place(), world.add("node")
        self.script, self.peers = self.work / "script", {}
        self.script.write_text("".join(f"{m}\t{json.dumps(request)}\t{kind}\t{json.dumps(answer)}\n" for m, request, kind, answer in SCRIPT), encoding="utf-8")

    def build(self):
        install(self.work)
        crate = Crate()
        examples = list(crate.sources.glob("examples/*/*.rpc.rs"))
        check(len(examples) == 5, f"the crate has {examples}")
        by_name = {d.name: d for d in map(Definition, [*examples, *HERE.glob("*.rpc.rs")])}
        unary = [by_name[name] for name in dict.fromkeys(method.split(".")[0] for method in CALLS)]
        check({f"{d.name}.{m[0]}" for d in by_name.values() for m in d.methods} == CALLS.keys(), "the script leaves out a method")
        self.peers["Rust"], self.peers["C"] = side_by_side(lambda: rust_peer(self.work / "rust", crate, unary, by_name["Inference"]),
                                                           lambda: c_peer(self.work / "c", unary, by_name["Inference"]))
        self.node.start()

    def talk(self, client, server):
        """Returns the lines of both sides."""
        log, addr = self.work / "server.out", self.node.addr if server == "C" else f"{self.host.ip4}:8080"
        words = [] if server == "C" else [self.cert, f"{self.world.certs}/node.key", addr]
        with open(log, "wb") as out:
            process = self.host.popen(self.peers[server], "serve", self.script, *words, stdout=out, stderr=out,
                                      env={**os.environ, "RPCNET_APP_SOCKET": f"{self.node.directory}/run/app.sock"})
        try:
            until(lambda: b"listening" in log.read_bytes(), PATIENCE_S, log.read_bytes)
            answers = self.caller.run(self.peers[client], "call", self.script, self.cert, addr, timeout=PATIENCE_S)
        finally:
            process.terminate()
            check(process.wait() == 0 or server == "Rust", log.read_bytes()[-1000:])
        return [line for line in log.read_text(encoding="utf-8").split("\n")[:-1] if "listening" not in line], answers.split("\n")[:-1]


@fixture(scope="module")
def scene(shared_world):
    """The seven definitions have to compile without a warning."""
    (made := Scene(shared_world)).build()
    return made


@fixture(scope="module")
def reference(scene):
    return scene.talk("Rust", "Rust")


@case
def rust_calls_rust(reference):
    requests, answers = reference
    check(len(requests) == len(answers) == len(SCRIPT), f"{len(requests)} requests and {len(answers)} answers of {len(SCRIPT)}: {[r[:80] for r in requests]}")
    check("Stream error: DivisionByZero" in answers and "Ok(Done)" in answers, [a[:80] for a in answers])


@case
@each("client, server", [("Rust", "C"), ("C", "Rust"), ("C", "C")])
def same_answers(scene, reference, client, server):
    for got, wanted in zip(scene.talk(client, server), reference):
        for ours, theirs in zip([*got, "the end"], [*wanted, "the end"]):
            check(ours == theirs, f"{ours[:300]} instead of {theirs[:300]}")


if __name__ == "__main__":
    sys.exit(main(__doc__, crate=True))
