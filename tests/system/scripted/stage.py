"""Starts the services and callers that journal.py describes, gives them orders, and follows their journals."""
import dataclasses
import json
import os
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import rust_programs
from journal import History, Order
from entry import ROOT
from fleet import Fleet
from gateway import Gateway
from nodes import BUILD, Node, Place, World, check, run, until
from python_site import use_package

HERE = Path(__file__).resolve().parent
PATIENCE_S = 180  # longer than any deadline


def in_python(script: str, style: str) -> Callable[[], list[Any]]:
    return lambda: [sys.executable, "-B", HERE / script, style]


SERVICES = {
    "c": lambda: [ROOT / BUILD / "tests/system/scripted-service"],
    "python": in_python("service.py", "python"),
    "asyncio": in_python("service.py", "asyncio"),
    "rust": lambda: [rust_programs.application("sdk/rust/tests/scripted.rs")],
    "attach": lambda: [sys.executable, "-B", HERE / "grpc_server.py"],
}


@dataclasses.dataclass(frozen=True)
class Style:
    """A kind of caller, and what its users can express."""

    command: Callable[[], list[Any]]
    longest: int = 2**26  # request or item
    lacks: bytes = b""  # bytes that a request or an item cannot have
    stream_deadlines: bool = True
    needs_gateway: bool = False


CALLERS = {
    "c": Style(lambda: [ROOT / BUILD / "tests/system/scripted-caller"]),
    "python": Style(in_python("caller.py", "python")),
    "asyncio": Style(in_python("caller.py", "asyncio")),
    "cluster": Style(in_python("caller.py", "cluster")),
    "shell": Style(in_python("caller.py", "shell"), longest=120_000, lacks=b"\0\n", stream_deadlines=False),
    "grpcio": Style(in_python("caller.py", "grpcio"), longest=4 * 2**20, needs_gateway=True),
}


@dataclasses.dataclass
class Program:
    name: str
    style: str
    process: subprocess.Popen
    node: Node | None = None  # of a service
    via: str = ""  # of a caller
    server: subprocess.Popen | None = None  # of gRPC, if `process` is rpcnet-attach


