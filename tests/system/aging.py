#!/usr/bin/env python3
"""usage: tests/system/aging.py [--long] [CASE...]

What happens to a node and its clients over months: certificates are renewed and expire, the secret rotates, the log's reader stalls,
and processes hang. Each rule is also tried on a harmless case. The test sets the wall clock of all its programs.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/aging.py 'an_expired*'
"""
import asyncio
import contextlib
import http.client
import os
import signal
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / name) for name in ("harness", "interop")]
import almanac  # noqa: E402
from almanac import DAY_S, HOUR_S, Authority, step_clock  # noqa: E402
from cases import case, each, fixture, long_case, main  # noqa: E402
from entry import enter  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import PATIENCE_S, PORT, check, until  # noqa: E402
from python_site import use_package  # noqa: E402

SERVICE = """
import asyncio, sys, rpcnet
service = rpcnet.Service()
for name in sys.argv[1:]:
    service.method(name)(lambda _: b"")
@service.method
async def job(request):
    await asyncio.sleep(0.02)
    return request
@service.method
async def broken(_):
    raise ValueError("x" * 3000)
@service.stream
async def mirror(items):
    async for item in items:
        yield item
service.run()
"""
SLEEPER = """
import sys, rpcnet
stream = rpcnet.Client(sys.argv[1], server_name="localhost", cert=sys.argv[2], key=sys.argv[3]).stream("mirror")
for _ in range(2):
    stream.send(b"hello")
    print(next(stream).decode(), flush=True)
    sys.stdin.readline()
"""


class Rig(Fleet):
    """A director and a worker with mutual TLS. Certificates last four days."""

    def __init__(self, world):
        super().__init__(world, ["*"], limits=None, quic={"handshake_timeout": "10s", "signature_timeout": "5s"}, http={"enabled": True})
        self.authority, self.service_file = Authority("ca"), Path(world.work, "service.py")
        os.environ["RPCNET_CA"] = self.ca = f"{world.work}/ca.crt"
        Path(self.ca).write_bytes(self.authority.pem)
        self.service_file.write_text(SERVICE)
        self.layers.append({"tls": {"ca": self.ca, "require_client_cert": True}, "cluster": {"ca": self.ca}})
        self.add_director()
        self.worker = self.add_worker(self.service_file)
        for node in self.director, self.worker:
            files = self.issue(node.name, 400)
            node.configure(tls=files, node={"secret_file": f"{node.directory}/secret"})

    def issue(self, name, days=4):
        directory = f"{self.world.work}/{name}.tls"
        self.authority.issue(directory, name, days * DAY_S)
        return {"cert": f"{directory}/node.crt", "key": f"{directory}/node.key"}

    def go(self, **sections):
        for node in self.director, self.worker:
            node.configure(**sections)
        self.world.place().move_in()
        return self.start("job")

    def client(self, node, name="ada", days=4, **options):
        import rpcnet

        return self.enter_context(rpcnet.Client(node.addr, server_name="localhost", timeout=PATIENCE_S, **self.issue(name, days), **options))

    def renew(self, node):
        self.issue(node.name, 400)
        until(lambda: node.ask("status")["certificate"]["not_after_unix_s"] > almanac.now_s() + 300 * DAY_S, PATIENCE_S, f"{node.name} renews", 0.2)


@fixture(scope="module", autouse=True)
def package(tmp_path_factory):
    use_package(tmp_path_factory.mktemp("package"))


@fixture
def rig(world):
    with Rig(world) as made:
        yield made


def fails(function, *arguments):
    import rpcnet

    try:
        function(*arguments)
    except rpcnet.Error as error:
        return error
    return check(False, "it has not failed")


def chat(client):
    stream = client.stream("mirror")
    talk(stream)
    return stream


def talk(stream):
    stream.send(b"hello")
    check(next(stream) == b"hello", "another item")


