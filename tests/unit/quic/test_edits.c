/* Tests of some of our edits of ngtcp2 (subprojects/packagefiles/ngtcp2/edits.py). The simulations
 * of clients that change their address test the other edits. */
#include "rn_test.h"

#include "quic/crypto/aead.h"
#include "quic/quic_priv.h"
#include "quic/quirks/runs.h"
#include "util/refuse.h"

#include "endpoint_world.h"
#include "ngtcp2_conn.h"
#include "ngtcp2_idtr.h"

#define WINDOW 8000u

/* ---- peers that do not keep to the rules ---- */

static void (*lie)(uint8_t *frames, size_t len); /* changes a 1-RTT packet's frames */

static int encrypt(uint8_t *dest, const ngtcp2_crypto_aead *aead, const ngtcp2_crypto_aead_ctx *ctx,
                   const uint8_t *plain, size_t len, const uint8_t *nonce, size_t nonce_len,
                   const uint8_t *header, size_t header_len) {
  uint8_t frames[2048];
  assert_in_range(len, 0, sizeof(frames));
  memcpy(frames, plain, len);
  if ((header[0] & 0x80) == 0)
    lie(frames, len);
  return rn_aead_encrypt(dest, aead, ctx, frames, len, nonce, nonce_len, header, header_len);
}

static void start(struct world *w, void (*how)(uint8_t *frames, size_t len)) {
  w->client.params.config.first_stream_window = WINDOW;
  w->client.no_credit = true;
  world_start(w);
  lie = how;
  w->server.q->cb_server.encrypt = encrypt;
}

static void name_a_larger_final_size(uint8_t *frames, size_t len) {
  /* RESET_STREAM of stream 0, code 0, final size 8000 */
  static const uint8_t reset[] = { 0x04, 0, 0, 0x40 | WINDOW >> 8, WINDOW & 0xff };
  uint8_t *at = memmem(frames, len, reset, sizeof(reset));
  if (at != NULL)
    at[3] = 0x7f;
}

/* s2n-quic does this, against RFC 9000 section 4.5. */
static void final_size_beyond_a_stopped_streams_credit_ends_no_connection(void **state) {
  struct world *w = *state;
  static const uint8_t bytes[2 * WINDOW];
  start(w, name_a_larger_final_size);
  connect_world(w);
  struct rn_quic_stream *s = open_stream(w);
  assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes), false), RN_OK);
  run_ms(w, 500, NULL);
  assert_int_equal(w->client.bytes, WINDOW);
  rn_quic_stream_stop(s, 0);
  run_ms(w, 500, NULL);
  assert_int_equal(w->client.resets, 1);
  assert_int_equal(w->client.closed, 0);
  call(w, "more", 4);
  run_ms(w, 500, NULL);
  assert_int_equal(w->client.bytes, WINDOW + 4);
}

static void say_handshake_done(uint8_t *frames, size_t len) {
  memset(frames, 0, len);
  frames[0] = 0x1e;
}

static void handshake_done_before_our_finished_is_a_protocol_violation(void **state) {
  struct world *w = *state;
  start(w, say_handshake_done);
  world_dial(w);
  assert_true(run_ms(w, 1000, client_closed));
  assert_int_equal(w->client.why.code, 10);
  assert_int_equal(w->client.ready, 0);
}

static size_t varint(const uint8_t *at, uint64_t *out) {
  const size_t n = (size_t)1 << (at[0] >> 6);
  *out = at[0] & 0x3f;
  for (size_t i = 1; i < n; i++)
    *out = *out << 8 | at[i];
  return n;
}

static bool probe; /* the next packet becomes a probe */

/* Replaces the ACK frame with padding. The ACK frame may follow PATH_RESPONSE and PING. */
static void acknowledge_nothing(uint8_t *frames, size_t len) {
  if (probe && len > 8) {
    probe = false;
    memset(frames, 0, len);
    frames[0] = 0x1a; /* PATH_CHALLENGE */
    return;
  }
  uint8_t *at = frames[0] == 0x1b && len > 10 ? frames + 10 : frames;
  if ((at[0] & 0xfe) != 0x02)
    return;
  size_t n = 1;
  uint64_t field, ranges = 0;
  for (uint64_t i = 0; i < 4 + 2 * ranges + 3 * (at[0] & 1u); i++) {
    n += varint(at + n, &field);
    ranges = i == 2 ? field : ranges;
  }
  memset(at, 0, n);
}

