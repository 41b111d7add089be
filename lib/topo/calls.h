/* lib/topo/calls.h: the ring on which an lcore passes the records of finished calls to control
 * (util/call_record.h), for the access log and for spans.
 *
 * Each lcore has a ring for them alone, so they take no room from signatures or gossip. The ring
 * has no doorbell: control reads it by a timer. Its memory is first touched by the first record. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include "ring/ring.h"
#include "util/err.h"

#define RN_CALLS_SLOTS       8192u
#define RN_CALLS_RING_BYTES  (2u << 20)
#define RN_CALLS_RING_SCHEMA 0x6c6c6163u /* "call" */
#define RN_CALLS_RING_SIZE   (&(const struct rn_ring_size){ RN_CALLS_SLOTS, RN_CALLS_RING_BYTES })
#define RN_CALLS_RECORD      1u /* the one type of message */

/* Records that only the access log wants leave this room for spans. */
#define RN_CALLS_SPAN_SLOTS 1024u
#define RN_CALLS_SPAN_BYTES (256u << 10)

/* False: there is no room for the record. */
static inline bool rn_calls_put(struct rn_ring_tx *ring, const void *record, size_t len,
                                bool is_span) {
  const struct rn_ring_part part = { record, (uint32_t)len };
  if (!is_span && !(rn_ring_has_slots(ring, RN_CALLS_SPAN_SLOTS + 1) &&
                    rn_ring_has_bytes(ring, RN_CALLS_SPAN_BYTES + len)))
    return false;
  return rn_ring_push(ring, RN_CALLS_RECORD, &part, 1) == RN_OK;
}
