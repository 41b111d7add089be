#!/usr/bin/env python3
"""usage: tests/system/random_routes.py [--long] [CASE...]

Makes random set-ups of addresses, routes, rules and neighbours, IPv4 and IPv6. A node dials 16 peers in
each. Its first datagram to each peer has to leave with the source address and next hop of a kernel
socket's, or its log has to say why not. 3 set-ups; 200 with --long. RPCNET_SEED: the first one.

example: RPCNET_SEED=17 tests/system/random_routes.py --logs
"""
import collections
import contextlib
import errno
import ipaddress
import os
import random
import socket
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main, note
from nodes import LONG, PATIENCE_S, PORT, Failed, check, until
from wiring import Wire, add_address, endpoint, inside, sysctl, unplug


class Family:
    """Writes the addresses and commands of one address family."""

    def __init__(self, rng, six):
        self.rng, self.six, self.flag = rng, six, "-6" if six else "-4"
        self.ours, self.fixed, self.services, self.commands, self.neighbours = [], set(), [], [], []

    def ip(self, net, host):
        return str(ipaddress.ip_address(f"fd00:0:{net // 4:x}:{net % 4 << 14:x}::{host:x}" if self.six else f"10.{net // 4}.{net % 4 * 64}.{host}"))

    def prefix(self, net):
        bits = self.rng.choice((47, 48, 49, 64) if self.six else (15, 16, 17, 24))
        return ipaddress.ip_network(f"{self.ip(net, 0)}/{bits}", strict=False)

    def gateway(self):
        """`via ... dev eth0`, for a router within or outside our prefixes."""
        rng = self.rng
        kind = rng.choice(("onlink", "onlink", "scope", "link-local"))
        router = f"fe80::{rng.randint(1, 3)}" if kind == "link-local" else self.ip(rng.choice((0, 1, 40)), rng.randint(1, 3))
        if kind == "scope":
            self.commands.append(f"route replace {router} dev eth0")
        if rng.random() < 0.25:
            self.fix(router)
        return f"via {'inet6 ' if ':' in router else ''}{router} dev eth0{' onlink' if kind == 'onlink' else ''}"

    def fix(self, ip):
        """A neighbour that only the kernel's table knows, or for which the link gives another answer."""
        self.neighbours.append(f"neighbour replace {ip} lladdr 06:00:00:00:00:{self.rng.randint(1, 255):02x} dev eth0 nud permanent")
        if self.rng.random() < 0.5:
            self.fixed.add(ip)

    def route(self, to, table):
        rng = self.rng
        kind = rng.choices(("via", "link", "several", "object", "other", "refuse", "throw"), (8, 2, 4, 2, 2, 1, 1))[0]
        head = f"{to} table {table} metric {rng.randint(1, 5000)}"
        if rng.random() < 0.3 and kind in ("via", "link", "several"):
            head += f" src {rng.choice(self.ours)}"
        if kind == "object":
            number, via = rng.randint(1, 1 << 30), self.gateway()
            self.commands.append(f"nexthop add id {number} {via.replace('inet6 ', '')}")
            line = f"{head} nhid {number}"
        elif kind == "several":
            line = head + "".join(f" nexthop {self.gateway()} weight {rng.randint(1, 3)}" for _ in range(rng.randint(2, 3)))
        elif kind in ("refuse", "throw"):
            line = f"{rng.choice(('blackhole', 'prohibit', 'unreachable')) if kind == 'refuse' else kind} {head}"
        else:
            line = f"{head} {self.gateway() if kind == 'via' else 'dev eth0' if kind == 'link' else 'dev eth1'}"
        self.commands.append(f"route add {line}")

    def make(self):
        """Fills in the commands. Returns the peers."""
        rng, full = self.rng, 128 if self.six else 32
        for i in range(rng.randint(1, 3)):
            self.ours.append(self.ip(rng.randint(0, 2), 10 + i))
            bits = rng.choice((full, 64 if self.six else 24))
            self.commands.append(add_address(f"{self.ours[-1]}/{bits}") + rng.choice(("", "", " noprefixroute")))
        self.commands.append(add_address(self.ip(50, 10), "eth1"))
        if rng.random() < 0.3:
            self.ours.append(self.ip(51, 10))
            self.commands.append(add_address(self.ours[-1], "lo"))
            self.services += rng.choice(([], self.ours[-1:]))
        for table in ("main", 100, 101):
            for to in ["default"] * rng.choice((0, 1, 1, 2)) + [self.prefix(rng.randint(0, 11)) for _ in range(rng.randint(0, 4))]:
                self.route(to, table)
        for _ in range(rng.randint(0, 3)):
            selector = rng.choice((f"from {rng.choice(self.ours)}", f"to {self.prefix(rng.randint(0, 11))}", f"ipproto udp dport {PORT}",
                                   f"ipproto udp sport {PORT}", "ipproto tcp", "dport 53", "fwmark 7"))
            self.commands.append(f"rule add {selector} priority {rng.randint(1, 999)} table {rng.choice((100, 101))}")
        peers = [self.ip(net, rng.randint(20, 250)) for net in rng.sample(range(12), 8)]
        for peer in rng.sample(peers, 2):
            self.fix(peer)
        return peers


