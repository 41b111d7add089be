#!/usr/bin/env python3
"""usage: tests/system/service_places.py [--long] [CASE...]

A service in C whose handlers block (busy_service.c), on a node with default limits: its places, its drain,
many streams, and long answers. --long: 100 long answers at once, where it is otherwise 16.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/service_places.py a_drain_gives_back_what_has_not_begun
"""

import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, Node, World, check, until

PROGRAM = f"{BUILD}/tests/system/busy-service"


class Scene(contextlib.ExitStack):
    """A node, and the programs around it. Jobs block until the file `gate` exists."""

    def __init__(self, world: World, node: Node | None = None, **sections: dict) -> None:
        super().__init__()
        self.node: Node = node or world.add("node", limits=None)
        self.node.configure(**sections)
        self.place = world.place()
        self.gate, self.log = Path(world.work, "gate"), Path(world.work, "jobs")
        self.variables = {"RPCNET_APP_SOCKET": f"{self.node.directory}/run/app.sock", "RPCNET_CA": f"{world.certs}/node.crt"}
        self.node.start()

    def start(self, *command: str, stdout: object = subprocess.PIPE) -> subprocess.Popen:
        process = self.enter_context(self.place.popen(*command, env={**os.environ, **self.variables}, stdout=stdout, stderr=subprocess.STDOUT, text=True))
        self.callback(process.kill)
        return process

    def methods(self, name: str) -> Iterator[dict]:
        return (m for app in self.node.ask("apps")["applications"] if app["state"] == "attached" for m in app["methods"] if m["name"] == name)

    def serve(self, threads: int, places: int) -> subprocess.Popen:
        wanted = len(list(self.methods("mirror"))) + threads
        with self.log.open("a") as log:
            service = self.start(PROGRAM, "serve", str(threads), str(places), stdout=log)
        until(lambda: len(list(self.methods("mirror"))) == wanted, PATIENCE_S, "all threads serve")
        return service

    def call(self, method: str, params: object) -> subprocess.Popen:
        return self.start(f"{BUILD}/tools/rpcnet-call", "--timeout", "120", self.node.addr, method, str(params))

    def begun(self) -> int:
        return self.log.read_text().count("begun")


def expect(client: subprocess.Popen, text: str) -> None:
    said = client.communicate()[0]
    check(text in said, f"wanted {text!r}, got {said!r}")


@case
def places_hold_over_threads_lcores_and_an_upgrade(world: World) -> None:
    with Scene(world, lcores={"count": 2}) as s:
        s.serve(4, 2)
        jobs = [s.call("Busy.job", s.gate) for _ in range(6)]
        until(lambda: s.begun() == 2 and s.node.total("apps", "waiting") == 4, PATIENCE_S, "two jobs run, and four wait in the node")
        expect(s.call("rpcnet.describe", "Busy.job"), "it blocks")
        s.node.ctl("upgrade")
        until(lambda: len(list(s.methods("Busy.job"))) == 4, PATIENCE_S, "the new control has the threads")
        s.serve(1, 1)
        until(lambda: s.begun() == 3 and s.node.total("apps", "waiting") == 3, PATIENCE_S, "the second process takes one job")
        groups = sorted((m["group"], m["places"]) for m in s.methods("Busy.job"))
        check(groups == [(1, 2)] * 4 + [(2, 1)], f"the groups are {groups}")
        s.gate.touch()
        for job in jobs:
            expect(job, "done by")


@case
def a_drain_gives_back_what_has_not_begun(world: World) -> None:
    with Scene(world, apps={"grace": "10m", "stall": "10m"}) as s:
        old = s.serve(1, 0)
        expect(s.call("rpcnet.describe", "Busy.answer"), "Busy.answer")  # from the describer, which mirrors
        first = s.call("Busy.job", s.gate)
        until(s.begun, PATIENCE_S, "the first job blocks the only thread")
        expect(s.call("rpcnet.describe", "Busy.job"), "it blocks")
        others = [s.call("Busy.job", s.gate) for _ in range(3)]
        until(lambda: s.node.total("apps", "in_flight") + s.node.total("apps", "waiting") == 4, PATIENCE_S, "all jobs have arrived")
        old.terminate()
        until(lambda: not list(s.methods("Busy.job")), PATIENCE_S, "the node hears of the drain")
        new = s.serve(1, 0)
        s.gate.touch()
        expect(first, f"done by {old.pid}")
        for job in others:
            expect(job, f"done by {new.pid}")
        check(old.wait(PATIENCE_S) == 0 and s.begun() == 4, s.log.read_text())


@case
def one_thread_serves_10000_streams(world: World) -> None:
    with Scene(world) as s:
        s.serve(1, 1)
        expect(s.start(PROGRAM, "streams", s.node.addr, "10000"), "10001 good, 0 bad")


def long_messages_arrive(s: Scene, places: int, count: int, director: Node | None = None) -> None:
    s.serve(1, places)
    server = (director or s.node).addr
    until(lambda: s.start(f"{BUILD}/tools/rpcnet-call", server, "mirror", "x").wait() == 0, PATIENCE_S, "the service is reached")
    for kind in ("answers", "items"):
        expect(s.start(PROGRAM, kind, server, str(count)), f"{count} good, 0 bad")


@case
def long_answers_wait_for_memory(world: World) -> None:
    with Scene(world) as s:
        long_messages_arrive(s, 0, 16)


@long_case
def a_hundred_long_answers(world: World) -> None:
    with Scene(world) as s:
        long_messages_arrive(s, 0, 100)


@long_case
def a_hundred_long_answers_from_one_place(world: World) -> None:
    with Scene(world) as s:
        long_messages_arrive(s, 1, 100)


@long_case
def a_hundred_long_answers_through_a_director(world: World) -> None:
    fleet = Fleet(world, limits=None)
    (director := fleet.add_director()).start()
    with Scene(world, fleet.add_worker()) as s:
        long_messages_arrive(s, 0, 100, director)


if __name__ == "__main__":
    sys.exit(main(__doc__))
