"""The cases of tests/system/grpc_servicers.py."""
import asyncio
import contextlib
import http.client
import itertools
import json
import re
import shlex
import signal
import sys
import threading
import unittest.mock
from concurrent import futures
from pathlib import Path
from types import SimpleNamespace

import grpc
import rpcnet.grpc
from cases import case, long_case
from helpers import raises, same
from nodes import BUILD, LONG, PATIENCE_S, check, run, until
from python_site import ROOT
from stage import HERE, KINDS

PLAYS = ("ok", "abort", "abort_silently", "abort_with_status", "abort_suppressed", "set_code", "set_code_none", "set_code_number", "set_code_raise", "raise", "none",
         "wrong_type", "empty", "large", "metadata", "headers_abort", "context", "compress")
LATE_PLAYS = ("abort", "set_code", "raise", "none", "headers")
INTERCEPTED_PLAYS = ("ok", "abort", "metadata", "deny", "deny_as_stream", "hide", "replace")
ECHOED = (("x-a", "1"), ("x-b-bin", b"\0\xff\n"), ("x-a", "2"))


def _note(text):
    from probe_pb2 import Note

    return Note(text=text).SerializeToString()


def _calls(style):
    """Yields the method, the kind that the client takes it for, the requests and the metadata of each call."""
    for method in "Unary", "Download", "Upload", "Chat":
        kind = KINDS[method]
        requests = [_note("one")] if kind.startswith("unary") else [_note("one"), b"", _note("two")]
        for play in INTERCEPTED_PLAYS if "-" in style else PLAYS if style != "mixed" else ("ok", "metadata"):
            yield method, kind, requests, (("play", play), *ECHOED)
        if style in ("plain", "aio"):
            yield from ((method, kind, requests, (("then", play),)) for play in LATE_PLAYS if kind.endswith("stream"))
            yield method, kind, [b"\xff"], ()
            yield method, kind, [b""], ()
    yield "Upload", "stream_unary", [], ()
    yield "Chat", "stream_stream", [], ()
    if style == "plain":
        yield "Forgotten", "unary_unary", [b""], ()
        yield "Download", "stream_stream", [], ()


@case
def as_grpcio(stage):
    """each call ends as on grpcio's own server: code, details, responses, headers and trailers"""
    def compare(number, call):
        style, method, kind, requests, metadata = call
        path, ways = f"/probe.{style}/{method}", list(stage.callers)
        wanted = stage.originals[style].outcome(path, kind, requests, metadata)
        wanted = wanted._replace(details=re.sub("^\"b'.*'\"", f'"{path}"', wanted.details))  # grpcio garbles the path
        for way in ways if LONG else ways[number % 2::2]:  # each client, directly or through the director
            if (got := stage.callers[way].outcome(path, kind, requests, metadata)) != wanted:
                wrong.append(f"{style} {method} {metadata[:1] or requests}, {way}: {got!r:.300} in place of {wanted!r:.300}")
        return wanted.code

    check(stage.probe and stage.originals, "the servicers run")
    wrong = []
    with futures.ThreadPoolExecutor(16) as pool:
        codes = set(pool.map(compare, itertools.count(), [(style, *call) for style in stage.originals for call in _calls(style)]))
    check(not wrong, f"{len(wrong)} differ:\n# " + "\n# ".join(wrong[:60]))
    check(len(codes) >= 12, f"the calls end only with {codes}")


def _ask(stage, style, play, method="Unary", way="librpcnet directly", more=()):
    check(stage.probe, "the servicers run")
    return stage.callers[way].outcome(f"/probe.{style}/{method}", KINDS[method], [_note("one")], (("play", play), *more))


@case
def interceptors(stage):
    """interceptors run in their order, their ContextVars reach one handler alone, and an exception in one is UNKNOWN"""
    for style, method in itertools.product(("plain-intercepted", "aio-intercepted", "mixed-intercepted"), ("Unary", "Upload")):
        for _ in range(2):
            same(_ask(stage, style, "user", method).responses, [_note("nobody outer inner")])
        same(_ask(stage, style, "break", method)[:2], ("UNKNOWN", "Error in service handler!"))


@case
def callbacks(stage):
    """a callback runs once at the end of a call and still knows the peer, and cancel() ends a call"""
    before = stage.probe.log().count("called back by ipv4")
    for style in "plain", "aio":
        same(stage.callers["librpcnet directly"].outcome(f"/probe.{style}/Unary", "unary_unary", [_note("callback")]).code, "OK")
    stage.probe.awaits("called back by ipv4", before + 2)
    for method in "Unary", "Chat":
        same(_ask(stage, "plain", "cancel", method)[::2], ("CANCELLED", [], []))
    same(stage.probe.log().count("called back by ipv4"), before + 2)


