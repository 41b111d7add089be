#!/usr/bin/env python3
"""usage: tests/interop/context_client.py [CASE...]

A client of the ALPN name rpcnet/1 on aioquic, written from docs/reference/protocol.md alone. It shows that the
page is enough, so it must take nothing from our sources. Each case calls a worker directly, and
through a director.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/interop/context_client.py '*director]'
"""
import contextlib
import datetime
import ipaddress
import json
import os
import re
import select
import socket
import struct
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from entry import enter

enter()
from aioquic.quic import events  # noqa: E402
from aioquic.quic.configuration import QuicConfiguration  # noqa: E402
from aioquic.quic.connection import QuicConnection  # noqa: E402
from cases import case, each, fixture, main  # noqa: E402
from cryptography import x509  # noqa: E402
from cryptography.hazmat.primitives import hashes, serialization  # noqa: E402
from cryptography.hazmat.primitives.asymmetric import ec  # noqa: E402
from nodes import PATIENCE_S, PORT, Failed, check, until  # noqa: E402

PAGE = Path("docs/reference/protocol.md").read_text(encoding="utf-8")

# ---- the wire format ----

TRACE, TIME_LEFT, TRACE_STATE, ADDRESS, METADATA, NAMES, HASH_KEY, WANTS_LOAD = range(1, 9)
CODE, OPEN_CALLS, TEXT, LATENCY, DETAILS, NOT_RUN = range(9, 15)
LISTED = {"context": set(range(1, 9)), "status": {METADATA, *range(9, 15)}}
CODES = {int(number): name for number, name in re.findall(r"\| (\d+) \| `([A-Z_]+)`", PAGE)}
BLOCK_LIMIT, DIRECTOR_ROOM = 8192, 400
RESET_MALFORMED, RESET_TOO_LONG = 3, 8
FAILED_ITEM = b"Error processing request"
END_MARKER = bytes(4)


class Malformed(Failed):
    pass


class TooLong(Failed):
    pass


def number(n):
    return bytes([n]) if n < 64 else struct.pack(">H", 0x4000 + n)


