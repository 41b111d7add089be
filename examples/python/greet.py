import rpcnet

with rpcnet.Client("localhost:8080") as client:
    print(client.call("greet", "Ada").decode())
