#!/usr/bin/env python3
"""usage: tests/system/oversight.py [--long] [CASE...]

Rates, rules for the first caller, the access log and spans, at a director with two lcores and its worker.
Spans are read with OpenTelemetry's own packages, which the first run downloads to build/opentelemetry.
--long: the collector is away for 60 s, and a client has to get its whole rate.

example: tests/system/oversight.py spans_form_one_tree
"""
import asyncio
import hashlib
import json
import os
import signal
import subprocess
import sys
import time
from datetime import datetime
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "interop")]
from entry import enter  # noqa: E402

enter()
import quic_peer  # noqa: E402
from busy import one_place  # noqa: E402
from collector import Collector, call_with, metadata, sized, trace  # noqa: E402
from cases import case, fixture, main  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, PORT, TIMED, check, run, until  # noqa: E402

RATE, BURST = 100, 300
NASTY = 'a"b\\c\nd\x1b[2J\u202e'
OK, UNKNOWN, PERMISSION_DENIED = 0, 2, 7
TRACING = {"endpoint": "http://127.0.0.1:4318", "sample_one_in": "none", "metadata": ["tenant"], "timeout": "300s"}


def load_opentelemetry():
    requirements = Path("tests/system/oversight/requirements.txt")
    home = Path("build/opentelemetry", hashlib.sha256(requirements.read_bytes()).hexdigest()[:16])
    if not home.exists():
        run("pip", "install", "--quiet", "--no-deps", "--only-binary=:all:", "--platform", "any", "--no-compile", "--target", home, "--requirement", requirements)
    sys.path.insert(0, str(home.resolve()))


async def soon(ready, what):
    """As until(), but our connections go on meanwhile."""
    return (await asyncio.to_thread(until, ready, PATIENCE_S, what))[0]


class Log:
    """rpcnetctl calls --follow, into a file."""

    def __init__(self, node, *options):
        self.node, self.path = node, Path(node.directory, "calls" + "".join(options))
        self.command = [f"{BUILD}/tools/rpcnetctl", "--socket", node.socket, "calls", "--follow", *options]

    async def __aenter__(self):
        def requests():
            return self.node.ask("stats")["control"]["admin_requests"]

        def asked():
            """Each look is a request too."""
            self.expected += 1
            return requests() > self.expected

        def catches_sigterm():
            caught = Path(f"/proc/{self.process.pid}/status").read_text().split("SigCgt:")[1].split()[0]
            return int(caught, 16) & 1 << (signal.SIGTERM - 1)

        self.expected = requests()
        with self.path.open("wb") as out:
            self.process = subprocess.Popen(self.command, stdout=out)
        await soon(asked, "rpcnetctl calls has asked")
        await soon(catches_sigterm, "rpcnetctl calls follows the log")
        await soon(lambda: all(lcore["records"]["listening"] for lcore in self.node.counters()), "the lcores record calls")
        return self

    async def __aexit__(self, kind, *_):
        self.process.terminate()
        self.process.send_signal(signal.SIGCONT)
        check(self.process.wait(PATIENCE_S) == 0 or kind, f"rpcnetctl calls ended with {self.process.returncode}")

    def lines(self):
        return self.path.read_bytes().split(b"\n")[:-1]

    async def calls(self, count):
        await soon(lambda: len(self.lines()) >= count, lambda: f"{count} lines, not {len(self.lines())}: {self.lines()[-3:]}")
        return [json.loads(line) for line in self.lines()]


