"""A machine on which a user without root or capabilities runs several nodes, with port.driver udp."""

import os
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from nodes import PATIENCE_S, PORT, Node, Place, World, check, run, until

NOBODY = 65534
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--inh-caps=-all", "--bounding-set=-all", "--no-new-privs"]
LARGE = "".join(map(str, range(100_000)))
PROGRAMS = ("control/rpcnetd", "control/rpcnet-control", "control/rpcnet-resolve", "dataplane/rpcnet-dataplane")


def call(world: World, place: Place, to: str, method: str = "echo", text: str = "hello", seconds: int = PATIENCE_S) -> str:
    """The answer, or the error."""
    command = [f"{world.build}/tools/rpcnetctl", "call", "--to", to, "--ca", f"{world.certs}/node.crt", "--server-name", "localhost", "--seconds", seconds, method, "-"]
    return place.popen(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).communicate(text)[0]


def echoes(world: World, place: Place, to: str, text: str = LARGE) -> None:
    answer = call(world, place, to, "echo", text)
    check(answer == text, f"{to}: {answer[:200]}")


def grows(node: Node, counter: str, least: int = 1) -> None:
    until(lambda: node.total(*counter.split(".")) >= least, PATIENCE_S, f"{counter} of {node.name} reaches {least}")


class Laptop:
    def __init__(self, world: World) -> None:
        self.world, self.place, self.count = world, world.place(), 0
        self.build = f"{world.work}/programs"  # the user may be unable to read this tree
        for program in PROGRAMS:
            Path(self.build, program).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(f"{world.build}/{program}", f"{self.build}/{program}")
        os.symlink(os.path.abspath(f"{world.build}/tools"), f"{self.build}/tools")
        run("chown", "-R", NOBODY, world.certs, self.build)

    def popen(self, *command: Any, **options: Any) -> subprocess.Popen:
        return self.place.popen(*AS_NOBODY, *command, **options)

    def next_port(self) -> int:
        self.count += 1
        return PORT + self.count - 1

    def add(self, name: str, **sections: Any) -> Node:
        """A node at the next port of 127.0.0.1, which is not started yet."""
        here = SimpleNamespace(ip4="127.0.0.1", popen=self.popen)
        node = Node(SimpleNamespace(work=self.world.work, certs=self.world.certs, build=self.build, place=lambda: here), name, port=None)
        node.configure(port={"driver": "udp", "addresses": ["127.0.0.1"], "listen_port": self.next_port()})
        node.configure(**sections)
        node.addr = f"127.0.0.1:{node.sections['port']['listen_port']}"
        run("chown", "-R", NOBODY, node.directory)
        self.world.nodes.append(node)
        return node

    def start(self, name: str, **sections: Any) -> Node:
        node = self.add(name, **sections)
        node.start()
        return node

    def director(self, keys: dict[str, Any] | None = None, **sections: Any) -> Node:
        routes = [{"method": "*", "strategy": "round_robin"}]
        return self.start("director", cluster={"enabled": True, "tags": {"role": "director"}}, director={"enabled": True, "routes": routes, **(keys or {})}, **sections)

    def worker(self, name: str, director: Node, **sections: Any) -> Node:
        return self.start(name, cluster={"enabled": True, "tags": {"role": "worker"}, "seeds": [director.addr]}, **sections)

    def call(self, to: str, *words: Any) -> str:
        return call(self.world, self.place, to, *words)


def await_workers(director: Node, count: int) -> list[str]:
    """Returns their addresses."""
    def known() -> list[str]:
        found = sorted(w["addr"] for w in director.try_ask("workers", "echo").get("workers", []))
        return found if len(found) == count else []

    return until(known, PATIENCE_S, "the director knows its workers")[0]
