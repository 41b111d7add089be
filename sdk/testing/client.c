/* sdk/testing/client.c: the functions of include/rpcnet/client.h, for calls that stay in the
 * process. */
#include "testing/testing.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sys/clock.h"
#include "sys/event.h"
#include "util/err.h"

#define NO_CLIENT "there is no client, or it is closed"
#define CALL_NS   (30 * RN_NS_PER_S) /* the time of a call whose options set none */

static struct rpcnet_answer *misuse(const char *text) {
  return rn_answer_text(RPCNET_ANSWER_MISUSE, text);
}

/* ---- functions of the user ---- */

static bool in_callback(const struct rpcnet_client *cl) {
  return cl != NULL && cl->telling && pthread_equal(cl->teller, pthread_self());
}

static void await_callbacks(const struct rpcnet_client *cl) {
  while (cl != NULL && cl->telling && !in_callback(cl))
    (void)rn_test_sleep(UINT64_MAX);
}

static void call_due(struct rpcnet_client *cl) {
  const bool nested = cl->telling;
  cl->telling = true;
  cl->teller = pthread_self();
  while (!rn_list_empty(&cl->due)) {
    struct rpcnet_stream *c = RN_LIST_ENTRY(cl->due.next, struct rpcnet_stream, in_due);
    const bool streaming = c->streaming; /* `ready` may close its stream */
    rn_list_remove(&c->in_due);
    rn_test_unlock();
    if (streaming)
      c->ready(c->user, c);
    else if (c->done != NULL)
      c->done(c->user, &c->end->a);
    rn_test_lock();
    if (!streaming)
      rn_test_release(c);
  }
  (void)rn_sys_event_clear(cl->bell);
  cl->telling = nested;
  rn_test_changed();
}

void rn_test_tell(struct rpcnet_client *cl) {
  if (cl != NULL && !cl->threaded && !cl->telling && !rn_list_empty(&cl->due))
    call_due(cl);
}

/* ---- a client ---- */

/* Keeps a client while the lock is released: a callback or another thread may close it. */
static struct rpcnet_client *hold(struct rpcnet_client *cl) {
  if (cl != NULL)
    cl->users++;
  return cl;
}

static void let_go(struct rpcnet_client *cl) {
  if (cl == NULL || --cl->users > 0)
    return;
  close(cl->bell);
  free(cl);
}

static void *drive(void *arg) {
  struct rpcnet_client *cl = arg;
  rn_test_lock();
  while (!cl->closed) {
    if (rn_list_empty(&cl->due))
      (void)rn_test_sleep(UINT64_MAX);
    else
      call_due(cl);
  }
  let_go(cl);
  rn_test_unlock();
  return NULL;
}

struct rpcnet_client *rpcnet_client_open(const char *server,
                                         const struct rpcnet_client_options *options) {
  const char *name = server != NULL ? server : "localhost";
  struct rpcnet_client *cl = rn_test_calloc(sizeof(*cl) + strlen(name) + 1);
  memcpy(cl->server, name, strlen(name) + 1);
  rn_list_init(&cl->calls);
  rn_list_init(&cl->due);
  rn_test_need(rn_sys_event(&cl->bell) == RN_OK, "descriptors");
  cl->users = 1;
  cl->threaded = options != NULL && options->thread != 0;
  if (cl->threaded) {
    pthread_t thread;
    rn_test_need(pthread_create(&thread, NULL, drive, hold(cl)) == 0, "threads");
    pthread_detach(thread);
  }
  return cl;
}

const char *rpcnet_client_error(const struct rpcnet_client *cl) {
  return cl == NULL ? NO_CLIENT : cl->test != NULL ? cl->test->error : "";
}

void rn_test_client_close(struct rpcnet_client *cl) {
  cl->closed = true;
  RN_TEST_EACH (n, &cl->calls) {
    struct rpcnet_stream *c = RN_LIST_ENTRY(n, struct rpcnet_stream, in_client);
    rn_test_fail(c, RPCNET_ANSWER_CANCELLED, "%s: the client was closed", c->method);
  }
  await_callbacks(cl);
  call_due(cl);
  RN_TEST_EACH (n, &cl->calls) {
    RN_LIST_ENTRY(n, struct rpcnet_stream, in_client)->client = NULL;
    rn_list_remove(n);
  }
  let_go(cl);
}

void rpcnet_client_close(struct rpcnet_client *cl) {
  rn_test_lock();
  if (cl != NULL && cl->test == NULL && !cl->closed)
    rn_test_client_close(cl);
  rn_test_unlock();
}

