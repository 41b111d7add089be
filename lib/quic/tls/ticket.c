/* lib/quic/tls/ticket.c: session tickets: who gets one, under which key, and for how long.
 *
 * Layout and ciphers are those of OpenSSL's own tickets (RFC 5077 section 4): key name, IV,
 * AES-256-CBC, HMAC-SHA-256. OpenSSL writes and checks the tickets; this file chooses the keys. */
#include <string.h>

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <openssl/rand.h>

#include "cert/chain.h"
#include "quic/tls/tls_pvt.h"
#include "util/err.h"

#define NAME_BYTES 16
#define HMAC_BYTES 32
#define IV_BYTES   16

enum { FAILED = -1, NOT_OURS = 0, FINE = 1, FINE_ONCE = 2 };

/* ---- how long a session lasts ---- */

/* Each resumed handshake brings a new ticket. Without an end that all of them share, a peer could
 * use a certificate for ever. Both roles keep that end for themselves. */

int64_t rn_ticket_end_s(const SSL_SESSION *session) {
  int64_t end_s;
  return __builtin_add_overflow(SSL_SESSION_get_time_ex(session), SSL_SESSION_get_timeout(session),
                                &end_s)
             ? 0
             : end_s;
}

/* SSL_CTX_set_session_ticket_cb(3) describes this function and ticket_write. */
static SSL_TICKET_RETURN ticket_read(SSL *ssl, SSL_SESSION *session, const unsigned char *name,
                                     size_t name_bytes, SSL_TICKET_STATUS status, void *arg) {
  struct rn_tls_conn *tc = rn_tls_conn_of(ssl);
  (void)name, (void)name_bytes, (void)arg;
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW)
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  tc->session_end_s = rn_ticket_end_s(session);
  return rn_tls_early_ticket_came(tc, session) ? SSL_TICKET_RETURN_USE_RENEW
                                               : SSL_TICKET_RETURN_ABORT;
}

int64_t rn_ticket_unix_s(const ASN1_TIME *t) {
  int days = 0, seconds = 0;
  ASN1_TIME *zero = ASN1_TIME_set(NULL, 0);
  if (zero != NULL)
    (void)ASN1_TIME_diff(&days, &seconds, zero, t);
  ASN1_TIME_free(zero);
  return (int64_t)days * 86400 + seconds;
}

void rn_ticket_set_end(struct rn_tls_conn *tc, SSL_SESSION *session) {
  const int64_t begin_s = SSL_SESSION_get_time_ex(session);
  int64_t end_s = tc->session_end_s;
  if (!SSL_session_reused(tc->ssl)) {
    STACK_OF(X509) *own = NULL;
    end_s = rn_chain_end_s(SSL_get0_verified_chain(tc->ssl), begin_s + RN_TLS_SESSION_S);
    /* For clients that do not check it themselves. */
    if (tc->server && SSL_get0_chain_certs(tc->ssl, &own) == 1)
      end_s = rn_chain_end_s(own, rn_cert_end_s(SSL_get_certificate(tc->ssl), end_s));
  }
  if (!tc->server)
    (void)SSL_SESSION_set1_ticket_appdata(session, &tc->peer_ends_s, sizeof(tc->peer_ends_s));
  SSL_SESSION_set_timeout(session, end_s > begin_s ? end_s - begin_s : 0);
}

static int ticket_write(SSL *ssl, void *arg) {
  struct rn_tls_conn *tc = rn_tls_conn_of(ssl);
  (void)arg;
  rn_ticket_set_end(tc, SSL_get0_session(ssl));
  return rn_tls_early_ticket_goes(tc, SSL_get0_session(ssl));
}

/* ---- keys ---- */

static struct rn_ticket_key *ticket_place(struct rn_ticket_keys *k, uint32_t epoch) {
  return &k->of[epoch % RN_TLS_TICKET_KEYS];
}