class Scene:
    def __init__(self, world):
        fleet = Fleet(world, ["ech*", "binary_echo", "fail", "sleep", "add"], tracing=TRACING)
        self.world, self.place = world, world.place()
        for name in ("director", "alice", "bob"):
            self.make_certificate(name)
        ca = Path(world.work, "ca.crt")
        ca.write_text("".join(Path(world.work, f"{name}.tls/node.crt").read_text() for name in ("director", "alice", "bob")) + Path(fleet.ca).read_text())
        director = "spiffe://example.org/director"
        rates = [{"method": method, "calls_per_second": RATE, "burst": BURST} for method in ("binary_echo", "reverse")]
        self.director = fleet.add_director(
            "director", lcores={"count": 2}, cluster={"ca": str(ca)}, rpc={"rates": rates}, director={"waiting": 16},
            tls={"cert": f"{world.work}/director.tls/node.crt", "key": f"{world.work}/director.tls/node.key", "ca": str(ca)})  # fmt: skip
        self.worker = fleet.add_worker(
            name="worker", cluster={"ca": str(ca)}, tls={"ca": str(ca)},
            rpc={"trusted_directors": [director], "access": [{"method": "add", "clients": [director], "callers": ["spiffe://example.org/alice"]},
                                                             *({"method": method, "clients": []} for method in ("Admin.*", "echo-denied-*"))]})  # fmt: skip
        self.ca, self.collectors = ca, {node: Collector(node.place) for node in (self.director, self.worker)}
        fleet.start()
        self.place.move_in()

    def make_certificate(self, name):
        home = Path(self.world.work, f"{name}.tls")
        home.mkdir()
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-keyout", home / "node.key",
            "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName=URI:spiffe://example.org/{name},DNS:localhost", "-out", home / "node.crt")  # fmt: skip

    async def connect(self, name, node=None, alpn="rpcnet/1"):
        def show_certificate(peer):
            peer.gathers = True
            peer._quic._configuration.load_cert_chain(f"{self.world.work}/{name}.tls/node.crt", f"{self.world.work}/{name}.tls/node.key")

        target = quic_peer.Target(((node or self.director).place.ip4, PORT), str(self.ca), "localhost")
        return await target.connect(show_certificate, PATIENCE_S, alpn_protocols=[alpn])

    def spans(self, node):
        from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

        requests = map(ExportTraceServiceRequest.FromString, list(self.collectors[node].bodies))
        return [(attributes(of.resource), span) for request in requests for of in request.resource_spans for scope in of.scope_spans for span in scope.spans]

    async def span_of(self, node, trace_id):
        found = await soon(lambda: [(of, span) for of, span in self.spans(node) if span.trace_id == trace_id], f"a span of {node.name}")
        check(len(found) == 1 and found[0][0] == {"service.name": "rpcnet", "service.instance.id": node.name}, found)
        return found[0][1]


@fixture(scope="module")
def scene(shared_world, loop):
    load_opentelemetry()
    return Scene(shared_world)


def attributes(of):
    return {a.key: getattr(a.value, a.value.WhichOneof("value")) for a in of.attributes}


def sampled(trace_id):
    return trace(f"00-{trace_id.hex()}-{'1' * 16}-01")


def export_counts(node):
    control = node.ask("stats")["control"]
    return control["spans_exported"], control["spans_lost"], control["exports_failed"]


def has(fields, **wanted):
    check(wanted.items() <= fields.items(), f"{fields} lacks some of {wanted}")


# ---- cases ----


