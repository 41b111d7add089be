/* lib/quic/tls/tls.h: TLS 1.3 for QUIC (RFC 9001 section 4) by OpenSSL 3.5's SSL_set_quic_tls_cbs.
 *
 * The private key is elsewhere: the signing operation pauses the handshake (SSL_MODE_ASYNC and a
 * provider of ours, quic/tls/sign.c) and rn_tls_sign_done resumes it.
 *
 * Memory: OpenSSL's own (CRYPTO_set_mem_functions says where it comes from); a paused signature
 * holds a stack of 32 KB. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <ngtcp2/ngtcp2.h>

#include "quic/crypto/aead.h"
#include "util/addr.h"
#include "util/identity.h"

/* The TLS settings that the connections of one lcore share. One thread uses it, except for new and
 * free. */
struct rn_quic_tls;
struct rn_strike;      /* quic/tls/strike.h */
struct rn_tls_library; /* quic/tls/library.h */

/* Which roles the connections will have. */
enum rn_tls_role { RN_TLS_BOTH, RN_TLS_SERVER, RN_TLS_CLIENT };

struct rn_quic_tls_config {
  /* The certificate chain, leaf first; NULL: no server role. In the client role it is sent when the
   * server asks for it. */
  const char *cert_pem;
  size_t cert_pem_bytes;
  uint32_t key; /* names the private key of cert_pem; comes back in struct rn_quic_sign_req */
  /* Trust anchors for the peer's certificate, of any depth: the peer's own certificate may be one.
   * NULL: the peer is not verified. */
  const char *ca_pem;
  size_t ca_pem_bytes;
  /* Server role; needs ca_pem. If false, clients are still asked for a certificate where there is a
   * ca_pem. They need not show one, but a certificate that does not verify is refused. */
  bool require_client_cert;
  /* Client role: patterns for the certificates that servers may have; needs ca_pem. They take the
   * place of the name that a server's certificate has to be valid for. */
  const char (*peers)[RN_IDENTITY_TEXT_BYTES];
  uint32_t peer_count; /* 0: any server with the right name that ca_pem vouches for */
  /* In order of preference, with ':' between: TLS_AES_128_GCM_SHA256, TLS_AES_256_GCM_SHA384,
   * TLS_CHACHA20_POLY1305_SHA256. NULL: these, in this order. */
  const char *cipher_suites;
  const char *groups; /* OpenSSL names, ':' between; NULL: "X25519:P-256:P-384:P-521" */
  const char *alpn;   /* one name, at most 255 characters; NULL: "h3" */
  enum rn_tls_role role;
  bool session_tickets; /* a server issues them; a client keeps them, and offers them */
  /* RN_TLS_TICKET_KEY_BYTES, of ticket_epoch. NULL: random ones, which never change. */
  const uint8_t *ticket_keys;
  uint32_t ticket_epoch;
  /* Server role: the process's strike register, which outlives this object. NULL: early data is
   * never accepted. */
  struct rn_strike *strike;
  /* Called before (begins) and after each step of a handshake. A step can take as long as hundreds
   * of calls. May be NULL. */
  void (*step)(void *ctx, bool begins);
  void *step_ctx;
  struct rn_tls_library *library; /* outlives this object; NULL: the object makes its own */
};
#define RN_TLS_TICKET_KEY_BYTES 80    /* name 16, HMAC 32, AES 32 */
#define RN_TLS_TICKET_KEYS      7u    /* keys kept, of consecutive epochs */
#define RN_TLS_KEPT_TICKETS     1024u /* by a client; then the oldest one is dropped */
/* How long after a full handshake its session can be resumed: the most that RFC 8446 section 4.6.1
 * allows for a ticket. It ends sooner if a certificate of that handshake expires. */
#define RN_TLS_SESSION_S (7 * 86400)

/* Allocates: called at start and on reload. The texts of cfg are not needed afterwards. RN_OK;
 * RN_ERR_INVAL (a certificate that cannot be read, an unknown suite or group) or RN_ERR_CRYPTO, and
 * err_text[0..err_text_bytes) says what was wrong. */
