#!/usr/bin/env python3
"""usage: tests/system/networks.py [--long] [CASE...]

Real nodes on networks other than one flat bridge, and on machines whose addresses and routes change.
--long: also the cases that wait for seconds, or make load.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/networks.py --logs 'pods_*'
"""
import contextlib
import itertools
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main, note
from nodes import BUILD, PATIENCE_S, Failed, check, timely, until
from wiring import POD_NETWORKS, Wire, add_address, endpoint, mac_for, mac_of, sysctl, udp_frame, unplug, wire_pod

DIRECTOR = {"enabled": True, "routes": [{"method": "echo", "tags": {"role": "worker"}}]}
ANY_VERSION = b"\xc0\x1a\x2a\x3a\x4a\x08" + bytes(8) + b"\x08" + bytes(1200)  # gets a Version Negotiation


def member(role="worker", seeds=()):
    return {"enabled": True, "gossip_interval": "200ms", "probe_timeout": "200ms", "tags": {"role": role}, "seeds": [endpoint(ip) for ip in seeds]}


def answers(world, place, ip, timeout_s=3):
    try:
        return place.run(f"{BUILD}/tools/rpcnet-call", "--ca", f"{world.certs}/node.crt", "--timeout", timeout_s, endpoint(ip), "echo", "ok").strip() == "ok"
    except Failed:
        return False


def until_answers(world, place, ip):
    until(lambda: answers(world, place, ip), PATIENCE_S, f"{ip} answers")


def until_logs(node, *words):
    until(lambda: any(all(w in line for w in words) for line in node.log().splitlines()), PATIENCE_S, f"a line of the log has {words}")


def workers_of(node):
    return sorted(w["addr"] for w in node.try_ask("workers", "echo").get("workers", []))


def doctor(node, name="frames"):
    done = subprocess.run([*node.place.enter, f"{BUILD}/tools/rpcnetctl", "--socket", node.socket, "doctor", "--json", "--seconds", "1"],
                          capture_output=True, text=True, check=False)
    return json.dumps([f for f in json.loads(done.stdout)["findings"] if f["name"] == name])


@contextlib.contextmanager
def alone(world, peers, *commands, **port):
    """A node that dials these peers, on a Wire, after these commands of ip(8)."""
    node = world.add("n", cluster=member(seeds=peers), port=port)
    unplug(node.place)
    node.place.ip(*commands)
    wire = Wire(world.bridge, node.place.port)
    try:
        yield node, wire
    finally:
        wire.close()


def until_sent(wire, peer, source, hop):
    """Waits for a new datagram to the peer through this neighbour."""
    start = len(wire.seen)
    until(lambda: (source, peer, mac_for(hop).hex()) in wire.seen[start:], PATIENCE_S, lambda: f"a datagram to {peer} through {hop}: {wire.seen[-3:]}")


# ---- routes ----


def pods(world, address_of):
    """A worker on each pod network has to dial the director, which has no seeds."""
    sysctl(world.bridge, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1)
    director = world.add("director", cluster=member("director"), director=DIRECTOR)
    workers = [world.add(layout, cluster=member(seeds=[address_of(10)])) for layout in POD_NETWORKS]
    client = world.place()
    wire_pod(director.place, "ptp", address_of(10))
    wire_pod(client, "cilium", address_of(11))
    for i, node in enumerate(workers):
        wire_pod(node.place, node.name, address_of(20 + i))
    for node in (director, *workers):
        node.launch()
    wanted = [endpoint(address_of(20 + i)) for i in range(len(workers))]
    until(lambda: workers_of(director) == wanted, PATIENCE_S, lambda: f"all workers join: {workers_of(director)}")
    until_answers(world, client, address_of(10))
    until(lambda: director.total("forward", "calls"), PATIENCE_S, "the call was forwarded")


@case
def pods_form_a_cluster(world):
    pods(world, lambda n: f"10.89.0.{n}")


@long_case
def pods_form_a_cluster_with_ipv6(world):
    pods(world, lambda n: f"fd89::{n}")


