#!/usr/bin/env python3
"""usage: tests/system/resume.py [--long] [--logs] [CASE...]

Resumed sessions and early data (0-RTT) with real nodes: who resumes where, what a round trip of
20 ms costs, and what captured flights do when they are sent again. --long: 1,000 flights instead of
100, 10,000 honest ones instead of 1,000, more reconnects, a client that is idle for long, and upper
bounds on the time of calls.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/resume.py replayed_flights_never_run
"""
import asyncio
import contextlib
import json
import os
import signal
import socket
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "interop")]
from entry import enter  # noqa: E402

enter(usage=False)
from cases import case, long_case, main, note  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, PORT, check, run, timely, until  # noqa: E402
from quic_peer import Target  # noqa: E402
from relay import Relay  # noqa: E402

EARLY = {"tls": {"early_data": True}, "rpc": {"methods": [{"name": "sleep", "early": True}]}}


def start(world, *names, **sections):
    """Starts nodes that share their secret. We are their client from now on."""
    nodes = [world.add(name, node={"secret_file": f"{world.work}/secret"}, **sections) for name in names]
    for node in nodes:
        node.start()
    if not hasattr(world, "clients"):
        world.clients = world.place().move_in()
        os.environ["RPCNET_CA"] = f"{world.certs}/node.crt"
    return nodes


def counters(node, group="quic"):
    node.await_counters()
    return ask_counters(node, group)


def ask_counters(node, group="quic"):
    lcores = [lcore[group] for lcore in node.counters()]
    return {name: sum(lcore[name] for lcore in lcores) for name in lcores[0]}


def since(before, node):
    return {name: value - before[name] for name, value in counters(node).items()}


def bench(addr, *options, seconds=0.3):
    words = ["handshake", addr, "--ca", os.environ["RPCNET_CA"], "--warmup", 0.2, "--timeout", PATIENCE_S, "--duration", seconds, "--quiet", "--json"]
    return json.loads(run(f"{BUILD}/tools/bench/rpcnet-bench", *words, *options))


def redial(world, addr, runs, method="echo", when="late", *pause_s):
    """Milliseconds of each run's call."""
    return [float(ms) for ms in run(f"{BUILD}/tests/system/redial", addr, f"{world.work}/sessions", runs, method, when, *pause_s).split()]


def restart_dataplane(node):
    old = node.pids()["dataplane"]
    os.kill(old, signal.SIGKILL)
    until(lambda: (now := node.try_ask("status").get("dataplane", {})).get("state") == "serving" and now["pid"] != old, PATIENCE_S, "the data plane is back", 0.01)


@contextlib.contextmanager
def control_dead(node):
    """rpcnetd stands still meanwhile, so it starts no other control process."""
    pids = node.pids()
    os.kill(pids["rpcnetd"], signal.SIGSTOP)
    os.kill(pids["control"], signal.SIGKILL)
    yield
    os.kill(pids["rpcnetd"], signal.SIGCONT)


def expect_resumed(what, seen, least):
    ready, resumed, signed = seen["conns_ready"], seen["conns_resumed"], seen["sign_requests"]
    note(f"{what}: {resumed} of {ready} resumed, {signed} signatures")
    check(ready >= least and resumed >= 0.99 * ready and signed == 0, f"{what}: see above; at least {least} were to resume")


# ---- resumption ----


@case
def the_library_resumes(world):
    first, other = start(world, "first", "other")
    runs = 200 if LONG else 10
    redial(world, first.addr, 1)
    for what, node, change in (("same node", first, None), ("another node", other, None), ("data plane restarted", first, restart_dataplane),
                               ("node restarted", first, lambda n: (n.kill(), n.start()))):  # fmt: skip
        if change:
            change(node)
        before = counters(node)
        redial(world, node.addr, runs)
        expect_resumed(what, since(before, node), runs)
    before = counters(first)
    with control_dead(first):
        redial(world, first.addr, runs)
    expect_resumed("control dead", since(before, first), runs)


