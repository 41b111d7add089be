/* A node with a pool, and up to three servers on simulated links: which connection a caller gets,
 * and when connections are dialled and closed. */
#include "pool_fix.h"

static void first_caller_waits_for_the_dial_others_find_it(void **state) {
  (void)state;
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  assert_int_equal(get(1, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(w->callers[0].told + w->callers[1].told, 2);
  assert_int_equal(w->callers[0].err, RN_OK);
  assert_ptr_equal(w->callers[0].conn, w->callers[1].conn);
  assert_int_equal(stats()->dials, 1);
  finish(0), finish(1);
  run_ms(100);
  assert_int_equal(get(2, 0), RN_OK);
  assert_ptr_equal(w->callers[2].conn, w->callers[0].conn);
  finish(2);
  run_ms(100);
  assert_int_equal(stats()->hits, 1);
  assert_int_equal(stats()->misses, 2);
  assert_int_equal(stats()->conns_idle, 1);
}

static void busy_connection_gets_a_second_beside_it(void **state) {
  (void)state;
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(get(1, 0), RN_OK);
  assert_int_equal(get(2, 0), RN_OK); /* above streams_per_conn, but no caller has to wait */
  run_ms(100);
  assert_int_equal(stats()->dials, 2);
  assert_int_equal(get(3, 0), RN_OK); /* the one with the fewest streams */
  assert_ptr_not_equal(w->callers[3].conn, w->callers[0].conn);
  for (unsigned int i = 0; i < 4; i++)
    finish(i);
  run_ms(100);
}

static void an_lcore_of_the_peer_that_is_found_late_gets_a_connection(void **state) {
  (void)state;
  w->servers[0].params.config.max_streams_bidi = CALLERS;
  assert_int_equal(rn_quic_configure(w->servers[0].q, &w->servers[0].params.config), RN_OK);
  w->params.config.streams_per_conn = CALLERS;
  configure();
  unsigned int calls = 0;
  for (w->spread = 1; w->spread <= 2; w->spread++) {
    for (unsigned int i = 0; i < 12; i++) {
      get(calls++, 0);
      run_ms(100);
    }
    assert_int_equal(stats()->dials, w->spread);
  }
  while (calls > 0)
    finish(--calls);
  run_ms(100);
}

/* Calls on one connection can share datagrams. */
static void calls_of_one_turn_share_a_connection(void **state) {
  (void)state;
  w->params.config.streams_per_conn = 3;
  configure();
  const struct rn_addr at = addr(0);
  assert_int_equal(rn_pool_warm(w->pool, &at, 2), RN_OK);
  run_ms(100);
  for (unsigned int i = 0; i < 6; i++)
    assert_int_equal(get(i, 0), RN_OK);
  for (unsigned int i = 1; i < 6; i++) /* three on one connection, then three on the other */
    assert_ptr_equal(w->callers[i].conn, w->callers[i - i % 3].conn);
  assert_ptr_not_equal(w->callers[3].conn, w->callers[0].conn);
  finish(0);
  run_ms(100);
  assert_int_equal(get(6, 0), RN_OK); /* the one with the fewest streams */
  assert_ptr_equal(w->callers[6].conn, w->callers[1].conn);
  for (unsigned int i = 1; i < 7; i++)
    finish(i);
  run_ms(100);
}

/* A connection's number decides which lcore of the peer the connection reaches. */
static void a_new_connection_gets_the_number_of_the_lost_one(void **state) {
  (void)state;
  const struct rn_addr at = addr(0);
  assert_int_equal(rn_pool_warm(w->pool, &at, 2), RN_OK);
  run_ms(100);
  assert_int_equal(w->dials, 2);
  assert_int_equal(w->numbers[0], 0);
  assert_int_equal(w->numbers[1], 1);
  assert_int_equal(get(0, 0), RN_OK); /* on one of the two, which then is closed */
  rn_quic_conn_close(w->callers[0].conn, 0);
  run_ms(1000);
  assert_int_equal(rn_pool_ready(w->pool, &at), 2);
  assert_int_equal(w->dials, 3);
  assert_int_equal(get(1, 0), RN_OK); /* the other one, which is used less recently */
  rn_quic_conn_close(w->callers[1].conn, 0);
  run_ms(1000);
  assert_int_equal(w->dials, 4);
  assert_int_equal(w->numbers[2] + w->numbers[3], 1); /* first one number, then the other */
}

static void callers_wait_for_streams_of_the_peer(void **state) {
  (void)state;
  for (unsigned int i = 0; i < 12; i++) /* two connections of four streams each */
    assert_int_equal(get(i, 0), RN_ERR_AGAIN);
  run_ms(200);
  assert_int_equal(stats()->streams, 8);
  assert_int_equal(stats()->waiters, 4);
  assert_int_equal(stats()->dials, 2);
  for (unsigned int i = 0; i < 12; i++) {
    if (w->callers[i].s != NULL)
      finish(i);
  }
  run_ms(200);
  assert_int_equal(stats()->waiters, 0);
  for (unsigned int i = 0; i < 12; i++) {
    if (w->callers[i].s != NULL)
      finish(i);
  }
  run_ms(200);
}

static void waiters_are_bounded_and_may_leave(void **state) {
  (void)state;
  for (unsigned int i = 0; i < 16; i++)
    assert_int_equal(get(i, 0), RN_ERR_AGAIN);
  assert_int_equal(get(16, 0), RN_ERR_LIMIT);
  assert_int_equal(stats()->waiter_limit, 1);
  for (unsigned int i = 0; i < 16; i++)
    rn_pool_unwait(w->pool, &w->callers[i].w);
  assert_int_equal(get(17, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(w->callers[3].told, 0);
  assert_int_equal(w->callers[17].told, 1);
  finish(17);
  run_ms(100);
}

static void later_dials_may_take_longer(void **state) {
  (void)state;
  w->params.config.dial_doublings = 2;
  configure();
  static const unsigned int seconds[] = { 1, 2, 4, 4 };
  for (unsigned int i = 0; i < 4; i++) {
    assert_int_equal(get(i, 7), RN_ERR_AGAIN);
    run_ms(1000 * seconds[i] - 10);
    assert_int_equal(stats()->dial_timeouts, i);
    run_ms(20);
    assert_int_equal(stats()->dial_timeouts, i + 1);
    run_ms(100u << i); /* the back-off */
  }
}

static void unreachable_peer_times_out_and_backs_off(void **state) {
  (void)state;
  assert_int_equal(get(0, 7), RN_ERR_AGAIN); /* no host has this address */
  run_ms(990);
  assert_int_equal(w->callers[0].told, 0);
  run_ms(20);
  assert_int_equal(w->callers[0].err, RN_ERR_TIMEOUT);
  assert_int_equal(stats()->dial_timeouts, 1);
  assert_int_equal(get(1, 7), RN_ERR_REFUSED); /* at once */
  run_ms(100);
  assert_int_equal(get(1, 7), RN_ERR_AGAIN);
  run_ms(1150);
  assert_int_equal(w->callers[1].told, 1);
  assert_int_equal(get(2, 7), RN_ERR_REFUSED); /* the second back-off is twice as long */
  run_ms(100);
  assert_int_equal(get(2, 7), RN_ERR_AGAIN);
  const struct rn_addr at = addr(7);
  run_ms(1010);
  assert_int_equal(get(3, 7), RN_ERR_REFUSED);
  rn_pool_revive(w->pool, &at);
  assert_int_equal(get(3, 7), RN_ERR_AGAIN);
  rn_pool_unwait(w->pool, &w->callers[3].w);
  run_ms(1100);
}

/* Dials server 0, which closes the connection after life_ms. */
static void connect_for(uint64_t life_ms) {
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(life_ms);
  assert_non_null(w->callers[0].s);
  rn_quic_close_all(w->servers[0].q, net_now(w->net), 0);
  run_ms(20);
}

static void a_connection_that_lasts_ends_a_series_of_failures(void **state) {
  (void)state;
  connect_for(100);
  run_ms(100);
  connect_for(100);
  run_ms(100);
  assert_int_equal(get(1, 0), RN_ERR_REFUSED); /* short lives add up: 200 ms */
  run_ms(100);
  connect_for(2000);
  connect_for(100);
  assert_int_equal(get(1, 0), RN_ERR_REFUSED);
  run_ms(100); /* the first back-off again */
  connect_for(100);
}

static void lost_connection_is_gone_at_once(void **state) {
  (void)state;
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(2000);
  rn_quic_close_all(w->servers[0].q, net_now(w->net), 0);
  run_ms(20);
  assert_null(w->callers[0].s);
  assert_int_equal(stats()->lost, 1);
  assert_int_equal(stats()->conns, 0);
  assert_int_equal(get(1, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(w->callers[1].err, RN_OK);
  finish(1);
  run_ms(100);
}

/* The end of a stream is reported before that of its connection. From then on the pool must not
 * give out this connection. */
static struct caller *again_from_closed;
static void get_again(void *app, struct rn_quic_stream *s) {
  on_stream_closed(app, s);
  if (again_from_closed == NULL)
    return;
  again_from_closed = NULL;
  assert_int_equal(get(5, 0), RN_ERR_AGAIN);
}

static void a_dying_connection_is_not_given_out(void **state) {
  (void)state;
  w->params.config.conns_per_peer = 1;
  configure();
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(2000);
  again_from_closed = &w->callers[0];
  node_events.stream.closed = get_again;
  rn_quic_close_all(w->servers[0].q, net_now(w->net), 0);
  run_ms(100);
  assert_int_equal(w->callers[5].err, RN_OK);
  assert_int_equal(w->callers[5].told, 1);
  finish(5);
  run_ms(100);
}

static void idle_connections_are_closed_and_warm_ones_kept(void **state) {
  (void)state;
  const struct rn_addr at = addr(1);
  assert_int_equal(rn_pool_warm(w->pool, &at, 1), RN_OK);
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(rn_pool_ready(w->pool, &at), 1);
  finish(0);
  run_ms(4800);
  assert_int_equal(stats()->conns_idle, 2);
  run_ms(400);
  assert_int_equal(stats()->idle_closed, 1);
  run_ms(20000);
  assert_int_equal(rn_pool_ready(w->pool, &at), 1);
  rn_quic_close_all(w->servers[1].q, net_now(w->net), 0); /* dialled again without being asked */
  run_ms(1000);
  assert_int_equal(rn_pool_ready(w->pool, &at), 1);
  rn_pool_warm(w->pool, &at, 0);
  run_ms(12000);
  assert_int_equal(stats()->conns, 0);
}

/* The connections reach different lcores of the peer. */
static void connections_above_a_lower_limit_are_closed(void **state) {
  (void)state;
  const struct rn_addr at = addr(0);
  assert_int_equal(rn_pool_warm(w->pool, &at, 2), RN_OK);
  run_ms(100);
  assert_int_equal(rn_pool_ready(w->pool, &at), 2);
  w->params.config.conns_per_peer = 1;
  configure();
  assert_int_equal(rn_pool_warm(w->pool, &at, 2), RN_OK);
  run_ms(1100);
  assert_int_equal(rn_pool_ready(w->pool, &at), 1);
}

static void the_lowest_numbers_stay_warm(void **state) {
  (void)state;
  const struct rn_addr at = addr(0);
  assert_int_equal(rn_pool_warm(w->pool, &at, 1), RN_OK);
  for (unsigned int i = 0; i < 8; i++)
    assert_int_equal(get(i, 0), RN_ERR_AGAIN);
  run_ms(200);
  assert_int_equal(rn_pool_ready(w->pool, &at), 2);
  for (unsigned int i = 0; i < 8; i++)
    finish(i);
  run_ms(12000);
  assert_int_equal(rn_pool_ready(w->pool, &at), 1);
  assert_int_equal(rn_pool_warm(w->pool, &at, 2), RN_OK);
  run_ms(100);
  assert_int_equal(w->dials, 3);
  assert_int_equal(w->numbers[2], 1); /* number 0 was still there */
}

/* The list of warm peers is replaced. A peer on both lists keeps its connection. A peer that is no
 * longer on the list loses its connection, if that was idle for long. */
static void the_last_list_of_warm_peers_counts(void **state) {
  (void)state;
  const struct rn_addr a = addr(0), b = addr(1), c = addr(2);
  const struct rn_addr *const rounds[3][2] = { { &a, &b }, { &c, &b }, { NULL, NULL } };
  const uint32_t dials[] = { 2, 3, 3 };
  for (unsigned int i = 0; i < 3; i++) {
    rn_pool_warm_begin(w->pool);
    for (unsigned int k = 0; k < 2 && rounds[i][k] != NULL; k++)
      assert_int_equal(rn_pool_warm(w->pool, rounds[i][k], 1), RN_OK);
    rn_pool_warm_end(w->pool);
    assert_int_equal(rn_pool_check(w->pool), RN_OK);
    run_ms(12000);
    assert_int_equal(stats()->dials, dials[i]);
    assert_int_equal(rn_pool_ready(w->pool, &a), i == 0);
    assert_int_equal(rn_pool_ready(w->pool, &b), i < 2);
    assert_int_equal(rn_pool_ready(w->pool, &c), i == 1);
  }
}

static void connection_in_use_is_not_idle(void **state) {
  (void)state;
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(18700);
  assert_non_null(w->callers[0].s);
  assert_int_equal(stats()->conns_ready, 1);
  finish(0);
  run_ms(4900);
  assert_int_equal(stats()->conns_ready, 1); /* the idle time begins when the last stream ends */
}

static void silent_peer_is_given_up(void **state) {
  (void)state;
  w->params.config.keep_alive_ns = 200 * MS;
  w->params.config.silence_ns = 1000 * MS;
  w->params.config.backoff_first_ns = 1000 * MS;
  configure();
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(6000);
  assert_non_null(w->callers[0].s); /* silent, but reachable */
  w->at[0]->link.holes[0] = (struct net_hole){ net_now(w->net), UINT64_MAX };
  run_ms(1300);
  assert_null(w->callers[0].s);
  assert_int_equal(stats()->silent_closed, 1);
  assert_int_equal(get(1, 0), RN_ERR_REFUSED);
}

/* 48 warm connections: each waits three times as long for its PING. */
static void rest_many_connections(void) {
  region_free(w->mem, w->mem_bytes);
  w->params.limits.conns = 48;
  w->params.config.conns_per_peer = 16;
  w->params.config.keep_alive_ns = 200 * MS;
  w->params.config.keep_alive_most_ns = 3000 * MS;
  w->params.config.silence_ns = 400 * MS;
  w->mem_bytes = rn_pool_footprint(&w->params.limits);
  w->mem = region_new(w->mem_bytes);
  assert_int_equal(rn_pool_init(w->mem, &w->params, &w->pool), RN_OK);
  for (unsigned int i = 0; i < SERVERS; i++) {
    const struct rn_addr at = addr(i);
    assert_int_equal(rn_pool_warm(w->pool, &at, 16), RN_OK);
  }
  run_ms(3000);
  assert_int_equal(stats()->conns_idle, 48);
}

static void many_idle_connections_send_fewer_pings_and_stay(void **state) {
  (void)state;
  rest_many_connections();
  const uint64_t before = rn_quic_stats(w->node.q)->tx_datagrams;
  run_ms(6000);
  const uint64_t pings = 48 * 6000 / 600;
  assert_in_range(rn_quic_stats(w->node.q)->tx_datagrams - before, pings * 3 / 4, pings * 3 / 2);
  assert_int_equal(stats()->dials, 48);
}

static void a_call_on_a_resting_connection_has_the_usual_time(void **state) {
  (void)state;
  rest_many_connections();
  w->at[0]->link.holes[0] = (struct net_hole){ net_now(w->net), UINT64_MAX };
  run_ms(300);
  assert_int_equal(get(0, 0), RN_OK);
  assert_int_equal(get(1, 1), RN_OK);
  run_ms(380);
  assert_non_null(w->callers[0].s);
  run_ms(60);
  assert_null(w->callers[0].s);
  run_ms(2000);
  assert_non_null(w->callers[1].s);
  assert_int_equal(stats()->silent_closed, 16); /* the idle ones too */
}

static void full_pool_makes_room_from_idle_ones(void **state) {
  (void)state;
  w->params.config.conns_per_peer = 4;
  w->params.config.streams_per_conn = 1;
  configure();
  const struct rn_addr at = addr(0);
  assert_int_equal(rn_pool_warm(w->pool, &at, 4), RN_OK);
  run_ms(100);
  assert_int_equal(stats()->conns_idle, 4);
  rn_pool_warm(w->pool, &at, 0);
  assert_int_equal(get(0, 1), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(w->callers[0].err, RN_OK);
  assert_int_equal(stats()->evicted, 1);
  for (unsigned int i = 1; i < 4; i++)
    assert_int_equal(get(i, 0), RN_OK);
  assert_int_equal(get(4, 2), RN_ERR_LIMIT); /* none of the four is idle */
  assert_int_equal(stats()->conn_limit, 1);
  for (unsigned int i = 0; i < 4; i++)
    finish(i);
  run_ms(100);
}

static void forgets_peers_that_are_of_no_use_first(void **state) {
  (void)state;
  w->params.config.backoff_first_ns = 1000 * MS;
  configure();
  for (unsigned int i = 0; i < 4; i++)
    assert_int_equal(get(i, 10 + i), RN_ERR_AGAIN);
  assert_int_equal(get(4, 0), RN_ERR_LIMIT);
  assert_int_equal(stats()->peer_limit, 1);
  const struct rn_addr at = addr(10);
  rn_pool_revive(w->pool, &at); /* looked up last: the pool must forget that lookup, too */
  run_ms(1100);
  assert_int_equal(get(4, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(w->callers[4].err, RN_OK);
  assert_int_equal(get(5, 13), RN_ERR_REFUSED); /* peer 13 is still known; peer 10 is forgotten */
  finish(4);
  run_ms(100);
}

static void passing_peers_take_each_others_place(void **state) {
  (void)state;
  for (unsigned int i = 0; i < 3; i++) {
    assert_int_equal(get(i, 10 + i), RN_ERR_AGAIN);
    run_ms(1100 + 2 * (unsigned int)(w->params.config.backoff_most_ns / MS));
    assert_int_equal(stats()->peers, 1);
  }
}

static void dropped_peer_loses_its_connections(void **state) {
  (void)state;
  const struct rn_addr a = addr(0), b = addr(1);
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(100);
  assert_int_equal(get(1, 1), RN_ERR_AGAIN);
  rn_pool_drop(w->pool, &a);
  rn_pool_drop(w->pool, &b);
  assert_int_equal(w->callers[1].err, RN_ERR_REFUSED);
  run_ms(100);
  assert_null(w->callers[0].s);
  assert_int_equal(stats()->conns, 0);
}

static void refusals_reach_the_caller_and_leave_nothing(void **state) {
  (void)state;
  if (!RN_REFUSALS_BUILT)
    skip();
  rn_pool_fail_peers(w->pool, 1);
  assert_int_equal(get(0, 0), RN_ERR_LIMIT);
  assert_int_equal(rn_pool_fail_peers(w->pool, 0), 1);
  rn_pool_fail_conns(w->pool, 1);
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(10);
  assert_int_equal(w->callers[0].err, RN_ERR_LIMIT);
  assert_int_equal(rn_pool_fail_conns(w->pool, 0), 1);
  w->local_err = RN_ERR_NOENT;
  run_ms(200);
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  run_ms(10);
  assert_int_equal(w->callers[0].err, RN_ERR_REFUSED);
  w->local_err = RN_OK;
}

static void connections_without_calls_take_turns(void **state) {
  (void)state;
  const struct rn_addr at = addr(0);
  assert_int_equal(rn_pool_warm(w->pool, &at, 2), RN_OK);
  run_ms(100);
  for (unsigned int i = 0; i < 4; i++) {
    assert_int_equal(get(i, 0), RN_OK);
    finish(i);
    run_ms(100);
  }
  assert_ptr_not_equal(w->callers[0].conn, w->callers[1].conn);
  assert_ptr_equal(w->callers[0].conn, w->callers[2].conn);
  assert_ptr_equal(w->callers[1].conn, w->callers[3].conn);
}

/* The pool tries again until it knows the local address. Meanwhile it dials another peer. */
static void a_dial_waits_until_it_is_known_from_where(void **state) {
  (void)state;
  w->undecided = addr(0);
  w->again = 80;
  assert_int_equal(get(0, 0), RN_ERR_AGAIN);
  assert_int_equal(get(1, 1), RN_ERR_AGAIN);
  run_ms(60);
  assert_true(w->urgent);
  assert_int_equal(w->callers[0].told, 0);
  assert_int_equal(w->callers[1].told, 1);
  assert_true(w->again > 0);
  assert_int_equal(stats()->dials, 1);
  run_ms(100);
  assert_int_equal(w->callers[0].told, 1);
  assert_int_equal(w->callers[0].err, RN_OK);
  assert_int_equal(stats()->dials, 2);
  assert_int_equal(stats()->dial_failures, 0);
  finish(0), finish(1);
  run_ms(100);
}

static void limits_out_of_range_are_refused(void **state) {
  (void)state;
  const struct rn_pool_limits none = { .conns = 0, .peers = 1 },
                              many = { .conns = 1, .peers = 65537 };
  assert_int_equal(rn_pool_footprint(&none), 0);
  assert_int_equal(rn_pool_footprint(&many), 0);
  struct rn_pool_config c = w->params.config;
  c.silence_ns = 1000 * MS; /* needs keep_alive_ns: else a healthy peer may be silent, too */
  assert_int_equal(rn_pool_configure(w->pool, &c), RN_ERR_INVAL);
  c = w->params.config;
  c.backoff_most_ns = c.backoff_first_ns - 1;
  assert_int_equal(rn_pool_configure(w->pool, &c), RN_ERR_INVAL);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(first_caller_waits_for_the_dial_others_find_it),
    CASE(busy_connection_gets_a_second_beside_it),
    CASE(an_lcore_of_the_peer_that_is_found_late_gets_a_connection),
    CASE(calls_of_one_turn_share_a_connection),
    CASE(a_new_connection_gets_the_number_of_the_lost_one),
    CASE(callers_wait_for_streams_of_the_peer),
    CASE(waiters_are_bounded_and_may_leave),
    CASE(later_dials_may_take_longer),
    CASE(unreachable_peer_times_out_and_backs_off),
    CASE(a_connection_that_lasts_ends_a_series_of_failures),
    CASE(lost_connection_is_gone_at_once),
    CASE(a_dying_connection_is_not_given_out),
    CASE(idle_connections_are_closed_and_warm_ones_kept),
    CASE(connections_above_a_lower_limit_are_closed),
    CASE(the_lowest_numbers_stay_warm),
    CASE(the_last_list_of_warm_peers_counts),
    CASE(connection_in_use_is_not_idle),
    CASE(silent_peer_is_given_up),
    CASE(many_idle_connections_send_fewer_pings_and_stay),
    CASE(a_call_on_a_resting_connection_has_the_usual_time),
    CASE(full_pool_makes_room_from_idle_ones),
    CASE(forgets_peers_that_are_of_no_use_first),
    CASE(passing_peers_take_each_others_place),
    CASE(dropped_peer_loses_its_connections),
    CASE(refusals_reach_the_caller_and_leave_nothing),
    CASE(connections_without_calls_take_turns),
    CASE(a_dial_waits_until_it_is_known_from_where),
    CASE(limits_out_of_range_are_refused),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
