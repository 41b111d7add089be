#!/usr/bin/env python3
"""usage: tests/system/first_services.py [CASE...]

What a first service meets behind a director: a name that an example has too, and streams of events that wait in the queue.

example: tests/system/first_services.py a_service_wins_over_the_example
"""
import json
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, check, until
from python_site import use_package

NAMESAKES = """
import rpcnet
service = rpcnet.Service()
for name in "add", "echo", "tick_stream":
    service.method(name)(lambda: "real")
service.stream("reverse")(lambda items: "real")
service.run()
"""
OTHER = "import rpcnet; service = rpcnet.Service(); service.method('other')(bytes); service.run()"
GENERATOR = """
import os, sys, time, rpcnet
service = rpcnet.Service()
@service.method(takes="json", concurrency=1)
def generate(word, call):
    if word == "missing":
        raise rpcnet.NotFound("no such word")
    yield word
    while word == "hold":
        time.sleep(0.1)
service.run()
"""


def said(place, node, *words):
    return place.popen(f"{BUILD}/tools/rpcnet-call", "--verbose", "--timeout", str(PATIENCE_S), node.addr, *words, "x" * 16,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace").communicate()[0]


@case
def a_service_wins_over_the_example(world):
    """Two workers have only the examples: one has another service, and one has none."""
    def example_is_gone(node):
        until(lambda: "UNIMPLEMENTED" in said(place, node, "echo"), PATIENCE_S, f"{node.name} withdraws the example", 0.1)

    use_package(world.work)
    with Fleet(world) as fleet:
        director, place = fleet.add_director(), world.place()
        own, other, bare = fleet.add_worker(), fleet.add_worker(sys.executable, "-c", OTHER, lcores={"count": 2}), fleet.add_worker()
        fleet.start()
        check("x" * 16 in said(place, director, "echo"), "the example does not answer at first")
        service = fleet.serve(own, sys.executable, "-c", NAMESAKES)
        example_is_gone(other)
        example_is_gone(bare)
        fleet.await_offers([director], [own, other])
        for words in (["add"], ["echo"], ["tick_stream"], ["--stream", "reverse"]) * 4:
            check("real" in (got := said(place, director, *words)), f"{words} gives {got!r}")
        check("x" * 16 in said(place, bare, "binary_echo"), "an example is gone whose name no service has")
        service.process.terminate()
        check(service.wait() == 0 and own.stop() == 0, "the worker with the service does not end")
        fleet.restart(bare, 0)
        example_is_gone(bare)  # only the director can have told it


@case
def queued_events_stay_alive(world):
    """The queued streams have had their headers when their worker dies."""
    def events(word, version="--http1.1"):
        return fleet.enter_context(gateway.place.popen(
            "curl", "-sNi", "--noproxy", "*", "-m", str(3 * PATIENCE_S), version, "-H", "Accept: text/event-stream", "--json", json.dumps(word),
            f"{gateway.addr}/generate", stdout=subprocess.PIPE, text=True))

    def read(stream, last):
        lines = []
        while last not in lines:
            check(line := stream.stdout.readline(), f"the stream has ended after {lines}")
            lines.append(line.strip())
        return lines

    use_package(world.work)
    with Fleet(world) as fleet:
        fleet.add_director()
        worker, gateway = fleet.add_worker(sys.executable, "-c", GENERATOR), fleet.add_gateway()
        fleet.start("generate")
        check(" 404 " in (early := events("missing").communicate()[0]), f"an early failure gives {early!r}")
        read(events("hold"), 'data: "hold"')
        queued = {word: events(word, version) for word, version in (("one", "--http1.1"), ("two", "--http2-prior-knowledge"), ("missing", "--http1.1"))}
        for stream in queued.values():
            head = read(stream, ":")
            check(" 200" in head[0] and "content-type: text/event-stream" in head, f"a queued stream begins with {head}")
        fleet.services[worker][0].process.kill()
        fleet.serve(worker)
        rests = {word: stream.stdout.read().replace(":\n", "") for word, stream in queued.items()}
        for word in "one", "two":
            check(rests[word] == f'data: "{word}"\n\nevent: end\ndata: {{}}\n\n', f"{word} goes on with {rests[word]!r}")
        check(json.loads(rests["missing"].removeprefix("event: end\ndata: "))["error"]["code"] == "not_found", rests["missing"])


if __name__ == "__main__":
    sys.exit(main(__doc__))