@contextlib.contextmanager
def calling(*clients):
    """No call may fail within the block."""
    def keep_calling(client):
        try:
            while not over.is_set():
                client.call("job", b"x")
        except Exception as error:
            errors.append(error)

    over, errors = threading.Event(), []
    threads = [threading.Thread(target=keep_calling, args=(client,)) for client in clients for _ in range(4)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()
    check(not errors, errors)


def await_count(node, name, count=1):
    until(lambda: node.total("quic", name) >= count, PATIENCE_S, f"{node.name} counts {name}", 0.1)


# ---- files of a client ----


@case
def a_client_takes_new_files_and_passes_over_bad_ones(rig):
    def works_after_a_restart():
        rig.restart(rig.worker, 0)
        check(client.call("echo", b"x") == b"x", "the echo")

    rig.worker.configure(cluster={"enabled": False})
    rig.world.place().move_in()
    rig.worker.start()
    client, cert, key = rig.client(rig.worker), Path(rig.world.work, "ada.tls/node.crt"), Path(rig.world.work, "ada.tls/node.key")
    client.call("echo", b"x")
    old_cert, old_authority = cert.read_bytes(), rig.authority
    cert.unlink()
    key.write_bytes(key.read_bytes()[:50])
    works_after_a_restart()
    rig.issue("ada")
    cert.write_bytes(old_cert)  # the key is new
    works_after_a_restart()
    rig.authority.issue(cert.parent, "ada", 9 * DAY_S, since_s=-DAY_S)  # not valid yet
    works_after_a_restart()
    step_clock(5 * DAY_S)
    works_after_a_restart()
    rig.authority = Authority("next")
    Path(rig.ca).write_bytes(rig.authority.pem)
    rig.issue(rig.worker.name)
    rig.restart(rig.worker, 0)
    key.write_bytes(b"")
    check("A changed file is not in use" in str(error := fails(client.call, "echo")) and str(key) in str(error), error)
    rig.issue("ada")
    until(lambda: not isinstance(attempt(client.call, "echo", b"x"), Exception), PATIENCE_S, "the client has the new CA")
    old_authority.issue(f"{rig.world.work}/{rig.worker.name}.tls", "worker", 9 * DAY_S)
    Path(rig.worker.directory, "secret").unlink()  # or the client would resume its session
    rig.restart(rig.worker, 0)
    check("is not accepted" in str(error := fails(client.call, "echo")), error)


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except Exception as error:
        return error


# ---- expiry ----


@case
async def an_expired_client_makes_no_further_call(rig):
    from quic_peer import Failed, Target

    rig.director.configure(tls={"enforce_expiry": True}, node={"drain_timeout": "2s"})
    rig.go()
    idle, busy, lenient = rig.client(rig.director), rig.client(rig.director, "bob"), rig.client(rig.worker, "eve")
    target, files = Target((rig.director.place.ip4, PORT), rig.ca, "localhost"), rig.issue("other")
    other = await target.connect(lambda peer: peer._quic._configuration.load_cert_chain(*files.values()), PATIENCE_S)
    await other.stream("mirror", [b"x"], end=False).item(PATIENCE_S)
    stream = chat(busy)
    idle.call("job"), lenient.call("job")
    step_clock(4 * DAY_S + 1)
    await asyncio.to_thread(await_count, rig.director, "conns_expired", 3)
    forwarded = rig.worker.total("apps", "answered")
    with contextlib.suppress(Failed):
        check(False, f"another stack got {await other.call('job', b'', PATIENCE_S)}")
    for client in idle, busy:
        check("expired" in str(error := fails(client.call, "job")) and not error.may_have_run, error)
    rig.worker.await_counters()
    check(rig.worker.total("apps", "answered") == forwarded, "a call has run")
    check("expired" in str(error := fails(next, stream)), error)
    lenient.call("job")  # the worker has the default
    target.close()


@case
@each("ahead_s", [12 * HOUR_S, 0], ids=["early", "at_the_last_moment"])
def renewed_clients_and_directors_lose_no_call(rig, ahead_s):
    """At the last moment, the servers refuse calls before the clients have looked at the clock."""
    rig.issue(rig.director.name)
    rig.go(tls={"enforce_expiry": True})
    clients = rig.client(rig.director), rig.client(rig.worker, "bob"), rig.client(rig.director, "eve", cluster=True)
    streams = list(map(chat, clients))
    with calling(*clients):
        for name in "ada", "bob", "eve":
            rig.issue(name, 8)
        rig.renew(rig.director)
        if ahead_s:
            before = [node.total("quic", "conns_ready") for node in (rig.director, rig.worker)]
            step_clock(4 * DAY_S - ahead_s)
            await_count(rig.director, "conns_ready", before[0] + 3)
            await_count(rig.worker, "conns_ready", before[1] + 3)
            time.sleep(2)
        step_clock(ahead_s + 1 if ahead_s else 4 * DAY_S + 1)
        await_count(rig.director, "conns_expired")
        await_count(rig.worker, "conns_expired", 3)
        time.sleep(1.5)
    for stream in streams:
        talk(stream)
    refused = rig.director.total("quic", "streams_expired") + rig.worker.total("quic", "streams_expired")
    check(refused == 0 or not ahead_s, f"{refused} calls were refused")
    return f"{refused} calls were refused and retried"


@case
def a_renewed_certificate_that_is_refused_fails_no_call(rig):
    """Its CA is not trusted yet, and the old certificate is still valid."""
    rig.issue(rig.director.name)
    rig.go(tls={"enforce_expiry": True})
    direct, forwarded = rig.client(rig.worker), rig.client(rig.director, "bob", days=9)
    with calling(direct, forwarded):
        time.sleep(0.3)
        rig.authority = Authority("next")
        rig.issue("ada", 9)
        rig.renew(rig.director)
        step_clock(4 * DAY_S - HOUR_S)
        until(lambda: "no connection to" in rig.director.log(), PATIENCE_S, "the director is refused", 0.2)
        time.sleep(1.5)


@case
def a_resumed_session_ends_with_the_clients_issuer(rig):
    import rpcnet

    rig.authority = Authority("issuer", rig.authority, 2 * DAY_S)
    client = rig.go(tls={"enforce_expiry": True}).client(rig.worker, days=9, sessions=f"{rig.world.work}/sessions")
    client.call("job"), time.sleep(0.3), client.close()
    files = {name: f"{rig.world.work}/ada.tls/node.{end}" for name, end in (("cert", "crt"), ("key", "key"))}
    resumed = rig.worker.total("quic", "conns_resumed")
    client = rig.enter_context(rpcnet.Client(rig.worker.addr, server_name="localhost", sessions=f"{rig.world.work}/sessions", **files))
    client.call("job")
    await_count(rig.worker, "conns_resumed", resumed + 1)
    step_clock(2 * DAY_S + 1)
    await_count(rig.worker, "conns_expired")
    check("expired" in str(error := fails(client.call, "job")), error)


@case
def a_director_logs_why_its_stream_has_ended(rig):
    rig.issue(rig.director.name)
    stream = chat(rig.go(tls={"enforce_expiry": True}, node={"drain_timeout": "1s"}).client(rig.director, days=9))
    step_clock(5 * DAY_S)
    fails(next, stream)
    until(lambda: "the node's drain time is over" in rig.director.log(), PATIENCE_S, "the director says why")


@case
def an_expired_worker_gets_no_further_call(rig):
    rig.issue(rig.worker.name)
    rig.director.configure(tls={"enforce_expiry": True})
    client = rig.go().client(rig.director, days=9)
    client.call("job")
    step_clock(5 * DAY_S)
    until(lambda: isinstance(attempt(lambda: client.call("job", timeout=1)), Exception), PATIENCE_S, "calls fail")
    until(lambda: "certificate has expired" in rig.director.log(), PATIENCE_S, "the director says why")
    rig.renew(rig.worker)
    until(lambda: attempt(client.call, "job") == b"", PATIENCE_S, "calls work again")


@case
def a_gateway_enforces_expiry(rig):
    def connect(gateway):
        context = ssl.create_default_context(cafile=rig.ca)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(*ada.values())
        context.check_hostname = False
        return http.client.HTTPSConnection(gateway.addr, context=context, timeout=PATIENCE_S)

    def post(connection):
        connection.request("POST", "/job", b"{}", {"content-type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read()

    own = rig.issue("gateway", 400)
    options = [f"--ca={rig.ca}", f"--client-ca={rig.ca}", *(f"--{prefix}{name}={path}" for prefix in ("", "tls-") for name, path in own.items())]
    strict, lenient = rig.add_gateway(*options, "--enforce-expiry", "--drain-timeout=1s", tls=True), rig.add_gateway(*options, tls=True)
    rig.go()
    ada = rig.issue("ada")
    connections = connect(strict), connect(lenient)
    check([post(one)[0] for one in connections] == [200, 200], "calls before the expiry")
    step_clock(4 * DAY_S + 1)
    status, body = post(connections[0])
    check(status == 401 and b"expired" in body and post(connections[1])[0] == 200, (status, body))
    check(isinstance(attempt(post, connections[0]), OSError), "an expired certificate has connected")
    check(strict.metrics()['refused_total{reason="expired"}'] == 1, strict.metrics())

    # Three seconds before the expiry, the gateway asks for a new connection. A stream outlasts that, until the drain time.
    ada = rig.issue("ada")
    step_clock(4 * DAY_S - 6)
    moving, held = connect(strict), connect(strict)
    held.request("POST", "/mirror", None, {"content-type": "application/connect+json", "transfer-encoding": "chunked"})
    check(post(moving)[0] == 200, "a call shortly before the expiry")
    end_s, ada = almanac.now_s() + 7, rig.issue("ada")
    moving._context.load_cert_chain(*ada.values())
    while almanac.now_s() < end_s:
        check(post(moving)[0] == 200, "a call of a renewed client")
    check(b"expired" in (body := held.getresponse().read()), body)

    # A client that does not renew is served to the end, and without a storm of connections.
    ada, before = rig.issue("ada"), strict.metrics()["connections_total"]
    end_s = almanac.now_s() + 4 * DAY_S - 1.2
    step_clock(4 * DAY_S - 4)
    late = connect(strict)
    while time.time() < end_s:
        check(post(late)[0] == 200, "a call with a valid certificate")
    check(strict.metrics()["connections_total"] - before <= 4, strict.metrics())


# ---- the secret ----


@case
async def calls_and_streams_outlive_forty_rotations(rig):
    """One client is suspended meanwhile, so it cannot replace its connection IDs."""
    from quic_peer import Target

    rig.go(lcores={"count": 2}, quic={"max_idle_timeout": "5m"})
    target, files = Target((rig.director.place.ip4, PORT), rig.ca, "localhost"), rig.issue("other")
    other = await target.connect(lambda peer: peer._quic._configuration.load_cert_chain(*files.values()), PATIENCE_S, idle_timeout=300.0)
    client = rig.client(rig.director)
    stream, pipe = chat(client), subprocess.PIPE
    sleeper = rig.enter_context(subprocess.Popen([sys.executable, "-B", "-c", SLEEPER, rig.director.addr, *files.values()], stdin=pipe, stdout=pipe))
    rig.callback(sleeper.kill)
    check(sleeper.stdout.readline() == b"hello\n", "the first item")
    sleeper.send_signal(signal.SIGSTOP)
    with calling(client):
        for _ in range(44):
            await asyncio.gather(*(asyncio.to_thread(node.ctl, "secrets", "rotate") for node in (rig.director, rig.worker)), other.echo(1, PATIENCE_S))
    talk(stream)
    sleeper.send_signal(signal.SIGCONT)
    check(sleeper.communicate(b"\n", PATIENCE_S)[0] == b"hello\n", "the suspended client has lost its stream")
    for node in rig.director, rig.worker:
        check(node.total("quic", "ids_renewed") >= 4, f"{node.name} has renewed no IDs")
    target.close()


@case
def control_restarts_without_its_secret(rig):
    client, secret = rig.go().client(rig.worker), Path(rig.worker.directory, "secret")
    stream, pids = chat(client), rig.worker.pids()
    secret.rename(f"{secret}.away")
    os.kill(pids["control"], signal.SIGKILL)
    rig.client(rig.worker, "bob").call("job")
    os.rename(f"{secret}.away", secret)
    until(lambda: rig.worker.try_ask("secrets", "rotate"), PATIENCE_S, "a rotation")
    talk(stream)
    check(rig.worker.pids()["dataplane"] == pids["dataplane"] and "Repair node.secret_file" in rig.worker.log(), rig.worker.log())


# ---- logs ----


def fill(fd):
    own = os.open(f"/proc/self/fd/{fd}", os.O_WRONLY | os.O_NONBLOCK)
    while attempt(os.write, own, b"\n") == 1:
        pass
    os.close(own)


@case
def a_stalled_log_stops_nothing(rig):
    """All processes of a worker, and its service in Python, share one pipe. At last its reader ends."""
    def read_until(text):
        seen = b""
        while text not in seen:
            seen = seen[-100:] + os.read(out, 65536)

    node, (out, into) = rig.worker, os.pipe()
    node.configure(node={"log_level": "debug"})
    rig.world.place().move_in()
    rig.director.start()
    node.process = node.place.popen(f"{rig.world.build}/control/rpcnetd", "--config", f"{node.directory}/node.yaml", stdout=into, stderr=into)
    read_until(b"is ready")
    service = subprocess.Popen([sys.executable, "-B", rig.service_file], stderr=into, env={**os.environ, "RPCNET_APP_SOCKET": f"{node.directory}/run/app.sock"})
    rig.callback(service.wait), rig.callback(service.kill)
    read_until(b"serves mirror")
    fill(into)
    Path(node.directory, "node.yaml").write_text("nonsense: 1\n")
    node.process.send_signal(signal.SIGHUP)
    os.kill(node.pids()["dataplane"], signal.SIGKILL)
    client = rig.client(node)
    until(lambda: attempt(client.call, "job") == b"", PATIENCE_S, "the node and its service are back")
    for _ in range(3):
        fails(client.call, "broken")
    check(node.ask("stats")["control"]["log_dropped"] > 0 and os.get_blocking(into), "no line is counted, or the pipe's flags have changed")
    os.read(out, 1 << 20)
    fails(client.call, "broken")
    read_until(b"lines of the log were dropped")
    os.close(out), os.close(into)
    os.kill(node.pids()["control"], signal.SIGKILL)
    rig.client(node, "bob").call("job")


# ---- hangs ----


@case
def a_hung_process_is_restarted_but_a_paused_node_is_not(rig):
    node = rig.worker
    node.configure(node={"hang_timeout": "4s"})
    client = rig.go().client(node)
    stream, pids = chat(client), node.pids()
    node.freeze()
    time.sleep(6)
    node.thaw()
    talk(stream)
    time.sleep(1.5)
    check(node.pids() == pids and "no progress" not in node.log(), node.log())
    for name, text in ("control", "rpcnet-control has made no progress"), ("dataplane", "lcore 0 has made no progress"):
        os.kill(pids[name], signal.SIGSTOP)
        until(lambda n=name: node.pids().get(n, pids[n]) != pids[n], PATIENCE_S, f"a new {name}", 0.2)
        check(text in node.log(), node.log())
    until(lambda: attempt(client.call, "job") == b"", PATIENCE_S, "the node serves again")


@long_case
def a_pause_of_minutes_ends_no_process(rig):
    rig.go()
    pids = rig.worker.pids()
    rig.worker.freeze()
    time.sleep(100)
    rig.worker.thaw()
    time.sleep(3)
    check(rig.worker.pids() == pids, rig.worker.log())


# ---- names ----


@long_case
def new_methods_get_the_meters_of_old_ones(rig):
    """More names than a director or a worker has meters."""
    def has_metrics(node):
        for name in names:
            client.call(name)
        text = node.place.run("curl", "-sSf", "--noproxy", "*", "http://127.0.0.1:9464/metrics")
        return all(f'method="{name}"' in text for name in names)

    client = rig.go().client(rig.director)
    for version in range(8):
        names = [f"v{version}.model{number}" for number in range(40)]
        old = rig.services[rig.worker][-1]
        rig.serve(rig.worker, rig.service_file, *names)
        until(lambda last=names[-1]: last in rig.worker.ctl("apps", "--json"), PATIENCE_S, "the service attaches")
        old.process.terminate(), old.wait()
        for node in rig.director, rig.worker:
            until(lambda n=node: attempt(has_metrics, n) is True, 20, f"{node.name} has metrics of version {version}", 0.2)


if __name__ == "__main__":
    enter()
    almanac.take_over_clock()
    sys.exit(main(__doc__))
