"""What bench/run measures. A part is a generator: it sets up servers, and yields for each case
(its name, {name: a function that measures one round}). The functions of a case are called in turn,
and each returns figures by name. Cases that must take turns with each other are yielded together, as
(None, {(case, name): function}). When the generator ends, its servers end."""
import contextlib
import json
import os
import subprocess
import sys
import time
from dataclasses import replace
from functools import partial

from applications import WithApplication, attached
from farm import Farm
from figures import Often, medians
from loads import CRATE_CLIENT, Load, crate_client, measure, rpcnet_bench
from servers import CROWD_LIMITS, Grpc, Node, Plain, Published, UdpNode, VhostNode, counters, memory_bytes, resident_bytes, run, variant

IDLE_S = 12  # until an idle connection has freed the memory that it does not need
KEEP_ALIVE_S = 10  # of rpcnet-bench
BUSY_S = 3  # until all calls are in flight
NODE_TICK = "200us"
GUIDE_PER_S = 172_000  # what the guide of the published crate promises
SHORT_HEAP_KIB = 16  # for each idle connection: about the least that a node accepts
PAIRS_AT_ONCE = 5  # of servers with idle connections, which then take 20,000 of the client's UDP ports
SIZES = (32, 1000, 10_000, 100_000, 1_000_000)

Earlier = variant(Node, name="earlier")  # of the build that --earlier names
Jumbo = variant(Node, name="jumbo", mtu=9000)
VhostJumbo = variant(VhostNode, name="jumbo", mtu=9000)
Ticking = variant(Node, name="tick", sections={"lcores": {"tick": NODE_TICK}})
Roomy = variant(Node, sections=CROWD_LIMITS)


class Bench:
    """What the parts share. found: the rounds so far, by part, case and name. left_out: what could
    not be measured, and why. fields: what the parts add to the JSON of the run."""

    def __init__(self, build, work, options):
        self.build, self.work, self.options, self.quick, self.seconds = build, work, options, options.quick, options.seconds
        self.earlier, self.cipher_rounds, self.bit_rounds = options.earlier, [], []
        self.named = options.named
        self.found, self.left_out, self.made, self.fields = {}, [], {}, {}
        run("ip", "netns", "add", "rnvsc")

    def some(self, usual, quick):
        return quick if self.quick else usual

    def if_named(self, *further):
        """Loads or servers for which the default run has no time. They run if --only names their part."""
        return further if self.named else ()

    def often(self, way, turns=5):
        """Only a run with an earlier build judges all targets, so only that one takes the time for further turns."""
        return Often(way, turns) if self.earlier and not self.quick else way

    def builds(self):
        return {who: build for who, build in (("node", self.build), ("earlier", self.earlier)) if build}

    def chosen(self, cases):
        return [case for case in cases if case in (self.options.case or cases)]

    def leave_out(self, what, why, failed=True):
        self.left_out.append({"what": what, "why": " ".join(str(why).split()), "failed": failed})
        print(f"bench/run: {'failed' if failed else 'left out'}: {what}: {why}", file=sys.stderr, flush=True)

    @contextlib.contextmanager
    def servers(self, *kinds):
        """Starts a server of each kind, and yields those that did start."""
        started = []
        try:
            for kind in kinds:
                if (kind.program and not os.access(kind.program, os.X_OK)) or (kind.name == Earlier.name and not self.earlier):
                    continue  # bench/run has said why
                if kind not in self.made:
                    self.made[kind] = kind(self.work, self.earlier if kind.name == Earlier.name else self.build, len(self.made))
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

    def call(self, server, load, client=None, longer=1, **more):
        """One round. longer: its length, as a multiple of the usual one. A server is started again after a
        failure, so that the next load finds it sound."""
        try:
            return measure(server, load, longer * self.seconds, client or (self.our_client if server.name == "earlier" else None), **more)
        except (Exception, SystemExit):
            server.restart()
            raise

    def our_client(self, _, *args):
        return rpcnet_bench(self.build, *args)

    def calls(self, servers, load, client=None, longer=1):
        return {s.name: partial(self.call, s, load, client, longer) for s in servers}

    def micro(self, name, cores, *args):
        """What a program of bench/micro prints after one round."""
        command = ["taskset", "-c", cores, f"{self.build}/bench/micro/{name}", "--json", "--rounds", "1", "--seconds", str(self.seconds / 2), *map(str, args)]
        return json.loads(run(*command, stdout=subprocess.PIPE, timeout=60 + 10 * self.seconds).stdout)

    def in_bits(self, payload, ways, limit="echo"):
        """Adds the payload's Gbit/s to the figures of each way. AES-GCM alone takes the first turn of each
        round, on the server's core."""
        def cipher():
            self.cipher_rounds.append(json.loads(run("taskset", "-c", "0", f"{self.build}/bench/micro/aead_limit", stdout=subprocess.PIPE).stdout))
            return {"gbit_per_core": self.cipher_rounds[-1][f"{limit}_gbit_per_s"]}

        def one(way):
            figures = way()
            figures["gbit_per_s"], figures["gbit_per_core"] = (figures[k] * payload * 8 / 1e9 for k in ("rps", "rps_per_core"))
            self.bit_rounds.append((figures, f"{limit}_gbit_per_s"))
            return figures

        return {"aead": cipher, **{name: partial(one, way) for name, way in ways.items()}}

    def share_cipher_limit(self):
        """Gives each round of in_bits its share of the AES-GCM limit, and returns that limit. It is the
        median of the whole run: on a virtual machine a single round of the cipher can be half as fast."""
        if not self.cipher_rounds:
            return {}
        limits = medians(self.cipher_rounds)
        for figures, limit in self.bit_rounds:
            figures["aead_pct"] = 100 * figures["gbit_per_core"] / limits[limit]["median"]
        return limits


