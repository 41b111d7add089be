/* lib/quic/callbacks.c: the functions that ngtcp2 calls while it reads or writes a packet of a
 * connection.
 *
 * Nothing here may end the connection, because ngtcp2 is on the stack. Code that has to end it sets
 * a flag, and conn_settle acts on that. */
#include "quic/order.h"
#include "quic/quirks/brief.h"
#include "quic/qlog_priv.h"
#include "quic/overdue.h"
#include "quic/quic_priv.h"

#include <string.h>

struct rn_aead_pool *rn_aead_pool_of(void *user) { return ((struct rn_quic_conn *)user)->q->aead; }

/* ---- streams ---- */

void stream_refuse(struct rn_quic_conn *c, int64_t id) {
  const uint64_t code = c->has_expired ? RN_QUIC_RESET_EXPIRED : RN_QUIC_RESET_NO_STREAM;
  ++*(c->has_expired ? &c->q->stats.streams_expired : &c->q->stats.streams_refused);
  ngtcp2_conn_shutdown_stream(conn_ng(c), 0, id, c->tls.blocks ? code : 0);
}

static int on_stream_open(ngtcp2_conn *ng, int64_t id, void *user) {
  struct rn_quic_conn *c = user;
  struct rn_quic_stream *s = stream_new(c, id, false);
  if (s != NULL) {
    ngtcp2_conn_set_stream_user_data(ng, id, s);
    if (s->ev->open != NULL && s->ev->open(s->owner, s) == RN_OK)
      return 0;
    stream_give(s);
    ngtcp2_conn_set_stream_user_data(ng, id, NULL);
  }
  stream_refuse(c, id);
  return 0;
}

void stream_data(struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  struct rn_quic_conn *c = s->conn;
  c->q->stats.stream_rx_bytes += len;
  c->q->expected.room = 0;
  if (len > 0 || fin)
    s->heard = true;
  if (!s->brief) {
    s->rx_bytes += s->rx_bytes <= ORDER_LARGE_BYTES ? (uint32_t)len : 0;
    c->has_small_calls = false;
  }
  if (fin) {
    if (s->rx_bytes <= ORDER_LARGE_BYTES)
      heavy_prolong(&c->heavy.small_until_ns, clock_ns(c->q));
    s->rx_done = true;
    overdue_leave(s);
  }
  if (c->logged)
    qlog_moved(s, "network", "application", len, fin);
  s->ev->data(s->owner, s, data, len, fin);
}

