#!/usr/bin/env python3
"""usage: tests/system/long_jobs.py [--long] [CASE...]

Jobs that outlast their node's SIGTERM, or their caller. The nodes have default drain times.
--long: a job really runs for more than 30 s of a drain.

example: tests/system/long_jobs.py 'a_drain_*'
"""
import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import time
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from fleet import Fleet
from nodes import BUILD, LONG, PATIENCE_S, check, until
from python_site import Program, use_package

# A job ends when the file that it names exists.
SERVICE = """
import os, time, rpcnet
service = rpcnet.Service(concurrency=2, drain=600)
@service.method
def render(gate):
    os.write(1, b"began\\n")
    while not os.path.exists(gate):
        time.sleep(0.05)
    return "done"
service.run()
"""


@contextlib.contextmanager
def served(node):
    use_package(node.world.work)
    env = {**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock"}
    with Program(f"{node.directory}-service.log", sys.executable, "-c", SERVICE, env=env) as service:
        until(lambda: "render" in node.ctl("apps"), PATIENCE_S, service.log)
        yield service


def submit(node, gate, method="render"):
    return node.world.place().popen(f"{BUILD}/tools/rpcnet-call", "--ca", f"{node.world.certs}/node.crt", "--server-name", "localhost", "--timeout", "600",
                                    node.addr, method, str(gate), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def start_under_systemd(node):
    """Returns the socket at which systemd would hear the node."""
    systemd = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    systemd.bind(f"{node.directory}/notify")
    systemd.settimeout(PATIENCE_S)
    with mock.patch.dict(os.environ, NOTIFY_SOCKET=systemd.getsockname()):
        node.start()
    return systemd


def seconds_asked_of(systemd):
    """Skips the few seconds that rpcnetd asks for before it has heard from rpcnet-control."""
    while True:
        if (asked := re.search(rb"EXTEND_TIMEOUT_USEC=(\d+)", systemd.recv(4096))) and int(asked[1]) > 20e6:
            return int(asked[1]) / 1e6


@case
def a_drain_lasts_as_long_as_the_service_has_declared(world):
    gate = Path(world.work, "gate")
    fleet = Fleet(world, node={"drain_timeout": "auto"})
    director, worker = fleet.add_director(), fleet.add_worker()
    with start_under_systemd(director) as of_director, start_under_systemd(worker) as of_worker, served(worker) as service:
        until(lambda: director.members().get(worker.id, {}).get("tags", {}).get("rpcnet.drain") == "600", PATIENCE_S, "the director learns the drain time")
        until(lambda: submit(director, "/").wait() == 0, PATIENCE_S, "the director reaches the service")
        job = submit(director, gate)
        service.awaits("began", 2)
        for node, systemd in (director, of_director), (worker, of_worker):
            node.process.terminate()
            check(550 < (asked := seconds_asked_of(systemd)) < 650, f"the {node.name} asks systemd for {asked} s")
            until(lambda node=node: node.total("rpc", "draining"), PATIENCE_S, f"the {node.name} refuses new calls")
        time.sleep(40 if LONG else 0)
        gate.touch()
        check((said := job.communicate(timeout=PATIENCE_S)[0].strip()) == "done", f"the job: {said}")
        check([node.process.wait(PATIENCE_S) for node in world.nodes] == [0, 0], "the nodes end with their last call")


@case
def a_new_director_waits_for_its_first_worker(world):
    fleet = Fleet(world, role_in="apps")
    director, worker = fleet.add_director(director={"grace": "10m"}), fleet.add_worker()
    director.start()
    job = submit(director, "/")
    until(lambda: job.poll() is not None or director.total("queue", "waiting"), PATIENCE_S, "the call arrives")
    worker.start()
    with served(worker):
        check((said := job.communicate(timeout=PATIENCE_S)[0].strip()) == "done", f"the job: {said}")
        check("Unknown method" in (said := submit(director, "/", "rendre").communicate(timeout=PATIENCE_S)[0]), f"a mistyped method: {said}")


@case
def a_drain_timeout_that_is_set_still_holds(world):
    node = world.add("node", node={"drain_timeout": "1s"})
    node.start()
    with served(node) as service:
        job = submit(node, "never")
        service.awaits("began")
        check(node.stop() == 0 and "node.drain_timeout" in node.log(), "the node waits for the service's drain time")
        check(job.wait(PATIENCE_S) == 1, "the caller does not hear of it")


@case
def handlers_without_callers_are_named(world):
    gate = Path(world.work, "gate")
    node = world.add("node", lcores={"count": 2}, http={"enabled": True, "listen": "127.0.0.1:9464"})
    node.start()

    def signs():
        doctor = subprocess.run([f"{BUILD}/tools/rpcnetctl", "--socket", node.socket, "doctor", "--quick", "handlers"], capture_output=True, text=True, check=False)
        health = json.loads(node.place.run("curl", "--silent", "--noproxy", "*", "http://127.0.0.1:9464/health/serves"))
        return {"metric": node.total("apps", "abandoned"), "doctor": doctor.returncode, "names": "render" in doctor.stdout, "serves": "render" not in str(health)}

    with served(node) as service:
        first, second = submit(node, gate), submit(node, gate)
        service.awaits("began", 2)
        first.terminate()  # the second job is as long, but its caller waits
        until(lambda: signs() == {"metric": 1, "doctor": 1, "names": True, "serves": True}, PATIENCE_S, signs, 0.5)
        second.terminate()
        until(lambda: signs() == {"metric": 2, "doctor": 2, "names": True, "serves": False}, PATIENCE_S, signs, 0.5)
        gate.touch()
        until(lambda: signs() == {"metric": 0, "doctor": 0, "names": False, "serves": True}, PATIENCE_S, signs, 0.5)


if __name__ == "__main__":
    sys.exit(main(__doc__))
