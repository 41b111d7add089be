"""Probes of the sections quic and limits."""

import asyncio
import os
import signal
import socket
import struct
import time

from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection
from aioquic.quic.packet import QuicErrorCode

from abuse.bare import stream_frame, write_packet
from quic_peer import Failed, Stream

from .frames import CRYPTO, NEW_TOKEN, PING, keep_coming, on_frame, times_of
from .scene import must
from .table import NEVER, probe

PATIENT = {"quic.handshake_timeout": NEVER, "quic.signature_timeout": NEVER, "quic.max_idle_timeout": NEVER}
# Without the large PINGs that probe the path's MTU.
NO_PMTUD = {"quic.pmtud": False}


def udp_socket(look):
    s = look.undo.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
    s.connect(look.addr)
    return s


def first_flight(look):
    """Begins a handshake and sends nothing more. Returns a list that gets (epoch, offset) of each
    CRYPTO frame of the node."""
    configuration = QuicConfiguration(is_client=True, alpn_protocols=["h3"], server_name="localhost", cafile=f"{look.certs}/node.crt")
    quic, s, loop, pieces = QuicConnection(configuration=configuration), udp_socket(look), asyncio.get_running_loop(), []
    on_frame(quic, CRYPTO, lambda context, buf: pieces.append((context.epoch, buf.pull_uint_var())))
    quic.connect(look.addr, time.monotonic())
    for data, _ in quic.datagrams_to_send(time.monotonic()):
        s.send(data)
    loop.add_reader(s, lambda: quic.receive_datagram(s.recv(65536), look.addr, time.monotonic()))
    look.undo.callback(loop.remove_reader, s)
    return pieces


async def frames_of(look, kind):
    """Connects. Returns a list that gets the time of each frame of this type."""
    lists = []
    await look.connect(lambda peer: lists.append(times_of(peer._quic, kind)))
    return lists[0]


def parameter(key, value, read, seen):
    """A key whose value a new client gets as a transport parameter."""

    @probe(key, value)
    async def run(look):
        return read((await look.connect())._quic) == seen


parameter("quic.max_concurrent_streams", 77, lambda quic: quic._remote_max_streams_bidi, 77)
parameter("quic.connection_window", "9MiB", lambda quic: quic._remote_max_data, 9 << 20)
parameter("quic.stream_window", "37KiB", lambda quic: quic._remote_max_stream_data_bidi_remote, 37 << 10)
parameter("quic.max_idle_timeout", "77s", lambda quic: quic._remote_max_idle_timeout, 77)
parameter("quic.max_ack_delay", "7ms", lambda quic: round(quic._loss.max_ack_delay * 1000), 7)


@probe("quic.send_buffer", "4KiB")
async def send_buffer(look):
    refused = await look.rise("quic.send_limit")
    await (await look.connect()).stream("count_stream", [struct.pack("<I", 3000)]).rest()
    return await look.soon(refused)


@probe("quic.max_stream_bandwidth", "64KiB/s")
async def max_stream_bandwidth(look):
    peer = await look.connect()
    begun = time.monotonic()
    await peer.echo(16_000)  # the answer takes a quarter of a second
    # A busy machine is slow too, but does not narrow the window.
    return time.monotonic() - begun > 0.1 and peer._quic._remote_max_stream_data_bidi_remote == 16 << 10


@probe("quic.keep_alive_interval", "100ms", NO_PMTUD)
async def keep_alive_interval(look):
    pings = await frames_of(look, PING)
    return await look.soon(lambda: keep_coming(pings))


# The limit holds for the streams of the load too, so it is not the lowest possible.
@probe("quic.stream_timeout", "500ms", {"quic.stream_timeout": NEVER})
async def stream_timeout(look):
    peer = await look.connect()
    stream = Stream(peer)
    write_packet(peer, stream_frame(0, b"x", offset=1))  # opens the stream, but its first byte is missing
    return await look.soon(lambda: stream.reset is not None)


@probe("quic.handshake_timeout", "100ms", PATIENT, alone=True)
async def handshake_timeout(look):
    ended = await look.rise("quic.closed_handshake")
    first_flight(look)
    return await look.soon(ended)


@probe("quic.signature_timeout", "50ms", PATIENT, alone=True)
async def signature_timeout(look):
    control, peers = look.node.pids()["control"], []

    async def connect():
        try:
            await look.connect(peers.append)
        except Failed:
            pass
        except asyncio.CancelledError:
            peers[0]._connected_waiter = None

    os.kill(control, signal.SIGSTOP)
    look.undo.callback(look.node.thaw)
    look.undo.callback(asyncio.create_task(connect()).cancel)
    return await look.soon(lambda: peers and peers[0].closed) and peers[0].closed.error_code == QuicErrorCode.CONNECTION_REFUSED


@probe("quic.congestion_control", "newreno", NO_PMTUD)
async def congestion_control(look):
    """After a loss, NewReno keeps half of its window (RFC 9002, 7.3.2). CUBIC keeps 0.7 of it, or
    only two datagrams if so little was in flight as here (RFC 9438, 4.6)."""
    peer = await look.connect()
    await peer.echo(1)
    before, receive = await look.connection(peer), peer.datagram_received

    def lose_the_answer(data, addr):
        if len(data) > 300:
            del peer.datagram_received
        else:
            receive(data, addr)

    async def is_lost():
        await peer.echo(1)
        return (await look.connection(peer))["lost_packets"] > before["lost_packets"]

    peer.datagram_received = lose_the_answer
    await peer.echo(300)
    await must(is_lost, "the node notices the loss")
    return 0.45 < (await look.connection(peer))["congestion_window"] / before["congestion_window"] < 0.55


@probe("quic.retry", "always")
async def retry(look):
    return (await look.connect())._quic._retry_count > 0


@probe("quic.address_token_lifetime", "60s", {"quic.address_token_lifetime": "none"})
async def address_token_lifetime(look):
    tokens = await frames_of(look, NEW_TOKEN)
    return await look.soon(lambda: tokens)


@probe("quic.pmtud", True, NO_PMTUD)
async def pmtud(look):
    sizes = [0]

    def measure(peer):
        receive = peer.datagram_received
        peer.datagram_received = lambda data, addr: (sizes.append(len(data)), receive(data, addr))

    await (await look.connect(measure)).echo(5000)
    return await look.soon(lambda: max(sizes) > 1200)


@probe("quic.fast_paths", True, {**NO_PMTUD, "quic.fast_paths": False})
async def fast_paths(look):
    fast = await look.rise("quic.fast_datagrams")
    peer = await look.connect()
    for _ in range(50):
        await peer.echo(8)
    return await look.soon(fast)


@probe("quic.initial_rtt", "10ms", {"quic.initial_rtt": "10s"})
async def initial_rtt(look):
    """Without an acknowledgement, the node sends its first packets again after three times this
    time (RFC 9002, 6.2.2)."""
    pieces = first_flight(look)
    return await look.soon(lambda: len(pieces) > len(set(pieces)), 25)


@probe("limits.handshakes_per_prefix", 1)
async def handshakes_per_prefix(look):
    retried = await look.rise("quic.retry_sent")

    def one_more():
        first_flight(look)
        return retried()

    return await look.soon(one_more)


@probe("limits.stateless_answers", 2)
async def stateless_answers(look):
    dropped, s = await look.rise("quic.drop_answer_rate"), udp_socket(look)
    for _ in range(20):  # each asks for Version Negotiation
        s.send((b"\xc0\x1a\x2a\x3a\x4a\x08" + os.urandom(8) + b"\0").ljust(1200, b"\0"))
    return await look.soon(dropped)
