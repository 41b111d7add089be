"""The start of a test program that calls with librpcnet. Importing this module answers --help, runs the
program again in the build environment, and loads the library of the build for examples/rpcnet.py."""

import ctypes
import os
import sys
from pathlib import Path

from nodes import BUILD

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = Path(sys.argv[0]).resolve()

if {"-h", "--help"} & set(sys.argv):
    sys.exit(print(sys.modules["__main__"].__doc__))
os.chdir(ROOT)
if not os.environ.get("RPCNET_IN_ENV"):
    os.execv("tools/in-env", ["tools/in-env", str(PROGRAM), *sys.argv[1:]])
sys.path.insert(0, str(ROOT / "examples"))
ctypes.CDLL(f"{BUILD}/sdk/client/librpcnet.so.0")
import rpcnet  # noqa: E402, F401
