#!/usr/bin/env python3
"""usage: tests/system/cluster_client.py [--long] [CASE...]

librpcnet's client of a cluster (rpcnet/cluster.h, through examples/rpcnet.py) with real directors
and workers. --long also judges how soon clients and directors react.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/cluster_client.py strategies
"""
import asyncio
import collections
import json
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import BUILD, PATIENCE_S, Failed, check, timely, until  # noqa: E402
from with_library import rpcnet  # noqa: E402

ERROR, UNREACHED, LOST, MISUSE, NO_WORKER = 1, 2, 4, 8, 10


class Cluster(Fleet):
    """Two directors and three workers. This process is in a place beside them."""

    def __init__(self, world, patient):
        super().__init__(world, patient=patient)
        for name in ("d0", "d1"):
            self.add_director(name, cluster={"tags": {"zone": name}}, node={"drain_timeout": "1h"})
        for name, tags in {"w0": {"zone": "a", "weight": "4"}, "w1": {"zone": "a", "gpu": "yes"}, "w2": {"zone": "b"}}.items():
            self.add_worker(name=name, tags=tags)
        self.start()
        world.place().move_in()
        os.environ["RPCNET_ZONE"] = "d0"  # otherwise each client chooses its director by chance
        for director in self.directors:
            with rpcnet.Client(director.addr, cluster=True, server_name="localhost") as client:
                until(lambda: ids(client.workers()) == ids(self.workers), PATIENCE_S, f"{director.name} lists all workers")

    def client(self, kind=rpcnet.Client, **options):
        return kind(self.addr, cluster=True, server_name="localhost", **options)


@fixture(scope="module")
def cluster(shared_world):
    """For the cases that end no node. They come first, because each other case moves this process to a world of its own."""
    return Cluster(shared_world, True)


def ms(count):
    """The parameters of the method sleep."""
    return count.to_bytes(8, "little")


def ids(workers):
    return [w.id for w in workers]


def spread(client, calls, **choice):
    """How many of these calls each worker gets."""
    before = {w.id: w.calls for w in client.workers()}
    for i in range(calls):
        check(client.call("echo", b"%d" % i, **choice) == b"%d" % i, "a wrong answer")
    return [w.calls - before[w.id] for w in client.workers()]


def served(cluster):
    """The calls that each worker has got so far."""
    for worker in cluster.workers:
        worker.await_counters()
    return [worker.total("rpc", "requests") for worker in cluster.workers]


