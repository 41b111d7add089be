"""Stands for the server of grpc.aio."""

from rpcnet.grpc.servers import AsyncServer as Server

server = Server

__all__ = ["Server", "server"]
