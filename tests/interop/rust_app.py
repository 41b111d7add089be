#!/usr/bin/env python3
"""usage: tests/interop/rust_app.py [--long] [CASE...]

Services on the crate rpcnet-app run behind a node, and librpcnet calls them.

--long: also installs the crate by its git URL, in a project outside the tree. That builds the last commit, and needs the
crates' registry.

example: tests/interop/rust_app.py panics
"""
import contextlib
import difflib
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, long_case, main
from entry import ROOT, enter
from nodes import PATIENCE_S, check, run, until
from toolchain import Crate

enter(crate=True)
import rust_programs  # noqa: E402
from with_context import CANCELLED, END, ERROR, OK, TIMEOUT, Answer, Client  # noqa: E402

TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
FAILED_ITEM = b"Error processing request"


def same(got, wanted):
    check(got == wanted, f"{str(got)[:300]} instead of {str(wanted)[:300]}")


class Rig:
    """The node and a client. This process is in a place beside the node."""

    def __init__(self, world):
        self.work, self.cert, self.node = Path(world.work), f"{world.certs}/node.crt", world.add("node")
        self.node.configure(tls={"ca": self.cert})
        self.node.launch()
        self.home = os.open("/proc/self/ns/net", os.O_RDONLY)
        self.place = world.place().move_in()
        self.node.wait_ready()
        self.client = Client(self.node.addr, ca=self.cert, cert=self.cert, key=f"{world.certs}/node.key")
        self.env = {**os.environ, "RPCNET_APP_SOCKET": f"{self.node.directory}/run/app.sock", "RPCNET_CA": self.cert, "RUST_BACKTRACE": "0"}

    @contextlib.contextmanager
    def serving(self, program, *words, methods=("same",), **env):
        with open(self.work / "app.log", "wb") as log:
            process = subprocess.Popen([program, *words], stdout=log, stderr=log, env={**self.env, **env})
        try:
            until(lambda: set(methods) <= self.methods(), PATIENCE_S, self.log)
            yield process
        finally:
            process.kill()
            process.wait()
            until(lambda: not self.methods(), PATIENCE_S, "the node has noticed the end")

    @contextlib.contextmanager
    def service(self, *words, **env):
        with self.serving(rust_programs.application("sdk/rust/tests/service.rs"), *words, **env) as process:
            self.await_line("serving")
            yield process

    def methods(self):
        return {method["name"] for app in self.node.ask("apps")["applications"] for method in app["methods"]}

    def log(self):
        return (self.work / "app.log").read_text(encoding="utf-8")

    def await_line(self, line):
        until(lambda: f"{line}\n" in self.log(), PATIENCE_S, lambda: f"{line} in {self.log()}", 0.01)


@fixture(scope="module")
def rig(shared_world):
    yield (made := Rig(shared_world))
    made.client.close()


@case
def answers_and_errors(rig):
    with rig.service():
        for params in (b"", b"x", os.urandom(3_000_000)):
            same(rig.client.call("same", params), Answer(OK, "OK", params))
        same(rig.client.call("sum", b"\xff\x02").data, b"\x01\x01")
        same(rig.client.call("sum", b"\xff"), Answer(ERROR, "INVALID_ARGUMENT", b"Serialization error: io error: unexpected end of file"))
        same(rig.client.call("old_error"), Answer(ERROR, "DEADLINE_EXCEEDED", b"Request timeout"))
        same(rig.client.call("typed_error"), Answer(ERROR, "NOT_FOUND", b"Stream error: Some(7)", details=b"\x01\x07"))
        for name in ("later", "typed_error", "as_told"):  # a new name, a new handler, a new kind
            rig.client.call("add_method", name.encode())
            same(rig.client.call(name).data, b"added")
        rig.client.call("add_method", b"health")
        check("health" in rig.log() and rig.client.call("same").status == OK, f"a refused name: {rig.log()}")


