/* sdk/client/calls.c: calls of librpcnet.
 *
 *   started --take--> QUEUED --send--> SENT --answer--> over
 *                        ^               |
 *                        +---may repeat--+--connection lost, or the server gave it up--> over
 *
 * A call that a draining server has refused has not run. It is queued again, whatever its method.
 * So is one that another director may serve (failover/detour.h), one that went as early data which
 * the server has refused, and one that the server's close names as not taken. cluster/again.c does
 * the like for the refusals of workers.
 *
 * In any state, a call can also end by its timeout, by rpcnet_client_cancel or by
 * rpcnet_client_close. Every call ends in rn_calls_answer, which frees it. */
#include "client/calls.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "quic/close_text.h"
#include "util/err.h"
#include "wire/rpc.h"

#define NS_PER_MS  UINT64_C(1000000)
#define TRIES_MAX  4u
#define OVERDUE_NS (1000 * NS_PER_MS) /* a later timeout names the program */

void rn_calls_free(struct rn_client_call *c) {
  free(c->job.choice);
  free(c->job.terms);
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

/* What an answer says about the worker that was called. */
static enum rn_bal_outcome outcome_of(int32_t status) {
  switch (status) {
  case RPCNET_ANSWER_OK:
  case RPCNET_ANSWER_ERROR:
    return RN_BAL_GOOD;
  case RPCNET_ANSWER_TIMEOUT:
    return RN_BAL_LATE;
  case RPCNET_ANSWER_UNREACHED:
  case RPCNET_ANSWER_LOST:
    return RN_BAL_BAD;
  case RPCNET_ANSWER_CANCELLED:
    return RN_BAL_GIVEN_UP;
  default:
    return RN_BAL_CANCELLED;
  }
}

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
  struct rpcnet_client *cl = c->cl;
  if (a->status != RPCNET_ANSWER_OK && a->code == RPCNET_CODE_OK)
    a->code = rn_answer_code(a->status);
  struct rn_peer *worker = c->job.choice != NULL ? c->job.peer : NULL;
  if (worker != NULL)
    rn_place_replied(cl->cluster, c->job.choice, a);
  rn_job_end(cl, &c->job, outcome_of(a->status));
  if (worker != NULL)
    a->worker = rn_worker_show(rn_worker_of(worker));
  struct rpcnet_answer *copy = c->done == NULL ? rn_answer_copy(a) : NULL;
  if (cl->io != NULL)
    rn_wheel_cancel(rn_quic_wheel(rn_client_quic(cl->io)), &c->timer);
  rn_terms_unwatch(&c->job);
  cl->active -= c->taken;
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

__attribute__((format(printf, 3, 4))) static void
call_fail(struct rn_client_call *c, int32_t status, const char *format, ...) {
  char text[RN_CLIENT_ERROR_BYTES + 256];
  va_list args;
  va_start(args, format);
  const int len = vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  rn_calls_answer(c, &(struct rpcnet_answer){ .data = text,
                                              .len = (size_t)len < sizeof(text) ? (size_t)len
                                                                                : sizeof(text) - 1,
                                              .status = status,
                                              .may_have_run = c->tries > 0 });
}

/* Takes a call back from the connection, if it was sent. */
static void call_recall(struct rn_client_call *c) {
  if (c->rpc != NULL)
    rn_rpc_client_cancel(c->rpc); /* calls on_rpc_done */
  if (c->gather != NULL)
    rn_gather_abandon(c);
}

void rn_calls_cancel(struct rn_client_call *c, const char *why) {
  call_recall(c);
  call_fail(c, RPCNET_ANSWER_CANCELLED, "%s: %s", c->method, why);
}

static void call_again(struct rn_client_call *c) {
  rn_job_leave(c->cl, &c->job, RN_BAL_BAD);
  rn_job_queue(c->cl, &c->job, true);
}

/* ---- sent calls ---- */

static bool may_repeat(const struct rn_client_call *c) {
  return c->job.idempotent && c->tries < TRIES_MAX;
}

/* The server may have run the call, but its answer will not come. counts: a repeat needs room in
 * the budget. */
static void call_lost(struct rn_client_call *c, const char *why, bool counts) {
  struct rpcnet_client *cl = c->cl;
  if (!may_repeat(c))
    call_fail(c, RPCNET_ANSWER_LOST, "%s: there is no answer: %s", c->method, why);
  else if (!counts || rn_budget_take(&cl->budget, rn_quic_now(rn_client_quic(cl->io))) == RN_OK)
    call_again(c);
  else
    call_fail(c, RPCNET_ANSWER_LOST,
              "%s: there is no answer, and too many calls were repeated lately: %s", c->method,
              why);
}

/* For an error of the server. An earlier try may have run, whatever the last one says. */
static bool may_have_run(const struct rn_client_call *c, const struct rn_rpc_result *r) {
  return c->tries > 1 || !((r->status != NULL && (r->status->has & RN_HAS(NOT_RUN)) != 0) ||
                           rn_wire_is_no_workers(r->error, r->error_bytes) ||
                           rn_wire_is_unknown_method(r->error, r->error_bytes, c->method));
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
    rn_place_reported(c->cl->cluster, c->job.choice, s);
  if (rn_answer_set_metadata(a, s->fields, &metadata))
    rn_calls_answer(c, a);
  else
    call_fail(c, RPCNET_ANSWER_LIMIT, "%s: there is no memory left for the answer", c->method);
  free(metadata);
}

static void on_late(struct rn_timer *t);

static void call_erred(struct rn_client_call *c, const struct rn_rpc_result *r) {
  struct rpcnet_answer a = { .data = r->error,
                             .len = r->error_bytes,
                             .status = RPCNET_ANSWER_ERROR,
                             .may_have_run = may_have_run(c, r),
                             .code = rn_answer_error_code(r->status, r->error, r->error_bytes) };
  if (r->status != NULL) {
    a.details = r->status->details;
    a.details_len = r->status->details_bytes;
  }
  /* The server knows our deadline, and may notice it first. Programs get one status for that. */
  if (a.code == RPCNET_CODE_DEADLINE_EXCEEDED && rn_terms_is_due(rn_client_now(), c->until_ns)) {
    c->tries = a.may_have_run != 0 ? c->tries : 0;
    on_late(&c->timer);
  } else {
    call_answered(c, &a, r->status);
  }
}

/* The call goes to another worker. The old one gives no credit for the rest of a large request. */
static void call_moves(struct rn_client_call *c, struct rn_rpc_client_call *rpc,
                       const struct rn_status *s) {
  if ((s->has & RN_HAS(NOT_RUN)) != 0)
    c->tries--;
  if (c->loans > 0)
    rn_rpc_client_abandon(rpc);
}

static void call_refused(struct rn_client_call *c, struct rn_rpc_client_call *rpc,
                         const struct rn_rpc_result *r) {
  if (rn_job_is_passed_on(&c->job, c->conn, r->status, r->error, r->error_bytes, c->until_ns)) {
    c->tries--;
    if (c->loans > 0) /* as in call_moves */
      rn_rpc_client_abandon(rpc);
    call_again(c);
  } else if (rn_wire_is_draining(r->error, r->error_bytes)) {
    c->tries--;
    call_fail(c, RPCNET_ANSWER_UNREACHED, "%s: the server is shutting down%s", c->method,
              c->job.detour.drains > 0 ? ", or the worker that it has chosen" : "");
  } else if (rn_again_takes(c->cl->cluster, &c->job, r->status, r->error, r->error_bytes)) {
    call_moves(c, rpc, r->status);
  } else {
    call_erred(c, r);
  }
}

static void on_rpc_done(void *user, struct rn_rpc_client_call *rpc, const struct rn_rpc_result *r) {
  struct rn_client_call *c = user;
  c->rpc = NULL;
  switch (r->err) {
  case RN_OK:
    call_answered(c, &(struct rpcnet_answer){ .data = r->data, .len = r->len, .may_have_run = 1 },
                  r->status);
    break;
  case RN_ERR_REFUSED:
    call_refused(c, rpc, r);
    break;
  case RN_ERR_AGAIN: /* these come the newest first, so their order stays */
    c->tries--;
    rn_job_unsent(&c->job);
    break;
  case RN_ERR_CANCEL: /* from call_recall, whose caller ends the call */
    break;
  case RN_ERR_CLOSED:
    if (rn_quic_conn_is_ready(c->conn) && rn_terms_is_due(rn_client_now(), c->until_ns)) {
      on_late(&c->timer);
    } else if (rn_quic_conn_is_ready(c->conn)) {
      call_lost(c, "the server gave up the call", true);
    } else {
      rn_list_remove(&c->job.node);
      rn_list_push_back(&c->cl->lost, &c->job.node);
    }
    break;
  case RN_ERR_LIMIT:
    call_fail(c, RPCNET_ANSWER_LIMIT, "%s: there is no memory left for the answer", c->method);
    break;
  case RN_ERR_TOOBIG:
    call_fail(c, RPCNET_ANSWER_TOOBIG, "%s: the answer is longer than the option max_bytes allows",
              c->method);
    break;
  default:
    call_fail(c, RPCNET_ANSWER_LOST, "%s: the server sent an answer that makes no sense",
              c->method);
    break;
  }
}

void rn_calls_on_closed(struct rpcnet_client *cl, const struct rn_quic_conn *conn,
                        const struct rn_quic_close *why) {
  char text[RN_QUIC_CLOSE_TEXT_BYTES];
  char neglect[RN_CLIENT_NEGLECT_BYTES];
  if (why->kind == RN_QUIC_CLOSE_LOCAL && why->app)
    snprintf(
        text, sizeof(text),
        "the server has fallen silent: it may have been started again (see the option silence_ms)");
  else
    rn_quic_close_text(why, text, sizeof(text));
  /* A server refuses our certificate only after our side of the handshake is complete. The server
   * has not read any call then, except early ones. */
  const bool unread = rn_quic_close_is_alert(why) && !rn_quic_conn_is_confirmed(conn);
  while (!rn_list_empty(&cl->lost)) {
    struct rn_client_call *c = RN_LIST_ENTRY(cl->lost.next, struct rn_client_call, job.node);
    const bool untaken = why->names_untaken && c->stream_id >= why->untaken_id;
    if ((unread || untaken) && !c->went_early) {
      c->tries--;
      call_again(c);
    } else {
      const bool idled = why->kind == RN_QUIC_CLOSE_IDLE || why->kind == RN_QUIC_CLOSE_RESET;
      /* Another director takes all calls of a lost one: they are not its own overload. */
      call_lost(c, idled && rn_library_neglect(cl, c->sent_ns, neglect) ? neglect : text,
                c->job.choice != NULL || !rn_directors_stand_in(&cl->directors));
    }
  }
}

void rn_calls_repeat(struct rpcnet_client *cl, const struct rn_quic_conn *conn) {
  struct rn_list calls;
  rn_list_init(&calls);
  pthread_mutex_lock(&cl->lock);
  for (struct rn_list *n = cl->all.next; n != &cl->all; n = n->next) {
    struct rn_client_call *c = RN_LIST_ENTRY(n, struct rn_client_call, all_node);
    if (c->rpc != NULL && c->conn == conn && may_repeat(c))
      rn_list_push_front(&calls, &c->job.node);
  }
  pthread_mutex_unlock(&cl->lock);
  while (!rn_list_empty(&calls)) { /* the newest first, so their order stays */
    struct rn_client_call *c = RN_LIST_ENTRY(calls.next, struct rn_client_call, job.node);
    call_recall(c);
    call_again(c);
  }
}

/* ---- time ---- */

static void on_late(struct rn_timer *t) {
  struct rn_client_call *c = RN_LIST_ENTRY(t, struct rn_client_call, timer);
  const struct rn_dialler *d = &(c->job.peer != NULL ? c->job.peer : &c->cl->server)->dialler;
  char why[RN_CLIENT_ERROR_BYTES], clause[RN_SERVERS_EXCUSE_BYTES];
  const char *excuse = d == &c->cl->server.dialler ? rn_servers_excuse(c->cl, clause) : "";
  const uint64_t now_ns = rn_quic_now(rn_client_quic(c->cl->io));
  const uint64_t overdue_ns = now_ns > c->until_ns ? now_ns - c->until_ns : 0;
  const uint32_t timeout_ms = (uint32_t)((c->span_ns + NS_PER_MS - 1) / NS_PER_MS);
  const char *timer = rn_terms_timer(&c->job, c->span_ns);
  const bool reached = c->tries > 0 || c->job.sent, waited = rn_again_has_waited(c->job.choice);
  if (c->rpc != NULL)
    rn_rpc_client_expire(c->rpc);
  call_recall(c);
  if (overdue_ns > OVERDUE_NS)
    call_fail(c, reached || waited ? RPCNET_ANSWER_TIMEOUT : RPCNET_ANSWER_UNREACHED,
              "%s: there was no answer within %u ms, but the program did not run the client until "
              "%llu ms later%s",
              c->method, timeout_ms, (unsigned long long)(overdue_ns / NS_PER_MS), timer);
  else if (reached)
    call_fail(c, RPCNET_ANSWER_TIMEOUT, "%s: there was no answer within %u ms%s%s", c->method,
              timeout_ms, excuse, timer);
  else if (waited)
    call_fail(c, RPCNET_ANSWER_TIMEOUT, RN_NO_PLACE_IN_TIME, c->method, timeout_ms, timer);
  else if (c->job.peer == NULL)
    call_fail(c, RPCNET_ANSWER_UNREACHED, "no worker was reached within %u ms: %s%s", timeout_ms,
              rn_place_trouble(c->cl->cluster, c->job.choice, why), timer);
  else if (d->state == RN_DIALLER_READY && !rn_peer_is_held(c->job.peer))
    call_fail(c, RPCNET_ANSWER_TIMEOUT,
              "%s: the server did not take more calls at a time within %u ms%s", c->method,
              timeout_ms, timer);
  else
    call_fail(c, RPCNET_ANSWER_UNREACHED, "there was no connection to %s within %u ms%s%s%s%s",
              d->to.where, timeout_ms, d->trouble[0] != '\0' ? ": " : "", d->trouble, excuse,
              timer);
}

/* ---- the driver's work ---- */

void rn_calls_take_one(struct rn_client_call *c) {
  struct rpcnet_client *cl = c->cl;
  const size_t name_bytes = strlen(c->method);
  if (cl->error[0] != '\0') {
    call_fail(c, RPCNET_ANSWER_MISUSE, "%s", cl->error);
  } else if (c->job.choice != NULL && c->job.choice->wrong != NULL) {
    call_fail(c, RPCNET_ANSWER_MISUSE, "%s", c->job.choice->wrong);
  } else if (c->job.terms != NULL && c->job.terms->wrong[0] != '\0') {
    call_fail(c, c->job.terms->wrong_status, "%s: %s", c->method, c->job.terms->wrong);
  } else if (name_bytes == 0 || name_bytes > RN_WIRE_NAME_BYTES_MAX) {
    call_fail(c, RPCNET_ANSWER_MISUSE, "a method's name has 1 to %u bytes",
              (unsigned int)RN_WIRE_NAME_BYTES_MAX);
  } else if (c->len > cl->options.max_bytes) {
    call_fail(c, RPCNET_ANSWER_TOOBIG,
              "%s: %zu bytes of parameters are more than the option max_bytes allows", c->method,
              c->len);
  } else if (cl->active >= cl->options.calls) {
    call_fail(c, RPCNET_ANSWER_LIMIT,
              "%s: %u calls are in progress, and the option calls allows no more", c->method,
              cl->active);
  } else {
    const struct rn_quic *q = rn_client_quic(cl->io);
    c->taken = true;
    cl->dial.early |= c->job.early;
    cl->active++;
    rn_job_begin(cl, &c->job, c->until_ns);
    rn_wheel_set(rn_quic_wheel(q), &c->timer, c->until_ns);
    rn_terms_watch(&c->job, rn_quic_wheel(q), c->until_ns);
    if (c->job.idempotent)
      rn_budget_first(&cl->budget, rn_quic_now(q));
  }
}

static void take_started(struct rn_list *started) {
  uint64_t now_ns = 0;
  while (!rn_list_empty(started)) {
    struct rn_client_call *c = RN_LIST_ENTRY(started->next, struct rn_client_call, job.node);
    if (c->until_ns == 0) {
      now_ns = now_ns != 0 ? now_ns : rn_client_now();
      c->until_ns = now_ns + c->span_ns;
    }
    rn_calls_take_one(c);
  }
}

bool rn_calls_take(struct rpcnet_client *cl) {
  struct rn_list started, cancelled;
  if (!cl->news)
    return false;
  rn_list_init(&started);
  rn_list_init(&cancelled);
  pthread_mutex_lock(&cl->lock);
  cl->news = false;
  rn_list_append(&started, &cl->started);
  const bool any_cancelled = !rn_list_empty(&cl->cancelled);
  rn_list_append(&cancelled, &cl->cancelled);
  pthread_mutex_unlock(&cl->lock);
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
    rn_calls_cancel(c, "the call was cancelled");
  }
  return true;
}