static struct rn_ticket_key *by_name(struct rn_ticket_keys *k, const uint8_t name[NAME_BYTES]) {
  for (struct rn_ticket_key *t = k->of; t < k->of + RN_TLS_TICKET_KEYS; t++) {
    if (t->used && t->epoch >= k->oldest && memcmp(t->key, name, NAME_BYTES) == 0)
      return t;
  }
  return NULL;
}

static int set_keys(const struct rn_ticket_keys *k, struct rn_ticket_key *t, const uint8_t *iv,
                    EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypt) {
  char digest[] = "SHA256";
  const OSSL_PARAM params[] = {
    OSSL_PARAM_construct_octet_string(OSSL_MAC_PARAM_KEY, t->key + NAME_BYTES, HMAC_BYTES),
    OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
    OSSL_PARAM_construct_end(),
  };
  return EVP_MAC_CTX_set_params(mac, params) == 1 &&
         EVP_CipherInit_ex2(cipher, k->cipher, t->key + NAME_BYTES + HMAC_BYTES, iv, encrypt,
                            NULL) == 1;
}

/* SSL_CTX_set_tlsext_ticket_key_evp_cb(3). */
static int ticket_choose(SSL *ssl, unsigned char *name, unsigned char *iv, EVP_CIPHER_CTX *cipher,
                         EVP_MAC_CTX *mac, int encrypt) {
  struct rn_quic_tls *tls = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
  struct rn_ticket_keys *k = &tls->keys;
  if (encrypt) {
    struct rn_ticket_key *t = ticket_place(k, k->epoch);
    memcpy(name, t->key, NAME_BYTES);
    if (RAND_bytes_ex(tls->lib, iv, IV_BYTES, 0) != 1)
      return FAILED;
    return set_keys(k, t, iv, cipher, mac, 1) ? FINE : FAILED;
  }
  struct rn_ticket_key *t = by_name(k, name);
  if (t == NULL) {
    k->unknown++;
    return NOT_OURS;
  }
  /* The client gets a new ticket, under the current key. A ticket that is used twice would let an
   * observer link both connections (RFC 8446 appendix C.4). */
  return set_keys(k, t, iv, cipher, mac, 0) ? FINE_ONCE : FAILED;
}

int rn_ticket_init(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg) {
  if (cfg->ticket_keys == NULL)
    return RN_OK;
  t->keys.cipher = EVP_CIPHER_fetch(t->lib, "AES-256-CBC", NULL);
  t->keys.epoch = cfg->ticket_epoch;
  rn_quic_tls_ticket_key(t, cfg->ticket_epoch, cfg->ticket_keys);
  return t->keys.cipher != NULL ? RN_OK : RN_ERR_CRYPTO;
}

int rn_ticket_install(struct rn_quic_tls *t, SSL_CTX *ctx) {
  SSL_CTX_set_app_data(ctx, t);
  rn_tls_early_install(ctx);
  if (SSL_CTX_set_session_ticket_cb(ctx, ticket_write, ticket_read, NULL) != 1)
    return RN_ERR_CRYPTO;
  return t->keys.cipher == NULL || SSL_CTX_set_tlsext_ticket_key_evp_cb(ctx, ticket_choose) == 1
             ? RN_OK
             : RN_ERR_CRYPTO;
}

void rn_ticket_fini(struct rn_ticket_keys *k) {
  EVP_CIPHER_free(k->cipher);
  OPENSSL_cleanse(k, sizeof(*k));
}

void rn_quic_tls_ticket_key(struct rn_quic_tls *t, uint32_t epoch,
                            const uint8_t key[RN_TLS_TICKET_KEY_BYTES]) {
  struct rn_ticket_key *k = ticket_place(&t->keys, epoch);
  if (t->keys.cipher == NULL || (k->used && k->epoch > epoch))
    return;
  k->used = true;
  k->epoch = epoch;
  memcpy(k->key, key, sizeof(k->key));
}

