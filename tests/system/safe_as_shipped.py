#!/usr/bin/env python3
"""usage: tests/system/safe_as_shipped.py [CASE...]

The clusters that we ship and show run with their own configurations, and their handlers see the real
caller. The commands of an operator outlast rpcnet-control.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/safe_as_shipped.py commands_outlast_control
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from entry import enter

enter()
import yaml  # noqa: E402
from cases import case, main  # noqa: E402
from nodes import BUILD, PATIENCE_S, check, run, until  # noqa: E402

WARNING = "is not in rpc.trusted_directors"
QUICK = {"enabled": True, "gossip_interval": "200ms", "probe_timeout": "150ms"}


@contextlib.contextmanager
def whoami(node):
    program = f"{node.directory}/whoami"
    run("cc", "-o", program, "-Iinclude", "examples/whoami.c", f"-L{BUILD}/sdk/app", "-lrpcnet-app")
    with subprocess.Popen([program], env={"RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock", "LD_LIBRARY_PATH": f"{BUILD}/sdk/app"}) as service:
        try:
            yield service
        finally:
            service.kill()


# ---- callers ----


def add_shipped(world, name, text, seeds):
    """A node with this configuration, but with the port, the files and the seeds of this world."""
    sections = yaml.safe_load(re.sub(r"\$\{\w+\}", name, text))
    files = {"cert": "rpcnet/node.crt", "key": "rpcnet/node.key", "ca": "ca.crt"}
    sections["tls"] = {key: f"{world.work}/{files[key]}" if key in files else value for key, value in sections["tls"].items()}
    sections["port"] = {"driver": "udp"}
    sections["cluster"]["seeds"] = seeds
    if "director" in sections:
        sections["director"]["routes"] = [{"method": "whoami"}]
    node = world.add(name, **sections)
    node.launch()
    return node


@contextlib.contextmanager
def shipped_cluster(world, director_text, worker_text):
    """Yields the worker, once its handler has seen the right callers, and a function that calls it."""
    for name in ("rpcnet", "web"):
        run("tools/certs", "--name", name, f"{world.work}/{name}")
    Path(world.work, "ca.crt").write_text("".join(Path(world.work, name, "node.crt").read_text() for name in ("rpcnet", "web")))
    director = add_shipped(world, "director", director_text, [])
    director.wait_ready()
    worker, client = add_shipped(world, "worker", worker_text, [director.addr]), world.place()
    worker.wait_ready()

    def seen(*options):
        return client.popen(f"{BUILD}/tools/rpcnet-call", director.addr, "whoami", "-H", "tenant=a", *options, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True).communicate()[0]  # fmt: skip

    with whoami(worker):
        nameless, _ = until(lambda: " ms left" in (said := seen()) and said, PATIENCE_S, seen)
        check(nameless.startswith(f"nobody at {client.ip4}:"), f"a caller without a certificate is {nameless}")
        named = seen("--cert", f"{world.work}/web/node.crt", "--key", f"{world.work}/web/node.key")
        check(re.match(rf"(dns|sha256):\S+ at {client.ip4}:", named), f"a caller with a certificate is {named}")
        check(worker.total("rpc", "callers_ignored") == 0 and " warning: " not in director.log() + worker.log(), director.log() + worker.log())
        yield worker, seen


@case
def kubernetes_handlers_see_their_caller_or_the_worker_warns(world):
    texts = [Path(f"docker/kubernetes/{path}.yaml").read_text() for path in ("udp/config/director", "service/config/worker")]
    with shipped_cluster(world, *texts) as (worker, seen):
        worker.configure(rpc={"trusted_directors": []})
        worker.ctl("reload")
        until(lambda: seen() and WARNING in worker.log(), PATIENCE_S, "a warning")


@case
def compose_handlers_see_their_caller(world):
    with shipped_cluster(world, *(Path(f"docker/config/{name}.yaml").read_text() for name in ("director", "worker"))):
        pass


# ---- commands ----


def own_entry(node):
    return next((member for member in node.try_ask("members").get("members", []) if member["id"] == node.id), None)


def tags_of(node):
    return {key: value for key, value in own_entry(node)["tags"].items() if not key.startswith("rpcnet.")}


def crash(node, *processes):
    pids = node.pids()
    for name in processes:
        os.kill(pids[name], signal.SIGKILL)
    until(lambda: node.pids().get("control", pids["control"]) != pids["control"] and own_entry(node), PATIENCE_S, "another rpcnet-control")


@case
def commands_outlast_control(world):
    port = {"driver": "udp"}
    node = world.add("worker", port=port, cluster={**QUICK, "tags": {"zone": "a", "rack": "1", "gpu": "yes"}}, apps={"tags": {"role": "worker"}})
    other = world.add("other", port=port, cluster=QUICK)
    node.start()
    with whoami(node):
        until(lambda: own_entry(node) and "role" in tags_of(node), PATIENCE_S, "the tag of the service")
        for command in ("tag set draining yes", "tag set zone b", "tag unset gpu", "tag unset role", "tag set x y", "tag unset x",
                        f"join {other.addr}", "log debug --seconds 3600", "block add 198.51.100.0/24"):  # fmt: skip
            node.ctl(*command.split())
        ordered = {"draining": "yes", "zone": "b", "rack": "1"}
        for replace in (lambda: crash(node, "control"), lambda: node.ctl("upgrade"), lambda: crash(node, "dataplane", "control")):
            replace()
            until(lambda: own_entry(node) and "rpcnet.methods" in own_entry(node)["tags"], PATIENCE_S, "the service is back")
            check(tags_of(node) == ordered, tags_of(node))
            check(node.ask("log")["level"] == "debug" and "198.51.100.0/24" in node.ctl("block"), node.ctl("log") + node.ctl("block"))
        other.start()  # it has no seed
        until(lambda: other.sees(node, "alive"), PATIENCE_S, "the node asks the host that it has joined")

        node.configure(cluster={"tags": {"zone": "c", "rack": "2", "gpu": "yes"}})
        node.ctl("reload")
        node.ctl("tag", "set", "role", "worker")
        node.ctl("tag", "unset", "draining")
        crash(node, "control")
        until(lambda: tags_of(node) == {"zone": "c", "rack": "2", "role": "worker"}, PATIENCE_S, lambda: tags_of(node))

        node.ctl("leave")
        crash(node, "control")
        check(own_entry(node)["state"] == "left" and tags_of(node) == {}, own_entry(node))
    node.kill()
    node.start()
    until(lambda: own_entry(node), PATIENCE_S, "the node takes part")
    check(own_entry(node)["state"] == "alive" and tags_of(node) == {"zone": "c", "rack": "2", "gpu": "yes"}, own_entry(node))


if __name__ == "__main__":
    sys.exit(main(__doc__))
