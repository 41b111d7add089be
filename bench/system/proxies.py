"""HAProxy and nginx at a director's work: they forward a POST and an answer of one size, with HTTP/2 and
AES-128-GCM on both sides. The proxy has one thread on core 0. h2load and the servers, nghttpd, share core 1."""
import shutil
import sys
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
# For each proxy: its port, its configuration, a server's line in it, and the options before the file's name.
PROXIES = {"haproxy": (8443, HAPROXY, "  server at{port} {ip}:{port}", ["-db", "-f"]), "nginx": (8444, NGINX, "    server {ip}:{port};", ["-c"])}


def missing() -> list[str]:
    return [program for program in (*PROXIES, "h2load", "nghttpd") if shutil.which(program) is None]


class Proxies:
    """Both proxies and their servers, on the bridge of a farm. They end with the stack."""

    def __init__(self, stack: ExitStack, farm: Any) -> None:
        self.stack, self.client = stack, farm.client
        self.work, certs = Path(farm.world.work, "proxies"), Path(farm.world.certs)
        self.work.mkdir()
        (self.work / "both.pem").write_bytes((certs / "node.crt").read_bytes() + (certs / "node.key").read_bytes())
        self.front, back = farm.world.place(), farm.world.place()
        ports = range(9000, 9000 + len(farm.workers))
        for port in ports:
            self.start(back, 1, port, "nghttpd", "--htdocs", self.work, "--window-bits=20", "--connection-window-bits=24", port, certs / "node.key", certs / "node.crt")
        self.pids = {}
        for name, (port, config, line, options) in PROXIES.items():
            servers = "\n".join(line.format(ip=back.ip4, port=at) for at in ports)
            (self.work / name).write_text(config.format(cipher=CIPHER, port=port, work=self.work, servers=servers), encoding="utf-8")
            self.pids[name] = self.start(self.front, 0, port, name, *options, self.work / name)

    def start(self, place: Any, core: int, port: int, *command: object) -> int:
        log = self.work / f"{port}.log"
        with log.open("wb") as file:
            process = self.stack.enter_context(place.popen("taskset", "-c", core, *command, stdout=file, stderr=file))
        self.stack.callback(process.kill)
        until(lambda: process.poll() is not None or place.run("ss", "-Hltn", f"sport = {port}"), PATIENCE_S, f"{command[0]} listens")
        if process.poll() is not None:
            sys.exit(f"{command[0]} has ended: {log.read_text(encoding='utf-8')}")
        return int(process.pid)

    def measure(self, name: str, load: Load, warmup_s: float, seconds: float) -> Round:
        body = self.work / str(load.payload)
        body.write_bytes(bytes(load.payload))
        figures = h2load.measure(self.client.popen, f"https://{self.front.ip4}:{PROXIES[name][0]}/{body.name}", body, load, (warmup_s, seconds), [self.pids[name]])
        return {**figures, "director_us": 1e6 / figures["rps_per_core"]}