def kernel_sends(place, peer):
    """Sends a datagram as a program does that lets the kernel choose its address, and then keeps that.
    Returns the address; None: the kernel refuses."""
    family = socket.AF_INET6 if ":" in peer else socket.AF_INET
    try:
        with inside(place), socket.socket(family, socket.SOCK_DGRAM) as first:
            first.bind(("", PORT))
            first.connect((peer, PORT))
            source = first.getsockname()
        with inside(place), socket.socket(family, socket.SOCK_DGRAM) as second:
            second.bind(source)
            second.sendto(b"kernel", (peer, PORT))
        return source[0]
    except OSError as why:
        check(why.errno in (errno.ENETUNREACH, errno.EHOSTUNREACH, errno.EACCES, errno.EINVAL), f"{peer}: {why}")
        return None


def set_up(world, seed):
    """Returns a node that is not started, its peers, the addresses that it serves, and the commands."""
    rng = random.Random(seed)
    families = [Family(rng, six) for six in (False, True)]
    peers = [peer for f in families for peer in f.make()]
    services = [ip for f in families for ip in f.services]
    node = world.add(f"n{seed}", port={"bpf": "off", **({"service_addresses": services} if services else {})},
                     cluster={"enabled": True, "gossip_interval": "200ms", "probe_timeout": "200ms", "seeds": [endpoint(p) for p in peers]})
    place = node.place
    unplug(place)
    world.bridge.ip(f"link add q{place.port} up type veth peer name eth1 netns {place.path}")
    policy = rng.randint(0, 1)
    sysctl(place, ipv4__fib_multipath_hash_policy=policy, ipv6__fib_multipath_hash_policy=policy)
    place.ip("link set eth1 addrgenmode none", "link set eth1 up", "address flush dev eth0", add_address("fe80::99/64"), add_address("fe80::98/64", "eth1"))
    for f in families:
        with contextlib.suppress(Failed):  # the kernel refuses some combinations, and takes the rest
            place.run("ip", f.flag, "-force", "-batch", "-", input="\n".join(f.commands) + "\n")
        place.ip(*f.neighbours)
    served = {ip for f in families for ip in f.ours if ip != f.ip(51, 10)} | set(services)
    return node, peers, served, families


def compare(world, seed, tally):
    node, peers, served, families = set_up(world, seed)
    ours, other = Wire(world.bridge, node.place.port), Wire(world.bridge, f"q{node.place.port}")
    ours.silent = families[0].fixed | families[1].fixed

    def said(peer):
        return " ".join(line for line in node.log().splitlines() if f" to {endpoint(peer)} " in line)

    def missing():
        return [p for p in peers if p not in ours.first() and "no route" not in said(p)]

    try:
        node.start()
        until(lambda: not missing(), PATIENCE_S, lambda: f"a datagram or a cause for {missing()}")
        node.kill()
        sent = ours.first()
        until(lambda: port_is_free(node.place), PATIENCE_S, "the node's UDP port is free")
        ours.seen.clear()
        sources = {peer: kernel_sends(node.place, peer) for peer in peers}
        until(lambda: all(sources[p] is None or p in ours.first() or p in other.first() for p in peers), PATIENCE_S, "the kernel's datagrams")
        for peer in peers:
            wanted, cause = ours.first().get(peer), said(peer)
            if sources[peer] is None:  # with our address as the source, a rule may still find a route
                kind, right = "refused", "no route" in cause or sent[peer][0] in served
            elif wanted is None:
                kind, right = "elsewhere", "eth1" in cause
            elif wanted[0] not in served:
                kind, right = "other source", wanted[0] in cause and "port.service_addresses" in cause
            else:
                kind, right = "same", sent.get(peer) == wanted
            check(right, f"{peer} ({kind}): the kernel sent {wanted} from {sources[peer]}, the node {sent.get(peer)}, and said '{cause}'")
            tally[kind] += 1
    except Failed as why:
        raise Failed("\n# ".join([f"seed={seed}: {why}", *(line for f in families for line in f.commands + f.neighbours)])) from None
    finally:
        ours.close()
        other.close()
        node.end()
        node.place.end()


def port_is_free(place):
    return not place.run("ss", "-Hua").strip()


@case
def a_node_sends_as_the_kernel_does(world):
    first, tally = int(os.environ.get("RPCNET_SEED", 1)), collections.Counter()
    seeds = range(first, first + (200 if LONG else 3))
    for seed in seeds:
        compare(world, seed, tally)
    note(f"{len(seeds)} set-ups, peers: {dict(tally)}")
    check(tally["same"] > 0, "no peer could be reached")


if __name__ == "__main__":
    sys.exit(main(__doc__))
