"""Cases of gateway.py: what HTTP, TLS, gRPC and Connect ask of a server."""

import contextlib
import email.utils
import gzip
import http.client
import json
import signal
import socket
import ssl
import time
from pathlib import Path

import h2.events
from cases import case
from nodes import PATIENCE_S, check, run, until
from scene import Frames, channel, connect, envelope, failure, messages, order, post, same


def request(path, body, kind=b"json", length=None):
    return b"POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/%s\r\nContent-Length: %d\r\n\r\n%s" % (path, kind, length or len(body), body)


def response(sock):
    with http.client.HTTPResponse(sock) as got:
        got.begin()
        return got.status, got.read()


def begin(client, verb, *headers, end=False):
    stream = client.h2.get_next_available_stream_id()
    client.h2.send_headers(stream, [(":method", verb), (":scheme", "http"), (":authority", "localhost"), (":path", "/reverse"), *headers], end)
    return stream


def body_of(client, stream):
    client.awaits(h2.events.StreamEnded, stream)
    return b"".join(e.data for e in client.events if isinstance(e, h2.events.DataReceived) and e.stream_id == stream)


@case
def metadata_that_grpcio_takes(scene):
    with channel(scene.gateway) as ch:
        for sent in [("authorization", "x" * 7800)], [("authorization", "Bearer ")], [("origin", "eu"), ("origin", "us"), ("proxy-id", "1"), ("connect-id", "2")]:
            got = json.loads(ch.unary_unary("/t.T/Who")(b"", metadata=sent, timeout=PATIENCE_S))["metadata"]
            same([(key, bytes.fromhex(value).decode()) for key, value in got if key in dict(sent)], [(key, value.strip()) for key, value in sent])
        check("--origin" in failure(ch.unary_unary("/echo"), b"", metadata=[("origin", "https://evil.example"), ("sec-fetch-mode", "cors")]).details(), "a page may call")
    with Frames(scene.gateway) as client:
        check(b"grpc-previous-rpc-attempts" in body_of(client, client.open("/t.T/Who", envelope(b""), [("grpc-previous-rpc-attempts", "2")])), "the count is lost")
        stream = client.open("/t.T/Answer", envelope(order(metadata=[("trailer-grpc-retry-pushback-ms", "7")], code=8, text="later")))
        same(dict(client.awaits(h2.events.ResponseReceived, stream).headers).get("grpc-retry-pushback-ms"), "7")


@case
def other_codecs_and_compressions(scene):
    with Frames(scene.gateway) as client:
        client.h2.send_data(stream := begin(client, "POST", ("content-type", "application/grpc+flatbuffers")), envelope(b"ab"), True)
        same((body_of(client, stream), dict(client.awaits(h2.events.ResponseReceived, stream).headers)["content-type"]), (envelope(b"ba"), "application/grpc+flatbuffers"))
        same(client.status(client.open("/echo", envelope(gzip.compress(b"cut")[:-3], 1), [("grpc-encoding", "gzip")]))[0], 13)
    status, _, body = post(scene.gateway, "/echo_stream", envelope(b""), {"Content-Type": "application/connect+json", "Connect-Content-Encoding": "br"})
    same((status, json.loads(messages(body)[0][1])["error"]["code"]), (200, "unimplemented"))
    same(post(scene.gateway, "/echo", b"", {"Content-Encoding": "br"})[0], 501)


@case
def head_and_expect_over_http_2(scene):
    with Frames(scene.gateway) as client:
        same(body_of(client, begin(client, "HEAD", end=True)), b"")
        client.awaits(h2.events.InformationalResponseReceived, stream := begin(client, "POST", ("content-type", "application/json"), ("expect", "100-continue")))
        client.h2.send_data(stream, b"ab", True)
        same(body_of(client, stream), b"ba")


@case
def absolute_targets_and_dates(scene):
    status, headers, body = post(scene.gateway, "HTTP://localhost:1/reverse", b"ab", {"Host": "evil.example"})
    same((status, body), (200, b"ba"))
    check(abs(email.utils.parsedate_to_datetime(headers["date"]).timestamp() - time.time()) < 1800, headers["date"])
    same(post(scene.gateway, "http://evil.example/reverse", b"ab", {"Host": "localhost"})[0], 421)


@case
def a_half_closed_client_gets_its_response(scene):
    for sent, wanted in [(request(b"/t.T/Answer", order(bytes=3, sleep=0.2)), bytes(3)), (request(b"/echo", bytes(1 << 20)), bytes(1 << 20)),
                         (request(b"/t.T/Items", envelope(order()) + envelope(order(sleep=0.2)), b"connect+json"), envelope(b"\0") * 2 + envelope(b"{}", 2))]:
        with connect(scene.gateway) as sock:
            sock.sendall(sent)
            sock.shutdown(socket.SHUT_WR)
            same((response(sock), sock.recv(1)), ((200, wanted), b""))
    with scene.own() as gateway:  # one that leaves a quiet stream is noticed, or the drain would not end
        for version in b"1.1", b"1.0":
            with connect(gateway) as sock:
                sock.sendall(request(b"/t.T/Items", envelope(order()) + envelope(order(sleep=3000)), b"connect+json").replace(b"1.1", version))
                until(lambda sock=sock: envelope(b"\0") in sock.recv(1000), PATIENCE_S, "the first item")