class Stage(Fleet):
    """Its nodes have default limits, and pass on who calls. Any thread may use it.
    callers: the names of those that get a certificate."""

    def __init__(self, world: World, callers: list[str], routes: list[Any], patient: bool = True) -> None:
        self.authorities = Path(world.work, "ca.crt")
        super().__init__(world, routes, patient=patient, names=["node"], limits=None, tls={"ca": str(self.authorities)}, rpc={"trusted_directors": ["dns:node"]})
        self.layers.append({"cluster": {"name": "ours", "ca": self.ca}})
        self.directory = Path(world.work, "journals")
        self.directory.mkdir()
        self.history, self.lock = History(), threading.RLock()
        self.programs: dict[str, Program] = {}
        self._read: dict[str, int] = {}  # the bytes of each journal that history has
        self._count = 0  # of orders
        use_package(world.work)
        for name in callers:
            run("tools/certs", "--name", name, f"{world.work}/{name}.tls")
        self.authorities.write_bytes(b"".join(path.read_bytes() for path in (Path(self.ca), *Path(world.work).glob("*.tls/node.crt"))))
        self.callback(self._end_programs)

    def foreigner(self, name: str, role: str, seeds: list[Node]) -> Node:
        """A node of another cluster, with the same certificate and routes. It is not started yet."""
        with self.lock:
            node = self.world.add(name, director={"enabled": True, "routes": self.routes} if role == "director" else {})
        for sections in *self.layers, {"cluster": {"name": "theirs", "tags": {"role": role}, "seeds": [seed.addr for seed in seeds]}}:
            node.configure(**sections)
        return node

    def note(self, kind: str, **fact: Any) -> None:
        line = f"{time.time():.3f} {kind} {json.dumps(fact)}\n"
        with self.lock, open(self.directory / "test.journal", "a", encoding="utf-8") as journal:
            journal.write(line)
            self.history.read("test", line)

    def _start(self, name: str, command: list[Any], **env: str) -> subprocess.Popen:
        with open(self.directory / f"{name}.journal", "ab") as journal, open(f"{self.world.work}/{name}.log", "ab") as log:
            self._read[name] = 0
            return subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=journal, stderr=log, cwd=self.directory, env={**os.environ, **env})

    def service(self, style: str, node: Node, prefix: str, places: int, foreign: bool = False) -> Program:
        command = SERVICES[style]()
        with self.lock:
            name = f"{style}-service{len(self.history.facts['service'])}"
            self.note("service", name=name, node=node.name, places=places, foreign=foreign)
            arguments, server = [name, places, *(f"{prefix}.{kind}" for kind in ("unary", "again", "stream"))], None
            if style == "attach":
                server, command = self._start(name, [*command, f"unix:{name}.sock", *arguments]), [ROOT / BUILD / "attach/rpcnet-attach"]
                arguments = [f"--grpc=unix:{name}.sock", f"--concurrency={places}", f"--unary={prefix}.unary", f"--unary={prefix}.again",
                             f"--idempotent={prefix}.again", f"--stream={prefix}.stream", "--log-level=error"]
            process = self._start(name, [*command, *arguments], RPCNET_APP_SOCKET=f"{node.directory}/run/app.sock", RPCNET_APP_WAIT_MS=str(PATIENCE_S * 1000))
            self.programs[name] = Program(name, style, process, node=node, server=server)
            return self.programs[name]

    def state(self, service: Program) -> str | None:
        """As the service's node sees it. None: it does not have all its methods there."""
        apps = service.node.try_ask("apps").get("applications", [])
        return next((app["state"] for app in apps if app["pid"] == service.process.pid and (len(app["methods"]) >= 3 or app["state"] == "leaving")), None)

    def attached(self, service: Program) -> None:
        until(lambda: self.state(service) or service.process.poll() is not None, PATIENCE_S, f"{service.name} attaches")
        check(service.process.poll() is None, f"{service.name} has ended: {self.log(service)}")

    def kill(self, service: Program) -> None:
        self.note("killed", name=service.name)
        process = service.server or service.process
        process.kill()
        process.wait()

    def gateway(self, name: str, place: Place, servers: list[Node]) -> Gateway:
        """A gateway with default limits, which the nodes trust to say who calls."""
        with self.lock:
            gateway = self.add_gateway(f"--client-ca={self.authorities}", f"--cert={self.ca}", f"--key={self.world.certs}/node.key",
                                       place=place, servers=servers, tls=True, name=name)
        return gateway.start()

    def caller(self, name: str, style: str, place: Place, servers: list[Node], via: str, identity: str | None, **env: str) -> Program:
        files = [f"{self.world.work}/{identity}.tls/node.{end}" for end in ("crt", "key")] if identity else []
        self.note("caller", name=name, address=place.ip4, identity=identity and f"dns:{identity}", via=via, stream_deadlines=CALLERS[style].stream_deadlines)
        dialled = [self.gateway(f"gateway-of-{name}", place, servers)] if CALLERS[style].needs_gateway else servers
        # Callers have a thread for each call. With an arena for each, malloc would keep the sum of their peaks, which hides what is in use.
        process = self._start(name, [*place.enter, *CALLERS[style].command(), ",".join(server.addr for server in dialled), *files],
                              MALLOC_ARENA_MAX="1", MALLOC_MMAP_THRESHOLD_="65536",
                              RPCNET_CALL=str(ROOT / BUILD / "tools/rpcnet-call"), **env)
        self.programs[name] = Program(name, style, process, via=via)
        return self.programs[name]

    def order(self, caller: Program, method: str, **fields: Any) -> Order:
        with self.lock:
            self._count += 1
            order = Order(f"call{self._count}", method, caller=caller.name, **fields)
            self.note("order", **vars(order))
            check(caller.process.poll() is None, f"{caller.name} has ended with {caller.process.poll()}: {self.log(caller)}")
            caller.process.stdin.write(order.line().encode() + b"\n")
            caller.process.stdin.flush()
            return order

    def tell(self, orders: list[Order], word: str) -> None:
        for order in orders:
            (self.directory / f"{order.id}.{word}").touch()

    def look(self) -> History:
        """Reads what is new. Callers come first, so each outcome that is read has the lines of its run."""
        with self.lock:
            for name in sorted(self._read, key=lambda name: self.programs[name].node is not None):
                with open(self.directory / f"{name}.journal", "rb") as journal:
                    journal.seek(self._read[name])
                    lines = journal.read()
                lines = lines[:lines.rfind(b"\n") + 1]
                self._read[name] += len(lines)
                self.history.read(name, lines.decode(errors="replace"))
            return self.history

    def awaits(self, orders: list[Order], what: str, holds: Callable[[Order], object]) -> None:
        """Waits for as long as the callers of these orders get items."""
        left = list(orders)

        def received() -> int:
            return sum(len(self.history.received[order.id]) for order in orders)

        def all_hold() -> bool:
            self.look()
            left[:] = [order for order in left if not holds(order)]
            return not left

        while left:
            before = received()
            until(lambda n=before: all_hold() or received() > n, PATIENCE_S, lambda: f"{what}, for {len(left)} calls such as {self.history.story(left[0])}", 0.02)

    def finish(self, orders: list[Order]) -> None:
        """Waits until these calls have their outcomes, and their handlers have ended."""
        history = self.history
        self.awaits(orders, "an outcome", history.code)
        self.awaits(orders, "the end of the handler", lambda order: all(run.ended or run.service in history.named("killed") for run in history.runs[order.id]))

    def log(self, program: Program) -> str:
        return Path(self.world.work, f"{program.name}.log").read_text(encoding="utf-8", errors="replace")[-1000:]

    def keep(self, name: str) -> Path:
        """Copies the journals and the logs to a directory that outlives the test."""
        kept = ROOT / "build/journals" / name
        shutil.rmtree(kept, ignore_errors=True)
        kept.mkdir(parents=True)
        for path in (*self.directory.glob("*.journal"), *Path(self.world.work).glob("*.log")):
            shutil.copy(path, kept)
        return kept.relative_to(ROOT)

    def _end_programs(self) -> None:
        for program in self.programs.values():
            for process in filter(None, (program.process, program.server)):
                process.kill()
                process.wait()
                process.stdin.close()
