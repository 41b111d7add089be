/* sdk/client/terms_job.c: holds a job to its terms. */
#include "client/terms.h"

#include "client/library.h"

#define POLL_NS UINT64_C(5000000)

/* All jobs of a client ask at the same moments, so that it wakes only once for them. */
static void poll_later(struct rn_terms *t) {
  struct rn_wheel *wheel = rn_library_wheel(t->job->cl);
  rn_wheel_set(wheel, &t->poll, (rn_wheel_now(wheel) / POLL_NS + 1) * POLL_NS);
}

/* A parent whose time is over counts as cancelled. The job's own timer reports that better. */
static void on_poll(struct rn_timer *timer) {
  struct rn_terms *t = RN_LIST_ENTRY(timer, struct rn_terms, poll);
  if (t->is_cancelled(t->parent) == 0)
    poll_later(t);
  else if (!rn_terms_is_due(rn_client_now(), t->job->until_ns))
    rn_job_cancel(t->job, RN_REASON_CLIENT_PARENT_ENDED);
}

void rn_terms_watch(struct rn_job *job) {
  struct rn_terms *t = job->terms;
  if (t == NULL || t->is_cancelled == NULL)
    return;
  t->job = job;
  rn_timer_init(&t->poll, on_poll);
  poll_later(t);
}

void rn_terms_unwatch(struct rn_job *job) {
  if (job->terms != NULL && job->terms->job != NULL)
    rn_wheel_cancel(rn_library_wheel(job->cl), &job->terms->poll);
}

const char *rn_terms_timer(const struct rn_job *job) {
  if (job->terms != NULL && job->terms->has_parents_time)
    return " (the deadline of the parent call)";
  return job->span_ns == RN_TERMS_SPAN_MOST_NS ? " (the most that the option timeout_ms allows)"
                                               : " (the caller's timeout: the option timeout_ms)";
}