@case
def context(rig):
    with rig.service():
        answer = rig.client.call("context", timeout_ms=20_000, metadata={"token": b"a\0b"}, trace=TRACE, trace_state=b"k=v")
        left_ms, address, names, *trace = answer.data.decode().split("|")
        check(0 < int(left_ms) < 20_000 and "dns:localhost" in names.split(), answer)
        same((address, trace, answer.metadata), (rig.place.ip4, [TRACE, "k=v"], {"seen": b"a\0b"}))
        with rig.client.stream("as_told", metadata={"token": b"t"}) as stream:
            same(stream.rest(b"token")[0], [b"t"])
        with rig.client.stream("greets") as stream:
            same((stream.metadata().metadata, stream.metadata(), stream.rest(b"hi")[0]), ({"session": b"7"}, None, [b"hi"]))
        same(rig.client.call("sum", b"[1,2]", metadata={"content-type": b"application/json"}).code, "UNIMPLEMENTED")
        same(rig.client.call("sum", b"\xff\x02", metadata={"content-type": b"application/json"}).data, b"\x01\x01")


@case
def panics(rig):
    panicked = Answer(ERROR, "INTERNAL", b"Internal error: the handler panicked")
    with rig.service(), rig.client.stream("as_told") as bystander:
        _, waiting = rig.client.start("await_file", bytes(rig.work / "after the panics"))
        rig.await_line("began await_file")
        same(rig.client.call("panic"), panicked)
        same(rig.client.call("panic_later"), panicked)
        with rig.client.stream("as_told") as stream:
            same(stream.rest(b"one", b"panic", b"two"), ([b"one"], panicked))
        (rig.work / "after the panics").touch()
        same(until(lambda: waiting, PATIENCE_S, "the other call goes on")[0], [Answer(OK, "OK", b"there")])
        same(bystander.rest(b"one")[0], [b"one"])


@case
def cancellation(rig):
    with rig.service():
        for method in ("hang", "block"):
            number, answers = rig.client.start(method, method.encode())
            rig.await_line(f"began {method}")
            same(rig.client.call("same", b"meanwhile").data, b"meanwhile")
            rig.client.cancel(number)
            rig.await_line(f"dropped {method}")
            same(until(lambda answers=answers: answers, PATIENCE_S, "an answer")[0][0].status, CANCELLED)
        same(rig.client.call("hang", b"late", timeout_ms=200).status, TIMEOUT)
        until(lambda: rig.log().count("began late") == rig.log().count("dropped late"), PATIENCE_S, rig.log)
    with rig.service("finish"):
        number, _ = rig.client.start("outlive", b"outlive")
        rig.await_line("began outlive")
        rig.client.cancel(number)
        rig.await_line("finished")


@case
def quick_calls(rig):
    """A method that answers at once moves to the crate's own thread. It loses nothing there, and leaves when it blocks."""
    def once_quick(attempt):
        def after_a_burst():
            burst = [rig.client.start("quick", b"one")[1] for _ in range(200)]
            until(lambda: all(burst), PATIENCE_S, "the answers", 0.001)
            return attempt()

        return until(after_a_burst, PATIENCE_S, "the method is quick", 0)[0][0]

    def call(command, **options):
        return once_quick(lambda: (answer := rig.client.call("quick", command, **options)).data != b"task" and [answer])

    def start_and_cancel(command):
        def begin():
            number, answers = rig.client.start("quick", command)
            until(lambda: answers or f"began {command.decode()}" in rig.log(), PATIENCE_S, rig.log, 0.001)
            return not answers and [number]

        rig.client.cancel(once_quick(begin))
        rig.await_line(f"dropped {command.decode()}")

    with rig.service():
        same(rig.client.call("quick").data, b"task")
        same(call(b"one"), Answer(OK, "OK", b"one"))
        same(call(b"error"), Answer(ERROR, "INTERNAL", b"Internal error: an item"))
        same(call(b"token", metadata={"token": b"t"}).data, b"t")
        same(call(b"context", timeout_ms=20_000, metadata={"token": b"t"}).metadata, {"early": b"1", "seen": b"t"})
        same(call(b"sleep").data, b"sleep")
        for command in (b"panic", b"panic_later"):
            same(call(command), Answer(ERROR, "INTERNAL", b"Internal error: the handler panicked"))
        start_and_cancel(b"hang")
        start_and_cancel(b"block")
        same(rig.client.call("quick").data, b"task")
    with rig.service("tasks"):
        same({rig.client.call("quick").data for _ in range(500)}, {b"task"})


