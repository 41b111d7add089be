/* tests/unit/client/test_queue.c: the cluster client of librpcnet, with workers that are full or
 * refuse calls. The test drives the client, and the clock stands unless the test moves it. */
#include "rn_cases.h"

#include "fix.h"

#include <rpcnet/cluster.h>

#include "client/cluster/cluster.h"
#include "unit/clock.h"
#include "wire/director_list.h"
#include "wire/worker_list.h"

#define WORKERS 3u
#define HOUR_MS 3600000u

static struct {
  struct fix *f;
  struct server *director, *workers[WORKERS];
  uint32_t by[RPCNET_ANSWER_NO_WORKER + 1], may_have_run;
  char error[256], order[64]; /* the last error; the first byte of each result */
  const char *cluster;        /* the tag rpcnet.cluster of further workers; NULL: none */
  bool closes;                /* the next answer closes the client */
} w;

static void step(int64_t ms) {
  ahead_ms += ms;
  rpcnet_client_process(w.f->cl);
  server_catch_up(w.director);
  for (uint32_t i = 0; i < WORKERS; i++)
    if (w.workers[i] != NULL)
      server_catch_up(w.workers[i]);
  rpcnet_client_process(w.f->cl);
}

#define AWAIT_BY(ms, condition)                                                                    \
  for (uint32_t steps = 0; !(condition); steps++, step(ms))                                        \
  assert_true(steps < 2000)
#define AWAIT(condition) AWAIT_BY(1, condition)

static void tell(enum rn_worker_list_kind kind, uint32_t i) {
  uint8_t buf[120];
  struct rn_bin_writer out = { .buf = buf, .cap = sizeof(buf) };
  struct rn_listed_worker is = { .id = { 'w', (char)('0' + i) },
                                 .addr = { .family = 4, .ip = { 127, 0, 0, 1 } } };
  rn_tags_set(&is.tags, (struct rn_bin_str){ "a", 1 }, (struct rn_bin_str){ "b", 1 });
  if (w.cluster != NULL)
    rn_tags_set(&is.tags, (struct rn_bin_str){ "rpcnet.cluster", 14 },
                (struct rn_bin_str){ w.cluster, strlen(w.cluster) });
  if (kind == RN_WORKER_LIST_WORKER)
    is.addr.port = server_port(w.workers[i]);
  rn_worker_list_put(&out, kind, i, &is);
  server_tell(w.director, buf, out.len);
}

static void add_worker(uint32_t i, bool h3_only) {
  w.workers[i] =
      server_start(&(struct server_options){ .own = w.f->pki, .h3_only = h3_only, .roomy = true });
  tell(RN_WORKER_LIST_WORKER, i);
}

/* Two workers without tickets. */
static int start(void **state) {
  char at[32];
  frozen_s = 1000;
  setup(state);
  memset(&w, 0, sizeof(w));
  w.f = *state;
  w.director = server_start(&(struct server_options){ .own = w.f->pki, .director = true });
  tell(RN_WORKER_LIST_BEGIN, 0);
  add_worker(0, false);
  add_worker(1, false);
  tell(RN_WORKER_LIST_COMPLETE, 0);
  snprintf(at, sizeof(at), "127.0.0.1:%u", server_port(w.director));
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost" };
  w.f->cl = rpcnet_cluster_open(at, &o, NULL);
  return rpcnet_client_fd(w.f->cl) < 0;
}

static int stop(void **state) {
  teardown(state);
  server_kill(w.director);
  for (uint32_t i = 0; i < WORKERS; i++)
    server_kill(w.workers[i]);
  return 0;
}

static void on_answer(void *user, const struct rpcnet_answer *a) {
  (void)user;
  w.by[a->status]++;
  w.may_have_run += a->may_have_run;
  if (a->status != RPCNET_ANSWER_OK)
    snprintf(w.error, sizeof(w.error), "%.*s", (int)a->len, (const char *)a->data);
  else if (a->len > 0 && strlen(w.order) + 1 < sizeof(w.order))
    w.order[strlen(w.order)] = *(const char *)a->data;
  if (w.closes) {
    rpcnet_client_close(w.f->cl);
    w.f->cl = NULL;
  }
}

