"""Attacks on new connections."""

import asyncio
import os
import struct
import time

from aioquic.buffer import encode_uint_var as varint
from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection
from aioquic.quic.crypto import CryptoPair
from aioquic.tls import Epoch
from quic_peer import TIMED

from .table import case

RETRY = 0xF0


class Beginner(asyncio.DatagramProtocol):
    """Starts handshakes with one ClientHello, answers each Retry, and then stays silent."""

    def __init__(self, addr):
        quic = QuicConnection(configuration=QuicConfiguration(is_client=True, alpn_protocols=["h3"], server_name="localhost"))
        quic.connect(addr, now=time.monotonic())
        hello = bytes(quic._crypto_streams[Epoch.INITIAL].sender._buffer)
        self.frames = b"\x06\0" + varint(len(hello)) + hello
        self.own_id = quic._host_cids[0].cid
        self.retries, self.begun = 0, set()  # the node's connection IDs

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, data, addr):
        if data[0] < 0x80:
            return
        at = 6 + data[5]  # after our connection ID
        theirs = data[at + 1 : at + 1 + data[at]]
        if data[0] & 0xF0 != RETRY:
            self.begun.add(theirs)
            return
        self.retries += 1
        self.begin(theirs, data[at + 1 + data[at] : -16])

    def begin(self, dcid=None, token=b""):
        dcid = dcid or os.urandom(8)
        keys = CryptoPair()
        keys.setup_initial(cid=dcid, is_client=True, version=1)
        head = b"\xc1" + struct.pack(">IB", 1, len(dcid)) + dcid + bytes([len(self.own_id)]) + self.own_id + varint(len(token)) + token
        room = 1200 - len(head) - 2  # for packet number, frames and tag
        head += struct.pack(">HH", 0x4000 | room, 1)
        self.transport.sendto(keys.encrypt_packet(head, self.frames.ljust(room - 18, b"\0"), 1))


@case("handshakes that prove their address and are not finished, as many as may be open", on="alone" if TIMED else "small", lasts=not TIMED, quic_ended_half_open=1)
async def unfinished_handshakes(a):
    """Without RPCNET_TIMED the limit is low, handshakes do not expire, and the attacker only takes all places, at the node's pace."""
    transport, beginner = await asyncio.get_running_loop().create_datagram_endpoint(lambda: Beginner(a.addr), remote_addr=a.addr)

    async def begin(count):
        for _ in range(count // 10):
            wanted, until = len(beginner.begun) + 10, time.monotonic() + 0.5
            for _ in range(10):
                beginner.begin()
                a.sent += 1
                await asyncio.sleep(0.0005)
            while not TIMED and len(beginner.begun) < wanted and time.monotonic() < until:
                await asyncio.sleep(0.002)

    usual = a.place.node.sections.get("quic", {}).get("handshake_timeout", "10s")
    try:
        if not TIMED:
            a.place.node.configure(quic={"handshake_timeout": "5m"})
            a.place.node.ctl("reload")
        await begin(1200 if TIMED else 10)
        while not TIMED and any(a.missing(a.grown())):
            await begin(10)
        a.in_place()
        while a.on():
            await (begin(100) if TIMED else asyncio.sleep(0.1))
    finally:
        a.place.node.configure(quic={"handshake_timeout": usual})
        transport.close()
