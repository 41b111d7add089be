/* lib/quic/pace.c: max_stream_bandwidth, in both directions.
 *
 * What we send on a stream waits until its time has come. What the peer sends is limited by its
 * credit (MAX_STREAM_DATA): bytes that the application has taken become credit again at the
 * stream's rate.
 *
 *     credit of the peer --bytes arrive--> kept by the application --taken--> own_credit
 *            ^                                                                    |
 *            +------------------------- at the stream's rate ---------------------+
 *
 * The sum of the three is the stream's window, which is how much may come at once. So the window is
 * smaller than usual where the rate is low.
 *
 * Streams that wait are in lists of their connection, and its timer wakes them. */
#include "quic/quic_priv.h"

#define BURST_NS     10000000u  /* what the rate allows in 10 ms may go at once, both ways */
#define WINDOW_NS    250000000u /* the window holds what the rate allows in this time */
#define WINDOW_LEAST 16384u     /* but not less: a small request never waits */

/* Nanoseconds in which the rate allows this many bytes. */
static uint64_t time_of(uint64_t bytes, uint64_t rate) {
  return (uint64_t)((double)bytes * 1e9 / (double)rate);
}

static uint64_t bytes_in(uint64_t ns, uint64_t rate) {
  return (uint64_t)((double)ns * (double)rate / 1e9);
}

static void wake_at(struct rn_quic_conn *c, uint64_t at_ns) {
  if (at_ns < c->pace_at_ns)
    c->pace_at_ns = at_ns;
}

/* ---- what we send ---- */

bool pace_waits(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  if (c->q->cfg.max_stream_bandwidth == 0 || s->pace_ns <= clock_ns(c->q))
    return false;
  rn_list_remove(&s->ready_node);
  rn_list_push_back(&c->paced, &s->ready_node);
  wake_at(c, s->pace_ns);
  return true;
}

/* The level of the bucket is a point in time, as in util/bucket.h, with BURST_NS of depth. */
void pace_sent(struct rn_quic_stream *s, size_t bytes) {
  const struct rn_quic *q = s->conn->q;
  uint64_t rate = q->cfg.max_stream_bandwidth;
  if (rate == 0)
    return;
  uint64_t floor_ns = clock_ns(q) > BURST_NS ? clock_ns(q) - BURST_NS : 0;
  uint64_t from_ns = s->pace_ns > floor_ns ? s->pace_ns : floor_ns;
  s->pace_ns = from_ns + time_of(bytes, rate);
}

/* ---- what the peer sends ---- */

uint64_t pace_window(const struct rn_quic_config *cfg, uint64_t window) {
  if (cfg->max_stream_bandwidth == 0)
    return window;
  const uint64_t usual = bytes_in(WINDOW_NS, cfg->max_stream_bandwidth);
  const uint64_t most = usual > WINDOW_LEAST ? usual : WINDOW_LEAST;
  return window < most ? window : most;
}

/* How much credit is given at a time. ngtcp2 tells the peer of new credit only when it exceeds a
 * quarter of the window. */
static uint64_t next_credit(const struct rn_quic_stream *s) {
  const ngtcp2_transport_params *p = ngtcp2_conn_get_local_transport_params2(conn_ng(s->conn));
  const uint64_t window =
      s->local ? p->initial_max_stream_data_bidi_local : p->initial_max_stream_data_bidi_remote;
  return s->own_credit <= window / 4 ? s->own_credit : window / 4 + 1;
}

/* When the peer may get next_credit(s). */
static uint64_t due_ns(const struct rn_quic_stream *s) {
  const uint64_t rate = s->conn->q->cfg.max_stream_bandwidth;
  return rate != 0 ? s->credit_ns + time_of(next_credit(s), rate) : 0;
}

static void give(struct rn_quic_stream *s, uint64_t n) {
  s->own_credit -= (uint32_t)n;
  ngtcp2_conn_extend_max_stream_offset(conn_ng(s->conn), s->id, n);
}

/* Gives the peer the credit that the rate allows now. If some is left, s waits. */
static void give_due(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  const uint64_t rate = c->q->cfg.max_stream_bandwidth;
  if (rate == 0) {
    give(s, s->own_credit);
  } else if (due_ns(s) <= clock_ns(c->q)) {
    const uint64_t least = next_credit(s), allowed = bytes_in(clock_ns(c->q) - s->credit_ns, rate);
    const uint64_t most = allowed > least ? allowed : least;
    const uint64_t n = most < s->own_credit ? most : s->own_credit;
    s->credit_ns += time_of(n, rate);
    give(s, n);
  }
  if (s->own_credit == 0)
    return;
  s->owing = true;
  rn_list_push_back(&c->owing, &s->credit_node);
  wake_at(c, due_ns(s));
}

void pace_taken(struct rn_quic_stream *s, size_t bytes) {
  const struct rn_quic *q = s->conn->q;
  s->own_credit += (uint32_t)bytes;
  if (s->owing && q->cfg.max_stream_bandwidth != 0)
    return;
  pace_forget(s);
  /* What the peer did not use in the past is no reason for a larger burst now. */
  const uint64_t floor_ns = clock_ns(q) > BURST_NS ? clock_ns(q) - BURST_NS : 0;
  s->credit_ns = s->credit_ns > floor_ns ? s->credit_ns : floor_ns;
  give_due(s);
}

/* ---- time ---- */

static void wake_senders(struct rn_quic_conn *c) {
  struct rn_list *n = c->paced.next;
  while (n != &c->paced) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(n, struct rn_quic_stream, ready_node);
    n = n->next;
    if (s->pace_ns > clock_ns(c->q)) {
      wake_at(c, s->pace_ns);
      continue;
    }
    rn_list_remove(&s->ready_node);
    rn_list_push_back(&c->ready, &s->ready_node);
  }
}

/* All streams wait about equally long, so only the first is checked. The others may get their
 * credit late, but then get more. */
static void wake_receivers(struct rn_quic_conn *c) {
  while (!rn_list_empty(&c->owing)) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(c->owing.next, struct rn_quic_stream, credit_node);
    if (due_ns(s) > clock_ns(c->q)) {
      wake_at(c, due_ns(s));
      return;
    }
    pace_forget(s);
    give_due(s);
  }
}

void pace_wake(struct rn_quic_conn *c) {
  if (c->pace_at_ns > clock_ns(c->q))
    return;
  c->pace_at_ns = UINT64_MAX;
  wake_senders(c);
  wake_receivers(c);
}
