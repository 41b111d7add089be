#!/usr/bin/env python3
"""usage: tests/system/doctor.py [--long] [--verbose] [CASE...]

Puts faults into nodes under load, one after another. `rpcnetctl doctor` has to name each one first.
Also checks `rpcnetctl report`, and the findings at the end of `rpcnetctl status`. --fix only gets a
made-up /proc/sys.

--long: all eleven faults, and a healthy cluster 20 times, each measured for 10 s. That needs a quiet
machine: other work is a fault too, and doctor names it. Without --long: three faults that rank
before those of a busy machine, each measured for 2 s.

example: tests/system/doctor.py --long busy_core
"""
import concurrent.futures
import contextlib
import fnmatch
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from busy import one_place  # noqa: E402
from cases import case, command_line, fixture, long_case, main  # noqa: E402
from nodes import BUILD, PATIENCE_S, check, run, timely, until  # noqa: E402

PROGRAMS = ("control/rpcnetd", "control/rpcnet-control", "control/rpcnet-resolve", "control/rpcnet-relay", "dataplane/rpcnet-dataplane", "tools/rpcnetctl", "sdk/client/librpcnet.so.0")
EXIT_STATUS = {"note": 0, "slow": 1, "broken": 2}
RATE = 1000  # calls a second
PARSER = command_line(__doc__)
PARSER.add_argument("--verbose", action="store_true", help="all answers of doctor")
PARSER.add_argument("--seconds", type=int, help="of each measurement")
PARSER.add_argument("--runs", type=int, default=20, help="of the healthy cluster")


class Scene:
    """Nodes run from a copy of the programs, which one fault replaces. `undo` ends what a case has
    begun."""

    def __init__(self, world, options, undo):
        self.world, self.options, self.clients, self.undo = world, options, world.place(), undo
        self.seconds = options.seconds or (10 if options.long else 2)
        world.build = f"{world.work}/build"
        for program in PROGRAMS:
            os.makedirs(os.path.dirname(f"{world.build}/{program}"), exist_ok=True)
            shutil.copy(f"{BUILD}/{program}", f"{world.build}/{program}")
        run("chmod", "-R", "a+rX", world.build)

    def node(self, **sections):
        node = self.world.add(f"n{len(self.world.nodes)}", **sections)
        node.start()
        return node

    def cluster(self, **of_workers):
        """The cluster of tools/demo: a director and three workers."""
        route = {"method": "echo", "tags": {"role": "worker"}, "idempotent": True, "timeout": "10s", "try_timeout": "250ms"}
        director = self.node(cluster={"enabled": True}, director={"enabled": True, "routes": [route, {**route, "method": "sleep"}]})
        workers = [self.node(cluster={"enabled": True, "seeds": [director.addr], "tags": route["tags"]}, **of_workers) for _ in range(3)]
        until(lambda: director.total("pool", "conns_ready") >= 3, PATIENCE_S, "the director has its workers")
        return director, workers

    def background(self, *command):
        process = self.clients.popen(*command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.undo.callback(process.wait)
        self.undo.callback(process.kill)

    def bench(self, mode, node, *words):
        self.background(f"{BUILD}/tools/bench/rpcnet-bench", mode, node.addr, "--duration", 3600, "--spin", 0, *words)

    def load(self, node, *words, rate=RATE):
        def calls():
            return node.total("rpc", "requests") + node.total("forward", "calls")

        before = calls()
        self.bench("load", node, "--rate", rate, *words)
        until(lambda: calls() > before + rate / 4, PATIENCE_S, "calls arrive")

    def ctl(self, node, *words, user=None):
        """Runs rpcnetctl as on the node's machine."""
        become = ["setpriv", "--reuid", "65534", "--regid", str(user), "--clear-groups"] if user is not None else []
        command = [*node.place.enter, *become, f"{self.world.build}/tools/rpcnetctl", "--socket", node.socket, *words]
        return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)

    def doctor(self, node):
        """Returns the findings. Runs as a user who has only the group of the socket."""
        done = self.ctl(node, "doctor", "--json", "--seconds", str(self.seconds), user=os.stat(node.socket).st_gid)
        check(done.stdout.startswith("{"), f"doctor ended with {done.returncode}: {done.stderr}")
        answer = json.loads(done.stdout)
        findings = answer["findings"]
        for one in findings + answer["others"] if self.options.verbose else []:
            print(f"#   {node.name} {one['verdict']} {one['name']}: {one['found']}")
        wanted = EXIT_STATUS[findings[0]["verdict"]] if findings else 0
        check(done.returncode == wanted, f"exit status {done.returncode} for {findings[:1] or answer['others'][:1]}")
        return findings

    def names_first(self, node, name, *texts):
        """Without --long, other work on the machine may bring findings that rank higher for a while."""
        def is_first():
            nonlocal said
            findings = self.doctor(node)
            said = "{verdict} {name}: {found} | {wanted} | {command}".format(**findings[0]) if findings else "no finding"
            return findings and findings[0]["name"] == name and all(text in said for text in texts) and findings[0]

        said = ""
        finding, _ = until(is_first, timely(0), lambda: f"named first: {said}")
        check(finding["command"], f"no command: {said}")
        print(f"# {said}")


