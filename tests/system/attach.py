#!/usr/bin/env python3
"""usage: tests/system/attach.py [--long] [--sanitized] [CASE...]

Servers of grpcio, and one that breaks the rules, run behind rpcnet-attach on workers with two lcores. grpcio calls them through
a gateway. behaviours.py --services attach and grpc_interop.py test the ordinary calls.

  --long       streams 1 GB in each direction, waits for the default --silence-timeout, and compares processor times
  --sanitized  for RPCNET_BUILD=build/debug: a report of ASan or UBSan in any process fails the case

example: tests/system/attach.py killed garbage
"""
import ast
import contextlib
import gzip
import itertools
import os
import queue
import re
import signal
import sys
import time
import zlib
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "attached")]
from entry import enter  # noqa: E402

enter()
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # its handlers for forks race with the programs that the cases start
from cases import case, long_case, main, note  # noqa: E402
from nodes import LONG, PATIENCE_S, check, run, until  # noqa: E402
from rogue import GOOD, HEAD, Rogue, envelope, goaway  # noqa: E402
from sanitizers import SANITIZED, no_report, reports, with_option  # noqa: E402
from setting import ATTACH, ATTACHED, cluster, fails, s, same  # noqa: E402

__all__ = ["cluster", "no_report", "reports", "s"]  # the fixtures
ALL = ["Again", "Chat", "Download", "Job", "Look", "Upload"]
PIECE = bytes(250_000)


def echo(request):
    request.respond(request.body)


@case
def command_line(s):
    """a wrong option is named, with its fault"""
    (s.directory / "text").write_text('syntax = "proto3";')
    server = ["--grpc", "127.0.0.1:1"]
    for text, words in {
        "--grpc is missing": [], "HOST:PORT": ["--grpc", "http://localhost:1"], "107 bytes": ["--grpc", "unix:" + "x" * 108], "only one server": server * 2,
        "--concurrency 0: expected": [*server, "--concurrency=0"], "only at its end": [*server, "--idempotent=*.Get"], "a name such as": [*server, "--unary=Get"],
        "both unary and streaming": [*server, "--unary=a/b", "--stream=a.b"], "No such file": [*server, "--descriptor-set=none"],
        "not a descriptor set": [*server, "--descriptor-set=text"], "that --allow matches": [*server, "--unary=a.b", "--allow=c.*"],
        "more than 256 methods": [*server, *(f"--unary=a.b{n}" for n in range(257))],
    }.items():
        program = s.program(ATTACH, *words)
        check(program.wait() == 2 and text in program.log(), f"no {text!r} in: {program.log()}")


@case
def without_reflection(s):
    """a descriptor set stands in for reflection, and without one the program says what it needs"""
    server = s.server("a", "unix-abstract:work", reflection=None, health=False)
    (s.directory / "work.proto").write_text(f'syntax = "proto3"; package {s.service[:-5]}; message M {{}}'
                                            "service Work { rpc Job(M) returns (M); rpc Chat(stream M) returns (M); rpc Look(M) returns (M); }")
    run("protoc", "--descriptor_set_out=work.pb", "work.proto", cwd=s.directory)
    for options, text in ([], "no reflection (UNIMPLEMENTED): give --descriptor-set"), (["--unary=a.b", "--socket=none"], "no rpcnet node is running"):
        relay = s.launch(server.address, *options)
        check(relay.wait() == 1 and text in relay.log(), relay.log())
    relay = s.attach(server.address, "--descriptor-set=work.pb", f"--allow={s.service}/Job", f"--allow={s.service}.C*", "--idempotent=typo")
    s.reach()
    same((s.methods(relay), s.call("Job").result(), list(s.stream("Chat", [b"1", b""]))), (["Chat", "Job"], b"a", [b"1", b""]))
    relay.awaits("--idempotent typo matches no method")
    (s.directory / "work.proto").write_text((s.directory / "work.proto").read_text().replace("Chat", "Count"))
    run("protoc", "--descriptor_set_out=work.pb", "work.proto", cwd=s.directory)
    server.process.kill(), server.process.wait()
    s.server("b", "unix-abstract:work", reflection=None, health=False)
    until(lambda: s.methods(relay) == ["Count", "Job"], PATIENCE_S, "the new descriptor set is read")


