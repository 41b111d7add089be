"""A director, workers and a client, each in a network namespace of its own on one bridge, with
pinned lcores. Shared by the programs of bench/system that measure forwarding."""
import os
import struct
import subprocess
import sys
import time

from servers import counters, cue, sampled
from nodes import BUILD, World, until  # servers.py has put tests/harness on the path

WARMUP_S = 0.25
CLIENT = f"{BUILD}/tools/bench/rpcnet-bench"


class Farm:
    """workers: the core of each worker's lcore. behind: the workers that the director forwards to;
    the others can only be called directly. worker_lcores: the workers' section lcores, in place of their cores.
    plug is called with each node before it starts, and may give it another port."""

    def __init__(self, workers, behind, client_core=1, director_core=0, idle="adaptive", build=BUILD, worker_lcores=None, plug=lambda node: None, **route):
        self.world, self.client_core, self.behind = World(build=build), client_core, behind
        routes = [{"method": m, "tags": {"role": "worker"}, "timeout": "10s", **route} for m in ("echo", "echo_stream", "sleep", "app.*")]
        cluster = {"enabled": True, "tags": {"role": "director"}}
        try:
            self.director = self.world.add("director", limits=None, cluster=cluster, lcores={"cores": [director_core], "idle": idle}, director={"enabled": True, "routes": routes})
            plug(self.director)
            self.director.start()
            seeds = [self.director.addr]
            self.workers = []
            for i, core in enumerate(workers):
                tags = {"role": "worker" if i in behind else "apart"}
                self.workers.append(self.world.add(f"worker{i}", limits=None, cluster={"enabled": True, "tags": tags, "seeds": seeds},
                                                   lcores=worker_lcores or {"cores": [core], "idle": idle}))
                plug(self.workers[-1])
                self.workers[-1].launch()
            for worker in self.workers:
                worker.wait_ready(30)
            self.client = self.world.place()
            until(lambda: len(self.chosen()) == len(behind), 30, lambda: f"the director knows its workers:\n{self.director.log()}")
        except BaseException:
            self.world.close()
            raise

    def chosen(self, director=None):
        return (director or self.director).try_ask("workers", "echo").get("workers", [])

    def another_director(self, name, **sections):
        """Starts a director of the same workers, with these further keys."""
        first = self.director.sections
        node = self.world.add(name, limits=None, cluster={**first["cluster"], "seeds": [self.director.addr]}, lcores=first["lcores"], director=first["director"])
        node.configure(**sections)
        node.start()
        until(lambda: len(self.chosen(node)) == len(self.behind), 30, f"{name} knows its workers")
        return node

    def command(self, to, mode, *args):
        """The command line of rpcnet-bench, without its core and its times."""
        return [CLIENT, *cue(CLIENT), mode, to.addr, *map(str, args), "--ca", f"{self.world.certs}/node.crt", "--quiet", "--json"]

    def close(self):
        self.world.close()

    def measure(self, to, watched, warmup_s, seconds, *args, at_edge=lambda: None):
        """Calls node `to` with rpcnet-bench and these arguments, from the client's core. Returns
        its result, and for each node in `watched` its share of a core, and its share of time in
        turns that found work. at_edge is called before and after the measured time."""
        def count():
            at_edge()
            return [counters(n)[0] for n in watched]

        all_pids = [list(n.pids().values()) for n in watched]
        command = [*self.client.enter, "taskset", "-c", str(self.client_core), *self.command(to, *args), "--duration", str(seconds), "--warmup", str(warmup_s)]
        (result,), cpu, (before, after, took) = sampled([command], warmup_s, seconds, all_pids, count)
        return result, [used(*of_node, took) for of_node in zip(cpu, before, after)]

    def called(self, way, seconds, *args, warmup_s=WARMUP_S):
        """Measures one round of a farm with the workers [0, 1]. The director knows only the second
        worker, which shares the client's core. way: the client calls the first worker (straight),
        the second worker (beside), or the second worker through the director (forwarded)."""
        alone, beside, *_ = self.workers
        watched = {"straight": [alone], "beside": [beside], "forwarded": [self.director, beside]}[way]
        result, nodes = self.measure(watched[0], watched, warmup_s, seconds, *args)
        called, rps = nodes[0], result["rps"]
        if rps == 0:
            sys.exit(f"no call was answered within {seconds:.1f} s, and {result['errors']} failed")
        return {
            "rps": rps, "p50_us": result["p50_us"], "p99_us": result["p99_us"], "errors": result["errors"], "client_cpu_pct": result["client_cpu_pct"],
            "cpu_pct": round(called["cpu"] * 100, 1), "rps_per_core": round(rps / called["cpu"]), "busy_pct": round(called["busy"] * 100, 1),
            "rps_per_busy_core": round(rps / called["busy"]), "worker_busy_pct": round(nodes[-1]["busy"] * 100, 1), "sleeps_per_s": round(called["sleeps_per_s"]),
        }

    def hops(self, to, seconds, *args):
        """Runs a load while tcpdump watches the bridge. Returns rpcnet-bench's result, datagrams
        per second, and delays in us by (from, via, to). A delay is the time from a datagram to
        `via` until the next datagram, which `via` sends. tcpdump itself uses some time of both
        cores."""
        names = {self.client.ip4: "client", **{n.place.ip4: n.name for n in [self.director, *self.workers]}}
        capture = os.path.join(self.world.work, "pcap")
        dump = self.world.bridge.popen("tcpdump", "-Z", "root", "-i", "any", "-y", "LINUX_SLL2", "-s", 80, "-B", 65536, "--time-stamp-precision=nano",
                                       "-w", capture, "udp", "port", 8080, stderr=subprocess.DEVNULL)
        time.sleep(0.5)
        result, _ = self.measure(to, [], 0.5, seconds, *args)
        time.sleep(0.3)
        dump.terminate()
        dump.wait()
        with open(capture, "rb") as f:
            seen = list(datagrams(f.read(), names))
        # skip the handshake and the warm-up
        began = next(t for t, a, _ in seen if a == "client") + int(0.6e9)
        seen = [d for d in seen if began <= d[0] <= began + int((seconds - 0.2) * 1e9)]
        times = {}
        for (t0, a, b), (t1, c, d) in zip(seen, seen[1:]):
            if b == c:
                times.setdefault((a, b, d), []).append((t1 - t0) / 1e3)
        return result, len(seen) / (seconds - 0.2), times


def datagrams(capture, names):
    """Yields (ns, from, to) of each datagram when it arrives at the bridge."""
    at = 24
    while at + 16 <= len(capture):
        s, ns, size, _ = struct.unpack_from("<IIII", capture, at)
        packet = capture[at + 16:at + 16 + size]
        at += 16 + size
        ip = packet[20:]
        if len(ip) >= 20 and packet[10] != 4 and ip[0] >> 4 == 4:  # 4: leaving the bridge again
            yield s * 10**9 + ns, *(names.get(".".join(map(str, ip[o:o + 4])), "?") for o in (12, 16))


def used(cpu, stats0, stats1, took):
    return {"cpu": cpu, "busy": (stats1["lcore"]["busy_ns"] - stats0["lcore"]["busy_ns"]) / 1e9 / took,
            "sleeps_per_s": (stats1["lcore"]["sleeps"] - stats0["lcore"]["sleeps"]) / took}
