#!/usr/bin/env python3
"""usage: tests/system/watching.py [--pictures DIRECTORY] [CASE...]

What an operator sees of a director with two lcores and two workers: the counts of methods and workers
against the calls that were made, traces of forwarded and streaming calls, config, log, and top in tmux.

  --pictures DIRECTORY  of the tree: keeps the screens of top there, as text with colours

example: tests/system/watching.py
"""
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, command_line, fixture, main  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import BUILD, PATIENCE_S, check, run, timely, until  # noqa: E402
from with_library import rpcnet  # noqa: E402

ROUTES = [{"method": method, "tags": {"role": "worker"}, "strategy": "round_robin", "timeout": "10s"} for method in ("ech*", "fail", "sleep")]
PARSER = command_line(__doc__)
PARSER.add_argument("--pictures", metavar="DIRECTORY")


def short(v):
    """A count as top shows it."""
    for unit in ("", "k", "M"):
        if v < 999.5:
            return f"{v:.{0 if not unit or v >= 99.95 else 1 if v >= 9.995 else 2}f}{unit}"
        v /= 1000
    return None


def latency(us):
    if us < 999.5:
        return f"{us:.{0 if us >= 10 else 2}f}us"
    return short(us).replace("k", "ms").replace("M", "s")


class Terminal:
    """rpcnetctl top in tmux. A shell stays after it, to show the state of the terminal.
    pytest loads readline, which exports LINES and COLUMNS. With them, ncurses would ignore the size of the window."""

    def __init__(self, node, width, height, environment):
        self.tmux = ["tmux", "-u", "-S", f"{node.directory}/tmux{width}"]
        run(*self.tmux, "new-session", "-d", "-x", width, "-y", height,
            f"unset LINES COLUMNS; before=$(stty -g); {environment} {BUILD}/tools/rpcnetctl --socket {node.socket} top; status=$?; "
            '[ "$(stty -g)" = "$before" ] && echo "ended with $status, terminal intact"; sleep 3600', ";", "set", "status", "off")

    def screen(self, *options):
        return run(*self.tmux, "capture-pane", "-p", *options)

    def shows(self, pattern, *keys):
        if keys:
            run(*self.tmux, "send-keys", *keys)
        return until(lambda: re.search(pattern, self.screen(), re.M), PATIENCE_S, lambda: f"{pattern} in\n{self.screen()}")[0].string

    def __enter__(self):
        return self

    def __exit__(self, *_):
        run(*self.tmux, "kill-server")


class Scene:
    def __init__(self, world):
        fleet = Fleet(world, ROUTES)
        self.director = fleet.add_director("director", lcores={"count": 2, "trace_interval": "1ms"}, http={"enabled": True, "listen": "0.0.0.0:9090"})
        self.workers = [fleet.add_worker(name=f"w{i}") for i in (1, 2)]
        fleet.start()
        world.place().move_in()
        self.client = rpcnet.Client(self.director.addr, ca=fleet.ca, server_name="localhost", directors=1)  # RPCNET_DIRECTORS_NAMED: no calls of its own

    def call(self, method, params=b""):
        try:
            return self.client.call(method, params)
        except rpcnet.Error:
            return None

    def stream(self, method):
        subprocess.run([f"{BUILD}/tools/rpcnet-call", "--stream", self.director.addr, method, "x"], capture_output=True, check=False, timeout=PATIENCE_S)

    def rows(self, table):
        return {row["name"]: row for row in self.director.ask("status")[table]}

    def metrics(self):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{self.director.place.ip4}:9090/metrics") as answer:
            return dict(line.rsplit(" ", 1) for line in answer.read().decode().splitlines() if line[0] != "#")


@fixture(scope="module")
def scene(shared_world):
    """It has had the calls that `counts` and `top` look for."""
    scene = Scene(shared_world)
    for method, params, times in (("echo", b"x", 20), ("fail", b"no", 6), ("reverse", b"ab", 7), ("add", b"?", 3), ("sleep", (30).to_bytes(8, "little"), 4)):
        for _ in range(times):
            scene.call(method, params)
    for i in range(300):
        scene.call(f'made"up{i}')
    for method in ("err_stream", "sum_stream", "echo_stream", "no_such_stream"):
        scene.stream(method)
    return scene