@case
def context(s):
    """the server gets metadata, trace and the true caller, its headers come at once, and JSON is refused"""
    import rpcnet

    s.attach(s.server("a", f"unix://{s.directory}/s").address)
    s.reach()
    trace, sent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", [("x-a", "1"), *(("x-b-bin", b"\0\xff\n"[:n]) for n in range(4)), ("x-a", "2")]
    seen = ast.literal_eval(s.call("Look", metadata=[*sent, ("traceparent", trace), ("rpcnet-caller-name", "dns:admin")]).result().decode())
    same(([entry for entry in seen if entry[0].startswith(("x-", "rpcnet-caller-name"))], dict(seen)["traceparent"][:36]), (sent, trace[:36]))
    said = s.client(s.cluster.workers[0]).call(f"{s.service}.Look", metadata={"x-city": "\tTromsø\tNO "})
    same(dict(ast.literal_eval(said.decode()))["x-city"], "Tromsø\tNO")
    with contextlib.suppress(rpcnet.InvalidArgument):
        check(False, s.client(s.cluster.workers[0]).call(f"{s.service}.Look", metadata={"x-a": "1\r\nx-b: 2"}))
    requests = queue.Queue()
    chat = s.stream("Chat", iter(requests.get, None))
    same(dict(chat.initial_metadata()).get("x-first"), "1")
    requests.put(None)
    said = run("curl", "-s", "--noproxy", "*", "--json", "{}", "-w", "%{http_code}", f"http://{s.gateways['direct'].addr}/{s.service}/Job")
    check("not JSON" in said and said.endswith("415"), said)


@case
def cancelled(s):
    """a caller that cancels, or whose time runs out, ends its call in the server, and the slot serves the next call"""
    server = s.server("a")
    s.attach(server.address, "--concurrency=1")
    for way in "direct", "director":
        s.reach(way)
        job = s.call("Job", way.encode(), way)
        server.awaits(f"began {way}\n")
        job.cancel()
        server.awaits(f"ended {way}\n")
        download = s.stream("Download", [b"1000000"], way)
        same((next(download), download.cancel()), (PIECE, True))
        requests = queue.Queue()
        chat = s.stream("Chat", iter(requests.get, None), way)
        requests.put(b"open")
        same((next(chat), chat.cancel()), (b"open", True))
        requests.put(None)
        fails(s.call("Job", b"late", way, timeout=0.2), "DEADLINE_EXCEEDED", "")
        fails(s.stream("Download", [b"no number"], way), "UNKNOWN", "invalid literal")
        same(s.call("Job", way=way).result(), b"a")


@case
def redeployed(s):
    """a server that stops finishes its calls, the waiting ones run on its successor, and the methods are learnt again"""
    old = s.server("old", reflection="v1alpha", without="Look")
    relay = s.attach(old.address.replace("127.0.0.1", "localhost"), "--concurrency=2", f"--concurrency={s.service}.Chat=5")
    same(s.methods(relay), [name for name in ALL if name != "Look"])
    s.reach("director")
    calls = [s.call("Job", b"job%d" % number, "director") for number in range(8)]
    old.awaits("began", 2)
    same(list(s.stream("Chat", [b"own slots"], "director")), [b"own slots"])
    old.process.terminate()
    relay.awaits("detached")
    s.touch("all")
    same(old.wait(), 0)
    s.server("new", old.address)
    same(sorted(call.result() for call in calls), [b"new"] * 6 + [b"old"] * 2)
    until(lambda: s.methods(relay) == ALL, PATIENCE_S, "the new method is served")


@case
def moved(s):
    """a name is looked up again although a call still runs at its old address"""
    old, hosts = s.server("old"), s.directory / "hosts"
    port = old.address.partition(":")[2]
    hosts.write_text("127.0.0.1 shop.test\n")
    own_hosts = "unshare", "--mount", "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"', "sh"
    s.relays.append(s.program(*own_hosts, ATTACH, "--grpc", f"shop.test:{port}"))
    s.reach()
    watch = s.call("Job", b"watch")
    old.awaits("began watch")
    for number in signal.SIGUSR1, signal.SIGUSR2:  # as from a log's rotation
        s.relays[0].process.send_signal(number)
    old.process.terminate()
    s.relays[0].awaits("Connection refused")
    s.server("new", f"127.0.0.2:{port}")
    hosts.write_text("127.0.0.2 shop.test\n")
    s.relays[0].awaits(ATTACHED, 2)
    same((s.call("Job").result(), watch.done()), (b"new", False))
    s.touch("watch")
    same(watch.result(), b"old")


