/* Small calls, whose frames lib/quic/quirks/brief.c reads and writes itself. */
#include "rn_test.h"

#include "ngtcp2_conn.h"

#include "quic/crypto/aead.h"
#include "quic/quic_priv.h"

#include "endpoint_world.h"

/* ---- odd frames: brief.c and ngtcp2 treat them alike ---- */

#define STREAMS 8u   /* that frames are sent on */
#define PACKETS 30u  /* of such frames, in a run */
#define ROOM    900u /* for frames in one packet */
#define MIXES   100u

/* What one side saw of a stream. */
struct seen {
  uint32_t bytes, fins, resets;
  uint64_t hash;
};
static struct seen server_saw[STREAMS], client_saw[STREAMS];

/* These frames replace the frames of the next packet that has data. */
static uint8_t frames[ROOM];
static size_t frames_len;
static bool ended[STREAMS]; /* by a frame of this packet */

static int encrypt(uint8_t *dest, const ngtcp2_crypto_aead *aead, const ngtcp2_crypto_aead_ctx *ctx,
                   const uint8_t *plain, size_t len, const uint8_t *nonce, size_t nonce_len,
                   const uint8_t *header, size_t header_len) {
  uint8_t odd[2048] = { 0 }; /* the rest is padding */
  if (frames_len == 0 || len < ROOM || (header[0] & 0x80) != 0)
    return rn_aead_encrypt(dest, aead, ctx, plain, len, nonce, nonce_len, header, header_len);
  assert_in_range(len, 0, sizeof(odd));
  memcpy(odd, frames, frames_len);
  frames_len = 0;
  return rn_aead_encrypt(dest, aead, ctx, odd, len, nonce, nonce_len, header, header_len);
}

static void put(uint64_t value) {
  for (int i = 3; i >= 0; i--)
    frames[frames_len++] = (uint8_t)(value >> 8 * i | (i == 3 ? 0x80 : 0));
}

static uint8_t byte_of(uint32_t stream, size_t at) { return (uint8_t)(stream * 31 + at * 7); }

static void put_data(uint32_t stream, uint64_t from, uint64_t to, bool fin) {
  if (stream < STREAMS)
    ended[stream] = fin;
  frames[frames_len++] = 0x0e | fin; /* OFF and LEN */
  put(4 * stream);
  put(from);
  put(to - from);
  for (uint64_t at = from; at < to; at++)
    frames[frames_len++] = byte_of(stream, at);
}

static size_t size_of(uint32_t stream) { return 1 + stream * stream * 5; }

/* Adds a frame. Most frames are what a client would send, but some come twice, in pieces, late or
 * never. No frame of a stream follows the stream's end in the same packet: the answer might or
 * might not be on its way by then. */
static void put_some_frame(struct rn_rng *r) {
  const uint32_t stream = (uint32_t)rn_rng_below(r, STREAMS);
  if (ended[stream])
    return;
  const size_t size = size_of(stream);
  const uint64_t kind = rn_rng_below(r, 100), part = rn_rng_below(r, size + 1);
  if (kind < 35)
    put_data(stream, 0, size, true);
  else if (kind < 55)
    put_data(stream, 0, size, false);
  else if (kind < 70)
    put_data(stream, size, size, true);
  else if (kind < 73)
    put_data(stream, 0, 0, false);
  else if (kind < 78)
    put_data(stream, 0, part, false);
  else if (kind < 86)
    put_data(stream, part, size, rn_rng_below(r, 2) == 0);
  else if (kind < 97) {
    static const uint8_t types[] = { 0x04, 0x05, 0x11, 0x15 };
    const uint8_t type = types[rn_rng_below(r, 4)];
    frames[frames_len++] = type; /* RESET_STREAM, STOP_SENDING, MAX_STREAM_DATA, ..._BLOCKED */
    put(4 * stream);
    put(type == 0x11 ? 1u << 21 : 7);
    if (type == 0x04)
      put(size);
  } else if (kind < 98)
    put_data(stream, size, size + 1, false); /* beyond the end */
  else if (kind < 99)
    put_data(stream, 0, part, true); /* another end */
  else
    put_data(stream + 1000, 0, 1, true); /* beyond MAX_STREAMS */
}