/* No connection is ever made or lost, so these two have nothing to change. */
int rpcnet_client_idempotent(struct rpcnet_client *cl, const char *method) {
  return cl != NULL && method != NULL ? RPCNET_OK : RPCNET_ERROR;
}

int rpcnet_client_early(struct rpcnet_client *cl, const char *method) {
  return rpcnet_client_idempotent(cl, method);
}

/* The stand-in has no connections. */
void rpcnet_client_reconnect(struct rpcnet_client *cl) { (void)cl; }

/* The stand-in holds no response back. */
void rpcnet_client_readmit(struct rpcnet_client *cl) { (void)cl; }

int rpcnet_client_servers(struct rpcnet_client *cl, struct rpcnet_servers *out) {
  if (cl == NULL || out == NULL || out->size < sizeof(*out))
    return RPCNET_ERROR;
  *out = (struct rpcnet_servers){ .size = out->size,
                                  .no_spare = "the library for tests has no connections" };
  return RPCNET_OK;
}

int rpcnet_client_fd(struct rpcnet_client *cl) {
  return cl != NULL && !cl->threaded ? cl->bell : -1;
}

int rpcnet_client_process(struct rpcnet_client *cl) {
  if (cl == NULL || cl->threaded)
    return RPCNET_ERROR;
  rn_test_lock();
  if (!hold(cl)->telling)
    call_due(cl);
  const int status = cl->closed ? RPCNET_CLOSED : RPCNET_OK;
  let_go(cl);
  rn_test_unlock();
  return status;
}

/* ---- calls ---- */

/* Begins a call with the fields of `like`. NULL: there is no client. */
static struct rpcnet_stream *call_new(struct rpcnet_client *cl, const char *method,
                                      const void *params, size_t len,
                                      const struct rpcnet_call_options *options,
                                      const struct rpcnet_stream *like) {
  static uint64_t numbers;
  struct rn_options given;
  if (cl == NULL || cl->closed)
    return NULL;
  const char *name = method != NULL ? method : "";
  const size_t bytes = strlen(name), least = like->streaming ? 3 : 1;
  struct rpcnet_test *t = cl->test != NULL ? cl->test : rn_test_find(cl->server);
  struct rpcnet_stream *c = rn_test_calloc(sizeof(*c) + bytes + 1);
  *c = *like;
  memcpy(c->method, name, bytes + 1);
  c->client = cl;
  c->number = ++numbers;
  rn_options_take(options, &given);
  rn_test_need(rn_terms_new(&given, &c->terms, &c->span_ns), "memory");
  c->span_ns = c->span_ns != 0 || c->streaming ? c->span_ns : CALL_NS;
  rn_list_init(&c->in_due);
  rn_list_init(&c->items);
  rn_list_push_back(&cl->calls, &c->in_client);
  if (bytes < least || bytes >= RN_ATTACH_TEXT_BYTES)
    rn_test_fail(c, RPCNET_ANSWER_MISUSE, "this method's name must have %zu to %u bytes", least,
                 RN_ATTACH_TEXT_BYTES - 1);
  else if (c->terms != NULL && c->terms->wrong[0] != '\0')
    rn_test_fail(c, c->terms->wrong_status, "%s: %s", c->method, c->terms->wrong);
  else if (t == NULL)
    rn_test_fail(c, RPCNET_ANSWER_UNREACHED,
                 "%s: no test has this as its option server, and librpcnet-testing uses no network",
                 cl->server);
  else
    rn_test_begin(t, c, params, len);
  return c;
}

/* Waits until `come` is true for the call, and calls the user's functions meanwhile. */
static bool await(struct rpcnet_stream *c, bool (*come)(const struct rpcnet_stream *c),
                  uint64_t until_ns) {
  struct rpcnet_client *cl = hold(c->client);
  c->waiters++;
  do
    rn_test_tell(cl);
  while (!come(c) && !in_callback(cl) && rn_test_sleep(until_ns));
  c->waiters--;
  let_go(cl);
  return come(c);
}

static bool has_ended(const struct rpcnet_stream *c) { return c->end != NULL; }

struct rpcnet_answer *rpcnet_client_call(struct rpcnet_client *cl, const char *method,
                                         const void *params, size_t len, uint32_t timeout_ms) {
  const struct rpcnet_call_options o = { RPCNET_SIZE(o), .timeout_ms = timeout_ms };
  return rpcnet_client_call_with(cl, method, params, len, &o);
}

