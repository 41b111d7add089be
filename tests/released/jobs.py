"""The service and the client of tests/system/mixed_versions.py. They use only what the package of 92b97d6 has.

usage: jobs.py serve [marked]
       jobs.py first SERVERS CA                          one job of each of many clients
       jobs.py call NAME SERVER CA plain|cluster|grpc    grpc: SERVER is a gateway without TLS"""
import importlib
import os
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor

import rpcnet

CALLS = 24
SIZES = (0, 1000, 60_000, 70_000, 0, 1_000_000)  # on both sides of what a director keeps for another try


def job(request: bytes) -> bytes:
    os.write(1, b"ran " + request.split(b" ", 1)[0] + b"\n")
    time.sleep(0.03)
    return request


def jobs(items: Iterable[bytes]) -> Iterator[bytes]:
    yield from map(job, items)


def serve() -> None:
    service = rpcnet.Service(calls=1)
    service.method(job, idempotent="marked" in sys.argv)
    service.stream(jobs)
    service.run()


def call_all(name: str, unary: Callable[[bytes], bytes], stream: Callable[[bytes], Iterable[bytes]]) -> None:
    def one(index: int) -> None:
        request = f"{name}-{index} ".encode() + os.urandom(SIZES[index // 2 % len(SIZES)])
        if ([unary(request)] if index % 2 else list(stream(request))) != [request]:
            sys.exit(f"call {index} got another answer")

    with ThreadPoolExecutor(8) as pool:
        print(len(list(pool.map(one, range(CALLS)))))


def call(name: str, server: str, ca: str, kind: str) -> None:
    if kind == "grpc":
        with importlib.import_module("grpc").insecure_channel(server, [("grpc.enable_http_proxy", 0)]) as channel:
            call_all(name, lambda request: channel.unary_unary("/job")(request, timeout=60),
                     lambda request: channel.stream_stream("/jobs")(iter([request]), timeout=60))
    else:
        with rpcnet.Client(server, ca=ca, server_name="localhost", cluster=kind == "cluster") as client:
            call_all(name, lambda request: client.call("job", request, timeout=60), lambda request: client.stream("jobs", request, timeout=60))


def first(servers: str, ca: str) -> None:
    for _ in range(16):
        with rpcnet.Client(servers, ca=ca, server_name="localhost") as client:
            client.call("health", b"", timeout=60)
            time.sleep(0.1)  # it learns of the other director
            client.call("job", b"first", timeout=60)


if sys.argv[1] == "serve":
    serve()
elif sys.argv[1] == "first":
    first(*sys.argv[2:])
else:
    call(*sys.argv[2:])
