#!/usr/bin/env python3
"""usage: tests/system/bad_workers.py [--long] [--logs] [CASE...]

A director with three workers, with default limits. One worker fails at once, or lacks a
service. The director has a route for each strategy that may choose freely, and a client of the
cluster calls with each of them too.

--long also loads each route for 5 s, and counts the calls of the 5 s after that.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/bad_workers.py one_worker_fails_or_lacks_a_service
"""

import asyncio
import json
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from with_library import rpcnet  # noqa: I001 (it starts this program again in the build environment)
from cases import case, long_case, main, note
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, check, until

STRATEGIES = ("least_connections", "p2c_ewma", "round_robin", "random", "weighted")
CALLERS = 6  # at a time, for each route and each client of the cluster


class Farm(Fleet):
    """This process is in a place beside the nodes."""

    def __init__(self, world, routes, director=None, **options):
        super().__init__(world, routes, limits=None, **options)
        self.add_director(director=director or {})
        for i in range(3):
            self.add_worker(name=f"w{i}")
        self.start()
        world.place().move_in()

    def attach(self, worker, how, methods):
        service = self.serve(worker, "tests/system/lib/worker_service.py", f"{worker.directory}/run/app.sock", how, *methods)
        until(lambda: all(m in json.dumps(worker.ask("apps")) for m in methods), PATIENCE_S, f"{worker.name} serves {methods}")
        return service.process

    def client(self, **options):
        return rpcnet.AsyncClient(self.director.addr, server_name="localhost", **options)

    def row(self, worker):
        return next(w for w in self.director.ask("workers", "random.x")["workers"] if w["id"] == worker.id)

    def doctor(self, name):
        command = [f"{BUILD}/tools/rpcnetctl", "--socket", self.director.socket, "doctor", name, "--json", "--seconds", "1"]
        answer = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
        return " ".join(f["found"] for f in answer["findings"])


def each(service):
    return [f"{strategy}.{service}" for strategy in STRATEGIES]


async def failed_share(client, method, calls, seconds, timeout=30):
    """Makes calls until both their number and their time are reached."""
    outcomes, loop = [], asyncio.get_running_loop()
    end = loop.time() + seconds

    async def caller():
        while len(outcomes) < calls or loop.time() < end:
            try:
                outcomes.append(await client.call(method, timeout=timeout) != b"done")
            except rpcnet.Error:
                outcomes.append(True)

    await asyncio.gather(*(caller() for _ in range(CALLERS)))
    return sum(outcomes) / len(outcomes)


async def few_fail(farm, service, seconds):
    async def one(method, **options):
        with farm.client(**options) as client:
            await failed_share(client, method, 150, seconds)
            return await failed_share(client, method, 100, seconds)

    for through in ("the director", "a client of the cluster"):
        options = [{} if through == "the director" else {"cluster": True, "strategy": s} for s in STRATEGIES]
        shares = await asyncio.gather(*(one(method, **o) for method, o in zip(each(service), options, strict=True)))
        said = ", ".join(f"{s} {100 * share:.1f} %" for s, share in zip(STRATEGIES, shares, strict=True))
        note(f"failed calls of {service} through {through}: {said}")
        check(max(shares) < 0.05, said)


def three_workers(world, seconds):
    with Farm(world, [{"method": f"{s}.*", "strategy": s} for s in STRATEGIES]) as farm:
        bad = farm.workers[0]
        for worker in farm.workers[1:]:
            farm.attach(worker, "works", each("shop") + each("mail"))
        farm.attach(bad, "fails", each("shop"))

        def named(why):
            until(lambda: why in farm.row(bad).get("why", ""), PATIENCE_S, lambda: farm.row(bad))
            found = farm.doctor("workers")
            note(found)
            check("the worker w0" in found and why in found, found)
            check(why in farm.director.ctl("workers", "random.x"), "rpcnetctl workers does not say why")

        asyncio.run(few_fail(farm, "mail", seconds))
        named("lacks the method")
        asyncio.run(few_fail(farm, "shop", seconds))
        named("with far more errors")


@case
def one_worker_fails_or_lacks_a_service(world):
    three_workers(world, 0)


@case
def a_new_method_is_found_before_gossip_brings_it(world):
    with Farm(world, [{"method": "random.*", "strategy": "random"}]) as farm:
        for worker in farm.workers:
            farm.attach(worker, "works", ["random.old"])
        until(lambda: all("rpcnet.methods" in farm.director.members()[w.id]["tags"] for w in farm.workers), PATIENCE_S, "all have an offer")

        async def deploy():
            with farm.client() as forwarded, farm.client(cluster=True) as direct:
                async with asyncio.timeout(PATIENCE_S):
                    for client in (forwarded, direct):  # until each of them has reached every worker
                        before = [worker.await_counters() or worker.total("apps", "calls") for worker in farm.workers]
                        while any(w.total("apps", "calls") == count for w, count in zip(farm.workers, before, strict=True)):
                            await failed_share(client, "random.old", 12, 0)
                for worker in farm.workers:
                    method = f"random.{worker.name}"
                    await asyncio.to_thread(farm.attach, worker, "works", [method])
                    with rpcnet.AsyncClient(worker.addr, server_name="localhost") as near:
                        async with asyncio.timeout(PATIENCE_S):
                            while await failed_share(near, method, 1, 0):
                                pass
                    shares = await asyncio.gather(*(failed_share(client, method, 12, 0) for client in (forwarded, direct)))
                    check(shares == [0, 0], f"failed calls of {method}, forwarded and direct: {shares}")
                said = await asyncio.gather(*(client.call("random.typo") for client in (forwarded, direct)), return_exceptions=True)
                check(all("Unknown method: random.typo" in str(error) for error in said), said)

        asyncio.run(deploy())