def _cancel(stage, caller, style, method, name):
    """Begins a call that never ends, and cancels it."""
    more = threading.Event()

    def requests():
        yield _note("held")
        more.wait()

    call = caller.start(f"/probe.{style}/{method}", KINDS[method], requests() if method == "Upload" else [_note("endless")], (("hold", name),))
    if method == "Download":
        next(call)
    else:
        stage.probe.awaits(f"{name} began")
    call.cancel()
    more.set()
    stage.probe.awaits(f"{name} ended False False" if method == "Unary" else f"{name} ended")


@case
def cancellations(stage):
    """a client's cancel runs the callbacks, breaks off a stream of requests with an exception, and closes a generator that waits for room"""
    errors = stage.probe.log().count("Traceback")
    for number, (way, style, method) in enumerate(itertools.product(("grpcio directly", "grpcio through the director"), ("plain", "aio", "mixed-intercepted"),
                                                                    ("Unary", "Upload", "Download"))):
        _cancel(stage, stage.callers[way], style, method, f"{style}-{method}-{number}")
    until(lambda: stage.worker.total("apps", "in_flight") == 0, PATIENCE_S, "all calls have ended")
    same(stage.probe.log().count("Traceback"), errors)


@case
def deadlines(stage):
    """a client's deadline ends the call in the servicer too"""
    for style in "plain", "aio":
        name, timeout = f"late-{style}", 0.1
        while f"{name} began" not in stage.probe.log():  # on a busy machine the time may run out on the way
            call = stage.callers["grpcio through the director"].start(f"/probe.{style}/Unary", "unary_unary", [b""], (("hold", name),), timeout := 2 * timeout)
            same(call.code(), grpc.StatusCode.DEADLINE_EXCEEDED)
        stage.probe.awaits(f"{name} ended False False")


@case
def callers(stage):
    """a servicer sees the trace context as metadata, and the names of the caller's certificate"""
    from probe_pb2 import Note

    trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
    got = Note.FromString(_ask(stage, "plain", "peer", way="grpcio directly", more=[("traceparent", trace)]).responses[0]).text
    check(re.fullmatch(rf"ipv4:[\d.]+:\d+ None None {trace[:36]}\w{{16}}-01", got), got)
    call = SimpleNamespace(caller=rpcnet.Caller("[2001:db8::1]:443", ("spiffe://shop/web", "dns:web.example", "sha256:00")), _items=None)
    context = rpcnet.grpc.Context(None, call, None)
    same((context.peer(), context.peer_identity_key(), context.peer_identities(), context.auth_context()["peer_dns"]),
         ("ipv6:%5B2001:db8::1%5D:443", "x509_subject_alternative_name", [b"spiffe://shop/web", b"web.example"], [b"web.example"]))


@case
def redeployed_under_grpcio(stage):
    """while clients of grpcio make jobs through the director, each worker's servicer is replaced, and no job fails"""
    def serve(style, node):
        return stage.program(sys.executable, HERE / "jobs_servicer.py", style, "moved.Jobs.unary", node=node)

    def began():
        return [name for service in services for name in re.findall(r"(?m)^began (moved\d+)$", service.log())]

    def job(number):
        method, kind = (("unary", "unary_unary"), ("stream", "stream_unary"))[number % 2]
        return stage.callers["grpcio through the director"].start(f"/moved.Jobs/{method}", kind, [b"moved%03d" % number])

    workers = stage.cluster.workers
    services = [serve("plain", workers[0]), serve("aio", workers[1])]
    stage.await_method("/moved.Jobs/ping", "unary_unary")
    jobs = [job(number) for number in range(12)]
    until(lambda: len(began()) == 4, PATIENCE_S, "each servicer runs two jobs")
    for old, node in zip(services[:], workers, strict=True):
        old.process.terminate()
        services.append(serve("plain", node))
        services[-1].awaits("works", 2)
    same((len(began()), [old.process.poll() for old in services[:2]]), (8, [None, None]))
    (stage.work / "all").touch()
    same(([call.result() for call in jobs], len(began())), ([b"8"] * 12, 12))
    same([old.wait() for old in services[:2]], [0, 0])


