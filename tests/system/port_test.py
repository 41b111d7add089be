#!/usr/bin/env python3
"""usage: tests/system/port_test.py [CASE...]

`rpcnetctl port test` on the kernel's interfaces, with each kind of helper and with faults of the network.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/port_test.py '*router*'
"""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from nodes import check
from port_trial import expect, start_trial, trial
from wiring import sysctl

OURS4, OURS6 = "10.88.9.9", "fd88::9:9"
PASSED, NOT_NEEDED = ["passed"], ["not needed"]
ALL_PASSED = dict.fromkeys(("open", "link", "unicast", "broadcast", "discovery", "send", "mtu", "flows", "awake", "asleep", "steady"), PASSED)


def owner(world, lcores=1, **port):
    return world.add("node", port={"mode": "owned", "addresses": [f"{OURS4}/16", f"{OURS6}/64"], **port}, lcores={"count": lcores})


def host_in(world, forwards=0):
    host = world.place()
    sysctl(host, ipv4__conf__eth0__forwarding=forwards, ipv6__conf__all__forwarding=forwards)
    return host


def router_in(world):
    return host_in(world, forwards=1)


def second_port(node):
    node.world.bridge.ip(f"link add second type veth peer name eth1 netns {node.place.path}", "link set second master br0 up")
    node.place.ip("link set eth1 up")
    return "eth1"


@case
def the_gateway_is_all_that_a_port_needs(world):
    router = router_in(world)
    results = trial(owner(world, 2, gateway4=router.ip4, gateway6=router.ip6))
    expect(results, **ALL_PASSED | {"flows": ["passed", "128 IPv4 flows", "128 IPv6 flows"], "awake": ["passed", "2 of 2"], "mtu": ["passed", "1500"]})


@case
def a_second_port_takes_the_place_of_a_neighbour(world):
    node = owner(world, 2)
    expect(trial(node, "--peer", second_port(node)), **ALL_PASSED)


@case
def ping_is_enough_for_one_lcore_and_the_rest_is_said_to_be_untried(world):
    neighbour, node = host_in(world), owner(world)
    expect(trial(node, "--to", neighbour.ip4), **ALL_PASSED | {"flows": NOT_NEEDED, "unicast": ["passed", "answers ping"]})
    node.configure(lcores={"count": 2})
    expect(trial(node, "--to", neighbour.ip4), broadcast=["not tried", "knew the port's MAC address", f"ip neigh flush to {OURS4}"],
           flows=["not tried", "--peer"], awake=["not tried", "1 of 2"], asleep=["not tried", "1 of 2"])


@case
def mode_shared_needs_a_router(world):
    router, neighbour, node = router_in(world), host_in(world), world.add("node", port={"driver": "af_xdp"})
    node.place.ip(f"route add default via {router.ip4}")
    expect(trial(node), unicast=["passed", "routes datagrams back"], broadcast=NOT_NEEDED, discovery=NOT_NEEDED, awake=PASSED, asleep=PASSED)
    expect(trial(node, "--to", neighbour.ip4), ["passed", "not tried"], unicast=["not tried", "routes none back"], awake=["not tried"])


@case
def a_switch_with_a_smaller_mtu_is_named_with_the_setting(world):
    neighbour, node = host_in(world), owner(world)
    world.bridge.ip(f"link set {neighbour.port} mtu 1400")
    results = trial(node, "--to", neighbour.ip4)
    expect(results, mtu=["failed", "1500 bytes are lost", "port.mtu: 140"])  # a veth has room for a VLAN tag more
    node.configure(port={"mtu": int(results["mtu"]["wanted"].split()[1].rstrip(";"))})
    expect(trial(node, "--to", neighbour.ip4), ["passed", "not needed", "not tried"], mtu=PASSED)


@case
def a_switch_that_keeps_broadcast_and_multicast_from_the_port_is_named(world):
    neighbour, node = host_in(world), owner(world)
    world.bridge.ip(f"link set {node.place.port} type bridge_slave bcast_flood off mcast_flood off")
    expect(trial(node, "--to", f"{neighbour.ip4},{neighbour.ip6}"), broadcast=["failed", "ARP requests"], discovery=["failed", "trust on"])


@case
def no_neighbour_and_no_link_fail_and_nothing_else_is_claimed(world):
    node = owner(world)
    expect(trial(node, "--to", "10.88.7.7", "--wait", "1"), ["not tried"], open=PASSED, link=PASSED, steady=PASSED, unicast=["failed", "nothing came from 10.88.7.7"])
    world.bridge.ip(f"link set {node.place.port} down")
    expect(trial(node, "--to", "10.88.7.7", "--wait", "1"), ["not tried"], open=PASSED, link=["failed", "a cable"])
    node.configure(port={"interface": "eth7"})
    expect(trial(node, "--to", "10.88.7.7"), open=["failed", "port check"])


@case
def text_has_a_line_for_each_test(world):
    process = start_trial(owner(world), "--to", router_in(world).ip4)
    lines = process.communicate()[0].splitlines()
    check(process.returncode == 0 and [line.split()[0] for line in lines[:-1]] == list(ALL_PASSED), lines)
    check(lines[-1] == "10 passed, 0 failed, 0 not tried", lines)


@case
def wrong_command_lines_are_refused(world):
    node = owner(world, addresses=[f"{OURS4}/16"])

    def refused(status, hint, *words):
        process = start_trial(node, *words)
        out, err = process.communicate()
        check((process.returncode, out) == (status, "") and hint in err, f"{words}: {process.returncode}: {out}{err}")

    refused(2, "has no gateway")
    refused(2, "--to takes an IPv4 address", "--to", "router")
    refused(2, "--to takes an IPv4 address", "--to", "10.88.0.1,10.88.0.2")
    refused(2, "no address of that family", "--to", "fd88::1")
    refused(2, "own address", "--to", OURS4)
    refused(2, "either --to or --peer", "--to", "10.88.0.1", "--peer", "lo")
    refused(2, "no such interface", "--peer", "eth7")
    refused(2, "no Ethernet frames", "--peer", "lo")
    refused(2, "own interface", "--peer", "eth0")
    refused(2, "--wait takes 1 to", "--wait", "0")
    node.start()
    refused(1, "the node is running", "--to", "10.88.0.1")
    node.end()
    node.configure(port=None)
    node.configure(port={"driver": "udp"})
    refused(2, "no frames to test")


if __name__ == "__main__":
    sys.exit(main(__doc__))
