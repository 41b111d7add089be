/* The order in which the streams of one connection send: lib/quic/order.h. */
#include "rn_test.h"

#include "endpoint_world.h"

#define STREAMS 4096

static const uint8_t params[1000000];

/* What the server has received. */
static struct {
  size_t bytes, of[STREAMS];
  size_t ended_at[STREAMS]; /* `bytes` when each stream ended */
  size_t changes, last;     /* from one stream to another */
} seen;

static void note(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app, (void)data;
  const size_t i = (size_t)rn_quic_stream_id(s) / 4;
  assert_true(i < STREAMS);
  seen.bytes += len;
  seen.of[i] += len;
  seen.changes += i != seen.last;
  seen.last = i;
  rn_quic_stream_consume(s, len);
  if (fin) {
    seen.ended_at[i] = seen.bytes;
    assert_int_equal(rn_quic_stream_write(s, NULL, 0, true), RN_OK);
  }
}

static void begin_noting(struct world *w) {
  static struct rn_quic_events noting;
  memset(&seen, 0, sizeof(seen));
  world_prepare(w, PKI_P256);
  noting = *w->server.params.events;
  noting.stream.data = note;
  w->server.params.events = &noting;
  w->client.params.limits.bulk_segs = 4096;
  world_start(w);
  connect_world(w);
  run_ms(w, 1000, NULL);
}

static void large_messages_share_the_path_in_bursts(void **state) {
  (void)state;
  struct world w;
  begin_noting(&w);
  for (int i = 0; i < 4; i++)
    call(&w, params, 500000);
  run_ms(&w, 2000, NULL);
  assert_int_equal(seen.bytes, 2000000);
  assert_in_range(seen.changes, 30, 200); /* of 1,400 packets */
  for (int i = 0; i < 4; i++)
    assert_true(seen.ended_at[i] > 1500000);
  world_end(&w);
}

static void smaller_messages_overtake_large_ones_and_keep_their_order(void **state) {
  (void)state;
  struct world w;
  begin_noting(&w);
  for (int i = 0; i < 50; i++)
    call(&w, params, 60000);
  call(&w, params, 32);
  call(&w, params, 3000);
  call(&w, params, 2000);
  run_ms(&w, 100, NULL);
  assert_int_equal(seen.ended_at[50], 32);
  assert_int_equal(seen.ended_at[51], 3032);
  assert_int_equal(seen.ended_at[52], 5032);
  world_end(&w);
}

static void small_messages_cannot_starve_a_large_one(void **state) {
  (void)state;
  for (size_t bytes = 1000; bytes <= 3000; bytes += 2000) { /* brief.c's, and ngtcp2's */
    struct world w;
    begin_noting(&w);
    w.client_host->link.rate_bytes_s = 1000000;
    w.client_host->link.queue_ns = 5 * MS;
    call(&w, params, sizeof(params));
    for (uint64_t ms = 0, made = 0; ms < 1500; ms++) {
      for (; made - w.client.fins < 30; made++)
        call(&w, params, bytes);
      run_ms(&w, 1, NULL);
    }
    assert_in_range(seen.of[0] * 100 / seen.bytes, 2, 70); /* it is one of 31 */
    world_end(&w);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(large_messages_share_the_path_in_bursts),
    cmocka_unit_test(smaller_messages_overtake_large_ones_and_keep_their_order),
    cmocka_unit_test(small_messages_cannot_starve_a_large_one),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
