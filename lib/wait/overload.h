/* lib/wait/overload.h: how long the jobs of a method take, and whether a call has time for one.
 * These estimates only order the calls of a queue. They never end one.
 *
 * Callers without a named deadline may give up at any age. While they abandon a standing queue,
 * each such call has the time of the least patient one. Under overload the newest is then served
 * first (adaptive LIFO). A call that outlasts the most patient one gets its turn back. */
#pragma once
#include "wait/turns.h"

/* All zeros at first. */
struct rn_overload {
  uint64_t job_ns, job_spread_ns; /* moving averages of how long a call holds its slot */
  uint64_t quick_ns, slow_ns;     /* about the shortest and the longest recent job */
  /* The ages of the calls that were abandoned in this period, and in the one before. */
  struct rn_abandoned {
    uint64_t least_ns, most_ns; /* most_ns 0: there were none */
  } abandoned[2];
  uint64_t period_ns; /* when this period began */
};

/* For how long the caller has waited at at_ns, also before the call came. */
static inline uint64_t rn_overload_age_ns(const struct rn_queue_entry *w, uint64_t at_ns) {
  return at_ns - w->since_ns + w->waited_ms * UINT64_C(1000000);
}

/* The whole time that a call has; UINT64_MAX: no limit is known. */
uint64_t rn_overload_budget_ns(const struct rn_overload *o, const struct rn_queue_entry *w,
                               uint64_t now_ns);

enum rn_prospect {
  RN_FITS_NOTHING,
  RN_FITS_QUICK,  /* or it has half of its time left */
  RN_FITS_EASILY, /* a quick job would end within the first half of its time */
  RN_FITS_LONG,
};
/* What a call has time for if it begins now. If callers abandon a queue that has timed no job, as
 * in an outage, one may take half of their time. */
enum rn_prospect rn_overload_prospect(const struct rn_overload *o, const struct rn_queue_entry *w,
                                      uint64_t now_ns);

/* A call was answered took_ns after it got its slot. */
static inline void rn_overload_answered(struct rn_overload *o, uint64_t took_ns) {
  if (o->job_ns == 0)
    o->job_ns = o->quick_ns = took_ns;
  const uint64_t off_ns = took_ns > o->job_ns ? took_ns - o->job_ns : o->job_ns - took_ns;
  o->job_spread_ns = (63 * o->job_spread_ns + off_ns) / 64;
  o->job_ns = (15 * o->job_ns + took_ns) / 16;
  o->quick_ns = took_ns < o->quick_ns ? took_ns : (255 * o->quick_ns + took_ns) / 256;
  o->slow_ns = took_ns > o->slow_ns ? took_ns : (255 * o->slow_ns + took_ns) / 256;
}

/* A call has ended without an answer. placed_ns: when it got its slot; now_ns if it never did.
 * A hedge that has lost has not waited, so it does not count as abandoned.
 * True: it has missed its deadline. */
bool rn_overload_given_up(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t placed_ns,
                          uint64_t now_ns);
