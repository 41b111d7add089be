"""Handlers that raise, block, are cancelled or are killed, and the life of a service."""
import asyncio
import gc
import json
import os
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import rpcnet
from cases import case, long_case
from helpers import once_served, raises, same, script
from nodes import BUILD, LONG, PATIENCE_S, check, run, until
from python_site import ROOT, Program, dev_node


@case
def handler_raises(scene):
    """an Error gives its code; any other exception gives INTERNAL without its text, and a logged traceback"""
    for method in "throw", "throw_async":
        for code in list(rpcnet.Code)[1:]:
            with raises(rpcnet.Error, "as asked") as caught:
                scene.client.call(method, str(code.value))
            same((caught.error.code, type(caught.error).code, caught.error.may_have_run), (code, code, True))
        for what, name in ("key", "KeyError"), ("number", "TypeError"), ("downstream", "Unimplemented"):
            with raises(rpcnet.Internal) as caught:
                scene.client.call(method, what)
            text = f"the handler's result cannot be encoded ({name})" if what == "number" else f"the handler raised {name}"
            same(str(caught.error), f"Internal error: {text}")
    scene.served.awaits("KeyError: 'a secret'", 2)
    check("throw_async: the handler failed\nTraceback" in scene.served.log(), scene.served.log())


@case
def handler_blocks(scene):
    """while handlers block, their callers get DEADLINE_EXCEEDED in time, and other calls go on"""
    with ThreadPoolExecutor(4) as pool:
        patient = [pool.submit(scene.client.call, "block", "patient") for _ in range(4)]
        scene.served.awaits("blocks patient", 4)
        with raises(rpcnet.DeadlineExceeded):
            scene.client.call("block", "hasty", timeout=0.1)
        same([scene.client.call(method, "on") for method in ("same", "same_async")], [b"on"] * 2)
        check(not any(future.done() for future in patient), "a blocked call has ended")
        scene.client.call("release")
        same([future.result() for future in patient], [b"released"] * 4)


def _waiting():
    return json.loads(run(ROOT / BUILD / "tools/rpcnetctl", "stats", "--json"))["lcores"][0]["metrics"]["apps"]["waiting"]


@case
async def threads_are_limited(scene):
    """a call that waits for a thread is never run once it is cancelled, and coroutines go on meanwhile"""
    ran, gate = [], threading.Event()
    service = rpcnet.Service(threads=1)
    service.method("turn")(lambda label: ran.append(label) or gate.wait() and None)
    service.method("meanwhile")(partial(asyncio.sleep, 0))
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        first = asyncio.create_task(client.call("turn", "first"))
        await asyncio.to_thread(until, lambda: ran, PATIENCE_S, "the first call runs")
        with raises(rpcnet.DeadlineExceeded):
            await client.call("turn", "late", timeout=0.1)
        last = asyncio.create_task(client.call("turn", "last"))
        await asyncio.to_thread(until, lambda: _waiting() == 1, PATIENCE_S, "one call waits in the node")
        same(await client.call("meanwhile", "on"), b"on")
        gate.set()
        await asyncio.gather(first, last)
    same(ran, [b"first", b"last"])


@case
async def concurrency(scene):
    """a service, a method, a group and a typed server each run as many calls as they declare, also above `threads`; descriptions do not wait"""
    import kv

    ran, gate, group = [], threading.Event(), rpcnet.Places(2)

    def job(_, call):
        ran.append(call.method)
        gate.wait()

    class Store(kv.KvServer):
        def get(self, request, call):
            return job(request, call) or kv.Entry("k", "v", 1)

    service = rpcnet.Service(threads=1, concurrency=3)
    for name, places in ("plain.a", None), ("plain.b", None), ("own", 40), ("grouped", group):
        service.method(name, concurrency=places)(job)
    with raises(ValueError, "serves get, but not put"):
        service.add(Store(), concurrency={"put": 1})
    for wrong, error in (0, ValueError), (2**32 + 1, ValueError), ("2", TypeError):
        with raises(error, "concurrency"):
            rpcnet.Service(concurrency=wrong)
    service.add(Store(), concurrency={"get": group})
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        service.method("later", concurrency=1)(job)
        service.method("plain.*", concurrency=1)(job)  # a name, not a pattern
        methods = ["plain.a", "plain.b", "grouped", "Kv.get", "later"] * 3 + ["own"] * 41
        calls = asyncio.gather(*(client.call(method, kv.encode(kv.GetRequest("k"))) for method in methods))
        await asyncio.to_thread(until, lambda: len(ran) + _waiting() == len(methods), PATIENCE_S, "each call runs, or waits in the node")
        same([sum(name.startswith(these) for name in ran) for these in ("plain", ("grouped", "Kv"), "later", "own")], [3, 2, 1, 40])
        check(b"GetRequest" in scene.client.call("rpcnet.describe", "Kv.get"), "no description")  # this call blocks the service's event loop
        gate.set()
        await calls


