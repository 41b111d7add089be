/* lib/quic/tls/vouch.c */
#include "quic/tls/vouch.h"

#include "quic/quic_priv.h"
#include "quic/tls/tls_pvt.h"

/* SSL_CTX_set_verify(3) */
static int ask_voucher(int ok, X509_STORE_CTX *store) {
  if (ok != 0 || X509_STORE_CTX_get_error(store) != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT)
    return ok;
  const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
  const struct rn_tls_voucher *v = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
  struct rn_tls_conn *tc = rn_tls_conn_of(ssl);
  struct rn_path path;
  rn_quic_conn_path(RN_LIST_ENTRY(tc, struct rn_quic_conn, tls), &path);
  if (!v->vouches(&path.remote, X509_STORE_CTX_get0_cert(store)))
    return 0;
  /* A ticket would be offered at other addresses too, where no certificate is shown then. */
  tc->wants_ticket = false;
  X509_STORE_CTX_set_error(store, X509_V_OK);
  return 1;
}

void rn_quic_tls_vouch(struct rn_quic_tls *t, const struct rn_tls_voucher *v) {
  /* The stored sessions of a client that verified nothing must not fit. */
  if (SSL_CTX_get_verify_mode(t->now.client) == SSL_VERIFY_NONE)
    t->now.trust[0] ^= 1;
  (void)SSL_CTX_set_app_data(t->now.client, (uintptr_t)v);
  SSL_CTX_set_verify(t->now.client, SSL_VERIFY_PEER, ask_voucher);
}
