/* sdk/client/calls.c: the unary calls of librpcnet, as jobs (client/job.h). A call keeps its
 * request to its end, so it can always be sent again. Every call ends in rn_calls_answer, which
 * frees it. */
#include "client/calls.h"

#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "client/marking.h"
#include "util/err.h"

#define SMALL_BYTES 16384u /* a director keeps all of such a request */

void rn_calls_free(struct rn_client_call *c) {
  rn_job_fini(&c->job);
  c->over = true;
  if (c->loans == 0)
    free(c);
}

/* A stream keeps the params until they are acknowledged, which may be after the call's end. */
static void on_params_released(void *call) {
  struct rn_client_call *c = call;
  if (--c->loans == 0 && c->over)
    free(c);
}

/* ---- answers ---- */

/* `done` of a call has returned. */
static void wake_followers(struct rpcnet_client *cl, uint64_t call) {
  pthread_mutex_lock(&cl->lock);
  for (struct rn_list *n = cl->followers.next; n != &cl->followers; n = n->next) {
    struct rn_follower *f = RN_LIST_ENTRY(n, struct rn_follower, node);
    if (f->call == call)
      rn_waiter_wake(&f->waiter);
  }
  pthread_mutex_unlock(&cl->lock);
}

void rn_calls_answer(struct rn_client_call *c, struct rpcnet_answer *a) {
  struct rpcnet_client *cl = c->job.cl;
  struct rn_peer *worker = c->job.choice != NULL ? c->job.peer : NULL;
  if (worker != NULL)
    rn_place_replied(cl->cluster, c->job.choice, a);
  rn_job_end(&c->job, a->status);
  if (worker != NULL)
    a->worker = rn_worker_show(rn_worker_of(worker));
  struct rpcnet_answer *copy = c->done == NULL ? rn_answer_copy(a) : NULL;
  pthread_mutex_lock(&cl->lock);
  /* One `done` runs within another when that closes the client. */
  const uint64_t outer = atomic_load_explicit(&cl->answering, memory_order_relaxed);
  atomic_store_explicit(&cl->answering, c->id, memory_order_relaxed);
  rn_list_remove(&c->all_node);
  rn_list_remove(&c->cancel_node);
  if (c->ask != NULL) {
    c->ask->call = NULL;
    c->ask->answer = copy;
    copy = NULL;
    rn_waiter_wake(&c->ask->waiter);
  }
  pthread_mutex_unlock(&cl->lock);
  rpcnet_answer_free(copy);
  if (c->done != NULL)
    c->done(c->user, a);
  cl->answering = outer;
  if (cl->follower_count > 0)
    wake_followers(cl, c->id);
  rn_calls_free(c);
}

/* Answers the call with what the server has sent. s may be NULL. */
static void call_answered(struct rn_client_call *c, struct rpcnet_answer *a,
                          const struct rn_status *s) {
  if (s == NULL) {
    rn_calls_answer(c, a);
    return;
  }
  void *metadata = NULL;
  if (c->job.choice != NULL)
    rn_place_reported(c->job.cl->cluster, c->job.choice, s);
  if (rn_answer_set_metadata(a, s->fields, &metadata))
    rn_calls_answer(c, a);
  else
    rn_job_fail(&c->job, RN_REASON_CLIENT_NO_MEMORY, "left for the answer");
  free(metadata);
}

static void call_erred(struct rn_client_call *c, const struct rn_rpc_result *r) {
  struct rpcnet_answer a = { .data = r->error,
                             .len = r->error_bytes,
                             .status = RPCNET_ANSWER_ERROR,
                             .may_have_run = rn_job_may_have_run(&c->job),
                             .code = rn_answer_error_code(r->status, r->error, r->error_bytes) };
  if (r->status != NULL) {
    a.details = r->status->details;
    a.details_len = r->status->details_bytes;
  }
  call_answered(c, &a, r->status);
}

static void on_rpc_done(void *user, struct rn_rpc_client_call *rpc, const struct rn_rpc_result *r) {
  struct rn_client_call *c = user;
  if (c->job.rpc != rpc) /* it was given up */
    return;
  c->job.rpc = NULL;
  if (r->err == RN_OK)
    call_answered(c, &(struct rpcnet_answer){ .data = r->data, .len = r->len, .may_have_run = 1 },
                  r->status);
  else if (r->err != RN_ERR_REFUSED)
    rn_job_broke(&c->job, rpc, r);
  else if (!rn_job_takes_error(&c->job, rpc, r->status, r->error, r->error_bytes))
    call_erred(c, r);
}

/* ---- the driver's work ---- */