@case
def counts(scene):
    """Methods and workers have the counts of the calls, and a client makes no series."""
    wanted = {"ech*": (2, 0), "echo": (19, 0), "fail": (6, 6), "sleep": (4, 0), "reverse": (7, 0), "add": (3, 3), "other": (301, 301), "err_stream": (1, 0), "sum_stream": (1, 0)}

    def counted():
        return {m["name"]: (m["calls"], m["errors"]) for m in scene.director.ask("methods")["methods"] if m["in_flight"] == 0}

    until(lambda: counted() == wanted, PATIENCE_S, counted)
    workers = scene.rows("workers").values()
    for node in scene.workers:
        node.await_counters()
    attempts = 31 + sum(node.total("rpc", "unmarked") for node in scene.workers)
    check((sum(w["calls"] for w in workers), sum(w["errors"] for w in workers)) == (attempts, 6) and all(w["connections"] > 0 for w in workers), workers)
    series = scene.metrics()
    sleeps = 'rpcnet_method_seconds_%s{method="sleep",kind="forwarded"%s}'
    check(series[sleeps % ("bucket", ',le="0.01048576"')] == "0" and series[sleeps % ("count", "")] == "4" and float(series[sleeps % ("sum", "")]) >= 0.12, "sleep")
    check(len([s for s in series if s.startswith("rpcnet_method_calls_total")]) == len(wanted), "a client has made series")
    fail = 'rpcnet_method_%s_total{method="fail",kind="forwarded"%s}'
    check(series[fail % ("failures", "")] == series[fail % ("codes", ',code="UNKNOWN"')] == "6", "the failures of fail")
    check(re.search(r"^ fail +forwarded .* 6 +6 +6 +0 +\S+ +0$", scene.director.ctl("methods"), re.M), scene.director.ctl("methods"))


@case
def traces(scene):
    """Forwarded and streaming calls are traced, and the choice of a worker is timed."""
    def traced(make, **wanted):
        def found():
            make()
            return next((c for c in scene.director.ask("trace", "--count", "5")["calls"] if wanted.items() <= c.items()), None)
        return until(found, PATIENCE_S, f"a trace with {wanted}")[0]

    t = traced(lambda: scene.call("sleep", (30).to_bytes(8, "little")), method="sleep", forwarded=True, outcome="result")
    check(t["worker"] in [w.addr for w in scene.workers] and t["stage_ns"]["select"] > 0 and t["stage_ns"]["worker"] > 28e6 and t["request_bytes"] == 8, t)
    traced(lambda: scene.call("fail", b"no"), method="fail", outcome="error")
    traced(lambda: scene.stream("echo_stream"), method="echo_stream", forwarded=True, streaming=True, outcome="result")
    traced(lambda: scene.stream("sum_stream"), method="sum_stream", forwarded=False, streaming=True)
    check(int(scene.metrics()['rpcnet_forward_seconds_count{stage="select"}']) > 0, "no time of the choice of a worker")


@case
def config_and_log(scene):
    """config shows what runs and how the file differs; log changes its level for a while."""
    d = scene.director
    values = d.ask("config")["values"]
    check(values["lcores.count"] == "2" and values["director.routes[sleep].timeout"] == "10s" and values["node.log_level"] == "info", values)
    check(d.ctl("config", "lcores.trace").split() == ["lcores.trace_interval", "1ms"], d.ctl("config", "lcores.trace"))
    d.configure(lcores={"trace_interval": "2ms"})
    diff = d.ctl("config", "--diff")
    d.configure(lcores={"trace_interval": "1ms"})
    check(re.search(r"lcores.trace_interval +1ms +2ms +with rpcnetctl reload", diff) and d.ask("config")["values"] == values, diff)
    check(d.ctl("log", "debug", "--seconds", "600").startswith("debug for") and d.try_ask("log", "loud") == {}, "the level")
    until(lambda: scene.call("unheard") or "method other: " in d.log() and "rpc.errors_unknown +" in d.log(), PATIENCE_S, d.log)
    d.ctl("log", "debug", "--seconds", "1")
    until(lambda: d.ctl("log") == "info\n", timely(5), "the level goes back")


def picture(name, terminal):
    if directory := PARSER.parse_intermixed_args().pictures:
        Path(directory, f"{name}.txt").write_text(terminal.screen("-e"), encoding="utf-8")


