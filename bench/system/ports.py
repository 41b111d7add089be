"""Load on a port: a receiver at the far end of a link, a generator at the near end, each with its
own cores. Shared by bench/ports and bench/line-rate."""
import json
import re
import signal
import subprocess
import sys
import threading
import time

from servers import Node, counters, run

CLIENT = "rnvsc"  # the generator's network namespace
ADDRESS = "198.51.100.1"  # the receiver's
WARMUP_S = 0.3
# The destination of testpmd's generator, which cannot be configured.
TARGET = ["--mac", "00:01:02:03:04:01", "--owned", "10.253.0.0/8", "--port", "1001"]
EAL = ["--main-lcore=0", "--no-telemetry", "--iova-mode=va", "--log-level=*:error"]
PATIENCE_S = 60  # cards take seconds to start


class Link:
    """How each program names the device of a driver: testpmd as generator and as receiver,
    port-echo, a node (keys of its section port), rpcnet-bench."""

    def __init__(self, driver, socket=None, near="rncli0", far="rnsrv0"):
        """near, far: the interfaces of the two ends; for driver nic, the PCI addresses."""
        self.driver, self.socket = driver, socket if driver in ("vhost_user", "virtio", "memif") else None
        ring = "blocksz=4096,framesz=2048,framecnt=512,qdisc_bypass=1"  # like our driver's ring
        memif = f"net_memif0,socket={socket},socket-abstract=no,role="
        owned, client = {"mode": "owned", "addresses": [f"{ADDRESS}/24"]}, ADDRESS[:-1] + "9/24"
        self.generator, self.testpmd, self.ours, self.keys, self.client = {
            "af_packet": (f"net_af_packet0,iface={near},{ring}", f"net_af_packet0,iface={far},{ring}", f"af_packet:{far}", {"interface": far}, f"af_packet:{near}"),
            "af_xdp": (f"net_af_packet0,iface={near},{ring}", f"net_af_packet0,iface={far},{ring}", f"af_xdp:{far}", {"driver": "af_xdp", "interface": far}, f"af_packet:{near}"),
            "udp": (None, None, None, {"driver": "udp"}, f"af_packet:{near}"),
            "nic": (near, far, f"nic:{far}", {"driver": "nic", "device": far, **owned}, f"nic:{near},{client}"),
            "vhost_user": (f"net_virtio_user0,path={socket},server=1,queue_size=1024", f"net_vhost0,iface={socket},client=1", f"vhost_user:backend:{socket}",
                           {"driver": "vhost_user", "socket": str(socket), **owned}, f"vhost_user:frontend:{socket},{client}"),
            # Only for testpmd, as a frontend. The generator is the backend, and makes the copies.
            "virtio": (f"net_vhost0,iface={socket}", f"net_virtio_user0,path={socket},queue_size=1024", None, None, None),
            "memif": (memif + "server", memif + "client", f"dpdk:{memif}client", {"driver": "dpdk", "device": f"{memif}server", **owned}, f"dpdk:{memif}client,{client}"),
        }[driver]

    def is_there(self):
        return self.socket is None or self.socket.exists()

    def clear(self):
        """Removes the socket that a killed program left, before the next program listens."""
        if self.socket is not None:
            self.socket.unlink(missing_ok=True)


