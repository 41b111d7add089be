/* tests/unit/app/test_attach.c: attaching to a node, methods that come and go, node restarts, and
 * shutdown. */
#include "rn_test.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <rpcnet/app.h>

#include "node.h"
#include "sys/clock.h"

static void echo(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_reply(c, params, len);
}

static int setup(void **state) {
  *state = node_new();
  return 0;
}

static int teardown(void **state) {
  node_free(*state);
  return 0;
}

static struct rpcnet_app *open_app(struct node *n) {
  struct rpcnet_app *app = rpcnet_app_open(node_path(n), NULL);
  assert_string_equal(rpcnet_app_error(app), "");
  return app;
}

static void expect_answer(struct node *n, uint32_t lcore, uint64_t call, const char *text) {
  struct node_said said;
  assert_true(node_await(n, lcore, &said));
  assert_int_equal(said.type, RN_UP_REPLY);
  assert_int_equal(said.call, call);
  assert_string_equal((const char *)said.data, text);
  free(said.data);
}

/* --- errors --- */

/* After an error the application keeps the reason and does nothing else. */
static void expect_failed(struct rpcnet_app *app, const char *why) {
  assert_non_null(strstr(rpcnet_app_error(app), why));
  assert_int_equal(rpcnet_app_unary(app, "other", echo), RPCNET_ERROR);
  assert_int_equal(rpcnet_app_process(app, 0), RPCNET_ERROR);
  assert_int_equal(rpcnet_app_fd(app), -1);
  assert_non_null(strstr(rpcnet_app_error(app), why));
  assert_int_equal(rpcnet_app_run(app), 1);
}

static void failures_are_remembered_with_their_reason(void **state) {
  struct node *n = *state;
  expect_failed(rpcnet_app_open("/nowhere/app.sock", NULL),
                "/nowhere/app.sock: No such file or directory: no rpcnet node is running");
  char path[200];
  memset(path, 'a', sizeof(path));
  path[sizeof(path) - 1] = '\0';
  expect_failed(rpcnet_app_open(path, NULL), "a socket's path has 1 to 107 bytes");
  struct rpcnet_app_options o = { .threads = 2 };
  expect_failed(rpcnet_app_open(node_path(n), &o), "options: begin with RPCNET_SIZE");
  o = (struct rpcnet_app_options){ RPCNET_SIZE(o), .threads = 257 };
  expect_failed(rpcnet_app_open(node_path(n), &o), "threads is 1 to 256");
  node_refuse(n, "user nobody may not serve anything");
  expect_failed(rpcnet_app_open(node_path(n), NULL),
                "the node refuses this application: user nobody may not");
  node_refuse(n, NULL);
  struct rpcnet_app *app = open_app(n);
  node_refuse(n, "served by billing (pid 7)");
  assert_int_equal(rpcnet_app_unary(app, "pay", echo), RPCNET_ERROR);
  expect_failed(app, "the node refuses the method pay: served by billing (pid 7)");
  assert_non_null(strstr(rpcnet_app_error(NULL), "no memory"));
  assert_int_equal(rpcnet_app_unary(NULL, "other", echo), RPCNET_ERROR);
}

static void hello_names_the_application(void **state) {
  struct node *n = *state;
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .name = "billing", .calls = 3 };
  struct rpcnet_app *app = rpcnet_app_open(node_path(n), &o);
  assert_string_equal(node_hello(n)->text, "billing");
  assert_int_equal(node_hello(n)->calls, 3);
  rpcnet_app_close(app);
}

static void *use_from_another_thread(void *app) {
  assert_int_equal(rpcnet_app_process(app, 0), RPCNET_ERROR);
  assert_non_null(strstr(rpcnet_app_error(app), "another thread"));
  rpcnet_app_close(app); /* does nothing */
  return NULL;
}

static void belongs_to_one_thread(void **state) {
  struct rpcnet_app *app = open_app(*state);
  pthread_t other;
  pthread_create(&other, NULL, use_from_another_thread, app);
  pthread_join(other, NULL);
  assert_string_equal(rpcnet_app_error(app), "");
  rpcnet_app_close(app);
}

/* --- methods --- */

