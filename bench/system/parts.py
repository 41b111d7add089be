"""What bench/run measures. A part is a generator: it sets up servers, and yields for each case
(its name, {name: a function that measures one round}). The functions of a case are called in turn,
and each returns figures by name. When the generator ends, its servers end."""
import contextlib
import json
import os
import subprocess
import sys
import time
from functools import partial
from pathlib import Path

from figures import medians
from loads import Load, crate_client, measure, rpcnet_bench
from ports import Generator, Link, Receiver
from servers import Grpc, Node, Plain, Published, memory_bytes, run

IDLE_S = 12  # until an idle connection has freed the memory that it does not need
BUSY_S = 3  # until all calls are in flight
RECEIVER = 9  # number of the namespace of the node that vhost_user calls


class Bench:
    """What the parts share. found: the rounds so far, by part, case and name. left_out: what could
    not be measured, and why."""

    def __init__(self, build, work, quick, seconds):
        self.build, self.work, self.quick, self.seconds = build, Path(work), quick, seconds
        self.found, self.left_out, self.made = {}, [], {}
        run("ip", "netns", "add", "rnvsc")

    def some(self, usual, quick):
        return quick if self.quick else usual

    def leave_out(self, what, why):
        self.left_out.append({"what": what, "why": str(why)})
        print(f"bench/run: left out: {what}: {why}", file=sys.stderr, flush=True)

    @contextlib.contextmanager
    def servers(self, *kinds):
        """Starts a server of each kind, and yields those that did start."""
        started = []
        try:
            for kind in kinds:
                if kind.program and not os.access(kind.program, os.X_OK):
                    continue  # bench/run has said why
                if kind not in self.made:
                    self.made[kind] = kind(self.work, self.build, len(self.made))
                try:
                    self.made[kind].start()
                    started.append(self.made[kind])
                except SystemExit as why:
                    self.made[kind].stop()
                    self.leave_out(kind.name, why)
            yield started
        finally:
            for server in started:
                server.stop()

    def calls(self, servers, load, client=None):
        return {s.name: partial(measure, s, load, self.seconds, client) for s in servers}


# ---- one server, called by a client on another core ----


def outstanding(b):
    """calls in flight on one connection"""
    with b.servers(Node, Published, Plain, Grpc) as servers:
        for n in b.some((1, 4, 16, 64, 256), (1, 16, 64)):
            yield str(n), b.calls(servers, Load(outstanding=n))


def connections(b):
    """connections, 16 calls in flight on each"""
    with b.servers(Node, Published, Plain, Grpc) as servers:
        for n in b.some((1, 4, 16, 100, 1000), (1, 100, 1000)):
            yield str(n), b.calls(servers, Load(connections=n, outstanding=16))


def payloads(b):
    """bytes of a call, 16 calls in flight"""
    with b.servers(Node, Published, Plain, Grpc) as servers:
        for n in b.some((32, 1000, 10_000, 100_000, 1_000_000), (32, 1000, 100_000)):
            yield str(n), b.calls(servers, Load(payload=n, outstanding=16))


def load(b):
    """latency at a given load, open loop, 4 connections"""
    with b.servers(Node, Published, Plain, Grpc) as servers:
        yield "peak", b.calls(servers, Load(connections=4))
        peak = {name: medians(rounds)["rps"]["median"] for name, rounds in b.found["load"]["peak"].items()}

        def offered(rates):
            return {s.name: partial(measure, s, Load(connections=4, outstanding=1024, rate=rates[s.name]), b.seconds) for s in servers if s.name in rates}

        yield "70 % of peak", offered({name: round(0.7 * most) for name, most in peak.items()})
        for rate in b.some((1000, 10_000, 50_000, 100_000, 200_000, 400_000, 800_000), (2000, 10_000, 50_000, 200_000)):
            able = {name: rate for name, most in peak.items() if rate < most}
            if able:
                yield str(rate), offered(able)


def streams(b):
    """items of one stream, 256 ahead"""
    with b.servers(Node, Published) as servers:
        yield "256", b.calls(servers, Load(outstanding=256, kind="stream"))


def handshakes(b):
    """connections made and closed, 16 at a time"""
    with b.servers(Node, Published) as servers:
        yield "16", b.calls(servers, Load(connections=16, kind="handshakes"))


def resumption(b):
    """handshakes with and without a session ticket, 16 at a time"""
    with b.servers(Node) as servers:
        for node in servers:
            yield "16", {name: partial(measure, node, Load(connections=16, kind="handshakes", resume=name == "resumed"), b.seconds) for name in ("full", "resumed")}


def crate(b):
    """calls of the published crate's client"""
    with b.servers(Node, Published) as servers:
        if len(servers) == 2:
            for c, n in ((1, 1), (1, 64), (4, 64)):
                yield f"{c}x{n}", b.calls(servers, Load(connections=c, outstanding=n), crate_client)


