#!/usr/bin/env python3
"""usage: tests/system/start_memory.py [CASE...]

A started node has touched little memory, and uses huge pages only if it is told to.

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
def one_lcore_starts_small(world):
    expect_at_most(world.add("node", limits=None), 12)


@case
def huge_pages_follow_the_setting_and_not_the_load(world):
    if not HAS_HUGE_PAGES:
        raise Skipped("the kernel has no transparent huge pages")
    usual, huge = world.add("usual", limits=None), world.add("huge", limits=None, memory={"transparent_hugepages": True})
    world.start()

    def huge_kib(node):
        maps = Path(f"/proc/{node.pids()['dataplane']}/smaps").read_text(encoding="utf-8")
        return sum(map(int, re.findall(r"^Size:\s*(\d+) kB\n(?:(?!VmFlags).*\n)*VmFlags:.* hg", maps, re.MULTILINE)))

    check(huge_kib(huge) > 256 * 1024, "the pools may have no huge pages")
    options = ["--outstanding", 64, "--duration", 600, "--quiet"]
    with world.place().popen(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", usual.addr, *options, stdout=subprocess.DEVNULL) as load:
        try:
            until(lambda: usual.total("rpc", "requests") > 20_000, PATIENCE_S, "the node is busy")
        finally:
            load.kill()
    check(huge_kib(usual) < 4096, "a busy node asks for huge pages")


@case
def thirty_two_lcores_start_small(world):
    director = {"enabled": True, "routes": [{"method": "echo", "tags": {"role": "worker"}}]}
    expect_at_most(world.add("node", limits=None, lcores={"count": 32}, cluster={"enabled": True}, director=director), 200)


if __name__ == "__main__":
    sys.exit(main(__doc__))
