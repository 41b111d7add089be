/* A draining application or node as the last resort of its methods. */
#include "rn_cases.h"

#include "apps_world.h"
#include "rpc/flow/drain.h"

#define HOUR_MS 3600000U

static struct outcome watched, asked;

static void leave(uint32_t last_resort_ms) {
  const struct rn_msg m = { .type = RN_MSG_APP_LEAVE,
                            .app_leave = { 0, places[0].generation, last_resort_ms } };
  assert_int_equal(tell(&m), RN_OK);
  turns(10);
}

static int begin_with_one(void **state) {
  const int err = begin(state);
  (void)attach_app(0);
  return err;
}

TEST_WITH(beside_a_subscription_it_answers_until_a_successor_comes, begin_with_one, stop) {
  struct rn_rpc_client_call *watch = stream(&watched);
  leave(HOUR_MS);
  expect_echo("app.echo", 5, 50);
  struct rn_rpc_client_call *later = stream(&asked);
  turns(200);
  assert_int_equal(module->apps[0].given, 2);
  (void)attach_app(1);
  expect_echo("app.echo", 5, 50);
  assert_int_equal(module->apps[0].given, 2);
  assert_int_equal(module->apps[1].given, 2);
  hear_nothing();
  rn_rpc_client_cancel(watch);
  rn_rpc_client_cancel(later);
  turns(100);
  (void)hear(RN_MSG_APP_IDLE);
}

TEST_WITH(a_plain_stop_takes_no_call, begin_with_one, stop) {
  struct rn_rpc_client_call *watch = stream(&watched);
  leave(0);
  (void)ask("app.echo", 5, &asked);
  turns(200);
  assert_int_equal(asked.done, 0);
  rn_rpc_client_cancel(watch);
  turns(100);
  (void)hear(RN_MSG_APP_IDLE);
}

TEST_WITH(later_calls_do_not_prolong_the_drain, begin_with_one, stop) {
  places[0].app.holds = true;
  (void)ask("app.echo", 5, &watched);
  turns(100);
  leave(HOUR_MS);
  (void)ask("app.echo", 5, &asked);
  turns(100);
  places[0].app.holds = false;
  turns(100);
  (void)hear(RN_MSG_APP_IDLE);
  assert_true(watched.done == 1 && asked.done == 0);
}

/* ---- a node with a second lcore ---- */

static struct rn_rpc_load loads[2];
static struct rn_quic_conn *director;

static int begin_with_two_lcores(void **state) {
  const int err = begin_with_one(state);
  memset(loads, 0, sizeof(loads));
  rn_rpc_server_share_load(w->rpc_server, loads, 2, 0);
  w->server.params.config.accept_blocks = true;
  assert_int_equal(rn_quic_configure(w->server.q, &w->server.params.config), RN_OK);
  director = dial_from(4001);
  return err;
}

/* The second lcore begins a phase. Its latest call ends after in_ms; 0: it has none. */
static void second_lcore_begins(bool is_announcement, uint64_t in_ms) {
  const uint64_t now_ns = rn_quic_now(w->server.q), at_ns = in_ms != 0 ? now_ns + (in_ms * MS) : 0;
  const struct rn_horizon_cells cells = { &loads->horizons[!is_announcement], sizeof(*loads), 2,
                                          1 };
  struct rn_last_resort rule = { 0 };
  assert_true(rn_last_resort_begin(&rule, HOUR_MS * MS, now_ns));
  rn_last_resort_look(&rule, (struct rn_horizon){ at_ns, at_ns, 0 }, cells, now_ns);
}

static bool admits(uint64_t deadline_ms) {
  const struct rn_context x = { .has = RN_HAS(TRAITS) | RN_HAS(TIME_LEFT),
                                .traits = RN_TRAIT_LAST_RESORT,
                                .time_left_ns = deadline_ms * MS };
  struct rn_rpc_client_call *c;
  asked = (struct outcome){ 0 };
  assert_int_equal(rn_rpc_client_call_copied(w->rpc_client, director, "app.echo", &x, pattern(5), 5,
                                             0, on_done, &asked, &c),
                   RN_OK);
  turns(10);
  assert_int_equal(asked.done, 1);
  return asked.err == RN_OK;
}

TEST_WITH(a_late_lcore_costs_no_call_in_either_phase, begin_with_two_lcores, stop) {
  rn_rpc_server_drain_within(w->rpc_server, 300 * MS, HOUR_MS * MS);
  assert_true(admits(1000));
  second_lcore_begins(true, 1800);
  assert_false(admits(1900));
  assert_true(admits(1000));
  turns(270);
  rn_rpc_server_drain_within(w->rpc_server, 0, HOUR_MS * MS);
  assert_true(admits(1000));
  assert_false(admits(1900));
  second_lcore_begins(false, 0);
  assert_false(admits(1000));
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->drain_admits, 0);
}

/* A request of several packets, which needs no credit, and takes half a second to arrive. */
static void upload(void) {
  const struct rn_context x = { .has = RN_HAS(TRAITS) | RN_HAS(TIME_LEFT),
                                .traits = RN_TRAIT_LAST_RESORT,
                                .time_left_ns = 1500 * MS };
  struct rn_rpc_client_call *c;
  asked = (struct outcome){ 0 };
  w->client_host->link.rate_bytes_s = 40000;
  w->client_host->link.queue_ns = 1000 * MS;
  assert_int_equal(rn_rpc_client_call_copied(w->rpc_client, director, "app.echo", &x,
                                             pattern(20000), 20000, 0, on_done, &asked, &c),
                   RN_OK);
}

TEST_WITH(a_drain_counts_a_small_upload_that_it_has_admitted, begin_with_two_lcores, stop) {
  const struct rn_rpc_stats *stats = rn_rpc_server_stats(w->rpc_server);
  places[0].app.holds = true;
  (void)ask("app.echo", 5, &watched);
  turns(10);
  rn_rpc_server_drain_within(w->rpc_server, 0, HOUR_MS * MS);
  second_lcore_begins(false, 0);
  upload();
  turns(100);
  fake_end(&places[0].app, fake_any(&places[0].app), RN_UP_REPLY, "");
  turns(800);
  assert_int_equal(places[0].app.count, 1);
  assert_int_equal(stats->drain_admits, 1); /* or the handler's own calls would be refused */
  fake_end(&places[0].app, fake_any(&places[0].app), RN_UP_REPLY, "");
  turns(500);
  assert_true(asked.done == 1 && asked.err == RN_OK);
  assert_int_equal(stats->drain_admits, 0);
}

TEST_WITH(a_refusal_at_the_head_counts_as_a_request, begin_with_two_lcores, stop) {
  const struct rn_rpc_stats *stats = rn_rpc_server_stats(w->rpc_server);
  rn_rpc_server_drain_within(w->rpc_server, 0, HOUR_MS * MS);
  second_lcore_begins(false, 0);
  turns(200);
  upload();
  turns(100);
  assert_int_equal(stats->errors_draining, 1);
  assert_int_equal(stats->requests, 1);
  turns(1000);
}

TEST_WITH(an_announcement_judges_only_calls_of_a_last_resort, begin_with_two_lcores, stop) {
  rn_rpc_server_drain_within(w->rpc_server, 1000 * MS, HOUR_MS * MS);
  second_lcore_begins(true, 0);
  assert_true(admits(900));
  assert_false(admits(1100));
  expect_echo("app.echo", 5, 50);
}
