"""Nodes with a vhost-user port, and other projects' programs as their peers. Each peer passes frames between
its socket and the bridge of the world, so one client with the kernel's sockets serves for all of them."""

import json
import os
import signal
import subprocess
from pathlib import Path

from nodes import BUILD, PATIENCE_S, check, until


def add_node(world, name, socket, role, host=1, count=1, mac="", **sections):
    """A node at 192.0.2.HOST with `count` lcores, which is not started yet."""
    node = world.add(name, port=None, lcores={"count": count}, **sections)
    node.configure(port={"driver": "vhost_user", "socket": str(socket), "role": role, "mode": "owned", "addresses": [f"192.0.2.{host}/24"],
                         **({"mac": mac} if mac else {})})
    return node


def member(world, role):
    """The sections of a director at 192.0.2.1, or of its worker."""
    return {"tls": {"ca": f"{world.certs}/node.crt"},
            "cluster": {"enabled": True, "peers": ["dns:localhost"], "seeds": ["192.0.2.1:8080"], "tags": {"role": role}},
            "director": {"enabled": role == "director", "routes": [{"method": "echo"}]}}


def await_log(node, text):
    until(lambda: text in node.log(), PATIENCE_S, lambda: f"{text!r} is in {node.log()}")


def calls_by_lcore(node):
    node.await_counters()
    return [lcore["rpc"]["requests"] + lcore["forward"]["calls"] for lcore in node.counters()]


def call_from_many(place):
    """Calls 192.0.2.1 over 32 connections. Each call has to succeed."""
    said = place.run(f"{BUILD}/tools/bench/rpcnet-bench", "load", "192.0.2.1:8080", "--rate", 200, "--connections", 32, "--duration", 1,
                     "--warmup", 0, "--spin", 0, "--timeout", 60, "--quiet", "--json")
    report, _ = json.JSONDecoder().raw_decode(said[said.index("{"):])
    check(report["calls"] > 0 and report["errors"] == 0, said)


class Peer:
    """Runs with a /run of its own, which is self.run from outside. A subclass has command()."""

    def __init__(self, world):
        self.world, self.place, self.process = world, world.place(), None
        self.run = Path(world.work, "peer")
        self.socket = self.run / "vhost/node.sock"
        self.socket.parent.mkdir(parents=True)

    def start(self):
        with open(f"{self.world.work}/peer.log", "ab") as log:
            self.process = self.place.popen("unshare", "--pid", "--mount-proc", "--kill-child", "sh", "-c", 'mount --bind "$0" /run && exec "$@"',
                                            self.run, *self.command(), stdin=subprocess.PIPE, stdout=log, stderr=log, umask=0o22)

    def kill(self):
        """The end of the namespace's first process ends all others."""
        if self.process and self.process.poll() is None:
            for pid in subprocess.run(["pgrep", "-P", str(self.process.pid)], stdout=subprocess.PIPE, check=False).stdout.split() or [self.process.pid]:
                os.kill(int(pid), signal.SIGKILL)
            self.process.communicate()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()


class Testpmd(Peer):
    """The counterpart of a node in this role."""

    DEVICES = {"backend": "net_virtio_user0,server=1,path", "backend_server": "net_virtio_user0,path",
               "frontend": "net_vhost0,client=1,iface", "frontend_client": "net_vhost0,iface"}

    def __init__(self, world, role, queues):
        super().__init__(world)
        self.role, self.queues = role, queues

    def command(self):
        if self.role in ("backend", "frontend_client"):
            self.socket.unlink(missing_ok=True)
        return ["nice", "dpdk-testpmd", "--no-pci", "--no-huge", "--no-shconf", "--no-telemetry", "-m", 256, f"--lcores=(0,1)@{max(os.sched_getaffinity(0))}",
                "--vdev", f"{self.DEVICES[self.role]}={self.socket},queues={self.queues}", "--vdev", f"net_af_packet0,iface=eth0,qpairs={self.queues}",
                "--", f"--rxq={self.queues}", f"--txq={self.queues}", "--total-num-mbufs=8192", "--no-mlockall", "--disable-link-check"]


class Switch(Peer):
    """Open vSwitch, as docker/switch runs it. listens: the node's port has the type dpdkvhostuser. only_from: the
    one MAC address whose frames that port passes."""

    def __init__(self, world, names=("node",), listens=False, only_from=None):
        super().__init__(world)
        self.names, self.listens, self.only_from = () if listens else names, listens, only_from
        if listens:
            self.socket = self.run / "openvswitch/node"

    def command(self):
        for name in ("conf.db", "node"):
            (self.run / "openvswitch" / name).unlink(missing_ok=True)
        return ["sh", "docker/switch", *self.names]

    def tell(self, *command):
        """Repeats the command until the switch is up and takes it."""
        env = {**os.environ, "OVS_RUNDIR": str(self.run / "openvswitch")}

        def taken():
            check(self.process.poll() is None, "the switch has ended")
            return subprocess.run(command, env=env, capture_output=True, check=False, timeout=PATIENCE_S).returncode == 0

        until(taken, PATIENCE_S, " ".join(command), 0.3)

    def start(self):
        super().start()
        if self.listens:
            self.tell("ovs-vsctl", "add-port", "switch", "node", "--", "set", "interface", "node", "type=dpdkvhostuser", "other_config:tx-steering=hash")
        if self.only_from:
            self.tell("ovs-ofctl", "add-flow", "switch", "priority=1,in_port=node,actions=drop")
            self.tell("ovs-ofctl", "add-flow", "switch", f"priority=2,in_port=node,dl_src={self.only_from},actions=normal")
        self.tell("ovs-vsctl", "add-port", "switch", "eth0")


class Qemu(Peer):
    """A guest whose kernel bridges a vhost-user card and a tap."""

    BRIDGE = """ip link add br0 up type bridge
        for card in /sys/bus/pci/devices/0000:00:1[89].0/virtio*/net/*; do ip link set "${card##*/}" master br0 up; done
        sleep 1000"""

    def __init__(self, world, role, queues):
        super().__init__(world)
        self.place, self.queues = world.bridge, queues
        self.side = "server=on,wait=off" if role == "backend" else "reconnect-ms=200"
        self.place.ip("tuntap add guest mode tap", "link set guest master br0 up")

    def command(self):
        cards = (f"-chardev socket,id=node,path={self.socket},{self.side} -netdev vhost-user,id=node,chardev=node,queues={self.queues} "
                 f"-device virtio-net-pci,netdev=node,addr=18,mq=on,vectors={2 * self.queues + 2},romfile= "
                 "-netdev tap,id=tap,ifname=guest,script=no,downscript=no -device virtio-net-pci,netdev=tap,addr=19,romfile=")
        return ["sh", "-c", 'mkdir -p /guest && mount -t tmpfs guest /guest && exec "$@"', "sh",
                "tests/guest/boot", "--no-iommu", "--memory", "512M", "--qemu", cards, "sh", "-c", self.BRIDGE]
