"""Shows where processes spend their processor time, with perf."""
from __future__ import annotations

import contextlib
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator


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
