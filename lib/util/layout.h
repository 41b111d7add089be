/* lib/util/layout.h: places the parts of one block of memory one after the other. */
#pragma once
#include <stddef.h>

/* Rounds up to whole cache lines. */
static inline size_t rn_round64(size_t bytes) { return (bytes + 63) & ~(size_t)63; }

/* Places a part of `bytes` bytes at the next multiple of 64 from *at on. Returns where it begins,
 * and moves *at to its end. */
static inline size_t rn_place(size_t *at, size_t bytes) {
  const size_t here = rn_round64(*at);
  *at = here + bytes;
  return here;
}