int rn_quic_tls_new(const struct rn_quic_tls_config *cfg, struct rn_quic_tls **out, char *err_text,
                    size_t err_text_bytes);
/* After the last connection that used it. NULL is fine. */
void rn_quic_tls_free(struct rn_quic_tls *t);

/* Client role: describes the certificate that was refused last, and why. "" if none was. Valid
 * until the next refusal. */
const char *rn_quic_tls_refused(const struct rn_quic_tls *t);

/* Prepares t for another certificate, other trust anchors, servers, suites and groups. Connections
 * use them only after rn_quic_tls_use. A second call replaces the first. alpn, ticket_keys,
 * ticket_epoch, strike and library are ignored: t keeps its own. Errors as rn_quic_tls_new. */
int rn_quic_tls_prepare(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg, char *err_text,
                        size_t err_text_bytes);
/* The same in steps, because a system's trust anchors take tens of milliseconds to read. The
 * first function prepares all else, and nothing if cfg has the settings in use. Each call of the
 * second reads one anchor, and returns RN_ERR_AGAIN until all is ready. cfg->ca_pem has to last
 * that long. */
int rn_quic_tls_prepare_begin(struct rn_quic_tls *t, const struct rn_quic_tls_config *cfg,
                              char *err_text, size_t err_text_bytes);
int rn_quic_tls_prepare_step(struct rn_quic_tls *t, char *err_text, size_t err_text_bytes);
/* Frees a few of the anchors that rn_quic_tls_use has replaced. False: no more are left. Without
 * such calls, the next rn_quic_tls_use frees them. */
bool rn_quic_tls_free_some(struct rn_quic_tls *t);
/* From now on new connections use the settings of rn_quic_tls_prepare. Existing connections keep
 * the old settings, which are freed with the last of them. A client drops its tickets if its
 * certificate, trust anchors or servers have changed. RN_OK; RN_ERR_STATE: nothing is ready. */
int rn_quic_tls_use(struct rn_quic_tls *t);

/* Accepts session tickets under this epoch's key, too. Epochs with the same number modulo
 * RN_TLS_TICKET_KEYS share one entry: the key replaces an older key there, but not a newer one.
 * Nothing happens if the keys are random. */
void rn_quic_tls_ticket_key(struct rn_quic_tls *t, uint32_t epoch,
                            const uint8_t key[RN_TLS_TICKET_KEY_BYTES]);
/* From now on makes tickets under this epoch's key, and accepts none of epochs before oldest.
 * Nothing happens if the key was not given before. */
void rn_quic_tls_ticket_use(struct rn_quic_tls *t, uint32_t epoch, uint32_t oldest);
/* How many tickets with an unknown key have come so far. */
uint64_t rn_quic_tls_tickets_unknown(const struct rn_quic_tls *t);

struct rn_tls_conn;
struct rn_quic_secret;
/* From now on calls fn with each secret that a connection of t makes; NULL: no more. */
void rn_quic_tls_watch(struct rn_quic_tls *t,
                       void (*fn)(struct rn_tls_conn *tc, const struct rn_quic_secret *s));

/* Where the stacks of handshakes come from, in place of malloc: take returns the lowest address,
 * and says how many bytes there are. Once, before the first handshake of any thread. RN_OK or
 * RN_ERR_CRYPTO. */
int rn_tls_stacks(void *(*take)(size_t *bytes), void (*give)(void *stack));

/* Once per thread that runs server handshakes, before the first: how many may wait for a signature
 * at a time. Without it there is no limit. RN_OK or RN_ERR_CRYPTO. Call rn_tls_thread_fini when no
 * handshake is left. */
int rn_tls_thread_init(uint32_t sign_jobs);
/* The sign_jobs of the calling thread; 0: no limit. */
uint32_t rn_tls_thread_jobs(void);
void rn_tls_thread_fini(void);

struct rn_tls_rx_block; /* CRYPTO bytes TLS has not taken yet */
struct rn_sign_job;
struct rn_kept_ticket;

