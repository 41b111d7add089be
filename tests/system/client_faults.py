#!/usr/bin/env python3
"""usage: tests/system/client_faults.py [--long] [CASE...]

Clients of librpcnet (through examples/rpcnet.py) call real nodes while packets are lost, the node is
killed, and its name gets another address. Each call has a number, and a service on the nodes counts
how often it runs. The nodes have default settings, as in the quickstart. Each case has clients of all
three ways of use side by side: blocking, in an event loop, and with their own thread. After each case:

  - every call has got exactly one answer
  - a call that is not marked as idempotent has run once at most; a marked one three times at most
  - a call with a result has run; a call whose answer says that it has not run has not

--long: each case ten times, and a node that loses its power while its name gets another address.

Prints "ok NAME" or "not ok NAME: why" lines, and measured values after "#".

example: tests/system/client_faults.py storm
"""
import asyncio
import collections
import concurrent.futures
import contextlib
import ctypes
import functools
import itertools
import json
import os
import re
import resource
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, long_case, main, note  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, PORT, Failed, check, run, timely, until  # noqa: E402
from with_library import rpcnet  # noqa: E402

APP = ctypes.CDLL(f"{BUILD}/sdk/app/librpcnet-app.so.0")
APP.rpcnet_app_open.restype = ctypes.c_void_p
HANDLER = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t)
OK, LOST = 0, 4
METHODS = ("once", "again")  # clients mark the second as idempotent
APPS = 7  # on each node: one application gets only 128 calls at a time
NAME = "service.test"


async def eventually(ready, what, limit_s=PATIENCE_S):
    """As until(), while the event loop goes on. Returns the seconds that it took."""
    return (await asyncio.to_thread(until, ready, limit_s, what, 0.02))[1]


class Service:
    """A node, and applications on it in this process. They answer METHODS with their parameters
    after 20 ms, or hold the answers back."""

    def __init__(self, world, name):
        self.runs, self.held, self.loop = collections.Counter(), None, asyncio.get_event_loop()
        # Without node.secret_file, a node that starts again cannot reset the connections that it has lost.
        self.node = world.add(name, limits=None)
        self.node.start()
        self.handler = HANDLER(self.handle)
        for _ in range(APPS):
            self.attach()

    def attach(self):
        app = ctypes.c_void_p(APP.rpcnet_app_open(f"{self.node.directory}/run/app.sock".encode(), None))
        for method in METHODS:
            check(APP.rpcnet_app_unary(app, method.encode(), self.handler) == 0, f"{self.node.name} does not let {method} be served")
        self.loop.add_reader(APP.rpcnet_app_fd(app), APP.rpcnet_app_process, app, 256)

    def handle(self, call, params, length):
        number = ctypes.string_at(params, length)
        self.runs[number] += 1
        reply = (APP.rpcnet_call_reply, ctypes.c_void_p(call), number, ctypes.c_size_t(length))
        if self.held is None:
            self.loop.call_later(0.02, *reply)
        else:
            self.held.append(reply)

    async def start(self):
        """Starts the node again. Clients reach it when an application is back."""
        self.node.place.cut()
        await asyncio.to_thread(self.node.start)
        await eventually(lambda: all(f'"{m}"' in json.dumps(self.node.try_ask("apps")) for m in METHODS), "an application is back")
        self.node.place.mend()

    async def crash(self, calls):
        """Kills the node while it has this many calls without an answer, and starts it again."""
        held = self.held = []
        try:
            await eventually(lambda: len(held) >= calls, lambda: f"{calls} calls have come, not {len(held)}")
            self.node.kill()
        finally:
            self.held = None
            for reply, *arguments in held:
                reply(*arguments)
        await self.start()


OPTIONS = {"server_name": "localhost", "calls": 512, "max_bytes": 4096}


class LoopClient(rpcnet.AsyncClient):
    """Each of these classes counts the answers of each call."""

    def __init__(self, server):
        super().__init__(server, **OPTIONS)
        self.answers = collections.Counter()

    def _answered(self, key, answer):
        self.answers[key] += 1
        super()._answered(key, answer)


