#!/usr/bin/env python3
"""usage: tests/system/shell.py [CASE...]

rpcnet.describe, and typed calls with the installed rpcnet-call. A director has two workers. The first has
applications: the key-value example, Greeting in JSON, and a service that lies about itself. The second has
plugins: Zoo, and Greeting in MessagePack. Also runs the commands of docs/guide/shell.md.

example: tests/system/shell.py wrong_json
"""
import io
import json
import os
import pty
import re
import signal
import struct
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main
from entry import ROOT
from fleet import Fleet
from nodes import PATIENCE_S, check, run, until
from toolchain import cc, generate, install, side_by_side

KV = ["Kv.get(GetRequest) -> Result<Entry, KvError>", "Kv.put(PutRequest) -> Result<Entry, KvError>",
      "Kv.scan(stream ScanRequest) -> stream Result<Entry, KvError>"]
BLOCKS = re.findall(r"^```sh run by tests/system/shell.py\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", (ROOT / "docs/guide/shell.md").read_text(encoding="utf-8"), re.M | re.S)
POINT = {"xPos": -128, "yPos": 255, "label": None}
EVERYTHING = {
    "numbers": [255, -2**15, 2**32 - 1, -2**63, 2**128 - 1, -2**127, 0.1, 2**64 - 1], "text": "Zoë \x1b[2J \x9b \u202e 🦀", "data": [0, 255], "digest": [1, 2, 3, 4],
    "shapes": {"first": "Dot", "rest": [{"Circle": 1.5}, {"Line": [POINT, {**POINT, "label": "l"}]}, {"Text": {"letter": "é", "default": True}}]},
    "by_id": {"7": [1, 2]}, "flags": {"true": ["a"]}, "tree": {"Many": ["Leaf", {"Node": "Leaf"}]}, "outcome": {"Ok": None},
    "sparse": {"slots": [None, list(range(32))], "marks": [None, None]}}


class Scene(Fleet):
    def __init__(self, world):
        routes = [{"method": f"{service}.*", "tags": {"role": role}} for service, role in (("Kv", "apps"), ("Zoo", "plugins"), ("Gone", "none"), ("Many", "apps"))]
        super().__init__(world, routes)
        self.work, self.caller = Path(world.work), world.place()
        self.cert = ["--cert", f"{world.certs}/node.crt", "--key", f"{world.certs}/node.key"]
        install(self.work)
        tls = {"ca": self.ca}
        self.add_director("director", tls=tls, cluster=tls, director={"grace": "10ms"}, rpc={"access": [{"method": "Kv.put", "clients": ["dns:localhost"]}]})
        allowed = ["Kv.get", "Kv.put", "Kv.scan", "Greeting.*", "Liar.*", "Many.*"]  # no pattern has the describer of Kv
        self.apps = self.add_worker(name="apps", tags={"role": "apps"}, cluster=tls, apps={"allow": [{"user": "root", "methods": allowed}]})
        self.plugins = self.add_worker(name="plugins", tags={"role": "plugins"}, tls=tls, cluster=tls, rpc={"access": [{"method": "Zoo.hello", "clients": ["dns:localhost"]}]})

    def set_up(self):
        self.build()
        self.world.start()
        self.socket = f"{self.apps.directory}/run/app.sock"
        self.lie({"request": "unit", "response": "unit"})
        for command in [self.work / "kv-server"], [self.work / "greeting-server"], ["tests/system/lib/lying_service.py", self.socket, self.work]:
            self.serve(self.apps, *command)
        until(lambda: all(m in self.apps.ctl("apps", "--json") for m in ("Kv.scan", "Greeting.greet", "Liar.ask")), PATIENCE_S, "the applications serve")
        until(lambda: all(m in self.call(self.director, "--list")[1] for m in ("Kv.get", "Zoo.sum")), PATIENCE_S, "the director has its workers")

    def build(self):
        def service(output, package, definition, codec, source, side="server"):
            made = generate(ROOT / definition, self.work / f"{output}.d", "--codec", codec)
            return lambda: cc(self.work / output, [package], f"-I{made.parent}", ROOT / source, made / f"{side}.c", made / "types.c")

        (self.work / "examples").symlink_to(ROOT / "examples")
        greeting, kv = "examples/greeting.rpc.rs", "examples/kv.rpc.rs"
        built = side_by_side(service("zoo.so", "rpcnet-plugin", "tests/harness/zoo/zoo.rpc.rs", "bincode", "tests/system/typed/server.c"),
                             service("greeting.so", "rpcnet-plugin", greeting, "msgpack", "examples/greeting_server.c"),
                             service("greeting-server", "rpcnet-app", greeting, "json", "examples/greeting_server.c"),
                             lambda: run("bash", "-ec", BLOCKS[0][0].removesuffix("./kv-server &\n"), cwd=self.work),  # rpcnet-gen, cc and pkg-config
                             service("kv-client", "rpcnet", kv, "bincode", "examples/kv_client.c", "client"))
        self.plugins.configure(plugins={"load": [{"path": str(path)} for path in built[:2]]})

    def call(self, node, *words, stdin=""):
        """Returns the exit status, stdout and stderr."""
        command = [*self.caller.enter, "rpcnet-call", node.addr, *(w if isinstance(w, str) else json.dumps(w) for w in words)]
        done = subprocess.run(command, input=stdin, capture_output=True, encoding="utf-8", check=False, timeout=PATIENCE_S)
        return done.returncode, done.stdout, done.stderr

    def gives(self, node, words, lines, status=0, stdin=""):
        got = self.call(node, "--json", *words, stdin=stdin)
        check(got[0] == status and [json.loads(line) for line in got[1].splitlines()] == lines, f"{words}: wanted {status} and {lines}, got {got}")

    def refuses(self, node, words, text, status=1, stdin=""):
        got = self.call(node, *words, stdin=stdin)
        check(got[0] == status and text in got[2], f"{words}: wanted {status} and {text!r}, got {got}")

    def listed(self, node, *words):
        status, out, err = self.call(node, "--list", *words)
        check(status == 0, err)
        return out.splitlines()

    def lie(self, fields, answer=b""):
        text = fields if isinstance(fields, str) else json.dumps({"method": "Liar.ask", "format": 1, "codec": "bincode", "error": "unit", "response": 0, "request": 0, **fields})
        (self.work / "description").write_text(text, encoding="utf-8")
        (self.work / "answer").write_bytes(answer)


