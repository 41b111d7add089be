#!/usr/bin/env python3
"""usage: tests/system/gateway_clients.py [CASE...]

grpcurl, grpc-go, buf curl, curl and fetch in Chromium call through rpcnet-gateway and a director. They reach a servicer of
grpcio with its reflection, and the typed key-value store.

The first run installs grpcurl and buf from conda-forge into build/clients, with micromamba. Without that program their cases
are skipped. It also downloads a current grpcio to build/python-packages, and compiles grpc-go.

example: tests/system/gateway_clients.py grpcurl grpc_go
"""
import contextlib
import functools
import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import threading
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "gateways")]
from entry import ROOT, enter  # noqa: E402
from nodes import PATIENCE_S, check, run, until  # noqa: E402

PACKAGES = ["grpcurl=1.9.3", "buf=1.66.0"]
TOOLS = ROOT / "build/clients/tools"
STAMP = TOOLS / "packages.txt"


def has_tools():
    return STAMP.exists() and STAMP.read_text(encoding="utf-8").split() == PACKAGES


if __name__ == "__main__" and not has_tools() and shutil.which("micromamba") and not {"-h", "--help"} & set(sys.argv):
    shutil.rmtree(TOOLS, ignore_errors=True)
    run("micromamba", "create", "--yes", "--prefix", TOOLS, "--override-channels", "--channel", "conda-forge", "--no-deps", *PACKAGES)
    STAMP.write_text("\n".join(PACKAGES), encoding="utf-8")
enter(stage="--clients")
from browser import Browser  # noqa: E402
from cases import Skipped, case, fixture, main  # noqa: E402
from go_shop import build_with_shop  # noqa: E402
from python_site import Program, other_packages  # noqa: E402
from scene import Scene, envelope, messages, order, post, same  # noqa: E402

DEFINITION = ROOT / "examples/grpc/shop.proto"
ITEMS = [{"name": "tea", "cents": 250}, {"name": "coffee", "cents": 320}, {"name": "cake", "cents": 410}]
ALLOWED, FOREIGN = "http://localhost:7001", "http://localhost:7002"


class Shop(Scene):
    """Adds the servicer, and two gateways: `plain` is at the manual's address, and `secure` has TLS."""

    def __init__(self, world, packages):
        super().__init__(world)
        site = os.environ["PYTHONPATH"]
        env = {**os.environ, "PYTHONPATH": f"{site}:{packages}"}
        run(sys.executable, "-m", "grpc_tools.protoc", f"-I{DEFINITION.parent}", f"--python_out={site}", f"--grpc_python_out={site}", DEFINITION, env=env)
        self.shop = self.enter_context(Program(f"{world.work}/shop.log", sys.executable, "-B", HERE / "gateways/shop_service.py",
                                               f"{self.worker.directory}/run/app.sock", env=env))
        options, allow = ("--origin", ALLOWED), ("shop.v1.Shop.*", "grpc.reflection.*", "Kv.*", "Talk.*")
        self.plain, self.secure = self.another(*options, allow=allow, port=9090), self.another(*options, allow=allow, tls=True)
        for gateway in self.plain, self.secure:
            until(lambda g=gateway: post(g, "/shop.v1.Shop/GetItem", asking_for("tea"), {"Content-Type": "application/proto"})[0] == 200,
                  PATIENCE_S, "the gateway reaches the shop")


@fixture(scope="module")
def scene(shared_world):
    with Shop(shared_world, other_packages(HERE / "servicers/requirements.txt")) as made:
        os.environ.update(no_proxy="*", NO_PROXY="*")
        yield made


@fixture(scope="module")
def tools(shared_world):
    if not has_tools():
        raise Skipped("micromamba is missing, which installs grpcurl and buf")
    os.environ.update(PATH=f"{TOOLS}/bin:{os.environ['PATH']}", BUF_CACHE_DIR=f"{shared_world.work}/buf")


def asking_for(name):
    """A GetItemRequest."""
    return bytes([10, len(name)]) + name.encode()


def output(*command, status=0, **options):
    """Returns standard output, or standard error if the command is to fail."""
    done = subprocess.run(list(map(str, command)), capture_output=True, timeout=PATIENCE_S, check=False, **options)
    same(done.returncode, status, f"the status of {' '.join(done.args)} ({done.stderr.decode()[-500:]})")
    return done.stderr if status else done.stdout