def integer(n):
    return n.to_bytes((n.bit_length() + 7) // 8, "little")


def block(*fields):
    body = b"".join(number(kind) + number(len(value)) + value for kind, value in fields)
    return number(len(body)) + body


def entry(key, value):
    return METADATA, bytes([len(key)]) + key + value


def request(call_id, method, params):
    return struct.pack("<QQ", call_id, len(method)) + method.encode() + struct.pack("<Q", len(params)) + params


def frames(*items):
    return b"".join(struct.pack("<I", len(item)) + item for item in items)


def follows_its_rule(kind, value):
    if kind in (TIME_LEFT, CODE, OPEN_CALLS, LATENCY):
        return len(value) <= 8
    if kind == ADDRESS:
        return len(value) in (6, 18)
    if kind == METADATA:
        return value and value[0] < len(value) and re.fullmatch(rb"[a-z0-9_.-]+", value[1 : 1 + value[0]])
    return kind != NAMES or value[-1:] in (b"", b"\0")


class Reader:
    def __init__(self, data):
        self.rest = bytes(data)

    def take(self, n):
        if n > len(self.rest):
            raise Malformed(f"{n} bytes are due, but the rest is [{self.rest.hex(' ')}]")
        taken, self.rest = self.rest[:n], self.rest[n:]
        return taken

    def unsigned(self, n):
        return int.from_bytes(self.take(n), "little")

    def number(self):
        first = self.unsigned(1)
        if first >= 0x80:
            raise Malformed("a number of more than two bytes")
        return first if first < 0x40 else (first - 0x40) << 8 | self.unsigned(1)

    def block(self, table):
        """All fields in their order, also those that the table does not list."""
        if self.rest[:2] > b"\x60\x00":
            raise TooLong(self.rest[:2].hex(" "))
        body, fields = Reader(self.take(self.number())), []
        while body.rest:
            kind, value = body.number(), body.take(body.number())
            repeated = kind != METADATA and kind in dict(fields)
            if kind in LISTED[table] and (repeated or not follows_its_rule(kind, value)):
                raise Malformed(f"type {kind} with [{value.hex(' ')}]")
            fields.append((kind, value))
        return fields

    def option(self):
        tag = self.unsigned(1)
        check(tag < 2, f"an Option begins with {tag}")
        return self.take(self.unsigned(8)) if tag else None


def code_name(value):
    return CODES.get(int.from_bytes(value, "little"), "UNKNOWN")


@dataclass
class Answer:
    """body: the result or the error of a unary call, or the items of a stream. ending: the fields
    of the status of a unary call, or of the trailer of a stream."""

    body: bytes | list
    ending: dict

    @property
    def code(self):
        return code_name(self.ending.get(CODE, b""))


def unary_answer(data, call_id):
    reader = Reader(data)
    status, echoed, result, error = dict(reader.block("status")), reader.unsigned(8), reader.option(), reader.option()
    answer = Answer(error if result is None else result, status)
    whole = echoed == call_id and (result is None) != (error is None) and not reader.rest
    # Only a worker that speaks h3 causes an error without a code, and there is none here.
    check(whole and (answer.code == "OK") == (error is None) and TEXT not in status, f"the answer is [{data.hex(' ')}]")
    return answer


def stream_answer(data):
    reader = Reader(data)
    status = dict(reader.block("status"))
    items = list(iter(lambda: reader.take(reader.unsigned(4)), b""))
    trailer = dict(reader.block("status"))
    ending = {kind: status[kind] for kind in (CODE, TEXT, DETAILS, NOT_RUN) if kind in status}
    refusal = {kind: trailer.get(kind) for kind in (CODE, NOT_RUN)}  # the first block may repeat it
    check(not reader.rest and ending in ({}, refusal), f"the answer is [{data.hex(' ')}]")
    return Answer(items, trailer)


# ---- the client ----


@dataclass
class Stream:
    id: int
    data: bytearray = field(default_factory=bytearray)
    fin: bool = False
    reset: int | None = None
    stopped: int | None = None


class Client:
    """One connection to `node`, with the certificate of `who`."""

    def __init__(self, lab, node, who):
        self.node, self.streams, self.alpn = node, {}, None
        self.peer = (node.place.ip4, PORT)
        self.socket = lab.udp_socket()
        self.addr = "{}:{}".format(*self.socket.getsockname())
        settings = QuicConfiguration(alpn_protocols=["rpcnet/1", "h3"], server_name="localhost", cafile=lab.ca)
        settings.load_cert_chain(**lab.identity(who))
        self.quic = QuicConnection(configuration=settings)
        self.quic.connect(self.peer, time.monotonic())
        self.wait(lambda: self.alpn, "a handshake")
        check(self.alpn == "rpcnet/1", f"the node chose {self.alpn}")

    def close(self):
        self.quic.close()
        self.flush()
        self.socket.close()

    def flush(self):
        for datagram, _ in self.quic.datagrams_to_send(time.monotonic()):
            self.socket.sendto(datagram, self.peer)

    def wait(self, ready, what):
        limit = time.monotonic() + PATIENCE_S
        self.flush()
        while not ready():
            check(time.monotonic() < limit, f"not within {PATIENCE_S} s: {what}")
            timer = min(self.quic.get_timer(), limit)
            if select.select([self.socket], [], [], max(0, timer - time.monotonic()))[0]:
                self.quic.receive_datagram(self.socket.recv(65536), self.peer, time.monotonic())
            else:
                self.quic.handle_timer(time.monotonic())
            for event in iter(self.quic.next_event, None):
                self.take(event)
            self.flush()

    def take(self, event):
        match event:
            case events.HandshakeCompleted():
                self.alpn = event.alpn_protocol
            case events.StreamDataReceived():
                self.streams[event.stream_id].data += event.data
                self.streams[event.stream_id].fin |= event.end_stream
            case events.StreamReset():
                self.streams[event.stream_id].reset = event.error_code
            case events.StopSendingReceived():
                self.streams[event.stream_id].stopped = event.error_code
            case events.ConnectionTerminated():
                raise Failed(f"the connection ended: {event}")

    def open(self, data, fin=False):
        stream = Stream(self.quic.get_next_available_stream_id())
        self.streams[stream.id] = stream
        self.quic.send_stream_data(stream.id, data, fin)
        return stream

    def read(self, stream):
        self.wait(lambda: stream.fin or stream.reset is not None, "the end of an answer")
        check(stream.fin, f"reset with {stream.reset} after [{stream.data.hex(' ')}]")
        return bytes(stream.data)

    def call(self, context, method, params=b""):
        call_id = 1000 + len(self.streams)
        return unary_answer(self.read(self.open(context + request(call_id, method, params), fin=True)), call_id)

    def stream(self, context, method, *items):
        return stream_answer(self.read(self.open(context + frames(method.encode(), *items) + END_MARKER, fin=True)))

    def echoes(self, context):
        answer = self.call(context, "echo", b"hello")
        check((answer.code, answer.body) == ("OK", b"hello"), f"[{context[:40].hex(' ')}] got {answer}")
        return answer

    def is_refused(self, data, code, fin=False):
        """A node has no reason to stop a stream whose FIN it has."""
        stream = self.open(data, fin)
        self.wait(lambda: stream.fin or (stream.reset is not None and (fin or stream.stopped is not None)), f"[{data.hex(' ')}] is refused")
        check(stream.reset == code and stream.stopped in (code, None) and not stream.data, f"[{data.hex(' ')}] got {stream}")


# ---- the nodes ----


def dns(who):
    return f"dns:{who}.example.org"


class Lab:
    """A worker, a director in front of it, and a place for clients. Only alice may be the first caller
    of `reverse` and `count_stream`. No timeout of the nodes ends a call."""

    def __init__(self, world, cleanup):
        self.world, self.place = world, world.place()
        self.ca = self.identity("ca")["certfile"]
        self.make_certificates("worker", "director", "alice", "bob")
        rules = [{"method": method, "clients": [dns("*")], "callers": [dns("alice")]} for method in ("reverse", "count_stream")]
        self.director = self.add("director", director={"enabled": True, "connect_timeout": "1m", "silence_timeout": "30s", "routes": [{"method": "*", "timeout": "none"}]})
        self.worker = self.add("worker", rpc={"trusted_directors": [dns("director")], "access": rules}, tracing={"metadata": ["token"]})
        self.worker.configure(cluster={"seeds": [self.director.addr], "tags": {"role": "worker"}})
        world.start()
        self.log = Path(world.work, "calls.json")
        with self.log.open("wb") as out:
            follower = subprocess.Popen([f"{world.build}/tools/rpcnetctl", "--socket", self.worker.socket, "calls", "--follow", "--json"], stdout=out)
        cleanup.enter_context(follower)
        cleanup.callback(follower.kill)
        until(lambda: all(lcore["records"]["listening"] for lcore in self.worker.counters()), PATIENCE_S, "the worker records calls")
        with self.connect(self.director) as client:
            until(lambda: client.call(block(), "echo").code == "OK", PATIENCE_S, "the director has a worker")

    def add(self, name, **sections):
        files = self.identity(name)
        node = self.world.add(name, tls={"cert": files["certfile"], "key": files["keyfile"], "ca": self.ca}, rpc={"request_timeout": "none"})
        node.configure(cluster={"enabled": True, "peers": [dns("director"), dns("worker")], "suspicion_multiplier": 100})
        node.configure(**sections)
        return node

    def identity(self, who):
        return {"certfile": f"{self.world.work}/{who}.crt", "keyfile": f"{self.world.work}/{who}.key"}

    def make_certificates(self, *holders):
        now, day, pem = datetime.datetime.now(datetime.UTC), datetime.timedelta(days=1), serialization.Encoding.PEM
        keys = {who: ec.generate_private_key(ec.SECP256R1()) for who in ("ca", *holders)}
        for who, key in keys.items():
            issuer, subject = (x509.Name.from_rfc4514_string(f"CN={name}") for name in ("ca", who))
            names = [f"{who}.example.org", *(["localhost"] if who in ("worker", "director") else [])]
            draft = x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number(), now - day, now + 365 * day)
            draft = draft.add_extension(x509.BasicConstraints(who == "ca", None), True)
            draft = draft.add_extension(x509.SubjectAlternativeName([x509.DNSName(name) for name in names]), False)
            certfile, keyfile = map(Path, self.identity(who).values())
            certfile.write_bytes(draft.sign(keys["ca"], hashes.SHA256()).public_bytes(pem))
            keyfile.touch(0o600)
            keyfile.write_bytes(key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))

    def udp_socket(self):
        """A socket stays in the namespace in which it was made."""
        with open("/proc/self/ns/net", "rb") as home, open(self.place.path, "rb") as there:
            os.setns(there)
            try:
                made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            finally:
                os.setns(home)
        made.bind((self.place.ip4, 0))
        return made

    def connect(self, node, who="bob"):
        return contextlib.closing(Client(self, node, who))

    def record(self, client, *fields):
        """Calls echo with a new trace and these fields. Returns the worker's line of the access log."""
        trace_id = os.urandom(16)
        client.echoes(block((TRACE, trace_id + b"\x22" * 8 + b"\1"), *fields))

        def lines():
            return [line for line in self.log.read_text(encoding="ascii").split("\n")[:-1] if trace_id.hex() in line]

        return json.loads(until(lines, PATIENCE_S, "the worker logs the trace")[0][0])


