#!/usr/bin/env python3
"""usage: tests/system/many_lcores.py [--long] [CASE...]

Nodes with many sleeping lcores act as one node. --long: the cases with 64 lcores, and with the library of 15bed69f.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/many_lcores.py the_lcores_of_a_director_share_their_claims
"""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, check, until

SERVICE = ("prlimit", "--nofile=1024", f"{BUILD}/tests/system/busy-service", "serve")
BENCH = f"{BUILD}/tools/bench/rpcnet-bench"


def serving(node):
    return sum(app["state"] == "attached" and len(app["methods"]) == 7 for app in node.ask("apps")["applications"])


def requests(node):
    node.await_counters()
    return [lcore["rpc"]["requests"] for lcore in node.counters()]


@contextmanager
def steady_load(world, node):
    """Runs of rpcnet-bench that overlap, none of which may have a failed call."""
    is_over, place = threading.Event(), world.place()

    def keep_calling(seconds):
        calls = 0
        while not is_over.is_set():
            report = json.loads(place.run(BENCH, "load", node.addr, "--method", "mirror", "--connections", 32, "--rate", 100, "--duration", seconds,
                                          "--timeout", 60, "--spin", 0, "--quiet", "--json"))
            check(report["errors"] == 0, f"calls have failed: {report}")
            calls += report["calls"]
        return calls

    with ThreadPoolExecutor() as pool:
        loads = [pool.submit(keep_calling, seconds) for seconds in (2, 3)]
        try:
            yield
        finally:
            is_over.set()
    check(min(load.result() for load in loads) > 100, "there was no load")


@long_case
def sixty_four_lcores_redeploy_128_threads(world):
    with Fleet(world) as fleet:
        node = fleet.add_worker(*SERVICE, "128", "0", lcores={"count": 64})
        node.start()
        old = fleet.serve(node)
        until(lambda: serving(node) == 128, PATIENCE_S, lambda: f"128 threads serve: {old.log()}", 0.5)
        with steady_load(world, node):
            new = fleet.serve(node)
            until(lambda: serving(node) == 256, PATIENCE_S, lambda: f"the successor serves too: {new.log()}", 0.5)
            extra = fleet.serve(node, *SERVICE, "1", "0")
            extra.awaits("as one user may have: 256")
            extra.process.kill()
            node.ctl("upgrade")
            until(lambda: serving(node) == 256, PATIENCE_S, "the next control process has all threads", 0.5)
            old.process.terminate()
            check(old.process.wait(PATIENCE_S) == 0, old.log())
            until(lambda: min(requests(node)) > 0, PATIENCE_S, lambda: f"each lcore has served a call: {requests(node)}", 0.5)
        check(len(os.listdir(f"/proc/{new.process.pid}/fd")) < 800, "the service has too many descriptors")


@case
def status_names_the_threads_of_the_current_data_plane(world):
    node = world.add("node", lcores={"count": 16})
    node.start()

    def serves_after(pid):
        dataplane = node.try_ask("status").get("dataplane", {})
        return dataplane.get("state") == "serving" and dataplane["pid"] != pid and dataplane

    def check_threads(after=0):
        dataplane, _ = until(lambda: serves_after(after), PATIENCE_S, "the data plane serves")
        named = {lcore["tid"] for lcore in dataplane["lcores"]}
        threads = set(map(int, os.listdir(f"/proc/{dataplane['pid']}/task")))
        check(len(named) == 16 and named <= threads, f"status names {named}, and the threads are {threads}")
        return dataplane["pid"]

    pid = check_threads()
    os.kill(pid, signal.SIGKILL)
    check_threads(after=pid)
    node.ctl("upgrade")
    check_threads()


