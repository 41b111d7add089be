/* tests/unit/client/test_retry.c: calls and streams of any size follow one retry policy. */
#include "rn_cases.h"

#include "simulated.h"

#include "wire/reason.h"

#define LARGE 300000u /* more than a director keeps, and more than stream_bytes */

#define STATUS(the_code, fields, count)                                                            \
  { .has = RN_HAS(CODE) | RN_HAS(TEXT) | (fields),                                                 \
    .code = RPCNET_CODE_##the_code,                                                                \
    .attempts = (count),                                                                           \
    .text = "the cause",                                                                           \
    .text_bytes = 9 }

static const struct rn_status no_room =
    STATUS(RESOURCE_EXHAUSTED, RN_HAS(NOT_RUN) | RN_HAS(NO_ROOM), 0);
static const struct rn_status lost = STATUS(UNAVAILABLE, RN_HAS(ATTEMPTS), 1);
static const struct rn_status lost_marked =
    STATUS(UNAVAILABLE, RN_HAS(ATTEMPTS) | RN_HAS(IDEMPOTENT), 1);
static const struct rn_status lost_thrice =
    STATUS(UNAVAILABLE, RN_HAS(ATTEMPTS) | RN_HAS(IDEMPOTENT), 3);

static const uint8_t request[LARGE];

static int start(void **state) {
  simulate(state);
  setup(state);
  struct fix *f = *state;
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .stream_bytes = 65536 };
  server_tickets(f->server, 1000);
  f->cl = rpcnet_client_open(f->at, &o);
  return rpcnet_client_fd(f->cl) < 0;
}

static int stop(void **state) {
  teardown(state);
  return stop_simulating(state);
}

static struct rpcnet_answer *run(struct fix *f, bool is_stream, size_t len, uint32_t timeout_ms) {
  const struct rpcnet_call_options o = { RPCNET_SIZE(o), .timeout_ms = timeout_ms };
  if (!is_stream)
    return rpcnet_client_call_with(f->cl, "count", request, len, &o);
  struct rpcnet_stream *s = rpcnet_stream_open_with(f->cl, "upload", &o, NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, request, len, 0), RPCNET_OK);
  rpcnet_stream_end(s);
  struct rpcnet_answer *a = rpcnet_stream_next(s, 2 * WAIT_MS);
  rpcnet_stream_close(s);
  assert_non_null(a);
  return a;
}

/* A large call, and then a large stream, meet this status the given number of times. */
static void expect_both(struct fix *f, const struct rn_status *st, uint32_t times, bool succeed,
                        uint32_t attempts) {
  for (int is_stream = 0; is_stream < 2; is_stream++) {
    const int success = is_stream != 0 ? RPCNET_ANSWER_END : RPCNET_ANSWER_OK;
    server_set_back(f->server, st, times);
    expect(run(f, is_stream != 0, LARGE, WAIT_MS), succeed ? success : RPCNET_ANSWER_ERROR, 1,
           succeed ? "" : "the cause");
    assert_int_equal(server_attempts(f->server), attempts);
  }
}

TEST_WITH(a_request_without_a_buffer_is_sent_again_and_spends_no_attempt, start, stop) {
  struct fix *f = *state;
  expect_both(f, &no_room, 4, true, 0);
  assert_int_equal(server_runs(f->server), 1);
  assert_int_equal(server_sunk(f->server), 5 * LARGE);
}

TEST_WITH(a_held_request_ends_at_its_deadline_and_names_the_limit, start, stop) {
  struct fix *f = *state;
  server_set_back(f->server, &no_room, UINT32_MAX);
  expect(run(f, false, 1, 1000), RPCNET_ANSWER_TIMEOUT, 0, "the cause");
  expect(run(f, true, 1, 1000), RPCNET_ANSWER_TIMEOUT, 0, "no room for the call within 1000 ms");
}

TEST_WITH(a_call_without_a_named_deadline_says_how_long_it_has_waited, start, stop) {
  struct fix *f = *state;
  for (uint32_t i = 0; i < 4; i++) {
    const bool is_stream = i % 2 != 0, is_named = i >= 2;
    const uint64_t begun_ms = now_ms();
    server_set_back(f->server, &no_room, 8);
    expect(run(f, is_stream, 1, is_named ? WAIT_MS : 0),
           is_stream ? RPCNET_ANSWER_END : RPCNET_ANSWER_OK, 1, "");
    const uint64_t took_ms = now_ms() - begun_ms;
    assert_true(took_ms > 200);
    assert_in_range(server_waited_ms(f->server), is_named ? 0 : took_ms / 2,
                    is_named ? 0 : took_ms + 1);
  }
}

