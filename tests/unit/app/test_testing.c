/* tests/unit/app/test_testing.c: librpcnet-testing, used as the test of a service uses it. */
#include <rpcnet/testing.h>

#include <poll.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

#include "rn_cases.h"

#define LONG_MS   50000u
#define HOUR_MS   3600000u
#define NS_PER_MS UINT64_C(1000000)
#define FAILED    "Error processing request"

/* ---- the service ---- */

static sem_t arrived;
static struct rpcnet_call *kept;
static _Atomic int cancels;

static void mirror(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_reply(c, params, len);
}

static void complain(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_errorf(c, "%s %.*s", (char *)rpcnet_call_user(c), (int)len, (const char *)params);
}

static void on_cancel(struct rpcnet_call *c) {
  cancels++;
  rpcnet_call_error(c, "cancelled");
}

/* With parameters, it finishes its call when that is cancelled. */
static void defer(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  if (len > 0) {
    rpcnet_call_on_cancel(c, on_cancel);
    return;
  }
  kept = c;
  sem_post(&arrived);
}

static void block(struct rpcnet_call *c, const void *params, size_t len) {
  sem_post(&arrived);
  while (!rpcnet_call_is_cancelled(c))
    poll(NULL, 0, 1);
  mirror(c, params, len);
}

static void relay(struct rpcnet_call *c, const void *params, size_t len) {
  struct rpcnet_client *cl = rpcnet_client_open("other:8080", NULL);
  struct rpcnet_answer *a = rpcnet_client_call(cl, "mirror", params, len, 0);
  rpcnet_call_replyf(c, "%d %.5s", a->status, (const char *)a->data);
  rpcnet_answer_free(a);
  rpcnet_client_close(cl);
}

static int on_item(struct rpcnet_call *c, const void *data, size_t len) {
  if (len == 0)
    return rpcnet_call_send(c, NULL, 0);
  if (*(const char *)data == '#') {
    rpcnet_call_abort(c, RPCNET_CODE_DATA_LOSS, "first");
    rpcnet_call_abort(c, RPCNET_CODE_INTERNAL, "second");
    return RPCNET_OK;
  }
  if (*(const char *)data == '!') {
    rpcnet_call_error(c, "unseen");
    return RPCNET_OK;
  }
  return *(const char *)data == '?' ? rpcnet_call_send_error(c) : rpcnet_call_send(c, data, len);
}

static int setup(struct rpcnet_app *app) {
  const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = on_item,
                                               .end = rpcnet_call_end, .cancel = on_cancel };
  rpcnet_app_unary(app, "mirror", mirror);
  rpcnet_app_unary(app, "complain", complain);
  rpcnet_app_unary(app, "defer", defer);
  rpcnet_app_unary(app, "block", block);
  rpcnet_app_unary(app, "relay", relay);
  rpcnet_app_concurrency(app, "one.*", 1, NULL);
  rpcnet_app_unary(app, "one.defer", defer);
  rpcnet_app_unary(app, "one.mirror", mirror);
  return rpcnet_app_stream(app, "talk", &events);
}

/* ---- the caller ---- */

static struct rpcnet_test *t;
static struct rpcnet_client *cl;
static struct {
  int count, status;
  char text[160];
} heard;

static int begin(void **state) {
  static char user[] = "no";
  const struct rpcnet_test_options o = { RPCNET_SIZE(o), .timeout_ms = HOUR_MS, .user = user };
  (void)state;
  heard.count = cancels = 0;
  t = rpcnet_test_open(setup, &o);
  cl = rpcnet_test_client(t);
  return sem_init(&arrived, 0, 0);
}

static int end(void **state) {
  (void)state;
  return rpcnet_test_close(t);
}

static void hear(void *posted, const struct rpcnet_answer *a) {
  heard.count++;
  heard.status = a->status;
  memset(heard.text, 0, sizeof(heard.text));
  memcpy(heard.text, a->data, a->len < sizeof(heard.text) ? a->len : sizeof(heard.text) - 1);
  if (posted != NULL)
    sem_post(posted);
}

static void expect_heard(int status, const char *text) {
  assert_string_equal(heard.text, text);
  assert_int_equal(heard.status, status);
}

/* Returns failed_item. */
static uint32_t expect(struct rpcnet_answer *a, int status, const char *text) {
  const uint32_t failed_item = a->failed_item;
  hear(NULL, a);
  rpcnet_answer_free(a);
  expect_heard(status, text);
  return failed_item;
}

static struct rpcnet_answer *call(const char *method, const char *params) {
  return rpcnet_client_call(cl, method, params, strlen(params), 0);
}

