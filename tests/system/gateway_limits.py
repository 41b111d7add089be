#!/usr/bin/env python3
"""usage: tests/system/gateway_limits.py [--long] [--sanitized] [CASE...]

Each limit of rpcnet-gateway refuses the client that exceeds it, and is counted. Meanwhile another client is served, and
the process stays below twice its --memory. --long adds the cases that wait, and opens 10,000 idle connections in place of 500.
--sanitized is for RPCNET_BUILD=build/debug: a report of ASan or UBSan in any process fails the case. The bounds on
resident memory do not hold there.

example: tests/system/gateway_limits.py unread_streams
"""
import contextlib
import gzip
import http.client
import json
import queue
import resource
import select
import signal
import struct
import sys
import threading
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "gateways")]
from entry import enter  # noqa: E402

enter()
import grpc  # noqa: E402
import h2.events  # noqa: E402
from cases import case, long_case, main  # noqa: E402
from nodes import LONG, PATIENCE_S, TIMED, check, timely, until  # noqa: E402
from python_site import Program, generate_python  # noqa: E402
from sanitizers import SANITIZED, no_report, reports, with_option  # noqa: E402
from scene import Frames, channel, connect, envelope, failure, is_closed, messages, order, post, resident_bytes, same, scene  # noqa: E402
from wiring import inside  # noqa: E402

__all__ = ["no_report", "reports", "scene"]  # the fixtures
MEMORY = 64 << 20
MOST = 4 << 20
EXHAUSTED = grpc.StatusCode.RESOURCE_EXHAUSTED
HEAD = b"POST /echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"


@contextlib.contextmanager
def capped(scene, *options, limits, **more):
    """A gateway with one thread, at which a friend makes calls and streams all the time. limits: those that have to be counted."""
    stop, errors = threading.Event(), []

    def call(ch):
        same(ch.unary_unary("/t.T/Answer")(order(bytes=20_000, sleep=0.01), timeout=timely(2)), bytes(20_000))
        same(list(ch.stream_stream("/echo_stream")(iter([b"a" * 20_000] * 2), timeout=timely(2))), [b"a" * 20_000] * 2)

    def friend(ch):
        try:
            while not stop.wait(0.02):
                call(ch)
            call(ch)
        except Exception as error:
            errors.append(error)

    with scene.own("--threads", "1", "--memory", str(MEMORY), "--drain-timeout", "1s", *options, **more) as gateway, channel(gateway) as ch:
        call(ch)
        (thread := threading.Thread(target=friend, args=[ch])).start()
        try:
            yield gateway
        finally:
            stop.set()
            thread.join()
        same(errors, [], "what the friend has met")
        counted = {name.split('"')[1]: value for name, value in gateway.metrics().items() if name.startswith("limit_total") and value}
        peak = resident_bytes(gateway, "VmHWM")
        print(f"# {counted}, {peak >> 20} MiB at most")
        check(set(limits) <= set(counted) and (SANITIZED or peak < 2 * MEMORY), f"{counted}, {peak} bytes")
        until(lambda: gateway.metrics()["open_calls"] == 0, PATIENCE_S, "all calls have ended")


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def flood(sock, data):
    """Sends until the gateway closes the connection."""
    deadline = time.monotonic() + PATIENCE_S
    with contextlib.suppress(ConnectionError):
        while time.monotonic() < deadline:
            sock.sendall(data)
        check(False, "the flood goes on")


@case
def large_headers(scene):
    with capped(scene, limits=["headers"]) as gateway:
        for headers in {"X-Large": "a" * 8100}, {"X-Large": "a" * 100_000}, {f"X-{i}": "" for i in range(600)}, {"Rpcnet-Hash-Key": "k" * 1025}:
            same(post(gateway, "/echo", b"", headers)[0], 431)
        same(post(gateway, "/" + "a" * 100_000, b"")[0], 431)
        same(post(gateway, "/echo", b"", {"X-Large": "a" * 8000})[0], 200)
        with Frames(gateway) as client:  # a few bytes stand for each repetition
            same(client.status(client.open("/echo", envelope(b""), [("x-large", "a" * 3000)] * 2000))[0], 8)
            same(client.status(client.open("/echo", envelope(b"")))[0], 0)