struct rpcnet_answer *rpcnet_client_call_with(struct rpcnet_client *cl, const char *method,
                                              const void *params, size_t len,
                                              const struct rpcnet_call_options *options) {
  const struct rpcnet_stream like = { 0 };
  struct rpcnet_answer *a;
  rn_test_lock();
  const bool inner = in_callback(cl);
  struct rpcnet_stream *c = inner ? NULL : call_new(cl, method, params, len, options, &like);
  if (c != NULL && await(c, has_ended, UINT64_MAX)) {
    a = rn_answer_copy(&c->end->a);
    rn_test_release(c);
  } else {
    a = misuse(inner ? "a function that the client calls must not wait for the client" : NO_CLIENT);
  }
  rn_test_unlock();
  return a;
}

uint64_t rpcnet_client_start(struct rpcnet_client *cl, const char *method, const void *params,
                             size_t len, uint32_t timeout_ms, rpcnet_done *done, void *user) {
  const struct rpcnet_call_options o = { RPCNET_SIZE(o), .timeout_ms = timeout_ms };
  return rpcnet_client_start_with(cl, method, params, len, &o, done, user);
}

uint64_t rpcnet_client_start_with(struct rpcnet_client *cl, const char *method, const void *params,
                                  size_t len, const struct rpcnet_call_options *options,
                                  rpcnet_done *done, void *user) {
  const struct rpcnet_stream like = { .started = true, .done = done, .user = user };
  rn_test_lock();
  const struct rpcnet_stream *c = call_new(cl, method, params, len, options, &like);
  const uint64_t number = c != NULL ? c->number : 0;
  rn_test_unlock();
  return number;
}

/* A started call stays in the list until its `done` has returned. */
static bool goes_on(const struct rpcnet_client *cl, uint64_t call) {
  RN_TEST_EACH (n, &cl->calls) {
    if (RN_LIST_ENTRY(n, struct rpcnet_stream, in_client)->number == call)
      return true;
  }
  return false;
}

int rpcnet_client_wait(struct rpcnet_client *cl, uint64_t call, uint32_t wait_ms) {
  if (cl == NULL)
    return RPCNET_ERROR;
  rn_test_lock();
  const uint64_t until_ns = rn_test_after(wait_ms);
  hold(cl);
  do
    rn_test_tell(cl);
  while (goes_on(cl, call) && !in_callback(cl) && rn_test_sleep(until_ns));
  const int status = goes_on(cl, call) ? RPCNET_AGAIN : RPCNET_OK;
  let_go(cl);
  rn_test_unlock();
  return status;
}

int rpcnet_client_cancel(struct rpcnet_client *cl, uint64_t call) {
  int status = RPCNET_CLOSED;
  if (cl == NULL)
    return status;
  rn_test_lock();
  RN_TEST_EACH (n, &cl->calls) {
    struct rpcnet_stream *c = RN_LIST_ENTRY(n, struct rpcnet_stream, in_client);
    if (c->number == call && c->end == NULL) {
      rn_test_fail(c, RPCNET_ANSWER_CANCELLED, "%s: the call was cancelled", c->method);
      status = RPCNET_OK;
    }
  }
  rn_test_tell(hold(cl));
  let_go(cl);
  rn_test_unlock();
  return status;
}

/* ---- streams ---- */

static struct rpcnet_stream *stream_new(struct rpcnet_client *cl, const char *method,
                                        const struct rpcnet_call_options *options,
                                        const struct rpcnet_stream *like) {
  rn_test_lock();
  struct rpcnet_stream *s = call_new(cl, method, NULL, 0, options, like);
  rn_test_unlock();
  return s;
}

struct rpcnet_stream *rpcnet_stream_open(struct rpcnet_client *cl, const char *method,
                                         rpcnet_ready *ready, void *user) {
  const struct rpcnet_stream like = { .streaming = true, .ready = ready, .user = user };
  return stream_new(cl, method, NULL, &like);
}

struct rpcnet_stream *rpcnet_stream_open_with(struct rpcnet_client *cl, const char *method,
                                              const struct rpcnet_call_options *options,
                                              rpcnet_ready *ready, void *user) {
  const struct rpcnet_stream like = {
    .streaming = true, .has_options = true, .ready = ready, .user = user
  };
  return stream_new(cl, method, options, &like);
}

/* `ready` may have closed the stream while this thread waited. */
static void unlock_stream(struct rpcnet_stream *s) {
  if (s->released)
    rn_test_release(s);
  rn_test_unlock();
}

static bool is_shut(const struct rpcnet_stream *s) { return s->end != NULL || s->sent_end; }
static bool has_room(const struct rpcnet_stream *s) {
  return is_shut(s) || s->sent < RN_ATTACH_WINDOW;
}

