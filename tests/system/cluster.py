#!/usr/bin/env python3
"""usage: tests/system/cluster.py [--long] [--jobs N] [CASE...]

Clusters of real nodes, each in a network namespace of its own. Checks how members see each other,
and how a node ends. Also what a director does while its workers die, freeze, are cut off, drained
and joined. --long: 20,000 calls a second for 60 s instead of 2,000 for 32 s, a cluster of 100
nodes, and bounds on how soon members notice a change.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/cluster.py faults_idempotent
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import signal
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from call_all import from_each  # noqa: E402
from cases import case, long_case, main, note  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, TIMED, check, timely, until  # noqa: E402

# ---- nodes ----


def start(world, name, seeds=(), role="worker", **sections):
    cluster = {"enabled": True, "tags": {"role": role}, "seeds": [n.addr for n in seeds]}
    node = world.add(name, cluster={**cluster, **sections.pop("cluster", {})}, **sections)
    node.start()
    return node


def all_see(nodes, state="alive"):
    return all(a.sees(b, state) for a in nodes for b in nodes if a is not b)


def are_even(calls):
    """A director gives fewer calls to an lcore that has to wait for a processor."""
    return min(calls) / sum(calls) > (0.35 if TIMED else 0.1)


def three(world):
    nodes = [start(world, "n0")]
    nodes += [start(world, f"n{i}", nodes[:1]) for i in (1, 2)]
    until(lambda: all_see(nodes), PATIENCE_S, "all know all")
    return nodes


def director(world, workers, grace="60s", **route):
    routes = [{"method": "echo", "tags": {"role": "worker"}, "timeout": f"{timely(10)}s", **route}]
    handshakes = {} if TIMED else {"quic": {"handshake_timeout": "2m", "signature_timeout": "2m"}}  # a starved control signs late
    first = start(world, "director", role="director", director={"enabled": True, "routes": routes, "grace": grace}, **handshakes)
    nodes = [start(world, f"w{i}", [first]) for i in range(workers)]
    until(lambda: len(workers_of(first)) == workers and first.total("pool", "conns_ready") >= workers, PATIENCE_S, "the director has its workers")
    return first, nodes


def workers_of(node):
    return [w["id"] for w in node.try_ask("workers", "echo").get("workers", [])]


def from_client(world, program, *args):
    """Starts one of our programs in the network namespace that all clients of this world share."""
    if not hasattr(world, "clients"):
        world.clients = world.place()
    return world.clients.popen(f"{BUILD}/{program}", *args, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def client(world, to, seconds, rate, method="echo", connections=4, tls=None):
    """Starts rpcnet-bench; result() waits for its figures. tls: has the client's certificate."""
    certificate = ["--cert", tls["cert"], "--key", tls["key"]] if tls else []
    return from_client(world, "tools/bench/rpcnet-bench", "load", to.addr, "--rate", rate, "--duration", seconds, "--connections", connections,
                       "--method", method, "--timeout", timely(12), "--warmup", 1, "--json", "--quiet", *certificate)


def result(process):
    out, err = process.communicate(timeout=3 * PATIENCE_S)
    check(process.returncode in (0, 1) and out.strip().startswith("{"), f"rpcnet-bench ended with {process.returncode}: {err[-300:]}")
    return json.loads(out)


@contextlib.contextmanager
def again_and_again(start_bench):
    """Runs rpcnet-bench until the block is over, however long that takes. Yields a list that gets the figures of each run."""
    def repeat():
        while not (runs and over.is_set()):
            runs.append(result(start_bench()))

    runs, over = [], threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        repeats = pool.submit(repeat)
        try:
            yield runs
        finally:
            over.set()
        repeats.result()


def total(runs, figure):
    return sum(r[figure] for r in runs)


def ask(world, to, method, text):
    """Makes one call. Returns what tests/system/ask prints."""
    out, err = from_client(world, "tests/system/ask", to.addr, method, text).communicate(timeout=PATIENCE_S)
    check(out.startswith("{"), f"ask: {err[-300:]}")
    return json.loads(out)


# ---- membership ----


@case
def members_come_and_go(world):
    """Nodes join with one seed. A dead node is suspect within 3 s, then Failed, then back. Tags and
    leaving are seen by the others."""
    a, b, c = three(world)
    c.kill()
    note(f"suspect after {until(lambda: a.sees(c, 'suspect') or a.sees(c, 'failed'), timely(3), 'a dead node is suspect')[1]:.1f} s")
    note(f"failed after {until(lambda: a.sees(c, 'failed'), timely(20), 'and has failed')[1]:.1f} s more")
    c.start()
    note(f"back after {until(lambda: a.sees(c, 'alive') and b.sees(c, 'alive'), timely(5), 'and is back')[1]:.1f} s")
    b.ctl("tag", "set", "zone", "z1")
    until(lambda: a.members()[b.id]["tags"].get("zone") == "z1", timely(3), "a tag is known")
    b.ctl("tag", "unset", "zone")
    until(lambda: "zone" not in a.members()[b.id]["tags"], timely(3), "and known to be gone")
    names = [e["event"] for e in a.events()]
    for name in ("joined", "suspected", "failed", "recovered", "tags_updated"):
        check(name in names, f"no event {name} in {names}")
    b.ctl("leave")
    until(lambda: a.sees(b, "left"), timely(3), "who left is known")


