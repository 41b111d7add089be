#!/usr/bin/env python3
"""usage: tests/interop/balancers.py [--logs] [CASE...]

Clients of the Rust crate, which never reconnect by themselves, call directors behind the recipes of
share/balancer. The cases with IPVS need the kernel of tests/guest, where this program runs them unless
this machine has it. Times there are those of the guest's own clock, which counts instructions.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/interop/balancers.py 'nftables*'
"""
import contextlib
import json
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main, note
from entry import ROOT
from nodes import PORT, Namespace, check, run, until
from wiring import sysctl

RUST = "build/interop-target/release/interop-client"
RECIPES = ROOT / "share/balancer"
ADDRESS = "192.0.2.10"
IN_GUEST = "rootfstype=virtiofs" in Path("/proc/cmdline").read_text()
PATIENCE_S = 300 if IN_GUEST else 30
CLIENTS_LEAST = 6 if IN_GUEST else 12
ERROR_WITHIN_S = 5


def start(stack, place, *command, log):
    """Starts a program that ends with the case."""
    process = place.popen(*command, stdout=stack.enter_context(open(log, "a", encoding="utf-8")), stderr=subprocess.STDOUT)
    stack.callback(process.wait)
    stack.callback(process.terminate)
    return process


class Client:
    """One connection of the Rust crate. After an error, the next call makes a new connection."""

    def __init__(self, site):
        self.process = site.stack.enter_context(site.outside.popen(site.rust, "ask", "--director", f"{site.address}:{PORT}", "--cert", f"{site.world.certs}/node.crt",
                                                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))
        self.process.stdout.readline()
        before = site.connections()
        error = self.call()
        if error and IN_GUEST:  # the crate's first connection takes seconds of processor time there
            before = site.connections()
            error = self.call()
        check(error is None, f"the first call of a client has failed: {error}")
        (self.peer, self.director), = site.connections().items() - before.items()

    def begin(self, method="echo"):
        print(f"call {method} hello", file=self.process.stdin)

    def end(self):
        """The error of the call, or None."""
        return json.loads(self.process.stdout.readline()).get("error")

    def call(self, method="echo"):
        self.begin(method)
        return self.end()


class Site:
    """Directors and a worker on the world's bridge. With a balancer, clients are on its other side."""

    def __init__(self, world, stack, clear_ids=False):
        self.world, self.stack, self.clear_ids, self.directors, self.clients = world, stack, clear_ids, [], []
        self.rust = shutil.copy(RUST, f"{world.work}/interop-cluster")
        self.balancer, self.outside, self.address = world.place(), Namespace(), ADDRESS
        world.places.append(self.outside)
        self.balancer.ip(f"link add out up type veth peer name eth0 netns {self.outside.path}", f"address add {ADDRESS}/24 dev out")
        sysctl(self.balancer, ipv4__ip_forward=1)
        self.outside.ip("link set eth0 up", "address add 192.0.2.2/24 dev eth0")
        self.fingerprint = run("openssl", "x509", "-in", f"{world.certs}/node.crt", "-noout", "-fingerprint", "-sha256").strip().split("=")[1]
        self.worker = self.start_node("worker", cluster={"tags": {"role": "worker"}})

    def start_node(self, name, cluster, **sections):
        cluster = {"enabled": True, "seeds": [node.addr for node in self.world.nodes[:1]], "peers": [f"sha256:{self.fingerprint}"], **cluster}
        node = self.world.add(name, tls={"ca": f"{self.world.certs}/node.crt"}, cluster=cluster, **sections)
        node.place.ip(f"route add default via {self.balancer.ip4}")
        node.launch()
        node.wait_ready(PATIENCE_S)
        return node

    def add_director(self, server_id=None):
        number = len(self.directors) + 1
        server_id = server_id or f"0x{number:x}0000000000000{number:02x}"
        director = self.start_node(f"d{number}", cluster={"tags": {"role": "director"}, "reset_for_gone": True},
                                   node={"secret_file": f"{self.world.work}/secret"}, http={"enabled": True, "listen": "0.0.0.0:9464"},
                                   quic={"max_idle_timeout": "600s", **({"cid_server_id": server_id} if self.clear_ids else {})},
                                   director={"enabled": True, "routes": [{"method": "echo"}]})
        self.directors.append(director)
        until(lambda: director.try_ask("workers", "echo").get("workers"), PATIENCE_S, "the director has its worker")
        until(lambda: all("rpcnet.server" in a.members().get(b.id, {}).get("tags", {}) for a in self.living() for b in self.living()), PATIENCE_S,
              "the directors know each other's IDs")
        return director

    def living(self):
        return [director for director in self.directors if director.process.poll() is None]

    def connections(self):
        """The address of each client's connection -> its director."""
        return {one["peer"]: director for director in self.living() for one in director.ask("connections")["connections"] if not one["peer"].startswith("10.88.0.")}

    def add_clients_until(self, directors):
        """Until each of these has one, and there are enough for a changed hash to move some."""
        while len(self.clients) < CLIENTS_LEAST or not set(directors) <= {client.director for client in self.clients}:
            check(len(self.clients) < 40, f"none of {len(self.clients)} clients has reached one of {[d.name for d in directors]}")
            self.clients.append(Client(self))

    def check_undisturbed(self, clients, method="echo"):
        errors = [error for client in clients for _ in range(5) if (error := client.call(method))]
        check(not errors, f"calls have failed: {errors}")
        now = self.connections()
        check(all(now.get(client.peer) is client.director for client in clients), f"a connection has moved: {now}")


