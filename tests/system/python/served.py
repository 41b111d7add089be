"""The service that most cases of tests/system/python_package.py call. A handler prints a line when it has seen something."""
import asyncio
import gc
import json
import os
import sys
import threading
import time

import rpcnet
import shapes

service = rpcnet.Service()
gate = threading.Event()
client, async_client = rpcnet.Client(), rpcnet.AsyncClient()
made = 0
meetings = {}


def say(*words):
    os.write(1, " ".join(word.decode() if isinstance(word, bytes) else word for word in words).encode() + b"\n")


service.method("same")(lambda data: data)


@service.method
async def same_async(data):
    return data


@service.method
def context(data, call):
    call.add_metadata("served-by", "python")
    if data:
        raise rpcnet.PermissionDenied("not you", details=data)
    return json.dumps({"method": call.method, "address": call.caller.address, "left": call.time_left, "trace": call.traceparent, "state": call.tracestate,
                       "metadata": {key: call.metadata.get_all(key) for key in call.metadata}})


def throw(what):
    if what.isdigit():
        raise next(cls for cls in rpcnet.Error.__subclasses__() if cls.code == int(what))("as asked")
    if what == b"downstream":
        client.call("missing")
    if what == b"exit":
        sys.exit(3)
    return 7 if what == b"number" else {}["a secret"]


service.method(throw)


@service.method
async def throw_async(what):
    return throw(what) if what != b"downstream" else await async_client.call("missing")


@service.method
def block(label):
    say("blocks", label)
    gate.wait()
    return b"released"


service.method("release")(lambda: gate.set())


@service.method
def poll(label, call):
    say("began", label)
    while not call.cancelled:
        time.sleep(0.005)
    say("cancelled", label)


@service.method
async def hang(label):
    say("began", label)
    try:
        await asyncio.Event().wait()
    except asyncio.CancelledError:
        say("cancelled", label)
        raise


@service.method
async def idle(label):
    try:
        yield "first"
        await asyncio.Event().wait()
    finally:
        say("cancelled", label)


@service.method
def once(data):
    yield data


@service.method
async def meet(label):
    """Answers when as many calls with this label have come as its first word says."""
    arrivals, complete = meetings.setdefault(label, ([], asyncio.Event()))
    arrivals.append(label)
    if len(arrivals) == int(label.split()[0]):
        del meetings[label]
        complete.set()
    await complete.wait()
    return "met"


@service.method
def relay(data, call):
    return client.call(*data.decode().split(" "), parent=call) if b" " in data else client.call("context", parent=call, metadata=call.metadata)


@service.method
async def relay_async(data, call):
    return await async_client.call(*data.decode().split(" "), parent=call)


@service.method
def endless(label):
    global made
    try:
        while True:
            made += 1
            yield bytes(10_000)
    finally:
        say("closed", label)


@service.method
async def endless_async(label):
    global made
    try:
        while True:
            made += 1
            yield bytes(10_000)
    finally:
        say("closed", label)


service.method("made")(lambda: str(made))
service.method("blocks")(lambda: (gc.collect(), str(sys.getallocatedblocks()))[1])


@service.stream
def upper(items, call):
    call.add_metadata("first", "1")
    for item in items:
        if item == b"fail":
            raise rpcnet.OutOfRange("too far")
        yield item.upper()
    call.add_metadata("last", "2")


@service.stream
async def upper_async(items, call):
    call.add_metadata("first", "1")
    async for item in items:
        if item == b"fail":
            raise rpcnet.OutOfRange("too far")
        yield item.upper()
    call.add_metadata("last", "2")


service.stream("length")(lambda items: str(sum(map(len, items))))


@service.stream
async def deaf(items):
    await asyncio.Event().wait()


class Shapes(shapes.ShapesServer):
    def mirror(self, request):
        if request.int == 404:
            raise shapes.Refusal(404).with_code(rpcnet.Code.NOT_FOUND)
        return "no order" if request.int == 500 else request

    async def close_(self, request, call):
        raise rpcnet.ServiceError("it is \"open\"")

    def sum(self, requests, call):
        total = sum(requests)
        if total == 13:
            raise shapes.Refusal(13)
        return total

    def words(self, requests, call):
        return len(list(requests))

    def count(self, request, call):
        yield from range(request)
        if request == 2:
            raise shapes.Refusal(2)


async def main():
    service.add(Shapes())
    async with service:
        say("serving")
        await asyncio.Event().wait()


asyncio.run(main())
