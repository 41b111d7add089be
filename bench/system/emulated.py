"""Cuts the bridge of a world in two, and joins the halves with bench/link_emulator.c."""
import json
import subprocess
import sys
from typing import Any, NamedTuple


class Shape(NamedTuple):
    rtt_ms: float
    mbit: float
    loss_pct: float = 0
    reorder_pct: float = 0


class Link:
    """far: the places behind the link. No frame reaches them until the link has a shape."""

    def __init__(self, world: Any, program: str, *far: Any) -> None:
        self.bridge, self.program = world.bridge, program
        self.emulator: Any = None
        self.bridge.ip("link add br1 up type bridge", *(f"link set {place.port} master br1" for place in far))
        for side, bridge in ("near", "br0"), ("far", "br1"):
            self.bridge.ip(f"link add {side}-port gso_max_segs 1 master {bridge} up type veth peer name {side}", f"link set {side} up")
            self.bridge.run("ethtool", "--offload", f"{side}-port", "tx", "off")  # the emulator needs finished frames

    def reshape(self, shape: Shape) -> None:
        self.close()
        self.emulator = self.bridge.popen(self.program, "near", "far", *shape, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.counts()  # it answers once it carries frames

    def counts(self) -> dict[str, int]:
        """Of both directions, since the link got its shape."""
        print(file=self.emulator.stdin, flush=True)
        return dict(json.loads(self.emulator.stdout.readline() or sys.exit("the link's emulator has ended")))

    def close(self) -> None:
        if self.emulator:
            self.emulator.kill()
            self.emulator.communicate()
            self.emulator = None