@long_case
def the_same_after_five_seconds(world):
    three_workers(world, 5)


@long_case
def a_service_hangs(world):
    """The callers give up long before the route's timeout, and the worker's other service goes on."""
    with Farm(world, [{"method": "random.*", "strategy": "random"}], patient=False) as farm:
        shops = [farm.attach(worker, "works", ["random.shop"]) for worker in farm.workers]
        for worker in farm.workers:
            farm.attach(worker, "works", ["random.mail"])

        async def share(**options):
            with farm.client(**options) as client:
                mail = asyncio.create_task(failed_share(client, "random.mail", 0, 10))
                await failed_share(client, "random.shop", 0, 5, timeout=0.3)
                return await failed_share(client, "random.shop", 100, 5, timeout=0.3), await mail

        shops[0].send_signal(signal.SIGSTOP)
        for through, options in (("a client of the cluster", {"cluster": True, "strategy": "random"}), ("the director", {})):
            shop, mail = asyncio.run(share(**options))
            note(f"failed calls through {through}: {100 * shop:.1f} % of the service that hangs, {100 * mail:.1f} % of the other")
            check(shop < 0.05 and mail < 0.05, f"{shop:.3f} and {mail:.3f} of the calls failed")
        until(lambda: "the worker w0" in farm.doctor("workers"), PATIENCE_S, "doctor names the worker")


@long_case
def a_service_stops_and_comes_back(world):
    """The worker tells the director, so no call has to find it out."""
    with Farm(world, [{"method": "random.*", "strategy": "random"}]) as farm:
        first = farm.workers[0]
        mail = [farm.attach(worker, "works", ["random.mail"]) for worker in farm.workers]
        farm.attach(first, "works", ["random.shop"])

        def offer():
            return farm.director.members()[first.id]["tags"].get("rpcnet.methods")

        async def calls_at_first():
            def count():
                return first.total("rpc", "requests")

            before = count()
            with farm.client() as client:
                check(await failed_share(client, "random.mail", 100, 0) == 0, "calls failed")
            first.await_counters()
            return count() - before

        until(offer, PATIENCE_S, "the worker says what it has")
        asyncio.run(calls_at_first())
        both = offer()
        mail[0].terminate()
        until(lambda: offer() != both, PATIENCE_S, "the offer has changed")
        asyncio.run(asyncio.sleep(0.5))  # the lcores get the new workers
        check(asyncio.run(calls_at_first()) == 0, "the worker got calls of a method that it lacks")
        farm.attach(first, "works", ["random.mail"])
        until(lambda: offer() == both, PATIENCE_S, "the offer is as before")
        check(asyncio.run(calls_at_first()) > 0, "the worker is not used again")


@long_case
def ten_thousand_calls_on_one_connection(world):
    """As many as quic.max_concurrent_streams grants. Their requests are too long to be kept without
    a buffer. One connection gets only 15/16 of the director's queue."""
    routes = [{"method": "sleep"}, {"method": "late", "idempotent": True}]
    with Farm(world, routes, {"waiting": 11_000}, patient=False) as farm:
        service = farm.attach(farm.workers[0], "works", ["late"])

        async def all_pass(method, params, while_open):
            with farm.client(calls=10_000) as client:
                calls = asyncio.gather(*(client.call(method, params) for _ in range(10_000)), return_exceptions=True)
                while not calls.done() and await asyncio.to_thread(farm.director.total, "forward", "in_flight") < 10_000:
                    await asyncio.sleep(0.1)
                full = not calls.done()
                while_open()
                errors = [e for e in await calls if isinstance(e, Exception)]
            check(not errors, f"{len(errors)} calls of {method} failed: {errors[:1]}")
            check(full, "the calls were never all open at once")

        asyncio.run(all_pass("sleep", (10_000).to_bytes(8, "little"), lambda: None))
        for worker in farm.workers[1:]:
            worker.ctl("leave")
        until(lambda: len(farm.director.ask("workers")["workers"]) == 1, PATIENCE_S, "one worker is left")
        service.send_signal(signal.SIGSTOP)
        asyncio.run(all_pass("late", bytes(300), lambda: service.send_signal(signal.SIGCONT)))


if __name__ == "__main__":
    sys.exit(main(__doc__))
