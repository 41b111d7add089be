"""Clusters of nodes of the published crate (Real) and of nodes of ours (Ours), with clients.

Every case has a world of its own, so cases can run in parallel. Needs CAP_SYS_ADMIN and
CAP_NET_ADMIN (tools/in-env).
"""

import json
import os
import queue
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "harness"))
import nodes  # noqa: E402
from nodes import PATIENCE_S, PORT, TIMED, Failed, check  # noqa: E402

SLACK_S = 0 if TIMED else 60  # is added to each limit of a wait, which then only ends a hang


def until(ready, limit_s, what, every_s=0.05):
    return nodes.until(ready, limit_s + SLACK_S, what, every_s)


def at_most(seconds):
    """An upper bound on real time."""
    return seconds if TIMED else float("inf")


class World(nodes.World):
    """options: program (interop-cluster), build (directory of our programs), certs (directory with
    node.crt and node.key), ours (names of the parts that are ours), report (function that prints a
    figure)."""

    def __init__(self, options):
        super().__init__(options.certs, options.build)
        self.options, self.parts, self.extras = options, {}, []

    def is_ours(self, name):
        return name in self.options.ours

    def report(self, text):
        self.options.report(text)

    def part(self, name, role, real=False, start=True, **options):
        """Makes a member: a node of ours if options.ours has its name, else one of the published
        crate. real=True: always the published crate's."""
        kind = Ours if self.is_ours(name) and not real else Real
        part = self.parts[name] = kind(self, name, role, **options)
        if start:
            part.start()
        return part

    def director(self, **options):
        return self.part("director", "director", **options)

    def worker(self, number, seeds, **options):
        """Makes a worker, as part() does."""
        return self.part(f"worker{number}", "worker", seeds=seeds, **options)

    def workers(self, count, seeds, **options):
        """Makes `count` workers that start at the same time."""
        made = [self.worker(i + 1, seeds, start=False, **options) for i in range(count)]
        for part in made:
            part.launch()
        for part in made:
            part.wait_ready()
        return made

    def client(self, role, director, *args):
        program = Program(self, role, self.place(), "--director", director.addr, *args)
        self.extras.append(program)
        program.launch()
        program.event("ready", PATIENCE_S)
        return program

    def sampler(self, director):
        sampler = Sampler(self.client("ask", director))
        self.extras.insert(0, sampler)
        return sampler

    def end_programs(self):
        for one in [*self.extras, *self.parts.values()]:
            one.end()

    def close(self):
        self.end_programs()
        super().close()


def separate(one, two):
    """From now on these two members reach each other only through others."""
    for a, b in ((one, two), (two, one)):
        a.place.ip(f"route add blackhole {b.place.ip4}/32")


def rejoin(one, two):
    for a, b in ((one, two), (two, one)):
        a.place.ip(f"route del blackhole {b.place.ip4}/32")


