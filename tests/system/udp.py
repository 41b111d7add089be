#!/usr/bin/env python3
"""usage: tests/system/udp.py [--long] [CASE...]

Nodes with port.driver udp, run by a user without root or capabilities. --long: also a slow link,
and an interface that is made anew.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/udp.py 'director_*'
"""
import json
import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main
from laptop import LARGE, NOBODY, Laptop, await_workers, call, echoes, grows
from nodes import BUILD, PATIENCE_S, Node, World, check, run, until
from wiring import add_address, endpoint, inside, mac_of, sysctl, udp_frame, unplug

TWO = {"count": 2}


def port_check(laptop: Laptop, node: Node) -> str:
    return laptop.place.popen(f"{BUILD}/tools/rpcnetctl", "port", "check", "--config", f"{node.directory}/node.yaml", stdout=subprocess.PIPE, text=True).communicate()[0]


@case
def serves_only_its_addresses_without_privileges(world: World) -> None:
    laptop = Laptop(world)
    node = laptop.start("node", port={"addresses": ["127.0.0.1", "::1"]}, lcores={**TWO, "scatter": True})
    for name, pid in node.pids().items():
        status = Path(f"/proc/{pid}/status").read_text()
        check(f"Uid:\t{NOBODY}" in status and "CapPrm:\t0000000000000000" in status, f"{name} has privileges")
        check(name == "rpcnetd" or "Seccomp:\t2" in status, f"{name} has no sandbox")
    for to in (node.addr, "[::1]:8080"):
        echoes(world, laptop.place, to)
    for counter in ("port.tx_joined", "lcore.handoff_rx"):
        grows(node, counter)
    check(laptop.call(endpoint(laptop.place.ip4), "echo", "hello", 1) != "hello", "it serves another address too")
    check(" warn" not in node.log(), node.log())


@case
def answers_from_the_address_that_was_called(world: World) -> None:
    laptop, client = Laptop(world), world.place()
    laptop.place.ip(add_address("10.88.7.7/16"), "route add default via 10.88.9.9 src 10.88.7.7")
    node = laptop.start("node", port={"addresses": []}, cluster={"enabled": True})
    until(lambda: [m["addr"] for m in node.members().values()] == ["10.88.7.7:8080"], PATIENCE_S, node.members)
    laptop.place.ip(add_address("fd88::77/64"))
    for ip in (laptop.place.ip4, "10.88.7.7", laptop.place.ip6, "fd88::77"):
        echoes(world, client, endpoint(ip))
    echoes(world, laptop.place, "127.0.0.2:8080")


@case
def taken_port_and_missing_address_are_errors(world: World) -> None:
    laptop = Laptop(world)
    sysctl(laptop.place, ipv6__conf__lo__disable_ipv6=1)
    laptop.start("first", port={"addresses": ["::1", "127.0.0.1"]}, lcores=TWO)
    for name, port, status, words in (("same", {"listen_port": 8080}, 2, "127.0.0.1:8080 is already in use"),
                                      ("all", {"listen_port": 8080, "addresses": []}, 2, "8080 is already in use"),
                                      ("missing", {"addresses": ["192.0.2.1"]}, 1, "does not have that address")):
        node = laptop.add(name, port=port, lcores=TWO)
        node.launch()
        check(node.process.wait(PATIENCE_S) == status and words in node.log(), f"{name}: {node.process.poll()}: {node.log()}")
        check(words in port_check(laptop, node), f"port check: {port_check(laptop, node)}")
    for address, words in (("127.0.0.1/8", "needs port.driver: udp"), ("192.0.2.1", "the prefix of the link is missing")):
        node.configure(port={"driver": "null", "mode": "owned", "addresses": [address]})
        node.launch()
        check(node.process.wait(PATIENCE_S) == 2 and words in node.log(), node.log())


@case
def sockets_outlast_an_upgrade_and_a_data_plane(world: World) -> None:
    laptop = Laptop(world)
    node = laptop.start("node", lcores=TWO)
    node.ctl("upgrade")
    echoes(world, laptop.place, node.addr)
    os.kill(node.pids()["dataplane"], signal.SIGKILL)
    echoes(world, laptop.place, node.addr)
    check(node.ask("status")["dataplane"]["starts"] == 2, "the data plane was not started again")


@case
def drops_are_counted(world: World) -> None:
    laptop = Laptop(world)
    node = laptop.start("node", port={"mtu": 1500, "rx_descriptors": 64}, limits={"handshakes_per_prefix": 1})
    with inside(laptop.place), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        def send(data: bytes, times: int = 1) -> None:
            for _ in range(times):
                s.sendto(data, ("127.0.0.1", 8080))

        s.bind(("127.0.1.1", 0))
        send(b"")
        send(bytes(1473))
        grows(node, "net.drop_cut")
        s.setsockopt(socket.SOL_UDP, 103, 1200)  # UDP_SEGMENT
        until(lambda: send(b"\xc0" * 60000, 200) or node.total("net", "drop_prefix_rate"), PATIENCE_S, "the flood is dropped", 0)
        node.ctl("block", "add", "127.0.1.1")
        until(lambda: send(b"x") or node.total("net", "drop_blocked"), PATIENCE_S, "the source is blocked")
        missed = node.total("port", "rx_missed")
        node.freeze()
        send(bytes(1000), 3000)
        node.thaw()
        grows(node, "port.rx_missed", missed + 1000)
    echoes(world, laptop.place, node.addr)


