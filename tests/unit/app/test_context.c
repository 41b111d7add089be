/* The context of a call in service.h, with librpcnet-testing in place of a node. */
#include <rpcnet/testing.h>

#include <semaphore.h>
#include <string.h>
#include <time.h>

#include "rn_cases.h"

#define LONG_MS 50000u
#define TRACE   "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

static struct rpcnet_test *front, *back;
static struct rpcnet_client *cl;
static struct rpcnet_call *kept;
static struct rpcnet_parent kept_parent;
static sem_t arrived, cancelled;

/* ---- the services ---- */

static void describe(struct rpcnet_call *c, const void *params, size_t len) {
  char trace[RPCNET_TRACE_TEXT_BYTES] = "none";
  const char *token = rpcnet_call_metadata(c, "token", NULL);
  const char *name = rpcnet_call_caller_name(c, 0);
  (void)params;
  if (rpcnet_call_trace(c) != NULL)
    rpcnet_trace_format(rpcnet_call_trace(c), trace);
  rpcnet_call_replyf(c, "%s %s %s [%s] %s %zu", rpcnet_call_caller_address(c),
                     name != NULL ? name : "nobody", trace, rpcnet_call_trace_state(c),
                     token != NULL ? token : "none", len);
}

static void defer(struct rpcnet_call *c) {
  kept = c;
  sem_post(&arrived);
}

static void on_cancel(struct rpcnet_call *c) {
  rpcnet_call_fail(c, RPCNET_CODE_CANCELLED, "");
  sem_post(&cancelled);
}

static void wait_here(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  rpcnet_call_on_cancel(c, on_cancel);
  defer(c);
}

/* Calls the method that the parameters name, and blocks meanwhile. */
static void relay(struct rpcnet_call *c, const void *params, size_t len) {
  struct rpcnet_call_options o = { RPCNET_SIZE(o), .parent = rpcnet_call_parent(c) };
  struct rpcnet_client *next = rpcnet_client_open("back", NULL);
  (void)len;
  kept_parent = *o.parent;
  o.metadata = rpcnet_call_all_metadata(c, &o.metadata_count);
  struct rpcnet_answer *a = rpcnet_client_call_with(next, params, "", 0, &o);
  rpcnet_call_reply(c, a->data, a->len);
  rpcnet_answer_free(a);
  rpcnet_client_close(next);
}

static int setup(struct rpcnet_app *app) {
  static const struct rpcnet_stream_events held = { RPCNET_SIZE(held), .open = defer };
  return rpcnet_app_unary(app, "describe", describe) | rpcnet_app_unary(app, "wait", wait_here) |
         rpcnet_app_unary(app, "relay", relay) | rpcnet_app_stream(app, "held", &held);
}

/* ---- the tests ---- */

static int begin(void **state) {
  static const char *const names[] = { "sha256:00", "spiffe://example.org/billing", NULL };
  const struct rpcnet_test_options f = { RPCNET_SIZE(f), .timeout_ms = 10 * LONG_MS,
                                         .caller_address = "[2001:db8::1]:7",
                                         .caller_names = names };
  const struct rpcnet_test_options b = { RPCNET_SIZE(b), .timeout_ms = 10 * LONG_MS,
                                         .server = "back" };
  (void)state;
  front = rpcnet_test_open(setup, &f);
  back = rpcnet_test_open(setup, &b);
  cl = rpcnet_test_client(front);
  return sem_init(&arrived, 0, 0) | sem_init(&cancelled, 0, 0);
}

static int end(void **state) {
  (void)state;
  return rpcnet_test_close(front) | rpcnet_test_close(back);
}

/* Gives up long before the deadline of a call would cancel it too. */
static void await(sem_t *event) {
  struct timespec until;
  clock_gettime(CLOCK_MONOTONIC, &until);
  until.tv_sec += LONG_MS / 2000;
  assert_int_equal(sem_clockwait(event, CLOCK_MONOTONIC, &until), 0);
}

