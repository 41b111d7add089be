"""A call's metadata and its caller, in the forms that grpcio has."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from rpcnet.call import Call

TRAILER = "trailer-"  # rpcnet-gateway removes it, and sends the entry as a trailer
IDENTITY_KEY = "x509_subject_alternative_name"

_STATUS_DETAILS = "grpc-status-details-bin"
_KEY = re.compile(r"[a-z0-9_.-]+")
# What the gateway leaves out of an answer: rn_http_is_reserved of lib/http/request.c, and may_send of lib/http/response.c.
_RESERVED = re.compile(r"grpc-(?!(retry-pushback-ms|previous-rpc-attempts|trace-bin|tags-bin)$).*|access-control-.*"
                       r"|proxy-(authenticate|authentication-info|authorization|connection)|connect-((accept|content)-encoding|protocol-version|timeout-ms)"
                       r"|te|accept-encoding|connection|content-(length|type|encoding)|expect|host|keep-alive"
                       r"|http2-settings|trailer|transfer-encoding|upgrade|alt-svc|clear-site-data|strict-transport-security|vary")
_TEXT = re.compile(rb"[ -~]*")
_NOT_KNOWN = frozenset(("security_level", "ssl_session_reused", "transport_security_type", "x509_common_name", "x509_pem_cert", "x509_pem_cert_chain",
                        "x509_subject", "peer_email", "peer_ip"))


class Metadatum(NamedTuple):
    key: str
    value: str | bytes


def received(call: Call) -> tuple[Metadatum, ...]:
    """The trace context travels apart from the metadata, but interceptors for tracing look for it there."""
    pairs = call._metadata()
    entries = [Metadatum(key, value if key.endswith("-bin") else value.decode(errors="replace")) for key, value in pairs if key != "content-type"]
    parent, state = call._trace()
    if parent is not None:
        entries += [Metadatum(key, value) for key, value in (("traceparent", parent), ("tracestate", state)) if value and key not in dict(pairs)]
    return tuple(entries)


def to_send(metadata: Iterable[Any] | None, prefix: str = "") -> list[tuple[str, bytes]]:
    """Returns the entries for the answer. Raises TypeError or ValueError for one that would not reach the client as it is."""
    entries = []
    for key, value in metadata or ():
        key = key.decode() if isinstance(key, bytes) else key
        if not isinstance(key, str) or not _KEY.fullmatch(key):
            raise ValueError(f"a key of metadata consists of a-z, 0-9, '-', '_' and '.', unlike {key!r}")
        if _RESERVED.fullmatch(key) and (prefix, key) != (TRAILER, _STATUS_DETAILS):
            raise ValueError(f"rpcnet.grpc cannot send {key}: the gateway keeps that key for the protocol")
        if not prefix and key.startswith(TRAILER):
            raise ValueError(f"rpcnet.grpc cannot send {key} as initial metadata: the gateway makes a trailer of each key with {TRAILER}")
        if not isinstance(value, str | bytes):
            raise TypeError(f"the value of the metadata {key} is str or bytes, not {type(value).__qualname__}")
        data = value.encode() if isinstance(value, str) else value
        if not key.endswith("-bin") and not _TEXT.fullmatch(data):
            raise ValueError(f"the value of the metadata {key} is not printable ASCII, so its key has to end with -bin")
        entries.append((prefix + key, data))
    return entries


def peer(call: Call) -> str:
    address = call.caller.address
    if address.startswith("["):
        return "ipv6:" + address.replace("[", "%5B").replace("]", "%5D")
    return f"ipv4:{address}" if address else "unknown"


class AuthContext(dict[str, list[bytes]]):
    """The names of the caller's certificate. A property that the node does not pass on raises an error, so that no check mistakes it for absent."""

    def __init__(self, call: Call) -> None:
        hosts = [name.removeprefix("dns:").encode() for name in call.caller.names if name.startswith("dns:")]
        uris = [name.encode() for name in call.caller.names if name.startswith("spiffe://")]
        known = {IDENTITY_KEY: uris + hosts, "peer_dns": hosts, "peer_uri": uris, "peer_spiffe_id": uris}
        super().__init__({key: names for key, names in known.items() if names})

    def __contains__(self, key: object) -> bool:
        if key in _NOT_KNOWN:
            raise NotImplementedError(f"rpcnet.grpc lacks {key} in auth_context: use {IDENTITY_KEY}")
        return super().__contains__(key)

    def __missing__(self, key: str) -> list[bytes]:
        self.__contains__(key)
        raise KeyError(key)

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key in self else default
