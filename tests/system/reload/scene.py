"""The nodes and their load, and what probes can do to a node."""

import asyncio
import contextlib
import inspect
import json
import struct
import subprocess
import time
from pathlib import Path

from almanac import Authority, replace
from nodes import BUILD, PATIENCE_S, PORT, Failed, check, run
from quic_peer import Stream, Target, request, response

GLANCE_S, LONG_GLANCE_S = 0.15, 2  # for something that must not happen
ROUTE = {"method": "binary_echo", "tags": {"role": "worker"}, "idempotent": True}
BOTH = {"pool": "both"}  # the tags of both workers
AN_HOUR = struct.pack("<Q", 3_600_000)  # as parameters of the method sleep


async def within(limit_s, ready):
    """Whether ready() becomes true in this time. It may be async."""
    end = time.monotonic() + limit_s
    while True:
        last = time.monotonic() >= end
        value = ready()
        if await value if inspect.isawaitable(value) else value:
            return True
        if last:
            return False
        await asyncio.sleep(0.03)


async def must(ready, what):
    check(await within(PATIENCE_S, ready), f"not within {PATIENCE_S} s: {what}")


class Client:
    """Calls a method every millisecond on one connection, from start() until end()."""

    def __init__(self):
        self.process, self.calls, self.faults = None, 0, {}

    async def start(self, node, method):
        self.process = await asyncio.create_subprocess_exec(f"{BUILD}/tests/system/steady", "--stay", method, node.addr, stdout=subprocess.PIPE)
        with contextlib.suppress(TimeoutError):
            if await asyncio.wait_for(self.process.stdout.readline(), PATIENCE_S):
                return
        raise Failed(f"{node.name} does not answer {method}")

    async def end(self):
        """Sets calls and faults. The last call has to be answered too, so a client that is stuck is
        noticed."""
        process, self.process = self.process, None
        if process is None:
            return self
        with contextlib.suppress(ProcessLookupError):
            process.terminate()
        try:
            out, _ = await asyncio.wait_for(process.communicate(), PATIENCE_S)
            figures = json.loads(out.splitlines()[-1])
            self.calls = figures["calls"]
            self.faults = {name: figures[name] for name in ("failed", "resets", "closed_otherwise") if figures[name]}
        except (TimeoutError, IndexError, ValueError):
            self.faults = {"no report": process.returncode}
            with contextlib.suppress(ProcessLookupError):
                process.kill()
        return self


class Scene:
    """A director under load, and two workers. The load goes to `near`, which is in the director's
    zone. `far` gives no results above 1 KiB, so an answer shows which worker gave it. This process
    moves into a place of the world."""

    def __init__(self, world, long):
        self.world, self.long, self.place, self.clients = world, long, world.place(), [Client(), Client()]
        self.place.move_in()
        self.other = f"{world.work}/other"  # a second certificate and its key
        run("tools/certs", self.other)
        cert = f"{world.certs}/node.crt"
        # A third certificate, for the key of the first.
        run("openssl", "req", "-x509", "-key", f"{world.certs}/node.key", "-subj", "/CN=renewed", "-addext", "subjectAltName=DNS:localhost", "-out", f"{self.other}/renewed.crt")
        self.authority = Authority("brief")
        replace(f"{self.other}/brief-ca.crt", self.authority.pem + Path(cert).read_bytes())
        self.sha256 = run("openssl", "x509", "-in", cert, "-noout", "-fingerprint", "-sha256").partition("=")[2].strip()
        self.director = world.add("director", director={"enabled": True, "routes": [ROUTE]}, apps={"grace": "none"})
        self.near = world.add("near", cluster={"enabled": True, "tags": {"role": "worker", "zone": "a", **BOTH}})
        self.far = world.add("far", cluster={"enabled": True, "tags": {"role": "spare", "zone": "b", **BOTH}}, rpc={"max_response_bytes": "1KiB"})
        self.director.configure(cluster={"enabled": True, "tags": {"zone": "a"}, "seeds": [self.near.addr, self.far.addr], "ca": cert})

    async def start(self):
        for node in (self.near, self.far, self.director):
            node.start()
        await must(lambda: self.director.sees(self.far, "alive") and self.director.total("pool", "conns_ready"), "the director knows its workers")
        for client, method in zip(self.clients, ("echo", ROUTE["method"])):
            await client.start(self.director, method)


