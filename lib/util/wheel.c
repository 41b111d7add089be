/* lib/util/wheel.c */
#include "util/wheel.h"
#include "util/err.h"

static uint32_t digit(uint64_t tick, uint32_t level) {
  return (uint32_t)(tick >> (RN_WHEEL_DIGIT_BITS * level)) & (RN_WHEEL_SLOTS - 1);
}

/* Time ends before RN_WHEEL_TICK_MAX, so that there is always a later tick to set a timer to. */
static uint64_t tick_of(uint64_t now_ns) {
  uint64_t tick = now_ns >> RN_WHEEL_TICK_BITS;
  return tick < RN_WHEEL_TICK_MAX ? tick : RN_WHEEL_TICK_MAX - 1;
}

void rn_wheel_init(struct rn_wheel *w, uint64_t now_ns) {
  w->now_ns = now_ns;
  w->resumed_ns = 0;
  w->tick = w->passed = tick_of(now_ns);
  for (uint32_t l = 0; l < RN_WHEEL_LEVELS; l++)
    w->used[l] = 0;
  for (uint32_t i = 0; i < RN_WHEEL_LEVELS * RN_WHEEL_SLOTS; i++)
    rn_list_init(&w->slots[i]);
}

/* The first tick after w->tick at which a slot comes up; *level: of that slot. UINT64_MAX: none.
 * Slots of a lower level all come before those of a higher one. */
static uint64_t next_tick(const struct rn_wheel *w, uint32_t *level) {
  for (uint32_t l = 0; l < RN_WHEEL_LEVELS; l++) {
    uint32_t d = digit(w->tick, l);
    uint64_t later = d == RN_WHEEL_SLOTS - 1 ? 0 : w->used[l] & (UINT64_MAX << (d + 1));
    if (later == 0)
      continue;
    *level = l;
    uint64_t window = w->tick >> (RN_WHEEL_DIGIT_BITS * l) >> RN_WHEEL_DIGIT_BITS;
    return ((window << RN_WHEEL_DIGIT_BITS) | (uint64_t)__builtin_ctzll(later))
           << (RN_WHEEL_DIGIT_BITS * l);
  }
  return UINT64_MAX;
}

uint64_t rn_wheel_next_expiry(const struct rn_wheel *w) {
  uint32_t level;
  uint64_t tick = next_tick(w, &level);
  return tick == UINT64_MAX ? UINT64_MAX : tick << RN_WHEEL_TICK_BITS;
}

uint64_t rn_wheel_next_due(const struct rn_wheel *w) {
  uint32_t level, searched = 0;
  const uint64_t tick = next_tick(w, &level);
  if (tick == UINT64_MAX)
    return UINT64_MAX;
  const struct rn_list *slot = &w->slots[level * RN_WHEEL_SLOTS + digit(tick, level)];
  uint64_t first = UINT64_MAX;
  for (const struct rn_list *n = slot->next; n != slot && first != tick; n = n->next) {
    const uint64_t due =
        ++searched > RN_WHEEL_SEARCHED ? tick : RN_LIST_ENTRY(n, struct rn_timer, node)->tick;
    first = due < first ? due : first;
  }
  return first << RN_WHEEL_TICK_BITS;
}

uint32_t rn_wheel_fire(struct rn_wheel *w, uint64_t now_ns) {
  uint64_t target = tick_of(now_ns);
  uint32_t fired = 0;
  w->now_ns = now_ns;
  if (target <= w->tick)
    return 0;
  w->passed = target;
  for (;;) {
    uint32_t level;
    uint64_t tick = next_tick(w, &level);
    if (tick > target)
      break;
    w->tick = tick;
    uint32_t d = digit(tick, level);
    struct rn_list *slot = &w->slots[level * RN_WHEEL_SLOTS + d];
    w->used[level] &= ~(UINT64_C(1) << d);
    /* Timers that are due leave one by one, because a function may cancel any of the others. The
     * rest moves to a lower level. New timers are later than target and so never come to this
     * slot. */
    while (!rn_list_empty(slot)) {
      struct rn_timer *t = RN_LIST_ENTRY(slot->next, struct rn_timer, node);
      rn_list_remove(&t->node);
      if (t->tick > tick) {
        rn_wheel_place(w, t);
        continue;
      }
      if (target - tick >= RN_WHEEL_PAUSE_NS >> RN_WHEEL_TICK_BITS)
        w->resumed_ns = now_ns;
      t->fire(t);
      fired++;
    }
  }
  w->tick = target;
  return fired;
}

bool rn_wheel_excuse(struct rn_wheel *w, struct rn_timer *t, uint64_t timeout_ns) {
  if (w->resumed_ns == 0 || w->resumed_ns + timeout_ns <= w->now_ns)
    return false;
  rn_wheel_set(w, t, w->resumed_ns + timeout_ns);
  return true;
}

/* Whether t lies where rn_wheel_place would put it now. */
static bool lies_right(const struct rn_wheel *w, const struct rn_timer *t, uint32_t slot) {
  if (t->slot != slot || t->tick <= w->tick || t->tick > RN_WHEEL_TICK_MAX)
    return false;
  uint32_t level = slot / RN_WHEEL_SLOTS;
  return digit(t->tick, level) == slot % RN_WHEEL_SLOTS &&
         (63u - (uint32_t)__builtin_clzll(t->tick ^ w->tick)) / RN_WHEEL_DIGIT_BITS == level;
}

int rn_wheel_check(const struct rn_wheel *w) {
  if (w->passed != w->tick)
    return RN_ERR_STATE;
  for (uint32_t i = 0; i < RN_WHEEL_LEVELS * RN_WHEEL_SLOTS; i++) {
    const struct rn_list *slot = &w->slots[i];
    bool used = (w->used[i / RN_WHEEL_SLOTS] >> i % RN_WHEEL_SLOTS & 1) != 0;
    if (used == rn_list_empty(slot))
      return RN_ERR_STATE;
    for (const struct rn_list *n = slot->next; n != slot; n = n->next) {
      if (n->next->prev != n || !lies_right(w, RN_LIST_ENTRY(n, const struct rn_timer, node), i))
        return RN_ERR_STATE;
    }
  }
  return RN_OK;
}