class Program:
    """A program in a network namespace that answers requests."""

    def __init__(self, netns, *args):
        self.process = subprocess.Popen(["ip", "netns", "exec", netns, *args], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.said = ""

    def find(self, answer):
        """Reads its output until the regular expression matches. Returns the match."""
        for line in self.process.stdout:
            self.said += line
            found = re.search(answer, self.said)
            if found:
                self.said = self.said[found.end():]
                return found
        sys.exit(f"{' '.join(self.process.args)}: ended:\n{self.said}")


class Testpmd(Program):
    """Forwards from its start on, with bursts of the same length as our port's."""

    def __init__(self, netns, core, device, *args):
        where = ["--no-huge", "--no-pci", "--no-shconf", "-m", "256", "--vdev"] if device.startswith("net_") else ["--in-memory", "-m", "128", "--allow"]
        super().__init__(netns, "stdbuf", "-oL", "dpdk-testpmd", f"--lcores=(0,1)@{core}", *EAL, *where, device, "--", "-i", "--auto-start", "--no-mlockall", "--no-lsc-interrupt",
                         "--total-num-mbufs=8192", "--burst=64", "--record-core-cycles", *args)

    def ask(self, answer):
        self.process.stdin.write("show fwd stats all\n")
        self.process.stdin.flush()
        return self.find(r"Accumulated[^\n]*\n +RX-packets: (\d+)" + answer)

    def bits_per_s(self):
        """The speed of the link; 0: not known."""
        self.process.stdin.write("show port info 0\n")
        self.process.stdin.flush()
        number, unit = self.find(r"Link speed: ([\d.]*) ?(\w+)\n").groups()
        return int(float(number or 0) * {"Mbps": 10**6, "Gbps": 10**9}.get(unit, 0))

    def has_received(self):
        return self.ask("")[1] != "0"

    def counted(self):
        """testpmd's counters. Works only after it has received a frame."""
        frames, cycles, mhz = self.ask(r"[\s\S]*busy cycles=(\d+) .* at (\d+) MHz").groups()
        return {"frames": int(frames), "busy_ns": int(cycles) * 1000 / int(mhz)}


class Echo(Program):
    """Our port and parser without QUIC (tests/system/programs/port_echo.c)."""

    def __init__(self, netns, core, build, device):
        super().__init__(netns, "taskset", "-c", str(core), f"{build}/tests/system/port-echo", "--device", device, "--spin", *TARGET)
        self.find("ready\n")

    def counted(self):
        self.process.send_signal(signal.SIGUSR1)
        counters = dict(re.findall(r"^(\w+ \w+) (\d+)$", self.find(r"[\s\S]*\n\n")[0], re.M))
        return {"frames": int(counters["net rx_udp"]), "busy_ns": int(counters["lcore busy_ns"])}


class Receiver(Node):
    """The far end, with the cores from 0 on. Programs take turns there: testpmd, our port alone
    (ours), a node."""
    link = program = None
    has_veth = False

    def port(self):
        return self.link.keys

    def join(self, index):
        super().join(index)
        self.has_veth = True

    def begin(self, name):
        # A veth passes joined datagrams as one frame, which the generator would count once. A wire carries each alone.
        if self.has_veth:
            run("ip", "netns", "exec", self.netns, "ethtool", "--offload", self.dev, "tx-udp-segmentation", "on" if name == "node" else "off")
        if name == "node":
            self.sections = {"memory": {"hugepages": True} if self.link.driver == "nic" else None}
            self.start()
            return
        self.program = (Testpmd(self.netns, 0, self.link.testpmd, "--forward-mode=5tswap") if name == "testpmd" else Echo(self.netns, 0, self.build, self.link.ours))
        self.process = self.program.process

    def counted(self):
        """Counters so far: busy_ns and frames received; of a node also frames and bytes sent, and
        calls."""
        if self.program is not None:
            return self.program.counted()
        found = {"busy_ns": 0, "frames": 0, "bytes": 0, "calls": 0}
        for m in counters(self.node):
            for k, n in zip(found, (m["lcore"]["busy_ns"], m["port"]["tx_frames"], m["port"]["tx_bytes"], m["rpc"]["requests"])):
                found[k] += n
        return found

    def stop(self):
        super().stop()
        self.program = None


def wait_for(true, what):
    for _ in range(PATIENCE_S * 20):
        if true():
            return
        time.sleep(0.05)
    sys.exit(f"{what}: nothing for {PATIENCE_S} s")


def hold(process, percent):
    """From now on lets the process run only this share of the time, like a container's limit: the
    first part of each 100 ms."""
    def turns():
        while process.poll() is None:
            process.send_signal(signal.SIGSTOP)
            time.sleep((100 - percent) / 1000)
            process.send_signal(signal.SIGCONT)
            time.sleep(percent / 1000)

    if percent < 100:
        threading.Thread(target=turns, daemon=True).start()


def during(seconds, *ends):
    """The growth of each end's counters, per second."""
    before = [(time.monotonic(), end.counted()) for end in ends]
    time.sleep(seconds)
    after = [(time.monotonic(), end.counted()) for end in ends]
    return [{k: (b[k] - a[k]) / (t1 - t0) for k in a} for (t0, a), (t1, b) in zip(before, after)]


class Generator:
    """The near end, with the cores from `core` on."""
    link = None
    percent = 100  # of its cores' time
    bits_per_s = 0  # of a card's link, once there was load

    def __init__(self, build, receiver, core, cores=1):
        self.build, self.receiver, self.core, self.cores = build, receiver, core, cores

    def echo(self, name, frame_bytes, seconds):
        """The receiver runs the program `name`. Returns datagrams per second that it sends back,
        its busy time for each, and its busy share."""
        self.link.clear()
        flood = Testpmd(CLIENT, self.core, self.link.generator, "--forward-mode=flowgen", "--flowgen-flows=1", f"--txpkts={frame_bytes}")
        try:
            wait_for(self.link.is_there, "testpmd")
            self.receiver.begin(name)
            wait_for(flood.has_received, f"{self.link.driver}, {name}")
            if self.link.driver == "nic":
                self.bits_per_s = flood.bits_per_s()
            hold(flood.process, self.percent)
            time.sleep(WARMUP_S)
            back, receiver = during(seconds, flood, self.receiver)
        finally:
            self.receiver.stop()
            flood.process.kill()
            flood.process.communicate()
        return {"per_s": back["frames"], "busy_ns": receiver["busy_ns"] / receiver["frames"], "busy_pct": receiver["busy_ns"] / 1e7}

    def bench(self, mode, *args):
        """Starts rpcnet-bench, which calls the receiver's node."""
        cores = f"{self.core}-{self.core + self.cores - 1}"
        return subprocess.Popen(["ip", "netns", "exec", CLIENT, "taskset", "-c", cores, f"{self.build}/tools/bench/rpcnet-bench", mode, f"{ADDRESS}:8080", "--port", self.link.client,
                                 "--cores", str(self.cores), "--quiet", "--json", *args], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def result(self, client):
        output = client.communicate()[0]
        if "{" not in output:
            sys.exit(f"{self.link.driver}: rpcnet-bench: {output}")
        return json.loads(output[output.index("{"):])

    def calls(self, seconds, *args):
        """Returns rpcnet-bench's result, and the node's counters per second meanwhile."""
        before = self.receiver.counted()["calls"]
        client = self.bench(*args, "--spin", "100000", "--warmup", str(WARMUP_S), "--duration", str(seconds + 0.3))
        try:
            wait_for(lambda: client.poll() is not None or self.receiver.counted()["calls"] > before, "rpcnet-bench")
            hold(client, self.percent)
            time.sleep(WARMUP_S)
            node = during(seconds, self.receiver)[0]
            return self.result(client), node
        finally:
            client.kill()

