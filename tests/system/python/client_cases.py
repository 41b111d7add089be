"""Client and AsyncClient."""
import asyncio
import json
import os
import pickle
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

import rpcnet
from cases import case
from helpers import once_served, raises, same, script
from nodes import BUILD, PATIENCE_S, check, run, until
from python_site import ROOT, Program, dev_node

TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


@case
def first_programs(scene):
    """the examples have at most 10 and 5 lines, and talk; so does a script on examples/rpcnet.py"""
    service, client = (ROOT / "examples/python" / name for name in ("greeter.py", "greet.py"))
    check(len(service.read_bytes().splitlines()) <= 10 and len(client.read_bytes().splitlines()) <= 5, "the examples are too long")
    with Program(scene.work / "greeter.log", sys.executable, service) as greeter:
        once_served(scene.client, "greet")
        same(run(sys.executable, client), "Hello, Ada!\n")
        old = "import rpcnet\nwith rpcnet.Client('localhost:8080') as c:\n print(c.call('greet', b'Ada', 60), hasattr(rpcnet, 'Service'))"
        same(run(sys.executable, "-Bc", old, cwd=ROOT / "examples", env={**os.environ, "LD_LIBRARY_PATH": str(ROOT / BUILD / "sdk/client")}), "b'Hello, Ada!' False\n")
        greeter.process.terminate()
        same((greeter.wait(), greeter.log()), (0, ""))


@case
def results(scene):
    """results of each size and type come back, also to many threads at once"""
    for data in b"", bytearray(b"a"), memoryview(b"abc")[1:], os.urandom(300_000):
        same([scene.client.call(method, data) for method in ("same", "same_async")], [bytes(data)] * 2)
    same(scene.client.call("same", "Zoë"), "Zoë".encode())
    with ThreadPoolExecutor(8) as pool:
        same(list(pool.map(lambda i: int(scene.client.call("same", str(i))), range(200))), list(range(200)))


@case
def servers(scene):
    """a client tells which server it uses, and why it has no spare one"""
    scene.client.call("same")
    shown = scene.client.servers()
    check(shown.server in ("127.0.0.1:8080", "[::1]:8080") and "does not ask for others" in shown.no_spare, str(shown))
    same((shown.spare, shown.listed, shown.moves), ("", 0, 0))
    with rpcnet.Client() as unused:
        same(unused.servers(), rpcnet.Servers("", "", "the client has made no call yet", 0, 0))
    with raises(rpcnet.Cancelled, "closed"):
        unused.servers()


@case
def mistakes(scene):
    """a wrong argument or option is named at once"""
    call = scene.client.call
    for cls, text, attempt in (
            (TypeError, "bytes-like", lambda: call("same", 7)),
            (TypeError, "no option timout", lambda: call("same", timout=1)),
            (TypeError, "traceparent", lambda: call("same", traceparent=1)),
            (TypeError, "str or bytes", lambda: call("same", metadata={"a": 1})),
            (TypeError, "parent", lambda: call("same", parent=3)),
            (rpcnet.InvalidArgument, "metadata", lambda: call("same", metadata={"Not Valid": "x"})),
            (rpcnet.ResourceExhausted, "metadata", lambda: call("same", metadata={"a": bytes(8100)})),
            (rpcnet.DeadlineExceeded, "not made", lambda: call("same", timeout=0)),
            (rpcnet.InvalidArgument, "one of cubic, newreno, bbr", lambda: rpcnet.Client(congestion="reno")),
            (rpcnet.InvalidArgument, "missing.crt", lambda: rpcnet.Client(ca=scene.work / "missing.crt")),
            (ValueError, "calls", lambda: rpcnet.Client(calls=2**32 + 1)),
            (TypeError, "cluster=True", lambda: rpcnet.Client(strategy="random"))):
        with raises(cls, text):
            attempt()
    with raises(rpcnet.Unimplemented, "missing") as caught:
        call("missing")
    copy = pickle.loads(pickle.dumps(caught.error))
    same((type(copy), copy.code, copy.may_have_run, str(copy)), (rpcnet.Unimplemented, rpcnet.Code.UNIMPLEMENTED, False, str(caught.error)))