static void expect(struct rpcnet_answer *a, enum rpcnet_code code, const char *text) {
  char got[300];
  snprintf(got, sizeof(got), "%.*s", (int)a->len, (const char *)a->data);
  assert_string_equal(got, text);
  assert_int_equal(a->code, code);
  rpcnet_answer_free(a);
}

static struct rpcnet_call_options full_options(void) {
  static const struct rpcnet_metadata entries[] = { { "other", "x", 1 },
                                                    { "token", "first", 5 },
                                                    { "token", "second", 6 } };
  static struct rpcnet_trace trace;
  assert_true(rpcnet_trace_parse(TRACE, &trace));
  return (struct rpcnet_call_options){ .size = sizeof(struct rpcnet_call_options),
                                       .timeout_ms = LONG_MS,
                                       .metadata = entries,
                                       .metadata_count = 3,
                                       .trace = &trace,
                                       .trace_state = "a=b" };
}

TEST_WITH(a_handler_sees_caller_trace_and_metadata, begin, end) {
  static char many[3 << 20]; /* more than a piece of the ring */
  const struct rpcnet_call_options o = full_options();
  expect(rpcnet_client_call_with(cl, "describe", many, sizeof(many), &o), RPCNET_CODE_OK,
         "[2001:db8::1]:7 spiffe://example.org/billing " TRACE " [a=b] first 3145728");
  expect(rpcnet_client_call(rpcnet_test_client(back), "describe", "", 0, 0), RPCNET_CODE_OK,
         "127.0.0.1:49152 nobody none [] none 0");
}

static void note_failure(void *user, const struct rpcnet_answer *a) {
  size_t len = 0;
  const char *value = rpcnet_answer_metadata(a, "k", &len);
  snprintf(user, 100, "%s %.*s %.*s %zu", rpcnet_code_name(a->code), (int)a->len,
           (const char *)a->data, (int)a->details_len,
           a->details_len > 0 ? (const char *)a->details : "", value != NULL ? len : 0);
}

TEST_WITH(another_thread_reads_the_context_and_fails_the_call, begin, end) {
  static char value[RPCNET_METADATA_BYTES];
  const struct rpcnet_call_options o = full_options();
  char heard[100];
  const uint64_t call = rpcnet_client_start_with(cl, "wait", "", 0, &o, note_failure, heard);
  await(&arrived);
  assert_string_equal(rpcnet_call_metadata(kept, "other", NULL), "x");
  assert_string_equal(rpcnet_call_caller_name(kept, 1), "sha256:00");
  assert_null(rpcnet_call_caller_name(kept, 2));
  assert_in_range(rpcnet_call_left_ns(kept) / 1000000, 1, LONG_MS);
  assert_int_equal(rpcnet_call_add_metadata(kept, "Upper", "", 0), RPCNET_ERROR);
  assert_int_equal(rpcnet_call_add_metadata(kept, "k", value, sizeof(value) - 5), RPCNET_OK);
  assert_int_equal(rpcnet_call_add_metadata(kept, "k", "", 0), RPCNET_TOOBIG);
  assert_int_equal(rpcnet_client_wait(cl, call, 0), RPCNET_AGAIN);
  rpcnet_call_fail_with(kept, RPCNET_CODE_NOT_FOUND, "no key", "why", 3);
  assert_int_equal(rpcnet_client_wait(cl, call, LONG_MS), RPCNET_OK);
  assert_string_equal(heard, "NOT_FOUND no key why 6139");

  const uint64_t odd = rpcnet_client_start(cl, "wait", "", 0, 0, note_failure, heard);
  await(&arrived);
  rpcnet_call_failf(kept, RPCNET_CODE_OK, "%d", 42);
  assert_int_equal(rpcnet_client_wait(cl, odd, LONG_MS), RPCNET_OK);
  assert_string_equal(heard, "UNKNOWN 42  0");
}