static void take_started(struct rn_list *started) {
  uint64_t now_ns = 0;
  while (!rn_list_empty(started)) {
    struct rn_client_call *c = RN_LIST_ENTRY(started->next, struct rn_client_call, job.node);
    if (c->job.until_ns == 0) {
      now_ns = now_ns != 0 ? now_ns : rn_client_now();
      c->job.until_ns = now_ns + c->job.span_ns;
    }
    rn_job_admit(&c->job, c->len);
  }
}

bool rn_calls_take(struct rpcnet_client *cl) {
  struct rn_list started, cancelled;
  if (!cl->news)
    return false;
  rn_list_init(&started);
  rn_list_init(&cancelled);
  pthread_mutex_lock(&cl->lock);
  const bool readmits = cl->readmits;
  cl->news = cl->readmits = false;
  rn_list_append(&started, &cl->started);
  const bool any_cancelled = !rn_list_empty(&cl->cancelled);
  rn_list_append(&cancelled, &cl->cancelled);
  pthread_mutex_unlock(&cl->lock);
  if (readmits && cl->io != NULL)
    rn_rpc_client_ask_gates(rn_client_rpc(cl->io));
  take_started(&started);
  while (any_cancelled) {
    /* The lock is for rpcnet_client_cancel, which looks at these nodes. */
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cancelled.next;
    rn_list_remove(n);
    pthread_mutex_unlock(&cl->lock);
    if (n == &cancelled)
      break;
    struct rn_client_call *c = RN_LIST_ENTRY(n, struct rn_client_call, cancel_node);
    rn_job_cancel(&c->job, RN_REASON_CLIENT_CANCELLED);
  }
  return true;
}

static bool gate(void *user, size_t bytes) {
  const struct rn_client_call *c = user;
  return c->job.terms->admit(c->user, bytes) != 0;
}

static bool job_send(struct rn_job *job, struct rn_quic_conn *conn) {
  struct rn_client_call *c = RN_LIST_ENTRY(job, struct rn_client_call, job);
  const struct rn_quic_loan params = { c->params, c->len, on_params_released, c };
  struct rn_context context;
  if (rn_marking_bars(job, conn))
    return true;
  rn_job_context(job, conn, &context);
  if (c->len >
      SMALL_BYTES) /* a worker may then give the call back, although no director keeps it */
    context.has |= RN_HAS(ATTEMPTS);
  c->loans++;
  if (rn_rpc_client_call_with(rn_client_rpc(job->cl->io), conn, c->method, &context, &params, 0,
                              on_rpc_done, c, &job->rpc) != RN_OK)
    return false;
  if (job->terms != NULL && job->terms->admit != NULL)
    rn_rpc_client_gate(job->rpc, gate);
  rn_job_sent(job, conn);
  return true;
}

static bool job_can_replay(const struct rn_job *job) {
  (void)job;
  return true;
}

/* The server gives no credit for the rest of a large request. */
static void job_rewind(struct rn_job *job, struct rn_rpc_client_call *ended) {
  if (ended != NULL && RN_LIST_ENTRY(job, struct rn_client_call, job)->loans > 0)
    rn_rpc_client_abandon(ended);
}

static void job_answer(struct rn_job *job, struct rpcnet_answer *a) {
  struct rn_client_call *c = RN_LIST_ENTRY(job, struct rn_client_call, job);
  if (c->gather != NULL)
    rn_gather_abandon(c);
  rn_calls_answer(c, a);
}

static const struct rn_job_ops job_ops = {
  .send = job_send, .can_replay = job_can_replay, .rewind = job_rewind, .answer = job_answer
};

void rn_calls_end_all(struct rpcnet_client *cl) {
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cl->all.next;
    pthread_mutex_unlock(&cl->lock);
    if (n == &cl->all)
      return;
    struct rn_client_call *c = RN_LIST_ENTRY(n, struct rn_client_call, all_node);
    rn_job_cancel(&c->job, RN_REASON_CLIENT_CLOSED);
  }
}

struct rn_client_call *rn_calls_new(struct rpcnet_client *cl, const char *method,
                                    const void *params, size_t len, uint64_t span_ns) {
  const size_t name_bytes = strlen(method) + 1;
  /* Longer parameters are refused when the call is taken: only their length matters. */
  const size_t kept = len <= cl->options.max_bytes ? len : 0;
  struct rn_client_call *c = malloc(sizeof(*c) + name_bytes + kept);
  if (c == NULL)
    return NULL;
  *c = (struct rn_client_call){ .job.span_ns = span_ns,
                                .len = len,
                                .params = (uint8_t *)c->method + name_bytes };
  memcpy(c->method, method, name_bytes);
  rn_job_init(&c->job, cl, &job_ops, c->method);
  rn_list_init(&c->all_node);
  rn_list_init(&c->cancel_node);
  if (kept > 0)
    memcpy(c->method + name_bytes, params, kept);
  return c;
}
