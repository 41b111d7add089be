"""The processor time of a job's containers. They are children of Docker, so the job's own account lacks them."""

from __future__ import annotations

import shutil
from pathlib import Path

# For Docker's drivers cgroupfs and systemd, with control groups of version 1 and 2.
ACCOUNTS = [f"/sys/fs/cgroup/{top}{group}/{file}" for top, file in (("cpuacct/", "cpuacct.usage"), ("", "cpu.stat"))
            for group in ("docker/{}", "system.slice/docker-{}.scope")]


def seconds_of(container: str) -> float | None:
    """None once the container has ended."""
    for account in ACCOUNTS:
        try:
            words = Path(account.format(container)).read_text().split()
        except OSError:
            continue
        return int(words[words.index("usage_usec") + 1]) / 1e6 if "usage_usec" in words else int(words[0]) / 1e9
    return None


class Containers:
    """Those that tools/in-env starts while RPCNET_CONTAINER_IDS names the directory. An account ends with its container,
    so it is sampled, and its last moments are missed."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory.absolute()
        self.seconds: dict[str, float] = {}
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()

    def sample(self) -> None:
        for file in self.directory.iterdir():
            try:
                container = file.read_text()
            except FileNotFoundError:
                continue
            if container and (seconds := seconds_of(container)) is not None:
                self.seconds[container] = seconds
            elif container in self.seconds:
                file.unlink(missing_ok=True)

    def close(self) -> float:
        shutil.rmtree(self.directory, ignore_errors=True)
        return sum(self.seconds.values())