def objects(printed):
    """The JSON objects that a tool has printed one after the other. None of them holds another."""
    return [json.loads(text) for text in re.findall(rb"\{.*?\}", printed, re.DOTALL)]


@case
def grpcurl(tools, scene):
    """it lists, describes and calls by reflection alone"""
    for gateway, options in (scene.plain, ["-plaintext"]), (scene.secure, ["-cacert", scene.secure.ca, "-authority", "localhost"]):
        command = ["grpcurl", *options]
        check(b"shop.v1.Shop" in output(*command, gateway.addr, "list").split(), "the shop is not listed")
        described = output(*command, gateway.addr, "describe", "shop.v1.Shop")
        check(b"returns ( stream .shop.v1.Item )" in described, described)
        same(objects(output(*command, "-d", '{"name": "tea"}', gateway.addr, "shop.v1.Shop/GetItem")), ITEMS[:1])
        same(objects(output(*command, gateway.addr, "shop.v1.Shop/ListItems")), ITEMS)
        said = output(*command, "-d", '{"name": "crème"}', gateway.addr, "shop.v1.Shop/GetItem", status=64 + 5).decode()
        check("Code: NotFound" in said and "we have no crème" in said, said)


@case
def buf_curl(tools, scene):
    """it speaks Connect and gRPC, with reflection or with the definition"""
    plain, secure = f"http://{scene.plain.addr}", f"https://{scene.secure.addr}"
    tls = ["--cacert", scene.secure.ca, "--servername", "localhost"]
    for url, options in ((plain, ["--schema", DEFINITION]),  # over HTTP/1.1
                         (plain, ["--http2-prior-knowledge"]), (plain, ["--http2-prior-knowledge", "--protocol", "grpc"]),
                         (secure, tls), (secure, [*tls, "--protocol", "grpc"])):
        command = ["buf", "curl", *options]
        same(objects(output(*command, "-d", '{"name": "tea"}', f"{url}/shop.v1.Shop/GetItem")), ITEMS[:1])
        same(objects(output(*command, f"{url}/shop.v1.Shop/ListItems")), ITEMS)
        same(objects(output(*command, "-d", '{"name": "crème"}', f"{url}/shop.v1.Shop/GetItem", status=8 * 5)), [{"code": "not_found", "message": "we have no crème"}])


@case
def the_manual_works(tools, scene):
    """its lines of grpcurl and buf curl print what they ask for"""
    blocks = re.findall(r"```sh run by tests/system/gateway_clients.py\n(.*?)```", Path("docs/guide/gateway.md").read_text(encoding="utf-8"), re.DOTALL)
    listed, *called = (output("bash", "-c", line) for line in "".join(blocks).splitlines())
    check(b"shop.v1.Shop" in listed.split(), listed)
    same([objects(printed) for printed in called], [ITEMS[:1], ITEMS, ITEMS])


@case
def grpc_go(scene):
    """a generated client gets a result, an error and a stream"""
    same(output(build_with_shop(HERE / "gateways/shop_client.go"), scene.secure.addr, scene.secure.ca).decode().splitlines(),
         ["got tea 250", "NotFound we have no crème", *(f"listed {item['name']} {item['cents']}" for item in ITEMS)])


def entries(prefix):
    return [{"key": f"{prefix}/{number}", "value": "é" * 10**number, "version": 1} for number in range(5)]


