/* lib/util/slab.h: objects of one size from the caller's memory. One lcore owns each slab.
 *
 * A page of objects that were never taken is never touched, so a large limit costs address space
 * and no memory. The object given back last is taken first: it is still in the cache. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "util/refuse.h"

struct rn_slab {
  void *free; /* the object given back last; its first word points to the previous one */
  uint8_t *objs;
  size_t obj_bytes; /* rounded up to 64 */
  uint32_t count;
  uint32_t fresh; /* objects from here on were never taken */
  uint32_t in_use;
  uint64_t failures; /* takes refused */
  struct rn_refusals refusals;
  uint32_t touched; /* rn_slab_tidy: objects from here on have no pages, unless they are in use */
  uint64_t tidy_ns; /* when the pages of the last peak go back */
};

/* Bytes needed, 64-byte aligned; 0 when obj_bytes is 0 or above 1 MiB, or count is 0. */
size_t rn_slab_footprint(size_t obj_bytes, uint32_t count);

/* Formats mem (64-byte aligned, footprint bytes), which stays the caller's. RN_OK or RN_ERR_INVAL.
 * Nothing to release. */
int rn_slab_init(void *mem, size_t obj_bytes, uint32_t count, struct rn_slab **out);

/* For tests: from now on, refuses every n-th take, as if the limit were reached; 0: none. Returns
 * how many were refused since the last call. */
uint64_t rn_slab_fail_every(struct rn_slab *s, uint32_t n);

/* Call this several times a second. While no object is taken, gives back the pages beyond the first
 * 256 KiB, 4 MiB at a time, from 2 s after they were last needed. */
void rn_slab_tidy(struct rn_slab *s, uint64_t now_ns, void (*give_back)(void *mem, size_t n));

/* An object, 64-byte aligned, content undefined; NULL when all are taken. */
static inline void *rn_slab_take(struct rn_slab *s) {
  void *obj = s->free;
  if (rn_refused(&s->refusals) || (obj == NULL && s->fresh == s->count)) {
    s->failures++;
    return NULL;
  }
  if (obj != NULL)
    s->free = *(void **)obj;
  else
    obj = s->objs + s->obj_bytes * s->fresh++;
  s->in_use++;
  return obj;
}

/* Fetches the first `bytes` of the object that will be taken next into the cache. With thousands of
 * objects in use, it has left the cache since it was given back. bytes: a constant. */
static inline void rn_slab_prefetch(const struct rn_slab *s, size_t bytes) {
#pragma GCC unroll 16
  for (size_t at = 0; at < bytes; at += 64)
    __builtin_prefetch((const void *)((uintptr_t)s->free + at)); /* NULL does no harm */
}

/* obj came from take and was not given back since. */
static inline void rn_slab_give(struct rn_slab *s, void *obj) {
  *(void **)obj = s->free;
  s->free = obj;
  s->in_use--;
}

static inline uint64_t rn_slab_failures(const struct rn_slab *s) { return s->failures; }
static inline uint32_t rn_slab_in_use(const struct rn_slab *s) { return s->in_use; }
static inline uint32_t rn_slab_free_count(const struct rn_slab *s) { return s->count - s->in_use; }

/* 0..count-1, the same for the same object. */
static inline uint32_t rn_slab_idx(const struct rn_slab *s, const void *obj) {
  return (uint32_t)((size_t)((const uint8_t *)obj - s->objs) / s->obj_bytes);
}
static inline void *rn_slab_at(const struct rn_slab *s, uint32_t idx) {
  return s->objs + s->obj_bytes * idx;
}
