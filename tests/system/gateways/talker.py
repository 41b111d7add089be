"""usage: talker.py SOCKET

A service with a stream of texts, for server-sent events, and with a health check of its own.
"""

import asyncio
import json
import sys

import rpcnet

service = rpcnet.Service(socket=sys.argv[1], wait=120)
said = asyncio.Queue()


@service.method("Talk.say")
async def say(text: bytes) -> None:
    said.put_nowait(text)


@service.stream("Talk.listen")
async def listen(requests: rpcnet.Items[bytes]):
    """Sends the texts of the request, and then what Talk.say gets."""
    request, = [one async for one in requests]
    try:
        for text in json.loads(request):
            yield text.encode()
        while (text := await said.get()) != b"end":
            if text == b"fail":
                raise rpcnet.errors.NotFound("no\n\nmore")
            yield text
    finally:
        print("over", request[:20].decode(errors="replace"), flush=True)


@service.method("grpc.health.v1.Health.Check")
async def check(request: bytes) -> bytes:
    try:
        return {b"\n\2db": b"\x08\x01", b"\n\5cache": b"\x08\x02"}[request]
    except KeyError:
        raise rpcnet.errors.NotFound("unknown") from None


service.run()
