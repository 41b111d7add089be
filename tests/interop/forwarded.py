#!/usr/bin/env python3
"""Published workers behind a director of ours: three clients make their calls there, a worker dies
and comes back, and another is slow."""

import argparse
import concurrent.futures
import fnmatch
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import report
from entry import ROOT
from clusters.world import TIMED, Failed, Ours, World, at_most, check, until

# Clients with their own lists of calls (--list). They pass against a node that answers itself; here
# the same calls are forwarded.
CLIENTS = {
    "rust": "{root}/build/interop-target/release/interop-client",
    "aioquic": "{root}/tests/interop/aioquic_client.py",
    "client": "{build}/tests/interop/our-client",
}

# Cases that are skipped: their results differ when calls are forwarded.
DIFFERENT = {
    "*/tick_idle": "the published server holds answers back until the client sends something",
    "rust/stream_unknown": "the published server does not answer a streaming call of an unknown method, so the client waits for its own timeout",
    "aioquic/retry": "it needs a node that sends Retry to all: tests/interop/run retry",
}

# The cases without --long: each kind of call. Cases that mostly wait, or that test only the
# connection between client and director, are left out. Only the slowest sender makes a call of 12
# MB. While a published worker reads a large request it answers no other call.
SHORT = [
    *("rust/echo_[!1]*", "rust/echo_1", "rust/echo_1[!2]*", "rust/unknown_*", "rust/fail_text", "rust/bad_params", "rust/errors_then_ok"),
    *("rust/count_stream_*", "rust/sum_stream_*", "rust/tick_duplex", "rust/err_stream", "rust/frame_sizes", "rust/concurrent_streams", "rust/mixed"),
    *("rust/early_drop", "rust/outstanding_10k"),
    *("aioquic/echo_100", "aioquic/echo_12m", "aioquic/errors", "aioquic/*_stream*", "aioquic/early_drop", "aioquic/blocked_drop"),
    *("client/echo_100", "client/echo_1m", "client/errors", "client/*_stream*", "client/early_cancel", "client/round_robin_4x1k"),
]

CASES = []


def case(shows):
    """Registers a function of (world) as a case of this program."""

    def register(run):
        CASES.append(SimpleNamespace(name=run.__name__, shows=shows, run=run))
        return run

    return register


def cluster(world, route, delays_ms=(0, 0, 0), **keys):
    """Makes a director that forwards all methods with the options `route`, and published workers
    that it knows. delays_ms: time that each worker takes for an echo. keys: of the section director."""
    director = world.part("director", "director", start=False)
    director.configure(director={"routes": [{"method": "*", **route}], **keys})
    if not TIMED and "silence_timeout" in keys:  # nor may gossip give up a silent worker sooner
        director.configure(cluster={"suspicion_multiplier": 30})
    director.start()
    workers = [world.worker(i + 1, [director], start=False) for i in range(len(delays_ms))]
    for worker, delay_ms in zip(workers, delays_ms, strict=True):
        worker.args += ["--delay", delay_ms]
        worker.launch()
    until(lambda: director.worker_ids() == {w.id for w in workers}, 30, "the director knows its workers")
    return director, workers


class Callers:
    """Published clients that make one echo after another through the director, each up to 200 a
    second. The first call of each also waits for the program's start, so it is not timed."""

    def __init__(self, world, director, count):
        self.took_s, self.errors, self.going = [], [], True
        clients = [world.client("ask", director) for _ in range(count)]
        for client in clients:
            check(client.ask("call", "echo", "hello") == "hello", "another answer")
        self.threads = [threading.Thread(target=self._run, args=(client,)) for client in clients]
        for thread in self.threads:
            thread.start()

    def _run(self, client):
        while self.going:
            start = time.monotonic()
            try:
                check(client.ask("call", "echo", "hello") == "hello", "another answer")
            except Failed as why:
                self.errors.append(str(why))
            self.took_s.append(time.monotonic() - start)
            time.sleep(0.005)

    def end(self):
        """Stops the clients; fails if a call failed. Returns the number of calls, and the longest
        time."""
        self.going = False
        for thread in self.threads:
            thread.join()
        check(not self.errors, f"{len(self.errors)} of {len(self.took_s)} calls failed: {self.errors[:1]}")
        return len(self.threads) + len(self.took_s), max(self.took_s)


