#!/usr/bin/env python3
"""usage: tests/system/abuse.py [--seconds S] [--slow N] [--only light|heavy] [--list] [CASE...]

Sends bad input to nodes over the network, and checks that honest clients still get answers.

The nodes run on core 0, the attacker on core 1. Each case of tests/system/abuse lasts S seconds
(default 2; tools/test long: 10). In CASE, * and ? match any text and any character. Most cases
attack a node with low limits, the others a node or a director with the default limits.

During each case two honest clients make small calls, calls of 10 kB, streaming calls and new
connections. They share their core with the attacker, so their load is far below what the node can
do. One has an address of its own, the other has the attacker's. At least 90 percent of each kind of
call have to be answered within a second. The counters that the case's table entry names have to
grow. Afterwards the node must hold no more than before.

At the end the cases that hold the most memory run once more. The data plane's memory may then be at
most 1 percent above its size before that.

The cases calm and director_calm attack nothing. If they fail, the machine is too busy, and the
other results mean nothing. If a case fails while the virtual machine's host kept more than
5 percent of the CPU time for itself, it is repeated, at most twice, and this is printed. --slow N:
the honest clients make N times fewer calls and wait N times longer.

--only light: the cases that may run beside other tests. --only heavy: all others.

Prints "ok NAME" or "not ok NAME: why" lines, then the table.

example: tests/system/abuse.py --seconds 5 'flood_*' rapid_reset
"""
import argparse
import asyncio
import fnmatch
import os
import socket
import sys
import time
from pathlib import Path

ATTACK_S = 75  # for an attacker's start and end: some make thousands of connections
TAKEN_MOST = 0.05
ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/interop"), str(ROOT / "tests/system")]


class Attack:
    """The context of a case: the node under attack, and the honest clients."""

    def __init__(self, place, friends, seconds, slow):
        from quic_peer import Target

        self.place, self.friends, self.seconds, self.slow = place, friends, seconds, slow
        self.addr, self.interface, self.mac, self.build = place.addr, place.interface, place.mac, place.build
        self.target = Target(self.addr, f"{place.certs}/node.crt", "localhost")
        self.until, self.sent = time.monotonic() + seconds, 0

    def on(self):
        return time.monotonic() < self.until

    def in_place(self):
        """Starts the attack's time. Call this once the attack holds all the resources that it
        needs. The honest clients' results from now on are also judged separately."""
        self.until = time.monotonic() + self.seconds
        self.friends.begin_window()

    async def settles(self, counter, most, limit_s=3):
        """Waits until the counter is at most `most`, or limit_s is over. Returns its value."""
        end = time.monotonic() + limit_s
        while (value := self.place.counters()[counter]) > most and time.monotonic() < end:
            await asyncio.sleep(0.1)
        return value

    async def grows(self, counter, value, limit_s=10):
        """Waits until the counter has changed from `value`. The resource under attack is then full,
        even on a slow machine."""
        end = time.monotonic() + limit_s
        while self.place.counters()[counter] == value and time.monotonic() < end:
            await asyncio.sleep(0.1)

    async def connect(self, wait_s=3, **how):
        return await self.target.connect(wait_s=wait_s, **how)

    async def first_flight(self):
        """Sends a real client's first Initial, and nothing after it."""
        from aioquic.quic.configuration import QuicConfiguration
        from aioquic.quic.connection import QuicConnection

        quic = QuicConnection(configuration=QuicConfiguration(is_client=True, alpn_protocols=["h3"], server_name="localhost"))
        quic.connect(self.addr, now=time.monotonic())
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            for data, _ in quic.datagrams_to_send(now=time.monotonic()):
                s.sendto(data, self.addr)

    def forget(self, *peers):
        """Closes these connections; without arguments, all."""
        for peer in peers or list(self.target.peers):
            peer.close()
            peer._transport.close()
            if peer in self.target.peers:
                self.target.peers.remove(peer)

    def close(self):
        self.target.close()


async def until_released(place):
    """Waits until the node has released everything. Returns what it still holds. A connection whose
    CONNECTION_CLOSE was lost stays until the node's idle timeout."""
    end = time.monotonic() + place.idle_timeout_s + 13
    while (held := place.held()) and time.monotonic() < end:
        await asyncio.sleep(0.25)
    return held


def complaints(entry, grown, sent):
    for name, least in entry.counters.items():
        want = least * sent if 0 < least < 1 else least
        if grown.get(name, 0) < want:
            yield f"{name} grew by {grown.get(name, 0)}, wanted {want:.0f} of {sent} sent"
    for name in entry.never:
        if name in grown:
            yield f"{name} grew by {grown[name]}"


async def attack(a, entry):
    """Runs the attack. Returns the reasons why it failed, if it did."""
    from quic_peer import Failed

    try:
        async with asyncio.timeout(a.seconds + ATTACK_S * a.slow):
            await entry.attack(a)
    except TimeoutError:
        return ["the attack itself did not end"]
    except Failed as why:
        return [str(why)]
    finally:
        a.close()
    return []


async def one(place, entry, seconds, slow):
    from abuse import friends

    place.await_ready()
    before, starts = place.counters(), place.starts()
    beside = await friends.Friends.start(place, slow)
    a = Attack(place, beside, seconds, slow)
    why = await attack(a, entry)
    kept = await beside.result()
    why += friends.complaints(kept)
    if place.starts() != starts:
        why.insert(0, "the data plane died")
    held = {} if entry.lasts else await until_released(place)
    if held:
        why.append(f"still held: {held}")
    grown = {k: v - before[k] for k, v in place.counters().items() if v > before[k]}
    why += complaints(entry, grown, a.sent)
    return {"name": entry.name, "sent": a.sent, "kept": kept, "grown": grown, "counted": entry.counters, "rss": place.rss_kib(), "why": why, "held": entry.lasts or bool(held)}