@case
def routes_of_the_kernel_are_followed(world):
    """A static route, two uplinks, a table that no rule selects and one that a rule does, another interface."""
    static, several, ruled, other, nowhere = "10.1.0.9", "10.2.0.9", "10.3.0.9", "10.4.0.9", "10.5.0.9"
    with alone(world, [static, several, ruled, other, nowhere, "fd01::9"],
               add_address("10.0.0.2/24"), add_address("10.0.0.3/24"), add_address("fd00::2/128"),
               "link add eth1 up type veth peer name far", "link set far up", "route add 10.4.0.0/16 dev eth1",
               "route add 10.1.0.0/16 via 10.0.0.101 src 10.0.0.3", "route add 10.2.0.0/16 nexthop via 10.0.0.102 nexthop via 10.0.0.103",
               "route add default via 10.0.0.99 table 100", "route add default via 10.0.0.104 table 101",
               "rule add to 10.3.0.0/16 ipproto udp dport 8080 table 101", "route add fd01::/16 via fd77::1 dev eth0 onlink") as (node, wire):
        node.start()
        until_sent(wire, static, "10.0.0.3", "10.0.0.101")
        until_sent(wire, ruled, "10.0.0.2", "10.0.0.104")
        until_sent(wire, "fd01::9", "fd00::2", "fd77::1")
        until(lambda: several in wire.first(), PATIENCE_S, "a datagram through one of two uplinks")
        check(wire.first()[several][1] in (mac_for("10.0.0.102").hex(), mac_for("10.0.0.103").hex()), f"{wire.first()}")
        until_logs(node, f"no route to {other}", "leaves by eth1")
        until_logs(node, f"no route to {nowhere}", "the kernel has no route")
        check(other not in wire.first() and nowhere not in wire.first(), f"sent without a route: {wire.first()}")
        node.place.ip("route replace 10.1.0.0/16 via 10.0.0.105", "rule add to 10.5.0.0/16 table 100",
                      f"neighbour replace 10.0.0.104 lladdr {mac_for('10.0.0.106').hex(':')} dev eth0 nud permanent")
        until_sent(wire, static, "10.0.0.2", "10.0.0.105")
        until_sent(wire, nowhere, "10.0.0.2", "10.0.0.99")
        until_sent(wire, ruled, "10.0.0.2", "10.0.0.106")


@case
def a_service_address_is_answered_through_the_router(world):
    """Direct server return: the balancer that brings the datagram takes no answer."""
    listed, unlisted, client = "203.0.113.7", "203.0.113.8", "198.51.100.9"
    with alone(world, [], add_address("10.0.0.2/24"), "route add default via 10.0.0.1", add_address(unlisted, "lo"),
               service_addresses=[listed]) as (node, wire):
        node.start()
        mac = bytes.fromhex(mac_of(node.place, "eth0").replace(":", ""))

        def ask(ip):
            wire.socket.send(udp_frame(mac, mac_for("10.0.0.50"), client, ip, ANY_VERSION))

        for count, ip in enumerate((listed, "127.0.0.1"), 1):  # the machine does not have the first one yet
            ask(ip)
            until(lambda n=count: node.total("net", "stray_address") == n, PATIENCE_S, f"{ip} is not served")
        node.place.ip(add_address(listed, "lo"))
        until(lambda: ask(unlisted) or ask(listed) or (client in wire.first() and unlisted in node.log()), PATIENCE_S, "an answer and a warning")
        sent = {d for d in list(wire.seen) if d[1] == client}
        check(sent == {(listed, client, mac_for("10.0.0.1").hex())}, f"answers: {sent}")
        warnings = [line for line in node.log().splitlines() if "port.service_addresses" in line]
        check(len(warnings) == 1 and unlisted in warnings[0], f"warnings: {warnings}")


@case
def a_peer_on_another_interface_of_the_machine_is_reached(world):
    """As when a load generator has a second card, and a cable joins the two."""
    with alone(world, ["10.0.0.3"], add_address("10.0.0.2/24"), "link add eth1 up type veth peer name far", add_address("10.0.0.3", "eth1")) as (node, wire):
        node.start()
        until_sent(wire, "10.0.0.3", "10.0.0.2", "10.0.0.3")
        until_logs(node, "10.0.0.3", "leaves by lo")


@long_case
def calls_go_on_while_routes_change(world):
    node, client = world.add("n"), world.place()
    node.start()
    load = client.popen(f"{BUILD}/tools/bench/rpcnet-bench", "load", node.addr, "--rate", 500, "--duration", 4, "--connections", 8, "--timeout", 20,
                        "--json", "--quiet", stdout=subprocess.PIPE, text=True)
    while load.poll() is None:
        node.place.ip(*(f"route {verb} 10.200.{i // 250}.{i % 250} dev eth0" for verb in ("add", "del") for i in range(1000)))
    r = json.loads(load.stdout.read())
    note(f"{r['calls']} calls, {node.total('net', 'host_changes')} changes, {node.total('net', 'route_questions')} questions")
    check(r["errors"] == 0 and r["calls"] > 0 and node.total("net", "host_changes") > 1, f"{r['errors']} errors of {r['calls']} calls")
    check(node.total("net", "drop_no_route") + node.total("net", "drop_no_neigh") == 0, "datagrams were lost")


