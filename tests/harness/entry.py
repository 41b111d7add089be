"""The start of a test program, which runs itself again in the build environment."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.path.realpath(sys.argv[0])


def enter(crate: bool = False, stage: str | None = None, usage: bool = True) -> None:
    """Returns in the environment, at the top of the tree. crate: the program needs the published crate.
    stage: an option of tools/in-env. usage: --help prints the program's docstring; otherwise the program answers it."""
    if usage and {"-h", "--help"} & set(sys.argv):
        sys.exit(print(sys.modules["__main__"].__doc__, end=""))
    os.chdir(ROOT)
    if os.environ.get("RPCNET_IN_ENV"):
        return
    if crate:
        subprocess.run(["tests/interop/run", "--build"], check=True)
    options = [stage] if stage else ["--interop"] if crate else []
    # -B: the container would leave compiled modules in the tree that belong to root.
    os.execv("tools/in-env", ["tools/in-env", *options, "python3", "-B", PROGRAM, *sys.argv[1:]])