@case
def context(scene):
    """caller, deadline, metadata and trace reach the handler, and the calls that it derives"""
    long_state = ",".join(f"{key}={'x' * 200}" for key in "abc")
    for parent, state, wanted in (f" {TRACE}\t", long_state, long_state[:405]), (TRACE, "a=1,\tb=\u00e9", "a=1"), (TRACE, "a=\0\udc80", ""), ("00-1", "a=1", ""):
        seen = json.loads(scene.client.call("context", traceparent=parent, tracestate=state))
        same((TRACE[:35] in (seen["trace"] or ""), seen["state"]), (TRACE in parent, wanted))
    for method in "context", "relay":
        seen = json.loads(scene.client.call(method, timeout=20, metadata=[("a", "1"), ("b", b"\xff"), ("a", "2")], traceparent=TRACE.encode(), tracestate="k=v,n=\0,s=\ud800"))
        same((seen["method"], seen["metadata"], seen["trace"][:35], seen["state"]), ("context", {"a": ["1", "2"], "b": ["\udcff"]}, TRACE[:35], "k=v"))
        check(0 < seen["left"] <= 20 and seen["address"].startswith(("127.0.0.1:", "[::1]:")), seen)
    answered = rpcnet.Metadata()
    with rpcnet.Client(metadata={"token": "t"}) as client:
        same(json.loads(client.call("context", response_metadata=answered))["metadata"], {"token": ["t"]})
    with raises(rpcnet.PermissionDenied, "not you") as caught:
        scene.client.call("context", b"\0why")
    same((dict(answered), dict(caught.error.metadata), caught.error.details), ({"served-by": "python"}, {"served-by": "python"}, b"\0why"))


