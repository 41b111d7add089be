"""The names that a running director prints: fields of JSON, series of Prometheus, and routes of HTTP."""

import contextlib
import json
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from gateway import Gateway
from nodes import BUILD, PATIENCE_S, Failed, check, until

ASKED = ["status", "stats", "connections", "trace", "turns", "secrets", "members", "events", "workers", "workers echo", "route echo",
         "methods", "apps", "config", "reload --dry-run", "log", "block", "top --once", "stats --watch",
         "doctor --quick --all", "port check"]
# The values of these labels are names too.
NAMING_LABELS = ("type", "stage", "kind")
# Objects whose keys are data, or have a list of their own.
OPAQUE = ("tags", "values")
# Fields that only some machines, or some moments, bring.
OCCASIONAL = re.compile(r"mbit_per_s|\.(wanted|command|reason|setting)\b| \.findings\[")


def fields(value, path=""):
    """ ".a", ".a[].b" and so on."""
    if isinstance(value, list):
        for item in value:
            yield from fields(item, f"{path}[]")
    elif isinstance(value, dict):
        for key, item in value.items():
            yield f"{path}.{key}"
            if key not in OPAQUE:
                yield from fields(item, f"{path}.{key}")


def first_values(*command, enter=()):
    """The JSON that a command prints. A command that goes on is ended after its first line."""
    with subprocess.Popen([*enter, *command], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        text = process.stdout.readline() if "--watch" in command else process.stdout.read()
        process.kill()
    while text.strip():
        value, end = json.JSONDecoder().raw_decode(text.lstrip())
        text = text.lstrip()[end:]
        yield value


class Scene:
    """A director with a worker, an application, and something in each of its tables."""

    def __init__(self, world):
        self.world, self.caller, self.app = world, world.place(), None
        routes = [{"method": "echo", "tags": {"role": "worker"}}]
        self.node = world.add("director", cluster={"enabled": True}, director={"enabled": True, "routes": routes},
                              lcores={"trace_interval": "1ms"}, http={"enabled": True, "listen": "127.0.0.1:9090"})
        self.others = [world.add(role, cluster={"enabled": True, "tags": {"role": role}, "seeds": [self.node.addr]}) for role in ("worker", "idle")]
        self.gateway = Gateway(world, self.node.place, [self.node], port=9190)
        for node in world.nodes:
            node.launch()

    def fill(self):
        def knows(command, table, count):
            until(lambda: len(self.node.try_ask(command).get(table, [])) >= count, PATIENCE_S, f"the director has its {table}")

        def is_attached():
            return any(app["state"] == "attached" for app in self.node.try_ask("apps").get("applications", []))

        knows("members", "members", 3)
        knows("workers", "workers", 1)
        for table in ("ended", "applications"):  # the first application ends, the second stays
            self.app = subprocess.Popen([f"{BUILD}/examples/example-hello"], stderr=subprocess.DEVNULL,
                                        env={"RPCNET_APP_SOCKET": f"{self.node.directory}/run/app.sock"})
            until(is_attached, PATIENCE_S, "the application has attached")  # an earlier end is not listed
            if table == "ended":
                self.end()
                knows("apps", table, 1)
        self.node.ctl("block", "add", "198.51.100.0/24")
        self.node.configure(rpc={"request_timeout": "29s"})  # for config --diff

        def traced():
            return {call["method"] for call in self.node.ask("trace")["calls"]}

        def counts():
            return [worker["calls"] for worker in self.node.ask("status")["workers"]]

        def is_traced():
            for method in ("echo", "reverse"):
                self.caller.run(f"{BUILD}/tools/rpcnet-call", self.node.addr, method, "x")
            return {"echo", "reverse"} <= traced() and any(counts())

        until(is_traced, PATIENCE_S, lambda: f"calls are traced ({traced()}) and counted ({counts()})", 0.2)

    def end(self):
        if self.app:
            self.app.kill()
            self.app.wait()

    def get(self, path, addr="127.0.0.1:9090"):
        """The status and the body of an answer."""
        body, status = self.node.place.run("curl", "-s", "--noproxy", "*", "-w", "\n%{http_code}", f"http://{addr}{path}").rsplit("\n", 1)
        return int(status), body

    def logged_call(self) -> object:
        with ThreadPoolExecutor(1) as pool:
            line = pool.submit(self.node.ask, "calls", "--count", "1", "--seconds", str(PATIENCE_S))
            while not line.done():
                self.caller.run(f"{BUILD}/tools/rpcnet-call", self.node.addr, "echo", "x")
            return line.result()

    def forwarded_call(self) -> object:
        """The log also has the calls that the director answers itself, which name no worker."""
        for _ in range(20):
            call = self.logged_call()
            if isinstance(call, dict) and call["method"] == "echo":
                break
        return call

    def json(self):
        def ctl(words):
            config = ["--config", f"{self.node.directory}/node.yaml"] if words == "port check" else []
            return first_values(f"{BUILD}/tools/rpcnetctl", "--socket", self.node.socket, "--json", *words.split(), *config, enter=self.node.place.enter)

        def bench(words):
            return first_values(f"{BUILD}/tools/bench/rpcnet-bench", *words.split(), self.node.addr, "--json", "--quiet", "--warmup", "0", enter=self.caller.enter)

        sources = {f"rpcnetctl {words}": ctl(words) for words in ASKED}
        sources["rpcnet-bench latency"] = bench("latency --duration 0.2")
        sources["rpcnet-bench handshake"] = bench("handshake --duration 0.2")
        sources["GET /status.json"] = [json.loads(self.get("/status.json")[1])]
        sources["rpcnetctl calls"] = [self.forwarded_call()]
        for words in "config --diff", "reload --dry-run":  # first: a node reads its file for one client at a time
            sources[f"rpcnetctl {words}"] = list(ctl(words))
        sources["rpcnetctl doctor"] = ({"checks": {one["name"]: 0 for one in [*answer["findings"], *answer["others"]]}}
                                       for answer in ctl("doctor --quick --all"))
        with ThreadPoolExecutor(4) as pool:
            found = pool.map(lambda name: {f"{name} {path}" for value in sources[name] for path in fields(value)}, sources)
            return {name for names in found for name in names if not OCCASIONAL.search(name)}

    def metrics(self, released):
        """Some series appear only once the lcores have published the first call through the gateway."""
        self.gateway.wait_ready()
        for method in "echo", "add":  # that is no request for add, so it gets a series of errors
            self.node.place.run("curl", "-sS", "--noproxy", "*", "-H", "Content-Type: application/json", "-d", "1", f"http://{self.gateway.addr}/{method}")
        with contextlib.suppress(Failed):  # the caller says what is missing
            until(lambda: released <= self.series(), PATIENCE_S, "", 0.2)
        return self.series()

    def series(self):
        """ "counter rpc_errors_total{type=timeout}", "histogram rpc_latency_seconds_bucket{le}"."""
        found, kind = set(), ""
        for line in (self.get("/metrics")[1] + self.get("/metrics", self.gateway.http)[1]).splitlines():
            if line.startswith("# TYPE"):
                kind = line.split()[3]
            elif not line.startswith("#"):
                labels = ",".join(f"{name}={value}" if name in NAMING_LABELS else name for name, value in re.findall(r'(\w+)="([^"]*)"', line))
                found.add(f"{kind} {re.split('[{ ]', line)[0]}" + (f"{{{labels}}}" if labels else ""))
        return found

    def routes(self, released):
        check(self.get("/madeupname")[0] == 404, "the probe of routes misses a made-up one")
        declared = re.findall(r'\{ "(/[^"]*)", answer_', Path("control/monitor/http.c").read_text())
        return {path for path in {*released, *declared} if self.get(path)[0] in (200, 503)}
