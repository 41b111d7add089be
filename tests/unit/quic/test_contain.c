/* A failed assertion of ngtcp2 ends one connection; the endpoint and its other connections go on.
 * The assertion that fails here is our own, with the name of one of ngtcp2's files. It fails while
 * a function of ngtcp2 is on the stack. */
#include "rn_test.h"

#include <assert.h>

#include <ngtcp2/ngtcp2.h>

#include "harness/peer.h"
#include "quic/quic_priv.h"

#define MS UINT64_C(1000000)

static const char bomb[] = "bomb";
static bool armed; /* the assertion fails in the next call of fail_if_armed */

static void fail_as_ngtcp2(void) {
  __assert_fail("test", "../lib/ngtcp2_conn.c", 1, "ngtcp2_conn_test");
}

static void fail_if_armed(void) {
  if (!armed)
    return;
  armed = false;
  fail_as_ngtcp2();
}

static const struct rn_quic_events *plain;
static struct rn_quic_stream *heard; /* the last stream that got data */

static void on_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  if (len == sizeof(bomb) && memcmp(data, bomb, len) == 0)
    fail_as_ngtcp2();
  heard = s;
  plain->stream.data(app, s, data, len, fin);
}

struct world {
  struct net *net;
  struct pki *pki;
  struct peer server, clients[2];
  struct rn_quic_events events;
};

static struct rn_addr addr(uint8_t last, uint16_t port) {
  return (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, last }, .port = port };
}

static bool all_ready(void *arg) { return ((struct world *)arg)->server.ready == 2; }

static void begin(struct world *w) {
  *w = (struct world){ .net = net_new(3), .pki = pki_new(PKI_P256) };
  peer_prepare(&w->server, w->pki, 1);
  plain = w->server.params.events;
  w->events = *plain;
  w->events.stream.data = on_data;
  w->server.params.events = &w->events;
  w->server.echo = true;
  w->server.params.config.no_fast_paths = true; /* the assertions are ngtcp2's */
  peer_start(&w->server, NULL, NULL);
  struct rn_addr to = addr(9, 8080);
  net_add(w->net, w->server.q, &to)->link.delay_ns = MS;
  for (uint8_t i = 0; i < 2; i++) {
    struct rn_path path = { .local = addr(i, 4000), .remote = to };
    struct rn_quic_conn *c;
    peer_prepare(&w->clients[i], NULL, 20u + i);
    peer_start(&w->clients[i], w->pki, NULL);
    net_add(w->net, w->clients[i].q, &path.local)->link.delay_ns = MS;
    assert_int_equal(rn_quic_connect(w->clients[i].q, net_now(w->net), &path, "localhost", &c),
                     RN_OK);
  }
  assert_true(net_run(w->net, net_now(w->net) + 5000 * MS, all_ready, w));
}

static void end(struct world *w) {
  for (int i = 0; i < 2; i++)
    peer_stop(&w->clients[i]);
  peer_stop(&w->server);
  net_free(w->net);
  pki_free(w->pki);
}

static void send_on(struct world *w, int client, const void *data, size_t len) {
  struct rn_quic_stream *s;
  assert_int_equal(rn_quic_stream_open(w->clients[client].conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, data, len, true), RN_OK);
}

static void expect_one_lost(struct world *w) {
  const struct rn_quic_stats *s = rn_quic_stats(w->server.q);
  assert_int_equal(s->assertions, 1);
  assert_int_equal(s->conns, 1);
  assert_int_equal(w->server.closed, 1);
  assert_int_equal(w->server.why.code, 1); /* INTERNAL_ERROR */
  assert_int_equal(w->server.streams_open, w->server.streams_closed);
  /* The other connection works as before. The client of the lost connection retransmits, and learns
   * of the loss by a stateless reset. */
  send_on(w, 1, "hello", 5);
  net_run(w->net, net_now(w->net) + 1000 * MS, NULL, NULL);
  assert_int_equal(w->clients[1].bytes, 5);
  assert_int_equal(w->clients[1].closed, 0);
  assert_int_equal(w->clients[0].closed, 1);
  assert_int_equal(w->clients[0].why.kind, RN_QUIC_CLOSE_RESET);
  assert_int_equal(rn_quic_check(w->server.q), RN_OK);
}

static void while_reading_ends_one_connection(void **state) {
  (void)state;
  struct world w;
  begin(&w);
  send_on(&w, 0, bomb, sizeof(bomb));
  net_run(w.net, net_now(w.net) + 20 * MS, NULL, NULL);
  expect_one_lost(&w);
  end(&w);
}