static uint64_t job(char name, uint32_t timeout_ms) {
  return rpcnet_client_start(w.f->cl, "job", &name, 1, timeout_ms, on_answer, NULL);
}

static uint32_t claims(void) { return server_claims(w.workers[0]) + server_claims(w.workers[1]); }
static uint32_t requests(void) {
  return server_requests(w.workers[0]) + server_requests(w.workers[1]);
}

/* The first job of a line. */
static uint64_t queue_job(uint32_t timeout_ms) {
  const uint64_t id = job('a', timeout_ms);
  AWAIT(claims() == 2);
  return id;
}

static struct rpcnet_stream *upload(uint32_t timeout_ms) {
  const struct rpcnet_call_options o = { RPCNET_SIZE(o), .timeout_ms = timeout_ms };
  struct rpcnet_stream *s = rpcnet_stream_open_with(w.f->cl, "upload", &o, NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "item", 4, 0), RPCNET_OK);
  rpcnet_stream_end(s);
  return s;
}

static void expect_end(struct rpcnet_stream *s, int status, uint32_t may_have_run,
                       const char *words) {
  struct rpcnet_answer *a = NULL;
  AWAIT((a = rpcnet_stream_next(s, 0)) != NULL);
  expect(a, status, may_have_run, words);
  rpcnet_stream_close(s);
}

TEST_WITH(waiting_calls_keep_their_order_and_do_not_poll, start, stop) {
  queue_job(HOUR_MS);
  for (const char *name = "bcdef"; *name != '\0'; name++)
    job(*name, HOUR_MS);
  for (uint32_t i = 0; i < 200; i++)
    step(500);
  assert_int_equal(requests(), 2);
  for (uint32_t i = 0; i < 6; i++) {
    server_tickets(w.workers[i % 2], 1);
    AWAIT(w.by[RPCNET_ANSWER_OK] > i);
  }
  assert_string_equal(w.order, "abcdef");
  assert_int_equal(requests(), 8);
  AWAIT(claims() == 0);
}

TEST_WITH(a_new_worker_gets_waiting_jobs_even_if_it_knows_no_claims, start, stop) {
  queue_job(HOUR_MS);
  struct rpcnet_stream *s = upload(0);
  AWAIT(claims() == 4);
  add_worker(2, true);
  server_tickets(w.workers[2], 2);
  expect_end(s, RPCNET_ANSWER_END, 1, "");
  AWAIT(w.by[RPCNET_ANSWER_OK] == 1);
  assert_int_equal(server_sunk(w.workers[2]), 4);
}

TEST_WITH(a_worker_announces_claims_whatever_its_window, start, stop) {
  queue_job(HOUR_MS);
  w.workers[2] = server_start(&(struct server_options){ .own = w.f->pki, .wide = true });
  tell(RN_WORKER_LIST_WORKER, 2);
  AWAIT(server_claims(w.workers[2]) == 1);
  assert_int_equal(server_requests(w.workers[2]), 0);
}

TEST_WITH(waiting_calls_outlast_workers_that_die_or_leave, start, stop) {
  queue_job(HOUR_MS);
  server_kill(w.workers[0]);
  w.workers[0] = NULL;
  tell(RN_WORKER_LIST_GONE, 1);
  for (uint32_t i = 0; i < 100; i++)
    step(100);
  assert_int_equal(server_claims(w.workers[1]), 0);
  add_worker(2, false);
  server_tickets(w.workers[2], 1);
  AWAIT(w.by[RPCNET_ANSWER_OK] == 1);
}

TEST_WITH(a_job_that_ends_while_it_waits_has_not_run_and_leaves_no_claim, start, stop) {
  rpcnet_client_cancel(w.f->cl, queue_job(HOUR_MS));
  AWAIT(claims() == 0 && w.by[RPCNET_ANSWER_CANCELLED] == 1);
  queue_job(200);
  expect_end(upload(200), RPCNET_ANSWER_TIMEOUT, 0, "no worker had a place");
  assert_non_null(strstr(w.error, "job: no worker had a place for the call within 200 ms"));
  assert_int_equal(w.by[RPCNET_ANSWER_TIMEOUT], 1);
  assert_int_equal(w.may_have_run, 0);
  AWAIT(claims() == 0);
}

