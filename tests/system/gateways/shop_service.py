"""usage: shop_service.py SOCKET

A servicer of grpcio for examples/grpc/shop.proto, with grpcio's reflection. It prints the name of each item that is asked for.
"""

import sys
from concurrent import futures

import grpc
import rpcnet.grpc
from grpc_reflection.v1alpha import reflection
from shop_pb2 import Item
from shop_pb2_grpc import ShopServicer, add_ShopServicer_to_server

PRICES = {"tea": 250, "coffee": 320, "cake": 410}


class Shop(ShopServicer):
    def GetItem(self, request, context):
        print(f"asked for {request.name}", flush=True)
        if request.name not in PRICES:
            context.abort(grpc.StatusCode.NOT_FOUND, f"we have no {request.name}")
        return Item(name=request.name, cents=PRICES[request.name])

    def ListItems(self, request, context):
        for name, cents in PRICES.items():
            yield Item(name=name, cents=cents)


server = rpcnet.grpc.server(futures.ThreadPoolExecutor(10), socket=sys.argv[1])
add_ShopServicer_to_server(Shop(), server)
reflection.enable_server_reflection(["shop.v1.Shop", reflection.SERVICE_NAME], server)
server.start()
server.wait_for_termination()
