/* gateway/tls.c */
#include "gateway/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cert/chain.h"
#include "cert/pem.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/read_file.h"
#include "util/err.h"
#include "util/hash.h"

#define SESSION_S        86400       /* from a full handshake, however often it is resumed */
#define NAMES_BYTES_MOST (16u << 10) /* of the CAs; some clients refuse a longer list */
#define CHAIN_BYTES_MOST (32u << 10) /* of a client */
/* For TLS 1.2, those that HTTP/2 allows: RFC 9113 section 9.2.2. */
#define CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20"
#define SUITES  "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_len,
                           const unsigned char *offered, unsigned int offered_len, void *arg) {
  static const unsigned char ours[] = "\x02h2\x08http/1.1\x08http/1.0";
  (void)ssl, (void)arg;
  return SSL_select_next_proto((unsigned char **)out, out_len, ours, sizeof(ours) - 1, offered,
                               offered_len) == OPENSSL_NPN_NEGOTIATED
             ? SSL_TLSEXT_ERR_OK
             : SSL_TLSEXT_ERR_ALERT_FATAL;
}

static int64_t now_s(void) { return (int64_t)(rn_sys_wall_ns() / RN_NS_PER_S); }

/* ---- files ---- */

uint64_t rn_gw_tls_stamp(const struct rn_gw_options *o) {
  static const uint8_t key[16];
  const char *const paths[] = { o->tls_cert,  o->tls_key,     o->client_ca,
                                o->client.ca, o->client.cert, o->client.key };
  uint64_t stamp = 0;
  for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
    struct stat st;
    if (paths[i] == NULL || stat(paths[i], &st) != 0 || !S_ISREG(st.st_mode))
      continue;
    const uint64_t facts[] = { stamp,
                               st.st_dev,
                               st.st_ino,
                               (uint64_t)st.st_size,
                               (uint64_t)st.st_ctim.tv_sec, /* cp -p keeps the other time */
                               (uint64_t)st.st_ctim.tv_nsec };
    stamp = rn_siphash(key, facts, sizeof(facts));
  }
  return stamp;
}

/* Reads the certificates, or the key if certs is NULL. */
static bool read_pem(const char *option, const char *path, STACK_OF(X509) * *certs,
                     EVP_PKEY **key) {
  size_t len = 0;
  char *text = rn_sys_read_path(path, RN_PEM_FILE_BYTES, &len), why[256];
  if (text == NULL) {
    rn_error("%s %s: %s", option, path, strerror(errno));
    return false;
  }
  const int err = certs != NULL ? rn_pem_certs(text, len, certs, why, sizeof(why))
                                : rn_pem_key(text, len, key, why, sizeof(why));
  if (err != RN_OK)
    rn_error("%s %s: %s", option, path, why);
  explicit_bzero(text, len);
  free(text);
  return err == RN_OK;
}

/* Returns the certificates of a CA's file as text, for free(). NULL: it cannot be read. */
static char *anchors_of(const char *path, struct rn_chain_pem *out) {
  STACK_OF(X509) *cas = NULL;
  size_t len = 0;
  char *file = path != NULL ? rn_sys_read_path(path, RN_PEM_FILE_BYTES, &len) : NULL, why[256];
  const bool good = file != NULL && rn_pem_certs(file, len, &cas, why, sizeof(why)) == RN_OK;
  char *text = good ? rn_pem_text(cas, &out->bytes) : NULL;
  out->text = text;
  rn_pem_free(cas);
  if (file != NULL)
    explicit_bzero(file, len); /* it may hold a key too */
  free(file);
  return text;
}

/* A CA that the gateway knows shows that a root has issued its certificate directly. The clients
 * may trust other CAs, so it can only remove a doubt. */
static void clear_doubt(const struct rn_gw_options *o, struct rn_chain_case c,
                        struct rn_chain_verdict *v) {
  struct rn_chain_verdict anchored;
  const char *const paths[] = { o->client_ca, o->client.ca };
  for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]) && v->level == RN_CHAIN_DOUBT; i++) {
    char *text = anchors_of(paths[i], &c.anchors[0]);
    rn_chain_judge(&c, &anchored);
    if (anchored.level == RN_CHAIN_FINE)
      *v = anchored;
    free(text);
  }
}