/* Runs the application's loop until it has attached `count` times and serves the method. */
static void wait_for_attachment(struct node *n, struct rpcnet_app *app, uint32_t count,
                                const char *method) {
  const uint64_t end_ns = rn_sys_now_ns() + 30 * RN_NS_PER_S;
  struct pollfd p = { .fd = rpcnet_app_fd(app), .events = POLLIN };
  do {
    poll(&p, 1, 100);
    assert_true(rpcnet_app_process(app, 0) >= 0);
    assert_true(rn_sys_now_ns() < end_ns);
  } while (node_attachments(n) < count || node_method(n, method) < 0);
}

static void methods_come_and_go(void **state) {
  struct node *n = *state;
  struct rpcnet_app *app = open_app(n);
  char name[32];
  assert_int_equal(rpcnet_app_idempotent(app, "again", echo), RPCNET_OK);
  assert_true(node_is_idempotent(n, "again"));
  assert_int_equal(rpcnet_app_process(app, 0), 0);
  assert_int_equal(rpcnet_app_unary(app, "again", echo), RPCNET_ERROR);
  assert_string_equal(rpcnet_app_error(app), "again: the application serves this method already");
  assert_int_equal(rpcnet_app_remove(app, "never"), RPCNET_ERROR);
  for (int i = 0; i < 700; i++) { /* numbers are used again */
    snprintf(name, sizeof(name), "room-%d", i);
    assert_int_equal(rpcnet_app_unary(app, name, echo), RPCNET_OK);
    rpcnet_app_process(app, 0);
    assert_true(node_method(n, name) >= 0);
    node_call(n, 0, (uint64_t)i, name, name, strlen(name));
    rpcnet_app_process(app, 0);
    expect_answer(n, 0, (uint64_t)i, name);
    assert_int_equal(rpcnet_app_remove(app, name), RPCNET_OK);
    assert_int_equal(node_method(n, name), -1);
  }
  for (int i = 0; i < 255; i++) {
    snprintf(name, sizeof(name), "room-%d", i);
    assert_int_equal(rpcnet_app_unary(app, name, echo), RPCNET_OK);
  }
  assert_int_equal(rpcnet_app_unary(app, "one too many", echo), RPCNET_ERROR);
  rpcnet_app_close(app);
}

static void say_old(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  rpcnet_call_reply(c, "old", 3);
}

/* A call sent before the node forgot the method must not reach the next method with that number. */
static void a_late_call_finds_its_old_method(void **state) {
  struct node *n = *state;
  struct rpcnet_app *app = open_app(n);
  char name[32];
  for (int i = 0; i < 256; i++) {
    snprintf(name, sizeof(name), "%d", i);
    assert_int_equal(rpcnet_app_unary(app, name, say_old), RPCNET_OK);
  }
  node_call(n, 0, 1, "7", "x", 1);
  assert_int_equal(rpcnet_app_remove(app, "7"), RPCNET_OK);
  assert_int_equal(rpcnet_app_unary(app, "new", echo), RPCNET_OK);
  assert_int_equal(node_method(n, "new"), -1); /* the method waits until its number is free */
  wait_for_attachment(n, app, 1, "new");
  expect_answer(n, 0, 1, "old");
  node_call(n, 0, 2, "new", "x", 1);
  rpcnet_app_process(app, 0);
  expect_answer(n, 0, 2, "x");
  rpcnet_app_close(app);
}

static void add_another(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  struct rpcnet_app *app = *(struct rpcnet_app **)rpcnet_call_user(c);
  assert_int_equal(rpcnet_app_unary(app, "another", echo), RPCNET_OK);
  assert_int_equal(rpcnet_app_remove(app, rpcnet_call_method(c)), RPCNET_OK);
  assert_int_equal(rpcnet_app_process(app, 0), 0);
  rpcnet_call_reply(c, rpcnet_call_method(c), 3);
}

static void handlers_change_methods(void **state) {
  struct node *n = *state;
  struct rpcnet_app *app = NULL;
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .user = &app };
  app = rpcnet_app_open(node_path(n), &o);
  assert_int_equal(rpcnet_app_unary(app, "add", add_another), RPCNET_OK);
  node_call(n, 0, 1, "add", "", 0);
  rpcnet_app_process(app, 0);
  expect_answer(n, 0, 1, "add");
  assert_int_equal(node_method(n, "add"), -1);
  assert_true(node_method(n, "another") >= 0);
  rpcnet_app_close(app);
}

