#include "quic/tls/tls.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <openssl/async.h>
#include <openssl/err.h>
#include <openssl/x509.h>

#include "cert/pem.h"
#include "quic/crypto/aes.h"
#include "quic/tls/library.h"
#include "quic/tls/tls_pvt.h"
#include "util/err.h"

#define DEFAULT_SUITES "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
/* A key exchange with X25519 takes less time than one with P-256. Clients that offer
 * only P-256 get that, without another round trip. */
#define DEFAULT_GROUPS "X25519:P-256:P-384:P-521"
#define CHAIN_MAX      16
#define FREED_AT_ONCE  4
#define NO_ANCHORS     "CA: no certificate in PEM, or one that cannot be read"

/* Where rn_quic_tls_new writes the text of an error. */
struct err_out {
  char *text;
  size_t bytes;
};

__attribute__((format(printf, 2, 3))) static int invalid(const struct err_out *e, const char *fmt,
                                                         ...) {
  if (e->bytes > 0) {
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(e->text, e->bytes, fmt, args);
    va_end(args);
  }
  return RN_ERR_INVAL;
}

static const char *openssl_reason(void) {
  const char *reason = ERR_reason_error_string(ERR_peek_last_error());
  return reason != NULL ? reason : "unknown reason";
}

static int set_certificate(struct rn_quic_tls *t, SSL_CTX *ctx, STACK_OF(X509) * chain,
                           const struct err_out *e) {
  X509 *leaf = sk_X509_value(chain, 0);
  EVP_PKEY *key = rn_sign_key(t->lib, X509_get0_pubkey(leaf));
  if (key == NULL)
    return invalid(e, "certificate: its key is not EC, RSA or Ed25519");
  bool ok = SSL_CTX_use_certificate(ctx, leaf) == 1;
  for (int i = 1; ok && i < sk_X509_num(chain); i++)
    ok = SSL_CTX_add1_chain_cert(ctx, sk_X509_value(chain, i)) == 1;
  ok = ok && SSL_CTX_use_PrivateKey(ctx, key) == 1;
  EVP_PKEY_free(key);
  return ok ? RN_OK : invalid(e, "certificate: %s", openssl_reason());
}

/* Makes the contexts of s trust its anchors from this index on. */
static int trust_anchors(const struct rn_tls_set *s, int first) {
  for (int i = first; i < sk_X509_num(s->anchors); i++) {
    X509 *x = sk_X509_value(s->anchors, i);
    if (s->client != NULL && X509_STORE_add_cert(SSL_CTX_get_cert_store(s->client), x) != 1)
      return RN_ERR_CRYPTO;
    if (s->server != NULL && (X509_STORE_add_cert(SSL_CTX_get_cert_store(s->server), x) != 1 ||
                              SSL_CTX_add_client_CA(s->server, x) != 1))
      return RN_ERR_CRYPTO;
  }
  return RN_OK;
}

/* Checks the names first, because OpenSSL skips those that it does not know. */
static int set_suites(SSL_CTX *ctx, const char *names, const struct err_out *e) {
  for (const char *p = names;;) {
    size_t n = strcspn(p, ":");
    const char *hit = NULL;
    for (const char *q = DEFAULT_SUITES; hit == NULL && *q != '\0';) {
      size_t m = strcspn(q, ":");
      if (m == n && memcmp(p, q, n) == 0)
        hit = q;
      q += m + (q[m] == ':');
    }
    if (hit == NULL)
      return invalid(e, "cipher suite \"%.*s\" is unknown; known are " DEFAULT_SUITES, (int)n, p);
    if (p[n] == '\0')
      break;
    p += n + 1;
  }
  return SSL_CTX_set_ciphersuites(ctx, names) == 1 ? RN_OK
                                                   : invalid(e, "cipher suites \"%s\"", names);
}

struct digest_part {
  const void *data; /* may be NULL: no bytes */
  size_t bytes;
};

