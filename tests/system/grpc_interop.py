#!/usr/bin/env python3
"""usage: tests/system/grpc_interop.py [--attach] [CASE...]

gRPC's own interop client runs its 14 cases that need no cloud credentials. It calls gRPC's own Python servicer, which
runs behind a node, through rpcnet-gateway with TLS: directly, and through a director. Both are in Debian's source
package grpc, which the first run downloads to build/grpc-interop.

  --attach  gRPC's own interop server runs unchanged, behind rpcnet-attach

example: tests/system/grpc_interop.py ping_pong
"""
import contextlib
import faulthandler
import hashlib
import importlib
import os
import sys
import tarfile
import urllib.request
from pathlib import Path
from unittest import mock

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "jobs")]
from cases import report  # noqa: E402
from entry import ROOT, enter  # noqa: E402
from gateway import Gateway  # noqa: E402
from nodes import BUILD, PATIENCE_S, World, check, run, until  # noqa: E402
from python_site import Program, use_package  # noqa: E402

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


def official_client():
    """It imports Google's library for credentials, which only its other four cases use."""
    importlib.import_module("google").auth = sys.modules["google.auth"] = sys.modules["google.auth.transport"] = mock.NonCallableMock()
    client = importlib.import_module("tests.interop.client")

    def run_case(gateway, case):
        with mock.patch("sys.argv", ["client", f"--server_host={gateway.host}", f"--server_port={gateway.port}", "--use_tls=true", "--server_host_override=localhost",
                                     f"--test_case={case}"]):
            client.test_interoperability()

    return run_case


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


def main():
    if not {"-h", "--help"} & set(sys.argv):
        download()  # outside the environment, whose apt may know no mirror
    enter()
    chosen = [word for word in sys.argv[1:] if word != "--attach"] or CASES
    if not set(chosen) <= set(CASES):
        sys.exit(f"the cases are {', '.join(CASES)}")
    with World() as world:
        site, theirs = use_package(world.work), unpack(Path(world.work, "source"))
        sys.path[:0] = theirs
        cluster = importlib.import_module("rig").Cluster(world)
        worker, here = cluster.workers[0], world.places[-1]
        os.environ.update(PYTHONPATH=":".join([str(site), *theirs]), RPCNET_APP_SOCKET=f"{worker.directory}/run/app.sock",
                          GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=f"{world.certs}/node.crt", no_grpc_proxy=here.ip4)
        with (official_server if "--attach" in sys.argv else servicer)(world.work):
            with importlib.import_module("rpcnet").Client(cluster.director.addr, ca=f"{world.certs}/node.crt", server_name="localhost", timeout=PATIENCE_S) as client:
                until(lambda: all(b"TestService.UnimplementedCall" in client.call("rpcnet.describe") for _ in range(4)), PATIENCE_S, "the director knows the methods")
            gateways = {way: Gateway(world, here, [node], tls=True, port=port, allow=["grpc.testing.*"], name=way).start()
                        for way, node, port in (("directly", worker, 9090), ("director", cluster.director, 9092))}
            run_case = official_client()
            faulthandler.dump_traceback_later(5 * PATIENCE_S, exit=True)  # the client's calls have no deadline
            return not all([report(f"{way}.{case}", run_case, gateway, case, logs=world.logs) for way, gateway in gateways.items() for case in chosen])


sys.exit(main())