@long_case
def many_new_peers_cost_no_memory_and_few_questions(world):
    with alone(world, [], add_address("10.0.0.2/24"), "route add default via 10.0.0.1") as (node, wire):
        node.start()
        mac, status = bytes.fromhex(mac_of(node.place, "eth0").replace(":", "")), Path(f"/proc/{node.pids()['dataplane']}/status")
        frames = [udp_frame(mac, mac_for("10.0.0.1"), f"11.{i >> 16}.{i >> 8 & 255}.{i & 255}", "10.0.0.2", ANY_VERSION) for i in range(120000)]
        kib, start = [], time.monotonic()
        for i, frame in enumerate(frames):
            wire.socket.send(frame)
            if i % 50 == 0:
                time.sleep(max(0, start + i / 10000 - time.monotonic()))
            if i in (60000, len(frames) - 1):  # by the first, the fixed tables have been touched
                kib.append(int(status.read_text().split("RssAnon:")[1].split()[0]))
        questions, seconds = node.total("net", "route_questions"), time.monotonic() - start
        note(f"{len(frames)} peers in {seconds:.1f} s: {node.total('net', 'tx_udp')} datagrams sent, {questions} questions, memory {kib} KiB, "
             f"busy for {node.total('lcore', 'busy_ns') / 1e9:.2f} s")
        check(questions <= 2000 * seconds + 300, f"{questions} questions")
        check(kib[1] - kib[0] <= 2048, f"memory grew: {kib} KiB")
        check(node.total("net", "drop_no_route") + node.total("net", "drop_no_neigh") == 0, "answers were lost")


# ---- rolling updates ----


class Rollout:
    """Three workers and a director on one pod network, as in docker/kubernetes/base. A DNAT stands for the Service."""

    def __init__(self, world, layout, version):
        self.world, self.layout, self.family = world, layout, "ip6" if version == 6 else "ip"
        self.addresses = (f"fd89::{n}" if version == 6 else f"10.89.0.{n}" for n in itertools.count(10))
        self.service, self.client, self.ips = next(self.addresses), world.place(), {}
        sysctl(world.bridge, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1)
        if layout == "bridge":  # responses within the bridge's subnet would bypass the DNAT
            wire_pod(self.client, "cilium", "fd90::10" if version == 6 else "10.90.0.10")
        else:
            wire_pod(self.client, layout, next(self.addresses))
        self.workers = [self.start(f"worker{i}") for i in range(3)]
        self.director = self.start_director("first")
        self.lead_to(self.director)

    def start(self, node_id, role="worker", **sections):
        """Each pod gets a new address, and the running pods as its seeds."""
        cluster = {"enabled": True, "node_id": node_id, "tags": {"role": role}, "seeds": [endpoint(ip) for ip in self.ips.values()]}
        node = self.world.add(f"{node_id}-{len(self.world.nodes)}", cluster=cluster, http={"enabled": True, "listen": "[::]:9464"}, **sections)
        self.ips[node] = next(self.addresses)
        wire_pod(node.place, self.layout, self.ips[node])
        node.start()
        until(lambda: self.health(node, "ready") == "200", PATIENCE_S, f"{node.name} is ready")
        return node

    def start_director(self, node_id):
        director = self.start(node_id, "director", director={"enabled": True, "routes": [{"method": "*"}]})
        self.until_knows_workers(director, timely(0))
        return director

    def health(self, node, page):
        return self.client.run("curl", "--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}",
                               f"http://{endpoint(self.ips[node], 9464)}/health/{page}")

    def until_knows_workers(self, director, limit_s):
        wanted = sorted(endpoint(self.ips[worker]) for worker in self.workers)
        until(lambda: workers_of(director) == wanted, limit_s, lambda: f"{director.name} has the workers {wanted}, not {workers_of(director)}")

    def lead_to(self, director):
        """Only new flows follow. Those of the old director stay in conntrack, as with a proxy that does not delete them."""
        self.world.bridge.run("nft", "-f", "-", input=f"""
            add table {self.family} proxy
            add chain {self.family} proxy services {{ type nat hook prerouting priority dstnat; }}
            flush chain {self.family} proxy services
            add rule {self.family} proxy services {self.family} daddr {self.service} dnat to {self.ips[director]}
        """)

    def begin_delete(self, node):
        node.process.terminate()
        until(lambda: self.health(node, "accepts") == "503", timely(2), f"{node.name} accepts no clients")

    def end_delete(self, node):
        status = node.process.wait(PATIENCE_S)
        check(status == 0, f"{node.name} has ended with {status}")
        self.world.bridge.ip(f"link del {node.place.port}")
        del self.ips[node]

    def replace_director(self, node_id):
        old, self.director = self.director, self.start_director(node_id)
        self.begin_delete(old)
        time.sleep(1)  # a proxy learns of the deletion later than the pod
        self.lead_to(self.director)
        self.end_delete(old)

    def replace_worker(self, i):
        """The load's calls are not idempotent, so no retry hides a lost one."""
        before = self.director.total("forward", "calls")
        with self.client.popen(f"{BUILD}/tools/bench/rpcnet-bench", "load", endpoint(self.ips[self.director]), "--method", "sleep", "--rate", 3000,
                               "--connections", 4, "--duration", 6, "--warmup", 0, "--json", "--quiet", stdout=subprocess.PIPE, text=True) as load:
            until(lambda: self.director.total("forward", "calls") > before + 1000, PATIENCE_S, "the load has begun")
            self.begin_delete(self.workers[i])
            self.end_delete(self.workers[i])
            self.workers[i] = self.start(f"worker{i}")
            self.until_knows_workers(self.director, timely(5))  # minReadySeconds
            result = json.loads(load.stdout.read())
        check(result["errors"] == result["timeouts"] == result["refused"] == 0, f"calls have failed: {result}")

    def until_each_worker_gets_calls(self):
        def calls():
            return {w["addr"]: w.get("calls", 0) for w in self.director.ask("workers", "echo")["workers"]}  # a new worker has no count yet

        before = calls()
        until(lambda: all(calls()[worker] > n for worker, n in before.items()), PATIENCE_S, lambda: f"each worker gets calls: {calls()}")