@case
def streams(rig):
    with rig.service(), rig.client.stream("as_told") as goes_on, rig.client.stream("as_told") as ends, rig.client.stream("last_fails") as last:
        items, end = goes_on.rest(b"one", b"error", b"two")
        same((items, end.status), ([b"one", FAILED_ITEM, b"two"], END))
        same(ends.rest(b"one", b"status", b"two"), ([b"one"], Answer(ERROR, "ABORTED", "the whole\ufffdstream".encode())))
        same(last.rest(), ([FAILED_ITEM, b"one"], Answer(ERROR, "INTERNAL", b"Internal error: an item")))


@case
def cut_uploads(rig):
    """No reader takes a cut upload for a whole one, and none waits for ever."""
    readers = ("inline", "spawned", "thread")
    with rig.service():
        for method in readers:
            with rig.client.stream(method) as stream:
                stream.send(b"block" if method == "inline" else b"first")
                rig.await_line(f"{method} has 5")
            rig.await_line(f"dropped {method}")
        with rig.client.stream("left_behind") as stream:
            same(stream.next().status, END)
        rig.await_line("dropped left_behind")
        with rig.client.stream("watchful") as stream:
            same(stream.next().data, b"begun")
        rig.await_line("watchful cleans up")
        check("whole" not in rig.log() and "panicked" not in rig.log(), rig.log())
        for method in readers:
            with rig.client.stream(method) as stream:
                same(stream.rest(b"one", b"two")[0], [b"whole"])


@case
def flow_control(rig):
    """A caller that does not read is held back in the end, and then loses nothing."""
    with rig.service():
        with rig.client.stream("as_told") as stream:
            sent = []
            while len(sent) < 4000 and stream.send(item := len(sent).to_bytes(4) * 5000, wait_ms=300):
                sent.append(item)
            check(len(sent) < 4000, "80 MB were taken")
            same(stream.rest()[0], sent)
        with rig.client.stream("endless") as stream:
            check(all(stream.next().data == b"endless" * 1000 for _ in range(500)), "the items of an endless stream")
        rig.await_line("dropped endless")


@case
def draining(rig):
    with rig.service() as process:
        _, answers = rig.client.start("await_file", bytes(rig.work / "drained"), timeout_ms=PATIENCE_S * 2000)
        rig.await_line("began await_file")
        process.terminate()
        until(lambda: "leaving" in rig.node.ctl("apps"), PATIENCE_S, "the drain begins")
        late, waits = rig.client.start("same", timeout_ms=3_600_000)  # it could prolong the drain, and the next one cannot
        same((rig.client.call("same", timeout_ms=PATIENCE_S * 500).status, waits, process.poll()), (OK, [], None))
        rig.client.cancel(late)
        (rig.work / "drained").touch()
        same((process.wait(PATIENCE_S), until(lambda: answers, PATIENCE_S, "the answer")[0]), (0, [Answer(OK, "OK", b"there")]))
    for signals, drain_ms in (([signal.SIGINT], "50"), ([signal.SIGTERM, signal.SIGINT], "600000")):
        with rig.service(DRAIN_MS=drain_ms) as process:
            _, answers = rig.client.start("hang", b"hang")
            rig.await_line("began hang")
            for number in signals:
                process.send_signal(number)
            check(process.wait(PATIENCE_S) == 1 and "calls in progress: 1" in rig.log(), rig.log())
            same("with_drain_timeout" in rig.log(), len(signals) == 1)
            same(until(lambda answers=answers: answers, PATIENCE_S, "an answer")[0][0].code, "UNAVAILABLE")


def echoes(rig, program):
    with rig.serving(program, methods=("worker.echo", "worker.echo_stream")), rig.client.stream("worker.echo_stream") as stream:
        same((rig.client.call("worker.echo", b"hello").data, stream.rest(b"a", b"b")[0]), (b"hello", [b"a", b"b"]))


@case
def worker(rig):
    before, after = ((ROOT / "examples" / name).read_text(encoding="utf-8").splitlines() for name in ("worker.rs", "worker_app.rs"))
    marks = [line[0] for line in difflib.ndiff(before, after)]
    print(f"# worker_app.rs has {marks.count('+')} lines that worker.rs lacks, and lacks {marks.count('-')} of its lines")
    check(marks.count("+") <= 10, "more than 10 lines differ")
    echoes(rig, rust_programs.application("examples/worker_app.rs"))


