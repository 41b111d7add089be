/* lib/wait/overload.c */
#include "wait/overload.h"

#define VOTES_SURE 4u

uint64_t rn_overload_budget_ns(const struct rn_overload *o, const struct rn_queue_entry *w,
                               uint64_t now_ns) {
  /* A caller that still waits after the usual age has more patience than the others. */
  if (w->is_silent && o->votes >= VOTES_SURE &&
      now_ns - w->since_ns <= o->patience_ns + o->patience_ns / 8)
    return o->patience_ns;
  if (w->deadline_ns == 0)
    return UINT64_MAX;
  return w->deadline_ns > w->since_ns ? w->deadline_ns - w->since_ns : 0;
}

enum rn_prospect rn_overload_prospect(const struct rn_overload *o, const struct rn_queue_entry *w,
                                      uint64_t now_ns) {
  const uint64_t budget_ns = rn_overload_budget_ns(o, w, now_ns);
  const uint64_t used_ns = now_ns - w->since_ns + w->rtt_ns;
  /* The spread hides rare long jobs, which may still be much of the work. No order would save
   * one that is longer than the whole budget. */
  const uint64_t likely_ns = o->job_ns + 6 * o->job_spread_ns;
  const bool has_tail =
      o->slow_ns > likely_ns && o->slow_ns > 4 * o->job_ns && o->slow_ns < budget_ns;
  if (used_ns + (has_tail ? o->slow_ns : likely_ns) <= budget_ns - budget_ns / 16)
    return RN_FITS_LONG;
  if (used_ns + o->quick_ns <= budget_ns / 2)
    return RN_FITS_EASILY;
  /* A caller may know that its job is quicker than all recent ones. */
  return used_ns + o->quick_ns <= budget_ns || used_ns <= budget_ns / 2 ? RN_FITS_QUICK
                                                                        : RN_FITS_NOTHING;
}

static void vote(struct rn_overload *o, uint64_t age_ns) {
  if (o->votes == 0)
    o->patience_ns = age_ns;
  if (o->patience_ns >= age_ns - age_ns / 8 && o->patience_ns <= age_ns + age_ns / 8)
    o->votes += o->votes < 2 * VOTES_SURE;
  else
    o->votes--;
}

bool rn_overload_given_up(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t placed_ns,
                          uint64_t now_ns) {
  const uint64_t age_ns = now_ns - w->since_ns, ran_ns = now_ns - placed_ns;
  if (w->is_silent)
    vote(o, age_ns);
  /* The caller's timer began a little before ours. */
  const uint64_t budget_ns = rn_overload_budget_ns(o, w, now_ns);
  if (age_ns < budget_ns - budget_ns / 8)
    return false;
  /* The queue has made it late, and its job would have taken longer still. */
  if (age_ns - ran_ns >= budget_ns / 16 && ran_ns > o->job_ns)
    rn_overload_answered(o, ran_ns + ran_ns / 2);
  return true;
}
