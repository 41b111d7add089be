#!/usr/bin/env python3
"""usage: tests/monitoring/alerts.py [FAULT...]

Debian's Prometheus scrapes the demo cluster under load, and one more node. It has the rules of the
package, with seconds in place of their minutes. While all is well, no alert fires. Then each alert
gets a real fault. It must fire for the right node, and end with the fault. No other alert may fire,
except those that the fault names as its consequences. At last, each expression of the dashboard and
of the rules must have returned a series.

Takes about 5 minutes, on a machine that is otherwise idle. Prints "ok NAME" or "not ok NAME: why".

example: tests/monitoring/alerts.py core_is_taken
"""
import contextlib
import copy
import json
import os
import re
import signal
import socket
import sys
import threading
import time
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from entry import enter

enter(stage="--monitoring")
import yaml  # noqa: E402
from busy import one_place  # noqa: E402
from demo import Demo, get, load, passes, running  # noqa: E402
from nodes import BUILD, PORT, check, run, until  # noqa: E402

WINDOW_S, HOLD_S, DAY_S, PATIENCE_S = 4, 2, 20, 60
# It compares with DAY_S ago, when another fault may have been at work. So only the first cases judge it.
COST = "CallsCostMore"


def shortened(rules):
    rules = rules.replace("[15m]", f"[{3 * WINDOW_S}s]").replace("offset 1d", f"offset {DAY_S}s")
    return re.sub(r"for: \d+m", f"for: {HOLD_S}s", re.sub(r"\[\d+m\]", f"[{WINDOW_S}s]", rules))


class Scene(Demo):
    def __init__(self):
        super().__init__()
        plugin = f"{self.world.work}/trial.so"  # its method slow keeps the lcore for 300 ms
        options = run("pkg-config", "--cflags", "--libs", f"{BUILD}/meson-private/rpcnet-plugin.pc").split()
        run("cc", "-O2", "-Iinclude", "tests/system/programs/plugin_service.c", *options, "-o", plugin)
        self.single = self.add("single", lcores={"cores": [0]}, plugins={"load": [{"path": plugin}]})
        self.rules = shortened(Path("tools/monitoring/rpcnet.rules.yml").read_text())
        self.calls = contextlib.ExitStack()

    def prometheus(self):
        work = Path(self.world.work)
        targets = [{"targets": [node.http], "labels": {"instance": node.name}} for node in self.world.nodes]
        config = {"global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["rules.yml"],
                  "scrape_configs": [{"job_name": "rpcnet", "static_configs": targets}]}  # fmt: skip
        (work / "rules.yml").write_text(self.rules)
        (work / "prometheus.yml").write_text(json.dumps(config))
        return running("prometheus", f"--config.file={work}/prometheus.yml", f"--storage.tsdb.path={work}/tsdb", "--web.listen-address=127.0.0.1:9090")

    def begin_calls(self):
        self.calls.enter_context(load(self.director, "echo", 200))

    @contextlib.contextmanager
    def without_calls(self):
        self.calls.close()
        try:
            yield
        finally:
            self.begin_calls()


def api(path, **arguments):
    return json.loads(get(f"http://127.0.0.1:9090/api/v1/{path}?{urllib.parse.urlencode(arguments)}"))["data"]


def is_judged(labels):
    """The nodes of the cluster share cores with each other and with their clients. So RpcnetCoreTaken
    may be right about them at any time."""
    return labels["alertname"] != "RpcnetCoreTaken" or labels["instance"] == "single"


def alerts():
    """The alerts that are pending or fire, by their names without the prefix."""
    return [{**a["labels"], **a["annotations"], "name": a["labels"]["alertname"].removeprefix("Rpcnet"), "fires": a["state"] == "firing"}
            for a in api("alerts")["alerts"] if is_judged(a["labels"])]  # fmt: skip


def names(found):
    return [f"{a['name']} at {a['instance']}" for a in found]


def fired_since(begin):
    found = api("query", query=f'count_over_time(ALERTS{{alertstate="firing"}}[{int(time.time() - begin)}s])')["result"]
    return {(a["metric"]["alertname"].removeprefix("Rpcnet"), a["metric"]["instance"]) for a in found if is_judged(a["metric"])}


# ---- what faults are made of ----


@contextlib.contextmanager
def repeated(step):
    """Runs step() again and again in a thread."""
    done = threading.Event()

    def loop():
        while not done.is_set():
            step()

    thread = threading.Thread(target=loop)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@contextlib.contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def reload(node):
    """After a new certificate, a node refuses to reload until handshakes with the old one are over."""
    until(lambda: node.try_ask("reload"), PATIENCE_S, lambda: node.ctl("reload"), 0.3)