/* SHA-256 of the parts, each with its length. */
static bool digest_of(struct rn_quic_tls *t, const struct digest_part *parts, size_t count,
                      uint8_t out[32]) {
  EVP_MD_CTX *md = EVP_MD_CTX_new();
  EVP_MD *sha256 = EVP_MD_fetch(t->lib, "SHA256", NULL);
  bool ok = md != NULL && sha256 != NULL && EVP_DigestInit_ex2(md, sha256, NULL) == 1;
  for (const struct digest_part *p = parts; ok && p < parts + count; p++) {
    const uint64_t bytes = p->data != NULL ? p->bytes : 0;
    ok = EVP_DigestUpdate(md, &bytes, sizeof(bytes)) == 1 &&
         EVP_DigestUpdate(md, p->data, bytes) == 1;
  }
  ok = ok && EVP_DigestFinal_ex(md, out, NULL) == 1;
  EVP_MD_free(sha256);
  EVP_MD_CTX_free(md);
  return ok;
}

/* A ticket of another node must not allow more here than a full handshake would. So the session
 * context covers the ALPN name, whether client certificates are required, and the CAs that may sign
 * them. */
static bool set_session_context(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                                struct rn_tls_set *s) {
  const uint8_t required = cfg->require_client_cert;
  const struct digest_part parts[] = { { &required, 1 },
                                       { t->alpn, t->alpn_bytes },
                                       { cfg->ca_pem, cfg->ca_pem_bytes } };
  return cfg->role == RN_TLS_CLIENT || cfg->cert_pem == NULL ||
         digest_of(t, parts, 3, s->session_context);
}

static int set_trust(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                     struct rn_tls_set *s) {
  if (!set_session_context(t, cfg, s))
    return RN_ERR_CRYPTO;
  /* A system's CAs take half a millisecond to hash, so a mere server does that only once. */
  const struct digest_part cas =
      cfg->role == RN_TLS_SERVER
          ? (struct digest_part){ s->session_context, sizeof(s->session_context) }
          : (struct digest_part){ cfg->ca_pem, cfg->ca_pem_bytes };
  const struct digest_part parts[] = { cas,
                                       { cfg->cert_pem, cfg->cert_pem_bytes },
                                       { cfg->peers, cfg->peer_count * sizeof(cfg->peers[0]) } };
  const uint32_t numbers[] = { cfg->key, cfg->role, cfg->require_client_cert,
                               cfg->session_tickets };
  const char *suites = cfg->cipher_suites != NULL ? cfg->cipher_suites : DEFAULT_SUITES;
  const char *groups = cfg->groups != NULL ? cfg->groups : DEFAULT_GROUPS;
  const struct digest_part all[] = { { s->trust, sizeof(s->trust) },
                                     { numbers, sizeof(numbers) },
                                     { suites, strlen(suites) },
                                     { groups, strlen(groups) } };
  return digest_of(t, parts, 3, s->trust) && digest_of(t, all, 4, s->digest) ? RN_OK
                                                                             : RN_ERR_CRYPTO;
}

static int set_tickets(struct rn_quic_tls *t, SSL_CTX *ctx, const struct rn_quic_tls_config *cfg,
                       bool server) {
  if (!cfg->session_tickets) {
    SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    if (!server)
      return rn_ticket_decline(ctx);
    return SSL_CTX_set_num_tickets(ctx, 0) == 1 ? RN_OK : RN_ERR_CRYPTO;
  }
  if (!server) {
    rn_resume_install(ctx);
    return RN_OK;
  }
  SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF); /* the ticket has the whole session */
  const int err = rn_ticket_limit(ctx);
  return err == RN_OK ? rn_ticket_install(t, ctx) : err;
}

