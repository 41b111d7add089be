/* lib/quic/fast/prefetch.h: brings the state that a small call needs into the cache.
 *
 * With many clients, a connection has left the cache when its next datagram comes, and again when
 * its answer is ready. Nothing here changes a connection, which may be in any state. */
#pragma once
#include "quic/fast/state.h"

#define PREFETCH_AHEAD 3U /* connections */

/* Whether the connections of q are too many for the cache. Otherwise prefetching only costs. */
static inline bool prefetch_pays(const struct rn_quic *q) {
  return q->stats.conns - q->stats.packed > 96;
}

static inline __attribute__((always_inline)) void prefetch_bytes(const void *from, size_t bytes) {
#pragma GCC unroll 16
  for (size_t at = 0; at < bytes; at += 64)
    __builtin_prefetch((const char *)from + at);
}

static inline void prefetch_conn(const struct rn_quic_conn *c) {
  prefetch_bytes(c, offsetof(struct rn_quic_conn, tls.ssl));
}

static inline void prefetch_key(const struct rn_quic *q, const struct rn_packet_key *key) {
  prefetch_bytes(key, 192); /* the rest of `mask` is for AES-256 */
  for (size_t at = sizeof(*key); at < q->fast.key_bytes; at += 64)
    __builtin_prefetch((const char *)key + at);
}

/* For a connection that is about to read a datagram. */
static inline void prefetch_for_rx(const struct rn_quic *q, const struct rn_quic_conn *c) {
  if (c->fast == NULL)
    return;
  prefetch_conn(c);
  prefetch_bytes(c->fast, sizeof(struct fast));
  prefetch_key(q, fast_read_key(c->fast));
}

/* The same one datagram ahead, for what those lines point to. */
static inline void prefetch_flight(const struct rn_quic_conn *c) {
  __builtin_prefetch((const char *)c->flights.next - offsetof(struct seg, flight));
}

/* For a connection that is about to send. */
static inline void prefetch_for_tx(const struct rn_quic *q, const struct rn_quic_conn *c) {
  if (c->fast == NULL)
    return;
  prefetch_conn(c);
  prefetch_bytes(c->fast, sizeof(struct fast));
  prefetch_key(q, fast_write_key(q, c->fast));
}

struct frame;
/* Call this before the frames of a packet with several answers are taken. */
void prefetch_answers(const struct rn_quic_conn *c, const struct frame *frames, size_t count);
