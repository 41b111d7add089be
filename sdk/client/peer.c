/* sdk/client/peer.c */
#include "client/peer.h"

#include "client/cluster/cluster.h"
#include "client/library.h"
#include "wire/rpc.h"

void rn_peer_init(struct rn_peer *p, struct rn_dial_env *env, const struct rn_dial_to *to) {
  rn_dialler_init(&p->dialler, env, to);
  rn_list_init(&p->queued);
  rn_list_init(&p->detoured);
  p->sent = p->passed = 0;
  p->is_vetted = false;
  p->directors = NULL;
}

/* If the dial fails, nobody knows whether an early job has run. That must not keep it from another
 * server that would have answered. */
static bool may_go_early(const struct rn_peer *p, const struct rn_job *job) {
  return job->early && (job->idempotent || (job->choice == NULL && p->dialler.addr_count == 1));
}

/* A server that owes the client an answer may fall silent, as one with calls may. */
static void watch(struct rn_peer *p) {
  rn_dialler_watch(&p->dialler, p->sent > 0 || (!rn_list_empty(&p->queued) && rn_peer_is_held(p)));
}

/* Sending may run a function of the user, which may end any job. */
static bool send_detoured(struct rn_peer *p) {
  struct rn_list unseen;
  bool any = false;
  rn_list_init(&unseen);
  rn_list_append(&unseen, &p->detoured);
  while (!rn_list_empty(&unseen)) {
    struct rn_job *job = RN_LIST_ENTRY(unseen.next, struct rn_job, node);
    const enum rn_role role = rn_directors_place(p->directors, &job->detour);
    struct rn_quic_conn *spare = role == RN_SPARE ? p->directors->spare.conn : NULL;
    any |= role != RN_ROLES;
    if (spare != NULL && job->ops->send(job, spare))
      continue;
    rn_list_remove(&job->node);
    rn_list_push_back(role == RN_ROLES ? &p->detoured : &p->queued, &job->node);
    if (role == RN_SPARE)
      job->detour.state = RN_DETOUR_NONE;
  }
  return any;
}

bool rn_peer_send(struct rn_peer *p) {
  bool any = !rn_list_empty(&p->detoured) && send_detoured(p);
  struct rn_quic_conn *conn = NULL;
  if (!rn_list_empty(&p->queued)) {
    rn_dialler_verify(&p->dialler);
    conn = rn_dialler_get(&p->dialler);
    if (rn_peer_is_held(p)) {
      p->dialler.awaited = false;
      watch(p);
      return any;
    }
  }
  const bool early = conn == NULL && !rn_list_empty(&p->queued);
  if (early)
    conn = rn_dialler_get_early(&p->dialler);
  while (conn != NULL && !rn_list_empty(&p->queued)) {
    struct rn_job *job = RN_LIST_ENTRY(p->queued.next, struct rn_job, node);
    if ((early && !may_go_early(p, job)) || !job->ops->send(job, conn))
      break;
    p->dialler.persists |= early && !job->idempotent;
    any = true;
  }
  p->dialler.awaited = early && !rn_list_empty(&p->queued);
  rn_dialler_watch(&p->dialler, p->sent > 0);
  return any;
}

/* NULL: no job is on a connection in its handshake. */
static struct rn_quic_conn *early_with_jobs(const struct rn_peer *p) {
  struct rn_quic_conn *conn = p->sent > 0 ? rn_dialler_get_early(&p->dialler) : NULL;
  return conn != NULL && rn_quic_conn_stream_count(conn) > 0 ? conn : NULL;
}

bool rn_peer_is_wanted(const struct rn_peer *p) {
  return !rn_list_empty(&p->queued) || early_with_jobs(p) != NULL;
}

bool rn_peer_has_early(const struct rn_peer *p) { return early_with_jobs(p) != NULL; }

void rn_peer_recall_early(struct rn_peer *p) {
  struct rn_quic_conn *conn = early_with_jobs(p);
  if (conn != NULL)
    rn_quic_conn_close(conn, 0);
}

bool rn_peer_is_hopeless(const struct rn_peer *p) {
  return p->dialler.hopeless && p->dialler.state == RN_DIALLER_PAUSED &&
         (p->directors == NULL || !rn_failover_has_hope(&p->directors->machine));
}

bool rn_peer_fail_all(const struct rn_peer *p, struct rn_list *queue) {
  const bool any = !rn_list_empty(queue);
  while (!rn_list_empty(queue)) {
    struct rn_job *job = RN_LIST_ENTRY(queue->next, struct rn_job, node);
    job->ops->fail(job, RPCNET_ANSWER_UNREACHED, p->dialler.trouble);
  }
  return any;
}

