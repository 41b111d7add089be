"""usage: users.py DAY HOST SERVER

The users of one machine of tests/system/bad_day.py, who share a client or a gateway. It prints "ready", and begins at SIGUSR1.
"""

import asyncio
import signal
import sys

import rpcnet
from tries import attempt, post, read_plan

PLAN = read_plan(sys.argv[1])
FLOWS = {idx: flow for idx, flow in enumerate(PLAN["flow"]) if flow.host == int(sys.argv[2])}
PATH, SERVER = next(iter(FLOWS.values())).path, sys.argv[3]


async def over_http(flow, number):
    headers = {"Content-Type": "application/octet-stream", "Accept": "text/event-stream", "Try": number}
    if flow.patience == "deadline":
        headers["Connect-Timeout-Ms"] = flow.patience_ms
    body = await post(SERVER, flow.method, b"x", headers)
    if flow.method.endswith((".stream", ".new")) and b"event: end\ndata: {}" not in body:
        raise ConnectionError(body[-200:])


async def natively(client, flow, number):
    options = {"metadata": {"try": str(number)}, **({"timeout": flow.patience_ms / 1000} if flow.patience == "deadline" else {})}
    if not flow.method.endswith(".stream"):
        await client.call(flow.method, b"x", **options)
        return
    async with client.stream(flow.method, [b"x"], **options) as stream:
        async for _ in stream:
            pass


async def use(client, call):
    flow = FLOWS[call.flow]
    await asyncio.sleep(call.at_ms / 1000)
    for number in range(call.number, call.number + 2 * flow.tries, 2):
        one = over_http(flow, number) if PATH == "gateway" else natively(client, flow, number)
        if not await attempt(number, asyncio.wait_for(one, None if flow.patience == "deadline" else flow.patience_ms / 1000)):
            return


async def main():
    client, start = None if PATH == "gateway" else rpcnet.AsyncClient(SERVER, cluster=PATH == "cluster"), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, start.set)
    print("ready", flush=True)
    await start.wait()
    await asyncio.gather(*(use(client, call) for call in PLAN["call"] if call.flow in FLOWS))


asyncio.run(main())
