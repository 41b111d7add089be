/* Streams that the peer opens and then abandons, and connections that take too much of the shared
 * pools. */
#include "rn_test.h"

#include "endpoint_world.h"
#include "util/err.h"

static const struct rn_quic_stats *server(const struct world *w) {
  return rn_quic_stats(w->server.q);
}

static struct rn_quic_stream *ask(struct world *w, const char *text) {
  struct rn_quic_stream *s = open_stream(w);
  assert_int_equal(rn_quic_stream_write(s, text, strlen(text), false), RN_OK);
  return s;
}

/* The server answers with FIN as soon as a byte comes. */
static void answer(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app, (void)data, (void)fin;
  rn_quic_stream_consume(s, len);
  if (rn_quic_stream_user(s) == NULL && len > 0) {
    rn_quic_stream_set_user(s, s);
    assert_int_equal(rn_quic_stream_write(s, "answer", 6, true), RN_OK);
  }
}

static struct rn_quic_events answering;

static void begin_answering(struct world *w, uint64_t stream_timeout_ms) {
  answering = *w->server.params.events;
  answering.stream.data = answer;
  w->server.params.events = &answering;
  w->server.params.config.stream_timeout_ns = stream_timeout_ms * MS;
  w->server.params.config.idle_timeout_ns = w->client.params.config.idle_timeout_ns = 0;
  world_start(w);
  connect_world(w);
}

/* The server asks a client to end its half of the stream. It first gives the client time to do so
 * by itself. */
static void answered_streams_end_without_fin(void **state) {
  struct world *w = *state;
  begin_answering(w, 0);
  for (int i = 0; i < 40; i++)
    ask(w, "x");
  run_ms(w, 1900, NULL);
  assert_int_equal(server(w)->streams, 40);
  run_ms(w, 200, NULL);
  assert_int_equal(w->client.stops, 0); /* our client has nothing to write: its stream ends */
  assert_int_equal(server(w)->streams, 0);
  assert_int_equal(server(w)->streams_forgotten, 0);
  assert_in_range(rn_quic_conn_streams_left(w->client.conn), 256 - 15, 256);
}

/* The client makes more calls than it may have streams. It gets new streams at once, without
 * waiting for the time that clients have to end their half. */
static void a_quick_client_without_fin_is_not_held_up(void **state) {
  struct world *w = *state;
  begin_answering(w, 0);
  const uint64_t from_ns = net_now(w->net);
  for (int i = 0; i < 1000; i++) {
    while (rn_quic_conn_streams_left(w->client.conn) == 0)
      run_ms(w, 1, NULL);
    ask(w, "x");
  }
  assert_in_range(net_now(w->net) - from_ns, 0, 250 * MS);
}

/* The first of three datagrams is lost, and so are all retransmissions. No byte arrives in order,
 * so the server has to buffer the rest. */
static void streams_without_a_byte_in_order_end(void **state) {
  struct world *w = *state;
  static uint8_t bytes[3000];
  char fate[256] = { 0 };
  begin_answering(w, 1000);
  run_ms(w, 100, NULL);
  struct net_link *l = &w->client_host->link;
  assert_in_range(l->sent, 0, sizeof(fate) - 2);
  memset(fate, '.', l->sent);
  fate[l->sent] = LINK_LOST;
  l->fate = fate;
  l->holes[0] = (struct net_hole){ net_now(w->net) + MS, UINT64_MAX };
  call(w, bytes, sizeof(bytes));
  run_ms(w, 900, NULL);
  assert_int_equal(server(w)->streams, 1);
  assert_int_equal(server(w)->streams_silent, 0);
  run_ms(w, 600, NULL);
  assert_int_equal(server(w)->streams_silent, 1);
  run_ms(w, 1100, NULL); /* nothing arrives from the client, not even the end of its half */
  assert_int_equal(server(w)->streams_forgotten, 1);
  assert_int_equal(server(w)->streams, 0);
  assert_int_equal(server(w)->conns, 1);
}

/* The client gives no credit, so it gets only one window of the 100 kB. */
static void unread_answers_end(void **state) {
  struct world *w = *state;
  static uint8_t bytes[100000];
  w->client.params.config.stream_window = 16384;
  w->client.no_credit = true;
  w->server.params.config.stream_timeout_ns = 1000 * MS;
  world_start(w);
  connect_world(w);
  call(w, bytes, sizeof(bytes));
  run_ms(w, 900, NULL);
  assert_in_range(server(w)->segs, 10, 1000);
  run_ms(w, 1000, NULL);
  assert_int_equal(server(w)->streams_unread, 1);
  assert_int_equal(server(w)->segs, 0);
  assert_int_equal(w->server.stops, 1); /* the application is told */
}

/* ---- shares ---- */

struct second {
  struct peer client;
  struct net_host *host;
};