class Nftables:
    def __init__(self, site):
        self.site, self.file, self.log = site, Path(f"{site.world.work}/directors"), Path(f"{site.world.work}/balancer.log")
        self.update()
        start(site.stack, site.balancer, "share/balancer/follow-directors", ADDRESS, PORT, self.file, log=self.log)

    def update(self):
        lines = [f"{d.place.ip4} {d.sections['quic'].get('cid_server_id', '')} # {d.name}\r\n" for d in self.site.directors]
        self.file.with_suffix(".new").write_text("".join(lines))
        self.file.with_suffix(".new").rename(self.file)

    def accepts(self, director):
        return f"accepts {director.place.ip4} " in "".join([line for line in self.log.read_text().splitlines() if not line.startswith("follow-")][-1:])


class Ipvs:
    def __init__(self, site):
        self.site, self.file, self.process = site, Path(f"{site.world.work}/ipvs.conf"), None
        shutil.copy(RECIPES / "director-state", site.world.work)  # keepalived runs only files of root
        sysctl(site.balancer, ipv4__vs__expire_nodest_conn=1)
        self.update()
        self.process = start_keepalived(site, site.balancer, self.file, "--check")

    def update(self):
        """The recipe, with its first real_server for each director."""
        head, server, _ = (RECIPES / "ipvs.conf").read_text().split("  real_server ")
        servers = "".join("  real_server " + server.replace("10.0.1.2", d.place.ip4) for d in self.site.directors)
        self.file.write_text(f"{head}{servers}}}\n".replace("/usr/share/rpcnet/balancer", self.site.world.work))
        if self.process:
            self.process.send_signal(signal.SIGHUP)

    def accepts(self, director):
        return any(line.split()[1:4] == [director.addr, "Masq", "1"] for line in self.site.balancer.run("ipvsadm", "-Ln").splitlines())


def start_keepalived(site, place, file, part):
    pids = [f"--{name}={file}.{name}" for name in ("pid", "vrrp_pid", "checkers_pid")]
    return start(site.stack, place, "keepalived", "--dont-fork", "--log-console", "--no-syslog", part, "--use-file", file, *pids, log=f"{file}.log")


def behind(kind, site, directors):
    for _ in range(directors):
        site.add_director()
    balancer = kind(site)
    until(lambda: all(map(balancer.accepts, site.directors)), PATIENCE_S, "the balancer has the directors")
    site.add_clients_until(site.directors)
    return balancer


