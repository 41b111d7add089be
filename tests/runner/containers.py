"""The containers of a job. They are children of Docker, so the job's own processor time and priority do not cover them."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

# For Docker's drivers cgroupfs and systemd, with control groups of version 1 and 2.
ACCOUNTS = [f"/sys/fs/cgroup/{top}{group}/{file}" for top, file in (("cpuacct/", "cpuacct.usage"), ("", "cpu.stat"))
            for group in ("docker/{}", "system.slice/docker-{}.scope")]
IDLE_SHARES, USUAL_SHARES = 2, 1024  # tools/in-env starts a container with the first if RPCNET_IDLE is set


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
        self.shares: dict[str, int] = {}
        self.running: list[str] = []
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()

    def sample(self) -> None:
        self.running = []
        for file in self.directory.iterdir():
            try:
                container = file.read_text()
            except FileNotFoundError:
                continue
            if container and (seconds := seconds_of(container)) is not None:
                self.seconds[container] = seconds
                self.running.append(container)
            elif container in self.seconds:
                file.unlink(missing_ok=True)

    def set_idle(self, is_idle: bool) -> None:
        """For the containers of a job that computes. One may have ended since the last sample."""
        shares = IDLE_SHARES if is_idle else USUAL_SHARES
        for container in self.running:
            if self.shares.get(container, IDLE_SHARES) != shares:
                subprocess.run(["docker", "update", "--cpu-shares", str(shares), container], capture_output=True, check=False)
                self.shares[container] = shares

    def close(self) -> float:
        shutil.rmtree(self.directory, ignore_errors=True)
        return sum(self.seconds.values())