@fixture(scope="module")
def lab(shared_world):
    with contextlib.ExitStack() as cleanup:
        yield Lab(shared_world, cleanup)


@fixture(scope="module", params=["direct", "director"])
def way(request):
    return request.param


@fixture
def client(lab, way):
    with lab.connect(lab.worker if way == "direct" else lab.director) as made:
        yield made


@contextlib.contextmanager
def counts(node, name, more):
    before = node.total("rpc", name)
    yield
    until(lambda: node.total("rpc", name) == before + more, PATIENCE_S, lambda: f"rpc.{name} of {node.name} grows by {more}, not {node.total('rpc', name) - before}")


# ---- the page's examples ----


def from_dump(dump):
    pairs = re.findall(r"([0-9a-f]{2})(?:\*(\d+))?", dump)
    return b"".join(bytes.fromhex(byte) * int(times or 1) for byte, times in pairs)


def example_blocks():
    found = [(table, from_dump(dump), said) for table, dump, said in re.findall(r"^(context|status) +([0-9a-f |]+)= (.*)$", PAGE, re.MULTILINE)]
    check(len(found) >= 16, f"the page has only {len(found)} examples of blocks")
    return found


def dumps_after(words):
    return [from_dump(line) for line in PAGE.partition(words)[2].split("```")[1].strip().splitlines()]


