"""The service that tests/system/jobs/rig.py describes, as handlers of grpcio. The style is plain, aio or service."""
import asyncio
import contextlib
import os
import sys
import time
from concurrent import futures

import grpc
import rpcnet.grpc

style, NAME = sys.argv[1], sys.argv[2].removesuffix(".unary")


def say(word, first):
    os.write(1, b"%s %s\n" % (word, first[:8]))


def pauses(first):
    say(b"works", first)
    while not (os.path.exists(first[:8]) or os.path.exists("all")):
        yield 0.005
    say(b"ended", first)


def job(requests, _):
    say(b"began", first := next(requests))
    size = len(first) + sum(map(len, requests))
    for pause in pauses(first):
        time.sleep(pause)
    return b"%d" % size


async def job_async(first, context):
    say(b"began", first)
    size = len(first)
    while (request := await context.read()) is not grpc.aio.EOF:
        size += len(request)
    for pause in pauses(first):
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(pause)
    return b"%d" % size


async def stream_async(requests, context):
    return await job_async(await anext(requests), context)


async def ping(request, _):
    return request


def news(_, context, send):
    send(b"news")


news.experimental_non_blocking = True
handlers = [grpc.method_handlers_generic_handler(NAME, {
    "unary": grpc.unary_unary_rpc_method_handler(job_async if style == "aio" else lambda request, context: job(iter([request]), context)),
    "stream": grpc.stream_unary_rpc_method_handler(stream_async if style == "aio" else job),
    "news": grpc.unary_stream_rpc_method_handler(news),
    "ping": grpc.unary_unary_rpc_method_handler(ping),
})]


async def serve():
    server = rpcnet.grpc.aio.server(handlers=handlers, concurrency=2, drain=600)
    await server.start()
    await server.wait_for_termination()


if style == "aio":
    asyncio.run(serve())
elif style == "service":
    service = rpcnet.Service(threads=1, drain=600)
    service.add_generic_rpc_handlers(handlers)
    service.run(processes=2)
else:
    server = rpcnet.grpc.server(futures.ThreadPoolExecutor(max_workers=2), handlers, drain=600)
    server.start()
    server.wait_for_termination()
