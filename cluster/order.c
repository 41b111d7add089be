/* cluster/order.c */
#include "cluster/order.h"

#include <string.h>

#include "cluster/members.h"
#include "util/err.h"
#include "util/require.h"

#define AHEAD 8u

static uint32_t first_bits(const struct rn_order *o, uint64_t place) {
  return (uint32_t)(place >> 32) & ~o->idx_mask;
}

static uint64_t place_at(const struct rn_order *o, uint32_t pos) {
  return rn_order_at(o, pos)->about->ring[o->ring];
}

void rn_order_prefetch(const struct rn_order *o, uint32_t pos) {
  if (pos + 2 * AHEAD >= o->count)
    return;
  __builtin_prefetch(rn_order_at(o, pos + 2 * AHEAD));
  __builtin_prefetch(rn_order_at(o, pos + AHEAD)->about);
}

uint32_t rn_order_find(const struct rn_order *o, uint64_t place) {
  const uint32_t wanted = first_bits(o, place);
  uint32_t low = 0, high = o->count;
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2, bits = o->entries[middle] & ~o->idx_mask;
    if (bits != wanted ? bits < wanted : place_at(o, middle) < place)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

void rn_order_add(struct rn_order *o, const struct rn_member *member) {
  const uint64_t place = member->about->ring[o->ring];
  const uint32_t pos = rn_order_find(o, place);
  memmove(o->entries + pos + 1, o->entries + pos, (o->count++ - pos) * sizeof(*o->entries));
  o->entries[pos] = first_bits(o, place) | rn_slab_idx(o->slab, member);
}

void rn_order_remove(struct rn_order *o, const struct rn_member *member) {
  uint32_t pos = rn_order_find(o, member->about->ring[o->ring]);
  while (rn_order_at(o, pos) != member) /* two ids may have one hash */
    pos++;
  memmove(o->entries + pos, o->entries + pos + 1, (--o->count - pos) * sizeof(*o->entries));
}

int rn_order_check(const struct rn_order *o) {
  for (uint32_t pos = 0; pos < o->count; pos++) {
    RN_REQUIRE((o->entries[pos] & ~o->idx_mask) == first_bits(o, place_at(o, pos)));
    RN_REQUIRE(pos == 0 || (o->entries[pos - 1] != o->entries[pos] &&
                            place_at(o, pos - 1) <= place_at(o, pos)));
  }
  return RN_OK;
}