static void note(struct seen *seen, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                 bool fin) {
  const uint64_t i = (uint64_t)rn_quic_stream_id(s) / 4;
  rn_quic_stream_consume(s, len);
  if (i >= STREAMS)
    return;
  for (size_t at = 0; at < len; at++)
    seen[i].hash = (seen[i].hash ^ data[at]) * 0x100000001b3u;
  seen[i].bytes += (uint32_t)len;
  seen[i].fins += fin;
}

static bool client_is_told; /* true: the server sends the odd frames; false: the client does */

/* Answers as soon as the request is there, without waiting for FIN. */
static void serve(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app;
  static const uint8_t answer[3000];
  const uint32_t i = (uint32_t)(rn_quic_stream_id(s) / 4);
  note(server_saw, s, data, len, fin);
  if (client_is_told && i >= STREAMS)
    (void)rn_quic_stream_write(s, answer, ROOM + 100, true);
  if (client_is_told || i >= STREAMS || len == 0 || server_saw[i].bytes != size_of(i))
    return;
  if (i == 3)
    rn_quic_stream_reset(s, 5);
  else if (i == 4)
    rn_quic_stream_stop(s, 5);
  else if (i == 5)
    (void)rn_quic_stream_write(s, answer, 10, false);
  (void)rn_quic_stream_write(s, answer, i == 6 ? sizeof(answer) : 10 * i, true);
}

static void take(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app;
  note(client_saw, s, data, len, fin);
}

static void server_reset(void *app, struct rn_quic_stream *s, uint64_t code) {
  (void)app, (void)code;
  server_saw[rn_quic_stream_id(s) / 4 % STREAMS].resets++;
}

static void client_reset(void *app, struct rn_quic_stream *s, uint64_t code) {
  (void)app, (void)code;
  client_saw[rn_quic_stream_id(s) / 4 % STREAMS].resets++;
}

struct outcome {
  struct seen server[STREAMS], client[STREAMS];
  uint64_t error; /* found by the side that got the frames; 0: none */
};

/* Some requests are complete, one is not, and one has not begun. */
static void send_requests(struct world *w) {
  for (uint32_t i = 0; i < STREAMS; i++) {
    struct rn_quic_stream *s = open_stream(w);
    if (client_is_told && i > 0)
      assert_int_equal(rn_quic_stream_write(s, "request", 7, i > 1), RN_OK);
  }
  run_ms(w, 100, NULL);
}

/* Makes the sender write a packet that is large enough for the frames. */
static void send_packet(struct world *w) {
  static const uint8_t junk[ROOM + 100];
  struct rn_quic_stream *s = open_stream(w);
  assert_int_equal(rn_quic_stream_write(s, junk, client_is_told ? 1 : sizeof(junk), client_is_told),
                   RN_OK);
  run_ms(w, 100, NULL);
  assert_int_equal(frames_len, 0);
}

static void run_mix(uint64_t seed, bool brief_off, struct outcome *out) {
  struct world w;
  world_prepare(&w, PKI_P256);
  const struct peer *told = client_is_told ? &w.client : &w.server;
  struct rn_quic_events serving = *w.server.params.events, taking = *w.client.params.events;
  serving.stream.data = serve;
  serving.stream.reset = server_reset;
  taking.stream.data = take;
  taking.stream.reset = client_reset;
  w.server.params.events = &serving;
  w.client.params.events = &taking;
  (client_is_told ? &w.server : &w.client)->params.config.no_fast_paths = true; /* for encrypt */
  world_start(&w);
  told->q->brief_off = brief_off;
  if (client_is_told)
    w.server.q->cb_server.encrypt = encrypt;
  else
    w.client.q->cb_client.encrypt = encrypt;
  memset(server_saw, 0, sizeof(server_saw));
  memset(client_saw, 0, sizeof(client_saw));
  connect_world(&w);
  run_ms(&w, 100, NULL);
  send_requests(&w);
  struct rn_rng r;
  rn_rng_init(&r, seed);
  for (uint32_t i = 0; i < PACKETS && told->closed == 0; i++) {
    memset(ended, 0, sizeof(ended));
    for (uint64_t n = 1 + rn_rng_below(&r, 3); n > 0; n--)
      put_some_frame(&r);
    send_packet(&w);
  }
  run_ms(&w, 1000, NULL);
  *out = (struct outcome){ .error = told->why.code };
  memcpy(out->server, server_saw, sizeof(server_saw));
  if (client_is_told || w.server.closed == 0)
    memcpy(out->client, client_saw, sizeof(client_saw));
  world_end(&w);
}

