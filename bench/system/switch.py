"""Joins nodes and one client by virtio, through bench/virtio_switch.c on core 1. No frame passes the kernel."""
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any

# A program that the switch wakes must not take their common core in the middle of a burst.
NO_PREEMPTION = ["chrt", "--batch", "0"]


class Switch:
    """It has a port for each of `nodes` nodes and one for the client, and ends with the stack."""

    def __init__(self, stack: ExitStack, build: str, nodes: int, mtu: int) -> None:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        directory.chmod(0o755)
        self.mtu, self.free = mtu, [f"{directory}/{i}.sock" for i in range(nodes + 1)]
        process = stack.enter_context(subprocess.Popen(["taskset", "-c", "1", f"{build}/bench/virtio-switch", str(mtu), *self.free], stdout=subprocess.PIPE, text=True))
        stack.callback(process.kill)
        if "ready\n" not in (process.stdout or ()):
            sys.exit(f"{build}/bench/virtio-switch does not start")

    def plug_node(self, node: Any) -> None:
        node.configure(port=None)
        node.configure(port={"driver": "vhost_user", "role": "frontend", "socket": self.free.pop(), "mode": "owned", "addresses": [f"{node.place.ip4}/16"], "mtu": self.mtu})
        node.place.enter += NO_PREEMPTION

    def plug_client(self, place: Any) -> list[str]:
        """Returns the options of rpcnet-bench."""
        place.enter += NO_PREEMPTION
        return ["--port", f"vhost_user:frontend:{self.free.pop()},{place.ip4}/16", "--mtu", str(self.mtu)]
