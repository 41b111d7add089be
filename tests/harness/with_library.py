"""The start of a test program that calls with librpcnet. Importing this module answers --help, runs the
program again in the build environment, and loads the library of the build for examples/rpcnet.py."""

import ctypes
import sys

from entry import ROOT, enter
from nodes import BUILD

enter()
sys.path.insert(0, str(ROOT / "examples"))
ctypes.CDLL(f"{BUILD}/sdk/client/librpcnet.so.0")
import rpcnet  # noqa: E402, F401
