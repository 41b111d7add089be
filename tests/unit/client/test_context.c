/* librpcnet: the options of a call, codes and metadata of answers, and calls with a parent. */
#include "simulated.h"

#include <pthread.h>
#include <stdatomic.h>

#define NS_PER_MS UINT64_C(1000000)
#define TRACE     "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
#define OTHER     "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"

#define OPTIONS(...)                                                                               \
  (&(struct rpcnet_call_options){ .size = sizeof(struct rpcnet_call_options), __VA_ARGS__ })

static const uint64_t long_ms = 25000; /* for the method sleep */
static const struct rpcnet_metadata token = { "token", "secret", 6 };

/* The call that a handler would be serving. */
static struct rpcnet_parent parent;
static uint64_t parent_left_ns;
static _Atomic bool parent_cancelled;

static uint64_t left_ns(const struct rpcnet_call *c) {
  (void)c;
  return parent_left_ns;
}

static int is_cancelled(const struct rpcnet_call *c) {
  (void)c;
  return parent_cancelled;
}

static int open_client(void **state) {
  setup(state);
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  parent = (struct rpcnet_parent){
    .size = sizeof(parent), .trace_state = "p=1", .left_ns = left_ns, .is_cancelled = is_cancelled
  };
  assert_true(rpcnet_trace_parse(TRACE, &parent.trace));
  parent_left_ns = UINT64_MAX;
  parent_cancelled = false;
  return 0;
}

static void replace_server(struct fix *f, bool h3_only) {
  const uint16_t port = server_port(f->server);
  server_kill(f->server);
  f->server = server_start(
      &(struct server_options){ .own = f->pki, .port = port, .early = true, .h3_only = h3_only });
}

static struct rpcnet_answer *ask(const struct fix *f, const struct rpcnet_call_options *o) {
  return rpcnet_client_call_with(f->cl, "context", "", 0, o);
}

/* The time that the server has seen. */
static long seen_ms(const struct fix *f, const struct rpcnet_call_options *o) {
  struct rpcnet_answer *a = ask(f, o);
  assert_true(says(a, " ms, "));
  const long ms = strtol(a->data, NULL, 10);
  expect(a, RPCNET_ANSWER_OK, 1, "");
  return ms;
}

static void expect_code(struct rpcnet_answer *a, int status, int code, uint32_t may_have_run,
                        const char *words) {
  assert_string_equal(rpcnet_code_name(a->code), rpcnet_code_name(code));
  expect(a, status, may_have_run, words);
}

/* ---- options ---- */

static void the_server_gets_each_option(void **state) {
  const struct fix *f = *state;
  const struct rpcnet_metadata sent[] = { token, { "raw", "a\0b", 3 }, { "token", NULL, 0 } };
  struct rpcnet_answer *a =
      ask(f, OPTIONS(.metadata = sent, .metadata_count = 3, .hash_key = "user7", .hash_key_len = 5,
                     .trace = &parent.trace, .trace_state = "a=b"));
  size_t len = 0;
  assert_int_equal(a->metadata_count, 3);
  assert_string_equal(rpcnet_answer_metadata(a, "token", NULL), "secret");
  assert_memory_equal(rpcnet_answer_metadata(a, "raw", &len), "a\0b", 4);
  assert_int_equal(len, 3);
  assert_string_equal(a->metadata[2].value, "");
  assert_null(rpcnet_answer_metadata(a, "other", &len));
  expect_code(a, RPCNET_ANSWER_OK, RPCNET_CODE_OK, 1, "trace " TRACE ", state a=b, key user7.");
  expect(ask(f, NULL), RPCNET_ANSWER_OK, 1, "trace none, state , key .");
}

static void no_trace_state_fails_a_call(void **state) {
  const struct fix *f = *state;
  char header[1024];
  snprintf(header, sizeof(header), "a=%0256d,b=2,\t%0256d=%0256d ,c=\n,d=4", 1, 2, 3);
  header[0] = '\x80';
  expect(ask(f, OPTIONS(.trace = &parent.trace, .trace_state = header)), RPCNET_ANSWER_OK, 1,
         "trace " TRACE ", state b=2,d=4,");
  expect(ask(f, OPTIONS(.trace = &parent.trace, .trace_state = "\n")), RPCNET_ANSWER_OK, 1,
         "trace " TRACE ", state ,");
}

