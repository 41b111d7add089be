/* tests/harness/scarce.h: an RPC endpoint with one pool that refuses every n-th take
 * (allocation). */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "harness/rpc_peer.h"

enum scarce_pool {
  SCARCE_STREAMS,
  SCARCE_SEGS,
  SCARCE_BULK_SEGS,
  SCARCE_HEAP, /* ngtcp2's */
  SCARCE_KEYS,
  SCARCE_INITIALS,
  SCARCE_RESET_TOKENS,
  SCARCE_CALLS,
  SCARCE_BODIES,
  SCARCE_TLS, /* OpenSSL's memory, in the handshakes of a client */
  SCARCE_ALL, /* all pools above but TLS, together */
  SCARCE_POOLS
};

const char *scarce_name(enum scarce_pool pool);
/* Whether connections and calls take from this pool at all. */
bool scarce_is_used(enum scarce_pool pool, bool server);

/* Call it before anything of OpenSSL is used. */
void scarce_setup(void);
/* From now on the pool refuses every n-th take; n > 0. */
void scarce_begin(struct rpc_peer *p, enum scarce_pool pool, uint32_t n);
/* Ends the refusals. Returns how many takes were refused since scarce_begin. */
uint64_t scarce_end(struct rpc_peer *p, enum scarce_pool pool);
/* Refused takes, according to the endpoint's own counters. 0 for TLS, which has no counter. */
uint64_t scarce_counted(const struct rpc_peer *p, enum scarce_pool pool);
