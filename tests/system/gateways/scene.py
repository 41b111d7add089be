"""What the tests of the gateway share: a director, a worker with two lcores and a Python service, and clients."""

import contextlib
import http.client
import json
import os
import re
import socket
import ssl
import struct
from pathlib import Path

import grpc
import h2.config
import h2.connection
import h2.events
from cases import fixture
from fleet import Fleet
from nodes import PATIENCE_S, check, until
from python_site import ROOT, generate_python, use_package
from sanitizers import SECTIONS

HERE = Path(__file__).resolve().parent


def same(got, wanted, what="it"):
    check(got == wanted, f"{what} is {got!r:.300}, and not {wanted!r:.300}")


def order(**fields):
    return json.dumps(fields).encode()


def envelope(message, flags=0, length=None):
    return struct.pack(">BI", flags, len(message) if length is None else length) + message


def messages(body):
    """The flags and the bytes of each envelope."""
    found = []
    while body:
        flags, length = struct.unpack(">BI", body[:5])
        found.append((flags, body[5:5 + length]))
        body = body[5 + length:]
    return found


class Scene(Fleet):
    """This process moves to the place of the gateways."""

    def __init__(self, world):
        super().__init__(world, [{"method": "*", "timeout": "1h", "tags": {"role": "worker"}}], **SECTIONS)
        self.layers.append({"tls": {"ca": self.ca}, "cluster": {"ca": self.ca}})
        site = use_package(world.work)
        for source in "examples/kv.rpc.rs", "tests/system/gateways/tally.rpc.rs":
            generate_python(ROOT / source, site)
        (site / "kv_server.py").symlink_to(ROOT / "examples/python/kv_server.py")
        trust = {"trusted_directors": ["dns:localhost"]}
        self.add_director(rpc=trust)
        self.worker = self.add_worker(rpc=trust, lcores={"count": 2})
        self.start().renew_service()
        self.place = world.place().move_in()
        self.gateway = self.another()
        until(lambda: post(self.gateway, "/t.T/Answer", order())[0] == 200, PATIENCE_S, "the gateway reaches the service")

    def renew_service(self):
        """Starts service.py, whose method Answer returns the new `service_name`."""
        self.service_name = f"service{len(self.services[self.worker])}"
        self.service = self.serve(self.worker, HERE / "service.py", f"{self.worker.directory}/run/app.sock", self.service_name)
        until(lambda: any(app["pid"] == self.service.process.pid for app in self.worker.ask("apps")["applications"]), PATIENCE_S,
              lambda: f"{self.service_name} attaches: {self.service.log()}")

    def another(self, *options, **more):
        return self.add_gateway(*options, place=self.place, **{"port": 9000 + 2 * len(self.gateways), **more}).start()

    @contextlib.contextmanager
    def own(self, *options, **more):
        """A gateway that has to drain at the end. It then checks that all its memory is returned."""
        gateway = self.another(*options, **more)
        try:
            yield gateway
            same(gateway.stop(), 0, f"the gateway's status ({gateway.log()[-300:]})")
        finally:
            gateway.end()


@fixture(scope="module")
def scene(shared_world, reports):
    os.environ["GRPC_VERBOSITY"] = "NONE"
    with Scene(shared_world) as made:
        yield made


# ---- clients ----

def connect(gateway, alpn="h2", cert=(), source=None):
    sock = socket.create_connection((gateway.host, gateway.port), PATIENCE_S, source and (source, 0))
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if not gateway.tls:
        return sock
    context = ssl.create_default_context(cafile=gateway.ca)
    context.set_alpn_protocols([alpn])
    if cert:
        context.load_cert_chain(*cert)
    return context.wrap_socket(sock, server_hostname="localhost")


def post(gateway, path, body, headers=(), verb="POST", **options):
    """Returns the status, the headers and the body of HTTP/1.1. A header that is None is left out."""
    with contextlib.closing(http.client.HTTPConnection("localhost")) as client:
        client.sock = connect(gateway, "http/1.1", **options)
        client.request(verb, path, body, {key: value for key, value in {"Content-Type": "application/json", **dict(headers)}.items() if value is not None})
        response = client.getresponse()
        return response.status, response.headers, response.read()


def channel(gateway, **options):
    all_options = list({"grpc.enable_http_proxy": 0, "grpc.use_local_subchannel_pool": 1, **options}.items())
    if not gateway.tls:
        return grpc.insecure_channel(gateway.addr, all_options)
    return grpc.secure_channel(gateway.addr, grpc.ssl_channel_credentials(Path(gateway.ca).read_bytes()), [*all_options, ("grpc.ssl_target_name_override", "localhost")])


def failure(function, *arguments, **options):
    """The error of a call of grpcio."""
    try:
        result = function(*arguments, **{"timeout": PATIENCE_S, **options})
        result = result if isinstance(result, bytes) else list(result)
    except grpc.RpcError as error:
        return error
    return check(False, f"the call has succeeded: {result!r:.100}")


def is_closed(sock):
    """Reads to the end."""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while sock.recv(1 << 16):
            pass
    return True


class Frames:
    """A client of HTTP/2 that does only what it is told. It gives no credit."""

    def __init__(self, gateway, **options):
        self.sock, self.events = connect(gateway, **options), []
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(header_encoding="latin-1"))
        self.h2.initiate_connection()
        self.awaits(h2.events.RemoteSettingsChanged)

    def flush(self):
        self.sock.sendall(self.h2.data_to_send())

    def open(self, path, body=None, headers=(), end=True):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"), (":path", path), ("content-type", "application/grpc"), *headers])
        if body is not None:
            self.h2.send_data(stream, body, end)
        return stream

    def read(self):
        self.flush()
        data = self.sock.recv(1 << 16)
        check(data, f"the connection is closed after {self.events[-3:]}")
        self.events += self.h2.receive_data(data)

    def awaits(self, kind, stream=None):
        while not (found := [e for e in self.events if isinstance(e, kind) and stream in (None, getattr(e, "stream_id", None))]):
            self.read()
        self.flush()
        return found[0]

    def goaway(self):
        """Its last stream and its code. h2 cannot read the frames that may follow."""
        self.flush()
        data = b""
        while not (found := re.search(rb"\0\0\x08\x07\0{5}(.{8})", data, re.DOTALL)):
            check(more := self.sock.recv(1 << 16), "the connection is closed without a GOAWAY")
            data += more
        return struct.unpack(">II", found[1])

    def status(self, stream):
        self.awaits(h2.events.StreamEnded, stream)
        headers = dict(pair for e in self.events if getattr(e, "stream_id", None) == stream for pair in getattr(e, "headers", ()))
        return int(headers["grpc-status"]), headers.get("grpc-message")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.sock.close()


def resident_bytes(gateway, field="VmRSS"):
    return 1024 * int(Path(f"/proc/{gateway.process.pid}/status").read_text(encoding="utf-8").split(f"{field}:")[1].split()[0])