/* --- nodes that come and go --- */

static struct rpcnet_app *refused_by; /* the application whose method the node refuses */
static struct rpcnet_call *held[8];
static uint32_t held_count, cancels;
static void count_cancel(struct rpcnet_call *c) {
  (void)c;
  cancels++;
}
static void hold(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  rpcnet_call_on_cancel(c, count_cancel);
  held[held_count++] = c;
}

static void ask_in_vain(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  struct node *n = rpcnet_call_user(c);
  node_refuse(n, "this node has no room for one more method");
  assert_int_equal(rpcnet_app_unary(refused_by, "hold", hold), RPCNET_ERROR);
  node_refuse(n, NULL);
  rpcnet_call_reply(c, "asked", 5);
}

/* The node refuses a method, because one lcore has no room for it. Another lcore had room, and has
 * already sent a call of that method. */
static void a_refused_method_lasts_as_long_as_its_calls(void **state) {
  struct node *n = *state;
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .user = n };
  struct rpcnet_app *app = refused_by = rpcnet_app_open(node_path(n), &o);
  held_count = cancels = 0;
  assert_int_equal(rpcnet_app_unary(app, "ask", ask_in_vain), RPCNET_OK);
  const struct rn_attach_head head = { .call = 2, .method = (uint32_t)node_method(n, "ask") + 1 };
  node_call(n, 0, 1, "ask", "", 0);
  assert_true(node_say(n, 0, RN_DOWN_CALL, &head, "", 0));
  for (int i = 0; i < 3; i++)
    rpcnet_app_process(app, 0);
  expect_answer(n, 0, 1, "asked");
  assert_int_equal(held_count, 1);
  assert_string_equal(rpcnet_call_method(held[0]), "hold");
  rpcnet_call_reply(held[0], "held", 4);
  rpcnet_app_process(app, 0);
  expect_answer(n, 0, 2, "held");
  rpcnet_app_close(app);
}

static void attaches_again_when_the_node_is_back(void **state) {
  struct node *n = *state;
  struct rpcnet_app *app = open_app(n);
  held_count = cancels = 0;
  assert_int_equal(rpcnet_app_unary(app, "hold", hold), RPCNET_OK);
  for (uint64_t i = 0; i < 3; i++)
    node_call(n, (uint32_t)i % 2, i, "hold", "", 0);
  assert_int_equal(rpcnet_app_process(app, 0), 3);
  node_restart(n, true);
  poll(&(struct pollfd){ .fd = rpcnet_app_fd(app), .events = POLLIN }, 1, 30000);
  assert_int_equal(rpcnet_app_process(app, 0), 0);
  assert_int_equal(cancels, 3);
  assert_non_null(strstr(rpcnet_app_error(app), "the node has ended the connection"));
  /* the node learns of it later */
  assert_int_equal(rpcnet_app_unary(app, "echo", echo), RPCNET_OK);
  rpcnet_call_reply(held[0], "x", 1);
  node_restart(n, false);
  wait_for_attachment(n, app, 2, "echo");
  assert_string_equal(rpcnet_app_error(app), "");
  assert_true(node_method(n, "hold") >= 0);
  rpcnet_call_reply(held[1], "x", 1);
  node_call(n, 0, 1, "echo", "new", 3);
  rpcnet_app_process(app, 0);
  expect_answer(n, 0, 1, "new");
  rpcnet_app_close(app);
  rpcnet_call_reply(held[2], "x", 1); /* the last call frees the rest */
}

/* The node, or a child process of ours, may keep a bell that we have closed. That bell must not
 * keep waking us. */
