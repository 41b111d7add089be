"""usage: service.py SOCKET NAME

The service of the gateway's tests. Its typed methods are those of examples/python/kv_server.py, and that of tally.rpc.rs.
"""

import asyncio
import collections
import itertools
import json
import sys

import rpcnet
from kv_server import Store
from tally import Amount, TallyError, TallyServer


class Adder(TallyServer):
    async def sum(self, requests, call):
        total = sum([amount.value async for amount in requests])
        if total < 0:
            raise TallyError.Negative(total)
        return Amount(total)


service = rpcnet.Service(Store(), Adder(), socket=sys.argv[1], drain=120, wait=120)


def say(text):
    print(text, flush=True)


@service.method("t.T.Who")
async def who(request: bytes, call: rpcnet.Call) -> str:
    return json.dumps({"address": call.caller.address, "names": call.caller.names, "trace": call.traceparent, "state": call.tracestate, "left": call.time_left,
                       "metadata": [(key, value.hex()) for key, value in call.metadata.pairs]})


def add_entries(call, entries):
    for key, value in entries:
        call.add_metadata(key, value.encode("latin-1"))


def end_as_told(order):
    if "code" in order:
        error = rpcnet.Error(order["text"], details=bytes.fromhex(order.get("details", "")))
        error.code = rpcnet.Code(order["code"])
        raise error


@service.method("t.T.Answer")
async def answer(request: bytes, call: rpcnet.Call) -> bytes:
    order = json.loads(request)
    add_entries(call, order.get("metadata", []))
    await asyncio.sleep(order.get("sleep", 0))
    end_as_told(order)
    return bytes(order["bytes"]) if "bytes" in order else sys.argv[2].encode()


@service.stream("t.T.Items")
async def items(requests: rpcnet.Items[bytes], call: rpcnet.Call):
    async for request in requests:
        order = json.loads(request)
        add_entries(call, order.get("metadata", []))
        for _ in range(order.get("count", 1)):
            await asyncio.sleep(order.get("sleep", 0))
            yield bytes(order.get("bytes", 1))
        end_as_told(order)


gates = collections.defaultdict(asyncio.Event)
turns = itertools.count()


@service.method("t.T.Open")
async def open_gate(name: bytes) -> None:
    gates[name].set()


@service.method("t.T.Turn", concurrency=1)
async def turn(request: bytes) -> str:
    """Waits for the gate that the request names, and tells how many calls have run before."""
    await gates[request[:16].rstrip(b"\0")].wait()
    return str(next(turns))


@service.stream("t.T.TurnOfStream", concurrency=1)
async def turn_of_stream(requests: rpcnet.Items[bytes]) -> str:
    return await turn(await anext(requests))


@service.stream("t.T.Count", concurrency=2)
async def count_bytes(requests: rpcnet.Items[bytes]) -> str:
    """Waits for the gate that its first item names."""
    await gates[(await anext(requests))[:16].rstrip(b"\0")].wait()
    return str(sum([len(item) async for item in requests]))


async def hang(name):
    say(f"began {name}")
    try:
        await asyncio.Event().wait()
    finally:
        say(f"cancelled {name}")


@service.method("t.T.Hang")
async def hang_unary(request: bytes) -> bytes:
    await hang(request.decode())


@service.stream("t.T.Deaf")
async def deaf(requests: rpcnet.Items[bytes]) -> bytes:
    await hang((await anext(requests))[:16].rstrip(b"\0").decode())


service.run()
