#!/usr/bin/env python3
"""usage: tests/system/vhost_peers.py [--long] [CASE...]

Nodes with port.driver vhost_user that root has started: the peer's socket, the four roles, and peers
with other numbers of queues. --long: Debian's testpmd, Open vSwitch and QEMU as peers, each started
before the node, after it, and again under load.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/vhost_peers.py --long 'testpmd_*'
"""
import os
import socket
import struct
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main, note
from nodes import BUILD, LONG, PATIENCE_S, check, until
from vhost import Qemu, Switch, Testpmd, add_node, await_log, call_from_many, calls_by_lcore, member

PEER_UID = 45454
MAC = "fa:16:3e:00:00:01"
GET_FEATURES = struct.pack("<III", 1, 1, 0)
FEWER = "uses 1 queue pair(s), but there are 2 lcores"


def listen(path, owner=0, mode=0o755):
    """By default, the socket has the mode that QEMU and testpmd give theirs."""
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(str(path))
    os.chmod(path, mode)
    os.chown(path, owner, owner)
    listener.listen()
    listener.settimeout(PATIENCE_S)
    return listener


def speaks(connection):
    connection.settimeout(PATIENCE_S)
    connection.sendall(GET_FEATURES)
    return connection.recv(20)[:4] == GET_FEATURES[:4]


def is_reached(listener):
    """Returns the user that has connected."""
    with listener, listener.accept()[0] as connection:
        listener.close()
        check(speaks(connection), "the node does not answer on its connection")
        return struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1]


def link(path, target):
    new = path.with_name("new")
    new.symlink_to(target)
    new.rename(path)


@case
def root_connects_to_the_peer_and_to_nothing_else(world):
    work = Path(world.work)
    (work / "alias").symlink_to(".")  # as /var/run is
    path = work / "alias/a.sock"
    node = add_node(world, "node", path, "backend", mac=MAC.upper())
    node.start()
    check(f"MAC {MAC}" in node.ctl("status"), "the status does not show port.mac")
    is_reached(listen(path))
    with listen(work / "other.sock") as other:
        link(path, "other.sock")
        await_log(node, "does not follow a symbolic link")
        path.unlink()
        path.hardlink_to(work / "other.sock")
        await_log(node, "second hard link")
        refusals = node.log().count("symbolic link")
        os.lchown(work / "alias", PEER_UID, PEER_UID)
        until(lambda: node.log().count("symbolic link") > refusals, PATIENCE_S, "a stranger's link to the directory is refused")
        other.setblocking(False)
        try:
            check(not other.accept(), "the node has connected to another service")
        except BlockingIOError:
            pass
    link(path, "open.sock")
    if LONG:  # an upgrade has time limits
        node.ctl("upgrade")
    check(is_reached(listen(work / "open.sock", mode=0o777)) != 0, "the node has followed a link as root")


@case
def root_with_few_capabilities_says_what_it_lacks(world):
    path = Path(world.work, "a.sock")
    node = add_node(world, "node", path, "backend")
    node.place.enter += ["setpriv", "--bounding-set=-dac_override"]  # as under systemd
    listener = listen(path, PEER_UID)
    node.start()
    await_log(node, "cannot connect to its peer: permission denied")
    status = Path(f"/proc/{node.pids()['dataplane']}/status").read_text()
    os.chown(path, int(status.split("Uid:")[1].split()[0]), -1)
    is_reached(listener)


@long_case
def a_backend_that_listens_has_one_peer_at_a_time(world):
    path = f"{world.work}/a.sock"
    node = add_node(world, "node", path, "backend_server")
    node.start()
    with socket.socket(socket.AF_UNIX) as first, socket.socket(socket.AF_UNIX) as second:
        first.connect(path)
        check(speaks(first), "the first peer is refused")
        second.connect(path)
        check(not speaks(second), "the second peer is answered")
        check(speaks(first), "the first peer has lost its connection")
    await_log(node, "another peer is connected already")
    lost = add_node(world, "lost", f"{world.work}/missing/a.sock", "backend_server")
    lost.launch()
    check(lost.process.wait(PATIENCE_S) != 0 and "is its directory there" in lost.log(), lost.log())


@case
def a_worker_joins_through_fewer_queues_than_it_has_lcores(world):
    path = f"{world.work}/a.sock"
    director = add_node(world, "director", path, "frontend_client", **member(world, "director"))
    worker = add_node(world, "worker", path, "backend_server", 2, 2, **member(world, "worker"))
    world.start()
    until(lambda: "192.0.2.2" in director.ctl("workers"), PATIENCE_S, "the worker joins", 0.2)
    await_log(worker, FEWER)


# ---- other projects' programs ----


def client_place(world):
    place = world.place()
    place.ip("address add 192.0.2.9/24 dev eth0")
    place.run("ethtool", "-K", "eth0", "tx", "off")  # the peers pass frames on as they are
    return place


