/* When acknowledgements travel alone, and when a connection's timer fires. */
#include "rn_cases.h"

#include "quic/quic_priv.h"

#include "endpoint_world.h"
#include "ngtcp2_conn.h"

static const uint8_t params[1150];

/* A link within a rack, to a server that never answers. */
static void begin_near(struct world *w, uint64_t max_ack_delay_ns) {
  world_prepare(w, PKI_P256);
  w->server.echo = false;
  w->server.params.config.max_ack_delay_ns = max_ack_delay_ns;
  world_start(w);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = MS / 20;
  connect_world(w);
  run_ms(w, 1000, NULL);
}

static bool is_acknowledged(void *arg) {
  return rn_quic_stats(((struct world *)arg)->client.q)->segs == 0;
}

static uint64_t ms_until_acknowledged(struct world *w) {
  const uint64_t start_ns = net_now(w->net);
  assert_true(run_ms(w, 5000, is_acknowledged));
  return (net_now(w->net) - start_ns) / MS;
}

TEST(a_small_message_is_acknowledged_late_but_before_a_probe) {
  static const uint64_t allowed_and_taken_ms[][2] = { { 4, 3 }, { 25, 18 }, { 2000, 20 } };
  for (size_t i = 0; i < 3; i++) {
    struct world w;
    begin_near(&w, allowed_and_taken_ms[i][0] * MS);
    const uint64_t sent = w.client_host->link.sent;
    call(&w, params, 32);
    assert_in_range(ms_until_acknowledged(&w), allowed_and_taken_ms[i][1],
                    allowed_and_taken_ms[i][1] + 1);
    assert_int_equal(w.client_host->link.sent - sent, 1);
    world_end(&w);
  }
}

TEST(a_second_packet_or_a_part_of_a_stream_is_acknowledged_soon) {
  struct world w;
  struct rn_quic_stream *s;
  begin_near(&w, 25 * MS);
  call(&w, params, 1000);
  call(&w, params, 1000);
  assert_int_equal(ms_until_acknowledged(&w), 0);
  assert_int_equal(rn_quic_stream_open(w.client.conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, params, sizeof(params), false), RN_OK);
  assert_int_equal(ms_until_acknowledged(&w), 0);
  world_end(&w);
}

TEST(calls_with_pauses_take_one_datagram_each_way) {
  struct world w;
  begin_near(&w, 25 * MS);
  w.server.echo = true;
  const uint64_t sent = w.client_host->link.sent + w.server_host->link.sent;
  for (int i = 0; i < 100; i++) {
    call(&w, params, 32);
    run_ms(&w, 2, NULL);
  }
  assert_int_equal(w.client.fins, 100);
  assert_in_range(w.client_host->link.sent + w.server_host->link.sent - sent, 200, 210);
  world_end(&w);
}

TEST(no_timer_fires_for_pacing_when_all_is_sent) {
  struct world w;
  begin_near(&w, 25 * MS);
  call(&w, params, 32);
  run_ms(&w, 15, NULL);
  assert_true(w.client.conn->ng->tx.pacing.next_ts < net_now(w.net)); /* a timer would clear it */
  world_end(&w);
}
