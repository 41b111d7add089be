#!/usr/bin/env python3
"""usage: tests/interop/rolling.py [--logs] [CASE...]

A cluster of the last release, with two directors, three workers and two workers of the Rust crate, is
upgraded node by node, and then rolled back. All the time one client makes calls that may be repeated,
and one makes calls that may not. No call may fail, and no member may be declared failed; but a Rust
node calls every node failed that has restarted (tests/interop/known-limits).

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/interop/rolling.py workers_first
"""
import collections
import contextlib
import copy
import json
import math
import os
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main, note
from entry import enter

enter(crate=True)
from nodes import BUILD, PORT, Node, check, run, until  # noqa: E402
from with_library import rpcnet  # noqa: E402

RUST = "build/interop-target/release/interop-client"
BUILDS = {"new": BUILD}
SETTLE_S = 20  # longer than it takes to declare a silent member failed


class Caller(threading.Thread):
    """Calls through the directors until it is stopped."""

    def __init__(self, world, directors, idempotent):
        super().__init__(daemon=True)
        self.place, self.servers, self.idempotent = world.place(), ",".join(d.addr for d in directors), idempotent
        self.answered, self.errors, self.ends = 0, collections.Counter(), threading.Event()
        self.start()

    def run(self):
        with open(self.place.path, "rb") as namespace:
            os.setns(namespace)
        with rpcnet.Client(self.servers, server_name="localhost") as client:
            if self.idempotent:
                client.idempotent("echo")
            while not self.ends.wait(0.005):
                text = b"%d" % self.answered
                try:
                    if client.call("echo", text, timeout=10) == text:
                        self.answered += 1
                    else:
                        self.errors["a wrong answer"] += 1
                except rpcnet.Error as why:
                    self.errors[str(why)] += 1


class Cluster:
    def __init__(self, world, stack):
        self.world, self.directors, self.verdicts, self.rust_logs, self.first_stop = world, [], [], [], {}
        for name in "d0", "d1":
            self.directors.append(self.start(name, "director", director={"enabled": True, "routes": [{"method": "echo"}]}))
        self.directors[0].configure(cluster={"seeds": [self.directors[1].addr]})
        self.workers = [self.start(f"w{i}", "worker") for i in range(3)]
        for name in "rust0", "rust1":
            self.start_rust(name, stack)
        self.nodes = self.directors + self.workers
        self.wait_until_whole()

    def start(self, name, role, **sections):
        view = copy.copy(self.world)
        view.build = BUILDS["old"]
        node = Node(view, name, cluster={"enabled": True, "tags": {"role": role}, "seeds": [d.addr for d in self.directors]}, **sections)
        self.world.nodes.append(node)
        node.launch()
        node.wait_ready(60)
        return node

    def start_rust(self, name, stack):
        place, certs = self.world.place(), self.world.certs
        self.rust_logs.append(Path(f"{self.world.work}/{name}.log"))
        os.makedirs(directory := f"{self.world.work}/{name}")
        program = shutil.copy(RUST, f"{directory}/interop-cluster")
        stack.enter_context(place.popen(program, "worker", "--seed", self.directors[0].addr, "--cert", f"{certs}/node.crt", "--key", f"{certs}/node.key",
                                        "--addr", f"{place.ip4}:{PORT}", stdin=subprocess.PIPE,  # it ends with its standard input
                                        stdout=stack.enter_context(self.rust_logs[-1].open("w"))))

    def wait_until_whole(self):
        def alive(node):
            return sum(member["state"] == "alive" for member in node.try_ask("members").get("members", []))

        until(lambda: all(alive(node) == 7 for node in self.nodes), 60, lambda: f"all see 7 members: {[alive(node) for node in self.nodes]}", 0.2)
        until(lambda: all(len(d.try_ask("workers", "echo").get("workers", [])) == 5 for d in self.directors), 60, "both directors have 5 workers", 0.2)

    def collect_verdicts(self, node):
        self.verdicts += [f"{node.name}: {event}" for event in node.events() if event["event"] == "failed"]

    def replace(self, node, version):
        self.collect_verdicts(node)
        self.first_stop.setdefault(node.addr, time.time())
        check(node.stop() == 0, f"{node.name} did not end cleanly")
        node.world.build = BUILDS[version]
        node.launch()
        node.wait_ready(60)
        self.wait_until_whole()

    def check_verdicts(self):
        """The Rust crate never dials a node again that was away, so its verdicts count only until then."""
        time.sleep(SETTLE_S)
        self.wait_until_whole()
        for node in self.nodes:
            self.collect_verdicts(node)
        for log in self.rust_logs:
            for event in (json.loads(line) for line in log.read_text().splitlines() if line.startswith("{")):
                if event.get("event") == "node_failed" and event["at"] < self.first_stop.get(event["id"].split("-")[1], math.inf):
                    self.verdicts.append(f"{log.stem}: {event}")
        check(not self.verdicts, f"declared failed: {self.verdicts}")


@fixture(scope="module", autouse=True)
def last_release():
    BUILDS["old"] = run("tests/released/build").split()[-1]


def roll(world, order):
    os.environ["RPCNET_CA"] = f"{world.certs}/node.crt"
    with contextlib.ExitStack() as stack:
        cluster = Cluster(world, stack)
        callers = [Caller(world, cluster.directors, idempotent) for idempotent in (True, False)]
        for caller in callers:
            stack.callback(caller.join)
            stack.callback(caller.ends.set)
        for version, nodes in ("new", order(cluster)), ("old", order(cluster)[::-1]):
            for node in nodes:
                cluster.replace(node, version)
                before = [caller.answered for caller in callers]
                until(lambda before=before: all(caller.answered >= n + 200 for caller, n in zip(callers, before, strict=True)), 60,
                      lambda: f"calls go on: {[caller.errors for caller in callers]}")
            cluster.check_verdicts()
            failed = [dict(caller.errors) for caller in callers]
            note(f"all are {version}: {sum(caller.answered for caller in callers)} calls answered, {sum(sum(one.values()) for one in failed)} failed")
            check(not any(failed), f"failed calls that may be repeated, and others: {failed}")


@case
def workers_first(world):
    roll(world, lambda cluster: cluster.workers + cluster.directors)


@case
def directors_first(world):
    roll(world, lambda cluster: cluster.directors + cluster.workers)


if __name__ == "__main__":
    sys.exit(main(__doc__))