@case("a worker is killed under calls that may be made twice: none fails, and once it is back it gets calls again")
def worker_killed(world):
    director, workers = cluster(world, {"idempotent": True, "try_timeout": "250ms" if TIMED else "10s"})
    callers = Callers(world, director, 4)
    try:
        until(lambda: workers[0].calls() > 10, 15, "the first worker gets calls")
        killed = time.monotonic()
        workers[0].kill()
        until(lambda: workers[0].id not in director.worker_ids(), 10, "the director misses it")
        gone_s = time.monotonic() - killed
        workers[0].launch()
        workers[0].event("ready", 30)
        _, back_s = until(lambda: workers[0].calls() > 10, 15, "it gets calls again")
    finally:
        count, longest_s = callers.end()
    world.report(f"missed after {gone_s:.1f} s, has calls {back_s:.1f} s after it is back; {count} calls, the longest {longest_s:.2f} s")
    check(longest_s < at_most(2), f"a call took {longest_s:.1f} s")


@case("a call that may not be made twice ends with an error within 5 s of its worker's restart")
def worker_killed_once(world):
    director, workers = cluster(world, {}, [0])
    client = world.client("ask", director)
    client.ask("call", "echo", "hello")
    client.send("call", "sleep", "0x" + (20_000).to_bytes(8, "little").hex())
    until(lambda: workers[0].calls() == 2, 15, "the worker has the call")
    workers[0].kill()
    workers[0].launch()
    workers[0].event("ready", 30)
    killed = time.monotonic()
    reply = client.replies.get(timeout=120)
    took_s = time.monotonic() - killed
    world.report(f"after {took_s:.1f} s: {reply.get('error')}")
    check(reply.get("error", "").startswith("Stream error: Connection error: Stream closed unexpectedly") and took_s < at_most(5), f"{reply} after {took_s:.1f} s")
    until(lambda: director.total("quic", "closed_reset"), 15, "the restart has ended the connection, and not the idle timeout")


@case("a call outlives 5 s in which its worker sends nothing")
def worker_silent(world):
    director, workers = cluster(world, {}, [0])
    client = world.client("ask", director)
    client.ask("call", "echo", "hello")
    client.send("call", "sleep", "0x" + (4_000).to_bytes(8, "little").hex())
    until(lambda: workers[0].calls() == 2, 15, "the worker has the call")
    workers[0].freeze()
    time.sleep(5)
    workers[0].thaw()
    reply = client.replies.get(timeout=120)
    check("error" not in reply, f"{reply}")


@case("one of three workers takes long for an echo: it gets less than a tenth of the calls")
def worker_slow(world):
    director, workers = cluster(world, {}, [0, 0, 300 if TIMED else 2000])  # long beside the others on this machine
    callers = Callers(world, director, 6)
    time.sleep(3)
    until(lambda: len(callers.took_s) >= 200, 60, "the callers have made 200 calls")
    count, _ = callers.end()
    calls = [w.calls() for w in workers]
    world.report(f"{count} calls: {calls}")
    check(0 < calls[2] < count / 10 and sum(calls) == count, f"{count} calls, at the workers {calls}")


