"""One measurement with h2load as the client, on core 1. Each request is a POST, and each answer as long as its body."""
import re
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from figures import Round
from loads import Load, wait_until_idle
from servers import PATIENCE_S, cpu_s

HANDSHAKES_S = 0.003  # for each client: h2load's warm-up includes its handshake, and nginx's with a server


def counts(report: str) -> tuple[int, int]:
    """The requests that succeeded and that failed, from h2load's report. A status of 400 or more is a failure."""
    found = re.search(r"^requests: .* (\d+) succeeded, (\d+) failed", report, re.M)
    if found is None or found[1] == "0":
        sys.exit(f"no request of h2load succeeded: {report.strip()[-300:]}")
    return int(found[1]), int(found[2])


def check_bodies(report: str, whole: int, each_bytes: int) -> None:
    """An error of gRPC has the status 200, and no body. whole: how many answers have to have theirs.
    h2load also counts the bodies of its warm-up, so as many errors as the warm-up had answers go unnoticed here."""
    found = re.search(r"^traffic: .* \((\d+)\) data", report, re.M)
    if found is None or int(found[1]) < whole * each_bytes:
        sys.exit(f"some answers have no body: {report.strip()[-300:]}")


def measure(popen: Callable[..., Any], url: str, body: Path, load: Load, times_s: tuple[float, float], pids: list[int], headers: Sequence[str] = (),
            at_edge: Callable[[], None] = lambda: None) -> Round:
    """popen starts a program in the client's namespace. times_s: the warm-up, and the measured time. pids: the servers."""
    warmup_s, seconds = max(times_s[0], load.connections * HANDSHAKES_S), times_s[1]
    command = ["timeout", PATIENCE_S, "taskset", "-c", 1, "h2load", "-c", load.connections, "-m", load.outstanding, "-d", body, "-D", f"{1000 * seconds:.0f}ms",
               "--warm-up-time", f"{1000 * warmup_s:.0f}ms", *(f"--header={header}" for header in headers), url]
    edges, report = [], ""
    with popen(*map(str, command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as h2load:
        for line in h2load.stdout:
            report += line
            if line.startswith("Main benchmark duration is"):  # started, and then over
                edges.append((cpu_s(pids), time.monotonic()))
                at_edge()
    succeeded, failed = counts(report)
    if succeeded < 2 * load.connections:  # the time would be that of handshakes, and flatter the director
        sys.exit(f"only {succeeded} requests succeeded: the clients were still connecting")
    check_bodies(report, succeeded - load.connections * load.outstanding, body.stat().st_size)
    (cpu0, t0), (cpu1, t1) = edges
    wait_until_idle(pids)
    rps, cpu = succeeded / seconds, (cpu1 - cpu0) / (t1 - t0)
    return {"rps": rps, "errors": failed, "cpu_pct": 100 * cpu, "rps_per_core": rps / cpu}


def grpc_echo(popen: Callable[..., Any], addr: str, work: Path, load: Load, times_s: tuple[float, float], pids: list[int], at_edge: Callable[[], None]) -> Round:
    """Calls the echo of bench/peers/echo.proto."""
    assert load.payload < 128, "the length of the field has one byte"
    message, body = bytes([0x0A, load.payload]) + b"x" * load.payload, work / "message"
    body.write_bytes(len(message).to_bytes(5) + message)
    return measure(popen, f"https://{addr}/peers.Echo/Call", body, load, times_s, pids, ("content-type: application/grpc", "te: trailers"), at_edge)