def refused(status, text, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except rpcnet.Error as error:
        check(error.status == status and text in str(error) and not error.may_have_run, f"wanted {status} and {text!r}, got {error.status}: {error}")
    else:
        raise Failed(f"no error {text!r}")


class Load(threading.Thread):
    """Makes calls of 20 ms, one after the other, until the block ends. Counts them by status."""

    def __init__(self, client):
        super().__init__(daemon=True)
        self.client, self.counts, self.over, self.texts = client, collections.Counter(), False, set()

    def run(self):
        while not self.over:
            try:
                self.client.call("sleep", ms(20))
                self.counts[0] += 1
            except rpcnet.Error as error:
                self.counts[error.status] += 1
                self.texts.add(str(error))

    def __enter__(self):
        self.start()
        until(lambda: self.counts[0] > 6, PATIENCE_S, "the load has begun")
        return self

    def __exit__(self, *_):
        self.over = True
        self.join()


@case
def strategies(cluster):
    """Each strategy spreads 600 calls in its own way."""
    wanted = {"round_robin": lambda n: n == [200, 200, 200], "weighted": lambda n: abs(n[0] - 400) < 50 and min(n) > 60}
    for strategy in ("round_robin", "weighted", "random", "least_connections", "p2c_ewma", "consistent_hash", "consistent_hash_bounded"):
        with cluster.client(strategy=strategy) as client:
            counts = spread(client, 600)
            print(f"# {strategy}: {counts}")
            check(wanted.get(strategy, lambda n: strategy == "p2c_ewma" or min(n) > 50)(counts) and sum(counts) == 600, f"{strategy}: {counts}")
            if strategy.startswith("consistent"):
                check(sorted(spread(client, 30, key="user-7")) == [0, 0, 30], "one key goes to several workers")
    check(all(d.total("forward", "calls") == 0 for d in cluster.directors), "calls have passed a director")


@case
def busy_workers_are_avoided(cluster):
    """least_connections goes around the worker that has a long call. p2c_ewma remembers the call
    for some time after it. Without that, the worker would get 30 of 90 calls."""
    async def run(strategy, sleep_ms, waits):
        with cluster.client(rpcnet.AsyncClient, strategy=strategy) as client:
            await client.call_all("echo")
            first = served(cluster)
            forgets = time.monotonic() + sleep_ms / 1000 + 1  # p2c_ewma remembers for about a second
            slow = asyncio.create_task(client.call("sleep", ms(sleep_ms), timeout=3600))
            second, _ = await asyncio.to_thread(until, lambda: (now := served(cluster)) != first and now, PATIENCE_S, "a worker has the long call")
            await asyncio.gather(*[slow] * waits)
            made = len([await client.call("echo") for _ in range(90) if time.monotonic() < forgets])
            counts = [(b - a, c - b) for a, b, c in zip(first, second, served(cluster))]
            check(max(counts)[0] == 1 and max(counts)[1] < 15, f"{strategy}: long and short calls of each worker: {counts}")
            slow.cancel()
            return made >= 60  # fewer calls show nothing

    check(asyncio.run(run("least_connections", 1_000_000, False)), "too few calls")
    until(lambda: asyncio.run(run("p2c_ewma", 1000, True)), PATIENCE_S, "60 calls fit into the time for which the worker is avoided")


@case
def choices(cluster):
    """Tags of the client and of a call, one worker, all workers, the director's choice, mistakes."""
    with cluster.client(strategy="round_robin") as client, cluster.client(tags="zone=a") as near:
        check(spread(client, 20, tags="zone=a") == [10, 10, 0], "zone=a")
        check(spread(client, 5, tags="zone=a,gpu=yes") == [0, 5, 0], "two tags")
        check(spread(client, 5, worker="w2") == [0, 0, 5], "one worker")
        check(ids(near.workers()) == ["w0", "w1"], "the tags of a client")
        check(client.call_all("reverse", b"abc") == dict.fromkeys(ids(cluster.workers), b"cba"), "all workers")
        check(list(client.call_all("echo", tags="zone=b")) == ["w2"], "all workers with a tag")
        check([e.status for e in client.call_all("fail", b"no").values()] == [ERROR] * 3, "the error of each worker")
        w1 = client.workers(worker="w1")[0]
        check((w1.address, w1.connected, w1.connections, w1.in_flight, w1.failures) == (cluster.workers[1].addr, 1, 1, 0, 0) and "gpu=yes,role=worker" in w1.tags, f"{w1}")
        check(client.get_worker() in [w.addr for w in cluster.workers], "get_worker")
        refused(NO_WORKER, "none of the 3 workers has the tags zone=c", client.call, "echo", tags="zone=c")
        refused(NO_WORKER, "none of the 2 workers is w2", near.call_all, "echo", worker="w2")
        refused(MISUSE, "KEY=VALUE", client.call, "echo", tags="zone")
    with cluster.client(strategy="fastest") as client:
        refused(MISUSE, "there are: round_robin", client.call, "echo")
    with cluster.client(worker_name="other") as client:
        refused(UNREACHED, "not accepted for the name other", client.call, "echo")
    with rpcnet.Client(cluster.workers[0].addr, cluster=True, server_name="localhost") as client:
        refused(NO_WORKER, "does not list its workers", client.call, "echo")


@case
def bench(cluster):
    """rpcnet-bench stands on the library in each of its ways, for a node and for a cluster."""
    def run(*words, seconds=0.2):
        command = [f"{BUILD}/tools/bench/rpcnet-bench", *words, "--ca", os.environ["RPCNET_CA"], "--warmup", "0", "--duration", str(seconds), "--json", "--quiet"]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=PATIENCE_S)
        return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr

    def measure(enough, *words):
        """A run with too few calls shows nothing, so the next one is longer. Returns the status, the figures and the seconds."""
        for seconds in (0.2 * 2**i for i in range(9)):
            status, r = run(*words, seconds=seconds)
            check(isinstance(r, dict), f"{words}: {r}")
            if enough(r, seconds):
                return status, r, seconds
        raise Failed(f"{words}: too few calls: {r}")

    node, directors = cluster.workers[2].addr, cluster.addr
    for way in ("blocking", "loop", "thread"):
        status, r, _ = measure(lambda r, _: r["calls"] > r["outstanding"], "throughput", node, "--library", way)
        check(status == 0 and r["p50_us"] > 0 and r["client_cpu_pct"] > 0, f"{way}: {r}")
        # A call of 10 ms is due every 2 ms, and only one may be in flight.
        status, r, seconds = measure(lambda r, seconds: r["calls"] and r["calls"] + r["late"] > 250 * seconds,
                                     "load", node, "--library", way, "--rate", "500", "--method", "sleep", "--outstanding", "1")
        check(status == 0 and r["calls"] <= 100 * seconds and r["calls"] + r["late"] <= 500 * seconds and r["p50_us"] >= 10000, f"{way}, open loop: {r}")
    for way, mode, *words in (("blocking", "latency"), ("none", "latency", "--library", "none"), ("none", "latency", "-c", "2"), ("none", "throughput")):
        status, r = run(mode, node, *words)
        check(status == 0 and r["library"] == way, f"{mode} {words} should use {way}: {r}")
    status, r, _ = measure(lambda r, _: r["errors"], "latency", node, "--library", "loop", "--method", "fail")
    check(status == 1 and r["calls"] == 0 and r["refused"] == r["errors"], f"errors: {r}")
    before = served(cluster)
    status, r, _ = measure(lambda r, _: r["calls"] > 128, "throughput", directors, "--cluster", "--strategy", "round_robin", "--tags", "zone=a")
    counts = [after - n for after, n in zip(served(cluster), before)]
    check(status == 0 and min(counts[:2]) >= r["calls"] / 2 - 64 and counts[2] < 10, f"a cluster: {counts} of {r}")
    for words, wanted, text in ((["--cluster", "--strategy", "fastest"], 1, "there are: round_robin"), (["--cluster", "--server-name", "other"], 1, "name other"),
                                (["--tags", "zone=a"], 2, "go with --cluster"), (["--cluster", "--stream"], 2, "does not go with --stream")):
        status, said = run("latency", cluster.directors[0].addr, *words)
        check(status == wanted and text in said, f"{words}: {status}, {said}")


