/* lib/wait/name_key.h: a quick keyed hash of a method's name. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static inline uint64_t hash_step(uint64_t seed, uint64_t x) {
  __extension__ const unsigned __int128 wide = (unsigned __int128)x * (seed | 1);
  return (uint64_t)wide ^ (uint64_t)(wide >> 64);
}

static inline uint64_t word_at(const char *at, size_t bytes) {
  uint64_t word = 0;
  __builtin_memcpy(&word, at, bytes);
  return word;
}

/* The name's key, never 0. Every pick needs it, so it is a plain multiplicative hash, and the last
 * word may overlap its neighbour. The seed is secret, so that a client cannot make one name count
 * for another. */
static inline uint64_t method_key(uint64_t seed, const char *name, size_t len, bool streaming) {
  uint64_t h = hash_step(seed, ~(2 * len + streaming)), last = 0;
  for (size_t at = 0; at + 8 < len; at += 8)
    h = hash_step(seed, h ^ word_at(name + at, 8));
  if (len >= 8)
    last = word_at(name + len - 8, 8);
  else if (len >= 4)
    last = word_at(name, 4) << 32 ^ word_at(name + len - 4, 4);
  else if (len > 0)
    last = word_at(name, 1) << 16 ^ word_at(name + len / 2, 1) << 8 ^ word_at(name + len - 1, 1);
  return hash_step(seed, h ^ last) | 1;
}
