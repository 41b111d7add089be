#!/usr/bin/env python3
"""usage: tests/system/real_drivers.py [CASE...]

Real nodes with DPDK's own drivers gve and ena, on the simulated devices of tests/card/device. It needs
a build without link-time optimisation, build/clang unless RPCNET_BUILD names another.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/real_drivers.py 'serves*'
"""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

os.environ.setdefault("RPCNET_BUILD", "build/clang")
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from card_nodes import IP4, IP6, both_queues_serve, calls, on_card, restarted
from cases import Skipped, case, each, main
from nodes import BUILD, PATIENCE_S, check, until
from wiring import sysctl

DATAPLANE = f"{BUILD}/tests/card/device/rpcnet-dataplane"


def on_device(world, model, **sections):
    if not os.path.exists(DATAPLANE):
        raise Skipped("the simulated devices need DPDK 24.11")
    node = on_card(world, model, wire_mtu=1460, **sections)
    node.options = ["--dataplane", DATAPLANE]
    node.configure(port={"device": f"net_tap_device,model={model},iface=rn0,panel={node.panel}"})
    return node


def complaints(node):
    return [line for line in node.log().splitlines() if "dpdk:" in line]


def load(node, address, words):
    return json.loads(node.place.run(f"{BUILD}/tools/bench/rpcnet-bench", "load", address, *words.split(), "--method", "echo", "--timeout", PATIENCE_S,
                                     "--warmup", "0", "--json", "--quiet"))


@case
@each("model", ["gve", "ena"])
def serves_through_the_driver(world, model):
    """The kernel drops a wrong checksum. The large calls go round each ring several times."""
    node = on_device(world, model)
    node.start()
    both_queues_serve(node)
    calls(node, IP6)

    def rings_have_wrapped():  # a busy machine starts fewer calls in a second
        for address in (IP4, IP6):
            check(load(node, address, "--rate 8 --payload 500000 --duration 1 --connections 4")["errors"] == 0, f"large calls to {address} have failed")
        return node.total("port", "tx_frames") > 4096

    check(any(rings_have_wrapped() for _ in range(5)), "no ring has wrapped")
    check(node.stop() == 0, "the node ends with an error")
    check(not complaints(node), f"the driver complains: {complaints(node)}")


@case
def the_format_dqo_is_refused(world):
    node = on_device(world, "gve_dqo")
    node.launch()
    check(node.process.wait(PATIENCE_S) != 0, "the node ends without an error")
    check("DQO" in node.log() and "use port.driver af_xdp" in node.log() and "is ready" not in node.log(), f"the log: {node.log()}")


def planned_mib(node, lcores):
    """What port init reserves for a gVNIC. It asks the same code as port check."""
    card = "/sys/bus/pci/devices/0000:00:04.0"
    config = Path(node.directory, "gvnic.yaml")
    config.write_text(json.dumps({**node.sections, "memory": {"hugepages": True}, "lcores": {"count": lcores},
                                  "port": {**node.sections["port"], "device": Path(card).name}}))
    script = f"mount -t tmpfs none /sys/bus; mkdir -p {card}; echo 0x1ae0 >{card}/vendor; {BUILD}/tools/rpcnetctl port check --config {config}"
    said = subprocess.run(["unshare", "--mount", "sh", "-c", script], capture_output=True, text=True, check=False).stdout
    found = re.search(r"^hugepages.*?(?:needs|wanted:?) +(\d+) MiB", said, re.M | re.S)
    check(found, f"port check says: {said}")
    return int(found[1])


@case
def sixteen_lcores_fit_the_plan_for_a_gvnic(world):
    node = on_device(world, "gve", lcores={"count": 16})
    node.configure(memory={"packet_memory": f"{planned_mib(node, 16)}MiB"})
    node.start()
    calls(node)


@case
def too_little_memory_for_the_queues_names_its_key(world):
    node = on_device(world, "gve", memory={"packet_memory": "32MiB"})
    node.launch()
    check(node.process.wait(PATIENCE_S) != 0, "the node ends without an error")
    check(re.search("queues cannot be set up.*raise memory.packet_memory", node.log()), f"the log: {node.log()}")


@case
def a_reset_is_noticed_without_traffic(world):
    """The nodes wait side by side. The third is not reset, and has to outlast its own probes."""
    gve, ena, healthy = (on_device(world, model, name=f"node{i}") for i, model in enumerate(("gve", "ena", "gve")))
    bond = on_card(world, "gve", name="bond", lcores={"count": 1})  # of imitated cards
    bond.configure(port={"device": "", "bond": "active_backup", "members": [f"net_tap_card0,model=gve,iface=rn0,panel={bond.panel}", "net_tap_card1,model=gve"]})
    pids = {}
    for node in (healthy, gve, ena, bond):
        sysctl(node.place, ipv6__conf__rn0__disable_ipv6=1)  # the kernel's solicitations would break the silence
        node.start()
        pids[node] = node.pids()["dataplane"]
    bond.panel.write_text("reset")
    for node, cause in ((ena, "is being reset"), (gve, "may have been reset")):
        node.panel.write_text("reset")
        until(lambda node=node, cause=cause: cause in node.log(), 60 + PATIENCE_S, f"the log says: {cause}", 0.5)
        restarted(node, pids[node])
        calls(node)
    until(lambda: "net_tap_card0 is lost" in bond.log(), 60 + PATIENCE_S, "the bond has left its member", 0.5)
    probes = json.loads(healthy.place.run("ip", "--json", "-s", "link", "show", "rn0"))[0]["stats64"]["rx"]["packets"]
    check(probes > 1024 and healthy.pids()["dataplane"] == pids[healthy], f"the healthy card has sent {probes} frames: {healthy.log()}")


if __name__ == "__main__":
    sys.exit(main(__doc__))
