/* lib/quic/tx.c: from ready streams to datagrams in the sink.
 *
 * One datagram is filled from as many streams as fit (NGTCP2_WRITE_STREAM_FLAG_MORE): with small
 * RPCs this decides the cost of a call. The last pending stream goes without the flag, which saves
 * ngtcp2 a round to find that nothing follows. */
#include "quic/fast/prefetch.h"
#include "quic/order.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/contain.h"
#include "quic/qlog_priv.h"
#include "quic/quic_priv.h"
#include "quic/quirks/quirks.h"
#include "quic/quirks/steady.h"

#include <string.h>

#include "ngtcp2_conn.h"

/* Datagrams of one connection in a row, before others get their turn. On a fast path there may be
 * more, up to what fits 64 KiB at MTU 1500: see may_go_on. */
#define TX_BURST     16
#define TX_BURST_BBR 6
#define TX_BURST_MAX 44

enum written {
  WROTE_PACKET,
  WROTE_LAST, /* a packet, and we have nothing left to send now */
  WROTE_ALL,  /* a packet, and neither we nor ngtcp2 have anything left to send */
  WROTE_NOTHING,
  SINK_FULL,
  CONN_ENDED,
};

/* The next stream whose bytes go through ngtcp2. Small messages ahead of it join c->frames. */
static struct rn_quic_stream *next_ready(struct rn_quic_conn *c) {
  while (!rn_list_empty(&c->ready)) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(c->ready.next, struct rn_quic_stream, ready_node);
    if (!brief_finish(s) && !pace_waits(s))
      return order_holds_back(s) ? NULL : s;
  }
  return NULL;
}

static bool is_last(const struct rn_quic_conn *c, const struct rn_quic_stream *s) {
  return c->ready.next == &s->ready_node && c->ready.prev == &s->ready_node;
}

/* ngtcp2 begins no large stream in the last bytes of a packet. They are padded then, because the
 * kernel takes a burst in one piece only if its datagrams have one length. */
static uint32_t stream_flags(const struct rn_quic_stream *s, bool fin, bool last, bool begun) {
  const bool pads = begun && order_unsent(s) > NGTCP2_MIN_STREAM_DATALEN;
  return (fin ? NGTCP2_WRITE_STREAM_FLAG_FIN : 0u) | (last ? 0u : NGTCP2_WRITE_STREAM_FLAG_MORE) |
         (pads ? NGTCP2_WRITE_STREAM_FLAG_PADDING : 0u);
}

static void count_tx(struct rn_quic *q, size_t len) {
  q->stats.tx_datagrams++;
  q->stats.tx_bytes += len;
}

/* One visit of a connection. */
struct visit {
  const struct rn_quic_sink *sink;
  size_t count;       /* datagrams written */
  bool reserved;      /* the sink waits for a commit */
  bool sink_full;     /* the visit has ended for that */
  unsigned burst;     /* attempts to write a datagram */
  size_t brief_bytes; /* the last datagram's length, if it had frames of brief.c; else 0 */
  int64_t sender;     /* ID of the stream whose bytes ended a packet last; -1: none */
};

static uint8_t *reserve(struct visit *v, size_t cap) {
  uint8_t *buf = v->sink->reserve(v->sink->ctx, cap);
  v->reserved = buf != NULL;
  return buf;
}

static void commit(struct visit *v, const struct rn_path *path, uint8_t ecn, size_t len) {
  v->reserved = false;
  v->sink->commit(v->sink->ctx, path, ecn, len);
}

/* Commits the datagram that ngtcp2 has written. */
static void send_datagram(struct rn_quic_conn *c, struct visit *v, const ngtcp2_path *np,
                          uint8_t ecn, size_t len) {
  struct rn_quic *q = c->q;
  struct rn_path path;
  const bool by_ngtcp2 = np->remote.addrlen != 0;
  if (by_ngtcp2) {
    path_of_packet(c, np, &path);
    if (c->steady && steady_key_is_spent(conn_ng(c)))
      c->steady = false;
  }
  commit(v, by_ngtcp2 ? &path : &c->path, ecn, len);
  count_tx(q, len);
  if (c->logged)
    qlog_datagram(c, "sent", len, ecn);
  if (len <= conn_ng(c)->dcid.current.max_udp_payload_size)
    return;
  q->stats.mtu_probes++;
  if (q->ev->mtu_probe != NULL)
    q->ev->mtu_probe(q->app);
}

