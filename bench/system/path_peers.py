"""Peers for the whole path, with TLS on each hop: HAProxy with workers on gRPC C++, and NATS with workers on libnats.
Proxy or broker has core 0, as a director has. Client and workers share core 1."""
import subprocess
import sys
from abc import abstractmethod
from contextlib import ExitStack
from typing import Any

import h2load
from figures import Round
from loads import Load, grpc_client, stages, wait_until_idle
from proxies import Site
from servers import GRPC, GRPC_LOAD, NATS, cpu_s, sampled

NATS_PORT = 4222  # as in bench/peers/nats_echo.cc
NATS_MODES = {"nats": "buffered", "nats, asap": "asap"}


def numbers(load: Load, seconds: float) -> list[str]:
    return [str(number) for number in (load.connections, load.outstanding, load.payload, seconds, load.rate)]


def called(site: Site, command: list[str], front: int, workers: list[int], warmup_s: float, seconds: float) -> Round:
    """A peer's worker has its handler in the same process, so it has no time for an application."""
    (result,), shares, _ = sampled([[*site.client.enter, "taskset", "-c", "1", *command]], warmup_s, seconds, [[front], workers, []])
    wait_until_idle([front, *workers])
    figures: Round = stages(result, shares)
    del figures["application_us"]
    return figures


class Stack(Site):
    """A peer that takes the place of the whole path."""

    @abstractmethod
    def command(self, name: str, load: Load, seconds: float) -> list[str]:
        """Of a load generator with one thread, as rpcnet-bench is."""

    @abstractmethod
    def pids(self, name: str) -> list[int]:
        """Of the front, and then of its workers."""


class HaproxyWithGrpc(Stack):
    title, programs = "HAProxy with gRPC", ("haproxy", "h2load", GRPC, GRPC_LOAD)

    def __init__(self, stack: ExitStack, farm: Any) -> None:
        super().__init__(stack, farm)
        self.workers = [self.start(self.back, 1, port, GRPC, "server", f"{self.back.ip4}:{port}", self.certs / "node.crt", self.certs / "node.key") for port in self.ports]
        self.fronts = {f"{name}, grpc": self.start_proxy(name) for name in ("haproxy", "haproxy, tuned")}

    def command(self, name: str, load: Load, seconds: float) -> list[str]:
        return [GRPC_LOAD, *self.fronts[name][0].split(":"), *numbers(load, seconds), "--cue"]

    def pids(self, name: str) -> list[int]:
        return [self.fronts[name][1], *self.workers]

    def measure(self, name: str, load: Load, warmup_s: float, seconds: float) -> Round:
        """One client is gRPC C++, as ours is librpcnet. Many clients are h2load, as ours are a load generator."""
        addr, pid = self.fronts[name]
        if load.connections == 1:
            return called(self, grpc_client(None, self.certs, addr, load, seconds), pid, self.workers, warmup_s, seconds)
        edges: list[tuple[float, float]] = []
        figures = h2load.grpc_echo(self.client.popen, addr, self.work, load, (warmup_s, seconds), [pid, *self.workers], lambda: edges.append((cpu_s([pid]), cpu_s(self.workers))))
        front_s, workers_s = (after - before for before, after in zip(*edges, strict=True))
        servers_us = 1e6 / figures["rps_per_core"]
        front_us = servers_us * front_s / (front_s + workers_s)
        return {"rps": figures["rps"], "errors": figures["errors"], "servers_us": servers_us, "director_us": front_us, "worker_us": servers_us - front_us}


class Nats(Stack):
    title, programs = "NATS", ("nats-server", NATS)

    def __init__(self, stack: ExitStack, farm: Any) -> None:
        super().__init__(stack, farm)
        config = self.work / "nats.conf"
        config.write_text(f'tls {{ cert_file: "{self.certs}/node.crt", key_file: "{self.certs}/node.key", timeout: 30 }}\n', encoding="utf-8")
        self.fronts = dict.fromkeys(NATS_MODES, (self.front.ip4, self.start(self.front, 0, NATS_PORT, "nats-server", "--config", config)))
        self.workers = {name: [self.start_worker(mode) for _ in farm.workers] for name, mode in NATS_MODES.items()}

    def start_worker(self, mode: str) -> int:
        worker = self.stack.enter_context(self.back.popen("taskset", "-c", 1, NATS, "worker", self.front.ip4, mode, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.stack.callback(worker.kill)
        if (said := worker.stdout.readline()) != "ready\n":
            sys.exit(f"a worker of NATS does not start: {said}")
        return int(worker.pid)

    def command(self, name: str, load: Load, seconds: float) -> list[str]:
        return [NATS, "client", self.fronts[name][0], NATS_MODES[name], *numbers(load, seconds), "--cue"]

    def pids(self, name: str) -> list[int]:
        return [self.fronts[name][1], *self.workers[name]]

    def measure(self, name: str, load: Load, warmup_s: float, seconds: float) -> Round:
        return called(self, self.command(name, load, seconds), self.fronts[name][1], self.workers[name], warmup_s, seconds)