/* The state of a client's early data. */
enum rn_tls_early {
  RN_TLS_EARLY_NONE,
  RN_TLS_EARLY_OFFERED,
  RN_TLS_EARLY_ACCEPTED,
  RN_TLS_EARLY_REFUSED,  /* client role; a server has one of the reasons below */
  RN_TLS_EARLY_FIT,      /* we would accept it, if TLS did */
  RN_TLS_EARLY_FOREIGN,  /* the ticket is from another process */
  RN_TLS_EARLY_STALE,    /* the ticket is too old, or the settings have changed since */
  RN_TLS_EARLY_USED,     /* the ticket has come before */
  RN_TLS_EARLY_UNPROVEN, /* the client has not proved its address */
  RN_TLS_EARLY_REPLAYED, /* this ClientHello has come before: the handshake fails */
  RN_TLS_EARLY_COUNT
};

/* Of a chain of certificates, in Unix time. UINT32_MAX: never. */
struct rn_tls_lifetime {
  uint32_t renew_s; /* its last quarter begins */
  uint32_t ends_s;
};

/* One connection's TLS state; embedded in quic/conn. Stays where it is from init to fini. */
struct rn_tls_conn {
  /* Each call reads these. */
  struct rn_identity *peer; /* the peer's certificate; NULL: none, or the handshake goes on */
  bool peer_has_claims;     /* rn_quic_conn_has_claims */
  bool peer_has_marks;      /* rn_quic_conn_has_marks */
  bool blocks; /* the ALPN name is rpcnet/1; of a client that is early: that of its ticket */

  void *ssl; /* SSL; NULL once released */
  ngtcp2_conn *conn;
  struct rn_aead_pool *aead;
  struct rn_quic_tls *tls;
  struct rn_tls_rx_block *rx_read; /* the next block TLS reads */
  struct rn_tls_rx_block *rx_head; /* the oldest block, not yet released by TLS */
  struct rn_tls_rx_block *rx_tail;
  struct rn_sign_job *sign; /* the paused signature, if any */
  uint8_t *local_tp;
  struct rn_kept_ticket *next_ticket; /* client: the place for the ticket that will come */
  int64_t session_end_s;              /* of the offered ticket; Unix time */
  uint32_t rx_bytes;                  /* in all blocks */
  uint32_t ticket_left;   /* of a NewSessionTicket that is not wanted: bytes still to come */
  uint8_t ticket_head[4]; /* the head of the next one */
  uint8_t ticket_head_bytes;
  uint8_t early;       /* enum rn_tls_early */
  uint16_t hello_mark; /* server: of the ClientHello, for the strike register */
  uint16_t group;      /* rn_tls_conn_group */
  int tx_level;
  uint32_t key; /* of the certificate that this connection shows: rn_quic_tls_config.key */
  struct rn_tls_lifetime own; /* of that certificate */
  uint32_t peer_ends_s;       /* as own.ends_s */
  enum rn_aead_suite suite;
  bool suite_known;
  bool server;
  bool by_pattern;   /* a client that checks the server's names by patterns, not by server_name */
  bool wants_ticket; /* a client that resumes sessions */
  bool early_allowed, address_proven; /* server: rn_tls_early_allow */
  bool hello_seen;                    /* server: the whole ClientHello was there once */
  bool done;                          /* handshake completed on the TLS side */
  bool ending;                        /* in fini: callbacks leave conn alone */
  /* Set when TLS needs a signature: the endpoint then calls rn_tls_sign_request. */
  bool sign_wanted;
  bool blocks_allowed; /* rn_tls_allow_blocks */
};

/* Makes the SSL of one connection. server_name is for the client role only; NULL: no SNI, any name.
 * It is sent as SNI. Unless there are patterns for servers, the certificate must carry this name or
 * IP address. Without a subjectAltName its common name counts. conn is set on tc, and tc is handed
 * to ngtcp2 as TLS native handle. RN_OK, RN_ERR_INVAL (server role without a certificate, unusable
 * name), RN_ERR_LIMIT or RN_ERR_CRYPTO; after an error there is nothing to release. */
int rn_tls_conn_init(struct rn_tls_conn *tc, struct rn_quic_tls *t, struct rn_aead_pool *aead,
                     ngtcp2_conn *conn, bool server, const char *server_name);