@fixture(scope="module")
def s(shared_world):
    with Scene(shared_world) as scene:
        scene.set_up()
        yield scene


@case
def lists(s):
    """a node lists the methods of applications and plugins, with their types"""
    lines = s.listed(s.apps)
    check([line for line in lines if line.startswith("Kv.")] == KV and lines == sorted(lines), lines)
    check({"echo(bytes) -> bytes", "echo_stream(stream bytes) -> stream bytes", "Liar.plain(bytes) -> bytes"} < set(lines), lines)
    check({"Zoo.garble() -> Result<String, ZooError>", "Zoo.sum(stream u64) -> Result<u64, ZooError>"} < set(s.listed(s.plugins)), s.listed(s.plugins))
    check([json.loads(line)["method"] for line in s.listed(s.apps, "--json")] == ["Greeting.greet", "Kv.get", "Kv.put", "Kv.scan", "Liar.ask"], "as JSON")
    check("Kv.rpcnet.describe" not in s.apps.ctl("methods", "--json"), "a describer has a row among the methods")


@case
def director(s):
    """a director lists what its routes lead to, and describes it"""
    lines = s.listed(s.director, *s.cert)
    check([line for line in lines if line.startswith("Kv.")] == KV and len(lines) == len(set(lines)), lines)
    check("echo(bytes) -> bytes" in lines and not any(line.startswith(("Greeting", "Liar")) for line in lines), lines)
    check(any(line.startswith("Gone.*  (a route") for line in lines), lines)
    check(s.call(s.director, "--describe", "Zoo.mirror") == s.call(s.plugins, "--describe", "Zoo.mirror"), "two descriptions")
    s.gives(s.director, ["Zoo.mirror", EVERYTHING], [EVERYTHING])
    for method in "Zoo.nothing", "Gone.x", "Greeting.greet", "echo":
        s.refuses(s.director, ["--describe", method], "No description")
    s.refuses(s.director, ["--describe", "Zoo.nothing"], "there is no such method")
    until(lambda: s.director.total("describe", "asked"), PATIENCE_S, "it is counted")


