/* sdk/client/cluster/again.c: jobs that a worker has not run. They go to another worker, or wait in
 * a line (lines.h) until a worker has a place. A client that meets no full worker has no lines. */
#include "client/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/err.h"
#include "wire/rpc.h"

#define REFUSALS_MOST 32u /* of one job, besides those for lack of a place */
#define RUNS_MOST     4u

struct rn_again {
  struct rn_lined *lined;
  struct rn_bal_tried tried; /* workers that could not serve the job */
  uint32_t refusals, runs;
};

/* ---- what the lines ask ---- */

static int on_pick(void *ctx, void *user, const struct rn_bal_filter *filter) {
  struct rn_choice *choice = ((struct rn_job *)user)->choice;
  struct rn_again *again = choice->again;
  /* A line knows by itself which workers to leave alone, and for how long. */
  if (rn_lined_has_waited(again->lined))
    again->tried.count = 0;
  const int err = rn_place_pick(ctx, choice, &again->tried, filter);
  return err == RN_ERR_NOENT && again->tried.count > 0 ? rn_place_pick(ctx, choice, NULL, filter)
                                                       : err;
}

static void on_start(void *ctx, void *user, struct rn_quic_conn *granted) {
  struct rn_cluster_client *c = ctx;
  struct rn_job *job = user;
  struct rn_worker *w = c->by_slot[job->choice->ticket.slot];
  rn_place_bind(job, w);
  c->rang = true;
  if (granted != NULL && granted == w->peer.dialler.conn) /* before the line's next claim */
    (void)job->ops->send(job, granted);
}

static void on_refuse(void *ctx, void *user, enum rn_lines_refusal why) {
  struct rn_job *job = user;
  const char *method = job->choice->method;
  char text[RN_CLIENT_ERROR_BYTES];
  (void)ctx;
  if (why == RN_LINES_SHED)
    snprintf(text, sizeof(text),
             RN_WIRE_OVERLOADED " (%s would get no place at a worker within its timeout)", method);
  else if (why == RN_LINES_FULL)
    snprintf(text, sizeof(text),
             RN_WIRE_OVERLOADED " (%s cannot wait: a cluster client has at most %u queues)", method,
             RN_LINES);
  else
    snprintf(text, sizeof(text), "%s: no worker has served the method for %u s", method,
             RN_LINES_GRACE_S);
  job->ops->fail(job, why == RN_LINES_UNSERVED ? RPCNET_ANSWER_NO_WORKER : RPCNET_ANSWER_LIMIT,
                 text);
}

static void on_starved(void *ctx, void *job) {
  rn_place_starved(ctx, ((struct rn_job *)job)->choice);
}

/* A claim counts as a job on the connection, so that the client notices when the worker dies. */
static void *on_hold(void *ctx, uint64_t key, struct rn_quic_conn **conn) {
  struct rn_cluster_client *c = ctx;
  struct rn_worker *w = rn_workers_find(c, key);
  struct rn_dialler *d = &w->peer.dialler;
  c->rang = true;
  w->sought =
      d->state != RN_DIALLER_READY || !rn_quic_conn_is_ready(d->conn) || rn_peer_is_held(&w->peer);
  if (w->sought)
    return NULL;
  *conn = d->conn;
  w->claims++;
  w->peer.sent++;
  return w;
}

static void on_drop(void *worker) {
  struct rn_worker *w = worker;
  w->claims--;
  rn_dialler_watch(&w->peer.dialler, --w->peer.sent > 0);
}

/* ---- jobs ---- */

/* Makes job->choice->again, unless it is there. False: no memory. */
static bool enrol(struct rn_cluster_client *c, struct rn_job *job) {
  static const struct rn_lines_ops ops = { .pick = on_pick,
                                           .start = on_start,
                                           .refuse = on_refuse,
                                           .starved = on_starved,
                                           .hold = on_hold,
                                           .drop = on_drop };
  struct rn_choice *choice = job->choice;
  if (choice->again != NULL)
    return true;
  if (c->lines == NULL)
    c->lines = rn_lines_new(rn_client_rpc(c->cl->io), rn_quic_wheel(rn_client_quic(c->cl->io)),
                            c->cl->options.calls, &ops, c);
  struct rn_again *again = c->lines != NULL ? calloc(1, sizeof(*again)) : NULL;
  if (again == NULL)
    return false;
  again->lined =
      rn_lined_new(c->lines, &(struct rn_lined_job){ .job = job,
                                                     .method = choice->method,
                                                     .tags = choice->tags,
                                                     .streaming = choice->streaming,
                                                     .is_pinned = c->strategy->uses_affinity,
                                                     .since_ns = choice->since_ns,
                                                     .until_ns = choice->until_ns });
  if (again->lined == NULL)
    free(again);
  else
    choice->again = again;
  return choice->again != NULL;
}

