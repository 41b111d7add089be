/* sdk/testing/test.c: the functions of include/rpcnet/testing.h. */
#include "testing/testing.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "app/link.h"
#include "app/worker.h"
#include "sys/clock.h"
#include "sys/event.h"

#define RETURN_MS 8000u /* for a handler to return, and for its thread to end */

static struct rn_list tests = { &tests, &tests };

struct rpcnet_test *rn_test_find(const char *server) {
  RN_TEST_EACH (n, &tests) {
    struct rpcnet_test *t = RN_LIST_ENTRY(n, struct rpcnet_test, in_world);
    if (t->server[0] != '\0' && strcmp(t->server, server) == 0)
      return t;
  }
  return NULL;
}

static void note_error(struct rpcnet_test *t, const char *text) {
  if (t->error[0] == '\0')
    snprintf(t->error, sizeof(t->error), "%s", text);
}

/* ---- the threads ---- */

static void *play_node(void *arg) {
  struct rpcnet_test *t = arg;
  struct pollfd fds[] = { { .fd = t->app_fds[RN_TEST_NODE_BELL], .events = POLLIN },
                          { .fd = t->sockets[0], .events = POLLIN } };
  rn_test_lock();
  while (!t->handlers_ended) {
    (void)rn_sys_event_clear(fds[0].fd);
    rn_test_turn(t);
    rn_test_attach_serve(t);
    const int wait_ms = rn_test_keep_time(t);
    rn_test_unlock();
    (void)poll(fds, 2, wait_ms);
    rn_test_lock();
  }
  rn_test_unlock();
  return NULL;
}

static void *run_handlers(void *arg) {
  struct rpcnet_test *t = arg;
  const struct rpcnet_app_options options = { RPCNET_SIZE(options), .user = t->options.user };
  struct rpcnet_app *app = rn_app_open("the test's node", t->sockets[1], &options);
  const bool good = t->setup != NULL && t->setup(app) == RPCNET_OK;
  struct pollfd fds[] = { { .fd = rpcnet_app_fd(app), .events = POLLIN },
                          { .fd = t->stop, .events = POLLIN } };
  rn_test_lock();
  note_error(t, rpcnet_app_error(app));
  note_error(t, good ? "" : "setup failed");
  t->set_up = true;
  rn_test_changed();
  rn_test_unlock();

  while (fds[1].revents == 0 && rpcnet_app_process(app, 0) >= 0)
    (void)poll(fds, 2, -1);
  rpcnet_app_close(app);

  rn_test_lock();
  t->handlers_ended = t->leaving = true;
  rn_sys_event_ring(t->app_fds[RN_TEST_NODE_BELL]);
  rn_test_changed();
  rn_test_unlock();
  return NULL;
}

/* ---- a test ---- */

static struct rpcnet_test *test_new(const struct rpcnet_test_options *given) {
  struct rpcnet_test_options o = { 0 };
  const bool known = given == NULL || rn_app_take_struct(&o, sizeof(o), given, given->size);
  const char *server = o.server != NULL ? o.server : "";
  struct rpcnet_test *t = rn_test_calloc(sizeof(*t) + strlen(server) + 1);
  memcpy(t->server, server, strlen(server) + 1);
  o.timeout_ms = o.timeout_ms != 0 ? o.timeout_ms : 35000;
  o.max_bytes = o.max_bytes != 0 ? o.max_bytes : 64u << 20;
  o.drain_ms = o.drain_ms != 0 ? o.drain_ms : 8000;
  t->options = o;
  if (!known)
    note_error(t, "options: begin with RPCNET_SIZE, and set nothing that this version of "
                  "librpcnet-testing does not know");
  const char *wrong = rn_test_set_caller(t);
  note_error(t, wrong != NULL ? wrong : "");
  rn_list_init(&t->calls);
  rn_list_init(&t->unsent);
  return t;
}