@case
def access(s):
    """a caller learns nothing about a method that it may not call"""
    for node, method in (s.director, "Kv.put"), (s.plugins, "Zoo.hello"):
        check(method not in str(s.listed(node)) and method in str(s.listed(node, *s.cert)), f"{method} in the list of {node.name}")
        s.refuses(node, ["--describe", method], "there is no such method, or this client may not call it")
        check(s.call(node, "--describe", method, *s.cert)[0] == 0, f"{method} with a certificate")
        s.refuses(node, [method.split(".")[0] + ".rpcnet.describe", method], "Unknown method")
    check("PutRequest" not in s.call(s.director, "--list", "--json")[1], "another method's description has its types")


@case
def calls(s):
    """JSON is converted to each codec and back, for each kind of method"""
    for node in s.apps, s.plugins:
        s.gives(node, ["Greeting.greet", {"name": "Ada"}], [{"message": "Hello, Ada!"}])
        s.gives(node, ["Greeting.greet", "-"], [{"Err": "EmptyName"}], 1, stdin='{\n"name": ""}')
    check(s.call(s.plugins, "--json", "Zoo.mirror", EVERYTHING)[1].rstrip("\n").isprintable(), "JSON has escape sequences")
    for error in "Closed", {"TooMany": 2**64 - 1}, {"ClosedUntil": {"hour": 9, "why": EVERYTHING["text"] + '"\\, }'}}:
        s.gives(s.plugins, ["Zoo.refuse", json.dumps(error)], [{"Err": error}], 1)
    s.gives(s.plugins, ["Zoo.count", "5"], [{"Ok": 0}, {"Ok": 1}, {"Ok": 2}, {"Err": {"TooMany": 3}}, {"Ok": 4}], 1)
    s.gives(s.plugins, ["Zoo.sum", "1", "2"], [3])
    s.gives(s.plugins, ["Zoo.sum"], [{"Err": {"TooMany": 5000050000}}], 1, stdin="".join(f"{n}\n" for n in range(100001)))
    s.gives(s.plugins, ["Zoo.juggle"], [{"Ok": "Dot"}, {"Ok": {"Circle": 2.0}}], stdin='"Dot"\r\n\r\n{"Circle": 2}')
    s.refuses(s.plugins, ["--json", "Zoo.garble"], "the response does not fit its type")
    s.refuses(s.plugins, ["--json", "Zoo.count", "1", "2"], "too many requests", 2)


@case
def wrong_json(s):
    """JSON with a wrong field, type or range names the field, and nothing is sent"""
    s.plugins.await_counters()
    before = s.plugins.total("plugins", "calls")
    line = {"Line": [POINT, {**POINT, "xPos": 128}]}
    wrong = [({"txet": ""}, f'unknown field "txet"; allowed: {", ".join(EVERYTHING)}'), ({"text": 5}, "text: expected a string, found an integer"),
             ({"shapes": {"rest": ["Dot", line]}}, "shapes.rest[1].Line[1].xPos: the number does not fit i8"),
             ({"shapes": {"rest": [{"Circle": 1e39}]}}, "shapes.rest[0].Circle: the number does not fit f32"),
             ({"data": [1, -1]}, "data[1]: the number does not fit u8"), ({"digest": [1]}, "digest: expected 4 items, found 1"),
             ({"tree": "Bush"}, 'tree: unknown variant "Bush"; allowed: Leaf, Node, Many'), ({"sparse": {"slots": []}}, 'sparse: the field "marks" is missing')]
    for change, text in wrong:
        s.refuses(s.plugins, ["--json", "Zoo.mirror", {**EVERYTHING, **change}], f"Zoo.mirror: request: {text}\n", 2)
    s.refuses(s.plugins, ["--json", "Zoo.sum", "1", "1.5"], "item 2: expected an integer, found a float", 2)
    s.refuses(s.plugins, ["--json", "Zoo.mirror", "{"], "not JSON", 2)
    asked = 2 * (len(wrong) + 2)  # each has fetched a description, and has looked for another version
    until(lambda: s.plugins.total("plugins", "calls") == before + asked, PATIENCE_S, "only descriptions were asked for")
    s.refuses(s.plugins, ["--json", "Zoo.sum"], "line 3: expected an integer, found a string", 2, stdin='1\n\n"2"\n')


