"""Probes of the section director. Most keys of routes change in a second route: their values would
make calls of the load fail."""

import asyncio

from quic_peer import blob

from .cluster import QUIET
from .member import join
from .scene import AN_HOUR, BOTH, PATIENCE_S, ROUTE, begin, must
from .table import NEVER, probe

GET_WORKER = "DirectorRegistry.get_worker"
LARGE = b"x" * 2000  # the worker `far` answers it with an error
# A director whose only worker is played by this process.
OWN = {**QUIET, "director.enabled": True, "director.routes": [{"method": "sleep", "timeout": NEVER}], "quic.handshake_timeout": NEVER,
       "director.connect_timeout": "1m"}
COLD = {**OWN, "director.warm_connections": 0}


def route(method, **keys):
    return {"director.routes": [ROUTE, {"method": method, "tags": BOTH, "timeout": NEVER, **keys}]}


async def callees(look):
    """The workers that answer six equal calls."""
    peer = await look.connect()
    errors = [(await peer.call("reverse", LARGE, PATIENCE_S))[1] for _ in range(6)]
    return {"near" if error is None else "far" if b"response is larger" in error else error for error in errors}


async def named(look):
    """The workers that get_worker names to one client, which asks six times."""
    peer = await look.connect()
    results = [(await peer.call(GET_WORKER, b"\1" + blob(b"client") + blob(b""), PATIENCE_S))[0] for _ in range(6)]
    return {worker.name for worker in (look.scene.near, look.scene.far) for result in results if blob(worker.addr.encode()) in (result or b"")}


async def rises_by_slow_calls(look, counter, calls=1, limit_s=PATIENCE_S):
    risen, peer = await look.rise(counter), await look.connect()
    for _ in range(calls):
        begin(peer, "sleep", AN_HOUR)
    return await look.soon(risen, limit_s)


# ---- routes ----


@probe("director.routes", [ROUTE, {"method": "reverse", "tags": {"role": "spare"}}])
async def routes(look):
    return await callees(look) == {"far"}


@probe("director.routes[].method", "binary*")
async def method(look):
    """Changes the route of the load. The new route needs its worker at once."""
    is_listed = look.node.try_ask("workers", "binary_other").get("workers")
    unknown = look.scene.near.total("rpc", "errors_unknown")
    await look.error("binary_other")
    return is_listed and await look.soon(lambda: look.scene.near.total("rpc", "errors_unknown") > unknown)


@probe("director.routes[].tags", BOTH)
async def tags(look):
    """Changes the route of the load, whose calls then go to both workers."""
    before = look.scene.far.total("rpc", "requests")
    return await look.soon(lambda: look.scene.far.total("rpc", "requests") > before)


@probe("director.routes[].strategy", "consistent_hash", route("reverse", strategy="round_robin"))
async def route_strategy(look):
    return await callees(look) in ({"near"}, {"far"})


@probe("director.routes[].near_first", True, route("reverse", strategy="round_robin"))
async def near_first(look):
    return await callees(look) == {"near"}


@probe("director.routes[].idempotent", True, route("reverse"))
async def idempotent(look):
    """The director keeps a request for a retry only if its route is idempotent. It counts the
    requests that are too long for that."""
    too_long = await look.rise("forward.replay_lost")
    await look.error("reverse", b"x" * 70_000)
    return await look.soon(too_long)


@probe("director.routes[].timeout", "100ms", route("sleep"))
async def timeout(look):
    return await look.times_out()


@probe("director.routes[].try_timeout", "50ms", route("sleep", idempotent=True))
async def try_timeout(look):
    return await rises_by_slow_calls(look, "forward.late")


@probe("director.routes[].max_in_flight", 4, route("sleep"))
async def max_in_flight(look):
    return await rises_by_slow_calls(look, "forward.errors_route", 5)


@probe("director.routes[].max_per_worker", 1, route("sleep"))
async def max_per_worker(look):
    return await rises_by_slow_calls(look, "queue.waited", 3)


