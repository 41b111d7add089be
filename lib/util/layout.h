/* lib/util/layout.h: places the parts of one block of memory, and loads or clears them. */
#pragma once
#include <stddef.h>
#include <stdint.h>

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

/* Brings a part into the cache by reading it, so all its bytes must be valid. Processors may drop
 * prefetch instructions when many come at once, but no loads. The misses of consecutive calls
 * overlap. bytes: a constant, so that the loop is unrolled. */
static inline __attribute__((always_inline)) void rn_preload(const void *from, size_t bytes) {
  const volatile char *at = (const volatile char *)from;
#pragma GCC unroll 16
  for (size_t i = 0; i < bytes; i += 64)
    (void)at[i];
  if (bytes > sizeof(void *))
    (void)at[bytes - 1];
}

/* As memset, for a constant of 16 to 256 bytes. With the options of this build, gcc makes a loop of
 * a memset, which takes four times as many instructions. */
static inline __attribute__((always_inline)) void rn_clear(void *object, size_t bytes) {
  typedef uint64_t block __attribute__((vector_size(16), aligned(1), may_alias));
  uint8_t *at = object;
#pragma GCC unroll 16
  for (size_t i = 0; i + sizeof(block) < bytes; i += sizeof(block))
    *(volatile block *)(void *)(at + i) = (block){ 0 };
  *(volatile block *)(void *)(at + bytes - sizeof(block)) = (block){ 0 };
}
