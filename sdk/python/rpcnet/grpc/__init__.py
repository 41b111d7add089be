"""Runs the servicers of grpcio behind an rpcnet node. Only the lines that make the server change:

    server = rpcnet.grpc.server(futures.ThreadPoolExecutor(max_workers=10))
    add_GreeterServicer_to_server(Greeter(), server)
    server.start()
    server.wait_for_termination()

`rpcnet.grpc.aio.server` stands for `grpc.aio.server`. Clients of gRPC call through rpcnet-gateway.
The method /shop.v1.Shop/Order has the name shop.v1.Shop.Order on the node. This package needs grpcio.
"""

from rpcnet.grpc import aio
from rpcnet.grpc.context import AsyncContext, Context
from rpcnet.grpc.servers import Server

server = Server

__all__ = ["AsyncContext", "Context", "Server", "aio", "server"]