@case
def large_messages(scene):
    with capped(scene, limits=["message"]) as gateway, channel(gateway) as ch, Frames(gateway) as client:
        for path in "/echo", "/echo_stream":  # the length alone is enough
            for length in MOST + 1, 0xffffffff:
                same(client.status(client.open(path, envelope(b"", length=length), end=False))[0], 8)
        with connect(gateway) as sock:
            sock.sendall(HEAD + b"Content-Length: 1000000000000\r\nExpect: 100-continue\r\n\r\n")
            same(sock.recv(12), b"HTTP/1.1 429")
        with connect(gateway) as sock:
            sock.sendall(HEAD + b"Transfer-Encoding: chunked\r\n\r\nfffffff\r\n" + bytes(MOST + 1))
            same(sock.recv(12), b"HTTP/1.1 429")
        for error in failure(ch.unary_unary("/t.T/Answer"), order(bytes=MEMORY // 4 + 1)), failure(ch.unary_stream("/t.T/Items"), order(bytes=MEMORY // 4 + 1)):
            check(error.code() == EXHAUSTED and "--max-message" in error.details(), error)
        same(len(post(gateway, "/t.T/Answer", order(bytes=6_000_000))[2]), 6_000_000)
    with scene.own("--max-message", "1MiB") as gateway:
        same(post(gateway, "/t.T/Answer", order(bytes=2 << 20))[0], 429)


@case
def gzip_that_inflates(scene):
    bomb, zipped = gzip.compress(bytes(16 << 20)), [("grpc-encoding", "gzip")]
    with capped(scene, limits=["inflated"]) as gateway, Frames(gateway) as client:
        same(post(gateway, "/echo", bomb * 60, {"Content-Encoding": "gzip"})[0], 429)
        same(post(gateway, "/echo", gzip.compress(bytes(MOST + 1)), {"Content-Encoding": "gzip"})[0], 429)
        same(post(gateway, "/echo", gzip.compress(b"cut")[:-3], {"Content-Encoding": "gzip"})[0], 400)
        same(client.status(client.open("/echo_stream", envelope(bomb, 1), zipped))[0], 8)
        small = envelope(gzip.compress(bytes(MOST + 1)), 1)

        def is_held_up():  # a slow machine never reaches the rate
            client.h2.outbound_flow_control_window = 1 << 20
            same({client.status(stream)[0] for stream in [client.open("/echo", small, zipped) for _ in range(6)]}, {8})
            return gateway.limited("inflate_rate") > 0

        check(any(is_held_up() for _ in range(5)) or not TIMED, "no message has waited")


TABLES = """
use serde::{Deserialize, Serialize};
#[derive(Serialize, Deserialize)] pub struct Row { pub a: Option<String>, pub b: Option<String>, pub c: Option<String>, pub d: Option<String> }
#[derive(Serialize, Deserialize)] pub enum Mark { A, Wide([u64; 16]) }
#[derive(Serialize, Deserialize)] pub struct Table {
    #[serde(default)] pub text: String,
    #[serde(default)] pub rows: Vec<Row>,
    #[serde(default)] pub numbers: Vec<u64>,
    #[serde(default)] pub lists: Vec<Vec<u8>>,
    #[serde(default)] pub marks: Vec<Mark>,
    #[serde(default)] pub map: std::collections::HashMap<String, Row>,
}
#[derive(Serialize, Deserialize)] pub enum TablesError { No }
#[rpcnet::service] pub trait Tables {
    async fn store(&self, request: Table) -> Result<u32, TablesError>;
    async fn rows(&self, request: u32) -> Result<Vec<Row>, TablesError>;
}
"""
TABLES_SERVICE = """
import sys, rpcnet, tables
class Tables(tables.TablesServer):
    async def store(self, request, call): return 1
    async def rows(self, request, call): return [tables.Row()] * request
rpcnet.Service(Tables(), socket=sys.argv[1]).run()
"""


@case
def json_that_takes_much_memory(scene):
    """The worst JSON for each kind of type. A gateway's peak stays below twice its --memory, which capped() checks."""
    site = Path(scene.world.work, "site")
    (site / "tables.rpc.rs").write_text(TABLES)
    generate_python(site / "tables.rpc.rs", site)

    def store(field, item, size):
        items = b"{%s}" % b",".join(b'"%x":{}' % key for key in range(size // 11)) if field == b"map" else b"[%s]" % b",".join([item] * (size // (len(item) + 1)))
        return post(gateway, "/Tables.store", b'{"%s":%s}' % (field, items))

    with Program(site / "tables.log", sys.executable, "-c", TABLES_SERVICE, f"{scene.worker.directory}/run/app.sock"), capped(scene, limits=["conversion"]) as gateway:
        until(lambda: post(gateway, "/Tables.store", b"{}")[0] == 200, PATIENCE_S, "the service has attached")
        same(post(gateway, "/Tables.store", b'{"text":"%s"}' % (b"x," * 2_000_000))[2], b"1")
        for field, item in (b"rows", b"{}"), (b"numbers", b"0"), (b"lists", b"[]"), (b"marks", b'"A"'), (b"map", b""):
            same(store(field, item, 100_000)[2], b"1", field)
            status, _, body = store(field, item, 4_000_000)
            check(status == 429 and b"--memory" in body, f"{field}: {status} {body[:200]}")
        same(len(json.loads(post(gateway, "/Tables.rows", b"1000")[2])), 1000)
        status, _, body = post(gateway, "/Tables.rows", b"1000000")
        check(status == 429 and b"converting the response" in body, f"{status} {body[:200]}")


@case
def floods_of_frames(scene):
    with capped(scene, "--streams", "128", limits=["resets", "frames", "streams"]) as gateway:
        with Frames(gateway) as client:
            kept = client.open("/t.T/Hang", envelope(b"kept"))
            client.flush()
            scene.service.awaits("began kept")
            for _ in range(3000):
                client.h2.reset_stream(client.open("/echo", envelope(b"")), 8)
            same(client.goaway()[1], 0)
            check("cancelled kept" not in scene.service.log(), f"the call on stream {kept} has not gone on")
        with Frames(gateway) as client:
            client.sock.sendall(frame(1, 0, 1, b"\x83"))
            flood(client.sock, frame(9, 0, 1) * 100)
        for data in frame(6, 0, 0, bytes(8)), frame(4, 0, 0):
            with Frames(gateway) as client:
                flood(client.sock, data * 2000)
        with Frames(gateway) as client:
            client.h2.remote_settings.max_concurrent_streams = 1000
            client.h2.remote_settings.acknowledge()
            for _ in range(129):
                client.open("/echo")
            client.awaits(h2.events.ConnectionTerminated)


@case
def slow_senders(scene):
    """A gateway waits for a slow body, until streams take half of its calls. Idle connections do not count."""
    with capped(scene, "--calls", "128", "--connections", "200", limits=["head_time", "send_rate"]) as gateway, Frames(gateway) as client, contextlib.ExitStack() as stack:
        for _ in range(100):
            stack.enter_context(Frames(gateway))
        silent, head, body, block = (stack.enter_context(connect(gateway)) for _ in range(4))
        head.sendall(HEAD + b"X-Slow: ")
        body.sendall(HEAD + b"Content-Length: 100000\r\n\r\n")
        block.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frame(1, 0, 1, b"\x83"))
        unary, stream, idle = client.open("/echo"), client.open("/echo_stream", envelope(b"", length=100_000), end=False), client.open("/echo_stream", envelope(b""), end=False)

        def drip(limit):
            client.h2.send_data(stream, b"a")
            client.flush()
            for sock in head, body:
                with contextlib.suppress(ConnectionError):
                    sock.sendall(b"a")
            return gateway.limited(limit) >= 3

        until(lambda: drip("head_time"), timely(12), "the slow headers are refused", 0.3)
        time.sleep(1)
        same(gateway.limited("send_rate"), 0, "slow bodies that an idle gateway has refused")
        for _ in range(64):
            client.open("/echo_stream", envelope(b""), end=False)
        until(lambda: drip("send_rate"), PATIENCE_S, "the slow bodies are refused", 0.3)
        same((client.status(unary)[0], client.status(stream)[0], body.recv(12)), (4, 4, b"HTTP/1.1 408"))
        check(all(map(is_closed, (silent, head, block))), "a connection is open")
        client.h2.end_stream(idle)  # between two messages a stream may rest
        same(client.status(idle)[0], 0)


@long_case
def silent_sender(scene):
    with capped(scene, limits=["send_rate"]) as gateway, connect(gateway) as body:
        body.sendall(HEAD + b"Content-Length: 100000\r\n\r\n[")
        began = time.monotonic()
        body.settimeout(60 + PATIENCE_S)
        same(body.recv(12), b"HTTP/1.1 408")
        check(time.monotonic() - began > 59, "it was refused early")


@case
def unread_streams(scene):
    """Clients ask for more than the memory holds, and read nothing. Large messages wait; first windows cannot."""
    with capped(scene, limits=["held", "memory"]) as gateway:
        for path, size, counts, limit in ("/t.T/Items", MOST, [16] * 2, "held"), ("/t.T/Answer", MOST, [16] * 2, "held"), ("/t.T/Items", 60_000, [128] * 2, "memory"):
            before = gateway.limited(limit)
            same(gateway.limited("memory"), 0)
            with contextlib.ExitStack() as stack:
                for count in counts:
                    client = stack.enter_context(Frames(gateway))
                    for _ in range(count):
                        client.open(path, envelope(order(count=10**9, bytes=size)))
                    client.flush()
                until(lambda limit=limit, before=before: gateway.limited(limit) > before + 4, PATIENCE_S, f"calls of {path} with {size} bytes reach the limit", 0.1)
                if limit == "held":
                    same(len(post(gateway, "/t.T/Answer", order(bytes=1 << 20))[2]), 1 << 20)


@case
def large_answers_all_arrive(scene):
    """They exceed the memory, and the client reads its streams one by one."""
    with capped(scene, limits=["held"]) as gateway, channel(gateway, **{"grpc.http2.bdp_probe": 0}) as ch:
        calls = [ch.unary_unary("/t.T/Answer").future(order(bytes=MOST), timeout=PATIENCE_S) for _ in range(20)]
        same([len(call.result()) for call in calls], [MOST] * 20)
        calls = [ch.unary_stream("/t.T/Items")(order(count=2, bytes=MOST), timeout=PATIENCE_S) for _ in range(16)]
        same([sum(map(len, call)) for call in calls], [2 * MOST] * 16)


@case
def the_memory_of_a_small_peak_returns(scene):
    with scene.own("--threads", "1") as gateway, channel(gateway) as ch:
        def call(count, size):
            calls = [ch.unary_unary("/echo").future(bytes(size), timeout=PATIENCE_S) for _ in range(count)]
            same([len(one.result()) for one in calls], [size] * count)

        call(24, 1000)
        before = resident_bytes(gateway)
        call(24, 300_000)
        until(lambda: SANITIZED or resident_bytes(gateway) < before + (2 << 20), timely(5), lambda: f"{resident_bytes(gateway) - before} bytes are left")


@case
def large_messages_of_open_streams_are_held_back(scene):
    with capped(scene, limits=["held"]) as gateway, channel(gateway) as ch:
        calls = [ch.stream_unary("/t.T/Count").future(iter([b"count", bytes(MOST), bytes(1 << 20)]), timeout=PATIENCE_S) for _ in range(16)]
        until(lambda: gateway.limited("memory") or gateway.limited("held") > 4, PATIENCE_S, "messages wait")
        time.sleep(1)  # the gateway must not take this for a deadlock
        post(gateway, "/t.T/Open", b"count")
        same({call.result() for call in calls}, {b"%d" % (5 << 20)})


def waiting(scene):
    return sum(node.total("queue", "waiting") for node in (*scene.directors, scene.worker))


@contextlib.contextmanager
def queued_streams(scene, gateway, ch, gate, connections):
    """They wait for a slot, and their messages fill the memory. They get it only after the block has ended."""
    def upload(ch, *items):
        return ch.stream_unary("/t.T/TurnOfStream").future(iter([gate, *items]), timeout=PATIENCE_S)

    with contextlib.ExitStack() as stack:
        channels = [ch, *(stack.enter_context(channel(gateway)) for _ in range(connections - 1))]
        calls = [upload(ch), upload(ch)]
        try:
            until(lambda: waiting(scene), PATIENCE_S, "the slot is taken")
            calls += [upload(channels[i % connections], bytes(MOST), bytes(1 << 20)) for i in range(14)]
            until(lambda: gateway.limited("held") > 4, PATIENCE_S, "messages wait")
            time.sleep(1)
            yield
        finally:
            post(gateway, "/t.T/Open", gate)
        same(len({call.result() for call in calls}), 16)


def stream_passes_older_ones(scene, gate, connections, wait_s=0, **more):
    with capped(scene, limits=["held"], **more) as gateway, channel(gateway) as ch, queued_streams(scene, gateway, ch, gate, connections):
        time.sleep(wait_s)
        post(gateway, "/t.T/Open", b"newer")
        same(ch.stream_unary("/t.T/Count")(iter([b"newer", bytes(MOST), bytes(1 << 20)]), timeout=PATIENCE_S / 4), b"%d" % (5 << 20))
        same(len(ch.unary_unary("/t.T/Answer")(order(bytes=MOST - 100), timeout=PATIENCE_S / 4)), MOST - 100)


@case
def a_stream_with_a_slot_passes_those_of_its_connection(scene):
    stream_passes_older_ones(scene, b"one", 1)


@case
def a_stream_with_a_slot_passes_those_of_other_connections(scene):
    stream_passes_older_ones(scene, b"several", 14)


@long_case
def queued_streams_do_not_lose_their_memory_to_each_other(scene):
    """They wait for longer than the 10 s after which a call that blocks a running one is ended."""
    stream_passes_older_ones(scene, b"patient", 14, wait_s=11)


@case
def a_stream_with_a_slot_passes_without_a_director(scene):
    stream_passes_older_ones(scene, b"direct", 1, servers=[scene.worker])


def send_large_messages(items, call, *first):
    for item in *first, bytes(MOST), bytes(1 << 20), None:
        items.put(item)
    same(call.result(PATIENCE_S / 4), b"%d" % (5 << 20))


@case
def a_stream_passes_if_it_gets_its_slot_before_its_first_message(scene):
    for gate, servers in (b"silent", [scene.worker]), (b"silent behind", scene.directors):
        with capped(scene, limits=["held"], servers=servers) as gateway, channel(gateway) as ch, queued_streams(scene, gateway, ch, gate, 1):
            before, items = waiting(scene), queue.Queue()
            blockers = [ch.stream_unary("/t.T/Count").future(iter([gate + b"2"]), timeout=PATIENCE_S) for _ in range(3)]
            until(lambda before=before: waiting(scene) > before, PATIENCE_S, "both slots are taken")
            call = ch.stream_unary("/t.T/Count").future(iter(items.get, None), timeout=PATIENCE_S)
            until(lambda before=before: waiting(scene) > before + 1, PATIENCE_S, "the stream waits")
            post(gateway, "/t.T/Open", gate + b"2")
            same({blocker.result() for blocker in blockers}, {b"0"})
            send_large_messages(items, call, (gate + b"2").ljust(MOST, b"\0"))
            call = ch.stream_unary("/t.T/Count").future(iter(items.get, None), timeout=PATIENCE_S)  # this one finds a free slot
            send_large_messages(items, call, (gate + b"2").ljust(MOST, b"\0"))


@case
def the_oldest_stream_goes_on_if_no_node_reports_its_slot(scene):
    """A director with a small window cannot report it, like one of an earlier release."""
    director, items = scene.add_director(rpc={"trusted_directors": ["dns:localhost"]}, quic={"stream_window": "32KiB"}), queue.Queue()
    try:
        scene.start("t.T.Count")
        with capped(scene, limits=["held"], servers=[director]) as gateway, channel(gateway) as ch:
            post(gateway, "/t.T/Open", b"oldest")
            items.put(b"oldest")
            call = ch.stream_unary("/t.T/Count").future(iter(items.get, None), timeout=PATIENCE_S)
            with queued_streams(scene, gateway, ch, b"younger", 14):
                send_large_messages(items, call)
    finally:
        scene.directors.remove(director)
        director.stop()


@case
def lasting_calls_hold_up_no_others(scene):
    with scene.own("--threads", "8") as gateway, channel(gateway) as ch:
        watches = [ch.unary_stream("/t.T/Deaf")(b"watch") for _ in range(300)]

        def have_begun():  # grpcio 1.51 notices a higher offer only with its next call
            ch.unary_unary("/reverse").future(b"", timeout=0.1).exception()
            return scene.service.log().count("began watch") == len(watches)

        until(have_begun, PATIENCE_S, "all watches have begun", 0.1)
        same(ch.unary_unary("/reverse")(b"ab", timeout=PATIENCE_S), b"ba")


@case
def the_window_of_a_distant_client_grows(scene):
    class Distant(Frames):
        def read(self):
            super().read()
            time.sleep(0.01 if self.h2.streams else 0.5)  # the gateway times the handshake

    with scene.own() as gateway, Distant(gateway) as client:
        post(gateway, "/t.T/Open", b"far")
        stream = client.open("/t.T/Count", envelope(b"far"), end=False)
        for _ in range(100):
            if client.h2.local_flow_control_window(stream) > 600_000:
                return
            while client.h2.local_flow_control_window(stream) > 16_005:
                client.h2.send_data(stream, envelope(bytes(16_000)))
            client.read()
        check(False, "the window stays small")


@case
def uploads_that_nobody_reads(scene):
    """The client is held up, and none of them fails."""
    sent = [0]

    def items():
        while True:
            sent[0] += 60_000
            yield b"deaf".ljust(60_000, b"\0")

    def stands():
        before = sent[0]
        time.sleep(0.3)
        return before == sent[0]

    with capped(scene, limits=[]) as gateway, channel(gateway) as ch:
        calls = [ch.stream_unary("/t.T/Deaf").future(items()) for _ in range(32)]
        scene.service.awaits("began deaf", len(calls))
        until(stands, PATIENCE_S, "the uploads stand still")
        same(post(gateway, "/echo", bytes(MOST))[2], bytes(MOST))
        check(not any(call.done() for call in calls), "an upload has ended")
        for call in calls:
            call.cancel()


@case
def large_requests_are_held_back(scene):
    """A batch that exceeds the connection's memory loses nothing, and another client passes it."""
    with capped(scene, limits=["uploads"]) as gateway, channel(gateway) as ch:
        for name in b"Turn", b"TurnOfStream":
            wanted = gateway.limited("uploads") + 14
            calls = [ch.unary_unary(f"/t.T/{name.decode()}").future(name.ljust(2 << 20, b"\0"), timeout=PATIENCE_S) for _ in range(20)]
            until(lambda wanted=wanted: gateway.limited("uploads") >= wanted or gateway.limited("memory"), PATIENCE_S, "all but six are held back")
            same(post(gateway, "/echo", iter([bytes(1 << 20)]))[2], bytes(1 << 20))  # chunked, so without a length
            calls.pop().cancel()
            post(gateway, "/t.T/Open", name)
            same({call.code() for call in calls}, {grpc.StatusCode.OK})


@case
def many_calls(scene):
    with capped(scene, "--calls", "96", limits=["calls"]) as gateway, Frames(gateway) as client:
        streams = [client.open("/t.T/Hang", envelope(b"many")) for _ in range(100)]
        status, text = client.status(streams[-1])
        check(status == 8 and "--calls" in text, text)


@case
def many_calls_of_one_host(scene):
    with scene.own("--threads", "1", "--calls", "32", "--drain-timeout", "0s") as gateway, contextlib.ExitStack() as stack:
        for _ in range(8):
            client = stack.enter_context(Frames(gateway, source="127.0.0.2"))
            for _ in range(4):
                client.open("/echo_stream")
            client.flush()
        until(lambda: gateway.metrics()["open_calls"] == 32, PATIENCE_S, "the host has all calls")
        same(post(gateway, "/reverse", b"ab", source="127.0.0.2")[0], 429)
        same(post(gateway, "/reverse", b"ab", source="127.0.0.3")[2], b"ba")


@case
def no_call_runs_behind_a_goaway(scene):
    """A client makes such a call again."""
    with scene.own("--threads", "1", "--drain-timeout", "0s") as gateway, Frames(gateway) as client:
        gateway.process.send_signal(signal.SIGSTOP)  # so that it reads all at once
        for _ in range(1100):
            client.h2.reset_stream(client.open("/echo"), 8)
        late = client.open("/t.T/Hang", envelope(b"behind"))
        client.flush()
        gateway.process.send_signal(signal.SIGCONT)
        check(client.goaway()[0] < late, "the call is not behind the GOAWAY")
        same(gateway.metrics()['calls_total{code="CANCELLED"}'], 0, "the number of calls that had begun")


@case
def many_connections(scene):
    with capped(scene, "--connections", "20", limits=["connections"]) as gateway, contextlib.ExitStack() as stack:
        idle = [stack.enter_context(Frames(gateway, source="127.0.0.2")) for _ in range(40)]
        is_closed(idle[0].sock)
        same(idle[-1].status(idle[-1].open("/echo", envelope(b"")))[0], 0)
        for client in idle[-19:]:
            client.open("/t.T/Hang", envelope(b"crowd"))
            client.flush()
        scene.service.awaits("began crowd", 19)
        is_closed(stack.enter_context(connect(gateway, source="127.0.0.2")))
        same(post(gateway, "/reverse", b"ab", source="127.0.0.3")[2], b"ba")


@case
def idle_connections(scene):
    count = 10_000 if LONG else 500
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with scene.own(tls=True) as gateway, contextlib.ExitStack() as stack:
        def open_some(how_many):
            for _ in range(how_many):
                with contextlib.ExitStack() as one:
                    client = one.enter_context(Frames(gateway))
                    same(client.status(client.open("/echo", envelope(bytes(16_000))))[0], 0)
                    one.pop_all()
                stack.enter_context(client.sock)

        open_some(20)
        before = resident_bytes(gateway)
        open_some(count)
        each = (resident_bytes(gateway) - before) / count
        print(f"# {count} idle connections with TLS take {each / 1000:.1f} KB each")
        check((SANITIZED or each <= 64_000) and gateway.metrics()["connections"] > count, each)


MANY_METHODS = """
import sys, rpcnet
service = rpcnet.Service(socket=sys.argv[1])
for i in range(250):
    service.method(f"m{sys.argv[2]}.M{i}")(lambda request: b"")
service.run()
"""


@long_case
def many_methods(scene):
    """The gateway forgets the methods of earlier services, so 8,500 names do not bring it to its limit."""
    with scene.own("--threads", "1", servers=[scene.worker]) as gateway:
        for number in range(34):
            with Program(f"{scene.world.work}/methods.log", sys.executable, "-c", MANY_METHODS, f"{scene.worker.directory}/run/app.sock", number) as service:
                until(lambda number=number: post(gateway, f"/m{number}/M249", b"")[0] == 200, PATIENCE_S, service.log)
                lists = gateway.metrics()["lists_total"]
                until(lambda lists=lists: post(gateway, "/absent", b"") and gateway.metrics()["lists_total"] > lists, PATIENCE_S, "a new list")
                service.process.terminate()
                service.wait()
        same((gateway.limited("methods"), post(gateway, "/t.T/Answer", order())[0]), (0, 200))


@long_case
def stalled_uploads_give_way(scene):
    """They keep their memory while nobody wants it, no more of them end than need to, and a slow sender goes on."""
    with capped(scene, limits=["uploads", "stalled"]) as gateway, contextlib.ExitStack() as stack:
        slow, *frozen = (stack.enter_context(connect(gateway, "http/1.1")) for _ in range(8))
        for sock in slow, *frozen:
            sock.sendall(HEAD.replace(b"json", b"octet-stream") + b"Content-Length: %d\r\n\r\n" % MOST + bytes(MOST // 2))
        for _ in range(70):
            slow.sendall(bytes(2000))
            time.sleep(0.1)
        same(gateway.limited("stalled") + gateway.limited("uploads"), 0)
        same(post(gateway, "/echo", bytes(MOST), {"Content-Type": "application/octet-stream"})[2], bytes(MOST))
        slow.sendall(bytes(MOST // 2 - 70 * 2000))
        same((slow.recv(12), gateway.limited("stalled")), (b"HTTP/1.1 200", 1))
        (ended,), _, _ = select.select(frozen, [], [], PATIENCE_S)
        same(ended.recv(12), b"HTTP/1.1 408")


@long_case
def dripping_uploads_give_way(scene):
    """A byte now and then does not put off the look at a stall."""
    with capped(scene, limits=["uploads", "stalled"]) as gateway, contextlib.ExitStack() as stack:
        socks = [stack.enter_context(connect(gateway, "http/1.1")) for _ in range(9)]
        for sock in socks:
            sock.sendall(HEAD.replace(b"json", b"octet-stream") + b"Content-Length: %d\r\n\r\n" % MOST + bytes(200_000))
        for _ in range(160):
            for sock in socks:
                with contextlib.suppress(ConnectionError):
                    sock.sendall(b"a")
            time.sleep(0.05)
        same(gateway.limited("stalled"), 1)


@long_case
def stalled_items_give_way(scene):
    """Open streams stop within a large message."""
    with capped(scene, limits=["held", "stalled"]) as gateway, contextlib.ExitStack() as stack:
        head = b"POST /echo_stream HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/connect+proto\r\nContent-Length: %d\r\n\r\n" % (2 * MOST)
        for _ in range(16):
            sock = stack.enter_context(connect(gateway, "http/1.1"))
            sock.sendall(head + envelope(b"first") + envelope(bytes(500_000), length=MOST))
        until(lambda: gateway.limited("held"), PATIENCE_S, "the memory is taken")
        with channel(gateway) as ch:
            same(list(ch.stream_stream("/echo_stream")(iter([b"first", bytes(MOST - 100)]), timeout=timely(15))), [b"first", bytes(MOST - 100)])


@long_case
def stalled_calls_give_way(scene):
    with capped(scene, limits=["held", "memory"]) as gateway, contextlib.ExitStack() as stack:
        for _ in range(16):
            client = stack.enter_context(Frames(gateway))
            client.open("/t.T/Answer", envelope(order(bytes=MOST)))
            client.flush()
        until(lambda: gateway.metrics()["memory_bytes"] > 13 * MOST, PATIENCE_S, "the memory is full")
        same(len(post(gateway, "/t.T/Answer", order(bytes=MOST))[2]), MOST)


@long_case
def a_batch_of_any_length_waits(scene):
    """Its calls last, so the connection is offered more and more streams."""
    with scene.own("--threads", "1") as gateway, channel(gateway) as ch:
        calls = [ch.unary_unary("/t.T/Turn").future(b"batch".ljust(20_000, b"\0"), timeout=PATIENCE_S) for _ in range(5000)]
        until(lambda: ch.unary_unary("/reverse").future(b"", timeout=0.1).code() and gateway.metrics()["open_calls"] > 3000, PATIENCE_S, "many calls are open", 0.5)
        post(gateway, "/t.T/Open", b"batch")
        same({call.details() or "" for call in calls}, {""})


@long_case
def answers_that_nobody_reads(scene):
    with capped(scene, "--read-timeout", "2s", limits=["read_time"]) as gateway, Frames(gateway) as client, connect(gateway) as sock:
        body = order(bytes=MOST)
        sock.sendall(HEAD.replace(b"/echo", b"/t.T/Answer") + b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        client.awaits(h2.events.StreamReset, client.open("/t.T/Answer", envelope(order(bytes=1 << 20))))
        until(lambda: gateway.limited("read_time") == 2, 30, "the connection that is not read is closed", 0.5)


@long_case
def paused_readers_outlast_a_dead_client(scene):
    """They also outlast the start of a drain."""
    far = scene.world.place()
    with scene.own(tls=True) as gateway, contextlib.ExitStack() as stack:
        def download(**fields):
            client = stack.enter_context(contextlib.closing(http.client.HTTPConnection("localhost")))
            client.sock = connect(gateway, "http/1.1")
            client.request("POST", "/t.T/Items", envelope(order(**fields)), {"Content-Type": "application/connect+json"})
            return client.getresponse()

        paused = {count: download(count=count, bytes=1 << 20) for count in (1, 20)}
        with inside(far):
            stack.enter_context(download(count=10**9, sleep=0.5))
        far.cut()
        until(lambda: gateway.limited("read_time"), PATIENCE_S, "the dead client is noticed", 1)
        gateway.process.terminate()
        time.sleep(35)
        for count, response in paused.items():
            same(messages(response.read()), [(0, bytes(1 << 20))] * count + [(2, b"{}")])
        stack.close()
        gateway.process.wait(PATIENCE_S)


@long_case
def a_server_that_is_gone(scene):
    node = scene.world.add("gone")
    node.start()
    with scene.own("--threads", "1", servers=[node]) as gateway:
        same(post(gateway, "/reverse", b"ab")[0], 200)
        node.kill()
        until(lambda: post(gateway, "/reverse", b"ab", {"Connect-Timeout-Ms": "3000"})[0] == 504, PATIENCE_S, "calls wait for a connection")
        same(post(gateway, "/reverse", b"ab")[0], 503)  # after 60 s
        for _ in range(3):
            same(post(gateway, "/reverse", b"ab", {"Connect-Timeout-Ms": "3000"})[0], 503)
        node.start()
        until(lambda: post(gateway, "/reverse", b"ab")[0] == 200, 30, "calls succeed again")


if __name__ == "__main__":
    sys.exit(main(with_option(__doc__)))