static uint64_t start_and_see_it_arrive(const char *method, uint32_t timeout_ms) {
  const uint64_t number = rpcnet_client_start(cl, method, "", 0, timeout_ms, hear, NULL);
  sem_wait(&arrived);
  return number;
}

/* Each letter is an item. */
static struct rpcnet_stream *talk(const char *letters) {
  struct rpcnet_stream *s = rpcnet_stream_open(cl, "talk", NULL, NULL);
  for (; *letters != '\0'; letters++)
    assert_int_equal(rpcnet_stream_send(s, letters, 1, 0), RPCNET_OK);
  return s;
}

/* ---- cases ---- */

TEST_WITH(answers_results_errors_and_unknown_methods, begin, end) {
  expect(call("mirror", "Ada"), RPCNET_ANSWER_OK, "Ada");
  expect(rpcnet_client_call(cl, "mirror", NULL, 0, 0), RPCNET_ANSWER_OK, "");
  expect(call("complain", "way"), RPCNET_ANSWER_ERROR, "no way");
  expect(call("nope", ""), RPCNET_ANSWER_ERROR, "Unknown method: nope");
  expect(call("talk", ""), RPCNET_ANSWER_ERROR, "Unknown method: talk (it is a streaming method)");
  expect(call("", ""), RPCNET_ANSWER_MISUSE, "this method's name must have 1 to 1023 bytes");
}

TEST_WITH(carries_more_than_its_rings_hold, begin, end) {
  static uint32_t big[1500000];
  (void)state;
  for (uint32_t i = 0; i < sizeof(big) / sizeof(big[0]); i += 100)
    big[i] = i;
  struct rpcnet_answer *a = rpcnet_client_call(cl, "mirror", big, sizeof(big), LONG_MS);
  assert_true(a->len == sizeof(big) && memcmp(a->data, big, sizeof(big)) == 0);
  rpcnet_answer_free(a);
}

TEST_WITH(another_thread_finishes_a_deferred_call, begin, end) {
  start_and_see_it_arrive("defer", 0);
  assert_int_equal(rpcnet_test_wait(t, 1), 1);
  rpcnet_call_reply(kept, "late", 4);
  assert_int_equal(rpcnet_test_wait(t, LONG_MS), 0);
  expect_heard(RPCNET_ANSWER_OK, "late");
}

TEST_WITH(a_handler_that_blocks_sees_the_cancellation, begin, end) {
  const uint64_t number = start_and_see_it_arrive("block", HOUR_MS);
  assert_int_equal(rpcnet_client_cancel(cl, number), RPCNET_OK);
  expect_heard(RPCNET_ANSWER_CANCELLED, "block: the call was cancelled");
  assert_int_equal(rpcnet_test_wait(t, LONG_MS), 0);
  assert_int_equal(rpcnet_client_cancel(cl, number), RPCNET_CLOSED);
  assert_int_equal(heard.count, 1);
}

TEST_WITH(time_runs_out_without_waiting, begin, end) {
  start_and_see_it_arrive("defer", 2 * HOUR_MS);
  rpcnet_test_advance(t, HOUR_MS / 2);
  assert_in_range(rpcnet_call_left_ns(kept) / NS_PER_MS, HOUR_MS / 4, HOUR_MS / 2);
  assert_false(rpcnet_call_is_cancelled(kept) || heard.count > 0);
  rpcnet_test_advance(t, HOUR_MS / 2);
  expect_heard(RPCNET_ANSWER_ERROR, "Request timeout");
  assert_true(rpcnet_call_left_ns(kept) == 0 && rpcnet_call_is_cancelled(kept));
  rpcnet_call_reply(kept, "", 0);

  start_and_see_it_arrive("block", LONG_MS);
  rpcnet_test_advance(t, 2 * HOUR_MS);
  expect_heard(RPCNET_ANSWER_TIMEOUT, "block: there was no answer within 50000 ms");
}

/* A call whose time runs out before its handler begins is not cancelled. The next gets more. */
TEST_WITH(time_also_runs_by_itself, begin, end) {
  char text[64];
  (void)state;
  for (uint32_t ms = 5; cancels == 0; ms *= 4) {
    assert_true(ms < LONG_MS);
    snprintf(text, sizeof(text), "defer: there was no answer within %u ms", ms);
    expect(rpcnet_client_call(cl, "defer", "x", 1, ms), RPCNET_ANSWER_TIMEOUT, text);
    assert_int_equal(rpcnet_test_wait(t, LONG_MS), 0);
  }
  assert_int_equal(cancels, 1);
}