@fixture
def scene(world):
    with contextlib.ExitStack() as undo:
        yield Scene(world, PARSER.parse_intermixed_args(), undo)


# ---- the eleven faults ----


@long_case
def busy_core(scene):
    core = max(os.sched_getaffinity(0))
    node = scene.node(lcores={"cores": [core]})
    scene.load(node)
    scene.background("taskset", "-c", core, "sh", "-c", "while :; do :; done")
    scene.names_first(node, "pinning", "lcore 0", f"isolcpus={core}")


@long_case
def slow_worker(scene):
    """The worker runs for a tenth of each 100 ms, as under the CPU quota of a container."""
    director, workers = scene.cluster()
    pid, over = workers[1].pids()["dataplane"], threading.Event()

    def throttle():
        while not over.wait(0.01):
            os.kill(pid, signal.SIGSTOP)
            time.sleep(0.09)
            os.kill(pid, signal.SIGCONT)

    scene.load(director)
    thread = threading.Thread(target=throttle)
    thread.start()
    scene.undo.callback(thread.join)
    scene.undo.callback(over.set)
    scene.names_first(director, "workers", workers[1].id)


@long_case
def slow_method(scene):
    node = scene.node()
    scene.load(node)
    scene.load(node, "--method", "sleep", rate=200)
    scene.names_first(node, "latency", "the method sleep", "in its handler")


@case
def clients_reconnect(scene):
    node = scene.node()
    scene.load(node)
    scene.bench("handshake", node, "--rate", 100, "--connections", 16)
    until(lambda: node.total("quic", "conns_closed") > 20, PATIENCE_S, "connections come and go")
    scene.names_first(node, "handshakes", "clients keep reconnecting")


@long_case
def lcores_spin(scene):
    node = scene.node(lcores={"idle": "spin"})
    scene.load(node)
    scene.names_first(node, "spin", "lcores.idle: adaptive", "rpcnetctl reload")


@case
def four_connections(scene):
    node = scene.node(limits={"connections": 4})
    scene.load(node)
    for _ in range(6):
        scene.background(f"{BUILD}/tests/system/steady", node.addr)
    until(lambda: node.total("quic", "conns_accepted") >= 4, PATIENCE_S, "all connections are in use")
    scene.names_first(node, "limits", "limits.connections = 4", "limits.connections: 8", "restart")


@case
def certificate_ends(scene):
    certs = f"{scene.world.work}/two-days"
    run("tools/certs", "--days", 2, certs)
    node = scene.node(tls={"cert": f"{certs}/node.crt", "key": f"{certs}/node.key"})
    scene.load(node)
    scene.names_first(node, "certificate", "broken", "expires in 2.0 days", f"{certs}/node.crt")
    check("\nbroken certificate: the certificate expires in 2.0 days\n" in node.ctl("status"), "status lacks the finding")