/* As on a node, a fault refuses a renewal, and is a warning at the start. But no gateway starts
 * with a --tls-cert that has expired. Sets *text. */
static bool judge(const struct rn_gw_options *o, bool serves, const STACK_OF(X509) * chain,
                  const char *in_use, char **text) {
  const char *path = serves ? o->tls_cert : o->client.cert;
  struct rn_chain_case c = { .chain = { in_use, in_use != NULL ? strlen(in_use) : 0 },
                             .serves_none = !serves,
                             .now_s = now_s() };
  struct rn_chain_verdict old, next;
  rn_chain_judge(&c, &old);
  c.before = c.chain;
  c.chain.text = *text = rn_pem_text(chain, &c.chain.bytes);
  rn_chain_judge(&c, &next);
  if (serves)
    clear_doubt(o, c, &next);
  const bool good =
      in_use != NULL ? rn_chain_may_replace(&next, &old) : !serves || next.ends_s >= c.now_s;
  if (next.level >= (serves ? RN_CHAIN_DOUBT : RN_CHAIN_FAULT))
    rn_log(good ? RN_LOG_WARN : RN_LOG_ERROR, "%s %s: %s", serves ? "--tls-cert" : "--cert", path,
           next.text);
  return good;
}

static bool use_pair(SSL_CTX *ctx, const struct rn_gw_options *o, STACK_OF(X509) * chain,
                     EVP_PKEY *key) {
  char why[1024];
  if (rn_pem_match(chain, o->tls_cert, key, o->tls_key, why, sizeof(why)) != RN_OK) {
    rn_error("--tls-key is not the key of --tls-cert: %s", why);
    return false;
  }
  bool good = SSL_CTX_use_cert_and_key(ctx, sk_X509_value(chain, 0), key, NULL, 1) == 1;
  for (int i = 1; good && i < sk_X509_num(chain); i++)
    good = SSL_CTX_add1_chain_cert(ctx, sk_X509_value(chain, i)) == 1;
  if (!good)
    rn_error("--tls-cert %s: a key or signature in it is too weak", o->tls_cert);
  return good;
}

/* Clients choose their certificate by the names of the issuers. Without names they may send any. */
static bool use_cas(SSL_CTX *ctx, const STACK_OF(X509) * cas) {
  STACK_OF(X509_NAME) *names = sk_X509_NAME_new_reserve(NULL, sk_X509_num(cas));
  size_t bytes = 0;
  bool good = names != NULL;
  for (int i = 0; good && i < sk_X509_num(cas); i++) {
    X509 *ca = sk_X509_value(cas, i);
    X509_NAME *name = X509_NAME_dup(X509_check_ca(ca) != 0 ? X509_get_subject_name(ca)
                                                           : X509_get_issuer_name(ca));
    good = name != NULL && sk_X509_NAME_push(names, name) > 0 &&
           X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), ca) == 1;
    bytes += good ? 2 + (size_t)i2d_X509_NAME(name, NULL) : 0;
  }
  if (bytes <= NAMES_BYTES_MOST)
    SSL_CTX_set_client_CA_list(ctx, names);
  else
    sk_X509_NAME_pop_free(names, X509_NAME_free);
  if (!good)
    rn_error("--client-ca: out of memory");
  return good;
}

/* ---- sessions ---- */

/* A resumption checks no certificate. So each ticket says when the client's chain expires, and the
 * tickets of a resumed session inherit that. */
struct session_ends {
  int64_t chain_s, session_s;
};

static struct session_ends ends_of(SSL_SESSION *session) {
  struct session_ends ends = { 0 };
  void *data = NULL;
  size_t len = 0;
  if (SSL_SESSION_get0_ticket_appdata(session, &data, &len) == 1 && len == sizeof(ends))
    memcpy(&ends, data, len);
  return ends;
}