def in_turn(cases):
    """What a part yields for cases that take turns with each other."""
    return None, {(case, name): way for case, ways in cases.items() for name, way in ways.items()}


def without(servers, *names):
    return [s for s in servers if s.name not in names]


# ---- one server, called by a client on another core ----


def outstanding(b):
    """calls in flight on one connection"""
    with b.servers(Node, Published, Plain, Grpc) as servers:
        for n in (1, 8, 64, 256) if b.named and not b.quick else (1, 64):
            yield str(n), b.calls(servers, Load(outstanding=n))


def handlers(b):
    """an application behind a node, beside the handlers of the peers"""
    loads = {"64, 32 B": Load(), "16, 100 KB": Load(1, 16, 100_000), "1, 32 B": Load(outstanding=1), "1,000 calls/s, 32 B": open_load(1000)}
    with b.servers(WithApplication, Published, Grpc) as servers:
        for case in b.some(loads, ("64, 32 B",)):
            yield case, {s.name: partial(b.call, s, replace(loads[case], method="app.echo" if s.name == "node" else "echo"), longer=2 if loads[case].rate or loads[case].payload > 32 else 1) for s in servers}


def udp(b):
    """the kernel's sockets, beside the default driver and the peers, which use sockets too"""
    with b.servers(UdpNode, Node, Published, Plain) as servers:
        for n in (1, 64):
            yield f"1x{n}", b.calls(servers, Load(outstanding=n))
        yield "1000x1", b.calls(servers, Load(connections=1000, outstanding=1))
        # With 16 large calls at a time, the Rust crate answers none within a round.
        for name, size, n, longer in b.some((("1 KB", 1000, 16, 1), ("10 KB", 10_000, 16, 1), ("100 KB", 100_000, 4, 2), ("1 MB", 1_000_000, 1, 4)), ()):
            yield f"1x{n}, {name}", b.calls(servers, Load(payload=size, outstanding=n), longer=longer)


def connections(b):
    """connections, 16 calls in flight on each"""
    with b.servers(Node, Published) as servers:
        yield in_turn({str(n): b.calls(servers, Load(connections=n, outstanding=16)) for n in b.some((1, 16, 1000), (1, 16))})


