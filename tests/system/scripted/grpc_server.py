"""The service that journal.py describes, as a plain server of grpcio for rpcnet-attach. The first argument is its address."""
import contextlib
import functools
import itertools
import os
import sys
import time
from concurrent import futures

import grpc
from journal import POLL_S, digest, write

ADDRESS, NAME, PLACES, UNARY, AGAIN, STREAM = sys.argv[1:]
numbers = itertools.count(1)


def is_cut(context):
    """grpcio ends the requests of a cancelled call normally, and reports the cancellation with its next event. A call to the
    server itself passes through the same queue of events."""
    with contextlib.suppress(grpc.RpcError):
        itself.unary_unary("/no/method")(b"")
    return not context.is_active()


def run(method, requests, context):
    pairs, number, ended = context.invocation_metadata(), next(numbers), "cancelled"
    metadata, left = dict(pairs), context.time_remaining()
    name = f"{metadata.get('id', '?')} {number}"
    write("began", name, method, -1 if left > 1e9 else int(left * 1000), metadata["rpcnet-caller-address"],
          "".join(f"{value}," for key, value in pairs if key == "rpcnet-caller-name") or "-")
    try:
        context.send_initial_metadata([("by", f"{NAME}/{number}")])
        for request in requests:
            write("item", name, digest(request))
            yield request
        if method == STREAM and is_cut(context):
            return
        write("whole", name)
        time.sleep(int(metadata["work"]) / 1000)
        while metadata["then"] == "wait" and not os.path.exists(f"{metadata['id']}.go"):
            if not context.is_active():
                return
            time.sleep(POLL_S)
        ended = "failed" if metadata["then"] == "fail" else "answered"
        if ended == "failed":
            context.abort(grpc.StatusCode.ABORTED, "as ordered")
    finally:
        write("ended", name, ended)


def unary(method, request, context):
    return b"".join(run(method, [request], context))


server = grpc.server(futures.ThreadPoolExecutor(2 * int(PLACES)), [grpc.method_handlers_generic_handler(UNARY.removesuffix(".unary"), {
    "unary": grpc.unary_unary_rpc_method_handler(functools.partial(unary, UNARY)),
    "again": grpc.unary_unary_rpc_method_handler(functools.partial(unary, AGAIN)),
    "stream": grpc.stream_stream_rpc_method_handler(functools.partial(run, STREAM)),
})])
server.add_insecure_port(ADDRESS)
itself = grpc.insecure_channel(ADDRESS)
server.start()
server.wait_for_termination()
