/* client/calls.c: calls of librpcnet.
 *
 *   started --take--> QUEUED --send--> SENT --answer--> over
 *                        ^               |
 *                        +---may repeat--+--connection lost, or the server gave it up--> over
 *
 * A call that a draining server has refused has not run. It is queued again, whatever its method.
 * So is a call that went as early data, which the server has refused, and one that the server's
 * close names as not taken.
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

#define NS_PER_MS          UINT64_C(1000000)
#define TIMEOUT_DEFAULT_MS 30000u
#define TIMEOUT_MOST_MS    86400000u
#define TRIES_MAX          4u
#define OVERDUE_NS         (1000 * NS_PER_MS) /* a later timeout names the program */
/* After the call's timeout, a waiting thread waits this long twice, and then gives up. The whole
 * program may have been stopped during the first wait. */
#define STUCK_NS (500 * NS_PER_MS)

enum mark { MARK_IDEMPOTENT = 1, MARK_EARLY = 2 };

/* A method of rpcnet_client_idempotent or rpcnet_client_early. */
struct rn_name {
  struct rn_name *next;
  enum mark mark;
  char text[];
};

static void call_free(struct rn_client_call *c) {
  free(c->job.choice);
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
  default:
    return RN_BAL_CANCELLED;
  }
}

void rn_calls_answer(struct rn_client_call *c, struct rpcnet_answer *a) {
  struct rpcnet_client *cl = c->cl;
  struct rn_peer *worker = c->job.choice != NULL ? c->job.peer : NULL;
  if (worker != NULL)
    rn_place_replied(cl->cluster, c->job.choice, a);
  rn_job_leave(cl, &c->job, outcome_of(a->status));
  if (worker != NULL)
    a->worker = rn_worker_show(rn_worker_of(worker));
  struct rpcnet_answer *copy = c->done == NULL ? rn_answer_copy(a) : NULL;
  if (cl->io != NULL)
    rn_wheel_cancel(rn_quic_wheel(rn_client_quic(cl->io)), &c->timer);
  cl->active -= c->taken;
  pthread_mutex_lock(&cl->lock);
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
  call_free(c);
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

/* The server may have run the call, but its answer will not come. */
static void call_lost(struct rn_client_call *c, const char *why) {
  struct rpcnet_client *cl = c->cl;
  if (!c->job.idempotent || c->tries >= TRIES_MAX)
    call_fail(c, RPCNET_ANSWER_LOST, "%s: there is no answer: %s", c->method, why);
  else if (rn_budget_take(&cl->budget, rn_quic_now(rn_client_quic(cl->io))) == RN_OK)
    call_again(c);
  else
    call_fail(c, RPCNET_ANSWER_LOST,
              "%s: there is no answer, and too many calls were repeated lately: %s", c->method,
              why);
}

/* The server drains, and has not run the call. The dialler's pauses keep this from going round at
 * full speed. */
static void call_refused(struct rn_client_call *c) {
  c->tries--;
  if (rn_dialler_leave(&c->job.peer->dialler, c->conn))
    call_again(c);
  else
    call_fail(c, RPCNET_ANSWER_UNREACHED, "%s: the server is shutting down", c->method);
}

/* For an error of the server. An earlier try may have run, whatever the last one says. */
static bool may_have_run(const struct rn_client_call *c, const struct rn_rpc_result *r) {
  return c->tries > 1 || !(rn_wire_is_no_workers(r->error, r->error_bytes) ||
                           rn_wire_is_unknown_method(r->error, r->error_bytes, c->method));
}

static void on_rpc_done(void *user, struct rn_rpc_client_call *rpc, const struct rn_rpc_result *r) {
  struct rn_client_call *c = user;
  (void)rpc;
  c->rpc = NULL;
  switch (r->err) {
  case RN_OK:
    rn_calls_answer(c,
                    &(struct rpcnet_answer){ .data = r->data, .len = r->len, .may_have_run = 1 });
    break;
  case RN_ERR_REFUSED:
    if (rn_wire_is_draining(r->error, r->error_bytes)) {
      call_refused(c);
      break;
    }
    rn_calls_answer(c, &(struct rpcnet_answer){ .data = r->error,
                                                .len = r->error_bytes,
                                                .status = RPCNET_ANSWER_ERROR,
                                                .may_have_run = may_have_run(c, r) });
    break;
  case RN_ERR_AGAIN: /* these come the newest first, so their order stays */
    c->tries--;
    rn_job_unsent(&c->job);
    break;
  case RN_ERR_CANCEL: /* from call_recall, whose caller ends the call */
    break;
  case RN_ERR_CLOSED:
    if (rn_quic_conn_is_ready(c->conn)) {
      call_lost(c, "the server gave up the call");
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
    snprintf(text, sizeof(text), "the server has fallen silent: it may have been started again");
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
      call_lost(c, idled && rn_library_neglect(cl, c->sent_ns, neglect) ? neglect : text);
    }
  }
}

/* ---- time ---- */

static void on_late(struct rn_timer *t) {
  struct rn_client_call *c = RN_LIST_ENTRY(t, struct rn_client_call, timer);
  const struct rn_dialler *d = &(c->job.peer != NULL ? c->job.peer : &c->cl->server)->dialler;
  char why[RN_CLIENT_ERROR_BYTES];
  const uint64_t overdue_ns = rn_quic_now(rn_client_quic(c->cl->io)) - c->until_ns;
  call_recall(c);
  if (overdue_ns > OVERDUE_NS)
    call_fail(c, c->tries > 0 ? RPCNET_ANSWER_TIMEOUT : RPCNET_ANSWER_UNREACHED,
              "%s: there was no answer within %u ms, but the program did not run the client until "
              "%llu ms later",
              c->method, c->timeout_ms, (unsigned long long)(overdue_ns / NS_PER_MS));
  else if (c->tries > 0)
    call_fail(c, RPCNET_ANSWER_TIMEOUT, "%s: there was no answer within %u ms", c->method,
              c->timeout_ms);
  else if (c->job.peer == NULL)
    call_fail(c, RPCNET_ANSWER_UNREACHED, "no worker was reached within %u ms: %s", c->timeout_ms,
              rn_place_trouble(c->cl->cluster, c->job.choice, why));
  else if (d->state == RN_DIALLER_READY)
    call_fail(c, RPCNET_ANSWER_TIMEOUT,
              "%s: the server did not take more calls at a time within %u ms", c->method,
              c->timeout_ms);
  else
    call_fail(c, RPCNET_ANSWER_UNREACHED, "there was no connection to %s within %u ms%s%s",
              d->to.where, c->timeout_ms, d->trouble[0] != '\0' ? ": " : "", d->trouble);
}

/* ---- the driver's work ---- */

void rn_calls_take_one(struct rn_client_call *c) {
  struct rpcnet_client *cl = c->cl;
  const size_t name_bytes = strlen(c->method);
  if (cl->error[0] != '\0') {
    call_fail(c, RPCNET_ANSWER_MISUSE, "%s", cl->error);
  } else if (c->job.choice != NULL && c->job.choice->wrong != NULL) {
    call_fail(c, RPCNET_ANSWER_MISUSE, "%s", c->job.choice->wrong);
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
    rn_job_queue(cl, &c->job, false);
    rn_wheel_set(rn_quic_wheel(q), &c->timer, c->until_ns);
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
      c->until_ns = now_ns + c->timeout_ms * NS_PER_MS;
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
  if (rn_rpc_client_call_lent(rn_client_rpc(c->cl->io), conn, c->method, &params, 0, on_rpc_done, c,
                              &c->rpc) != RN_OK)
    return false;
  c->tries++;
  c->stream_id = (uint64_t)rn_rpc_client_stream_id(c->rpc);
  c->sent_ns = rn_quic_now(rn_client_quic(c->cl->io));
  c->went_early = job->early && rn_quic_conn_is_early(conn);
  rn_job_sent(job);
  return true;
}

static void job_fail(struct rn_job *job, int32_t status, const char *text) {
  call_fail(RN_LIST_ENTRY(job, struct rn_client_call, job), status, "%s", text);
}

static const struct rn_job_ops job_ops = { .send = job_send, .fail = job_fail };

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

/* ---- from any thread ---- */

/* Bits of enum mark. */
static unsigned marks_of(const struct rpcnet_client *cl, const char *method) {
  unsigned marks = 0;
  for (const struct rn_name *n = cl->marked; n != NULL; n = n->next)
    marks |= strcmp(n->text, method) == 0 ? n->mark : 0u;
  return marks;
}

static int mark_method(struct rpcnet_client *cl, const char *method, enum mark mark) {
  const size_t bytes = strlen(method) + 1;
  struct rn_name *n = rn_library_refusal(cl, false) == NULL ? malloc(sizeof(*n) + bytes) : NULL;
  if (n == NULL)
    return RPCNET_ERROR;
  memcpy(n->text, method, bytes);
  n->mark = mark;
  pthread_mutex_lock(&cl->lock);
  n->next = cl->marked;
  cl->marked = n;
  pthread_mutex_unlock(&cl->lock);
  return RPCNET_OK;
}

int rpcnet_client_idempotent(struct rpcnet_client *cl, const char *method) {
  return mark_method(cl, method, MARK_IDEMPOTENT);
}

int rpcnet_client_early(struct rpcnet_client *cl, const char *method) {
  return mark_method(cl, method, MARK_EARLY);
}

void rn_calls_forget_names(struct rpcnet_client *cl) {
  while (cl->marked != NULL) {
    struct rn_name *n = cl->marked;
    cl->marked = n->next;
    free(n);
  }
}

struct rn_client_call *rn_calls_new(struct rpcnet_client *cl, const char *method,
                                    const void *params, size_t len, uint32_t timeout_ms) {
  const size_t name_bytes = strlen(method) + 1;
  if (timeout_ms == 0)
    timeout_ms = TIMEOUT_DEFAULT_MS;
  if (timeout_ms > TIMEOUT_MOST_MS)
    timeout_ms = TIMEOUT_MOST_MS;
  /* Longer parameters are refused when the call is taken: only their length matters. */
  const size_t kept = len <= cl->options.max_bytes ? len : 0;
  struct rn_client_call *c = malloc(sizeof(*c) + name_bytes + kept);
  if (c == NULL)
    return NULL;
  *c = (struct rn_client_call){ .job.ops = &job_ops,
                                .cl = cl,
                                .timeout_ms = timeout_ms,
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

/* Gives the call to the driver, with the lock held. */
static uint64_t call_start(struct rn_client_call *c) {
  struct rpcnet_client *cl = c->cl;
  const uint64_t id = ++cl->next_id;
  c->id = id;
  /* Calls that callbacks start share one look at the clock, in rn_calls_take. */
  if (!rn_turn_is_mine(cl))
    c->until_ns = rn_client_now() + c->timeout_ms * NS_PER_MS;
  const unsigned marks = marks_of(cl, c->method);
  c->job.idempotent = (marks & MARK_IDEMPOTENT) != 0;
  c->job.early = (marks & MARK_EARLY) != 0;
  rn_list_push_back(&cl->all, &c->all_node);
  rn_list_push_back(&cl->started, &c->job.node);
  rn_turn_poke(cl);
  return id;
}

/* NULL: no memory. */
static struct rn_client_call *call_of(struct rpcnet_client *cl, const struct rn_request *r) {
  struct rn_client_call *c = rn_calls_new(cl, r->method, r->params, r->len, r->timeout_ms);
  if (c == NULL || rn_choice_new(cl, r, &c->job.choice))
    return c;
  free(c);
  return NULL;
}

uint64_t rn_calls_start(struct rpcnet_client *cl, const struct rn_request *r, rpcnet_done *done,
                        void *user) {
  struct rn_client_call *c = rn_library_refusal(cl, false) == NULL ? call_of(cl, r) : NULL;
  if (c == NULL)
    return 0;
  c->done = done;
  c->user = user;
  pthread_mutex_lock(&cl->lock);
  const uint64_t id = !cl->closing ? call_start(c) : 0;
  pthread_mutex_unlock(&cl->lock);
  if (id == 0)
    call_free(c);
  return id;
}

struct rpcnet_answer *rn_calls_await(struct rpcnet_client *cl, const struct rn_request *r) {
  const char *refusal = rn_library_refusal(cl, true);
  if (refusal != NULL)
    return rn_answer_text(RPCNET_ANSWER_MISUSE, refusal);
  struct rn_client_call *c = call_of(cl, r);
  if (c == NULL)
    return rn_answer_text(RPCNET_ANSWER_LIMIT, "there is no memory for the call");
  struct rn_ask ask = { .call = c };
  rn_waiter_init(&ask.waiter);
  c->ask = &ask;
  rn_library_enter(cl);
  if (!cl->closing) {
    (void)call_start(c);
    rn_turn_await(cl, &ask.waiter, c->until_ns + STUCK_NS);
    if (ask.call != NULL)
      rn_turn_await(cl, &ask.waiter, rn_client_now() + STUCK_NS);
    if (ask.call != NULL) /* the thread that has the turn is stuck in a user's function */
      ask.call->ask = NULL;
  } else {
    call_free(c);
    ask.answer = rn_answer_text(RPCNET_ANSWER_CANCELLED, "the client is being closed");
  }
  rn_library_leave(cl);
  if (ask.answer != NULL)
    return ask.answer;
  static const char stuck[] =
      "the thread that drives the client is busy in a function of the program";
  return rn_answer_copy(&(struct rpcnet_answer){ .data = stuck,
                                                 .len = sizeof(stuck) - 1,
                                                 .status = RPCNET_ANSWER_TIMEOUT,
                                                 .may_have_run = 1 });
}

uint64_t rpcnet_client_start(struct rpcnet_client *cl, const char *method, const void *params,
                             size_t len, uint32_t timeout_ms, rpcnet_done *done, void *user) {
  const struct rn_request r = { RN_TO_ANY, NULL, method, params, len, timeout_ms };
  return rn_calls_start(cl, &r, done, user);
}

struct rpcnet_answer *rpcnet_client_call(struct rpcnet_client *cl, const char *method,
                                         const void *params, size_t len, uint32_t timeout_ms) {
  const struct rn_request r = { RN_TO_ANY, NULL, method, params, len, timeout_ms };
  return rn_calls_await(cl, &r);
}

int rpcnet_client_cancel(struct rpcnet_client *cl, uint64_t call) {
  if (rn_library_refusal(cl, false) != NULL)
    return RPCNET_CLOSED;
  rn_library_enter(cl);
  /* Linear search, the newest first. An index would also cost time for calls that are never
   * cancelled. */
  struct rn_list *n = cl->all.prev;
  while (n != &cl->all && RN_LIST_ENTRY(n, struct rn_client_call, all_node)->id != call)
    n = n->prev;
  const bool found = n != &cl->all;
  struct rn_client_call *c = RN_LIST_ENTRY(n, struct rn_client_call, all_node);
  if (found && rn_list_empty(&c->cancel_node)) {
    rn_list_push_back(&cl->cancelled, &c->cancel_node);
    rn_turn_poke(cl);
    rn_turn_visit(cl, 0);
  }
  rn_library_leave(cl);
  return found ? RPCNET_OK : RPCNET_CLOSED;
}