def clients(b):
    """many clients with one call each, and the memory that each takes"""
    def one(server, count):
        # A new server has no memory of earlier rounds. A few calls then touch what it needs only once.
        server.restart()
        measure(server, Load(), 0.1)
        pids = server.pids()
        held, heap = [resident_bytes(pids)], {}

        def at_edge():
            held.append(resident_bytes(pids))
            if isinstance(server, Node):
                quic = counters(server.node)[0]["quic"]
                heap["heap_bytes_each"] = quic["heap_bytes"] / max(quic["conns"], 1)

        try:
            figures = measure(server, Load(connections=count, outstanding=1), b.seconds * (2 if count <= 1000 else 4), at_edge=at_edge)
        finally:
            server.stop()  # connections whose close was lost would keep it busy
        return {**figures, **heap, "bytes_each": (held[-1] - held[0]) / count}

    with b.servers(Roomy, Plain, Published) as servers:
        called = {1000: servers, 10_000: b.some(without(servers, "published") if b.named else servers[:1], [])}
        yield in_turn({str(n): {s.name: partial(one, s, n) for s in some} for n, some in called.items()})


def payloads(b):
    """bytes of a call, 16 calls in flight; large calls also at an MTU of 9000"""
    with b.servers(Node, Earlier, *b.if_named(Jumbo), Plain, Grpc, Published) as servers:
        for n in b.some(SIZES, (1000, 100_000)):
            called = servers if n >= 100_000 else without(servers, "jumbo")
            # Large calls tend to end together, so a short round would count them badly.
            load, longer = Load(payload=n, outstanding=16), 3 if n > 100_000 else 1
            short = b.calls([s for s in called if s.name in b.builds()], load, longer=0.4 * longer) if b.earlier and not b.quick else {}
            ways = b.in_bits(n, b.calls(called, load, longer=longer) | short)
            yield str(n), ways | {who: b.often(ways[who], 5 if longer == 1 else 3) for who in short}


def upload(b):
    """large requests with answers of 8 bytes, 16 in flight"""
    with b.servers(Node, Jumbo, Published) as servers:
        yield "100000", b.in_bits(100_000, b.calls(servers, Load(payload=100_000, outstanding=16, method="compute")), "receive")


def growth(b):
    """calls of 1 MB and of 10 MB, two in flight"""
    with b.servers(Node) as servers:
        yield in_turn({str(n): b.in_bits(n, b.calls(servers, Load(payload=n, outstanding=2), longer=longer)) for n, longer in ((1_000_000, 2), (10_000_000, 4))})


def mixed(b):
    """1,000 small calls a second, beside calls of 1 MB on the same connection"""
    with b.servers(Node, Earlier) as servers:
        yield "1000000", b.calls(servers, Load(outstanding=1024, rate=1000, beside=1_000_000), longer=2)


def open_load(rate):
    return Load(connections=4, outstanding=1024, rate=rate)


def neighbour(b):
    """an open loop, while a program that never sleeps shares the server's core"""
    with b.servers(Node, Published) as servers, subprocess.Popen(["taskset", "-c", "0", "sh", "-c", "while kill -0 $PPID; do :; done"]) as busy:
        try:
            yield "10000", b.calls(servers, open_load(10_000), longer=2)
        finally:
            busy.kill()


def load(b):
    """latency at a given load, open loop, 4 connections"""
    with b.servers(Node, Published, Plain, Grpc) as servers:
        yield "peak", b.calls(servers, Load(connections=4))
        peak = {name: medians(rounds)["rps"]["median"] for name, rounds in b.found["load"]["peak"].items()}

        def offered(rates):
            # A p99 needs at least 1,000 calls.
            return {s.name: partial(b.call, s, open_load(rates[s.name]), longer=2 if rates[s.name] <= 1000 else 1) for s in servers if s.name in rates}

        if b.named:
            yield "70 % of peak", offered({name: round(0.7 * most) for name, most in peak.items() if name in ("node", "published")})
        for rate in b.some((1000, *b.if_named(10_000, 50_000, 200_000)), (1000, 10_000)):
            able = {name: rate for name, most in peak.items() if rate < most}
            if able:
                yield str(rate), offered(able)
    with b.servers(Node, Ticking, *b.if_named(Earlier)) as servers:
        yield str(GUIDE_PER_S), b.calls(servers, open_load(GUIDE_PER_S))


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
            yield "16", {name: partial(b.call, node, Load(connections=16, kind="handshakes", resume=name == "resumed")) for name in ("full", "resumed")}