static int make_ctx(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                    STACK_OF(X509) * chain, bool server, const struct err_out *e, SSL_CTX **out) {
  const char *groups = cfg->groups != NULL ? cfg->groups : DEFAULT_GROUPS;
  SSL_CTX *ctx = SSL_CTX_new_ex(t->lib, NULL, TLS_method());
  *out = ctx;
  if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_max_proto_version(ctx, TLS1_3_VERSION) != 1)
    return RN_ERR_CRYPTO;
  /* Certificate compression (RFC 8879) is not worth its work, and is one more way to attack us. */
  SSL_CTX_set_options(ctx, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_TX_CERTIFICATE_COMPRESSION |
                               SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
  /* The chain is sent as configured; otherwise each handshake would build and verify it. */
  SSL_CTX_set_mode(ctx, SSL_MODE_NO_AUTO_CHAIN);
  int err = set_suites(ctx, cfg->cipher_suites != NULL ? cfg->cipher_suites : DEFAULT_SUITES, e);
  if (err != RN_OK)
    return err;
  if (SSL_CTX_set1_groups_list(ctx, groups) != 1)
    return invalid(e, "groups \"%s\": one of them is unknown", groups);
  if (server)
    SSL_CTX_set_alpn_select_cb(ctx, rn_alpn_select, NULL);
  else if (SSL_CTX_set_alpn_protos(ctx, t->alpn, t->alpn_bytes) != 0)
    return RN_ERR_CRYPTO;

  err = set_tickets(t, ctx, cfg, server);
  if (err == RN_OK && chain != NULL)
    err = set_certificate(t, ctx, chain, e);
  if (err != RN_OK || cfg->ca_pem == NULL)
    return err;
  const int required = server && cfg->require_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
  SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | required, NULL);
  /* A certificate in the store is trusted as it is, also one that no CA signed. */
  return X509_STORE_set_flags(SSL_CTX_get_cert_store(ctx), X509_V_FLAG_PARTIAL_CHAIN) == 1
             ? RN_OK
             : RN_ERR_CRYPTO;
}

static void set_free(struct rn_tls_set *s) {
  SSL_CTX_free(s->server);
  SSL_CTX_free(s->client);
  OPENSSL_free(s->peers);
  rn_pem_free(s->anchors);
  *s = (struct rn_tls_set){ 0 };
}

/* Makes all of s but its digests and anchors. */
static int fill_set(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                    const struct err_out *e, struct rn_tls_set *s) {
  if (cfg->require_client_cert && cfg->ca_pem == NULL)
    return invalid(e, "client certificates are required, but there is no CA to check them");
  if (cfg->peer_count > 0 && cfg->ca_pem == NULL)
    return invalid(e, "only certain servers are allowed, but there is no CA to check them");
  if (cfg->peer_count > 0 &&
      (s->peers = OPENSSL_memdup(cfg->peers, cfg->peer_count * sizeof(s->peers[0]))) == NULL)
    return RN_ERR_CRYPTO;
  s->peer_count = cfg->peer_count;
  STACK_OF(X509) *chain = rn_tls_library_certs(t->library, cfg->cert_pem, cfg->cert_pem_bytes);
  int err = RN_OK;
  if (cfg->cert_pem != NULL && (chain == NULL || sk_X509_num(chain) > CHAIN_MAX))
    err = invalid(e, "certificate: no PEM chain of 1 to %d certificates", CHAIN_MAX);
  s->signs = chain != NULL;
  s->tickets = cfg->session_tickets;
  s->key = cfg->key;
  s->lifetime = rn_tls_lifetime_of(chain);
  if (err == RN_OK && cfg->role != RN_TLS_SERVER)
    err = make_ctx(t, cfg, chain, false, e, &s->client);
  if (err == RN_OK && cfg->role != RN_TLS_CLIENT && s->signs)
    err = make_ctx(t, cfg, chain, true, e, &s->server);
  if (err == RN_OK && s->server != NULL && s->tickets &&
      SSL_CTX_set_session_id_context(s->server, s->session_context, sizeof(s->session_context)) !=
          1)
    err = RN_ERR_CRYPTO;
  rn_pem_free(chain);
  return err;
}