def field_in_words(kind, value):
    text, n = value.decode("latin-1"), int.from_bytes(value, "little")
    if kind == TRACE:
        return f"trace 00-{value[:16].hex()}-{value[16:24].hex()}-{value[24:].hex()}"
    if kind == ADDRESS:
        return f"address {ipaddress.ip_address(value[:-2])}:{int.from_bytes(value[-2:], 'little')}"
    if kind == METADATA:
        return f"metadata {text[1 : 1 + value[0]]}={text[1 + value[0] :]}"
    if kind == NAMES:
        return ", ".join(f"name {name}" for name in text.split("\0")[:-1])
    return {
        TIME_LEFT: f"time {n}",
        TRACE_STATE: f"state {text}",
        HASH_KEY: f"key {text}",
        WANTS_LOAD: "wants load",
        CODE: code_name(value),
        OPEN_CALLS: f"open calls {n}",
        TEXT: f"text {text}",
        LATENCY: f"latency {n}",
        DETAILS: f"details {text}",
        NOT_RUN: "not run",
    }[kind]


def block_in_words(table, data):
    try:
        fields = Reader(data).block(table)
    except (Malformed, TooLong) as why:
        return "too long" if isinstance(why, TooLong) else "malformed"
    # The encoder writes the shortest numbers, which one example does not.
    check(block(*fields) == data or data[0] == 0x40, f"[{data.hex(' ')}] is encoded as [{block(*fields).hex(' ')}]")
    words = [field_in_words(kind, value) for kind, value in fields if kind in LISTED[table]]
    passed_on = any(kind % 2 and kind not in LISTED[table] for kind, _ in fields)
    return ", ".join(words + ["unknown fields to pass on"] * passed_on) or "empty"


@case
def examples_are_read_and_written():
    for table, data, said in example_blocks():
        check(block_in_words(table, data) == said, f"[{data.hex(' ')}] is read as {block_in_words(table, data)}, not {said}")
    asked, answered = dumps_after("with 500 ms left")
    params = bytes.fromhex("deadbeef")
    check(block((TIME_LEFT, integer(500_000))) + request(1, "echo", params) == asked, "the call of echo is encoded differently")
    check(unary_answer(answered, 1) == Answer(params, {}), unary_answer(answered, 1))
    failed = stream_answer(*dumps_after("sends the item `hi`"))
    check((failed.body, failed.code, failed.ending[TEXT]) == ([b"hi", FAILED_ITEM], "NOT_FOUND", b"gone"), failed)