@case
async def handler_is_cancelled(scene):
    """a cancelled call cancels the calls derived from it, whose tasks and threads learn of that"""
    async with rpcnet.AsyncClient() as client:
        for method, front in ("relay", "hang "), ("relay_async", "poll "):
            task = asyncio.create_task(client.call(method, f"{front}by-{method}.", timeout=3600))
            await asyncio.to_thread(scene.served.awaits, f"began by-{method}.")
            task.cancel()
            # The node gives up by itself after 35 s, which must not be what ends the handler.
            await asyncio.to_thread(until, lambda m=method: f"cancelled by-{m}." in scene.served.log(), 25, f"{method} is cancelled")
            same(await client.call("same", "on"), b"on")
        early = [asyncio.create_task(client.call("hang", "early", timeout=0.001 * (i + 1))) for i in range(20)]
        same({type(error) for error in await asyncio.gather(*early, return_exceptions=True)}, {rpcnet.DeadlineExceeded})


WORKERS = """
    service = rpcnet.Service()
    service.method("pid")(lambda: time.sleep(0.02) or str(os.getpid()))

    @service.method
    async def die():
        os.kill(os.getpid(), signal.SIGKILL)

    @service.method(idempotent=True)
    async def die_once(path):
        if not os.path.exists(path):
            open(path, "w").close()
            await die()
        return "another process"

    service.run(processes=2)"""


def _children(pid):
    return set(map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="utf-8").split()))


def _is_gone(pid):
    try:
        return ") Z " in Path(f"/proc/{pid}/stat").read_text(encoding="utf-8")
    except (FileNotFoundError, ProcessLookupError):
        return True


@case
def handler_is_killed(scene):
    """the caller of a killed process gets UNAVAILABLE, the other serves on, and a new one starts"""
    def both_serve():
        with ThreadPoolExecutor(4) as pool:  # a process gets calls when the other one is busy
            until(lambda: len(set(pool.map(lambda _: int(once_served(scene.client, "pid")), range(4)))) == 2, PATIENCE_S, "two processes serve")
        return _children(program.process.pid)

    with script(scene, "workers", WORKERS) as program:
        first = both_serve()
        with raises(rpcnet.Unavailable) as caught:
            scene.client.call("die")
        check(caught.error.may_have_run and int(scene.client.call("pid")), "the call is said not to have run")
        same(len(both_serve() & first), 1)
        same(scene.client.call("die_once", str(scene.work / "died")), b"another process")
        program.awaits("was killed by signal 9", 2)
        last = both_serve()
        program.process.kill()
        until(lambda: all(map(_is_gone, last)), PATIENCE_S, "the children end with their parent")


@case
def recycling(scene):
    """a process that sends itself SIGTERM finishes its call, and is replaced"""
    with script(scene, "recycled", """
            service, calls = rpcnet.Service(), []

            @service.method(concurrency=1)
            def last(request):
                calls.append(request)
                if len(calls) == 1:
                    os.kill(os.getpid(), signal.SIGTERM)
                return str(os.getpid())

            service.run(2)""") as program:
        seen = set()
        until(lambda: seen.add(once_served(scene.client, "last")) or len(seen) > 2, PATIENCE_S, "a third process serves")
        program.process.terminate()
        check(program.wait() == 0 and "has got SIGTERM" in program.log(), program.log())


@case
def draining(scene):
    """a signal lets the calls of several processes finish; calls that take too long give status 1"""
    for name, processes, drain, number, status in ("two", 2, 100, signal.SIGINT, 0), ("late", 1, 0.05, signal.SIGTERM, 1):
        go = scene.work / f"go-{name}"
        with ThreadPoolExecutor(1) as pool, script(scene, f"drain_{name}", f"""
                signal.signal(signal.SIGINT, signal.default_int_handler)
                service = rpcnet.Service(drain={drain})

                @service.method
                def slow(path):
                    print("began", path.decode())
                    while path and not os.path.exists(path):
                        time.sleep(0.01)
                    return "finished"

                service.run({processes})""") as program:
            once_served(scene.client, "slow")
            waiting = pool.submit(scene.client.call, "slow", str(go))
            program.awaits(f"began {go}")
            os.killpg(program.process.pid, number)
            until(lambda name=name: _states(f"drain_{name}") <= {"leaving"} and _is_unserved(scene.client, "slow"), PATIENCE_S, "no new calls are taken")
            if status == 0:
                go.touch()
                same(waiting.result(), b"finished")
            else:
                same(type(waiting.exception()), rpcnet.Unavailable)
            same((program.wait(), "Traceback" in program.log(), "Service(drain=" in program.log()), (status, False, status == 1))


def _states(name):
    return {app["state"] for app in json.loads(run(ROOT / BUILD / "tools/rpcnetctl", "apps", "--json"))["applications"] if app["name"] == name}