/* After an error s is empty. */
static int make_set(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                    const struct err_out *e, struct rn_tls_set *s) {
  int err = set_trust(t, cfg, s);
  if (err == RN_OK)
    err = fill_set(t, cfg, e, s);
  if (err == RN_OK && cfg->ca_pem != NULL) {
    s->anchors = t->owns_library
                     ? rn_tls_library_certs(t->library, cfg->ca_pem, cfg->ca_pem_bytes)
                     : rn_tls_library_anchors(t->library, cfg->ca_pem, cfg->ca_pem_bytes);
    err = s->anchors != NULL ? trust_anchors(s, 0) : invalid(e, NO_ANCHORS);
  }
  if (err != RN_OK)
    set_free(s);
  return err;
}

/* Sets up the parts of t that never change. */
static int make_lib(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                    const struct err_out *e) {
  const char *alpn = cfg->alpn != NULL ? cfg->alpn : "h3";
  size_t alpn_bytes = strlen(alpn);
  if (alpn_bytes == 0 || alpn_bytes > 255)
    return invalid(e, "alpn: 1 to 255 characters");
  t->alpn[0] = (uint8_t)alpn_bytes;
  memcpy(t->alpn + 1, alpn, alpn_bytes);
  t->alpn_bytes = (uint32_t)alpn_bytes + 1;
  t->owns_library = cfg->library == NULL;
  t->library = t->owns_library ? rn_tls_library_new() : cfg->library;
  if (t->library == NULL)
    return RN_ERR_CRYPTO;
  t->lib = rn_tls_library_context(t->library);
  return rn_ticket_init(t, cfg);
}

/* Ends a call that may have failed in OpenSSL. */
static int explain(int err, const struct err_out *e) {
  if (err == RN_ERR_CRYPTO)
    (void)invalid(e, "TLS set-up: %s", openssl_reason());
  ERR_clear_error();
  return err;
}

int rn_quic_tls_new(const struct rn_quic_tls_config *cfg, struct rn_quic_tls **out, char *err_text,
                    size_t err_text_bytes) {
  struct err_out e = { err_text, err_text_bytes };
  (void)invalid(&e, "%s", "");
  if (!rn_aes_usable())
    return invalid(&e, "%s", "this processor has no AES instructions, which rpcnet needs");
  struct rn_quic_tls *t = OPENSSL_zalloc(sizeof(*t));
  if (t == NULL)
    return RN_ERR_CRYPTO;
  t->step = cfg->step;
  t->step_ctx = cfg->step_ctx;
  t->strike = cfg->strike;
  rn_list_init(&t->kept.list);
  int err = make_lib(t, cfg, &e);
  if (err == RN_OK)
    err = make_set(t, cfg, &e, &t->now);
  if (explain(err, &e) != RN_OK) {
    rn_quic_tls_free(t);
    return err;
  }
  if (t->owns_library) /* another thread may free it, and would miss its state of this thread */
    OPENSSL_thread_stop_ex(t->lib);
  *out = t;
  return RN_OK;
}

void rn_quic_tls_free(struct rn_quic_tls *t) {
  if (t == NULL)
    return;
  set_free(&t->now);
  set_free(&t->next);
  rn_pem_free(t->dropped);
  rn_kept_tickets_clear(&t->kept);
  rn_ticket_fini(&t->keys);
  if (t->owns_library)
    rn_tls_library_free(t->library);
  OPENSSL_free(t);
}

static void forget_next(struct rn_quic_tls *t, const struct err_out *e) {
  (void)invalid(e, "%s", "");
  set_free(&t->next);
  t->is_unchanged = false;
  t->unread = NULL;
  ERR_clear_error();
}

int rn_quic_tls_prepare(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg, char *err_text,
                        size_t err_text_bytes) {
  struct err_out e = { err_text, err_text_bytes };
  forget_next(t, &e);
  return explain(make_set(t, cfg, &e, &t->next), &e);
}

