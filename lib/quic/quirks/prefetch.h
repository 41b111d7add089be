/* lib/quic/quirks/prefetch.h: brings the state that a small call needs into the cache.
 *
 * With many clients, a connection has left the cache when its next datagram comes, and again when
 * its answer is ready. Its state is scattered, and each part is found through another. So it is
 * fetched in steps, each of which follows the pointers that the step before has fetched. A group
 * of connections takes each step together, so that their cache misses overlap. Nothing here
 * changes a connection, which may be in any state. */
#pragma once
#include "quic/quic_priv.h"

#define PREFETCH_GROUP 8u /* connections; the state of more would leave the nearest caches again */

/* Whether the connections of q are too many for the cache. Otherwise prefetching only costs. */
static inline bool prefetch_pays(const struct rn_quic *q) {
  return q->stats.conns - q->stats.packed > 96;
}

/* For connections that are about to read a datagram. */
void prefetch_for_rx(const struct rn_quic_conn *const *conns, size_t count);
/* For the first group of q->dirty. Returns how many connections that has. */
size_t prefetch_for_tx(const struct rn_quic *q);

struct frame;
/* Call this before the frames of a packet with several answers are taken. */
void prefetch_answers(const struct rn_quic_conn *c, const struct frame *frames, size_t count);
