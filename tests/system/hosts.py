#!/usr/bin/env python3
"""usage: tests/system/hosts.py [CASE...]

Nodes on machines with containers, with several networks, with a slow link, and with other kernels.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/hosts.py 'containers_*'
"""
import ctypes
import os
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from laptop import await_workers, echoes, grows
from nodes import BUILD, PATIENCE_S, Node, Place, World, check, until
from wiring import add_address, endpoint, inside

UDP = {"driver": "udp"}
ANY_VERSION = b"\xc0\x1a\x2a\x3a\x4a\x08" + bytes(8) + b"\x08" + bytes(1200)  # gets a Version Negotiation


def until_logs(node: Node, *words: str) -> None:
    until(lambda: any(all(w in line for w in words) for line in node.log().splitlines()), PATIENCE_S, f"a line of the log has {words}")


def udp_node(world: World, name: str, **sections: dict) -> Node:
    node = world.add(name, port=None)
    node.configure(port=UDP)
    node.configure(**sections)
    return node


# ---- containers ----


def container_of(world: World, host: Place) -> Place:
    """A container at 172.17.0.2 and fd17::2, on a bridge of the host."""
    container = world.place()
    container.ip("link del eth0")
    host.ip("link add docker0 up type bridge", add_address("172.17.0.1/16", "docker0"), add_address("fd17::1/64", "docker0"),
            f"link add veth0 up master docker0 type veth peer name eth0 netns {container.path}")
    container.ip("link set eth0 up", add_address("172.17.0.2/16"), add_address("fd17::2/64"), "route add default via 172.17.0.1", "route add default via fd17::1")
    return container


@case
def containers_call_a_node_of_their_host(world: World) -> None:
    node, outside = world.add("node", port={"bpf": "off"}, lcores={"count": 2, "scatter": True}), world.place()
    node.start()
    container = container_of(world, node.place)
    echoes(world, outside, node.addr)
    check("relay" not in node.pids(), "a call from outside has started the relay")
    node.ctl("upgrade")
    for ip in (node.place.ip4, node.place.ip6):
        echoes(world, container, endpoint(ip))
    os.kill(node.pids()["dataplane"], signal.SIGKILL)
    echoes(world, container, node.addr)
    echoes(world, outside, node.addr)
    with inside(container), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        s.sendto(ANY_VERSION, ("172.17.0.1", 8080))
    until_logs(node, "172.17.0.1", "port.service_addresses")


@case
def containers_call_their_gateway_but_cannot_pose_as_other_machines(world: World) -> None:
    node, outside = world.add("node", port={"driver": "af_xdp", "service_addresses": ["172.17.0.1"]}), world.place()
    container = container_of(world, node.place)
    node.start()
    container.ip(add_address(f"{outside.ip6}/128"))
    with inside(container), socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as s:
        s.bind((outside.ip6, 0))
        until(lambda: s.sendto(ANY_VERSION, (node.place.ip6, 8080)) and node.total("port", "local_refused"), PATIENCE_S, "the datagram is refused")
    check(node.total("port", "local_rx") == 0, "a datagram was taken")
    echoes(world, container, "172.17.0.1:8080")


@case
def a_port_is_shared_only_with_nodes_of_other_interfaces(world: World) -> None:
    first = world.add("first")
    host, container = first.place, container_of(world, first.place)

    def beside_first(name: str, **port: str) -> Node:
        node = world.add(name, port=port)
        node.place = host
        return node

    def is_refused(node: Node) -> None:
        node.launch()
        check(node.process.wait(PATIENCE_S) == 2 and "in use" in node.log(), f"{node.name}: {node.log()}")

    with inside(host), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.bind(("0.0.0.0", 8080))
        is_refused(first)
    first.start()
    is_refused(beside_first("same"))
    is_refused(beside_first("everywhere", driver="udp", interface=""))
    for driver in ("af_packet", "udp"):
        second = beside_first(driver, driver=driver, interface="docker0")
        second.start()
        echoes(world, container, "172.17.0.1:8080", "hello")
        check(driver == "udp" or "its containers do not reach it" in second.log(), second.log())
        second.end()


# ---- several networks ----


def behind_nat(world: World, name: str, seed: str) -> Node:
    """A worker whose default route leaves by an address that all such machines have."""
    node = udp_node(world, name, cluster={"enabled": True, "gossip_interval": "200ms", "probe_timeout": "200ms", "suspicion_multiplier": 100, "seeds": [seed], "tags": {"role": "worker"}})
    node.place.ip("link add nat up type veth peer name far", "link set far up", add_address("10.0.2.15/24", "nat"), "route add default via 10.0.2.2")
    return node


def give_names(world: World, place: Place, text: str) -> None:
    path = Path(world.work, f"hosts-{place.port}")
    path.write_text(text)
    place.enter += ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(path)]


def director_of(world: World) -> Node:
    return world.add("director", cluster={"enabled": True, "tags": {"role": "director"}}, director={"enabled": True, "routes": [{"method": "echo", "tags": {"role": "worker"}}]})


def own_entry(node: Node) -> tuple[str, str] | None:
    said = node.try_ask("members")
    return next(((m["id"], m["addr"]) for m in said.get("members", []) if m["id"] == said["self"]), None)


