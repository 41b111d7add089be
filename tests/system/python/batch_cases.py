"""Calls that are gathered into batches. A wait of an hour makes a batch depend on its size alone, and not on the machine's speed."""
import asyncio
import contextlib
import contextvars
import threading
import time

import rpcnet
from cases import case, fixture
from helpers import logged, raises, same
from nodes import PATIENCE_S, check, until
from service_cases import _waiting

HOUR_S = 3600


class _Rig:
    """A method that notes its batches, waits for the gate, and then applies a function to the requests."""

    def __init__(self, name, is_async):
        self.name, self.is_async, self.service = name, is_async, rpcnet.Service(drain=HOUR_S, concurrency=1)
        self.batches, self.calls, self.gate = [], {}, threading.Event()
        self.client = rpcnet.AsyncClient(timeout=HOUR_S)

    @contextlib.asynccontextmanager
    async def serving(self, function=list, gated=False, **options):
        def note(requests, calls):
            self.calls.update(zip(map(str, requests), calls, strict=True))
            self.batches.append(sorted(map(str, requests)))

        def in_thread(requests, calls):
            note(requests, calls)
            if gated:
                self.gate.wait()
            return function(requests)

        async def in_task(requests, calls):
            note(requests, calls)
            while gated and not self.gate.is_set():
                await asyncio.sleep(0.01)
            return function(requests)

        self.service.batch(self.name, **{"max_wait": HOUR_S, "takes": "text", **options})(in_task if self.is_async else in_thread)
        async with self.service, self.client:
            try:
                yield
            finally:
                self.gate.set()

    def start(self, *requests):
        return [asyncio.create_task(self.client.call(self.name, request)) for request in requests]

    def gathered(self):
        return sum(len(gatherer._waiting) for gatherer in list(self.service._attachment.gatherers.values()))


async def _outcomes(tasks):
    results = await asyncio.wait_for(asyncio.gather(*tasks, return_exceptions=True), PATIENCE_S)
    return [result.decode() if isinstance(result, bytes) else type(result) for result in results]


async def _until(condition, what):
    await asyncio.to_thread(until, condition, PATIENCE_S, what, 0.02)


def _raise(error):
    raise error


@fixture(params=["threads", "tasks"])
def rig(scene, request):
    made = _Rig(f"{request.node.originalname}.{request.param}", request.param == "tasks")
    with logged() as made.log:
        yield made


@case
async def batch_slots(rig):
    """the declared number of batches run, and further calls wait in the node; no batch sees the ContextVars of another"""
    mark, requests = contextvars.ContextVar("mark"), list(map(str, range(80)))
    async with rig.serving(lambda texts: mark.set(1).old_value != 1 and texts, gated=True, max_size=20, concurrent_batches=2):
        tasks = rig.start(*requests)
        await _until(lambda: (len(rig.batches), rig.gathered()) == (2, 0) and _waiting() == 40, "40 calls run, and 40 wait")
        rig.gate.set()
        same(await _outcomes(tasks), requests)
    same(list(map(len, rig.batches)), [20] * 4)


@case
async def batch_wait(rig):
    """a batch that is not full begins after max_wait, which counts from the end of the batch before"""
    async with rig.serving(gated=True, max_wait=0.1):
        tasks = rig.start("a")
        await _until(lambda: rig.batches, "the first batch runs")
        tasks += rig.start("b")
        await _until(lambda: rig.gathered() or _waiting(), "the second call waits")
        await asyncio.sleep(0.1)
        freed_s = time.monotonic()
        rig.gate.set()
        same(await _outcomes(tasks), ["a", "b"])
        check(time.monotonic() - freed_s > 0.09, "the second batch has not waited")  # a busy machine only adds to this


@case
async def batch_deadline(rig):
    """a short deadline ends the wait of a batch, and fails only its own call"""
    async with rig.serving(gated=True):
        patient = rig.start("patient")
        await _until(rig.gathered, "the call is gathered")
        for timeout in 0.2, 1, 5, 25:  # on a busy machine, the call may expire on its way
            with raises(rpcnet.DeadlineExceeded):
                await rig.client.call(rig.name, "hasty", timeout)
            if rig.batches:
                break
        rig.gate.set()
        same(await _outcomes(patient), ["patient"])


