"""The servers in Python of bench/run --only gateway: one servicer of echo.proto, behind a node or in grpcio's own server with TLS.

usage: python_servicer.py rpcnet STYLE
       python_servicer.py grpcio STYLE ADDRESS:PORT CERTS

STYLE is threads or asyncio. The modules that protoc makes of echo.proto must be on the path."""
import asyncio
import importlib
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

THREADS = 10  # as in the examples of grpcio
generated = importlib.import_module("echo_pb2_grpc")


class Echo(generated.EchoServicer):  # type: ignore[name-defined,misc]
    def Call(self, request: Any, _: Any) -> Any:
        return request


class AsyncEcho(generated.EchoServicer):  # type: ignore[name-defined,misc]
    async def Call(self, request: Any, _: Any) -> Any:
        return request


def prepared(server: Any, servicer: Any, place: tuple[str, ...]) -> Any:
    generated.add_EchoServicer_to_server(servicer, server)
    if place:
        address, certs = place
        pair = Path(certs, "node.key").read_bytes(), Path(certs, "node.crt").read_bytes()
        server.add_secure_port(address, generated.grpc.ssl_server_credentials([pair]))
    return server


async def serve_async(stack: Any, place: tuple[str, ...]) -> None:
    server = prepared(stack.aio.server(), AsyncEcho(), place)
    await server.start()
    print("listening on", *place, flush=True)
    await server.wait_for_termination()


def serve_in_threads(stack: Any, place: tuple[str, ...]) -> None:
    server = prepared(stack.server(ThreadPoolExecutor(THREADS)), Echo(), place)
    server.start()
    print("listening on", *place, flush=True)
    server.wait_for_termination()


def main(name: str, style: str, *place: str) -> None:
    stack = importlib.import_module("rpcnet.grpc" if name == "rpcnet" else "grpc")
    if style == "asyncio":
        asyncio.run(serve_async(stack, place))
    else:
        serve_in_threads(stack, place)


main(*sys.argv[1:])