@case
def forgotten_options(s):
    """a call with --json or --stream missing, or too much, is told so"""
    for node in s.apps, s.director:
        for words in ["Kv.get", {"key": "a"}], ["Kv.get"], ["Kv.scan", {"prefix": ""}], ["-vs", "Kv.scan", {"prefix": ""}], ["-vs", "Kv.get", "a"]:
            s.refuses(node, words, "this method is typed: add --json")
        s.refuses(node, ["echo_stream", "a"], "echo_stream: this method has streams: add --stream")
        s.refuses(node, ["-vs", "reverse", "a"], "reverse: this method is unary: leave out --stream")
        s.refuses(node, ["--json", "reverse", "1"], "leave out --json\n")
        s.refuses(node, ["--json", "echo_stream", "1"], "leave out --json and add --stream")
    s.refuses(s.apps, ["-s", "reverse", "a"], "Unknown method: reverse")
    check(s.call(s.apps, "nothing") == (1, "", "rpcnet-call: Unknown method: nothing\n"), "a hint for a method that is not there")
    s.lie({"request": "unit", "response": "u8"}, b"\x07")
    ends = pty.openpty()
    for stdout, hinted in (ends[1], True), (subprocess.DEVNULL, False):
        done = subprocess.run([*s.caller.enter, "rpcnet-call", s.apps.addr, "Liar.ask"], stdout=stdout, stderr=subprocess.PIPE, text=True, check=True)
        check(("add --json" in done.stderr) == hinted, f"an answer that is no text, on a terminal: {hinted}: {done.stderr}")
    for end in ends:
        os.close(end)


@case
def documented(s):
    """the commands of docs/guide/shell.md print what it says"""
    for commands, printed in BLOCKS[1:]:  # Scene has run the first
        got = s.caller.run("bash", "-c", f"exec 2>&1\n{commands.replace('localhost', s.apps.addr)}true", timeout=PATIENCE_S)
        check(printed in got, f"{commands}printed:\n{got}")
    check(len(BLOCKS) > 4, "the blocks of the page")


@case
def c_client(s):
    """the example's client in C gets the same answers"""
    def client(*words):
        command = [*s.caller.enter, s.work / "kv-client", s.apps.addr, *words]
        return subprocess.run(command, env={**os.environ, "RPCNET_CA": s.cert[1]}, capture_output=True, text=True, check=False).stdout

    got = [client("put", "c/1", "x"), client("put", "c/1", "y", "7"), client("get", "c/"), client("scan", "c/"), client("scan", "none")]
    check(got == ["c/1=x v1\n", "error: Conflict { expected: 7, found: 1 }\n", 'error: NotFound("c/")\n', "c/1=x v1\n", 'error: NotFound("none")\n'], got)
    big = [{"key": f"big/{i:02}", "value": "v" * 100000} for i in range(20)]  # more than the window of a stream
    for entry in big:
        s.gives(s.apps, ["Kv.put", entry], [{**entry, "version": 1}])
    s.gives(s.apps, ["Kv.scan", {"prefix": "big/"}, {"prefix": "big/", "limit": 1}], [{"Ok": {**entry, "version": 1}} for entry in [*big, big[0]]])


@case
def bad_descriptions(s):
    """a description that is too large, too deep or wrong is refused"""
    def chain(kind, count):
        return [{"kind": kind, "item": i + 1} for i in range(count)] + [{"kind": "seq", "item": "u8"}]

    doubling = [{"kind": "tuple", "members": [{"type": i + 1}] * 2} for i in range(200)] + chain("seq", 0)
    bad = [({"docs": "x" * 2**20}, "too large"), ({"docs": "x" * 2**23}, "too large"), ({"types": chain("seq", 30000)}, "too deep"), ({"types": chain("option", 1000)}, "too deep"),
           ("[" * 2**19, "not JSON"), ("[" * 2**18 + "]" * 2**18, "format 1"), ({"types": doubling}, "too large"),
           ({"types": [{"kind": "array", "item": "u8", "count": 2**63}]}, "too large"), ({"types": [{"kind": "option", "item": 0}]}, "contains itself"),
           ({"types": [{"kind": "seq", "item": 1}]}, "has no entry"), ({"types": chain("seq", 1), "method": "Kv.get"}, "not about this method")]
    slowest_s = 0
    for fields, text in bad:
        s.lie(fields)
        start = time.monotonic()
        s.refuses(s.apps, ["--json", "Liar.ask", "[]"], text)
        slowest_s = max(slowest_s, time.monotonic() - start)
    print(f"# the slowest of {len(bad)} refusals took {slowest_s:.2f} s, with the start of the program")
    s.refuses(s.apps, ["--list"], "Liar.ask: the description is refused")
    empty = [{"kind": "tuple", "members": [{"type": i + 1}]} for i in range(1, 900)]
    s.lie({"types": [{"kind": "seq", "item": 1}, *empty, {"kind": "unit_struct"}]}, struct.pack("<Q", 4000000))
    s.refuses(s.apps, ["--json", "Liar.ask", "[]"], "far more parts than bytes")


