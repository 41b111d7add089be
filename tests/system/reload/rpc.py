"""Probes of the section rpc."""

import asyncio

from quic_peer import Stream, request

from .scene import AN_HOUR, PATIENCE_S, Look
from .table import NEVER, probe

LARGE = b"x" * 2000
SMALL_ONLY = {"name": "reverse", "max_request_bytes": "1KiB"}
CA = {"tls.ca": "{certs}/node.crt"}
RULE = {"method": "reverse", "clients": ["dns:ops.example.org"]}


@probe("rpc.max_request_bytes", "1KiB")
@probe("rpc.methods", [SMALL_ONLY])
@probe("rpc.methods[].name", "reverse", {"rpc.methods": [{**SMALL_ONLY, "name": "add"}]})
@probe("rpc.methods[].max_request_bytes", "1KiB", {"rpc.methods": [{"name": "reverse"}]})
async def large_request_is_refused(look):
    return "request is larger" in await look.error("reverse", LARGE)


@probe("rpc.max_response_bytes", "1KiB")
async def max_response_bytes(look):
    return "response is larger" in await look.error("reverse", LARGE)


@probe("rpc.max_item_bytes", "1KiB")
async def max_item_bytes(look):
    refused = await look.rise("rpc.too_large")
    (await look.connect()).stream("echo_stream", [LARGE])
    return await look.soon(refused)


@probe("rpc.request_timeout", "100ms", {"rpc.request_timeout": NEVER})
@probe("rpc.methods[].request_timeout", "50ms", {"rpc.methods": [{"name": "sleep", "request_timeout": NEVER}]})
async def request_timeout(look):
    return await look.times_out()


@probe("rpc.max_deadline", "100ms")
async def max_deadline(look: Look) -> bool:
    stream = Stream(await look.target().connect(None, PATIENCE_S, alpn_protocols=["rpcnet/1"]))
    stream.send(bytes.fromhex("06 02 04 7f7f7f7f") + request(1, "sleep", AN_HOUR))  # 35 minutes are left
    return await look.soon(lambda: b"(rpc.max_deadline)" in stream.data)


@probe("rpc.stream_item_timeout", "50ms")
async def stream_item_timeout(look):
    ended = await look.rise("rpc.item_timeouts")
    (await look.connect()).stream("echo_stream", [b"x"], end=False)
    return await look.soon(ended)


@probe("rpc.min_rate", "1MiB/s", {"rpc.min_rate": "none", "limits.request_buffer": "1MiB", "rpc.max_request_bytes": "1MiB", "rpc.max_item_bytes": "1MiB"}, alone=True, slow=True)
async def min_rate(look):
    ended, peer = await look.rise("rpc.slow_callers"), await look.connect()
    for _ in range(2):  # the second waits for the memory of the first
        Stream(peer).send(request(1, "echo", bytes(500_000))[:300_000])
    return await look.soon(ended)


@probe("rpc.methods[].early", True, {"tls.early_data": True, "rpc.methods": [{"name": "fail"}]})
async def early(look):
    ran, target = await look.rise("quic.early_streams"), look.target()
    await target.call_early("fail", b"on purpose", **await target.session())
    return await look.soon(ran)


@probe("rpc.access", [RULE], CA)
@probe("rpc.access[].method", "reverse", {**CA, "rpc.access": [{**RULE, "method": "add"}]})
@probe("rpc.access[].clients", RULE["clients"], {**CA, "rpc.access": [{**RULE, "clients": ["sha256:{sha256}"]}]})
@probe("rpc.access[].callers", RULE["clients"], {**CA, "rpc.access": [{**RULE, "clients": ["sha256:{sha256}"]}]})
async def call_is_denied(look):
    return "Permission denied" in await look.error("reverse", shows=look.certs)


@probe("rpc.trusted_directors", ["sha256:{sha256}"], {**CA, "rpc.access": [{**RULE, "clients": ["sha256:{sha256}"], "callers": ["dns:admin"]}]})
@probe("rpc.access_by_caller", True, {**CA, "rpc.trusted_directors": ["sha256:{sha256}"], "rpc.access": [{**RULE, "clients": ["dns:admin"]}]})
async def the_named_caller_is_believed(look):
    def offer_blocks(peer):
        peer._quic._configuration.alpn_protocols = ["rpcnet/1"]

    stream = Stream(await look.connect(offer_blocks, look.certs))
    stream.send(bytes.fromhex("14 04 06 c0000209 0900 06 0a") + b"dns:admin\0" + request(1, "reverse", b"abc"))
    return b"cba" in await stream.rest(PATIENCE_S)


RATE = {"method": "reverse", "calls_per_second": 1}


async def refused(look, count, shows=None):
    """Makes `count` calls at once on a new connection. Returns whether one is refused."""
    peer = await look.connect(shows=shows)
    peer.gathers = True
    answers = await asyncio.gather(*(peer.call("reverse", b"x", PATIENCE_S) for _ in range(count)))
    return any(b"Rate limit exceeded" in (error or b"") for _, error in answers)


@probe("rpc.rates", [RATE])
@probe("rpc.rates[].method", "reverse", {"rpc.rates": [{**RATE, "method": "add"}]})
@probe("rpc.rates[].clients", ["sha256:{sha256}"], {**CA, "rpc.rates": [{**RATE, "clients": RULE["clients"]}]})
@probe("rpc.rates[].calls_per_second", 1, {"rpc.rates": [{**RATE, "calls_per_second": 1000}]})
@probe("rpc.rates[].burst", 1, {"rpc.rates": [{**RATE, "burst": 1000}]})
async def call_is_above_the_rate(look):
    return await refused(look, 10, look.certs)


@probe("rpc.rates[].per", "address", {**CA, "rpc.rates": [{**RATE, "burst": 60}]})
async def two_clients_share_a_rate(look):
    return await refused(look, 55, look.certs) or await refused(look, 55)
