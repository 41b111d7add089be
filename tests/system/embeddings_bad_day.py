#!/usr/bin/env python3
"""usage: tests/system/embeddings_bad_day.py

examples/embeddings/embed.py runs on two workers with two processes each, behind one director and a gateway, with default
settings. HTTP clients with a plain timeout call it in an open loop. In turn a process breaks, a worker's machine dies, the
load triples and the director restarts. Every answer must equal that of a local model. It takes about three minutes.

example: tests/system/embeddings_bad_day.py
"""
import asyncio
import json
import random
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main, note  # noqa: E402
from embedding_model import difference, local_embeddings, sentences, use_model  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import PATIENCE_S, check, until  # noqa: E402
from plain_http import post  # noqa: E402

TEXTS = [" ".join(sentences(6, seed)) for seed in range(40)]
LOAD, TIMEOUT_S, PHASE_S = 0.5, 5, 20
# The example, whose first process fails each batch while a file exists.
BREAKABLE = """import embed, os, sys
run = embed.model.run
def run_unless_broken(names, feed):
    if embed.service.process_index == 0 and os.path.exists(sys.argv[1]):
        raise RuntimeError("CUDA error: an illegal memory access was encountered")
    return run(names, feed)
embed.model.run = run_unless_broken
embed.service.run(processes=2)"""


class Users:
    def __init__(self, gateway):
        self.gateway, self.wanted, self.rng, self.most = gateway, dict(local_embeddings(TEXTS)), random.Random(1), 0

    async def succeeds(self, after_s=0):
        await asyncio.sleep(after_s)
        text = self.rng.choice(TEXTS)
        try:
            body = await asyncio.wait_for(post(self.gateway.addr, "embed", json.dumps(text).encode(), {"Content-Type": "application/json"}), TIMEOUT_S)
        except (TimeoutError, ConnectionError):
            return False
        self.most = max(self.most, difference(json.loads(body), self.wanted[text]))
        return True

    async def capacity(self):
        async def in_a_row():
            return sum([await self.succeeds() for _ in range(8)])

        began = time.monotonic()
        return sum(await asyncio.gather(*(in_a_row() for _ in range(64)))) / (time.monotonic() - began)

    async def phase(self, name, rate, trouble=lambda: None):
        """Returns how many calls have failed, and how many there were."""
        async def strike():
            await asyncio.sleep(2)
            await asyncio.to_thread(trouble)

        _, *results = await asyncio.gather(strike(), *(self.succeeds(self.rng.uniform(0, PHASE_S)) for _ in range(round(rate * PHASE_S))))
        note(f"{name}: {results.count(False)} of {len(results)} calls failed")
        return results.count(False), len(results)


def await_processes(fleet):
    until(lambda: all(node.ctl("apps", "--json").count('"embed"') >= 2 for node in fleet.workers), 3 * PATIENCE_S, fleet.service_logs, 0.5)
    fleet.await_routes("embed", fleet.workers)


@case
async def each_trouble_costs_few_calls(world):
    use_model(world.work)
    broken = Path(world.work, "broken")
    with Fleet(world, patient=False, limits=None) as fleet:
        fleet.add_director()
        workers = [fleet.add_worker(sys.executable, "-B", "-c", BREAKABLE, f"{broken}{number}") for number in range(2)]
        users = Users(fleet.add_gateway(place=world.place().move_in()))
        fleet.start()
        await_processes(fleet)
        note(f"the capacity is {(capacity := await users.capacity()):.0f} calls a second")
        rate = LOAD * capacity

        def lose_machine():
            workers[1].place.cut()
            workers[1].kill()
            fleet.services[workers[1]][-1].__exit__()

        failed = {"calm": await users.phase("calm", rate)}
        failed["process"] = await users.phase("a process breaks", rate, Path(f"{broken}0").touch)
        Path(f"{broken}0").unlink()
        failed["machine"] = await users.phase("a machine dies", rate, lose_machine)
        workers[1].place.mend()
        workers[1].start()
        fleet.serve(workers[1])
        await_processes(fleet)
        lost, calls = await users.phase("the load triples", 3 * rate)
        failed["restart"] = await users.phase("the director restarts", rate, lambda: fleet.restart(fleet.director, 1))
    check(failed["calm"][0] == 0 and all(lost <= calls / 20 for lost, calls in failed.values()), f"too many calls have failed: {failed}")
    check(calls - lost >= 0.7 * capacity * PHASE_S, "the goodput has collapsed under the overload")
    return f"the answers differ by at most {users.most:.1e}"


if __name__ == "__main__":
    sys.exit(main(__doc__))