# ---- cases with nodes; bob is the client ----

HOUR = (TIME_LEFT, integer(3600 * 10**6))
SLEEP_AN_HOUR = struct.pack("<Q", 3600 * 1000)
CLAIMED_ADDRESS = (ADDRESS, bytes([192, 0, 2, 1]) + struct.pack("<H", 4433))
CLAIMED_NAMES = (NAMES, b"dns:other.example.net\0" + dns("alice").encode() + b"\0")


def fails(answer, code, text, not_run):
    """not_run: None if both are right."""
    streaming = isinstance(answer.body, list)
    said = answer.ending.get(TEXT, b"") if streaming else answer.body
    check(answer.code == code and said.startswith(text) and not_run in (None, NOT_RUN in answer.ending), answer)
    check(not streaming or answer.body[-1:] == [FAILED_ITEM], answer)


@case
def examples_are_served(lab, client):
    for table, data, said in example_blocks():
        if table != "context":
            continue
        if said in ("malformed", "too long"):
            client.is_refused(data, RESET_MALFORMED if said == "malformed" else RESET_TOO_LONG)
        else:
            answer = client.call(data, "echo", b"hello")
            check(answer.body == b"hello" or (said.startswith("time") and answer.code == "DEADLINE_EXCEEDED"), f"{said}: {answer}")


@case
def empty_context(lab, client):
    answered = client.read(client.open(block() + request(1, "echo", bytes.fromhex("deadbeef"))))
    check(answered == dumps_after("with 500 ms left")[1], f"the answer is [{answered.hex(' ')}]")


@case
def full_context(lab, client):
    line = lab.record(client, (WANTS_LOAD, b""), entry(b"a-z_0.9", b""), HOUR, (HASH_KEY, b"\0\xff"), entry(b"token", b"t" * 100), (TRACE_STATE, b"a=b"), entry(b"a-z_0.9", b"\0"))
    check((line.get("parent_id"), line.get("metadata")) == ("22" * 8, {"token": "t" * 100}), line)


@case
def unknown_and_ignored_fields(lab, client):
    unknown = [(0, b""), (32, b"even"), (33, b"odd"), (33, b"again"), (16383, bytes(300)), (CODE, bytes(9)), (LATENCY, b""), (LATENCY, b"")]
    line = lab.record(client, *unknown, entry(b"token", b"behind"))
    check(line.get("metadata") == {"token": "behind"}, line)
    for ignored in ((TRACE, b"short"), (TRACE, bytes(25)), (TRACE_STATE, b"\n"), (WANTS_LOAD, b"value")):
        client.echoes(block(ignored))


@case
def unknown_method(lab, client):
    fails(client.call(block(), "no_such_method"), "UNIMPLEMENTED", b"Unknown method: no_such_method", not_run=True)


@case
def error_of_a_handler(lab, client):
    fails(client.call(block(), "fail", b"why"), "UNKNOWN", b"Stream error: why", not_run=False)


@case
def no_time_left(lab, client):
    for zero in (b"", bytes(8)):
        fails(client.call(block((TIME_LEFT, zero)), "echo"), "DEADLINE_EXCEEDED", b"Request timeout: the caller's deadline has passed", not_run=True)


@case
def sleep_beyond_its_time(lab, client):
    # On a busy machine the time can run out before the handler starts.
    fails(client.call(block((TIME_LEFT, integer(100_000))), "sleep", SLEEP_AN_HOUR), "DEADLINE_EXCEEDED", b"Request timeout: the caller's deadline has passed", not_run=None)
    check(client.call(block(HOUR), "sleep", struct.pack("<Q", 20)).code == "OK", "a sleep within its time failed")


@case
def stream_with_trailer(lab, client):
    stream = client.open(block(HOUR, entry(b"token", b"abc")) + frames(b"echo_stream", b"first"))
    client.wait(lambda: b"first" in stream.data, "the first item comes back")
    client.quic.send_stream_data(stream.id, frames(b"x" * 5000) + END_MARKER)
    answer = stream_answer(client.read(stream))
    check((answer.body, answer.code) == ([b"first", b"x" * 5000], "OK"), answer)


