"""Servers to be measured: ours and others, each in a network namespace of its own. The client's
namespace rnvsc is joined to each. Shared by the programs of bench."""
import json
import os
import platform
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path
from types import SimpleNamespace

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/harness"))
import nodes  # noqa: E402
from command_line import RESULT_FILES  # noqa: E402

PUBLISHED = "build/interop-target/release/interop-server"
GRPC = "build/peers/grpc-echo"
ALLOCATOR = "libjemalloc.so.2"  # as in the crate's own benchmarks


def run(*args, **kwargs):
    return subprocess.run(args, check=True, text=True, **kwargs)


def cpu_s(pids):
    """Processor time of all threads of these processes. /proc/PID/stat would count only in
    hundredths of a second."""
    tasks = [task for pid in pids for task in Path(f"/proc/{pid}/task").glob("*/schedstat")]
    return sum(int(task.read_text(encoding="ascii").split()[0]) for task in tasks) / 1e9


def sampled(commands, sample, *at_s):
    """Runs clients side by side. Calls sample() at each time of at_s, counted from their start.
    Returns the JSON object that each client prints, and a list of (time, sample)."""
    samples = []
    timers = [threading.Timer(s, lambda: samples.append((time.monotonic(), sample()))) for s in at_s]
    clients = [subprocess.Popen(c, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for c in commands]
    for t in timers:
        t.start()
    results = [(c, *c.communicate()) for c in clients]
    for t in timers:
        t.join()
    for client, out, err in results:
        if not out.startswith("{"):
            sys.exit(f"{' '.join(client.args)}: ended with {client.returncode}: {err.strip()}")
    if len(samples) < len(at_s):
        sys.exit("a server ended during its measurement")
    return [json.loads(out) for _, out, _ in results], samples


def memory_bytes(pids):
    """Memory of these processes; pages that they share are counted once (PSS)."""
    total = 0
    for pid in pids:
        for line in Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii").splitlines():
            if line.startswith("Pss:"):
                total += int(line.split()[1]) * 1024
    return total


class Server:
    """A server in a network namespace of its own, joined to the client's by a veth, unless it gets
    another device."""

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
        run("ip", "-n", self.netns, "link", "set", self.dev, "up")
        run("ip", "-n", "rnvsc", "address", "add", f"198.51.{100 + index}.2/24", "dev", f"rncli{index}")
        run("ip", "-n", "rnvsc", "link", "set", f"rncli{index}", "up")

    def popen(self, *args, **options):
        return subprocess.Popen(["ip", "netns", "exec", self.netns, *args], **options)

    def spawn(self, *args):
        log = open(self.work / f"{self.netns}.log", "w", encoding="utf-8")
        self.process = self.popen(*args, stdout=log, stderr=log)

    def wait_for(self, ready):
        for _ in range(600):
            if self.process.poll() is not None:
                break
            if ready():
                return
            time.sleep(0.1)
        sys.exit(f"{self.netns} does not serve:\n" + (self.work / f"{self.netns}.log").read_text(encoding="utf-8"))

    def used_s(self, pids):
        """Processor time of these processes, and how much of it was busy."""
        cpu, busy = cpu_s(pids), self.busy_s()
        return cpu, cpu if busy is None else busy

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
        self.wait_for(lambda: "listening on" in (self.work / f"{self.netns}.log").read_text(encoding="utf-8"))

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
        self.wait_for(lambda: "listening on" in (self.work / f"{self.netns}.log").read_text(encoding="utf-8"))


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
        self.node.configure(port={**self.port(), "listen_port": nodes.PORT}, lcores={"cores": self.cores}, **self.sections)
        self.node.launch()
        self.process = self.node.process
        self.wait_for(lambda: self.ask("status").get("dataplane", {}).get("state") == "serving")

    def ask(self, what):
        return self.node.try_ask(what)

    def pids(self):
        """PIDs of the data plane, of control, which signs, and of rpcnetd."""
        pids = self.node.pids()
        return [pids[part] for part in ("dataplane", "control", "rpcnetd")]

    def busy_s(self):
        """Time that the lcores have spent in turns that found work."""
        return self.node.total("lcore", "busy_ns") / 1e9


def cpu_model():
    for line in Path("/proc/cpuinfo").read_text(encoding="utf-8").splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.processor()


def head(**more):
    """The conditions of a measurement, printed with each table."""
    return {"commit": os.environ.get("RN_COMMIT", "unknown"), "date": time.strftime("%Y-%m-%d"), "cpu": cpu_model(), "cores": os.cpu_count(),
            "kernel": platform.release(), **more, "load_average_before": os.getloadavg()[0]}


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
