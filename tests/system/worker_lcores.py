#!/usr/bin/env python3
"""usage: tests/system/worker_lcores.py [CASE...]

A director with the default settings uses the lcores of its workers.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/worker_lcores.py
"""

import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from nodes import BUILD, PATIENCE_S, check, until


@case
def a_busy_director_finds_the_other_lcore(world):
    director = world.add("director", cluster={"enabled": True}, director={"enabled": True, "routes": [{"method": "sleep", "tags": {"role": "worker"}}]})
    worker = world.add("worker", cluster={"enabled": True, "tags": {"role": "worker"}, "seeds": [director.addr]}, lcores={"count": 2})
    director.start()
    worker.start()
    until(lambda: director.total("pool", "conns_ready") == 1, PATIENCE_S, "the director has a connection")
    options = ["--method", "sleep", "--outstanding", 32, "--duration", 600, "--quiet"]
    with world.place().popen(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", director.addr, *options, stdout=subprocess.DEVNULL) as load:
        try:
            until(lambda: min(lcore["rpc"]["requests"] for lcore in worker.counters()) > 500, PATIENCE_S, "each lcore has got 500 calls")
        finally:
            load.kill()
    check(director.total("pool", "conns_ready") <= 2, "more connections than the worker has lcores")


sys.exit(main(__doc__))
