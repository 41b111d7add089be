/* sdk/app/memory.h: memory of one call, all freed together. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

struct rn_chunk;

/* All zero: empty. */
struct rn_memory {
  struct rn_chunk *last; /* the newest chunk, used for new memory; links to the older ones */
};

/* Returns memory: 16-byte aligned, not cleared. NULL: out of memory. */
void *rn_memory_alloc(struct rn_memory *m, size_t bytes);

/* Whether p is in this memory. */
bool rn_memory_has(const struct rn_memory *m, const void *p);

/* Frees everything, but keeps one small chunk for the next call. */
void rn_memory_reset(struct rn_memory *m);
void rn_memory_fini(struct rn_memory *m);
