"""Probes of the section tls."""

from aioquic.tls import CipherSuite

from quic_peer import Failed

from .scene import PATIENCE_S
from .table import probe

CRYPTO_ERRORS = range(0x100, 0x200)  # TLS alerts (RFC 9001, 4.8)


async def tls_fails(look, trusts=None, shows=None):
    """Whether a new connection ends with a TLS alert, of either side."""
    peers = []

    def before(peer):
        peers.append(peer)
        if shows:
            peer._quic._configuration.load_cert_chain(f"{shows}/node.crt", f"{shows}/node.key")

    try:
        await (await look.target(trusts).connect(before, PATIENCE_S)).echo(1)
    except Failed:
        if peers[0].closed is None or peers[0].closed.error_code not in CRYPTO_ERRORS:
            raise
        return True
    return False


# After a new certificate, a node refuses reloads for as long as a handshake may take. So these two
# probes get nodes of their own.
@probe("tls.cert", "{other}/renewed.crt", alone=True)
async def cert(look):
    return not await tls_fails(look, trusts=f"{look.scene.other}/renewed.crt")


@probe("tls.key", "{other}/node.key", also={"tls.cert": "{other}/node.crt"}, alone=True)
async def key(look):
    return not await tls_fails(look, trusts=f"{look.scene.other}/node.crt")


@probe("tls.ca", "{certs}/node.crt")
async def ca(look):
    return await tls_fails(look, shows=look.scene.other) and not await tls_fails(look, shows=look.certs)


@probe("tls.require_client_cert", True, {"tls.ca": "{certs}/node.crt"})
async def require_client_cert(look):
    return await tls_fails(look) and not await tls_fails(look, shows=look.certs)


@probe("tls.cipher_suites", ["TLS13_CHACHA20_POLY1305_SHA256"])
async def cipher_suites(look):
    return (await look.connect())._quic.tls.key_schedule.cipher_suite == CipherSuite.CHACHA20_POLY1305_SHA256


@probe("tls.groups", ["P-256"], {"tls.groups": ["X25519"]})
async def groups(look):
    peer = await look.connect()
    await peer.echo(1)
    return (await look.connection(peer))["group"] == "P-256"


@probe("tls.session_tickets_enabled", True, {"tls.session_tickets_enabled": False})
async def session_tickets(look):
    tickets = []
    await look.connect(lambda peer: setattr(peer._quic, "_session_ticket_handler", tickets.append))
    return await look.soon(lambda: tickets)


@probe("tls.early_data", True)
async def early_data(look):
    target = look.target()
    return (await target.call_early("reverse", b"ab", **await target.session()))[1]


@probe("tls.enforce_expiry", True, {"tls.ca": "{other}/brief-ca.crt"}, slow=True)
async def enforce_expiry(look):
    brief = f"{look.scene.other}/brief"
    look.scene.authority.issue(brief, "visitor", 4)  # with its issuer's name, it would count as self-signed
    risen = await look.rise("quic.conns_expired")
    await look.connect(shows=brief)
    return await look.soon(risen)
