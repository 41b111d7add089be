#!/usr/bin/env python3
"""usage: tests/system/start_memory.py [CASE...]

A started node has touched little memory, and uses huge pages once it is busy.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/start_memory.py
"""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import Skipped, case, main, note
from nodes import BUILD, PATIENCE_S, check, until

HAS_HUGE_PAGES = Path("/sys/kernel/mm/transparent_hugepage").exists()


def expect_at_most(node, most_mib):
    """Counts the data plane's private memory and the region that it shares with control, in pages of 4 KiB even if the kernel's are larger."""
    node.start()
    node.ask("workers" if "director" in node.sections else "stats")  # control looks at the region
    pids = node.pids()
    kib = sum(int(re.search(rf"{kind}:\s*(\d+)", Path(f"/proc/{pids[name]}/status").read_text(encoding="utf-8"))[1])
              for name, kind in (("dataplane", "RssAnon"), ("control", "RssShmem")))
    mib = kib * 4 / os.sysconf("SC_PAGE_SIZE")
    note(f"{mib:.1f} MiB")
    check(mib <= most_mib, f"the node has touched {mib:.1f} MiB")


@case
def one_lcore_starts_small_and_gets_huge_pages_when_busy(world):
    node = world.add("node", limits=None)
    expect_at_most(node, 12)
    if not HAS_HUGE_PAGES:
        raise Skipped("the kernel has no transparent huge pages")

    def huge_kib():
        maps = Path(f"/proc/{node.pids()['dataplane']}/smaps").read_text(encoding="utf-8")
        return sum(map(int, re.findall(r"^Size:\s*(\d+) kB\n(?:(?!VmFlags).*\n)*VmFlags:.* hg", maps, re.MULTILINE)))

    check(huge_kib() < 4096, "an idle node asks for huge pages")
    options = ["--outstanding", 64, "--duration", 600, "--quiet"]
    with world.place().popen(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", node.addr, *options, stdout=subprocess.DEVNULL) as load:
        try:
            until(lambda: huge_kib() > 256 * 1024, PATIENCE_S, "the pools may have huge pages")
        finally:
            load.kill()


@case
def thirty_two_lcores_start_small(world):
    director = {"enabled": True, "routes": [{"method": "echo", "tags": {"role": "worker"}}]}
    expect_at_most(world.add("node", limits=None, lcores={"count": 32}, cluster={"enabled": True}, director=director), 200)


sys.exit(main(__doc__))
