"""Attacks by a member of the cluster through the cost of gossip. Control has one loop, which also
handles the requests to sign handshakes."""

import asyncio
import time
from types import SimpleNamespace

from gossip_probe import SUSPECT, Probe, ping, update
from quic_peer import Stream, check

from .table import case

IN_ONE = 150  # updates in a message of at most 8 KiB


async def liar(a):
    """Joins as a member that claims to be of this implementation, and answers at its address."""
    args = SimpleNamespace(sockaddr=a.addr, cert=f"{a.place.certs}/node.crt", key=f"{a.place.certs}/node.key", listen=a.place.attacker_address)
    probe = Probe(args, "liar", "none")
    probe.tags = {"rpcnet.swim": "1"}
    await probe.listen()
    peer = await probe.target.connect()
    own = update(probe.id, probe.own, probe.incarnation, tags=probe.tags)
    for _ in range(600):
        probe.seq += 1
        Stream(peer).send(ping(probe.id, probe.own, probe.seq, [own]))
        await asyncio.sleep(0.1)
        if a.place.node.members().get(probe.id, {}).get("state") == "alive":
            return probe, peer
    check(False, "the node does not take it for a member")


def invented(i, incarnation, port=9, **how):
    return update(f"m{i:05}", (f"10.99.{i >> 8}.{i & 255}", port), incarnation, **how)


async def say(probe, peer, updates):
    probe.seq += 1
    Stream(peer).send(ping(probe.id, probe.own, probe.seq, updates), fin=True)
    peer.streams.clear()


@case("a member that tells of 8,000 others, and then that it suspects them, 40 messages a second", on="director", lasts=True)
async def suspicions(a):
    probe, peer = await liar(a)
    now = time.time_ns() // 1_000_000
    for first in range(0, 8000, IN_ONE):
        await say(probe, peer, [invented(i, now) for i in range(first, min(first + IN_ONE, 8000))])
        await asyncio.sleep(0.05)
    a.in_place()
    first = 0
    while a.on():
        await say(probe, peer, [invented(i, now, state=SUSPECT) for i in range(first, first + IN_ONE)])
        first = (first + IN_ONE) % 7500
        a.sent += 1
        await asyncio.sleep(0.025)
    probe.close()
    while not a.place.node.try_ask("status"):  # control is still working on the messages
        await asyncio.sleep(0.1)


@case("a member that tells of 900 workers, whose addresses change all the time", on="director", lasts=True)
async def moving_workers(a):
    """The workers serve a route that the honest clients do not use. The node connects to each of
    them before there is a call."""
    probe, peer = await liar(a)
    now, n = time.time_ns() // 1_000_000, 0
    a.in_place()
    while a.on():
        told = [invented((n + i) % 900, now + n, port=10 + n // 900, tags={"role": "false"}) for i in range(90)]
        await say(probe, peer, told)
        n, a.sent = n + 90, a.sent + 1
        await asyncio.sleep(0.025)
    probe.close()