static void a_bell_of_an_ended_attachment_wakes_no_worker(void **state) {
  struct node *n = *state;
  struct rpcnet_app *app = open_app(n);
  assert_int_equal(rpcnet_app_unary(app, "echo", echo), RPCNET_OK);
  rpcnet_app_process(app, 0);
  node_restart(n, false);
  wait_for_attachment(n, app, 2, "echo");
  node_use(n, 0);
  node_call(n, 0, 1, "echo", "x", 1); /* rings the old bell */
  struct pollfd p = { .fd = rpcnet_app_fd(app), .events = POLLIN };
  for (int i = 0; i < 10 && poll(&p, 1, 0) == 1; i++)
    rpcnet_app_process(app, 0);
  assert_int_equal(poll(&p, 1, 50), 0);
  rpcnet_app_close(app);
}

static void *start_late(void *n) {
  poll(NULL, 0, 50);
  node_restart(n, false);
  return NULL;
}

static void waits_for_a_node_that_is_not_there_yet(void **state) {
  struct node *n = *state;
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .wait_ms = 30000 };
  pthread_t other;
  node_restart(n, true);
  pthread_create(&other, NULL, start_late, n);
  struct rpcnet_app *app = rpcnet_app_open(node_path(n), &o);
  pthread_join(other, NULL);
  assert_string_equal(rpcnet_app_error(app), "");
  rpcnet_app_close(app);
}

/* Sends WELCOME later than any other answer may come: the data plane may be waiting for its port's
 * peer. */
static void *serve_late(void *n) {
  poll(NULL, 0, 5200);
  node_hold_welcome(n, false);
  return NULL;
}

static void waits_for_a_node_that_starts(void **state) {
  struct node *n = *state;
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .wait_ms = 40000 };
  pthread_t other;
  node_hold_welcome(n, true);
  pthread_create(&other, NULL, serve_late, n);
  struct rpcnet_app *app = rpcnet_app_open(node_path(n), &o);
  pthread_join(other, NULL);
  assert_string_equal(rpcnet_app_error(app), "");
  assert_int_equal(node_attachments(n), 1);
  rpcnet_app_close(app);
}

/* --- threads that answer while the node comes and goes --- */

#define POOL 64u
static struct rpcnet_call *pool[POOL];

static void put(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  for (uint32_t i = 0;; i = (i + 1) % POOL) {
    struct rpcnet_call *none = NULL;
    if (__atomic_compare_exchange_n(&pool[i], &none, c, false, __ATOMIC_ACQ_REL, __ATOMIC_RELAXED))
      return;
  }
}

static bool no_more;
static void *answer_pool(void *arg) {
  static char large[50000];
  (void)arg;
  for (uint32_t i = 0; !__atomic_load_n(&no_more, __ATOMIC_ACQUIRE); i++) {
    struct rpcnet_call *c = __atomic_exchange_n(&pool[i % POOL], NULL, __ATOMIC_ACQ_REL);
    if (c == NULL && i % POOL == 0)
      usleep(50); /* the test's thread needs a core too */
    if (c == NULL)
      continue;
    if (i % 3 == 0 && rpcnet_call_is_cancelled(c))
      rpcnet_call_error(c, "cancelled");
    else
      rpcnet_call_reply(c, large, i % 7 == 0 ? sizeof(large) : 10);
  }
  return NULL;
}

static void threads_answer_while_the_node_comes_and_goes(void **state) {
  struct node *n = *state;
  struct rpcnet_app *app = open_app(n);
  pthread_t threads[8];
  no_more = false;
  assert_int_equal(rpcnet_app_unary(app, "put", put), RPCNET_OK);
  for (uint32_t t = 0; t < 8; t++)
    pthread_create(&threads[t], NULL, answer_pool, NULL);
  for (uint32_t round = 2; round <= 30; round++) {
    for (uint64_t i = 0; i < 300; i++) {
      node_say(n, i % NODE_LCORES, RN_DOWN_CALL, &(struct rn_attach_head){ .call = i }, "x", 1);
      if (i % 8 == 0)
        node_drop(n);
      rpcnet_app_process(app, 5);
    }
    node_restart(n, false);
    wait_for_attachment(n, app, round, "put");
  }
  rpcnet_app_close(app);
  for (uint32_t i = 0; i < POOL; i++) { /* the threads finish the remaining calls */
    while (__atomic_load_n(&pool[i], __ATOMIC_ACQUIRE) != NULL)
      poll(NULL, 0, 1);
  }
  __atomic_store_n(&no_more, true, __ATOMIC_RELEASE);
  for (uint32_t t = 0; t < 8; t++)
    pthread_join(threads[t], NULL);
}

