#!/usr/bin/env python3
"""usage: tests/system/signing_threads.py [CASE...]

A node with many lcores signs its handshakes on several threads of rpcnet-control.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/signing_threads.py
"""

import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from nodes import BUILD, PATIENCE_S, check, run, until


@case
def threads_sign_in_the_sandbox_while_the_key_changes(world):
    node = world.add("node", lcores={"count": 12})
    node.start()

    def counter(name):
        return node.ask("stats")["control"][name]

    def await_signatures():
        enough = counter("sign_threaded") + 100
        until(lambda: counter("sign_threaded") > enough, PATIENCE_S, "threads make 100 signatures")

    run("tools/certs", f"{world.work}/next")
    options = ["--connections", 16, "--duration", 600, "--quiet"]
    with world.place().popen(f"{BUILD}/tools/bench/rpcnet-bench", "handshake", node.addr, *options, stdout=subprocess.DEVNULL) as load:
        try:
            await_signatures()
            for name in ("node.key", "node.crt"):
                shutil.copy(f"{world.work}/next/{name}", world.certs)
            node.ctl("reload")
            await_signatures()
        finally:
            load.kill()
    threads = [path.read_text(encoding="utf-8") for path in Path(f"/proc/{node.pids()['control']}/task").glob("*/status")]
    check(len(threads) == 1 + 3, f"rpcnet-control has {len(threads)} threads")
    check(all("Seccomp:\t2" in status for status in threads), "a thread is outside the sandbox")
    lost = {name: counter(name) for name in ("sign_refused", "sign_failed", "sign_limit")}
    check(not any(lost.values()) and node.total("quic", "sign_failures") == 0, f"signatures were lost: {lost}")


if __name__ == "__main__":
    sys.exit(main(__doc__))