def _is_unserved(client, method):
    try:
        return not client.call(method, timeout=0.3)
    except rpcnet.DeadlineExceeded:  # the call has waited for a successor
        return True
    except (rpcnet.Unimplemented, rpcnet.Unavailable) as error:
        return not error.may_have_run


@case
async def starting(scene):
    """a service names what keeps it from starting, waits for a node if asked, and returns after the node's restart"""
    with script(scene, "no_node", 'rpcnet.Service(socket="/nonexistent").run(3)') as program:
        same((program.wait(), program.log().count("no rpcnet node is running")), (1, 1))
    service = rpcnet.Service()
    service.method("health")(lambda data: data)
    with raises(rpcnet.FailedPrecondition, "refuses the method health"):
        await service.start()
    with raises(TypeError, "takes the request"):
        service.method("three")(lambda a, b, c: None)
    with raises(ValueError, "already"):
        service.method("health")(lambda: None)
    with rpcnet.Client("localhost:8070") as client, script(scene, "patient", """
            os.environ["RPCNET_DEV"] = "8070"
            service = rpcnet.Service(wait=300)
            service.method("here")(lambda: "yes")
            service.run()""") as program:
        for _ in range(2):
            with dev_node(scene.work, "--listen", "8070") as node:
                same(once_served(client, "here"), b"yes")
                node.process.terminate()
                node.wait()
        program.awaits("attached to the node again")
    with rpcnet.Client("localhost:8070") as client, script(scene, "told_to_wait", """
            os.environ.update(RPCNET_DEV="8070", RPCNET_APP_WAIT_MS="300000")
            service = rpcnet.Service()
            service.method("here")(lambda: "yes")
            async def main():
                asyncio.get_running_loop().call_later(0.3, lambda: print("the loop goes on", flush=True))
                await service.start()
                await asyncio.Event().wait()
            asyncio.run(main())""") as program:
        program.awaits("the loop goes on")
        with dev_node(scene.work, "--listen", "8070"):
            same(once_served(client, "here"), b"yes")


@case
def node_dies_in_a_drain(scene):
    """a handler in a thread may still clean up"""
    with rpcnet.Client("localhost:8071") as client, dev_node(scene.work, "--listen", "8071") as node, script(scene, "bereft", """
            os.environ["RPCNET_DEV"] = "8071"
            service = rpcnet.Service(drain=300)
            service.method("here")(lambda: "yes")
            @service.method
            def job(_, call):
                yield "begun"
                while not call.cancelled:
                    time.sleep(0.01)
                time.sleep(1)
                print("cleaned up")
            service.run()""") as program:
        once_served(client, "here")
        stream = client.stream("job", "x")
        same(next(stream), b"begun")
        program.process.terminate()
        os.killpg(node.process.pid, signal.SIGKILL)
        same((program.wait(), "cleaned up" in program.log()), (0, True))


@long_case
def example_of_jobs(scene):
    """the two programs of examples/jobs work together"""
    with Program(scene.work / "worker.log", sys.executable, ROOT / "examples/jobs/worker.py"):
        until(lambda: "render" in run(ROOT / BUILD / "tools/rpcnetctl", "apps"), PATIENCE_S, "the worker attaches")
        same(run(sys.executable, ROOT / "examples/jobs/submit.py", "localhost:8080").count("'result': 9"), 6)


@case
def memory(scene):
    """the memory of client and service stays flat, over results, errors, streams and typed calls"""
    import kv

    async def load(client, rounds):
        async def failing():
            with raises(rpcnet.PermissionDenied):
                await client.call("context", b"x", metadata={"a": "b"})

        async def stream():
            same([item async for item in client.stream("upper_async", b"a")], [b"A"])

        for _ in range(rounds):
            await asyncio.gather(failing(), stream(), *(client.call(method, bytes(64)) for method in ("same", "same_async") * 47))
            for _ in range(4):
                kv.decode(kv.Entry, scene.client.call("same", kv.encode(kv.Entry("k", "v", 1))))

    def use():
        gc.collect()
        pages = (int(Path(f"/proc/{pid}/status").read_text(encoding="utf-8").split("RssAnon:")[1].split()[0]) for pid in (os.getpid(), scene.served.process.pid))
        return *pages, sys.getallocatedblocks(), int(scene.client.call("blocks"))

    async def measure(rounds):
        async with rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
            await load(client, max(10, rounds // 20))
            before = use()
            await load(client, rounds)
            return before, use()

    rounds = 10_000 if LONG else 30
    before, after = asyncio.run(measure(rounds))
    print(f"# {100 * rounds:,} calls: client {before[0]} -> {after[0]} KiB, service {before[1]} -> {after[1]} KiB; "
          f"objects {before[2]} -> {after[2]} and {before[3]} -> {after[3]}")
    kib = 900 if LONG else 8000  # a million calls that each lose a byte exceed it; a short run still starts threads
    check(all(new - old < most for old, new, most in zip(before, after, (kib, kib, 600, 600), strict=True)), f"memory has grown from {before} to {after}")
