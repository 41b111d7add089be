/* lib/quic/tls/tls_pvt.h: what tls.c sets up and tls_conn.c uses. */
#pragma once
#include <openssl/ssl.h>

#include "quic/tls/provider.h"
#include "quic/tls/resume.h"
#include "quic/tls/sign.h"
#include "quic/tls/tls.h"

/* lib/quic/tls/ticket.c: the keys of session tickets. */
struct rn_ticket_keys {
  EVP_CIPHER *cipher; /* NULL: OpenSSL's own random keys */
  uint32_t epoch;     /* new tickets are made under its key */
  uint32_t oldest;    /* tickets of epochs before it are refused */
  uint64_t unknown;   /* tickets whose key is not here */
  struct rn_ticket_key {
    bool used;
    uint32_t epoch;
    uint8_t key[RN_TLS_TICKET_KEY_BYTES];
  } of[RN_TLS_TICKET_KEYS]; /* by epoch modulo RN_TLS_TICKET_KEYS */
};

struct rn_quic_tls;
/* Takes the keys of cfg. RN_OK or RN_ERR_CRYPTO. */
int rn_ticket_init(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg);
/* Makes a server issue and accept session tickets, under t->keys. RN_OK or RN_ERR_CRYPTO. */
int rn_ticket_install(struct rn_quic_tls *t, SSL_CTX *ctx);
void rn_ticket_fini(struct rn_ticket_keys *k);
/* Makes a server send one ticket, and none to clients that cannot use it or want none. RN_OK or
 * RN_ERR_CRYPTO. */
int rn_ticket_limit(SSL_CTX *server);
/* t in Unix time; NULL: now, by the clock that OpenSSL has for tickets. 0 after an error. */
int64_t rn_ticket_unix_s(const ASN1_TIME *t);
/* Sets when the session of a new ticket of tc ends: with the session that tc has resumed, or else
 * with the first certificate of its handshake that expires. */
void rn_ticket_set_end(struct rn_tls_conn *tc, SSL_SESSION *session);
int64_t rn_ticket_end_s(const SSL_SESSION *session); /* Unix time */
/* Makes a client say that it wants none. RN_OK or RN_ERR_CRYPTO. */
int rn_ticket_decline(SSL_CTX *client);

/* lib/quic/tls/tls_early.c: makes a server ask that file about early data. */
void rn_tls_early_install(SSL_CTX *server);
/* A ClientHello has come. */
void rn_tls_early_hello(struct rn_tls_conn *tc);
/* Its ticket was decrypted. False: the handshake has to fail. */
bool rn_tls_early_ticket_came(struct rn_tls_conn *tc, SSL_SESSION *session);
/* A new ticket is about to be encrypted. False: no memory. */
bool rn_tls_early_ticket_goes(struct rn_tls_conn *tc, SSL_SESSION *session);

static inline struct rn_tls_conn *rn_tls_conn_of(const SSL *ssl) { return SSL_get_app_data(ssl); }

/* What new connections begin with. It is replaced as a whole. */
struct rn_tls_set {
  SSL_CTX *server; /* NULL: no certificate, or not this role */
  SSL_CTX *client; /* NULL: not this role */
  uint32_t key;    /* rn_quic_tls_config.key */
  struct rn_tls_lifetime lifetime;
  bool signs;   /* there is a certificate: a handshake may pause until its key has signed */
  bool tickets; /* clients use them */
  char (*peers)[RN_IDENTITY_TEXT_BYTES]; /* of rn_quic_tls_config, copied */
  uint32_t peer_count;
  /* A digest of all that a resumed handshake of a client does not check or show again. */
  uint8_t trust[RN_TLS_TRUST_BYTES];
  uint8_t session_context[SSL_MAX_SID_CTX_LENGTH]; /* of the server's tickets */
  uint8_t digest[RN_TLS_TRUST_BYTES];              /* of all that it was made of */
  STACK_OF(X509) * anchors;                        /* NULL: the peer is not verified */
};

struct rn_quic_tls {
  struct rn_tls_library *library;
  bool owns_library;
  OSSL_LIB_CTX *lib;               /* its context */
  struct rn_tls_set now, next;     /* next: for rn_quic_tls_use */
  bool is_unchanged;               /* next would equal now, and is empty */
  const char *unread, *unread_end; /* the text of the anchors that next still lacks */
  STACK_OF(X509) * dropped;        /* anchors that are no longer in use */
  struct rn_ticket_keys keys;
  struct rn_strike *strike;
  struct rn_kept_tickets kept; /* all were made with now.trust */
  uint8_t alpn[256];           /* length octet, name */
  uint32_t alpn_bytes;
  void (*step)(void *ctx, bool begins); /* as in the configuration */
  void *step_ctx;
  void (*watch)(struct rn_tls_conn *tc, const struct rn_quic_secret *s); /* rn_quic_tls_watch */
  char refused[640];                                                     /* rn_quic_tls_refused */
};

/* lib/quic/tls/alpn.c: SSL_CTX_set_alpn_select_cb(3). */
int rn_alpn_select(SSL *ssl, const uint8_t **out, uint8_t *out_bytes, const uint8_t *in,
                   unsigned int in_bytes, void *arg);
/* At the end of the handshake: sets tc->blocks. False: no name of ours was agreed. */
bool rn_alpn_agreed(struct rn_tls_conn *tc);
/* Sets the name of a client's session: rpcnet/1, or the configured one. False: no memory. */
bool rn_alpn_mark(const struct rn_quic_tls *t, SSL_SESSION *session, bool blocks);

/* lib/quic/tls/peer.c: sets tc->peer if the peer has shown a certificate, now or when it got the
 * ticket of this session. RN_OK or RN_ERR_CRYPTO. */
int rn_tls_note_peer(struct rn_tls_conn *tc);
/* When the first certificate of the peer's chain expires; UINT32_MAX: it has none. A resumption
 * shows no chain, so sessions carry that time. */
uint32_t rn_tls_peer_end_s(const struct rn_tls_conn *tc);
uint32_t rn_tls_session_peer_end_s(SSL_SESSION *session);
/* chain: leaf first; may be NULL. */
struct rn_tls_lifetime rn_tls_lifetime_of(const STACK_OF(X509) * chain);

/* lib/quic/tls/refused.c: if the handshake of ssl failed because of the server's certificate,
 * describes it in t->refused. */
void rn_tls_note_refused(struct rn_quic_tls *t, const SSL *ssl);
