#!/usr/bin/env python3
"""usage: tests/system/service_context.py [--long] [--logs] [CASE...]

What a handler on a real node learns of its call: examples/whoami.c as an application and as a plugin, called
by a client that writes its own blocks. --long: also services that were compiled against the last release.
That needs the history of the repository.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/service_context.py a_plugin
"""
import asyncio
import contextlib
import os
import re
import struct
import subprocess
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "interop")]
from entry import enter  # noqa: E402

enter(usage=False)
from aioquic.quic.configuration import QuicConfiguration  # noqa: E402
from cases import case, long_case, main  # noqa: E402
from nodes import BUILD, LONG, PATIENCE_S, PORT, check, run, until  # noqa: E402
from quic_peer import END, Stream, Target, frame, request  # noqa: E402

RELEASE, RELEASED = "3d5437c", "build/released-services"
TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
PLUGIN = "-DRPCNET_PLUGIN", "-fPIC", "-shared"
TODAYS_LIBRARY = f"-L{BUILD}/sdk/app", "-lrpcnet-app"


def field(kind, value):
    return bytes([kind, len(value)]) + value


def block(*fields):
    return struct.pack(">H", 0x4000 | len(b"".join(fields))) + b"".join(fields)


TENANT = field(5, b"\x06tenant" + b'a"\n\0b')
TEN_MINUTES = field(2, struct.pack("<Q", 600_000_000))
CLAIM = field(4, bytes([192, 0, 2, 9, 9, 0])), field(6, b"dns:admin\0")


def compiled(world, name, *words):
    run("cc", "-o", path := f"{world.work}/{name}", *words)
    os.chmod(path, 0o755)
    return path


@contextlib.contextmanager
def serving(world, method, application=None, plugin=None):
    """Yields a node on which this program or plugin serves the method."""
    node = world.add("node", tls={"ca": f"{world.certs}/node.crt"}, rpc={"request_timeout": "1h"}, plugins={"load": [{"path": plugin}] if plugin else []})
    node.configure(apps={"socket": (socket := f"{node.directory}/run/app.sock")})
    node.start()
    with contextlib.ExitStack() as stack:
        if application:
            program = stack.enter_context(subprocess.Popen([application], env={**os.environ, "RPCNET_APP_SOCKET": socket, "LD_LIBRARY_PATH": f"{BUILD}/sdk/app"}))
            stack.callback(program.kill)
            until(lambda: f'"{method}"' in node.ctl("apps", "--json"), PATIENCE_S, f"{method} is served")
        yield node


def talk(world, node, conversation):
    """Runs conversation(peer, address) in a place of its own, with the nodes' certificate."""
    place, identity = world.place(), QuicConfiguration(is_client=True)
    identity.load_cert_chain(f"{world.certs}/node.crt", f"{world.certs}/node.key")

    async def connected():
        target = Target((node.place.ip4, PORT), f"{world.certs}/node.crt", "localhost")
        peer = await target.connect(wait_s=PATIENCE_S, alpn_protocols=["rpcnet/1"], certificate=identity.certificate, private_key=identity.private_key,
                                    idle_timeout=10.0 * PATIENCE_S)
        await conversation(peer, place.ip4)
        target.close()

    with open("/proc/self/ns/net") as home, open(place.path) as there:
        os.setns(there)
        try:
            asyncio.run(connected())
        finally:
            os.setns(home)


async def ask(peer, context, data):
    stream = Stream(peer)
    stream.send(context + data)
    return await stream.rest(PATIENCE_S)


