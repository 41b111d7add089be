"""A service with one place, for tests of what operators see of a queue."""

import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from nodes import PATIENCE_S, Node, until
from python_site import Program, use_package

SERVICE = """
import sys, time, rpcnet
service = rpcnet.Service(name="busy", calls=1)
@service.method(sys.argv[1])
def job(_: bytes) -> bytes:
    time.sleep(float(sys.argv[2]))
    return b""
service.run()
"""


@contextmanager
def one_place(node: Node, method: str, seconds: float) -> Iterator[None]:
    """Serves a method on the node. It runs one call at a time, and each takes that long."""
    with tempfile.TemporaryDirectory() as work:
        use_package(work)
        env = {**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock"}
        with Program(f"{work}/log", sys.executable, "-c", SERVICE, method, seconds, env=env) as service:
            until(lambda: f'"{method}"' in node.ctl("apps", "--json"), PATIENCE_S, lambda: f"{method} is served: {service.log()}")
            yield