@case
def control_comes_back(world):
    """Control dies. No member takes the node for suspect, and it finds its cluster again from the
    state file, even without seeds."""
    a, b, c = three(world)
    b.stop()
    state = f"{b.directory}/members.json"
    b.configure(cluster={"state_file": state})
    b.start()
    until(lambda: all_see([a, b, c]), PATIENCE_S, "all know all")
    until(lambda: os.path.exists(state), PATIENCE_S, "the state is on the disk")
    b.configure(cluster={"seeds": []})
    os.kill(b.pids()["control"], signal.SIGKILL)
    note(f"knows all after {until(lambda: b.sees(a, 'alive') and b.sees(c, 'alive'), timely(5), 'it knows its cluster')[1]:.1f} s")
    check(a.sees(b, "alive") and c.sees(b, "alive"), "held for suspect meanwhile")
    check("suspected" not in [e["event"] for e in a.events() if e["id"] == b.id], "was held for suspect")
    own = b.total("gossip", "own_acks") + b.total("gossip", "answers")
    check(own > 0, "answered nobody")
    with open(state, "r+b") as f:
        f.write(b"damaged")
    os.kill(b.pids()["control"], signal.SIGKILL)
    until(lambda: b.try_ask("members"), PATIENCE_S, "a damaged file is no reason not to start")
    check("is not used" in b.log(), "nothing is said of the damage")


@case
def names_lead_to_members(world):
    """A seed's name is unknown at first, then has a dead address, then a live one too. A process
    of its own looks it up, and may die. rpcnetctl join and rpcnet-bench take names too."""
    zone, dns = Path(world.work, "zone.json"), world.place()

    def publish(names):
        zone.with_suffix(".new").write_text(json.dumps(names))
        zone.with_suffix(".new").rename(zone)

    publish({})
    server = dns.popen("tests/system/lib/name_server", zone)
    try:
        a, c = start(world, "a"), start(world, "c")
        b = world.add("b", cluster={"enabled": True, "seeds": ["seeds.test:8080"]})
        b.place.ask_for_names(dns, world.work)
        b.start()
        until(lambda: "seeds.test cannot be looked up" in b.log(), PATIENCE_S, "an unknown name is reported")
        check("resolve" not in a.pids(), "a node without names has a resolver")
        status = Path(f"/proc/{b.pids()['resolve']}/status").read_text()
        for line in ("Uid:\t59803", "CapPrm:\t0000000000000000", "Seccomp:\t2"):
            check(line in status, f"the resolver lacks {line}")
        os.kill(b.pids()["resolve"], signal.SIGKILL)
        publish({"seeds.test": ["10.88.9.9", b.place.ip4, a.place.ip4], "other.test": [c.place.ip4]})
        note(f"joined after {until(lambda: all_see([a, b]), PATIENCE_S, 'the name leads to a member')[1]:.1f} s")
        check(b.log().count("cannot be looked up") == 1 and "has an address now" in b.log(), f"the log: {b.log()}")

        ctl = [f"{BUILD}/tools/rpcnetctl", "--socket", b.socket, "join"]
        mistyped = b.place.popen(*ctl, "othr.test:8080", stderr=subprocess.PIPE, text=True)
        check("othr.test: Name or service not known" in mistyped.communicate()[1] and mistyped.returncode == 1, "a mistyped name is joined")
        b.place.run(*ctl, "other.test:8080")
        until(lambda: b.sees(c, "alive"), PATIENCE_S, "a name is joined")
        b.place.run(f"{BUILD}/tools/bench/rpcnet-bench", "latency", "other.test:8080", "--duration", 0.1, "--warmup", 0)

        resolver = b.pids()["resolve"]
        os.kill(b.pids()["control"], signal.SIGKILL)
        until(lambda: b.pids().get("resolve", resolver) != resolver and not Path(f"/proc/{resolver}").exists(), PATIENCE_S, "the next control has the only resolver")
        until(lambda: b.sees(a, "alive"), PATIENCE_S, "and finds the cluster again")
    finally:
        server.kill()
        server.wait()


@case
def one_id_for_two_nodes_is_reported(world):
    """The mistake that is easily made with one file for all workers."""
    first = start(world, "first")
    twins = [start(world, name, [first], cluster={"node_id": "twin"}) for name in ("a", "b")]
    until(lambda: any("has the id twin too" in node.log() for node in twins), PATIENCE_S, "a warning")
    check("has the id" not in first.log(), "a node without a twin warns")