static void connect_second(struct world *w, struct second *x) {
  struct rn_quic_conn *c;
  const struct rn_path path = { .local = addr(3, 40000), .remote = addr(2, 8080) };
  peer_prepare(&x->client, NULL, 13);
  peer_start(&x->client, w->pki, NULL);
  x->host = net_add(w->net, x->client.q, &path.local);
  assert_int_equal(rn_quic_connect(x->client.q, net_now(w->net), &path, "localhost", &c), RN_OK);
  run_ms(w, 200, NULL);
  assert_int_equal(x->client.ready, 1);
}

/* Echoes what it receives, as far as there is room for it. */
static void echo(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app;
  rn_quic_stream_consume(s, len);
  (void)rn_quic_stream_write(s, data, len, fin);
}

/* A client that reads nothing may take half of the segments, and the next client is still served.
 * If segments run out, the first client is ended in favour of a client that holds few. */
static void a_client_that_reads_nothing_does_not_block_others(void **state) {
  struct world *w = *state;
  struct second x;
  static uint8_t bytes[20000];
  answering = *w->server.params.events;
  answering.stream.data = echo;
  w->server.params.events = &answering;
  w->server.params.limits.segs = w->server.params.limits.bulk_segs = 64;
  w->server.params.limits.conns = 8;
  w->server.params.limits.half_open = w->server.params.limits.sign_jobs = 4;
  w->client.params.config.stream_window = 4096;
  w->client.no_credit = true;
  world_start(w);
  connect_world(w);
  for (int i = 0; i < 30; i++)
    call(w, bytes, 8000);
  run_ms(w, 2000, NULL);
  const uint64_t taken = server(w)->segs;
  assert_in_range(taken, 40, 100);
  connect_second(w, &x);
  for (int i = 0; i < 50; i++) {
    struct rn_quic_stream *s;
    assert_int_equal(rn_quic_stream_open(x.client.conn, &s), RN_OK);
    assert_int_equal(rn_quic_stream_write(s, bytes, 1000, true), RN_OK);
    run_ms(w, 30, NULL);
    assert_int_equal(x.client.bytes, 1000 * (i + 1));
  }
  peer_stop(&x.client);
}

/* Connects a client of the network 10.net, which is not the network of the world's client. */
static void connect_stranger(struct world *w, struct second *x, uint8_t net) {
  struct rn_quic_conn *c;
  const struct rn_path path = { .local = { .family = 4, .ip = { 10, net, 0, 3 }, .port = 40000 },
                                .remote = addr(2, 8080) };
  peer_prepare(&x->client, NULL, 13);
  peer_start(&x->client, w->pki, NULL);
  x->host = net_add(w->net, x->client.q, &path.local);
  assert_int_equal(rn_quic_connect(x->client.q, net_now(w->net), &path, "localhost", &c), RN_OK);
  run_ms(w, 500, NULL);
}

static void hear(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app, (void)data, (void)fin;
  rn_quic_stream_consume(s, len);
}

static void begin_hearing(struct world *w, uint32_t conns, uint32_t streams) {
  answering = *w->server.params.events;
  answering.stream.data = hear;
  w->server.params.events = &answering;
  w->server.params.limits.conns = conns;
  w->server.params.limits.half_open = w->server.params.limits.sign_jobs = 8;
  w->server.params.limits.streams = streams;
  w->client.params.limits.conns = 128;
  w->server.params.config.idle_timeout_ns = w->client.params.config.idle_timeout_ns = 0;
  world_start(w);
}

/* One more connection of the world's client, with `calls` calls that do not end. */
static void connect_and_ask(struct world *w, int calls) {
  struct rn_quic_conn *c;
  w->path.local.port++;
  assert_int_equal(rn_quic_connect(w->client.q, net_now(w->net), &w->path, "localhost", &c), RN_OK);
  run_ms(w, 50, NULL);
  for (int i = 0; i < calls; i++) {
    struct rn_quic_stream *s;
    if (rn_quic_stream_open(c, &s) == RN_OK)
      assert_int_equal(rn_quic_stream_write(s, "x", 1, false), RN_OK);
  }
  run_ms(w, 50, NULL);
}

/* Each of these connections has fewer streams than a busy client of another network, but all of
 * them together have many more. */
static void many_connections_of_one_do_not_end_a_busy_neighbour(void **state) {
  struct world *w = *state;
  struct second x;
  begin_hearing(w, 32, 640);
  connect_stranger(w, &x, 1);
  for (int i = 0; i < 80; i++) {
    struct rn_quic_stream *s;
    assert_int_equal(rn_quic_stream_open(x.client.conn, &s), RN_OK);
    assert_int_equal(rn_quic_stream_write(s, "x", 1, false), RN_OK);
  }
  run_ms(w, 50, NULL);
  for (int i = 0; i < 20; i++)
    connect_and_ask(w, 39);
  assert_int_equal(x.client.closed, 0);
  assert_in_range(server(w)->streams, 500, 640);
  peer_stop(&x.client);
}

