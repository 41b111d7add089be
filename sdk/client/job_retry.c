/* sdk/client/job_retry.c: carries out the retry policy (wait/retry.h) for calls and streams. */
#include "client/job.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "client/holdback.h"
#include "client/inquiry.h"
#include "client/marking.h"
#include "quic/close_text.h"
#include "util/err.h"

#define SILENT_TEXT                                                                                \
  "the server has fallen silent: it may have been started again (see the option silence_ms)"

static enum rn_retry_verdict decide(const struct rn_job *job, struct rn_retry *counts,
                                    struct rn_setback s) {
  /* A director that has lost the worker has made the retries that the trait allows. */
  const bool by_trait =
      (job->traits & RN_TRAIT_IF_MARKED) != 0 && s.kind == RN_SETBACK_LOST && !s.is_of_worker;
  return rn_retry_decide(counts, s,
                         (struct rn_retry_call){ .can_resend = job->ops->can_replay(job),
                                                 .is_idempotent = job->idempotent || by_trait,
                                                 .picks_worker = rn_job_may_move(job) });
}

static void retry(struct rn_job *job, struct rn_rpc_client_call *ended,
                  enum rn_bal_outcome outcome) {
  rn_job_leave(job, outcome);
  job->ops->rewind(job, ended);
  rn_job_queue(job, true);
}

/* The upload begins anew, which must fit the job's deadline. */
static bool may_recall(const struct rn_job *job) {
  const uint64_t now_ns = rn_library_now(job->cl);
  return rn_job_may_move(job) && !job->choice->was_recalled && !job->went_early &&
         job->rpc != NULL && rn_rpc_client_is_unsent(job->rpc) &&
         (job->until_ns == 0 || now_ns + (now_ns - job->sent_ns) < job->until_ns);
}

static void recall(struct rn_job *job) {
  struct rn_rpc_client_call *rpc = job->rpc;
  job->rpc = NULL;
  rn_rpc_client_abandon(rpc); /* a cancelled request might still be uploaded, and run */
  retry(job, NULL, RN_BAL_CANCELLED);
}

void rn_jobs_recall(struct rpcnet_client *cl) {
  for (struct rn_list *n = cl->sent.prev, *prev = NULL; n != &cl->sent; n = prev) {
    struct rn_job *job = RN_LIST_ENTRY(n, struct rn_job, node);
    prev = n->prev;
    if (!may_recall(job) || !rn_place_regrets(cl->cluster, job->choice) ||
        !rn_again_takes(job, RN_SETBACK_UNSENT, RN_RETRY_NOW, RPCNET_CODE_RESOURCE_EXHAUSTED))
      continue;
    job->choice->was_recalled = true;
    recall(job);
  }
}

/* The handler of `refused` lacks the mark, so the method's other requests would ask for it in vain.
 * Those that have begun are left to their servers, which may have it. So is one that has waited for
 * a grant, which it must use up. */
static void recall_unmarked(const struct rn_job *refused) {
  struct rpcnet_client *cl = refused->cl;
  for (struct rn_list *n = cl->sent.prev, *prev = NULL; n != &cl->sent; n = prev) {
    struct rn_job *job = RN_LIST_ENTRY(n, struct rn_job, node);
    prev = n->prev;
    if (job == refused || job->marking != RN_MARKING_TRIED ||
        (job->traits & RN_TRAIT_IF_MARKED) == 0 || job->went_early || job->rpc == NULL ||
        strcmp(job->method, refused->method) != 0 || rn_again_has_waited(job->choice) ||
        rn_rpc_client_has_begun(job->rpc))
      continue;
    job->marking = RN_MARKING_NONE;
    if (job->choice != NULL)
      rn_worker_of(job->peer)->shown.calls--;
    recall(job);
  }
}

/* ---- errors of the server ---- */

/* Whether another connection may take a job that was refused. A job that finds no director with a
 * worker goes back to its own, without the field STANDBY, and may then wait there. */
static bool finds_other_server(struct rn_job *job, enum rn_setback_kind kind) {
  struct rn_directors *directors = job->peer->directors;
  if (directors == NULL)
    return kind == RN_SETBACK_DRAINING && rn_dialler_leave(&job->peer->dialler, job->conn);
  if (rn_directors_refused(directors, &job->detour, job->conn, kind, job->until_ns))
    return true;
  job->detour.is_over = true;
  return kind == RN_SETBACK_UNSERVED && job->has_standby;
}

