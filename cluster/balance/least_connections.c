/* cluster/balance/least_connections.c: the worker with the fewest open calls, over all lcores. A
 * pick looks at up to SCAN workers, and begins where the last one ended. So workers with equally
 * few calls take turns. Larger sets are searched in pieces, one per pick. */
#include "cluster/balance/balance_priv.h"

#define SCAN 64u

static uint32_t pick(struct rn_bal *b, const struct rn_bal_set *set, const struct rn_bal_ask *ask) {
  (void)ask;
  uint32_t n = set->count < SCAN ? set->count : SCAN;
  uint32_t at = b->cursor < set->count ? b->cursor : 0;
  uint32_t best_at = at, best = UINT32_MAX;
  for (uint32_t i = 0; i < n; i++) {
    uint32_t open_count = load_of(b, set->at[at]);
    if (open_count < best) {
      best = open_count;
      best_at = at;
      if (best == 0)
        break;
    }
    at = at + 1 < set->count ? at + 1 : 0;
  }
  /* In a small set, go on after the chosen worker. In a large set, picks would then stay in one
   * piece. So go on to the next piece, unless this piece had an idle worker. */
  b->cursor = n == set->count || best == 0 ? best_at + 1 : at;
  return set->at[best_at];
}

const struct rn_bal_strategy rn_bal_least_connections = { .pick = pick, .batches = true };