static void compare_mixes(void) {
  uint32_t errors = 0;
  for (uint64_t seed = 1; seed <= MIXES; seed++) {
    struct outcome ours, ngtcp2s;
    run_mix(seed, true, &ngtcp2s);
    run_mix(seed, false, &ours);
    if (memcmp(&ours, &ngtcp2s, sizeof(ours)) != 0) {
      for (uint32_t i = 0; i < STREAMS; i++)
        print_error(
            "stream %u: server %u %u %u, ngtcp2 %u %u %u; client %u %u %u, ngtcp2 %u %u %u\n", i,
            ours.server[i].bytes, ours.server[i].fins, ours.server[i].resets,
            ngtcp2s.server[i].bytes, ngtcp2s.server[i].fins, ngtcp2s.server[i].resets,
            ours.client[i].bytes, ours.client[i].fins, ours.client[i].resets,
            ngtcp2s.client[i].bytes, ngtcp2s.client[i].fins, ngtcp2s.client[i].resets);
      fail_msg("seed %u: errors %u and %u", (unsigned)seed, (unsigned)ours.error,
               (unsigned)ngtcp2s.error);
    }
    errors += ours.error != 0;
  }
  assert_in_range(errors, MIXES / 10, MIXES * 9 / 10);
}

static void odd_frames_of_a_client_do_what_they_do_with_ngtcp2(void **state) {
  (void)state;
  client_is_told = false;
  compare_mixes();
}

static void odd_frames_of_a_server_do_what_they_do_with_ngtcp2(void **state) {
  (void)state;
  client_is_told = true;
  compare_mixes();
}

/* ---- calls ---- */

static uint32_t brief_ones, others; /* streams on which the server got data */

static void echo(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app;
  if (s->brief)
    brief_ones++;
  else
    others++;
  assert_int_equal(rn_quic_stream_write(s, data, len, fin), RN_OK);
  rn_quic_stream_consume(s, len);
}

static struct rn_quic_events events; /* the server's */

static void begin_echo(struct world *w) {
  events = *w->server.params.events;
  events.stream.data = echo;
  w->server.params.events = &events;
  w->server.params.config.max_streams_bidi = 16;
  brief_ones = others = 0;
}

/* The calls need far more streams than the client may have at a time, and more bytes than the
 * windows hold. */
static void calls_get_credit_for_streams_and_bytes(void **state) {
  struct world *w = *state;
  begin_echo(w);
  w->server.params.config.conn_window = w->client.params.config.conn_window = 2000;
  world_start(w);
  connect_world(w);
  run_ms(w, 100, NULL);
  uint8_t bytes[300] = { 1 };
  uint32_t sent = 0;
  for (uint32_t i = 0; i < 4000 && w->client.fins < 1000; i++) {
    struct rn_quic_stream *s;
    while (sent < 1000 && rn_quic_stream_open(w->client.conn, &s) == RN_OK) {
      assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes), true), RN_OK);
      sent++;
    }
    run_ms(w, 10, NULL);
  }
  assert_int_equal(w->client.fins, 1000);
  assert_int_equal(w->client.bytes, 1000 * sizeof(bytes));
  assert_true(brief_ones > 900);
  run_ms(w, 1000, NULL);
  assert_int_equal(rn_quic_conn_stream_count(w->server.conn), 0);
  assert_int_equal(rn_quic_stats(w->server.q)->segs, 0);
  assert_int_equal(rn_quic_stats(w->client.q)->segs, 0);
}

static void answer_first_bytes(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                               bool fin) {
  (void)app, (void)data, (void)fin;
  if (len > 0)
    assert_int_equal(rn_quic_stream_write(s, "answer", 6, true), RN_OK);
  rn_quic_stream_consume(s, len);
}

/* The published client sends its FIN this late. */
static void fin_that_comes_after_the_answer_ends_the_call(void **state) {
  struct world *w = *state;
  begin_echo(w);
  events.stream.data = answer_first_bytes;
  world_start(w);
  connect_world(w);
  run_ms(w, 100, NULL);
  struct rn_quic_stream *s = open_stream(w);
  assert_int_equal(rn_quic_stream_write(s, "call", 4, false), RN_OK);
  run_ms(w, 50, NULL);
  assert_int_equal(w->client.fins, 1);
  assert_int_equal(w->server.conn->brief_count, 1);
  assert_int_equal(rn_quic_stream_write(s, NULL, 0, true), RN_OK);
  run_ms(w, 50, NULL);
  assert_int_equal(w->server.conn->brief_count, 0);
  assert_int_equal(w->server.streams_closed, 1);
  assert_int_equal(w->client.streams_closed, 1);
}