@case
def the_lcores_of_a_director_share_their_claims(world):
    with Fleet(world) as fleet:
        director = fleet.add_director(lcores={"count": 16})
        workers = [fleet.add_worker(*SERVICE, "1", "1", lcores={"count": 2}) for _ in range(3)]
        fleet.start("Busy.job")
        place, gates = world.place(), [Path(world.work, f"gate{i}") for i in range(11)]

        def call(gate):
            return fleet.program(f"call{time.monotonic_ns()}", place, f"{BUILD}/tools/rpcnet-call", "--timeout", 300, director.addr, "Busy.job", gate)

        def await_jobs(begun, waiting):
            def found():
                return fleet.service_logs().count("begun"), director.total("queue", "waiting")

            until(lambda: found() == (begun, waiting), PATIENCE_S, lambda: f"{begun} jobs have begun, and {waiting} wait: {found()}")

        for i in range(3):
            call(gates[i])
            await_jobs(i + 1, 0)
        jobs = []
        for i in range(8):  # each client has an lcore by chance
            jobs.append(call(gates[3 + i]))
            await_jobs(3, i + 1)
        for gate in [*gates[3:], gates[1]]:  # one slot serves them all. tests/sim/test_wait.c judges their order
            gate.touch()
        for job in jobs:
            job.awaits("done by")
        for worker in workers:
            worker.await_counters()
        claims = sum(worker.total("queue", "claims") for worker in workers)
        check(0 < claims <= len(workers) + len(jobs) + 2, f"{claims} claims for {len(jobs)} jobs")
        for gate in gates:
            gate.touch()


@case
def requests_of_any_size_pass_the_smaller_rings(world):
    with Fleet(world) as fleet:
        nodes = [fleet.add_worker(*SERVICE, "1", "0", lcores={"count": count}) for count in (9, 17)]
        fleet.start()
        place = world.place()
        for node in nodes:
            until(lambda node=node: serving(node) == 1, PATIENCE_S, lambda: f"it serves: {fleet.service_logs()}")
            for size in 75_000, 20_000, 32_700, 40_000, 65_400, 140_000:  # only the first call of an lcore is sure to wait for room
                report = json.loads(place.run(BENCH, "throughput", node.addr, "--method", "mirror", "--payload", size, "--connections", 1, "--outstanding", 4,
                                              "--duration", 0.2, "--timeout", 60, "--spin", 0, "--quiet", "--json"))
                check(report["errors"] == 0 and "is gone" not in node.log(), f"calls of {size} bytes have failed: {node.log()[-300:]}")
            check(sum(requests(node)) >= 6 * 4, "there were no calls")


@long_case
def many_threads_get_their_descriptors_or_are_told(world):
    with Fleet(world) as fleet:
        node = fleet.add_worker(lcores={"count": 16})
        node.start()
        refused = fleet.serve(node, "prlimit", "--nofile=1024", *SERVICE[2:], "250", "0")
        refused.awaits("250 threads take 1250 descriptors, and the limit is 1024")
        raised = fleet.serve(node, "prlimit", "--nofile=1024:4096", *SERVICE[2:], "250", "0")
        until(lambda: serving(node) == 250, PATIENCE_S, lambda: f"250 threads serve: {raised.log()[-300:]}", 0.5)


@long_case
def direct_callers_do_not_starve_a_director(world):
    """The director has the share of one direct connection, however many of its lcores have calls."""
    with Fleet(world) as fleet:
        director = fleet.add_director(lcores={"count": 16})
        worker = fleet.add_worker(*SERVICE, "4", "4")
        fleet.start("Busy.nap")
        place = world.place()

        def calls_at(node):
            return json.loads(place.run(BENCH, "throughput", node.addr, "--method", "Busy.nap", "--payload", 100, "--connections", 16,
                                        "--outstanding", 1, "--duration", 5, "--timeout", 60, "--spin", 0, "--quiet", "--json"))["calls"]

        with ThreadPoolExecutor() as pool:
            forwarded, direct = pool.map(calls_at, (director, worker))
        check(direct / 16 / 2 < forwarded < direct / 16 * 2, f"{forwarded} forwarded calls beside {direct} direct ones")
        return f"{forwarded} forwarded calls beside {direct} direct ones"