static void count_results(void *count, const struct rpcnet_answer *a) {
  *(uint32_t *)count += a->status == RPCNET_ANSWER_OK;
}

TEST_WITH(a_held_batch_probes_seldom_delays_no_other_caller_and_resumes_quickly, start, stop) {
  struct fix *f = *state;
  const struct rpcnet_call_options other = { RPCNET_SIZE(other), .caller_key = SERVER_SPARED_KEY };
  static uint32_t results;
  uint64_t id = 0;
  server_set_back(f->server, &no_room, UINT32_MAX);
  for (uint32_t i = 0; i < 200; i++)
    id = rpcnet_client_start(f->cl, "count", "x", 1, 60000, count_results, &results);
  assert_int_equal(rpcnet_client_wait(f->cl, id, 4000), RPCNET_AGAIN);
  assert_in_range(server_requests(f->server), 205, 220);
  expect(rpcnet_client_call_with(f->cl, "count", "x", 1, &other), RPCNET_ANSWER_OK, 1, "x");
  server_set_back(f->server, &no_room, 0);
  const uint64_t begun_ms = now_ms();
  for (; id > 0; id--)
    rpcnet_client_wait(f->cl, id, WAIT_MS);
  assert_int_equal(results, 200);
  assert_in_range(now_ms() - begun_ms, 0, 1500);
}

static void redeploy(struct fix *f, bool marks) {
  const uint16_t port = server_port(f->server);
  server_stop(f->server);
  f->server = server_start(&(struct server_options){ .own = f->pki, .port = port, .marks = marks });
  server_tickets(f->server, 1000);
}

TEST_WITH(a_lost_request_is_sent_again_only_with_a_mark, start, stop) {
  struct fix *f = *state;
  server_set_back(f->server, &lost_marked, 1);
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_LOST, 1, "not marked");
  assert_int_equal(server_runs(f->server), 0);
  redeploy(f, true);
  expect_both(f, &lost, 1, false, 0);
  expect_both(f, &lost_marked, 1, true, 1);
  expect_both(f, &server_breaks_off, 1, true, 1);
  rpcnet_client_idempotent(f->cl, "count");
  rpcnet_client_idempotent(f->cl, "upload");
  expect_both(f, &lost, 1, true, 1);
}

TEST_WITH(the_attempts_of_all_hops_count, start, stop) {
  redeploy(*state, true);
  expect_both(*state, &lost_marked, 3, false, 2);
  expect_both(*state, &lost_thrice, 1, false, 0);
}

static const struct rn_status *worker_lost(void) {
  static struct rn_status st;
  st = rn_reason_status(RN_REASON_FWD_BROKEN, RN_HAS(ATTEMPTS) | RN_HAS(OLDER_PEER));
  st.attempts = 1;
  return &st;
}

TEST_WITH(a_call_whose_older_worker_is_lost_follows_the_present_mark_of_its_service, start, stop) {
  struct fix *f = *state;
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .calls = 1 };
  rpcnet_client_close(f->cl);
  f->cl = rpcnet_client_open(f->at, &o);
  redeploy(f, true);
  server_set_back(f->server, worker_lost(), 2);
  expect(run(f, false, LARGE, WAIT_MS), RPCNET_ANSWER_OK, 1, "");
  server_set_back(f->server, worker_lost(), 3);
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_ERROR, 1, worker_lost()->text);
  server_set_back(f->server, &lost, 1); /* the service that ran the call had no mark */
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_ERROR, 1, "the cause");
  redeploy(f, false);
  server_set_back(f->server, worker_lost(), 1);
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_ERROR, 1, worker_lost()->text);
  assert_int_equal(server_runs(f->server), 0);
}

