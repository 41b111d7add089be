"""Cases: programs on librpcnet (examples/call.c, workers.c and rpcnet.py) with published members."""

import json
import os
import sys
from pathlib import Path

from .common import case
from .world import check, nodes, until

# Prints what an expression gives, or the error, as JSON. `client` is a client of the cluster.
ASK = """
import json, sys, rpcnet
def plain(value):
    return value.decode() if isinstance(value, bytes) else [value.status, str(value)]
def attempt(expression):
    try:
        return eval(expression)
    except rpcnet.Error as error:
        return error
with rpcnet.Client(sys.argv[1], cluster=True, server_name="localhost", strategy="round_robin") as client:
    print(json.dumps([attempt(e) for e in sys.argv[2:]], default=plain))
"""
ERROR, NO_WORKER = 1, 10


def output_of(world, place, *command, libraries=None):
    """Runs a program that trusts the members. libraries: where librpcnet is, if not in the build."""
    env = {**os.environ, "RPCNET_CA": f"{world.certs}/node.crt", "LD_LIBRARY_PATH": libraries or f"{world.build}/sdk/client", "PYTHONPATH": "examples"}
    return place.run(*command, env=env, timeout=60)


def ask(world, place, director, *expressions):
    return json.loads(output_of(world, place, sys.executable, "-B", "-c", ASK, director.addr, *expressions))


@case("examples/call.c, compiled with pkg-config against an installed tree, calls a published server", "client", mixed=True)
def library_ten_lines(world):
    server, root = world.part("node", "node", real=True, bind_any=True), Path(world.work, "root")
    server.place.ip("address add 172.28.80.10/32 dev lo")  # the address in the example
    nodes.run("meson", "install", "-C", world.build, "--no-rebuild", "--quiet", "--tags", "runtime,devel", "--destdir", root)
    found = next(root.rglob("rpcnet.pc")).parent
    flags = nodes.run("pkg-config", "--cflags", "--libs", "rpcnet", env={**os.environ, "PKG_CONFIG_PATH": found, "PKG_CONFIG_SYSROOT_DIR": root}).split()
    # The server has no greet, so the example prints its error. With another name it prints a result.
    for method, wanted in (("greet", "Unknown method: greet"), ("reverse", "adA")):
        source = Path("examples/call.c").read_text(encoding="utf-8").replace('"greet"', f'"{method}"')
        nodes.run("cc", "-x", "c", "-", "-o", root / "call", *flags, input=source)
        said = output_of(world, server.place, root / "call", libraries=found.parent)
        check(said == wanted + "\n", f"{method}: {said!r}")


@case("librpcnet gets published workers from our director, and calls one, those with a tag, and all", "director", mixed=True)
def library_published_workers(world):
    director, place = world.director(), world.place()
    workers = [world.worker(i + 1, [director], real=True, tags={"zone": zone}) for i, zone in enumerate("aab")]
    wanted = [[w.id, w.addr, f"label={w.id},role=worker,zone={zone}"] for w, zone in zip(workers, "aab")]
    until(lambda: ask(world, place, director, "[(w.id, w.address, w.tags) for w in client.workers()]") == [wanted], 30, "the client gets all workers with their tags", 0.3)
    each, tagged, everybody, some, refused, nobody = ask(
        world, place, director, "[client.call('echo', b'any') for _ in range(6)]", "[client.call('echo', b'b', tags='zone=b') for _ in range(5)]",
        "client.call_all('reverse', b'abc')", "client.call_all('echo', b'a', tags='zone=a')", "client.call('fail', b'no')", "client.call('echo', tags='zone=c')")
    check(each == ["any"] * 6 and tagged == ["b"] * 5, f"{each} {tagged}")
    check(everybody == {w.id: "cba" for w in workers} and some == {w.id: "a" for w in workers[:2]}, f"{everybody} {some}")
    check(refused == [ERROR, "Stream error: no"] and nobody[0] == NO_WORKER, f"{refused} {nobody}")
    echoes = [w.calls() for w in workers]
    check(echoes == [2 + 1, 2 + 1, 2 + 5], f"the workers ran {echoes} echoes")


@case("librpcnet gets a worker from a published director and calls it; the rest says why it cannot work", "client", mixed=True)
def library_published_director(world):
    director, place = world.director(real=True), world.place()
    worker = world.worker(1, [director], real=True)
    until(lambda: ask(world, place, director, "client.get_worker()") == [worker.addr], 30, "the director names its worker", 0.3)
    answer, *rest = ask(world, place, director, "rpcnet.Client(client.get_worker(), server_name='localhost').call('echo', b'hello')",
                        "client.call('echo')", "client.call_all('echo')", "client.workers()")
    check(answer == "hello" and worker.calls() == 1, f"{answer}")
    check(all(status == NO_WORKER and "does not list its workers" in text and "get_worker" in text for status, text in rest), f"{rest}")
    world.report(rest[0][1])
