#!/usr/bin/env python3
"""usage: tests/system/link_emulator.py [CASE...]

The emulated link of bench/run does what its shape says. Each time has only a lower bound, which a slow
machine cannot break.

example: tests/system/link_emulator.py loses_its_share
"""
import socket
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench/system"))
from cases import case, main
from emulated import Link, Shape
from nodes import BUILD, PATIENCE_S, World, check, until

SO_RCVBUFFORCE = 33
HEADERS_BYTES = 42


def socket_at(place: Any) -> socket.socket:
    def make() -> socket.socket:
        place.move_in()
        return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)

    with ThreadPoolExecutor(1) as thread:
        s = thread.submit(make).result()
    s.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 32 << 20)
    s.settimeout(PATIENCE_S)
    s.bind((place.ip4, 7))
    return s


@contextmanager
def linked(world: World, shape: Shape) -> Iterator[tuple[Link, socket.socket, socket.socket]]:
    """The link, and a socket at each end. Both know the other's hardware address."""
    here, there = world.place(), world.place()
    with closing(Link(world, f"{BUILD}/bench/link-emulator", there)) as link, socket_at(here) as near, socket_at(there) as far:
        near.connect(far.getsockname())
        far.connect(near.getsockname())
        link.reshape(Shape(1, 100))
        for a, b in (near, far), (far, near):
            a.send(b"")
            b.recv(1)
        link.reshape(shape)
        yield link, near, far


def carried(link: Link, near: socket.socket, far: socket.socket, count: int) -> list[int]:
    """Sends numbered datagrams, and returns the numbers that arrive. An empty datagram marks the end."""
    for number in range(count):
        near.send(number.to_bytes(4))
    until(lambda: (c := link.counts())["sent"] + c["lost"] == c["frames"] >= count, PATIENCE_S, "the link is empty")
    link.reshape(Shape(1, 100))
    near.send(b"")
    return [int.from_bytes(data) for data in iter(lambda: far.recv(4), b"")]


@case
def delays_each_direction(world: World) -> None:
    with linked(world, Shape(200, 100)) as (_, near, far):
        for a, b in (near, far), (far, near):
            began = time.monotonic()
            a.send(b"x")
            b.recv(1)
            check(time.monotonic() - began >= 0.1, "a datagram came early")


@case
def limits_the_rate_and_drops_what_its_queue_cannot_hold(world: World) -> None:
    with linked(world, Shape(1, 1)) as (link, near, far):
        def flood() -> bool:
            for _ in range(50):
                near.send(bytes(1250 - HEADERS_BYTES))  # 10 ms at this rate
            return link.counts()["dropped"] > 0

        began = time.monotonic()
        until(flood, PATIENCE_S, "the queue overflows", 0)
        for _ in range(100):  # the queue holds at least 100
            far.recv(2000)
        check(time.monotonic() - began >= 1, "100 datagrams came too quickly")


@case
def loses_its_share(world: World) -> None:
    with linked(world, Shape(20, 1000, loss_pct=20)) as ends:
        numbers = carried(*ends, 2000)
    check(1480 <= len(numbers) <= 1720, f"{len(numbers)} of 2,000 arrived")  # over six standard deviations
    check(numbers == sorted(numbers), "datagrams changed their order")


@case
def reorders_without_loss(world: World) -> None:
    with linked(world, Shape(20, 1000, reorder_pct=20)) as ends:
        numbers = carried(*ends, 2000)
    check(numbers != sorted(numbers) == list(range(2000)), f"{len(numbers)} of 2,000 arrived, or all in their order")


if __name__ == "__main__":
    sys.exit(main(__doc__))
