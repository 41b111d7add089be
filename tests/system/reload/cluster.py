"""Probes of the section cluster. Most get a node of their own: with their values, the director could
lose its worker on a busy machine."""

import asyncio
import os

from gossip_probe import LEFT

from .frames import keep_coming
from .member import Played, join
from .scene import must
from .table import probe

QUIET = {"cluster.enabled": True, "cluster.gossip_interval": "3600s"}
QUICK = {"cluster.enabled": True, "cluster.gossip_interval": "200ms", "cluster.probe_timeout": "200ms", "cluster.suspicion_multiplier": 100}
SEED_PORT = 7000


async def worker_sees_tag(look, name):
    async def sees():
        return name in (await asyncio.to_thread(look.scene.near.members)).get(look.node.id, {}).get("tags", {})

    return await look.soon(sees)


async def reaches(look, member):
    """Whether the node's Pings get to the member's address."""
    await look.ask("join", f"{member.own[0]}:{member.own[1]}")
    return await look.soon(lambda: member.heard)


@probe("cluster.seeds", [f"{{we}}:{SEED_PORT}"], QUICK, alone=True)
async def seeds(look):
    member = await Played(look).listen(SEED_PORT)
    return await look.soon(lambda: member.heard)


@probe("cluster.tags", {"zone": "a", "rack": "7"})
async def tags(look):
    return await worker_sees_tag(look, "rack")


@probe("cluster.gossip_interval", "50ms", {**QUIET, "cluster.probe_timeout": "50ms", "cluster.suspicion_multiplier": 100}, alone=True)
async def gossip_interval(look):
    member = await join(look)
    known = len(member.heard)
    return await look.soon(lambda: len(member.heard) >= known + 8)


@probe("cluster.probe_timeout", "30ms", {**QUICK, "cluster.gossip_interval": "2s", "cluster.probe_timeout": "2s"}, alone=True, slow=True)
async def probe_timeout(look):
    slow, helper = await join(look), await join(look)
    slow.delay_s = 0.4
    return await look.soon(lambda: helper.is_asked_to_ping(slow))


@probe("cluster.indirect_probes", 1, {**QUICK, "cluster.indirect_probes": 0}, alone=True)
async def indirect_probes(look):
    silent, helper = await join(look), await join(look)
    silent.delay_s = None
    return await look.soon(lambda: helper.is_asked_to_ping(silent))


@probe("cluster.suspicion_multiplier", 1, QUICK, alone=True)
async def suspicion_multiplier(look):
    """With the old value, a suspicion lasts at least 20 s."""
    member = await join(look)
    member.delay_s = None
    return await look.soon(lambda: member.had_event("failed"), 15)


@probe("cluster.tombstone", "1s", QUICK, alone=True)
async def tombstone(look):
    async def has_left():
        await member.say(LEFT)
        return await member.had_event("left")

    async def is_forgotten():
        return await member.state() is None

    member = await join(look)
    member.delay_s = None
    await must(has_left, "the node sees the member leave")
    return await look.soon(is_forgotten)


@probe("cluster.ca", "{other}/node.crt", QUICK, alone=True)
async def ca(look):
    return await reaches(look, await Played(look, look.scene.other).listen())


@probe("cluster.server_name", "localhost", {**QUICK, "cluster.server_name": "other.example.org"}, alone=True)
async def server_name(look):
    return await reaches(look, await Played(look).listen())


@probe("cluster.state_file", "{work}/state")
async def state_file(look):
    return await look.soon(lambda: os.path.exists(look.fill("{work}/state")))


@probe("cluster.ping_interval", "100ms", {**QUIET, "cluster.ping_interval": "25s", "quic.pmtud": False}, alone=True)
async def ping_interval(look):
    member = await join(look)
    return await look.soon(lambda: any(map(keep_coming, member.pings)), 90)


@probe("cluster.dial_only_peers", False, {**QUICK, "tls.ca": "{certs}/node.crt", "cluster.ca": "{certs}/node.crt", "cluster.peers": ["dns:other.example.org"]}, alone=True)
async def dial_only_peers(look):
    return await reaches(look, await Played(look).listen())


@probe("cluster.peers", ["sha256:{sha256}"], {**QUIET, "tls.ca": "{certs}/node.crt", "cluster.ca": "{certs}/node.crt"}, alone=True)
async def peers(look):
    forbidden = await look.rise("gossip.forbidden")
    await Played(look).say()  # without a certificate
    return await look.soon(forbidden)
