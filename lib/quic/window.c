/* lib/quic/window.c */
#include "quic/window.h"

#include "ngtcp2_conn.h"
#include "quic/fast/state.h"
#include "quic/liveness.h"
#include "quic/quic_priv.h"
#include "quic/seg.h"

struct rn_quic_window rn_quic_stream_window(const struct rn_quic_stream *s) {
  const struct rn_quic_config *cfg = &s->conn->q->cfg;
  const struct fast *f = s->conn->fast;
  const ngtcp2_conn *ng = f == NULL ? conn_ng(s->conn) : NULL;
  uint64_t first = f != NULL ? f->own_window : RN_QUIC_FIRST_WINDOW;
  if (ng != NULL)
    first = s->local ? ng->local.transport_params.initial_max_stream_data_bidi_local
                     : ng->local.transport_params.initial_max_stream_data_bidi_remote;
  const uint64_t most = pace_window(cfg, cfg->stream_window);
  return (struct rn_quic_window){ (uint32_t)first, (uint32_t)(most > first ? most : first) };
}

void rn_quic_stream_consume_conn(struct rn_quic_stream *s, size_t n) {
  struct rn_quic_conn *c = s->conn;
  if (c->fast != NULL) {
    c->fast->rx_unsent += n;
    if (fast_owes_bytes(c->fast))
      conn_mark_dirty(c);
  } else if (n > 0 && conn_has_state(c)) {
    ngtcp2_conn_extend_max_offset(conn_ng(c), n);
    conn_mark_dirty(c);
  }
}

void rn_quic_stream_consume_own(struct rn_quic_stream *s, size_t n) {
  struct rn_quic_conn *c = s->conn;
  if (n == 0 || !conn_has_state(c) || s->rx_done)
    return;
  if (s->brief) {
    s->own_credit += (uint32_t)n;
    return;
  }
  pace_taken(s, n);
  conn_mark_dirty(c);
}

void rn_quic_stream_consume(struct rn_quic_stream *s, size_t n) {
  rn_quic_stream_consume_conn(s, n);
  rn_quic_stream_consume_own(s, n);
}

void rn_quic_stream_grant(struct rn_quic_stream *s, size_t n) { rn_quic_stream_consume_own(s, n); }

static void drop_unwanted(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                          bool fin) {
  (void)owner, (void)data, (void)fin;
  rn_quic_stream_consume_conn(s, len);
}

const struct rn_quic_stream_events rn_quic_stream_unwanted = { .data = drop_unwanted };

static uint64_t peer_window(const struct rn_quic_conn *c, bool local) {
  if (c->fast != NULL)
    return fast_peer_window(c, local);
  const ngtcp2_transport_params *p = conn_has_state(c) ? conn_ng(c)->remote.transport_params : NULL;
  if (p == NULL)
    return 0;
  return local ? p->initial_max_stream_data_bidi_remote : p->initial_max_stream_data_bidi_local;
}

uint64_t rn_quic_conn_peer_window(const struct rn_quic_conn *c) { return peer_window(c, true); }

uint64_t rn_quic_stream_allowed(const struct rn_quic_stream *s) {
  return s->brief ? peer_window(s->conn, s->local) : rn_quic_stream_credit_end(s);
}

uint64_t rn_quic_conn_cwnd(const struct rn_quic_conn *c) {
  if (c->fast != NULL)
    return c->fast->window;
  return conn_has_state(c) ? conn_ng(c)->cstat.cwnd : 0;
}

uint64_t rn_quic_stream_credit_left(const struct rn_quic_stream *s) {
  const uint64_t end = rn_quic_stream_allowed(s);
  return end > s->queued_end ? end - s->queued_end : 0;
}

void rn_quic_stream_watch(struct rn_quic_stream *s) { s->watched = true; }

/* Twice, because a writer is woken when half of its queue has left. */
uint32_t rn_quic_stream_send_limit(const struct rn_quic_stream *s) {
  const struct rn_quic_config *cfg = &s->conn->q->cfg;
  const ngtcp2_conn *ng = s->brief ? NULL : conn_ng(s->conn);
  if (ng == NULL || ng->cstat.cwnd <= cfg->send_bytes / 2 || !rn_quic_stream_has_plenty(s, 0))
    return cfg->send_bytes;
  const uint64_t end = rn_quic_stream_credit_end(s), credit = end > s->acked ? end - s->acked : 0;
  const uint64_t wanted = 2 * ngtcp2_min(ng->cstat.cwnd, credit);
  const uint32_t most = wanted < cfg->send_bytes_most ? (uint32_t)wanted : cfg->send_bytes_most;
  return most > cfg->send_bytes ? most : cfg->send_bytes;
}

bool rn_quic_stream_may_queue(const struct rn_quic_stream *s, size_t len) {
  const uint64_t queued = s->queued_end - s->acked, limit = rn_quic_stream_send_limit(s);
  return queued + len <= limit ||
         (s->conn->q->cfg.send_bytes_most != 0 && 2 * queued <= limit &&
          rn_quic_stream_credit_left(s) > 0 && rn_quic_stream_has_plenty(s, len));
}

bool rn_quic_stream_has_plenty(const struct rn_quic_stream *s, size_t len) {
  const struct rn_share *bulk = s->conn->q->bulk_share;
  return bulk->used + (len + s->conn->q->lent_bytes) / BULK_ROOM <= bulk->total / 2;
}

bool rn_quic_stream_awaits_credit(struct rn_quic_stream *s) {
  const struct rn_share *bulk = s->conn->q->bulk_share, *small = s->conn->q->seg_share;
  if ((bulk->used <= bulk->total / 8 && small->used <= small->total / 8) ||
      s->queued_end == s->acked || rn_quic_stream_credit_left(s) > 0)
    return false;
  rn_quic_stream_watch(s);
  return true;
}

/* A loan takes no send buffers. It counts so that we begin no more large calls than the peer has
 * room for. A peer with a small first window lets calls wait, and needs little room for each. */
size_t rn_quic_conn_loan_bytes(const struct rn_quic_conn *c, size_t len) {
  const bool may_wait = len > LOAN_CAP_BYTES && peer_window(c, true) <= RN_QUIC_FIRST_WINDOW;
  return may_wait ? LOAN_CAP_BYTES : len;
}

uint64_t rn_quic_conn_moved_bytes(const struct rn_quic_conn *c) {
  if (c->fast != NULL)
    return c->read_bytes + c->fast->rx.used;
  return c->read_bytes + (conn_has_state(c) ? conn_ng(c)->rx.offset : 0);
}
