#!/usr/bin/env python3
"""usage: tests/interop/versions.py [--logs] [CASE...]

Every mix of client, director and worker from the Rust crate, the last release and this tree. Each case
is one director with one worker, or a node alone, and all three clients call it. The Rust crate has no
director that forwards; tests/interop/cluster.py runs its registry of workers.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/interop/versions.py 'new_director_*'
"""
import contextlib
import copy
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main, note
from nodes import BUILD, PORT, Node, check, run, until

RUST = "build/interop-target/release/interop-client"
RUST_CASES = ("echo_1", "echo_100k", "round_robin_4x1k", "echo_stream_500")
LARGE = "".join(map(str, range(20_000)))
BUILDS = {"new": BUILD}


@fixture(scope="module", autouse=True)
def last_release():
    BUILDS["old"] = run("tests/released/build").split()[-1]


def start(world, version, name, **sections):
    view = copy.copy(world)
    view.build = BUILDS[version]
    world.nodes.append(node := Node(view, name, tls={"early_data": True}, **sections))
    node.launch()
    node.wait_ready(60)
    return node


def call(world, place, version, addr, *words, text=""):
    command = [f"{BUILDS[version]}/tools/rpcnet-call", "--ca", f"{world.certs}/node.crt", addr, *words]
    return place.popen(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).communicate(text)[0]


def clients_call(world, place, addr):
    said = place.run(RUST, "--addr", addr, "--cert", f"{world.certs}/node.crt", *RUST_CASES).splitlines()
    check(sum(line.startswith("ok ") for line in said) == len(RUST_CASES), f"the Rust client: {said}")
    for version in BUILDS:
        for words, text, wanted in ((("echo", "hello"), "", "hello"), (("echo", LARGE), "", LARGE), (("nothing", "x"), "", "Unknown method: nothing"),
                                    (("--stream", "echo_stream"), "one\ntwo\n", "two")):
            answer = call(world, place, version, addr, *words, text=text)
            check(wanted in answer, f"the {version} client, {words[0]}: {answer[:200]}")


def redial(world, place, version, node, runs):
    """Calls early in `runs` runs of a client, with that version of librpcnet. Returns the node's new counts."""
    names = "conns_ready", "conns_resumed", "early_accepted"
    before = [node.total("quic", name) for name in names]
    place.run("env", f"LD_LIBRARY_PATH={BUILDS[version]}/sdk/client:{BUILDS[version]}/client", f"RPCNET_CA={world.certs}/node.crt",
              f"{BUILD}/tests/system/redial", node.addr, f"{world.work}/sessions", runs, "echo", "early")
    until(lambda: node.total("quic", "conns_ready") >= before[0] + runs, 20, "the node has counted the connections")
    return [node.total("quic", name) - was for name, was in zip(names, before, strict=True)][1:]


def clients_resume(world, place, node):
    """One file of sessions goes from the old library to the new one, and back."""
    for version in "old", "new", "old":
        redial(world, place, version, node, 2)
        resumed, early = redial(world, place, version, node, 5)
        note(f"the {version} client: {resumed} of 5 resumed, {early} early")
        check(resumed >= 5 and early >= 5, "see above")


def rust_member(world, stack, *words):
    place = world.place()
    program = shutil.copy(RUST, f"{world.work}/interop-cluster")
    stack.enter_context(place.popen(program, *words, "--cert", f"{world.certs}/node.crt", "--key", f"{world.certs}/node.key", "--addr", f"{place.ip4}:{PORT}",
                                    stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True))  # it ends with its standard input


def mix(director_version, worker_version):
    def through_a_director(world):
        director = start(world, director_version, "director", cluster={"enabled": True, "tags": {"role": "director"}},
                         director={"enabled": True, "routes": [{"method": "*"}]})
        with contextlib.ExitStack() as stack:
            if worker_version == "rust":
                rust_member(world, stack, "worker", "--seed", director.addr)
            else:
                start(world, worker_version, "worker", cluster={"enabled": True, "tags": {"role": "worker"}, "seeds": [director.addr]})
            place = world.place()
            until(lambda: call(world, place, "new", director.addr, "echo", "hello").strip() == "hello", 60, "the worker answers")
            clients_call(world, place, director.addr)
            until(lambda: director.total("forward", "answered") >= 12, 20, "the calls were forwarded")
            clients_resume(world, place, director)

    def alone(world):
        node, place = start(world, worker_version, "node"), world.place()
        clients_call(world, place, node.addr)
        clients_resume(world, place, node)

    one = through_a_director if director_version else alone
    one.__name__ = f"{director_version}_director_{worker_version}_worker" if director_version else f"{worker_version}_node"
    globals()[one.__name__] = case(one)


for version_of_director in None, "old", "new":
    for version_of_worker in ("old", "new", "rust") if version_of_director else ("old", "new"):
        mix(version_of_director, version_of_worker)

if __name__ == "__main__":
    sys.exit(main(__doc__, crate=True))