/* Right after init: a client offers the ALPN name rpcnet/1 before the configured one, and a server
 * prefers it. A ticket resumes a session under either name, but brings early data only under the
 * name of the connection that got it. RN_OK or RN_ERR_CRYPTO. */
int rn_tls_allow_blocks(struct rn_tls_conn *tc);

/* Ends a paused signature, too. Touches neither conn nor aead, which may be gone. */
void rn_tls_conn_fini(struct rn_tls_conn *tc);

/* The handshake is confirmed (RFC 9001 section 4.1.2): calls rn_tls_conn_release, unless this is a
 * client that wants a ticket. Do not call it from within a callback of ngtcp2. */
void rn_tls_conn_confirmed(struct rn_tls_conn *tc);

/* Client role, right after init: offers the best ticket that is kept for this server, if any. Only
 * after this call can rn_tls_keep_ticket keep a new one. server_name: as in rn_tls_conn_init. */
void rn_tls_resume(struct rn_tls_conn *tc, const struct rn_addr *server, const char *server_name);
/* Client role: keeps the server's ticket for later connections. False: none has come yet.
 * took_ns: from rn_tls_resume until the last datagram arrived; it may have been read later. */
bool rn_tls_keep_ticket(struct rn_tls_conn *tc, uint64_t took_ns);

/* Client role, after rn_tls_resume and before the first packet: says that early data will be sent.
 * False: there is no ticket that allows it. */
bool rn_tls_early_offer(struct rn_tls_conn *tc);
/* Server role, right after init: the client's next ticket will allow early data. Its present one is
 * accepted for early data only if address_proven. */
void rn_tls_early_allow(struct rn_tls_conn *tc, bool address_proven);

/* Frees what TLS holds (about 15 KB). ngtcp2 needs no TLS for key updates. Later, a client reads
 * past NewSessionTickets; any other CRYPTO bytes close the connection with unexpected_message. */
void rn_tls_conn_release(struct rn_tls_conn *tc);

/* ngtcp2's recv_crypto_data callback. 0, or an NGTCP2_ERR; the TLS alert, if any, is then set on
 * conn (ngtcp2_conn_get_tls_alert). The tc is ngtcp2_conn_get_tls_native_handle(conn). While a
 * signature is awaited, bytes are kept and 0 returned. */
int rn_tls_recv_crypto(ngtcp2_conn *conn, ngtcp2_encryption_level level, uint64_t offset,
                       const uint8_t *data, size_t len, void *user_data);

/* Client role: hands TLS the transport parameters and writes the ClientHello; quic/glue.c calls it
 * from client_initial. 0 or an NGTCP2_ERR. */
int rn_tls_start(struct rn_tls_conn *tc);

/* Call this when tc->sign_wanted is set. Returns the bytes to sign, and clears sign_wanted. tbs
 * stays valid until rn_tls_sign_done or rn_tls_conn_fini. */
void rn_tls_sign_request(struct rn_tls_conn *tc, uint16_t *scheme, const uint8_t **tbs,
                         size_t *tbs_bytes);
/* Resumes the handshake; err != RN_OK fails it. Nothing happens when no signature is awaited. 0, or
 * an NGTCP2_ERR to close the connection with. After 0 the caller calls
 * ngtcp2_conn_continue_handshake, and then writes packets. That function reads packets that came
 * too early, and tells a client that the handshake is done. */
int rn_tls_sign_done(struct rn_tls_conn *tc, int err, const uint8_t *sig, size_t sig_bytes);

/* Whether new connections show a certificate that lasts longer than that of tc. */
bool rn_tls_conn_is_renewed(const struct rn_tls_conn *tc);

/* True if the handshake is complete and used a session ticket. False after rn_tls_conn_release. */
bool rn_tls_conn_resumed(const struct rn_tls_conn *tc);

/* The cipher suite and the group of the key exchange, by their numbers in TLS (IANA). 0 before the
 * handshake is complete. */
uint16_t rn_tls_conn_suite(const struct rn_tls_conn *tc);
uint16_t rn_tls_conn_group(const struct rn_tls_conn *tc);