/* A drain may last an hour, and the dialler's pauses pace new connections. So refusals add up only
 * on one connection, where a director may be passing on those of its worker. */
static void note_drain(struct rn_job *job) {
  if (job->drain_serial != job->peer->dialler.serial)
    job->retry.refusals = 0;
  job->drain_serial = job->peer->dialler.serial;
}

static void hold_back(struct rn_job *job, struct rn_rpc_client_call *ended,
                      struct rn_bin_str text) {
  const bool was_held = job->cause != NULL;
  rn_job_leave(job, RN_BAL_CANCELLED);
  job->ops->rewind(job, ended);
  rn_holdback_add(job, was_held, text);
}

/* False: the error is final. */
static bool goes_on(struct rn_job *job, struct rn_rpc_client_call *ended, struct rn_setback s,
                    int32_t code, struct rn_bin_str text) {
  const enum rn_setback_kind kind = (enum rn_setback_kind)s.kind;
  const bool may_stay = kind == RN_SETBACK_DRAINING && s.still_admits && job->choice == NULL;
  if (may_stay) {
    rn_directors_still_admits(&job->cl->directors);
    job->retry.refusals = 0;
  }
  const enum rn_retry_verdict verdict = decide(job, &job->retry, s);
  if (verdict == RN_RETRY_NO)
    return false;
  const bool stays = (may_stay || job->choice != NULL) && (job->traits & RN_TRAIT_LAST_RESORT) != 0;
  if (verdict == RN_RETRY_ELSEWHERE && !stays && finds_other_server(job, kind)) {
    retry(job, ended, RN_BAL_BAD);
    return true;
  }
  if (may_stay || (verdict == RN_RETRY_WAIT && !rn_job_may_move(job))) {
    hold_back(job, ended, text);
    return true;
  }
  if (rn_job_may_move(job) ? !rn_again_takes(job, kind, verdict, code)
                           : verdict == RN_RETRY_ELSEWHERE)
    return false;
  rn_job_leave(job, RN_BAL_CANCELLED);
  job->ops->rewind(job, ended);
  rn_job_queue(job, false);
  return true;
}

/* A queue tells shortly before the deadline that the job has waited in vain. The job's own timer
 * still ends it, so that programs get one status for a timeout. False: no memory. */
static bool awaits_timer(struct rn_job *job, struct rn_rpc_client_call *ended,
                         struct rn_bin_str text) {
  char *cause = strndup(text.p, text.len < RN_STATUS_TEXT_MAX ? text.len : RN_STATUS_TEXT_MAX);
  if (cause == NULL)
    return false;
  rn_job_leave(job, RN_BAL_LATE);
  job->ops->rewind(job, ended);
  job->cause = cause;
  job->has_waited = true;
  return true;
}

/* Whether a server's timeout is so near the job's own that it must be the same one. */
static bool is_at_deadline(const struct rn_job *job) {
  return job->until_ns != 0 && rn_library_now(job->cl) + job->span_ns / 3 >= job->until_ns;
}

bool rn_job_takes_error(struct rn_job *job, struct rn_rpc_client_call *ended,
                        const struct rn_status *st, const char *text, size_t len) {
  const struct rn_setback s = rn_setback_of(st, text, len);
  const int32_t code = rn_answer_error_code(st, text, len);
  const struct rn_bin_str said = { text != NULL ? text : "", len };
  if (rn_setback_says_not_run(st, text, len, job->method))
    rn_job_not_run(job);
  if (s.kind == RN_SETBACK_DRAINING && job->choice == NULL)
    note_drain(job);
  if (s.kind == RN_SETBACK_UNMARKED && rn_marking_is_unknown(job))
    recall_unmarked(job);
  if (rn_marking_failed(job, s)) {
    if (rn_again_has_waited(job->choice)) /* it keeps its turn, as after a worker that was full */
      (void)rn_again_takes(job, RN_SETBACK_FULL, RN_RETRY_WAIT, RPCNET_CODE_RESOURCE_EXHAUSTED);
    else if (job->choice != NULL)
      rn_worker_of(job->peer)->shown.calls--;
    retry(job, ended, RN_BAL_CANCELLED);
    return true;
  }
  if (goes_on(job, ended, s, code, said))
    return true;
  if (code == RPCNET_CODE_DEADLINE_EXCEEDED && job->state == RN_JOB_REFUSED &&
      is_at_deadline(job) && job->ops->can_replay(job) && awaits_timer(job, ended, said))
    return true;
  if (code == RPCNET_CODE_UNAVAILABLE && job->choice == NULL) {
    job->detour.state = RN_DETOUR_NONE; /* this is no reason to move to the spare */
    rn_directors_suspect(&job->cl->directors);
  }
  const bool has_lost_worker = s.kind == RN_SETBACK_LOST && s.is_of_worker;
  const bool is_of_older = has_lost_worker ? s.is_older || !job->knows_marks
                                           : s.kind == RN_SETBACK_UNMARKED && s.is_older;
  if (is_of_older && rn_inquiry_takes(job, ended, NULL))
    return true;
  /* The server knows our deadline, and may notice it first. Programs get one status for that. */
  if (code == RPCNET_CODE_DEADLINE_EXCEEDED && rn_terms_is_due(rn_client_now(), job->until_ns))
    rn_job_expire(job);
  else if (s.kind == RN_SETBACK_UNMARKED)
    rn_job_fail(job, RN_REASON_CLIENT_LOST, RN_MARKING_LOST_TEXT);
  else if (s.kind == RN_SETBACK_DRAINING && !job->ops->is_stream)
    rn_job_fail(job, RN_REASON_CLIENT_DRAINING, "%s",
                job->choice == NULL ? ", or the worker that it has chosen" : "");
  else
    return false;
  return true;
}