@case
def health(s):
    """a server gets calls only while it is SERVING, and keeps those that it has"""
    s.touch("a.sick")
    server = s.server("a")
    relay = s.launch(server.address, "--drain-timeout=1s")
    s.launch(server.address, "--health-service=other").awaits("health check failed with NOT_FOUND")
    relay.awaits("does not say SERVING")
    same(s.methods(relay), [])
    (s.directory / "a.sick").unlink()
    relay.awaits(ATTACHED)
    s.reach()
    first, endless = s.call("Job", b"first"), s.call("Job", b"endless")
    server.awaits("began", 2)
    s.touch("a.sick")
    relay.awaits("detached")
    second = s.call("Job")
    s.touch("first")
    same((first.result(), second.done()), (b"a", False))
    (s.directory / "a.sick").unlink()
    same((second.result(), endless.done()), (b"a", False))
    relay.process.terminate()
    check(relay.wait() == 1 and "--drain-timeout" in relay.log(), relay.log())
    fails(endless, "UNAVAILABLE", "")


def lose_server(s, number, text, *options):
    """The first server has a call of each kind when it gets the signal, and more calls wait for its slots."""
    first, second = s.server("a"), s.server("b")
    for server in first, second:
        server.awaits("listens")
    relay = s.attach(first.address, "--concurrency=2", *options)
    s.reach("director")
    once, again = s.call("Job", b"once", "director"), s.call("Again", b"again", "director")
    first.awaits("began", 2)
    waiting, chat = [s.call("Job", way="director") for _ in range(4)], s.stream("Chat", [b"1", b"2"], "director")
    first.process.send_signal(number)
    fails(once, "UNAVAILABLE", f"the gRPC server was lost during the call: {text}")
    s.touch("all")
    s.attach(second.address, worker=1)
    same(([call.result() for call in (again, *waiting)], list(chat), "once" in second.log()), ([b"b"] * 5, [b"1", b"2"], False))
    return first, relay


@case
def killed(s):
    """the call of a killed server names that cause, and an idempotent one and those that had not run go to another worker"""
    lose_server(s, signal.SIGKILL, "it closed the connection")


@case
def hangs(s):
    """the same for a server that hangs, which is attached again when it wakes"""
    server, relay = lose_server(s, signal.SIGSTOP, "it hangs", *([] if LONG else ["--silence-timeout=10s"]))
    check("it does not respond" in relay.log(), relay.log())
    before = relay.log().count(ATTACHED)
    server.process.send_signal(signal.SIGCONT)
    relay.awaits(ATTACHED, before + 1)


@long_case
def quiet(s):
    """a server whose only thread is busy loses no call, even if it allows no PINGs"""
    server = s.server("a", threads=1, options={"grpc.http2.max_ping_strikes": 1})
    relay = s.attach(server.address)
    s.reach()
    call = s.call("Job", b"slow")
    time.sleep(40)  # longer than --silence-timeout
    s.touch("slow")
    same((call.result(), relay.log().count(ATTACHED)), (b"a", 1))


@case
def aged(s):
    """a server that limits the age of its connections loses no call"""
    named = ["--no-health", f"--unary={s.service}.Job", f"--stream={s.service}.Chat"]  # on a busy machine, reflection outlasts such a connection
    s.attach(s.server("a", options={"grpc.max_connection_age_ms": 300}).address, *([] if LONG else named))
    s.reach()
    slow, end = s.call("Job", b"slow"), time.monotonic() + (10 if LONG else 1)
    while time.monotonic() < end:
        same((s.call("Job").result(), list(s.stream("Chat", [b"1", b"2"]))), (b"a", [b"1", b"2"]))
    s.touch("slow")
    same(slow.result(), b"a")