def add_and_drain(kind, site):
    balancer = behind(kind, site, 2)
    third = site.add_director()
    balancer.update()
    until(lambda: balancer.accepts(third), PATIENCE_S, "the balancer has the new director")
    site.check_undisturbed(site.clients)
    site.add_clients_until([third])

    first = site.directors[0]
    own = next(client for client in site.clients if client.director is first)
    first.process.terminate()
    until(lambda: not balancer.accepts(first), PATIENCE_S, "the balancer sees the drain")
    others = [client for client in site.clients if client.director is not first]
    check(first.process.wait(PATIENCE_S) == 0, "the drained director did not end cleanly")
    site.check_undisturbed(others)
    own.call()
    check(own.call() is None, "a client of the drained director cannot connect again")
    strays = [director.total("quic", "foreign") for director in site.living()]
    check(not any(strays), f"datagrams of other directors have arrived: {strays}")
    note(f"{len(others)} connections have stayed")


def kill_and_reset(site, victim, balancer=None):
    own = [client for client in site.clients if client.director is victim]
    victim.kill()
    began = time.monotonic()
    for client in own:
        client.begin()
    if balancer:  # the error needs this, a suspicion, and then a retransmission of the client
        until(lambda: not balancer.accepts(victim), PATIENCE_S, "the balancer drops the director", 0.2)
        note(f"the balancer dropped the director {time.monotonic() - began:.1f} s after the kill")
    errors = [client.end() for client in own]
    took_s = time.monotonic() - began
    note(f"{len(own)} clients had their error {took_s:.1f} s after the kill: {errors[0]}")
    check(all(errors), "a dead director has answered")
    until(lambda: sum(director.total("quic", "reset_for_gone") for director in site.living()) >= len(own), PATIENCE_S, "the resets are counted")
    check(all(client.call() is None for client in own), "a client cannot connect again")
    site.check_undisturbed([client for client in site.clients if client not in own])
    check(took_s <= ERROR_WITHIN_S, f"the error took more than {ERROR_WITHIN_S} s")


def kill(kind, site):
    balancer = behind(kind, site, 3)
    began = time.monotonic()
    said = site.balancer.run("bash", "-c", "share/balancer/director-state 127.0.0.1; echo $?")
    check(said.split() == ["down", "1"], f"director-state says of an address without a director: {said}")
    note(f"director-state takes {time.monotonic() - began:.1f} s to find a director down, with its pause of 0.5 s")
    kill_and_reset(site, site.directors[0], balancer)


def wrong_file(site):
    """A mistake in the list of directors is named, moves no flow, and does not stop the failover."""
    balancer = behind(Nftables, site, 2)
    good, first = balancer.file.read_text(), site.directors[0].place.ip4
    mistakes = {"": "it lists no director",
                f"{good}{first}:8080\n": f"line 3: '{first}:8080' is not an IPv4 address without a port",
                f"{good}10.88.0.256\n": "line 3: '10.88.0.256' is not an IPv4 address",
                f"{good}fd00::1\n": "line 3: 'fd00::1' is not an IPv4 address",
                f"{good}\n{first}": f"line 4: {first} is in line 1 too",
                "10.88.7.1 0x0A\n10.88.7.2 0xa\n": "line 2: 0xa is in line 1 too",
                "10.88.7.1 0x0\n": "line 1: only a server ID",
                f"{good}10.88.7.1 10.88.7.2\n": "line 3: only a server ID",
                f"\ufeff{good}director-4\n": "line 3: 'director-4' is not an IPv4 address"}
    for text, why in mistakes.items():
        balancer.file.write_text(text, encoding="utf-8")
        until(lambda why=why: why in balancer.log.read_text(), PATIENCE_S, f"the log says: {why}")
        said = site.balancer.run("bash", "-c", f"timeout 5 share/balancer/follow-directors {ADDRESS} {PORT} {balancer.file} 2>&1; echo $?")
        check(why in said and said.split()[-1] == "1", f"with this file at the start, it says: {said}")
    site.check_undisturbed(site.clients)
    kill_and_reset(site, site.directors[0], balancer)


