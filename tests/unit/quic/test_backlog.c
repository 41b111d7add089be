/* When a connection sends its probes: lib/quic/backlog.h. */
#include "rn_cases.h"

#include "ngtcp2_conn.h"

#include "quic/backlog.h"
#include "quic/quic_priv.h"

#include "endpoint_world.h"

static const uint8_t params[32];

static void begin_settled(struct world *w, uint64_t queue_ms) {
  begin(w);
  run_ms(w, 1000, NULL);
  w->client_host->link.delay_ns += queue_ms * MS;
  for (int i = 0; i < 60; i++) {
    call(w, params, sizeof(params));
    run_ms(w, queue_ms + 100, NULL);
  }
}

/* Makes a call that does not arrive. For behind_ms, the client reads `frames` in each millisecond,
 * and its queue is never empty. */
static uint64_t ms_until_probe(struct world *w, uint64_t behind_ms, size_t frames) {
  const uint64_t sent = w->client_host->link.sent;
  uint64_t ms = 0;
  w->client_host->link.delay_ns = 10000 * MS;
  call(w, params, sizeof(params));
  for (; w->client_host->link.sent <= sent + 1 && ms < 5000; ms++) {
    if (ms < behind_ms)
      rn_quic_behind(w->client.q, net_now(w->net), frames);
    else
      rn_quic_caught_up(w->client.q);
    run_ms(w, 1, NULL);
  }
  return ms;
}

TEST(a_probe_is_on_time_if_the_queue_is_empty_or_moves_fast) {
  for (uint64_t behind_ms = 0; behind_ms <= 5000; behind_ms += 5000) {
    struct world w;
    begin_settled(&w, 0);
    assert_in_range(ms_until_probe(&w, behind_ms, 64), 11, 40);
    world_end(&w);
  }
}

TEST(a_probe_waits_until_the_queue_was_read) {
  struct world w;
  begin_settled(&w, 0);
  assert_in_range(ms_until_probe(&w, 100, 0), 100, 151);
  world_end(&w);
}

TEST(a_queue_that_never_ends_delays_a_probe_by_two_seconds) {
  struct world w;
  begin_settled(&w, 0);
  assert_in_range(ms_until_probe(&w, 5000, 0), 2010, 2040);
  world_end(&w);
}

TEST(a_lone_packet_waits_twice_for_a_standing_queue) {
  struct world w;
  begin_settled(&w, 100);
  assert_in_range(ms_until_probe(&w, 0, 0), 210, 245);
  world_end(&w);
}

TEST(later_probes_wait_for_the_queue_too) {
  struct world w;
  begin_settled(&w, 0);
  (void)ms_until_probe(&w, 0, 0);
  rn_quic_behind(w.client.q, net_now(w.net), 0);
  run_ms(&w, 500, NULL);
  assert_int_equal(conn_ng(w.client.conn)->cstat.pto_count, 1);
  rn_quic_caught_up(w.client.q);
  run_ms(&w, 300, NULL);
  assert_true(conn_ng(w.client.conn)->cstat.pto_count > 1);
  world_end(&w);
}