@case
def never_accepted(s):
    """a call behind a GOAWAY goes to the next connection, or else to a successor or another worker"""
    def stop(request):
        held.append(request.id)
        if len(held) == 2:
            server.close()
            request.raw(goaway(max(min(held) - 2, 0)))

    server, relay = s.rogue(echo, "--silence-timeout=1h")
    s.reach("director")
    server.act = lambda request: request.raw(goaway(max(request.id - 2, 0))) if request.connection < request.body[5] else echo(request)
    same([call.result() for call in [s.call("Job", b"\1", "director") for _ in range(8)]], [b"\1"] * 8)
    same((list(s.stream("Chat", [b"\2", b"more"], "director")), "detached" in relay.log()), ([b"\2", b"more"], False))
    server.act = lambda request: echo(request) if request.connection > 3 else request.h2.reset_stream(request.id, 7)
    same((s.call("Job", b"refused", "director").result(), "it refuses streams" in relay.log()), (b"refused", True))
    for way, worker in ("direct", 0), ("director", 0), ("director", 1):
        server.act, held = stop, []
        call, chat = s.call("Job", b"moved", way), s.stream("Chat", [b"1", b"2"], way)
        relay.awaits("Connection refused")
        server, relay = s.rogue(echo, worker=worker)
        same((call.result(), list(chat)), (b"moved", [b"1", b"2"]))
    until(lambda: server.events["RemoteSettingsChanged"] > 1, PATIENCE_S, "the quiet connection is probed")
    same(server.events["PingReceived"], 0)


@case
def few_streams(s):
    """open calls that use up the server's limit of streams hold up no other call"""
    server, _ = s.rogue(lambda request: request.body[5:] or echo(request), streams=1)
    s.reach()
    before, held = server.events["StreamEnded"], [s.call("Job", b"held") for _ in range(2)]
    until(lambda: server.events["StreamEnded"] == before + 2, PATIENCE_S, "both calls reach the server")
    same((s.call("Job").result(), [call.done() for call in held]), (b"", [False, False]))


@case
def garbage(s):
    """each invalid response gives an error that names its fault, and the most similar valid ones pass"""
    good, zipped, text = envelope(b"good"), [*HEAD, ("grpc-encoding", "gzip")], [("grpc-status", "99"), ("grpc-message", "100% %C3%bc ")]
    server, _ = s.rogue(echo, "--max-message=2KiB")
    s.reach()
    for code, said, act in (
        ("INTERNAL", "length prefix", lambda r: r.respond(b"<html>")),
        ("INTERNAL", "incomplete", lambda r: r.respond(good[:-1])),
        ("INTERNAL", "grpc-status", lambda r: r.respond(good, trailers=None)),
        ("INTERNAL", "grpc-status", lambda r: r.respond(good, trailers=[("grpc-status", "OK")])),
        ("INTERNAL", "base64", lambda r: r.respond(good, [*HEAD, ("x-bin", "!")])),
        ("INTERNAL", "not with gzip", lambda r: r.respond(envelope(b"x", 1))),
        ("INTERNAL", "damaged", lambda r: r.respond(envelope(gzip.compress(b"x")[:-1], 1), zipped)),
        ("INTERNAL", "PROTOCOL_ERROR", lambda r: r.respond(good, HEAD[1:])),
        ("CANCELLED", "was reset: CANCEL", lambda r: r.h2.reset_stream(r.id, 8)),
        ("UNKNOWN", "100% ü", lambda r: r.h2.send_headers(r.id, HEAD + text, end_stream=True)),
        ("PERMISSION_DENIED", "plain HTTP, not gRPC: status 403", lambda r: r.respond(b"no", [(":status", "403")], None)),
        ("RESOURCE_EXHAUSTED", "--max-message", lambda r: r.respond(envelope(bytes(2049)))),
        ("RESOURCE_EXHAUSTED", "--max-message", lambda r: r.respond(envelope(gzip.compress(bytes(10**6)), 1), zipped)),
        ("RESOURCE_EXHAUSTED", "more metadata", lambda r: r.respond(good, [*HEAD, ("x-a", "a" * 4000)], [*GOOD, ("x-b", "b" * 4000)])),
        ("UNAVAILABLE", "compression", lambda r: r.end_with(b"\0\1x\x7f\xff\xff\4")),
        ("UNAVAILABLE", "CONTINUATION", lambda r: r.raw(b"\0\0\0\1\0" + r.id.to_bytes(4) + (b"\0\0\0\x09\0" + r.id.to_bytes(4)) * 4096)),
        ("UNAVAILABLE", "invalid HTTP/2", lambda r: r.raw(b"\xff" * 100)),
    ):
        server.act = act
        fails(s.call("Job"), code, said)
        fails(s.call("Chat"), code, said)
    for body, said in (b"", "missing"), (good * 2, "more than one message"):
        server.act = lambda r, body=body: r.respond(body)
        fails(s.call("Job"), "INTERNAL", said)
    for body in envelope(bytes(2048)), envelope(gzip.compress(bytes(2048)), 1), envelope(zlib.compress(bytes(2048)), 1):
        server.act = lambda r, body=body: r.respond(body, zipped, [*GOOD, ("x-bin", "AA==, AQ")])
        call = s.call("Job")
        same((call.result(), [value for key, value in call.trailing_metadata() if key == "x-bin"]), (bytes(2048), [b"\0", b"\1"]))
    with contextlib.closing(Rogue(greeting=b"HTTP/1.1 400 Bad Request\r\n\r\n")) as web:
        s.launch(web.address).awaits("does not speak HTTP/2")
    server.act = lambda _: None
    s.launch(server.address, "--silence-timeout=1s").awaits("has not answered reflection")


