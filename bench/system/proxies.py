"""HAProxy and nginx at a director's work: they forward a POST and an answer of one size, with HTTP/2 and
AES-128-GCM on both sides. The proxy has one thread on core 0. h2load and the servers, nghttpd, share core 1."""
import sys
from abc import ABC, abstractmethod
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import h2load
from figures import Round
from loads import Load
from servers import PATIENCE_S

# servers.py has put tests/harness on the path.
from nodes import until

CIPHER = "TLS_AES_128_GCM_SHA256"
HAPROXY = """global
  nbthread 1
  maxconn 4000
  ssl-default-bind-ciphersuites {cipher}
  ssl-default-server-ciphersuites {cipher}
defaults
  mode http
  timeout connect 30s
  timeout client 10m
  timeout server 10m
listen calls
  bind :{port} ssl crt {work}/both.pem alpn h2
  balance leastconn
  http-reuse always
  default-server ssl verify none alpn h2 proto h2
{servers}
"""
# Larger buffers, frames and windows save time for large calls, and cost time for small ones. So both configurations run.
HAPROXY_TUNED = HAPROXY.replace("defaults\n", """  tune.bufsize 131072
  tune.h2.max-frame-size 65536
  tune.h2.initial-window-size 1048576
defaults
""")
# Only grpc_pass speaks HTTP/2 to a server. It needs a connection for each open call.
NGINX = """daemon off;
master_process off;
pid {work}/nginx.pid;
error_log stderr;
events {{ worker_connections 8000; }}
http {{
  access_log off;
  keepalive_requests 1000000000;
  upstream workers {{
    least_conn;
    keepalive 2000;
    keepalive_requests 1000000000;
    keepalive_timeout 10m;
{servers}
  }}
  server {{
    listen {port} ssl backlog=4096;
    http2 on;
    ssl_certificate {work}/both.pem;
    ssl_certificate_key {work}/both.pem;
    ssl_conf_command Ciphersuites {cipher};
    grpc_ssl_conf_command Ciphersuites {cipher};
    location / {{ grpc_pass grpcs://workers; }}
  }}
}}
"""
HAPROXY_SERVER = "  server at{port} {ip}:{port}"
# For each proxy: its port, its configuration, a server's line in it, and the command before the file's name.
PROXIES = {"haproxy": (8443, HAPROXY, HAPROXY_SERVER, ["haproxy", "-db", "-f"]), "haproxy, tuned": (8445, HAPROXY_TUNED, HAPROXY_SERVER, ["haproxy", "-db", "-f"]),
           "nginx": (8444, NGINX, "    server {ip}:{port};", ["nginx", "-c"])}


class Site(ABC):
    """A peer on the bridge of a farm, with as many workers as the farm has. It ends with the stack."""
    title: str
    programs: tuple[str, ...]  # that it needs
    fronts: dict[str, tuple[str, int]]  # the address and PID of what takes the director's place, by its name in the results

    def __init__(self, stack: ExitStack, farm: Any) -> None:
        self.stack, self.client = stack, farm.client
        self.work, self.certs = Path(farm.world.work, type(self).__name__), Path(farm.world.certs)
        self.work.mkdir()
        (self.work / "both.pem").write_bytes((self.certs / "node.crt").read_bytes() + (self.certs / "node.key").read_bytes())
        self.front, self.back = farm.world.place(), farm.world.place()
        self.ports = range(9000, 9000 + len(farm.workers))

    @abstractmethod
    def measure(self, name: str, load: Load, warmup_s: float, seconds: float) -> Round:
        """One round through one of the fronts."""

    def start_proxy(self, name: str) -> tuple[str, int]:
        port, config, line, command = PROXIES[name]
        servers, file = "\n".join(line.format(ip=self.back.ip4, port=at) for at in self.ports), self.work / f"{port}.conf"
        file.write_text(config.format(cipher=CIPHER, port=port, work=self.work, servers=servers), encoding="utf-8")
        return f"{self.front.ip4}:{port}", self.start(self.front, 0, port, *command, file)

    def start(self, place: Any, core: int, port: int, *command: object) -> int:
        log = self.work / f"{port}.log"
        with log.open("wb") as file:
            process = self.stack.enter_context(place.popen("taskset", "-c", core, *command, stdout=file, stderr=file))
        self.stack.callback(process.kill)
        until(lambda: process.poll() is not None or place.run("ss", "-Hltn", f"sport = {port}"), PATIENCE_S, f"{command[0]} listens")
        if process.poll() is not None:
            sys.exit(f"{command[0]} has ended: {log.read_text(encoding='utf-8')}")
        return int(process.pid)


class Proxies(Site):
    title, programs = "HAProxy and nginx", ("haproxy", "nginx", "h2load", "nghttpd")

    def __init__(self, stack: ExitStack, farm: Any) -> None:
        super().__init__(stack, farm)
        for port in self.ports:
            self.start(self.back, 1, port, "nghttpd", "--htdocs", self.work, "--window-bits=20", "--connection-window-bits=24", port, self.certs / "node.key", self.certs / "node.crt")
        self.fronts = {name: self.start_proxy(name) for name in PROXIES}

    def measure(self, name: str, load: Load, warmup_s: float, seconds: float) -> Round:
        addr, pid = self.fronts[name]
        body = self.work / str(load.payload)
        body.write_bytes(bytes(load.payload))
        figures = h2load.measure(self.client.popen, f"https://{addr}/{body.name}", body, load, (warmup_s, seconds), [pid])
        return {**figures, "director_us": 1e6 / figures["rps_per_core"]}
