#!/usr/bin/env python3
"""usage: tests/system/cache_lines.py [CASE...]

Two lcores that answer calls write to no common cache line of the data plane's private memory.

The test lets one thread at a time run under load, and compares the memory before and after. It misses
a value that is written and then restored.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/cache_lines.py
"""

import contextlib
import ctypes
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main, note
from nodes import BUILD, PATIENCE_S, check, until

LINE, PAGE = 64, os.sysconf("SC_PAGE_SIZE")
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_THREADS = 17, 0x4206, 0x4207, 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def ptrace(request, tid):
    check(LIBC.ptrace(request, tid, None, None) == 0, f"ptrace: {os.strerror(ctypes.get_errno())}")


@contextlib.contextmanager
def stopped(*tids):
    with contextlib.ExitStack() as stack:
        for tid in tids:
            ptrace(PTRACE_SEIZE, tid)
            stack.callback(ptrace, PTRACE_DETACH, tid)
            ptrace(PTRACE_INTERRUPT, tid)
            os.waitpid(tid, WAIT_THREADS)
        yield


def private_pages(pid):
    """address -> bytes, of the pages that are present."""
    pages = {}
    with open(f"/proc/{pid}/mem", "rb", 0) as memory, open(f"/proc/{pid}/pagemap", "rb", 0) as pagemap:
        for line in Path(f"/proc/{pid}/maps").read_text(encoding="utf-8").splitlines():
            where, rights = line.split()[:2]
            first, end = (int(text, 16) // PAGE for text in where.split("-"))
            entries = os.pread(pagemap.fileno(), 8 * (end - first), 8 * first) if rights == "rw-p" else b""
            present = (first + i for i, flags in enumerate(entries[7::8]) if flags & 0x80)
            pages.update({page * PAGE: os.pread(memory.fileno(), PAGE, page * PAGE) for page in present})
    return pages


def written_words(before, after):
    """address of a cache line -> the offsets of its words that differ."""
    lines = {}
    for page, new in after.items():
        old = before.get(page, bytes(PAGE))
        for at in range(0, PAGE if new != old else 0, 4):
            if new[at:at + 4] != old[at:at + 4]:
                lines.setdefault(page + at // LINE * LINE, set()).add(at % LINE)
    return lines


def calls(node):
    return [lcore["rpc"]["requests"] for lcore in node.counters()]


def written_by(node, pid, idx, own, others):
    with stopped(*others):
        with stopped(own):
            before = private_pages(pid)
        enough = calls(node)[idx] + 1000
        until(lambda: calls(node)[idx] > enough, PATIENCE_S, f"lcore {idx} answers 1,000 calls")
        with stopped(own):
            return written_words(before, private_pages(pid))


def expect_no_false_sharing(world, driver):
    node = world.add("node", port={"driver": driver}, lcores={"count": 2})
    node.start()
    pid = node.pids()["dataplane"]
    threads = {int(task.name): (task / "comm").read_text(encoding="utf-8") for task in Path(f"/proc/{pid}/task").iterdir()}
    lcores = [pid, next(tid for tid, name in threads.items() if "worker" in name)]
    client = world.place()
    with contextlib.ExitStack() as stack:
        for payload in (32, 5000):  # single frames for many clients, and joined ones
            options = ["--connections", 32, "--outstanding", 1, "--payload", payload, "--duration", 600, "--timeout", 600, "--quiet"]
            load = stack.enter_context(client.popen(f"{BUILD}/tools/bench/rpcnet-bench", "throughput", node.addr, *options, stdout=subprocess.DEVNULL))
            stack.callback(load.kill)
        until(lambda: node.total("quic", "conns_accepted") >= 64 and min(calls(node)) > 1000, PATIENCE_S, "both lcores answer")
        first, second = (written_by(node, pid, idx, own, threads.keys() - {own}) for idx, own in enumerate(lcores))
    # The words of a ring between the lcores have two writers on purpose.
    common = sorted(line for line in first.keys() & second.keys() if first[line].isdisjoint(second[line]))
    note(f"the lcores wrote {len(first)} and {len(second)} cache lines, {len(first.keys() & second.keys())} of them in common")
    check(not common, f"both lcores write the cache lines at {', '.join(map(hex, common))}")


@case
def af_packet(world):
    expect_no_false_sharing(world, "af_packet")


@case
def udp(world):
    expect_no_false_sharing(world, "udp")


if __name__ == "__main__":
    sys.exit(main(__doc__))
