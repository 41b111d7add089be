"""The clusters for which the published crate's guide gives figures: one director, and workers that
serve echo. Our clusters and published clusters take turns.

A published director only names workers, and its clients call them. Our director does the same, and
also forwards calls. The functions here are parts of bench/run, as in parts.py."""
import contextlib
import sys
from collections import Counter
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

from applications import WithApplication
from figures import Part
from loads import Load, of_client, rpcnet_bench
from parts import GUIDE_PER_S, NODE_TICK, Bench
from servers import PUBLISHED, ROOT, Published, VhostNode, memory_bytes, sampled, variant
from targets import TENTH, WHOLE_GUIDE

sys.path.insert(0, str(ROOT / "tests/interop"))
from clusters.world import World, until  # noqa: E402

CLIENT_TICK_US = 200  # an open-loop client that never sleeps would delay the workers on its core
SLOW_MS = 5  # time of an echo at a slow worker
EVERYBODY = {"director", *(f"worker{i}" for i in range(10))}
VhostWithApplication = variant(WithApplication, name="virtio", port=VhostNode.port, client_args=VhostNode.client_args)


class Cluster:
    """ours: names of the members that are our nodes. The others are the published crate's. The
    cluster ends when the ExitStack `worlds` closes."""

    def __init__(self, b, worlds, ours, strategy="round_robin"):
        self.b, self.workers = b, []
        self.world = World(SimpleNamespace(ours=ours, certs=str(b.work), program=PUBLISHED.replace("server", "cluster"), build=b.build, report=print))
        worlds.callback(self.world.close)
        self.director = self.world.director(start=False)
        if self.director.is_ours:
            self.director.configure(director={"routes": [{"method": "echo", "tags": {"role": "worker"}, "strategy": strategy}]})
        else:
            self.director.args += ["--strategy", strategy]
        self.director.start()
        self.place = self.world.place()
        self.asks = self.world.client("ask", self.director)

    def grow(self, count, slow=(), **sections):
        """Starts workers until there are `count`, and waits until the director knows them. sections: further keys of our workers."""
        more = [self.world.worker(i, [self.director], start=False) for i in range(len(self.workers), count)]
        for i, worker in enumerate(more, len(self.workers)):
            if i in slow:
                worker.args += ["--delay", SLOW_MS]
            if sections:
                worker.configure(**sections)
            worker.launch()
        for worker in more:
            worker.wait_ready()
        self.workers += more
        until(lambda: {w.id for w in self.workers} <= set(self.director.worker_ids()), 30, f"the director knows {count} workers")

    def pids(self, node):
        return list(node.pids().values()) if node.is_ours else [node.process.pid]

    def named(self, count):
        """How many of `count` clients the director sends to each worker's address."""
        return Counter(self.asks.ask("get_worker")["worker_addr"] for _ in range(count))

    def measure(self, load, forwarded=False):
        """Calls the director, or the workers that it names. Returns the figures of all clients
        together; latencies are means over the workers, weighted by calls. Also returns the busiest
        node's share of a core, and the memory of a worker."""
        to = {self.director.addr: load.connections} if forwarded else self.named(load.connections)
        shares = [(addr, replace(load, connections=n, rate=load.rate * n / load.connections)) for addr, n in to.items()]
        nodes = [self.pids(n) for n in (self.director, *self.workers)]
        tick = ["--tick", str(CLIENT_TICK_US)] if load.rate else []
        results, cpu, _ = sampled([self.place.enter + rpcnet_bench(self.b.build, self.b.work, addr, share, self.b.seconds) + tick for addr, share in shares],
                                  load.settle_s(), self.b.seconds, nodes)
        if not any(r["calls"] for r in results):  # its latency of 0 would meet the guide's
            sys.exit(f"no call was answered within {self.b.seconds:.1f} s")
        return {**together([of_client(r) for r in results]), "cpu_pct": 100 * max(cpu), "worker_mb": memory_bytes(nodes[1]) / 1e6}


def together(results):
    """The figures of clients that ran side by side."""
    calls = sum(r["rps"] for r in results)
    means = {k: sum(r[k] * r["rps"] for r in results) / max(calls, 1e-6) for k in ("p50_us", "p99_us", "p999_us")}
    return {"rps": calls, **means, "errors": sum(r["errors"] for r in results), "client_cpu_pct": sum(r["client_cpu_pct"] for r in results)}


def guide(b):
    """a director, its workers and their clients, all on this machine's cores"""
    with contextlib.ExitStack() as worlds:
        ours, published = Cluster(b, worlds, EVERYBODY), Cluster(b, worlds, ())

        def ways(load):
            return {"forwarded": partial(ours.measure, load, forwarded=True), "node": partial(ours.measure, load), "published": partial(published.measure, load)}

        for count in (3, 5, *b.if_named(10)):
            for cluster in (ours, published):
                cluster.grow(count)
            yield f"{count} workers", ways(Load(connections=4 * count, outstanding=16))
            if count == 3:
                with contextlib.ExitStack() as world:
                    ticking, offered = Cluster(b, world, EVERYBODY), Load(connections=12, outstanding=1024, rate=GUIDE_PER_S)
                    ticking.grow(count, lcores={"tick": NODE_TICK})
                    yield "3 workers, 172,000 calls/s", {**ways(offered), "tick": partial(ticking.measure, offered)}
        if b.named:
            yield "10 workers, 1,000 clients", ways(Load(connections=1000, outstanding=1))


def share(b: Bench) -> Part:
    """one worker and its application on one core, and direct clients on another"""
    loads = {WHOLE_GUIDE: Load(4, 1024, rate=GUIDE_PER_S), TENTH: Load(100, 64, rate=18_000)}
    with b.servers(WithApplication, VhostWithApplication, Published) as servers:
        for case, load in loads.items():
            yield case, {s.name: partial(b.call, s, replace(load, method="echo" if s.name == "published" else "app.echo"), longer=2) for s in servers}


def strategies(b):
    """one of three workers is slow: calls by strategy"""
    # Only published workers can be slow on purpose.
    kinds, load = {"forwarded": {"director"}, "published": ()}, Load(connections=12, outstanding=4)
    for strategy in ("round_robin", "least_connections"):
        with contextlib.ExitStack() as worlds:
            clusters = {who: Cluster(b, worlds, ours, strategy) for who, ours in kinds.items()}
            for cluster in clusters.values():
                cluster.grow(3, slow=(0,))
            yield strategy, {who: partial(c.measure, load, forwarded=who == "forwarded") for who, c in clusters.items()}