@case
def curl(scene):
    """it sends and gets JSON, and reads a stream if the envelope is made for it"""
    plain, secure = f"http://{scene.plain.addr}", f"https://localhost:{scene.secure.port}"
    tls = ["--cacert", scene.secure.ca, "--resolve", f"localhost:{scene.secure.port}:{scene.secure.host}"]
    for number, (url, options) in enumerate(((plain, []), (plain, ["--http2-prior-knowledge"]), (secure, [*tls, "--http1.1"]), (secure, [*tls, "--http2"]))):
        command, stored = ["curl", "-sS", *options], entries(f"curl{number}")
        for entry in stored:
            same(objects(output(*command, "--json", json.dumps({"key": entry["key"], "value": entry["value"]}), f"{url}/Kv/put")), [entry])
        answer, status = output(*command, "--json", '{"key": "none"}', "-w", "\n%{http_code}", f"{url}/Kv/get").rsplit(b"\n", 1)
        same((status, json.loads(answer)["code"]), (b"404", "not_found"))
        body = output(*command, "-H", "content-type: application/connect+json", "--data-binary", "@-", f"{url}/Kv/scan", input=envelope(order(prefix=f"curl{number}/")))
        same([(flags, json.loads(message)) for flags, message in messages(body)], [*((0, {"Ok": entry}) for entry in stored), (2, {})])


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@contextlib.contextmanager
def page_of(origin):
    """Yields a function that calls one of page.html in Chromium."""
    address = "127.0.0.1", int(origin.rpartition(":")[2])
    with http.server.ThreadingHTTPServer(address, functools.partial(Files, directory=HERE / "gateways")) as server, contextlib.closing(Browser()) as browser:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            browser.open(f"{origin}/page.html")
            until(lambda: browser.value("typeof send == 'function' && origin") == origin, PATIENCE_S, "the page is loaded")
            yield lambda function, *arguments: browser.value(f"{function}(...{json.dumps(arguments)})")
        finally:
            server.shutdown()


@case
def fetch_of_an_allowed_origin(scene):
    """a page gets results, an error and a stream"""
    url, stored = f"http://{scene.plain.addr}", entries("page")
    with page_of(ALLOWED) as page:
        for entry in stored:
            same(page("unary", f"{url}/Kv/put", {"key": entry["key"], "value": entry["value"]}), [200, entry])
        status, error = page("unary", f"{url}/Kv/get", {"key": "none"})
        same((status, error["code"]), (404, "not_found"))
        same(page("stream", f"{url}/Kv/scan", {"prefix": "page/"}), [*([0, {"Ok": entry}] for entry in stored), [2, {}]])
        same(page("send", f"{url}/shop.v1.Shop/GetItem", list(asking_for("cake")), {"headers": {"content-type": "application/proto"}}), 200)
        check("asked for cake" in scene.shop.log(), "the handler has not noted the call")


@case
def fetch_of_events(scene):
    """a page reads server-sent events as they are made"""
    talker = Program(f"{scene.world.work}/talker.log", sys.executable, "-B", HERE / "gateways/talker.py", f"{scene.worker.directory}/run/app.sock")
    with talker, page_of(ALLOWED) as page:
        until(lambda: post(scene.plain, "/Talk/listen", b"[]")[0] == 415, PATIENCE_S, "the gateway knows the stream")
        same(page("events", f"http://{scene.plain.addr}", "é", ["two\n\nlines", "end"]), ["data: é", "data: two\ndata: \ndata: lines", "event: end\ndata: {}"])


@case
def fetch_of_another_origin(scene):
    """a page reaches no handler, with or without a preflight"""
    def refused():
        return scene.plain.metrics()['refused_total{reason="origin"}']

    ways = {"preflighted": ({"headers": {"content-type": "application/proto"}}, "TypeError"),
            "as text": ({"mode": "no-cors", "headers": {"content-type": "text/plain"}}, 0),
            "without a type": ({"mode": "no-cors"}, 0),
            "with the origin null": ({"mode": "no-cors", "referrerPolicy": "no-referrer"}, 0)}
    with page_of(FOREIGN) as page:
        for way, (options, seen) in ways.items():
            before = refused()
            same(page("send", f"http://{scene.plain.addr}/shop.v1.Shop/GetItem", list(asking_for(f"loot {way}")), options), seen, f"what the page sees, {way},")
            # So it is the gateway that has stopped the request, and not the browser.
            until(lambda n=before: refused() > n, PATIENCE_S, f"the gateway refuses the origin, {way}")
    same(post(scene.plain, "/shop.v1.Shop/GetItem", asking_for("the last"), {"Content-Type": "application/proto"})[0], 404)
    same(re.findall("asked for (loot.*|the last)", scene.shop.log()), ["the last"], "what the handler has got")


if __name__ == "__main__":
    sys.exit(main(__doc__))