/* The refusal comes from a timer of the line, and closes the client. */
TEST_WITH(calls_wait_only_a_while_for_a_service_that_has_gone, start, stop) {
  queue_job(HOUR_MS);
  job('b', HOUR_MS);
  const int64_t begun_ms = ahead_ms;
  server_refuse(w.workers[0], RPCNET_CODE_UNIMPLEMENTED);
  server_refuse(w.workers[1], RPCNET_CODE_UNIMPLEMENTED);
  w.closes = true;
  AWAIT_BY(300, w.by[RPCNET_ANSWER_NO_WORKER] == 1);
  assert_in_range((ahead_ms - begun_ms) / 1000, RN_LINES_GRACE_S, RN_LINES_GRACE_S + 2);
  assert_int_equal(w.by[RPCNET_ANSWER_CANCELLED], 1);
}

static void pass_s(uint32_t seconds) {
  for (uint32_t i = 0; i < 4 * seconds; i++)
    step(250);
}

static void drop_all_workers(void) {
  for (uint32_t i = 0; i < WORKERS; i++)
    tell(RN_WORKER_LIST_GONE, i);
}

TEST_WITH(a_lone_job_waits_for_a_minute_after_the_last_worker_went, start, stop) {
  rpcnet_client_cancel(w.f->cl, queue_job(HOUR_MS));
  drop_all_workers();
  pass_s(5);
  struct rpcnet_stream *s = upload(0);
  pass_s(5);
  add_worker(2, false);
  server_tickets(w.workers[2], 1);
  expect_end(s, RPCNET_ANSWER_END, 1, "");
  drop_all_workers();
  pass_s(30);
  job('b', HOUR_MS);
  pass_s(28);
  assert_int_equal(w.by[RPCNET_ANSWER_NO_WORKER], 0);
  pass_s(4);
  assert_int_equal(w.by[RPCNET_ANSWER_NO_WORKER], 1);
  assert_int_equal(w.may_have_run, 0);
}

TEST_WITH(the_minute_counts_from_the_end_of_the_directors_drain, start, stop) {
  rpcnet_client_cancel(w.f->cl, queue_job(HOUR_MS));
  drop_all_workers();
  server_refuse(w.director, RPCNET_CODE_UNAVAILABLE);
  server_tell(w.director, "", 0);
  job('b', HOUR_MS);
  pass_s(100);
  server_mute(w.director, true);
  pass_s(50);
  assert_int_equal(w.by[RPCNET_ANSWER_NO_WORKER], 0);
  pass_s(20);
  assert_int_equal(w.by[RPCNET_ANSWER_NO_WORKER], 1);
}

TEST_WITH(a_new_client_waits_for_a_worker_that_left_before_it_came, start, stop) {
  static const uint8_t complete[4 + 4 + 8] = { RN_WORKER_LIST_COMPLETE, 0, 0, 0, 200 /* ms ago */ };
  server_forget(w.director);
  tell(RN_WORKER_LIST_BEGIN, 0);
  server_tell(w.director, complete, sizeof(complete));
  job('a', HOUR_MS);
  pass_s(5);
  add_worker(2, false);
  server_tickets(w.workers[2], 1);
  AWAIT(w.by[RPCNET_ANSWER_OK] == 1);
}

TEST_WITH(running_calls_outlive_a_silence_in_which_their_worker_leaves_the_list, start, stop) {
  const struct rpcnet_choice first = { RPCNET_SIZE(first), .worker = "w0" };
  rpcnet_cluster_start_worker(w.f->cl, &first, "sleep", &(uint64_t){ 5000 }, 8, HOUR_MS, on_answer,
                              NULL);
  AWAIT(server_calls(w.workers[0]) == 1);
  pass_s(1);
  server_lose(w.workers[0], 100);
  tell(RN_WORKER_LIST_GONE, 0);
  pass_s(12);
  server_lose(w.workers[0], 0);
  AWAIT_BY(100, w.may_have_run == 1);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 1);
}

