/* lib/quic/liveness.c */
#include "quic/liveness.h"

#include "quic/order.h"
#include "quic/fast/state.h"
#include "quic/quic_priv.h"
#include "quic/quirks/brief.h"

#include <stdio.h>

#include "ngtcp2_conn.h"

uint64_t conn_idle_timeout_ns(const ngtcp2_conn *ng) {
  const uint64_t ours = ng->local.transport_params.max_idle_timeout;
  const ngtcp2_transport_params *peer = ngtcp2_conn_get_remote_transport_params2(ng);
  const uint64_t theirs = peer != NULL ? peer->max_idle_timeout : 0;
  return theirs != 0 && (ours == 0 || theirs < ours) ? theirs : ours;
}

uint64_t rn_quic_conn_idle_ns(struct rn_quic_conn *c) {
  if (c->fast != NULL)
    return c->fast->idle_timeout_ns;
  if (!conn_is_alive(c) || !conn_awake(c))
    return c->q->cfg.idle_timeout_ns;
  return conn_idle_timeout_ns(conn_ng(c));
}

const struct rn_quic_conn *rn_quic_conn_at(const struct rn_quic *q, uint32_t idx) {
  return &q->conns[idx];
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

uint64_t rn_quic_conn_least_rtt_ns(const struct rn_quic_conn *c) {
  ngtcp2_conn_info info;
  return conn_info(c, &info) && info.min_rtt != UINT64_MAX ? info.min_rtt : 0;
}

uint64_t rn_quic_stream_credit_end(const struct rn_quic_stream *s) {
  const ngtcp2_strm *strm = conn_has_state(s->conn) && !s->brief
                                ? ngtcp2_conn_find_stream(conn_ng(s->conn), s->id)
                                : NULL;
  return strm != NULL ? strm->tx.max_offset : 0;
}

void rn_quic_conn_probe(struct rn_quic_conn *c) {
  if (c->state != CONN_READY || !conn_awake(c))
    return;
  if (conn_ng(c)->pktns.rtb.probe_pkt_left == 0)
    conn_ng(c)->pktns.rtb.probe_pkt_left = 1;
  conn_mark_dirty(c);
}

bool rn_quic_has_unsent(const struct rn_quic *q) {
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    const struct rn_quic_conn *c = &q->conns[i];
    if (c->state == CONN_READY && conn_has_state(c) &&
        (!rn_list_empty(&c->ready) || c->frames != NULL ||
         (c->fast == NULL &&
          (conn_ng(c)->pktns.tx.frq != NULL || !ngtcp2_pq_empty(&conn_ng(c)->tx.strmq)))))
      return true;
  }
  return false;
}

/* ---- silent servers ---- */

#define PING_PAUSE_NS UINT64_C(100000000)
#define SILENT_PINGS  10u
#define PROOF_PINGS   5u
/* ngtcp2 keeps each PING until an ACK comes, so pauses grow to this part of the silence. */
#define PAUSE_PART 64u

static struct restart_sign *sign_of(struct rn_quic *q, const struct rn_path *path) {
  const struct rn_addr *a = &path->remote;
  return &q->signs[(a->ip[a->family == 4 ? 3 : 15] + a->port + 7u * path->local.port) %
                   RN_QUIC_SIGNS];
}

void liveness_note_sign(struct rn_quic *q, const struct rn_path *path) {
  *sign_of(q, path) = (struct restart_sign){ *path, clock_ns(q) };
}

static bool has_sign(struct rn_quic *q, const struct rn_path *path, uint64_t since_ns) {
  const struct restart_sign *sign = sign_of(q, path);
  return sign->at_ns >= since_ns && rn_path_eq(&sign->path, path);
}

void liveness_dialled(struct rn_quic_conn *c) {
  if (ngtcp2_conn_get_remote_transport_params(conn_ng(c))->max_idle_timeout == 0)
    conn_ng(c)->local.transport_params.max_idle_timeout = c->q->cfg.idle_timeout_ns;
  liveness_note_sign(c->q, &(struct rn_path){ .remote = c->path.remote });
}

/* Another server counts only while it acknowledges our packets, because a link may fail in one
 * direction. So c gets a PING too, which also shows whether its path holds a packet for longer than
 * the pause between two PINGs. */
static void count_other(struct rn_quic_doubt *d, struct rn_quic_conn *c) {
  ngtcp2_conn_info info;
  const bool is_open = c->state == CONN_READY && !c->server && conn_info(c, &info);
  if (is_open && c->fast == NULL && c->packed == NULL && conn_ng(c)->cstat.pto_count > 0)
    return;
  d->alone_pings++;
  d->clear_pings += !is_open || info.latest_rtt <= info.min_rtt ||
                    info.latest_rtt - info.min_rtt <= PING_PAUSE_NS;
  if (is_open && info.bytes_in_flight == 0)
    rn_quic_conn_probe(c);
}

