/* dataplane/turns.c */
#include "dataplane/turns.h"

#include <string.h>

void rn_turns_init(struct rn_turns *t, struct rn_turn_page *page) {
  *t = (struct rn_turns){ .page = page };
}

void rn_turns_tidy(struct rn_turns *t, uint64_t now_ns) {
  if (now_ns - t->period_ns >= RN_TURNS_PERIOD_NS) {
    t->period_ns = now_ns;
    t->longest_before_ns = t->longest_ns;
    t->longest_ns = 0;
  }
  t->enough_ns = UINT64_MAX;
  for (uint32_t i = 0; i < RN_TURNS_KEPT; i++) {
    if (t->kept[i].took_ns > 0 && now_ns - t->kept[i].at_ns > RN_TURNS_FORGET_NS) {
      rn_turn_put(t->page, i, &(const struct rn_turn){ 0 });
      t->kept[i].took_ns = 0;
    }
    if (t->kept[i].took_ns >= t->enough_ns)
      continue;
    t->enough_ns = t->kept[i].took_ns;
    t->slot = i;
  }
}

bool rn_turns_end(struct rn_turns *t, uint64_t now_ns, uint64_t took_ns) {
  t->turn.took_ns = took_ns + t->turn.part_ns[RN_TURN_CORE];
  if (t->turn.took_ns <= t->enough_ns) {
    t->turn = (struct rn_turn){ 0 };
    t->inner_ns = 0;
    return false;
  }
  rn_turns_spent(t, RN_TURN_STATS, now_ns);
  t->turn.at_ns = now_ns;
  return true;
}

void rn_turns_keep(struct rn_turns *t) {
  rn_turn_put(t->page, t->slot, &t->turn);
  t->kept[t->slot].at_ns = t->turn.at_ns;
  t->kept[t->slot].took_ns = t->turn.took_ns;
  rn_turns_tidy(t, t->turn.at_ns);
  t->turn = (struct rn_turn){ 0 };
}
