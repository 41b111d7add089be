#!/usr/bin/env python3
"""usage: tests/interop/udp.py [--long] [CASE...]

The Rust crate and aioquic with nodes that have port.driver udp, on 127.0.0.1 and without root.
--long: all cases of the lists rust, aioquic, retry and lcores of tests/interop/run. That program
has --driver for its lists cluster and forwarded.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/interop/udp.py --long list_retry
"""
import contextlib
import json
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main, note
from laptop import Laptop, await_workers
from nodes import Node, World, check, until

RUST = "build/interop-target/release/interop-client"
AIOQUIC = "tests/interop/aioquic_client.py"
FEW = ("echo_1", "echo_1k", "echo_100k", "round_robin_4x1k", "echo_stream_500")
SCATTER = {"count": 2, "scatter": True}


def passes(laptop: Laptop, node: Node, client: str, *cases: str) -> None:
    said = laptop.place.run(client, "--addr", node.addr, "--cert", f"{laptop.world.certs}/node.crt", *cases).splitlines()
    good, skipped, bad = ([line for line in said if line.startswith(word)] for word in ("ok ", "skip ", "not ok "))
    note("; ".join([f"{Path(client).name}: {len(good)} ok", *skipped]))
    check(not bad and len(good) >= max(1, len(cases)), bad or said)


def alone(world: World, **sections: Any) -> tuple[Laptop, Node]:
    laptop = Laptop(world)
    return laptop, laptop.start("node", limits=None, **sections)


def calls_of(worker: subprocess.Popen) -> int:
    print("calls", file=worker.stdin, flush=True)
    return next(json.loads(line)["value"] for line in worker.stdout if '"reply"' in line)


@case
def clients_call_a_node(world: World) -> None:
    laptop, node = alone(world)
    passes(laptop, node, RUST, *FEW)
    passes(laptop, node, AIOQUIC, "echo_100k")


def rust_workers(laptop: Laptop, director: Node, stack: contextlib.ExitStack) -> list[subprocess.Popen]:
    """Two of them. A worker ends with its standard input."""
    member, certs = shutil.copy(RUST, f"{laptop.build}/interop-cluster"), laptop.world.certs
    return [stack.enter_context(laptop.popen(member, "worker", "--cert", f"{certs}/node.crt", "--key", f"{certs}/node.key", "--seed", director.addr,
                                             "--addr", f"127.0.0.1:{laptop.next_port()}", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)) for _ in range(2)]


@case
def rust_client_calls_rust_workers_through_a_director(world: World) -> None:
    laptop = Laptop(world)
    director = laptop.director()
    with contextlib.ExitStack() as stack:
        workers = rust_workers(laptop, director, stack)
        await_workers(director, 2)
        until(lambda: passes(laptop, director, RUST, *FEW) or all(map(calls_of, workers)), 120, "both workers get calls")


@case
def an_empty_item_for_a_rust_worker_fails_its_call(world: World) -> None:
    laptop = Laptop(world)
    director = laptop.director()
    with contextlib.ExitStack() as stack:
        rust_workers(laptop, director, stack)
        for server in director.addr, await_workers(director, 2)[0]:
            command = f"{world.build}/tools/rpcnet-call", "--verbose", "--stream", server, "echo_stream"
            check(laptop.place.run(*command, "a", "b").split()[:2] == ["a", "b"], f"{server} does not echo")
            call = laptop.place.popen(*command, "a", "", "b", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            said = call.communicate()[0]
            check(call.returncode == 1 and "is empty" in said and "[FAILED_PRECONDITION]" in said, f"{server}: {said}")


@case
def calls_wait_for_rust_workers_beside_one_of_ours(world: World) -> None:
    laptop = Laptop(world)
    director = laptop.director({"routes": [{"method": "*", "max_per_worker": 1}]}, limits=None)
    laptop.worker("worker", director)
    bench, job = shutil.copy(RUST, f"{laptop.build}/interop-bench"), "d" + "\0" * 7  # sleeps for 100 ms
    with contextlib.ExitStack() as stack:
        workers = rust_workers(laptop, director, stack)
        await_workers(director, 3)
        began = time.monotonic()
        answers = list(stack.enter_context(ThreadPoolExecutor(18)).map(lambda _: laptop.call(director.addr, "sleep", job), range(18)))
        check(all(answer.startswith(job) for answer in answers) and time.monotonic() - began >= 0.6, answers)
        laptop.place.run(bench, "--addr", director.addr, "--cert", f"{world.certs}/node.crt", "--once", "echo", "--connections", 4, "--outstanding", 50)
        check(all(map(calls_of, workers)), "a Rust worker got no call")
        until(lambda: director.total("queue", "waited"), 60, "calls have waited at the director")


@long_case
def a_hundred_requests_of_10_mb(world: World) -> None:
    """The crate gives each call 30 s, so this needs 35 MB a second. `add` reads only the first 16 bytes."""
    laptop = Laptop(world)
    director = laptop.director(limits=None)
    worker = laptop.worker("worker", director, limits=None)
    await_workers(director, 1)
    bench = shutil.copy(RUST, f"{laptop.build}/interop-bench")
    for node in worker, director:
        for clients in 1, 100:
            laptop.place.run(bench, "--addr", node.addr, "--cert", f"{world.certs}/node.crt", "--once", "add", "--payload", 10_000_000,
                             "--connections", clients, "--outstanding", 100 // clients)
    until(lambda: worker.total("rpc", "replies") >= 400, 60, "the worker has answered all")
    note(f"{worker.total('rpc', 'body_waits')} requests waited for memory")


@long_case
def list_rust(world: World) -> None:
    passes(*alone(world), RUST)


@long_case
def list_aioquic(world: World) -> None:
    passes(*alone(world), AIOQUIC)


@long_case
def list_retry(world: World) -> None:
    laptop, node = alone(world, quic={"retry": "always"})
    passes(laptop, node, RUST, "echo_0", "echo_12m", "round_robin_4x1k", "echo_stream_500")
    passes(laptop, node, AIOQUIC, "retry", "echo_100k", "connections_30", "loss_handshake")


@long_case
def list_lcores_rust(world: World) -> None:
    passes(*alone(world, lcores=SCATTER), RUST)


@long_case
def list_lcores_aioquic(world: World) -> None:
    passes(*alone(world, lcores=SCATTER), AIOQUIC)


if __name__ == "__main__":
    sys.exit(main(__doc__, crate=True))
