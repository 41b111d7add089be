"""Loads on a server, the clients that make them, and one measurement. Shared by the parts of
bench/run."""
import os
import sys
import time
from dataclasses import dataclass, replace

from servers import ALLOCATOR, GRPC, PUBLISHED, cpu_s, cue, sampled

WARMUP_S = 0.15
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
    threads: int = 1  # of the client
    beside: int = 0  # bytes of the calls that run on each connection beside the measured ones
    spin_us: int = 0  # how long rpcnet-bench waits awake for an answer

    def settle_s(self):
        """Time from the last handshake until calls go at their rate. It grows with what is in flight."""
        calls = self.connections * (1 if self.rate else self.outstanding)
        return WARMUP_S + self.connections / 2500 + min(calls / 20_000 + (calls * self.payload + 4 * self.beside) / 100e6, 0.5)


# ---- clients: the commands that put a load on an address for some seconds ----


def rpcnet_bench(build, certs, addr, load, seconds):
    mode = "handshake" if load.kind == "handshakes" else "load" if load.rate else "throughput"
    threads = ["--cores", str(load.threads), "--spin", str(load.spin_us)]
    more = ["--stream"] if load.kind == "stream" else ["--method", load.method, *(["--rate", str(load.rate)] if load.rate else [])]
    more += ["--beside", str(load.beside)] if load.beside else []
    program = f"{build}/tools/bench/rpcnet-bench"
    return [program, mode, addr, *cue(program), "--ca", f"{certs}/node.crt", "--connections", str(load.connections), "--outstanding", str(load.outstanding),
            "--payload", str(load.payload), *threads, "--warmup", str(load.settle_s()), "--duration", str(seconds), "--quiet", "--json", *more, *(["--resume"] if load.resume else [])]


def crate_client(_, certs, addr, load, seconds):
    """The published crate's client."""
    return ["env", f"LD_PRELOAD={ALLOCATOR}", CRATE_CLIENT, *cue(CRATE_CLIENT), "--addr", addr, "--cert", f"{certs}/node.crt", "--connections", str(load.connections),
            "--outstanding", str(load.outstanding), "--payload", str(load.payload), "--warmup", str(load.settle_s()), "--duration", str(seconds)]


def grpc_client(_, certs, addr, load, seconds):
    return [GRPC, "client", addr, f"{certs}/node.crt", *map(str, (load.connections, load.outstanding, load.payload, load.rate, load.settle_s(), seconds)), *cue(GRPC)]


# ---- a measurement ----


def measure(server, load, seconds, client=None, shares_core=False, at_edge=lambda: None):
    """Calls a server from the machine's last cores. Returns the client's figures, and the calls per
    second of the server's CPU time and of its busy time. The two differ because a node polls while
    it waits: only turns that found work are busy. shares_core: another program needs
    the client's core. at_edge is called before and after the measured time."""
    def busy_s():
        at_edge()
        return server.busy_s()

    client = client or (grpc_client if server.name == "grpc" else rpcnet_bench)
    cores, pids = sorted(os.sched_getaffinity(0)), server.pids()
    cores = cores[-min(load.threads, max(len(cores) // 2, 1)):]
    if len(cores) >= load.threads and not shares_core:
        load = replace(load, spin_us=OWN_CORE_SPIN_US)
    command = ["ip", "netns", "exec", "rnvsc", "taskset", "-c", ",".join(map(str, cores)), *client(server.build, server.work, f"{server.addr}:8080", load, seconds)]
    (result,), (cpu,), (busy0, busy1, took_s) = sampled([command + server.client_args()], load.settle_s(), seconds, [pids], busy_s)
    wait_until_idle(pids)
    result["rps"] = result["calls"] / seconds  # the client rounds it, and large calls are few
    if result["rps"] == 0:
        sys.exit(f"no call was answered within {seconds:.1f} s" + (f", and {result['errors']} failed" if result["errors"] else ""))
    beside = {"beside_per_s": result["beside_calls"] / seconds} if load.beside else {}
    return {**of_client(result), **beside, **of_server(result["rps"], cpu, cpu if busy0 is None else (busy1 - busy0) / took_s)}


def wait_until_idle(pids):
    """A server that still works for its last client would take the core from the next server."""
    for _ in range(300):
        before = cpu_s(pids)
        time.sleep(0.01)
        if cpu_s(pids) - before < 0.002:
            return


def of_client(result):
    return {k: result[k] for k in ("rps", "p50_us", "p99_us", "p999_us", "errors", "client_cpu_pct", "client_busy_pct") if k in result}


def of_server(rps, cpu, busy):
    """The server's figures, from its CPU time and busy time as shares of a core."""
    return {"cpu_pct": 100 * cpu, "rps_per_core": rps / cpu, "busy_pct": 100 * busy, "rps_per_busy_core": rps / busy}


def stages(result, shares):
    """The processor time of each stage for one call. shares: of a core, for the director, the workers and the applications."""
    rps = result["calls"] / result["seconds"]
    if rps == 0:
        sys.exit(f"no call was answered within {result['seconds']:.1f} s, and {result['errors']} failed")
    director, worker, application = (1e6 * share / rps for share in shares)
    return {"rps": rps, **{key: result[key] for key in ("p50_us", "p99_us", "errors")}, "client_us": 1e4 * result["client_cpu_pct"] / rps,
            "director_us": director, "worker_us": worker, "application_us": application, "backend_us": worker + application,
            "servers_us": director + worker + application, "cpu_pct": 100 * shares[0], "rps_per_core": 1e6 / director}
