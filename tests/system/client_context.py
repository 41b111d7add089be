#!/usr/bin/env python3
"""usage: tests/system/client_context.py [CASE...]

A client calls examples/gateway.c, whose handler blocks in a call of its own to a second service. Both are behind one node.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/client_context.py
"""
import contextlib
import os
import select
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main
from entry import enter
from nodes import BUILD, PATIENCE_S, Failed, check, until

enter()
from with_context import ERROR, OK, TIMEOUT, Answer, Client  # noqa: E402

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"


@fixture(scope="module")
def node(shared_world):
    (made := shared_world.add("node")).start()
    shared_world.place().move_in()
    os.environ.update(RPCNET_APP_SOCKET=f"{made.directory}/run/app.sock", RPCNET_CA=f"{shared_world.certs}/node.crt")
    return made


@fixture(scope="module")
def last(node):
    """What the last service prints."""
    with subprocess.Popen([f"{BUILD}/tests/system/last-service"], stdout=subprocess.PIPE, text=True) as service:
        yield service.stdout
        service.kill()


@fixture(scope="module")
def client(node, last):
    with contextlib.ExitStack() as stack:
        stack.callback(node.place.popen(f"{BUILD}/examples/example-gateway", "localhost").kill)
        stack.callback((made := Client(node.addr, ca=os.environ["RPCNET_CA"])).close)
        until(lambda: made.call("welcome", b"tell").status == OK, PATIENCE_S, "both services answer")
        yield made


@case
def context_arrives(client):
    answer = client.call("welcome", b"tell", timeout_ms=20_000, metadata={"token": b"secret"}, trace=f"00-{TRACE_ID}-00f067aa0ba902b7-00", trace_state=b"k=v")
    left_ms, trace, *rest = answer.data.decode().split()
    check(answer.status == OK and 0 < int(left_ms) < 20_000 and trace[3:35] == TRACE_ID and rest == ["k=v", "secret", "Welcome!"], answer)


@case
def code_comes_back(client):
    answer = client.call("welcome", b"fail")
    check(answer == Answer(ERROR, "NOT_FOUND", b"greet: nobody"), answer)


@case
def cancellation_arrives(client, last):
    """Without a parent, the last call would wait for 30 s. This only measures how much sooner it ends."""
    took_ms = []
    for _ in range(20):
        number, _ = client.start("welcome", b"wait", timeout_ms=600_000)
        check(last.readline() == "waits\n", "the last service has ended")
        began_ns = time.monotonic_ns()
        client.cancel(number)
        took_ms.append((int(last.readline()) - began_ns) / 1e6)
        check(took_ms[-1] < 20_000, "only a timeout has ended the last call")
    print(f"# the last service saw the cancellation after {statistics.median(took_ms):.1f} ms, at most {max(took_ms):.1f} ms")


@case
def deadline_arrives(client, last):
    """A call that is late before it reaches the last service shows nothing, so the next one has more time."""
    for timeout_ms in 1000, 4000, 16_000:
        began_ns = time.monotonic_ns()
        answer = client.call("welcome", b"wait", timeout_ms=timeout_ms)
        client.call("welcome", b"tell")  # it follows the other call
        if select.select([last], [], [], 0)[0]:
            break
    else:
        raise Failed("no call has reached the last service")
    check(answer.status == TIMEOUT and last.readline() == "waits\n" and int(last.readline()) - began_ns < 29e9, answer)


if __name__ == "__main__":
    sys.exit(main(__doc__))
