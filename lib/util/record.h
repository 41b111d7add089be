/* lib/util/record.h: records in shared memory that have one writer. Readers copy a record whole or
 * not at all.
 *
 * Each record has a sequence lock: seq is odd while the writer is busy with the record. Its words
 * are relaxed atomics, which cost the same as plain loads and stores. The fences order them against
 * seq. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* Copies `count` words from a structure into the record. A writer that died in the middle left seq
 * odd: the next writer goes on from there. */
static inline void rn_record_write(_Atomic uint64_t *seq, _Atomic uint64_t *words, const void *from,
                                   size_t count) {
  const uint64_t before = atomic_load_explicit(seq, memory_order_relaxed) & ~1ull;
  atomic_store_explicit(seq, before + 1, memory_order_relaxed);
  atomic_thread_fence(memory_order_release); /* pairs with the acquire fence in rn_record_read */
  for (size_t i = 0; i < count; i++) {
    uint64_t word;
    memcpy(&word, (const uint8_t *)from + i * sizeof(word), sizeof(word));
    atomic_store_explicit(&words[i], word, memory_order_relaxed);
  }
  atomic_store_explicit(seq, before + 2, memory_order_release);
}

/* Copies the record to a structure. False: the writer is busy with it, and the copy is not
 * valid. */
static inline bool rn_record_read(const _Atomic uint64_t *seq, const _Atomic uint64_t *words,
                                  void *to, size_t count) {
  const uint64_t before = atomic_load_explicit(seq, memory_order_acquire);
  for (size_t i = 0; i < count; i++) {
    const uint64_t word = atomic_load_explicit(&words[i], memory_order_relaxed);
    memcpy((uint8_t *)to + i * sizeof(word), &word, sizeof(word));
  }
  atomic_thread_fence(memory_order_acquire); /* words before the second look at seq */
  return before % 2 == 0 && atomic_load_explicit(seq, memory_order_relaxed) == before;
}
