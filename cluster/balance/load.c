/* cluster/balance/load.c */
#include "cluster/balance/load.h"

#include <string.h>

#include "util/err.h"
#include "util/layout.h"

static bool slots_fit(uint32_t slots) { return slots >= 1 && slots <= RN_LOAD_SLOTS_MAX; }

size_t rn_load_shared_bytes(uint32_t lcores, uint32_t slots) {
  if (lcores < 1 || lcores > RN_LOAD_LCORES_MAX || !slots_fit(slots))
    return 0;
  return slots * sizeof(struct rn_load_sum);
}

size_t rn_load_footprint(uint32_t slots) {
  if (!slots_fit(slots))
    return 0;
  return rn_round64(sizeof(struct rn_load) + slots * sizeof(struct rn_load_slot));
}

int rn_load_init(void *mem, void *shared, uint32_t lcores, uint32_t slots, uint32_t lcore_idx,
                 struct rn_load **out) {
  if (rn_load_shared_bytes(lcores, slots) == 0 || lcore_idx >= lcores)
    return RN_ERR_INVAL;
  struct rn_load *l = mem;
  memset(l, 0, rn_load_footprint(slots));
  l->sums = shared;
  l->lcores = lcores;
  l->slots = slots;
  *out = l;
  return RN_OK;
}

static uint64_t part_of(const struct rn_load_slot *s) {
  return s->open_count | (uint64_t)(s->slow_count > 0) << 32;
}

static void show_exactly(struct rn_load *l, uint32_t slot) {
  struct rn_load_slot *s = &l->slot[slot];
  if (part_of(s) != s->shown)
    atomic_fetch_add_explicit(&l->sums[slot].both, part_of(s) - s->shown, memory_order_relaxed);
  s->shown = part_of(s);
}

static inline void show(struct rn_load *l, uint32_t slot) {
  const struct rn_load_slot *s = &l->slot[slot];
  const uint32_t shown = (uint32_t)s->shown;
  if (l->lcores > 1 && (!s->is_quick || (part_of(s) ^ s->shown) >> 32 != 0 ||
                        s->open_count >= 2 * shown || 2 * s->open_count <= shown))
    show_exactly(l, slot);
}

void rn_load_read(struct rn_load *l, uint32_t slot, uint32_t epoch) {
  struct rn_load_slot *s = &l->slot[slot];
  show_exactly(l, slot);
  const uint64_t others =
      atomic_load_explicit(&l->sums[slot].both, memory_order_relaxed) - s->shown;
  s->epoch = epoch;
  s->others = (struct rn_load_calls){ (uint32_t)others, others >> 32 != 0 };
}

void rn_load_claim(struct rn_load *l, uint32_t slot, uint64_t key) {
  struct rn_load_slot *s = &l->slot[slot];
  if (s->key == key)
    return;
  s->key = key;
  s->open_count = s->slow_count = 0;
  s->generation++;
  show(l, slot);
}

bool rn_load_begin(struct rn_load *l, uint32_t slot, uint64_t key, bool may_be_slow,
                   uint32_t *generation) {
  struct rn_load_slot *s = &l->slot[slot];
  if (s->key != key)
    return false;
  s->open_count++;
  s->slow_count += may_be_slow;
  show(l, slot);
  *generation = s->generation;
  return true;
}

void rn_load_end(struct rn_load *l, uint32_t slot, bool may_be_slow, uint32_t generation) {
  struct rn_load_slot *s = &l->slot[slot];
  if (s->generation != generation) /* another worker has got the slot */
    return;
  RN_ASSERT(s->open_count > 0);
  s->open_count--;
  s->slow_count -= may_be_slow;
  show(l, slot);
}

int rn_load_check(const struct rn_load *l) {
  if (rn_load_shared_bytes(l->lcores, l->slots) == 0)
    return RN_ERR_STATE;
  for (uint32_t i = 0; i < l->slots; i++) {
    const struct rn_load_slot *s = &l->slot[i];
    if ((uint32_t)atomic_load(&l->sums[i].both) < (uint32_t)s->shown ||
        (uint32_t)s->shown > 2 * s->open_count || s->slow_count > s->open_count ||
        (s->generation == 0 && (s->key != 0 || s->open_count != 0)))
      return RN_ERR_STATE;
  }
  return RN_OK;
}
