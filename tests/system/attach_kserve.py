#!/usr/bin/env python3
"""usage: tests/system/attach_kserve.py

An unchanged KServe serves a classifier of digits on two workers, behind rpcnet-attach, a director and a
gateway. KServe's own client calls it without retries, while both workers are redeployed. No call may
fail, and each result equals that of a local copy of the model. The first run downloads KServe.

example: tests/system/attach_kserve.py
"""
import asyncio
import collections
import contextlib
import importlib
import os
import random
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs"), str(HERE / "model_server")]
from cases import report  # noqa: E402
from entry import enter  # noqa: E402
from gateway import Gateway  # noqa: E402
from nodes import BUILD, PATIENCE_S, World, check, until  # noqa: E402
from python_site import Program, other_packages, use_package  # noqa: E402

SERVICE = "inference.GRPCInferenceService"
CALLERS, CALLS_EACH = 8, 100  # each process of KServe answers at least this many


class Worker:
    def __init__(self, node, stack):
        self.node, self.stack = node, stack
        self.start_server()
        self.start_attach()

    def program(self, name, *command):
        return self.stack.enter_context(Program(f"{self.node.directory}-{name}.log", *self.node.place.enter, *command))

    def start_server(self):
        self.server = self.program("kserve", sys.executable, HERE / "model_server/digits.py")

    def start_attach(self):
        self.attach = self.program("attach", "env", f"RPCNET_APP_SOCKET={self.node.directory}/run/app.sock", f"{BUILD}/attach/rpcnet-attach",
                                   "--grpc", "localhost:8081", "--concurrency", 2, "--unary", f"{SERVICE}/ModelInfer", "--unary", f"{SERVICE}/ModelReady")

    def redeploy(self):
        """In the guide's order. On SIGTERM, KServe unloads its models before it has finished its calls."""
        self.attach.process.terminate()
        check(self.attach.wait() == 0, self.attach.log())
        self.server.process.terminate()
        self.server.wait()
        self.start_server()
        self.start_attach()


async def under_load(gateway, workers):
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

    async with kserve.InferenceGRPCClient(gateway.addr, channel_args=[("grpc.enable_retries", 0), ("grpc.enable_http_proxy", 0)]) as client:
        check(await client.is_model_ready("digits"), "the model is not ready")
        rolling = asyncio.ensure_future(asyncio.to_thread(roll))
        await asyncio.gather(rolling, *(caller(client, random.Random(seed)) for seed in range(CALLERS)))
    check(not failures, f"{len(failures)} calls failed: {failures[:1]}")
    check(len(answered) == 2 * len(workers), f"the calls by process: {answered}")
    return f": {answered.total()} calls, none failed"


def main():
    enter()
    packages = other_packages(HERE / "model_server/requirements.txt")
    with World() as world, contextlib.ExitStack() as stack:
        use_package(world.work)
        sys.path.insert(0, str(packages))
        os.environ.update(PYTHONPATH=str(packages), GRPC_ENABLE_FORK_SUPPORT="0")
        cluster = importlib.import_module("rig").Cluster(world)
        workers = [Worker(node, stack) for node in cluster.workers]
        until(lambda: all("ModelInfer" in node.ctl("apps", "--json") for node in cluster.workers), 3 * PATIENCE_S, world.logs, 0.5)
        until(lambda: len(cluster.director.ask("workers", f"{SERVICE}.ModelInfer")["workers"]) == 2, PATIENCE_S, "the director knows the model")
        gateway = Gateway(world, world.places[-1], [cluster.director], allow=["inference.*"]).start()
        return not report("both workers are redeployed under load", under_load, gateway, workers, more=str, logs=world.logs)


sys.exit(main())