TEST_WITH(streams_end_as_with_a_node, begin, end) {
  struct rpcnet_stream *all[] = { talk("?a"), talk("!"), talk("?"),
                                  rpcnet_stream_open(cl, "mirror", NULL, NULL), talk("?") };
  rpcnet_stream_end(all[0]);
  rpcnet_stream_end(all[2]);
  assert_true(expect(rpcnet_stream_next(all[4], LONG_MS), RPCNET_ANSWER_OK, FAILED));
  rpcnet_stream_close(all[4]);
  assert_int_equal(rpcnet_test_wait(t, LONG_MS), 0);
  assert_int_equal(cancels, 1);
  assert_true(expect(rpcnet_stream_next(all[0], 0), RPCNET_ANSWER_OK, FAILED));
  assert_false(expect(rpcnet_stream_next(all[0], 0), RPCNET_ANSWER_OK, "a"));
  expect(rpcnet_stream_next(all[0], 0), RPCNET_ANSWER_END, "talk: the server has sent all items");
  rpcnet_stream_close(all[0]);
  for (int i = 1; i < 4; i++) {
    assert_true(expect(rpcnet_stream_next(all[i], 0), RPCNET_ANSWER_ERROR, FAILED));
    assert_int_equal(rpcnet_stream_send(all[i], "a", 1, 0), RPCNET_CLOSED);
    rpcnet_stream_close(all[i]);
  }
}

TEST_WITH(a_caller_that_does_not_read_is_held_back, begin, end) {
  static const char item[8192] = "item";
  struct rpcnet_stream *s = talk("");
  (void)state;
  for (int i = 0; i < 12; i++) /* the handler reports at least half of a window as taken */
    assert_int_equal(rpcnet_stream_send(s, item, sizeof(item), LONG_MS), RPCNET_OK);
  int sent = 12;
  while (sent < 100 && rpcnet_stream_send(s, item, sizeof(item), 20) == RPCNET_OK)
    sent++;
  assert_in_range(sent, 12, 16);
  while (sent-- > 0)
    expect(rpcnet_stream_next(s, LONG_MS), RPCNET_ANSWER_OK, "item");
  assert_int_equal(rpcnet_stream_send(s, item, sizeof(item), LONG_MS), RPCNET_OK);
  rpcnet_stream_close(s);
}

static void take_one(void *user, struct rpcnet_stream *s) {
  (void)user;
  expect(rpcnet_stream_next(s, 0), RPCNET_ANSWER_OK, "a");
  rpcnet_stream_close(s);
}

TEST_WITH(an_event_loop_drives_the_client, begin, end) {
  struct pollfd p = { .fd = rpcnet_client_fd(cl), .events = POLLIN };
  (void)state;
  rpcnet_stream_send(rpcnet_stream_open(cl, "talk", take_one, NULL), "a", 1, 0);
  assert_int_equal(poll(&p, 1, LONG_MS), 1);
  assert_int_equal(rpcnet_client_process(cl), RPCNET_OK);
  assert_int_equal(heard.count, 1);
  assert_int_equal(poll(&p, 1, 0), 0);
}

TEST_WITH(a_second_test_stands_in_for_another_server, begin, end) {
  const struct rpcnet_test_options o = { RPCNET_SIZE(o), .server = "other:8080", .max_bytes = 5 };
  const struct rpcnet_client_options threaded = { RPCNET_SIZE(threaded), .thread = 1 };
  (void)state;
  struct rpcnet_test *other = rpcnet_test_open(setup, &o);
  expect(call("relay", "hello"), RPCNET_ANSWER_OK, "0 hello");
  expect(call("relay", "too long"), RPCNET_ANSWER_OK, "6 mirro");
  struct rpcnet_client *direct = rpcnet_client_open(o.server, &threaded);
  rpcnet_client_start(direct, "defer", "x", 1, 0, hear, &arrived);
  assert_int_equal(rpcnet_test_close(other), 0);
  sem_wait(&arrived);
  expect_heard(RPCNET_ANSWER_LOST, "defer: the test that serves it was closed");
  rpcnet_client_close(direct);
  expect(call("relay", "hello"), RPCNET_ANSWER_OK, "2 other");
}

TEST_WITH(refuses_calls_beyond_its_limit, begin, end) {
  for (int i = 0; i < 4096; i++)
    rpcnet_client_start(cl, "defer", "x", 1, HOUR_MS, NULL, NULL);
  expect(call("mirror", ""), RPCNET_ANSWER_LIMIT, "mirror: 4096 calls are not finished");
}

static int take_a_built_in_name(struct rpcnet_app *app) {
  return rpcnet_app_unary(app, "echo", mirror);
}

static int take_a_name_of_the_node(struct rpcnet_app *app) {
  return rpcnet_app_unary(app, "health", mirror);
}

