"""The parts of bench/run that measure the libraries for users' programs. parts.py explains what a part is."""
import json
import os
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

from figures import Part, Round
from guide_codecs import GUIDE_CODECS
from loads import Load, crate_client, rpcnet_bench
from parts import Bench, in_turn
from servers import ALLOCATOR, ROOT, Node, Published, cpu_s

# servers.py has put tests/harness on the path.
import rust_programs
from nodes import run
from python_site import Program, be_alone, dev_node
from toolchain import Crate, cc, generate, install, side_by_side

GRPCIO = "grpcio==1.86.1"
PYTHON_WARMUP_S = 0.5


def without_errors(b: Bench, server: Any, load: Load, caller: Any = None) -> Round:
    figures: Round = b.call(server, load, caller)
    if figures["errors"]:
        sys.exit(f"{figures['errors']} calls failed")
    return figures


def client(b: Bench) -> Part:
    """Several clients call the same node: the Rust crate's (published), librpcnet in an event loop, with its
    own thread, and blocking, and rpcnet-bench without the library (internal).

    The clients sleep while they wait; thread does so after the library's default of 20 us. With one call
    at a time, blocking and internal busy-poll: they are there for their latency. A client's CPU time includes
    what the kernel does to deliver its datagrams to the node: over a veth, the sender does that work."""
    def ours(*words: str, **changes: Any) -> Any:
        return lambda build, certs, addr, load, seconds: [*rpcnet_bench(build, certs, addr, replace(load, **changes), seconds), *words]

    def one(node: Node, outstanding: int, caller: Any) -> Round:
        m = without_errors(b, node, Load(outstanding=outstanding), caller)
        return {**m, "rps_per_cpu": 100 * m["rps"] / m["client_cpu_pct"]}

    always = {"published": crate_client, "loop": ours("--library=loop")}
    callers = {64: {**always, "thread": ours("--library=thread", spin_us=20), "internal": ours(spin_us=0)},
               1024: {**always, "internal": ours(spin_us=0)},
               1: {**always, "blocking": ours("--library=blocking"), "internal": ours()}}
    b.fields["payload_bytes"] = Load.payload
    with b.servers(Node) as (node,):
        yield in_turn({str(n): {name: partial(one, node, n, caller) for name, caller in some.items()} for n, some in callers.items()})


class Behind(Node):
    """A node and its application in Rust."""
    name = "rpcnet-app"
    app: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        program = rust_programs.application("examples/worker_app.rs", optimised=True)
        super().start()
        self.app = subprocess.Popen(["taskset", "-c", "0", "env", f"LD_PRELOAD={ALLOCATOR}", f"RPCNET_APP_SOCKET={self.node.directory}/run/app.sock", program])
        self.wait_for(lambda: '"worker.echo"' in json.dumps(self.ask("apps")))

    def stop(self) -> None:
        if self.app is not None:
            self.app.kill()
            self.app.wait()
        super().stop()

    def pids(self) -> list[int]:
        return [*super().pids(), *([self.app.pid] if self.app else [])]


def rust_app(b: Bench) -> Part:
    """The same echo handler runs in the Rust crate's own server, and with the crate rpcnet-app behind a node.
    The application shares core 0 with its node. CPU time is that of all their processes."""
    loads = {"1 x 1": Load(outstanding=1), "1 x 64": Load(), "1 x 1,024": Load(outstanding=1024), "100 x 1": Load(connections=100, outstanding=1)}
    b.fields["payload_bytes"] = Load.payload
    with b.servers(Published, Behind) as servers:
        yield in_turn({name: {s.name: partial(without_errors, b, s, replace(load, method="worker.echo") if isinstance(s, Behind) else load) for s in servers}
                       for name, load in loads.items()})


def with_wheels(work: Path, wheel: str, peer: str = GRPCIO) -> Path:
    """Returns a Python that has our package, grpcio and the peer. The first run downloads them."""
    kept, interpreter = ROOT / "build" / peer.replace("==", "-"), work / "venv/bin/python"
    if not kept.exists():
        run("pip", "download", "--quiet", "--only-binary=:all:", "--dest", f"{kept}.part", GRPCIO, peer)
        Path(f"{kept}.part").rename(kept)
    run("python3", "-m", "venv", "--without-pip", work / "venv")
    run("pip", "--python", interpreter, "install", "--quiet", "--no-index", "--find-links", kept, GRPCIO, peer, wheel)
    return interpreter