void rn_quic_tls_ticket_use(struct rn_quic_tls *t, uint32_t epoch, uint32_t oldest) {
  struct rn_ticket_key *k = ticket_place(&t->keys, epoch);
  if (!k->used || k->epoch != epoch)
    return;
  t->keys.epoch = epoch;
  t->keys.oldest = oldest;
  for (k = t->keys.of; k < t->keys.of + RN_TLS_TICKET_KEYS; k++) {
    if (k->used && k->epoch < oldest)
      OPENSSL_cleanse(k, sizeof(*k));
  }
}

uint64_t rn_quic_tls_tickets_unknown(const struct rn_quic_tls *t) { return t->keys.unknown; }

/* ---- who gets a ticket ---- */

/* A ticket is 7 % of a handshake's work, and most clients never use theirs. */

#define EXT_TICKET_REQUEST 58 /* RFC 9149 */

/* SSL_CTX_set_client_hello_cb(3). A client without psk_key_exchange_modes cannot use a ticket, RFC
 * 8446 section 4.2.9. */
static int hello_seen(SSL *ssl, int *alert, void *arg) {
  const uint8_t *modes;
  size_t bytes;
  (void)alert;
  (void)arg;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_psk_kex_modes, &modes, &bytes) != 1)
    SSL_set_num_tickets(ssl, 0);
  rn_tls_early_hello(rn_tls_conn_of(ssl));
  return SSL_CLIENT_HELLO_SUCCESS;
}

/* Reads how many tickets the client wants: after a full handshake, and after a resumed one.
 * SSL_CTX_add_custom_ext(3) describes this function and the next ones. */
static int request_read(SSL *ssl, unsigned int type, unsigned int context, const unsigned char *in,
                        size_t bytes, X509 *x, size_t chain_idx, int *alert, void *arg) {
  (void)type, (void)context, (void)x, (void)chain_idx, (void)arg;
  if (bytes != 2) {
    *alert = SSL_AD_DECODE_ERROR;
    return 0;
  }
  if (in[SSL_session_reused(ssl) ? 1 : 0] == 0)
    SSL_set_num_tickets(ssl, 0);
  return 1;
}

/* The server says how many it will send. */
static int request_answer(SSL *ssl, unsigned int type, unsigned int context,
                          const unsigned char **out, size_t *bytes, X509 *x, size_t chain_idx,
                          int *alert, void *arg) {
  static const uint8_t counts[] = { 0, 1 };
  (void)type, (void)context, (void)x, (void)chain_idx, (void)alert, (void)arg;
  *out = &counts[SSL_get_num_tickets(ssl) > 0];
  *bytes = 1;
  return 1;
}

static int request_none(SSL *ssl, unsigned int type, unsigned int context,
                        const unsigned char **out, size_t *bytes, X509 *x, size_t chain_idx,
                        int *alert, void *arg) {
  static const uint8_t none[2];
  (void)ssl, (void)type, (void)context, (void)x, (void)chain_idx, (void)alert, (void)arg;
  *out = none;
  *bytes = sizeof(none);
  return 1;
}

#define REQUEST_CONTEXT (SSL_EXT_CLIENT_HELLO | SSL_EXT_TLS1_3_ENCRYPTED_EXTENSIONS)

int rn_ticket_limit(SSL_CTX *server) {
  SSL_CTX_set_client_hello_cb(server, hello_seen, NULL);
  return SSL_CTX_set_num_tickets(server, 1) == 1 &&
                 SSL_CTX_add_custom_ext(server, EXT_TICKET_REQUEST, REQUEST_CONTEXT, request_answer,
                                        NULL, NULL, request_read, NULL) == 1
             ? RN_OK
             : RN_ERR_CRYPTO;
}

int rn_ticket_decline(SSL_CTX *client) {
  return SSL_CTX_add_custom_ext(client, EXT_TICKET_REQUEST, REQUEST_CONTEXT, request_none, NULL,
                                NULL, NULL, NULL) == 1
             ? RN_OK
             : RN_ERR_CRYPTO;
}