@case
async def spans_form_one_tree(scene):
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

    alice, carrier = await scene.connect("alice"), {}
    with TracerProvider().get_tracer("test").start_as_current_span("client") as root:
        TraceContextTextMapPropagator().inject(carrier)
        begun_ns = time.time_ns()
        fields = trace(carrier["traceparent"]) + metadata("tenant", NASTY.encode() + b"\xff") + metadata("token", b"top secret")
        check((await call_with(alice, fields, "fail", b"on purpose"))[0] == UNKNOWN, "fail has another code")
    trace_id, root_id = root.context.trace_id.to_bytes(16), root.context.span_id.to_bytes(8)
    upper, lower = await scene.span_of(scene.director, trace_id), await scene.span_of(scene.worker, trace_id)
    check(upper.parent_span_id == root_id and lower.parent_span_id == upper.span_id and len({root_id, upper.span_id, lower.span_id}) == 3, f"{upper}{lower}")
    times = [begun_ns - 10**6, upper.start_time_unix_nano, lower.start_time_unix_nano, lower.end_time_unix_nano, time.time_ns()]
    check(times == sorted(times), times)
    for span in (upper, lower):
        check((span.name, span.kind, span.status.code) == ("fail", span.SPAN_KIND_SERVER, span.status.STATUS_CODE_ERROR), span)
        has(attributes(span), **{"client.address": scene.place.ip4, "rpcnet.caller": "spiffe://example.org/alice", "rpcnet.metadata.tenant": NASTY + "\\xff"})
    has(attributes(upper), **{"rpcnet.worker.address": scene.worker.place.ip4, "rpcnet.tries": 1})
    has(attributes(lower), **{"network.peer.address": scene.director.place.ip4})
    check(not any(c.has(b"top secret") for c in scene.collectors.values()), "metadata that is not named was exported")


@case
async def the_log_shows_each_call_as_text(scene):
    alice, old = await scene.connect("alice"), await scene.connect("bob", alpn="h3")
    async with Log(scene.worker, "--json") as behind, Log(scene.director, "--errors") as errors, Log(scene.director, "--json", "--slow", "0.2s") as slow:
        await call_with(alice, metadata("tenant", NASTY.encode()) + metadata("token", b"top secret"), "fail", NASTY.encode())
        await call_with(alice, b"", NASTY)
        await old.call("sleep", (200).to_bytes(8, "little"))
        await old.stream("echo_stream", [b"abc"]).rest()
        failed, slept, streamed = await behind.calls(3)
        has(failed, method="fail", code="UNKNOWN", name="spiffe://example.org/alice", request_bytes=len(NASTY.encode()))
        check(failed["metadata"] == {"tenant": NASTY} and failed["caller"].startswith(scene.place.ip4) and failed["via"].startswith(scene.director.place.ip4), failed)
        has(slept, method="sleep", code="OK", name="spiffe://example.org/bob")
        has(streamed, method="echo_stream", kind="stream", code="OK")
        check(slept["took_us"] >= 199_000 and abs(datetime.fromisoformat(slept["time"]).timestamp() - time.time()) < 10 * PATIENCE_S, slept)
        await soon(lambda: b'"sleep"' in slow.path.read_bytes() and len(errors.lines()) >= 2, errors.lines)
        check(all(call["took_us"] >= 200_000 for call in await slow.calls(1)), slow.lines())
    shown = b'"a\\"b\\\\c\\nd\\x1b[2J\\xe2\\x80\\xae"'
    first, second = errors.lines()
    check(b" UNKNOWN fail " in first and b"metadata.tenant=" + shown in first and f"worker={scene.worker.addr}".encode() in first, first)
    check(b" UNIMPLEMENTED " + shown in second, second)
    for log in (behind, errors, slow):
        check(all(0x20 <= byte < 0x7F for line in log.lines() for byte in line) and b"top secret" not in log.path.read_bytes(), log.lines())
    await soon(lambda: scene.director.total("records", "listening") == 0, "the lcores stop recording")