TEST_WITH(overload_refuses_early, start, stop) {
  queue_job(HOUR_MS);
  for (uint32_t i = 0; i < 600; i++) {
    job('x', 100);
    server_tickets(w.workers[0], i % 5 == 0);
    step(2);
  }
  assert_in_range(w.by[RPCNET_ANSWER_OK], 110, 120);
  assert_in_range(w.by[RPCNET_ANSWER_LIMIT], 300, 480);
}

TEST_WITH(too_many_queues_are_refused_by_name, start, stop) {
  char tags[RN_LINES + 8];
  queue_job(HOUR_MS);
  for (int i = 0; i < (int)RN_LINES; i++) {
    const struct rpcnet_choice choice = { RPCNET_SIZE(choice), .tags = tags };
    snprintf(tags, sizeof(tags), "%*sa=b", i, "");
    rpcnet_cluster_start_worker(w.f->cl, &choice, "job", "x", 1, HOUR_MS, on_answer, NULL);
  }
  AWAIT(w.by[RPCNET_ANSWER_LIMIT] == 1);
  assert_non_null(strstr(w.error, "at most 1024 queues"));
}

TEST_WITH(a_job_that_has_not_run_goes_elsewhere_if_that_can_help, start, stop) {
  server_refuse(w.workers[0], RPCNET_CODE_UNAVAILABLE);
  server_tickets(w.workers[1], 100);
  for (uint32_t i = 0; i < 4; i++)
    expect_end(upload(0), RPCNET_ANSWER_END, 1, "");
  for (uint32_t i = 0; i < 4; i++)
    job('x', HOUR_MS);
  AWAIT(w.by[RPCNET_ANSWER_OK] == 4);
  static const uint8_t codes[] = { RPCNET_CODE_UNAVAILABLE, RPCNET_CODE_PERMISSION_DENIED };
  for (uint32_t i = 0; i < 2; i++) {
    const uint32_t before = requests();
    server_refuse(w.workers[0], codes[i]);
    server_refuse(w.workers[1], codes[i]);
    job('x', HOUR_MS);
    AWAIT(w.by[RPCNET_ANSWER_ERROR] > i);
    assert_string_equal(w.error, "refused");
    assert_int_equal(requests() - before, 2 - i);
  }
  assert_int_equal(w.may_have_run, 4);
}

TEST_WITH(a_hung_worker_is_ejected_at_a_short_deadline, start, stop) {
  server_tickets(w.workers[0], 1000);
  server_tickets(w.workers[1], 1000);
  rpcnet_cluster_start_all_workers(w.f->cl, NULL, "job", "x", 1, HOUR_MS, on_answer, NULL);
  AWAIT(w.by[RPCNET_ANSWER_OK] == 1);
  server_refuse(w.workers[0], SERVER_HANGS);
  for (uint32_t i = 0; i < 60; i++) {
    struct rpcnet_stream *s = upload(20);
    struct rpcnet_answer *a = NULL;
    AWAIT_BY(4, (a = rpcnet_stream_next(s, 0)) != NULL);
    assert_true(i < 40 || a->status == RPCNET_ANSWER_END);
    rpcnet_answer_free(a);
    rpcnet_stream_close(s);
  }
  for (uint32_t i = 0; i < 60; i++) {
    job('x', 20);
    AWAIT_BY(4, w.by[RPCNET_ANSWER_OK] + w.by[RPCNET_ANSWER_TIMEOUT] == i + 2);
  }
  assert_in_range(w.by[RPCNET_ANSWER_TIMEOUT], 5, 20);
}

/* ---- workers of other clusters ---- */

/* self: NULL for a worker. */
static void name_cluster(struct server *s, const char *name,
                         const struct rn_listed_director *self) {
  const struct rn_director_facts facts = { { name, strlen(name) }, self != NULL, self != NULL };
  uint8_t bytes[RN_DIRECTOR_LIST_BYTES];
  size_t len;
  rn_director_list_put(bytes, &len, self, self != NULL, &facts);
  server_list(s, bytes, len);
}

