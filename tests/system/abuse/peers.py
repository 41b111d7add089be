"""Attacks by a false member of the cluster. A node dials it for gossip, or because a route sends
calls to it. There are two more attacks: by a client that wants to become a member, and with
connection IDs seen on the wire."""

import asyncio
import os
import subprocess
from types import SimpleNamespace

from gossip_probe import Member, Probe, ping, update
from quic_peer import Stream, Target, blob, check, request

from .bare import write_packet
from .table import case


class FalseMember(Member):
    """Opens a stream when a call with `trigger` in it arrives. That breaks the protocol: only the
    end that dialled may open streams."""

    def quic_event_received(self, event):
        super().quic_event_received(event)
        data = getattr(event, "data", b"")
        self.probe.calls.append(data)
        if self.probe.trigger is not None and self.probe.trigger in data:
            write_packet(self, b"\x0a\x01\x01x")
            self.probe.opened += 1


class FalseWorker(Probe):
    member = FalseMember


async def false_worker(a):
    """The false worker of this place. The director knows it, and it behaves well until it has a
    trigger."""
    worker = getattr(a.place, "false_worker", None)
    if worker is None:
        args = SimpleNamespace(sockaddr=a.addr, cert=f"{a.place.certs}/node.crt", key=f"{a.place.certs}/node.key", listen=a.place.attacker_address)
        worker = a.place.false_worker = FalseWorker(args, "worker", "false")
        worker.calls, worker.trigger, worker.opened = [], None, 0
        await worker.listen()
        peer = await worker.target.connect()
        await worker.ping(peer, [update(worker.id, worker.own, worker.incarnation, tags=worker.tags)], limit_s=2)
    for _ in range(600):
        before = len(worker.calls)
        if "error" not in (await answer(a, "binary_echo")) and any(b"binary_echo" in call for call in worker.calls[before:]):
            return worker
        await asyncio.sleep(0.1)
    check(False, "the director does not know the false worker")


async def answer(a, method):
    """Makes a call. Returns {"error": bytes} with what arrived within half a second, or {}."""
    peer = await a.connect()
    stream = Stream(peer)
    stream.send(request(7, method, b"?"))
    for _ in range(10):
        await asyncio.sleep(0.05)
        if stream.data or stream.reset is not None:
            break
    a.forget(peer)
    return {"error": bytes(stream.data)} if stream.data else {}


def opens_stream_case(name, shows, trigger, method=None):
    @case(shows, name, "director", quic_protocol_errors=1)
    async def attack(a):
        worker = await false_worker(a)
        worker.opened, worker.trigger = 0, trigger(worker)
        a.in_place()
        try:
            while a.on():
                if method:
                    await answer(a, method)
                await asyncio.sleep(0.1)
        finally:
            worker.trigger = None
        a.sent = worker.opened
        check(worker.opened > 0, "it was not dialled")


opens_stream_case("worker_opens_stream", "a worker that is asked by call_all opens a stream itself", lambda worker: b"health", "health")
opens_stream_case("member_opens_stream", "a member that is asked whether it is alive opens a stream itself", lambda worker: b"node-")


class Forger(Member):
    """Answers each forwarded call of echo with "forged"."""

    def quic_event_received(self, event):
        data = getattr(event, "data", b"")
        if blob(b"echo") in data:
            self._quic.send_stream_data(event.stream_id, data[:8] + b"\x01" + blob(b"forged") + b"\0", end_stream=True)
            self.transmit()
        else:
            super().quic_event_received(event)


class ForgingClient(Probe):
    member = Forger


@case("a client with a certificate of tls.ca says that it is a worker", on="alone")
async def client_as_worker(a):
    """Starts its own directors and attacks them. Without cluster.ca, a director could not tell
    nodes from clients, and must not start. With cluster.ca the director trusts a new member only
    after dialling it, and must refuse the client's certificate."""
    clients = f"{a.place.world.work}/clients"
    subprocess.run(["tools/certs", clients], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    check(not await would_be_worker(a, clients), "without cluster.ca the node starts")
    check(await would_be_worker(a, clients, ca=f"{a.place.certs}/node.crt"), "the node does not start")


async def would_be_worker(a, clients, **cluster):
    """Returns False if the director does not start. Fails if it sends calls to the client."""
    world = a.place.world
    node = world.add(f"guarded{len(world.nodes)}", tls={"ca": f"{clients}/node.crt", "require_client_cert": True},
                     cluster={"enabled": True, **cluster}, director={"enabled": True, "routes": [{"method": "echo"}], "grace": "10ms"})  # fmt: skip
    args = SimpleNamespace(sockaddr=(node.place.ip4, 8080), cert=f"{clients}/node.crt", key=f"{clients}/node.key", listen=a.place.attacker_address)
    client = ForgingClient(args, "client", "worker")
    client.target.cert = f"{a.place.certs}/node.crt"

    node.launch()
    try:
        await a.wait(lambda: node.process.poll() is not None or node.try_ask("members"), "the node does not start")
        if node.process.poll() is not None:
            return False
        await client.listen()
        peer = await client.target.connect(before=lambda peer: peer._quic._configuration.load_cert_chain(args.cert, args.key))
        own = update(client.id, client.own, client.incarnation, tags=client.tags)
        a.in_place()
        while a.on():
            a.sent += 1
            Stream(peer).send(ping(client.id, client.own, a.sent, [own]), fin=True)
            result, _ = await peer.call("echo", b"x")
            check(result != b"forged", "the client answers calls of others")
            await asyncio.sleep(0.1)
        await a.wait(lambda: node.total("gossip", "asks_refused"), "the node has not refused the client's certificate")
        check(client.id not in node.members(), "the client is a member")
        return True
    finally:
        client.close()
        node.end()


@case("a stateless reset for a connection, made by another node with the same secret file", on="director")
async def reset_oracle(a):
    first, second = (n for n in a.place.world.nodes if n.name.startswith("worker"))
    target = Target((first.place.ip4, 8080), f"{a.place.certs}/node.crt", "localhost")
    peer = await target.connect()
    await peer.echo(10)
    cid = peer._quic._peer_cid
    check(cid.stateless_reset_token, "the node gave no token")
    try:
        for _ in range(20):
            a.sent += 1
            answer = Target((second.place.ip4, 8080), None, None).datagram(b"\x41" + cid.cid + os.urandom(60), 0.1)
            check(answer is None or answer[-16:] != cid.stateless_reset_token, "the other node gives the token away")
    finally:
        target.close()