@long_case
def member_lost(scene):
    director, workers = scene.cluster()
    scene.load(director)
    workers[2].kill()
    until(lambda: director.sees(workers[2], "failed"), PATIENCE_S, "the worker has failed")
    scene.names_first(director, "cluster", workers[2].id)


@long_case
def small_pool(scene):
    """More than 10 calls are in flight, and the connections to the workers have room for 9."""
    director, _ = scene.cluster(quic={"max_concurrent_streams": 3})
    director.configure(director={"connections_per_worker": 1})
    director.ctl("reload")
    scene.load(director, "--method", "sleep")
    scene.names_first(director, "pool", "director.connections_per_worker: 2", "rpcnetctl reload")


@long_case
def file_changed(scene):
    node = scene.node()
    scene.load(node)
    node.configure(rpc={"request_timeout": "20s"})
    scene.names_first(node, "config", "rpc.request_timeout", "rpcnetctl reload")


@long_case
def programs_upgraded(scene):
    node, program = scene.node(), f"{scene.world.build}/dataplane/rpcnet-dataplane"
    scene.load(node)
    os.replace(shutil.copy(program, f"{program}.new"), program)
    until(lambda: node.ask("status")["restart_due"], PATIENCE_S, "the node notices the new program")
    scene.names_first(node, "upgrade", "a restart is due")


# ---- mistakes of a cluster's second day ----


@case
def address_mistyped(scene):
    """The worker is a member, because cluster.peers lets it in. It refutes each suspicion."""
    ca = f"{scene.world.certs}/node.crt"
    member = {"enabled": True, "gossip_interval": "200ms", "probe_timeout": "200ms", "peers": ["dns:localhost"]}
    director = scene.node(tls={"ca": ca}, cluster=member)
    good, typo = (scene.node(tls={"ca": ca}, cluster={**member, "seeds": [director.addr], **more}) for more in ({}, {"advertise_addr": "10.88.7.7:8080"}))
    until(lambda: "unreachable" in director.ask("status")["cluster"], PATIENCE_S, "the director notices")
    scene.names_first(director, "cluster", "broken", f"gossips from {typo.place.ip4}", "10.88.7.7:8080")
    scene.names_first(typo, "cluster", "broken", "do not reach this node at 10.88.7.7:8080")
    check("gets no calls" in director.log() and "do not reach" in typo.log() and "do not reach" not in good.log() + director.log(), "the logs")
    check("rpcnet.swim" not in director.ctl("members"), "members prints internal tags")
    typo.stop()
    typo.configure(cluster={"advertise_addr": typo.addr})
    typo.start()
    until(lambda: not any({"unreachable", "unreached_at"} & node.ask("status")["cluster"].keys() for node in (director, good, typo)), PATIENCE_S, "all is well")


@case
def socket_deleted(scene):
    node = scene.node()
    os.unlink(path := f"{node.directory}/run/app.sock")
    scene.names_first(node, "node", "broken", f"{path} was deleted")
    until(lambda: f"{path} was deleted" in node.log(), PATIENCE_S, "the log names the socket")


BURSTS = """
import concurrent.futures, sys, rpcnet
with rpcnet.Client(sys.argv[1], ca=sys.argv[2], server_name="localhost") as client, concurrent.futures.ThreadPoolExecutor(8) as pool:
    while True:
        for callers in 8, *[1] * 24:
            list(pool.map(lambda _: client.call("job"), range(callers)))
"""