/* ---- failures of the transport ---- */

static void lose(struct rn_job *job, struct rn_rpc_client_call *ended, enum rn_setback_kind kind,
                 const char *cause) {
  struct rpcnet_client *cl = job->cl;
  const struct rn_setback s = { .kind = (uint8_t)kind };
  const enum rn_retry_verdict verdict = decide(job, &job->retry, s);
  (void)rn_marking_failed(job, s);
  if (verdict == RN_RETRY_NO && kind == RN_SETBACK_LOST && job->may_inquire &&
      rn_inquiry_takes(job, ended, cause))
    return;
  if (verdict == RN_RETRY_NO)
    rn_job_fail(job, job->ops->is_stream ? RN_REASON_CLIENT_STREAM_LOST : RN_REASON_CLIENT_LOST,
                "%s", cause);
  else if (verdict == RN_RETRY_BUDGETED && rn_budget_take(&cl->budget, rn_library_now(cl)) != RN_OK)
    rn_job_fail(job, RN_REASON_CLIENT_NO_BUDGET, "%s", cause);
  else
    retry(job, ended, RN_BAL_BAD);
}

/* The stream has ended too soon. If its connection is ending, rn_jobs_on_closed follows. */
static void on_cut(struct rn_job *job, struct rn_rpc_client_call *ended,
                   const struct rn_rpc_result *r) {
  char cause[2 * RN_RPC_TEXT_BYTES];
  (void)snprintf(cause, sizeof(cause), "%s%s%s",
                 job->ops->is_stream ? r->text : "the server gave up the call",
                 r->cause != NULL ? ": " : "", r->cause != NULL ? r->cause : "");
  const bool repeats =
      r->cause != NULL && strcmp(r->cause, rn_reason_text(RN_REASON_FWD_BROKE_OFF)) == 0;
  job->idempotent |= repeats;
  const bool is_refused =
      r->cause != NULL && strcmp(r->cause, rn_reason_text(RN_REASON_EXPIRED)) == 0;
  if (is_refused)
    rn_job_not_run(job);
  if (job->conn != NULL && !rn_quic_conn_is_ready(job->conn))
    return;
  if (rn_terms_is_due(rn_client_now(), job->until_ns))
    rn_job_expire(job);
  else if (is_refused)
    lose(job, ended, RN_SETBACK_UNSENT, cause);
  else if (job->conn == NULL && job->cause != NULL && r->cause == NULL)
    lose(job, ended, RN_SETBACK_LOST, job->cause);
  else
    lose(job, ended, repeats ? RN_SETBACK_LOST : RN_SETBACK_DROPPED, cause);
}

void rn_job_broke(struct rn_job *job, struct rn_rpc_client_call *ended,
                  const struct rn_rpc_result *r) {
  const char *what = job->ops->is_stream ? "an item" : "the answer";
  if (r->err == RN_ERR_AGAIN) /* early data: these come the newest first, so their order stays */
    retry(job, NULL, RN_BAL_CANCELLED);
  else if (r->err == RN_ERR_CLOSED)
    on_cut(job, ended, r);
  else if (r->err == RN_ERR_LIMIT)
    rn_job_fail(job, RN_REASON_CLIENT_NO_MEMORY, "left for %s", what);
  else if (r->err == RN_ERR_TOOBIG)
    rn_job_fail(job, RN_REASON_CLIENT_TOO_LARGE, "%s is longer than the option max_bytes allows",
                what);
  else if (job->ops->is_stream)
    rn_job_fail(job, RN_REASON_CLIENT_STREAM_LOST, "%s", r->text);
  else
    rn_job_cancel(job, RN_REASON_CLIENT_BAD_RESPONSE);
}

