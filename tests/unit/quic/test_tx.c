/* How streams are put into packets. */
#include "rn_test.h"

#include "quic/quic_priv.h"

#include "endpoint_world.h"
#include "ngtcp2_conn.h"

/* How the stream with 1,000 bytes arrived: the number of pieces, and their bytes. */
static size_t pieces, piece_bytes;
static void count_pieces(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                         bool fin) {
  (void)app, (void)fin;
  if (len > 0 && data[0] == 'w') {
    pieces++;
    piece_bytes += len;
  }
  rn_quic_stream_consume(s, len);
}

/* Writes 800 bytes to one stream and 1,000 to the next. The first packet has room for all of the
 * first stream and a part of the second. whole: the second stream must not be split. */
static void write_two(struct world *w, bool whole) {
  static uint8_t first[800], second[1000];
  memset(first, 'f', sizeof(first));
  memset(second, 'w', sizeof(second));
  struct rn_quic_stream *a, *b;
  pieces = piece_bytes = 0;
  assert_int_equal(rn_quic_stream_open(w->client.conn, &a), RN_OK);
  assert_int_equal(rn_quic_stream_open(w->client.conn, &b), RN_OK);
  assert_int_equal(rn_quic_stream_write(a, first, sizeof(first), true), RN_OK);
  if (whole)
    rn_quic_stream_keep_whole(b);
  assert_int_equal(rn_quic_stream_write(b, second, sizeof(second), true), RN_OK);
  run_ms(w, 200, NULL);
  assert_int_equal(piece_bytes, sizeof(second));
}

static void a_whole_stream_is_not_split_over_packets(void **state) {
  struct world *w = *state;
  static struct rn_quic_events counting;
  counting = *w->server.params.events;
  counting.stream.data = count_pieces;
  w->server.params.events = &counting;
  world_start(w);
  w->client.q->brief_off = true; /* brief.c never splits small messages */
  connect_world(w);
  run_ms(w, 100, NULL);
  write_two(w, false);
  assert_int_equal(pieces, 2);
  write_two(w, true);
  assert_int_equal(pieces, 1);
}

static void small_messages_do_not_wait_for_large_ones(void **state) {
  (void)state;
  static uint8_t large[500000], small[1000];
  memset(small, 'w', sizeof(small));
  for (int brief = 0; brief < 2; brief++) {
    struct world w;
    world_prepare(&w, PKI_P256);
    struct rn_quic_events counting = *w.server.params.events;
    counting.stream.data = count_pieces;
    w.server.params.events = &counting;
    world_start(&w);
    w.client_host->link.rate_bytes_s = 1000000;
    w.client_host->link.queue_ns = 50 * MS;
    w.client.q->brief_off = brief == 0;
    connect_world(&w);
    run_ms(&w, 100, NULL);
    pieces = piece_bytes = 0;
    call(&w, large, sizeof(large)); /* takes half a second */
    run_ms(&w, 100, NULL);
    call(&w, small, sizeof(small));
    run_ms(&w, 100, NULL);
    assert_int_equal(piece_bytes, sizeof(small));
    world_end(&w);
  }
}

/* Queues `count` pieces of 40 bytes on a new stream, in place where that is possible. Returns how
 * many were written in place. */
static uint32_t write_pieces(struct world *w, uint32_t count, struct rn_quic_stream **s) {
  uint32_t in_place = 0;
  assert_int_equal(rn_quic_stream_open(w->client.conn, s), RN_OK);
  for (uint32_t i = 0; i < count; i++) {
    uint8_t piece[40], *at = rn_quic_stream_more(*s, sizeof(piece));
    memset(at != NULL ? at : piece, (int)i, sizeof(piece));
    in_place += at != NULL;
    if (at == NULL)
      assert_int_equal(rn_quic_stream_write(*s, piece, sizeof(piece), false), RN_OK);
  }
  assert_int_equal(rn_quic_check(w->client.q), RN_OK);
  return in_place;
}

static void small_pieces_are_written_in_place_into_few_segments(void **state) {
  (void)state;
  static uint8_t all[1000][40];
  struct world w, reference;
  struct rn_quic_stream *s;
  begin(&w);
  run_ms(&w, 100, NULL);
  assert_in_range(write_pieces(&w, 1000, &s), 980, 999);
  assert_in_range(rn_quic_stats(w.client.q)->segs, 1, 15);
  assert_int_equal(rn_quic_stream_write(s, NULL, 0, true), RN_OK);
  assert_null(rn_quic_stream_more(s, 1)); /* not behind FIN */
  run_ms(&w, 1000, NULL);

  for (int i = 0; i < 1000; i++)
    memset(all[i], i, sizeof(all[i]));
  begin(&reference);
  call(&reference, all, sizeof(all));
  run_ms(&reference, 1000, NULL);
  assert_int_equal(w.server.bytes, sizeof(all));
  assert_int_equal(w.server.hash, reference.server.hash);
  world_end(&reference);
  world_end(&w);
}

static void pieces_in_place_keep_to_the_limit_of_the_queue(void **state) {
  struct world *w = *state;
  struct rn_quic_stream *s;
  w->client.params.config.send_bytes = 2000;
  world_start(w);
  connect_world(w);
  write_pieces(w, 50, &s);
  assert_null(rn_quic_stream_more(s, 1));
  assert_int_equal(rn_quic_stream_write(s, "x", 1, false), RN_ERR_AGAIN);
}