@case
def the_bench_resumes(world):
    """One run goes through all cases. Its relay changes to another node."""
    first, other = start(world, "first", "other")
    with Relay((first.place.ip4, PORT)) as relay:
        words = ["handshake", relay.addr, "--resume", "--connections", "64", "--rate", "200", "--duration", "3600", "--quiet"]
        with subprocess.Popen([f"{BUILD}/tools/bench/rpcnet-bench", *words]) as load, contextlib.ExitStack() as undo:
            undo.callback(load.kill)

            def expect(what, node, before):
                until(lambda: ask_counters(node)["conns_ready"] >= before["conns_ready"] + 40, PATIENCE_S, f"{what}: 40 handshakes")
                expect_resumed(what, {name: value - before[name] for name, value in ask_counters(node).items()}, 40)

            until(lambda: (seen := ask_counters(first))["conns_resumed"] > 20 and seen["sign_jobs"] == 0, PATIENCE_S, "the first tickets")
            zero = dict.fromkeys(before := counters(first), 0)
            expect("same node", first, before)
            before = ask_counters(first)
            with control_dead(first):
                time.sleep(0.4)
            expect("control dead", first, before)
            restart_dataplane(first)
            expect("data plane restarted", first, zero)
            relay.server = (other.place.ip4, PORT)
            expect("another node", other, zero)


def member(world, name, role, seeds=(), **sections):
    cluster = {"enabled": True, "tags": {"role": role}, "seeds": [n.addr for n in seeds], **sections.pop("cluster", {})}
    return start(world, name, cluster=cluster, **sections)[0]


def expect_redials(who, make_worker, provoke, least):
    """provoke(worker) makes another node dial the worker `least` times. The worker's own dials count
    too, except its first: a new process has no ticket."""

    def expect(what, worker, before):
        until(lambda: ask_counters(worker)["conns_accepted"] >= before["conns_accepted"] + least, PATIENCE_S, f"{what}: {least} dials")
        seen = since(before, worker)
        if before["conns_dialled"] == 0 and seen["conns_dialled"] > 0:
            seen["conns_ready"] = max(seen["conns_ready"] - 1, seen["conns_resumed"])
        expect_resumed(f"{who}, {what}", seen, least)

    worker = make_worker("worker")
    until(lambda: (seen := ask_counters(worker))["conns_ready"] > max(seen["conns_dialled"], least), PATIENCE_S, "the first tickets")
    zero = dict.fromkeys(before := counters(worker), 0)
    provoke(worker)
    expect("same node", worker, before)
    before = ask_counters(worker)
    with control_dead(worker):
        provoke(worker)
    expect("control dead", worker, before)
    restart_dataplane(worker)
    expect("data plane restarted", worker, zero)
    expect("another node", make_worker("other"), zero)


QUICK = {"gossip_interval": "100ms", "probe_timeout": "45ms", "suspicion_multiplier": 100}


@case
def gossip_resumes(world):
    first = member(world, "first", "none", cluster=QUICK)
    forgetful = {"quic": {"max_idle_timeout": "2s"}, "cluster": {**QUICK, "ping_interval": "100ms"}}

    def is_connected():
        return any(c["rx_packets"] for c in first.ask("connections")["connections"])

    def cut_off(worker):
        worker.place.cut()
        until(lambda: not is_connected(), PATIENCE_S, "the connections end")
        worker.place.mend()
        until(is_connected, PATIENCE_S, "a node dials again")

    expect_redials("gossip", lambda name: member(world, name, "none", [first], **forgetful), cut_off, 1)


@case
def the_director_resumes(world):
    routes = [{"method": "echo", "tags": {"role": "worker"}}]
    first = member(world, "director", "director", cluster=QUICK, director={"enabled": True, "routes": routes, "connections_per_worker": 64, "warm_connections": 20})

    def dial_more(_):
        first.configure(director={"warm_connections": first.sections["director"]["warm_connections"] + 20})
        first.ctl("reload")
        until(lambda: first.total("pool", "conns_ready") >= first.sections["director"]["warm_connections"], PATIENCE_S, "the director has dialled")

    expect_redials("director", lambda name: member(world, name, "worker", [first], cluster=QUICK), dial_more, 20)


# ---- early data ----