static void the_server_gets_the_time_that_is_left(void **state) {
  struct fix *f = *state;
  assert_in_range(seen_ms(f, NULL), 10000, 30000);
  assert_in_range(seen_ms(f, OPTIONS(.timeout_ms = 9000)), 1, 9000);
  struct rpcnet_answer *a = rpcnet_client_call(f->cl, "context", "", 0, 8000);
  assert_in_range(strtol(a->data, NULL, 10), 1, 8000);
  rpcnet_answer_free(a);
}

static void keep_ms(void *user, const struct rpcnet_answer *a) {
  *(long *)user = a->status == RPCNET_ANSWER_OK ? strtol(a->data, NULL, 10) : -2;
}

static void waiting_for_the_handshake_uses_up_time(void **state) {
  struct fix *f = *state;
  long ms = 0;
  server_pause(f->server, true);
  const uint64_t call = rpcnet_client_start(f->cl, "context", "", 0, WAIT_MS, keep_ms, &ms);
  assert_int_equal(rpcnet_client_wait(f->cl, call, 200), RPCNET_AGAIN);
  server_pause(f->server, false);
  assert_int_equal(rpcnet_client_wait(f->cl, call, WAIT_MS), RPCNET_OK);
  assert_in_range(ms, 1, WAIT_MS - 200);
  assert_int_equal(rpcnet_client_wait(f->cl, call, WAIT_MS), RPCNET_OK);
}

static void the_largest_options_fit_and_span_packets(void **state) {
  const struct fix *f = *state;
  static char value[RPCNET_METADATA_BYTES], key[1024], trace_state[RPCNET_TRACE_STATE_BYTES + 1];
  struct rpcnet_metadata large = { "k", memset(value, 'v', sizeof(value)), sizeof(value) - 5 };
  const struct rpcnet_call_options *o =
      OPTIONS(.metadata = &large, .metadata_count = 1, .hash_key = memset(key, 'k', sizeof(key)),
              .hash_key_len = sizeof(key), .trace = &parent.trace,
              .trace_state = memset(trace_state, 's', RPCNET_TRACE_STATE_BYTES));
  struct rpcnet_answer *a = ask(f, o);
  assert_int_equal(a->metadata_count, 1);
  assert_int_equal(a->metadata[0].len, large.len);
  assert_memory_equal(a->metadata[0].value, value, large.len);
  expect(a, RPCNET_ANSWER_OK, 1, "sss, key kkk");
  static const char more[RPCNET_CONTEXT_BYTES];
  large.value = more;
  large.len = sizeof(more) - sizeof(key) - RPCNET_TRACE_STATE_BYTES - 4;
  expect_code(ask(f, o), RPCNET_ANSWER_TOOBIG, RPCNET_CODE_RESOURCE_EXHAUSTED, 0, "8064 bytes");
}

static void a_wrong_option_is_named_and_nothing_is_sent(void **state) {
  const struct fix *f = *state;
  const struct rpcnet_metadata capital[] = { token, { "Token", "", 0 } }, no_key = { NULL, "", 0 },
                               no_value = { "k", NULL, 1 };
  const struct rpcnet_parent made_up = { 0 };
  const struct {
    const struct rpcnet_call_options *o;
    const char *words;
  } rows[] = {
    { OPTIONS(.metadata = capital, .metadata_count = 2), "metadata: the key of entry 1" },
    { OPTIONS(.metadata = &no_key, .metadata_count = 1), "metadata: the key of entry 0" },
    { OPTIONS(.metadata = &no_value, .metadata_count = 1), "metadata: the value of entry 0" },
    { OPTIONS(.metadata_count = 1), "metadata is NULL" },
    { OPTIONS(.hash_key = "k", .hash_key_len = 1025), "hash_key" },
    { OPTIONS(.hash_key_len = 1), "hash_key" },
    { OPTIONS(.parent = &made_up), "rpcnet_call_parent" },
    { OPTIONS(.choice = (const void *)&made_up), "rpcnet_cluster_open" },
    { &(struct rpcnet_call_options){ 0 }, "RPCNET_SIZE" },
  };
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    expect_code(ask(f, rows[i].o), RPCNET_ANSWER_MISUSE, RPCNET_CODE_INVALID_ARGUMENT, 0,
                rows[i].words);
    struct rpcnet_stream *s = rpcnet_stream_open_with(f->cl, "sink", rows[i].o, NULL, NULL);
    expect(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_MISUSE, 0, rows[i].words);
    rpcnet_stream_close(s);
  }
  assert_int_equal(server_conns(f->server), 0);
}

