"""A gRPC server for tests/package/units.sh. Its method /shop/Get returns the request."""

from concurrent.futures import ThreadPoolExecutor

import grpc

server = grpc.server(ThreadPoolExecutor(2))
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("shop", {"Get": grpc.unary_unary_rpc_method_handler(lambda request, _: request)})])
server.add_insecure_port("0.0.0.0:50051")
server.start()
server.wait_for_termination()
