/* sdk/client/terms_job.c: holds a job to its terms. */
#include "client/terms.h"

#include "client/cluster/cluster.h"

#define POLL_NS UINT64_C(5000000)

/* ---- the parent ---- */

/* All jobs of a client ask at the same moments, so that it wakes only once for them. */
static void poll_later(struct rn_terms *t) {
  rn_wheel_set(t->wheel, &t->poll, (rn_wheel_now(t->wheel) / POLL_NS + 1) * POLL_NS);
}

/* A parent whose time is over counts as cancelled. The job's own timer reports that better. */
static void on_poll(struct rn_timer *timer) {
  struct rn_terms *t = RN_LIST_ENTRY(timer, struct rn_terms, poll);
  if (t->is_cancelled(t->parent) == 0)
    poll_later(t);
  else if (!rn_terms_is_due(rn_client_now(), t->until_ns))
    t->job->ops->cancel(t->job, RN_PARENT_ENDED);
}

void rn_terms_watch(struct rn_job *job, struct rn_wheel *wheel, uint64_t until_ns) {
  struct rn_terms *t = job->terms;
  if (t == NULL || t->is_cancelled == NULL)
    return;
  t->wheel = wheel;
  t->job = job;
  t->until_ns = until_ns;
  rn_timer_init(&t->poll, on_poll);
  poll_later(t);
}

void rn_terms_unwatch(struct rn_job *job) {
  if (job->terms != NULL && job->terms->wheel != NULL)
    rn_wheel_cancel(job->terms->wheel, &job->terms->poll);
}

const char *rn_terms_timer(const struct rn_job *job, uint64_t span_ns) {
  if (job->terms != NULL && job->terms->has_parents_time)
    return " (the deadline of the parent call)";
  return span_ns == RN_TERMS_SPAN_MOST_NS ? " (the most that the option timeout_ms allows)"
                                          : " (the caller's timeout: the option timeout_ms)";
}

/* ---- the context ---- */

void rn_terms_context(const struct rn_job *job, uint64_t now_ns, uint64_t until_ns,
                      uint64_t span_ns, struct rn_context *out) {
  *out = job->terms != NULL ? job->terms->context : (struct rn_context){ 0 };
  if (job->choice != NULL && rn_place_wants_load(job->choice))
    out->has |= RN_HAS(WANTS_LOAD);
  if (rn_job_may_move(job))
    out->has |= RN_HAS(NO_QUEUE);
  if (until_ns == 0)
    return;
  /* now_ns is the start of the turn, which may be before the job's. */
  const uint64_t left_ns = until_ns > now_ns ? until_ns - now_ns : 0;
  out->has |= RN_HAS(TIME_LEFT);
  out->time_left_ns = left_ns < span_ns ? left_ns : span_ns;
}