@case
async def batch_cancellation(rig):
    """a cancelled call leaves a batch that fills, and does not disturb one that runs; a task ends with its last caller"""
    async with rig.serving(gated=True, max_size=2, concurrent_batches=2):
        gone, = rig.start("gone")
        await _until(rig.gathered, "the call is gathered")
        gone.cancel()
        await _until(lambda: not rig.gathered(), "the call has left")
        tasks = []
        for pair in "ab", "cd":
            tasks += rig.start(*pair)
            await _until(lambda: 2 * len(rig.batches) == len(tasks), "the batch runs")  # noqa: B023
        for task in tasks[1:]:
            task.cancel()
        await _until(lambda: [rig.calls[name].cancelled for name in "abcd"] == [False, True, True, True], "the handlers can tell")
        later = rig.start("e", "f")
        await _until(lambda: len(rig.batches) == 3 if rig.is_async else _waiting() == 2, "only a task makes room")
        rig.gate.set()
        same(await _outcomes([tasks[0], *later]), ["a", "e", "f"])
    same(rig.batches, [["a", "b"], ["c", "d"], ["e", "f"]])


@case
async def batch_errors(rig):
    """a wrong request, a wrong result or a returned exception fails one call; a raised one, or a wrong list, fails its batch, which never runs again"""
    def handle(texts):
        wrong = {"raises": lambda: _raise(rpcnet.NotFound("private")), "short": lambda: texts[1:], "text": lambda: "four", "none": lambda: None}.get(texts[0])
        return wrong() if wrong else [{"missing": rpcnet.NotFound("no"), "number": 1}.get(text, text) for text in texts]

    async with rig.serving(handle, max_size=4):
        for request in "raises", "short", "text", "none":
            same(await _outcomes(rig.start(*[request] * 4)), [rpcnet.Internal] * 4)
        same(await _outcomes(rig.start(b"\xff", "missing", "number", "good")), [rpcnet.InvalidArgument, rpcnet.NotFound, rpcnet.Internal, "good"])
    same((len(rig.batches), len(rig.log)), (5, 5))


@case
async def batch_is_split(rig):
    """if the method is idempotent, only the request that makes the handler raise fails, even if the handler has changed the others"""
    async with rig.serving(lambda lists: [840 // one.pop() for one in lists], max_size=8, idempotent=True, takes="json"):
        same(await _outcomes(rig.start(*(f"[{n}]" for n in range(7, -1, -1)))), [*(str(840 // n) for n in range(7, 0, -1)), rpcnet.Internal])
    same(sorted(map(len, rig.batches)), [1, 1, 2, 2, 4, 4, 8])


@case
async def batch_without_backend(rig):
    """an error that no request has caused reaches every caller, and splits no batch"""
    async with rig.serving(lambda _: _raise(rpcnet.Unavailable("down")), max_size=2, idempotent=True):
        same(await _outcomes(rig.start("a", "b")), [rpcnet.Unavailable] * 2)
    same(len(rig.batches), 1)


@case
async def batch_drain(rig):
    """a service that ends runs its gathered calls at once, and can start again"""
    async with rig.serving():
        for _ in range(2):
            tasks = rig.start("a", "b")
            await _until(lambda: rig.gathered() == 2, "the calls are gathered")
            check(await asyncio.wait_for(rig.service.close(), PATIENCE_S), "the drain has cancelled calls")
            same(await _outcomes(tasks), ["a", "b"])
            await rig.service.start()


@case
async def batch_options(scene):
    """a typed method gets batches too, with its own errors; wrong options are named"""
    import kv

    class Store(kv.KvServer):
        def get(self, requests):
            return [kv.Entry(one.key, "v", len(requests)) if one.key else kv.KvError.EmptyKey() for one in requests]

    service = rpcnet.Service()
    for name, value in ("max_size", 0), ("max_size", 2.0), ("max_size", 1_000_001), ("max_wait", -1), ("max_wait", "5ms"), ("concurrent_batches", 0):
        with raises(Exception, f"{name}: "):
            service.batch(**{name: value})
    for wrong in lambda: [], lambda texts: (yield texts):
        with raises(TypeError, "takes a list"):
            service.batch(wrong)
    with logged() as log:
        for calls in 7, 8:
            rpcnet.Service(calls=calls).batch(sorted, max_size=8)
    same([record.getMessage() for record in log], ["sorted: no batch can reach max_size=8, because the service has calls=7"])
    with raises(TypeError, "max_size="):
        service.batch(8)
    with raises(ValueError, "but not put"):
        service.add(Store(), batches={"put": rpcnet.Batching()})
    service.add(Store(), batches={"get": rpcnet.Batching(2, HOUR_S)})
    async with service, kv.AsyncKvClient(timeout=PATIENCE_S) as client:
        same(await asyncio.gather(*(client.get(kv.GetRequest(key)) for key in ("a", "")), return_exceptions=True), [kv.Entry("a", "v", 2), kv.KvError.EmptyKey()])