@case
def failed_streams(lab, client):
    fails(client.stream(block(), "no_such_stream", b"item"), "UNIMPLEMENTED", b"Unknown method: no_such_stream", not_run=True)
    fails(client.stream(block(), "count_stream", struct.pack("<I", 1)), "PERMISSION_DENIED", b"Permission denied: count_stream", not_run=True)
    fails(client.stream(block((TIME_LEFT, b"")), "echo_stream", b"item"), "DEADLINE_EXCEEDED", b"Request timeout: the caller's deadline has passed", not_run=True)


@case
def stream_beyond_its_time(lab, client):
    endless = client.open(block((TIME_LEFT, integer(100_000))) + frames(b"echo_stream", b"item"))
    client.wait(lambda: endless.fin or endless.reset is not None, "the stream ends")
    fails(stream_answer(client.read(endless)), "DEADLINE_EXCEEDED", b"Request timeout: the caller's deadline has passed", not_run=None)


@case
@each("way", ["direct"])
def load_report(lab, client):
    def reported(kind, sleep_ms=0):
        status = client.call(block((WANTS_LOAD, b"")), "sleep", struct.pack("<Q", sleep_ms)).ending
        check({OPEN_CALLS, LATENCY} <= set(status), f"the status is {status}")
        return int.from_bytes(status[kind], "little")

    until(lambda: reported(LATENCY, sleep_ms=20) >= 10_000, PATIENCE_S, "calls of 20 ms raise the latency", every_s=0)
    until(lambda: reported(OPEN_CALLS) == 0, PATIENCE_S, "no open calls")
    for call_id in range(3):
        client.open(block() + request(call_id, "sleep", SLEEP_AN_HOUR), fin=True)
    until(lambda: reported(OPEN_CALLS) == 3, PATIENCE_S, "three open calls")
    check(not client.echoes(block()).ending, "a report that nobody asked for")


@case
def block_above_the_limit(lab, client):
    most = BLOCK_LIMIT - (DIRECTOR_ROOM if client.node is lab.director else 0)
    client.echoes(block((33, bytes(most - 3))))
    lengths = (number(BLOCK_LIMIT + 1), number(16383), b"\x61", b"\x80")
    with counts(client.node, "contexts_too_large", len(lengths)):
        for length in lengths:
            client.is_refused(length, RESET_TOO_LONG)
    client.echoes(block())


@case
def malformed_blocks(lab, client):
    broken = [(TIME_LEFT, bytes(9)), (ADDRESS, bytes(5)), (NAMES, b"dns:a"), (METADATA, b""), (METADATA, b"\5ab"), entry(b"", b"v"), entry(b"a b", b"")]
    blocks = [*map(block, broken), block((HASH_KEY, b"a"), (HASH_KEY, b"b")), b"\x01\x21"]
    with counts(client.node, "contexts_bad", len(blocks) + 1):
        for data in blocks:
            client.is_refused(data + request(1, "echo", b""), RESET_MALFORMED)
        client.is_refused(block(HOUR)[:-1], RESET_MALFORMED, fin=True)
    client.echoes(block())


@case
def client_is_not_believed(lab, client):
    with counts(client.node, "callers_ignored", 2):
        fails(client.call(block(CLAIMED_ADDRESS, CLAIMED_NAMES), "reverse"), "PERMISSION_DENIED", b"Permission denied: reverse", not_run=True)
        line = lab.record(client, CLAIMED_ADDRESS, CLAIMED_NAMES)
    check((line["caller"], line["name"], "via" in line) == (client.addr, dns("bob"), client.node is lab.director), line)
    with lab.connect(client.node, "alice") as alice:
        answer = alice.call(block(), "reverse", b"abc")
        check(answer.body == b"cba", f"alice herself got {answer}")


@case
@each("way", ["direct"])
def trusted_director_is_believed(lab, client):
    with lab.connect(client.node, "director") as director, counts(client.node, "callers_ignored", 1):
        answer = director.call(block(CLAIMED_ADDRESS, CLAIMED_NAMES), "reverse", b"abc")
        check(answer.body == b"cba", answer)
        line = lab.record(director, CLAIMED_ADDRESS)
        check((line["caller"], line.get("name"), line.get("via")) == ("192.0.2.1:4433", None, director.addr), line)
        fails(director.call(block(CLAIMED_NAMES), "reverse"), "PERMISSION_DENIED", b"Permission denied: reverse", not_run=True)


if __name__ == "__main__":
    sys.exit(main(__doc__))
