#!/usr/bin/env python3
"""usage: tests/kubernetes/caller.py SERVER CA

Makes idempotent calls with one client of librpcnet until its standard input ends. Some calls are
short, and some are in progress at any time. Prints the counts so far as a line of JSON for each line
of input, and once more after the last answer. It has to find librpcnet.so.0 and examples/rpcnet.py.

example: LD_LIBRARY_PATH=build/release/sdk/client PYTHONPATH=examples tests/kubernetes/caller.py 172.28.80.10:8080 node.crt
"""
import asyncio
import json
import sys
import time

TIMEOUT_S = 10
PAUSE_S = 0.02
CALLS = [("echo", b"short"), ("echo", bytes(range(256)) * 16), *(("sleep", ms.to_bytes(8, "little")) for ms in (200, 700))]


async def call_until(ended, client, method, params, counts):
    while not ended.is_set():
        start = time.monotonic()
        try:
            answer = await client.call(method, params, TIMEOUT_S)
            if answer != params:
                raise ValueError(f"the answer is {answer[:40]!r}")
            counts["answered"] += 1
        except Exception as why:
            counts["failed"] += 1
            counts.setdefault("first_failure", f"{method}: {why}")
        if method == "echo":
            counts["slowest_echo_s"] = max(counts["slowest_echo_s"], time.monotonic() - start)
        await asyncio.sleep(PAUSE_S)


async def main(server, ca):
    import rpcnet

    counts, ended = {"answered": 0, "failed": 0, "slowest_echo_s": 0}, asyncio.Event()
    options = {} if server[0].isalpha() else {"server_name": "localhost"}  # the certificate does not have the address
    with rpcnet.AsyncClient(server, ca=ca, **options) as client:
        for method, _ in CALLS:
            client.idempotent(method)
        callers = asyncio.gather(*(call_until(ended, client, method, params, counts) for method, params in CALLS))
        while await asyncio.to_thread(sys.stdin.readline):
            print(json.dumps(counts), flush=True)
        ended.set()
        await callers
    print(json.dumps(counts))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        print(__doc__, end="")
        sys.exit(0 if sys.argv[1:] in (["-h"], ["--help"]) else 2)
    asyncio.run(main(*sys.argv[1:]))