class BlockingClient(rpcnet.Client):
    """A thread waits for each call. Between calls nothing runs the client."""

    def __init__(self, server):
        super().__init__(server, **OPTIONS)
        self.answers, self.threads = collections.Counter(), concurrent.futures.ThreadPoolExecutor(OPTIONS["calls"])

    async def call(self, *arguments):
        try:
            return await asyncio.wrap_future(self.threads.submit(super().call, *arguments))
        finally:
            self.answers[len(self.answers)] += 1

    def close(self):
        super().close()
        self.threads.shutdown()


class ThreadClient(rpcnet.Client):
    """The library's own thread brings the answers."""

    def __init__(self, server):
        super().__init__(server, thread=1, **OPTIONS)
        self.answers, self.futures, self.done = collections.Counter(), [None], rpcnet._DONE(self.answered)

    def answered(self, key, answer):
        self.answers[key] += 1
        self.futures[key].set_result(rpcnet._result(answer.contents))

    async def _ask(self, _read, _call, start, *arguments):
        self.futures.append(concurrent.futures.Future())
        check(start(self._client, *arguments, self.done, len(self.futures) - 1) != 0, "the call was not started")
        result = await asyncio.wrap_future(self.futures[-1])
        if isinstance(result, rpcnet.Error):
            raise result
        return result


WAYS = (BlockingClient, LoopClient, ThreadClient)


class Rig:
    """Two services, and a name server. This process is in a place beside them."""

    def __init__(self, world):
        self.world, self.numbers, self.clients, self.outcomes = world, itertools.count(), [], {}
        self.services = [Service(world, name) for name in "ab"]
        self.zone, dns, here = Path(world.work, "zone.json"), world.place(), world.place()
        self.name(self.services[0])
        self.name_server = dns.popen("tests/system/lib/name_server", self.zone)
        Path(world.work, "resolv.conf").write_text(f"nameserver {dns.ip4}\noptions timeout:1 attempts:5\n", encoding="ascii")
        here.move_in()
        run("mount", "--bind", f"{world.work}/resolv.conf", "/etc/resolv.conf")
        until(lambda: ":53 " in dns.run("ss", "-lun"), PATIENCE_S, "the name server listens")
        os.environ["RPCNET_CA"] = f"{world.certs}/node.crt"

    def name(self, service):
        """From now on NAME has the address of this service."""
        self.named = service
        self.zone.with_suffix(".new").write_text(json.dumps({NAME: [service.node.place.ip4]}))
        self.zone.with_suffix(".new").rename(self.zone)

    def other(self):
        return next(s for s in self.services if s is not self.named)

    def client(self):
        """The ways of use take turns."""
        client = WAYS[len(self.clients) % len(WAYS)](f"{NAME}:{PORT}")
        client.started, client.results, client.numbers = 0, 0, []
        client.idempotent("again")
        self.clients.append(client)
        return client

    async def call(self, client, method, timeout_s=2 * PATIENCE_S):
        number = b"%d" % next(self.numbers)
        client.started += 1
        client.numbers.append(number)
        try:
            result = await asyncio.wait_for(client.call(method, number, timeout_s), timeout_s + timely(5))
            check(result == number, f"call {number} got the result of {result}")
            self.outcomes[number] = method, OK, True, ""
            client.results += 1
        except rpcnet.Error as error:
            self.outcomes[number] = method, error.status, error.may_have_run, str(error)
        except TimeoutError:
            raise Failed(f"call {number} got no answer") from None

    async def all_get_results(self, limit_s=30):
        """Waits until each client has got results for calls that it starts from now on."""
        wanted = [(c, c.results + len(METHODS) + 1) for c in self.clients]
        return await eventually(lambda: all(c.results >= n for c, n in wanted), lambda: f"each client gets results: {self.failures()}", timely(limit_s))

    @contextlib.asynccontextmanager
    async def load(self, count):
        """During the block, `count` clients call each of METHODS again and again."""
        async def lane(client, method):
            while not over:
                await self.call(client, method)
                await asyncio.sleep(count / 1000)

        over, clients = False, [self.client() for _ in range(count)]
        tasks = asyncio.gather(*(lane(c, m) for c in clients for m in METHODS))
        try:
            await self.all_get_results()
            yield
        finally:
            over = True
            await tasks

    def runs(self):
        return sum((s.runs for s in self.services), collections.Counter())

    def failures(self):
        """(method, status) -> how many calls failed so."""
        return dict(collections.Counter(o[:2] for o in list(self.outcomes.values()) if o[1] != OK))

    def repeated(self):
        return sum(n - 1 for n in self.runs().values())

    def verify(self):
        runs = self.runs()
        for client in self.clients:
            check(list(client.answers.values()) == [1] * client.started, f"{client.started} calls got {client.answers.total()} answers")
        for number, (method, status, may_have_run, text) in self.outcomes.items():
            most = 0 if not may_have_run else 1 if method == "once" else 3
            check((status == OK) <= runs[number] <= most, f"a call of {method} ran {runs[number]} times; its status is {status} {text}")
        return f"{len(self.outcomes)} calls, {self.repeated()} repeated, failed {self.failures()}"

    def clear(self):
        for client in self.clients:
            client.close()
        self.clients, self.outcomes = [], {}
        for service in self.services:
            service.runs.clear()


