/* The order in which the streams of one connection send: lib/quic/order.h. */
#include "rn_cases.h"

#include "quic/order.h"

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

static void begin_at(struct world *w, uint64_t delay_ns) {
  static struct rn_quic_events noting;
  memset(&seen, 0, sizeof(seen));
  world_prepare(w, PKI_P256);
  noting = *w->server.params.events;
  noting.stream.data = note;
  w->server.params.events = &noting;
  w->client.params.limits.bulk_segs = 4096;
  world_start(w);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = delay_ns;
  connect_world(w);
  run_ms(w, 1000, NULL);
}

static void begin_noting(struct world *w) { begin_at(w, 5 * MS); }

TEST(the_oldest_large_message_ends_first) {
  struct world w;
  begin_noting(&w);
  for (int i = 0; i < 4; i++)
    call(&w, params, 500000);
  run_ms(&w, 2000, NULL);
  assert_int_equal(seen.bytes, 2000000);
  assert_in_range(seen.changes, 6, 60); /* of 1,400 packets */
  for (int i = 0; i < 4; i++)
    assert_in_range(seen.ended_at[i] - 500000 * (size_t)i, 500000, 700000);
  world_end(&w);
}

TEST(smaller_messages_overtake_large_ones_and_keep_their_order) {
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

TEST(small_messages_cannot_starve_a_large_one) {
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

/* The most bytes in flight during 8 MB, on a path whose queue never overflows. */
static uint64_t most_in_flight(uint64_t delay_ns, bool mixed) {
  struct world w;
  uint64_t most = 0;
  begin_at(&w, delay_ns);
  w.client_host->link.rate_bytes_s = 100000000;
  w.client_host->link.queue_ns = 1000 * MS;
  for (int i = 0; i < 8; i++)
    call(&w, params, sizeof(params));
  for (int ms = 0; seen.bytes < 8 * sizeof(params); ms++) {
    assert_true(ms < (delay_ns < MS ? 100 : 250));
    if (mixed)
      call(&w, params, 32);
    run_ms(&w, 1, NULL);
    most = ngtcp2_max(most, conn_ng(w.client.conn)->cstat.bytes_in_flight);
  }
  world_end(&w);
  return most;
}

TEST(large_messages_keep_the_queue_short_beside_small_ones) {
  assert_in_range(most_in_flight(MS / 100, true), ORDER_QUEUE_BYTES, 260000);
  assert_in_range(most_in_flight(MS / 100, false), 500000, 9000000);
  assert_in_range(most_in_flight(5 * MS, true), 900000, 9000000);
}