/* ---- codes ---- */

static void an_error_has_code_details_and_metadata(void **state) {
  const struct fix *f = *state;
  struct rpcnet_answer *a = rpcnet_client_call(f->cl, "refuse", "\5no such key", 12, WAIT_MS);
  assert_int_equal(a->details_len, 11);
  assert_memory_equal(a->details, "no such key", 11);
  assert_string_equal(rpcnet_answer_metadata(a, "last", NULL), "2");
  expect_code(a, RPCNET_ANSWER_ERROR, RPCNET_CODE_NOT_FOUND, 1, "no such key");
  /* A deadline of the service's own is not the caller's. */
  expect_code(rpcnet_client_call(f->cl, "refuse", "\4database", 9, WAIT_MS), RPCNET_ANSWER_ERROR,
              RPCNET_CODE_DEADLINE_EXCEEDED, 1, "database");
  expect_code(rpcnet_client_call(f->cl, "nope", "", 0, WAIT_MS), RPCNET_ANSWER_ERROR,
              RPCNET_CODE_UNIMPLEMENTED, 0, "Unknown method: nope");
}

static void over_h3_codes_follow_from_texts(void **state) {
  struct fix *f = *state;
  replace_server(f, true);
  struct rpcnet_answer *a = ask(f, OPTIONS(.metadata = &token, .metadata_count = 1));
  assert_int_equal(a->metadata_count, 0);
  expect(a, RPCNET_ANSWER_OK, 1, "-1 ms, trace none");
  expect_code(rpcnet_client_call(f->cl, "refuse", "\5no such key", 12, WAIT_MS),
              RPCNET_ANSWER_ERROR, RPCNET_CODE_UNKNOWN, 1, "no such key");
  expect_code(rpcnet_client_call(f->cl, "nope", "", 0, WAIT_MS), RPCNET_ANSWER_ERROR,
              RPCNET_CODE_UNIMPLEMENTED, 0, "Unknown method: nope");
  expect_code(rpcnet_client_call(f->cl, "pass_on", "Internal error: x", 17, WAIT_MS),
              RPCNET_ANSWER_ERROR, RPCNET_CODE_INTERNAL, 1, "x");
  struct rpcnet_stream *s = rpcnet_stream_open_with(f->cl, "nope", NULL, NULL, NULL);
  expect_code(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_ERROR, RPCNET_CODE_UNKNOWN, 1,
              "Error processing request");
  rpcnet_stream_close(s);
}

/* The server's timeout comes while no thread drives the client, and is read before its timers. */
static void a_timeout_has_one_status_whichever_side_notices_it(void **state) {
  const struct fix *f = *state;
  expect(ask(f, NULL), RPCNET_ANSWER_OK, 1, "");
  struct rpcnet_stream *s =
      rpcnet_stream_open_with(f->cl, "sink", OPTIONS(.timeout_ms = 100), NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "x", 1, WAIT_MS), RPCNET_OK);
  rest_ms(150);
  AWAIT(server_calls(f->server) == 0);
  expect_code(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_TIMEOUT, RPCNET_CODE_DEADLINE_EXCEEDED,
              1, "within 100 ms");
  rpcnet_stream_close(s);
  expect_code(rpcnet_client_call(f->cl, "sleep", &long_ms, 8, 100), RPCNET_ANSWER_TIMEOUT,
              RPCNET_CODE_DEADLINE_EXCEEDED, 1, "within 100 ms");
}

/* ---- streams ---- */