def with_certificates(world, **tls):
    """Returns the options of a node of the cluster, and those of a stranger. Both certificates are
    of tls.ca, but only the first is in cluster.peers."""
    own, other = os.path.join(world.work, "tls"), os.path.join(world.work, "other")
    subprocess.run(["tools/certs", other], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    text = subprocess.run(["openssl", "x509", "-in", f"{own}/node.crt", "-noout", "-fingerprint", "-sha256"], check=True, stdout=subprocess.PIPE, text=True).stdout
    with open(f"{world.work}/both.crt", "w") as both:
        both.write(open(f"{own}/node.crt").read() + open(f"{other}/node.crt").read())
    tls = {"ca": f"{world.work}/both.crt", **tls}
    node = {"tls": tls, "cluster": {"peers": ["sha256:" + text.strip().split("=")[1]]}}
    return node, {"tls": {**tls, "cert": f"{other}/node.crt", "key": f"{other}/node.key"}, "cluster": {"ca": tls["ca"]}}


@case
def strangers_are_not_heard(world):
    """Clients need a certificate, and only the cluster's own certificate allows gossip. The
    cluster's nodes find each other; a node with another certificate stays outside."""
    member, other = with_certificates(world, require_client_cert=True)
    nodes = [start(world, "n0", **member)]
    nodes.append(start(world, "n1", nodes, **member))
    until(lambda: all_see(nodes), PATIENCE_S, "they know each other")
    stranger = start(world, "stranger", nodes[:1], **other)
    until(lambda: nodes[0].total("gossip", "forbidden") > 2, PATIENCE_S, "the stranger is refused")
    check(stranger.id not in nodes[0].members() and stranger.id not in nodes[1].members(), "the stranger was heard")


@case
def nodes_show_certificates_and_clients_need_none(world):
    """cluster.peers without tls.require_client_cert: the nodes find each other, and a
    client without a certificate is served."""
    member, other = with_certificates(world)
    nodes = [start(world, "n0", **member)]
    nodes.append(start(world, "n1", nodes, **member))
    until(lambda: all_see(nodes), PATIENCE_S, "they know each other")
    check(ask(world, nodes[0], "echo", "hello").get("ok") == b"hello".hex(), "a client without a certificate is not served")
    # The node dials the stranger, but refuses its certificate. Otherwise the stranger would become
    # a member.
    stranger = start(world, "stranger", nodes[:1], **other)
    nodes[0].ctl("join", stranger.addr)
    until(lambda: nodes[0].total("gossip", "forbidden") > 2, PATIENCE_S, "the stranger is refused")
    until(lambda: nodes[0].total("gossip", "asks_refused") > 0, PATIENCE_S, "the stranger is not asked")
    check(stranger.id not in nodes[0].members(), "the stranger is a member")


# ---- access rules ----


def issue(world, name, names):
    """Makes a certificate with these names. The first call also makes the CA. Returns the keys for
    a node's section tls."""
    def made(what):
        return os.path.join(world.work, what)

    def request(*args):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "2", *args], check=True, stderr=subprocess.DEVNULL)

    if not os.path.exists(made("ca.crt")):
        request("-subj", "/CN=ca", "-keyout", made("ca.key"), "-out", made("ca.crt"))
    request("-CA", made("ca.crt"), "-CAkey", made("ca.key"), "-subj", f"/CN={name}", "-addext", f"subjectAltName={names}",
            "-addext", "basicConstraints=critical,CA:FALSE", "-keyout", made(f"{name}.key"), "-out", made(f"{name}.crt"))
    return {"cert": made(f"{name}.crt"), "key": made(f"{name}.key"), "ca": made("ca.crt")}


def by_ctl(world, to, tls, method):
    """Calls a method with the certificate of tls, if there is one. Returns what rpcnetctl prints."""
    own = ["--cert", tls["cert"], "--key", tls["key"]] if tls else []
    call = from_client(world, "tools/rpcnetctl", "call", "--to", to.addr, "--ca", f"{world.work}/ca.crt", *own, method, "hello")
    return "".join(call.communicate()).strip()


def resumed(world, to, tls, method):
    """Makes the call over two connections of openssl, the second with the session ticket of the
    first. Returns the answer on the second connection."""
    def whole(path, end):
        text = Path(path).read_text(errors="replace") if os.path.exists(path) else ""
        return re.search(end, text) and text

    request = struct.pack("<QQ", 1, len(method)) + method.encode() + struct.pack("<Q5s", 5, b"hello")
    ticket = f"{world.work}/ticket-{to.name}-{os.path.basename(tls['cert']) if tls else ''}-{method}"
    own = ["-cert", tls["cert"], "-key", tls["key"]] if tls else []
    for session in ("-sess_out", "-sess_in"):
        words = ["openssl", "s_client", "-quic", "-alpn", "h3", "-connect", to.addr, *own, session, ticket]
        with open(f"{ticket}.out", "wb") as out, world.clients.popen(*words, stdin=subprocess.PIPE, stdout=out, stderr=subprocess.DEVNULL, bufsize=0) as peer:
            try:
                peer.stdin.write(request)
                answer, _ = until(lambda: whole(f"{ticket}.out", "hello|olleh|Permission denied: "), PATIENCE_S, "openssl gets an answer")
                saved, _ = until(lambda: whole(ticket, "END SSL SESSION"), PATIENCE_S, "openssl gets a ticket")
            finally:
                peer.kill()
        Path(ticket).write_text(saved)  # openssl may have begun to write another
    return answer


