"""Calls and serves the methods of rpcnet, through its C libraries.

    service = rpcnet.Service()

    @service.method
    def greet(name: bytes) -> bytes:
        return b"Hello, " + name + b"!"

    service.run()

and in another program:

    with rpcnet.Client("localhost:8080") as client:
        print(client.call("greet", b"Ada"))

`rpcnet-gen --lang python` makes classes, clients and a server for a typed service. `rpcnet.grpc` runs the servicers of grpcio.
"""

from rpcnet._native import VERSION as __version__
from rpcnet.batches import Batching
from rpcnet.call import Call, Caller, Items
from rpcnet.client import AsyncClient, Client
from rpcnet.errors import (
    Aborted,
    AlreadyExists,
    Cancelled,
    Code,
    DataLoss,
    DeadlineExceeded,
    Error,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    NotFound,
    OutOfRange,
    PermissionDenied,
    ResourceExhausted,
    ServiceError,
    Unauthenticated,
    Unavailable,
    Unimplemented,
    Unknown,
)
from rpcnet.metadata import Metadata
from rpcnet.options import CallOptions, ClientOptions, Servers, Worker
from rpcnet.places import Places
from rpcnet.service import Service
from rpcnet.streams import AsyncStream, Stream
from rpcnet.typed import AsyncTypedClient, TypedClient, TypedServer
from rpcnet.values import Err, Ok, SocketAddr, Some

__all__ = [
    "Aborted", "AlreadyExists", "AsyncClient", "AsyncStream", "AsyncTypedClient", "Batching", "Call", "CallOptions", "Caller", "Cancelled", "Client",
    "ClientOptions", "Code", "DataLoss", "DeadlineExceeded", "Err", "Error", "FailedPrecondition", "Internal", "InvalidArgument", "Items", "Metadata",
    "NotFound", "Ok", "OutOfRange", "PermissionDenied", "Places", "ResourceExhausted", "Servers", "Service", "ServiceError", "SocketAddr", "Some",
    "Stream", "TypedClient", "TypedServer", "Unauthenticated", "Unavailable", "Unimplemented", "Unknown", "Worker", "__version__",
]