@case("the worker of docs/operations/cluster.md joins, and its calls are forwarded")
def example(world):
    with open(f"{ROOT}/examples/worker.rs", encoding="utf-8") as source, open(f"{ROOT}/docs/operations/cluster.md", encoding="utf-8") as page:
        shown = re.search(r"```rust\n(.*?)```", page.read(), re.DOTALL)
        check(shown and shown[1] in source.read(), "docs/operations/cluster.md shows lines that examples/worker.rs does not have")
    director, _ = cluster(world, {}, [])
    place, certs = world.place(), world.certs
    addr = f"{place.ip4}:9001"
    env = {"WORKER_ADDR": addr, "DIRECTOR_ADDR": director.addr, "CERT": f"{certs}/node.crt", "KEY": f"{certs}/node.key"}
    worker = place.popen(os.path.join(os.path.dirname(world.options.program), "example-worker"), env={**os.environ, **env}, stdout=subprocess.DEVNULL)
    world.extras.append(SimpleNamespace(end=worker.kill))
    until(lambda: director.worker_ids() == {f"node-{addr}"}, 30, "the director knows it")
    check(world.client("ask", director).ask("call", "echo", "hello") == "hello", "another answer")


@case("programs of examples/ attached to a node of ours, called from Rust: at the node, and through a director that found it by apps.tags")
def applications(world):
    director, _ = cluster(world, {}, [])
    node = world.parts["node"] = Ours(world, "node", "node", seeds=[director])
    node.configure(apps={"tags": {"role": "worker"}})
    node.start()
    files = os.path.join(world.work, "files")
    os.mkdir(files)
    env = {**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock"}
    for program, *args in (["hello"], ["calculator"], ["chat"], ["files", files], ["tokens"]):
        process = node.place.popen(f"{world.build}/examples/example-{program}", *args, env=env)
        world.extras.append(SimpleNamespace(end=process.kill))
    until(lambda: [app["state"] for app in node.ask("apps")["applications"]] == ["attached"] * 5, 10, "all are attached")
    until(lambda: director.worker_ids() == {node.id}, 30, "the director knows the node")
    place = world.place()
    for target in (node, director):
        command = [CLIENTS["rust"].format(root=ROOT), "--examples", "--addr", target.addr, "--cert", f"{world.certs}/node.crt"]
        said, _ = place.popen(*command, stdout=subprocess.PIPE, text=True).communicate()
        lines = said.splitlines()
        check(len(lines) == 5 and all(line.startswith("ok ") for line in lines), f"at the {target.name}: {'; '.join(lines)}")


def names(program):
    """The names of a client's cases."""
    listed = subprocess.run([program, "--list"], capture_output=True, text=True, check=True).stdout
    return [line.split()[0] for line in listed.splitlines()]


def run_client(world, director, name, cases):
    """Runs cases of a client against the director, and prints their lines. True if all passed."""
    place = world.place()
    program = CLIENTS[name].format(root=ROOT, build=world.build)
    command = [program, "--addr", director.addr, "--cert", f"{world.certs}/node.crt", *cases]
    process = place.popen(*command, stdout=subprocess.PIPE, text=True)
    start = time.monotonic()
    for line in process.stdout:
        took = f"# {time.monotonic() - start:.1f} s\n" if world.options.verbose else ""
        print(took + re.sub("^(ok|not ok) ", rf"\1 {name}/", line), end="", flush=True)
        start = time.monotonic()
    return process.wait() == 0


HELD = {"quic": ["streams", "segs"], "rpc": ["calls", "body_bytes"], "forward": ["in_flight", "buffers"], "pool": ["streams"]}


def freed(director):
    """Checks that the director releases everything once all clients are gone. Prints the result."""

    def held():
        lcores = director.counters()
        return {f"{group}.{name}": m[group][name] for m in lcores for group, names in HELD.items() for name in names if m[group][name]}

    # A killed client's connection ends 30 s after the last answer that it did not receive.
    return report("streams_freed", until, lambda: not held(), 70, lambda: f"{held()} is given back")


def run_clients(options, chosen):
    """Runs the chosen cases of all clients against one director, then checks what it still holds.
    True if all passed."""
    if not any("/" in one for one in chosen):
        return True
    world, passed = World(options), True
    try:
        # The default limit of a route, 10,000 calls, is also what one client may have open. Here
        # several clients run at the same time. A published worker is silent while it reads a large
        # request, so the timeout for that is raised, as docs/operations/cluster.md says.
        director, _ = cluster(world, {"timeout": "35s", "max_in_flight": 20000}, silence_timeout="30s")
        for name in CLIENTS:
            cases = [one.removeprefix(f"{name}/") for one in chosen if one.startswith(f"{name}/")]
            passed = (not cases or run_client(world, director, name, cases)) and passed
        return ("streams_freed" not in chosen or freed(director)) and passed
    finally:
        world.close()


def say(text):
    """Prints with one write, because other threads print too."""
    print(text + "\n", end="", flush=True)


def run_case(one, options):
    """Runs a case of CASES and prints its lines. True if it passed."""
    start = time.monotonic()
    with World(SimpleNamespace(**vars(options), report=lambda text: say(f"# {one.name}: {text}"))) as world:
        passed = report(one.name, one.run, world, logs=world.logs if options.verbose else list)
    if options.verbose:
        say(f"# {one.name}: {time.monotonic() - start:.1f} s")
    return passed


def wanted(name, args):
    """True if the case is to run: it was named, or no case was named and it is in the default list
    (which depends on --long)."""
    patterns = args.cases or (["*"] if args.long or "/" not in name else SHORT)
    return any(fnmatch.fnmatch(name, pattern) for pattern in patterns)


def why_not(name):
    """Returns the reason why a case cannot run; None if it can."""
    return next((why for pattern, why in DIFFERENT.items() if fnmatch.fnmatch(name, pattern)), None)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__,
        epilog="Needs a network namespace of its own and the right to make more of them.\n\n"
        "example: RPCNET_DOCKER_ARGS='--network none' tools/in-env --interop tests/interop/forwarded.py worker_slow 'rust/echo_*'",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--long", action="store_true", help="also the cases that mostly wait or say little more than others")
    parser.add_argument("--build", default=os.environ.get("RPCNET_BUILD", f"{ROOT}/build/release"), help="directory of our programs")
    parser.add_argument("--verbose", action="store_true", help="print how long each case took, and of one that fails the ends of all logs")
    parser.add_argument("--list", action="store_true", help="print the names of the cases, and exit")
    parser.add_argument("cases", nargs="*", metavar="CASE", help="cases to run, * and ? match (all but the long ones)")
    args = parser.parse_args()
    build = os.path.abspath(args.build)
    listed = {name: names(program.format(root=ROOT, build=build)) for name, program in CLIENTS.items()}
    of_clients = [f"{name}/{one}" for name, ones in listed.items() for one in ones]
    everything = of_clients + [c.name for c in CASES] + ["streams_freed"]
    unknown = [pattern for pattern in (*SHORT, *DIFFERENT, *args.cases) if not fnmatch.filter(everything, pattern)]
    if unknown:
        parser.error(f"no case {', '.join(unknown)}; --list has them all")
    if args.list:
        print("\n".join(everything))
        return 0
    chosen = [one for one in everything if wanted(one, args)]
    for one in filter(why_not, chosen):
        print(f"skip {one}: {why_not(one)}")
    chosen = [one for one in chosen if not why_not(one)]
    with tempfile.TemporaryDirectory(prefix="forwarded-certs-") as certs:
        os.chmod(certs, 0o755)
        check(os.system(f"{ROOT}/tools/certs {certs} 2>/dev/null") == 0, "tools/certs failed")
        program = f"{ROOT}/build/interop-target/release/interop-cluster"
        options = SimpleNamespace(ours={"director"}, certs=certs, program=program, build=build, verbose=args.verbose)
        passed = run_clients(options, chosen)
        with concurrent.futures.ThreadPoolExecutor(len(CASES)) as jobs:
            passed = all(list(jobs.map(lambda c: run_case(c, options), [c for c in CASES if c.name in chosen]))) and passed
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
