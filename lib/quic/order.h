/* lib/quic/order.h: the order in which the streams of a connection send. Private to lib/quic.
 *
 * Streams wait in rn_quic_conn.ready, and the first one sends. It keeps its turn for one burst,
 * because both ends handle a run of one stream's packets much faster. Bursts are short on slow
 * paths, so turns are short there too.
 *
 * A message is of use only when it is whole. So a large one gives its turns to the
 * oldest message that is not much larger. It keeps a least rate, so that it is not ended as slow.
 *
 * A small message would wait for a burst of each stream ahead of it. So it overtakes the streams
 * that have much more to send. Messages of similar sizes keep their order. Those that overtake may
 * send only a burst more than the others, so they cannot starve a large one.
 *
 * A message cannot overtake what is in flight. Without loss, the congestion window grows until
 * megabytes wait in the receiver's queue. So while a connection carries small messages too, large
 * ones keep little more in flight than the path itself holds. */
#pragma once
#include "ngtcp2_conn.h"
#include "quic/quic_priv.h"

#define ORDER_LARGE_BYTES  4096u   /* a stream with less to send is never overtaken */
#define ORDER_QUEUE_BYTES  131072u /* two bursts: the peer reads one while we write the next */
#define ORDER_BYTES_PER_NS 4u      /* the path is taken to be faster than a core can encrypt */
#define ORDER_MIXED_NS     UINT64_C(100000000)

/* Bytes of s that are queued, and were never sent. */
static inline uint64_t order_unsent(const struct rn_quic_stream *s) {
  return s->cur != NULL ? s->queued_end - s->cur->end + s->cur->len - s->cur_off : 0;
}

/* Returns the node of conn->ready in front of which s belongs, which is not in that list. */
struct rn_list *order_place(struct rn_quic_stream *s);

/* Counts bytes that s has sent. */
static inline void order_sent(const struct rn_quic_stream *s, size_t bytes) {
  uint32_t *lead = &s->conn->lead_bytes;
  if (s->overtook)
    *lead += (uint32_t)bytes;
  else if (*lead > 0 && order_unsent(s) > ORDER_LARGE_BYTES)
    *lead -= *lead < bytes ? *lead : (uint32_t)bytes;
}

/* Ends a burst of burst_bytes, whose last packet had bytes of the stream with this ID. */
void order_turn(struct rn_quic_conn *c, int64_t id, size_t burst_bytes);

static inline bool order_is_small(const struct rn_quic_stream *s) {
  return s->fin_queued && s->queued_end <= ORDER_LARGE_BYTES;
}

/* Call when it is the turn of a small message. */
static inline void order_sends_small(struct rn_quic_conn *c) {
  if (conn_ng(c)->cstat.bytes_in_flight >= ORDER_QUEUE_BYTES)
    c->mixed_until_ns = clock_ns(c->q) + ORDER_MIXED_NS;
}

/* With this many bytes in flight, large messages wait. */
static inline uint64_t order_window(const struct rn_quic_conn *c) {
  if (clock_ns(c->q) >= c->mixed_until_ns || conn_ng(c)->cstat.min_rtt == UINT64_MAX)
    return UINT64_MAX;
  return ORDER_QUEUE_BYTES + (conn_ng(c)->cstat.min_rtt + 1) * ORDER_BYTES_PER_NS;
}

/* Whether s has to wait for an acknowledgement, although the congestion window may have room. */
static inline bool order_holds_back(const struct rn_quic_stream *s) {
  const struct rn_quic_conn *c = s->conn;
  return conn_ng(c)->cstat.bytes_in_flight >= order_window(c) &&
         order_unsent(s) > ORDER_LARGE_BYTES;
}