/* --- rpcnet_app_run --- */

struct runner {
  struct node *node;
  uint32_t threads;
  uint64_t calls;
};

static void *call_and_end(void *arg) {
  struct runner *r = arg;
  assert_true(node_wait(r->node, r->threads));
  for (uint32_t t = 0; t < r->threads; t++) {
    node_use(r->node, t);
    while (node_method(r->node, "echo") < 0 || node_method(r->node, "hold") < 0)
      poll(NULL, 0, 1);
    for (uint64_t i = 0; i < r->calls; i++) {
      node_call(r->node, 0, i, "echo", "hello", 5);
      expect_answer(r->node, 0, i, "hello");
    }
  }
  node_call(r->node, 1, 1, "hold", "", 0);
  node_hold_leave(r->node, true);
  kill(getpid(), SIGTERM);
  while (!node_was_left(r->node))
    poll(NULL, 0, 1);
  while (__atomic_load_n(&held_count, __ATOMIC_ACQUIRE) == 0)
    poll(NULL, 0, 1);
  rpcnet_call_reply(held[0], "bye", 3);
  expect_answer(r->node, 1, 1, "bye");
  node_hold_leave(r->node, false);
  return NULL;
}

static void hold_for_thread(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  held[0] = c;
  __atomic_store_n(&held_count, 1, __ATOMIC_RELEASE);
}

static void run_until_the_signal(struct node *n, uint32_t threads) {
  struct runner r = { .node = n, .threads = threads, .calls = 200 };
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .threads = threads };
  pthread_t other;
  held_count = 0;
  struct rpcnet_app *app = rpcnet_app_open(node_path(n), &o);
  assert_int_equal(rpcnet_app_unary(app, "echo", echo), RPCNET_OK);
  assert_int_equal(rpcnet_app_unary(app, "hold", hold_for_thread), RPCNET_OK);
  pthread_create(&other, NULL, call_and_end, &r);
  assert_int_equal(rpcnet_app_run(app), 0);
  pthread_join(other, NULL);
}

static void runs_until_a_signal_and_finishes_its_calls(void **state) {
  run_until_the_signal(*state, 1);
}
static void runs_threads_with_attachments_of_their_own(void **state) {
  run_until_the_signal(*state, 8);
}

static void *stop_soon(void *app) {
  poll(NULL, 0, 20);
  rpcnet_app_stop(app);
  return NULL;
}

static void ends_when_calls_take_too_long(void **state) {
  struct node *n = *state;
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .drain_ms = 30 };
  pthread_t other;
  held_count = cancels = 0;
  struct rpcnet_app *app = rpcnet_app_open(node_path(n), &o);
  assert_int_equal(rpcnet_app_unary(app, "hold", hold), RPCNET_OK);
  node_call(n, 0, 1, "hold", "", 0);
  assert_int_equal(rpcnet_app_process(app, 0), 1);
  node_hold_leave(n, true);
  pthread_create(&other, NULL, stop_soon, app);
  assert_int_equal(rpcnet_app_run(app), 1);
  assert_int_equal(cancels, 1);
  rpcnet_call_reply(held[0], "", 0);
  pthread_join(other, NULL);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(failures_are_remembered_with_their_reason),
    CASE(hello_names_the_application),
    CASE(belongs_to_one_thread),
    CASE(methods_come_and_go),
    CASE(a_late_call_finds_its_old_method),
    CASE(handlers_change_methods),
    CASE(a_refused_method_lasts_as_long_as_its_calls),
    CASE(attaches_again_when_the_node_is_back),
    CASE(a_bell_of_an_ended_attachment_wakes_no_worker),
    CASE(waits_for_a_node_that_is_not_there_yet),
    CASE(waits_for_a_node_that_starts),
    CASE(threads_answer_while_the_node_comes_and_goes),
    CASE(runs_until_a_signal_and_finishes_its_calls),
    CASE(runs_threads_with_attachments_of_their_own),
    CASE(ends_when_calls_take_too_long),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
