"""A member of a cluster that this process plays. It answers Pings, but no calls."""

import asyncio
import time
from types import SimpleNamespace

from aioquic.asyncio import serve
from aioquic.quic.configuration import QuicConfiguration

from gossip_probe import ALIVE, Member, Probe, ping, update
from quic_peer import Stream

from .frames import PING, times_of
from .scene import must

PING_REQ = 2  # the kind of a message


class Answerer(Member):
    """A connection that a node has dialled."""

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.probe.pings.append(times_of(self._quic, PING))

    def quic_event_received(self, event):
        if self.probe.delay_s is not None:
            self._loop.call_later(self.probe.delay_s, self.answer, event)

    def answer(self, event):
        if self.probe.delay_s is None:  # it fell silent meanwhile, and an answer would revive it
            return
        self.probe.incarnation = time.time_ns() // 1_000_000  # refutes any suspicion
        try:
            super().quic_event_received(event)
        except AssertionError:  # the node has given the request up
            pass


class Played(Probe):
    """delay_s: how long its answers take; None: it answers nothing. pings: for each connection, the
    times of its PING frames."""

    def __init__(self, look, certs=None):
        certs = certs or look.certs
        super().__init__(SimpleNamespace(sockaddr=look.addr, cert=f"{certs}/node.crt", key=f"{certs}/node.key", listen=look.scene.place.ip4), "played", "worker")
        self.look, self.delay_s, self.pings, self.peer = look, 0, [], None
        self.tags["rpcnet.swim"] = "1"

    async def listen(self, port=0):
        configuration = QuicConfiguration(is_client=False, alpn_protocols=["h3"])
        configuration.load_cert_chain(self.args.cert, self.args.key)
        self.server = await serve(self.args.listen, port, configuration=configuration, create_protocol=type("Of", (Answerer,), {"probe": self}))
        self.own = self.server._transport.get_extra_info("sockname")[:2]
        self.look.undo.callback(self.close)
        return self

    async def say(self, state=ALIVE):
        """Pings the node, with our own state. A node dials the address of a stranger that does so."""
        self.peer = self.peer or await self.look.connect()
        self.seq += 1
        own = update(self.id, self.own, time.time_ns() // 1_000_000, state, self.tags)
        Stream(self.peer).send(ping(self.id, self.own, self.seq, [own]), fin=True)

    async def state(self):
        """As the node sees it; None: the node does not know this member."""
        return (await asyncio.to_thread(self.look.node.members)).get(self.id, {}).get("state")

    async def had_event(self, name):
        return any(e["id"] == self.id and e["event"] == name for e in await asyncio.to_thread(self.look.node.events))

    def is_asked_to_ping(self, other):
        return any(message.kind == PING_REQ and message.to == other.id for _, message in self.heard)

    def refuse_connections(self):
        """Drops the packets that begin a connection: they have long headers."""
        receive = self.server.datagram_received
        self.server.datagram_received = lambda data, addr: data[0] & 0x80 or receive(data, addr)


async def join(look):
    """Returns a new member that the node knows."""
    member = await Played(look).listen()

    async def is_known():
        await member.say()
        return member.heard and await member.state() == "alive"

    await must(is_known, "the node knows the member")
    return member
