/* cluster/order.h: all members of a table, sorted by their places on one ring (cluster/kring.h).
 * cluster/members.c keeps it; others only read it. */
#pragma once
#include <stdint.h>

#include "util/slab.h"

struct rn_member;

struct rn_order {
  const struct rn_slab *slab; /* of the members */
  /* Has room for all members. An entry has the member's index in the slab in the bits of idx_mask,
   * and the first bits of its place above them. So a search seldom reads a member. */
  uint32_t *entries;
  uint32_t idx_mask, count, ring;
};

/* pos: 0..count-1. */
static inline struct rn_member *rn_order_at(const struct rn_order *o, uint32_t pos) {
  return rn_slab_at(o->slab, o->entries[pos] & o->idx_mask);
}
/* For a walk that is at pos: fetches the members ahead, which lie anywhere in memory. */
void rn_order_prefetch(const struct rn_order *o, uint32_t pos);
/* The position of the first member whose place is not below `place`; count: there is none. */
uint32_t rn_order_find(const struct rn_order *o, uint64_t place);

/* Adds a member that is not in the order, or removes one that is. Both move those behind it. */
void rn_order_add(struct rn_order *o, const struct rn_member *member);
void rn_order_remove(struct rn_order *o, const struct rn_member *member);
/* RN_OK or RN_ERR_STATE. Slow. */
int rn_order_check(const struct rn_order *o);