def line_of(caller: subprocess.Popen[str]) -> str:
    assert caller.stdout
    return caller.stdout.readline() or sys.exit("the client has failed")


def python_round(caller: subprocess.Popen[str], service: int, node: list[int], seconds: float) -> Round:
    programs = {"client_us": [caller.pid], "service_us": [service], "node_us": node}
    before = {key: cpu_s(pids) for key, pids in programs.items()}
    print(seconds, file=caller.stdin, flush=True)
    calls, took_s = map(float, line_of(caller).split())
    used_s = {key: cpu_s(pids) - before[key] for key, pids in programs.items()}
    return {"rps_per_cpu": calls / sum(used_s.values()), "rps": calls / took_s, **{key: 1e6 * s / calls for key, s in used_s.items()}}


def python(b: Bench) -> Part:
    """A client in Python calls a service in Python, which returns the 64 bytes that it gets. The node is
    `rpcnetd --dev`, so our package and grpcio both use the kernel's sockets on loopback.

    threads: a blocking client in each thread, and a handler with def. asyncio: a task for each call at a time,
    and a handler with async def."""
    program = [with_wheels(b.work, b.options.wheel), "bench/peers/python_echo.py"]
    b.fields.update(python=sys.version.split()[0], peer=GRPCIO, node=b.build)
    cases: dict[str, dict[str, Any]] = {}
    with mock.patch.dict(os.environ), ExitStack() as stack:
        be_alone(b.work)
        node = list(map(int, run("pgrep", "--session", stack.enter_context(dev_node(b.work)).process.pid).split()))
        for who in ("rpcnet", "grpcio"):
            for style, most in (("asyncio", 64), ("threads", 16)):
                service = stack.enter_context(Program(f"{b.work}/{who}-{style}.log", *program, "serve", who, style, b.work))
                service.awaits("ready")
                for at_a_time in (most, 1):
                    caller = subprocess.Popen([*map(str, (*program, "call", who, style, b.work, at_a_time))], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
                    stack.callback(caller.kill)
                    line_of(caller)
                    one = partial(python_round, caller, service.process.pid, node if who == "rpcnet" else [])
                    one(PYTHON_WARMUP_S)
                    cases.setdefault(f"{style}, {at_a_time}", {})[who] = partial(one, b.seconds)
        yield in_turn(cases)


def codec_programs(work: Path) -> Any:
    """The C is compiled with gcc -O2, the Rust with opt-level 3 as one unit. Both use the C library's malloc."""
    install(work)
    sources = ROOT / "bench/codecs"
    definition = sources / "catalog.rpc.rs"
    types = definition.read_text(encoding="utf-8").split("\n", 1)[1].split("#[rpcnet::service]")[0]
    (work / "main.rs").write_text((sources / "crates.rs").read_text(encoding="utf-8") + types, encoding="utf-8")
    return side_by_side(lambda: Crate("interop-optimised").rustc(work / "crates", work / "main.rs", "-Copt-level=3", "-Ccodegen-units=1"),
                        lambda: cc(work / "ours", [], "-O2", "-D_DEFAULT_SOURCE", f"-I{work}", sources / "ours.c", generate(definition, work) / "types.c"))


def serialization(b: Bench) -> Part:
    """The C of rpcnet-gen and the Rust crates encode and decode a struct of 10 KB with 590 fields.

    encode: into a new buffer, which is freed again. kept: into a buffer that is there already, as a handler's
    response is. decode: checks all UTF-8, and frees the value again. Our texts point into the message; the
    crates allocate each String, as the published crate's generated code does."""
    unread: dict[tuple[Path, str], Round] = {}  # one run of a program measures all codecs

    def one(program: Path, codec: str) -> Round:
        if (program, codec) not in unread:
            for name, size, *times in map(str.split, run("taskset", "-c", "1", program, b.work / "value", b.seconds).splitlines()):
                unread[program, name] = {"bytes": int(size), **{key: float(ns) / 1e3 for key, ns in zip(("encode_us", "kept_us", "decode_us"), times, strict=True)}}
        return unread.pop((program, codec))

    with mock.patch.dict(os.environ):
        programs = codec_programs(b.work)
        yield in_turn({codec: {**{program.name: partial(one, program, codec) for program in programs}, "guide": claimed.copy}
                       for codec, claimed in GUIDE_CODECS.items()})
