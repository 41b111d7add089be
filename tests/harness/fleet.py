"""The cluster of a test: directors, workers, their services and gateways, in a world of nodes.py.

    with Fleet(world, ["greet"]) as fleet:
        fleet.add_director()
        fleet.add_worker("examples/python/greeter.py", lcores={"count": 2})
        fleet.start("greet")

Scripts that import rpcnet need python_site.use_package() first."""

import contextlib
import copy
import os
import signal
import subprocess
import sys
import time

from gateway import Gateway
from nodes import PATIENCE_S, check, run, until
from python_site import Program

PLACES_MOST = 32  # that the certificate names
# A node that is starved for some seconds is not taken for dead. News waits for up to a quarter of the interval, so that stays short.
PATIENT = {
    "cluster": {"gossip_interval": "4s", "probe_timeout": "4s", "suspicion_multiplier": 100},
    "director": {"connect_timeout": "1m", "silence_timeout": "30s"},
    "quic": {"handshake_timeout": "2m", "signature_timeout": "2m"},
    "apps": {"stall": "1m"},
    "node": {"drain_timeout": "1h"},
}


class Fleet(contextlib.ExitStack):
    """routes: patterns, or whole routes. patient: False leaves the product's own timeouts, for tests of them. role_in: the section
    whose tags make a worker. sections: those of all nodes, as Node.configure() takes them; limits=None gives the product's limits.

    All nodes have the certificate of world.certs, which is for localhost, these names and the first places. RPCNET_CA names it.
    The directors are the seeds of each node that names none."""

    def __init__(self, world, routes=("*",), *, patient=True, role_in="cluster", names=(), **sections):
        super().__init__()
        self.world, self.role_in, self.layers = world, role_in, [PATIENT if patient else {}, {"cluster": {"enabled": True}}, sections]
        self.routes = [{"method": route} if isinstance(route, str) else route for route in routes]
        self.directors, self.workers, self.gateways, self.commands, self.services = [], [], [], {}, {}
        self._seeded = []
        world.certs = f"{world.work}/fleet-tls"
        run("tools/certs", *(word for name in names for word in ("--name", name)),
            *(word for number in range(PLACES_MOST) for word in ("--ip", f"10.88.0.{number + 2}")), world.certs)
        os.environ["RPCNET_CA"] = self.ca = f"{world.certs}/node.crt"

    # ---- members. Nothing runs before start(). name: also the node's ID. build: that of another version. sections: the node's own ----

    def _world_of(self, build):
        view = copy.copy(self.world)  # it shares the lists of places and nodes
        view.build = build or view.build
        return view

    def _add(self, nodes, role, name, build, *layers):
        nodes.append(node := self._world_of(build).add(name or f"{role}{len(nodes)}"))
        for sections in *self.layers, {"cluster": {"node_id": name} if name else {}}, *layers:
            node.configure(**sections)
        if "seeds" not in node.sections["cluster"]:
            self._seeded.append(node)
        for member in self._seeded:
            if not member.process:
                member.configure(cluster={"seeds": [director.addr for director in self.directors if director is not member]})
        self.services[node] = []
        return node

    def add_director(self, name=None, build=None, **sections):
        return self._add(self.directors, "director", name, build, {"director": {"enabled": True, "routes": self.routes}}, sections)

    def add_worker(self, *command, name=None, build=None, tags=None, **sections):
        """command: that of its service, if it has one. tags: besides its role."""
        node = self._add(self.workers, "worker", name, build, {self.role_in: {"tags": {"role": "worker", **(tags or {})}}}, sections)
        self.commands[node] = command
        return node

    def add_gateway(self, *options, place=None, servers=None, build=None, **more):
        """As Gateway. By default it has a new place, and calls all directors."""
        more = {"port": 9090 + 2 * len(self.gateways), "name": f"gateway{len(self.gateways)}", **more}
        self.gateways.append(Gateway(self._world_of(build), place or self.world.place(), servers or self.directors, *options, **more))
        return self.gateways[-1]

    @property
    def director(self):
        return self.directors[0]

    @property
    def addr(self):
        """Of all directors, as clients name them."""
        return ",".join(node.addr for node in self.directors)

    # ---- running ----

    def program(self, name, place, *command, cwd=None, **environment):
        """Starts a program or a Python script, which ends with the fleet. Its output goes to NAME.log."""
        python = [sys.executable, "-B"] if str(command[0]).endswith(".py") else []
        return self.enter_context(Program(f"{self.world.work}/{name}.log", *place.enter, *python, *command, cwd=cwd, env={**os.environ, **environment}))

    def serve(self, node, *command, **options):
        """Starts a service beside the node, by default the worker's own, and does not wait for it. options: as for program()."""
        name, socket = f"{node.name}-service{len(self.services[node])}", f"{node.directory}/run/app.sock"
        self.services[node].append(self.program(name, node.place, *(command or self.commands[node]), RPCNET_APP_SOCKET=socket, **options))
        return self.services[node][-1]

    def start(self, method=None, later=()):
        """Starts what has never run, but for the members in `later`. Waits until each director knows each worker, and can send it the method."""
        workers = [node for node in self.workers if node not in later]
        new = [node for node in workers if not node.process]
        self._launch(self.directors, later)
        self._launch(new, later)
        for node in new:
            if self.commands[node]:
                self.serve(node)
        if method:
            self.await_routes(method, workers)
        else:
            self.await_workers(workers)
        self._launch(self.gateways, later)
        return self

    @staticmethod
    def _launch(members, later):
        new = [member for member in members if not member.process and member not in later]
        for member in new:
            member.launch()
        for member in new:
            member.wait_ready()

    def await_workers(self, workers, *method):
        """Waits until the directors that run have just these workers: those of the method's route, or else all."""
        def known():
            return [{row["id"] for row in node.try_ask("workers", *method).get("workers", [])} for node in self._running_directors()]

        until(lambda: all(ids == {node.id for node in workers} for ids in known()), PATIENCE_S, lambda: f"the directors know their workers: {known()}", 0.1)

    def await_routes(self, method, workers):
        """Waits until the services of these workers have attached, and the directors know what they offer."""
        until(lambda: all(method in node.ctl("apps", "--json") for node in workers), PATIENCE_S, lambda: f"the services attach: {self.service_logs()[-1000:]}", 0.2)
        self.await_offers(self._running_directors(), workers)
        self.await_workers(workers, method)

    @staticmethod
    def await_offers(directors, workers):
        """Waits until the directors know the methods that the workers serve now."""
        def offer(node, worker):
            return node.members().get(worker.id, {}).get("tags", {}).get("rpcnet.methods")

        time.sleep(1.1)  # earlier versions renew their offer of methods once a second
        until(lambda: all(offer(director, node) == offer(node, node) for director in directors for node in workers),
              PATIENCE_S, "the directors know the offers", 0.2)

    def _running_directors(self):
        return [node for node in self.directors if node.process and node.process.poll() is None]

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
