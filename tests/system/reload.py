#!/usr/bin/env python3
"""usage: tests/system/reload.py [KEY...]

Changes every key of the configuration that can change while a node runs, and changes it back, with
`rpcnetctl reload`. Meanwhile clients make calls, to the node itself and through it to a worker: no call
fails, and no connection is closed. Each change is reported by its name, and its effect is looked for
where it shows outside. The keys come from docs/configuration.md, which is made from
lib/schema/config.def.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/reload.py quic.retry "director.routes[].timeout"
"""
import copy
import json
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
os.chdir(ROOT)
if not os.environ.get("RPCNET_IN_ENV"):
    os.execv("tools/in-env", ["tools/in-env", "tests/system/reload.py", *sys.argv[1:]])
sys.path.insert(0, "tests/harness")
from nodes import BUILD, Failed, World, check, run, until  # noqa: E402

LOAD_S = 25  # about as long as all keys take


def keys():
    """For each key that can change without a restart: the allowed values, and the default."""
    section, found = "", {}
    for line in Path("docs/configuration.md").read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            section = line[3:]
        cells = [cell.strip(" |`") for cell in line.split(" | ")]
        if line.startswith("| `") and cells[-1] in ("now", "connections"):
            found[f"{section}.{cells[0]}"] = (cells[-3], cells[-2])
    return found


def another(allowed, default):
    """A value other than the default: a neighbouring number, the lowest allowed value, the other
    boolean, or another word."""
    if default in ("true", "false"):
        return default == "false"
    number = re.fullmatch(r"(\d+)(\D*)", default)
    if number:
        n = int(number[1]) - 1 if int(number[1]) > 1 else int(number[1]) + 1
        return f"{n}{number[2]}" if number[2] else n
    least = re.search(r"from (\S+) to", allowed)
    if least:
        return int(least[1]) if least[1].isdigit() else least[1]
    return next(word for word in allowed.split(", ") if word != default)


# ---- the nodes ----

ROUTE = {"method": "binary_echo", "tags": {"role": "worker"}, "idempotent": True}
RULE = {"user": "root", "methods": ["A.*"]}


class Scene:
    """A director and a worker under load, and what new clients see of the director."""

    def __init__(self, world):
        self.world, self.client = world, world.place()
        self.ca = f"{world.certs}/node.crt"
        self.sha256 = run("openssl", "x509", "-in", self.ca, "-noout", "-fingerprint", "-sha256").partition("=")[2].strip()
        for name in ("node.crt", "node.key"):
            shutil.copy(f"{world.certs}/{name}", f"{world.work}/copy-{name}")
            os.chmod(f"{world.work}/copy-{name}", 0o644)
        self.worker = world.add("worker", cluster={"enabled": True, "tags": {"role": "worker"}})
        self.worker.start()
        cluster = {"enabled": True, "tags": {"role": "director"}, "seeds": [self.worker.addr], "ca": self.ca}
        self.node = world.add(
            "node", cluster=cluster, director={"enabled": True, "routes": [ROUTE]}, apps={"allow": [RULE]}, rpc={"methods": [{"name": "sleep"}]}
        )
        self.node.start()
        until(lambda: self.workers("binary_echo"), 15, "the node knows its worker")
        self.steady = self.start("tests/system/steady", self.node.addr)
        options = f"--ca {self.ca} --method binary_echo --rate 500 --connections 4 --duration {LOAD_S} --warmup 0 --quiet --json"
        self.load = self.start("tools/bench/rpcnet-bench", "load", self.node.addr, *options.split())

    def start(self, program, *words):
        return self.client.popen(f"{BUILD}/{program}", *words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def end(self):
        """Ends the load. Returns the figures of both clients."""
        load = json.loads(self.load.communicate(timeout=60)[0])
        self.steady.terminate()
        return json.loads(self.steady.communicate(timeout=20)[0].splitlines()[-1]), load

    def workers(self, method):
        return self.node.try_ask("route", method).get("workers", [])

    def call(self, method, text="x"):
        """Makes a call from a new client. Returns the answer, or the error's text."""
        words = [*self.client.enter, f"{BUILD}/tools/rpcnet-call", "--ca", self.ca, self.node.addr, method, text]
        done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=15)
        return done.stdout.strip()

    def http(self, address):
        words = [*self.node.place.enter, "curl", "-s", "-m", "2", f"http://{address}/metrics"]
        return "rpcnet_ready" in subprocess.run(words, capture_output=True, text=True, check=False).stdout

    def rises(self, group, name):
        """Whether a counter rises when a new client makes a call."""
        before = self.node.total(group, name)
        self.call("echo")
        time.sleep(0.2)
        return self.node.total(group, name) > before

    def zone(self):
        return self.node.members()[self.node.id]["tags"].get("zone")


# ---- the changes ----