def whoami_knows_its_caller(world, node):
    async def conversation(peer, address):
        async def whoami(*fields):
            return await ask(peer, block(*fields), request(1, "whoami"))

        answer = await whoami(TENANT, TEN_MINUTES, field(1, bytes.fromhex(TRACE[3:].replace("-", ""))))
        said = re.search(rf"dns:localhost at {address}:\d+, trace {TRACE}, (\d+) ms left".encode(), answer)
        check(said and 500_000 < int(said[1]) <= 600_000 and answer.startswith(bytes([len(TENANT)]) + TENANT), f"with a context: {answer}")
        answer = await whoami()
        check(answer.startswith(b"\x03\x09\x01\x03") and answer.endswith(b"is missing"), f"without metadata: {answer}")
        answer = await whoami(TENANT, field(2, b""))
        check(answer.startswith(b"\x05\x09\x01\x04\x0e\x00"), f"without time: {answer}")

        answer = await whoami(TENANT, *CLAIM)
        check(f"dns:localhost at {address}:".encode() in answer, f"a client names another caller: {answer}")
        node.configure(rpc={"trusted_directors": ["dns:localhost"]})
        node.ctl("reload")
        answer = await whoami(TENANT, *CLAIM)
        check(b"dns:admin at 192.0.2.9:9," in answer, f"a trusted director names its caller: {answer}")

        stream = Stream(peer)
        stream.send(b"\x60\x01")
        await stream._until(lambda: stream.reset is not None, PATIENCE_S)
        check(stream.reset == 8, f"a block above the limit is reset with {stream.reset}")

    talk(world, node, conversation)
    names = "callers_ignored", "errors_expired", "contexts_too_large"
    until(lambda: [node.total("rpc", name) for name in names] == [1, 1, 1], PATIENCE_S, f"one each of {names}")


@case
def an_application(world):
    with serving(world, "whoami", compiled(world, "whoami", "-Iinclude", "examples/whoami.c", *TODAYS_LIBRARY)) as node:
        whoami_knows_its_caller(world, node)


@case
def a_plugin(world):
    with serving(world, "whoami", plugin=compiled(world, "whoami.so", "-Iinclude", "examples/whoami.c", *PLUGIN)) as node:
        whoami_knows_its_caller(world, node)


# ---- services of the last release ----

OLD_SERVICE = f"-I{RELEASED}/include", f"{RELEASED}/tests/system/plugin_service.c"


def old_service_works(world, node):
    async def conversation(peer, _):
        context = block(TENANT, TEN_MINUTES)
        for params in b"small", bytes(range(256)) * 400:
            answer = await ask(peer, context, request(1, "mirror", params))
            check(answer == b"\0" + struct.pack("<QBQ", 1, 1, len(params)) + params + b"\0", f"mirror of {len(params)} bytes: {answer[:60]}")
        answer = await ask(peer, context, request(1, "refuse", b"0"))
        check(answer.startswith(b"\x03\x09\x01\x02") and b"refuse: " in answer, f"an error: {answer}")
        answer = await ask(peer, context, frame(b"lines") + frame(b"3") + END)
        check(len(answer) > 3000 and answer.endswith(END + b"\0"), f"a stream: {answer[:60]} ... {answer[-20:]}")
        answer = await ask(peer, block(field(2, struct.pack("<I", 200_000))), request(1, "never"))
        check(b"\x09\x01\x04" in answer[:6], f"the caller's time: {answer}")

    talk(world, node, conversation)


@long_case
def an_old_application_with_its_own_library(world):
    listed = re.search(r"app_sources = files\((.*?)\)", Path(RELEASED, "app/meson.build").read_text(), re.S)[1]
    library = [f"{RELEASED}/app/{name}" for name in re.findall(r"'(.*?)'", listed)]
    with serving(world, "cancelled", compiled(world, "old", "-D_GNU_SOURCE", f"-I{RELEASED}", f"-I{RELEASED}/lib", *OLD_SERVICE, *library)) as node:
        old_service_works(world, node)


@long_case
def an_old_application_with_todays_library(world):
    with serving(world, "cancelled", compiled(world, "old", *OLD_SERVICE, *TODAYS_LIBRARY)) as node:
        old_service_works(world, node)


@long_case
def an_old_plugin(world):
    with serving(world, "cancelled", plugin=compiled(world, "old.so", *OLD_SERVICE, *PLUGIN)) as node:
        old_service_works(world, node)


if __name__ == "__main__":
    if LONG:
        os.makedirs(RELEASED, exist_ok=True)
        run("bash", "-eo", "pipefail", "-c", 'git archive "$0" app include lib tests/system/plugin_service.c | tar -xC "$1"', RELEASE, RELEASED)
    sys.exit(main(__doc__))