@fixture(scope="module")
def rig(shared_world, loop):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    os.unshare(os.CLONE_NEWNS)  # for a resolv.conf that only this program sees
    run("mount", "--make-rprivate", "/")
    yield (made := Rig(shared_world))
    made.name_server.kill()


def verified(fault, rounds=10 if LONG else 1):
    """Plays a fault, and checks after each round what has to hold for all calls."""
    @functools.wraps(fault)
    async def play(rig):
        for service in rig.services:  # a case that has failed may have left its node dead, or cut off
            if service.node.process.poll() is not None:
                await service.start()
            service.node.place.mend()
        for _ in range(rounds):
            try:
                note(f"{await fault(rig)}; {rig.verify()}")
            finally:
                rig.clear()

    return play


@case
@verified
async def loss(rig):
    """A tenth of all packets is lost, from the handshakes on. No call fails, and none runs twice."""
    bridge = rig.world.bridge
    bridge.run("nft", "-f", "-", input="""table bridge loss {
        chain forward { type filter hook forward priority 0; udp sport != 53 udp dport != 53 numgen random mod 10 0 counter drop; }
    }""")
    try:
        async with rig.load(20):
            await eventually(lambda: len(rig.outcomes) > 1000, "1,000 calls are answered")
        dropped = int(re.search(r"packets (\d+)", bridge.run("nft", "list", "ruleset"))[1])
    finally:
        bridge.run("nft", "flush", "ruleset")
    check(dropped > 50, f"only {dropped} packets were lost")
    check(not rig.failures() and rig.repeated() == 0, f"{rig.failures()}, {rig.repeated()} repeated")
    return f"{dropped} packets lost"


@case
@verified
async def storm(rig, count=200):
    """The node dies with two calls of each client. The marked call is repeated, and the other fails."""
    async with rig.load(count):
        await rig.named.crash(2 * count)
        took = await rig.all_get_results(60)
    check(rig.failures() == {("once", LOST): count} and rig.repeated() == count, f"{rig.failures()}, {rig.repeated()} repeated")
    return f"{count} clients are back after {took:.1f} s"


@case
@verified
async def budget(rig, count=250):
    """The node dies with many marked calls of each client. A loss spends no retry budget, so each is repeated once."""
    clients = [rig.client() for _ in WAYS]
    calls = asyncio.gather(*(rig.call(client, "again") for client in clients for _ in range(count)))
    await rig.named.crash(count * len(clients))
    await calls
    runs = rig.runs()
    for client in clients:
        repeated = sum(runs[number] - 1 for number in client.numbers)
        check(repeated == count == client.results, f"{type(client).__name__}: {repeated} repeated, {client.results} results")
    return f"{count} calls of each client are repeated"


async def move(rig, end, limit_s):
    old, new = rig.named, rig.other()
    async with rig.load(20):
        rig.name(new)
        await asyncio.to_thread(end, old.node)
        took = await rig.all_get_results(limit_s)
    await old.start()
    check(old.runs and new.runs, "the calls have not moved")
    for method, status, _, text in rig.outcomes.values():
        check(status == OK or (method, status) == ("once", LOST), f"a call of {method} failed: {text}")
    return f"the clients have moved after {took:.1f} s"


@case
@verified
async def name_moves(rig):
    """The name gets another address, and the old node drains. The clients follow."""
    return await move(rig, lambda node: node.stop(), 30)


@long_case
@functools.partial(verified, rounds=1)
async def name_moves_after_power_loss(rig):
    """The same, but the old node only falls silent."""
    return await move(rig, lambda node: (node.place.cut(), node.kill()), 60)


if __name__ == "__main__":
    sys.exit(main(__doc__))
