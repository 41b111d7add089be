#!/usr/bin/env python3
"""usage: tests/system/service_restarts.py [--long] [CASE...]

A node restarts under a service that keeps running, and is called before the service has attached again.
--long: the service has to be back within the default apps.grace.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/service_restarts.py calls_wait_for_the_service
"""

import contextlib
import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from nodes import BUILD, PATIENCE_S, TIMED, check, until
from python_site import Program, use_package

HEAD = b"rpcnet methods 1\n"


def file_of(node):
    path = Path(node.directory, "run/app.sock.methods")
    path.parent.mkdir(exist_ok=True)
    return path


def call(place, *words):
    return place.popen(f"{BUILD}/tools/rpcnet-call", *words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")


def expect(client, text):
    said = client.communicate()[0]
    check(text in said, f"wanted {text!r}, got {said!r}")


@contextlib.contextmanager
def greeter(node, **variables):
    with subprocess.Popen([f"{BUILD}/examples/example-hello"], env={"RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock", **variables}) as service:
        try:
            yield service
        finally:
            service.kill()


def kill_data_plane(node):
    starts = node.ask("status")["dataplane"]["starts"]
    os.kill(node.pids()["dataplane"], signal.SIGKILL)
    until(lambda: node.ask("status")["dataplane"]["starts"] > starts, PATIENCE_S, "the data plane starts again")
    node.ctl("status", "--wait", str(PATIENCE_S))


def call_after(restart, node, service, place):
    """The service stands still until the call has reached the node."""
    service.send_signal(signal.SIGSTOP)
    restart()
    client = call(place, node.addr, "greet", "Ada")
    until(lambda: client.poll() is not None or node.total("apps", "waiting"), PATIENCE_S, "the call arrives")
    service.send_signal(signal.SIGCONT)
    expect(client, "Hello, Ada!")


@case
def calls_wait_for_the_service(world):
    node, place = world.add("node", limits=None, apps={"grace": "auto" if TIMED else "10m"}), world.place()
    node.start()
    with greeter(node) as service:
        until(lambda: "Hello" in call(place, node.addr, "greet", "Ada").communicate()[0], PATIENCE_S, "the service answers")
        for restart in (lambda: kill_data_plane(node), lambda: (node.stop(), node.start()), lambda: (node.kill(), node.start())):
            call_after(restart, node, service, place)
    check(file_of(node).read_bytes() == HEAD + b"u greet\n", f"the file has {file_of(node).read_bytes()}")


@case
def a_service_may_start_before_its_node(world):
    node = world.add("node", http={"enabled": True, "listen": "127.0.0.1:9464"})

    def health(what):
        return node.place.run("curl", "--silent", "--noproxy", "*", "--write-out", "%{http_code}", f"http://127.0.0.1:9464/health/{what}")

    for text, complaint in (("", "no rpcnet node"), *((bad, "not a number of milliseconds") for bad in ("1m", "-1", " 5", "4294967296", "9" * 30))):
        said = subprocess.run([f"{BUILD}/examples/example-hello"], capture_output=True, text=True, timeout=PATIENCE_S, check=False,
                              env={"RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock", "RPCNET_APP_WAIT_MS": text})
        check(said.returncode != 0 and complaint in said.stderr, f"{text!r}: {said.stderr}")
    with greeter(node, RPCNET_APP_WAIT_MS="600000"):
        node.start()
        until(lambda: health("serves").endswith("200"), PATIENCE_S, "/health/serves says yes")
        expect(call(world.place(), node.addr, "greet", "Ada"), "Hello, Ada!")
    until(lambda: 'no application serves a method"}\n503' in health("serves"), PATIENCE_S, "/health/serves says no")
    until(lambda: health("ready").endswith("200"), PATIENCE_S, "/health/ready says yes without a service")


@case
def a_service_that_stays_away_is_unavailable(world):
    node = world.add("node", apps={"grace": "100ms"})
    file_of(node).write_bytes(HEAD + b"u greet\ns chat_room\n")
    node.start()
    for words in ["greet"], ["greet"], ["--stream", "chat_room"]:
        expect(call(world.place(), "--verbose", node.addr, *words, "Ada"), "no application serves this method")


def python_service(node, *names):
    """Each method is a stream with the item "real"."""
    code = f"import rpcnet\ns = rpcnet.Service()\nfor name in {names}:\n  s.stream(name)(lambda items: 'real')\ns.run()"
    return Program(f"{node.directory}-service.log", sys.executable, "-c", code, env={**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock"})


@case
def the_example_never_stands_in_for_a_service_that_was_there(world):
    def generate():
        return call(place, "--verbose", "--stream", node.addr, "Inference.generate", "x").communicate()[0]

    use_package(world.work)
    for number, grace in enumerate(("100ms", "none")):
        node, place = world.add(f"node{number}", apps={"grace": grace}), world.place()
        node.start()
        check("not an InferenceRequest" in generate(), "the example does not answer at first")
        with python_service(node, "Inference.generate"):
            until(lambda: "real" in generate(), PATIENCE_S, "the service answers")
        for restart in (lambda: None, lambda n=node: kill_data_plane(n), lambda n=node: (n.stop(), n.start())):
            restart()
            until(lambda n=node: n.total("apps", "methods") == 0, PATIENCE_S, "the grace ends")
            check("UNAVAILABLE" in (said := generate()), f"with the grace {grace}: {said!r}")


@case
def without_examples_only_the_node_s_own_methods_stay(world):
    use_package(world.work)
    node, place = world.add("node", rpc={"examples": False}), world.place()
    node.start()
    for words in ["echo"], ["sleep"], ["--stream", "tick_stream"], ["--stream", "Inference.generate"]:
        expect(call(place, "--verbose", node.addr, *words, "x"), "UNIMPLEMENTED")
    check(call(place, node.addr, "health").wait() == 0, "health is gone too")
    with python_service(node, "echo_stream", "add"):
        until(lambda: all("real" in call(place, "--stream", node.addr, name, "x").communicate()[0] for name in ("echo_stream", "add")), PATIENCE_S, "the service answers")
    with python_service(node, "health") as refused:
        refused.awaits("serves itself")


@case
def only_good_lines_count(world):
    node, place = world.add("node", lcores={"count": 2}, apps={"grace": "10m"}), world.place()
    lines = [b"s chat_room", b"u health", b"", b"u ", b"x kind", b"u a\0b", b"u " + b"n" * 1024, b"u " + b"n" * 1023, b"s chat_room", b"u cut"]
    file_of(node).write_bytes(HEAD + b"\n".join(lines))
    node.start()
    until(lambda: node.total("apps", "methods") == 4, PATIENCE_S, "each lcore expects two methods")
    expect(call(place, node.addr, "health", ""), "0.1.")
    expect(call(place, node.addr, "cut", "x"), "Unknown method")
    with call(place, "--stream", node.addr, "chat_room", "x") as stream:
        try:
            until(lambda: node.total("apps", "waiting"), PATIENCE_S, "the stream waits")
        finally:
            stream.kill()


@case
def a_link_in_place_of_the_file_is_not_followed(world):
    node, target = world.add("node"), Path(world.work, "private")
    target.write_bytes(HEAD + b"u greet\n")
    file_of(node).symlink_to(target)
    node.start()
    expect(call(world.place(), node.addr, "greet", "Ada"), "Unknown method")
    check("the list of methods beside apps.socket is ignored" in node.log(), node.log())


@case
def a_full_list_is_counted_and_keeps_no_service_out(world):
    for width, kept in ((8, 512), (1000, 24)):
        node, place = world.add(f"node{width}", apps={"grace": "10m"}), world.place()
        file_of(node).write_bytes(HEAD + b"".join(b"u %0*d\n" % (width, i) for i in range(600)))
        node.start()
        until(lambda node=node, kept=kept: node.total("apps", "methods") == kept, PATIENCE_S, f"{kept} methods are expected")
        check(node.ask("stats")["control"]["apps_unremembered"] == 600 - kept, "the others are not counted")
        with greeter(node):
            until(lambda node=node, place=place: "Hello" in call(place, node.addr, "greet", "Ada").communicate()[0], PATIENCE_S, "a new service answers")


if __name__ == "__main__":
    sys.exit(main(__doc__))