def same_numbers(scene, terminal):
    """The clock of top is that of the node's sample. A screen may be captured when only its top is drawn."""
    samples, why = {}, "no sample with calls has the time of the screen"

    def same():
        nonlocal why
        status = scene.director.ask("status")
        samples[time.strftime("%H:%M:%S", time.localtime(status["sampled_unix_ms"] // 1000))] = status
        screen = terminal.screen()
        status = samples.get(screen.split("\n")[0][-8:])
        if not status or status["calls"]["per_s"] <= 100:
            return False
        calls, echo = status["calls"], next(m for m in status["methods"] if (m["name"], m["kind"]) == ("echo", "forwarded"))
        wanted = (f"{short(calls['per_s'])} calls/s", f"p50 {latency(calls['p50_us'])} p99 {latency(calls['p99_us'])} p99.9 {latency(calls['p999_us'])} open {calls['in_flight']}",
                  f"echo {short(echo['per_s'])} 100 {latency(echo['p50_us'])} {latency(echo['p99_us'])} {echo['in_flight']}")
        missing = [text for text in wanted if text not in " ".join(screen.split())]
        why = f"no {missing} in\n{screen}"
        return not missing

    until(same, PATIENCE_S, lambda: why)


@case
def top(scene):
    """top shows the numbers of status at 80x24 and 200x60, follows its keys, and leaves the terminal intact."""
    load = subprocess.Popen([f"{BUILD}/tools/bench/rpcnet-bench", "load", scene.director.addr, "--rate", "1500", "--duration", "3600", "--connections", "30", "--quiet"],
                            stdout=subprocess.DEVNULL)
    try:
        with Terminal(scene.director, 80, 24, "LANG=C NO_COLOR=1") as small, Terminal(scene.director, 200, 60, "") as large:
            for name, terminal in (("80x24", small), ("200x60", large)):
                same_numbers(scene, terminal)
                for key, pattern in (("1", r"^ech\* .* forwarded"), ("2", r"^w2 +alive +\d"), ("3", r"^10\.88\S+ +[\d.]+k? "), ("4", r"^1, not pinned +\d"), ("5", r"joined +w1")):
                    terminal.shows(pattern, key)
                    picture(f"{name}-{key}", terminal)
            check(small.screen().isascii() and not re.search(r"\033\[3[1-7]m", small.screen("-e")), "colours or block characters")
            keys(small)
            os.kill(int(run("pgrep", "-P", run(*large.tmux, "display-message", "-p", "#{pane_pid}").strip())), signal.SIGTERM)
            large.shows("ended with 0, terminal intact")
    finally:
        load.terminate()
        load.wait()
    check(re.search(r"^w1 +alive", scene.director.ctl("top", "workers"), re.M) and "methods" in json.loads(scene.director.ctl("top", "--json", "--once")), "without a terminal")


def keys(t):
    t.shows(r"Rows 1 to \d+ of \d+", "3")
    t.shows(r"paused \d\d:\d\d:\d\d$", "Space")  # the cursor follows its row, which the next sample may sort to the top
    t.shows(r"Rows [1-9]\d+ to (\d+) of \1", "End")
    t.shows('No row has "q1"', "1", "/q1")  # neither quits nor changes the screen
    check("ech*" not in t.shows("/rev_", "BSpace", "BSpace", "rev"), "the filter")
    t.shows(r"^name +reverse +kind +unary\ncalls +7 ", "Enter", "Enter")
    picture("80x24-detail", t)
    t.shows(r"^method .*\nadd .*\nech\* ", "1", "<")
    t.shows(r"^method .*\nsum_stream ", "r")
    t.shows("No key changes the node", "?")
    picture("80x24-help", t)
    run(*t.tmux, "resize-window", "-x", "20", "-y", "4")
    t.shows("^director", "2")
    run(*t.tmux, "resize-window", "-x", "80", "-y", "24")
    t.shows(r"paused \d\d:\d\d:\d\d$", "Space")
    t.shows("ended with 0, terminal intact", "q")


@case
def suspended(scene):
    """rpcnetctl gets its response after Ctrl-Z and fg."""
    def state():
        return Path(f"/proc/{asking.pid}/stat").read_text(encoding="utf-8").split()[2]

    path = f"{scene.director.directory}/slow.sock"
    with socket.create_server(path, family=socket.AF_UNIX) as server:
        asking = subprocess.Popen([f"{BUILD}/tools/rpcnetctl", "--socket", path, "--json", "methods"], stderr=subprocess.PIPE, text=True)
        with server.accept()[0] as peer, peer.makefile() as lines, contextlib.suppress(BrokenPipeError):
            lines.readline()
            for wanted, number in ("S", signal.SIGSTOP), ("T", signal.SIGCONT):
                until(lambda wanted=wanted: state() == wanted, PATIENCE_S, f"rpcnetctl has the state {wanted}")
                asking.send_signal(number)
            peer.sendall(b'{"ok": false, "error": "a late response"}\n')
    check("a late response" in (said := asking.communicate()[1]), said)


@case
def ejection(scene):
    """The service of one worker hangs, and that worker is shown as ejected."""
    scene.director.configure(director={"routes": [{**ROUTES[0], "timeout": "1s"}, *ROUTES[1:]]})
    scene.director.ctl("reload")
    services = [subprocess.Popen([sys.executable, "tests/system/lib/worker_service.py", f"{worker.directory}/run/app.sock", how, "echelon"])
                for worker, how in zip(scene.workers, ("hangs", "works"), strict=True)]

    def ejected():
        scene.call("echelon")
        return [w for w in scene.rows("workers").values() if w["ejected"]]

    try:
        until(lambda: all("echelon" in json.dumps(w.ask("apps")) for w in scene.workers), PATIENCE_S, "the services are attached")
        shows_ejected(scene, until(ejected, PATIENCE_S, lambda: scene.rows("workers"))[0])
    finally:
        for service in services:
            service.kill()
            service.wait()


def shows_ejected(scene, found: list[dict]) -> None:
    check(len(found) == 1 and found[0]["name"] == "w1" and found[0]["ejections"] == 1, found)
    check(re.search(found[0]["name"] + " .* ejected", scene.director.ctl("workers", "echelon")), scene.director.ctl("workers", "echelon"))
    check(scene.metrics()[f'rpcnet_worker_ejected{{worker="{found[0]["name"]}"}}'] == "1", "Prometheus does not see it")


if __name__ == "__main__":
    sys.exit(main(PARSER))
