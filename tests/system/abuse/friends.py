"""Honest clients beside an attack (tests/system/programs/friend.c): the share of their calls that was
answered in time."""

import asyncio
import json
import signal

KINDS = ("small", "large", "streaming", "new")
LEAST = 0.9
FEWEST = 3  # answers of each kind during an attack


class Friends:
    """The honest clients of the place (place.honest), all running."""

    def __init__(self):
        self.clients, self.readers, self.windows = {}, [], 1
        self.reports = {}  # the last line of each client

    @classmethod
    async def start(cls, place, slow):
        found = cls()
        for name, before, own in place.honest:
            found.clients[name] = await asyncio.create_subprocess_exec(
                "nice", "-n", "-10", *before, f"{place.build}/tests/system/friend", f"{place.addr[0]}:{place.addr[1]}", own, str(slow), stdout=asyncio.subprocess.PIPE)  # fmt: skip
        for name, client in found.clients.items():
            found.reports[name] = await client.stdout.readline()  # it has its connections, and is ready
            found.readers.append(asyncio.create_task(found.read(name)))
        return found

    async def read(self, name):
        async for line in self.clients[name].stdout:
            self.reports[name] = line
        await self.clients[name].wait()

    def signal(self, number):
        for client in self.clients.values():
            if client.returncode is None:
                client.send_signal(number)

    def begin_window(self):
        self.windows += 1
        self.signal(signal.SIGUSR1)

    def so_far(self):
        """name -> kind -> share answered, share refused, worst_ms, why. A call under way counts as
        not answered."""
        return {name: {k: judged([w[k] for w in json.loads(line)]) if line else (0.0, 0.0, 0.0, "no connection") for k in KINDS} for name, line in self.reports.items()}

    def are_served(self):
        """Whether there is no complaint, and enough calls of the newest window are answered."""
        newest = [json.loads(line or "[]")[self.windows - 1 :] for line in self.reports.values()]
        return all(w and all(w[0][k]["good"] >= FEWEST for k in KINDS) for w in newest) and not any(complaints(self.so_far()))

    async def result(self):
        self.signal(signal.SIGTERM)
        await asyncio.gather(*self.readers)
        return self.so_far()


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