int rn_quic_tls_prepare_begin(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                              char *err_text, size_t err_text_bytes) {
  struct err_out e = { err_text, err_text_bytes };
  forget_next(t, &e);
  int err = set_trust(t, cfg, &t->next);
  t->is_unchanged = err == RN_OK && memcmp(t->next.digest, t->now.digest, RN_TLS_TRUST_BYTES) == 0;
  if (t->is_unchanged)
    return RN_OK;
  if (err == RN_OK)
    err = fill_set(t, cfg, &e, &t->next);
  if (err == RN_OK && cfg->ca_pem != NULL && (t->next.anchors = sk_X509_new_null()) == NULL)
    err = RN_ERR_CRYPTO;
  if (err != RN_OK) {
    set_free(&t->next);
  } else if (cfg->ca_pem != NULL) {
    t->unread = cfg->ca_pem;
    t->unread_end = cfg->ca_pem + cfg->ca_pem_bytes;
  }
  return explain(err, &e);
}

int rn_quic_tls_prepare_step(struct rn_quic_tls *t, char *err_text, size_t err_text_bytes) {
  struct err_out e = { err_text, err_text_bytes };
  if (t->unread == NULL)
    return RN_OK;
  const int count = sk_X509_num(t->next.anchors);
  int err = rn_pem_next_cert(t->lib, &t->unread, t->unread_end, t->next.anchors);
  if (err == RN_OK && (err = trust_anchors(&t->next, count)) == RN_OK)
    return RN_ERR_AGAIN;
  t->unread = NULL;
  if (err == RN_ERR_NOENT && count > 0)
    return RN_OK;
  set_free(&t->next);
  return explain(err == RN_ERR_CRYPTO ? err : invalid(&e, NO_ANCHORS), &e);
}

int rn_quic_tls_use(struct rn_quic_tls *t) {
  if (t->is_unchanged)
    return RN_OK;
  if ((t->next.client == NULL && t->next.server == NULL) || t->unread != NULL)
    return RN_ERR_STATE;
  if (memcmp(t->now.trust, t->next.trust, sizeof(t->now.trust)) != 0)
    rn_kept_tickets_clear(&t->kept);
  if (t->owns_library) { /* a client takes no steps, and so would keep them */
    rn_pem_free(t->dropped);
    t->dropped = t->now.anchors;
    t->now.anchors = NULL;
  }
  set_free(&t->now); /* connections hold references to it */
  t->now = t->next;
  t->next = (struct rn_tls_set){ 0 };
  return RN_OK;
}

bool rn_quic_tls_free_some(struct rn_quic_tls *t) {
  for (int i = 0; i < FREED_AT_ONCE && sk_X509_num(t->dropped) > 0; i++)
    X509_free(sk_X509_pop(t->dropped));
  return sk_X509_num(t->dropped) > 0;
}

void rn_quic_tls_watch(struct rn_quic_tls *t,
                       void (*fn)(struct rn_tls_conn *tc, const struct rn_quic_secret *s)) {
  t->watch = fn;
}

static _Thread_local uint32_t thread_jobs;

int rn_tls_stacks(void *(*take)(size_t *bytes), void (*give)(void *stack)) {
  return ASYNC_set_mem_functions(take, give) == 1 ? RN_OK : RN_ERR_CRYPTO;
}

int rn_tls_thread_init(uint32_t sign_jobs) {
  rn_tls_thread_fini(); /* a pool that OpenSSL made by itself would be lost */
  /* One job more: it runs while all others wait. */
  if (ASYNC_init_thread((size_t)sign_jobs + 1, 0) != 1)
    return RN_ERR_CRYPTO;
  thread_jobs = sign_jobs;
  return RN_OK;
}

uint32_t rn_tls_thread_jobs(void) { return thread_jobs; }

void rn_tls_thread_fini(void) {
  ASYNC_cleanup_thread();
  thread_jobs = 0;
}
