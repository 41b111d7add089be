#!/usr/bin/env python3
"""usage: tests/system/pinning.py [--long] [CASE...]

lcores.cores: auto gives each lcore a core, and the node's other processes keep off it. tests/guest/numa.sh has
NUMA nodes, isolated cores and control groups. --long adds an upgrade, which has time limits.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/pinning.py
"""

import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from nodes import LONG, PATIENCE_S, check, until


def placement(node):
    """The lcore's core as the status shows it, and the affinities of the lcore, control and rpcnetd."""
    until(lambda: node.try_ask("status").get("dataplane", {}).get("state") == "serving", PATIENCE_S, "the node serves")
    pids = node.pids()
    return (node.ask("status")["dataplane"]["lcores"][0]["core"], *(os.sched_getaffinity(pids[name]) for name in ("dataplane", "control", "rpcnetd")))


def restart(node, name):
    pid = node.pids()[name]
    os.kill(pid, signal.SIGKILL)
    until(lambda: node.try_ask("status").get(name, {}).get("pid") not in (None, 0, pid), PATIENCE_S, f"{name} is started again")


@case
def the_choice_lasts_through_reloads_upgrades_and_restarts(world):
    node = world.add("node", lcores={"cores": "auto"})
    node.start()
    core, dataplane = placement(node)[0], node.pids()["dataplane"]
    others = os.sched_getaffinity(0) - {core} or {core}

    def holds(after):
        found = placement(node)
        check(found == (core, {core}, others, others), f"after {after}: {found}")

    holds("the start")
    node.configure(lcores={"trace_interval": "1s"})
    said = node.ctl("reload")
    check("lcores.trace_interval" in said and "lcores.cores" not in said, said)
    holds("a reload")
    if LONG:
        node.ctl("upgrade")
        holds("an upgrade")
    restart(node, "control")
    holds("a restart of control")
    check(node.pids()["dataplane"] == dataplane, "the data plane was started again")
    restart(node, "dataplane")
    holds("a restart of the data plane")


@case
def control_keeps_off_a_listed_core_too(world):
    core = min(os.sched_getaffinity(0))
    node = world.add("node", lcores={"cores": [core]})
    node.start()
    others, found = os.sched_getaffinity(0) - {core} or {core}, placement(node)
    check(found == (core, {core}, others, others), str(found))


if __name__ == "__main__":
    sys.exit(main(__doc__))