class Client:
    """Calls 192.0.2.1 all the time, from the world's bridge."""

    def __init__(self, world):
        self.place = client_place(world)
        self.load = self.place.popen(f"{BUILD}/tests/system/steady", "192.0.2.1:8080", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                     env={**os.environ, "RN_PATIENCE_MS": "1000"})

    def is_served(self, node, peer, when, lcores):
        """lcores: how many of them have to get calls."""
        def is_up():
            check(peer.process.poll() is None and node.process.poll() is None, f"{when}: the peer or the node has ended")
            return node.try_ask("status").get("health", {}).get("accepts")

        def evidence():
            return "\n# ".join((f"{when}: the port is up: {node.try_ask('status').get('health')}", *node.world.logs()))

        until(is_up, 5 * PATIENCE_S, evidence, 0.3)
        before = calls_by_lcore(node)
        until(lambda: node.total("rpc", "requests") > sum(before) + 20, 5 * PATIENCE_S, f"{when}: the load goes on", 0.3)
        call_from_many(self.place)
        calls = [now - then for now, then in zip(calls_by_lcore(node), before, strict=True)]
        note(f"{when}: calls by lcore {calls}")
        check(sum(count > 0 for count in calls) >= lcores, f"{when}: calls by lcore {calls}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.load.kill()
        self.load.wait()


def await_waiting(node):
    until(lambda: node.try_ask("status").get("port", {}).get("state", "").startswith("waiting"), PATIENCE_S, "the node waits for its peer", 0.2)


def in_each_order(world, peer, role, lcores=2, waits=True, mac=""):
    """waits: the peer can wait for a node that is not there."""
    node = add_node(world, "node", peer.socket, role, count=2, mac=mac)
    with peer, Client(world) as client:
        if waits:
            peer.start()
            until(lambda: role in ("frontend", "backend_server") or peer.socket.exists(), PATIENCE_S, "the peer listens")
            node.launch()
            client.is_served(node, peer, "peer before the node", lcores)
            node.kill()
            node.launch()
            client.is_served(node, peer, "node again under load", lcores)
            peer.kill()
            node.kill()
        node.launch()
        for when in ("peer after the node", "peer again under load"):
            await_waiting(node)
            peer.start()
            client.is_served(node, peer, when, lcores)
            starts = node.ask("status")["dataplane"]["starts"]
            peer.kill()
        check(starts == (2 if role == "frontend_client" else 1), f"the data plane was started {starts} times")


def with_queues(world, role, queues):
    """lcores.scatter gives both lcores connections, whichever queue the peer uses."""
    with Testpmd(world, role, queues) as peer, Client(world) as client:
        node = add_node(world, "node", peer.socket, role, count=2)
        node.configure(lcores={"scatter": queues < 2})
        node.launch()
        peer.start()
        client.is_served(node, peer, f"{queues} queue pair(s)", 2)
        if queues < 2:
            await_log(node, FEWER)
            check(node.total("port", "tx_shared") > 0, "port.tx_shared is 0")
        else:  # while testpmd starts, it has enabled only one pair
            shared = node.total("port", "tx_shared")
            client.is_served(node, peer, "with all pairs enabled", 2)
            check(node.total("port", "tx_shared") == shared, "the lcores still share a queue")


@long_case
def testpmd_listens_for_a_backend(world):
    in_each_order(world, Testpmd(world, "backend", 2), "backend")


@long_case
def testpmd_connects_to_a_backend(world):
    in_each_order(world, Testpmd(world, "backend_server", 2), "backend_server", waits=False)


@long_case
def testpmd_connects_to_a_frontend(world):
    in_each_order(world, Testpmd(world, "frontend", 2), "frontend")


@long_case
def testpmd_listens_for_a_frontend(world):
    in_each_order(world, Testpmd(world, "frontend_client", 2), "frontend_client")


@long_case
def testpmd_has_fewer_queues_than_a_backend(world):
    with_queues(world, "backend", 1)


@long_case
def testpmd_has_more_queues_than_a_backend(world):
    with_queues(world, "backend", 5)


@long_case
def testpmd_has_fewer_queues_than_a_frontend(world):
    with_queues(world, "frontend", 1)


@long_case
def switch_connects_and_has_port_security(world):
    in_each_order(world, Switch(world, only_from=MAC), "frontend", mac=MAC)


@long_case
def switch_listens(world):
    in_each_order(world, Switch(world, listens=True), "frontend_client")


@long_case
def switch_gives_calls_to_each_lcore_of_a_cluster(world):
    names = ("director", "worker-1", "worker-2")
    with Switch(world, names) as switch:
        nodes = [add_node(world, name, switch.socket.with_stem(name), "frontend", host, 2, **member(world, name.split("-")[0]))
                 for host, name in enumerate(names, 1)]
        switch.start()
        world.start()
        until(lambda: nodes[0].ctl("workers").count("192.0.2.") >= 2, PATIENCE_S, "the workers join", 0.3)
        call_from_many(client_place(world))
        calls = [calls_by_lcore(node) for node in nodes]
        note(f"calls by lcore {calls}")
        check(min(map(min, calls)) > 0, f"calls by lcore {calls}")


@long_case
def qemu_listens_with_two_queues(world):
    in_each_order(world, Qemu(world, "backend", 2), "backend", lcores=1)  # a guest chooses the queue by its core


@long_case
def qemu_connects_with_one_queue(world):
    in_each_order(world, Qemu(world, "backend_server", 1), "backend_server", lcores=1)


if __name__ == "__main__":
    sys.exit(main(__doc__, stage="--switch" if LONG else None))
