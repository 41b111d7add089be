"""usage: calling_service.py SOCKET CA

A service for tests/system/local_calls.py. Its method ask_node calls reverse at localhost, and
answers with the result.
"""

import ctypes
import os
import subprocess
import sys

BUILD = os.environ.get("RPCNET_BUILD", "build/release")
lib = ctypes.CDLL(f"{BUILD}/sdk/app/librpcnet-app.so.0")
lib.rpcnet_app_open.restype = ctypes.c_void_p


@ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t)
def ask_node(call: int, params: int, length: int) -> None:
    command = [f"{BUILD}/tools/rpcnetctl", "call", "--to", "localhost", "--ca", sys.argv[2], "reverse", "-"]
    answer = subprocess.run(command, input=ctypes.string_at(params, length), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout
    lib.rpcnet_call_reply(ctypes.c_void_p(call), answer, ctypes.c_size_t(len(answer)))


app = ctypes.c_void_p(lib.rpcnet_app_open(sys.argv[1].encode(), None))
lib.rpcnet_app_unary(app, b"ask_node", ask_node)
sys.exit(lib.rpcnet_app_run(app))
