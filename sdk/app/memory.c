/* sdk/app/memory.c */
#include "app/memory.h"

#include <stdalign.h>
#include <stdint.h>
#include <stdlib.h>

#define ALIGN       16u
#define CHUNK_BYTES 4064u /* with its head just below a page */

struct rn_chunk {
  struct rn_chunk *before;
  size_t cap;
  size_t used;
  alignas(ALIGN) uint8_t data[];
};

void *rn_memory_alloc(struct rn_memory *m, size_t bytes) {
  if (bytes > SIZE_MAX / 2)
    return NULL;
  bytes = (bytes + ALIGN - 1) & ~(size_t)(ALIGN - 1);
  struct rn_chunk *k = m->last;
  if (k == NULL || k->cap - k->used < bytes) {
    size_t cap = bytes > CHUNK_BYTES ? bytes : CHUNK_BYTES;
    k = malloc(sizeof(*k) + cap);
    if (k == NULL)
      return NULL;
    k->before = m->last;
    k->cap = cap;
    k->used = 0;
    m->last = k;
  }
  void *p = k->data + k->used;
  k->used += bytes;
  return p;
}

bool rn_memory_has(const struct rn_memory *m, const void *p) {
  const struct rn_chunk *k = m->last;
  while (k != NULL && (uintptr_t)p - (uintptr_t)k->data >= k->used)
    k = k->before;
  return k != NULL;
}

void rn_memory_reset(struct rn_memory *m) {
  struct rn_chunk *k = m->last;
  while (k != NULL && (k->before != NULL || k->cap > CHUNK_BYTES)) {
    m->last = k->before;
    free(k);
    k = m->last;
  }
  if (k != NULL)
    k->used = 0;
}

void rn_memory_fini(struct rn_memory *m) {
  while (m->last != NULL) {
    struct rn_chunk *k = m->last;
    m->last = k->before;
    free(k);
  }
}