def update(world, layout, version):
    """A client of librpcnet calls the Service, while the director, each worker and the director again are replaced."""
    rollout = Rollout(world, layout, version)
    with rollout.client.popen("python3", "-B", "tests/kubernetes/caller.py", endpoint(rollout.service), f"{world.certs}/node.crt",
                              env={**os.environ, "LD_LIBRARY_PATH": f"{BUILD}/sdk/client", "PYTHONPATH": "examples"},
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as caller:
        rollout.until_each_worker_gets_calls()
        rollout.replace_director("second")
        rollout.until_each_worker_gets_calls()
        for i in reversed(range(len(rollout.workers))):
            rollout.replace_worker(i)
        rollout.until_each_worker_gets_calls()
        rollout.replace_director("third")
        rollout.until_each_worker_gets_calls()
        counts = json.loads(caller.communicate(timeout=PATIENCE_S)[0])
    check(counts["failed"] == 0, f"calls have failed: {counts}")
    note(f"{counts['answered']} calls through the Service, the slowest echo in {counts['slowest_echo_s']:.2f} s")


def add_update(layout, version):
    def one(world):
        update(world, layout, version)

    one.__name__ = f"update_on_{layout}_ipv{version}"
    globals()[one.__name__] = long_case(one)


for network in itertools.product((*POD_NETWORKS, "bridge"), (4, 6)):
    add_update(*network)


# ---- owned mode ----


@long_case
def owned_routes_skip_a_silent_gateway(world):
    peers, gateways = [f"10.1.0.{i}" for i in range(1, 13)], ["172.31.1.1", "172.31.1.2"]
    routes = [{"prefix": "10.1.0.0/16", "gateways": gateways}, {"prefix": "::/0", "gateways": ["fd77::1"]}]
    with alone(world, [*peers, "10.2.0.9", "fd01::9"], "link set eth0 up", mode="owned", addresses=["10.0.0.2/32", "fd00::2/64"],
               gateway4="172.31.1.9", routes=routes) as (node, wire):

        def used():
            last = {to: mac for _, to, mac in list(wire.seen)}
            return {last.get(peer) for peer in peers}

        node.start()
        until_sent(wire, "10.2.0.9", "10.0.0.2", "172.31.1.9")
        until_sent(wire, "fd01::9", "fd00::2", "fd77::1")
        for wire.silent in (set(), {gateways[0]}, set()):
            wanted = {mac_for(g).hex() for g in gateways if g not in wire.silent}
            until(lambda w=wanted: used() == w, PATIENCE_S, lambda w=wanted: f"the gateways {w} are used, not {used()}")


# ---- addresses ----


@case
def a_link_local_address_is_called_with_its_zone(world):
    """Without the zone, the client's kernel would choose the other interface."""
    node, client = world.add("n"), world.place()
    node.place.ip(add_address("fe80::88/64"))
    client.ip(add_address("fe80::89/64"), "link add eth1 type veth peer name eth2", "link set eth1 up", "link set eth2 up", "route add fe80::88 dev eth1")
    node.start()
    until_answers(world, client, "fe80::88%eth0")


@case
def a_director_dials_from_another_port_when_its_flow_is_dead(world):
    """As behind a NAT with a stale entry. The director gossips so rarely that the worker stays a member."""
    director = world.add("director", cluster={"enabled": True, "gossip_interval": "3600s"}, director=DIRECTOR)
    worker, client = world.add("worker", cluster={**member(seeds=[director.place.ip4]), "suspicion_multiplier": 100}), world.place()
    director.start()
    worker.start()
    until_answers(world, client, director.place.ip4)
    ports = ",".join({c["peer"].rpartition(":")[2] for c in worker.ask("connections")["connections"]})
    world.bridge.run("nft", "-f", "-", input=f"""table bridge nat {{ chain stale {{
        type filter hook forward priority 0; ip saddr {director.place.ip4} ip daddr {worker.place.ip4} udp sport {{ {ports} }} drop; }}; }}""")
    until(lambda: director.total("pool", "silent_closed"), PATIENCE_S, "the director gives its connection up")
    until_answers(world, client, director.place.ip4)


@case
def a_new_mac_address_is_followed(world):
    node, client = world.add("n"), world.place()
    node.start()
    until_answers(world, client, node.place.ip4)
    node.place.ip("link set eth0 address 02:00:00:00:88:01")
    until_logs(node, "eth0 has a new MAC address")
    until(lambda: "02:00:00:00:88:01" in client.run("ip", "neighbour"), PATIENCE_S, "the client is told")
    until_answers(world, client, node.place.ip4)
    until_answers(world, client, node.place.ip6)


@case
def a_late_address_and_a_new_one_are_advertised(world):
    patient = {"max_idle_timeout": "1h"}  # no connection from an old address ends by this timer
    director = world.add("director", cluster=member("director"), director=DIRECTOR, quic=patient)
    worker, client = world.add("worker", cluster=member(seeds=[director.place.ip4]), quic=patient), world.place()
    worker.place.ip("address flush dev eth0 scope global")
    director.launch()
    worker.launch()
    until_logs(worker, "serving on UDP")
    health = worker.ask("status")["health"]
    check(not health["accepts"] and "no IP address" in health["reason"] and "is ready" not in worker.log(), f"without an address: {health}")
    worker.place.ip(add_address("10.88.1.1/16"))
    worker.wait_ready()
    until(lambda: workers_of(director) == ["10.88.1.1:8080"], PATIENCE_S, "the worker joins")
    until_answers(world, client, director.place.ip4)
    before = director.members()["node-10.88.1.1:8080"]["incarnation"]
    worker.place.ip("address del 10.88.1.1/16 dev eth0", add_address("10.88.1.2/16"))
    until(lambda: workers_of(director) == ["10.88.1.2:8080"], PATIENCE_S, lambda: f"the worker moves: {director.members()}")
    check(director.members()["node-10.88.1.1:8080"]["incarnation"] > before, "the same incarnation")
    until_answers(world, client, director.place.ip4)
    director.place.ip(f"address del {director.place.ip4}/16 dev eth0", add_address("10.88.1.3/16"))
    until(lambda: worker.members()[director.id]["addr"] == "10.88.1.3:8080", PATIENCE_S, "the director moves")
    until(lambda: answers(world, client, "10.88.1.3"), timely(10), "the director forwards from its new address, before its connections time out")


@long_case
def the_advertised_address_is_of_the_seeds_family_and_not_deprecated(world):
    director = world.add("director", cluster=member("director"), director=DIRECTOR)
    worker = world.add("worker", cluster=member(seeds=[director.place.ip6]))
    director.place.ip(f"address del {director.place.ip4}/16 dev eth0")
    director.launch()
    worker.launch()
    old = worker.place.ip6
    until(lambda: workers_of(director) == [endpoint(old)], PATIENCE_S, lambda: f"the worker joins: {director.members()}")
    new = f"{old.split('::')[0]}::77:77"
    worker.place.ip(add_address(f"{new}/64"), f"address change {old}/64 dev eth0 nodad preferred_lft 0")
    until(lambda: workers_of(director) == [endpoint(new)], PATIENCE_S, lambda: f"the worker moves: {director.members()}")


@long_case
def a_node_that_cannot_be_dialled_is_named(world):
    director = world.add("director", cluster=member("director"), director=DIRECTOR)
    worker = world.add("worker", cluster={**member(seeds=[director.place.ip4]), "advertise_addr": "10.88.7.7:8080"})
    director.launch()
    worker.launch()
    until_logs(director, f"gossips from {worker.place.ip4}", "10.88.7.7:8080", "cluster.advertise_addr")


@case
def a_port_that_carries_no_calls_is_not_ready(world):
    node, client = world.add("n"), world.place()

    def health():
        return node.ask("status")["health"]

    def until_refuses(reason):
        until(lambda: reason in (health().get("reason") or ""), PATIENCE_S, lambda: f"{reason}: {health()}")

    world.bridge.ip(f"link set {node.place.port} down")
    node.launch()
    until_logs(node, "serving on UDP")
    until_refuses("the link of eth0 is down")
    check("is ready" not in node.log(), "ready without a link")
    world.bridge.ip(f"link set {node.place.port} up")
    node.wait_ready()
    node.place.ip("link set eth0 mtu 1200")
    until_refuses("the MTU of eth0 is 1200")
    check(node.ask("status")["port"]["mtu"] == 1200, "the status has the MTU of the start")
    node.place.ip("link set eth0 mtu 1500", "link set eth0 down")
    until_refuses("the link of eth0 is down")
    node.place.ip("link set eth0 name lan0", "link set lan0 up")
    until(lambda: health()["accepts"], PATIENCE_S, lambda: f"the renamed interface is up: {health()}")
    until_answers(world, client, node.place.ip4)


@case
def many_addresses_are_served(world):
    node, client = world.add("n"), world.place()
    node.place.ip(*(add_address(f"10.88.9.{i}/16") for i in range(1, 251)))
    node.start()
    for ip in ("10.88.9.250", node.place.ip6):
        until_answers(world, client, ip)
    check("more than" not in node.log(), "a warning although there is room")
    node.place.ip(*(add_address(f"10.88.10.{i}/16") for i in range(1, 11)))
    until_logs(node, "eth0 has more than 256 addresses")


@case
def interfaces_that_cannot_work_are_refused(world):
    node = world.add("n")
    node.place.ip("tuntap add tun0 mode tun", "link add br7 type bridge", "link set eth0 master br7")
    for interface, words in (("lo", ("loopback", "veth")), ("tun0", ("tun device", "Ethernet")), ("eth0", ("port of the bridge br7", "port.interface: br7"))):
        node.configure(port={"interface": interface})
        node.launch()
        until(lambda: node.process.poll() is not None or "is ready" in node.log(), PATIENCE_S, "the node ends")
        check(node.process.poll() == 2 and all(w in node.log() for w in words), f"{interface}: status {node.process.poll()}: {node.log()}")


# ---- doctor ----


@long_case
def doctor_names_why_a_node_is_mute(world):
    with alone(world, ["10.1.0.9"], add_address("10.0.0.2/24")) as (node, wire):
        wire.silent = {"10.0.0.1"}
        node.start()
        for counter in ("net.drop_no_route", "net.drop_no_neigh"):
            found, _ = until(lambda c=counter: c in (text := doctor(node)) and text, PATIENCE_S, f"doctor names {counter}")
            check("port.gateway" not in found, f"advice that shared mode refuses: {found}")
            node.place.ip("route replace default via 10.0.0.1")


@long_case
def doctor_names_why_a_node_is_deaf(world):
    node, client = world.add("n"), world.place()
    node.start()
    for ip, mac, counter in (("10.88.7.7", mac_of(node.place, "eth0"), "net.drop_not_ours"), (node.place.ip4, "02:00:00:00:00:77", "net.drop_dst_mac")):
        client.ip(f"neighbour replace {ip} lladdr {mac} dev eth0 nud permanent")
        pings = client.popen("bash", "-c", f"for i in $(seq 600); do echo >/dev/udp/{ip}/8080; sleep 0.1; done")
        try:
            until(lambda c=counter: c in doctor(node), PATIENCE_S, f"doctor names {counter}")
        finally:
            pings.kill()
            pings.wait()


if __name__ == "__main__":
    sys.exit(main(__doc__))