def application(b):
    """the built-in echo, and that of an application on the client's core"""
    with b.servers(Node) as (node,):
        env = {**os.environ, "RPCNET_APP_SOCKET": f"{node.node.directory}/run/app.sock"}
        with subprocess.Popen(["taskset", "-c", "1", f"{b.build}/bench/echo-app"], env=env) as app:
            try:
                node.wait_for(lambda: "app.echo" in json.dumps(node.ask("apps")))
                for c in (1, 16):
                    yield f"{c}x64", {who: partial(measure, node, Load(connections=c, method=method), b.seconds, shares_core=True)
                                      for who, method in (("built-in", "echo"), ("application", "app.echo"))}
            finally:
                app.kill()


class TwoLcores(Node):
    name, cores = "two lcores", [0, 1]


def lcores(b):
    """one lcore and two, 16 connections"""
    if os.cpu_count() < 4:
        b.leave_out("two lcores", f"they and their client need 4 cores, and there are {os.cpu_count()}")
        return
    with b.servers(Node, TwoLcores) as servers:
        # The kernel chooses an lcore by the client's port, and each thread has its own port.
        yield "16x64", b.calls(servers, Load(connections=16, threads=8))


def settled_bytes(server):
    """The memory of a server's processes, once it is stable."""
    last = 0
    for _ in range(20):
        now = memory_bytes(server.pids())
        if abs(now - last) < 64 * 1024:
            break
        last = now
        time.sleep(0.25)
    return now


def under(b, servers, load):
    """The memory of each server under this load, once the memory has settled."""
    with contextlib.ExitStack() as stack:
        clients = {}
        for s in servers:
            command = ["ip", "netns", "exec", "rnvsc", *rpcnet_bench(b.build, b.work, f"{s.addr}:8080", load, 60)]
            clients[s.name] = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
            stack.callback(clients[s.name].kill)
        for client in clients.values():
            if "--cue" in client.args and client.stdout.readline():
                print(time.time(), file=client.stdin, flush=True)
        time.sleep(IDLE_S if load.rate else BUSY_S)
        found = {s.name: settled_bytes(s) for s in servers}
        for name, client in clients.items():
            if client.poll() is not None:  # its connections are gone, so the memory says nothing
                sys.exit(f"the client of {name} has ended: {client.stderr.read().strip()}")
        return found


def memory(b):
    """memory at the start, of an idle connection, and of a call in flight"""
    def each(found, before, count):
        return {name: lambda n=name: {"bytes_each": (found[n] - before[n]) / count} for name in found}

    # A node ends idle connections when nearly all of its 4,096 places are taken.
    count, calls = b.some(3000, 1000), 100_000
    with b.servers(Node, Published) as servers:
        start = {s.name: settled_bytes(s) for s in servers}
        yield "start", each(start, dict.fromkeys(start, 0), 1)
        idle = under(b, servers, Load(connections=count, rate=1))
        yield "idle connection", each(idle, start, count)
    if not b.quick:
        with b.servers(Node, Published) as servers:
            hundred = {s.name: settled_bytes(s) + 100 * (idle[s.name] - start[s.name]) / count for s in servers}
            yield "call in flight", each(under(b, servers, Load(connections=100, outstanding=calls // 100, method="sleep")), hundred, calls)


# ---- without the kernel, or without any network ----


def vhost_user(b):
    """calls over shared memory, as between virtual machines"""
    receiver = Receiver(b.work, b.build, RECEIVER)
    generator = Generator(b.build, receiver, 1)
    generator.link = receiver.link = Link("vhost_user", b.work / "port.sock")
    receiver.begin("node")

    def one(n):
        client, node = generator.calls(b.seconds, "throughput", "--outstanding", str(n))
        return {**{k: client[k] for k in ("rps", "p50_us", "p99_us", "errors")}, "rps_per_busy_core": 1e9 * node["calls"] / node["busy_ns"]}

    try:
        for n in (1, 64):
            yield str(n), {"node": partial(one, n)}
    finally:
        receiver.stop()


def limits(b):
    """our own code without a network, in memory"""
    def said(name, n, *more):
        command = ["taskset", "-c", "0,1" if name == "app_limit" else "0", f"{b.build}/bench/micro/{name}", "--json", "--rounds", "1", "--seconds", str(b.seconds), *more, str(n)]
        return json.loads(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout)

    def busy(name, n):
        return {"busy_ns": said(name, n)[0]["ns_per_call"]}

    def served(n):
        found = said("app_limit", n, "--ends", "1")["calls"][0]
        return {"busy_ns": found["builtin_ns"], "by_application_ns": found["app_ns"], "application_pct": found["share_pct"],
                "added_p50_us": found["added_p50_ns"] / 1e3, "added_p99_us": found["added_p99_ns"] / 1e3}

    for n in b.some((1, 16, 64, 256), (1, 64)):
        yield str(n), {"quic": partial(busy, "quic_limit", n), "calls": partial(served, n), "forwarded": partial(busy, "forward_limit", n)}


# ---- a director ----


def director(b):
    """a worker called through a director"""
    from farm import Farm
    farm = Farm([0, 1], [1], strategy="least_connections")
    try:
        for c, n in ((1, 1), (16, 64)):
            args = ["throughput", "--connections", str(c), "--outstanding", str(n), "--payload", "32", "--spin", "0"]
            yield f"{c}x{n}", {way: partial(farm.called, way, b.seconds, *args) for way in ("straight", "beside", "forwarded")}
    finally:
        farm.close()
