"""The part of bench/run that measures links with delay, loss and reordering, beside gRPC over TCP. parts.py
explains what a part is.

    client and director --- emulated link --- worker with an application, or gRPC's server

The links must limit the rates, and not the processors. Each server has a link of its own. They take turns on the fast
link, and run side by side on the slower ones. A round fails if the emulator cannot keep up."""
import os
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from typing import Any

from applications import attached
from emulated import Link, Shape
from farm import Farm
from figures import Part, Round
from loads import Load, grpc_client
from parts import Bench
from servers import GRPC, GRPC_STREAM, sampled

# servers.py has put tests/harness on the path.
from nodes import World

ITEM_BYTES = 16384  # as in bench/echo_app.c
AHEAD_S = 0.4  # of the link's rate, in items without an answer: twice what the long link and its queue hold
LONG, LOSSY, REORDERING = Shape(100, 200), Shape(20, 50, loss_pct=2), Shape(20, 50, reorder_pct=1)
WARM_ROUND_TRIPS = 25  # for the congestion window and the windows of flow control to grow
LATE_MOST = 0.2  # of the round trip: the mean delay that the emulator may add to a frame
Way = Callable[[], Round]


class Site:
    """A client's place and a server, with a link between them."""
    client: Any
    link: Link

    def others(self, seconds: float) -> list[list[str]]:
        """The commands of further clients, which are not measured."""
        return []

    def run(self, command: list[str], shape: Shape, seconds: float) -> tuple[dict[str, Any], Round]:
        """Returns the client's result, and the figures of the link."""
        warmup_s = WARM_ROUND_TRIPS * shape.rtt_ms / 1e3
        (result, *_), _, (before, after, _) = sampled([self.client.enter + one for one in (command, *self.others(seconds))], warmup_s, seconds, [], self.link.counts)
        link = {key: after[key] - before[key] for key in after}
        if link["missed"] or not result["calls"]:
            sys.exit(f"{result['calls']} calls or items were answered, {result['errors']} failed, and the emulator missed {link['missed']} frames")
        late_ms = link["behind_ns"] / link["sent"] / 1e6
        if late_ms > LATE_MOST * shape.rtt_ms:
            sys.exit(f"the machine is too busy for this link: the emulator sent its frames {late_ms:.0f} ms late")
        return result, {"errors": result["errors"], "dropped_pct": 100 * link["dropped"] / link["frames"], "emulator_late_us": 1e3 * late_ms}

    def goodput(self, command: list[str], shape: Shape, seconds: float) -> Round:
        result, figures = self.run(command, shape, seconds)
        mbit = result["calls"] * ITEM_BYTES * 8 / 1e6 / result["seconds"]
        return {"mbit_per_s": mbit, "link_pct": 100 * mbit / shape.mbit, **figures}

    def latency(self, command: list[str], shape: Shape, seconds: float) -> Round:
        result, figures = self.run(command, shape, seconds)
        return {**{key: result[key] for key in ("rps", "p50_us", "p99_us")}, **figures}


class Ours(Site):
    def __init__(self, stack: ExitStack, b: Bench, build: str, congestion: str) -> None:
        self.farm = stack.enter_context(closing(Farm([1], [0], build=build)))
        self.client, (self.worker,) = self.farm.client, self.farm.workers
        self.options = ["--congestion", congestion, "--context", "empty", "--spin", 0]
        self.worker.configure(quic={"congestion_control": congestion})
        self.worker.ctl("reload")
        stack.enter_context(attached(self.worker, "0,1"))
        self.link = stack.enter_context(closing(Link(self.farm.world, f"{b.build}/bench/link-emulator", self.worker.place)))
        self.link.reshape(LONG)  # or else the director would miss its worker

    def stream(self, up: bool, shape: Shape, seconds: float, director: Any = None) -> Round:
        ahead = round(AHEAD_S * shape.mbit * 1e6 / 8 / ITEM_BYTES)
        items = ["--method", "app.sink", "--payload", ITEM_BYTES] if up else ["--method", "app.source", "--payload", 1]
        return self.goodput(self.farm.command(director or self.worker, "throughput", "--stream", *items, "--outstanding", ahead,
                                              "--duration", seconds, *self.options), shape, seconds)

    def calls(self, load: Load, shape: Shape, seconds: float) -> Round:
        mode = ["load", "--rate", load.rate] if load.rate else ["throughput"]
        return self.latency(self.farm.command(self.worker, *mode, "--method", "app.echo", "--connections", load.connections, "--outstanding", load.outstanding,
                                              "--duration", seconds, *self.options), shape, seconds)


