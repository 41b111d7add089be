#!/usr/bin/env python3
"""usage: tests/system/slow_links.py [--long] [CASE...]

Calls over slow links, and nodes that stand still or end meanwhile. All settings are the defaults.
--long: also the cases that have to outlast a default timeout.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/slow_links.py a_drain_waits_for_an_answer_on_its_way
"""

import os
import struct
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main
from nodes import BUILD, PATIENCE_S, check, run, timely, until


def start(world, name, **sections):
    node = world.add(name, limits=None, **sections)
    node.start()
    return node


def director_and_worker(world):
    routes = {"enabled": True, "routes": [{"method": "*"}]}
    director = start(world, "director", cluster={"enabled": True}, director=routes)
    worker = start(world, "worker", cluster={"enabled": True, "seeds": [director.addr], "tags": {"role": "worker"}})
    until(lambda: director.try_ask("workers", "echo").get("workers"), PATIENCE_S, "the director knows its worker")
    return director, worker


def behind_link(world, rate):
    """A place whose link has this rate in both directions."""
    place = world.place()
    shape = ["root", "tbf", "rate", rate, "burst", "16k", "latency", "400ms"]
    world.bridge.run("tc", "qdisc", "add", "dev", place.port, *shape)
    place.run("tc", "qdisc", "add", "dev", "eth0", *shape)
    return place


def call(place, *words):
    return place.popen(f"{BUILD}/tools/rpcnet-call", *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def begin_count(place, node, count):
    """Calls count_stream, and waits for its first item."""
    client = call(place, "--stream", node.addr, "count_stream")
    client.stdin.write(struct.pack("<I", count) + b"\n")
    client.stdin.close()
    check(client.stdout.readline() == b"token-0\n", "the stream does not begin")
    return client


def expect_rest(client, count):
    items = client.stdout.read().splitlines()
    check(client.wait() == 0, f"after {len(items) + 1} of {count} items: {client.stderr.read().decode()}")
    check(items == [b"token-%d" % i for i in range(1, count)], f"{len(items) + 1} of {count} items")


@case
def a_late_reader_gets_the_whole_stream_of_an_application_and_of_a_plugin(world):
    """Each handler has to pause in its first item, while the second item and the end wait behind it."""
    plugin, counts = f"{world.work}/trial.so", (20000, 3)
    flags = run("pkg-config", "--cflags", "--libs", f"{BUILD}/meson-private/rpcnet-plugin.pc").split()
    run("cc", "-Iinclude", "tests/system/programs/plugin_service.c", *flags, "-o", plugin)
    os.chmod(plugin, 0o755)
    director, worker = director_and_worker(world)
    place = world.place()

    def read_late(kind):
        until(lambda: call(place, director.addr, "cancelled", "x").wait() == 0, PATIENCE_S, f"the {kind} answers")
        client = call(place, "--stream", director.addr, "lines", *map(str, counts))
        numbers = []
        for line in client.stdout:
            numbers.append(int(line))
            if len(numbers) % 2000 == 1:
                time.sleep(0.05)
        said = client.stderr.read()
        check(numbers == [i for count in counts for i in range(count)], f"{len(numbers)} items of the {kind}: {said}")
        check(said.count(b"Error processing request") == len(counts), f"the failed items of the {kind}: {said}")

    with subprocess.Popen([f"{BUILD}/tests/system/plugin-service"], env={"RPCNET_APP_SOCKET": f"{worker.directory}/run/app.sock"}) as service:
        try:
            read_late("application")
        finally:
            service.kill()
    worker.kill()
    worker.configure(plugins={"load": [{"path": plugin}]})
    worker.start()
    read_late("plugin")


@case
def a_drain_waits_for_an_answer_on_its_way(world):
    """The whole answer fits into the send buffer, so its handler is done long before the client."""
    node = start(world, "node")
    client = begin_count(behind_link(world, "6mbit"), node, 100_000)
    node.process.terminate()
    expect_rest(client, 100_000)
    check(node.process.wait(timely(20)) == 0, "the node ends with an error")


@case
def a_director_has_its_workers_as_soon_as_it_is_back(world):
    director, worker = director_and_worker(world)
    state = Path(director.directory, "run/members")
    until(lambda: state.exists() and worker.id in state.read_text(), PATIENCE_S, "the director has saved its members")
    check(director.stop() == 0, "the director ends with an error")
    director.start()
    said, why = call(world.place(), director.addr, "echo", "back").communicate()
    check(said == b"back\n", why.decode())


@long_case
def a_stream_outlives_a_pause_of_its_director(world):
    director, _ = director_and_worker(world)
    client = begin_count(behind_link(world, "20mbit"), director, 500_000)
    director.freeze()
    time.sleep(5)
    director.thaw()
    expect_rest(client, 500_000)


@long_case
def a_slow_download_outlasts_the_timeout_of_its_route(world):
    director, _ = director_and_worker(world)
    place = behind_link(world, "200kbit")
    client = begin_count(place, director, 400_000)
    end = time.monotonic() + 45
    while time.monotonic() < end:
        check(client.stdout.readline(), "the stream has ended")
    check(director.total("forward", "in_flight") == 1, "the director has given the call up")
    client.kill()
    client.wait()


@long_case
def a_slow_upload_outlasts_the_timeouts_of_route_and_request(world):
    director, _ = director_and_worker(world)
    text = "x" * 120_000
    client = call(behind_link(world, "24kbit"), "--timeout", "150", director.addr, "echo", text)
    said, why = client.communicate()
    check(said.decode().strip() == text, why.decode())


if __name__ == "__main__":
    sys.exit(main(__doc__))