TEST_WITH(a_stream_ends_with_code_text_and_all_metadata, begin, end) {
  struct rpcnet_stream *s = rpcnet_stream_open_with(cl, "held", NULL, NULL, NULL);
  await(&arrived);
  assert_true(rpcnet_call_left_ns(kept) == UINT64_MAX);
  rpcnet_call_add_metadata(kept, "head", "1", 1);
  rpcnet_call_send(kept, "item", 4);
  rpcnet_call_add_metadata(kept, "tail", "2", 1);
  rpcnet_call_fail(kept, RPCNET_CODE_ABORTED, "conflict");
  struct rpcnet_answer *item = rpcnet_stream_next(s, LONG_MS),
                       *last = rpcnet_stream_next(s, LONG_MS);
  rpcnet_stream_close(s);
  assert_true(item->metadata_count == 1 && last->metadata_count == 2);
  assert_string_equal(rpcnet_answer_metadata(last, "tail", NULL), "2");
  expect(item, RPCNET_CODE_OK, "item");
  expect(last, RPCNET_CODE_ABORTED, "conflict");
}

TEST_WITH(metadata_goes_ahead_once_and_later_entries_go_with_the_end, begin, end) {
  struct rpcnet_stream *s = rpcnet_stream_open_with(cl, "held", NULL, NULL, NULL);
  await(&arrived);
  rpcnet_call_add_metadata(kept, "head", "1", 1);
  assert_null(rpcnet_stream_metadata(s, 0));
  assert_int_equal(rpcnet_call_send_metadata(kept), RPCNET_OK);
  struct rpcnet_answer *ahead = rpcnet_stream_metadata(s, LONG_MS);
  assert_string_equal(rpcnet_answer_metadata(ahead, "head", NULL), "1");
  rpcnet_call_add_metadata(kept, "tail", "2", 1);
  assert_int_equal(rpcnet_call_send_metadata(kept), RPCNET_OK);
  rpcnet_call_send(kept, "item", 4);
  rpcnet_call_give_back(kept, 1, "gone");
  struct rpcnet_answer *item = rpcnet_stream_next(s, LONG_MS);
  struct rpcnet_answer *last = rpcnet_stream_next(s, LONG_MS);
  assert_null(rpcnet_stream_metadata(s, LONG_MS));
  rpcnet_stream_close(s);
  assert_true(item->metadata_count == 1 && last->metadata_count == 2);
  expect(ahead, RPCNET_CODE_OK, "");
  expect(item, RPCNET_CODE_OK, "item");
  expect(last, RPCNET_CODE_UNAVAILABLE, "gone");
}

TEST_WITH(a_derived_call_has_the_trace_of_its_parent, begin, end) {
  const struct rpcnet_call_options o = full_options();
  expect(rpcnet_client_call_with(cl, "relay", "describe", 9, &o), RPCNET_CODE_OK,
         "127.0.0.1:49152 nobody " TRACE " [a=b] first 0");
  /* Asking about a finished parent is no mistake: rpcnet_test_close would report one. */
  assert_true(kept_parent.is_cancelled(kept_parent.call));
  assert_int_equal(kept_parent.left_ns(kept_parent.call), 0);
}

TEST_WITH(a_derived_call_has_its_time_and_is_cancelled_with_it, begin, end) {
  const uint64_t call = rpcnet_client_start(cl, "relay", "wait", 5, 4 * LONG_MS, NULL, NULL);
  await(&arrived);
  assert_in_range(rpcnet_call_left_ns(kept) / 1000000, 2 * LONG_MS, 4 * LONG_MS);
  rpcnet_client_cancel(cl, call);
  await(&cancelled);
}

TEST_WITH(a_call_whose_time_ran_out_behind_another_never_runs, begin, end) {
  const uint64_t first = rpcnet_client_start(cl, "relay", "wait", 5, 4 * LONG_MS, NULL, NULL);
  await(&arrived);
  const uint64_t queued = rpcnet_client_start(cl, "wait", "", 0, 1, NULL, NULL);
  assert_int_equal(rpcnet_client_wait(cl, queued, LONG_MS), RPCNET_OK);
  rpcnet_client_cancel(cl, first);
  assert_int_equal(rpcnet_test_wait(front, LONG_MS), 0);
  assert_int_equal(sem_trywait(&arrived), -1);
}