static void ask_as_stranger(struct world *w, struct second *x, uint8_t net, int calls) {
  connect_stranger(w, x, net);
  assert_int_equal(x->client.ready, 1);
  for (int i = 0; i < calls; i++) {
    struct rn_quic_stream *s;
    assert_int_equal(rn_quic_stream_open(x->client.conn, &s), RN_OK);
    assert_int_equal(rn_quic_stream_write(s, "x", 1, false), RN_OK);
  }
  run_ms(w, 100, NULL);
}

/* The new connection gets the slot of the ended connection. That slot was marked as about to be
 * free. */
static void a_client_that_was_ended_can_be_ended_again(void **state) {
  struct world *w = *state;
  struct second x, y;
  begin_hearing(w, 16, 160);
  connect_and_ask(w, 80);
  ask_as_stranger(w, &x, 1, 40);
  assert_int_equal(server(w)->ended_streams, 1);
  assert_string_equal(w->server.why.pool, "limits.streams"); /* for the log */
  rn_quic_close_all(x.client.q, net_now(w->net), 0);
  run_ms(w, 10000, NULL);
  assert_int_equal(server(w)->conns, 0);
  connect_and_ask(w, 0);
  connect_and_ask(w, 80);
  ask_as_stranger(w, &y, 2, 40);
  assert_int_equal(server(w)->ended_streams, 2);
  peer_stop(&x.client);
  peer_stop(&y.client);
}

static void connections_in_use_leave_places_for_others(void **state) {
  struct world *w = *state;
  struct second x;
  begin_hearing(w, 64, 1024);
  for (int i = 0; i < 70; i++)
    connect_and_ask(w, 1);
  assert_int_equal(server(w)->conns, 62);
  connect_stranger(w, &x, 1);
  assert_int_equal(x.client.ready, 1);
  peer_stop(&x.client);
}

static void open_streams(struct peer *p, struct rn_quic_stream **s, uint32_t n) {
  for (uint32_t i = 0; i < n; i++) {
    assert_int_equal(rn_quic_stream_open(p->conn, &s[i]), RN_OK);
    assert_int_equal(rn_quic_stream_write(s[i], "x", 1, false), RN_OK);
  }
}

static void abort_streams(struct rn_quic_stream **s, uint32_t n) {
  for (uint32_t i = 0; i < n; i++) {
    rn_quic_stream_reset(s[i], 0);
    rn_quic_stream_stop(s[i], 0);
  }
}

/* Two clients share a pool of 32 streams. One client used up its credit for streams while the pool
 * had none to spare, and sends nothing more. It gets new credit when the other client has ended. */
static void withheld_credit_comes_back_without_a_word(void **state) {
  (void)state;
  struct world w;
  struct peer other;
  const struct rn_path path = { .local = addr(3, 40000), .remote = addr(2, 8080) };
  struct rn_quic_stream *s[31];
  struct rn_quic_conn *c;
  world_prepare(&w, PKI_P256);
  w.server.params.limits.streams = 32;
  w.server.params.limits.conns = w.server.params.limits.half_open = 2;
  w.server.params.limits.sign_jobs = 2;
  w.server.params.config.max_streams_bidi = 16;
  w.server.echo = false;
  world_start(&w);
  connect_world(&w);
  peer_prepare(&other, NULL, 13);
  peer_start(&other, w.pki, NULL);
  net_add(w.net, other.q, &path.local)->link.delay_ns = 5 * MS;
  assert_int_equal(rn_quic_connect(other.q, net_now(w.net), &path, "localhost", &c), RN_OK);
  run_ms(&w, 200, NULL);
  assert_int_equal(other.ready, 1);
  open_streams(&w.client, s, 16);
  open_streams(&other, s + 16, 15);
  run_ms(&w, 100, NULL);
  abort_streams(s, 1);
  run_ms(&w, 100, NULL);
  assert_int_equal(rn_quic_stats(w.server.q)->credit_withheld, 1);
  run_ms(&w, 1000, NULL);
  assert_int_equal(rn_quic_conn_streams_left(w.client.conn), 0);
  rn_quic_close_all(other.q, net_now(w.net), 0);
  run_ms(&w, 100, NULL);
  assert_int_equal(rn_quic_conn_streams_left(w.client.conn), 1);
  peer_stop(&other);
  world_end(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    PREPARED(answered_streams_end_without_fin),
    PREPARED(a_quick_client_without_fin_is_not_held_up),
    PREPARED(streams_without_a_byte_in_order_end),
    PREPARED(unread_answers_end),
    PREPARED(a_client_that_reads_nothing_does_not_block_others),
    PREPARED(many_connections_of_one_do_not_end_a_busy_neighbour),
    PREPARED(a_client_that_was_ended_can_be_ended_again),
    PREPARED(connections_in_use_leave_places_for_others),
    cmocka_unit_test(withheld_credit_comes_back_without_a_word),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