/* A write can fail after it has encrypted its packet, and before it has counted the number. That
 * packet is never sent, but the CONNECTION_CLOSE must not have its nonce. */
static void skip_number(ngtcp2_pktns *ns) {
  if (ns != NULL && ns->tx.last_pkt_num < NGTCP2_MAX_PKT_NUM)
    ns->tx.last_pkt_num++;
}

/* Nothing is written: there is nothing to send (err is 0), or the connection ends. */
static enum written write_nothing(struct rn_quic_conn *c, struct visit *v, ngtcp2_ssize err) {
  commit(v, &c->path, 0, 0);
  if (err == 0)
    return WROTE_NOTHING;
  skip_number(conn_ng(c)->in_pktns);
  skip_number(conn_ng(c)->hs_pktns);
  skip_number(&conn_ng(c)->pktns);
  conn_fail(c, (int)err);
  return CONN_ENDED;
}

static enum written write_by_ngtcp2(struct rn_quic_conn *c, struct visit *v, uint8_t *buf,
                                    size_t cap) {
  struct rn_quic *q = c->q;
  ngtcp2_path_storage ps;
  ngtcp2_path_storage_zero(&ps);
  ngtcp2_pkt_info pi;
  ngtcp2_vec vec[RN_QUIC_VEC_MAX];
  bool begun = false;   /* there are frames of streams in the packet */
  bool is_open = false; /* ngtcp2 holds the packet open, perhaps without any frame */
  for (;;) {
    struct rn_quic_stream *s = next_ready(c);
    const struct seg *first = c->frames;
    const bool brief = first != NULL;
    if (brief || (s != NULL && s->whole && begun))
      s = NULL; /* whole: finish this packet, so that s begins in the next one */
    bool fin = false, last = true;
    size_t n = 0;
    uint32_t flags = NGTCP2_WRITE_STREAM_FLAG_NONE;
    if (s != NULL) {
      n = stream_gather(s, vec, &fin);
      last = is_last(c, s) && n < RN_QUIC_VEC_MAX;
      flags = stream_flags(s, fin, last, begun);
    }
    if (brief || (s != NULL && order_is_small(s)))
      order_sends_small(c);
    ngtcp2_ssize took = -1;
    ngtcp2_ssize wrote =
        brief ? brief_write(c, &ps.path, &pi, buf, cap, is_open, v->brief_bytes)
              : ngtcp2_conn_writev_stream(conn_ng(c), &ps.path, &pi, buf, cap, &took, flags,
                                          s != NULL ? s->id : -1, vec, n, clock_ns(q));
    if (took >= 0 && s != NULL) {
      size_t all = 0;
      for (size_t i = 0; i < n; i++)
        all += vec[i].len;
      if (c->logged)
        qlog_moved(s, "transport", "network", (size_t)took, fin && (size_t)took == all);
      stream_sent(s, (size_t)took, fin && (size_t)took == all);
    }
    if (wrote > 0) {
      send_datagram(c, v, &ps.path, (uint8_t)pi.ecn, (size_t)wrote);
      v->brief_bytes = brief && c->frames != first ? (size_t)wrote : 0;
      v->sender = took > 0 && s != NULL ? s->id : v->sender;
      bool done = rn_list_empty(&c->ready) && c->frames == NULL && !brief_credit_waits(c) &&
                  ngtcp2_pq_empty(&conn_ng(c)->tx.strmq) && c->state == CONN_READY &&
                  (size_t)wrote + 64 < cap &&
                  (size_t)wrote + 64 < conn_ng(c)->dcid.current.max_udp_payload_size;
      return !done ? WROTE_PACKET : brief ? WROTE_ALL : WROTE_LAST;
    }
    if (wrote == NGTCP2_ERR_WRITE_MORE) {
      begun = is_open = true;
      continue;
    }
    if (s != NULL && wrote == NGTCP2_ERR_STREAM_DATA_BLOCKED) {
      is_open = (conn_ng(c)->flags & NGTCP2_CONN_FLAG_PPE_PENDING) != 0;
      stream_park(s);
      continue;
    }
    if (s != NULL && (wrote == NGTCP2_ERR_STREAM_SHUT_WR || wrote == NGTCP2_ERR_STREAM_NOT_FOUND)) {
      stream_stopped(s);
      continue;
    }
    return write_nothing(c, v, wrote);
  }
}

