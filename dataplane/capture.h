/* dataplane/capture.h: copies the frames of an lcore to control, for `rpcnetctl capture`. On
 * request it also copies the secrets of new connections. topo/capture.h describes the records.
 *
 * The lcore never waits for control: what does not fit the ring is left out and counted. One lcore
 * owns each capturer. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/port/link.h"
#include "ring/msg.h"
#include "topo/capture.h"

struct rn_capturer {
  /* The caller sets these once, and zeroes the rest. */
  struct rn_ring_tx ring;
  struct rn_link *link;
  struct rn_quic *quic;
  struct rn_stats_lcore *stats;

  struct rn_capture_head head; /* of the next record; job 0: no capture runs */
  uint32_t snap_bytes;
  uint64_t until_ns;
  struct rn_addr peer;
};

/* Starts or stops a capture. A start ends the capture that runs. RN_OK, or RN_ERR_INVAL for a
 * message that makes no sense. */
int rn_capturer_take(struct rn_capturer *c, const struct rn_msg_capture *m, uint64_t now_ns);

/* Ends the capture, if one runs. */
void rn_capturer_stop(struct rn_capturer *c);

/* Housekeeping: ends the capture when its time is over, even if control does not say so. */
void rn_capturer_tidy(struct rn_capturer *c, uint64_t now_ns);
