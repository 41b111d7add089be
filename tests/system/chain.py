#!/usr/bin/env python3
"""usage: tests/system/chain.py [CASE...]

A client, a director, service A (examples/gateway.c), a second director and service B, each node in a
namespace of its own. The client has a certificate, and the workers trust the directors' word for it.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/chain.py
"""
import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main
from entry import enter
from fleet import PATIENT
from nodes import BUILD, PATIENCE_S, check, run, until

enter()
from with_context import ERROR, OK, Answer, Client  # noqa: E402

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
GATEWAY_THREADS = 4
LONG_MS = 600_000


@case
def b_sees_trace_metadata_and_time(s):
    began = time.monotonic()
    answer = s.client.call("welcome", b"tell", timeout_ms=20_000, metadata={"token": b"secret"}, trace=f"00-{TRACE_ID}-00f067aa0ba902b7-01", trace_state=b"k=v")
    took_ms = 1000 * (time.monotonic() - began)
    print(f"# after {took_ms:.1f} ms of 20000, B answered: {answer.data.decode()}")
    left_ms, trace, *rest = answer.data.decode().split()
    check(20_000 - took_ms - 2 < int(left_ms) < 20_000 and trace[3:35] == TRACE_ID and rest == ["k=v", "secret", "Welcome!"], answer)


@case
def a_sees_the_first_caller(s):
    answer = s.client.call("caller")
    print(f"# A answered: {answer.data.decode()}")
    address, *names = answer.data.decode().split()
    check(address.startswith(f"{s.place.ip4}:") and "dns:ada.example.org" in names, answer)


@case
def the_code_of_b_comes_back(s):
    answer = s.client.call("welcome", b"fail")
    check(answer == Answer(ERROR, "NOT_FOUND", b"greet: nobody"), answer)


def start_waiting(s):
    number, _ = s.client.start("welcome", b"wait", timeout_ms=LONG_MS)
    check(s.b_says.readline() == "waits\n", "B has ended")
    return number


def cancel(s, number):
    """Returns the milliseconds until B has seen it."""
    began_ns = time.monotonic_ns()
    s.client.cancel(number)
    return (int(s.b_says.readline()) - began_ns) / 1e6


@case
def cancelling_cancels_b(s):
    """Only the route's timeout would end the calls otherwise. The time is printed, not judged."""
    took_ms = [cancel(s, start_waiting(s)) for _ in range(20)]
    print(f"# B saw the cancellation after {statistics.median(took_ms):.1f} ms, at most {max(took_ms):.1f} ms")
    check(max(took_ms) < 20_000, "only a timeout has ended the call at B")


@case
def a_call_that_expires_in_a_queue_never_runs(s):
    busy = [start_waiting(s) for _ in range(GATEWAY_THREADS)]
    check(s.client.call("welcome", b"wait", timeout_ms=300).code == "DEADLINE_EXCEEDED", "the call has not waited")
    for number in busy:
        cancel(s, number)  # had the call run, B would say "waits" here or below
    cancel(s, start_waiting(s))


@case
def a_director_that_is_not_trusted_is_the_caller(s):
    s.a.configure(rpc={"trusted_directors": ["dns:another.example.org"]})
    s.a.ctl("reload")
    address, *names = s.client.call("caller").data.decode().split()
    check(address.startswith(f"{s.first.place.ip4}:") and "dns:ada.example.org" not in names, (address, names))


def member(world, name, tls, seeds, **sections):
    cluster = {"enabled": True, "name": name[-1], "ca": f"{world.certs}/node.crt", "seeds": seeds, "tags": {"role": name[:-2]}}
    (node := world.add(name, **PATIENT)).configure(tls=tls, cluster=cluster, **sections)
    return node


def set_up(world, stack):
    certs, ada = Path(world.certs), Path(world.work, "ada")
    run("tools/certs", "--name", "ada.example.org", ada)
    tls, s = {"ca": str(certs / "both.crt")}, SimpleNamespace(place=world.place())
    routes = {"enabled": True, "routes": [{"method": "*"}]}
    s.first, second = (member(world, f"director-{side}", tls, [], director=routes) for side in "ab")
    shutil.rmtree(certs)
    run("tools/certs", "--ip", second.place.ip4, certs)  # the gateway dials that address
    (certs / "both.crt").write_bytes((certs / "node.crt").read_bytes() + (ada / "node.crt").read_bytes())
    fingerprint = run("openssl", "x509", "-in", certs / "node.crt", "-noout", "-fingerprint", "-sha256").split("=")[1].strip()
    trusts = {"trusted_directors": [f"sha256:{fingerprint.replace(':', '').lower()}"]}
    s.a, s.b = (member(world, f"worker-{side}", tls, [director.addr], rpc=trusts) for side, director in (("a", s.first), ("b", second)))
    world.start()

    def serve(node, *command):
        env = {**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock", "RPCNET_CA": str(certs / "node.crt")}
        stack.callback((program := node.place.popen(*command, env=env, stdout=subprocess.PIPE, text=True)).kill)
        return program.stdout

    s.b_says = serve(s.b, f"{BUILD}/tests/system/last-service")
    serve(s.a, f"{BUILD}/tests/system/last-service")
    serve(s.a, f"{BUILD}/examples/example-gateway", second.addr)
    s.place.move_in()
    s.client = Client(s.first.addr, ca=certs / "node.crt", cert=ada / "node.crt", key=ada / "node.key")
    stack.callback(s.client.close)
    until(lambda: s.client.call("welcome", b"tell").status == OK == s.client.call("caller").status, PATIENCE_S, lambda: f"both services answer: {s.client.call('welcome', b'tell')}")
    return s


@fixture(scope="module")
def s(shared_world):
    with contextlib.ExitStack() as stack:
        yield set_up(shared_world, stack)


if __name__ == "__main__":
    sys.exit(main(__doc__))