static uint8_t *reserve(void *ctx, size_t cap) {
  static uint8_t buf[2048];
  ++*(int *)ctx;
  return cap <= sizeof(buf) ? buf : NULL;
}

static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  (void)path, (void)ecn, (void)len;
  --*(int *)ctx;
  fail_if_armed();
}

static void while_writing_ends_one_connection(void **state) {
  (void)state;
  struct world w;
  begin(&w);
  w.server.echo = false;
  send_on(&w, 0, "x", 1);
  net_run(w.net, net_now(w.net) + 500 * MS, NULL, NULL);
  int reserved = 0;
  const struct rn_quic_sink sink = { reserve, commit, &reserved };
  assert_int_equal(rn_quic_stream_write(heard, "x", 1, true), RN_OK);
  armed = true;
  rn_quic_tx(w.server.q, net_now(w.net), &sink);
  assert_false(armed);
  assert_int_equal(reserved, 0); /* each reserved buffer was committed */
  assert_int_equal(rn_quic_stats(w.server.q)->assertions, 1);
  assert_int_equal(rn_quic_stats(w.server.q)->conns, 1);
  assert_int_equal(rn_quic_check(w.server.q), RN_OK);
  end(&w);
}

/* The linker redirects calls of ngtcp2's function to __wrap_, and calls of __real_ to
 * ngtcp2 (meson.build). */
int __real_ngtcp2_conn_shutdown_stream_write(ngtcp2_conn *c, uint32_t flags, int64_t id,
                                             uint64_t code) __attribute__((weak));
int __wrap_ngtcp2_conn_shutdown_stream_write(ngtcp2_conn *c, uint32_t flags, int64_t id,
                                             uint64_t code);
int __wrap_ngtcp2_conn_shutdown_stream_write(ngtcp2_conn *c, uint32_t flags, int64_t id,
                                             uint64_t code) {
  fail_if_armed();
  return __real_ngtcp2_conn_shutdown_stream_write(c, flags, id, code);
}

int __real_ngtcp2_conn_open_bidi_stream(ngtcp2_conn *c, int64_t *id, void *user)
    __attribute__((weak));
int __wrap_ngtcp2_conn_open_bidi_stream(ngtcp2_conn *c, int64_t *id, void *user);
int __wrap_ngtcp2_conn_open_bidi_stream(ngtcp2_conn *c, int64_t *id, void *user) {
  fail_if_armed();
  return __real_ngtcp2_conn_open_bidi_stream(c, id, user);
}

/* The application calls the endpoint outside of any event, as timers of the RPC layer do. The call
 * returns, and then the connection ends. */
static void in_a_call_of_the_application_ends_one_connection(void **state) {
  (void)state;
  struct world w;
  begin(&w);
  w.server.echo = false;
  send_on(&w, 0, "x", 1);
  net_run(w.net, net_now(w.net) + 50 * MS, NULL, NULL);
  armed = true;
  rn_quic_stream_reset(heard, 0);
  assert_false(armed);
  assert_int_equal(w.server.closed, 0);
  w.server.echo = true;
  net_run(w.net, net_now(w.net) + 20 * MS, NULL, NULL);
  send_on(&w, 0, "y", 1); /* the client must send to get a stateless reset */
  expect_one_lost(&w);
  end(&w);
}

static void while_a_stream_opens_ends_one_connection(void **state) {
  (void)state;
  struct world w;
  struct rn_quic_stream *s;
  begin(&w);
  w.clients[0].q->brief_off = true; /* so that ngtcp2 handles the stream */
  armed = true;
  assert_int_equal(rn_quic_stream_open(w.clients[0].conn, &s), RN_ERR_LIMIT);
  assert_false(armed);
  assert_int_equal(w.clients[0].closed, 0);
  send_on(&w, 1, "hello", 5);
  net_run(w.net, net_now(w.net) + 20 * MS, NULL, NULL);
  assert_int_equal(w.clients[0].closed, 1);
  assert_int_equal(rn_quic_stats(w.clients[0].q)->assertions, 1);
  assert_int_equal(w.clients[1].bytes, 5);
  end(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(while_reading_ends_one_connection),
    cmocka_unit_test(while_writing_ends_one_connection),
    cmocka_unit_test(in_a_call_of_the_application_ends_one_connection),
    cmocka_unit_test(while_a_stream_opens_ends_one_connection),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
