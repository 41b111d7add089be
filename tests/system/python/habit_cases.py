"""What Python programmers take for granted: arrays, ContextVars, tasks, exits, forks, greenlets and several event loops."""
import array
import asyncio
import collections
import contextlib
import contextvars
import ctypes
import os
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import rpcnet
from cases import case
from helpers import once_served, raises, same, script
from nodes import BUILD, PATIENCE_S, check, run, until
from python_site import ROOT, dev_node

# The node ends a silent connection after 30 s, which must not be what ends a job.
SOONER_S = 25


def _prints(scene, name, text, wanted=""):
    with script(scene, name, text) as program:
        check((program.wait(), program.log()) == (0, wanted), f"{name} ended with {program.wait()}: {program.log()}")


def _ends(scene, *labels):
    def missing():
        return [label for label in labels if f"cancelled {label}\n" not in scene.served.log()]

    until(lambda: not missing(), SOONER_S, lambda: f"the jobs {missing()} are cancelled", 0.02)


async def _all(stream):
    return [item async for item in stream]


@case
def arrays(scene):
    """each buffer is one whole request, result or item; what has no bytes is refused"""
    client = scene.client
    for data in array.array("i", [1, 2, 3]), (ctypes.c_int16 * 3)(1, 2, 3), memoryview(b"abcdef")[::2], memoryview(b"abcdef").cast("B", (2, 3)):
        same((client.call("same", data), list(client.stream("once", data)), list(client.stream("length", [data, data]))),
             (bytes(data), [bytes(data)], [b"%d" % (2 * len(bytes(data)))]))
    for wrong in {"prompt": "x"}, collections.ChainMap({"prompt": "x"}):
        with raises(TypeError, "only its keys"):
            client.stream("once", wrong)
    typed = scene.shapes.ShapesClient(client)
    same((typed.sum(b"\1\2"), typed.words("one text"), typed.words(["two", "texts"])), (3, 1, 2))
    with raises(TypeError, "only its keys"):
        typed.words({"a": "b"})
    _prints(scene, "arrays", """
        import numpy
        from helpers import raises, same
        frame = numpy.arange(60_000, dtype="uint16").reshape(100, 200, 3)
        kinds = frame, frame.T, frame[::2, 1], numpy.asfortranarray(frame), numpy.zeros(1), numpy.array(7), numpy.arange(3).astype("M8[s]"), numpy.zeros(2, "i4,f8")
        service = rpcnet.Service()
        service.method("array.result")(lambda index: kinds[int(index)])
        service.stream("array.only")(lambda items: kinds[int(next(items))])
        service.method("array.objects")(lambda: numpy.array([{}]))

        @service.method("array.items")
        async def items():
            for kind in kinds:
                yield kind

        def blocking(client):
            for index, kind in enumerate(kinds):
                got = client.call("same", kind), *client.stream("once", kind), client.call("array.result", str(index)), *client.stream("array.only", str(index))
                same(got, (kind.tobytes(),) * 4)
            same(list(client.stream("array.items", "x")), [kind.tobytes() for kind in kinds])
            for kind in str, bytes, object:
                same(list(client.stream("upper", numpy.array(["a", "bc"], kind))), [b"A", b"BC"])
            with raises(TypeError, "Python objects"):
                client.call("same", numpy.array([{}]))
            with raises(rpcnet.Internal, "TypeError"):
                client.call("array.objects")

        async def main():
            async with service, rpcnet.AsyncClient(timeout=120) as client:
                await asyncio.to_thread(blocking, rpcnet.Client(timeout=120))
                wanted, stream = frame.tobytes(), client.stream("once", frame)
                frame[:] = 0
                same([item async for item in stream], [wanted])

        rpcnet.handlers.log.disabled = True
        asyncio.run(main())""")


