/* lib/wait/overload.c */
#include "wait/overload.h"

#define PERIOD_AGES 8u /* a period lasts for this many times the highest age */

static struct rn_abandoned with_age(struct rn_abandoned a, uint64_t age_ns) {
  if (age_ns == 0)
    return a;
  return (struct rn_abandoned){ a.most_ns != 0 && a.least_ns < age_ns ? a.least_ns : age_ns,
                                a.most_ns > age_ns ? a.most_ns : age_ns };
}

static struct rn_abandoned lately(const struct rn_overload *o, uint64_t now_ns) {
  const struct rn_abandoned both =
      with_age(with_age(o->abandoned[0], o->abandoned[1].least_ns), o->abandoned[1].most_ns);
  return now_ns < o->period_ns + both.most_ns * 2 * PERIOD_AGES ? both : (struct rn_abandoned){ 0 };
}

static void note_abandoned(struct rn_overload *o, uint64_t age_ns, uint64_t now_ns) {
  const uint64_t length_ns = lately(o, now_ns).most_ns * PERIOD_AGES;
  if (length_ns == 0 || now_ns >= o->period_ns + length_ns) {
    o->abandoned[1] = length_ns != 0 ? o->abandoned[0] : (struct rn_abandoned){ 0 };
    o->abandoned[0] = (struct rn_abandoned){ 0 };
    o->period_ns = now_ns;
  }
  o->abandoned[0] = with_age(o->abandoned[0], age_ns);
}

static uint64_t whole_time_ns(const struct rn_queue_entry *w) {
  if (w->deadline_ns == 0)
    return UINT64_MAX;
  return rn_overload_age_ns(w, w->deadline_ns > w->since_ns ? w->deadline_ns : w->since_ns);
}

uint64_t rn_overload_budget_ns(const struct rn_overload *o, const struct rn_queue_entry *w,
                               uint64_t now_ns) {
  const struct rn_abandoned a = w->is_silent ? lately(o, now_ns) : (struct rn_abandoned){ 0 };
  const bool may_be_impatient =
      a.most_ns != 0 && rn_overload_age_ns(w, now_ns) <= a.most_ns + a.most_ns / 8;
  return may_be_impatient && a.least_ns < whole_time_ns(w) ? a.least_ns : whole_time_ns(w);
}

enum rn_prospect rn_overload_prospect(const struct rn_overload *o, const struct rn_queue_entry *w,
                                      uint64_t now_ns) {
  const uint64_t budget_ns = rn_overload_budget_ns(o, w, now_ns);
  const uint64_t used_ns = rn_overload_age_ns(w, now_ns) + w->rtt_ns;
  /* The spread hides rare long jobs, which may still be much of the work. No order would save
   * one that is longer than the whole budget. */
  const bool is_untimed = o->job_ns == 0 && budget_ns < whole_time_ns(w);
  const uint64_t likely_ns = is_untimed ? budget_ns / 2 : o->job_ns + 6 * o->job_spread_ns;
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

bool rn_overload_given_up(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t placed_ns,
                          uint64_t now_ns) {
  const uint64_t age_ns = rn_overload_age_ns(w, now_ns), ran_ns = now_ns - placed_ns;
  /* The caller's timer began a little before ours. */
  const bool is_expired = age_ns >= whole_time_ns(w) - whole_time_ns(w) / 8;
  /* A subscription ends like this too, but has spent little of its life in the queue. */
  const bool is_abandoned = w->is_silent && !is_expired && age_ns - ran_ns > age_ns / 4;
  if (is_abandoned)
    note_abandoned(o, age_ns, now_ns);
  else if (!is_expired)
    return false;
  /* The queue has made it late, and its job would have taken longer still. */
  if (age_ns - ran_ns >= age_ns / 16 && ran_ns > o->job_ns)
    rn_overload_answered(o, ran_ns + ran_ns / 2);
  return true;
}