# Values that cannot be derived from the allowed range. {work}: the directory of the world;
# {sha256}: the hash of the nodes' certificate.
VALUES = {
    "node.name": "other",
    "http.listen": "127.0.0.1:9465",
    "tls.cert": "{work}/copy-node.crt",
    "tls.key": "{work}/copy-node.key",
    "tls.ca": "{work}/copy-node.crt",
    "tls.cipher_suites": ["TLS13_CHACHA20_POLY1305_SHA256"],
    "tls.groups": ["P-384"],
    "rpc.methods": [{"name": "sleep"}, {"name": "echo"}],
    "rpc.methods[].name": "reverse",
    "rpc.access": [{"method": "reverse", "clients": ["dns:ops.example.org"]}],
    "rpc.access[].method": "add",
    "rpc.access[].clients": ["dns:ops.example.org"],
    "cluster.seeds": ["192.0.2.1:1"],
    "cluster.tags": {"role": "director", "zone": "b"},
    "cluster.ca": "{work}/copy-node.crt",
    "cluster.server_name": "LOCALHOST",
    "cluster.state_file": "{work}/state",
    "cluster.gossip_interval": "900ms",
    "cluster.peers": ["sha256:{sha256}"],
    "director.worker_tags": {"role": "other"},
    "director.routes": [ROUTE, {"method": "reverse", "tags": {"role": "worker"}}],
    "director.routes[].method": "binary*",
    "director.routes[].tags": {"role": "worker", "rpcnet.swim": "1"},
    "director.routes[].idempotent": False,
    "apps.tags": {"app": "x"},
    "apps.allow": [RULE, {"user": "1", "methods": ["B.*"]}],
    "apps.allow[].user": "2",
    "apps.allow[].methods": ["C.*"],
}
# Other keys that a key needs.
ACCESS = {"tls": {"ca": "{work}/copy-node.crt"}, "rpc": {"access": [{"method": "sleep", "clients": ["spiffe://a/b"]}]}}
WITH = {
    "http.listen": {"http": {"enabled": True}},
    "tls.require_client_cert": {"tls": {"ca": "{work}/copy-node.crt"}},
    "cluster.peers": {"tls": {"ca": "{work}/copy-node.crt"}},
    "rpc.access": {"tls": {"ca": "{work}/copy-node.crt"}},
    "rpc.access[].method": ACCESS,
    "rpc.access[].clients": ACCESS,
    "director.routes[].call_all": {"director": {"routes": [ROUTE, {"method": "add", "tags": {"role": "worker"}}]}},
}
# How to see a key's effect from outside the process. tests/unit/dataplane checks that the lcores
# get the values.
SEEN = {
    "node.name": lambda s: s.node.ask("status")["node"] == "other",
    "http.enabled": lambda s: s.http("127.0.0.1:9464"),
    "http.listen": lambda s: s.http("127.0.0.1:9465") and not s.http("127.0.0.1:9464"),
    "lcores.idle": lambda s: not s.rises("lcore", "sleeps"),
    "tls.require_client_cert": lambda s: s.call("echo") != "x",
    "quic.retry": lambda s: not s.rises("quic", "retry_sent"),
    "rpc.methods": lambda s: s.call("echo") == "x",
    "rpc.access": lambda s: "Permission denied" in s.call("reverse"),
    "cluster.tags": lambda s: s.zone() == "b",
    "cluster.state_file": lambda s: until(lambda: os.path.exists(f"{s.world.work}/state"), 10, "the state file"),
    "director.routes": lambda s: s.workers("reverse") and s.call("reverse", "abc") == "cba",
    "director.routes[].method": lambda s: s.workers("binary_other"),
    "director.routes[].tags": lambda s: s.workers("binary_echo"),
}


def place(value, scene):
    """The value with {work} and {sha256} filled in."""
    return json.loads(json.dumps(value).replace("{work}", scene.world.work).replace("{sha256}", scene.sha256))


def reload(scene):
    answer = scene.node.ask("reload")
    check(answer["in_force"], "it is not in force")
    return {re.sub(r"\[.*?\]", "[]", change["key"]) for change in answer["changes"]}


def change(scene, key, value):
    """Changes one key, and changes it back."""
    node = scene.node
    before = copy.deepcopy(node.sections)
    node.configure(**place(WITH.get(key, {}), scene))
    reload(scene)
    section, _, name = key.rpartition(".")
    if section.endswith("[]"):
        section, _, items = section[:-2].partition(".")
        entries = copy.deepcopy(node.sections[section][items])
        entries[-1][name] = value
        name, value = items, entries
    node.configure(**{section: {name: place(value, scene)}})
    changes = reload(scene)
    try:
        parent = key.rpartition(".")[0]
        check(any(c in (key, f"{key}[]", parent) for c in changes), f"reported: {sorted(changes)}")
        if key in SEEN:
            check(SEEN[key](scene), "no effect is seen")
    finally:
        node.sections = before
        node.configure()
        reload(scene)
    check(not reload(scene), "something is left of it")


def main():
    if {"-h", "--help"} & set(sys.argv[1:]):
        print(__doc__)
        return 0
    wanted, failed, world = sys.argv[1:], 0, World()
    try:
        scene = Scene(world)
        for key, (allowed, default) in keys().items():
            if wanted and key not in wanted:
                continue
            try:
                change(scene, key, VALUES[key] if key in VALUES else another(allowed, default))
                print(f"ok {key}{' and its effect' if key in SEEN else ''}", flush=True)
            except Failed as why:
                failed += 1
                print(f"not ok {key}: {why}", flush=True)
        steady, load = scene.end()
        for name, why in (
            ("no connection was closed", [steady[n] for n in ("failed", "resets", "closed_otherwise")]),
            ("no forwarded call failed", [load["errors"]]),
        ):
            failed += any(why)
            print(f"not ok {name}: {why}" if any(why) else f"ok {name}")
        print(f"# {steady['calls']} calls to the node, {load['calls']} calls through it")
        if failed:
            print("\n".join(world.logs()))
    finally:
        world.close()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
