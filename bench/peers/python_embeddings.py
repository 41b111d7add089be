"""The servers of bench/embeddings: `python_embeddings.py rpcnet` or `python_embeddings.py mosec OPTION...`.

Both serve the function of examples/embeddings/embed.py as `embed`. Their method `constant` has the same messages and batches, without the model.
The file $MODEL_TIME has a 64-bit counter of the nanoseconds that the model has run.
"""
import mmap
import os
import sys
import time
from typing import Any

import embed
import mosec
import orjson

MAX_SIZE, MAX_WAIT_MS = 32, 5  # as in the example
VECTOR = embed.embed(["constant"])
RUN = embed.model.run
MODEL_NS = memoryview(mmap.mmap(os.open(os.environ["MODEL_TIME"], os.O_RDWR), 8)).cast("q")


def timed_run(*arguments: Any) -> Any:
    began_ns = time.thread_time_ns()
    outputs = RUN(*arguments)
    MODEL_NS[0] += time.thread_time_ns() - began_ns
    return outputs


embed.model.run = timed_run


def constant(texts: list[str]) -> list[list[float]]:
    return VECTOR * len(texts)


class Embed(mosec.Worker):
    def deserialize(self, data: bytes) -> Any:
        return orjson.loads(data)

    def serialize(self, data: Any) -> bytes:
        return orjson.dumps(data)

    def forward(self, data: list[str]) -> list[list[float]]:
        return embed.embed(data)


class Constant(Embed):
    def forward(self, data: list[str]) -> list[list[float]]:
        return constant(data)


def main() -> None:
    if sys.argv.pop(1) == "rpcnet":
        embed.service.batch(constant, max_size=MAX_SIZE, max_wait=MAX_WAIT_MS / 1000, takes="json", returns=orjson.dumps, idempotent=True)
        embed.service.run()
    else:
        server = mosec.Server()
        server.register_runtime({f"/{worker.__name__.lower()}": [mosec.Runtime(worker, max_batch_size=MAX_SIZE, max_wait_time=MAX_WAIT_MS, timeout=60)]
                                 for worker in (Embed, Constant)})
        server.run()


if __name__ == "__main__":
    main()
