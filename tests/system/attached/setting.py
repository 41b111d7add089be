"""The nodes, servers and callers of the tests of rpcnet-attach."""
import contextlib
import importlib
import itertools
import json
import os
import re
import sys
from pathlib import Path

import grpc
from cases import fixture
from nodes import BUILD, PATIENCE_S, check, until
from python_site import ROOT, Program, use_package
from rogue import Rogue
from sanitizers import SANITIZED, SECTIONS
from two_workers import TwoWorkers

HERE = Path(__file__).resolve().parent
ATTACH = ROOT / BUILD / "attach/rpcnet-attach"
ATTACHED = "attached: serves"
PORTS = itertools.count(20000)


def same(got, wanted):
    check(got == wanted, f"{got!r:.400} in place of {wanted!r:.400}")


def fails(call, code, text):
    check(call.code().name == code and text in call.details(), f"{call.code().name}, {call.details()!r} in place of {code}, {text!r}")


class Setting(contextlib.ExitStack):
    """One case, with a service name and a directory of its own. Its calls pass through a gateway, and then go `direct` to the
    first worker, or through the `director`."""

    def __init__(self, cluster, name):
        super().__init__()
        self.cluster, self.gateways, self.service, self.programs, self.relays = cluster, cluster.ways, f"{name}.Work", [], []
        self.channels = {way: self.enter_context(grpc.insecure_channel(gateway.addr, [("grpc.enable_http_proxy", 0)])) for way, gateway in self.gateways.items()}
        self.directory = Path(cluster.world.work, name)
        self.directory.mkdir()

    def program(self, *command, worker=0):
        env = {**os.environ, "RPCNET_APP_SOCKET": f"{self.cluster.workers[worker].directory}/run/app.sock"}
        self.programs.append(self.enter_context(Program(self.directory / f"{len(self.programs)}.log", *command, cwd=self.directory, env=env)))
        return self.programs[-1]

    def server(self, name, address=None, **settings):
        address = address or f"127.0.0.1:{next(PORTS)}"
        server = self.program(sys.executable, "-B", HERE / "server.py", address, self.service, name, json.dumps(settings))
        server.address = address
        return server

    def launch(self, address, *options, worker=0):
        self.relays.append(self.program(ATTACH, "--grpc", address, *options, worker=worker))
        return self.relays[-1]

    def attach(self, address, *options, worker=0):
        relay = self.launch(address, *options, worker=worker)
        relay.awaits(ATTACHED)
        return relay

    def rogue(self, act, *options, worker=0, **settings):
        """Returns a Rogue with the methods Job and Chat, and its rpcnet-attach."""
        server = self.enter_context(contextlib.closing(Rogue(act, **settings)))
        return server, self.attach(server.address, "--no-health", f"--unary=/{self.service}/Job", f"--stream={self.service}.Chat", *options, worker=worker)

    def methods(self, relay):
        """As the first worker knows them, without their service."""
        apps = [app for app in self.cluster.workers[0].ask("apps")["applications"] if app["pid"] == relay.process.pid and app["state"] != "leaving"]
        return sorted(re.findall(r'"[\w.]+\.([A-Z]\w+)"', json.dumps([app["methods"] for app in apps])))

    def reach(self, way="direct", method="Job"):
        """Waits until empty requests get past the director's and the gateway's lists of methods."""
        until(lambda: all(self.call(method, way=way).code().name not in ("UNIMPLEMENTED", "UNAVAILABLE") for _ in range(4)), PATIENCE_S, f"{method} is served")

    def client(self, node):
        return self.enter_context(importlib.import_module("rpcnet").Client(node.addr, ca=f"{self.cluster.world.certs}/node.crt", server_name="localhost", timeout=PATIENCE_S))

    def call(self, method, request=b"", way="direct", **options):
        return self.channels[way].unary_unary(f"/{self.service}/{method}").future(request, **{"timeout": 5 * PATIENCE_S, **options})

    def stream(self, method, requests, way="direct"):
        return self.channels[way].stream_stream(f"/{self.service}/{method}")(iter(requests), timeout=10 * PATIENCE_S)

    def touch(self, name):
        (self.directory / name).touch()

    def drain(self):
        """Cancels the open calls, and lets each rpcnet-attach end in the ordinary way."""
        for channel in self.channels.values():
            channel.close()
        for relay in self.relays:
            relay.process.terminate()
            relay.wait()


@fixture(scope="module")
def cluster(shared_world, reports):
    use_package(shared_world.work)
    with TwoWorkers(shared_world, **SECTIONS) as made:
        yield made


@fixture
def s(cluster, request):
    with Setting(cluster, request.node.name) as made:
        yield made
        if SANITIZED:  # a killed process reports no leak
            made.drain()
