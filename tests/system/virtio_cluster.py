#!/usr/bin/env python3
"""usage: tests/system/virtio_cluster.py

Starts the topology virtio-cluster with two lcores for each node, and checks that each lcore gets calls.
Needs Docker. Makes an image of the release build, or takes the one that RPCNET_IMAGE names.

example: RPCNET_IMAGE=rpcnet tests/system/virtio_cluster.py
"""
import contextlib
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import note, report
from entry import ROOT
from nodes import BUILD, PATIENCE_S, check, run, until

PROJECT = f"rpcnet-lcores-{os.getpid()}"


def calls_by_lcore():
    return [lcore["metrics"]["rpc"]["requests"] + lcore["metrics"]["forward"]["calls"] for node in ("director", "worker-1", "worker-2")
            for lcore in json.loads(run("docker", "exec", f"{PROJECT}-{node}", "rpcnetctl", "stats", "--json"))["lcores"]]


def each_lcore_gets_calls():
    with contextlib.ExitStack() as stack:
        if not os.environ.get("RPCNET_IMAGE"):
            run("tools/image", PROJECT)
            stack.callback(run, "docker", "rmi", PROJECT)
            os.environ["RPCNET_IMAGE"] = PROJECT
        stack.callback(run, "tools/topology", "down", "virtio-cluster")
        run("tools/topology", "up", "virtio-cluster")
        said = run("tools/topology", "bench", "virtio-cluster", "load", "--rate", 1000, "--duration", 6, "--connections", 64, "--spin", 0, "--quiet", "--json")
        check(json.JSONDecoder().raw_decode(said[said.index("{"):])[0]["errors"] == 0, said)
        check(len(calls_by_lcore()) == 6, "the nodes do not have two lcores each")
        # A third of a fair share of a worker's lcore.
        until(lambda: min(calls_by_lcore()) >= 500, PATIENCE_S, lambda: f"each lcore has calls: {calls_by_lcore()}", 1)
        note(f"calls by lcore {calls_by_lcore()}")


if __name__ == "__main__":
    if sys.argv[1:]:
        print(__doc__, end="")
        sys.exit(0 if sys.argv[1] in ("-h", "--help") else 2)
    os.chdir(ROOT)
    os.environ.update(RPCNET_PROJECT=PROJECT, RPCNET_LCORES="2", RPCNET_BUILD=BUILD)
    sys.exit(not report("each_lcore_gets_calls", each_lcore_gets_calls))