/* The kernel takes a burst in one piece, so long bursts save time. But they overflow the queues of
 * slow paths. The send quantum is what pacing allows in a millisecond, and at most 64 KiB. The
 * window of BBR is twice what the path holds, so only pacing limits its bursts. But with fewer than
 * TX_BURST_BBR, it finds too little bandwidth on links that lose packets. */
static bool may_go_on(const struct rn_quic_conn *c, unsigned burst) {
  const ngtcp2_conn *ng = conn_ng(c);
  if (burst < TX_BURST_BBR ||
      (burst < TX_BURST && (ng == NULL || ng->cc_algo != NGTCP2_CC_ALGO_BBR)))
    return true;
  return burst < TX_BURST_MAX && ng != NULL &&
         ng->tx.pacing.pktlen + ng->dcid.current.max_udp_payload_size <= ng->cstat.send_quantum;
}

/* Writes as much of the run as the burst and the sink allow. The caller counts one packet for
 * WROTE_PACKET, and the others are counted here. */
static enum written write_run(struct rn_quic_conn *c, struct visit *v, struct steady_run *run,
                              uint8_t *buf, size_t cap) {
  for (; buf != NULL; buf = reserve(v, cap)) {
    const int err = steady_run_write(run, buf);
    if (err != 0)
      return write_nothing(c, v, err);
    commit(v, &c->path, run->ecn, run->shape.bytes);
    count_tx(c->q, run->shape.bytes);
    if (run->count == run->most || !may_go_on(c, v->burst + 1))
      break;
    v->burst++;
    v->count++;
  }
  const int err = steady_run_end(run);
  if (err == 0)
    return buf != NULL ? WROTE_PACKET : SINK_FULL;
  v->count += buf != NULL;
  conn_fail(c, err);
  return CONN_ENDED;
}

static enum written write_datagram(struct rn_quic_conn *c, struct visit *v) {
  struct rn_quic *q = c->q;
  const bool wary = conn_ng(c)->cstat.pto_count > 0 || clock_ns(q) < c->mtu.wary_ns;
  const size_t cap = wary ? mtu_wary(c) : q->cfg.max_udp_payload;
  if (c->frames == NULL && rn_list_empty(&c->ready) && steady_write_nothing(c))
    return WROTE_NOTHING;
  uint8_t *buf = reserve(v, cap);
  if (buf == NULL)
    return SINK_FULL;
  struct rn_quic_stream *s = c->frames == NULL ? next_ready(c) : NULL;
  struct steady_run run;
  if (s == NULL || c->frames != NULL || !steady_run_begin(&run, s, buf, cap))
    return write_by_ngtcp2(c, v, buf, cap);
  v->sender = s->id;
  v->brief_bytes = 0;
  return write_run(c, v, &run, buf, cap);
}

/* Sends the CONNECTION_CLOSE of a connection that has ended. */
static enum written write_close_pkt(struct rn_quic_conn *c, struct visit *v) {
  if (!c->close_send)
    return WROTE_NOTHING;
  uint8_t *buf = reserve(v, c->close_pkt->len);
  if (buf == NULL)
    return SINK_FULL;
  memcpy(buf, c->close_pkt->bytes, c->close_pkt->len);
  commit(v, &c->path, 0, c->close_pkt->len);
  count_tx(c->q, c->close_pkt->len);
  c->close_send = false;
  return WROTE_LAST;
}

static void visit_conn(struct rn_quic_conn *c, void *arg) {
  struct visit *v = arg;
  if (c->packed != NULL && !conn_unpack(c)) {
    conn_leave_queue(c);
    return;
  }
  if (c->close_wanted && conn_has_state(c))
    conn_settle(c);
  stream_give_back_credit(c);
  if (conn_has_state(c))
    brief_probe(c);
  enum written w = WROTE_NOTHING;
  for (; may_go_on(c, v->burst); v->burst++) {
    w = conn_has_state(c) ? write_datagram(c, v) : write_close_pkt(c, v);
    if (w == WROTE_PACKET || w == WROTE_LAST || w == WROTE_ALL)
      v->count++;
    if (w == CONN_ENDED)
      continue; /* its CONNECTION_CLOSE is next */
    v->sink_full = w == SINK_FULL;
    if (v->sink_full) {
      order_turn(c, v->sender, 0);
      return;
    }
    if (w != WROTE_PACKET) {
      conn_leave_queue(c);
      break;
    }
  }
  if (conn_has_state(c)) {
    order_turn(c, v->sender, conn_ng(c)->tx.pacing.pktlen);
    ngtcp2_conn_update_pkt_tx_time(conn_ng(c), clock_ns(c->q));
    if (c->logged)
      qlog_metrics(c);
    conn_settle(c);
    conn_arm(c, w == WROTE_ALL ? PACE_ALL_SENT_NS : w == WROTE_LAST ? PACE_SENT_NS : 0);
  }
}

