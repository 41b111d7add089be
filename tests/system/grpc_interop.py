#!/usr/bin/env python3
"""gRPC's own interop client runs its 14 cases that need no cloud credentials. It calls gRPC's own Python servicer, which
runs behind a node, through rpcnet-gateway with TLS: directly, and through a director. Both are in Debian's source
package grpc, which the first run downloads to build/grpc-interop.

example: tests/system/grpc_interop.py '*ping_pong*'
"""
import contextlib
import hashlib
import importlib
import os
import sys
import tarfile
import urllib.request
from pathlib import Path
from unittest import mock

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "harness"))
from cases import case, command_line, each, fixture, main  # noqa: E402
from entry import ROOT  # noqa: E402
from nodes import BUILD, PATIENCE_S, check, run, until  # noqa: E402
from python_site import Program, use_package  # noqa: E402
from two_workers import TwoWorkers  # noqa: E402

SOURCE = "pool/main/g/grpc/grpc_1.51.1.orig.tar.gz"
SHA256 = "b55696fb249669744de3e71acc54a9382bea0dce7cd5ba379b356b12b82d4229"
ARCHIVE = ROOT / "build/grpc-interop" / Path(SOURCE).name
PROTOS = [f"src/proto/grpc/testing/{name}.proto" for name in ("empty", "messages", "test")]
PROGRAMS = "src/python/grpcio_tests"
CASES = ["empty_unary", "large_unary", "client_streaming", "server_streaming", "ping_pong", "empty_stream", "cancel_after_begin", "cancel_after_first_response",
         "timeout_on_sleeping_server", "custom_metadata", "status_code_and_message", "special_status_message", "unimplemented_method", "unimplemented_service"]

SERVER = """
from concurrent import futures
import rpcnet.grpc
from src.proto.grpc.testing import test_pb2_grpc
from tests.interop import service

server = rpcnet.grpc.server(futures.ThreadPoolExecutor(max_workers=10))
test_pb2_grpc.add_TestServiceServicer_to_server(service.TestService(), server)
server.start()
print("serving", flush=True)
server.wait_for_termination()
"""


def download():
    if ARCHIVE.exists() and hashlib.sha256(ARCHIVE.read_bytes()).hexdigest() == SHA256:
        return
    mirror = run("bash", "-c", 'source "$0" && rn_mirror', ROOT / "tools/lib/env.sh").strip()
    check(mirror, "apt knows no Debian archive: set RPCNET_MIRROR")
    with urllib.request.urlopen(f"{mirror.rstrip('/')}/{SOURCE}", timeout=PATIENCE_S) as response:
        data = response.read()
    check(hashlib.sha256(data).hexdigest() == SHA256, f"{SOURCE} of {mirror} has another checksum")
    ARCHIVE.parent.mkdir(parents=True, exist_ok=True)
    ARCHIVE.write_bytes(data)


def unpack(work):
    """Returns the directories from which the programs import."""
    with tarfile.open(ARCHIVE, "r|gz") as archive:
        for member in archive:
            member.name = member.name.partition("/")[2]
            if member.name in PROTOS or member.name.startswith((f"{PROGRAMS}/tests/interop/", f"{PROGRAMS}/tests/unit/test_common.py")):
                archive.extract(member, work, filter="data")
    run("protoc", "--plugin=protoc-gen-grpc_python=/usr/bin/grpc_python_plugin", "-I.", "--python_out=.", "--grpc_python_out=.", "--descriptor_set_out=test.pb",
        *PROTOS, cwd=work)
    return [str(work), f"{work}/{PROGRAMS}"]


@contextlib.contextmanager
def servicer(work):
    with Program(f"{work}/servicer.log", sys.executable, "-B", "-c", SERVER, cwd=work) as program:
        program.awaits("serving")
        yield


@contextlib.contextmanager
def official_server(work):
    """It has no reflection."""
    with (Program(f"{work}/server.log", sys.executable, "-B", "-m", "tests.interop.server", "--port=50051", cwd=work),
          Program(f"{work}/attach.log", ROOT / BUILD / "attach/rpcnet-attach", "--grpc=localhost:50051", f"--descriptor-set={work}/source/test.pb") as attach):
        attach.awaits("attached")
        yield


@fixture(scope="module")
def cluster(shared_world):
    download()
    work = shared_world.work
    site, theirs = use_package(work), unpack(Path(work, "source"))
    sys.path[:0] = theirs
    with TwoWorkers(shared_world, {"tls": True, "allow": ["grpc.testing.*"]}) as made:
        os.environ.update(PYTHONPATH=":".join([str(site), *theirs]), RPCNET_APP_SOCKET=f"{made.workers[0].directory}/run/app.sock",
                          GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=made.ca, no_grpc_proxy=made.place.ip4)
        made.enter_context((official_server if "--attach" in sys.argv else servicer)(work))
        with importlib.import_module("rpcnet").Client(made.addr, ca=made.ca, server_name="localhost", timeout=PATIENCE_S) as client:
            until(lambda: all(b"TestService.UnimplementedCall" in client.call("rpcnet.describe") for _ in range(4)), PATIENCE_S, "the director knows the methods")
        yield made


@fixture(scope="module")
def official_client(cluster):
    """It imports Google's library for credentials, which only its other four cases use."""
    importlib.import_module("google").auth = sys.modules["google.auth"] = sys.modules["google.auth.transport"] = mock.NonCallableMock()
    return importlib.import_module("tests.interop.client")


@case
@each("name", CASES)
@each("way", ["direct", "director"])
def interop(cluster, official_client, way, name):
    gateway = cluster.ways[way]
    with mock.patch("sys.argv", ["client", f"--server_host={gateway.host}", f"--server_port={gateway.port}", "--use_tls=true", "--server_host_override=localhost",
                                 f"--test_case={name}"]):
        official_client.test_interoperability()


if __name__ == "__main__":
    parser = command_line(__doc__)
    parser.add_argument("--attach", action="store_true", help="gRPC's own interop server runs unchanged, behind rpcnet-attach")
    parser.parse_intermixed_args()
    download()  # outside the environment, whose apt may know no mirror
    sys.exit(main(parser))
