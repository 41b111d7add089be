#!/usr/bin/env python3
"""usage: tests/system/embeddings.py [CASE...]

examples/embeddings/embed.py serves Xenova/all-MiniLM-L6-v2 in batches on two workers, behind a director
and a gateway. Each node has two lcores. Every result must equal that of a local model which gets one text
at a time, also while services are redeployed and killed. The first run downloads the model and its packages.

example: tests/system/embeddings.py
"""
import asyncio
import json
import os
import random
import signal
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "harness"))
from cases import case, fixture, main  # noqa: E402
from embedding_model import EXAMPLE, difference, local_embeddings, sentences, use_model  # noqa: E402
from nodes import PATIENCE_S, check, run, until  # noqa: E402
from two_workers import TwoWorkers  # noqa: E402

TEXTS = [*sentences(40, 1), "", "Ünïcödé 猫 🐈"]
LONG_TEXT = "longer than the model takes " * 200
CLIENTS, CALLS_EACH = 8, 40  # at once: more than the slots of all processes
# The example with a drain that a busy machine cannot outlast.
PATIENT = "import embed; embed.service._drain_s = 3600; embed.service.run()"
# The example in two processes, which print their id and the size of each batch.
WATCHED = """import embed, os
run = embed.model.run
embed.model.run = lambda names, feed: os.write(1, b"batch %d %d\\n" % (os.getpid(), len(feed["input_ids"]))) and run(names, feed)
embed.service.run(processes=2)"""


@fixture(scope="module")
def cluster(shared_world):
    use_model(shared_world.work)
    with TwoWorkers(shared_world) as made:
        made.serve(made.workers[0], sys.executable, "-B", "-c", PATIENT)
        made.serve(made.workers[1], sys.executable, "-B", "-c", WATCHED)
        until(lambda: all('"embed"' in node.ctl("apps", "--json") for node in made.workers), 3 * PATIENCE_S, made.service_logs, 0.5)
        made.await_routes("embed", made.workers)
        yield made


@fixture(scope="module")
def wanted(cluster):
    return dict(local_embeddings([*TEXTS, LONG_TEXT]))


@case
def curl_gets_the_local_results(cluster, wanted):
    def post(value):
        return json.loads(run("curl", "-sS", "--noproxy", "*", "--json", json.dumps(value), f"{cluster.ways['director'].addr}/embed"))

    check(post(["no", "text"])["code"] == "invalid_argument", "an array was taken for a text")
    return f"they differ by at most {max(difference(post(text), wanted[text]) for text in (*TEXTS[-3:], LONG_TEXT)):.1e}"


def batches_of(service):
    return [tuple(map(int, line.split()[1:])) for line in service.log().splitlines() if line.startswith("batch ")]


@case
async def a_redeployment_and_a_kill_fail_no_call(cluster, wanted):
    import rpcnet

    differences, services = [], [cluster.services[node][0] for node in cluster.workers]

    async def burst(disturb):
        texts = random.Random(len(differences)).choices(TEXTS, k=CLIENTS * CALLS_EACH)
        calls = [asyncio.create_task(clients[at % CLIENTS].call_json("embed", text)) for at, text in enumerate(texts)]
        poison = asyncio.create_task(clients[0].call_json("embed", "\ud800"))
        await asyncio.wait(calls, return_when=asyncio.FIRST_COMPLETED)
        disturb()
        differences.extend(difference(got, wanted[text]) for text, got in zip(texts, await asyncio.gather(*calls), strict=True))
        await asyncio.wait([poison])
        check(isinstance(poison.exception(), rpcnet.InvalidArgument), f"the text that cannot be read: {poison}")

    def redeploy():
        services[0].process.terminate()
        cluster.serve(cluster.workers[0], EXAMPLE)

    clients = [rpcnet.AsyncClient(cluster.director.addr, ca=f"{cluster.world.certs}/node.crt", server_name="localhost", timeout=5 * PATIENCE_S) for _ in range(CLIENTS)]
    await burst(redeploy)
    check(services[0].wait() == 0, services[0].log())
    pids, sizes = zip(*batches_of(services[1]), strict=True)
    check(len(set(pids)) == 2 and 1 < max(sizes) <= 32, f"the processes and their batches: {batches_of(services[1])}")
    await burst(lambda: os.kill(pids[0], signal.SIGKILL))
    return f"{len(differences)} results differ by at most {max(differences):.1e}, in batches of up to {max(sizes)}"


if __name__ == "__main__":
    sys.exit(main(__doc__))