@case
def the_first_answer_takes_one_round_trip(world):
    """Counts round trips by the least time: a busy machine only adds to it. sleep is marked early in
    the configuration, and answers in a later turn. fail is not marked."""
    (node,) = start(world, "node", **EARLY)
    with Relay((node.place.ip4, PORT), 0.020) as relay:
        redial(world, relay.addr, 1)
        for method, when, trips in (("echo", "late", 2), ("echo", "early", 1), ("sleep", "early", 1)):
            packets = relay.early_packets
            times = redial(world, relay.addr, 9, method, when)
            packets = relay.early_packets - packets
            note(f"{method}, {when}: {statistics.median(times):.1f} ms ({min(times):.1f} to {max(times):.1f}), {packets} 0-RTT packets in 9 runs")
            check(20 * trips <= min(times) < 1000 * timely(0.020 * (trips + 1)) and (packets >= 9 if when == "early" else packets == 0), "see above")
    check(counters(node)["early_streams"] == 18, "the node has not run 18 calls early")


@long_case
def a_client_that_was_idle_calls_early(world):
    """Nothing drives a blocking client between its calls, so its connection ends. The ticket for the
    third call has waited in the socket all that time."""
    (node,) = start(world, "node", **EARLY)
    with Relay((node.place.ip4, PORT), 0.020) as relay:
        times = redial(world, relay.addr, 3, "echo", "early", 32)
    note(f"calls 32 s apart took {times} ms")
    check(counters(node)["early_streams"] == 2 and max(times[1:]) < 40, "see above")


@case
def aioquic_sends_early_data(world):
    on, off = *start(world, "on", **EARLY), *start(world, "off")

    async def calls():
        for node, accepted in ((on, True), (off, False)):
            target = Target((node.place.ip4, PORT), os.environ["RPCNET_CA"], "localhost")
            for method, answer in (("reverse", (b"ba", None)), ("fail", (None, b"Stream error: ab"))):
                got = await target.call_early(method, b"ab", **(session := await target.session()))
                check(got == (answer, accepted), f"{node.name}, {method}: {got}")
            got = await target.call_early("reverse", b"ab", **session)
            check(got == ((b"ba", None), False), f"{node.name}, a ticket for the second time: {got}")
            target.close()

    asyncio.run(calls())
    seen = counters(on)
    check((seen["early_streams"], seen["early_streams_held"], seen["early_refused_used"]) == (1, 1, 1), f"counters: {seen}")


@case
def aioquic_takes_early_data(world):
    start(world)
    words = ["tests/interop/aioquic_server.py", "--cert", f"{world.certs}/node.crt", "--key", f"{world.certs}/node.key"]
    with subprocess.Popen([sys.executable, *words], stdout=subprocess.PIPE) as server, contextlib.ExitStack() as undo:
        undo.callback(server.kill)
        server.stdout.readline()
        r, _ = until(lambda: (r := bench("127.0.0.1:18081", "--early", seconds=1))["calls"] and r, PATIENCE_S, "calls are answered")
    note(f"{r['early']} of {r['calls']} calls were accepted as early data")
    check(r["early"] >= r["calls"] - 1, "see above")


@case
def honest_flights_are_accepted(world):
    (node,) = start(world, "node", lcores={"count": 2}, **EARLY)

    def measure():
        return bench(node.addr, "--early", "--rate", 1000, "--connections", 32, seconds=10 if LONG else 1)

    r, _ = until(lambda: (r := measure()) and counters(node)["early_accepted"] >= 100 and r, PATIENCE_S, "100 flights are accepted")
    seen = ask_counters(node)
    refused = {name: value for name, value in seen.items() if name.startswith("early_refused") or name == "early_replays"}
    note(f"{r['rps']} connections a second: {seen['early_accepted']} flights accepted, {refused}; the client sent {r['early']} of {r['calls']} early")
    # If a busy machine stops a process, up to one flight of each connection comes late, or twice.
    check(sum(refused.values()) < 0.001 * seen["early_accepted"] + (0 if LONG else 32), "see above")


def ways_to_each_lcore(node, place):
    """A socket in that place for each lcore of the node: its datagrams arrive there."""
    place.move_in()
    found = {}
    while len(found) < len(before := node.counters()):
        sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(5)]
        for bit, s in enumerate(sockets):  # so the sum of an lcore tells which of them reach it
            s.connect((node.place.ip4, PORT))
            for _ in range(1 << bit):
                s.send(b"\0")
        sums = lambda: [b["quic"]["drop_malformed"] - a["quic"]["drop_malformed"] for a, b in zip(before, node.counters())]  # noqa: E731
        until(lambda: sum(sums()) == 31, PATIENCE_S, "all probes are counted")
        found.update({lcore: sockets[bits.bit_length() - 1] for lcore, bits in enumerate(sums()) if bits})
    return list(found.values())


