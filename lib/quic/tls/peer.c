/* lib/quic/tls/peer.c: reads the names in the peer's certificate, and the lifetimes of both
 * sides' certificates. */
#include "quic/tls/tls_pvt.h"

#include <string.h>

#include "cert/chain.h"
#include "cert/names.h"
#include "util/err.h"

static uint32_t clamped(int64_t unix_s) {
  return unix_s < 0 ? 0 : unix_s > UINT32_MAX ? UINT32_MAX : (uint32_t)unix_s;
}

struct rn_tls_lifetime rn_tls_lifetime_of(const STACK_OF(X509) * chain) {
  if (chain == NULL)
    return (struct rn_tls_lifetime){ UINT32_MAX, UINT32_MAX };
  const int64_t begins_s = rn_ticket_unix_s(X509_get0_notBefore(sk_X509_value(chain, 0)));
  const int64_t ends_s = rn_chain_end_s(chain, UINT32_MAX);
  return (struct rn_tls_lifetime){ clamped(ends_s - (ends_s - begins_s) / 4), clamped(ends_s) };
}

bool rn_tls_conn_is_renewed(const struct rn_tls_conn *tc) {
  return tc->tls->now.lifetime.ends_s > tc->own.ends_s;
}

/* The application data of a session end with that time, if their length is not a multiple of 8. */
uint32_t rn_tls_session_peer_end_s(SSL_SESSION *session) {
  uint32_t end_s = UINT32_MAX;
  void *data;
  size_t len = 0;
  if (SSL_SESSION_get0_ticket_appdata(session, &data, &len) == 1 && len % 8 == sizeof(end_s))
    memcpy(&end_s, (const uint8_t *)data + len - sizeof(end_s), sizeof(end_s));
  return end_s;
}

uint32_t rn_tls_peer_end_s(const struct rn_tls_conn *tc) {
  const X509 *cert = SSL_get0_peer_certificate(tc->ssl);
  const int64_t end_s = SSL_session_reused(tc->ssl)
                            ? rn_tls_session_peer_end_s(SSL_get0_session(tc->ssl))
                            : rn_chain_end_s(SSL_get0_verified_chain(tc->ssl), UINT32_MAX);
  return cert != NULL ? clamped(rn_cert_end_s(cert, end_s)) : UINT32_MAX;
}

int rn_tls_note_peer(struct rn_tls_conn *tc) {
  X509 *cert = SSL_get0_peer_certificate(tc->ssl);
  if (cert == NULL)
    return RN_OK;
  struct rn_identity *id = OPENSSL_malloc(sizeof(*id));
  if (id == NULL || rn_cert_identity(cert, id) != RN_OK) {
    OPENSSL_free(id);
    return RN_ERR_CRYPTO;
  }
  tc->peer = id;
  tc->peer_ends_s = rn_tls_peer_end_s(tc);
  return RN_OK;
}
