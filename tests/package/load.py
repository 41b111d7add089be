"""usage: load.py FOLDER DIRECTOR

For production.sh: calls greet with the client's folder, natively and through the gateway, until the file "stop" exists.
Prints a line for each call: its way, and "ok" with the worker and the caller's name, or "failed".
"""
import http.client
import json
import os
import ssl
import sys
import threading
from pathlib import Path

import rpcnet

os.chdir(sys.argv[1])
native = rpcnet.Client(Path("servers").read_text(encoding="utf-8").strip(), ca="ca.crt", cert="client.crt", key="client.key")
tls = ssl.create_default_context(cafile="ca.crt")
tls.load_cert_chain("client.crt", "client.key")
own = threading.local()


def by_gateway(method, request):
    own.connection = getattr(own, "connection", None) or http.client.HTTPSConnection(sys.argv[2], 8443, context=tls, timeout=60)
    own.connection.request("POST", f"/{method}", json.dumps(request), {"Content-Type": "application/json"})
    return json.load(own.connection.getresponse())


def keep_calling(way, call):
    while not Path("stop").exists():
        try:
            outcome = f"ok {call('where', {})['where']}"
        except Exception as error:
            outcome, own.connection = f"failed {error!r}", None
        os.write(1, f"{way} {outcome}\n".encode())


for arguments in [("native", native.call_json), ("gateway", by_gateway)] * 4:
    threading.Thread(target=keep_calling, args=arguments).start()
