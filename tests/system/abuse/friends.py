"""Honest clients beside an attack (tests/system/programs/friend.c): the share of their calls that was
answered in time."""

import asyncio
import json
import os
import signal

KINDS = ("small", "large", "streaming", "new")
LEAST = 0.9


def friend_program(build):
    """The client's program. If the build has none, as with an old commit, that of this tree."""
    path = f"{build}/tests/system/friend"
    return path if os.path.exists(path) else "build/release/tests/system/friend"


class Friends:
    """The honest clients of the place (place.honest), all running."""

    def __init__(self):
        self.clients = {}

    @classmethod
    async def start(cls, place, slow):
        found = cls()
        for name, before, own in place.honest:
            found.clients[name] = await asyncio.create_subprocess_exec(
                "nice", "-n", "-10", *before, friend_program(place.build), f"{place.addr[0]}:{place.addr[1]}", own, str(slow), stdout=asyncio.subprocess.PIPE)  # fmt: skip
        for client in found.clients.values():
            await client.stdout.readline()  # it has its connections, and is ready
        return found

    def begin_window(self):
        for client in self.clients.values():
            if client.returncode is None:
                client.send_signal(signal.SIGUSR1)

    async def result(self):
        """name -> kind -> share answered, share refused, worst_ms, why."""
        for client in self.clients.values():
            if client.returncode is None:
                client.terminate()
        found = {}
        for name, client in self.clients.items():
            out, _ = await client.communicate()
            found[name] = {k: judged([w[k] for w in json.loads(out)]) for k in KINDS} if out else dict.fromkeys(KINDS, (0.0, 0.0, 0.0, "no connection"))
        return found


def share(tallies, what="good", none=1.0):
    asked = sum(t["asked"] for t in tallies)
    return sum(t[what] for t in tallies) / asked if asked else none


def judged(windows):
    """The lower of two shares: over the whole time, and over the last window."""
    why = next((t["why"] for t in reversed(windows) if t["why"]), "")
    return min(share(windows), share(windows[-1:])), share(windows, "refused", 0.0), max(t["worst_ms"] for t in windows), why


def complaints(result):
    for name, kinds in result.items():
        for kind, (kept, refused, _, why) in kinds.items():
            if kept < LEAST:
                yield f"{name} address: {kept:.0%} of {kind} calls answered, {refused:.0%} refused ({why})"