@case
def workers_advertise_their_address_towards_the_seeds(world: World) -> None:
    director = director_of(world)
    by_address, by_name = behind_nat(world, "by_address", director.addr), behind_nat(world, "by_name", "director.test:8080")
    give_names(world, by_name.place, f"{director.place.ip4} director.test\n")
    director.start()
    for worker in (by_address, by_name):
        worker.launch()
    check(await_workers(director, 2) == [by_address.addr, by_name.addr], director.members())
    check(own_entry(by_address) == (by_address.id, by_address.addr), own_entry(by_address))
    for victim in ("dataplane", "control"):
        before = by_address.log().count("serving")
        os.kill(by_address.pids()[victim], signal.SIGKILL)
        until(lambda n=before: by_address.log().count("serving") > n and own_entry(by_address), PATIENCE_S, f"{victim} is back")
        check(own_entry(by_address) == (by_address.id, by_address.addr), own_entry(by_address))
    check("10.0.2.15" not in director.log(), director.log())


@case
def a_late_seed_and_a_new_route_move_the_address(world: World) -> None:
    director = director_of(world)
    worker = behind_nat(world, "worker", "late.test:8080")
    give_names(world, worker.place, "")
    director.launch()
    worker.start()
    until(lambda: own_entry(worker), PATIENCE_S, "the worker begins without its seeds")
    worker.ctl("join", director.addr)
    check(await_workers(director, 1) == [worker.addr], director.members())
    worker.place.ip(add_address("10.88.7.7/16"), f"route add {director.place.ip4} dev eth0 src 10.88.7.7")
    until(lambda: await_workers(director, 1) == ["10.88.7.7:8080"], PATIENCE_S, "the worker moves")


# ---- a full buffer ----


@case
def a_slow_link_costs_other_clients_no_datagram(world: World) -> None:
    node, slow = udp_node(world, "node", port={"tx_descriptors": 64}), world.place()
    node.start()
    load = slow.popen(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", node.addr, *"--connections 16 --outstanding 2 --payload 200000 --duration 3600 --quiet".split(),
                      stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        grows(node, "port.tx_bytes", 10_000_000)
        node.place.run("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "2mbit", "burst", "100k", "limit", "20m")
        with inside(node.place), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            answers, end = [], time.monotonic() + 3 * PATIENCE_S

            def answered() -> bool:
                """The load can fill the socket of a starved node. The kernel then drops the question, and no answer is due."""
                for _ in range(3):
                    s.sendto(ANY_VERSION, ("127.0.0.1", 8080))
                    while not select.select([s], [], [], 1)[0]:
                        node.await_counters()
                        if node.total("quic", "vn_sent") > len(answers):
                            check(select.select([s], [], [], PATIENCE_S)[0], "an answer over lo was dropped")
                        else:
                            s.sendto(ANY_VERSION, ("127.0.0.1", 8080))
                            check(time.monotonic() < end, "the node reads no question over lo")
                    answers.append(s.recv(2000))
                return node.total("port", "drop_stuck") > 0

            until(answered, PATIENCE_S, "the socket is crowded")
            answered()
    finally:
        load.kill()
        load.wait()


# ---- other kernels ----


def on_kernel(world: World, place: Place, kernel: str) -> None:
    library = f"{world.work}/other_kernel.so"  # where each user of the node can read it
    if not os.path.exists(library):
        shutil.copy(f"{BUILD}/tests/system/other_kernel.so", library)
    place.enter += ["env", f"LD_PRELOAD={library}", f"OTHER_KERNEL={kernel}"]


@case
def linux_5_10_serves_and_leaks_no_descriptor(world: World) -> None:
    node, client = world.add("node"), world.place()
    on_kernel(world, node.place, "5.10")
    node.place.enter += ["bash", "-c", 'exec "$@" 777</etc/passwd', "bash"]
    node.start()
    node.ctl("upgrade")
    echoes(world, client, node.addr, "hello")
    holders = [name for name, pid in node.pids().items() if os.path.lexists(f"/proc/{pid}/fd/777")]
    check(holders == ["rpcnetd"], f"the descriptor is open in {holders}")


def without_pidfd_open() -> None:
    """A seccomp filter by which the call fails with ENOSYS. It has the number 434 on all architectures."""
    code = ctypes.create_string_buffer(struct.pack("HBBI" * 4, 0x20, 0, 0, 0, 0x15, 0, 1, 434, 6, 0, 0, 0x50000 | 38, 6, 0, 0, 0x7FFF0000))
    program = ctypes.create_string_buffer(struct.pack("HP", 4, ctypes.addressof(code)))
    check(ctypes.CDLL(None).prctl(22, ctypes.c_ulong(2), program) == 0, "no seccomp filter")


@case
def an_older_kernel_is_named(world: World) -> None:
    node = world.add("node")
    process = node.place.popen(f"{BUILD}/control/rpcnetd", "--config", f"{node.directory}/node.yaml", preexec_fn=without_pidfd_open, stderr=subprocess.PIPE, text=True)
    said = process.communicate()[1]
    check(process.returncode == 1 and "needs Linux 5.10 or later" in said, said)


@case
def a_kernel_that_refuses_ecn_loses_no_datagram(world: World) -> None:
    node, relayed, client = udp_node(world, "node"), world.add("relayed"), world.place()
    for place in (node.place, relayed.place, client):
        on_kernel(world, place, "no-ecn")
    node.start()
    relayed.start()
    for ip in (node.place.ip4, node.place.ip6):
        echoes(world, client, endpoint(ip), "hello")
    until_logs(node, "the kernel refuses ECN marks")
    echoes(world, relayed.place, "localhost", "hello")
    for one, counter in ((node, "tx_refused"), (relayed, "local_refused")):
        changes = one.total("net", "host_changes")
        one.place.ip(add_address("10.88.7.7/32"))  # the housekeeping that sees this also copies the counter
        grows(one, "net.host_changes", changes + 1)
        check(one.total("port", counter) == 0, f"{one.name} has dropped datagrams")


if __name__ == "__main__":
    sys.exit(main(__doc__))