static bool server_closed(void *arg) { return ((struct world *)arg)->server.closed == 1; }

/* The client probes from one port after another. The server retires a connection ID for each port,
 * and the client never acknowledges that. */
static void client_that_acknowledges_no_retired_id_is_closed(void **state) {
  struct world *w = *state;
  world_start(w);
  lie = acknowledge_nothing;
  w->client.q->cb_client.encrypt = encrypt;
  connect_world(w);
  run_ms(w, 200, NULL);
  w->client_host->nat = true;
  for (uint16_t i = 1; i <= 60 && w->server.closed == 0; i++) {
    w->client_host->open_port = (uint16_t)(41000 + i);
    probe = true;
    call(w, "probe", 5);
    run_ms(w, 1, NULL);
    w->client_host->open_port = w->path.local.port;
    run_ms(w, 100, server_closed);
  }
  assert_int_equal(w->server.closed, 1);
  assert_int_equal(w->server.why.code, 9); /* CONNECTION_ID_LIMIT_ERROR */
}

/* ---- a client in a hurry ---- */

static void give_up_at_once(void *app, struct rn_quic_conn *c) {
  struct rn_quic_stream *s;
  ((struct peer *)app)->ready++;
  assert_int_equal(rn_quic_stream_open(c, &s), RN_OK);
  rn_quic_stream_reset(s, 0);
  rn_quic_stream_stop(s, 0);
  assert_int_equal(rn_quic_stream_open(c, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, "hello", 5, true), RN_OK);
}

static void stream_that_is_reset_before_our_finished_ends(void **state) {
  struct world *w = *state;
  static struct rn_quic_events events;
  events = *w->client.params.events;
  events.conn_ready = give_up_at_once;
  w->client.params.events = &events;
  world_start(w);
  connect_world(w);
  run_ms(w, 500, NULL);
  assert_int_equal(w->client.bytes, 5);
  assert_int_equal(w->client.streams_closed, 2);
  assert_int_equal(w->server.streams_closed, 2);
}

/* ---- IDs of streams ---- */

/* Spreads from "in order" to so wide that the gaps do not fit one block of ngtcp2's tree. */
static void each_stream_id_can_be_opened_once_in_any_order(void **state) {
  (void)state;
  enum { IDS = 2000 };
  for (uint32_t spread = 1; spread <= 512; spread *= 2) {
    bool is_open[IDS + 512] = { false };
    struct rn_rng rng;
    ngtcp2_idtr ids;
    rn_rng_init(&rng, spread);
    ngtcp2_idtr_init(&ids, ngtcp2_mem_default());
    for (uint32_t step = 0; step < 4 * IDS; step++) {
      const int64_t n = (int64_t)(step / 4 + rn_rng_below(&rng, spread));
      assert_int_equal(ngtcp2_idtr_open(&ids, 4 * n), is_open[n] ? NGTCP2_ERR_STREAM_IN_USE : 0);
      is_open[n] = true;
    }
    for (int64_t n = 0; n < IDS + 512; n++)
      assert_int_equal(ngtcp2_idtr_is_open(&ids, 4 * n) != 0, is_open[n]);
    ngtcp2_idtr_free(&ids);
  }
}

/* ---- congestion ---- */

/* CUBIC's window, two seconds after a loss on a path with a round trip of 100 ms. */
static uint64_t window_after_a_loss(uint64_t packets_in_an_ack) {
  enum { PACKET = 1200 };
  ngtcp2_log log = { 0 };
  ngtcp2_rst rst = { .rs.delivered = 5000 * PACKET };
  ngtcp2_conn_stat path = { .cwnd = 5000 * PACKET,
                            .smoothed_rtt = 100 * MS,
                            .congestion_recovery_start_ts = UINT64_MAX,
                            .max_tx_udp_payload_size = PACKET };
  ngtcp2_cc_cubic cubic;
  ngtcp2_cc_cubic_init(&cubic, &log, &path, &rst);
  ngtcp2_cc_ack ack = { .bytes_delivered = packets_in_an_ack * PACKET };
  cubic.cc.congestion_event(&cubic.cc, &path, 0, &ack, MS);
  for (uint64_t now_ns = 2 * MS; now_ns < 2000 * MS;
       now_ns += path.smoothed_rtt * ack.bytes_delivered / path.cwnd) {
    ack.largest_pkt_sent_ts = now_ns;
    cubic.cc.on_ack_recv(&cubic.cc, &path, &ack, now_ns);
  }
  return path.cwnd / PACKET;
}

