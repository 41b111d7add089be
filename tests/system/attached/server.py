"""usage: server.py ADDRESS SERVICE NAME SETTINGS

A server of grpcio that knows nothing of rpcnet. SETTINGS is JSON, with the keys of `settings` below. It is NOT_SERVING while the
file NAME.sick exists, and stops gracefully at SIGTERM.

  Job, Again  print "began REQUEST", wait for the file REQUEST or `all` unless the request is empty, and return NAME.
              The descriptor marks Again as idempotent
  Look        returns the call's metadata
  Chat        sends its headers, and then returns each message
  Download    sends as many pieces as the request says, and prints "sent" for each
  Upload      waits for the file `all`, and returns the number of bytes
"""
import json
import os
import signal
import sys
import time
from concurrent import futures

import grpc
from google.protobuf import descriptor_pb2

ADDRESS, SERVICE, NAME = sys.argv[1:4]
PIECE = bytes(250_000)
settings = {"reflection": "v1", "health": True, "threads": 16, "options": {}, "without": None} | json.loads(sys.argv[4])


def await_file(name, context):
    while name and not os.path.exists(name) and not os.path.exists("all") and context.is_active():
        time.sleep(0.01)


def job(request, context):
    if request:
        os.write(1, b"began %s\n" % request)
        await_file(request, context)
        os.write(1, b"ended %s\n" % request)
    return NAME.encode()


def chat(requests, context):
    context.send_initial_metadata([("x-first", "1")])
    yield from requests


def download(request, _):
    for _ in range(int(request)):
        yield PIECE
        os.write(1, b"sent\n")


def upload(requests, context):
    await_file("all", context)
    return b"%d" % sum(map(len, requests))


methods = {"Job": grpc.unary_unary_rpc_method_handler(job), "Again": grpc.unary_unary_rpc_method_handler(job),
           "Look": grpc.unary_unary_rpc_method_handler(lambda _, context: repr(list(map(tuple, context.invocation_metadata()))).encode()),
           "Chat": grpc.stream_stream_rpc_method_handler(chat), "Download": grpc.unary_stream_rpc_method_handler(download),
           "Upload": grpc.stream_unary_rpc_method_handler(upload)}
methods.pop(settings["without"], None)


def field(number, value):
    """For 16,383 bytes at most."""
    return bytes([number << 3 | 2, len(value) & 127 | 128, len(value) >> 7]) + value


def reflect(requests, _):
    """Debian lacks grpcio's package for this. tests/system/attach_go.py has the reflection of grpc-go."""
    package, _, name = SERVICE.rpartition(".")
    file = descriptor_pb2.FileDescriptorProto(package=package, service=[{"name": "Unlisted", "method": [{"name": "Job"}]}, {"name": name, "method": [
        {"name": method, "client_streaming": handler.request_streaming, "server_streaming": handler.response_streaming,
         "options": {"idempotency_level": "IDEMPOTENT"} if method == "Again" else None} for method, handler in methods.items()]}])
    for request in requests:
        yield field(6, field(1, field(1, SERVICE.encode()))) if request[0] >> 3 == 7 else field(4, field(1, file.SerializeToString()))


def check(request, context):
    if request[2:].decode() not in ("", SERVICE):
        context.abort(grpc.StatusCode.NOT_FOUND, "unknown service")
    return b"\x08\x02" if os.path.exists(f"{NAME}.sick") else b"\x08\x01"


services = {SERVICE: methods, f"grpc.reflection.{settings['reflection']}.ServerReflection": {"ServerReflectionInfo": grpc.stream_stream_rpc_method_handler(reflect)},
            "grpc.health.v1.Health": {"Check": grpc.unary_unary_rpc_method_handler(check)} if settings["health"] else {}}
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
server = grpc.server(futures.ThreadPoolExecutor(settings["threads"]), [grpc.method_handlers_generic_handler(*pair) for pair in services.items()],
                     options=list(settings["options"].items()))
server.add_insecure_port(ADDRESS)
server.start()
os.write(1, b"listens\n")
signal.sigwait([signal.SIGTERM])
server.stop(3600).wait()