bool rn_again_place(struct rn_cluster_client *c, struct rn_job *job) {
  if (job->choice->worker_key != 0 ||
      (job->choice->again == NULL && rn_lines_jobs(c->lines) == 0) || !enrol(c, job))
    return false;
  rn_list_remove(&job->node);
  return rn_lined_place(job->choice->again->lined);
}

bool rn_again_has_waited(const struct rn_choice *choice) {
  return choice != NULL && choice->again != NULL && rn_lined_has_waited(choice->again->lined);
}

void rn_again_end(struct rn_choice *choice, bool was_answered) {
  rn_lined_end(choice->again->lined, was_answered);
  free(choice->again);
  choice->again = NULL;
}

/* ---- refusals ---- */

enum refusal {
  REFUSAL_NONE, /* an answer, or a refusal that every worker would give */
  REFUSAL_FULL,
  REFUSAL_UNABLE, /* the worker cannot serve the method now */
  REFUSAL_DIED,   /* its application has died with the job, which may run twice */
};

static enum refusal refusal_of(const struct rn_job *job, const struct rn_status *s,
                               const char *text, size_t len) {
  const bool may_move = (s->has & RN_HAS(NO_PLACE)) != 0;
  if ((s->has & RN_HAS(NOT_RUN)) == 0)
    return may_move || (job->idempotent && len == strlen(RN_WIRE_LOST) &&
                        memcmp(text, RN_WIRE_LOST, len) == 0)
               ? REFUSAL_DIED
               : REFUSAL_NONE;
  if (may_move)
    return REFUSAL_FULL;
  return rn_wire_is_overloaded(text, len) || s->code == RPCNET_CODE_UNAVAILABLE ||
                 s->code == RPCNET_CODE_UNIMPLEMENTED
             ? REFUSAL_UNABLE
             : REFUSAL_NONE;
}

static bool allow_none(void *ctx, uint64_t key, uint32_t slot, const struct rn_addr *addr) {
  (void)ctx, (void)key, (void)slot, (void)addr;
  return false;
}

/* Whether a job that a worker cannot serve has hope elsewhere, or later. */
static bool has_hope(struct rn_cluster_client *c, struct rn_choice *choice) {
  static const struct rn_bal_filter none = { .may = allow_none };
  struct rn_again *again = choice->again;
  return ++again->refusals <= REFUSALS_MOST &&
         (rn_lined_has_waited(again->lined) ||
          rn_place_pick(c, choice, &again->tried, &none) == RN_ERR_AGAIN);
}

bool rn_again_takes(struct rn_cluster_client *c, struct rn_job *job, const struct rn_status *s,
                    const char *text, size_t len) {
  struct rn_choice *choice = job->choice;
  const enum refusal why =
      rn_job_may_move(job) && s != NULL ? refusal_of(job, s, text, len) : REFUSAL_NONE;
  if (why == REFUSAL_NONE || !enrol(c, job))
    return false;
  struct rn_worker *w = rn_worker_of(job->peer);
  if (why != REFUSAL_FULL)
    rn_bal_tried_add(&choice->again->tried, w->key);
  if ((why == REFUSAL_UNABLE && !has_hope(c, choice)) ||
      (why == REFUSAL_DIED && ++choice->again->runs >= RUNS_MOST))
    return false;
  if (s->code != RPCNET_CODE_RESOURCE_EXHAUSTED)
    rn_place_tell(c, choice,
                  s->code == RPCNET_CODE_UNIMPLEMENTED ? RN_BAL_UNKNOWN_METHOD : RN_BAL_ERROR);
  w->shown.calls -= why == REFUSAL_FULL;
  w->shown.waits -= why == REFUSAL_FULL && choice->dialled;
  choice->failed_item = false;
  rn_lined_refused(choice->again->lined, w->key, why == REFUSAL_FULL);
  rn_job_leave(c->cl, job, RN_BAL_CANCELLED);
  rn_job_queue(c->cl, job, false);
  return true;
}