struct lengths {
  uint8_t room[NET_DGRAM_MAX];
  size_t of[64], count;
};

static uint8_t *give_room(void *ctx, size_t cap) {
  (void)cap;
  return ((struct lengths *)ctx)->room;
}

static void note_length(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct lengths *l = ctx;
  (void)path, (void)ecn;
  if (len > 0)
    l->of[l->count++] = len;
}

/* The lengths of the datagrams that carry `count` calls of about `bytes` bytes. */
static void send_calls(uint32_t count, size_t bytes, struct lengths *l) {
  static const uint8_t params[3000];
  const struct rn_quic_sink sink = { .reserve = give_room, .commit = note_length, .ctx = l };
  struct world w;
  begin(&w);
  run_ms(&w, 1000, NULL);
  for (uint32_t i = 0; i < count; i++)
    call(&w, params, bytes + i % 7);
  l->count = 0;
  rn_quic_tx(w.client.q, net_now(w.net), &sink);
  world_end(&w);
}

static void datagrams_of_small_calls_have_one_length_but_the_last(void **state) {
  (void)state;
  struct lengths l;
  send_calls(70, 50, &l);
  assert_true(l.count >= 3);
  for (size_t i = 1; i + 1 < l.count; i++)
    assert_int_equal(l.of[i], l.of[0]);
  assert_true(l.of[l.count - 1] < l.of[0]);
  send_calls(3, 800, &l); /* too much would be padding */
  assert_int_equal(l.count, 3);
  assert_in_range(l.of[0], 800, 900);
}

static void a_burst_has_one_length_wherever_its_messages_end(void **state) {
  (void)state;
  struct lengths l;
  for (size_t bytes = 1500; bytes < 2900; bytes += 170) {
    send_calls(3, bytes, &l);
    for (size_t i = 1; i + 1 < l.count; i++)
      assert_int_equal(l.of[i], l.of[0]);
  }
}

static void a_packet_is_padded_to_the_slightly_longer_one_before_it(void **state) {
  struct world *w = *state;
  static const uint8_t params[850];
  struct lengths l = { .count = 0 };
  const struct rn_quic_sink sink = { .reserve = give_room, .commit = note_length, .ctx = &l };
  run_ms(w, 1000, NULL);
  for (size_t i = 0; i < 4; i++)
    call(w, params, sizeof(params) - 20 * i);
  assert_int_equal(rn_quic_tx(w->client.q, net_now(w->net), &sink), 4);
  assert_int_equal(l.of[1], l.of[0]);
  assert_int_equal(l.of[2], l.of[0]);
  assert_true(l.of[3] < l.of[0]);
}

static void a_long_ack_that_leaves_no_room_for_calls_is_not_padded(void **state) {
  struct world *w = *state;
  static const uint8_t params[20];
  struct lengths l = { .count = 0 };
  const struct rn_quic_sink sink = { .reserve = give_room, .commit = note_length, .ctx = &l };
  run_ms(w, 1000, NULL);
  for (uint32_t i = 0; i < 70; i++)
    call(w, params, sizeof(params));
  ngtcp2_conn *ng = conn_ng(w->client.conn);
  for (int64_t number = 1000; number < 31000; number += 1000) /* three bytes for each range */
    assert_int_equal(ngtcp2_acktr_add(&ng->pktns.acktr, number, 1, 0), 0);
  ngtcp2_conn_extend_max_offset(ng, 1u << 30); /* MAX_DATA: the packet needs an ACK itself */
  rn_quic_tx(w->client.q, net_now(w->net), &sink);
  assert_true(l.count >= 2);
  assert_in_range(l.of[0], 100, 200);
}

/* How many datagrams of a large call leave before pacing holds up the next one. */
static size_t burst_with_quantum(size_t quantum_bytes) {
  static const uint8_t params[200000];
  struct lengths l = { .count = 0 };
  const struct rn_quic_sink sink = { .reserve = give_room, .commit = note_length, .ctx = &l };
  struct world w;
  begin(&w);
  run_ms(&w, 1000, NULL);
  call(&w, params, sizeof(params));
  ngtcp2_conn_stat *path = &conn_ng(w.client.conn)->cstat;
  path->cwnd = 1u << 20;
  path->send_quantum = quantum_bytes;
  rn_quic_tx(w.client.q, net_now(w.net), &sink);
  world_end(&w);
  return l.count;
}

static void bursts_are_long_on_fast_paths_only(void **state) {
  (void)state;
  assert_int_equal(burst_with_quantum(65536), 44);
  assert_in_range(burst_with_quantum(40000), 27, 33);
  assert_int_equal(burst_with_quantum(14520), 16);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    PREPARED(a_whole_stream_is_not_split_over_packets),
    cmocka_unit_test(small_pieces_are_written_in_place_into_few_segments),
    PREPARED(pieces_in_place_keep_to_the_limit_of_the_queue),
    cmocka_unit_test(datagrams_of_small_calls_have_one_length_but_the_last),
    cmocka_unit_test(a_burst_has_one_length_wherever_its_messages_end),
    CONNECTED(a_packet_is_padded_to_the_slightly_longer_one_before_it),
    CONNECTED(a_long_ack_that_leaves_no_room_for_calls_is_not_padded),
    cmocka_unit_test(bursts_are_long_on_fast_paths_only),
    cmocka_unit_test(small_messages_do_not_wait_for_large_ones),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