class Program:
    """interop-cluster, or our client of a director. It reads commands and writes JSON lines.
    `lines` has these lines as (monotonic time, object), except the replies to commands."""

    def __init__(self, world, role, place, *args):
        self.world, self.role, self.place, self.args = world, role, place, list(args)
        self.process, self.lines, self.changed, self.replies, self.asking = None, [], threading.Condition(), queue.Queue(), threading.Lock()
        self.log = f"{world.work}/{role}-{place.port}.log"

    def command(self):
        if self.role == "client" and self.world.is_ours("client"):
            return [f"{self.world.build}/tests/interop/our-director-client"]
        return [self.world.options.program, self.role]

    def launch(self):
        certs = self.world.certs
        key = [] if self.role in ("client", "ask") else ["--key", f"{certs}/node.key"]
        self.lines, self.replies = [], queue.Queue()
        with open(self.log, "ab") as log:
            self.process = self.place.popen(*self.command(), "--cert", f"{certs}/node.crt", *key, *self.args,
                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1)  # fmt: skip
        threading.Thread(target=self._read, args=(self.process.stdout, self.lines, self.replies), daemon=True).start()

    def _read(self, out, lines, replies):
        for text in out:
            if not text.startswith("{"):
                continue
            line, now = json.loads(text), time.monotonic()
            if "reply" in line:
                replies.put(line)
                continue
            with self.changed:
                lines.append((now, line))
                self.changed.notify_all()

    def _ended(self):
        return self.process.poll() is not None

    def events(self, name, since=0.0):
        with self.changed:
            return [(t, line) for t, line in self.lines if line["event"] == name and t >= since]

    def event(self, name, limit_s, since=0.0, count=1):
        """Waits for the count-th event of this name since `since`. Returns (time, line)."""
        limit_s += SLACK_S
        deadline = time.monotonic() + limit_s
        while True:
            found = self.events(name, since)
            if len(found) >= count:
                return found[count - 1]
            check(not self._ended() or name == "done", f"{self.role} ended with {self.process.poll()} before it said {name}")
            left = deadline - time.monotonic()
            check(left > 0, f"{self.role} did not say {name} within {limit_s} s" + (f" ({len(found)} of {count})" if count > 1 else ""))
            with self.changed:
                self.changed.wait(min(left, 0.2))

    def ask(self, *words, wait_s=15):
        """Sends a command and returns the program's reply."""
        with self.asking:
            self.send(*words)
            try:
                reply = self.replies.get(timeout=wait_s + SLACK_S)
            except queue.Empty:
                raise Failed(f"{self.role} did not answer to {' '.join(words)} in time") from None
        check(reply["reply"] == words[0], f"answer to {reply['reply']} in place of {words[0]}")
        if "error" in reply:
            raise Failed(f"{words[0]}: {reply['error']}")
        return reply["value"]

    def send(self, *words):
        try:
            self.process.stdin.write(" ".join(words) + "\n")
            self.process.stdin.flush()
        except (BrokenPipeError, ValueError):
            raise Failed(f"{self.role} is gone") from None

    def end(self):
        if self.process and not self._ended():
            self.process.kill()
        if self.process:
            self.process.wait()


class Real(Program):
    """A member that runs the published crate."""

    is_ours = False

    def __init__(self, world, name, role, seeds=(), tags=None, ip6=False, bind_any=False, period_ms=None):
        self.name, self.id = name, name
        place = world.place()
        self.addr = f"[{place.ip6}]:{PORT}" if ip6 else f"{place.ip4}:{PORT}"
        args = ["--addr", f"0.0.0.0:{PORT}" if bind_any else self.addr, "--trace"]
        args += [] if bind_any else ["--id", name]
        if bind_any:
            self.id = f"node-0.0.0.0:{PORT}"
        for seed in seeds:
            args += ["--seed", seed.addr]
        for key, value in (tags or {}).items():
            args += ["--tag", f"{key}={value}"]
        if not TIMED:  # a published node never again uses a connection on which it waited in vain
            args += ["--ack-timeout", 5000]
        if period_ms:
            args += ["--period", period_ms]
        super().__init__(world, role, place, *args)

    def start(self):
        self.launch()
        self.wait_ready()

    def wait_ready(self):
        self.ready_at = self.event("ready", PATIENCE_S)[0]

    def first_ping(self, limit_s):
        """Waits for this member's first ping to any member. Returns the ping's time."""
        until(lambda: any("Sending Ping" in line["text"] for _, line in self.events("trace")), limit_s, f"{self.name} pings")
        return next(t for t, line in self.events("trace") if "Sending Ping" in line["text"])

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def stop_heartbeats(self):
        self.ask("stop_heartbeats")

    def resume_heartbeats(self):
        self.ask("resume_heartbeats")

    def tag(self, key, value):
        self.ask("tag", key, value)

    def leave(self):
        self.ask("leave")

    def members(self):
        """Returns id -> {addr, state, incarnation, tags}."""
        return {m["id"]: m for m in self.ask("members")}

    def worker_ids(self):
        return {w["id"] for w in self.ask("workers")}

    def stats(self):
        return self.ask("stats")

    def calls(self):
        return self.ask("calls")


