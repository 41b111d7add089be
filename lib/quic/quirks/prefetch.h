/* lib/quic/quirks/prefetch.h: brings the state that a small call needs into the cache.
 *
 * With many clients, a connection has left the cache when its next datagram comes. Its state is
 * scattered, and each part is found through another. So it is fetched in steps, while earlier
 * datagrams are read. Each step follows the pointers that the step before has fetched. */
#pragma once
#include "quic/quic_priv.h"

#define PREFETCH_STEPS 4u

/* Whether the connections of q are too many for the cache. Otherwise prefetching only costs. */
static inline bool prefetch_pays(const struct rn_quic *q) {
  return q->stats.conns - q->stats.packed > 96;
}

/* step: 0 first. c may be in any state. Changes nothing. */
void prefetch_step(const struct rn_quic_conn *c, unsigned int step);