@case
def what_it_lacks(stage):
    """what the adapter lacks raises an error that names it"""
    class Generic(grpc.GenericRpcHandler):
        def service(self, details):
            return None

    class Executor(futures.ThreadPoolExecutor):
        def submit(self, *_):
            pass

    for make in rpcnet.grpc.server, rpcnet.grpc.aio.server:
        with raises(NotImplementedError, "Generic"):
            make(None, handlers=[Generic()])
        for name, executor in {"initializer": futures.ThreadPoolExecutor(initializer=print), "Executor": Executor()}.items():
            with raises(NotImplementedError, name):
                make(executor)
    with raises(rpcnet.Unavailable):
        rpcnet.grpc.server(socket=stage.work / "nothing.sock").start()
    for style, (play, name) in itertools.product(("plain", "aio"), {"reserved": "grpc-timeout", "many_trailers": "6,144 bytes",
                                                                    "common_name": "x509_common_name"}.items()):
        check(name in (got := _ask(stage, style, play)).details and got.code != "OK", f"{style} {play}: {got}")


@case
def without_grpcio(site):
    """the package rpcnet does not import grpcio"""
    run(sys.executable, "-B", "-c", "import sys; sys.modules['grpc'] = None; import rpcnet; rpcnet.Service()")


def _handlers(service, **functions):
    return [grpc.method_handlers_generic_handler(service, {name: grpc.unary_unary_rpc_method_handler(function) for name, function in functions.items()})]


@case
def ignored_settings(stage):
    """ports, options and TLS are ignored with one warning, but credentials that demand client certificates raise"""
    key, cert = (Path(f"{stage.cluster.world.certs}/node.{ending}").read_bytes() for ending in ("key", "crt"))
    server = rpcnet.grpc.server(None, _handlers("tuned", Echo=lambda request, _: request), options=[("grpc.keepalive_time_ms", 1)],
                                compression=grpc.Compression.Gzip, socket=stage.socket())
    same(server.add_insecure_port("[::1]:50051"), 50051)
    same(server.add_secure_port("localhost:50052", grpc.ssl_server_credentials([(key, cert)], cert)), 50052)
    changing = grpc.dynamic_ssl_server_credentials(grpc.ssl_server_certificate_configuration([(key, cert)], cert), lambda: None, True)
    for demanding in grpc.ssl_server_credentials([(key, cert)], cert, True), changing:
        with raises(NotImplementedError, "client certificates"):
            server.add_secure_port("localhost:50053", demanding)
    with unittest.TestCase().assertLogs("rpcnet") as logged:
        server.start()
    same(stage.callers["librpcnet directly"].client.call("tuned.Echo", "hi"), b"hi")
    server.stop(None)
    [warning] = logged.output
    check(all(name in warning for name in ("grpc.keepalive_time_ms", "compression", "[::1]:50051", "50052 with its TLS")), warning)


@case
def headers_first(stage):
    """a client that waits for the initial metadata before its first request gets it, even if it is empty"""
    def requests(accepted):
        accepted.wait()
        yield _note("one")

    check(stage.probe, "the servicers run")
    for way, style, headers in itertools.product(("grpcio directly", "grpcio through the director"), ("plain", "aio"), ((), ECHOED)):
        accepted = threading.Event()
        call = stage.callers[way].start(f"/probe.{style}/Chat", KINDS["Chat"], requests(accepted), (("before", "metadata"), *headers))
        got = tuple(tuple(entry) for entry in call.initial_metadata() if entry[0].startswith("x-"))
        accepted.set()
        same((got, list(call), dict(call.trailing_metadata())["x-last"]), (headers, [_note("one")], "b"))


def _post(stage, path, body, media="application/json"):
    with contextlib.closing(http.client.HTTPConnection(stage.gateways[0].addr, timeout=PATIENCE_S)) as connection:
        connection.request("POST", path, body, {"content-type": media})
        response = connection.getresponse()
        return response.status, response.read()


def _enveloped(*messages):
    return b"".join(len(message).to_bytes(5) + message for message in messages)


