#!/usr/bin/env python3
"""usage: tests/system/client_routine.py [--long] [CASE...]

Programs that use librpcnet meet routine events: slow readers, restarts, and calls that fail. There are
two directors and two workers.

--long: 500 streams for each reader instead of one, the default timeouts, and the cases that take long.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/client_routine.py --long rolling_restarts
"""
import collections
import os
import pty
import random
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, long_case, main
from fleet import Fleet
from nodes import BUILD, LONG, PATIENCE_S, TIMED, Failed, check, run, until
from with_library import rpcnet

CALL = f"{BUILD}/tools/rpcnet-call"
CTL = [f"{BUILD}/tools/rpcnetctl", "call", "--server-name", "localhost", "--to"]
ERROR = 1


@fixture(scope="module")
def rig(shared_world):
    """The cluster. This process is in a place beside it."""
    routes = [{"method": m, "tags": {"role": "worker"}} for m in ("reverse", "count_stream")]
    with Fleet(shared_world, routes, patient=not TIMED, limits=None) as fleet:
        for _ in range(2):
            fleet.add_director()
            fleet.add_worker()
        shared_world.place().move_in()
        yield fleet.start()


@fixture(scope="module")
def lonely(rig):
    """A director without workers."""
    routes = [{"method": "lonely", "tags": {"role": "nobody"}}]
    (node := rig.world.add("lonely", cluster={"enabled": True}, director={"enabled": True, "routes": routes, "grace": "10ms"})).start()
    return node


@case
def slow_readers(rig):
    """Streams of 4 MB in each way of use, directly and through a director: none is short."""
    count, servers = 500 if LONG else 1, {"directly": rig.workers[0], "through a director": rig.directors[0]}
    readers = {f"{way} {how}": subprocess.Popen([f"{BUILD}/tests/system/slow-reader", way, node.addr, str(count)], stdout=subprocess.PIPE, text=True)
               for way in ("blocking", "loop", "thread") for how, node in servers.items()}
    said = {name: reader.communicate()[0].strip() for name, reader in readers.items()}
    check(set(said.values()) == {f"{count} of {count} whole"}, said)
    return str(said)


def shell(*command, **options):
    """The exit status, stdout and stderr."""
    done = subprocess.run(command, **{"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, **options}, stderr=subprocess.PIPE, timeout=PATIENCE_S, check=False)
    return done.returncode, done.stdout, done.stderr


def on_terminal(*command):
    ours, theirs = pty.openpty()
    try:
        shell(*command, stdout=theirs)
        return os.read(ours, 4096)
    finally:
        os.close(ours)
        os.close(theirs)


@case
def failures_reach_the_shell(rig, lonely):
    worker, director = rig.workers[0].addr, lonely.addr
    for words, out in (([worker, "no_such", "x"], b""), ([director, "lonely", "x"], b""), ([worker, "err_stream", "a", "ERR", "b"], b"a\nb\n")):
        got = shell(CALL, "--stream", *words)
        check(got[:2] == (1, out) and got[2].count(b"Error processing request") == 1, f"{words}: {got}")
    with open("/dev/full", "wb") as full:
        for command in ([CALL, worker, "echo"], [CALL, "--stream", worker, "echo_stream"], [*CTL, worker, "echo"], [*CTL, worker, "--json", "echo"]):
            got = shell(*command, "x", stdout=full)
            check(got[0] == 1 and b"No space left" in got[2], f"{command}: {got}")
    directory = os.open("/", os.O_RDONLY)
    got = shell(CALL, "--stream", worker, "echo_stream", stdin=directory)
    os.close(directory)
    check(got[0] == 1 and b"standard input" in got[2], f"input that cannot be read: {got}")
    return "each has status 1"


@case
def escapes_reach_no_terminal(rig):
    text, shown = "é\x1b[2J\u009b", "é\\x1b[2J\\xc2\\x9b".encode()
    for command in ([CALL, rig.workers[0].addr], [*CTL, rig.workers[0].addr]):
        got = shell(*command, "fail", text)
        check(got[0] == 1 and shown in got[2], f"an error: {got}")
        got = on_terminal(*command, "echo", text)
        check(shown in got, f"a result on a terminal: {got}")
        got = shell(*command, "echo", text)
        check(got[1].rstrip(b"\n") == text.encode(), f"a result in a pipe: {got}")
    return "a pipe gets them unchanged"


@case
def refusals_have_not_run(rig, lonely):
    """The method `fail` is a handler that answers with a director's words."""
    for node, method, params, words, ran in ((lonely, "lonely", b"", "No workers available", False),
                                             (rig.workers[0], "no_such", b"", "Unknown method: no_such", False),
                                             (rig.workers[0], "fail", b"No workers available", "available (said by the handler)", True)):
        with rpcnet.Client(node.addr, server_name="localhost") as client:
            try:
                raise Failed(f"{method} has the result {client.call(method, params)}")
            except rpcnet.Error as error:
                check(str(error).endswith(words) and (error.status, error.may_have_run) == (ERROR, ran), f"{method}: {error}, {vars(error)}")
    return "only the node is believed"


@long_case
def a_new_address_of_the_client_breaks_no_stream(rig):
    """The client's socket is connected, and so it is bound to the old address."""
    run("ip", "address", "add", "10.88.7.1/32", "dev", "eth0")
    run("ip", "route", "add", rig.workers[1].place.ip4, "dev", "eth0", "src", "10.88.7.1")
    with subprocess.Popen([CALL, "--stream", rig.workers[1].addr, "echo_stream"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as call:
        call.stdin.write(b"one\n")
        first = call.stdout.readline()
        run("ip", "address", "del", "10.88.7.1/32", "dev", "eth0")  # with its route
        rest = call.communicate(b"two\n")[0]
    check((first, rest, call.returncode) == (b"one\n", b"two\n", 0), f"{first}, {rest}, status {call.returncode}")
    return "the connection has moved"


@long_case
def rolling_restarts(rig, rounds=20, clients=24):
    """Each node is stopped and started in turn, under blocking clients that call 0.01 to 10 s apart.
    Their method is not marked as idempotent. No call fails."""
    nodes = rig.directors + rig.workers
    over, outcomes = threading.Event(), [collections.Counter() for _ in range(clients)]

    def caller(number):
        dice = random.Random(number)
        servers = ",".join(d.addr for d in dice.sample(rig.directors, 2))
        most = -2 + 3 * (number + 1) / clients  # some clients are always quick
        with rpcnet.Client(servers, server_name="localhost") as client:
            while not over.wait(10 ** dice.uniform(-2, most)):
                try:
                    outcomes[number][client.call("reverse", b"ko").decode()] += 1
                except rpcnet.Error as error:
                    outcomes[number][f"status {error.status}: {error}"] += 1

    threads = [threading.Thread(target=caller, args=(i,)) for i in range(clients)]
    for thread in threads:
        thread.start()
    try:
        for node in nodes * rounds:
            check(node.stop() == 0, f"{node.name} has not ended well")
            node.start()
            until(lambda: all(d.sees(w, "alive") for d in rig.directors for w in rig.workers), PATIENCE_S, "each director knows each worker")
    finally:
        over.set()
        for thread in threads:
            thread.join()
    total = sum(outcomes, collections.Counter())
    check(set(total) == {"ok"}, dict(total))
    return f"{total['ok']} calls, {rounds * len(nodes)} restarts, none failed"


if __name__ == "__main__":
    sys.exit(main(__doc__))