@case
async def the_fast_path_hides_no_call(scene):
    """With it and without it, each node has the same lines in its log, the same spans and the same counts."""
    nodes = scene.director, scene.worker
    calls = [("fail" if i % 5 == 4 else "echo", b"x" * (i + 1), os.urandom(16)) for i in range(40)]
    wanted = [(method, "OK" if method == "echo" else "UNKNOWN", len(params)) for method, params, _ in calls]

    def counts(node):
        node.await_counters()
        now_ms = 1000 * time.time()
        until(lambda: node.ask("status")["sampled_unix_ms"] > now_ms, PATIENCE_S, "a new sample")
        rows = [row for row in node.ask("methods")["methods"] if row["name"] in ("ech*", "echo", "fail")]
        return sum(row["calls"] for row in rows), sum(row["errors"] for row in rows), node.total("quic", "fast_datagrams")

    for is_fast in False, True:
        for node in nodes:
            node.configure(quic={"fast_paths": is_fast})
            node.ctl("reload")
        alice, before = await scene.connect("alice"), [await asyncio.to_thread(counts, node) for node in nodes]
        async with Log(scene.director, "--json") as upper, Log(scene.worker, "--json") as lower:
            for method, params, trace_id in calls:
                await call_with(alice, sampled(bytes([is_fast]) + trace_id[1:]), method, params)
            for log in upper, lower:
                lines = await log.calls(len(calls))
                check(sorted((line["method"], line["code"], line["request_bytes"]) for line in lines) == sorted(wanted), lines)
        for node, was in zip(nodes, before, strict=True):
            for (_, _, trace_id), (method, code, _) in zip(calls, wanted, strict=True):
                span = await scene.span_of(node, bytes([is_fast]) + trace_id[1:])
                check(span.name == method and code in attributes(span).values(), span)

            def grown(node=node, was=was):
                return [new - old for new, old in zip(counts(node), was, strict=True)]

            await soon(lambda: grown()[:2] == [40, 8], grown)
            fast = (await asyncio.to_thread(grown))[2]
            check(fast >= len(calls) if is_fast else fast == 0, f"{node.name}: {fast} datagrams took the fast path")
        alice.close()


@case
async def a_worker_judges_the_first_caller(scene):
    numbers = bytes(16)
    alice, bob, direct = await scene.connect("alice"), await scene.connect("bob"), await scene.connect("alice", scene.worker)
    async with Log(scene.worker, "--json", "--errors") as log:
        codes = [(await call_with(peer, b"", "add", numbers))[0] for peer in (alice, bob, direct)]
        check(codes == [OK, PERMISSION_DENIED, PERMISSION_DENIED], codes)
        has((await log.calls(2))[0], method="add", code="PERMISSION_DENIED", name="spiffe://example.org/bob")
    for table, name in (("methods", "add"), ("workers", scene.worker.id)):

        def row(table=table, name=name):
            return next((row for row in scene.director.ask("status")[table] if row["name"] == name and row.get("kind") != "unary"), {"codes": {}})

        await soon(lambda: row()["codes"].get("PERMISSION_DENIED") == 1, row)
        check(row()["failures"] == row()["errors"] - 1, row())


@case
async def one_client_is_held_to_its_rate(scene):
    """binary_echo is forwarded, and called on both lcores. reverse is the director's own, and called on one."""
    node, tls, bob = scene.director, f"{scene.world.work}/alice.tls", await scene.connect("bob")

    def press(method, connections):
        command = [f"{BUILD}/tools/bench/rpcnet-bench", "load", node.addr, "--method", method, "--connections", connections, "--rate", 8 * RATE,
                   "--duration", 2, "--warmup", 0, "--spin", 0, "--cert", f"{tls}/node.crt", "--key", f"{tls}/node.key"]  # fmt: skip
        return subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    async with Log(node, "--json") as log:
        began, clients = time.monotonic(), [press("binary_echo", 24), press("reverse", 1)]
        await soon(lambda: node.total("rates", "refused") > 0, "a call is refused")
        for method in ("binary_echo", "reverse") * 10:
            check(await call_with(bob, b"", method, b"x") == (OK, b"x"), "another client is refused")
        await soon(lambda: all(client.poll() is not None for client in clients), "the clients end")
        most = BURST + RATE * (time.monotonic() - began)
        await asyncio.to_thread(node.await_counters)
        calls = await log.calls(node.total("rates", "admitted") + node.total("rates", "refused"))
    for method, lcores in (("binary_echo", 2), ("reverse", 1)):
        own = [call for call in calls if call["method"] == method and call["name"].endswith("alice")]
        times = sorted(datetime.fromisoformat(call["time"]).timestamp() for call in own)
        refused = sum(call["code"] == "RESOURCE_EXHAUSTED" for call in own)
        # A pause after the first calls fills the bucket again. So count from the last call that found it full.
        first = min(range(len(times[:BURST])), key=lambda i, t=times: i - RATE * (t[i] - t[0]))
        rate = (len(own) - first - refused - BURST) / (times[-1] - times[first])
        print(f"# {method} on {lcores} of 2 lcores: {refused} of {len(own)} calls refused; {rate:.1f} a second passed beyond the burst, of {RATE}")
        check(len({call["lcore"] for call in own}) == lcores and 0.95 * BURST < len(own) - refused < 1.05 * most, f"{method}: {len(own) - refused} calls passed")
        check(not TIMED or abs(rate / RATE - 1) < 0.05, f"{method}: {rate} a second")


