/* lib/quic/tls/alpn.c: agrees on the ALPN name (RFC 7301): rpcnet/1, or the configured one. Names
 * are kept as on the wire, behind an octet of length. */
#include <string.h>

#include "quic/tls/tls_pvt.h"
#include "util/err.h"

static const uint8_t with_blocks[] = { 8, 'r', 'p', 'c', 'n', 'e', 't', '/', '1' };

static bool is(const uint8_t *ours, const uint8_t *name, size_t bytes) {
  return bytes == ours[0] && memcmp(name, ours + 1, bytes) == 0;
}

int rn_tls_allow_blocks(struct rn_tls_conn *tc) {
  const struct rn_quic_tls *t = tc->tls;
  uint8_t both[sizeof(with_blocks) + sizeof(t->alpn)];
  tc->blocks_allowed = true;
  if (tc->server)
    return RN_OK;
  memcpy(both, with_blocks, sizeof(with_blocks));
  memcpy(both + sizeof(with_blocks), t->alpn, t->alpn_bytes);
  return SSL_set_alpn_protos(tc->ssl, both, (uint32_t)sizeof(with_blocks) + t->alpn_bytes) == 0
             ? RN_OK
             : RN_ERR_CRYPTO;
}

/* Our name in the client's list; NULL: it is not there. */
static const uint8_t *offered(const uint8_t *ours, const uint8_t *list, size_t bytes) {
  for (size_t i = 0; i < bytes && list[i] < bytes - i; i += 1u + list[i]) {
    if (is(ours, list + i + 1, list[i]))
      return list + i;
  }
  return NULL;
}

int rn_alpn_select(SSL *ssl, const uint8_t **out, uint8_t *out_bytes, const uint8_t *in,
                   unsigned int in_bytes, void *arg) {
  struct rn_tls_conn *tc = rn_tls_conn_of(ssl);
  (void)arg;
  const uint8_t *name = tc->blocks_allowed ? offered(with_blocks, in, in_bytes) : NULL;
  tc->blocks = name != NULL; /* early data needs it before the end of the handshake */
  if (name == NULL)
    name = offered(tc->tls->alpn, in, in_bytes);
  if (name == NULL)
    return SSL_TLSEXT_ERR_ALERT_FATAL; /* no_application_protocol, RFC 9001 section 8.1 */
  *out = name + 1;
  *out_bytes = name[0];
  return SSL_TLSEXT_ERR_OK;
}

bool rn_alpn_agreed(struct rn_tls_conn *tc) {
  const uint8_t *name = NULL;
  unsigned int bytes = 0;
  SSL_get0_alpn_selected(tc->ssl, &name, &bytes);
  tc->blocks = tc->blocks_allowed && is(with_blocks, name, bytes);
  return tc->blocks || is(tc->tls->alpn, name, bytes);
}

bool rn_alpn_mark(const struct rn_quic_tls *t, SSL_SESSION *session, bool blocks) {
  const uint8_t *name = blocks ? with_blocks : t->alpn;
  return SSL_SESSION_set1_alpn_selected(session, name + 1, name[0]) == 1;
}