@case
async def surplus_items(scene):
    """a method with one request fails if more come: before, while or after its handler runs; the caller need not send its end"""
    service, gate = rpcnet.Service(), threading.Event()

    @service.method("surplus.plain")
    def plain(request):
        yield request
        while request == b"during" and gate.wait():
            yield "more"

    @service.method("surplus.task")
    async def task(request):
        yield request
        while request == b"during" and await asyncio.to_thread(gate.wait):
            yield "more"

    async with service, rpcnet.AsyncClient() as client:
        for method in "surplus.plain", "surplus.task":
            with mock.patch("rpcnet.handlers.END_WAIT_S", PATIENCE_S, create=True):
                same(await _all(client.stream(method, ["one"])), [b"one"])
                with raises(rpcnet.InvalidArgument, f"{method} takes one request"):
                    await _all(client.stream(method, ["one", "two"]))
                for request in "after", "during":
                    gate.clear()
                    stream = client.stream(method, timeout=PATIENCE_S)
                    await stream.send(request)
                    same(await anext(stream), request.encode())
                    await stream.send("two")
                    gate.set()
                    with raises(rpcnet.InvalidArgument, "takes one request"):
                        await _all(stream)
            with mock.patch("rpcnet.handlers.END_WAIT_S", 0.01, create=True):
                stream = client.stream(method, timeout=PATIENCE_S)
                await stream.send("no end")
                same(await _all(stream), [b"no end"])


@case
async def context_variables(scene):
    """each call starts with the service's ContextVars, and the thread that reads an iterable has its caller's"""
    user = contextvars.ContextVar("user", default="nobody")
    service = rpcnet.Service(threads=1)
    service.on_start(lambda: user.set("service"))

    def swap(name):
        before = user.get()
        user.set(name.decode())
        return before

    async def swap_async(name):
        return swap(name)

    def swap_items(name):
        yield swap(name)

    for function in swap, swap_async, swap_items:
        service.method(function)
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        for name in "ada", "bob":
            same([await client.call("swap", name), await client.call("swap_async", name), *await _all(client.stream("swap_items", name))], [b"service"] * 3)
    user.set("caller")
    same(list(scene.client.stream("upper", (user.get() for _ in range(2)))), [b"CALLER"] * 2)


@case
async def cancelled_tasks(scene):
    """a stream ends with the task that reads it, though a traceback keeps it; one read that times out does not end it"""
    client, began = rpcnet.AsyncClient(), asyncio.Queue()

    async def in_loop(label):
        async for _ in client.stream("idle", label):
            began.put_nowait(label)

    async def in_body(label):
        stream = client.stream("idle", label)
        async for _ in stream:
            began.put_nowait(label)
            await asyncio.Event().wait()

    async def in_wait_for(label):
        stream = client.stream("idle", label)
        while await asyncio.wait_for(anext(stream), 3600):
            began.put_nowait(label)

    async def in_generator(label):
        async def relay():
            async for item in client.stream("idle", label):
                yield item

        async for _ in relay():
            began.put_nowait(label)

    async def handed_over(_):
        async for _ in given:
            began.put_nowait(None)

    given = client.stream("idle", "handed_over")
    readers = in_loop, in_body, in_wait_for, in_generator, handed_over
    tasks = [asyncio.create_task(reader(reader.__name__)) for reader in readers]
    for _ in tasks:
        await began.get()
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)
    with raises(asyncio.CancelledError) as kept:
        async for _ in client.stream("idle", "timed_out"):
            asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)  # as asyncio.timeout does, which Python 3.10 lacks
    async with contextlib.aclosing(client.stream("idle", "aclosing")) as closed:
        await anext(closed)
    await asyncio.to_thread(_ends, scene, *(reader.__name__ for reader in readers), "timed_out", "aclosing")
    check(kept.error.__traceback__, "the traceback was dropped")
    async with client, client.stream("upper") as stream:
        for read in anext(stream), anext(stream, None), asyncio.create_task(anext(stream)):
            with raises(asyncio.TimeoutError):
                await asyncio.wait_for(read, 0.01)
        await stream.send("goes on")
        same(await anext(stream), b"GOES ON")


@case
def exits(scene):
    """a process that exits cancels its calls at once and in silence, whichever thread waits for them; functions of atexit can still call"""
    jobs = """
        import atexit, multiprocessing, threading

        def jobs(name):
            global held
            client, loop_client = rpcnet.Client(), rpcnet.AsyncClient()
            streams = [c.stream("idle", f"{name}-{i}") for i, c in enumerate((client, rpcnet.Client(), rpcnet.Client(thread=True)))]
            held = [next(stream) for stream in streams], streams

            def retries():
                while True:
                    try:
                        client.call("hang", f"{name}-3", timeout=3600)
                    except BaseException as error:
                        print(repr(error))

            for work in retries, lambda: list(streams[0]), lambda: asyncio.run(loop_client.call("hang", f"{name}-4", timeout=3600)):
                threading.Thread(target=work, daemon=True).start()
            while not all(f"began {name}-{i}" in open(LOG).read() for i in (3, 4)):
                time.sleep(0.01)

        def late_thread():
            threading.Thread(target=lambda: (threading.main_thread().join(), jobs("thread"))).start()
            rpcnet.Client().call("same")

        for target, args in (jobs, ["child"]), (late_thread, []):
            child = multiprocessing.get_context("fork").Process(target=target, args=args)
            child.start()
            child.join()
        jobs("main")
        atexit.register(lambda: print(late.call("same", "at exit").decode()))
        late = rpcnet.Client()"""
    _prints(scene, "exits", f"\n        LOG = {str(scene.served.path)!r}" + jobs, "at exit\n")
    _ends(scene, *(f"{name}-{i}" for name in ("main", "child", "thread") for i in range(5)))
    early = "import atexit; atexit.register(lambda: print(next(s).decode())); import rpcnet; s = rpcnet.Client().stream('upper', ['a', 'b']); next(s)"
    same(run(sys.executable, "-c", early), "B\n")