@case
async def a_queue_shows_everywhere(scene: Scene) -> None:
    """One job holds the only place. Calls behind it wait, expire or are refused."""
    director, worker, alice = scene.director, scene.worker, await scene.connect("alice")
    late, refused = os.urandom(16), os.urandom(16)

    def begin(fields: bytes = b"") -> quic_peer.Stream:
        stream = quic_peer.Stream(alice)
        stream.send(sized(fields) + quic_peer.request(1, "echo_job", b"1"))
        return stream

    with one_place(worker, "echo_job", 3600):
        async with Log(director, "--json", "--errors") as log:
            begin()
            await soon(lambda: "1 of 1 in use" in worker.ctl("status"), "the place is taken")
            failures, first = worker.ask("status")["calls"]["failures"], begin(sampled(late))
            await soon(lambda: "1 calls wait" in director.ctl("status"), "a call waits")
            alice._quic.stop_stream(first.id, 4)  # as a caller whose time is over
            alice.transmit()
            has(line := (await log.calls(1))[0], code="DEADLINE_EXCEEDED", not_run=True)
            check(0 < attributes(await scene.span_of(director, late))["rpcnet.waited_us"] == int(line["waited_us"]), line)
            for _ in range(20):
                begin()
            await log.calls(2)
            begin(sampled(refused))
            span = await scene.span_of(director, refused)
            check(span.status.code == span.status.STATUS_CODE_ERROR and "director.waiting" in span.status.message, span)
            await soon(lambda: (calls := director.ask("status")["calls"])["waiting"] + calls["refused"] == 21, "each call waits or is refused")
            await asyncio.to_thread(director.await_counters)
            check(director.total("forward", "errors_expired") == 1 and worker.ask("status")["calls"]["failures"] == failures, "the wrong node has counted")
            check("queued  wait" in (top := director.ctl("top", "--once")), top)
            check("runs 1 at once" in (apps := worker.ctl("apps")), apps)
        alice.close()
        await soon(lambda: director.ask("status")["calls"]["waiting"] == 0, "no call waits")