/* RFC 9438 section 4.2: W(2 s) = 0.4 * (2 - 15.5)^3 + 5000 = 4008. */
static void cubic_grows_as_fast_with_few_acks(void **state) {
  (void)state;
  assert_in_range(window_after_a_loss(1), 3980, 4030);
  assert_in_range(window_after_a_loss(16), 3980, 4030);
}

/* ---- one record for a run of packets ---- */

/* The client sends 100 KB in a few runs, of which nothing arrives. */
static ngtcp2_conn *send_runs(struct world *w) {
  static uint8_t bytes[100000];
  call(w, bytes, 5000);
  run_ms(w, 1000, NULL);
  struct rn_quic_stream *s = open_stream(w);
  ngtcp2_conn *ng = conn_ng(w->client.conn);
  ng->cstat.cwnd = 2 * sizeof(bytes);
  ng->cstat.pacing_interval_m = 1;
  w->client_host->link.loss = 1;
  assert_int_equal(rn_quic_stream_write_ref(s, bytes, sizeof(bytes), true, NULL, NULL), RN_OK);
  run_ms(w, 10, NULL);
  assert_true(ng->cstat.bytes_in_flight > sizeof(bytes));
  assert_in_range(ng->pktns.rtb.ents.n, 1, 16);
  return ng;
}

static void split_that_finds_no_memory_loses_no_packet(void **state) {
  if (!RN_REFUSALS_BUILT)
    skip();
  struct world *w = *state;
  ngtcp2_conn *ng = send_runs(w);
  unsigned int failures = 0;
  rn_quic_fail_every(w->client.q, RN_QUIC_POOL_HEAP, 2);
  while (runs_before_probe(ng, &ng->pktns.rtb) == NGTCP2_ERR_NOMEM)
    failures++;
  rn_quic_fail_every(w->client.q, RN_QUIC_POOL_HEAP, 0);
  assert_true(failures > 20);
  w->client_host->link.loss = 0;
  run_ms(w, 2000, NULL);
  assert_int_equal(w->client.bytes, 105000);
  assert_int_equal(ng->cstat.bytes_in_flight, 0);
  assert_int_equal(ng->pktns.rtb.num_ack_eliciting, 0);
}

static void run_of_short_packets_does_not_show_that_long_ones_arrive(void **state) {
  struct world *w = *state;
  ngtcp2_conn *ng = send_runs(w);
  const uint64_t now_ns = net_now(w->net);
  const ngtcp2_ack ack = { .type = NGTCP2_FRAME_ACK,
                           .largest_ack = ng->pktns.tx.last_pkt_num,
                           .first_ack_range = 20 };
  ng->local.settings.no_pmtud = 1; /* so that further losses do not count */
  w->client.conn->mtu.lost_bytes = 2000;
  w->client.conn->mtu.losses = 3;
  assert_true(
      ngtcp2_rtb_recv_ack(&ng->pktns.rtb, &ack, &ng->cstat, ng, &ng->pktns, now_ns, now_ns) > 0);
  assert_int_equal(w->client.conn->mtu.losses, 3);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    PREPARED(final_size_beyond_a_stopped_streams_credit_ends_no_connection),
    PREPARED(handshake_done_before_our_finished_is_a_protocol_violation),
    PREPARED(client_that_acknowledges_no_retired_id_is_closed),
    PREPARED(stream_that_is_reset_before_our_finished_ends),
    cmocka_unit_test(each_stream_id_can_be_opened_once_in_any_order),
    cmocka_unit_test(cubic_grows_as_fast_with_few_acks),
    CONNECTED(split_that_finds_no_memory_loses_no_packet),
    CONNECTED(run_of_short_packets_does_not_show_that_long_ones_arrive),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
