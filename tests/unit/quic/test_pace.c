/* max_stream_bandwidth limits each stream in both directions, without holding anything up. */
#include "rn_test.h"

#include "endpoint_world.h"

#define RATE   UINT64_C(100000) /* bytes/s */
#define WINDOW 25000u           /* bytes that RATE allows in 250 ms */
#define BURST  (WINDOW + 1000u) /* plus the bytes of 10 ms */
#define BYTES  300000u

static uint8_t bytes[BYTES];

/* A server that does not echo, with this limit and window. */
static void begin_with(struct world *w, uint64_t rate, uint64_t window) {
  world_prepare(w, PKI_P256);
  w->server.echo = false;
  w->server.params.config.max_stream_bandwidth = rate;
  w->server.params.config.stream_window = window;
  world_start(w);
  connect_world(w);
}

static bool all_came(void *arg) { return ((const struct world *)arg)->server.fins == 1; }

/* Returns the milliseconds until the server has the whole upload. Checks that in any interval no
 * more bytes arrive than the rate allows, plus a burst. */
static uint64_t upload(struct world *w, size_t len, uint64_t rate, uint64_t burst) {
  const uint64_t from_ns = net_now(w->net), before = w->server.bytes;
  double least = 0; /* minimum so far of bytes received minus bytes allowed */
  w->server.fins = 0;
  call(w, bytes, len);
  for (uint64_t ms = 0; !run_ms(w, 1, all_came); ms++) {
    assert_true(ms < 60000);
    const double allowed = (double)(net_now(w->net) - from_ns) * (double)rate / 1e9;
    const double ahead = (double)(w->server.bytes - before) - allowed;
    least = ahead < least ? ahead : least;
    assert_true(ahead - least <= (double)burst);
  }
  return (net_now(w->net) - from_ns) / MS;
}

static void sending_is_limited(void **state) {
  struct world *w = *state;
  w->client.params.config.max_stream_bandwidth = RATE;
  world_start(w);
  connect_world(w);
  call(w, bytes, BYTES);
  run_ms(w, 1000, NULL);
  /* The upper limit is 1 s at 100 kB/s, plus the burst and a few packets. */
  assert_in_range(w->server.bytes, 90000, 105000);
  run_ms(w, 3000, NULL);
  assert_int_equal(w->server.bytes, BYTES);
}

static void receiving_is_limited(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, RATE, 1u << 20);
  /* Without the burst it is 2,750 ms. */
  assert_in_range(upload(&w, BYTES, RATE, BURST), 2650, 2850);
  world_end(&w);
}

static void silence_does_not_make_a_burst_larger(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, RATE, 1u << 20);
  struct rn_quic_stream *s = open_stream(&w);
  for (int i = 1; i <= 3; i++) {
    assert_int_equal(rn_quic_stream_write(s, bytes, 50000, false), RN_OK);
    run_ms(&w, 100, NULL); /* the burst, and what 100 ms allow */
    assert_in_range(w.server.bytes, 50000u * (unsigned)(i - 1) + 18000u,
                    50000u * (unsigned)(i - 1) + BURST + 10000u);
    run_ms(&w, 10000, NULL);
    assert_int_equal(w.server.bytes, 50000 * i);
  }
  world_end(&w);
}

static void a_small_request_never_waits(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, 1024, 1u << 20);
  assert_in_range(upload(&w, 16384, 1024, 16384 + 100), 0, 30);
  world_end(&w);
}

/* The window limits these transfers; the rate does not. */
static void small_windows_work_as_without_a_limit(void **state) {
  (void)state;
  for (uint64_t window = 1000; window <= 64000; window *= 4) {
    struct world w;
    begin_with(&w, 0, window);
    const uint64_t unlimited_ms = upload(&w, BYTES, 100000000, BYTES);
    world_end(&w);
    begin_with(&w, 100000000, window);
    assert_in_range(upload(&w, BYTES, 100000000, BYTES), 0, unlimited_ms * 105 / 100 + 1);
    world_end(&w);
  }
}

static void each_stream_has_the_whole_rate(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, RATE, 1u << 20);
  for (int i = 0; i < 50; i++)
    call(&w, bytes, 75000); /* together more than the connection's window */
  run_ms(&w, 1000, NULL);
  assert_int_equal(w.server.fins, 50);
  assert_int_equal(w.server.bytes, 50 * 75000);
  world_end(&w);
}

static void a_limit_that_is_lifted_ends_at_once(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, RATE, 1u << 20);
  call(&w, bytes, BYTES);
  run_ms(&w, 500, NULL);
  assert_in_range(w.server.bytes, 1, 80000);
  w.server.params.config.max_stream_bandwidth = 0;
  assert_int_equal(rn_quic_configure(w.server.q, &w.server.params.config), RN_OK);
  run_ms(&w, 500, NULL); /* 12 windows, with a round trip of 10 ms each */
  assert_int_equal(w.server.bytes, BYTES);
  world_end(&w);
}

static void streams_may_end_while_they_are_owed_credit(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, RATE, 1u << 20);
  struct rn_quic_stream *s[10];
  for (int i = 0; i < 10; i++) {
    assert_int_equal(rn_quic_stream_open(w.client.conn, &s[i]), RN_OK);
    assert_int_equal(rn_quic_stream_write(s[i], bytes, 50000, false), RN_OK);
  }
  run_ms(&w, 40, NULL);
  for (int i = 0; i < 10; i++)
    rn_quic_stream_reset(s[i], 0);
  run_ms(&w, 2000, NULL);
  assert_int_equal(w.server.resets, 10);
  assert_in_range(upload(&w, BYTES, RATE, BURST), 2650, 2850);
  world_end(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    PREPARED(sending_is_limited),
    cmocka_unit_test(receiving_is_limited),
    cmocka_unit_test(silence_does_not_make_a_burst_larger),
    cmocka_unit_test(a_small_request_never_waits),
    cmocka_unit_test(small_windows_work_as_without_a_limit),
    cmocka_unit_test(each_stream_has_the_whole_rate),
    cmocka_unit_test(a_limit_that_is_lifted_ends_at_once),
    cmocka_unit_test(streams_may_end_while_they_are_owed_credit),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