def cpu_ticks():
    """CPU time of all cores since the start: total, and stolen by the host (proc(5), steal)."""
    with open("/proc/stat", encoding="ascii") as f:
        ticks = [int(n) for n in f.readline().split()[1:9]]
    return sum(ticks), ticks[7]


async def judged(place, entry, seconds, slow):
    """Runs the case. Repeats a failed one, at most twice, while the host takes too much CPU
    time."""
    for left in (2, 1, 0):
        before = cpu_ticks()
        result = await one(place, entry, seconds, slow)
        ticks, taken = (after - b for after, b in zip(cpu_ticks(), before, strict=True))
        if not left or not result["why"] or taken < ticks * TAKEN_MOST:
            return result
        print(f"# {entry.name} again, as the host took {taken / ticks:.0%} of the time: {'; '.join(result['why'])}", flush=True)
        if result["held"]:
            place.renew()


def say(result):
    name, why = result["name"], "; ".join(result["why"])
    print(f"not ok abuse {name}: {why}" if why else f"ok abuse {name}", flush=True)
    if why:
        groups = ("quic", "rpc", "net", "forward", "director", "pool")
        print("# grew: " + ", ".join(f"{k} {v}" for k, v in result["grown"].items() if k.startswith(groups)), flush=True)


def print_table(found):
    from abuse.friends import KINDS

    print(f"{'case':<24}{'sent':>9}" + "".join(f"{kind:>11}" for kind in KINDS) + f"{'worst ms':>10}{'RSS KiB':>9}  counted")
    print("# of each kind: share of calls that was answered to the client with an address of its own, and to that with the attacker's")
    for r in found:
        own, shared = r["kept"]["own"], r["kept"]["shared"]
        kinds = "".join(f"{100 * own[k][0]:>7.0f}{100 * shared[k][0]:>4.0f}" for k in KINDS)
        worst = max(ms for kept in (own, shared) for _, _, ms, _ in kept.values())
        print(f"{r['name']:<24}{r['sent']:>9}{kinds}{worst:>10.0f}{r['rss']:>9}  " + ", ".join(f"{k} {r['grown'].get(k, 0)}" for k in r["counted"]))


async def run_all(place, cases, seconds, slow):
    """Runs the cases in turn. A node that still holds something after a case is restarted, so that
    the next case finds it clean."""
    found = []
    for entry in cases:
        if found and found[-1]["held"]:
            place.renew()
        found.append(await judged(place, entry, seconds, slow))
        say(found[-1])
    return found


async def run_again(place, cases, seconds, slow):
    """Checks for memory leaks. All memory has been touched by now, so running the cases that hold
    the most again must not add any."""
    again = [c for c in cases if c.name in ("connection_limit", "call_limit", "request_memory", "slow_readers", "silent_streams", "flood_initial")]
    if not len(cases) > len(again) > 0:
        return True
    before = place.rss_kib()
    good = not any(r["why"] for r in await run_all(place, again, seconds, slow))
    after = place.rss_kib()
    print(("ok" if after <= before * 1.01 else "not ok") + f" abuse memory: {after} KiB, {before} before the last {len(again)} cases once more")
    return good and after <= before * 1.01


def at(name, cases, seconds, slow):
    """Runs the cases of one place. Returns their results, and whether all passed."""
    from abuse import places

    os.sched_setaffinity(0, range(os.cpu_count()))
    place = places.OPEN[name](slow)
    # Half the time is enough: these cases first take all that they can get, and only then does
    # their time start.
    if name != "small":
        seconds /= 2
    place.enter()
    os.sched_setaffinity(0, {1 % os.cpu_count()})
    found = asyncio.run(run_all(place, cases, seconds, slow))
    good = asyncio.run(run_again(place, cases, seconds, slow)) if name == "small" else True
    status = place.close()
    print(f"ok abuse end of {name}" if status == 0 else f"not ok abuse end of {name}: status {status}", flush=True)
    return found, good and status == 0 and not any(r["why"] for r in found)


def main():
    parser = argparse.ArgumentParser(usage=__doc__, add_help=False)
    parser.add_argument("-h", "--help", action="store_true")
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--slow", type=int, default=1)
    parser.add_argument("--only", choices=("light", "heavy"))
    parser.add_argument("--list", action="store_true")
    parser.add_argument("cases", nargs="*")
    options = parser.parse_args()
    if options.help:
        print(__doc__)
        return 0
    os.chdir(ROOT)
    if not os.environ.get("RPCNET_IN_ENV"):
        os.execv("tools/in-env", ["tools/in-env", "tests/system/abuse.py", *sys.argv[1:]])
    from abuse import datagrams, quic, rpc, shares, turns, handshakes, http, costly, crowds, director, peers, gossip, apps  # noqa: F401 they fill the table, in this order
    from abuse.table import CASES, PLACES

    cases = [c for c in CASES if any(fnmatch.fnmatch(c.name, w) for w in options.cases) or not options.cases]
    cases = [c for c in cases if options.only in (None, "light" if c.light else "heavy")]
    if options.list or not cases:
        for c in cases if options.cases and cases else CASES:
            print(f"{c.name:<24} {c.on:<9} {c.shows} ({', '.join(c.counters)})")
        return 0 if cases else 2
    build = os.environ.get("RPCNET_BUILD", "build/release")
    if not os.access(f"{build}/tests/system/friend", os.X_OK):
        sys.exit(f"{build} lacks what the cases need: `tools/test system` builds it")
    found, good = [], True
    for place in PLACES:
        here = [c for c in cases if c.on == place]
        if here:
            more, well = at(place, here, options.seconds, options.slow)
            found, good = found + more, good and well
    print_table(found)
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
