"""The servers and clients of bench/overload and bench/attach: the same sleeping handler with the package rpcnet, and with grpcio over TLS.

usage: python_jobs.py serve STACK PORT CERTS PLACES JOB_S
       python_jobs.py call STACK PORT CERTS

STACK is rpcnet or grpcio. Each prints "ready". A client then reads loads, one line of JSON each: the times at which calls are due, their
deadline, their tries, and whether they hang up instead of naming that deadline. It prints
when each call began and ended, and whether it succeeded. With a JOB_S of 0, each call names its own job time, from the load's `jobs`.
grpcio also serves without TLS, at PORT + 100."""
import asyncio
import json
import os
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

CONNECTIONS = 16  # with fewer, HTTP/2's limit of 100 streams would queue calls in the client
PATIENCE_S = 120
Caller = Callable[..., Awaitable[object]]


async def serve(stack: str, port: str, certs: Path, places: int, job_s: float) -> None:
    def job(request: bytes, _: object) -> bytes:
        time.sleep(job_s or float(request))
        return request

    if stack == "rpcnet":
        import rpcnet

        os.environ["RPCNET_DEV"] = port
        service = rpcnet.Service(threads=places)
        service.method("Bench.job")(job)
        await service.start()
    else:
        import grpc

        server = grpc.server(ThreadPoolExecutor(places))
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("Bench", {"job": grpc.unary_unary_rpc_method_handler(job)})])
        server.add_secure_port(f"127.0.0.1:{port}", grpc.ssl_server_credentials([((certs / "node.key").read_bytes(), (certs / "node.crt").read_bytes())]))
        server.add_insecure_port(f"127.0.0.1:{int(port) + 100}")
        server.start()
    print("ready", flush=True)
    await asyncio.Event().wait()


def connect(stack: str, port: str, certs: Path) -> tuple[Caller, type[Exception]]:
    if stack == "rpcnet":
        import rpcnet

        return partial(rpcnet.AsyncClient(f"127.0.0.1:{port}").call, "Bench.job"), rpcnet.Error
    import grpc

    options = [("grpc.ssl_target_name_override", "localhost"), ("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1),
               ("grpc.enable_retries", 0)]  # the load has its own tries
    channel = grpc.aio.secure_channel(f"127.0.0.1:{port}", grpc.ssl_channel_credentials((certs / "node.crt").read_bytes()), options)
    return channel.unary_unary("/Bench/job"), grpc.RpcError


async def succeeds(connection: tuple[Caller, type[Exception]], deadline_s: float, job_s: float = 0, hangs_up: bool = False) -> bool:
    call, error = connection
    began_s = time.monotonic()
    try:
        await (asyncio.wait_for(call(b"%g" % job_s), deadline_s) if hangs_up else call(b"%g" % job_s, timeout=deadline_s))
    except (error, TimeoutError):
        return False
    return time.monotonic() - began_s <= deadline_s


async def offer(connections: list[tuple[Caller, type[Exception]]], due: list[float], deadline_s: float, tries: int,
                jobs: list[float] | None = None, hangs_up: bool = False) -> list[tuple[float, float, bool]]:
    async def one(index: int) -> tuple[float, float, bool]:
        began_s, ok = time.monotonic(), False
        for _ in range(tries):
            ok = ok or await succeeds(connections[index % CONNECTIONS], deadline_s, jobs[index] if jobs else 0, hangs_up)
        return began_s - start_s, time.monotonic() - start_s, ok

    start_s, tasks = time.monotonic(), []
    for index, due_s in enumerate(due):
        if (early_s := start_s + due_s - time.monotonic()) > 0:
            await asyncio.sleep(early_s)
        tasks.append(asyncio.create_task(one(index)))
    return await asyncio.gather(*tasks)


async def client(stack: str, port: str, certs: Path) -> None:
    connections = [connect(stack, port, certs) for _ in range(CONNECTIONS)]
    async with asyncio.timeout(PATIENCE_S):
        for connection in connections:
            while not await succeeds(connection, PATIENCE_S):
                await asyncio.sleep(0.1)
    print("ready", flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await offer(connections, **json.loads(line))), flush=True)


def main(role: str, stack: str, port: str, certs: str, *size: str) -> None:
    asyncio.run(serve(stack, port, Path(certs), int(size[0]), float(size[1])) if role == "serve" else client(stack, port, Path(certs)))


main(*sys.argv[1:])
