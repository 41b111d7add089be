/* lib/quic/tls/peer.c: reads the names in the peer's certificate. */
#include "quic/tls/tls_pvt.h"

#include "cert/names.h"
#include "util/err.h"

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
  return RN_OK;
}