@case
def text_stays_text(s):
    """a terminal obeys nothing of a description"""
    odd = "\x1b]0;x\x07\x9b\u202e\r"
    s.lie({"docs": odd, "types": [{"kind": "struct", "name": odd, "docs": odd, "members": [{"name": odd, "wire_name": odd + "w", "docs": odd, "type": "u8"}]}]}, b"\x07")
    for words in ["--list"], ["--list", "--json"], ["--describe", "Liar.ask"], ["--json", "Liar.ask", "{}"], ["--json", "Liar.ask", {odd + "w": 1}]:
        printed = "".join(s.call(s.apps, *words)[1:])
        check("]0;x" in printed and printed.replace("\n", "").isprintable(), f"{words}: {printed!r}")


@case
def definitions(s):
    """--definition stands in for a server that has no description"""
    definition = s.work / "liar.rpc.rs"
    definition.write_text("#[service] trait Liar { async fn plain(&self) -> Result<HashMap<(u8, u8), std::net::IpAddr>, ()>; }", encoding="utf-8")
    s.lie({"request": "unit", "response": "unit"}, struct.pack("<Q2BI4B", 1, 1, 2, 0, 192, 0, 2, 1))
    s.refuses(s.apps, ["--json", "Liar.plain"], "--definition")
    s.gives(s.apps, ["Liar.plain", "--definition", str(definition)], [[[[1, 2], "192.0.2.1"]]])
    greet = ["Greeting.greet", {"name": "Ada"}, "--definition"]
    s.gives(s.plugins, [*greet, "examples/greeting.rpc.rs", "--codec", "msgpack"], [{"message": "Hello, Ada!"}])
    for node in s.plugins, s.apps:  # neither has bincode, so the request is converted again
        s.gives(node, [*greet, "examples/greeting.rpc.rs"], [{"message": "Hello, Ada!"}])
    (s.work / "saved").write_text("\n".join(s.listed(s.apps, "--json")), encoding="utf-8")
    s.gives(s.apps, [*greet, str(s.work / "saved")], [{"message": "Hello, Ada!"}])
    s.refuses(s.apps, ["--json", "Kv.size", "--definition", "examples/kv.rpc.rs"], "the definition has no such method")
    s.refuses(s.apps, ["--list", "--definition", "examples/hello.c"], "examples/hello.c:")


@case
def context(s):
    """the options of a context reach the handler, and the code is printed"""
    trace = "4bf92f3577b34da6a3ce929d0e0e4736"
    got = s.call(s.apps, "Liar.context", "-v", "-H", "other=", "-H", "token=a=\x1b", "--traceparent", f"00-{trace}-00f067aa0ba902b7-01", "--hash-key", "k")
    check(got == (1, "", f"rpcnet-call: nothing [NOT_FOUND]\ncode: NOT_FOUND\nmetadata: token=a=\\x1b\nmetadata: trace={trace}\n"), got)
    check(s.call(s.apps, "Liar.context") == (1, "", "rpcnet-call: nothing\n"), "a script gets more than the text")
    check(s.call(s.apps, "-vs", "echo_stream", "x") == (0, "x\n", "code: OK\n"), "a stream")
    s.refuses(s.apps, ["-vs", "nothing", "x"], "Unknown method: nothing [UNIMPLEMENTED]")
    s.refuses(s.apps, ["-s", "nothing", "x"], "Error processing request: Unknown method: nothing")
    for option, value in ("--metadata", "Token=a"), ("--metadata", "token"), ("--hash-key", ""), ("--traceparent", "00-0-0-0"), ("--tracestate", "a=b"):
        s.refuses(s.apps, ["echo", option, value], option, 2)
    s.refuses(s.apps, ["echo", "--congestion", "reno"], "--congestion is one of cubic, newreno, bbr", 2)
    check(s.call(s.apps, "-s", "--congestion", "bbr", "echo_stream", "x") == (0, "x\n", ""), "a call with BBR")
    late = ["--timeout", "0.25", "-v", "sleep", "\x7f" * 8]  # if the handshake takes that long, the call is UNAVAILABLE instead
    got, _ = until(lambda: "[UNAVAILABLE]" not in (got := s.call(s.apps, *late))[2] and got, PATIENCE_S, "the call reaches the node")
    check(got[0] == 1 and "[DEADLINE_EXCEEDED]" in got[2], got)
    for wrong in "500ms", "0", "nan", "":
        s.refuses(s.apps, ["--timeout", wrong, "echo"], "without a unit", 2)