@contextlib.contextmanager
def configured(node, **sections):
    before = copy.deepcopy(node.sections)
    node.configure(**sections)
    reload(node)
    try:
        yield
    finally:
        node.sections = before
        node.configure()
        reload(node)


def certificate(s, days):
    run("tools/certs", "--days", days, directory := f"{s.world.work}/days-{days}")
    return configured(s.single, tls={"cert": f"{directory}/node.crt", "key": f"{directory}/node.key"})


# ---- faults: each is in place while it yields ----

FAULTS = {}


def fault(alert, at, severity, also=()):
    def add(function):
        FAULTS[function.__name__] = (contextlib.contextmanager(function), alert, at, severity, also)

    return add


@fault(COST, "director", "ticket")
def payloads_grow(s):
    with load(s.director, "echo", 100, "--payload", 100_000):
        yield


@fault("Down", "single", "page", also=["NotReady"])
def node_is_killed(s):
    s.single.kill()
    try:
        yield
    finally:
        s.single.start()


@fault("NotReady", "single", "page", also=["LcoreBusy"])
def lcore_stands_still(s):
    with stopped(s.single.pids()["dataplane"]):
        yield


@fault("DataplaneRestarts", "single", "page", also=["NotReady"])
def dataplane_dies_twice(s):
    for _ in range(2):
        pid = s.single.pids()["dataplane"]
        os.kill(pid, signal.SIGKILL)
        until(lambda: (d := s.single.ask("status")["dataplane"])["pid"] != pid and d["state"] == "serving", 10, "a new data plane")
    yield


@fault("CallsRefused", "director", "ticket")
def client_is_over_its_rate(s):
    with configured(s.director, rpc={"rates": [{"method": "reverse", "calls_per_second": 1}]}), load(s.director, "reverse", 20):
        yield


@fault("Overloaded", "single", "page", also=["CallsFail", "CallsSlow"])
def service_gets_five_times_its_capacity(s: Scene) -> Iterator[None]:
    with one_place(s.single, "job", 0.1), load(s.single, "job", 50, "--timeout", 0.5, "--context", "full"):
        yield


@fault("HandlersHang", "single", "ticket", also=["CallsFail", "CallsSlow"])
def handler_outlives_its_caller(s: Scene) -> Iterator[None]:
    with one_place(s.single, "hang", 3600), running(f"{BUILD}/tools/rpcnet-call", "--timeout", 1, s.single.addr, "hang", "x"):
        yield


@fault("SpansLost", "director", "ticket")
def collector_refuses(s):
    with configured(s.director, tracing={"endpoint": f"http://{s.single.http}", "sample_one_in": 1}):
        yield


@fault("CallsFail", "director", "page")
def method_fails(s):
    with load(s.director, "fail", 10):
        yield


@fault("CallsSlow", "director", "ticket")
def worker_stutters(s):
    pid = s.workers[0].pids()["dataplane"]

    def stutter():
        with stopped(pid):
            time.sleep(0.05)
        time.sleep(0.02)

    with repeated(stutter):
        yield


@fault("NoWorker", "director", "page", also=["CallsFail"])
def route_has_wrong_tags(s):
    with configured(s.director, director={"routes": [{"method": "echo", "tags": {"role": "nobody"}}], "grace": "10ms"}):
        yield


@fault("PoolMisses", "director", "ticket", also=["CallsSlow"])
def connections_are_not_kept(s):
    route = {"method": "echo", "tags": {"role": "worker"}, "strategy": "round_robin"}
    with s.without_calls(), configured(s.director, director={"routes": [route], "warm_connections": 0, "idle_timeout": "1s"}), load(s.director, "echo", 1):
        yield


