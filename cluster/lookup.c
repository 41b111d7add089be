/* cluster/lookup.c: open addressing with linear probing. A third of the entries is always free. */
#include "cluster/lookup.h"

#include <string.h>

#include "util/err.h"
#include "util/layout.h"

static uint32_t size_for(uint32_t capacity) { return capacity + capacity / 2 + 1; }

size_t rn_lookup_footprint(uint32_t capacity) {
  return rn_round64(size_for(capacity) * sizeof(uint32_t));
}

void rn_lookup_init(struct rn_lookup *l, void *mem, uint32_t capacity) {
  *l = (struct rn_lookup){ .entries = mem,
                           .size = size_for(capacity),
                           .idx_mask = (uint32_t)rn_double_to(2, (size_t)capacity + 1) - 1 };
  memset(mem, 0, l->size * sizeof(uint32_t));
}

static uint32_t behind(const struct rn_lookup *l, uint32_t pos) {
  return pos + 1 < l->size ? pos + 1 : 0;
}

static uint32_t distance(const struct rn_lookup *l, uint32_t from, uint32_t to) {
  return to >= from ? to - from : to + l->size - from;
}

static uint32_t idx_at(const struct rn_lookup *l, uint32_t pos) {
  return (l->entries[pos] & l->idx_mask) - 1;
}

struct rn_lookup_walk rn_lookup_begin(const struct rn_lookup *l, uint64_t hash) {
  return (struct rn_lookup_walk){ .pos = (uint32_t)((hash >> 32) * l->size >> 32),
                                  .bits = (uint32_t)hash & ~l->idx_mask };
}

bool rn_lookup_next(const struct rn_lookup *l, struct rn_lookup_walk *w, uint32_t *idx) {
  while (l->entries[w->pos] != 0) {
    const uint32_t pos = w->pos;
    w->pos = behind(l, pos);
    if ((l->entries[pos] & ~l->idx_mask) == w->bits) {
      *idx = idx_at(l, pos);
      return true;
    }
  }
  return false;
}

void rn_lookup_add(struct rn_lookup *l, uint64_t hash, uint32_t idx) {
  struct rn_lookup_walk w = rn_lookup_begin(l, hash);
  RN_ASSERT(l->count + 1 < l->size);
  while (l->entries[w.pos] != 0)
    w.pos = behind(l, w.pos);
  l->entries[w.pos] = w.bits | (idx + 1);
  l->count++;
}

void rn_lookup_remove(struct rn_lookup *l, uint32_t idx, rn_lookup_hash *hash_of, const void *app) {
  uint32_t hole = rn_lookup_begin(l, hash_of(app, idx)).pos;
  for (; idx_at(l, hole) != idx; hole = behind(l, hole))
    RN_ASSERT(l->entries[hole] != 0);
  /* A walk ends at a free entry, so the entries whose walks cross the hole move into it. */
  for (uint32_t pos = behind(l, hole); l->entries[pos] != 0; pos = behind(l, pos)) {
    const uint32_t home = rn_lookup_begin(l, hash_of(app, idx_at(l, pos))).pos;
    if (distance(l, home, pos) < distance(l, hole, pos))
      continue;
    l->entries[hole] = l->entries[pos];
    hole = pos;
  }
  l->entries[hole] = 0;
  l->count--;
}