int64_t rn_gw_tls_client_end_s(SSL *ssl) {
  return SSL_session_reused(ssl) == 1 ? ends_of(SSL_get0_session(ssl)).chain_s
                                      : rn_chain_end_s(SSL_get0_verified_chain(ssl), UINT32_MAX);
}

static int on_new_ticket(SSL *ssl, void *arg) {
  const int64_t chain_s = rn_gw_tls_client_end_s(ssl), most_s = now_s() + SESSION_S;
  const struct session_ends ends = { chain_s, chain_s < most_s ? chain_s : most_s };
  (void)arg;
  return SSL_session_reused(ssl) == 1 ||
         SSL_SESSION_set1_ticket_appdata(SSL_get0_session(ssl), &ends, sizeof(ends)) == 1;
}

static SSL_TICKET_RETURN on_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *key_name,
                                   size_t key_name_bytes, SSL_TICKET_STATUS status, void *arg) {
  const bool is_ours = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
  (void)ssl, (void)key_name, (void)key_name_bytes, (void)arg;
  if (!is_ours || now_s() >= ends_of(session).session_s)
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

/* ---- the context ---- */

/* There is no early data: it is off unless a server asks for it. */
static bool configure(SSL_CTX *ctx, const struct rn_gw_options *o) {
  static const unsigned char context[] = "rpcnet-gateway";
  SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                               SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF); /* tickets alone take no memory */
  SSL_CTX_set_max_cert_list(ctx, CHAIN_BYTES_MOST);
  SSL_CTX_set_alpn_select_cb(ctx, choose_protocol, NULL);
  if (o->client_ca != NULL)
    SSL_CTX_set_verify(
        ctx, SSL_VERIFY_PEER | (o->requires_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
        NULL);
  return SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) == 1 &&
         SSL_CTX_set_cipher_list(ctx, CIPHERS) == 1 && SSL_CTX_set_ciphersuites(ctx, SUITES) == 1 &&
         SSL_CTX_set_session_id_context(ctx, context, sizeof(context)) == 1 &&
         SSL_CTX_set_session_ticket_cb(ctx, on_new_ticket, on_ticket, NULL) == 1 &&
         X509_STORE_set_flags(SSL_CTX_get_cert_store(ctx), X509_V_FLAG_PARTIAL_CHAIN) == 1;
}

static bool read_server(const struct rn_gw_options *o, const char *in_use, struct rn_gw_tls *out) {
  STACK_OF(X509) *chain = NULL, *cas = NULL;
  EVP_PKEY *key = NULL;
  out->ctx = SSL_CTX_new(TLS_server_method());
  if (out->ctx == NULL || !configure(out->ctx, o)) {
    rn_error("OpenSSL cannot be set up");
    return false;
  }
  const bool good = read_pem("--tls-cert", o->tls_cert, &chain, NULL) &&
                    read_pem("--tls-key", o->tls_key, NULL, &key) &&
                    use_pair(out->ctx, o, chain, key) &&
                    judge(o, true, chain, in_use, &out->chain) &&
                    (o->client_ca == NULL ||
                     (read_pem("--client-ca", o->client_ca, &cas, NULL) && use_cas(out->ctx, cas)));
  EVP_PKEY_free(key);
  rn_pem_free(cas);
  rn_pem_free(chain);
  return good;
}

bool rn_gw_tls_read(const struct rn_gw_options *o, const struct rn_gw_tls *in_use,
                    struct rn_gw_tls *out) {
  STACK_OF(X509) *chain = NULL;
  *out = (struct rn_gw_tls){ 0 };
  bool good = o->tls_cert == NULL || read_server(o, in_use->chain, out);
  if (good && o->client.cert != NULL)
    good = read_pem("--cert", o->client.cert, &chain, NULL) &&
           judge(o, false, chain, in_use->client_chain, &out->client_chain);
  rn_pem_free(chain);
  ERR_clear_error();
  return good;
}

void rn_gw_tls_free(struct rn_gw_tls *t) {
  SSL_CTX_free(t->ctx);
  free(t->chain);
  free(t->client_chain);
}
