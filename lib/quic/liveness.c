/* lib/quic/liveness.c */
#include "quic/liveness.h"
#include "quic/quic_priv.h"

#include <stdio.h>

#include "ngtcp2_conn.h"

uint64_t rn_quic_conn_idle_ns(struct rn_quic_conn *c) {
  const uint64_t ours = c->q->cfg.idle_timeout_ns;
  if (!conn_is_alive(c) || !conn_awake(c))
    return ours;
  const ngtcp2_transport_params *peer = ngtcp2_conn_get_remote_transport_params(c->ng);
  const uint64_t theirs = peer != NULL ? peer->max_idle_timeout : 0;
  return theirs != 0 && (ours == 0 || theirs < ours) ? theirs : ours;
}

uint64_t rn_quic_conn_born_ns(const struct rn_quic_conn *c) { return c->born_ns; }

#define FLOOR_NS    UINT64_C(1000000000)
#define FLOOR_LOOKS 4u

uint64_t rn_quic_conn_min_rtt_ns(struct rn_quic_conn *c) {
  struct rn_quic_floor *f = &c->floor;
  const uint64_t now_ns = rn_wheel_now(c->q->wheel);
  ngtcp2_conn_info info;
  if (!conn_info(c, &info) || info.min_rtt == UINT64_MAX)
    return 0;
  const uint64_t rtt_ns = info.latest_rtt < info.smoothed_rtt ? info.latest_rtt : info.smoothed_rtt;
  if (now_ns - f->since_ns >= FLOOR_NS) {
    const bool was_watched = f->looks >= FLOOR_LOOKS && now_ns - f->since_ns < 2 * FLOOR_NS;
    *f = (struct rn_quic_floor){ was_watched ? f->next_ns : f->rtt_ns, rtt_ns, now_ns, 0 };
  }
  f->looks++;
  f->next_ns = rtt_ns < f->next_ns ? rtt_ns : f->next_ns;
  f->rtt_ns = rtt_ns < f->rtt_ns ? rtt_ns : f->rtt_ns;
  return f->rtt_ns > info.min_rtt ? f->rtt_ns : info.min_rtt;
}

uint64_t rn_quic_stream_credit_end(const struct rn_quic_stream *s) {
  const ngtcp2_strm *strm =
      s->conn->ng != NULL && !s->brief ? ngtcp2_conn_find_stream(s->conn->ng, s->id) : NULL;
  return strm != NULL ? strm->tx.max_offset : 0;
}

void rn_quic_conn_probe(struct rn_quic_conn *c) {
  if (c->state != CONN_READY || !conn_awake(c))
    return;
  if (c->ng->pktns.rtb.probe_pkt_left == 0)
    c->ng->pktns.rtb.probe_pkt_left = 1;
  conn_mark_dirty(c);
}

bool rn_quic_has_unsent(const struct rn_quic *q) {
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    const struct rn_quic_conn *c = &q->conns[i];
    if (c->state == CONN_READY && c->ng != NULL &&
        (!rn_list_empty(&c->ready) || c->frames != NULL || c->ng->pktns.tx.frq != NULL ||
         !ngtcp2_pq_empty(&c->ng->tx.strmq)))
      return true;
  }
  return false;
}

/* ---- a close that names the streams that were not taken ---- */

#define UNTAKEN "not taken from stream "

void rn_quic_take_no_streams(struct rn_quic *q) { q->takes_none = true; }

void liveness_close_reason(const struct rn_quic_conn *c, ngtcp2_ccerr *out) {
  char *text = c->q->close_reason;
  if (!c->server || out->type != NGTCP2_CCERR_TYPE_APPLICATION)
    return;
  out->reason = (const uint8_t *)text;
  out->reasonlen =
      (size_t)snprintf(text, sizeof(c->q->close_reason), UNTAKEN "%lld", (long long)c->untaken_id);
}

void liveness_read_close(const struct rn_quic_conn *c, const ngtcp2_ccerr *e,
                         struct rn_quic_close *why) {
  const size_t head_bytes = sizeof(UNTAKEN) - 1;
  uint64_t id = 0;
  /* A server that closes within its handshake can give no reason (RFC 9000 section 10.2.3). */
  if (!why->app) {
    why->names_untaken =
        !c->confirmed && !c->got_reset && e->error_code == NGTCP2_APPLICATION_ERROR;
    return;
  }
  if (e->reasonlen <= head_bytes || e->reasonlen > head_bytes + 19 ||
      memcmp(e->reason, UNTAKEN, head_bytes) != 0)
    return;
  for (size_t i = head_bytes; i < e->reasonlen; i++) {
    if (e->reason[i] < '0' || e->reason[i] > '9')
      return;
    id = id * 10 + (uint64_t)(e->reason[i] - '0');
  }
  why->names_untaken = true;
  why->untaken_id = id;
}