class Ours(nodes.Node):
    """A node of ours, with the methods of Real."""

    is_ours = True

    def __init__(self, world, name, role, seeds=(), tags=None, ip6=False, period_ms=None):
        super().__init__(world, name, limits=None)
        if ip6:
            self.addr = f"[{self.place.ip6}]:{PORT}"
        tags = {**{"worker": {"role": "worker", "label": name}, "director": {"role": "director"}}.get(role, {}), **(tags or {})}
        self.configure(cluster={"enabled": True, "node_id": name, "seeds": [s.addr for s in seeds], "tags": tags, "advertise_addr": self.addr,
                                "state_file": f"{self.directory}/members.json"})  # fmt: skip
        if period_ms:
            self.configure(cluster={"gossip_interval": f"{period_ms}ms"})
        if role == "director":
            # round_robin spreads calls evenly from the start. With least_connections a worker that
            # joins later would get all calls until it has caught up.
            self.configure(director={"enabled": True, "strategy": "round_robin"})

    def first_ping(self, limit_s):
        """Returns the time when the node became ready. Others have to hear of it from then on."""
        return self.ready_at

    def kill_child(self, name):
        """Kills control or dataplane, and waits until rpcnetd has started it again."""
        old = self.pids()[name]
        os.kill(old, signal.SIGKILL)
        until(lambda: self.pids().get(name, old) != old, 10, f"a new {name}")

    # Our nodes have no command that stops heartbeats, so the processes are stopped.
    stop_heartbeats, resume_heartbeats = nodes.Node.freeze, nodes.Node.thaw

    def tag(self, key, value):
        self.ctl("tag", "set", key, value)

    def leave(self):
        self.ctl("leave")

    def worker_ids(self):
        return {w["id"] for w in self.ask("workers")["workers"]}

    def calls(self):
        return self.total("rpc", "requests")


class Sampler:
    """Asks a director for a worker 20 times a second, and stores the answers."""

    def __init__(self, program):
        self.program, self.samples, self.errors, self.going = program, [], [], True
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        while self.going:
            start = time.monotonic()
            try:
                answer = self.program.ask("get_worker", wait_s=20)
                self.samples.append((time.monotonic(), answer["worker_addr"] if answer["success"] else None))
            except Failed as why:
                self.errors.append((time.monotonic(), str(why)))
            time.sleep(max(0.0, 0.05 - (time.monotonic() - start)))

    def first(self, addr, since=0.0):
        return next((t for t, a in list(self.samples) if a == addr and t >= since), None)

    def last(self, addr):
        return next((t for t, a in reversed(list(self.samples)) if a == addr), None)

    def wait_for(self, addr, limit_s, since=None):
        """Waits until the worker is named. Returns the first time since `since` (default: now)."""
        since = time.monotonic() if since is None else since
        until(lambda: self.first(addr, since), limit_s, lambda: f"{addr} is selected (answers now: {self.recent()})")
        return self.first(addr, since)

    def wait_gone(self, addr, limit_s, quiet_s=1.5):
        """Waits until the worker has not been named for quiet_s, although the director still
        answered. Returns the last time when it was named."""
        def gone():
            last = self.last(addr) or 0.0
            others = [t for t, _ in list(self.samples) if t > last]
            return len(others) >= 20 and others[-1] - last > quiet_s

        until(gone, limit_s + quiet_s, lambda: f"{addr} is no longer selected (answers now: {self.recent()})")
        return self.last(addr) or 0.0

    def counts(self, since):
        found = {}
        for t, addr in list(self.samples):
            if t >= since:
                found[addr] = found.get(addr, 0) + 1
        return found

    def recent(self):
        return self.counts(time.monotonic() - 2.0) or f"none, {self.errors[-1:]}"

    def end(self):
        self.going = False
        self.program.end()
