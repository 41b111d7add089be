/* sdk/client/peer.c */
#include "client/peer.h"

void rn_peer_init(struct rn_peer *p, struct rn_dial_env *env, const struct rn_dial_to *to) {
  rn_dialler_init(&p->dialler, env, to);
  rn_list_init(&p->queued);
  rn_list_init(&p->detoured);
  p->sent = p->passed = 0;
  p->is_vetted = p->may_have_claims = false;
  p->directors = NULL;
}

/* If the dial fails, nobody knows whether an early job has run. That must not keep it from another
 * server that would have answered. */
static bool may_go_early(const struct rn_peer *p, const struct rn_job *job) {
  return job->early && (job->idempotent || (job->choice == NULL && p->dialler.addr_count == 1));
}

/* A server that owes the client an answer may fall silent, as one with calls may. */
static void watch(struct rn_peer *p) {
  rn_dialler_watch(&p->dialler, p->sent > 0 || p->may_have_claims ||
                                    (!rn_list_empty(&p->queued) && rn_peer_is_held(p)));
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
  const bool early =
      conn == NULL && !rn_list_empty(&p->queued) && p->dialler.era == p->dialler.env->era;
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
  watch(p);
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
    rn_job_fail_as(job, RN_REASON_CLIENT_UNREACHABLE, "%s", p->dialler.trouble);
  }
  return any;
}

void rn_peer_relieved(struct rn_peer *p) {
  p->dialler.awaited &= !rn_list_empty(&p->queued);
  watch(p);
}
