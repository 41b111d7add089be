"""usage: lying_service.py SOCKET DIRECTORY [PREFIX]

A service for tests/system/shell.py, whose words come from files. Liar.ask answers with DIRECTORY/answer, and its
description is DIRECTORY/description. Liar.plain is a method of the same service without a description.
Liar.context sends the entry "token" of the metadata and the trace's id back as metadata, and fails.
With PREFIX, it serves instead 250 methods with long names that begin with it.
"""

import ctypes
import os
import sys
from pathlib import Path

lib = ctypes.CDLL(os.environ.get("RPCNET_BUILD", "build/release") + "/sdk/app/librpcnet-app.so.0")
HANDLER = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t)
lib.rpcnet_app_open.restype = ctypes.c_void_p
lib.rpcnet_app_open.argtypes = [ctypes.c_char_p, ctypes.c_void_p]
lib.rpcnet_app_unary.argtypes = [ctypes.c_void_p, ctypes.c_char_p, HANDLER]
lib.rpcnet_app_run.argtypes = [ctypes.c_void_p]
lib.rpcnet_call_reply.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_size_t]
lib.rpcnet_call_error.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
lib.rpcnet_call_fail.argtypes = [ctypes.c_void_p, ctypes.c_int, ctypes.c_char_p]
lib.rpcnet_call_metadata.restype, lib.rpcnet_call_metadata.argtypes = ctypes.c_char_p, [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_void_p]
lib.rpcnet_call_trace.restype, lib.rpcnet_call_trace.argtypes = ctypes.c_void_p, [ctypes.c_void_p]
lib.rpcnet_call_add_metadata.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_char_p, ctypes.c_size_t]
NOT_FOUND = 5


def reply(call, name):
    data = Path(sys.argv[2], name).read_bytes()
    lib.rpcnet_call_reply(call, data, len(data))


@HANDLER
def ask(call, _params, _length):
    reply(call, "answer")


@HANDLER
def describe(call, params, length):
    if ctypes.string_at(params, length) == b"Liar.ask":
        reply(call, "description")
    else:
        lib.rpcnet_call_error(call, b"the method has no description")


@HANDLER
def context(call, _params, _length):
    trace = lib.rpcnet_call_trace(call)
    for key, value in (b"token", lib.rpcnet_call_metadata(call, b"token", None) or b""), (b"trace", ctypes.string_at(trace, 16).hex().encode() if trace else b""):
        lib.rpcnet_call_add_metadata(call, key, value, len(value))
    lib.rpcnet_call_fail(call, NOT_FOUND, b"nothing")


app = lib.rpcnet_app_open(sys.argv[1].encode(), None)
methods = [(b"Liar.rpcnet.describe", describe), (b"Liar.context", context), (b"Liar.plain", ask), (b"Liar.ask", ask)]
for method, handler in [(f"{sys.argv[3]}{n:01000}".encode(), ask) for n in range(250)] if sys.argv[3:] else methods:
    lib.rpcnet_app_unary(app, method, handler)
sys.exit(lib.rpcnet_app_run(app))
