/* lib/wait/last_resort.c */
#include "wait/last_resort.h"

#include "util/minmax.h"

#define NEVER_NS  (UINT64_MAX / 2)
#define UNTOLD_NS UINT64_C(1000000000) /* for the other lcores to hear of the drain */

void rn_horizon_add(struct rn_horizon *h, struct rn_running_call call) {
  const bool is_endless = call.is_stream && (h->drain_ns == 0 || call.begun_ns <= h->drain_ns);
  const uint64_t unnamed_ns = is_endless ? NEVER_NS : call.begun_ns + RN_DRAIN_UNNAMED_NS;
  const uint64_t at_ns = call.deadline_ns != 0 ? rn_least(call.deadline_ns, NEVER_NS) : unnamed_ns;
  h->at_ns = rn_most(h->at_ns, at_ns);
  h->counted_ns = rn_most(h->counted_ns, call.is_unnamed ? rn_least(at_ns, unnamed_ns) : at_ns);
}

bool rn_last_resort_begin(struct rn_last_resort *r, uint64_t left_ns, uint64_t now_ns) {
  if (r->limit_ns != 0)
    return false;
  *r = (struct rn_last_resort){ .begun_ns = now_ns,
                                .limit_ns = now_ns + rn_least(left_ns, NEVER_NS),
                                .is_open = true };
  return true;
}

static struct rn_horizon_cell *cell_at(struct rn_horizon_cells cells, uint32_t idx) {
  return (struct rn_horizon_cell *)(void *)((uint8_t *)cells.first + (idx * cells.stride));
}

void rn_last_resort_look(struct rn_last_resort *r, struct rn_horizon own,
                         struct rn_horizon_cells cells, uint64_t now_ns) {
  bool is_untold = false;
  const struct rn_horizon before = r->horizon;
  r->horizon = own;
  for (uint32_t i = 0; i < cells.count; i++) {
    struct rn_horizon_cell *cell = cell_at(cells, i);
    if (i == cells.own_idx) {
      atomic_store(&cell->told_ns, now_ns);
      atomic_store(&cell->counted_ns, own.counted_ns + 1);
      atomic_store(&cell->at_ns, own.at_ns + 1);
    }
    const uint64_t at_ns = atomic_load(&cell->at_ns);
    is_untold |= at_ns == 0;
    if (at_ns == 0 || now_ns > atomic_load(&cell->told_ns) + RN_DRAIN_STALL_NS)
      continue;
    r->horizon.at_ns = rn_most(r->horizon.at_ns, at_ns - 1);
    const uint64_t counted_ns = atomic_load(&cell->counted_ns);
    r->horizon.counted_ns = rn_most(r->horizon.counted_ns, counted_ns - 1);
  }
  const bool awaits_lcore = is_untold && now_ns < r->begun_ns + UNTOLD_NS;
  if (r->has_heard_all) /* or each child would make room for a later one */
    r->horizon =
        (struct rn_horizon){ .at_ns = rn_least(r->horizon.at_ns, before.at_ns),
                             .counted_ns = rn_least(r->horizon.counted_ns, before.counted_ns) };
  r->has_heard_all = !awaits_lcore;
  r->is_open &= (r->horizon.at_ns != 0 || awaits_lcore) && now_ns < r->limit_ns;
  if (!r->is_open && cells.count > 0) /* it gets no further update to let the others close */
    atomic_store(&cell_at(cells, cells.own_idx)->at_ns, 1);
}

bool rn_last_resort_admits(const struct rn_last_resort *r, struct rn_running_call call,
                           bool is_child, uint64_t now_ns) {
  struct rn_horizon own = { 0 };
  if (!r->is_open)
    return false;
  rn_horizon_add(&own, call);
  if (is_child) /* its parent may be what the drain waits for */
    return own.at_ns <= r->horizon.at_ns + RN_DRAIN_TRANSIT_NS;
  const uint64_t horizon_ns = own.counted_ns < own.at_ns ? r->horizon.counted_ns : r->horizon.at_ns;
  /* A call that waits loses what is left of the drain, and the restart. Beyond the limit, it may
   * have as much time as that surely takes: a job that is cut off would have been late anyway. */
  const uint64_t left_ns = r->limit_ns - rn_least(now_ns, r->limit_ns);
  const uint64_t surely_ns =
      r->horizon.at_ns == NEVER_NS ? RN_DRAIN_RESTART_NS : RN_DRAIN_TRANSIT_NS;
  return own.counted_ns <= horizon_ns &&
         own.counted_ns <= r->limit_ns + rn_least(left_ns, surely_ns);
}