@case
def headers(s):
    """-H takes a header of HTTP too"""
    trace = "4bf92f3577b34da6a3ce929d0e0e4736"
    for header, value in ("Token: a=b: c", "a=b: c"), ("TOKEN:\t x ", "x"), ("token:", ""), ("token= a:b", " a:b"):
        got = s.call(s.apps, "Liar.context", "-v", "-H", header, "-H", f"Traceparent: 00-{trace}-00f067aa0ba902b7-01")
        check(got[2].endswith(f"metadata: token={value}\nmetadata: trace={trace}\n"), f"{header}: {got}")
    for wrong in ": a", "Two Words: a", "Zoë: a", "a" * 256 + ": a":
        s.refuses(s.apps, ["echo", "-H", wrong], "'Name: value'", 2)


@case
def files(s):
    """--file sends all bytes of a file or of standard input, as the request or as an item"""
    data, path, request = bytes(range(256)) * 1200, str(s.work / "request.bin"), str(s.work / "request.json")
    Path(path).write_bytes(data)
    Path(request).write_text('{\n"name": "Ada"\n}\n', encoding="utf-8")
    for words, wanted in ((["echo", "--file", path], [data]), (["echo", "-f", "-"], [data]), (["echo", "-f", "/dev/null"], [b""]), (["echo", f"@{path}"], [f"@{path}".encode()]),
                          (["-s", "echo_stream", "a", "-f", path, "b", "-f", "-"], [b"a", data, b"b", data])):
        done = subprocess.run([*s.caller.enter, "rpcnet-call", s.apps.addr, *words], input=data, capture_output=True, check=False, timeout=PATIENCE_S)
        check((done.returncode, done.stdout) == (0, b"".join(item + b"\n" for item in wanted)), f"{words}: {len(done.stdout)} bytes, {done.stderr}")
    s.gives(s.apps, ["Greeting.greet", "-f", request], [{"message": "Hello, Ada!"}])
    for words, text in ((["echo", "-f", f"{path}\x1b"], f"{path}\\x1b: No such file"), (["echo", "-f", str(s.work)], "Is a directory"), (["echo", "a", "-f", path], "one TEXT or --file"),
                        (["--list", "-f", path], "no --file"), (["--json", "Greeting.greet", "-f", "/dev/null"], "not JSON")):
        s.refuses(s.apps, words, text, 2)
    for words, lines, status, wanted in (([], b"a\n\nb", 0, b"a\nb\n"), (["--keep-empty"], b"a\n\nb", 0, b"a\n\nb\n"), ([""], b"", 0, b""), ([], b"x" * (2**20 + 1), 1, b"")):
        done = subprocess.run([*s.caller.enter, "rpcnet-call", s.apps.addr, "-s", "echo_stream", *words], input=lines, capture_output=True, check=False, timeout=PATIENCE_S)
        check((done.returncode, done.stdout) == (status, wanted), f"{words} with {len(lines)} bytes of lines: {done.returncode}, {done.stdout[:20]}, {done.stderr}")
    os.truncate(path, 2**26 + 1)
    s.refuses(s.apps, ["-s", "echo_stream", "-f", path], "longer than 64 MiB")