def same_id(site):
    first = site.add_director()
    second = site.add_director(server_id=first.sections["quic"]["cid_server_id"])
    for one, other in (first, second), (second, first):
        until(lambda one=one, other=other: f"the member {other.id} has this node's server ID" in one.log(), PATIENCE_S, f"{one.name} warns")


def wrongly_failed(kind, site):
    """The nodes cannot reach each other, but the balancer reaches them all."""
    behind(kind, site, 3)
    site.world.bridge.ip(*(f"link set {node.place.port} type bridge_slave isolated on" for node in site.world.nodes))

    def all_are_called_failed():
        site.check_undisturbed(site.clients, "reverse")  # the directors serve it themselves
        return all(a.sees(b, "failed") for a in site.directors for b in site.directors if a is not b)

    until(all_are_called_failed, 3 * PATIENCE_S, "the directors call each other failed", 0.5)
    site.check_undisturbed(site.clients, "reverse")
    check(not any(director.total("quic", "reset_for_gone") for director in site.directors), "a reset was sent")


def rebind(site):
    """A NAT gives all clients new ports, and the balancer has lost its flows."""
    behind(Nftables, site, 3)
    site.outside.run("nft", "-f", "-", input="table ip nat { chain out { type nat hook postrouting priority srcnat; udp dport 8080 snat to 192.0.2.2:1100-1900; }; }")
    for place in site.outside, site.balancer:
        place.run("conntrack", "--flush")
    errors = [error for client in site.clients for _ in range(5) if (error := client.call())]
    check(not errors, f"calls have failed: {errors}")
    ports = [int(peer.split(":")[1]) for peer in site.connections()]
    check(len(ports) == len(site.clients) and max(ports) <= 1900, f"the directors see these ports: {ports}")


def shared_address(site):
    site.address, site.outside = "10.88.9.10", site.world.place()
    site.outside.ip("address flush dev eth0", "address add 10.88.9.2/16 dev eth0")
    for _ in range(2):
        director = site.add_director()
        file = Path(f"{director.directory}-vrrp.conf")
        file.write_text((RECIPES / "vrrp.conf").read_text().replace("10.0.1.10/24", f"{site.address}/16"))
        start_keepalived(site, director.place, file, "--vrrp")
        until(lambda: site.address in site.directors[0].place.run("ip", "address"), PATIENCE_S, "the first director has the address")
    until(lambda: "Entering BACKUP" in Path(f"{file}.log").read_text().split("is_ready) succeeded")[-1], PATIENCE_S, "the second one stands by")
    site.add_clients_until(site.directors[:1])
    kill_and_reset(site, site.directors[0])


def register(name, steps, *arguments, clear_ids=False):
    def one(world):
        with contextlib.ExitStack() as stack:
            steps(*arguments, Site(world, stack, clear_ids))

    def in_guest():
        guest = ["tests/guest/boot", "--no-iommu", "--own-time", "--memory", "4G", "--qemu", "-smp 1 -cpu max,la57=off"]
        for line in run("env", "RPCNET_GUEST_SECONDS=5400", *guest, "tests/interop/balancers.py", name).splitlines():
            note(line.removeprefix("# "))

    globals()[name] = case(in_guest if Ipvs in arguments and not HAS_IPVS else one)


HAS_IPVS = IN_GUEST or Path("/proc/net/ip_vs").exists()
SCENES = add_and_drain, kill, wrongly_failed
if not IN_GUEST:
    for scene in SCENES:
        register(f"nftables_{scene.__name__}", scene, Nftables)
    register("nftables_kill_with_clear_ids", kill, Nftables, clear_ids=True)
    register("nftables_rebind_with_clear_ids", rebind, clear_ids=True)
    register("nftables_wrong_file", wrong_file)
    register("same_server_id_twice", same_id, clear_ids=True)
    register("vrrp_kill", shared_address)
for scene in SCENES:
    register(f"ipvs_{scene.__name__}", scene, Ipvs)


if __name__ == "__main__":
    if IN_GUEST:
        run("modprobe", "-a", "veth", "bridge", "ip_vs", "ip_vs_mh")
    sys.exit(main(__doc__, crate=True, stage="--balancers"))
