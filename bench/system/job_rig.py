"""What bench/overload and bench/attach share: the programs of bench/peers/python_jobs.py, and HAProxy in front of them."""
import json
import os
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

from figures import count, medians, spread
from nodes import BUILD, run
from python_site import ROOT, Program, be_alone
from servers import head

GRPCIO = "grpcio==1.86.1"
PROGRAM = [sys.executable, "bench/peers/python_jobs.py"]
HAPROXY = """global
  maxconn 400
defaults
  mode http
  option abortonclose
  timeout connect 5s
  timeout client 10m
  timeout server 30s
  timeout queue {queue}
listen jobs
  bind 127.0.0.1:{port} ssl crt {work}/both.pem alpn h2
  balance leastconn
  http-reuse always
  default-server maxconn {places} ssl verify none alpn h2
"""
Rounds = dict[str, dict[str, list[dict[str, float]]]]  # by case, then by way


class Call(NamedTuple):
    due_s: float
    began_s: float
    ended_s: float
    ok: bool


def prepare(stack: ExitStack) -> str:
    """Installs grpcio, and moves to a network of its own. Returns a directory that has the certificates."""
    peer = ROOT / "build" / f"{GRPCIO.replace('==', '-')}-site"
    if not peer.exists():
        run("pip", "install", "--quiet", "--only-binary=:all:", "--target", peer, GRPCIO)
    work = stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp"))
    os.environ["PYTHONPATH"] = str(peer)
    run("tools/certs", f"{work}/tls")
    Path(work, "both.pem").write_bytes(b"".join(Path(work, "tls", name).read_bytes() for name in ("node.crt", "node.key")))
    be_alone(work)
    return work


def haproxy(work: str, port: int, servers: list[int], places: int, queue: str) -> Any:
    path = Path(work, f"haproxy{port}")
    config = HAPROXY.format(queue=queue, port=port, work=work, places=places)
    path.write_text(config + "".join(f"  server at{at} 127.0.0.1:{at}\n" for at in servers), encoding="utf-8")
    run("haproxy", "-c", "-f", path)
    return Program(f"{path}.log", "haproxy", "-db", "-f", path)


def gateway(work: str, port: int, director: int, stack: ExitStack) -> Any:
    program = stack.enter_context(Program(f"{work}/gateway.log", f"{BUILD}/gateway/rpcnet-gateway", "--listen", f"127.0.0.1:{port}", "--allow", "Bench.*",
                                          "--tls-cert", f"{work}/tls/node.crt", "--tls-key", f"{work}/tls/node.key", f"127.0.0.1:{director}"))
    program.awaits("serves at")
    return program


class Caller:
    def __init__(self, kind: str, port: int, work: str, stack: ExitStack) -> None:
        self.port, self.hangs_up = port, False
        self.client = subprocess.Popen([*PROGRAM, "call", kind, str(port), f"{work}/tls"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        stack.callback(self.client.kill)
        self.line()

    def line(self) -> str:
        assert self.client.stdout
        return self.client.stdout.readline() or sys.exit(f"the client of port {self.port} has failed")

    def offer(self, due: list[float], deadline_s: float, tries: int = 1, jobs: list[float] | None = None) -> list[Call]:
        print(json.dumps({"due": due, "deadline_s": deadline_s, "tries": tries, "jobs": jobs, "hangs_up": self.hangs_up}), file=self.client.stdin)
        return [Call(due_s, *rest) for due_s, rest in zip(due, json.loads(self.line()), strict=True)]


def family(pid: int) -> list[int]:
    children = subprocess.run(["pgrep", "-P", str(pid)], stdout=subprocess.PIPE, check=False).stdout.split()
    return [pid, *(member for child in children for member in family(int(child)))]


def conditions_of(**fields: float) -> dict[str, Any]:
    return dict(head(**fields, peer=GRPCIO, haproxy=run("haproxy", "-v").split()[2], node=BUILD))


def publish(conditions: dict[str, Any], rounds: Rounds, path: str | None) -> dict[str, Any]:
    """Prints the table, writes the JSON, and returns the medians."""
    middle = {case: {name: medians(found) for name, found in ways.items()} for case, ways in rounds.items()}
    names = list(next(iter(middle.values())))
    print(", ".join(f"{key} {value}" for key, value in conditions.items()))
    print(f"\n| load or case | figure | {' | '.join(names)} |\n" + "|---" * (len(names) + 2) + "|")
    for case, ways in middle.items():
        for key in ways[names[0]]:
            print(f"| {case} | {key} | " + " | ".join(spread(figures[key], count) if key in figures else "-" for figures in ways.values()) + " |")
    if path:
        Path(path).write_text(json.dumps({**conditions, "medians": middle, "rounds_of": rounds}, indent=1) + "\n", encoding="utf-8")
    return middle
