"""The cluster of `tools/demo`, in network namespaces and with HTTP, and what the tests here share."""

import contextlib
import subprocess
import urllib.request

import yaml
from cases import report
from nodes import BUILD, World, until

HTTP_PORT = 9464


def get(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10) as answer:
        return answer.read().decode()


def sections(name):
    with open(f"docker/config/{name}.yaml", encoding="utf-8") as f:
        return yaml.safe_load(f)


class Demo:
    """A director and three workers. This process moves into a place beside them, from which nothing
    but the nodes can be reached."""

    def __init__(self):
        self.world = World()
        self.world.place().move_in()
        config = sections("director")
        self.director = self.add("director", cluster=config["cluster"] | {"node_id": "director"}, director=config["director"])
        member = sections("worker")["cluster"] | {"seeds": [self.director.addr]}
        self.workers = [self.add(name, cluster=member | {"node_id": name, "tags": member["tags"] | {"label": name}})
                        for name in ("worker-1", "worker-2", "worker-3")]  # fmt: skip

    def add(self, name, **more):
        node = self.world.add(name, **more)
        node.http = f"{node.place.ip4}:{HTTP_PORT}"
        node.configure(tls={"ca": f"{self.world.certs}/node.crt"}, http={"enabled": True, "listen": node.http})
        # The test's own programs must not take the cores from the nodes.
        node.place.enter += ["nice", "-n", "-15"]
        return node

    def start(self):
        for node in self.world.nodes:
            node.start()
        self.wait_whole()

    def wait_whole(self):
        until(lambda: all(self.director.sees(worker, "alive") for worker in self.workers), 90, "the director knows its workers", 0.3)


@contextlib.contextmanager
def running(*command):
    process = subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def load(node, method, rate, *options):
    """Calls the node as long as the `with` block lasts."""
    return running(f"{BUILD}/tools/bench/rpcnet-bench", "load", node.addr, "--method", method, "--rate", rate, "--duration", 3600, "--spin", 0, "--quiet", *options)


def passes(name, case, *arguments):
    """Runs a case, and prints its line. What the case returns is printed with it."""
    return report(name, case, *arguments, more=lambda note: f" ({note})" if note else "")