@case
def json_calls(stage):
    """JSON is converted with the classes of protobuf; other methods get it as it is, or refuse it with 415"""
    from probe_pb2 import Note

    errors, text = stage.probe.log().count("Traceback"), '{"text":"t\u00e9"}'.encode()
    for style in "plain", "aio", "mixed-intercepted":
        same(_post(stage, f"/probe.{style}/Unary", text, "application/json; charset=utf-8"), (200, text))
        for method, request in itertools.product(("Unary", "Chat"), (b"", _note("x" * 123))):  # a service passes on its caller's metadata
            same(stage.callers["librpcnet directly"].outcome(f"/probe.{style}/{method}", KINDS[method], [request], [("content-type", "application/json")]).responses, [request])
        for wrong in b'{"txet":"a"}', b'{"text":[]}', b"[]", b"{", b"\xff":
            status, body = _post(stage, f"/probe.{style}/Unary", wrong)
            check(status == 400 and b"probe.v1.Note" in body, f"{wrong}: {status} {body}")
        _, body = _post(stage, f"/probe.{style}/Chat", _enveloped(text, b"{}", b"7"), "application/connect+json")
        check(body.startswith(_enveloped(text, b"{}")) and b"invalid_argument" in body, body)
    same(stage.probe.log().count("Traceback"), errors)
    codecs = {"Bytes": (None, None), "Own": (json.loads, lambda value: json.dumps(value).encode()), "Number": (int, None), "Half": (Note.FromString, None)}
    server = rpcnet.grpc.server(socket=stage.socket())
    server.add_registered_method_handlers("codecs", {name: grpc.unary_unary_rpc_method_handler(lambda request, _: request, *pair) for name, pair in codecs.items()})
    server.start()
    got = [_post(stage, f"/codecs/{name}", b"{}") for name in codecs]
    server.stop(None)
    same((got[:2], got[2][0], got[3][0]), ([(200, b"{}")] * 2, 415, 415))


def _takes_calls(stage, name):
    return any(method["name"] == name for app in stage.worker.ask("apps")["applications"] for method in app["methods"])


@case
def not_serving(stage):
    """the calls of a service that says NOT_SERVING go to another worker or wait, and its other services go on"""
    from probe_pb2 import Note

    down, clients = {""}, [stage.callers[f"librpcnet {way}"].client for way in ("directly", "through the director")]

    def health(request, context):
        if (service := Note.FromString(request).text) == "ward.Other":
            context.abort(grpc.StatusCode.NOT_FOUND, "unknown")
        return bytes([8, 2 if service in down else 1])

    def served_by():
        return {clients[1].call("ward.Sick.Who") for _ in range(20)}

    own = _handlers("ward.Sick", Who=lambda *_: b"first") + _handlers("ward.Other", Who=lambda *_: b"other") + _handlers("grpc.health.v1.Health", Check=health)
    with contextlib.ExitStack() as stack:
        stack.enter_context(unittest.mock.patch("rpcnet.service._FIRST_HEALTH_S", PATIENCE_S))  # after that time, a server starts without a verdict
        for node, handlers in zip(stage.cluster.workers, (own, _handlers("ward.Sick", Who=lambda *_: b"second")), strict=True):
            server = rpcnet.grpc.server(None, handlers, socket=stage.socket(node))
            server.start()
            stack.callback(server.stop, None)
        until(lambda: stage.callers["librpcnet through the director"].outcome("/ward.Sick/Who", "unary_unary", [b""]).code == "OK", PATIENCE_S, "it is served")
        same(served_by(), {b"second"})
        down.clear()
        until(lambda: b"first" in served_by(), PATIENCE_S, "the first worker gets calls")
        down.add("ward.Sick")
        until(lambda: served_by() and not _takes_calls(stage, "ward.Sick.Who"), PATIENCE_S, "the method pauses, and no call fails")
        same((served_by(), clients[0].call("ward.Other.Who")), ({b"second"}, b"other"))
        waiting = stack.enter_context(futures.ThreadPoolExecutor()).submit(clients[0].call, "ward.Sick.Who")
        until(lambda: stage.worker.total("apps", "waiting") > 0, PATIENCE_S, "a direct call waits")
        down.clear()
        same(waiting.result(), b"first")


@case
def stop(stage):
    """stop lets calls finish during the grace, and a shorter grace cancels them; a method can be added after the start"""
    began, gate, caller = threading.Semaphore(0), threading.Event(), stage.callers["librpcnet directly"]

    def wait(request, context):
        event = gate if request == b"gate" else threading.Event()
        context.add_callback(event.set)
        began.release()
        event.wait()
        return b"through"

    server = rpcnet.grpc.server(futures.ThreadPoolExecutor(2), socket=stage.socket())
    server.start()
    with raises(ValueError, "already-started"):
        server.start()
    server.add_generic_rpc_handlers(_handlers("stop.Plain", Wait=wait))
    with futures.ThreadPoolExecutor() as pool:
        first, second = (pool.submit(caller.outcome, "/stop.Plain/Wait", "unary_unary", [request]) for request in (b"gate", b"for ever"))
        check(began.acquire(timeout=PATIENCE_S) and began.acquire(timeout=PATIENCE_S), "the calls begin")
        stopped = server.stop(3600)
        gate.set()
        same(first.result().responses, [b"through"])
        same((server.wait_for_termination(0.05), stopped.is_set(), second.done()), (True, False, False))
        check(server.stop(0.01).wait(PATIENCE_S), "the shorter grace holds")
        same((server.wait_for_termination(), stopped.is_set(), second.result().code), (False, True, "UNAVAILABLE"))
    check(server.stop(None).is_set(), "a server that has ended can be stopped again")


