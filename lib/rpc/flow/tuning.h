/* lib/rpc/flow/tuning.h: lets the window of a stream follow the rate of its reader.
 *
 * Credit cannot be taken back, and memory has to stand behind it. So only a fast stream gets a wide
 * window: one that holds what the reader takes in four round trips and a time slice. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "quic/window.h"

#define RN_TUNING_SLICE_NS UINT64_C(10000000)

struct rn_tuning {
  uint32_t window;
  uint32_t taken; /* what the reader had taken at since_ns, modulo 2^32 */
  uint64_t since_ns;
};

static inline uint64_t rn_least(uint64_t a, uint64_t b) { return a < b ? a : b; }
static inline uint64_t rn_most(uint64_t a, uint64_t b) { return a > b ? a : b; }
/* a - b, or 0 if b is larger. */
static inline uint64_t rn_beyond(uint64_t a, uint64_t b) { return a > b ? a - b : 0; }

/* Whether to call rn_tuning_adjust. taken: all bytes that the reader has taken. */
static inline bool rn_tuning_is_due(const struct rn_tuning *t, uint64_t taken) {
  return (uint32_t)taken - t->taken >= t->window / 2;
}

/* slice_ns: RN_TUNING_SLICE_NS, or 0 if the first window already covers it. */
static inline void rn_tuning_adjust(struct rn_tuning *t, struct rn_quic_window range,
                                    uint64_t taken, uint64_t now_ns, uint64_t rtt_ns,
                                    uint64_t slice_ns) {
  const uint64_t span_us = (4 * rtt_ns + slice_ns) / 1000;
  const uint64_t wanted =
      ((uint32_t)taken - t->taken) * span_us / ((now_ns - t->since_ns) / 1000 + 1);
  uint64_t window = t->window;
  if (wanted > window)
    window *= 4;
  else if (wanted < window / 8)
    window /= 2;
  *t = (struct rn_tuning){ .window = (uint32_t)rn_most(range.first, rn_least(window, range.most)),
                           .taken = (uint32_t)taken,
                           .since_ns = now_ns };
}
