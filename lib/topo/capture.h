/* lib/topo/capture.h: the records that an lcore writes for `rpcnetctl capture`.
 *
 * Each lcore has a ring for them alone. So a capture takes no room from signatures or gossip. The
 * ring has no doorbell: control reads it by a timer. Its memory is first touched by a capture.
 *
 *   control:  CAPTURE START (messages.def)                      CAPTURE STOP
 *   lcore:                  BEGIN, then RECEIVED, SENT, SECRET ...           END
 *
 * The lcore also writes END without STOP: when the time is over, and for a new control process. */
#pragma once
#include <assert.h>
#include <stdint.h>

#include "quic/inspect.h"
#include "ring/ring.h"

#define RN_CAPTURE_SLOTS       4096u
#define RN_CAPTURE_RING_BYTES  (4u << 20)
#define RN_CAPTURE_SNAP_MAX    65535u      /* bytes; no packet buffer holds more */
#define RN_CAPTURE_RING_SCHEMA 0x74706163u /* "capt" */
#define RN_CAPTURE_RING_SIZE                                                                       \
  (&(const struct rn_ring_size){ RN_CAPTURE_SLOTS, RN_CAPTURE_RING_BYTES })

/* The type of a record in the ring. Each record begins with a struct rn_capture_head. */
enum rn_capture_type {
  RN_CAPTURE_RECEIVED = 1, /* the first bytes of the frame follow */
  RN_CAPTURE_SENT,         /* the same */
  RN_CAPTURE_SECRET,       /* a struct rn_quic_secret follows; the reader wipes it in the ring */
  RN_CAPTURE_BEGIN,        /* nothing follows; the first record of this job */
  RN_CAPTURE_END,          /* nothing follows; the last record of this job */
};

struct rn_capture_head {
  uint32_t job;
  uint32_t frame_bytes;  /* of the whole frame; 0 in other records */
  uint64_t wall_ns;      /* since 1970 */
  uint64_t frames_lost;  /* frames of this job so far that passed the filter, but found no room */
  uint64_t secrets_lost; /* the same for secrets */
};

static_assert(sizeof(struct rn_capture_head) == 32, "shared layout");
static_assert(sizeof(struct rn_capture_head) + sizeof(struct rn_quic_secret) <=
                  RN_RING_INLINE_BYTES,
              "a secret needs only a slot, so frames cannot take its room in the byte area");