@fault("LcoreBusy", "single", "ticket", also=["CallsSlow", "CoreTaken"])
def plugin_computes(s):
    with running(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", s.single.addr, "--method", "slow", "--outstanding", 1, "--duration", 3600):
        yield


@fault("CoreTaken", "single", "ticket", also=["CallsSlow"])
def core_is_taken(s):
    with configured(s.single, lcores={"idle": "spin"}), running("taskset", "-c", 0, "nice", "-n", -10, "sh", "-c", "while :; do :; done"):
        yield


@fault("FramesLost", "single", "ticket", also=["NotReady"])
def queue_overflows(s):
    pid = s.single.pids()["dataplane"]

    def flood():
        with stopped(pid), socket.socket(type=socket.SOCK_DGRAM) as sender:
            for _ in range(20_000):
                sender.sendto(b"\x40" * 1200, (s.single.place.ip4, PORT))
        time.sleep(1.5)

    with repeated(flood):
        yield


@fault("LimitReached", "single", "ticket")
def too_many_handshakes(s):
    with running(f"{BUILD}/tools/bench/rpcnet-bench", "handshake", s.single.addr, "--rate", 50, "--duration", 3600, "--spin", 0):
        with configured(s.single, limits={"handshakes_per_prefix": 1}):
            yield


@fault("CertificateExpires", "single", "ticket")
def certificate_has_ten_days(s):
    with certificate(s, 10):
        yield


@fault("CertificateExpires", "single", "page")
def certificate_has_two_days(s):
    with certificate(s, 2):
        yield


@fault("Partition", "director", "page")
def network_splits(s):
    def isolate(state):  # isolated ports of a bridge reach only the others, such as that of Prometheus
        s.world.bridge.ip(*(f"link set {node.place.port} type bridge_slave isolated {state}" for node in (s.director, *s.workers)))

    with s.without_calls():
        isolate("on")
        try:
            yield
        finally:
            isolate("off")
            s.wait_whole()


# ---- cases ----


def wait_silent():
    until(lambda: not [a for a in alerts() if a["name"] != COST], PATIENCE_S, lambda: f"the alerts end: {names(alerts())}", 0.5)


def healthy(s):
    def scraped():
        with contextlib.suppress(OSError):
            return len(api("query", query="rpcnet_ready == 1")["result"]) == len(s.world.nodes)

    until(scraped, PATIENCE_S, "Prometheus has scraped all nodes", 0.5)
    begin = time.time()
    time.sleep(DAY_S + 3 * WINDOW_S)
    check(not fired_since(begin), f"these fired: {fired_since(begin)}")
    return f"{DAY_S + 3 * WINDOW_S} s"


def fires(s, put_in, alert, at, severity, also):
    def firing():
        return [a for a in alerts() if a["fires"] and (a["name"], a["instance"], a["severity"]) == (alert, at, severity)]

    wait_silent()
    begin = time.time()
    with put_in(s):
        found, took = until(firing, PATIENCE_S, lambda: f"{alert} fires; there are {names(alerts())}", 0.5)
    wait_silent()
    until(lambda: not firing(), PATIENCE_S, f"{alert} ends", 0.5)
    others = {(name, node) for name, node in fired_since(begin) if name not in (alert, COST)}
    check(all(name in also and node == at for name, node in others), f"these fired too: {others}")
    return f"{alert} after {took:.0f} s: {found[0]['summary']}" + "".join(f" Also {name}." for name, _ in others)


def all_return_series(s, begin):
    panels = json.loads(Path("tools/monitoring/dashboard.json").read_text())["panels"]
    expressions = [target["expr"].replace("$__rate_interval", f"{WINDOW_S}s").replace("$job", "rpcnet").replace("$instance", ".+")
                   for panel in panels for target in panel.get("targets", [])]  # fmt: skip
    rules = [rule["expr"] for rule in yaml.safe_load(s.rules)["groups"][0]["rules"]]
    # A sum or an `or` can hide that one of its metrics is missing, so each selector is asked for, too.
    selectors = set(re.findall(r"\w+\{.*?\}", "\n".join(expressions + rules)))

    def has_numbers(expression):
        found = api("query_range", query=expression, start=begin, end=time.time(), step=1)["result"]
        return any(value != "NaN" for series in found for _, value in series["values"])

    empty = [expression for expression in (*expressions, *rules, *selectors) if not has_numbers(expression)]
    check(not empty, f"no series: {empty}")
    return f"{len(expressions)} of the dashboard, {len(rules)} of the rules, {len(selectors)} selectors"


def main(chosen):
    if unknown := set(chosen) - set(FAULTS):
        sys.exit(f"no such fault: {' '.join(unknown)}. There are: {' '.join(FAULTS)}")
    s, begin = Scene(), time.time()
    with contextlib.closing(s.world), s.calls:
        s.start()
        s.begin_calls()
        with s.prometheus():
            results = [passes("a healthy cluster has no alert", healthy, s)]
            results += [passes(name, fires, s, *FAULTS[name]) for name in chosen or FAULTS]
            if not chosen:
                results.append(passes("each expression returns a series", all_return_series, s, begin))
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
