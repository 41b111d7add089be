#!/usr/bin/env python3
"""usage: tests/system/attach_kserve.py

An unchanged KServe serves a classifier of digits on two workers, behind rpcnet-attach, a director and a
gateway. KServe's own client calls it without retries, while both workers are redeployed. No call may
fail, and each result equals that of a local copy of the model. The first run downloads KServe.

example: tests/system/attach_kserve.py
"""
import asyncio
import collections
import importlib
import os
import random
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "model_server")]
from cases import case, fixture, main  # noqa: E402
from nodes import BUILD, PATIENCE_S, check, until  # noqa: E402
from python_site import other_packages  # noqa: E402
from two_workers import TwoWorkers  # noqa: E402

SERVICE = "inference.GRPCInferenceService"
CALLERS, CALLS_EACH = 8, 100  # each process of KServe answers at least this many


class Worker:
    def __init__(self, node, cluster):
        self.node, self.cluster = node, cluster
        self.start_server()
        self.start_attach()

    def start_server(self):
        self.server = self.cluster.serve(self.node, HERE / "model_server/digits.py")

    def start_attach(self):
        self.attach = self.cluster.serve(self.node, f"{BUILD}/attach/rpcnet-attach",
                                         "--grpc", "localhost:8081", "--concurrency", 2, "--unary", f"{SERVICE}/ModelInfer", "--unary", f"{SERVICE}/ModelReady")

    def redeploy(self):
        """In the guide's order. On SIGTERM, KServe unloads its models before it has finished its calls."""
        self.attach.process.terminate()
        check(self.attach.wait() == 0, self.attach.log())
        self.server.process.terminate()
        self.server.wait()
        self.start_server()
        self.start_attach()


@fixture(scope="module")
def cluster(shared_world):
    packages = other_packages(HERE / "model_server/requirements.txt")
    sys.path.insert(0, str(packages))
    sys.modules.pop("typing_extensions", None)  # pytest has loaded Debian's, which is too old for KServe
    os.environ.update(PYTHONPATH=str(packages), GRPC_ENABLE_FORK_SUPPORT="0")
    with TwoWorkers(shared_world, {"allow": ["inference.*"]}) as made:
        yield made


@fixture
def workers(cluster):
    made = [Worker(node, cluster) for node in cluster.workers]
    until(lambda: all("ModelInfer" in node.ctl("apps", "--json") for node in cluster.workers), 3 * PATIENCE_S, cluster.service_logs, 0.5)
    cluster.await_routes(f"{SERVICE}.ModelInfer", cluster.workers)
    return made


@case
async def both_workers_are_redeployed_under_load(cluster, workers):
    kserve, digits = importlib.import_module("kserve"), importlib.import_module("digits")
    wanted, answered, failures = digits.CLASSIFIER.predict(digits.IMAGES).tolist(), collections.Counter(), []

    def roll():
        for worker in *workers, None:
            until(lambda: failures or all(answered[w.server.process.pid] >= CALLS_EACH for w in workers), 3 * PATIENCE_S, "both workers answer")
            if worker and not failures:
                worker.redeploy()

    async def caller(client, rng):
        while not rolling.done() and not failures:
            at, images = rng.randrange(900, 1700), kserve.InferInput("image", [16, 64], "FP64")
            images.set_data_from_numpy(digits.IMAGES[at:at + 16])
            try:
                labels, pid = (await client.infer(kserve.InferRequest("digits", [images], request_id=str(at)))).outputs
                check(labels.as_numpy().tolist() == wanted[at:at + 16], f"wrong labels for the images from {at}")
                answered[int(pid.as_numpy()[0])] += 1
            except Exception as error:
                failures.append(error)

    async with kserve.InferenceGRPCClient(cluster.ways["director"].addr, channel_args=[("grpc.enable_retries", 0), ("grpc.enable_http_proxy", 0)]) as client:
        check(await client.is_model_ready("digits"), "the model is not ready")
        rolling = asyncio.ensure_future(asyncio.to_thread(roll))
        await asyncio.gather(rolling, *(caller(client, random.Random(seed)) for seed in range(CALLERS)))
    check(not failures, f"{len(failures)} calls failed: {failures[:1]}")
    check(len(answered) == 2 * len(workers), f"the calls by process: {answered}")
    return f"{answered.total()} calls, none failed"


if __name__ == "__main__":
    sys.exit(main(__doc__))