def _shorten_idle_timeout(port):
    config = next(Path(os.environ["XDG_RUNTIME_DIR"]).glob(f"*/{port}/node.yaml"))
    config.write_text(config.read_text(encoding="utf-8") + "quic: {max_idle_timeout: 1s}\n", encoding="utf-8")
    run(ROOT / BUILD / "tools/rpcnetctl", "reload", env={**os.environ, "RPCNET_DEV": port})


@case
def busy_program(scene):
    """streams and long calls outlive the idle timeout while the program is busy, also in a blocked loop or hub; their threads then end"""
    with dev_node(scene.work, "--listen", "8061"):
        _shorten_idle_timeout("8061")
        _prints(scene, "busy", """
            import ctypes, gevent
            from helpers import same
            client, looped, calling = (kind("localhost:8061") for kind in (rpcnet.Client, rpcnet.AsyncClient, rpcnet.AsyncClient))

            def around(work):
                with client.stream("echo_stream") as stream:
                    stream.send("a"), next(stream), work(), stream.send("b")
                    same(next(stream), b"b")

            async def in_loop():
                await calling.call("echo")
                call = asyncio.ensure_future(calling.call("sleep", (1900).to_bytes(8, "little"), timeout=60))
                async with looped.stream("echo_stream") as stream:
                    await stream.send("a"), await anext(stream), await stream.send("b")
                    time.sleep(2)
                    await stream.send("c")
                    same([await anext(stream), await anext(stream)], [b"b", b"c"])
                await call

            def insist(trial):
                for _ in range(5):  # a busy machine may stop this process for the whole idle timeout
                    try:
                        return trial()
                    except rpcnet.Unavailable as error:
                        last = error
                raise last

            insist(lambda: around(lambda: ctypes.PyDLL(None).usleep(1_500_000)))  # it keeps the GIL
            gevent.spawn(insist, lambda: around(lambda: asyncio.run(in_loop()))).get()
            while len(os.listdir("/proc/self/task")) > 1:
                time.sleep(0.02)""")


@case
def many_clients(scene):
    """a hundred clients of an event loop with a stream each share one thread"""
    with dev_node(scene.work, "--listen", "8062"):
        _prints(scene, "crowd", """
            from helpers import same

            async def main():
                streams = [rpcnet.AsyncClient("localhost:8062").stream("echo_stream") for _ in range(100)]
                for stream in streams:
                    await stream.send("a")
                    same(await anext(stream), b"a")
                same(len(os.listdir("/proc/self/task")) < 10, True)

            asyncio.run(main())""")


@case
def killed_client(scene):
    """the jobs of a client that is killed are cancelled after quic.max_idle_timeout"""
    with dev_node(scene.work, "--listen", "8060"), script(scene, "abandoned", """
            os.environ["RPCNET_DEV"] = "8060"
            service = rpcnet.Service()

            @service.method
            async def job(label, call):
                call.on_cancel(lambda: print("cancelled"))
                print("began")
                await asyncio.Event().wait()

            service.method("here")(lambda: None)
            service.run()""") as service:
        with rpcnet.Client("localhost:8060") as client:
            once_served(client, "here")
        _shorten_idle_timeout("8060")
        with script(scene, "killed", """
                client = rpcnet.Client("localhost:8060")
                while True:  # on a busy machine, the connection may end before the job begins
                    try:
                        client.call("job", timeout=3600)
                    except rpcnet.Unavailable:
                        pass"""):
            service.awaits("began")
        until(lambda: service.log().count("cancelled") == service.log().count("began"), SOONER_S, "the job is cancelled", 0.02)


