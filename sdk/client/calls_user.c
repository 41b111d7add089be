/* sdk/client/calls_user.c: starts, awaits and cancels calls, in any thread. calls.c drives them. */
#include "client/calls.h"

#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "sys/clock.h"

#define TIMEOUT_DEFAULT_MS 30000u
/* After the call's timeout, a waiting thread waits this long twice, and then gives up. The whole
 * program may have been stopped during the first wait. */
#define STUCK_NS (500 * RN_NS_PER_MS)

enum mark { MARK_IDEMPOTENT = 1, MARK_EARLY = 2 };

/* A method of rpcnet_client_idempotent or rpcnet_client_early. */
struct rn_name {
  struct rn_name *next;
  enum mark mark;
  char text[];
};

/* Bits of enum mark. */
static unsigned marks_of(const struct rpcnet_client *cl, const char *method) {
  unsigned marks = 0;
  for (const struct rn_name *n = cl->marked; n != NULL; n = n->next)
    marks |= strcmp(n->text, method) == 0 ? n->mark : 0u;
  return marks;
}

bool rn_calls_is_idempotent(const struct rpcnet_client *cl, const char *method) {
  return (marks_of(cl, method) & MARK_IDEMPOTENT) != 0;
}

static int mark_method(struct rpcnet_client *cl, const char *method, enum mark mark) {
  const size_t bytes = strlen(method) + 1;
  struct rn_name *n = rn_library_refusal(cl, false) == NULL ? malloc(sizeof(*n) + bytes) : NULL;
  if (n == NULL)
    return RPCNET_ERROR;
  memcpy(n->text, method, bytes);
  n->mark = mark;
  pthread_mutex_lock(&cl->lock);
  if ((marks_of(cl, method) & mark) == 0) {
    n->next = cl->marked;
    cl->marked = n;
  } else {
    free(n);
  }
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

/* Gives the call to the driver, with the lock held. */
static uint64_t call_start(struct rn_client_call *c) {
  struct rpcnet_client *cl = c->job.cl;
  const uint64_t id = ++cl->next_id;
  c->id = id;
  /* Calls that callbacks start share one look at the clock, in rn_calls_take. */
  if (!rn_turn_is_mine(cl))
    c->job.until_ns = rn_client_now() + c->job.span_ns;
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
  struct rn_client_call *c =
      rn_calls_new(cl, r->method, r->params, r->len, rn_terms_span_ns(r->timeout_ms));
  if (c == NULL)
    return NULL;
  if ((r->options == NULL || rn_terms_new(r->options, &c->job.terms, &c->job.span_ns)) &&
      rn_choice_new(cl, r, &c->job.choice)) {
    c->job.span_ns = c->job.span_ns != 0 ? c->job.span_ns : TIMEOUT_DEFAULT_MS * RN_NS_PER_MS;
    c->job.is_named = r->timeout_ms != 0;
    return c;
  }
  rn_calls_free(c);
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
    rn_calls_free(c);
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
    rn_turn_await(cl, &ask.waiter, c->job.until_ns + STUCK_NS);
    if (ask.call != NULL)
      rn_turn_await(cl, &ask.waiter, rn_client_now() + STUCK_NS);
    if (ask.call != NULL) /* the thread that has the turn is stuck in a user's function */
      ask.call->ask = NULL;
  } else {
    rn_calls_free(c);
    ask.answer = rn_answer_text(RPCNET_ANSWER_CANCELLED, "the client is being closed");
  }
  rn_library_leave(cl);
  if (ask.answer != NULL)
    return ask.answer;
  const char *stuck = rn_reason_text(RN_REASON_CLIENT_STUCK);
  return rn_answer_copy(&(struct rpcnet_answer){ .data = stuck,
                                                 .len = strlen(stuck),
                                                 .status = RPCNET_ANSWER_TIMEOUT,
                                                 .may_have_run = 1,
                                                 .code = RPCNET_CODE_DEADLINE_EXCEEDED });
}

