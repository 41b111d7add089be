/* Stall timers end a call on which nothing moves. They end no call that is only slow, and they
 * blame no peer for a pause of our own. All of them are set to three seconds here. */
#include "rn_cases.h"

#include "forward_world.h"

#define STALL_NS (3000 * MS)

static uint8_t large[200000];

static int setup(void **state) {
  (void)state;
  world_prepare();
  world->client.base.params.config.stream_window = 64u << 10;
  world->dir.base.params.config.first_stream_window = 64u << 10;
  world->dir.base.params.config.send_bytes = 256u << 10;
  world->dir.base.params.config.stream_timeout_ns = STALL_NS;
  world->dir.routes[0].cfg.timeout_ns = STALL_NS;
  world->dir.pool_params.config.keep_alive_ns = STALL_NS / 3;
  world->dir.pool_params.config.silence_ns = STALL_NS;
  world->workers[0].base.params.config.stream_timeout_ns = STALL_NS;
  world->workers[0].server_config.request_timeout_ns = STALL_NS;
  world->workers[0].server_config.stream_item_timeout_ns = STALL_NS;
  world_start();
  return 0;
}

/* 200 kbit/s */
static void slow_down(struct net_host *h) {
  h->link.rate_bytes_s = 25000;
  h->link.queue_ns = 200 * MS;
}

static void stand_still(struct net_host *h, uint64_t ms) {
  h->still_until_ns = net_now(world->net) + ms * MS;
  run_ms(ms);
}

static struct rn_rpc_client_call *count_to_a_million(struct outcome *o) {
  uint8_t n[4];
  rn_wire_put_u32(n, 1000000);
  struct rn_rpc_client_call *c = stream(o, "count_stream");
  assert_int_equal(rn_rpc_client_send(c, n, sizeof(n)), RN_OK);
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  return c;
}

static void expect_it_goes_on(struct outcome *o, struct rn_rpc_client_call *c) {
  assert_int_equal(o->done, 0);
  assert_int_equal(worker_stats(0)->calls, 1);
  assert_int_equal(stats()->in_flight, 1);
  rn_rpc_client_cancel(c);
  forget(o);
  run_ms(1000);
}

static void expect_result(struct outcome *o, size_t len) {
  assert_int_equal(o->done, 1);
  assert_string_equal(o->text, "");
  assert_int_equal(o->len, len);
  forget(o);
}

/* ---- slow, but moving ---- */

TEST_WITH(a_stream_goes_on_over_a_slow_link, setup, teardown) {
  struct outcome o = { 0 };
  echoes("warm", 4);
  /* The simulated link carries the director's PINGs too, and its full queue drops them. */
  rn_quic_conn_keep_alive(world->workers[0].base.conn, STALL_NS / 3);
  slow_down(world->dir.host);
  struct rn_rpc_client_call *c = count_to_a_million(&o);
  run_ms(30000);
  assert_true(o.len > 400000);
  expect_it_goes_on(&o, c);
}

TEST_WITH(a_stream_goes_on_while_its_reader_shows_progress, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = count_to_a_million(&o);
  rn_rpc_client_pause(c);
  for (int i = 0; i < 40; i++) {
    run_ms(400);
    rn_rpc_client_nudge(c);
  }
  expect_it_goes_on(&o, c);
}

TEST_WITH(a_stream_ends_when_its_reader_shows_none, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = count_to_a_million(&o);
  rn_rpc_client_pause(c);
  run_ms(5000);
  assert_int_equal(worker_stats(0)->calls, 0);
  assert_int_equal(stats()->in_flight, 0);
  rn_rpc_client_resume(c);
  assert_true(o.items > 1000);
  assert_int_equal(o.err, RN_ERR_CLOSED);
  forget(&o);
}

TEST_WITH(a_large_request_comes_over_a_slow_link, setup, teardown) {
  struct outcome o = { 0 };
  slow_down(world->client.host);
  call(&o, "binary_echo", large, sizeof(large));
  run_ms(12000);
  expect_result(&o, sizeof(large));
}

TEST_WITH(a_large_call_reaches_its_worker_and_returns_over_a_slow_link, setup, teardown) {
  struct outcome o = { 0 };
  slow_down(world->dir.host);
  call(&o, "binary_echo", large, sizeof(large));
  run_ms(24000);
  expect_result(&o, sizeof(large));
}

static struct rn_call *sink_call;
static unsigned int sink_allowed;

static int sink_item(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)data, (void)len;
  sink_call = c;
  if (sink_allowed == 0)
    return RN_ERR_AGAIN;
  sink_allowed--;
  return RN_OK;
}

/* All items have reached the worker long before its handler takes them. */
TEST_WITH(a_stream_goes_on_while_its_handler_takes_items, setup, teardown) {
  static const struct rn_handler sink = { .name = "slow.sink",
                                          .kind = RN_HANDLER_STREAMING,
                                          .item = sink_item };
  struct outcome o = { 0 };
  assert_int_equal(rn_rpc_server_add(world->workers[0].server, &sink), RN_OK);
  struct rn_rpc_client_call *c = stream(&o, "slow.sink");
  for (int i = 0; i < 20; i++)
    assert_int_equal(rn_rpc_client_send(c, large, 100), RN_OK);
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  for (int i = 0; i < 12; i++) {
    run_ms(1000);
    assert_int_equal(o.done, 0);
    sink_allowed = 1;
    rn_call_resume(sink_call);
  }
  run_ms(5000); /* it takes no more */
  assert_int_equal(o.done, 1);
  assert_int_equal(stats()->errors_timeout, 1);
  forget(&o);
}

/* ---- our own pause ---- */

TEST_WITH(a_stream_outlives_a_pause_of_its_director, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_server_config patient = world->workers[0].server_config;
  patient.stream_item_timeout_ns = 0;
  assert_int_equal(rn_rpc_server_configure(world->workers[0].server, &patient), RN_OK);
  struct rn_rpc_client_call *c = stream(&o, "echo_stream");
  run_ms(100);
  stand_still(world->dir.host, 4000);
  run_ms(500);
  assert_int_equal(rn_rpc_client_send(c, "after", 5), RN_OK);
  run_ms(100);
  assert_int_equal(o.items, 1);
  assert_int_equal(rn_pool_stats(world->dir.pool)->silent_closed, 0);
  expect_it_goes_on(&o, c);
}

TEST_WITH(a_dead_worker_is_found_after_the_pause, setup, teardown) {
  echoes("warm", 4);
  cut_off(0);
  stand_still(world->dir.host, 4000);
  run_ms(3100);
  assert_int_equal(rn_pool_stats(world->dir.pool)->silent_closed, 1);
}

TEST_WITH(a_dial_outlives_a_pause, setup, teardown) {
  struct outcome o = { 0 };
  call(&o, "binary_echo", "hi", 2);
  run_ms(3);
  stand_still(world->dir.host, 2000);
  run_ms(1000);
  expect_result(&o, 2);
  assert_int_equal(rn_pool_stats(world->dir.pool)->dial_timeouts, 0);
}

TEST_WITH(an_item_is_not_late_for_a_pause_of_its_server, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "echo_stream");
  run_ms(100);
  world->workers[0].host->still_until_ns = net_now(world->net) + 4000 * MS;
  stand_still(world->dir.host, 4000);
  run_ms(500);
  assert_int_equal(worker_stats(0)->item_timeouts, 0);
  expect_it_goes_on(&o, c);
}