@case
async def spans_follow_the_conventions_and_name_no_made_up_method(scene):
    from opentelemetry.semconv.attributes import rpc_attributes as rpc
    from opentelemetry.semconv.attributes.error_attributes import ERROR_TYPE

    director, worker = scene.director, scene.worker
    peers = {node: await scene.connect("bob", node) for node in (director, worker)}
    calls = [(worker, "echo", "OK", True), (worker, "fail", "UNKNOWN", True), (worker, "add", "PERMISSION_DENIED", True),
             (worker, "made-up", "UNIMPLEMENTED", False), (worker, "Admin.made-up", "PERMISSION_DENIED", False),
             (director, "echo-made-up", "UNIMPLEMENTED", False), (director, "echo-denied-made-up", "PERMISSION_DENIED", False),
             (director, "echo_once", "OK", True)]  # fmt: skip
    trace_ids = [os.urandom(16) for _ in calls]
    with one_place(worker, "echo_once", 0):
        for trace_id, (node, method, _, _) in zip(trace_ids, calls, strict=True):
            await call_with(peers[node], sampled(trace_id), method, b"1")
    for trace_id, (node, method, code, exists) in zip(trace_ids, calls, strict=True):
        span = await scene.span_of(node, trace_id)
        failed = code in ("UNKNOWN", "UNIMPLEMENTED")
        wanted = {"rpc.system": "rpcnet", rpc.RPC_SYSTEM_NAME: "rpcnet", rpc.RPC_STATUS_CODE: code, ERROR_TYPE: code if failed else None,
                  rpc.RPC_METHOD: method if exists else "_OTHER", rpc.RPC_METHOD_ORIGINAL: None if exists else method}  # fmt: skip
        check(span.name == (method if exists else "other") and {key: attributes(span).get(key) for key in wanted} == wanted, span)


@case
async def spans_outlast_the_collector(scene):
    """It is away under 100 spans a second: for 60 s with --long, and otherwise for four requests."""
    node, away_s = scene.worker, 60 if LONG else 0
    alice, sent = await scene.connect("alice", node), []
    await soon(lambda: sum(export_counts(node)[:2]) == node.total("records", "spans"), "all spans are accounted for")
    (exported, lost, failed), logged, begun = export_counts(node), len(node.log()), time.monotonic()
    scene.collectors[node].close()
    while len(sent) < 100 * away_s or export_counts(node)[2] < failed + 4:
        check(time.monotonic() - begun < 10 * (away_s + PATIENCE_S), "the node does not try again")
        sent += [os.urandom(16) for _ in range(10)]
        answers = await asyncio.gather(*(call_with(alice, sampled(trace_id), "echo", b"x") for trace_id in sent[-10:]))
        check(answers == [(OK, b"x")] * 10, answers)
        await asyncio.sleep(begun + len(sent) / 100 - time.monotonic())
    took_s, scene.collectors[node] = time.monotonic() - begun, Collector(node.place)
    await soon(lambda: export_counts(node)[:2] == (exported + len(sent), lost), lambda: f"{len(sent)} more than {exported, lost}: {export_counts(node)}")
    check(sorted(span.trace_id for _, span in scene.spans(node)) == sorted(sent), "not each span has arrived once")
    log = node.log()[logged:]
    check(log.count("spans do not reach the collector") == log.count("spans reach the collector again") == 1, log)
    print(f"# all {len(sent)} spans of {took_s:.0f} s arrived, in {len(scene.collectors[node].bodies)} requests")


@case
async def the_variables_of_opentelemetry_count(scene):
    node = scene.world.add("hosted", tls={"ca": str(scene.ca)})
    scene.collectors[node] = collector = Collector(node.place)
    node.place.enter += ["env", "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318", "OTEL_SERVICE_NAME=shop", "OTEL_TRACES_SAMPLER=always_on",
                         "OTEL_EXPORTER_OTLP_HEADERS=Authorization=Basic%20hush==, x-team = a,x-bad=%0D%0AHost: hush,Content-Type=text/plain",
                         "OTEL_RESOURCE_ATTRIBUTES=zone=a,service.name=other,wrong,zone=b%2C1"]  # fmt: skip
    await asyncio.to_thread(lambda: (node.launch(), node.wait_ready()))
    await call_with(await scene.connect("alice", node), b"", "echo", b"x")
    ((resource, _),) = await soon(lambda: scene.spans(node), "a span")
    check(resource == {"service.name": "shop", "service.instance.id": "hosted", "zone": "b,1"}, resource)
    check([collector.headers[name] for name in ("Authorization", "x-team", "x-bad")] == ["Basic hush==", "a", None], collector.headers)
    check(node.log().count(" is left out") == 3 and "hush" not in node.log() + node.ctl("config"), node.log())
    environments = {name: Path(f"/proc/{pid}/environ").read_bytes() for name, pid in node.pids().items()}
    check(b"hush" in environments["export"] and b"hush" not in environments["dataplane"], "the data plane has the token")
    node.end()


