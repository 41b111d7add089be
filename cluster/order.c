/* cluster/order.c */
#include "cluster/order.h"

#include <string.h>

#include "cluster/members.h"
#include "util/err.h"
#include "util/require.h"

uint32_t rn_order_find(const struct rn_order *o, uint64_t place) {
  uint32_t low = 0, high = o->count;
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2;
    if (rn_order_at(o, middle)->ring[o->ring] < place)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

void rn_order_add(struct rn_order *o, const struct rn_member *member) {
  const uint32_t pos = rn_order_find(o, member->ring[o->ring]);
  memmove(o->idx + pos + 1, o->idx + pos, (o->count++ - pos) * sizeof(*o->idx));
  o->idx[pos] = rn_slab_idx(o->slab, member);
}

void rn_order_remove(struct rn_order *o, const struct rn_member *member) {
  uint32_t pos = rn_order_find(o, member->ring[o->ring]);
  while (rn_order_at(o, pos) != member) /* two ids may have one hash */
    pos++;
  memmove(o->idx + pos, o->idx + pos + 1, (--o->count - pos) * sizeof(*o->idx));
}

int rn_order_check(const struct rn_order *o) {
  for (uint32_t pos = 1; pos < o->count; pos++)
    RN_REQUIRE(o->idx[pos - 1] != o->idx[pos] &&
               rn_order_at(o, pos - 1)->ring[o->ring] <= rn_order_at(o, pos)->ring[o->ring]);
  return RN_OK;
}