@case
def signals(s):
    """a signal or a closed pipe closes the connection, also if the output is stuck, and then ends the program"""
    def count(group, name):
        return s.plugins.total(group, name)

    (s.work / "large").write_bytes(bytes(300_000))
    for number, words in ((signal.SIGINT, ["-s", "echo_stream"]), (signal.SIGPIPE, ["-s", "echo_stream"]), (signal.SIGHUP, ["echo", "-f", s.work / "large"]),
                          (signal.SIGINT, ["-s", "--raw", "echo_stream"]), (signal.SIGPIPE, ["-s", "--raw", "echo_stream"]),
                          (signal.SIGTERM, ["sleep", "-f", "-", "--timeout", "600"])):
        closed, requests = count("quic", "closed_peer"), count("rpc", "requests")
        with subprocess.Popen([*s.caller.enter, "env", "--default-signal", "rpcnet-call", s.plugins.addr, *words], bufsize=0,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            if words[0] == "sleep":
                process.stdin.write(struct.pack("<Q", 500_000))
                process.stdin.close()
                until(lambda requests=requests: count("rpc", "requests") > requests and count("rpc", "calls"), PATIENCE_S, "the call has come")
            else:
                process.stdin.write(b"a\n")
                process.stdout.read(1)
            if number == signal.SIGPIPE:
                process.stdout.close()
                process.stdin.write(b"b\n")
            else:
                process.send_signal(number)
            check((process.wait(PATIENCE_S), process.stderr.read()) == (-number, b""), f"{words} ended with {process.returncode}")
        until(lambda closed=closed: count("quic", "closed_peer") > closed, PATIENCE_S, f"{number.name} closes the connection")


@case
def limits(s):
    """a director refuses a list that is too long, and does not wait for a worker that hangs"""
    many = [s.serve(node, "tests/system/lib/lying_service.py", f"{node.directory}/run/app.sock", s.work, prefix)
            for node, prefix in ((s.apps, "Many.a"), (s.apps, "Many.b"), (s.director, "Own."), (s.plugins, "Zoo.a"), (s.plugins, "Zoo.b"))]
    until(lambda: "too many methods for one list" in s.call(s.director, "--list")[2], PATIENCE_S, "the list is too long", 0.3)
    until(lambda: s.director.total("describe", "too_long") > 0, PATIENCE_S, "it is counted")
    for service in many:
        service.process.kill()
    s.plugins.freeze()
    lines = s.listed(s.director)
    check(KV[0] in lines and any(line.startswith("Zoo.*  (a route") for line in lines), [line[:80] for line in lines[-5:]])
    check(s.call(s.director, "-v", "rpcnet.describe", "echo")[2].endswith("code: NOT_FOUND\n"), "the code of a missing description")
    until(lambda: s.director.total("describe", "unanswered") > 0, PATIENCE_S, "it is counted")


@case
def raw(s):
    """--raw pipes any bytes both ways at once, in constant memory, and fails if the stream is cut"""
    def start(*words):
        process = s.caller.popen("rpcnet-call", s.apps.addr, "--raw", *words, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        s.callback(process.kill)
        return process

    data, path = os.urandom(1 << 20), s.work / "raw.bin"
    path.write_bytes(data)
    for words, status, wanted in ((["echo", "-f", path], 0, data), (["-s", "echo_stream", "a", "-f", path, "", "-f", "-"], 0, b"a" + data + b"\n\0\n"),
                                  (["-s", "echo_stream", "-f", "/dev/null"], 0, b""), (["-s", "absent", "-f", "/dev/zero"], 1, b""),
                                  (["-s", "echo_stream", "-f", s.work], 2, b""), (["--json", "Kv.scan"], 2, b"")):
        process = start(*words)
        output, errors = process.communicate(b"\n\0\n", PATIENCE_S)
        check((process.returncode, output) == (status, wanted), f"{words}: {process.returncode} with {len(output)} bytes, {errors}")
    process = start("-s", "echo_stream", *["-f", path] * 80, "-f", "-")
    output = io.BufferedReader(process.stdout)
    check(all(output.read(len(data)) == data for _ in range(80)), "the bytes differ")
    process.stdin.write(b"live")
    check(output.read(4) == b"live", "input waits for more")
    peak_kib = int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8"))[1])
    check(peak_kib < 64 << 10, f"80 MiB took {peak_kib} KiB of memory")
    os.kill(s.apps.pids()["dataplane"], signal.SIGKILL)
    with suppress(BrokenPipeError):  # it may have noticed already
        process.stdin.write(b"more")
    check(process.wait(PATIENCE_S) == 1 and b"[UNAVAILABLE]" in process.stderr.read(), f"a cut stream ends with {process.returncode}")


if __name__ == "__main__":
    sys.exit(main(__doc__))
