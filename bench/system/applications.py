"""Attaches bench/echo_app.c to a node."""
import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from servers import PATIENCE_S, Node

# servers.py has put tests/harness on the path.
from nodes import BUILD, until


@contextmanager
def attached(node: Any, cores: str = "1", delay_us: int = 0) -> Iterator[int]:
    """Yields the application's PID. It loads the library of the node's build, which earlier builds have outside sdk."""
    build = node.world.build
    env = {**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock", "LD_LIBRARY_PATH": f"{build}/sdk/app:{build}/app"}
    with subprocess.Popen(["taskset", "-c", cores, f"{BUILD}/bench/echo-app", str(delay_us)], env=env) as app:
        try:
            until(lambda: "app.echo" in json.dumps(node.try_ask("apps")), PATIENCE_S, f"the application attaches to {node.name}")
            yield app.pid
        finally:
            app.kill()


class WithApplication(Node):
    """A node and its application on one core. The time of both counts."""

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.stack = ExitStack()

    def start(self) -> None:
        super().start()
        self.app = self.stack.enter_context(attached(self.node, "0"))

    def stop(self) -> None:
        self.stack.close()
        super().stop()

    def pids(self) -> list[int]:
        return [*super().pids(), self.app]

    def busy_s(self) -> None:
        """An application does not report its busy time."""
