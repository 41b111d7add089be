import rpcnet

service = rpcnet.Service()

@service.method
def greet(name: bytes) -> bytes:
    return b"Hello, " + name + b"!"

service.run()