TEST_WITH(the_names_of_examples_are_free, begin, end) {
  (void)state;
  struct rpcnet_test *other = rpcnet_test_open(take_a_built_in_name, NULL);
  expect(rpcnet_client_call(rpcnet_test_client(other), "echo", "a", 1, 0), RPCNET_ANSWER_OK, "a");
  assert_int_equal(rpcnet_test_close(other), 0);
}

/* There are more of them than a window takes. */
TEST_WITH(items_may_be_empty_or_look_failed, begin, end) {
  static const char text[] = "Error processing request";
  struct rpcnet_stream *s = rpcnet_stream_open(cl, "talk", NULL, NULL);
  (void)state;
  for (int i = 0; i < 3000; i++) {
    assert_int_equal(rpcnet_stream_send(s, NULL, 0, HOUR_MS), RPCNET_OK);
    assert_false(expect(rpcnet_stream_next(s, HOUR_MS), RPCNET_ANSWER_OK, ""));
  }
  assert_int_equal(rpcnet_stream_send(s, text, strlen(text), HOUR_MS), RPCNET_OK);
  rpcnet_stream_end(s);
  assert_false(expect(rpcnet_stream_next(s, HOUR_MS), RPCNET_ANSWER_OK, text));
  expect(rpcnet_stream_next(s, HOUR_MS), RPCNET_ANSWER_END, "talk: the server has sent all items");
  rpcnet_stream_close(s);
}

TEST_WITH(an_aborted_call_fails_at_once_and_is_cancelled, begin, end) {
  static const char *const scripts[] = { "a#", "a#b", "a#!" };
  (void)state;
  for (size_t i = 0; i < 3; i++) {
    struct rpcnet_stream *s = rpcnet_stream_open_with(cl, "talk", NULL, NULL, NULL);
    for (const char *item = scripts[i]; *item != '\0'; item++)
      (void)rpcnet_stream_send(s, item, 1, HOUR_MS);
    expect(rpcnet_stream_next(s, HOUR_MS), RPCNET_ANSWER_OK, "a");
    struct rpcnet_answer *last = rpcnet_stream_next(s, HOUR_MS);
    assert_int_equal(last->code, RPCNET_CODE_DATA_LOSS);
    expect(last, RPCNET_ANSWER_ERROR, "first");
    while (i == 0 && cancels == 0) /* the handler does nothing else by itself */
      poll(NULL, 0, 1);
    rpcnet_stream_close(s);
  }
}

TEST_WITH(close_reports_the_mistakes_of_a_service, begin, end) {
  const struct rpcnet_test_options o = { RPCNET_SIZE(o), .drain_ms = 1 };
  (void)state;
  struct rpcnet_test *bad = rpcnet_test_open(take_a_name_of_the_node, NULL);
  cl = rpcnet_test_client(bad);
  expect(call("health", ""), RPCNET_ANSWER_MISUSE,
         "the node refuses the method health: every node serves it itself");
  assert_int_equal(rpcnet_test_close(bad), 1);

  bad = rpcnet_test_open(setup, &o);
  cl = rpcnet_test_client(bad);
  struct rpcnet_stream *s = talk("");
  start_and_see_it_arrive("defer", 0);
  assert_int_equal(rpcnet_test_close(bad), 1);
  expect_heard(RPCNET_ANSWER_CANCELLED, "defer: the client was closed");
  expect(rpcnet_stream_next(s, 0), RPCNET_ANSWER_CANCELLED, "talk: the client was closed");
  rpcnet_stream_close(s);
  rpcnet_call_reply(kept, "", 0);
}

static void forget_to_return(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_reply(c, params, len);
  rpcnet_call_error(c, "second");
}

static int answer_twice(struct rpcnet_app *app) {
  return rpcnet_app_unary(app, "twice", forget_to_return);
}

TEST(close_reports_a_second_answer) {
  struct rpcnet_test *bad = rpcnet_test_open(answer_twice, NULL);
  cl = rpcnet_test_client(bad);
  expect(call("twice", "first"), RPCNET_ANSWER_OK, "first");
  assert_int_equal(rpcnet_test_close(bad), 1);
}

TEST_WITH(a_declared_concurrency_holds, begin, end) {
  rpcnet_client_start(cl, "one.defer", "", 0, 0, hear, NULL);
  const uint64_t second = rpcnet_client_start(cl, "one.mirror", "second", 6, 0, hear, NULL);
  sem_wait(&arrived);
  expect(call("mirror", "beside"), RPCNET_ANSWER_OK, "beside");
  rpcnet_client_process(cl);
  assert_int_equal(heard.count, 1);
  rpcnet_call_reply(kept, "first", 5);
  rpcnet_client_wait(cl, second, LONG_MS);
  assert_string_equal(heard.text, "second");
}
