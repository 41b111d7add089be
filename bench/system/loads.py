"""Loads on a server, the clients that make them, and one measurement. Shared by the parts of
bench/run."""
import os
import sys
from dataclasses import dataclass, replace

from servers import ALLOCATOR, GRPC, PUBLISHED, sampled

WARMUP_S = 0.3
HANDSHAKES_PER_S = 1500  # fewer than any server here can make
EDGE_S = 0.05  # left out at both ends of the measured time
# A client with a core of its own waits awake. Asleep, it would measure how long this machine takes
# to wake it.
OWN_CORE_SPIN_US = 100_000
CRATE_CLIENT = PUBLISHED.replace("server", "bench")


@dataclass(frozen=True)
class Load:
    """outstanding: calls in flight on each connection, or items ahead of a stream. rate: calls
    offered a second, over all connections; 0: a call is made as soon as another has its answer."""
    connections: int = 1
    outstanding: int = 64
    payload: int = 32
    rate: float = 0
    method: str = "echo"
    kind: str = "calls"  # or stream, or handshakes: connections made and closed
    resume: bool = False  # handshakes: with a session ticket
    threads: int = 1  # of the client, each with a UDP port of its own
    beside: int = 0  # connections that other clients make at the same time
    spin_us: int = 0  # how long rpcnet-bench waits awake for an answer

    def settle_s(self):
        """Time until all connections are there and calls go at their rate."""
        return WARMUP_S + (self.connections + self.beside) / HANDSHAKES_PER_S


# ---- clients: the commands that put a load on an address for some seconds ----


def rpcnet_bench(build, certs, addr, load, seconds):
    mode = "handshake" if load.kind == "handshakes" else "load" if load.rate else "throughput"
    threads = ["--cores", str(load.threads), "--spin", str(load.spin_us)]
    more = ["--stream"] if load.kind == "stream" else ["--method", load.method, *(["--rate", str(load.rate)] if load.rate else [])]
    return [f"{build}/tools/bench/rpcnet-bench", mode, addr, "--ca", f"{certs}/node.crt", "--connections", str(load.connections), "--outstanding", str(load.outstanding),
            "--payload", str(load.payload), *threads, "--warmup", str(load.settle_s()), "--duration", str(seconds), "--quiet", "--json", *more, *(["--resume"] if load.resume else [])]


def crate_client(_, certs, addr, load, seconds):
    """The published crate's client."""
    return ["env", f"LD_PRELOAD={ALLOCATOR}", CRATE_CLIENT, "--addr", addr, "--cert", f"{certs}/node.crt", "--connections", str(load.connections),
            "--outstanding", str(load.outstanding), "--payload", str(load.payload), "--warmup", str(load.settle_s()), "--duration", str(seconds)]


def grpc_client(_, certs, addr, load, seconds):
    return [GRPC, "client", addr, f"{certs}/node.crt", *map(str, (load.connections, load.outstanding, load.payload, load.rate, load.settle_s(), seconds))]


# ---- a measurement ----


def measure(server, load, seconds, client=None, shares_core=False):
    """Calls a server from the machine's last cores. Returns the client's figures, and the calls per
    second of the server's CPU time and of its busy time. The two differ because a node polls while
    it waits: only turns that found work are busy. shares_core: another program needs
    the client's core."""
    client = client or (grpc_client if server.name == "grpc" else rpcnet_bench)
    cores, pids = sorted(os.sched_getaffinity(0)), server.pids()
    cores = cores[-min(load.threads, max(len(cores) // 2, 1)):]
    if len(cores) >= load.threads and not shares_core:
        load = replace(load, spin_us=OWN_CORE_SPIN_US)
    command = ["ip", "netns", "exec", "rnvsc", "taskset", "-c", ",".join(map(str, cores)), *client(server.build, server.work, f"{server.addr}:8080", load, seconds)]
    first_s = load.settle_s() + EDGE_S
    (result,), ((t0, (cpu0, busy0)), (t1, (cpu1, busy1))) = sampled([command], lambda: server.used_s(pids), first_s, first_s + seconds - 2 * EDGE_S)
    if result["rps"] == 0:
        sys.exit(f"no call was answered within {load.settle_s() + seconds:.1f} s")
    if cpu1 == cpu0 or busy1 == busy0:
        sys.exit("the server did nothing during the measurement: its connections came too late")
    return {**of_client(result), **of_server(result["rps"], (cpu1 - cpu0) / (t1 - t0), (busy1 - busy0) / (t1 - t0))}


def of_client(result):
    return {k: result[k] for k in ("rps", "p50_us", "p99_us", "p999_us", "errors", "client_cpu_pct")}


def of_server(rps, cpu, busy):
    """The server's figures, from its CPU time and busy time as shares of a core."""
    return {"cpu_pct": 100 * cpu, "rps_per_core": rps / cpu, "busy_pct": 100 * busy, "rps_per_busy_core": rps / busy}