@case
async def stop_of_aio(stage):
    """without a grace, stop cancels the tasks of the calls"""
    began, cancelled = asyncio.Event(), []

    async def wait(request, _):
        began.set()
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            cancelled.append(request)
            raise

    server = rpcnet.grpc.aio.server(handlers=_handlers("stop.Aio", Wait=wait), socket=stage.socket())
    await server.start()
    call = asyncio.create_task(asyncio.to_thread(stage.callers["librpcnet directly"].outcome, "/stop.Aio/Wait", "unary_unary", [b"x"]))
    await began.wait()
    same(await server.wait_for_termination(0.01), True)
    await server.stop(None)
    same((cancelled, await server.wait_for_termination(), (await call).code), ([b"x"], False, "UNAVAILABLE"))


@case
def subscriptions(stage):
    """a method with experimental_non_blocking takes no place, sends from any thread, and learns of each caller's end"""
    senders, ended = [], threading.Semaphore(0)

    def watch(_, context, send):
        context.add_callback(ended.release)
        senders.append(send)

    watch.experimental_non_blocking = True
    handlers = {"Watch": grpc.unary_stream_rpc_method_handler(watch), "Check": grpc.unary_unary_rpc_method_handler(lambda request, _: request)}
    server = rpcnet.grpc.server(futures.ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("news", handlers)], socket=stage.socket())
    server.start()
    client = stage.callers["librpcnet directly"].client
    with futures.ThreadPoolExecutor() as pool:
        streams = [client.stream("news.Watch", "x") for _ in range(3)]
        firsts = pool.map(next, streams)
        until(lambda: len(senders) == 3, PATIENCE_S, "three subscriptions share one thread")
        same(client.call("news.Check", "free"), b"free")
        for send in senders:
            send(b"news")
        same(list(firsts), [b"news"] * 3)
    streams.pop().close()
    client.call("news.Check")
    check(ended.acquire(timeout=PATIENCE_S), "the callback of the cancelled call")
    for send in senders:
        send(None)
    same([list(stream) for stream in streams], [[], []])
    check(server.stop(3600).wait(PATIENCE_S) and ended.acquire(False) and ended.acquire(False) and not ended.acquire(False), "all calls have ended, once")


def _shop(stage, program):
    import shop_pb2

    items = [shop_pb2.Item(name=name, cents=cents).SerializeToString() for name, cents in (("tea", 250), ("coffee", 320), ("cake", 410))]
    stage.await_method("/shop.v1.Shop/ListItems", "unary_stream")
    for caller in stage.callers.values():
        same(caller.outcome("/shop.v1.Shop/GetItem", "unary_unary", [shop_pb2.GetItemRequest(name="tea").SerializeToString()])[:3], ("OK", "", items[:1]))
        same(caller.outcome("/shop.v1.Shop/GetItem", "unary_unary", [shop_pb2.GetItemRequest(name="rum").SerializeToString()])[:2], ("NOT_FOUND", "we have no rum"))
        same(caller.outcome("/shop.v1.Shop/ListItems", "unary_stream", [b""])[:3], ("OK", "", items))
    program.process.send_signal(signal.SIGTERM)
    same((program.wait(), program.log()), (0, ""))


@case
def example_in_python(stage):
    """examples/grpc/shop.py serves, and ends quietly at SIGTERM"""
    _shop(stage, stage.program(sys.executable, ROOT / "examples/grpc/shop.py"))


@case
def example_in_c(stage):
    """examples/grpc/shop.c serves the same with protobuf-c"""
    source, library, work = ROOT / "examples/grpc", ROOT / BUILD / "sdk/app", stage.work
    run("protoc", f"-I{source}", f"--c_out={work}", source / "shop.proto")
    run("cc", "-Wall", "-Wextra", "-Werror", f"-I{work}", f"-I{ROOT}/include", "-o", work / "shop", source / "shop.c", work / "shop.pb-c.c", f"-L{library}",
        f"-Wl,-rpath,{library}", "-lrpcnet-app", *shlex.split(run("pkg-config", "--cflags", "--libs", "libprotobuf-c")))
    _shop(stage, stage.program(work / "shop"))


