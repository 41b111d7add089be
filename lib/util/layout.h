/* lib/util/layout.h: places the parts of one block of memory one after the other. */
#pragma once
#include <stddef.h>

/* Rounds up to whole cache lines. */
static inline size_t rn_round64(size_t bytes) { return (bytes + 63) & ~(size_t)63; }

/* Doubles `from` until it is at least n. */
static inline size_t rn_double_to(size_t from, size_t n) {
  while (from < n)
    from *= 2;
  return from;
}

/* Places a part of `bytes` bytes at the next multiple of 64 from *at on. Returns where it begins,
 * and moves *at to its end. */
static inline size_t rn_place(size_t *at, size_t bytes) {
  const size_t here = rn_round64(*at);
  *at = here + bytes;
  return here;
}