static bool client_has_fin(void *arg) { return ((struct world *)arg)->client.fins == 1; }

/* How long a call takes whose answer is lost once. */
static uint64_t lost_answer_ns(bool brief_off) {
  struct world w;
  world_prepare(&w, PKI_P256);
  begin_echo(&w);
  world_start(&w);
  w.server.q->brief_off = brief_off;
  connect_world(&w);
  run_ms(&w, 100, NULL);
  const uint64_t from_ns = net_now(w.net);
  call(&w, "call", 4);
  w.server_host->link.loss = 1;
  run_ms(&w, 6, NULL);
  w.server_host->link.loss = 0;
  assert_true(run_ms(&w, 1000, client_has_fin));
  const uint64_t took_ns = net_now(w.net) - from_ns;
  world_end(&w);
  return took_ns;
}

static void lost_answer_is_sent_again_as_soon_as_by_ngtcp2(void **state) {
  (void)state;
  const uint64_t ngtcp2s_ns = lost_answer_ns(true);
  assert_in_range(ngtcp2s_ns, 20 * MS, 200 * MS);
  assert_in_range(lost_answer_ns(false), 0, ngtcp2s_ns);
}

/* Answers were lost in packets that are larger than what the path takes now. */
static void lost_answers_fit_smaller_packets(void **state) {
  struct world *w = *state;
  begin_echo(w);
  world_start(w);
  connect_world(w);
  run_ms(w, 100, NULL);
  uint8_t bytes[190] = { 1 };
  for (int i = 0; i < 16; i++)
    call(w, bytes, sizeof(bytes));
  w->server_host->link.loss = 1;
  run_ms(w, 12, NULL);
  assert_int_equal(w->client.bytes, 0);
  struct rn_quic_config cfg = w->server.params.config;
  cfg.max_udp_payload = 1200;
  assert_int_equal(rn_quic_configure(w->server.q, &cfg), RN_OK);
  w->server_host->link.loss = 0;
  run_ms(w, 2000, NULL);
  assert_int_equal(w->client.fins, 16);
  assert_int_equal(brief_ones, 16);
  assert_int_equal(rn_quic_stats(w->server.q)->segs, 0);
}

/* The client's window for an answer is smaller than the answer. */
static void answer_beyond_the_clients_window_waits_for_credit(void **state) {
  struct world *w = *state;
  begin_echo(w);
  w->client.params.config.stream_window = 100;
  world_start(w);
  connect_world(w);
  run_ms(w, 100, NULL);
  uint8_t bytes[500] = { 1 };
  call(w, bytes, sizeof(bytes));
  run_ms(w, 1000, NULL);
  assert_int_equal(w->client.bytes, sizeof(bytes));
  assert_int_equal(w->client.fins, 1);
}

static void client_that_ignores_the_connections_window_is_closed(void **state) {
  struct world *w = *state;
  w->server.params.config.conn_window = 2000;
  w->server.no_credit = true;
  world_start(w);
  connect_world(w);
  run_ms(w, 100, NULL);
  conn_ng(w->client.conn)->tx.max_offset = 1 << 20;
  uint8_t bytes[500] = { 1 };
  for (int i = 0; i < 10; i++)
    call(w, bytes, sizeof(bytes));
  run_ms(w, 100, NULL);
  assert_int_equal(w->server.closed, 1);
  assert_int_equal(w->server.why.code, 3); /* FLOW_CONTROL_ERROR */
  assert_int_equal(w->server.bytes, 2000);
}