@case
def streams(scene):
    """items go both ways, from iterables and one by one; a failed stream has its code and text"""
    client = scene.client
    for method in "upper", "upper_async":
        same(list(client.stream(method, (f"a{i}" for i in range(300)))), [b"A%d" % i for i in range(300)])
        with client.stream(method) as stream:
            stream.send("x")
            same((next(stream), dict(stream.metadata)), (b"X", {"first": "1"}))
            stream.end()
            same((list(stream), list(stream), dict(stream.metadata), stream.send("late")), ([], [], {"first": "1", "last": "2"}, False))
        stream = client.stream(method, ["y", "fail"])
        same(next(stream), b"Y")
        for _ in range(2):
            with raises(rpcnet.OutOfRange, "too far"):
                next(stream)
    stream = client.stream("err_stream", ["a", "ERR", "b", "ERR"])
    for item in b"a", b"b":
        same(next(stream), item)
        with raises(rpcnet.Unknown, "Error processing request"):
            next(stream)
    same(list(stream), [])
    same(list(client.stream("length", [bytes(100_000)] * 30)), [b"3000000"])
    with raises(ZeroDivisionError):
        list(client.stream("deaf", (str(1 // i) for i in (1, 0))))


@case
def flow_control(scene):
    """a side that does not read holds the other back, and a dropped stream closes its generator"""
    def settled(count):
        seen = [-1]
        return until(lambda: seen.append(count()) or len(set(seen[-4:])) == 1 and seen[-1], PATIENCE_S, "the sender stops")[0]

    for method in "endless", "endless_async":
        before, stream = int(scene.client.call("made")), scene.client.stream(method, method + ".")
        next(stream)
        made = settled(lambda: int(scene.client.call("made"))) - before
        check(made < 3000, f"{made} items of 10,000 bytes were made for a reader that sleeps")
        same(sum(1 for _ in zip(range(made + 50), stream, strict=False)), made + 50)
        del stream
        scene.served.awaits(f"closed {method}.")
    sent = []
    with scene.client.stream("deaf", (sent.append(1) or bytes(10_000) for _ in range(5000))):
        check(settled(lambda: len(sent)) < 3000, f"{len(sent)} items were sent to a handler that does not read")


@case
async def in_asyncio(scene):
    """calls run side by side, streams too, and closing the client ends them"""
    async def letters():
        for letter in "abc":
            yield letter

    async with rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        same(await asyncio.gather(*(client.call("same_async", b"%d" % i) for i in range(300))), [b"%d" % i for i in range(300)])
        same([item async for item in client.stream("upper_async", letters())], [b"A", b"B", b"C"])
        same([item async for item in client.stream("length", [bytes(100_000)] * 30)], [b"3000000"])
        async with client.stream("upper") as stream:
            await stream.send("fail")
            with raises(rpcnet.OutOfRange, "too far"):
                await anext(stream)
        with raises(RuntimeError, "another event loop"):
            await asyncio.to_thread(asyncio.run, client.stream("deaf").send("x"))
        waiting = [asyncio.ensure_future(job) for job in (client.call("hang", "closing"), anext(client.stream("deaf")))]
        await asyncio.to_thread(scene.served.awaits, "began closing")
    same([type(error) for error in await asyncio.gather(*waiting, return_exceptions=True)], [rpcnet.Cancelled] * 2)
    with raises(rpcnet.Cancelled, "closed"):
        await client.call("same")


@case
def lifetimes(scene):
    """a client outlives an event loop and a fork, another thread may close it, and a dropped one frees its sockets"""
    files = len(os.listdir("/proc/self/fd"))
    client = rpcnet.AsyncClient()
    same([asyncio.run(client.call("same", word)) for word in "ab"], [b"a", b"b"])
    client = rpcnet.Client()
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(client.call, "hang", "thread")
        scene.served.awaits("began thread")
        client.close()
        same(type(waiting.exception(PATIENCE_S)), rpcnet.Cancelled)
    same(rpcnet.Client().call("same", "c"), b"c")
    check(len(os.listdir("/proc/self/fd")) <= files, "descriptors are left")
    with script(scene, "forks", """
            client = rpcnet.Client()
            client.call("same")
            if os.fork():
                os.wait()
            print(client.call("same", "both"))""") as program:
        same((program.wait(), program.log().count("b'both'")), (0, 2))


@case
def ctrl_c(scene):
    """Ctrl-C ends a blocked call or stream, and cancels its handler"""
    for label, line, seen in (("call", 'rpcnet.Client().call("hang", "ctrl-call", timeout=3600)', "cancelled ctrl-call"),
                              ("stream", 's = rpcnet.Client().stream("upper"); s.send("a"); next(s); print("waits"); next(s)', None),
                              ("task", 'asyncio.run(rpcnet.AsyncClient().call("hang", "ctrl-task", timeout=3600))', "cancelled ctrl-task")):
        with script(scene, f"ctrl_{label}", f"signal.signal(signal.SIGINT, signal.default_int_handler)\n{line}") as program:
            scene.served.awaits(f"began ctrl-{label}") if seen else program.awaits("waits")
            program.process.send_signal(signal.SIGINT)
            same((program.wait(), program.log().splitlines()[-1]), (-signal.SIGINT, "KeyboardInterrupt"))
            if seen:
                scene.served.awaits(seen)


@case
def cluster(scene):
    """a client of a cluster lists, chooses and calls workers"""
    async def in_asyncio():
        async with rpcnet.AsyncClient("localhost:8090", cluster=True) as client:
            return [w.id for w in await client.workers()], await client.call_all("echo", "x"), await client.get_worker()

    events = []
    with (dev_node(scene.work, "--listen", "8090", "--director"), dev_node(scene.work, "--listen", "8091", "--join", "8090"),
          rpcnet.Client("localhost:8090", cluster=True, strategy="consistent_hash", changed=lambda *event: events.append(event)) as client):
        (worker,), _ = until(client.workers, PATIENCE_S, "the worker is listed")
        same((worker.address, client.get_worker(), [(event, w.id) for event, w in events]), ("127.0.0.1:8091", "127.0.0.1:8091", [("joined", worker.id)]))
        same((client.call("echo", "x", worker=worker.id, key="k"), client.call_all("echo", "x")), (b"x", {worker.id: b"x"}))
        same(type(client.call_all("missing")[worker.id]), rpcnet.Unimplemented)
        with raises(rpcnet.Unavailable):
            client.call("echo", tags={"zone": "nowhere"})
        same(asyncio.run(in_asyncio()), ([worker.id], {worker.id: b"x"}, "127.0.0.1:8091"))
