"""Probes of the section apps. The application is examples/calculator.c."""

import asyncio
import os
import signal
import struct
import subprocess
from pathlib import Path

from nodes import BUILD, check

from .cluster import worker_sees_tag
from .scene import begin, must
from .table import NEVER, probe

NUMBERS = struct.pack("<qq", 40, 2)
RULE = {"user": "root", "methods": ["plus", "times", "divided_by"]}


async def serves(look):
    """Starts the application. Returns its process once it answers; None if apps.allow forbids it."""
    environment = {**os.environ, "RPCNET_APP_SOCKET": f"{look.node.directory}/run/app.sock"}
    peer = await look.connect()
    app = await asyncio.create_subprocess_exec(f"{BUILD}/examples/example-calculator", env=environment, stderr=subprocess.PIPE)
    look.undo.push_async_callback(kill, look, app)

    async def is_decided():  # the application asks for divided_by last
        return app.returncode is not None or (await peer.call("divided_by", NUMBERS))[1] is None

    await must(is_decided, "the application answers or ends")
    if app.returncode is None:
        return app
    said = (await app.stderr.read()).decode()
    check("apps.allow" in said, f"the application ended with {app.returncode}: {said}")
    return None


async def kill(look, app):
    async def is_gone():
        return await look.total("apps.attached") == 0

    if app.returncode is None:
        app.kill()
    await app.wait()
    await must(is_gone, "the node notices that the application has ended")


async def started(look):
    app = await serves(look)
    check(app, "the node refuses the application")
    return app


@probe("apps.grace", "50ms", {"apps.grace": NEVER, "rpc.request_timeout": NEVER}, alone=True)
async def grace(look):
    await kill(look, await started(look))
    call = begin(await look.connect(), "plus", NUMBERS)
    return await look.soon(lambda: call.fin)


@probe("apps.stall", "50ms", {"apps.stall": NEVER})
async def stall(look):
    stalled = await look.rise("apps.stalls")
    (await started(look)).send_signal(signal.SIGSTOP)
    peer = await look.connect()

    def one_more():
        begin(peer, "plus", NUMBERS)
        return stalled()

    return await look.soon(one_more)


@probe("apps.batch", 16, {"apps.batch": 1}, alone=True)
async def batch(look):
    async def both_serve():
        return await look.total("apps.attached") == 2

    environment = {**os.environ, "RPCNET_APP_SOCKET": f"{look.node.directory}/run/app.sock"}
    await started(look)
    second = await asyncio.create_subprocess_exec(f"{BUILD}/examples/example-calculator", env=environment)
    look.undo.push_async_callback(second.wait)
    look.undo.callback(second.kill)
    await must(both_serve, "two applications serve")
    return await look.rises_under_bursts("queue.batched", "plus")


@probe("apps.adaptive_limit", True, {"apps.adaptive_limit": False, "rpc.request_timeout": "6s"}, alone=True, slow=True)
async def adaptive_limit(look):
    """A call that began alone is answered, and those that began among many are late. Each job waits for the file that it names."""
    threads, done = 24, Path(look.node.directory, "done")

    async def all_serve():
        return await look.total("apps.attached") == threads and await look.error("mirror") == ""

    def one_more():
        begin(peer, "Busy.job", b"/")
        return limited()

    environment = {**os.environ, "RPCNET_APP_SOCKET": f"{look.node.directory}/run/app.sock"}
    app = await asyncio.create_subprocess_exec(f"{BUILD}/tests/system/busy-service", "serve", str(threads), "0", env=environment, stdout=subprocess.DEVNULL)
    look.undo.push_async_callback(kill, look, app)
    await must(all_serve, "all threads serve")
    peer, limited = await look.connect(), await look.rise("queue.limited")
    calls = [begin(peer, "Busy.job", bytes(done))]
    for _ in range(threads // 2):
        await asyncio.sleep(0.1)
        calls.append(begin(peer, "Busy.job", bytes(done) + b".never"))
    done.touch()
    await must(lambda: all(call.fin for call in calls), "the calls end")
    return await look.soon(one_more)


@probe("apps.tags", {"app": "calculator"})
async def tags(look):
    await started(look)
    return await worker_sees_tag(look, "app")


@probe("apps.allow", [{**RULE, "methods": ["Other.*"]}])
@probe("apps.allow[].user", "1", {"apps.allow": [RULE]})
@probe("apps.allow[].methods", ["Other.*"], {"apps.allow": [RULE]})
async def application_is_refused(look):
    return not await serves(look)
