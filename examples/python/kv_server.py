"""Serves examples/kv.rpc.rs. First: rpcnet-gen --lang python --input examples/kv.rpc.rs --output examples/python"""

from collections.abc import AsyncIterator

import rpcnet
from kv import Entry, GetRequest, KvError, KvServer, PutRequest, ScanRequest


class Store(KvServer):
    def __init__(self) -> None:
        self.entries: dict[str, Entry] = {}

    async def get(self, request: GetRequest, call: rpcnet.Call) -> Entry:
        if not request.key:
            raise KvError.EmptyKey().with_code(rpcnet.Code.INVALID_ARGUMENT)
        if request.key not in self.entries:
            raise KvError.NotFound(request.key).with_code(rpcnet.Code.NOT_FOUND)
        return self.entries[request.key]

    async def put(self, request: PutRequest, call: rpcnet.Call) -> Entry:
        if not request.key:
            raise KvError.EmptyKey().with_code(rpcnet.Code.INVALID_ARGUMENT)
        version = self.entries[request.key].version if request.key in self.entries else 0
        if request.if_version is not None and request.if_version != version:
            raise KvError.Conflict(expected=request.if_version, found=version).with_code(rpcnet.Code.ABORTED)
        self.entries[request.key] = Entry(request.key, request.value, version + 1)
        return self.entries[request.key]

    async def scan(self, requests: AsyncIterator[ScanRequest], call: rpcnet.Call) -> AsyncIterator[Entry | KvError]:
        async for request in requests:
            keys = sorted(key for key in self.entries if key.startswith(request.prefix))
            for key in keys[:request.limit or None]:
                yield self.entries[key]
            if not keys:
                yield KvError.NotFound(request.prefix)


if __name__ == "__main__":
    rpcnet.Service(Store()).run()
