/* Handshakes on a bad network. A post-quantum key share makes the ClientHello two datagrams
 * long. They may be lost, late or doubled: one connection is made, and its handshake completes.
 * If the client's address changes during the handshake, its packets are handled or dropped, and
 * nothing is left over. */
#include "rn_test.h"

#include "unit/quic/endpoint_world.h"

static const struct rn_quic_tls_config large_hello = { .groups = "X25519MLKEM768:X25519" };

static void start(struct world *w, enum rn_quic_retry retry) {
  world_prepare_seeded(w, PKI_P256, 1, 21);
  w->server.params.config.retry = retry;
  w->server_tls = w->client_tls = &large_hello;
  world_start(w);
}

static bool answered(void *arg) { return ((struct world *)arg)->client.fins == 1; }

static void one_connection_serves(struct world *w) {
  const struct rn_quic_stats *s = rn_quic_stats(w->server.q);
  bool ok = run_ms(w, 8000, both_ready);
  if (!ok || s->conns_accepted != 1)
    net_transcript(w->net);
  assert_true(ok);
  call(w, "hello", 5);
  assert_true(run_ms(w, 1000, answered));
  run_ms(w, 12000, NULL); /* the handshake timeout of any other connection */
  assert_int_equal(s->conns_accepted, 1);
  assert_int_equal(s->conns_ready, 1);
  assert_int_equal(s->conns, 1);
  assert_int_equal(s->half_open, 0);
  assert_int_equal(s->closed_handshake, 0);
  assert_int_equal(s->sign_requests, 1);
}

/* fate: of the client's datagrams, see net_link in harness/link.h. */
static void hello_arrives(const char *fate, enum rn_quic_retry retry) {
  struct world w;
  start(&w, retry);
  w.client_host->link.fate = fate;
  w.client_host->link.late_ns = 2 * MS;
  world_dial(&w);
  one_connection_serves(&w);
  world_end(&w);
}

static void hello_takes_two_datagrams(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  world_dial(&w);
  run_ms(&w, 1, NULL);
  assert_int_equal(w.client_host->link.sent, 2);
  one_connection_serves(&w);
  world_end(&w);
}

#define CASE(fn, fate)                                                                             \
  static void fn(void **state) {                                                                   \
    (void)state;                                                                                   \
    hello_arrives(fate, RN_QUIC_RETRY_NEVER);                                                      \
  }

CASE(first_lost, "x")
CASE(second_lost, ".x")
CASE(swapped, "l")
CASE(both_twice, "22")
CASE(swapped_and_twice, "l2")
CASE(first_lost_four_times, "x.x.x.x")
CASE(second_lost_four_times, ".x.x.x.x")
CASE(both_lost_then_swapped, "xxl")

static void retry_then_first_lost(void **state) {
  (void)state;
  /* Each datagram of the first flight is answered with a Retry. The second flight comes
   * without its first datagram. */
  hello_arrives("..x", RN_QUIC_RETRY_ALWAYS);
}

static bool server_empty(void *arg) {
  return rn_quic_stats(((struct world *)arg)->server.q)->conns == 0;
}

/* Half a ClientHello and then silence, as from a forged address. RFC 9000 section 8.1 limits how
 * much is sent back; the handshake timeout limits how long the connection is kept. */
static void half_a_hello_gets_little_and_is_forgotten(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  w.client_host->link.fate = "x";
  w.client_host->link.holes[0] = (struct net_hole){ net_now(w.net) + 1 * MS, UINT64_MAX };
  world_dial(&w);
  run_ms(&w, 1000, NULL);
  const struct rn_quic_stats *s = rn_quic_stats(w.server.q);
  assert_int_equal(s->conns_accepted, 1);
  assert_int_equal(s->half_open, 1);
  assert_true(run_ms(&w, 20000, server_empty));
  assert_int_equal(s->half_open, 0);
  assert_int_equal(s->closed_handshake, 1);
  assert_in_range(w.server_host->link.bytes, 1, 3 * 1200);
  assert_int_equal(rn_quic_stats(w.server.q)->heap_bytes, 0);
  world_end(&w);
}

/* A NAT gives the client another port. Datagrams sent to the old one are lost. */
static void rebind(struct world *w, uint16_t port) {
  w->client_host->nat = true;
  w->client_host->open_port = port;
}

/* The port changes before the client has an answer. The server then sees two clients, and one of
 * the two handshakes completes. */
static void rebinding_before_the_answer_starts_anew(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  world_dial(&w);
  run_ms(&w, 3, NULL);
  rebind(&w, 4001);
  const struct rn_quic_stats *s = rn_quic_stats(w.server.q);
  assert_true(run_ms(&w, 8000, both_ready));
  assert_int_equal(s->conns_accepted, 2);
  assert_int_equal(s->half_open, 1);
  uint64_t two = rn_quic_stats(w.server.q)->heap_bytes;
  run_ms(&w, 12000, NULL); /* handshake timeout of the other connection */
  assert_int_equal(s->half_open, 0);
  assert_int_equal(s->conns, 1);
  assert_int_equal(s->closed_handshake, 1);
  assert_true(rn_quic_stats(w.server.q)->heap_bytes < two);
  world_end(&w);
}

/* The port changes after the answer. RFC 9000 section 9 has no migration before the
 * handshake is confirmed. */
static void rebinding_in_the_handshake_is_dropped_and_counted(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  world_dial(&w);
  run_ms(&w, 7, NULL); /* the server's flight to the old port still arrives */
  rebind(&w, 4001);
  const struct rn_quic_stats *s = rn_quic_stats(w.server.q);
  run_ms(&w, 1000, NULL);
  assert_int_equal(w.client.ready, 1);
  assert_int_equal(w.server.ready, 0);
  assert_true(s->drop_early_move >= 1);
  assert_true(run_ms(&w, 60000, server_empty));
  assert_int_equal(s->conns_accepted, 1);
  assert_int_equal(s->closed_handshake, 1);
  assert_int_equal(s->half_open, 0);
  assert_int_equal(s->sign_jobs, 0);
  assert_int_equal(rn_quic_stats(w.server.q)->heap_bytes, 0);
  run_ms(&w, 60000, NULL);
  assert_int_equal(w.client.closed, 1);
  assert_int_equal(rn_quic_stats(w.client.q)->conns, 0);
  assert_int_equal(rn_quic_stats(w.client.q)->heap_bytes, 0);
  world_end(&w);
}

/* The client gets its old port back in time: the handshake continues. */
static void rebinding_back_completes_the_handshake(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  world_dial(&w);
  run_ms(&w, 7, NULL);
  rebind(&w, 4001);
  run_ms(&w, 200, NULL);
  rebind(&w, w.path.local.port);
  one_connection_serves(&w);
  assert_true(rn_quic_stats(w.server.q)->drop_early_move >= 1);
  world_end(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(hello_takes_two_datagrams),
    cmocka_unit_test(first_lost),
    cmocka_unit_test(second_lost),
    cmocka_unit_test(swapped),
    cmocka_unit_test(both_twice),
    cmocka_unit_test(swapped_and_twice),
    cmocka_unit_test(first_lost_four_times),
    cmocka_unit_test(second_lost_four_times),
    cmocka_unit_test(both_lost_then_swapped),
    cmocka_unit_test(retry_then_first_lost),
    cmocka_unit_test(half_a_hello_gets_little_and_is_forgotten),
    cmocka_unit_test(rebinding_before_the_answer_starts_anew),
    cmocka_unit_test(rebinding_in_the_handshake_is_dropped_and_counted),
    cmocka_unit_test(rebinding_back_completes_the_handshake),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