/* s2n-quic announces its newest stream with an empty frame, and leaves out packet numbers. */
static void habits_of_the_published_client_keep_the_short_paths(void **state) {
  struct world *w = *state;
  struct rn_quic_stream *s;
  begin_echo(w);
  w->client.params.config.no_fast_paths = true; /* for encrypt */
  world_start(w);
  connect_world(w);
  run_ms(w, 1000, NULL);
  assert_int_equal(rn_quic_stream_open(w->client.conn, &s), RN_OK);
  conn_ng(w->client.conn)->callbacks.encrypt = encrypt;
  client_is_told = false;
  put_data(0, 0, 0, false);
  put_data(0, 0, 10, true);
  send_packet(w);
  assert_int_equal(brief_ones, 1);
  assert_int_equal(others, 0);

  const struct rn_quic_stats *stats = &w->server.q->stats;
  const uint64_t general = stats->rx_datagrams + stats->tx_datagrams - stats->fast_datagrams;
  conn_ng(w->client.conn)->pktns.tx.last_pkt_num++;
  call(w, "call", 4);
  run_ms(w, 100, NULL);
  assert_int_equal(brief_ones, 2);
  assert_int_equal(stats->rx_datagrams + stats->tx_datagrams - stats->fast_datagrams, general);
}

static void echo_all_but_the_first(void *app, struct rn_quic_stream *s, const uint8_t *data,
                                   size_t len, bool fin) {
  if (rn_quic_stream_id(s) != 0)
    echo(app, s, data, len, fin);
}

/* ngtcp2 keeps a packet open after a stream that has no credit, even if the packet is empty. */
static void small_call_behind_a_blocked_stream_joins_its_packet(void **state) {
  struct world *w = *state;
  static const uint8_t bytes[2000];
  struct rn_quic_stream *blocked;
  begin_echo(w);
  events.stream.data = echo_all_but_the_first;
  w->server.params.config.stream_window = sizeof(bytes);
  world_start(w);
  connect_world(w);
  assert_int_equal(rn_quic_stream_open(w->client.conn, &blocked), RN_OK);
  assert_int_equal(rn_quic_stream_write(blocked, bytes, sizeof(bytes), false), RN_OK);
  run_ms(w, 1000, NULL);
  assert_int_equal(rn_quic_stream_write(blocked, bytes, 1, false), RN_OK);
  call(w, "call", 4);
  run_ms(w, 100, NULL);
  assert_int_equal(w->client.closed, 0);
  assert_int_equal(w->client.bytes, 4);
  assert_int_equal(w->client.fins, 1);
}

/* ---- prefetching ---- */

static size_t announced;

static void announce(struct rn_quic_stream *const *streams, size_t count) {
  for (size_t i = 0; i < count; i++) {
    assert_ptr_equal(rn_quic_stream_owner(streams[i]), &announced);
    assert_false(streams[i]->rx_done);
  }
  rn_quic_streams_prefetch(streams, count);
  announced += count;
}

/* Only every second stream has the event. */
static void call_for_two_owners(struct world *w) {
  static struct rn_quic_stream_events own = { .prefetch = announce };
  own.data = rn_quic_stream_ignored.data;
  for (int i = 0; i < 20; i++) {
    call(w, "call", 4);
    struct rn_quic_stream *s = open_stream(w);
    rn_quic_stream_own(s, &own, &announced);
    assert_int_equal(rn_quic_stream_write(s, "call", 4, true), RN_OK);
    if (i % 4 == 3)
      run_ms(w, 100, NULL);
  }
}

static void among_many_connections_an_owner_may_prefetch_its_answers(void **state) {
  struct world *w = *state;
  w->client.params.limits.conns = 128;
  world_start(w);
  connect_world(w);
  call_for_two_owners(w);
  assert_int_equal(announced, 0);
  w->path.remote = addr(3, 8080); /* nobody answers there */
  for (int i = 0; i < 100; i++)
    world_dial(w);
  call_for_two_owners(w);
  assert_in_range(announced, 4, 20); /* not those in packets that ngtcp2 reads */
  assert_int_equal(w->client.bytes, 2 * 20 * 4);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(odd_frames_of_a_client_do_what_they_do_with_ngtcp2),
    cmocka_unit_test(odd_frames_of_a_server_do_what_they_do_with_ngtcp2),
    PREPARED(calls_get_credit_for_streams_and_bytes),
    PREPARED(fin_that_comes_after_the_answer_ends_the_call),
    cmocka_unit_test(lost_answer_is_sent_again_as_soon_as_by_ngtcp2),
    PREPARED(lost_answers_fit_smaller_packets),
    PREPARED(answer_beyond_the_clients_window_waits_for_credit),
    PREPARED(client_that_ignores_the_connections_window_is_closed),
    PREPARED(habits_of_the_published_client_keep_the_short_paths),
    PREPARED(small_call_behind_a_blocked_stream_joins_its_packet),
    PREPARED(among_many_connections_an_owner_may_prefetch_its_answers),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
