"""Directors, workers and Python services with default settings, and the routine events that befall them. For a world of
nodes.py."""

import contextlib
import os
import signal
import subprocess
import sys
import time

from nodes import PATIENCE_S, check, run, until
from python_site import Program, use_package

PLACES_MOST = 32  # that the certificate names


class Fleet(contextlib.ExitStack):
    """Add directors before workers. patterns: those of the routes. tags: the section in which workers have their role."""

    def __init__(self, world, patterns, tags="apps"):
        super().__init__()
        self.world, self.patterns, self.tags = world, patterns, tags
        self.directors, self.workers, self.commands, self.services = [], [], {}, {}
        use_package(world.work)
        world.certs = f"{world.work}/fleet-tls"
        run("tools/certs", *(word for number in range(PLACES_MOST) for word in ("--ip", f"10.88.0.{number + 2}")), world.certs)
        os.environ["RPCNET_CA"] = f"{world.certs}/node.crt"

    def _add(self, role, nodes, lcores):
        nodes.append(self.world.add(f"{role}{len(nodes)}", limits=None, lcores={"count": lcores}, cluster={"enabled": True}))
        for node in self.directors + self.workers:
            node.configure(cluster={"seeds": [director.addr for director in self.directors if director is not node]})
        return nodes[-1]

    def add_director(self, lcores=1):
        node = self._add("director", self.directors, lcores)
        node.configure(director={"enabled": True, "routes": [{"method": pattern, "tags": {"role": "worker"}} for pattern in self.patterns]})
        return node

    def add_worker(self, *command, lcores=1):
        """command: the script of its service, and its arguments."""
        node = self._add("worker", self.workers, lcores)
        node.configure(**{self.tags: {"tags": {"role": "worker"}}})
        self.commands[node], self.services[node] = command, []
        return node

    @property
    def addr(self):
        """Of all directors, as clients name them."""
        return ",".join(node.addr for node in self.directors)

    def python(self, name, place, *command, **environment):
        """Starts a script, which ends with the fleet."""
        return self.enter_context(Program(f"{self.world.work}/{name}.log", *place.enter, sys.executable, "-B", *command, env={**os.environ, **environment}))

    def serve(self, worker):
        name = f"{worker.name}-service{len(self.services[worker])}"
        self.services[worker].append(self.python(name, worker.place, *self.commands[worker], RPCNET_APP_SOCKET=f"{worker.directory}/run/app.sock"))

    def start(self, method, later=()):
        """Starts all but the workers in `later`, and waits until each director can send the method to each of them."""
        workers = [node for node in self.workers if node not in later]
        for nodes in self.directors, workers:
            for node in nodes:
                node.launch()
            for node in nodes:
                node.wait_ready()
        for node in workers:
            self.serve(node)
        self.await_routes(method, workers)

    def await_routes(self, method, workers):
        def offer(node, worker):
            return node.members().get(worker.id, {}).get("tags", {}).get("rpcnet.methods")

        def knows_all(director):
            return len(director.ask("workers", method)["workers"]) == len(workers) and all(offer(director, node) == offer(node, node) for node in workers)

        until(lambda: all(method in node.ctl("apps", "--json") for node in workers), PATIENCE_S, "the services attach", 0.2)
        time.sleep(1.1)  # a node renews its offer of methods once a second
        until(lambda: all(map(knows_all, self.directors)), PATIENCE_S, "the directors know their workers", 0.2)

    def service_logs(self):
        return "".join(service.log() for services in self.services.values() for service in services)

    # ---- events. Each returns when it is over ----

    def cut_link(self, place, seconds):
        place.cut()
        time.sleep(seconds)
        place.mend()

    def redeploy(self, worker, seconds, sig=signal.SIGTERM):
        """The successor starts that long after the signal, whether or not the old service has ended."""
        self.services[worker][-1].process.send_signal(sig)
        time.sleep(seconds)
        until(lambda: worker.try_ask("apps"), PATIENCE_S, f"{worker.name} can take a service", 0.2)
        self.serve(worker)

    def restart(self, node, seconds, drain_s=PATIENCE_S):
        """Drains a node or a gateway, and starts it that long after its end."""
        node.process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            node.process.wait(drain_s)
        check(node.process.returncode == 0, f"the drain of {node.addr} ended with {node.process.returncode}: {node.log()[-500:]}")
        time.sleep(seconds)
        node.start()