@case
async def spans_that_cannot_be_delivered_are_counted(scene):
    from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse

    node, collector = scene.worker, scene.collectors[scene.worker]
    alice = await scene.connect("alice", node)

    def counts():
        return export_counts(node)

    async def ten_calls(exported, lost, afterwards=lambda: None):
        """The calls are answered whatever the collector does. Then each of their spans is accounted for."""
        before = counts()
        answers = await asyncio.gather(*(call_with(alice, sampled(os.urandom(16)), "echo", b"x") for _ in range(10)))
        check(answers == [(OK, b"x")] * 10, answers)
        afterwards()
        await soon(lambda: counts()[:2] == (before[0] + exported, before[1] + lost), lambda: f"{before} + {exported, lost}: {counts()}")

    await soon(lambda: sum(counts()[:2]) == node.total("records", "spans"), counts)
    collector.answering.clear()
    await ten_calls(10, 0, collector.answering.set)
    collector.next_answers.append((503, b"", ("Retry-After", "1")))
    await ten_calls(10, 0)
    partly = ExportTraceServiceResponse(partial_success={"rejected_spans": 1, "error_message": "too old\n" * 1000})
    collector.next_answers.append((200, partly.SerializeToString(), ("Content-Type", "application/x-protobuf")))
    await ten_calls(9, 1)
    check("it rejects some spans: too old?too old" in node.log(), node.log())
    for answer in (200, b"<html>Log in</html>", ("Content-Type", "text/html")), (200, bytes(2 << 20)), (401, b""):
        collector.next_answers[:] = [answer] * 10
        await ten_calls(0, 10)
    collector.next_answers.clear()
    collector.most_bytes = 1500  # two or three spans
    await ten_calls(10, 0)
    collector.most_bytes = 100
    await ten_calls(0, 10)
    collector.most_bytes = 1 << 20
    exporter = node.pids()["export"]
    status = Path(f"/proc/{exporter}/status").read_text()
    check("Seccomp:\t2" in status and "CapEff:\t0000000000000000" in status and "Uid:\t0" not in status, status)
    os.kill(exporter, signal.SIGKILL)
    await soon(lambda: node.pids().get("export", exporter) != exporter, "another rpcnet-export")
    await ten_calls(10, 0)


@case
async def a_fifth_reader_is_refused(scene):
    node = scene.worker
    async with Log(node, "--errors"), Log(node, "--slow", "1s"), Log(node, "--slow", "2s"), Log(node, "--slow", "3s"):
        fifth = subprocess.run(Log(node).command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        check(fifth.returncode == 1 and "has 4 readers already" in fifth.stderr, fifth)
    await soon(lambda: node.total("records", "listening") == 0, "the lcores stop recording")


@case
async def a_reader_that_falls_behind_is_told_what_it_lost(scene):
    node = scene.worker

    def flood():
        run(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", node.addr, "--duration", "0.5", "--warmup", "0", "--quiet")
        return node.ask("stats")["control"]["calls_lost"] > 0

    async with Log(node, "--json") as log:
        await asyncio.to_thread(node.await_counters)
        before = node.total("rpc", "requests")
        log.process.send_signal(signal.SIGSTOP)
        await soon(flood, "lines are left out")
        log.process.send_signal(signal.SIGCONT)

        def accounted():
            lines = log.lines()
            return sum(json.loads(line)["lost"] if line.startswith(b'{"lost"') else 1 for line in lines)

        await soon(lambda: accounted() == node.total("rpc", "requests") - before, lambda: f"{accounted()} of {node.total('rpc', 'requests') - before}")


if __name__ == "__main__":
    sys.exit(main(__doc__))
