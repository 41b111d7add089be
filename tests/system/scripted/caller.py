"""The callers that journal.py describes, in Python and for the shell. The first argument is a key of STYLES."""
import asyncio
import contextlib
import os
import re
import signal
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path

import rpcnet
from journal import POLL_S, Order, digest, write

STYLE, SERVER, *IDENTITY = sys.argv[1:]
OPTIONS = {"server_name": "localhost", **dict(zip(("cert", "key"), IDENTITY, strict=False))}


class Call:
    """Journals the outcome of its block."""

    def __init__(self, line):
        self.order, self.began, self.answer = Order.of_line(line), time.monotonic(), rpcnet.Metadata()
        self.options = {"timeout": self.order.timeout_ms / 1000, "metadata": self.order.metadata(), "response_metadata": self.answer}
        self.over = threading.Event()

    def got(self, item):
        write("item", self.order.id, digest(item))

    def items(self):
        for item in self.order.data():
            yield item
            if self.order.gap_ms:
                time.sleep(self.order.gap_ms / 1000)
        if self.order.holds:
            self.over.wait()

    def report(self, code, has_run, by, text=""):
        self.over.set()
        write("outcome", self.order.id, code, has_run, round((time.monotonic() - self.began) * 1000), by, text)

    def when_cancelled(self, cancel):
        def watch():
            while not self.over.wait(POLL_S):
                if os.path.exists(f"{self.order.id}.cancel"):
                    return cancel()

        if self.order.cancels:
            threading.Thread(target=watch, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, _, error, trace):
        by = self.answer.get("by", "-")
        if isinstance(error, rpcnet.Error):
            self.report(error.code.name, "maybe" if error.may_have_run else "no", by, error)
        elif isinstance(error, asyncio.CancelledError):
            self.report("CANCELLED", "?", by)
        elif error is not None:
            self.report("EXCEPTION", "?", by, f"{error!r} at {traceback.format_tb(trace)[-1].strip()}")
        elif not self.over.is_set():
            self.report("OK", "maybe", by)
        return True


def in_threads(obey):
    def run(call):
        with call:
            obey(call, call.order)

    for line in sys.stdin:
        threading.Thread(target=run, args=(Call(line),), daemon=True).start()


def blocking():
    shared = rpcnet.Client(SERVER, **OPTIONS)

    def obey(call, order):
        if order.streams:
            with shared.stream(order.method, call.items(), **call.options) as stream:
                call.when_cancelled(stream.close)
                for item in stream:
                    call.got(item)
            return
        # Another thread can end a unary call only by closing its client.
        with rpcnet.Client(SERVER, **OPTIONS) if order.cancels else contextlib.nullcontext(shared) as client:
            call.when_cancelled(client.close)
            if order.idempotent:
                client.idempotent(order.method)
            call.got(client.call(order.method, *order.data(), **call.options))

    in_threads(obey)


async def in_asyncio(**options):
    async def items(order):
        for item in order.data():
            yield item
            await asyncio.sleep(order.gap_ms / 1000)
        if order.holds:
            await asyncio.Event().wait()

    async def obey(call, order):
        task = asyncio.current_task()
        with call:
            call.when_cancelled(lambda: task.get_loop().call_soon_threadsafe(task.cancel))
            if order.idempotent:
                client.idempotent(order.method)
            if order.streams:
                async with client.stream(order.method, items(order), **call.options) as stream:
                    async for item in stream:
                        call.got(item)
            else:
                call.got(await client.call(order.method, *order.data(), **call.options))

    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with rpcnet.AsyncClient(SERVER, **OPTIONS, **options) as client, asyncio.TaskGroup() as tasks:
        async for line in lines:
            call = Call(line.decode())
            tasks.create_task(obey(call, call.order))


def shell(call, order):
    """Runs rpcnet-call. Items are arguments, or lines of its input where arguments will not do. Ctrl-C cancels."""
    def feed():
        with contextlib.suppress(BrokenPipeError), process.stdin:
            process.stdin.write(b"".join(item + b"\n" for item in data) if as_lines else b"")
            process.stdin.flush()
            if order.holds:
                call.over.wait()

    data = order.data()
    as_lines = order.streams and (order.holds or sum(map(len, data)) > 10_000)
    command = [os.environ["RPCNET_CALL"], "--verify", "--verbose", f"--timeout={order.timeout_ms / 1000}",
               *(["--stream", "--keep-empty"] * order.streams),
               *(f"--{option}={path}" for option, path in zip(("cert", "key"), IDENTITY, strict=False)),
               *(f"--metadata={key}={value}" for key, value in order.metadata().items()), "--", SERVER, order.method, *([] if as_lines else data)]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    threading.Thread(target=feed, daemon=True).start()
    call.when_cancelled(lambda: process.send_signal(signal.SIGINT))
    with process.stdout, process.stderr:
        for line in process.stdout:
            call.got(line.removesuffix(b"\n"))
        said = process.stderr.read().decode(errors="replace")
    status, code, by = process.wait(), re.search(r"(?m)^code: (\w+)", said), re.search(r"(?m)^metadata: by=(.*)", said)
    code = code[1] if code else "DEADLINE_EXCEEDED" if "nothing came for" in said else "CANCELLED" if status == -signal.SIGINT else "NO_CODE"
    call.report(code if (status == 0) == (code == "OK") else f"{code}_WITH_STATUS_{status}", "?", by[1] if by else "-", said)


def grpcio():
    """SERVER is a gateway. gRPC does not tell whether a call has run."""
    import grpc

    credentials = grpc.ssl_channel_credentials(*(Path(path).read_bytes() for path in (os.environ["RPCNET_CA"], *reversed(IDENTITY))))
    channel = grpc.secure_channel(SERVER, credentials, [("grpc.ssl_target_name_override", "localhost"), ("grpc.enable_http_proxy", 0)])

    def obey(call, order):
        # grpcio rounds the time that it sends up to three digits: 120 s become 121 s, and 119.1 s become 120 s.
        timeout_ms = order.timeout_ms - min(900, order.timeout_ms / 4)
        path, options = "/" + "/".join(order.method.rsplit(".", 1)), {"timeout": timeout_ms / 1000, "metadata": tuple(order.metadata().items())}
        rpc = channel.stream_stream(path)(call.items(), **options) if order.streams else channel.unary_unary(path).future(*order.data(), **options)
        call.when_cancelled(rpc.cancel)
        with contextlib.suppress(grpc.RpcError, grpc.FutureCancelledError):
            for item in rpc if order.streams else [rpc.result()]:
                call.got(item)
        call.report(rpc.code().name, "?", dict((*(rpc.initial_metadata() or ()), *(rpc.trailing_metadata() or ()))).get("by", "-"), rpc.details() or "")

    in_threads(obey)


STYLES = {
    "python": blocking,
    "asyncio": lambda: asyncio.run(in_asyncio()),
    "cluster": lambda: asyncio.run(in_asyncio(cluster=True)),
    "shell": lambda: in_threads(shell),
    "grpcio": grpcio,
}
signal.signal(signal.SIGINT, signal.default_int_handler)  # children would inherit that a background job ignores it
STYLES[STYLE]()