TEST_WITH(resets_are_named_and_retried_within_the_budget, start, stop) {
  struct fix *f = *state;
  const char *cause = strrchr(rn_reason_text(RN_REASON_NO_SEND_BUFFER), ':');
  static uint32_t results;
  uint64_t id = 0;
  server_set_back(f->server, NULL, 2);
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_LOST, 1, cause);
  expect(run(f, true, 1, WAIT_MS), RPCNET_ANSWER_LOST, 1, cause);
  rpcnet_client_idempotent(f->cl, "count");
  server_set_back(f->server, NULL, UINT32_MAX);
  const uint32_t before = server_requests(f->server);
  for (uint32_t i = 0; i < 200; i++)
    id = rpcnet_client_start(f->cl, "count", "x", 1, WAIT_MS, count_results, &results);
  for (; id > 0; id--)
    rpcnet_client_wait(f->cl, id, WAIT_MS);
  server_catch_up(f->server);
  assert_int_equal(server_requests(f->server) - before, 200 + 100 + 200 / 5);
}

TEST_WITH(a_call_tries_the_other_server_before_it_waits_at_its_own, start, stop) {
  static const struct rn_status away = STATUS(UNAVAILABLE, RN_HAS(NOT_RUN) | RN_HAS(STANDBY), 0);
  struct fix *f = *state;
  struct server *other = server_start(&(struct server_options){ .own = f->pki });
  char both[128];
  snprintf(both, sizeof(both), "%s,localhost:%u", f->at, server_port(other));
  rpcnet_client_close(f->cl);
  f->cl = rpcnet_client_open(both, NULL);
  server_set_back(f->server, &away, UINT32_MAX);
  server_set_back(other, &away, UINT32_MAX);
  for (uint32_t i = 0; i < 3; i++)
    expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "");
  struct server *spare = server_runs(other) == 0 ? other : f->server;
  assert_int_equal(server_runs(spare), 0);
  server_set_back(spare, &away, 0);
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "");
  assert_int_equal(server_runs(spare), 1);
  server_kill(other);
}

static void replace_server(struct fix *f) {
  const uint16_t port = server_port(f->server);
  server_stop(f->server);
  start_server(f, port);
  server_tickets(f->server, 1);
}

TEST_WITH(a_stream_outlives_the_restart_of_its_only_server, start, stop) {
  struct fix *f = *state;
  expect(run(f, false, 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "");
  server_drain(f->server);
  plan(f, 1000, replace_server);
  expect(run(f, true, LARGE, WAIT_MS), RPCNET_ANSWER_END, 1, "");
  assert_int_equal(server_sunk(f->server), LARGE);
}

TEST_WITH(a_broken_stream_names_the_cause, start, stop) {
  struct fix *f = *state;
  server_refuse(f->server, SERVER_HANGS);
  plan(f, 500, restart_server);
  expect(run(f, true, 1, WAIT_MS), RPCNET_ANSWER_LOST, 1, "stateless reset");
}

static uint8_t order[40];
static uint32_t ordered;

static void note_order(const uint8_t *params, size_t len) {
  assert_true(len == 1 && ordered < sizeof(order));
  order[ordered++] = params[0];
}

TEST_WITH(a_restarted_server_gets_the_held_calls_of_all_callers_oldest_first, start, stop) {
  struct fix *f = *state;
  const uint16_t port = server_port(f->server);
  static uint32_t results;
  uint64_t id = 0;
  server_set_back(f->server, &no_room, UINT32_MAX);
  for (uint32_t i = 0; i < sizeof(order); i++) {
    const struct rpcnet_call_options o = { RPCNET_SIZE(o), .caller_key = 10U + i % 8 };
    const uint8_t number = (uint8_t)i;
    id = rpcnet_client_start_with(f->cl, "count", &number, 1, &o, count_results, &results);
    assert_int_equal(rpcnet_client_wait(f->cl, id, 37), RPCNET_AGAIN);
  }
  server_drain(f->server);
  assert_int_equal(rpcnet_client_wait(f->cl, id, 2000), RPCNET_AGAIN);
  server_stop(f->server);
  f->server =
      server_start(&(struct server_options){ .own = f->pki, .port = port, .ran = note_order });
  for (; id > 0; id--)
    rpcnet_client_wait(f->cl, id, WAIT_MS);
  assert_int_equal(results, sizeof(order));
  for (uint32_t i = 0; i < sizeof(order); i++)
    assert_int_equal(order[i], i);
}
