"""usage: bank.py SOCKET DIRECTORY SERVICE...

Serves the typed services that tests/system/gateway_calls.py has generated in DIRECTORY, whose name is their version.
A payer's number is always below the payee's. It prints each order for which that is not so.
"""

import importlib
import sys
from pathlib import Path

import rpcnet

sys.path.insert(0, sys.argv[2])


def server_of(name):
    api = importlib.import_module(name.lower())

    def receipt(order):
        if order.payee != order.payer + 1:
            print("wrong", order, flush=True)
        return api.Receipt(payer=order.payer, payee=order.payee, version=Path(sys.argv[2]).name)

    class Server(getattr(api, f"{name}Server")):
        async def pay(self, request, call):
            return receipt(request)

        async def pay_each(self, requests, call):
            async for request in requests:
                yield receipt(request)

    return Server()


rpcnet.Service(*map(server_of, sys.argv[3:]), socket=sys.argv[1], drain=120, wait=120).run()