/* Moves the jobs of a connection to a list of their own, because the user's functions may end any
 * job. */
static void collect(struct rpcnet_client *cl, const struct rn_quic_conn *conn,
                    struct rn_list *jobs) {
  rn_list_init(jobs);
  for (struct rn_list *n = cl->sent.next, *next; n != &cl->sent; n = next) {
    next = n->next;
    if (RN_LIST_ENTRY(n, struct rn_job, node)->conn == conn) {
      rn_list_remove(n);
      rn_list_push_back(jobs, n);
    }
  }
}

/* Puts the newest of these jobs back, and returns it. So retries keep their order. */
static struct rn_job *put_back(struct rn_list *jobs) {
  struct rn_job *job = RN_LIST_ENTRY(jobs->prev, struct rn_job, node);
  rn_list_remove(&job->node);
  rn_list_push_front(&job->cl->sent, &job->node);
  return job;
}

static void explain_close(const struct rn_job *job, const struct rn_quic_close *why,
                          char out[RN_CLIENT_ERROR_BYTES]) {
  char text[RN_QUIC_CLOSE_TEXT_BYTES] = SILENT_TEXT;
  const bool idled = why->kind == RN_QUIC_CLOSE_IDLE || why->kind == RN_QUIC_CLOSE_RESET;
  if (idled && rn_library_neglect(job->cl, job->sent_ns, out))
    return;
  if (why->kind != RN_QUIC_CLOSE_LOCAL || !why->app)
    rn_quic_close_text(why, text, sizeof(text));
  (void)snprintf(out, RN_CLIENT_ERROR_BYTES, "%s%s",
                 job->ops->is_stream ? RN_RPC_CLOSED_TEXT ": " : "", text);
}

void rn_jobs_on_closed(struct rpcnet_client *cl, const struct rn_quic_conn *conn,
                       const struct rn_quic_close *why) {
  /* A server refuses our certificate only after our side of the handshake is complete. The server
   * has not read any call then, except early ones. */
  const bool unread = rn_quic_close_is_alert(why) && !rn_quic_conn_is_confirmed(conn);
  char cause[RN_CLIENT_ERROR_BYTES];
  struct rn_list jobs;
  collect(cl, conn, &jobs);
  while (!rn_list_empty(&jobs)) {
    struct rn_job *job = put_back(&jobs);
    const bool untaken = unread || job->state == RN_JOB_REFUSED ||
                         (why->names_untaken && job->stream_id >= why->untaken_id);
    explain_close(job, why, cause);
    job->conn = NULL;
    if (job->rpc == NULL) {
      lose(job, NULL, untaken && !job->went_early ? RN_SETBACK_UNSENT : RN_SETBACK_LOST, cause);
    } else { /* the user first takes the items that have come */
      free(job->cause);
      job->cause = strdup(cause);
    }
  }
}

/* Whether a job should leave a silent server, which may yet come back. Only an acknowledgement
 * shows that a handler has taken the trait: without the mark, the job would fail elsewhere. */
static bool leaves_silence(const struct rn_job *job, bool may_fail) {
  struct rn_retry counts = job->retry;
  const bool is_unheard = !job->ops->is_stream && !rn_rpc_client_is_acknowledged(job->rpc);
  if (is_unheard && (may_fail || !job->idempotent))
    return may_fail;
  return decide(job, &counts, (struct rn_setback){ .kind = RN_SETBACK_LOST }) != RN_RETRY_NO;
}

bool rn_jobs_divert(struct rpcnet_client *cl, const struct rn_quic_conn *silent, bool may_fail) {
  struct rn_list jobs;
  bool any_remains = false;
  collect(cl, silent, &jobs);
  while (!rn_list_empty(&jobs)) {
    struct rn_job *job = put_back(&jobs);
    if (job->rpc != NULL && leaves_silence(job, may_fail) &&
        (job->choice == NULL || rn_place_other(cl->cluster, job, 0) != NULL))
      lose(job, NULL, RN_SETBACK_LOST, SILENT_TEXT);
    else
      any_remains = true;
  }
  return any_remains;
}