@case
def workers_come_and_go(world):
    """An event for each change. A worker that drains fails no call. One that dies fails its own
    calls, unless they may be repeated."""
    cluster, events = Cluster(world, False), []
    with cluster.client(thread=1, strategy="round_robin", changed=lambda event, worker: events.append(f"{event} {worker.id}")) as once, \
            cluster.client(strategy="round_robin") as again:
        again.idempotent("sleep")
        with Load(once) as first, Load(again) as second:
            check(sorted(events) == ["joined w0", "joined w1", "joined w2"], f"{events}")
            new = cluster.add_worker(name="w3", quic={"max_idle_timeout": "11s"})  # a call that it has begun waits this long
            new.start()
            until(lambda: "joined w3" in events, timely(10), "a new worker is reported")
            new.ctl("tag", "set", "zone", "c")
            until(lambda: "changed w3" in events and once.workers(tags="zone=c")[0].calls > 0, timely(10), "its tag is reported, and it gets calls")
            check(cluster.workers[2].stop() == 0, "the worker drains")
            check(not first.texts and not second.texts, f"calls failed: {first.texts | second.texts}")
            new.kill()
            print(f"# a dead worker is reported after {until(lambda: 'left w3' in events, timely(20), 'a dead worker is reported')[1]:.1f} s")
            for load in (first, second):
                until(lambda load=load, n=load.counts[0]: load.counts[0] > n + 10, PATIENCE_S, "calls go on")
        check(events[3:] == ["joined w3", "changed w3", "left w2", "left w3"], f"{events}")
        check(set(first.counts) <= {0, LOST} and first.counts[LOST] <= 1, f"{first.counts} {first.texts}")
        check(not second.texts, f"calls that may be repeated failed: {second.texts}")


@case
def directors_die(world):
    """The client goes on with the other director, and then with none. No call fails, and no worker
    seems to leave."""
    cluster = Cluster(world, False)
    events, (first, second) = [], cluster.directors
    with cluster.client(thread=1, changed=lambda event, worker: events.append(event)) as client, Load(client) as load:
        until(lambda: first.total("worker_list", "watchers") == 1, PATIENCE_S, "the first director is asked")
        os.kill(first.pids()["control"], signal.SIGKILL)
        first.ctl("status", "--wait", str(PATIENCE_S))
        first.kill()
        print(f"# the other director is asked after {until(lambda: second.total('worker_list', 'watchers') == 1, timely(15), 'the other director is asked')[1]:.1f} s")
        cluster.workers[0].ctl("tag", "set", "zone", "d")
        until(lambda: "changed" in events, timely(10), "and reports a change")
        check(second.stop(timely(10)) == 0, "a client keeps a director from ending")
        until(lambda n=load.counts[0]: load.counts[0] > n + 20, PATIENCE_S, "calls go on")
    check(not load.texts and "left" not in events, f"{load.texts} {events}")


if __name__ == "__main__":
    sys.exit(main(__doc__))
