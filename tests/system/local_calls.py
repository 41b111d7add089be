#!/usr/bin/env python3
"""usage: tests/system/local_calls.py [CASE...]

Calls from a node's own machine, which rpcnet-relay carries beside af_packet and af_xdp.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/local_calls.py 'service_*'
"""
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from laptop import call, echoes, grows
from nodes import BUILD, PATIENCE_S, Node, World, check, until
from wiring import endpoint, inside


def start(world: World, **sections: Any) -> Node:
    node = world.add("node", **sections)
    node.start()
    return node


def ctl_there(node: Node, *words: str) -> str:
    """Runs rpcnetctl in the node's network namespace."""
    return node.place.popen(f"{BUILD}/tools/rpcnetctl", "--socket", node.socket, *words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).communicate()[0]


def answers_everywhere(node: Node) -> None:
    for ip in ("127.0.0.1", "::1", node.place.ip4, node.place.ip6):
        echoes(node.world, node.place, endpoint(ip))


@case
def af_packet_answers_at_localhost_and_its_own_addresses(world: World) -> None:
    # Without BPF, datagrams from outside reach the relay's sockets too, which must drop them.
    node, outside = start(world, port={"bpf": "off"}, lcores={"count": 2, "scatter": True}), world.place()
    echoes(world, outside, node.addr)
    check("relay" not in node.pids(), "a call from outside has started the relay")
    until(lambda: answers_everywhere(node) or all(m["port"]["local_tx"] for m in node.counters()), PATIENCE_S, "both lcores answer")
    echoes(world, outside, node.addr)
    check(node.total("port", "local_refused") == node.total("lcore", "handoff_no_mac") == 0, "datagrams were dropped")
    pids = node.pids()
    status = Path(f"/proc/{pids['relay']}/status").read_text()
    check("Uid:\t0" not in status and "CapPrm:\t0000000000000000" in status and "Seccomp:\t2" in status, status)
    holders = node.place.run("ss", "-Huanp")
    check(f"pid={pids['relay']}," in holders and f"pid={pids['dataplane']}," not in holders, f"UDP sockets: {holders}")
    check(node.stop() == 0 and not Path(f"/proc/{pids['relay']}").exists(), "the relay outlives the node")


@case
def af_xdp_answers_too(world: World) -> None:
    answers_everywhere(start(world, port={"driver": "af_xdp"}))


def service_calls_its_node(world: World, node: Node) -> None:
    outside = world.place()
    service = node.place.popen("python3", "tests/system/lib/calling_service.py", f"{node.directory}/run/app.sock", f"{world.certs}/node.crt")
    try:
        until(lambda: call(world, outside, node.addr, "ask_node", "Ada") == "adA", PATIENCE_S, lambda: call(world, outside, node.addr, "ask_node", "Ada"))
    finally:
        service.kill()


@case
def service_behind_af_packet_calls_its_own_node(world: World) -> None:
    node = start(world)
    service_calls_its_node(world, node)
    grows(node, "port.local_rx")


@case
def service_behind_udp_needs_no_relay(world: World) -> None:
    node = world.add("node", port=None)
    node.configure(port={"driver": "udp"})
    node.start()
    service_calls_its_node(world, node)
    check(ctl_there(node, "call", "--ca", f"{world.certs}/node.crt", "echo", "hello") == "hello" and "relay" not in node.pids(), node.pids())


@case
def calls_go_on_after_an_upgrade_and_after_kills(world: World) -> None:
    node = start(world)
    echoes(world, node.place, "localhost")
    relay = node.pids()["relay"]
    node.ctl("upgrade")
    echoes(world, node.place, "localhost")
    check(node.pids()["relay"] == relay, "the upgrade has started a second relay")
    for victim in ("relay", "dataplane"):
        os.kill(node.pids()[victim], signal.SIGKILL)
        echoes(world, node.place, "localhost")


@case
def rpcnetctl_finds_a_node_whose_localhost_is_taken(world: World) -> None:
    node = world.add("node", port={"listen_port": 9000})
    with inside(node.place), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
        other.bind(("127.0.0.1", 9000))
        node.start()
    check("but not at localhost" in node.log(), node.log())
    answer = ctl_there(node, "call", "--ca", f"{world.certs}/node.crt", "echo", "hello")
    check(answer == "hello", answer)


@case
def doctor_makes_a_call(world: World) -> None:
    node = start(world)

    def verdict() -> str:
        said = json.loads(ctl_there(node, "doctor", "call", "--quick", "--json"))
        return (said["findings"] + said["others"])[0]["verdict"]

    until(lambda: verdict() == "fine", PATIENCE_S, "the call is answered")
    grows(node, "rpc.requests")
    node.place.ip("route replace unreachable 127.0.0.1 table local")
    check(verdict() == "broken", "the call works without a route")


@case
def local_calls_can_be_switched_off(world: World) -> None:
    node = start(world, port={"local_calls": False})
    answer = call(world, node.place, "localhost", seconds=1)
    check(answer != "hello" and "local_addr" not in node.ask("status")["port"], answer)


if __name__ == "__main__":
    sys.exit(main(__doc__))
