"""Finds out whether the credentials of a port keep clients out."""

# grpcio is optional, and has no annotations.
# mypy: disable-error-code="import-untyped, import-not-found"

from __future__ import annotations

import concurrent.futures
import socket
import ssl
import uuid

import grpc

_HANDSHAKE_S = 30


def admit_anyone(credentials: object) -> bool:
    """grpcio does not show what credentials hold. So a client without a certificate tries them, on a server without methods."""
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
    client.maximum_version = ssl.TLSVersion.TLSv1_2  # in TLS 1.3, the refusal comes only after the handshake
    client.set_alpn_protocols(["h2"])
    name, server = f"rpcnet-{uuid.uuid4()}", grpc.server(concurrent.futures.ThreadPoolExecutor(1))
    server.add_secure_port(f"unix-abstract:{name}", credentials)
    server.start()
    try:
        with socket.socket(socket.AF_UNIX) as plain:
            plain.settimeout(_HANDSHAKE_S)
            plain.connect(f"\0{name}")
            client.wrap_socket(plain).close()
    except OSError:
        return False
    finally:
        server.stop(None).wait()
    return True