CHILDREN = """
    import multiprocessing, warnings
    warnings.simplefilter("ignore", DeprecationWarning)  # of fork in a process with threads
    signal.signal(signal.SIGINT, signal.default_int_handler)
    service = rpcnet.Service()

    def sleeper(ready):
        try:
            os.write(ready, b".")
            while True:
                time.sleep(0.01)
                signal.pthread_sigmask(signal.SIG_BLOCK, ())  # runs the handlers, which Python 3.13 may forget in the child of a thread
        except KeyboardInterrupt:
            sys.exit(7)

    def child(how):
        if how == b"exit":
            return str(os.waitstatus_to_exitcode(os.waitpid(os.fork() or sys.exit(5), 0)[1]))
        ready, tell = os.pipe()
        process = multiprocessing.get_context("fork").Process(target=sleeper, args=[tell])
        process.start()
        if how != b"at once":
            os.read(ready, 1)
        if how == b"outlive":
            os.kill(os.getpid(), signal.SIGKILL)
        os.kill(process.pid, signal.SIGINT if how == b"interrupt" else signal.SIGTERM)
        process.join(60)
        return str(process.exitcode)

    async def child_async(how):
        return child(how)

    service.method(NAME + ".plain")(child)
    service.method(NAME + ".task")(child_async)
    """


@case
def children_of_handlers(scene):
    """a handler's child gets signals as any process does, and neither they nor its exit reach the service; it does not hide the service's death"""
    ways = {"one": "service.run()", "two": "service.run(2)", "uvloop": "import uvloop; uvloop.run(service.serve())"}
    with contextlib.ExitStack() as stack:
        programs = {name: stack.enter_context(script(scene, f"children_{name}", f"\n    NAME = {name!r}{CHILDREN}{way}")) for name, way in ways.items()}
        for name, program in programs.items():
            once_served(scene.client, f"{name}.task", "exit")
            for method in f"{name}.plain", f"{name}.task":
                same([scene.client.call(method, how) for how in ("terminate", "at once", "interrupt", "exit", "terminate")], [b"-15", b"-15", b"7", b"5", b"-15"])
            same((program.process.poll(), program.log()), (None, ""))
        with raises(rpcnet.Unavailable):
            scene.client.call("one.task", "outlive", timeout=SOONER_S)
        programs["uvloop"].process.terminate()
        same(programs["uvloop"].wait(), 0)


@case
def greenlets(scene):
    """under gevent, calls and streams overlap, and a greenlet that is killed or times out cancels its call"""
    for name, first, second in ("patched", "patch_all()", ""), ("late", "", "patch_all(thread=False)"), ("unpatched", "", ""):
        _prints(scene, f"gevent_{name}", f"""
            from gevent.monkey import patch_all
            {first}
            import gevent
            from helpers import raises, same
            client = rpcnet.Client(timeout=60)
            client.call("same")
            {second}

            def items():
                for _ in range(30):
                    gevent.sleep(0)
                    yield bytes(100_000)

            def main():
                meetings = [gevent.spawn(client.call, "meet", "30 {name}") for _ in range(30)]
                same([meeting.get() for meeting in meetings], [b"met"] * 30)
                same(list(client.stream("length", items())), [b"3000000"])
                stream = client.stream("upper")
                reader = gevent.spawn(list, stream)
                gevent.sleep(0)
                stream.send("a")
                stream.end()
                same(reader.get(), [b"A"])
                same(gevent.get_hub().threadpool.apply(client.call, ("same", "thread")), b"thread")
                with raises(gevent.Timeout), client.stream("deaf") as stream, gevent.Timeout(0.01):
                    next(stream)
                killed, closed = (gevent.spawn(lambda label=label: client.call("hang", label, timeout=3600)) for label in ("{name}-killed", "{name}-closed"))

                def seen(text):
                    while text not in open({str(scene.served.path)!r}).read():
                        gevent.sleep(0.01)

                seen("began {name}-killed"), seen("began {name}-closed")
                killed.kill()
                seen("cancelled {name}-killed")
                gevent.get_hub().exception_stream = None
                client.close()
                with raises(rpcnet.Cancelled):
                    closed.get()

            gevent.spawn(main).get() if "{name}" == "unpatched" else main()
            kept = rpcnet.Client()
            gevent.spawn(kept.call, "same").get()
            gevent.wait()""")


