"""Servers to be measured: ours and others, each in a network namespace of its own. The client's
namespace rnvsc is joined to each. Shared by the programs of bench."""
import contextlib
import functools
import json
import os
import platform
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from types import SimpleNamespace

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/harness"))
import nodes  # noqa: E402
from command_line import RESULT_FILES  # noqa: E402

# A test that needs no figures names the quicker build of the crate.
PUBLISHED = os.environ.get("RPCNET_CRATE_BUILD", "build/interop-optimised") + "/release/interop-server"
GRPC = "build/peers/grpc-echo"
GRPC_STREAM = "build/peers/grpc-stream"
GRPC_LOAD = "build/peers/grpc-load"
NATS = "build/peers/nats-echo"
ALLOCATOR = "libjemalloc.so.2"  # as in the crate's own benchmarks
PATIENCE_S = 90  # for a client to connect and to end
# How long before the measured time a server is sampled, so that the sampling is over by then.
COUNTERS_AHEAD_S, CPU_AHEAD_S = 0.02, 0.003


def run(*args, **kwargs):
    return subprocess.run(args, check=True, text=True, **kwargs)


@contextlib.contextmanager
def with_certificates():
    """Yields a temporary directory that has a certificate, and that the nodes' users can read."""
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o755)
        run("tools/certs", work, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        yield Path(work)


def cpu_s(pids):
    """By the clocks of these processes (clock_getcpuclockid), which also count threads that have ended."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def counters(node):
    """The counters of each lcore of a node of tests/harness. rpcnetctl would take milliseconds to start."""
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(PATIENCE_S)
        s.connect(node.socket)
        s.sendall(b'{"request": "stats"}\n')
        with s.makefile("rb") as answer:
            return [lcore["metrics"] for lcore in json.loads(answer.readline())["result"]["lcores"]]


@functools.cache
def cue(program):
    """The option --cue, unless this client is of a build that lacks it."""
    said = subprocess.run([program, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
    return ("--cue",) if "--cue" in said else ()


def sampled(commands, warmup_s, seconds, servers, count=lambda: None, meanwhile=lambda: None):
    """Runs clients side by side. Once all are connected, they are told when the measured time begins.
    This process samples just before and just after that time, and in between calls meanwhile() and sleeps. servers: the
    PIDs of each. Returns the JSON object that each client prints, each server's share of a core, and
    (count() before, count() after, the seconds between them)."""
    def at(when, sample):
        time.sleep(max(0, when - time.time()))
        return sample(), time.monotonic()

    def cpu():
        return [cpu_s(pids) for pids in servers]

    def fail(client, err):
        sys.exit(f"the client ended with {client.returncode}: {err.strip() or 'it did not finish in time'}")

    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(subprocess.Popen(c, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)) for c in commands]
        watchdog = threading.Timer(warmup_s + seconds + PATIENCE_S, lambda: [c.kill() for c in clients])
        watchdog.start()
        stack.callback(watchdog.function)
        stack.callback(watchdog.cancel)
        cued = [c for c in clients if "--cue" in c.args]
        for client in cued:
            if "connected\n" not in client.stdout:
                fail(client, client.communicate()[1])
        begin = time.time() + warmup_s
        for client in cued:
            print(begin, file=client.stdin, flush=True)
        try:
            (count0, c0), (cpu0, t0) = at(begin - COUNTERS_AHEAD_S, count), at(begin - CPU_AHEAD_S, cpu)
            meanwhile()
            (cpu1, t1), (count1, c1) = at(begin + seconds, cpu), at(0, count)
        except OSError as why:
            sys.exit(f"a server ended during its measurement: {why}")
        results = []
        for client in clients:
            out, err = client.communicate()
            if "{" not in out:
                fail(client, err)
            results.append(json.loads(out[out.index("{"):]))
            if results[-1]["seconds"] < 0.99 * seconds:
                sys.exit("the client lost a connection")
            if "share a UDP port" in err:
                sys.exit(err.strip())
    return results, [(b - a) / (t1 - t0) for a, b in zip(cpu0, cpu1)], (count0, count1, c1 - c0)


def memory_bytes(pids):
    """Memory of these processes; pages that they share are counted once (PSS)."""
    total = 0
    for pid in pids:
        for line in Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii").splitlines():
            if line.startswith("Pss:"):
                total += int(line.split()[1]) * 1024
    return total


def resident_bytes(pids):
    """Quicker than memory_bytes, but pages that the processes share count for each of them."""
    return sum(int(Path(f"/proc/{pid}/statm").read_text(encoding="ascii").split()[1]) for pid in pids) * os.sysconf("SC_PAGE_SIZE")


class Server:
    """A server in a network namespace of its own, joined to the client's by a veth, unless it gets
    another device."""
    mtu = 1500

    def __init__(self, work, build, index, device=None):
        self.work, self.build = work, build
        self.netns = f"rnvs{index}"
        self.addr = f"198.51.{100 + index}.1"
        self.dev = device or f"rnsrv{index}"
        self.process = None
        run("ip", "netns", "add", self.netns)
        if device is None:
            self.join(index)

    def join(self, index):
        run("ip", "link", "add", self.dev, "netns", self.netns, "type", "veth", "peer", "name", f"rncli{index}", "netns", "rnvsc")
        run("ip", "-n", self.netns, "address", "add", f"{self.addr}/24", "dev", self.dev)
        run("ip", "-n", self.netns, "link", "set", self.dev, "mtu", str(self.mtu), "up")
        run("ip", "-n", "rnvsc", "address", "add", f"198.51.{100 + index}.2/24", "dev", f"rncli{index}")
        run("ip", "-n", "rnvsc", "link", "set", f"rncli{index}", "mtu", str(self.mtu), "up")

    def popen(self, *args, **options):
        return subprocess.Popen(["ip", "netns", "exec", self.netns, *args], **options)

    def spawn(self, *args):
        log = open(self.work / f"{self.netns}.log", "w", encoding="utf-8")
        self.process = self.popen(*args, stdout=log, stderr=log)
        self.wait_for(lambda: "listening on" in (self.work / f"{self.netns}.log").read_text(encoding="utf-8"))

    def wait_for(self, ready):
        for _ in range(1200):
            if self.process.poll() is not None:
                break
            if ready():
                return
            time.sleep(0.05)
        sys.exit(f"{self.netns} does not serve:\n" + (self.work / f"{self.netns}.log").read_text(encoding="utf-8"))

    def restart(self):
        self.stop()
        self.start()

    def client_args(self):
        """What rpcnet-bench needs besides the address."""
        return []

    def stop(self):
        if self.process is not None:
            self.process.terminate()
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
            self.process = None


class Published(Server):
    """The published crate's server."""
    name, program, options = "published", PUBLISHED, ()

    def start(self):
        self.spawn("taskset", "-c", "0", "env", f"LD_PRELOAD={ALLOCATOR}", PUBLISHED, "--bind", self.addr, "--port", "8080", "--threads", "1",
                   "--cert", str(self.work / "node.crt"), "--key", str(self.work / "node.key"), *self.options)

    def pids(self):
        return [self.process.pid]  # ip and taskset exec the server

    def busy_s(self):
        """None: this server does not poll, so all its CPU time is busy time."""
        return None


class Plain(Published):
    """An echo on the published crate's QUIC library, without the crate."""
    name, options = "s2n-quic", ("--plain",)


class Grpc(Published):
    """An echo on gRPC C++ with TLS (bench/peers). Only its own client can call it."""
    name, program = "grpc", GRPC

    def start(self):
        self.spawn("taskset", "-c", "0", GRPC, "server", f"{self.addr}:8080", str(self.work / "node.crt"), str(self.work / "node.key"))


class Node(Server):
    """A node of tests/harness/nodes.py in this server's namespace. It has the product's default limits."""
    name, program = "node", None
    cores = [0]
    sections = {}  # further sections of the configuration

    def __init__(self, work, build, index, device=None):
        super().__init__(work, build, index, device)
        place = SimpleNamespace(ip4=self.addr, popen=self.popen)
        world = SimpleNamespace(work=work, certs=work, build=build, place=lambda: place)
        self.node = nodes.Node(world, self.netns)

    def port(self):
        """Keys of the configuration's section port."""
        return {"interface": self.dev}

    def start(self):
        self.node.configure(port=None, limits=None)
        self.node.configure(port={**self.port(), "listen_port": nodes.PORT}, lcores={"cores": self.cores})
        self.node.configure(**self.sections)
        self.node.launch()
        self.process = self.node.process
        self.wait_for(lambda: os.path.exists(self.node.socket) and self.takes_clients())

    def takes_clients(self):
        return self.ask("status").get("dataplane", {}).get("state") == "serving"

    def stop(self):
        if self.process is not None and self.process is self.node.process:
            self.node.stop(0.3)  # the next signal ends a drain that waits for clients that are gone
        super().stop()

    def ask(self, what):
        return self.node.try_ask(what)

    def pids(self):
        """PIDs of the data plane, of control, which signs, and of rpcnetd."""
        pids = self.node.pids()
        return [pids[part] for part in ("dataplane", "control", "rpcnetd")]

    def busy_s(self):
        """Time that the lcores have spent in turns that found work."""
        return sum(m["lcore"]["busy_ns"] for m in counters(self.node)) / 1e9


class UdpNode(Node):
    """A node on the kernel's sockets, at all addresses."""
    name = "udp"

    def port(self):
        return {"driver": "udp"}


class VhostNode(Node):
    """A node on shared memory, as between virtual machines. Only rpcnet-bench can call it."""

    def port(self):
        return {"driver": "vhost_user", "socket": f"{self.work}/{self.netns}.sock", "mode": "owned", "addresses": [f"{self.addr}/24"], "mtu": self.mtu}

    def client_args(self):
        return ["--port", f"vhost_user:frontend:{self.port()['socket']},{self.addr[:-1]}9/24", *(["--mtu", str(self.mtu)] if self.mtu != Server.mtu else [])]


def variant(kind, **changes):
    """A kind of server with other values of its class's attributes."""
    return type(kind.__name__, (kind,), changes)


# The default limits are for 4,096 connections, of which a fifth are busy. These are the settings of docs/operations/tune.md.
CROWD_LIMITS = {"limits": {"connections": 32768, "connection_heap": "1GiB"}, "port": {"rx_descriptors": 32768}}


def cpu_model():
    for line in Path("/proc/cpuinfo").read_text(encoding="utf-8").splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.processor()


def busy_pct():
    """The use of the machine's cores now. The load average would still show the benchmark that has just ended."""
    def idle_s():
        return sum(map(int, Path("/proc/stat").read_text(encoding="ascii").split()[4:6])) / os.sysconf("SC_CLK_TCK") / os.cpu_count()

    before, began = idle_s(), time.monotonic()
    time.sleep(0.5)
    return max(0, round(100 - 100 * (idle_s() - before) / (time.monotonic() - began)))


def head(**more):
    """The conditions of a measurement, printed with each table."""
    return {"commit": os.environ.get("RN_COMMIT", "unknown"), "date": time.strftime("%Y-%m-%d"), "cpu": cpu_model(), "cores": os.cpu_count(),
            "kernel": platform.release(), **more, "load_average_before": os.getloadavg()[0], "busy_pct_before": busy_pct()}


def outside(program, args, stage=()):
    """Builds our programs, then runs this program in the environment."""
    os.chdir(ROOT)
    if "RPCNET_BUILD" not in os.environ:
        run("bash", "-euc", "source tools/lib/env.sh; rn_build release suites")
    commit = run("git", "describe", "--always", "--dirty", "--abbrev=12", "--exclude=*", stdout=subprocess.PIPE).stdout.strip()
    os.environ["RN_COMMIT"] = commit
    os.execv("tools/in-env", ["tools/in-env", *stage, *(word for path in RESULT_FILES for word in ("--file", path)), program, *args])


def inside(program, args):
    """Returns only inside the environment, and only if there are two cores to pin to."""
    if not os.environ.get("RPCNET_IN_ENV"):
        outside(program, args)
    os.chdir(ROOT)
    if os.cpu_count() < 2 or shutil.which("taskset") is None:
        sys.exit(f"{program}: two cores and taskset are needed")