@case
def replies_to_missing_neighbours_leave_room_for_calls(world: World) -> None:
    laptop, client = Laptop(world), world.place()
    node = laptop.start("node", port={"addresses": [], "tx_descriptors": 64})
    echoes(world, client, endpoint(laptop.place.ip4), "hello" * 50)
    macs = [bytes.fromhex(mac_of(place, "eth0").replace(":", "")) for place in (laptop.place, client)]
    unknown_version = b"\xc0\xba\xba\xba\xba\x08".ljust(1200, b"\0")
    with inside(client), socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as s:
        def dropped() -> bool:
            for i in range(200):
                s.sendto(udp_frame(*macs, f"10.88.9.{i % 20 + 1}", laptop.place.ip4, unknown_version), ("eth0", 0))
            return node.total("net", "drop_no_neigh") + node.total("port", "tx_full") > 1000

        until(dropped, PATIENCE_S, "replies are dropped", 0)
    echoes(world, client, endpoint(laptop.place.ip4), "hello")
    check(node.total("port", "tx_full") == 0, "the socket was full")


@case
def capture_can_be_decrypted(world: World) -> None:
    laptop, file = Laptop(world), f"{world.work}/calls.pcapng"
    node = laptop.start("node")
    command = [f"{BUILD}/tools/rpcnetctl", "--socket", node.socket, "capture", "--secrets", "--snaplen", "0", "--seconds", "600", "--client", "127.0.0.1", file]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as capture:
        try:
            grows(node, "lcore.capturing")
            laptop.call(node.addr, "reverse", "hello")
        finally:
            capture.send_signal(signal.SIGINT)
    found = run("tests/system/lib/read_capture", file, 'b"hello" in plain()[0] and b"olleh" in plain()[1]')
    check(found.strip() == "True", found)


@case
def icmp_tells_the_path_mtu(world: World) -> None:
    laptop, client = Laptop(world), world.place()
    sysctl(world.bridge, ipv4__ip_forward=1)
    for i, place in enumerate((laptop.place, client)):
        unplug(place)
        world.bridge.ip(add_address(f"10.89.{i}.1/24", place.port), f"route add 10.89.{i}.2 dev {place.port} mtu lock 1333")
        place.ip(add_address(f"10.89.{i}.2/24"), f"route add default via 10.89.{i}.1")
    node = laptop.start("node", port={"addresses": []}, lcores={**TWO, "scatter": True})
    until(lambda: echoes(world, client, "10.89.0.2:8080") or node.total("quic", "mtu_hints"), PATIENCE_S, "the node uses an ICMP message")


@case
def director_and_two_workers_share_localhost(world: World) -> None:
    laptop = Laptop(world)
    director = laptop.director()
    workers = [laptop.worker(f"worker{i}", director) for i in (1, 2)]
    check(await_workers(director, 2) == ["127.0.0.1:8081", "127.0.0.1:8082"], "the workers have other addresses")
    until(lambda: echoes(world, laptop.place, director.addr) or all(w.total("quic", "stream_rx_bytes") > len(LARGE) for w in workers), PATIENCE_S, "both workers get calls")


@case
def director_dials_from_the_ports_of_each_lcore(world: World) -> None:
    laptop = Laptop(world)
    director = laptop.director({"warm_connections": 4, "connections_per_worker": 4}, port={"listen_port": 9000, "addresses": []}, lcores=TWO)
    worker = laptop.worker("worker", director, lcores=TWO)
    await_workers(director, 1)

    def ports() -> set[int]:
        echoes(world, laptop.place, director.addr, "hello")
        peers = [int(c["peer"].rpartition(":")[2]) for c in worker.ask("connections")["connections"]]
        return {port % 2 for port in peers if 9000 < port < 9032}

    until(lambda: len(ports()) == 2, PATIENCE_S, "both lcores dial from ports of their own")


@long_case
def waits_for_the_port_of_a_killed_predecessor(world: World) -> None:
    laptop = Laptop(world)
    first = laptop.start("first", port={"addresses": ["127.0.0.1"]})
    second = laptop.add("second", port={"addresses": ["127.0.0.1"], "listen_port": 8080})
    second.launch()
    time.sleep(0.3)
    first.kill()
    second.wait_ready()


@long_case
def full_socket_makes_datagrams_wait(world: World) -> None:
    laptop, client = Laptop(world), world.place()
    laptop.place.run("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "100mbit", "burst", "100k", "limit", "20m")
    node = laptop.start("node", port={"addresses": [], "tx_descriptors": 64})
    load = [f"{BUILD}/tools/bench/rpcnet-bench", "throughput", endpoint(laptop.place.ip4), *"--connections 16 --outstanding 2 --payload 200000 --duration 2 --json --quiet".split()]
    figures = json.loads(client.run(*load))
    check(figures["calls"] > 0 and figures["errors"] == 0, figures)
    grows(node, "port.tx_full")


@long_case
def follows_an_interface_that_is_made_anew(world: World) -> None:
    laptop, client = Laptop(world), world.place()
    place = laptop.place
    node = laptop.start("node", port={"addresses": [], "interface": "eth0"})
    place.ip("link del eth0")
    until(lambda: not node.ask("status")["health"]["accepts"], PATIENCE_S, "the node is not ready")
    world.bridge.ip(f"link add {place.port} type veth peer name eth0 netns {place.path}", f"link set {place.port} master br0 up")
    place.ip("link set eth0 up", add_address(f"{place.ip4}/16"))
    until(lambda: call(world, client, endpoint(place.ip4), seconds=2) == "hello", PATIENCE_S, "the node answers again")


if __name__ == "__main__":
    sys.exit(main(__doc__))