@case
def certificates_say_who_may_call(world):
    """Nodes and clients have certificates of one CA. A node and a director have the same rules, for
    clients by SPIFFE ID, by DNS name and by SHA-256. Each client calls each method at both, on a new
    and on a resumed connection. Then the rules change under load."""
    at = "IP:10.88.0.2,IP:10.88.0.3,IP:10.88.0.4"
    nodes = {"peers": ["spiffe://example.org/nodes/*"]}
    billing, web = issue(world, "billing", "URI:spiffe://example.org/billing/api"), issue(world, "web", "DNS:web.example.org")
    pinned, other = issue(world, "pinned", "DNS:pinned"), issue(world, "other", "URI:spiffe://example.org/billing-2/api,DNS:example.org")
    digits = subprocess.run(["openssl", "x509", "-in", pinned["cert"], "-noout", "-fingerprint", "-sha256"], check=True, capture_output=True, text=True).stdout
    rules = [{"method": "echo", "clients": ["spiffe://example.org/billing/*"]}, {"method": "re*", "clients": ["dns:*.example.org"]},
             {"method": "binary_echo", "clients": ["dns:nobody", "sha256:" + digits.strip().split("=")[1]]}]
    first = start(world, "director", role="director", tls=issue(world, "director", f"URI:spiffe://example.org/nodes/director,{at}"), cluster=nodes,
                  rpc={"access": rules}, director={"enabled": True, "routes": [{"method": "*", "tags": {"role": "worker"}}]})
    worker = start(world, "worker", [first], tls=issue(world, "worker", f"URI:spiffe://example.org/nodes/worker,{at}"), cluster=nodes,
                   rpc={"access": [{"method": "*", "clients": ["spiffe://example.org/nodes/director"]}]})
    alone = start(world, "alone", role="none", tls=issue(world, "alone", f"URI:spiffe://example.org/nodes/alone,{at}"), cluster=nodes, rpc={"access": rules})
    until(lambda: len(workers_of(first)) == 1, PATIENCE_S, "the director knows its worker")

    clients = {"billing": billing, "web": web, "pinned": pinned, "other": other, "without a certificate": None}
    allowed = {"echo": ["billing"], "reverse": ["web"], "binary_echo": ["pinned"], "fail": list(clients)}  # there is no rule for fail
    answers = {"echo": "hello", "reverse": "olleh", "binary_echo": "hello", "fail": "Stream error: hello"}
    table = [(how, node, who, method) for how in (by_ctl, resumed) for node in (alone, first) for who in clients for method in allowed]
    world.clients = world.place()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        found = list(pool.map(lambda row: row[0](world, row[1], clients[row[2]], row[3]), table))
    for (how, node, who, method), got in zip(table, found):
        may = who in allowed[method]
        wanted, unwanted = (answers[method], "Permission denied") if may else (f"Permission denied: {method}", answers[method])
        check(wanted in got and unwanted not in got, f"{how.__name__}, {method} of client {who} at {node.name}: {got[-200:]!r}, wanted {wanted!r}")
    note(f"{len(table)} calls: {len(clients)} clients, {len(allowed)} methods, directly and forwarded, on new and on resumed connections")
    # A resumed call is made twice.
    refused = sum(who not in allowed[method] for _, node, who, method in table if node is alone) * 3 // 2
    for node in (alone, first):
        node.await_counters()
        check(node.total("rpc", "errors_denied") == refused, f"{node.name} counts {node.total('rpc', 'errors_denied')} refused calls, not {refused}")
        # Connections between director and worker may be resumed too.
        between = sum(n.total("quic", "conns_dialled") for n in (first, worker)) if node is first else 0
        check(0 <= node.total("quic", "conns_resumed") - len(clients) * len(allowed) <= between, f"{node.name}: {node.total('quic', 'conns_resumed')} connections resumed")
    check(by_ctl(world, worker, billing, "echo") == "rpcnetctl: Permission denied: echo", "the worker answers a client itself")

    answered = first.total("forward", "answered")
    with client(world, first, 3600, 50, connections=1, tls=billing) as calls, contextlib.ExitStack() as undo:
        undo.callback(calls.kill)
        until(lambda: first.total("forward", "answered") > answered + 50, PATIENCE_S, "the client has begun")
        accepted, refused = first.total("quic", "conns_accepted"), first.total("rpc", "errors_denied")
        first.configure(rpc={"access": [{"method": "echo", "clients": ["dns:web.example.org"]}]})
        check(first.ctl("reload") is not None, "no reload")
        until(lambda: first.total("rpc", "errors_denied") > refused + 10, PATIENCE_S, "the open connection is refused")
        check(first.total("quic", "conns_accepted") == accepted, "the client has connected again")
    check(result(client(world, first, 1, 50, connections=1, tls=billing))["errors"] > 10, "the client does not get the refusals")
    check(by_ctl(world, first, web, "echo") == "hello", "the new rule allows nobody")