static void visit_general(struct rn_quic_conn *c, struct visit *v) {
  if (c->broken && conn_has_state(c)) {
    conn_abandon(c);
  } else if (contain_run(c, visit_conn, v)) {
    fast_enter(c);
  } else {
    if (v->reserved)
      v->sink->commit(v->sink->ctx, &c->path, 0, 0);
    conn_abandon(c);
  }
}

/* Lets c, which is the first of `queue`, send a burst. False: the sink is full. */
static inline bool send_first(struct rn_quic_conn *c, struct rn_list *queue,
                              const struct rn_quic_sink *sink, size_t *count) {
  struct visit v = { .sink = sink, .sender = -1 };
  const enum fast_visit fast = c->fast != NULL ? fast_write(c, sink, &v.count) : FAST_HAS_LEFT;
  v.sink_full = fast == FAST_SINK_FULL;
  if (fast == FAST_HAS_LEFT)
    visit_general(c, &v);
  *count += v.count;
  /* With more to send it goes behind the others, even if a slow link has cut its burst short. */
  if ((!v.sink_full || v.count > 0) && !rn_list_empty(&c->dirty_node)) {
    conn_leave_queue(c);
    rn_list_push_back(queue, &c->dirty_node);
    c->heavy.sends_bulk = queue != &c->q->dirty;
  }
  return !v.sink_full;
}

static struct rn_quic_conn *first_of(const struct rn_list *queue) {
  return RN_LIST_ENTRY(queue->next, struct rn_quic_conn, dirty_node);
}

static bool has_only_bulk(const struct rn_quic_conn *c) {
  return c->frames == NULL && !rn_list_empty(&c->ready) && !c->close_wanted &&
         order_unsent(RN_LIST_ENTRY(c->ready.next, struct rn_quic_stream, ready_node)) >
             ORDER_LARGE_BYTES;
}

size_t rn_quic_tx(struct rn_quic *q, uint64_t now_ns, const struct rn_quic_sink *sink) {
  rn_wheel_set_now(q->wheel, now_ns);
  size_t count = stateless_flush(q, sink);
  if (segwait_due(q))
    segwait_tell(q);
  pack_sooner(q);
  struct rn_list *senders = &q->heavy.senders;
  const bool is_bounded = rn_quic_has_small_calls(q);
  if (!is_bounded)
    rn_list_append(&q->dirty, senders);
  const bool is_owed = q->heavy.is_bulk_owed && !rn_list_empty(senders);
  q->heavy.is_bulk_owed = false;
  if (is_owed && !send_first(first_of(senders), senders, sink, &count))
    return count;
  const bool fetches = prefetch_pays(q);
  while (!rn_list_empty(&q->dirty)) {
    struct rn_quic_conn *c = first_of(&q->dirty);
    if (fetches && c->dirty_node.next != &q->dirty && c->dirty_node.next->next != &q->dirty)
      prefetch_for_tx(q, first_of(c->dirty_node.next));
    /* The first piece of a large message looks small. That must not cost c its turn. */
    c->heavy.sends_bulk = is_bounded && !c->heavy.is_promoted && has_only_bulk(c);
    c->heavy.is_promoted = false;
    if (c->heavy.sends_bulk) {
      conn_leave_queue(c);
      rn_list_push_back(senders, &c->dirty_node);
    } else if (!send_first(c, &q->dirty, sink, &count)) {
      q->heavy.is_bulk_owed = true;
      return count;
    }
  }
  for (const size_t most = count + HEAVY_SENT_DATAGRAMS; count < most && !rn_list_empty(senders);) {
    if (!send_first(first_of(senders), senders, sink, &count))
      break;
  }
  return count;
}

bool rn_quic_tx_pending(const struct rn_quic *q) {
  return !rn_list_empty(&q->dirty) || !rn_list_empty(&q->heavy.senders) ||
         q->reply_head != q->reply_tail || segwait_due(q);
}
