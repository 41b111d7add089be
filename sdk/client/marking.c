/* sdk/client/marking.c */
#include "client/marking.h"

#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "client/inquiry.h"
#include "wait/name_key.h"
#include "wait/marks.h"

#define SEED       UINT64_C(0x9e3779b97f4a7c15) /* the names are the program's own */
#define OWN_PREFIX "rpcnet."

static uint64_t key_of(const struct rn_job *job) {
  return method_key(SEED, job->method, strlen(job->method), false);
}

static bool has_other_server(const struct rn_job *job) {
  const struct rn_directors *directors = &job->cl->directors;
  if (job->choice != NULL)
    return rn_job_may_move(job);
  return directors->active && rn_failover_knows_others(&directors->machine);
}

static enum rn_mark mark_for(const struct rn_job *job) {
  struct rpcnet_client *cl = job->cl;
  if (job->marking >= RN_MARKING_WANTED)
    return RN_MARK_POSSIBLE;
  if (job->marking == RN_MARKING_NONE)
    return cl->marks != NULL && rn_marks_known(cl->marks, key_of(job)) == RN_MARK_UNTOLD
               ? RN_MARK_UNTOLD
               : RN_MARK_LACKING;
  if (!has_other_server(job) || strncmp(job->method, OWN_PREFIX, strlen(OWN_PREFIX)) == 0)
    return RN_MARK_LACKING;
  if (cl->marks == NULL)
    return RN_MARK_POSSIBLE;
  return rn_again_has_waited(job->choice) /* a refused probe would lose its slot */
             ? rn_marks_known(cl->marks, key_of(job))
             : rn_marks_for_call(cl->marks, key_of(job), rn_library_now(cl));
}

uint8_t rn_marking_traits(struct rn_job *job, const struct rn_quic_conn *conn) {
  job->knows_marks = rn_quic_conn_has_marks(conn);
  if (job->idempotent)
    return RN_TRAIT_REPEATS;
  if (job->ops->is_stream)
    return 0;
  const enum rn_mark mark = job->knows_marks ? mark_for(job) : RN_MARK_UNTOLD;
  job->may_inquire = mark == RN_MARK_UNTOLD;
  return mark == RN_MARK_POSSIBLE ? RN_TRAIT_IF_MARKED : 0;
}

/* The inquiry may fail the job, which runs the user's function. So it begins in a timer. */
bool rn_marking_bars(struct rn_job *job, const struct rn_quic_conn *conn) {
  if (job->marking != RN_MARKING_REQUIRED || rn_quic_conn_has_marks(conn))
    return false;
  rn_list_remove(&job->node);
  job->is_barred = job->holds_peer = true;
  job->peer->barred++;
  rn_wheel_set(rn_library_wheel(job->cl), &job->timer, 0);
  return true;
}

void rn_marking_inquire(struct rn_job *job) {
  rn_wheel_set(rn_library_wheel(job->cl), &job->timer, job->until_ns);
  const bool is_asked = rn_inquiry_takes(job, NULL, RN_MARKING_LOST_TEXT);
  job->is_barred = false;
  if (!is_asked)
    rn_job_fail(job, RN_REASON_CLIENT_LOST, RN_MARKING_LOST_TEXT);
}

bool rn_marking_is_unknown(const struct rn_job *job) {
  return job->cl->marks == NULL || rn_marks_known(job->cl->marks, key_of(job)) == RN_MARK_POSSIBLE;
}

bool rn_marking_failed(struct rn_job *job, struct rn_setback s) {
  struct rpcnet_client *cl = job->cl;
  const bool had_trait = (job->traits & RN_TRAIT_IF_MARKED) != 0;
  if (s.kind == RN_SETBACK_LOST && s.is_idempotent && job->marking < RN_MARKING_WANTED)
    job->marking = RN_MARKING_WANTED;
  else if (s.kind == RN_SETBACK_LOST && !s.is_idempotent && had_trait)
    job->marking = RN_MARKING_REQUIRED;
  if (s.kind != RN_SETBACK_UNMARKED || !had_trait)
    return false;
  if (cl->marks == NULL)
    cl->marks = calloc(1, sizeof(*cl->marks));
  if (cl->marks != NULL)
    rn_marks_note(cl->marks, key_of(job), s.is_older ? RN_MARK_UNTOLD : RN_MARK_LACKING,
                  rn_library_now(cl));
  if (job->marking != RN_MARKING_TRIED)
    return false;
  job->marking = RN_MARKING_NONE;
  return true;
}

void rn_marking_confirmed(const struct rn_job *job) {
  if (job->cl->marks != NULL)
    rn_marks_note(job->cl->marks, key_of(job), RN_MARK_POSSIBLE, 0);
}