@long_case
def a_call_that_waits_for_a_slot_costs_at_most_four_wake_ups(world):
    with Fleet(world) as fleet:
        node = fleet.add_worker(*SERVICE, "4", "4", lcores={"count": 16}, port={"driver": "udp"})
        node.start()
        fleet.serve(node)
        until(lambda: serving(node) == 4, PATIENCE_S, lambda: f"it serves: {fleet.service_logs()}")
        began, before = time.monotonic(), node.total("lcore", "sleeps")
        world.place().run(BENCH, "throughput", node.addr, "--method", "Busy.nap", "--connections", 64, "--outstanding", 1, "--duration", 5, "--spin", 0)
        calls, when_idle = sum(requests(node)), 16 * 10 * (time.monotonic() - began)
        each = (node.total("lcore", "sleeps") - before - when_idle) / calls
        check(node.total("queue", "waited") > calls / 2, "the calls did not wait")
        check(each <= 4, f"{each:.1f} wake-ups for a call")
        return f"{each:.1f} wake-ups for each of {calls} calls"


def check_reach(world, lcores, driver):
    with Fleet(world, ["sleep"]) as fleet:
        director = fleet.add_director(lcores={"count": lcores}, port={"driver": driver})
        worker = fleet.add_worker(lcores={"count": lcores})
        fleet.start()
        fleet.program("load", world.place(), BENCH, "throughput", director.addr, "--method", "sleep", "--connections", 8 * lcores,
                      "--outstanding", 12, "--duration", 3600, "--spin", 0, "--quiet")
        until(lambda: min(requests(worker)) > 20, PATIENCE_S, lambda: f"each lcore of the worker has got calls: {requests(worker)}")
        check(director.total("lcore", "dial_blind") <= director.total("pool", "dial_failures"), "connections were dialled blind")


@case
def a_director_reaches_all_16_lcores(world):
    check_reach(world, 16, "af_packet")


@long_case
def a_director_reaches_all_64_lcores(world):
    check_reach(world, 64, "udp")


@long_case
def the_bench_reaches_all_64_lcores_from_a_port(world):
    node = world.add("node", lcores={"count": 64})
    node.start()
    said = world.place().run(BENCH, "load", node.addr, "--ca", f"{world.certs}/node.crt", "--port", "af_packet:eth0", "--connections", 1000,
                             "--rate", 1000, "--duration", 2, "--spin", 0, "--quiet", "--json", "--counters")
    reached = sum(lcore["connections"] > 0 for lcore in json.loads(said)["wire"]["lcores"])
    check(reached == 64, f"the load reaches {reached} lcores")


@long_case
def the_library_of_15bed69f_attaches_to_32_lcores_and_is_told_of_more(world):
    build = subprocess.run(["tests/released/build", "15bed69f"], capture_output=True, text=True, check=True).stdout.split()[-1]
    library = Path(build, "sdk/app/librpcnet-app.so").resolve()
    if not library.exists():
        subprocess.run(["ninja", "-C", build, f"sdk/app/{library.name}"], capture_output=True, check=True)
    with Fleet(world) as fleet:
        fits, large = (fleet.add_worker(lcores={"count": count}) for count in (32, 33))
        for node in fits, large:
            node.start()
            fleet.serve(node, *SERVICE, "2", "0", LD_PRELOAD=str(library))
        until(lambda: serving(fits) == 2, PATIENCE_S, lambda: f"it serves: {fleet.service_logs()}")
        world.place().run(BENCH, "load", fits.addr, "--method", "mirror", "--connections", 300, "--rate", 600, "--duration", 2, "--spin", 0)
        fleet.services[large][0].awaits("works with at most 32")


if __name__ == "__main__":
    sys.exit(main(__doc__))
