"""Shows where processes spend their processor time, with perf."""
from __future__ import annotations

import contextlib
import re
import signal
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator

from figures import markdown

Shares = dict[str, float]  # percent of the samples, by function
FUNCTIONS_SHOWN = 10
KERNEL_FROM = 1 << 63  # addresses
CIPHER = re.compile(r"^\.\.@|gcm_|ghash")  # the labels in the assembly of intel-ipsec-mb


@contextlib.contextmanager
def profiled(title: str, pids: Iterable[int]) -> Iterator[Callable[[], None]]:
    """Yields a function to call before and after the measured time. At the end, prints the shares of
    that time by library and by function."""
    edges: list[str] = []
    with tempfile.TemporaryDirectory() as work:
        data = f"{work}/perf.data"
        record = ["perf", "record", "--quiet", "--freq=9999", "--clockid=monotonic", f"--output={data}", "--pid=" + ",".join(map(str, pids))]
        with subprocess.Popen(record, stderr=subprocess.DEVNULL) as perf:
            try:
                yield lambda: edges.append(f"{time.monotonic():.6f}")
            finally:
                perf.send_signal(signal.SIGINT)
        print(f"\n{title}; [unknown] is the kernel")
        for key in ("comm,dso", "symbol"):
            report = ["perf", "report", f"--input={data}", "--time=" + ",".join(edges), "--stdio", "--quiet", f"--sort={key}", "--percent-limit=1"]
            found = subprocess.run(report, capture_output=True, text=True, check=True).stdout
            print("\n".join(line.rstrip() for line in found.splitlines() if line.strip() and " 0x" not in line))


def function_of(address: int, symbol: str, file: str) -> str:
    """The kernel, the cipher and each library of the system count as one function."""
    if address >= KERNEL_FROM:
        return "kernel"
    if CIPHER.search(symbol):
        return "AES-GCM"
    name = file.rpartition("/")[2] if symbol == "[unknown]" or file.startswith("/usr/") else symbol
    return name.partition(".")[0]


def top_functions(groups: dict[str, list[int]], under_load: Callable[[Callable[[], object]], object], seconds: float) -> dict[str, Shares]:
    """Where each group of processes spends most time. under_load calls its argument while a load runs."""
    group_of = {str(pid): group for group, pids in groups.items() for pid in pids}
    with tempfile.TemporaryDirectory() as work:
        record = ["perf", "record", "--quiet", "--no-buildid", "--no-bpf-event", "--freq=4999", f"--output={work}/data", "--pid=" + ",".join(group_of), "sleep", str(seconds)]
        under_load(lambda: subprocess.run(record, stderr=subprocess.DEVNULL, check=True, timeout=30))
        samples = subprocess.run(["perf", "script", f"--input={work}/data", "--fields=pid,ip,sym,dso"], capture_output=True, text=True, check=True, timeout=30).stdout
    found: dict[str, Counter[str]] = {group: Counter() for group in groups}
    for pid, address, symbol, *_, file in map(str.split, samples.splitlines()):
        found[group_of[pid]][function_of(int(address, 16), symbol, file.strip("()"))] += 1
    return {group: {name: round(100 * n / counts.total(), 1) for name, n in counts.most_common(FUNCTIONS_SHOWN)} for group, counts in found.items()}


def profile_table(profiles: dict[str, dict[str, Shares]]) -> str:
    """profiles: the result of top_functions for each load."""
    return markdown(["load", "processes", "% of their time"], ([load, group, ", ".join(f"{name} {pct:.0f}" for name, pct in shares.items())]
                                                               for load, groups in profiles.items() for group, shares in groups.items()))