def crate(b):
    """calls of the published crate's client"""
    with b.servers(Node, Published) as servers:
        if len(servers) == 2:
            for c, n in ((1, 1), (1, 64), (4, 64)):
                yield f"{c}x{n}", b.calls(servers, Load(connections=c, outstanding=n), crate_client)


def crate_sizes(b):
    """calls of the published crate's client, by size"""
    if not os.access(CRATE_CLIENT, os.X_OK):
        return
    with b.servers(Node, Earlier, Published) as servers:
        for n in b.some(SIZES, (32, 100_000)):
            # The crate's time grows faster than the size: more large calls would not end within a round.
            in_flight, longer = {100_000: (4, 1), 1_000_000: (1, 4)}.get(n, (16, 1))
            yield str(n), b.in_bits(n, b.calls(servers, Load(payload=n, outstanding=in_flight), crate_client, longer))


def application(b):
    """the built-in echo, and that of an application on the client's core"""
    def ways(node, **load):
        return {who: partial(measure, node, Load(method=method, **load), b.seconds, shares_core=True) for who, method in (("built-in", "echo"), ("application", "app.echo"))}

    with b.servers(Node) as (node,), attached(node.node):
        yield "1x64", ways(node)
        yield "1x16, 100 KB", b.in_bits(100_000, ways(node, outstanding=16, payload=100_000))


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


def mean_bytes(servers):
    """The mean memory of each server between two keep-alives, each of which wakes an idle connection."""
    found = {s.name: 0 for s in servers}
    for _ in range(KEEP_ALIVE_S):
        time.sleep(1)
        for s in servers:
            found[s.name] += memory_bytes(s.pids()) / KEEP_ALIVE_S
    return found


def under(b, servers, load, connections=None):
    """The memory of each server under this load, once the memory has settled. connections: by name, in place of the load's."""
    with contextlib.ExitStack() as stack:
        clients = {}
        for s in servers:
            own = replace(load, connections=connections[s.name]) if connections else load
            command = ["ip", "netns", "exec", "rnvsc", *rpcnet_bench(b.build, b.work, f"{s.addr}:8080", own, 600)]
            clients[s.name] = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
            stack.callback(clients[s.name].kill)
            if "--cue" in command and clients[s.name].stdout.readline():
                print(time.time(), file=clients[s.name].stdin, flush=True)
        time.sleep(IDLE_S if load.rate else BUSY_S)
        found = mean_bytes(servers) if load.rate else {s.name: settled_bytes(s) for s in servers}
        for name, client in clients.items():
            if client.poll() is not None:  # its connections are gone, so the memory says nothing
                sys.exit(f"the client of {name} has ended: {client.stderr.read().strip()}")
        return found