static int on_stream_data(ngtcp2_conn *ng, uint32_t flags, int64_t id, uint64_t offset,
                          const uint8_t *data, size_t len, void *user, void *stream_user) {
  (void)offset;
  struct rn_quic_conn *c = user;
  struct rn_quic_stream *s = stream_user;
  if (s != NULL && s->stops && s->blocked) /* the peer may read only once its send has failed */
    rn_quic_stream_stop(s, 0);
  if (s == NULL || s->stop_sent) {
    c->q->stats.stream_rx_bytes += len;
    /* Refused or stopped: drop the bytes, and give their credit back to the connection's window. */
    ngtcp2_conn_extend_max_offset(ng, len);
    (void)id;
    return 0;
  }
  const bool fin = (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0;
  if (!early_is_on(c) || !early_holds(s, data, len, fin))
    stream_data(s, data, len, fin);
  return 0;
}

static int on_stream_acked(ngtcp2_conn *ng, int64_t id, uint64_t offset, uint64_t len, void *user,
                           void *stream_user) {
  (void)ng, (void)id, (void)user;
  if (stream_user != NULL)
    stream_acked(stream_user, offset + len);
  return 0;
}

static int on_stream_close(ngtcp2_conn *ng, uint32_t flags, int64_t id, uint64_t code, void *user,
                           void *stream_user) {
  (void)flags, (void)code;
  struct rn_quic_conn *c = user;
  struct rn_quic_stream *s = stream_user;
  bool local;
  if (s != NULL) {
    local = s->local;
    stream_free(s);
  } else if (c->forgotten > 0) {
    /* A forgotten stream, or a refused one. The peer has its MAX_STREAMS credit already. */
    c->forgotten--;
    return 0;
  } else {
    local = ngtcp2_conn_is_local_stream(ng, id);
  }
  if (!local) {
    c->streams_withheld++;
    stream_give_back_credit(c);
  }
  return 0;
}

static void keep_code(struct rn_quic_stream *s, uint64_t code) {
  s->peer_code = code < UINT8_MAX ? (uint8_t)code : UINT8_MAX;
}

static int on_stream_reset(ngtcp2_conn *ng, int64_t id, uint64_t final_size, uint64_t code,
                           void *user, void *stream_user) {
  (void)ng, (void)id, (void)final_size, (void)user;
  struct rn_quic_stream *s = stream_user;
  if (s == NULL || s->rx_done)
    return 0;
  s->rx_done = s->heard = true;
  if (code == RN_QUIC_RESET_EXPIRED && s->local && s->conn->tls.blocks)
    s->conn->has_expired = true;
  keep_code(s, code);
  overdue_leave(s);
  if (!s->reset_told)
    stream_tell_reset(s, code);
  return 0;
}

/* A request that comes behind its STOP_SENDING is still read: its sender only wants no answer. */
static int on_stop_sending(ngtcp2_conn *ng, int64_t id, uint64_t code, void *user,
                           void *stream_user) {
  (void)ng, (void)id, (void)user;
  struct rn_quic_stream *s = stream_user;
  if (s != NULL)
    keep_code(s, code);
  if (s != NULL && !s->local && s->heard && !s->fin_sent)
    stream_stopped(s);
  return 0;
}

static int on_more_stream_data(ngtcp2_conn *ng, int64_t id, uint64_t max_data, void *user,
                               void *stream_user) {
  (void)ng, (void)id, (void)max_data;
  struct rn_quic_stream *s = stream_user;
  if (s != NULL)
    stream_fed(s);
  if (s != NULL && s->watched && !s->write_closed)
    stream_tell_writable(s);
  conn_mark_dirty(user);
  return 0;
}

static int on_more_streams(ngtcp2_conn *ng, uint64_t max_streams, void *user) {
  (void)ng, (void)max_streams;
  conn_tell_streams(user);
  return 0;
}

/* ---- connection ---- */

static int on_handshake_completed(ngtcp2_conn *ng, void *user) {
  struct rn_quic_conn *c = user;
  (void)ng;
  c->ready_pending = true;
  /* RFC 9001 section 4.1.2: a server's handshake is confirmed when it is complete. */
  c->confirmed_pending = c->server;
  return 0;
}

static int on_handshake_confirmed(ngtcp2_conn *ng, void *user) {
  (void)ng;
  ((struct rn_quic_conn *)user)->confirmed_pending = true;
  return 0;
}

static int on_path_validation(ngtcp2_conn *ng, uint32_t flags, const ngtcp2_path *path,
                              const ngtcp2_path *old, ngtcp2_path_validation_result res,
                              void *user) {
  (void)ng, (void)flags, (void)path, (void)old;
  struct rn_quic_stats *stats = &((struct rn_quic_conn *)user)->q->stats;
  ++*(res == NGTCP2_PATH_VALIDATION_RESULT_SUCCESS ? &stats->path_migrations
                                                   : &stats->path_failures);
  return 0;
}

static int on_new_cid(ngtcp2_conn *ng, ngtcp2_cid *cid, ngtcp2_stateless_reset_token *token,
                      size_t cid_len, void *user) {
  (void)ng, (void)cid_len;
  struct rn_quic_conn *c = user;
  conn_new_cid(c->q, c->slot, c->gen, cid);
  return rn_cid_reset_token(c->q->cid, cid->data, cid->datalen, token->data) == RN_OK
             ? 0
             : NGTCP2_ERR_CALLBACK_FAILURE;
}

static int on_path_challenge(ngtcp2_conn *ng, ngtcp2_path_challenge_data *data, void *user) {
  (void)ng;
  struct rn_quic *q = ((struct rn_quic_conn *)user)->q;
  q->rand(q->rand_ctx, data->data, sizeof(data->data));
  return 0;
}

static void on_rand(uint8_t *dest, size_t len, const ngtcp2_rand_ctx *ctx) {
  struct rn_quic *q = ctx->native_handle;
  q->rand(q->rand_ctx, dest, len);
}

static int on_new_token(ngtcp2_conn *ng, const uint8_t *token, size_t len, void *user) {
  struct rn_quic_conn *c = user;
  (void)ng;
  if (!c->got_token) /* so that no server can push out the tokens of others */
    newtoken_keep(c->q, &c->path.remote, token, len);
  c->got_token = true;
  return 0;
}

static int on_stateless_reset(ngtcp2_conn *ng, const ngtcp2_pkt_stateless_reset2 *sr, void *user) {
  (void)ng, (void)sr;
  ((struct rn_quic_conn *)user)->got_reset = true;
  return 0;
}

/* Notes the reset tokens that end this connection (RFC 9000 section 10.3.1). rx.c looks
 * for them at the end of packets. */
static int on_dcid_status(ngtcp2_conn *ng, ngtcp2_connection_id_status_type type, uint64_t seq,
                          const ngtcp2_cid *cid, const ngtcp2_stateless_reset_token *token,
                          void *user) {
  (void)ng, (void)seq, (void)cid;
  if (token != NULL)
    conn_note_reset_token(user, token->data, type == NGTCP2_CONNECTION_ID_STATUS_TYPE_ACTIVATE);
  return 0;
}

void callbacks_init(struct rn_quic *q) {
  ngtcp2_callbacks cb = {
    .recv_crypto_data = rn_tls_recv_crypto,
    .handshake_completed = on_handshake_completed,
    .handshake_confirmed = on_handshake_confirmed,
    .recv_stream_data = on_stream_data,
    .acked_stream_data_offset = on_stream_acked,
    .stream_open = on_stream_open,
    .stream_close = on_stream_close,
    .stream_reset = on_stream_reset,
    .recv_stop_sending = on_stop_sending,
    .extend_max_local_streams_bidi = on_more_streams,
    .extend_max_stream_data = on_more_stream_data,
    .rand = on_rand,
    .get_new_connection_id2 = on_new_cid,
    .get_path_challenge_data2 = on_path_challenge,
    .dcid_status2 = on_dcid_status,
    .path_validation = on_path_validation,
    .recv_stateless_reset2 = on_stateless_reset,
    .recv_new_token = on_new_token,
    .ack_datagram = brief_acked,
    .lost_datagram = brief_lost,
  };
  rn_aead_set_callbacks(&cb);
  q->cb_server = cb;
  q->cb_client = cb;
  q->cb_server.client_initial = NULL;
  q->cb_client.recv_client_initial = NULL;
}