static void a_failed_stream_has_code_text_and_metadata(void **state) {
  const struct fix *f = *state;
  for (int with = 0; with < 2; with++) {
    struct rpcnet_stream *s = with ? rpcnet_stream_open_with(f->cl, "fail_stream", NULL, NULL, NULL)
                                   : rpcnet_stream_open(f->cl, "fail_stream", NULL, NULL);
    assert_int_equal(rpcnet_stream_send(s, "\12conflict", 9, WAIT_MS), RPCNET_OK);
    struct rpcnet_answer *a = rpcnet_stream_next(s, WAIT_MS);
    assert_int_equal(a->metadata_count, 1);
    assert_string_equal(rpcnet_answer_metadata(a, "first", NULL), "1");
    expect_code(a, RPCNET_ANSWER_OK, RPCNET_CODE_OK, 1, "item");
    a = rpcnet_stream_next(s, WAIT_MS);
    rpcnet_stream_close(s);
    assert_int_equal(a->metadata_count, 2);
    assert_string_equal(rpcnet_answer_metadata(a, "last", NULL), "2");
    assert_memory_equal(a->details, "conflict", 8);
    expect_code(a, RPCNET_ANSWER_ERROR, RPCNET_CODE_ABORTED, 1,
                with ? "conflict" : "Error processing request");
  }
  struct rpcnet_stream *s = rpcnet_stream_open_with(f->cl, "nope", NULL, NULL, NULL);
  expect_code(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_ERROR, RPCNET_CODE_UNIMPLEMENTED, 0,
              "Unknown method: nope");
  rpcnet_stream_close(s);
}

static void a_stream_without_a_server_ends_in_its_time(void **state) {
  const struct fix *f = *state;
  server_lose(f->server, 100);
  struct rpcnet_stream *s =
      rpcnet_stream_open_with(f->cl, "sink", OPTIONS(.timeout_ms = 50), NULL, NULL);
  expect_code(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_UNREACHED, RPCNET_CODE_UNAVAILABLE, 0,
              "within 50 ms");
  rpcnet_stream_close(s);
}

/* ---- parents ---- */

static void a_call_gets_the_time_and_the_trace_of_its_parent(void **state) {
  const struct fix *f = *state;
  struct rpcnet_trace other, span = parent.trace;
  assert_true(rpcnet_trace_parse(OTHER, &other));
  span.span_id[0] = 1;
  expect(ask(f, OPTIONS(.parent = &parent)), RPCNET_ANSWER_OK, 1, TRACE ", state p=1,");
  expect(ask(f, OPTIONS(.parent = &parent, .trace = &span)), RPCNET_ANSWER_OK, 1,
         "-01f067aa0ba902b7-01, state p=1,");
  expect(ask(f, OPTIONS(.parent = &parent, .trace = &other)), RPCNET_ANSWER_OK, 1,
         OTHER ", state ,");
  assert_in_range(seen_ms(f, OPTIONS(.parent = &parent)), 10000, 30000);
  parent_left_ns = 9000 * NS_PER_MS;
  assert_in_range(seen_ms(f, OPTIONS(.parent = &parent, .timeout_ms = 20000)), 1, 9000);
  assert_in_range(seen_ms(f, OPTIONS(.parent = &parent, .timeout_ms = 7000)), 1, 7000);
  parent_left_ns = 90000 * NS_PER_MS;
  assert_in_range(seen_ms(f, OPTIONS(.parent = &parent)), 30001, 90000);
}

static void a_parent_that_is_over_makes_no_call(void **state) {
  const struct fix *f = *state;
  parent_cancelled = true;
  expect_code(ask(f, OPTIONS(.parent = &parent)), RPCNET_ANSWER_CANCELLED, RPCNET_CODE_CANCELLED, 0,
              "parent");
  parent_left_ns = 0;
  expect_code(ask(f, OPTIONS(.parent = &parent)), RPCNET_ANSWER_TIMEOUT,
              RPCNET_CODE_DEADLINE_EXCEEDED, 0, "parent");
  assert_int_equal(server_conns(f->server), 0);
}

static void *cancel_two_calls(void *server) {
  while (server_calls(server) < 2)
    poll(NULL, 0, 1);
  parent_cancelled = true;
  return NULL;
}

static void cancelling_the_parent_ends_a_blocked_call_and_a_stream(void **state) {
  const struct fix *f = *state;
  pthread_t thread;
  assert_int_equal(pthread_create(&thread, NULL, cancel_two_calls, f->server), 0);
  struct rpcnet_stream *s =
      rpcnet_stream_open_with(f->cl, "sink", OPTIONS(.parent = &parent), NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "x", 1, WAIT_MS), RPCNET_OK);
  expect(rpcnet_client_call_with(f->cl, "sleep", &long_ms, 8, OPTIONS(.parent = &parent)),
         RPCNET_ANSWER_CANCELLED, 1, "parent");
  pthread_join(thread, NULL);
  expect(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_CANCELLED, 1, "parent");
  AWAIT(server_calls(f->server) == 0);
  rpcnet_stream_close(s);
}