struct rpcnet_test *rpcnet_test_open(int (*setup)(struct rpcnet_app *app),
                                     const struct rpcnet_test_options *options) {
  struct rpcnet_test *t = test_new(options);
  t->setup = setup;
  t->stale_uses = rn_stale_uses;
  t->client = rpcnet_client_open(NULL, NULL);
  t->client->test = t;
  rn_test_lock();
  rn_test_attach_init(t);
  rn_test_need(pthread_create(&t->node, NULL, play_node, t) == 0 &&
                   pthread_create(&t->handlers, NULL, run_handlers, t) == 0,
               "threads");
  while (!t->set_up)
    (void)rn_test_sleep(UINT64_MAX);
  rn_list_push_front(&tests, &t->in_world);
  rn_test_unlock();
  return t;
}

struct rpcnet_client *rpcnet_test_client(struct rpcnet_test *t) { return t->client; }

void rpcnet_test_advance(struct rpcnet_test *t, uint32_t ms) {
  rn_test_lock();
  RN_TEST_EACH (n, &tests) { /* what is answered by now was in time */
    rn_test_turn(RN_LIST_ENTRY(n, struct rpcnet_test, in_world));
  }
  rn_test_skip(ms * RN_NS_PER_MS);
  RN_TEST_EACH (n, &tests) {
    struct rpcnet_test *each = RN_LIST_ENTRY(n, struct rpcnet_test, in_world);
    (void)rn_test_keep_time(each);
    rn_sys_event_ring(each->app_fds[RN_TEST_NODE_BELL]);
  }
  rn_test_tell(t->client);
  rn_test_unlock();
}

uint32_t rpcnet_test_wait(struct rpcnet_test *t, uint32_t wait_ms) {
  const uint64_t until_ns = rn_test_after(wait_ms);
  rn_test_lock();
  do
    rn_test_tell(t->client);
  while (t->call_count > 0 && rn_test_sleep(until_ns));
  const uint32_t unfinished = t->call_count;
  rn_test_unlock();
  return unfinished;
}

/* Returns false if a call is left unfinished. */
static bool drain(struct rpcnet_test *t) {
  const uint64_t until_ns = rn_test_after(t->options.drain_ms);
  rn_test_cancel_calls(t);
  while (t->call_count > 0 && rn_test_sleep(until_ns))
    continue;
  if (t->call_count == 0)
    return true;
  fprintf(stderr, "rpcnet-testing: calls that were never finished: %u, the first of %s\n",
          t->call_count, RN_LIST_ENTRY(t->calls.next, struct rpcnet_stream, in_test)->method);
  return false;
}

static bool end_handlers(struct rpcnet_test *t) {
  const uint64_t until_ns = rn_test_after(RETURN_MS);
  rn_sys_event_ring(t->stop);
  while (!t->handlers_ended && rn_test_sleep(until_ns))
    continue;
  if (t->handlers_ended)
    rn_test_drop_calls(t);
  else
    fputs("rpcnet-testing: a handler does not return\n", stderr);
  return t->handlers_ended;
}

int rpcnet_test_close(struct rpcnet_test *t) {
  rn_test_lock();
  rn_test_client_close(t->client);
  rn_list_remove(&t->in_world);
  if (t->error[0] != '\0')
    fprintf(stderr, "rpcnet-testing: %s\n", t->error);
  const bool good = drain(t) && t->error[0] == '\0', ended = end_handlers(t);
  rn_test_unlock();
  if (!ended)
    return 1; /* its threads keep the test */
  pthread_join(t->handlers, NULL);
  pthread_join(t->node, NULL);
  rn_test_attach_fini(t);
  const bool stale = rn_stale_uses != t->stale_uses;
  if (stale)
    fputs(
        "rpcnet-testing: a call was used after it had been finished, for example answered twice\n",
        stderr);
  free(t);
  return good && !stale ? 0 : 1;
}
