"""The services and the callers of tests/system/grpc_servicers.py."""
import collections
import os
import re
import sys
from functools import cached_property
from pathlib import Path

import grpc
import rpcnet
from nodes import PATIENCE_S, until
from python_site import Program

HERE = Path(__file__).resolve().parent
STYLES = ("plain", "aio", "mixed", "plain-intercepted", "aio-intercepted", "mixed-intercepted")
KINDS = {"Unary": "unary_unary", "Download": "unary_stream", "Upload": "stream_unary", "Chat": "stream_stream", "Forgotten": "unary_unary"}

Outcome = collections.namedtuple("Outcome", "code details responses headers trailers")


def _own(entries):
    """Leaves out what a transport adds."""
    return [(key, value if isinstance(value, bytes) else value.encode()) for key, value in entries or () if key.startswith(("x-", "grpc-status-details"))]


class Standard:
    """Calls with grpcio."""

    def __init__(self, channel):
        self.channel = channel

    def start(self, path, kind, requests, metadata=(), timeout=PATIENCE_S):
        method, argument = getattr(self.channel, kind)(path), requests[0] if kind.startswith("unary") else iter(requests)
        return (method.future if kind.endswith("unary") else method)(argument, metadata=metadata, timeout=timeout)

    def outcome(self, path, kind, requests, metadata=()):
        call, responses = self.start(path, kind, requests, metadata), []
        try:
            responses.extend([call.result()] if kind.endswith("unary") else call)
        except grpc.RpcError:
            pass
        return Outcome(call.code().name, call.details() or "", responses, _own(call.initial_metadata()), _own(call.trailing_metadata()))


class Native:
    """Calls with rpcnet's own client, which sees a trailer as an entry with a prefix."""

    def __init__(self, client):
        self.client = client

    def outcome(self, path, kind, requests, metadata=()):
        name, entries, responses, code, details = path[1:].replace("/", "."), rpcnet.Metadata(), [], "OK", ""
        try:
            if kind == "unary_unary":
                responses.append(self.client.call(name, requests[0], metadata=metadata, response_metadata=entries))
            else:
                responses.extend(self.client.stream(name, requests, metadata=metadata, response_metadata=entries, timeout=PATIENCE_S))
        except rpcnet.Error as error:
            code, details = error.code.name, str(error)
        trailers = [(key.removeprefix("trailer-"), value) for key, value in entries.pairs if key.startswith("trailer-")]
        return Outcome(code, details, responses, _own(entries.pairs), _own(trailers))


class Stage:
    """It starts each of its parts when a case first needs it."""

    def __init__(self, cluster):
        self.cluster, self.programs, self.gateways = cluster, [], cluster.gateways
        self.work, self.worker, self.director = Path(cluster.world.work), cluster.workers[0], cluster.director

    def socket(self, node=None):
        return f"{(node or self.worker).directory}/run/app.sock"

    def program(self, *command, node=None):
        self.programs.append(Program(self.work / f"program-{len(self.programs)}.log", *command, cwd=self.work,
                                     env={**os.environ, "RPCNET_APP_SOCKET": self.socket(node)}))
        return self.cluster.enter_context(self.programs[-1])

    def native(self, node):
        return Native(self.cluster.enter_context(rpcnet.Client(node.addr, ca=f"{self.cluster.world.certs}/node.crt", server_name="localhost", timeout=PATIENCE_S)))

    def standard(self, address):
        return Standard(self.cluster.enter_context(grpc.insecure_channel(address, options=[("grpc.enable_http_proxy", 0)])))

    @cached_property
    def callers(self):
        direct, forwarded = self.gateways
        return {"librpcnet directly": self.native(self.worker), "librpcnet through the director": self.native(self.director),
                "grpcio directly": self.standard(direct.addr), "grpcio through the director": self.standard(forwarded.addr)}

    def await_method(self, path, kind):
        """Waits until the lcores of the worker have the method, and the director has the worker."""
        for caller in self.callers.values():
            until(lambda c=caller: all(c.outcome(path, kind, [b""]).code not in ("UNIMPLEMENTED", "UNAVAILABLE") for _ in range(8)), PATIENCE_S, f"{path} is served")

    @cached_property
    def probe(self):
        program = self.program(sys.executable, HERE / "probe.py", "rpcnet", *STYLES)
        program.awaits("serves", len(STYLES))
        self.await_method(f"/probe.{STYLES[-1]}/Chat", KINDS["Chat"])
        return program

    @cached_property
    def originals(self):
        """For each style, a caller of the same servicer on a server of grpcio."""
        program = self.program(sys.executable, HERE / "probe.py", "grpcio", *STYLES)
        program.awaits("serves", len(STYLES))
        return {style: self.standard(f"127.0.0.1:{port}") for style, port in re.findall(r"serves (\S+) (\d+)", program.log())}