@case
def a_slow_upload_that_is_refused_gets_its_error(scene):
    def upload():
        with connect(scene.gateway) as sock:
            began = time.monotonic()
            sock.sendall(request(b"/echo", b"", length=5 << 20))
            for piece in range(10):
                time.sleep(0.26)
                sock.sendall(b"\0")
                if piece == 0 and time.monotonic() - began > 1.5:  # this process has stalled, and the gateway may close after 2 s of silence
                    return None
                sock.sendall(bytes((512 << 10) - 1))
            return response(sock)[0]

    same(until(upload, PATIENCE_S, "an upload begins in time")[0], 429)


def issue(scene, name, issuer=None, *more, is_ca=False):
    """Returns the files of the certificate and its key."""
    crt, key = (Path(scene.world.work, f"{name}.{end}") for end in ("crt", "key"))
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-keyout", key, "-out", crt, *more,
        *(["-CA", issuer[0], "-CAkey", issuer[1]] if issuer else []),
        *(["-addext", "keyUsage=keyCertSign"] if is_ca else ["-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=DNS:localhost"]))
    return crt, key


@case
def certificates_are_read_as_on_a_node(scene):
    root = issue(scene, "root", is_ca=True)
    middle = issue(scene, "middle", root, is_ca=True)
    (trusted := Path(scene.world.work, "trusted.crt")).write_text(Path(scene.gateway.ca).read_text(), "utf-16")

    def renew(name, *chain):
        crt, key = issue(scene, name, middle)
        crt.write_text("".join(file.read_text().strip() for file in (crt, *chain)), "utf-16")
        key.write_text(key.read_text(), "utf-16")
        return crt, key

    def reload(gateway, said):
        seen = len(gateway.log())
        gateway.process.send_signal(signal.SIGHUP)
        until(lambda: all(words in gateway.log()[seen:] for words in said), PATIENCE_S, gateway.log)

    for options in ("--tls-cert", "--tls-key"), ("--cert", "--key"):
        crt, key = renew("leaf", middle[0])
        with scene.own(options[0], crt, options[1], key, "--ca", trusted, "--threads", "1", tls=True) as gateway:
            gateway.ca = root[0]
            for chain, said in ([], ["lacks the intermediate", "in use stay"]), ([middle[0]], ["read again"]):
                renew("leaf", *chain)
                reload(gateway, said)
                if "--tls-cert" in options:
                    same(post(gateway, "/reverse", b"ab")[2], b"ba")


@case
def a_swapped_secret_needs_no_signal(scene):
    """Kubernetes replaces a symbolic link."""
    live, fresh = Path(scene.world.work, "live"), Path(scene.world.work, "fresh")
    for link in live, fresh:
        run("tools/certs", f"{link}.data")
        link.symlink_to(f"{link}.data")
    with scene.own("--tls-cert", live / "node.crt", "--tls-key", live / "node.key", "--threads", "1", tls=True) as gateway:
        fresh.rename(live)
        until(lambda: "read again" in gateway.log(), PATIENCE_S, gateway.log)
        gateway.ca = live / "node.crt"
        same(post(gateway, "/reverse", b"ab")[2], b"ba")


@case
def a_session_ends_with_its_certificate(scene):
    def visit(context, session=None):
        with context.wrap_socket(socket.create_connection((gateway.host, gateway.port), PATIENCE_S), server_hostname="localhost", session=session) as sock:
            sock.sendall(request(b"/reverse", b"ab"))
            same((response(sock), sock.session_reused), ((200, b"ba"), session is not None))
            session = sock.session
            sock.unwrap()  # it raises without the gateway's close_notify
            return session

    def resumed(version, cert):
        context = ssl.create_default_context(cafile=gateway.ca)
        context.maximum_version = version
        context.load_cert_chain(*cert)
        return context, visit(context, visit(context, visit(context)))

    ca = issue(scene, "clients", is_ca=True)
    with scene.own("--client-ca", ca[0], "--require-client-cert", "--threads", "1", tls=True) as gateway:
        check("CN=clients" in run("sh", "-c", f"openssl s_client -connect {gateway.addr} </dev/null 2>&1 || true"), "the CA is not named")
        for life_s in 2, 15, PATIENCE_S:  # a slow machine needs a longer life
            end = int(time.time() + life_s)
            cert = issue(scene, "brief", ca, "-not_after", time.strftime("%Y%m%d%H%M%SZ", time.gmtime(end)), "-not_before", "20200101000000Z")
            try:
                sessions = [resumed(version, cert) for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)]
                break
            except Exception:
                if time.time() < end:
                    raise
        until(lambda: time.time() > end + 0.1, 2 * PATIENCE_S, "the certificate expires")
        for context, session in sessions:
            with contextlib.suppress(OSError):
                check(not visit(context, session), "an expired client is served")