class Look:
    """What a probe can do to a node. changed: the node has the new value."""

    def __init__(self, scene, node):
        self.scene, self.node, self.changed = scene, node, False
        self.addr, self.certs = (node.place.ip4, PORT), scene.world.certs
        self.client = Client()  # of a node that is not the director
        self.undo = None  # an AsyncExitStack: ends what a probe has begun

    def fill(self, value):
        """The value, with paths and addresses in place of their names."""
        names = {"work": self.scene.world.work, "certs": self.certs, "other": self.scene.other, "sha256": self.scene.sha256,
                 "node": self.addr[0], "we": self.scene.place.ip4}  # fmt: skip
        text = json.dumps(value)
        for name, meaning in names.items():
            text = text.replace(f"{{{name}}}", meaning)
        return json.loads(text)

    async def __aenter__(self):
        return self

    async def __aexit__(self, kind, *_):
        await self.client.end()
        if self.node is not self.scene.director:
            await asyncio.to_thread(self.node.end)
        check(kind or not self.client.faults, f"the node's client had faults: {self.client.faults}")

    async def start_node(self):
        await asyncio.to_thread(self.node.start)
        await self.client.start(self.node, "echo")

    async def sees(self, probe):
        async with contextlib.AsyncExitStack() as self.undo:
            return await probe.run(self)

    async def soon(self, ready, limit_s=PATIENCE_S):
        """Whether ready() becomes true. Waits long after the change, and briefly before it. limit_s: less
        than the old value takes to have the same effect, if it cannot be NEVER."""
        return await within(limit_s if self.changed else LONG_GLANCE_S if self.scene.long else GLANCE_S, ready)

    # ---- rpcnetctl, in a thread: our own connections must go on meanwhile ----

    async def ask(self, *words):
        return await asyncio.to_thread(self.node.ask, *words)

    async def total(self, counter):
        return await asyncio.to_thread(self.node.total, *counter.split("."))

    async def rise(self, counter):
        """Returns a function for soon(): whether the counter has risen since now."""
        before = await self.total(counter)

        async def has_risen():
            return await self.total(counter) > before

        return has_risen

    async def connection(self, peer):
        """The line of rpcnetctl connections for a connection of ours."""
        ours = f"{self.scene.place.ip4}:{peer._transport.transport.get_extra_info('sockname')[1]}"
        found = [c for c in (await self.ask("connections"))["connections"] if c["peer"] == ours]
        check(found, "the node does not list our connection")
        return min(found, key=lambda c: c["age_ms"])  # an earlier connection may have had this port

    # ---- as a client ----

    def target(self, trusts=None):
        target = Target(self.addr, trusts or f"{self.certs}/node.crt", "localhost")
        self.undo.callback(target.close)
        return target

    async def connect(self, before=None, shows=None):
        """A new connection. shows: the directory of a certificate for a node that asks for one."""

        def prepare(peer):
            if shows:
                peer._quic._configuration.load_cert_chain(f"{shows}/node.crt", f"{shows}/node.key")
            if before:
                before(peer)

        return await self.target().connect(prepare, PATIENCE_S)

    async def error(self, method, params=b"", shows=None):
        """Makes a call on a new connection. Returns the error's text; "" for a result."""
        _, error = await (await self.connect(shows=shows)).call(method, params, PATIENCE_S)
        return (error or b"").decode()

    async def rises_under_bursts(self, counter, method):
        """Whether the counter rises while calls come in bursts, one each millisecond."""
        risen = await self.rise(counter)
        load = await asyncio.create_subprocess_exec(f"{BUILD}/tools/bench/rpcnet-bench", "load", self.node.addr, "--method", method, "--payload", "16",
                                                    "--rate", "20000", "--tick", "1000", "--duration", "600", "--quiet", stdout=subprocess.DEVNULL)
        try:
            return await self.soon(risen)
        finally:
            load.terminate()
            await load.wait()

    async def times_out(self):
        """Whether a call that would take an hour gets the error for a timeout."""
        call = begin(await self.connect(), "sleep", AN_HOUR)
        return await self.soon(lambda: call.fin) and (response(bytes(call.data))[2] or b"").startswith(b"Request timeout")


def begin(peer, method, params=b""):
    """Begins a call, and returns its stream."""
    stream = Stream(peer)
    stream.send(request(1, method, params))
    return stream