class BesideSmallCalls(Ours):
    def others(self, seconds: float) -> list[list[str]]:
        return [self.farm.command(self.worker, "load", "--rate", 500, "--method", "app.echo", "--outstanding", 1024, "--duration", seconds, *self.options)]


class Forwarded(Ours):
    def stream(self, up: bool, shape: Shape, seconds: float, director: Any = None) -> Round:
        """Each round has a new director. So the connection over the link is new, as that of the other clients is:
        it has neither the congestion window nor the round-trip time of the past."""
        director = self.farm.another_director(f"director{len(self.farm.world.nodes)}")
        try:
            return super().stream(up, shape, seconds, director)
        finally:
            director.end()


class Grpc(Site):
    def __init__(self, stack: ExitStack, b: Bench, congestion: str) -> None:
        world = stack.enter_context(World(str(b.work)))
        self.client, self.server, self.certs = world.place(), world.place(), b.work
        for place, other in (self.client, self.server), (self.server, self.client):
            place.ip(f"route add {other.ip4} dev eth0 congctl {congestion}")
        for program, port in (GRPC, 8080), (GRPC_STREAM, 8081):
            server = stack.enter_context(self.server.popen(program, "server", f"{self.server.ip4}:{port}", b.work / "node.crt", b.work / "node.key", stdout=subprocess.PIPE))
            stack.callback(server.kill)
            if not server.stdout.readline():
                sys.exit(f"{program} does not serve")
        self.link = stack.enter_context(closing(Link(world, f"{b.build}/bench/link-emulator", self.server)))

    def stream(self, up: bool, shape: Shape, seconds: float) -> Round:
        return self.goodput([GRPC_STREAM, "client", f"{self.server.ip4}:8081", f"{self.certs}/node.crt", "up" if up else "down", str(ITEM_BYTES), str(seconds), "--cue"],
                            shape, seconds)

    def calls(self, load: Load, shape: Shape, seconds: float) -> Round:
        return self.latency(grpc_client(None, self.certs, f"{self.server.ip4}:8080", load, seconds), shape, seconds)


def side_by_side(ways: dict[str, Way]) -> dict[str, Way]:
    """The same ways, but the first that is called in a round runs them all at the same time."""
    done: dict[str, Future[Round]] = {}

    def one(who: str) -> Round:
        if who not in done:
            with ThreadPoolExecutor(len(ways)) as pool:
                done.update({name: pool.submit(way) for name, way in ways.items()})
        return done.pop(who).result()

    return {who: partial(one, who) for who in ways}


def links(b: Bench) -> Part:
    with ExitStack() as stack:
        sites: dict[str, Ours | Grpc] = {"node": Ours(stack, b, b.build, "cubic"), "bbr": Ours(stack, b, b.build, "bbr"),
                                         "forwarded": Forwarded(stack, b, b.build, "cubic"), "beside": BesideSmallCalls(stack, b, b.build, "cubic")}
        if b.earlier and b.named:
            sites["earlier"] = Ours(stack, b, b.earlier, "cubic")
        for who, congestion in (("grpc", "cubic"), ("grpc, bbr", "bbr")) if os.access(GRPC_STREAM, os.X_OK) else ():
            try:
                sites[who] = Grpc(stack, b, congestion)
            except (Exception, SystemExit) as why:  # such as a kernel without BBR
                b.leave_out(f"links, {who}", why)

        def shaped(shape: Shape, *wanted: str) -> dict[str, Ours | Grpc]:
            some = {who: site for who, site in sites.items() if who in (*wanted, "node", "earlier", "grpc")}
            for site in some.values():
                site.link.reshape(shape)
            return some

        seconds = 6 * b.seconds
        called = shaped(LONG, "forwarded", "beside", *b.if_named("bbr"))
        for way, up in b.some((("down", False), ("up", True)), (("down", False),)):
            yield f"100 ms, {way}", {who: partial(site.stream, up, LONG, seconds) for who, site in called.items()}
        for case, shape in b.some((("1 % reordering, down", REORDERING), ("2 % loss, down", LOSSY)), ()):
            yield case, side_by_side({who: partial(site.stream, False, shape, 4 * b.seconds) for who, site in shaped(shape, "bbr", "grpc, bbr").items()})
        called = shaped(LOSSY, "bbr")
        for case, load in [("2 % loss, lone calls", Load(16, 1)), *b.if_named(("2 % loss, 1,000 calls/s", Load(1, 1024, rate=1000)))]:
            yield case, side_by_side({who: partial(site.calls, load, LOSSY, seconds) for who, site in called.items()})