/* Counts what has come in place of an answer to the last PING. */
static void count_signs(struct rn_quic_doubt *d, const struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  const struct rn_path anew = { .remote = c->path.remote };
  d->reset_pings += has_sign(q, &c->path, d->last_ns);
  if (q->answered_ns > d->first_ns)
    count_other(d, q->answerer);
  if (!c->tls.blocks || q->cid_cfg.lcore_count > 1)
    d->replaced_pings += d->replaced_pings > 0 || has_sign(q, &anew, d->last_ns);
}

enum rn_quic_verdict rn_quic_doubt_ping(struct rn_quic_doubt *d, struct rn_quic_conn *c) {
  const uint64_t now_ns = clock_ns(c->q), silent_ns = now_ns - ngtcp2_max(c->heard_ns, d->asked_ns);
  if (d->pings == 0 || d->heard_ns != c->heard_ns)
    *d = (struct rn_quic_doubt){ .heard_ns = c->heard_ns,
                                 .first_ns = now_ns,
                                 .asked_ns = d->asked_ns };
  else
    count_signs(d, c);
  if (d->reset_pings >= PROOF_PINGS || d->replaced_pings > SILENT_PINGS) {
    c->got_reset = true;
    rn_quic_conn_close(c, 0);
  }
  rn_quic_conn_probe(c);
  const uint64_t least_ns = ngtcp2_max(PING_PAUSE_NS, rn_quic_conn_rtt_ns(c) / 2);
  const bool nears_proof = d->replaced_pings > 0 || has_sign(c->q, &c->path, d->last_ns);
  const uint64_t grown_ns = nears_proof ? 0 : (now_ns - d->first_ns) / PAUSE_PART;
  d->next_ns = now_ns + ngtcp2_max(least_ns, grown_ns);
  d->last_ns = now_ns;
  if (++d->pings <= SILENT_PINGS || silent_ns < RN_QUIC_SILENT_NS || c->close_wanted)
    return RN_QUIC_DOUBTED;
  /* After an outage of our own link, ARP brings the paths back up to seconds apart. */
  const uint32_t enough = ngtcp2_min(d->pings / 2, 3 * SILENT_PINGS);
  if (d->alone_pings <= enough)
    return RN_QUIC_SILENT;
  return d->clear_pings > enough ? RN_QUIC_SILENT_ALONE : RN_QUIC_SILENT_CONGESTED;
}

enum rn_quic_verdict rn_quic_doubt_watch(struct rn_quic_doubt *d, struct rn_quic_conn *c) {
  d->next_ns = c->heard_ns + 2 * RN_QUIC_BUSY_PING_NS;
  return clock_ns(c->q) < d->next_ns ? RN_QUIC_HEARD : rn_quic_doubt_ping(d, c);
}

uint64_t rn_quic_stream_unsent(const struct rn_quic_stream *s) { return order_unsent(s); }

/* s->acked also covers a brief frame that is still on its way. */
bool rn_quic_stream_is_acknowledged(const struct rn_quic_stream *s) {
  if (s->heard || s->acked > 0)
    return s->heard || !brief_stream_waits(s);
  const ngtcp2_strm *strm = conn_has_state(s->conn) && !s->brief
                                ? ngtcp2_conn_find_stream(conn_ng(s->conn), s->id)
                                : NULL;
  return strm != NULL && (strm->flags & NGTCP2_STRM_FLAG_ANY_ACKED) != 0;
}

/* No function that an event may call frees a stream. */
void rn_quic_conn_tell_silent(struct rn_quic_conn *c, enum rn_quic_verdict verdict) {
  for (struct rn_list *n = c->streams.next; n != &c->streams; n = n->next) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(n, struct rn_quic_stream, conn_node);
    if (s->ev->silent != NULL)
      s->ev->silent(s->owner, s,
                    verdict == RN_QUIC_SILENT_ALONE && !s->reset_sent &&
                        !rn_quic_stream_is_acknowledged(s));
  }
}

/* ---- a close that names the streams that were not taken ---- */

#define UNTAKEN "not taken from stream "

void rn_quic_take_no_streams(struct rn_quic *q) { q->takes_none = true; }

bool rn_quic_stream_is_untaken(const struct rn_quic_stream *s) {
  return !conn_is_alive(s->conn) && !s->early && s->id >= s->conn->untaken_id;
}

void liveness_close_reason(const struct rn_quic_conn *c, ngtcp2_ccerr *out) {
  char *text = c->q->close_reason;
  if (!c->server || out->type != NGTCP2_CCERR_TYPE_APPLICATION)
    return;
  out->reason = (const uint8_t *)text;
  out->reasonlen =
      (size_t)snprintf(text, sizeof(c->q->close_reason), UNTAKEN "%lld", (long long)c->untaken_id);
}

void liveness_close_error(const struct rn_quic_conn *c, int liberr, ngtcp2_ccerr *out) {
  /* The client may have sent calls already. This code tells it that none was taken. */
  if (c->server && liberr == NGTCP2_ERR_HANDSHAKE_TIMEOUT)
    ngtcp2_ccerr_set_transport_error(out, NGTCP2_APPLICATION_ERROR, NULL, 0);
  else
    ngtcp2_ccerr_set_liberr(out, liberr, NULL, 0);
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
