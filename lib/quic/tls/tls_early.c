/* lib/quic/tls/tls_early.c: whether a server accepts early data (RFC 8446 section 4.2.10).
 *
 *   ClientHello --> OFFERED --ticket decrypted--> FIT --binder and age verified--> ACCEPTED
 *                      |                           |
 *                      +--> a reason to refuse <---+
 *
 * A client repeats refused data after the handshake. So a refusal has to be final, whatever its
 * reason: every use of a ticket goes into the strike register, before anything else is checked. */
#include <string.h>

#include "quic/tls/strike.h"
#include "quic/tls/tls_pvt.h"

/* The limits that a client remembers. None may be lower when its early data is accepted (RFC 9000
 * section 7.4.1). The others never change. */
enum { LIMIT_DATA, LIMIT_OWN_STREAM, LIMIT_PEER_STREAM, LIMIT_STREAMS, LIMIT_COUNT };

/* Our part of a ticket that allows early data. */
struct ticket_data {
  struct rn_strike_stamp stamp;
  uint64_t limits[LIMIT_COUNT];
};
_Static_assert(sizeof(struct ticket_data) % 8 == 0, "rn_tls_session_peer_end_s");

static void limits_now(const struct rn_tls_conn *tc, uint64_t out[LIMIT_COUNT]) {
  const ngtcp2_transport_params *p = ngtcp2_conn_get_local_transport_params(tc->conn);
  out[LIMIT_DATA] = p->initial_max_data;
  out[LIMIT_OWN_STREAM] = p->initial_max_stream_data_bidi_local;
  out[LIMIT_PEER_STREAM] = p->initial_max_stream_data_bidi_remote;
  out[LIMIT_STREAMS] = p->initial_max_streams_bidi;
}

static bool limits_hold(const struct rn_tls_conn *tc, const struct ticket_data *data) {
  uint64_t now[LIMIT_COUNT];
  limits_now(tc, now);
  for (int i = 0; i < LIMIT_COUNT; i++) {
    if (now[i] < data->limits[i])
      return false;
  }
  return true;
}

void rn_tls_early_allow(struct rn_tls_conn *tc, bool address_proven) {
  tc->early_allowed =
      tc->tls->strike != NULL && SSL_set_quic_tls_early_data_enabled(tc->ssl, 1) == 1;
  tc->address_proven = address_proven;
}

void rn_tls_early_hello(struct rn_tls_conn *tc) {
  const uint8_t *bytes;
  size_t len;
  if (SSL_client_hello_get0_random(tc->ssl, &bytes) >= sizeof(tc->hello_mark))
    memcpy(&tc->hello_mark, bytes, sizeof(tc->hello_mark));
  if (SSL_client_hello_get0_ext(tc->ssl, TLSEXT_TYPE_early_data, &bytes, &len) == 1)
    tc->early = RN_TLS_EARLY_OFFERED;
}

static enum rn_tls_early early_verdict(const struct rn_tls_conn *tc, const struct ticket_data *data,
                                       enum rn_strike_verdict strike) {
  if (strike == RN_STRIKE_REPLAY)
    return RN_TLS_EARLY_REPLAYED;
  if (strike == RN_STRIKE_USED)
    return RN_TLS_EARLY_USED;
  if (strike == RN_STRIKE_FOREIGN)
    return RN_TLS_EARLY_FOREIGN;
  if (strike == RN_STRIKE_OLD || !tc->early_allowed || !limits_hold(tc, data))
    return RN_TLS_EARLY_STALE;
  return tc->address_proven ? RN_TLS_EARLY_FIT : RN_TLS_EARLY_UNPROVEN;
}

bool rn_tls_early_ticket_came(struct rn_tls_conn *tc, SSL_SESSION *session) {
  struct ticket_data data = { 0 };
  enum rn_strike_verdict strike = RN_STRIKE_FOREIGN;
  void *bytes;
  size_t len = 0;
  if (tc->tls->strike != NULL && SSL_SESSION_get0_ticket_appdata(session, &bytes, &len) == 1 &&
      len - len % 8 == sizeof(data)) {
    memcpy(&data, bytes, sizeof(data));
    strike = rn_strike_use(tc->tls->strike, &data.stamp, tc->hello_mark);
  }
  if (tc->early == RN_TLS_EARLY_OFFERED) /* only the first ticket of a ClientHello counts */
    tc->early = (uint8_t)early_verdict(tc, &data, strike);
  /* The first copy of this flight may have run. If the handshake went on with this copy, the client
   * would take that for a refusal, and repeat its calls. */
  return tc->early != RN_TLS_EARLY_REPLAYED;
}

bool rn_tls_early_ticket_goes(struct rn_tls_conn *tc, SSL_SESSION *session) {
  const uint32_t end_s = rn_tls_peer_end_s(tc);
  uint8_t bytes[sizeof(struct ticket_data) + sizeof(end_s)];
  size_t len = 0;
  if (tc->early_allowed) {
    struct ticket_data data = { .stamp = rn_strike_issue(tc->tls->strike) };
    limits_now(tc, data.limits);
    memcpy(bytes, &data, len = sizeof(data));
  }
  memcpy(bytes + len, &end_s, sizeof(end_s));
  len += end_s != UINT32_MAX ? sizeof(end_s) : 0;
  /* Even without any: a resumed session still has the data of its old ticket. */
  return SSL_SESSION_set1_ticket_appdata(session, bytes, len) == 1;
}

/* SSL_CTX_set_allow_early_data_cb(3). OpenSSL has verified the binder, and that the ClientHello was
 * written within the last 10 s. It has not checked that the cipher suite is that of the ticket. */
static int last_word(SSL *ssl, void *arg) {
  struct rn_tls_conn *tc = rn_tls_conn_of(ssl);
  (void)arg;
  if (tc->early != RN_TLS_EARLY_FIT ||
      SSL_CIPHER_get_id(SSL_get_pending_cipher(ssl)) !=
          SSL_CIPHER_get_id(SSL_SESSION_get0_cipher(SSL_get0_session(ssl))))
    return 0;
  tc->early = RN_TLS_EARLY_ACCEPTED;
  tc->peer_ends_s = rn_tls_session_peer_end_s(SSL_get0_session(ssl));
  return 1;
}

void rn_tls_early_install(SSL_CTX *server) {
  /* OpenSSL's own defence would keep each session in a cache, and issue no tickets. */
  SSL_CTX_set_options(server, SSL_OP_NO_ANTI_REPLAY);
  SSL_CTX_set_allow_early_data_cb(server, last_word, NULL);
}