@probe("director.routes[].batch", 16, {"director.routes": [{**ROUTE, "batch": 1}, {"method": "reverse", "tags": BOTH, "batch": 1}]})
async def batch(look):
    return await look.rises_under_bursts("director.batched", "reverse")


@probe("director.routes[].hedge", "50ms", route("sleep", idempotent=True))
async def hedge(look):
    return await rises_by_slow_calls(look, "forward.hedges")


@probe("director.routes[].call_all", True, route("reverse"))
async def call_all(look):
    result, _ = await (await look.connect()).call("reverse", b"abc", PATIENCE_S)
    return (result or b"").count(b"cba") == 2


# ---- get_worker ----


@probe("director.get_worker", False)
async def get_worker(look):
    return "Unknown method" in await look.error(GET_WORKER, b"\0" + blob(b""))


@probe("director.lease", "1s", {"director.lease": NEVER})
async def lease(look):
    async def all_have_ended():
        return await look.total("director.leases") == 0

    given = await look.rise("director.redirects")
    await named(look)
    await must(given, "the director names a worker")
    return await look.soon(all_have_ended)


@probe("director.worker_tags", {"role": "spare"})
async def worker_tags(look):
    return await named(look) == {"far"}


@probe("director.strategy", "consistent_hash", {"director.strategy": "round_robin", "director.worker_tags": BOTH})
async def strategy(look):
    return len(await named(look)) == 1


# ---- connections to workers ----


async def own_worker(look):
    async def is_chosen():
        return await look.total("director.workers") == 1

    member = await join(look)
    await must(is_chosen, "the lcores know the worker")
    return member


async def has_connections(look, count):
    return await look.total("pool.conns_ready") >= count


@probe("director.connections_per_worker", 2, {**OWN, "director.connections_per_worker": 1}, alone=True)
async def connections_per_worker(look):
    """The director wants another connection when each has 256 calls. Many more would slow down this
    process, which is also the worker, until its handshakes time out."""
    await own_worker(look)
    await must(lambda: has_connections(look, 1), "the director connects to the worker")
    peer = await look.connect()
    for _ in range(260):
        begin(peer, "sleep", AN_HOUR)
        await asyncio.sleep(0)  # the worker has to answer the director's PINGs meanwhile
    return await look.soon(lambda: has_connections(look, 2))


@probe("director.warm_connections", 3, OWN, alone=True)
async def warm_connections(look):
    await own_worker(look)
    return await look.soon(lambda: has_connections(look, 3))


@probe("director.idle_timeout", "1s", {**COLD, "director.idle_timeout": NEVER}, alone=True)
async def idle_timeout(look):
    await own_worker(look)
    closed = await look.rise("pool.idle_closed")
    call = begin(await look.connect(), "sleep", AN_HOUR)
    await must(lambda: has_connections(look, 1), "the director connects to the worker")
    call.abort()
    return await look.soon(closed)


@probe("director.connect_timeout", "50ms", {**COLD, "director.connect_timeout": "60s"}, alone=True)
async def connect_timeout(look):
    (await own_worker(look)).refuse_connections()
    return await rises_by_slow_calls(look, "pool.dial_timeouts", limit_s=50)


@probe("director.silence_timeout", "2s", {**OWN, "director.silence_timeout": "30s"}, alone=True)
async def silence_timeout(look):
    member = await own_worker(look)
    await must(lambda: has_connections(look, 1), "the director connects to the worker")
    closed = await look.rise("pool.silent_closed")
    member.server.datagram_received = lambda _data, _addr: None
    return await look.soon(closed, 25)


@probe("director.grace", "10ms", {**OWN, "director.grace": "1h", "director.routes": [{"method": "sleep", "timeout": NEVER, "max_per_worker": 1}]}, alone=True)
async def grace(look):
    member = await own_worker(look)
    await must(lambda: has_connections(look, 1), "the director connects to the worker")
    waits, refused, peer = await look.rise("queue.waited"), await look.rise("forward.errors_no_worker"), await look.connect()
    for _ in range(2):
        begin(peer, "sleep", AN_HOUR)
    await must(waits, "the second call waits")
    member.tags["role"] = "retired"
    await member.say()
    return await look.soon(refused)