/* ---- early calls ---- */

/* A program runs again and again with one file of sessions, while its server changes. An early call
 * is written for the ALPN name of its ticket, and again if the server chooses the other name. */
static void early_calls_follow_the_alpn_name(void **state) {
  struct fix *f = *state;
  char sessions[64];
  snprintf(sessions, sizeof(sessions), "%s/sessions", f->dir);
  snprintf(f->at, sizeof(f->at), "127.0.0.1:%u", server_port(f->server));
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost",
                                           .sessions = sessions };
  for (uint32_t step = 0; step < 3; step++) {
    const bool h3_only = step != 1;
    replace_server(f, h3_only);
    for (uint32_t run = 1; run <= 2; run++) {
      rpcnet_client_close(f->cl);
      f->cl = rpcnet_client_open(f->at, &o);
      assert_int_equal(rpcnet_client_early(f->cl, "context"), RPCNET_OK);
      struct rpcnet_answer *a = ask(f, OPTIONS(.metadata = &token, .metadata_count = 1));
      assert_int_equal(a->metadata_count, !h3_only);
      expect(a, RPCNET_ANSWER_OK, 1, "");
      rpcnet_client_close(f->cl);
      f->cl = NULL;
      assert_int_equal(server_runs(f->server), run);
      assert_int_equal(server_early(f->server), run - 1);
    }
  }
  unlink(sessions);
}

/* ---- rpcnet_client_wait ---- */

static _Atomic int slow_done_state;

static void slow_done(void *user, const struct rpcnet_answer *a) {
  (void)user, (void)a;
  slow_done_state = 1;
  while (slow_done_state != 2)
    poll(NULL, 0, 1);
  poll(NULL, 0, 20);
  slow_done_state = 3;
}

static void a_wait_lasts_until_done_has_returned(void **state) {
  struct fix *f = *state;
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = 1 };
  rpcnet_client_close(f->cl);
  f->cl = rpcnet_client_open(f->at, &o);
  const uint64_t call = rpcnet_client_start(f->cl, "echo", "", 0, WAIT_MS, slow_done, NULL);
  AWAIT(slow_done_state == 1);
  const int meanwhile = rpcnet_client_wait(f->cl, call, 1);
  slow_done_state = 2;
  assert_int_equal(meanwhile, RPCNET_AGAIN);
  assert_int_equal(rpcnet_client_wait(f->cl, call, WAIT_MS), RPCNET_OK);
  assert_int_equal(slow_done_state, 3);
}

#define OPENED(name) cmocka_unit_test_setup_teardown(name, open_client, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    OPENED(the_server_gets_each_option),
    OPENED(no_trace_state_fails_a_call),
    OPENED(the_server_gets_the_time_that_is_left),
    OPENED(waiting_for_the_handshake_uses_up_time),
    OPENED(the_largest_options_fit_and_span_packets),
    OPENED(a_wrong_option_is_named_and_nothing_is_sent),
    OPENED(an_error_has_code_details_and_metadata),
    OPENED(over_h3_codes_follow_from_texts),
    OPENED(a_timeout_has_one_status_whichever_side_notices_it),
    OPENED(a_failed_stream_has_code_text_and_metadata),
    OPENED(a_stream_without_a_server_ends_in_its_time),
    OPENED(a_call_gets_the_time_and_the_trace_of_its_parent),
    OPENED(a_parent_that_is_over_makes_no_call),
    OPENED(early_calls_follow_the_alpn_name),
  };
  const struct CMUnitTest in_real_time[] = {
    OPENED(cancelling_the_parent_ends_a_blocked_call_and_a_stream),
    OPENED(a_wait_lasts_until_done_has_returned),
  };
  const int failed = cmocka_run_group_tests(tests, simulate, stop_simulating);
  return failed + cmocka_run_group_tests(in_real_time, NULL, NULL);
}