int rpcnet_stream_send(struct rpcnet_stream *s, const void *data, size_t len, uint32_t wait_ms) {
  if (s == NULL)
    return RPCNET_CLOSED;
  rn_test_lock();
  s->held_back = !await(s, has_room, rn_test_after(wait_ms));
  const int status = is_shut(s)                         ? RPCNET_CLOSED
                     : len > s->test->options.max_bytes ? RPCNET_TOOBIG
                     : s->held_back                     ? RPCNET_AGAIN
                                                        : RPCNET_OK;
  if (status == RPCNET_OK) {
    s->sent += rn_attach_counted(len);
    rn_test_say(s, RN_DOWN_ITEM, 0, data, len);
  }
  unlock_stream(s);
  return status;
}

int rpcnet_stream_end(struct rpcnet_stream *s) {
  rn_test_lock();
  const bool open = s != NULL && !is_shut(s);
  if (open) {
    rn_test_say(s, RN_DOWN_END, 0, NULL, 0);
    s->sent_end = true;
  }
  rn_test_unlock();
  return open ? RPCNET_OK : RPCNET_CLOSED;
}

static struct rn_test_answer *first_item(const struct rpcnet_stream *s) {
  return RN_LIST_ENTRY(s->items.next, struct rn_test_answer, in_call);
}

static bool has_news(const struct rpcnet_stream *s) {
  const bool several = s->items.next != s->items.prev;
  return s->end != NULL || several ||
         (!rn_list_empty(&s->items) && first_item(s)->held_until_ns == 0);
}

static struct rpcnet_answer *take_news(struct rpcnet_stream *s) {
  if (rn_list_empty(&s->items)) {
    struct rpcnet_answer *end = rn_answer_copy(&s->end->a);
    s->end->a.failed_item = 0; /* the item is reported once */
    return end;
  }
  struct rn_test_answer *item = first_item(s);
  rn_list_remove(&item->in_call);
  /* Not a message for each item: behind a full ring, a handler that blocks would see no CANCEL. */
  s->taken += rn_attach_counted(item->a.failed_item != 0 ? 0 : item->a.len);
  if (s->taken >= RN_ATTACH_WINDOW / 2) {
    rn_test_say(s, RN_DOWN_WINDOW, s->taken, NULL, 0);
    s->taken = 0;
  }
  if (item->a.metadata_count == 0)
    return &item->a;
  struct rpcnet_answer *copy = rn_answer_copy(&item->a); /* the metadata is the stream's memory */
  free(item);
  return copy;
}

struct rpcnet_answer *rpcnet_stream_next(struct rpcnet_stream *s, uint32_t wait_ms) {
  if (s == NULL)
    return misuse(NO_CLIENT);
  rn_test_lock();
  struct rpcnet_answer *a = await(s, has_news, rn_test_after(wait_ms)) ? take_news(s) : NULL;
  unlock_stream(s);
  return a;
}

static bool has_begun(const struct rpcnet_stream *s) { return s->had_ahead || has_news(s); }

struct rpcnet_answer *rpcnet_stream_metadata(struct rpcnet_stream *s, uint32_t wait_ms) {
  if (s == NULL)
    return NULL;
  rn_test_lock();
  (void)await(s, has_begun, rn_test_after(wait_ms));
  struct rpcnet_answer *a = s->ahead;
  s->ahead = NULL;
  unlock_stream(s);
  return a;
}

size_t rpcnet_stream_memory(struct rpcnet_stream *s) {
  if (s == NULL)
    return 0;
  rn_test_lock();
  size_t bytes = s->sent;
  for (struct rn_list *n = s->items.next; n != &s->items; n = n->next)
    bytes += RN_LIST_ENTRY(n, struct rn_test_answer, in_call)->a.len;
  rn_test_unlock();
  return bytes;
}

/* A test has no queue, so each stream that the application holds has a slot. */
int rpcnet_stream_has_slot(struct rpcnet_stream *s) {
  if (s == NULL)
    return 0;
  rn_test_lock();
  const bool has_slot = s->test != NULL;
  rn_test_unlock();
  return has_slot;
}

void rpcnet_stream_close(struct rpcnet_stream *s) {
  if (s == NULL)
    return;
  rn_test_lock();
  struct rpcnet_client *cl = hold(s->client);
  await_callbacks(cl);
  rn_test_fail(s, RPCNET_ANSWER_CANCELLED, "%s: the stream was closed", s->method);
  rn_test_release(s);
  let_go(cl);
  rn_test_unlock();
}