void rn_job_queue(struct rpcnet_client *cl, struct rn_job *job, bool first) {
  struct rn_list *queue = job->choice != NULL ? &cl->cluster->unplaced : &cl->server.queued;
  job->peer = job->choice != NULL ? NULL : &cl->server;
  rn_list_remove(&job->node);
  if (job->detour.state == RN_DETOUR_AT_SPARE)
    job->detour.state = RN_DETOUR_NONE;
  if (job->detour.state != RN_DETOUR_NONE)
    rn_list_push_back(&cl->server.detoured, &job->node);
  else if (first)
    rn_list_push_front(queue, &job->node);
  else
    rn_list_push_back(queue, &job->node);
}

void rn_job_begin(struct rpcnet_client *cl, struct rn_job *job, uint64_t until_ns) {
  if (job->choice != NULL) {
    job->choice->since_ns = rn_cluster_client_now(cl->cluster);
    job->choice->until_ns = until_ns;
  }
  rn_job_queue(cl, job, false);
}

void rn_job_sent(struct rn_job *job) {
  rn_list_remove(&job->node);
  job->sent = true;
  job->peer->sent++;
}

void rn_job_unsent(struct rn_job *job) {
  job->sent = false;
  job->peer->sent--;
  rn_list_push_front(&job->peer->queued, &job->node);
}

/* Whether the error is one of enum rn_refusal. Without a code, only the text of a drain proves it.
 * A handler on an older worker may pass on any other text after it has done its work. */
static bool read_refusal(const struct rn_status *status, const char *text, size_t len,
                         enum rn_refusal *why) {
  const bool has_code = status != NULL && (status->has & RN_HAS(CODE)) != 0;
  *why = rn_wire_is_draining(text, len) ? RN_REFUSAL_DRAINS : RN_REFUSAL_NO_WORKER;
  if (*why == RN_REFUSAL_DRAINS || !has_code)
    return *why == RN_REFUSAL_DRAINS;
  if ((status->has & RN_HAS(NOT_RUN)) == 0)
    return false;
  if (status->code == RPCNET_CODE_UNAVAILABLE) /* overload must not spread to the spare */
    return !rn_wire_is_overloaded(text, len);
  *why = RN_REFUSAL_NO_METHOD;
  return status->code == RPCNET_CODE_UNIMPLEMENTED || status->code == RPCNET_CODE_PERMISSION_DENIED;
}

bool rn_job_is_passed_on(struct rn_job *job, struct rn_quic_conn *conn,
                         const struct rn_status *status, const char *text, size_t len,
                         uint64_t until_ns) {
  struct rn_directors *directors = job->peer->directors;
  enum rn_refusal why;
  if (directors == NULL)
    return rn_wire_is_draining(text, len) && rn_dialler_leave(&job->peer->dialler, conn);
  if (read_refusal(status, text, len, &why))
    return rn_directors_refused(directors, &job->detour, conn, why, until_ns);
  if (status != NULL && status->code == RPCNET_CODE_UNAVAILABLE) {
    job->detour.state = RN_DETOUR_NONE; /* this is no reason to move to the spare */
    rn_directors_suspect(directors);
  }
  return false;
}

void rn_job_leave(struct rpcnet_client *cl, struct rn_job *job, enum rn_bal_outcome outcome) {
  rn_list_remove(&job->node);
  if (job->peer == NULL)
    return;
  job->peer->sent -= job->sent;
  job->peer->dialler.awaited &= !rn_list_empty(&job->peer->queued);
  watch(job->peer);
  if (job->choice != NULL)
    rn_place_undo(cl->cluster, job, outcome);
  job->peer = NULL;
  job->sent = false;
}

void rn_job_end(struct rpcnet_client *cl, struct rn_job *job, enum rn_bal_outcome outcome) {
  if (outcome == RN_BAL_GOOD && job->detour.state == RN_DETOUR_AT_SPARE)
    rn_directors_served(&cl->directors, &job->detour);
  else if ((outcome == RN_BAL_LATE || outcome == RN_BAL_BAD) && job->sent && job->choice == NULL)
    rn_directors_suspect(&cl->directors);
  rn_job_leave(cl, job, outcome);
  if (job->choice != NULL && job->choice->again != NULL)
    rn_again_end(job->choice, outcome == RN_BAL_GOOD);
}