def short_heap(count):
    """The settings with which a node has to pack most of this many idle connections."""
    return {"limits": {"connections": count + count // 5, "connection_heap": f"{SHORT_HEAP_KIB * count}KiB"}}


def idle_slope(b, kind, few, many):
    """The way that measures a further idle connection, without fixed costs. Each round has its own pair of new servers,
    with few and with many connections. Waiting takes most of the time, so the pairs of several rounds run at once."""
    pairs = [(f"{kind.name}, {i}, few", f"{kind.name}, {i}, many") for i in range(min(b.options.rounds, PAIRS_AT_ONCE))]
    counts = {name: count for pair in pairs for name, count in zip(pair, (few, many), strict=True)}
    kinds, slopes = [variant(kind, name=name, sections=short_heap(count)) for name, count in counts.items()], []

    def one():
        if not slopes:
            with b.servers(*kinds) as servers:
                found = under(b, servers, Load(rate=1), counts)
            slopes.extend((found[large] - found[small]) / (many - few) for small, large in pairs)
        return {"bytes_each": slopes.pop()}

    return one


def memory(b):
    """memory at the start, of an idle connection, and of a call in flight"""
    def each(found, before, count):
        return {name: lambda n=name: {"bytes_each": (found[n] - before[n]) / count} for name in found}

    # A node ends idle connections when nearly all of its 4,096 places are taken.
    count, calls = b.some(3000, 1000), 100_000
    with b.servers(Node, Published) as servers:
        start = {}

        def restarted(server):
            server.restart()
            start[server.name] = settled_bytes(server)
            return {"bytes_each": start[server.name]}

        yield "start", {s.name: partial(restarted, s) for s in servers}
        if b.named or b.quick:
            idle = under(b, servers, Load(connections=count, rate=1))
            yield "idle connection", each(idle, start, count)
    if not b.quick:
        yield "further idle connection", {s.name: idle_slope(b, type(s), 1000, count) for s in servers}
    if b.named and not b.quick:
        with b.servers(Node, Published) as servers:
            hundred = {s.name: settled_bytes(s) + 100 * (idle[s.name] - start[s.name]) / count for s in servers}
            yield "call in flight", each(under(b, servers, Load(connections=100, outstanding=calls // 100, method="sleep")), hundred, calls)


# ---- without the kernel, or without any network ----


def vhost_user(b):
    """calls over shared memory, as between virtual machines"""
    with b.servers(VhostNode, *b.if_named(VhostJumbo)) as servers:
        for n in b.if_named(1, 64):
            yield str(n), b.calls(without(servers, "jumbo"), Load(outstanding=n))
        yield "16, 100 KB", b.in_bits(100_000, b.calls(servers, Load(payload=100_000, outstanding=16), longer=2))


def limits(b):
    """our own code without a network, in memory"""
    def busy(name, n):
        return {"busy_ns": b.micro(name, "0", n)[0]["ns_per_call"]}

    def served(n):
        found = b.micro("app_limit", "0,1", "--ends", 1, n)["calls"][0]
        return {"busy_ns": found["builtin_ns"], "by_application_ns": found["app_ns"], "application_pct": found["share_pct"],
                "added_p50_us": found["added_p50_ns"] / 1e3, "added_p99_us": found["added_p99_ns"] / 1e3}

    for n in (1, 64):
        yield str(n), {"quic": partial(busy, "quic_limit", n), "calls": partial(served, n), "forwarded": partial(busy, "forward_limit", n)}


# ---- a director ----


def through(farm, way, seconds, connections, outstanding, payload=32):
    return partial(farm.called, way, seconds, "throughput", "--connections", str(connections), "--outstanding", str(outstanding), "--payload", str(payload), "--spin", "0",
                   warmup_s=2 * Load(connections, outstanding, payload).settle_s())


def director(b):
    """a worker called through a director"""
    with contextlib.closing(Farm([0, 1], [1], strategy="least_connections")) as farm:
        yield "1x1", {way: through(farm, way, b.seconds, 1, 1) for way in ("straight", "beside", "forwarded")}
        yield "16x64", {way: through(farm, way, b.seconds, 16, 64) for way in ("straight", "forwarded")}
        yield "1x16, 100 KB", b.in_bits(100_000, {way: through(farm, way, b.seconds, 1, 16, 100_000) for way in ("straight", "forwarded")})


def forwarding(b):
    """1,000 clients with one call each, forwarded to 10 workers on the clients' core"""
    with contextlib.ExitStack() as stack:
        farms = {who: stack.enter_context(contextlib.closing(Farm([1] * 10, range(10), build=build, strategy="least_connections")))
                 for who, build in b.builds().items()}
        yield "1000", {who: through(farm, "forwarded", 2 * b.seconds, 1000, 1) for who, farm in farms.items()}