@case
def several_loops(scene):
    """threads with an event loop each share an AsyncClient, also with uvloop; the sockets of finished loops are freed"""
    import uvloop

    client, gate = rpcnet.AsyncClient(timeout=SOONER_S), threading.Barrier(4)

    async def view(round_idx):
        gate.wait()
        return await client.call("meet", f"4 loops {round_idx}"), await _all(client.stream("upper_async", "a"))

    def descriptors():
        uvloop.run(client.call("same"))  # its first loop opens a pipe for good
        return len(os.listdir("/proc/self/fd"))

    before = descriptors()
    with ThreadPoolExecutor(4) as pool:
        for round_idx in range(5):
            same(list(pool.map(lambda start, i=round_idx: start(view(i)), [asyncio.run, uvloop.run] * 2)), [(b"met", [b"A"])] * 4)
        check(descriptors() <= before, "descriptors are left")
        waiting = [pool.submit(start, client.call("hang", "shared", timeout=3600)) for start in (asyncio.run, uvloop.run)]
        scene.served.awaits("began shared", 2)
        client.close()
        same([type(future.exception(PATIENCE_S)) for future in waiting], [rpcnet.Cancelled] * 2)


@case
def start_hooks(scene):
    """hooks run in each process, also in a new one, before it gets calls; one that fails or still loads does not keep the service"""
    go = scene.work / "loaded"
    with script(scene, "hooks", f"""
            service, steps = rpcnet.Service(), []

            @service.on_start
            def load():
                os.write(1, b"loads %d %d." % (service.process_index, os.getpid()))
                while not os.path.exists({str(go)!r}):
                    time.sleep(0.01)
                steps.append("plain")

            @service.on_start
            async def connect():
                steps.append(asyncio.get_running_loop())

            @service.method
            async def hooked():
                return str(steps == ["plain", asyncio.get_running_loop()])

            service.run(2)""") as program:
        program.awaits("loads 0")
        with raises(rpcnet.Unimplemented):
            scene.client.call("hooked")
        go.touch()
        same(once_served(scene.client, "hooked"), b"True")
        program.awaits("loads 1")
        go.unlink()
        os.kill(int(program.log().split("loads 1 ")[1].split(".")[0]), signal.SIGKILL)
        program.awaits("loads 1", 2)
        program.process.terminate()
        same((program.wait(), program.log().count("loads 0")), (0, 1))
    for processes in 1, 3:
        with script(scene, "bad_hook", f"service = rpcnet.Service()\nservice.on_start(lambda: 1 / 0)\nservice.run({processes})") as program:
            same((program.wait(), program.log().count("ZeroDivisionError")), (1, 1))


@case
async def cancel_callbacks(scene):
    """a function of on_cancel runs once for a call that is cancelled or late, whatever its handler does, and never for another call"""
    service, began, told = rpcnet.Service(), [], []

    def watch(label, call):
        call.on_cancel(lambda: 1 / 0)
        call.on_cancel(lambda: told.append(label))
        began.append(label)

    @service.method("cancel.plain")
    def plain(label, call):
        stop = threading.Event()
        watch(label, call)
        call.on_cancel(stop.set)
        if label != b"finished":
            stop.wait()
            call.on_cancel(lambda: told.append(label + b" again"))

    @service.method("cancel.task")
    async def task(label, call):
        with raises(TypeError, "with `def`"):
            call.on_cancel(asyncio.sleep)
        watch(label, call)
        await asyncio.Event().wait()

    @service.method("cancel.items")
    def items(label, call):
        watch(label, call)
        while True:
            yield bytes(10_000)

    with mock.patch.object(rpcnet.handlers.log, "exception") as logged:
        async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
            await client.call("cancel.plain", "finished")
            jobs = client.call("cancel.plain", "plain"), client.call("cancel.task", "task"), anext(stream := client.stream("cancel.items", "items"))
            tasks = [asyncio.ensure_future(job) for job in jobs]
            await asyncio.to_thread(until, lambda: len(began) == 4, PATIENCE_S, "the handlers run")
            for job in tasks:
                job.cancel()
            stream.close()
            while b"late" not in began:
                with raises(rpcnet.DeadlineExceeded):
                    await client.call("cancel.plain", "late", timeout=0.2)
    same((set(told), len(told)), ({b"plain", b"plain again", b"task", b"items", b"late", b"late again"}, 4 + 2 * began.count(b"late")))
    same(logged.call_count, len(began) - 1)