static bool job_send(struct rn_job *job, struct rn_quic_conn *conn) {
  struct rn_client_call *c = RN_LIST_ENTRY(job, struct rn_client_call, job);
  c->conn = conn;
  c->loans++;
  const struct rn_quic_loan params = { c->params, c->len, on_params_released, c };
  const uint64_t now_ns = rn_quic_now(rn_client_quic(c->cl->io));
  struct rn_context context;
  rn_terms_context(job, now_ns, c->until_ns, c->span_ns, &context);
  if (rn_rpc_client_call_with(rn_client_rpc(c->cl->io), conn, c->method, &context, &params, 0,
                              on_rpc_done, c, &c->rpc) != RN_OK)
    return false;
  c->tries++;
  c->stream_id = (uint64_t)rn_rpc_client_stream_id(c->rpc);
  c->sent_ns = now_ns;
  c->went_early = job->early && rn_quic_conn_is_early(conn);
  rn_job_sent(job);
  return true;
}

static void job_fail(struct rn_job *job, int32_t status, const char *text) {
  call_fail(RN_LIST_ENTRY(job, struct rn_client_call, job), status, "%s", text);
}

static void job_cancel(struct rn_job *job, const char *why) {
  rn_calls_cancel(RN_LIST_ENTRY(job, struct rn_client_call, job), why);
}

static const struct rn_job_ops job_ops = { .send = job_send,
                                           .fail = job_fail,
                                           .cancel = job_cancel };

void rn_calls_end_all(struct rpcnet_client *cl) {
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cl->all.next;
    pthread_mutex_unlock(&cl->lock);
    if (n == &cl->all)
      return;
    struct rn_client_call *c = RN_LIST_ENTRY(n, struct rn_client_call, all_node);
    rn_calls_cancel(c, "the client was closed");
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
  *c = (struct rn_client_call){ .job.ops = &job_ops,
                                .cl = cl,
                                .span_ns = span_ns,
                                .len = len,
                                .params = (uint8_t *)c->method + name_bytes };
  rn_list_init(&c->job.node);
  rn_list_init(&c->all_node);
  rn_list_init(&c->cancel_node);
  rn_timer_init(&c->timer, on_late);
  memcpy(c->method, method, name_bytes);
  if (kept > 0)
    memcpy(c->method + name_bytes, params, kept);
  return c;
}
