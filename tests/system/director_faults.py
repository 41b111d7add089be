#!/usr/bin/env python3
"""A client with several directors is never worse off than with one (docs/operations/directors.md).

The workers run an attached service, whose methods `job` and `jobs` no director has itself. --long mixes
clients and directors of the release 92b97d6 with today's, and builds that release first.

example: tests/system/director_faults.py --jobs 2 '*cluster*'
"""
import json
import os
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, check, run, until
from python_site import use_package

ROUTES = [{"method": "job*"}]
SERVICE = "tests/released/jobs.py", "serve"


class Caller:
    """A process of tests/released/caller.py."""

    def __init__(self, shop, named, zone, kind="plain", site=None):
        self.process = shop.place.popen(sys.executable, "tests/released/caller.py", ",".join(d.addr for d in named), shop.ca, zone, kind,
                                        env={**os.environ, "PYTHONPATH": str(site or shop.site)}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        shop.enter_context(self.process)
        shop.callback(self.process.kill)
        self.last = {}

    def does(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        self.last = json.loads(self.process.stdout.readline())
        return self.last

    def must(self, how, method):
        check(not self.does(how, method, PATIENCE_S)["error"], f"{how} {method}: {self.last}")
        return self.last

    def comes_to(self, director, spare=None):
        def is_there():
            now = self.does("call", "job")
            return not now["error"] and now["server"] == director.addr and (spare is None or now["spare"] == spare.addr)

        until(is_there, PATIENCE_S, lambda: f"the client comes to {director.addr}: {self.last}")
        return self


class Shop(Fleet):
    """The cluster `shop`: a director for each zone, and a worker."""

    def __init__(self, world, zones="ab", builds=None, patient=True, **sections):
        super().__init__(world, ROUTES, patient=patient, cluster={"name": "shop"})
        self.place, self.site = world.place(), use_package(world.work)
        for zone in zones:
            self.add_director(zone, (builds or {}).get(zone), cluster={"tags": {"zone": zone}}, **sections.get(zone, {}))
        self.worker = self.add_worker(*SERVICE, name="worker")
        for node in self.directors:
            node.configure(cluster={"seeds": [n.addr for n in world.nodes if n is not node]})

    def __enter__(self):
        self.start()
        for director in self.directors:
            self.awaits(director, *self.directors)
        return self

    def awaits(self, director, *others):
        """Waits until the director forwards calls, and knows the others as directors."""
        def knows():
            members = {m["id"]: m for m in director.try_ask("members").get("members", []) if m["state"] == "alive"}
            return all("rpcnet.director" in members.get(o.id, {}).get("tags", {}) for o in others if o is not director)

        director.wait_ready()
        until(lambda: knows() and self.answers(director, "job"), PATIENCE_S, f"{director.name} serves")

    def answers(self, director, method, timeout_s=10):
        command = [*self.place.enter, f"{BUILD}/tools/rpcnet-call", "--timeout", str(timeout_s), director.addr, method, "x"]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def listed(self, director):
        return int.from_bytes(subprocess.run([*self.place.enter, f"{BUILD}/tools/rpcnet-call", director.addr, "rpcnet.directors"],
                                             stdout=subprocess.PIPE, check=True).stdout[:8], "little")


def drain(node):
    check(node.stop() == 0, f"{node.name} has not ended well")


def begin_drain(shop, node, holder):
    """An open stream keeps the node from ending."""
    node.configure(node={"drain_timeout": "600s"})
    node.ctl("reload")
    holder.must("hold", "echo_stream")
    node.process.terminate()
    until(lambda: not shop.answers(node, "echo", 1) and node.total("rpc", "errors_draining"), PATIENCE_S, f"{node.name} drains")


@case
def streams_leave_a_draining_director(world):
    with Shop(world) as shop:
        a, b = shop.directors
        holder, caller = (Caller(shop, [a], "a").comes_to(a, b) for _ in range(2))
        begin_drain(shop, a, holder)
        check(caller.must("stream", "jobs")["server"] == b.addr, f"the client stays: {caller.last}")


@case
def a_draining_worker_moves_no_client(world):
    """While their control processes stand still, the directors go on sending calls to the worker."""
    with Shop(world) as shop:
        a, b = shop.directors
        caller = Caller(shop, [a], "a").comes_to(a, b)
        holder = Caller(shop, [shop.worker], "")
        for director in a, b:
            os.kill(director.pids()["control"], signal.SIGSTOP)
        begin_drain(shop, shop.worker, holder)
        refused = shop.worker.total("rpc", "errors_draining")
        for how, method in ("call", "job"), ("stream", "jobs"):
            now = caller.does(how, method, 10)  # it waits for another worker until its deadline
            check(now["error"] and now["server"] == a.addr and now["moves"] == 0, f"after a {how}: {now}")
        until(lambda: shop.worker.total("rpc", "errors_draining") > refused, PATIENCE_S, "the worker has refused none of these")


@case
def a_suspect_gets_calls_if_there_is_no_other_worker(world):
    """The worker stands still until the director has chosen it for the call."""
    shop = Shop(world, "a", patient=False)
    (director,) = shop.directors
    director.configure(cluster={"suspicion_multiplier": 100}, director={"silence_timeout": "30s", "connect_timeout": "60s"})
    with ThreadPoolExecutor(1) as pool, shop:
        caller = Caller(shop, [director], "a").comes_to(director)
        shop.worker.freeze()
        until(lambda: director.sees(shop.worker, "suspect") and director.total("director", "workers") == 0, PATIENCE_S, "get_worker names no suspect")
        listed, picks = director.ask("workers", "job"), director.total("director", "picks")
        call = pool.submit(caller.must, "call", "job")
        until(lambda: call.done() or director.total("director", "picks") > picks, PATIENCE_S, "the director takes the call")
        shop.worker.thaw()
        call.result()
        check([w["id"] for w in listed["workers"]] == [shop.worker.id] and not listed["others"], f"{listed}")


@case
def a_client_comes_back_to_its_last_director(world):
    with Shop(world) as shop:
        a, b = shop.directors
        caller = Caller(shop, [a], "a").comes_to(a, b)
        drain(a)
        caller.comes_to(b)
        until(lambda: shop.listed(b) == 1, PATIENCE_S, "the first director is no longer listed")
        for _ in range(2):  # after the first restart, the client has a list without the first director
            drain(b)
            b.launch()
            caller.comes_to(b)


@case
def a_new_route_of_the_named_director_works_at_once(world):
    with Shop(world, "abc") as shop:
        a, b, _ = shop.directors
        caller = Caller(shop, [a], "b").comes_to(b)
        a.configure(director={"routes": [*ROUTES, {"method": "Added.*"}]})
        a.ctl("reload")
        until(lambda: shop.listed(b) == 2, PATIENCE_S, "the first director leaves the group")
        # Only the first director forwards this method, and the worker lacks it.
        until(lambda: caller.does("call", "Added.method")["server"] == a.addr, 25, lambda: f"the client goes back before its next list: {caller.last}")
        check(caller.must("call", "job")["spare"] == "", f"the client keeps a spare without the route: {caller.last}")


@case
def a_director_without_the_rate_does_not_stand_in(world):
    with Shop(world, a={"rpc": {"rates": [{"method": "jobs", "calls_per_second": 1}]}}) as shop:
        a, b = shop.directors
        caller = Caller(shop, [a], "b")
        until(lambda: "lists no other" in caller.must("call", "job")["no_spare"], PATIENCE_S, lambda: f"the client stays alone: {caller.last}")
        until(lambda: "Rate limit" in caller.does("stream", "jobs")["error"], PATIENCE_S, "the rate holds")
        for sections, count in (({"rpc": a.sections["rpc"]}, 2), ({"director": {"routes": [{**ROUTES[0], "idempotent": True}]}}, 1)):
            b.configure(**sections)
            b.ctl("reload")
            until(lambda n=count: shop.listed(a) == n, PATIENCE_S, f"{count} directors are listed after {sections}")


@long_case
def a_call_of_an_idempotent_route_outlives_its_director(world):
    shop = Shop(world, patient=False)
    for director in shop.directors:
        director.configure(director={"routes": [{**ROUTES[0], "idempotent": True}]})
    with shop:
        caller = Caller(shop, shop.directors[:1], "a").comes_to(*shop.directors)
        shop.directors[0].kill()
        caller.must("call", "job")


@case
def clients_leave_a_director_that_reaches_no_worker(world):
    with Shop(world, patient=False) as shop:
        a, b = shop.directors
        callers = [Caller(shop, [a], "a").comes_to(a, b) for _ in range(2)]
        world.bridge.ip(*(f"link set {node.place.port} type bridge_slave isolated on" for node in (a, shop.worker)))
        until(lambda: not callers[0].does("call", "job", PATIENCE_S)["error"], PATIENCE_S, lambda: callers[0].last)
        callers[1].must("stream", "jobs")
        for caller in callers:
            caller.comes_to(b)


@case
def no_call_runs_in_another_cluster(world):
    """It has the same certificate and routes, and gets an address that is listed, or also named."""
    with Shop(world) as shop:
        a, b = shop.directors
        callers = [Caller(shop, named, "a", kind).comes_to(a, b) for named, kind in (([a], "plain"), ([a, b], "plain"), ([a, b], "cluster"))]
        stranger = shop.add_worker(*SERVICE, name="stranger", cluster={"name": "staging", "seeds": []})
        stranger.start()
        drain(b)
        drain(a)
        b.configure(cluster={"name": "staging", "seeds": [stranger.addr]})
        b.launch()
        service = shop.serve(stranger)
        shop.awaits(b)
        ran = service.log()
        for caller in callers:
            until(lambda c=caller: '"staging"' in str(c.does("call", "job", 0.5)).replace("\\", "") or service.log() != ran, PATIENCE_S,
                  lambda c=caller: f"the client names the other cluster: {c.last}")
        a.launch()
        check(service.log() == ran, "the other cluster has run a call")
        for caller in callers:
            caller.comes_to(a)
        check(service.log() == ran, "the other cluster has run a call")


@long_case
def releases_stand_in_for_each_other(world):
    """Clients of both releases outlive each director, of either release, as in a rolling upgrade."""
    old = run("tests/released/build", "92b97d6").split()[-1]
    site = Path(world.work, "old")
    shutil.copytree(f"{old}/../python/rpcnet", site / "rpcnet")
    shutil.copy(f"{old}/python/_native.abi3.so", site / "rpcnet")
    rates = {"rpc": {"rates": [{"method": "job*", "calls_per_second": 10000}]}}
    with Shop(world, builds={"a": old}, patient=False, a=rates, b=rates) as shop:
        for ends, stays in shop.directors, reversed(shop.directors):
            callers = [Caller(shop, [ends], ends.name, site=package).comes_to(ends, stays) for package in (site, None)]
            drain(ends)
            for caller in callers:
                check(caller.must("call", "job")["server"] == stays.addr, f"after the end of {ends.name}: {caller.last}")
                caller.must("stream", "jobs")
            ends.launch()
            shop.awaits(ends, stays)
            shop.awaits(stays, ends)


if __name__ == "__main__":
    sys.exit(main(__doc__))