@long_case
def bursts_wait(scene):
    """Most calls do not wait, so the queue is a small part of the mean."""
    director = scene.node(cluster={"enabled": True}, director={"enabled": True, "routes": [{"method": "job", "tags": {"role": "worker"}}]})
    worker = scene.node(cluster={"enabled": True, "seeds": [director.addr], "tags": {"role": "worker"}})
    scene.undo.enter_context(one_place(worker, "job", 0.03))
    until(lambda: director.total("pool", "conns_ready") >= 1, PATIENCE_S, "the director has its worker")
    scene.background(sys.executable, "-c", BURSTS, director.addr, f"{scene.world.certs}/node.crt")
    until(lambda: director.total("forward", "calls") > 50, PATIENCE_S, "calls arrive")
    said = " ".join(finding["found"] for finding in scene.doctor(director) if finding["name"] == "latency")
    check("queue" in said and "slowly" not in said, said)


# ---- no fault ----


@long_case
def healthy_cluster(scene):
    """Each run looks at all four nodes."""
    director, workers = scene.cluster()
    scene.load(director, "--connections", 4)
    time.sleep(2)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        runs = [sum(threads.map(scene.doctor, [director, *workers]), []) for _ in range(scene.options.runs)]
    print(f"# {sum(map(bool, runs))} of {len(runs)} runs had a finding")
    check(not any(runs), [f"{f['name']}: {f['found']}" for findings in runs for f in findings[:1]])


@case
def report_has_no_secret_and_no_client(scene):
    secret, path = f"{scene.world.work}/secret", f"{scene.world.work}/report.txt"
    node = scene.node(node={"secret_file": secret})
    scene.load(node)
    check(scene.ctl(node, "report", "--quick", path).returncode == 0, "no report")
    check(os.stat(path).st_mode & 0o777 == 0o600, "others can read the report")
    plain, full = Path(path).read_text(encoding="utf-8"), scene.ctl(node, "report", "--quick", "--addresses").stdout
    for text in ("tcp_buffers", "data plane   serving", '"limits.connections"', "cipher suite", "counters after", "rx_datagrams"):
        check(text in plain, f"the report lacks {text}")
    check(f"{scene.clients.ip4}:" in full, "--addresses does not show the client")
    check(not re.search(rf"{re.escape(scene.clients.ip4)}\b", plain), "the report shows the client")
    words = [word for file in (secret, f"{scene.world.certs}/node.key") for word in Path(file).read_text(encoding="utf-8").split() if len(word) >= 32]
    check(len(words) >= 3 and not any(word in full for word in words), "the report has a secret")


@case
def no_node_is_broken_and_no_access_is_not_known(scene):
    node = scene.node()
    done = scene.ctl(node, "doctor", user=65534)
    check(done.returncode == 3 and "may not use the node's admin socket" in done.stdout, f"{done.returncode}: {done.stdout}")
    node.end()
    done = scene.ctl(node, "doctor")
    check(done.returncode == 2 and done.stdout.split()[:5] == ["broken", "node", "no", "node", "is"], f"{done.returncode}: {done.stdout}")
    check("udp_buffers" in done.stdout.partition("\nfine")[2], f"the machine was not checked: {done.stdout}")


MADE_UP = """
mount -t tmpfs none /proc/sys; mount -t tmpfs none /var/lib
mkdir -p /proc/sys/net/netfilter; cd /proc/sys/net/netfilter
echo 900 >nf_conntrack_count; echo 1000 >nf_conntrack_max
for words in conntrack 'conntrack --fix' --undo; do
  "$0" --socket none doctor $words && status=0 || status=$?
  echo "status $status, limit $(cat nf_conntrack_max)"
done
"""


@case
def fix_measures_again_and_undo_puts_back(scene):
    said = run("unshare", "--mount", "sh", "-ec", MADE_UP, f"{scene.world.build}/tools/rpcnetctl")
    steps = ("slow *conntrack --fix*status 1, limit 1000", "echo 2000 > *900 of at most 2000*status 0, limit 2000", "echo 1000 > *status 0, limit 1000")
    check(fnmatch.fnmatch(said, "\n".join(steps) + "\n"), said)


if __name__ == "__main__":
    sys.exit(main(PARSER))
