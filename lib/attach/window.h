/* lib/attach/window.h: when an lcore widens the window of a stream (attach/calls.h).
 *
 * Waking an application costs as much as encrypting tens of KB, and the usual window needs one wake
 * for each burst of packets. A wide window needs fewer. But what it holds lies in the ring ahead of
 * new calls, and stays in memory if its reader stops. So a window is wide only while such a window
 * passes within a millisecond, and only for the attachment's sole call on that lcore. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "attach/calls.h"

#define RN_WINDOW_QUICK_NS UINT64_C(1000000)

/* How fast the items of one direction are taken. It begins as zeros. */
struct rn_window_pace {
  uint64_t quick_until_ns;
  uint64_t since_ns;
  uint64_t bytes; /* taken since then */
};

/* The wide window for rings of this size, which leaves a quarter of a ring to new calls. The
 * smallest rings have no room for one, and get the usual window. */
static inline uint32_t rn_window_wide(uint64_t ring_bytes) {
  const uint64_t bytes = ring_bytes / 4 * 3;
  if (bytes < RN_ATTACH_WINDOW)
    return RN_ATTACH_WINDOW;
  return bytes < RN_ATTACH_WINDOW_MAX ? (uint32_t)bytes : RN_ATTACH_WINDOW_MAX;
}

/* Reports of taken bytes can arrive in groups, so only a whole wide window is timed. */
static inline void rn_window_taken(struct rn_window_pace *p, uint32_t wide, uint64_t bytes,
                                   uint64_t now_ns) {
  p->bytes += bytes;
  if (p->bytes < wide)
    return;
  const bool is_quick = now_ns - p->since_ns <= RN_WINDOW_QUICK_NS;
  *p = (struct rn_window_pace){ .quick_until_ns = is_quick ? now_ns + RN_WINDOW_QUICK_NS : 0,
                                .since_ns = now_ns };
}

static inline bool rn_window_is_quick(const struct rn_window_pace *p, uint64_t now_ns) {
  return now_ns < p->quick_until_ns;
}