def _companions(stage, name, set_status):
    import shop_pb2
    from google.rpc import error_details_pb2, status_pb2
    from grpc_health.v1.health_pb2 import HealthCheckRequest, HealthCheckResponse
    from grpc_reflection.v1alpha.reflection_pb2 import ServerReflectionRequest, ServerReflectionResponse

    reflect = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"
    stage.await_method(f"/{name}/Fail", "unary_unary")
    for caller in stage.callers.values():
        asked = [ServerReflectionRequest(list_services="*"), ServerReflectionRequest(file_containing_symbol="shop.v1.Shop")]
        listed, found = map(ServerReflectionResponse.FromString, caller.outcome(reflect, "stream_stream", [one.SerializeToString() for one in asked]).responses)
        same([service.name for service in listed.list_services_response.service], ["shop.v1.Shop"])
        same(list(found.file_descriptor_response.file_descriptor_proto), [shop_pb2.DESCRIPTOR.serialized_pb])
        same(caller.outcome("/grpc.health.v1.Health/Check", "unary_unary", [HealthCheckRequest(service="other").SerializeToString()]).code, "NOT_FOUND")
        failed, reason = caller.outcome(f"/{name}/Fail", "unary_unary", [b""]), error_details_pb2.ErrorInfo()
        status_pb2.Status.FromString(dict(failed.trailers)["grpc-status-details-bin"]).details[0].Unpack(reason)
        same((failed.code, failed.details, reason.reason), ("FAILED_PRECONDITION", "closed", "HOLIDAY"))
    client = stage.callers["librpcnet through the director"].client
    with client.stream("grpc.health.v1.Health.Watch", HealthCheckRequest(service="shop").SerializeToString()) as watch:
        same(HealthCheckResponse.FromString(next(watch)).status, HealthCheckResponse.SERVICE_UNKNOWN)
        for status in HealthCheckResponse.SERVING, HealthCheckResponse.NOT_SERVING:
            set_status("shop", status)
            same(HealthCheckResponse.FromString(next(watch)).status, status)
    client.call("echo")
    for service, status in itertools.product(("", name), (HealthCheckResponse.NOT_SERVING, HealthCheckResponse.SERVING)):
        set_status(service, status)
        until(lambda s=status: _takes_calls(stage, f"{name}.Fail") == (s == HealthCheckResponse.SERVING), PATIENCE_S, "the method follows the health")


def _add_companions(server, servicer, name, fail):
    from grpc_health.v1.health_pb2_grpc import add_HealthServicer_to_server
    from grpc_reflection.v1alpha.reflection import enable_server_reflection

    add_HealthServicer_to_server(servicer, server)
    enable_server_reflection(["shop.v1.Shop"], server)
    server.add_generic_rpc_handlers(_handlers(name, Fail=fail))


def _rich_status():
    from google.rpc import error_details_pb2, status_pb2
    from grpc_status import rpc_status

    status = status_pb2.Status(code=9, message="closed")
    status.details.add().Pack(error_details_pb2.ErrorInfo(reason="HOLIDAY"))
    return rpc_status.to_status(status)


@long_case
def companions(stage):
    """grpcio's packages for reflection, health and statuses work"""
    from grpc_health.v1.health import HealthServicer

    server, health = rpcnet.grpc.server(futures.ThreadPoolExecutor(1), socket=stage.socket()), HealthServicer()
    _add_companions(server, health, "rich.Plain", lambda _, context: context.abort_with_status(_rich_status()))
    server.start()
    try:
        _companions(stage, "rich.Plain", health.set)
    finally:
        server.stop(None)


@long_case
async def companions_of_aio(stage):
    """so do their classes for asyncio"""
    from grpc_health.v1.health import aio

    async def fail(_, context):
        await context.abort_with_status(_rich_status())

    server, health, loop = rpcnet.grpc.aio.server(socket=stage.socket()), aio.HealthServicer(), asyncio.get_running_loop()
    _add_companions(server, health, "rich.Aio", fail)
    await server.start()
    try:
        await asyncio.to_thread(_companions, stage, "rich.Aio", lambda *status: asyncio.run_coroutine_threadsafe(health.set(*status), loop).result())
    finally:
        await server.stop(None)
