/* lib/quic/fast/fast.h: the fast path, for connections that carry only small calls.
 *
 * With many clients, a connection has left the cache when its next packet comes, and ngtcp2 spreads
 * its state over a hundred cache lines. So such a connection leaves ngtcp2 for a while, and keeps
 * what its packets need in one block (state.h). docs/internals/fast-path.md is an overview.
 *
 *              fast_enter, at the end of a visit
 *     general ----------------------------------> fast
 *        ^                                          |
 *        +------------------------------------------+
 *              fast_leave: for anything that the fast path does not handle
 *
 * The fast path only changes the cost. It makes no decision about loss, keys, paths or the size of
 * the congestion window. It hands the connection back before it would have to.
 *
 * It reads STREAM, ACK, MAX_DATA, MAX_STREAMS, PING and PADDING. ACKs, the round trip, pacing and
 * ECN follow the rules of the general path. The congestion window keeps its size, as RFC 9002
 * section 7.8 asks while a sender does not fill it.
 *
 * Both paths number packets, so only one may act at a time, or a nonce would be used twice. While a
 * connection is fast, nothing outside its block points to ngtcp2's state, and conn_ng hands the
 * connection back first.
 *
 *   state.h             the block
 *   read.c, write.c     packets
 *   due.c               timers
 *   prefetch.c          brings blocks into the cache ahead of their packets
 *   quirks/handover.c   moves a connection between the paths */
#pragma once
#include "quic/quic_priv.h"

/* Each has a counter. */
enum fast_reason {
  FAST_LEFT_CALL,   /* a stream or its owner needs ngtcp2 */
  FAST_LEFT_FRAME,  /* a frame that the fast path does not read */
  FAST_LEFT_PACKET, /* another key, path or connection ID, or a packet out of order */
  FAST_LEFT_LOSS,   /* a PTO, or an ACK that shows loss or congestion */
  FAST_LEFT_WINDOW, /* the congestion window or pacing limits the connection */
  FAST_LEFT_UPKEEP, /* a packet number to skip, a new key, a search for the MTU, a reload */
  FAST_LEFT_IDLE,   /* a keep-alive, the idle timeout, or memory is short */
};

/* Whether connections have to give their blocks up. That is before the reserve begins, because
 * spans that are partly used can exhaust the heap earlier. */
static inline bool fast_lacks_memory(const struct rn_quic *q) {
  return q->heap_share->used > (q->heap_share->free + 3 * q->heap_share->open) / 4;
}

/* ---- due.c ---- */

size_t fast_footprint(uint32_t conns);
/* mem: zeroed. */
void fast_init(struct rn_quic *q, void *mem);
void fast_fini(struct rn_quic *q);
/* Call this when a connection has entered, and when its keep-alive interval has changed. */
void fast_watch(struct rn_quic_conn *c);
int fast_check(const struct rn_quic_conn *c);

/* ---- quirks/handover.c ---- */

void fast_try_to_enter(struct rn_quic_conn *c);

/* Call this after a visit on the general path, when ngtcp2 is not on the stack. */
static inline void fast_enter(struct rn_quic_conn *c) {
  if (c->has_small_calls)
    fast_try_to_enter(c);
}

/* c is fast. Its block is gone when this returns, and rn_quic_tx visits c. Events may call this,
 * so look at c->fast again after each one. */
void fast_leave(struct rn_quic_conn *c, enum fast_reason why);
/* What ngtcp2 would report of c. */
void fast_info(const struct rn_quic_conn *c, ngtcp2_conn_info *out);

/* ---- read.c ---- */

/* c is fast. False: c has left, and the general path has to read d. */
bool fast_read(struct rn_quic_conn *c, const struct rn_dgram *d);

/* ---- write.c ---- */

enum fast_visit {
  FAST_SENT_ALL, /* that may go now */
  FAST_HAS_MORE, /* c has had its burst */
  FAST_SINK_FULL,
  FAST_HAS_LEFT,
};

/* A visit of rn_quic_tx to c, which is fast. Adds its datagrams to *count. */
enum fast_visit fast_write(struct rn_quic_conn *c, const struct rn_quic_sink *sink, size_t *count);
