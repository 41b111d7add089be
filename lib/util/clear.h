/* lib/util/clear.h: zeroes a small object on the path of each call. */
#pragma once
#include <stddef.h>
#include <stdint.h>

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