@case
def replayed_flights_never_run(world):
    """The client's address is one of the two that the copies come from. Nothing stops them before TLS:
    no Retry, and room for all handshakes."""
    count = 1000 if LONG else 100
    roomy = {"lcores": {"count": 2}, "quic": {"retry": "never"}, "limits": {"connections": 4096, "connection_heap": "256MiB"}}
    home, other = start(world, "home", "other", **roomy, **EARLY)
    places = (world.place(), world.clients)
    ways = {node: [s for place in places for s in ways_to_each_lcore(node, place)] for node in (home, other)}
    with Relay((home.place.ip4, PORT)) as relay:
        seconds = count / 1000
        while len(relay.flights) < count:  # each run has to get its tickets first
            check(seconds < PATIENCE_S, f"only {len(relay.flights)} flights have early data")
            bench(relay.addr, "--early", "--method", "sleep", "--rate", 1000, "--connections", 32, seconds=seconds)
            seconds *= 2
        flights = list(relay.flights.values())[-count:]
    ran = counters(home, "rpc")["requests"]
    check(ask_counters(home)["early_streams"] >= count * 0.9, "the flights have not run the first time")
    for node in home, other:  # the copies never finish their handshakes
        node.configure(quic={"handshake_timeout": "500ms"})
        node.ctl("reload")

    def replay(node, verdict, requests):
        def refused():  # on a slow machine, a flight may get too old before its copies are sent
            return [lcore["quic"][verdict] + (0 if LONG else lcore["quic"]["early_refused_stale"]) for lcore in node.counters()]

        before = refused()
        judged = lambda: [now - n for now, n in zip(refused(), before)]  # noqa: E731
        for sent, flight in enumerate(flights, 1):
            for way in ways[node]:
                for datagram in flight:
                    way.send(datagram)
            if sent % 50 == 0:  # more would not fit the node's queue
                until(lambda: sum(judged()) >= sent * 4, PATIENCE_S, lambda: f"{node.name}: {sent * 4} copies count as {verdict}, not {judged()}", 0.01)
        again = counters(node, "rpc")["requests"] - requests
        note(f"{node.name}: {count} flights from 2 addresses to 2 lcores: {verdict} {judged()}, {again} handlers ran")
        check(again == 0 and min(judged()) > 0, "see above")

    replay(home, "early_replays", ran)
    replay(other, "early_refused_foreign", 0)
    restart_dataplane(home)
    note("after a restart:")
    replay(home, "early_refused_foreign", 0)


@case
def without_certificate_or_finished_no_client_is_ready(world):
    (node,) = start(world, "node", tls={"early_data": True, "ca": f"{world.certs}/node.crt", "require_client_cert": True})

    async def client(certificate, finished):
        def before(peer):
            if certificate:
                peer._quic._configuration.load_cert_chain(f"{world.certs}/node.crt", f"{world.certs}/node.key")
            send, sent = peer._transport.sendto, []

            def repeat_the_first(data, addr):
                sent.append(data)
                send(sent[0], addr)

            if not finished:
                peer._transport.sendto = repeat_the_first

        target = Target((node.place.ip4, PORT), os.environ["RPCNET_CA"], "localhost")
        await target.connect(before, PATIENCE_S)
        await asyncio.sleep(0.1)

    for certificate, finished in ((False, True), (False, False), (True, False)):
        asyncio.run(client(certificate, finished))
    until(lambda: ask_counters(node)["closed_handshake"] >= 3, PATIENCE_S, "three handshakes have failed")
    seen = counters(node)
    note(f"no certificate, no Finished, or neither: {seen['conns_ready']} ready, {seen['closed_handshake']} failed, {seen['assertions']} assertions")
    check(seen["conns_ready"] == seen["assertions"] == 0, "see above")
    asyncio.run(client(True, True))
    until(lambda: ask_counters(node)["conns_ready"] == 1, PATIENCE_S, "a client with both is ready")


if __name__ == "__main__":
    sys.exit(main(__doc__))
