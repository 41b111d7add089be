"""usage: worker_service.py SOCKET works|fails|hangs METHOD...

A service for tests/system/bad_workers.py. Each method answers after 20 ms, fails at once, or never answers.
"""

import ctypes
import os
import queue
import sys
import threading
import time

lib = ctypes.CDLL(os.environ.get("RPCNET_BUILD", "build/release") + "/sdk/app/librpcnet-app.so.0")
HANDLER = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t)
lib.rpcnet_app_open.restype = ctypes.c_void_p
lib.rpcnet_app_open.argtypes = [ctypes.c_char_p, ctypes.c_void_p]
lib.rpcnet_app_unary.argtypes = [ctypes.c_void_p, ctypes.c_char_p, HANDLER]
lib.rpcnet_app_run.argtypes = [ctypes.c_void_p]
lib.rpcnet_call_reply.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_size_t]
lib.rpcnet_call_error.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
lib.rpcnet_call_on_cancel.argtypes = [ctypes.c_void_p, ctypes.c_void_p]
waiting = queue.SimpleQueue()


@HANDLER
def works(call, _params, _length):
    waiting.put((time.monotonic() + 0.02, call))


@HANDLER
def fails(call, _params, _length):
    lib.rpcnet_call_error(call, b"Internal error: no disk")


@ctypes.CFUNCTYPE(None, ctypes.c_void_p)
def cancelled(call: int) -> None:
    lib.rpcnet_call_error(call, b"cancelled")


@HANDLER
def hangs(call: int, _params: int, _length: int) -> None:
    lib.rpcnet_call_on_cancel(call, cancelled)


def answer_later():
    while True:
        due, call = waiting.get()
        if due > time.monotonic():
            time.sleep(max(0, due - time.monotonic()))
        lib.rpcnet_call_reply(call, b"done", 4)


threading.Thread(target=answer_later, daemon=True).start()
app = lib.rpcnet_app_open(sys.argv[1].encode(), None)
for method in sys.argv[3:]:
    lib.rpcnet_app_unary(app, method.encode(), {"works": works, "fails": fails, "hangs": hangs}[sys.argv[2]])
sys.exit(lib.rpcnet_app_run(app))