uint64_t rpcnet_client_start(struct rpcnet_client *cl, const char *method, const void *params,
                             size_t len, uint32_t timeout_ms, rpcnet_done *done, void *user) {
  const struct rn_request r = { RN_TO_ANY, NULL, method, params, len, timeout_ms, NULL };
  return rn_calls_start(cl, &r, done, user);
}

struct rpcnet_answer *rpcnet_client_call(struct rpcnet_client *cl, const char *method,
                                         const void *params, size_t len, uint32_t timeout_ms) {
  const struct rn_request r = { RN_TO_ANY, NULL, method, params, len, timeout_ms, NULL };
  return rn_calls_await(cl, &r);
}

uint64_t rpcnet_client_start_with(struct rpcnet_client *cl, const char *method, const void *params,
                                  size_t len, const struct rpcnet_call_options *options,
                                  rpcnet_done *done, void *user) {
  struct rn_options o;
  const struct rn_request r = rn_request_with(RN_TO_ANY, method, params, len, options, &o);
  return rn_calls_start(cl, &r, done, user);
}

struct rpcnet_answer *rpcnet_client_call_with(struct rpcnet_client *cl, const char *method,
                                              const void *params, size_t len,
                                              const struct rpcnet_call_options *options) {
  struct rn_options o;
  const struct rn_request r = rn_request_with(RN_TO_ANY, method, params, len, options, &o);
  return rn_calls_await(cl, &r);
}

/* With the lock held. NULL: the call has its answer. Linear search, the newest first: an index
 * would also cost time for calls that nobody looks for. */
static struct rn_client_call *find_call(struct rpcnet_client *cl, uint64_t id) {
  for (struct rn_list *n = cl->all.prev; n != &cl->all; n = n->prev) {
    struct rn_client_call *c = RN_LIST_ENTRY(n, struct rn_client_call, all_node);
    if (c->id == id)
      return c;
  }
  return NULL;
}

int rpcnet_client_wait(struct rpcnet_client *cl, uint64_t call, uint32_t wait_ms) {
  if (rn_library_refusal(cl, false) != NULL)
    return RPCNET_ERROR;
  struct rn_follower f = { .call = call };
  rn_waiter_init(&f.waiter);
  rn_library_enter(cl);
  rn_list_push_back(&cl->followers, &f.node);
  cl->follower_count++;
  const bool over = call == 0 || (find_call(cl, call) == NULL && cl->answering != call);
  if (!over && !rn_turn_is_mine(cl))
    rn_turn_await(cl, &f.waiter, rn_client_now() + wait_ms * RN_NS_PER_MS);
  cl->follower_count--;
  rn_list_remove(&f.node);
  rn_library_leave(cl);
  return over || f.waiter.woken ? RPCNET_OK : RPCNET_AGAIN;
}

void rpcnet_client_readmit(struct rpcnet_client *cl) {
  if (rn_library_refusal(cl, false) != NULL)
    return;
  rn_library_enter(cl);
  cl->readmits = true;
  rn_turn_poke(cl);
  rn_library_leave(cl);
}

void rpcnet_client_reconnect(struct rpcnet_client *cl) {
  if (rn_library_refusal(cl, false) != NULL)
    return;
  rn_library_enter(cl);
  cl->dial.era++;
  rn_turn_poke(cl);
  rn_library_leave(cl);
}

int rpcnet_client_cancel(struct rpcnet_client *cl, uint64_t call) {
  if (rn_library_refusal(cl, false) != NULL)
    return RPCNET_CLOSED;
  rn_library_enter(cl);
  struct rn_client_call *c = find_call(cl, call);
  const bool found = c != NULL;
  if (found && rn_list_empty(&c->cancel_node)) {
    rn_list_push_back(&cl->cancelled, &c->cancel_node);
    rn_turn_poke(cl);
    rn_turn_visit(cl, 0);
  }
  rn_library_leave(cl);
  return found ? RPCNET_OK : RPCNET_CLOSED;
}