@case
def key_value(rig):
    def call(*words):
        return subprocess.run([rust_programs.kv_client(), rig.node.addr, *words], env=rig.env, capture_output=True, text=True, check=False).stdout

    with rig.serving(rust_programs.kv_server(), methods=("Kv.get", "Kv.put", "Kv.scan")):
        same([call("put", "a", "1"), call("put", "a", "2", "7"), call("get", "b"), call("scan", "a"), call("scan", "b")],
             ["a=1 v1\n", "error: Conflict { expected: 7, found: 1 }\n", 'error: NotFound("b")\n', "a=1 v1\n", 'error: NotFound("b")\n'])


@case
def generated(rig):
    """The server that the published crate's generator writes compiles unchanged, if rpcnet-app has the name rpcnet."""
    main = rig.work / "generated.rs"
    run(Crate().generator, rig.work, ROOT / "examples/greeting.rpc.rs")
    main.write_text("""mod greeting { pub mod server; pub mod types; }
use greeting::{server::*, types::*};
struct Greeter;
#[async_trait::async_trait]
impl GreetingHandler for Greeter {
    async fn greet(&self, request: GreetRequest) -> Result<GreetResponse, GreetingError> { Ok(GreetResponse { message: request.name }) }
}
#[tokio::main]
async fn main() -> Result<(), rpcnet::RpcError> { GreetingServer::new(Greeter, Default::default()).serve().await }
""", encoding="utf-8")
    run("rustc", "--edition=2021", "--emit=metadata", main, *rust_programs.linking("rpcnet"), "--out-dir", rig.work)
    run("rustc", "--edition=2024", main, *rust_programs.linking("rpcnet"), "-o", rig.work / "generated")
    with rig.serving(rig.work / "generated", methods=("Greeting.greet",)):
        name = (3).to_bytes(8, "little") + b"Ada"
        same(rig.client.call("Greeting.greet", name).data, name)


@case
def edition_2021(rig):
    """Programs of edition 2021 can use all that earlier releases have offered. tests/tidy/lint.py checks edition 2024."""
    run("rustc", "--edition=2021", "--emit=metadata", ROOT / "tests/released/rust_api.rs", *rust_programs.linking(),
        *rust_programs.libraries("futures_core"), "--out-dir", rig.work)


@case
def node_away(rig):
    program = rust_programs.application("sdk/rust/tests/service.rs")
    done = subprocess.run([program], env={**rig.env, "RPCNET_APP_SOCKET": "/nowhere/app.sock"}, capture_output=True, text=True, check=False)
    check(done.returncode == 1 and "/nowhere/app.sock" in done.stderr, done)
    with rig.service():
        rig.client.start("hang", b"hang")
        rig.await_line("began hang")
        rig.node.kill()
        rig.await_line("dropped hang")
        rig.node.launch()
        rig.node.wait_ready()
        rig.await_line("attached to the node again")
        until(lambda: rig.client.call("same", timeout_ms=2000).status == OK, PATIENCE_S, "calls work again")


@long_case
def git_url(rig):
    project = rig.work / "project"
    (project / "src").mkdir(parents=True)
    shutil.copy(ROOT / "examples/worker_app.rs", project / "src/main.rs")
    repository = run("git", "-C", ROOT, "-c", "safe.directory=*", "rev-parse", "--path-format=absolute", "--git-common-dir", "HEAD").split()
    (project / "Cargo.toml").write_text(f"""[package]
name = "project"
edition = "2024"

[dependencies]
futures = {{ version = "0.3", default-features = false }}
rpcnet-app = {{ git = "file://{repository[0]}", rev = "{repository[1]}" }}
tokio = {{ version = "1", features = ["macros", "rt-multi-thread"] }}
""", encoding="utf-8")
    run("nsenter", f"--net=/proc/{os.getpid()}/fd/{rig.home}", "cargo", "build", "--target-dir", ROOT / "build/rust-git-target", cwd=project)
    program = ROOT / "build/rust-git-target/debug/project"
    check("rpcnet" not in run("ldd", program), "it needs a library of ours")
    echoes(rig, program)


if __name__ == "__main__":
    sys.exit(main(__doc__))