@case
def long_headers(s):
    """an error with a header of any length keeps its status, and the connection stays"""
    server, _ = s.rogue(echo)
    s.reach()
    connections = set()
    for huffman, text, more in (
        (False, "x" * 1_000_000, []),
        (False, "", [("x-bin", "A" * 70_000), ("n" * 70_000, "")]),
        (False, "", [(f"x-{i}", "a" * 10_000) for i in range(20)]),
        *((True, "a" * shift + "\\" * 7000, []) for shift in range(4)),  # codes of 5 and 19 bits
    ):
        def act(r, huffman=huffman, fields=(*HEAD, ("grpc-message", "quoted " + text), *more, ("grpc-status", "5"))):
            connections.add(r.connection)
            r.end_with(r.h2.encoder.encode(fields, huffman=huffman))

        server.act = act
        fails(s.call("Job"), "NOT_FOUND", f"quoted {text[:100]}".strip())
    server.act = echo
    same((s.call("Job", b"well").result(), len(connections)), (b"well", 1))


@case
def flow(s):
    """a side that reads nothing holds the other back but no other call, and rpcnet-attach stays small"""
    def await_standstill(progress):
        seen = [0]
        until(lambda: seen.append(progress()) or seen[-1] == seen[-2] > 0, PATIENCE_S, "the sender stops", 0.5)
        same(s.call("Job", way=way).result(), b"a")

    way, count, most_mb = ("director", 4000, 64) if LONG else ("direct", 200, 16)
    server, made = s.server("a"), []
    relay = s.attach(server.address)
    s.reach(way)
    download = s.stream("Download", [b"%d" % count], way)
    await_standstill(lambda: server.log().count("sent"))
    same(sum(piece == PIECE for piece in download), count)
    upload = s.stream("Upload", (made.append(1) or piece for piece in itertools.repeat(PIECE, count)), way)
    await_standstill(lambda: len(made))
    s.touch("all")
    same(list(upload), [b"%d" % (count * len(PIECE))])
    peak_mb = int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{relay.process.pid}/status").read_text())[1]) * 1024 / 1e6
    note(f"{count * len(PIECE) // 10**6} MB in each direction, with at most {peak_mb:.1f} MB resident")
    check(SANITIZED or peak_mb < most_mb, f"{peak_mb} MB")


@long_case
def cost(s):
    """a call takes no more processor time in rpcnet-attach than in the gateway"""
    def used_ns():
        return [sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{one.process.pid}/task").glob("*/schedstat")) for one in (relay, s.gateways["direct"])]

    relay, count = s.attach(s.server("a").address), 3200
    s.reach()
    for at_once in 1, 32:
        before = used_ns()
        for _ in range(count // at_once):
            same({call.result() for call in [s.call("Job") for _ in range(at_once)]}, {b"a"})
        ours, gateway = ((after - start) / count / 1000 for start, after in zip(before, used_ns(), strict=True))
        note(f"{at_once} at once: {ours:.1f} us for a call in rpcnet-attach, and {gateway:.1f} us in the gateway")
        check(0 < ours <= gateway, "rpcnet-attach takes more")


if __name__ == "__main__":
    sys.exit(main(with_option(__doc__)))