# ---- the end ----


@case
def drain_finishes_calls(world):
    """A drained node first tells the others that it leaves, then refuses new calls. It answers the
    call that it had begun, is ready until then, and ends with status 0. Neither a first SIGTERM nor
    the death of control cuts that short."""
    def health(page):
        return node.place.run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--noproxy", "*", f"127.0.0.1:9464/health/{page}")

    node = start(world, "n0", http={"enabled": True}, node={"drain_timeout": "1h"})
    until(lambda: node.try_ask("members"), PATIENCE_S, "it takes part")
    begun = world.place().popen(f"{BUILD}/tools/rpcnet-call", "--stream", node.addr, "echo_stream", stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    begun.stdin.write(b"before\n")
    check(begun.stdout.readline() == b"before\n", "the call does not begin")
    check(health("accepts") == "200", "it does not accept clients")
    node.ctl("drain")
    until(lambda: health("accepts") == "503", timely(2), "it accepts no clients")
    node.process.terminate()  # as systemd does after that
    os.kill(node.pids()["control"], signal.SIGKILL)

    def refusal():
        """librpcnet tries again until the call's time is over, and then gives the reason."""
        return from_client(world, "tools/rpcnetctl", "call", "--to", node.addr, "--ca", f"{world.certs}/node.crt", "--server-name", "localhost",
                           "--seconds", 1, "echo", "new").communicate(timeout=PATIENCE_S)[1]

    until(lambda: "shutting down" in refusal(), timely(15), refusal)
    until(lambda: node.log().count("cluster: leaving") == 2 and node.try_ask("status"), PATIENCE_S, lambda: f"the second control process leaves too: {node.log()}")
    check(health("ready") == "200", "it is not ready, although it has a call")
    check(begun.poll() is None, "the call has ended before the node refused others")
    answer = begun.communicate(b"after\n", timeout=PATIENCE_S)[0]
    check((begun.returncode, answer) == (0, b"after\n"), f"the call that it had begun got {answer}")
    until(lambda: node.process.poll() is not None, PATIENCE_S, "it ends")
    check(node.process.returncode == 0, f"ended with {node.process.returncode}")


# ---- the director ----


@case
def calls_are_spread(world):
    """Round robin over three workers: each gets its share, and the director answers no call
    itself."""
    first, nodes = director(world, 3, strategy="round_robin")
    r = result(client(world, first, 3, 300))
    check(r["errors"] == 0, f"{r['errors']} errors")
    for node in first, *nodes:
        node.await_counters()
    counts = [n.total("rpc", "requests") for n in nodes]
    note(f"calls {counts}, director {first.total('forward', 'answered')} forwarded, p99 {r['p99_us']} us")
    check(min(counts) > 0.9 * max(counts), f"calls {counts}")
    check(first.total("rpc", "requests") == 0, "the director answered itself")


@case
def calls_reach_every_lcore(world):
    """A director and three workers with two lcores each. Answers reach the lcore that dialled, and
    both lcores of each worker get half of its calls."""
    def each(node, group, name):
        return [lcore[group][name] for lcore in node.counters()]

    two = {"lcores": {"count": 2}}
    routes = [{"method": "echo", "tags": {"role": "worker"}, "strategy": "round_robin"}]
    first = start(world, "director", role="director", director={"enabled": True, "routes": routes}, **two)
    nodes = [start(world, f"w{i}", [first], **two) for i in range(3)]
    until(lambda: each(first, "pool", "conns_ready") == [3, 3], PATIENCE_S, "both lcores have dialled each worker")
    until(lambda: all_see([first, *nodes]), PATIENCE_S, "all know all")
    # The kernel chooses a client's lcore by its port. So start clients until both lcores have four.
    clients, accepted = [[], []], each(first, "quic", "conns_accepted")
    for _ in range(60):
        if min(map(len, clients)) == 4:
            break
        new = client(world, first, 5 * PATIENCE_S, 300, connections=1)
        until(lambda: each(first, "quic", "conns_accepted") > accepted, PATIENCE_S, "a client has connected")
        now = each(first, "quic", "conns_accepted")
        own = clients[0 if now[0] > accepted[0] else 1]
        accepted = now
        own.append(new)
        if len(own) > 4:
            own.pop().kill()

    def counts():
        return {n: [each(n, *of) for of in (("rpc", "requests"), ("lcore", "handoff_rx"), ("net", "rx_udp"), ("forward", "calls"))] for n in [first, *nodes]}

    before = counts()

    def enough():
        now = counts()
        return all(sum(now[n][0]) > sum(before[n][0]) + 2400 and sum(now[n][2]) > sum(before[n][2]) + 500 for n in nodes) and now

    after, _ = until(enough, PATIENCE_S, "each worker gets 2,400 calls and 500 datagrams", 0.5)
    for process in clients[0] + clients[1]:
        process.kill()
    for node in [first, *nodes]:
        calls, handed, datagrams, forwarded = [[b - a for a, b in zip(*both)] for both in zip(before[node], after[node])]
        note(f"{node.name}: calls by lcore {forwarded if node is first else calls}, {sum(handed)} of {sum(datagrams)} datagrams handed over")
        # Gossip is handed over at a fixed rate, while a busy machine packs more calls into a datagram.
        few = sum(handed) < 0.1 * sum(datagrams) and (not TIMED or sum(handed) < 0.02 * max(sum(datagrams), sum(calls)))
        check(sum(datagrams) > 500 and few, f"{node.name}: {handed} of {datagrams} datagrams were handed over")
        check(node is first or are_even(calls), f"{node.name}: calls {calls}")


@case
def one_lcore_reaches_both_of_a_worker(world):
    """A director with one lcore and two connections to a worker with two lcores. Each lcore of the
    worker gets half of the calls."""
    routes = [{"method": "echo", "tags": {"role": "worker"}}]
    first = start(world, "director", role="director", director={"enabled": True, "routes": routes, "warm_connections": 2})
    worker = start(world, "w0", [first], lcores={"count": 2})
    until(lambda: first.total("pool", "conns_ready") == 2, PATIENCE_S, "two connections")
    r = result(client(world, first, 2, 500))
    worker.await_counters()
    calls = [lcore["rpc"]["requests"] for lcore in worker.counters()]
    note(f"calls by lcore {calls}")
    check(r["errors"] == 0 and are_even(calls), f"{r['errors']} errors, calls {calls}")


@case
def nobody_there_is_said_at_once(world):
    """Without workers, and after the grace, each call gets an error at once. With the first worker calls succeed."""
    first, _ = director(world, 0, grace="10ms")
    r = result(client(world, first, 2, 100))
    check(r["errors"] > 0 and r["calls"] == 0, f"{r['calls']} calls, {r['errors']} errors")
    other = start(world, "other", [first], role="other")
    reasons = [{"id": other.id, "addr": other.addr, "why": "has the tag role=other, not worker"}]
    until(lambda: first.try_ask("workers", "echo").get("others") == reasons, PATIENCE_S, "the director says why a member gets no calls")
    start(world, "late", [first])
    until(lambda: len(workers_of(first)) == 1 and first.total("pool", "conns_ready"), PATIENCE_S, "it has the worker")
    r = result(client(world, first, 2, 100))
    check(r["errors"] == 0, f"{r['errors']} errors")


@case
def call_all_asks_everybody(world):
    """A call to every worker returns an answer from each. A dead worker gives an error within the
    route's timeout, and the others answer. Other methods are forwarded."""
    every = [{"method": "echo", "call_all": True, "timeout": "2s" if TIMED else "30s"}, {"method": "rev*"}]
    first = start(world, "director", role="director", director={"enabled": True, "routes": every, "grace": "10ms"})
    check(ask(world, first, "echo", "x").get("error", "").endswith("No workers available"), "an answer without workers")
    nodes = [start(world, f"w{i}", [first]) for i in range(3)]
    until(lambda: len(workers_of(first)) == 3 and first.total("pool", "conns_ready") >= 3, PATIENCE_S, "the director has its workers")
    check(first.ask("workers", "echo")["strategy"] == "call_all", "another strategy")
    answer = ask(world, first, "echo", "hello")
    note(f"three answers after {answer['ms']} ms")
    check(from_each(answer) == {n.id: ("ok", b"hello") for n in nodes}, f"{from_each(answer)}")
    check(list(from_each(answer)) == workers_of(first), "another order than that of the snapshot")
    check(ask(world, first, "reverse", "hello")["ok"] == b"olleh".hex(), "not forwarded")
    nodes[1].kill()
    answer = ask(world, first, "echo", "again")
    found = from_each(answer)
    how, why = found.pop(nodes[1].id, ("error", "already known to be dead"))
    note(f"one killed: after {answer['ms']} ms, its part: {why}")
    check(how == "error" and answer["ms"] < 1000 * timely(2.5), f"{how} after {answer['ms']} ms")
    check(found == {n.id: ("ok", b"again") for n in (nodes[0], nodes[2])}, f"{found}")
    until(lambda: len(workers_of(first)) == 2, PATIENCE_S, "who is dead is a worker no more")
    until(lambda: len(from_each(ask(world, first, "echo", "two"))) == 2, timely(0), "two answers")
    first.await_counters()
    figures = {n: first.total("call_all", n) for n in ("calls", "answered", "asked", "good", "late", "broken", "unreached", "errors_no_worker", "in_flight", "asks")}
    note(f"director: {figures}")
    check(figures["in_flight"] == figures["asks"] == 0, "something is left")


@case
def workers_restart_in_turn(world):
    """Each worker is stopped and started again, one after the other, under 1,000 calls and 100 new
    connections a second. No call fails, and no client loses its connection."""
    seconds, restarts = (160, 40) if LONG else (15, 3)
    first, nodes = director(world, 3)
    steady = from_client(world, "tests/system/steady", first.addr)
    words = f"--connections 50 --rate 100 --duration {seconds} --timeout {timely(10)} --json --quiet"
    with contextlib.ExitStack() as stack:
        load = stack.enter_context(again_and_again(lambda: client(world, first, seconds, 1000, connections=20)))
        until(lambda: first.total("forward", "answered") > 1000, PATIENCE_S, "the calls have begun")
        opened = stack.enter_context(again_and_again(lambda: from_client(world, "tools/bench/rpcnet-bench", "handshake", first.addr, *words.split())))
        began = time.monotonic()
        for worker in itertools.islice(itertools.cycle(nodes), restarts):
            check(worker.stop() == 0, f"{worker.name} did not end by itself")
            worker.start()
            until(lambda: worker.total("rpc", "requests") > 0, timely(15),
                  lambda: f"{worker.name} gets calls again:\n{worker.counters()[0]['gossip']}\n{worker.log()[-800:]}{first.ctl('members')}")
        each_s = (time.monotonic() - began) / restarts
    steady.terminate()
    seen = json.loads(steady.communicate(timeout=PATIENCE_S)[0].splitlines()[-1])
    note(f"{total(load, 'calls') + seen['calls']} calls, {total(opened, 'calls')} connections, {restarts} restarts")
    why = {name: first.total("forward", name) for name in ("errors_no_worker", "errors_timeout", "errors_broken", "errors_begun", "errors_overload")}
    slow = 0 if TIMED else total(opened, "timeouts")  # a handshake has 10 s, whatever --timeout says, and a starved director needs longer
    failed = [(total(runs, "errors"), total(runs, "timeouts")) for runs in (load, opened)]
    check(total(load + opened, "errors") == slow, f"errors and timeouts of calls and of handshakes: {failed}; director: {why}")
    lost = {name: seen[name] for name in ("failed", "resets", "closed_otherwise")}
    check(not any(lost.values()), f"a client's connection: {lost}")
    check(each_s <= timely(8), f"a restart takes {each_s:.1f} s")


@case
def control_that_knows_nobody_takes_nothing_away(world):
    """The director's control is killed while the control processes of all workers are stopped. So
    the new control hears of no worker, and its state file is gone. The lcore keeps using
    the workers that it knew before."""
    first, nodes = director(world, 2)
    state = f"{first.directory}/run/members"
    until(lambda: os.path.exists(state), PATIENCE_S, "the director has written its state file")
    with again_and_again(lambda: client(world, first, 9, 100)) as load:
        until(lambda: first.total("forward", "answered"), PATIENCE_S, "the client has begun")
        for n in nodes:
            os.kill(n.pids()["control"], signal.SIGSTOP)
        control = first.pids()["control"]
        os.kill(control, signal.SIGSTOP)
        os.remove(state)
        os.kill(control, signal.SIGKILL)
        until(lambda: first.try_ask("members"), PATIENCE_S, "control is there again")
        answered = first.total("forward", "answered")
        until(lambda: first.total("forward", "answered") > answered + 500 or first.total("forward", "errors"), PATIENCE_S, "calls go on")
    check(workers_of(first) == [], f"it knows {workers_of(first)}")
    check(total(load, "errors") == 0, f"{total(load, 'errors')} errors of {total(load, 'calls')} calls")


def faults(world, **route):
    """Runs a load during faults: one worker is killed, one frozen, one cut off, one drained, and
    one joins. The director's control is killed too. Returns the director, and the figures of each run of the client."""
    seconds, rate = (60, 20000) if LONG else (32, 2000)
    first, nodes = director(world, 5, **route)
    if not route.get("idempotent"):  # else a begun call fails only at its timeout, during a later step
        first.configure(director={"silence_timeout": "3s"})
        first.ctl("reload")
    world.clients, step = world.place(), seconds / 8
    new = []
    actions = [
        ("killed", lambda: nodes[0].kill()),
        ("frozen", lambda: nodes[1].freeze()),
        ("cut off", lambda: nodes[2].place.cut() or until(lambda: nodes[2].id not in workers_of(first), timely(10), "who is cut off is no worker")),
        ("drained", lambda: nodes[3].process.terminate()),
        ("joined", lambda: new.append(start(world, "new", [first])) or until(lambda: new[0].id in workers_of(first), timely(10), "who joined is known")),
        ("control of the director killed", lambda: os.kill(first.pids()["control"], signal.SIGKILL)),
    ]
    failed = {}
    with again_and_again(lambda: client(world, first, seconds, rate)) as load:
        for what, act in actions:
            time.sleep(step)
            failed[what] = first.total("forward", "errors")
            note(f"{what}: {failed[what]} calls had failed before, workers {workers_of(first)}")
            act()
        until(lambda: first.try_ask("members") and new[0].total("rpc", "requests") > 0, PATIENCE_S, "control is back, and the new worker gets calls")
    nodes[1].thaw()
    first.await_counters()
    for r in load:
        note(f"{r['calls']} calls, {r['errors']} errors, p50 {r['p50_us']} us, p99 {r['p99_us']} us, p99.9 {r['p999_us']} us, max {r['max_us']} us")
    for name in ("retries", "retry_refused", "unreached", "broken", "late", "errors", "errors_broken", "errors_timeout", "errors_no_worker"):
        note(f"director: forward.{name} {first.total('forward', name)}")
    check(first.total("forward", "errors") == failed["drained"], "calls failed although their worker was not killed, frozen or cut off")
    return first, load


@case
def another_cluster_takes_an_address(world):
    """Both clusters have one certificate. The worker's id comes from its address, so that stays too."""
    shop = start(world, "shop", role="director", cluster={"name": "shop"}, director={"enabled": True, "routes": [{"method": "echo"}]})
    moved, unnamed = start(world, "moved", [shop], cluster={"name": "shop"}), start(world, "unnamed", [shop])
    until(lambda: len(workers_of(shop)) == 2, PATIENCE_S, "the director has its workers")
    moved.kill()
    moved.configure(cluster={"name": "mail", "seeds": []})
    moved.start()
    until(lambda: f'{moved.id} ({moved.addr}) is refused: its cluster.name is "mail"' in shop.log(), PATIENCE_S, shop.log)
    until(lambda: shop.sees(moved, "failed") and workers_of(shop) == [unnamed.id], PATIENCE_S, lambda: workers_of(shop))
    check(shop.id not in moved.members(), "the other cluster has taken the director in")
    check(shop.ask("stats")["control"]["gossip_foreign"] > 0, "nothing was counted")


@case
def faults_idempotent(world):
    """No error reaches the client. On a busy machine, healthy workers would miss a short try_timeout, and use up a call's attempts."""
    _, load = faults(world, idempotent=True, try_timeout=f"{timely(0.25) * 1000:.0f}ms")
    check(total(load, "errors") == 0, f"{total(load, 'errors')} errors of {total(load, 'calls')} calls")


@case
def faults_once(world):
    """The only calls that fail were in flight on a worker that was killed, frozen or cut off."""
    first, load = faults(world)
    errors, lost = total(load, "errors"), first.total("forward", "errors_broken")
    check(errors <= lost, f"{errors} errors, but only {lost} calls were lost with their worker")
    # For each of the three workers, at most the calls of 10 ms, or of the time that calls take here.
    check(not LONG or errors <= 3 * 20000 * min(max(0.01, load[0]["p99_us"] / 1e6), 0.1), f"{errors} errors of {total(load, 'calls')} calls")


def cpu_seconds(pids):
    return sum(int(stat.read_text().split()[0]) for pid in pids for stat in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


@long_case
def a_hundred_nodes_lose_a_tenth_and_agree(world):
    """Needs 7 GB of memory and a core of its own. At rest the nodes take over half of that core.
    With less they queue for it, and later nodes hardly start."""
    nodes = []
    for i in range(100):
        cluster = {"enabled": True, "tags": {"role": "worker"}, "seeds": [n.addr for n in nodes[:1]]}
        nodes.append(world.add(f"n{i}", cluster=cluster))
        nodes[-1].launch()
        if i % 10 == 9:
            for node in nodes[-10:]:
                node.wait_ready()
    doomed = nodes[5::10]
    others = [n for n in nodes if n not in doomed]

    def agree(viewers, failed):
        wanted = {n.id: "failed" if n in failed else "alive" for n in nodes}
        began = time.monotonic()
        for viewer in viewers:
            until(lambda v=viewer: {id: m["state"] for id, m in v.members().items()} == wanted, 180, f"{viewer.name} agrees", 0.5)
        return time.monotonic() - began

    note(f"all know all {agree(nodes, []):.0f} s after the last start")
    pids = [pid for node in nodes for pid in node.pids().values()]
    time.sleep(5)
    before = cpu_seconds(pids)
    time.sleep(10)
    percent = (cpu_seconds(pids) - before) / 10 / len(nodes) * 100
    note(f"a node at rest takes {percent:.2f} % of a core")
    check(percent < 1.5, f"a node at rest takes {percent:.2f} % of a core")
    for node in doomed:
        node.kill()
    note(f"all call the tenth failed {agree(others, doomed):.0f} s after the kills")
    for node in doomed:
        node.launch()
    for node in doomed:
        node.wait_ready()
    note(f"all know all {agree(nodes, []):.0f} s after its return")
    wrong = {e["id"] for n in others for e in n.events() if e["event"] == "failed"} - {n.id for n in doomed}
    check(not wrong, f"declared failed: {wrong}")


if __name__ == "__main__":
    sys.exit(main(__doc__))
