"""A worker whose jobs take time. docs/guide/jobs.md explains it, and tools/demo --jobs runs it.

usage: python3 worker.py [SECONDS OF LOADING]
"""

import json
import logging
import math
import sys
import time
from collections.abc import Iterator

import rpcnet

service = rpcnet.Service(concurrency=2, drain=60)


@service.stream
def render(items: rpcnet.Items[bytes]) -> Iterator[str]:
    """The caller sends the job, and then its input in pieces. It gets the progress, and last the result."""
    job = json.loads(next(items))
    logging.info("began %s", job["name"])
    try:
        data = b"".join(items)
        steps = math.ceil(job["seconds"] / 0.5)
        for step in range(steps):
            yield json.dumps({"progress": step / steps})  # a cancelled job ends here
            time.sleep(job["seconds"] / steps)  # your work goes here
        yield json.dumps({"progress": 1, "result": len(data)})
    finally:
        logging.info("ended %s", job["name"])


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(created).4f %(message)s")
    time.sleep(float(sys.argv[1]) if len(sys.argv) > 1 else 0)  # load your model here: no job comes before `run`
    logging.info("loaded model")
    service.run()
