"""The servers and clients of bench/run --only python: the same echo of bytes with the package rpcnet, and with grpcio over TLS.

usage: python_echo.py serve STACK STYLE CERTS
       python_echo.py call STACK STYLE CERTS AT_A_TIME

STACK is rpcnet or grpcio, and STYLE is threads or asyncio. Each prints "ready". For each number on its input, a client then calls for
that many seconds, and prints how many calls it made in what time."""
import asyncio
import sys
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

PAYLOAD = bytes(range(64))
THREADS = 32  # the default of rpcnet.Service
GRPC_PORTS = {"threads": 50051, "asyncio": 50052}


def echo(request: bytes, _: object) -> bytes:
    return request


async def echo_async(request: bytes, _: object) -> bytes:
    return request


async def serve_rpcnet(style: str, _: Path) -> None:
    import rpcnet

    service = rpcnet.Service(threads=THREADS)
    service.method(f"echo_{style}")(echo if style == "threads" else echo_async)
    async with service:
        print("ready", flush=True)
        await asyncio.Event().wait()


async def serve_grpcio(style: str, certs: Path) -> None:
    import grpc

    # Without serializers grpcio passes bytes, so it does not pay for protobuf.
    handler = grpc.unary_unary_rpc_method_handler(echo if style == "threads" else echo_async)
    server = grpc.server(ThreadPoolExecutor(THREADS)) if style == "threads" else grpc.aio.server()
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("Bench", {"echo": handler})])
    server.add_registered_method_handlers("Bench", {"echo": handler})
    server.add_secure_port(f"127.0.0.1:{GRPC_PORTS[style]}", grpc.ssl_server_credentials([((certs / "node.key").read_bytes(), (certs / "node.crt").read_bytes())]))
    started = server.start()
    if style == "asyncio":
        await started
    print("ready", flush=True)
    await asyncio.Event().wait()


def caller(stack: str, style: str, certs: Path) -> Callable[[bytes], Any]:
    if stack == "rpcnet":
        import rpcnet

        return partial((rpcnet.Client if style == "threads" else rpcnet.AsyncClient)("127.0.0.1:8080").call, f"echo_{style}")
    import grpc

    channel = (grpc if style == "threads" else grpc.aio).secure_channel(
        f"127.0.0.1:{GRPC_PORTS[style]}", grpc.ssl_channel_credentials((certs / "node.crt").read_bytes()),
        [("grpc.ssl_target_name_override", "localhost"), ("grpc.enable_http_proxy", 0)])
    stub = channel.unary_unary("/Bench/echo", _registered_method=True)  # as generated stubs do
    return lambda request, _=channel: stub(request)  # type: ignore[misc]


def in_a_thread(call: Callable[[bytes], bytes], end_s: float, counts: list[int]) -> None:
    count = 0
    while time.monotonic() < end_s:
        assert call(PAYLOAD) == PAYLOAD
        count += 1
    counts.append(count)


async def in_a_task(call: Callable[[bytes], Awaitable[bytes]], end_s: float, counts: list[int]) -> None:
    count = 0
    while time.monotonic() < end_s:
        assert await call(PAYLOAD) == PAYLOAD
        count += 1
    counts.append(count)


async def load(stack: str, style: str, certs: Path, at_a_time: int) -> None:
    call = caller(stack, style, certs)
    print("ready", flush=True)
    for line in sys.stdin:
        counts: list[int] = []
        began_s = time.monotonic()
        job = (call, began_s + float(line), counts)
        if style == "asyncio":
            await asyncio.gather(*(in_a_task(*job) for _ in range(at_a_time)))
        else:
            threads = [threading.Thread(target=in_a_thread, args=job) for _ in range(at_a_time)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        if len(counts) < at_a_time:
            sys.exit("a call has failed")
        print(sum(counts), time.monotonic() - began_s, flush=True)


def main(role: str, stack: str, style: str, certs: str, at_a_time: str = "1") -> None:
    serve = serve_rpcnet if stack == "rpcnet" else serve_grpcio
    asyncio.run(serve(style, Path(certs)) if role == "serve" else load(stack, style, Path(certs), int(at_a_time)))


main(*sys.argv[1:])
