/* tests/unit/rpc/test_pool_silence.c: the rule for silent servers (quic/liveness.h), in a pool with
 * a director's settings. */
#include "pool_fix.h"
#include "rn_cases.h"

#include "quic/liveness.h"

static struct told {
  bool is_silent, may_fail;
} told_of[CALLERS];

static void on_silent(void *app, struct rn_quic_stream *s, bool may_fail) {
  const struct caller *k = rn_quic_stream_user(s);
  (void)app;
  told_of[k - w->callers] = (struct told){ true, may_fail };
}

/* Server 0 starts again, with other keys. */
static void restart(bool has_blocks, uint64_t idle_ms) {
  struct peer *server = &w->servers[0];
  peer_stop(server);
  peer_prepare(server, w->pki, 100 + net_now(w->net));
  server->params.config.accept_blocks = has_blocks;
  server->params.config.idle_timeout_ns = idle_ms * MS;
  peer_start(server, NULL, NULL);
  w->at[0]->q = server->q;
}

static int start(void **state) {
  setup(state);
  struct rn_pool_config *cfg = &w->params.config;
  cfg->keep_alive_ns = RN_QUIC_BUSY_PING_NS;
  cfg->silence_ns = RN_QUIC_SILENT_NS;
  cfg->streams_per_conn = 0;
  cfg->keeps_silent = cfg->defers_idle = cfg->offer_blocks = true;
  configure();
  memset(told_of, 0, sizeof(told_of));
  node_events.stream.silent = on_silent;
  restart(true, 30000);
  return 0;
}

/* A whole request goes as a brief frame, and the beginning of one on a stream of ngtcp2. */
static void call(unsigned int i, unsigned int to, bool is_whole) {
  (void)get(i, to);
  run_ms(100);
  assert_non_null(w->callers[i].s);
  if (is_whole)
    finish(i);
  else
    assert_int_equal(rn_quic_stream_write(w->callers[i].s, "x", 1, false), RN_OK);
  run_ms(100);
}

static void cut(struct net_host *h, uint64_t ms) {
  h->link.holes[0] = (struct net_hole){ net_now(w->net), net_now(w->net) + ms * MS };
}

TEST_WITH(only_unacknowledged_calls_may_fail_and_only_if_another_server_answers, start, teardown) {
  const struct rn_addr at = addr(0);
  for (unsigned int i = 0; i < 4; i++) {
    if (i == 2)
      cut(w->at[0], 14000);
    call(i, 0, i % 2 == 0);
  }
  run_ms(2700);
  assert_int_equal(rn_pool_ready(w->pool, &at), 0);
  for (unsigned int i = 0; i < 4; i++)
    assert_true(told_of[i].is_silent && !told_of[i].may_fail);
  call(4, 1, false);
  run_ms(20000);
  for (unsigned int i = 0; i < 4; i++) {
    assert_int_equal(told_of[i].may_fail, i >= 2);
    assert_non_null(w->callers[i].s);
  }
}

TEST_WITH(no_call_may_fail_when_servers_come_back_two_seconds_apart, start, teardown) {
  call(0, 0, false);
  call(1, 1, false);
  cut(w->at[0], 7000);
  cut(w->at[1], 5000);
  call(2, 0, true);
  run_ms(8000);
  assert_true(told_of[2].is_silent && !told_of[2].may_fail);
}

TEST_WITH(no_call_may_fail_while_the_other_server_answers_through_a_queue, start, teardown) {
  call(0, 0, false);
  call(1, 1, false);
  w->host->link.delay_ns += 400 * MS;
  cut(w->at[0], 20000);
  call(2, 0, true);
  run_ms(8000);
  assert_true(told_of[2].is_silent && !told_of[2].may_fail);
  w->host->link.delay_ns -= 400 * MS;
  run_ms(6000);
  assert_true(told_of[2].may_fail);
}

/* The server's window is full of lost packets, and its probe timeout has grown to seconds. */
TEST_WITH(an_answer_goes_on_promptly_after_an_outage, start, teardown) {
  static const uint8_t bytes[200000];
  w->servers[0].echo = true;
  for (uint64_t outage_ms = 7000; outage_ms < 15000; outage_ms += 3500) {
    call(0, 0, false);
    cut(w->at[0], outage_ms);
    assert_int_equal(rn_quic_stream_write(w->callers[0].s, bytes, sizeof(bytes), true), RN_OK);
    run_ms(20);
    cut(w->host, outage_ms - 20);
    const uint64_t before = w->node.bytes;
    run_ms(outage_ms + 400);
    assert_true(w->node.bytes > before);
    run_ms(5000);
    assert_int_equal(w->node.bytes - before, sizeof(bytes));
    assert_int_equal(stats()->conns, 0); /* it was left, and has ended with its stream */
  }
}

TEST_WITH(a_server_with_new_keys_ends_its_old_calls_without_a_dial, start, teardown) {
  call(0, 0, true);
  cut(w->at[0], 10000);
  restart(true, 30000);
  run_ms(10000);
  assert_non_null(w->callers[0].s);
  run_ms(800);
  assert_null(w->callers[0].s);
  assert_int_equal(rn_quic_stats(w->node.q)->closed_reset, 1);
  assert_int_equal(stats()->dials, 1);
}

/* Only a new flow gets answers. A node would send resets, so this may be a second node. */
TEST_WITH(a_new_handshake_is_proof_only_for_a_server_that_sends_no_resets, start, teardown) {
  for (unsigned int is_node = 0; is_node < 2; is_node++) {
    const struct rn_addr at = addr(0);
    rn_pool_drop(w->pool, &at);
    run_ms(100);
    restart(is_node != 0, 30000);
    call(0, 0, true);
    w->host->open_port = ++w->local_port;
    run_ms(4000);
    call(1, 0, true);
    run_ms(1200);
    assert_int_equal(w->callers[0].s != NULL, is_node);
  }
}

TEST_WITH(the_servers_idle_timeout_decides_or_else_our_own, start, teardown) {
  static const uint64_t named_ms[] = { 600000, 10000, 0 };
  for (unsigned int i = 0; i < 3; i++) {
    const uint64_t idle_ms = named_ms[i] != 0 ? named_ms[i] : 30000;
    restart(true, named_ms[i]);
    call(0, 0, true);
    cut(w->host, idle_ms + 2000);
    const uint64_t before = rn_quic_stats(w->node.q)->tx_datagrams;
    run_ms(idle_ms - 1000);
    assert_non_null(w->callers[0].s);
    run_ms(3000);
    assert_null(w->callers[0].s);
    assert_in_range(rn_quic_stats(w->node.q)->tx_datagrams - before, 50, 500);
  }
}