/* Another server takes the address of worker 2. cluster NULL: it gives no name. */
static struct server *replace_worker(const char *cluster, bool h3_only) {
  const uint16_t port = server_port(w.workers[2]);
  server_stop(w.workers[2]);
  w.workers[2] =
      server_start(&(struct server_options){ .own = w.f->pki, .port = port, .h3_only = h3_only });
  if (cluster != NULL)
    name_cluster(w.workers[2], cluster, NULL);
  step(1);
  return w.workers[2];
}

/* Calls `count` at the worker with this id, or at any. True if the call has succeeded. */
static bool counts(const char *id) {
  const struct rpcnet_choice choice = { RPCNET_SIZE(choice), .worker = id };
  const uint32_t good = w.by[RPCNET_ANSWER_OK];
  w.error[0] = '\0';
  rpcnet_cluster_start_worker(w.f->cl, &choice, "count", "x", 1, 5000, on_answer, NULL);
  AWAIT_BY(5, w.by[RPCNET_ANSWER_OK] > good || w.error[0] != '\0');
  memset(w.order, 0, sizeof(w.order));
  return w.by[RPCNET_ANSWER_OK] > good;
}

static void expect_only_the_shop_is_called(void) {
  add_worker(2, false);
  name_cluster(w.workers[2], "shop", NULL);
  AWAIT(counts("w2"));
  assert_true(counts("w2"));
  const uint32_t asks = server_requests(w.workers[2]) - server_runs(w.workers[2]);
  const struct server *foreigner = replace_worker("staging", false);
  for (uint32_t i = 0; i < 12; i++)
    assert_true(counts(NULL));
  assert_int_equal(server_runs(foreigner), 0);
  assert_false(counts("w2"));
  assert_non_null(strstr(w.error, "the cluster \"staging\", and not to \"shop\""));
  assert_int_equal(asks, 1);
  for (uint32_t kind = 0; kind < 3; kind++) { /* today's, of release 92b97d6, and in Rust */
    replace_worker(kind == 0 ? "shop" : NULL, kind == 2);
    AWAIT_BY(100, counts("w2"));
  }
}

TEST_WITH(a_worker_has_to_be_of_the_cluster_in_its_tags, start, stop) {
  w.cluster = "shop";
  expect_only_the_shop_is_called();
}

static void on_foreign(void *user, const struct rpcnet_answer *a) {
  on_answer(NULL, a);
  ++*(uint32_t *)user;
  assert_non_null(strstr(w.error, "the cluster \"staging\""));
}

/* The client dials a foreign server again and again. A call can expire at any step of that. */
TEST_WITH(each_call_that_expires_names_the_foreign_cluster, start, stop) {
  enum { CALLS = 1000, GAP_MS = 5 };
  const struct rpcnet_choice choice = { RPCNET_SIZE(choice), .worker = "w2" };
  uint32_t ended = 0;
  w.cluster = "shop";
  add_worker(2, false);
  name_cluster(w.workers[2], "staging", NULL);
  AWAIT(!counts("w2") && strstr(w.error, "staging") != NULL);
  for (uint32_t i = 1; i <= CALLS; i++)
    rpcnet_cluster_start_worker(w.f->cl, &choice, "count", "x", 1, i * GAP_MS, on_foreign, &ended);
  const uint32_t asks = server_requests(w.workers[2]);
  AWAIT_BY(GAP_MS, ended == CALLS);
  assert_true(server_requests(w.workers[2]) > asks);
}

TEST_WITH(a_worker_without_that_tag_has_to_be_of_the_directors_cluster, start, stop) {
  const struct rn_listed_director self = {
    .addr = { .family = 4, .ip = { 127, 0, 0, 1 }, .port = server_port(w.director) },
    .has_facts = true
  };
  name_cluster(w.director, "shop", &self);
  expect_only_the_shop_is_called();
}
