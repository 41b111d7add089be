"""A service that was written for grpcio, and now runs behind a node. Only the marked lines have changed.

    python3 -m grpc_tools.protoc -I. --python_out=. --grpc_python_out=. shop.proto
    python3 shop.py
"""

from collections.abc import Iterator
from concurrent import futures

import grpc
import rpcnet.grpc  # new
from shop_pb2 import GetItemRequest, Item, ListItemsRequest
from shop_pb2_grpc import ShopServicer, add_ShopServicer_to_server

PRICES = {"tea": 250, "coffee": 320, "cake": 410}


class Shop(ShopServicer):
    def GetItem(self, request: GetItemRequest, context: grpc.ServicerContext) -> Item:
        if request.name not in PRICES:
            context.abort(grpc.StatusCode.NOT_FOUND, f"we have no {request.name}")
        return Item(name=request.name, cents=PRICES[request.name])

    def ListItems(self, request: ListItemsRequest, context: grpc.ServicerContext) -> Iterator[Item]:
        for name, cents in PRICES.items():
            yield Item(name=name, cents=cents)


server = rpcnet.grpc.server(futures.ThreadPoolExecutor(max_workers=10))  # was grpc.server
add_ShopServicer_to_server(Shop(), server)
# was server.add_insecure_port("[::]:50051")
server.start()
server.wait_for_termination()
