"""The cases of tests/system/grpc_servicers.py."""
import asyncio
import itertools
import re
import shlex
import signal
import sys
import threading
from concurrent import futures
from types import SimpleNamespace

import grpc
import rpcnet.grpc
import shop_pb2
from helpers import raises, same
from nodes import BUILD, LONG, PATIENCE_S, check, run, until
from probe_pb2 import Note
from python_site import ROOT
from stage import HERE, KINDS

PLAYS = ("ok", "abort", "abort_silently", "abort_with_status", "abort_suppressed", "set_code", "set_code_none", "set_code_number", "set_code_raise", "raise", "none",
         "wrong_type", "empty", "large", "metadata", "headers_abort", "context")
LATE_PLAYS = ("abort", "set_code", "raise", "none", "headers")
INTERCEPTED_PLAYS = ("ok", "abort", "metadata", "deny", "deny_as_stream", "hide", "replace")
ECHOED = (("x-a", "1"), ("x-b-bin", b"\0\xff\n"), ("x-a", "2"))


def _note(text):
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


def interceptors(stage):
    """interceptors run in their order, their ContextVars reach one handler alone, and an exception in one is UNKNOWN"""
    for style, method in itertools.product(("plain-intercepted", "aio-intercepted", "mixed-intercepted"), ("Unary", "Upload")):
        for _ in range(2):
            same(_ask(stage, style, "user", method).responses, [_note("nobody outer inner")])
        same(_ask(stage, style, "break", method)[:2], ("UNKNOWN", "Error in service handler!"))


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


def cancellations(stage):
    """a client's cancel runs the callbacks, breaks off a stream of requests with an exception, and closes a generator that waits for room"""
    errors = stage.probe.log().count("Traceback")
    for number, (way, style, method) in enumerate(itertools.product(("grpcio directly", "grpcio through the director"), ("plain", "aio", "mixed-intercepted"),
                                                                    ("Unary", "Upload", "Download"))):
        _cancel(stage, stage.callers[way], style, method, f"{style}-{method}-{number}")
    until(lambda: stage.worker.total("apps", "in_flight") == 0, PATIENCE_S, "all calls have ended")
    same(stage.probe.log().count("Traceback"), errors)


def deadlines(stage):
    """a client's deadline ends the call in the servicer too"""
    for style in "plain", "aio":
        name, timeout = f"late-{style}", 0.1
        while f"{name} began" not in stage.probe.log():  # on a busy machine the time may run out on the way
            call = stage.callers["grpcio through the director"].start(f"/probe.{style}/Unary", "unary_unary", [b""], (("hold", name),), timeout := 2 * timeout)
            same(call.code(), grpc.StatusCode.DEADLINE_EXCEEDED)
        stage.probe.awaits(f"{name} ended False False")


def callers(stage):
    """a servicer sees the trace context as metadata, and the names of the caller's certificate"""
    trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
    got = Note.FromString(_ask(stage, "plain", "peer", way="grpcio directly", more=[("traceparent", trace)]).responses[0]).text
    check(re.fullmatch(rf"ipv4:[\d.]+:\d+ None None {trace[:36]}\w{{16}}-01", got), got)
    call = SimpleNamespace(caller=rpcnet.Caller("[2001:db8::1]:443", ("spiffe://shop/web", "dns:web.example", "sha256:00")), _items=None)
    context = rpcnet.grpc.Context(None, call, None)
    same((context.peer(), context.peer_identity_key(), context.peer_identities(), context.auth_context()["peer_dns"]),
         ("ipv6:%5B2001:db8::1%5D:443", "x509_subject_alternative_name", [b"spiffe://shop/web", b"web.example"], [b"web.example"]))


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


def what_it_lacks(stage):
    """what the adapter lacks raises an error that names it"""
    class Generic(grpc.GenericRpcHandler):
        def service(self, details):
            return None

    class Executor(futures.ThreadPoolExecutor):
        def submit(self, *_):
            pass

    for make in rpcnet.grpc.server, rpcnet.grpc.aio.server:
        for name, arguments in {"grpc.so_reuseport": {"options": [("grpc.so_reuseport", 1)]}, "Gzip": {"compression": grpc.Compression.Gzip},
                                "Generic": {"handlers": [Generic()]}}.items():
            with raises(NotImplementedError, name):
                make(None, **arguments)
        for name, executor in {"initializer": futures.ThreadPoolExecutor(initializer=print), "Executor": Executor()}.items():
            with raises(NotImplementedError, name):
                make(executor)
        with raises(NotImplementedError, "add_insecure_port"):
            make().add_insecure_port("[::]:50051")
        with raises(NotImplementedError, "add_secure_port"):
            make().add_secure_port("[::]:50051", None)
    with raises(rpcnet.Unavailable):
        rpcnet.grpc.server(socket=stage.work / "nothing.sock").start()
    for style, (play, name) in itertools.product(("plain", "aio"), {"compress": "compression", "reserved": "grpc-retry-pushback-ms", "many_trailers": "6,144 bytes",
                                                                    "common_name": "x509_common_name"}.items()):
        check(name in (got := _ask(stage, style, play)).details and got.code != "OK", f"{style} {play}: {got}")


def without_grpcio(_):
    """the package rpcnet does not import grpcio"""
    run(sys.executable, "-B", "-c", "import sys; sys.modules['grpc'] = None; import rpcnet; rpcnet.Service()")


def _handlers(service, **functions):
    return [grpc.method_handlers_generic_handler(service, {name: grpc.unary_unary_rpc_method_handler(function) for name, function in functions.items()})]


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
    items = [shop_pb2.Item(name=name, cents=cents).SerializeToString() for name, cents in (("tea", 250), ("coffee", 320), ("cake", 410))]
    stage.await_method("/shop.v1.Shop/ListItems", "unary_stream")
    for caller in stage.callers.values():
        same(caller.outcome("/shop.v1.Shop/GetItem", "unary_unary", [shop_pb2.GetItemRequest(name="tea").SerializeToString()])[:3], ("OK", "", items[:1]))
        same(caller.outcome("/shop.v1.Shop/GetItem", "unary_unary", [shop_pb2.GetItemRequest(name="rum").SerializeToString()])[:2], ("NOT_FOUND", "we have no rum"))
        same(caller.outcome("/shop.v1.Shop/ListItems", "unary_stream", [b""])[:3], ("OK", "", items))
    program.process.send_signal(signal.SIGTERM)
    same((program.wait(), program.log()), (0, ""))


def example_in_python(stage):
    """examples/grpc/shop.py serves, and ends quietly at SIGTERM"""
    _shop(stage, stage.program(sys.executable, ROOT / "examples/grpc/shop.py"))


def example_in_c(stage):
    """examples/grpc/shop.c serves the same with protobuf-c"""
    source, library, work = ROOT / "examples/grpc", ROOT / BUILD / "sdk/app", stage.work
    run("protoc", f"-I{source}", f"--c_out={work}", source / "shop.proto")
    run("cc", "-Wall", "-Wextra", "-Werror", f"-I{work}", f"-I{ROOT}/include", "-o", work / "shop", source / "shop.c", work / "shop.pb-c.c", f"-L{library}",
        f"-Wl,-rpath,{library}", "-lrpcnet-app", *shlex.split(run("pkg-config", "--cflags", "--libs", "libprotobuf-c")))
    _shop(stage, stage.program(work / "shop"))


def _companions(stage, name, set_status):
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
