/* The size of datagrams follows the path (lib/quic/mtu.c). With --long, the random losses last for
 * many more packets. */
#include "rn_test.h"

#include "quic/mtu.h"
#include "quic/quic_priv.h"

#include "endpoint_world.h"

#define PAYLOAD(mtu) ((mtu) - 48u)
#define LARGE        100000u

static bool is_long;
static const uint8_t body[LARGE];
static uint64_t asked; /* bytes of all calls in this world */

static void set_path(struct world *w, uint32_t mtu, bool icmp) {
  w->client_host->link.most_bytes = w->server_host->link.most_bytes = PAYLOAD(mtu);
  w->client_host->link.icmp = w->server_host->link.icmp = icmp;
}

/* The MTUs of both interfaces. */
static void prepare(struct world *w, uint32_t client_mtu, uint32_t server_mtu) {
  world_prepare(w, PKI_P256);
  w->client.params.config.pmtud = w->server.params.config.pmtud = true;
  w->client.params.config.max_udp_payload = PAYLOAD(client_mtu);
  w->server.params.config.max_udp_payload = PAYLOAD(server_mtu);
  asked = 0;
}

static void start(struct world *w, uint32_t path_mtu, bool icmp) {
  world_start(w);
  set_path(w, path_mtu, icmp);
  connect_world(w);
  run_ms(w, 3000, NULL);
}

static void begin_at(struct world *w, uint32_t mtu) {
  prepare(w, mtu, mtu);
  start(w, mtu, false);
}

static bool answered(void *arg) { return ((struct world *)arg)->client.bytes == asked; }

/* Makes calls at the same time, and returns the milliseconds until all are answered. */
static uint64_t echo(struct world *w, uint32_t calls, size_t len) {
  const uint64_t from_ns = net_now(w->net);
  for (uint32_t i = 0; i < calls; i++, asked += len)
    call(w, body, len);
  assert_true(run_ms(w, 10000, answered));
  return (net_now(w->net) - from_ns) / MS;
}

static size_t size_of(const struct peer *p) {
  assert_true(conn_awake(p->conn));
  return ngtcp2_conn_get_path_max_tx_udp_payload_size(conn_ng(p->conn));
}

static const struct rn_quic_stats *stats(const struct peer *p) { return rn_quic_stats(p->q); }

/* Makes a large call now and then, until both ends send datagrams of this MTU. */
static void settles_at(struct world *w, uint32_t mtu, uint64_t within_s) {
  const uint64_t by_ns = net_now(w->net) + within_s * 1000 * MS;
  do {
    assert_in_range(net_now(w->net), 0, by_ns);
    assert_in_range(echo(w, 1, LARGE), 0, 1000);
    run_ms(w, within_s * 100, NULL);
  } while (size_of(&w->client) != PAYLOAD(mtu) || size_of(&w->server) != PAYLOAD(mtu));
}

/* ---- the search ---- */

static void interfaces_mtu_is_found_with_few_probes(void **state) {
  (void)state;
  static const uint32_t mtus[] = { 1280, 1371, 1450, 1500, 1600, 3498, 9000, 9001, 9216 };
  for (size_t i = 0; i < sizeof(mtus) / sizeof(mtus[0]); i++) {
    struct world w;
    begin_at(&w, mtus[i]);
    assert_int_equal(size_of(&w.client), PAYLOAD(mtus[i]));
    assert_int_equal(size_of(&w.server), PAYLOAD(mtus[i]));
    assert_in_range(stats(&w.server)->mtu_probes, 1, mtus[i] <= 1500 ? 1 : 3);
    world_end(&w);
  }
}

static void a_dial_for_small_datagrams_stops_the_probes_of_both_ends(void **state) {
  (void)state;
  struct world w;
  struct rn_quic_conn *c;
  prepare(&w, 1500, 1500);
  world_start(&w);
  const struct rn_quic_dial dial = { .path = &w.path,
                                     .server_name = "localhost",
                                     .small_datagrams = true };
  assert_int_equal(rn_quic_connect_with(w.client.q, net_now(w.net), &dial, &c), RN_OK);
  assert_true(run_ms(&w, 5000, both_ready));
  run_ms(&w, 3000, NULL);
  echo(&w, 1, LARGE);
  assert_int_equal(stats(&w.client)->mtu_probes + stats(&w.server)->mtu_probes, 0);
  assert_int_equal(size_of(&w.server), 1200);
  world_end(&w);
}

static void usual_mtus_of_a_path_are_found_without_icmp(void **state) {
  (void)state;
  static const uint32_t mtus[] = { 1280, 1400, 1420, 1450, 1460, 1492, 1500, 8500, 8896, 8950 };
  for (size_t i = 0; i < sizeof(mtus) / sizeof(mtus[0]); i++) {
    struct world w;
    prepare(&w, 9000, 9000);
    start(&w, mtus[i], false);
    assert_int_equal(size_of(&w.client), PAYLOAD(mtus[i]));
    assert_int_equal(size_of(&w.server), PAYLOAD(mtus[i]));
    world_end(&w);
  }
}

static void any_mtu_of_a_path_is_found_with_icmp(void **state) {
  (void)state;
  static const uint32_t mtus[] = { 1248, 1333, 1499, 2222, 8999 };
  for (size_t i = 0; i < sizeof(mtus) / sizeof(mtus[0]); i++) {
    struct world w;
    prepare(&w, 9000, 9000);
    start(&w, mtus[i], true);
    assert_int_equal(size_of(&w.client), PAYLOAD(mtus[i]));
    assert_int_equal(size_of(&w.server), PAYLOAD(mtus[i]));
    world_end(&w);
  }
}

/* The header of IPv4 leaves 20 bytes more than that of IPv6. */
static void no_probe_is_longer_than_the_peers_interface_takes(void **state) {
  (void)state;
  struct world w;
  prepare(&w, 9000, 1500);
  start(&w, 1520, false);
  assert_int_equal(size_of(&w.client), 1472);
  assert_int_equal(stats(&w.client)->mtu_probes, 1);
  assert_int_equal(w.client_host->link.lost, 0);
  world_end(&w);
}

static uint64_t probes_told;

static void on_probe(void *app) {
  const struct rn_quic_stats *s = stats(app);
  assert_int_equal(s->mtu_probes, ++probes_told);
}

static void the_owner_is_told_of_each_probe(void **state) {
  (void)state;
  struct world w;
  prepare(&w, 9000, 9000);
  struct rn_quic_events events = *w.server.params.events;
  events.mtu_probe = on_probe;
  w.server.params.events = &events;
  start(&w, 9000, false);
  echo(&w, 1, LARGE);
  assert_int_equal(probes_told, 3);
  world_end(&w);
}

/* ---- paths that change ---- */

static void falls_and_rises(enum rn_quic_cc cc, bool icmp) {
  struct world w;
  prepare(&w, 9000, 9000);
  w.client.params.config.cc = w.server.params.config.cc = cc;
  start(&w, 9000, icmp);
  settles_at(&w, 9000, 1);
  set_path(&w, 1500, icmp);
  settles_at(&w, 1500, 2);
  set_path(&w, 1280, icmp);
  settles_at(&w, 1280, 2);
  set_path(&w, 1500, icmp);
  settles_at(&w, 1500, 10);
  set_path(&w, 9000, icmp);
  settles_at(&w, 9000, 20);
  assert_int_equal(stats(&w.client)->mtu_lowered, 2);
  assert_int_equal(stats(&w.server)->mtu_lowered, 2);
  assert_int_equal(stats(&w.server)->mtu_hints > 0, icmp);
  world_end(&w);
}

static void size_falls_and_rises_without_icmp(void **state) {
  (void)state;
  falls_and_rises(RN_QUIC_CC_CUBIC, false);
  falls_and_rises(RN_QUIC_CC_NEWRENO, false);
  falls_and_rises(RN_QUIC_CC_BBR, false);
}

static void size_falls_and_rises_with_icmp(void **state) {
  (void)state;
  falls_and_rises(RN_QUIC_CC_CUBIC, true);
}

static void only_the_direction_that_shrinks_is_lowered(void **state) {
  (void)state;
  struct world w;
  begin_at(&w, 1500);
  w.server_host->link.most_bytes = PAYLOAD(1400);
  assert_in_range(echo(&w, 1, LARGE), 0, 1000);
  run_ms(&w, 1000, NULL);
  assert_int_equal(size_of(&w.server), PAYLOAD(1400));
  assert_int_equal(stats(&w.client)->mtu_lowered, 0);
  world_end(&w);
}

/* Each call fits any path, but brief.c puts many of them into one packet. */
static void packets_of_small_calls_are_split(void **state) {
  (void)state;
  static const size_t lens[] = { 100, 1100 };
  for (size_t i = 0; i < sizeof(lens) / sizeof(lens[0]); i++) {
    struct world w;
    begin_at(&w, 9000);
    echo(&w, 200, lens[i]);
    set_path(&w, 1280, false);
    assert_in_range(echo(&w, 200, lens[i]), 0, 1000);
    assert_int_equal(stats(&w.client)->mtu_lowered, 1);
    world_end(&w);
  }
}

/* Shorter packets get through all the time, also some above 1,200 bytes. */
static void black_hole_is_found_between_calls_that_fit(void **state) {
  (void)state;
  struct world w;
  begin_at(&w, 9000);
  set_path(&w, 1500, false);
  call(&w, body, LARGE);
  asked += LARGE;
  for (int i = 0; i < 100; i++, asked += 1300) {
    call(&w, body, 1300);
    run_ms(&w, 5, NULL);
  }
  assert_true(run_ms(&w, 1000, answered));
  assert_int_equal(size_of(&w.client), PAYLOAD(1500));
  world_end(&w);
}

/* The connection is packed between the calls, and must remember its losses. */
static void rare_long_packets_show_a_black_hole_too(void **state) {
  (void)state;
  struct world w;
  begin_at(&w, 1500);
  set_path(&w, 1280, false);
  for (int i = 0; i < 8; i++) {
    assert_int_equal(stats(&w.server)->packed, 1);
    assert_in_range(echo(&w, 1, 1400), 0, 500);
    run_ms(&w, 3000, NULL);
  }
  assert_int_equal(size_of(&w.client), PAYLOAD(1280));
  assert_int_equal(size_of(&w.server), PAYLOAD(1280));
  world_end(&w);
}

static void idle_connection_does_not_search(void **state) {
  (void)state;
  struct world w;
  prepare(&w, 9000, 9000);
  w.client.params.config.keep_alive_ns = 10000 * MS;
  start(&w, 1500, false);
  const uint64_t probes = stats(&w.server)->mtu_probes;
  set_path(&w, 9000, false);
  run_ms(&w, 125000, NULL);
  assert_int_equal(stats(&w.server)->mtu_probes, probes);
  assert_int_equal(stats(&w.server)->packed, 1);
  assert_int_equal(stats(&w.server)->not_packed, 0);
  settles_at(&w, 9000, 1);
  world_end(&w);
}

static void client_that_moves_while_the_mtu_falls_goes_on(void **state) {
  (void)state;
  for (uint64_t after_ms = 0; after_ms < 240; after_ms += 40) {
    struct world w;
    begin_at(&w, 9000);
    set_path(&w, 1500, after_ms % 80 == 0);
    call(&w, body, LARGE);
    asked += LARGE;
    run_ms(&w, after_ms, NULL);
    net_rebind(w.net, w.client_host, true);
    settles_at(&w, 1500, 3);
    world_end(&w);
  }
}

/* ---- hints ---- */

static uint64_t ms_to_recover(bool icmp) {
  struct world w;
  begin_at(&w, 1500);
  set_path(&w, 1400, icmp);
  const uint64_t ms = echo(&w, 1, 20000);
  world_end(&w);
  return ms;
}

static void icmp_shortens_the_pause(void **state) {
  (void)state;
  assert_true(ms_to_recover(true) < ms_to_recover(false));
}

/* The client sends a call, and an ICMP message about it arrives. Returns whether the client has
 * lowered its size. lose: the call's first packet is really lost. */
static bool believes(uint32_t most_bytes, uint8_t change_cid, uint32_t quote_bytes, bool lose) {
  struct world w;
  uint8_t quote[64] = { 0x40 };
  begin_at(&w, 1500);
  assert_true(conn_awake(w.client.conn));
  memcpy(quote + 1, ngtcp2_conn_get_dcid(conn_ng(w.client.conn))->data, RN_CID_BYTES);
  quote[RN_CID_BYTES] ^= change_cid;
  w.client_host->link.loss = lose;
  call(&w, body, asked = 1400);
  run_ms(&w, 1, NULL);
  w.client_host->link.loss = 0;
  const struct rn_dgram quoted = { .data = quote, .len = quote_bytes, .path = w.path };
  rn_quic_mtu_reported(w.client.q, &quoted, most_bytes);
  assert_true(run_ms(&w, 1000, answered));
  run_ms(&w, 100, NULL);
  const bool lowered = stats(&w.client)->mtu_lowered > 0;
  assert_int_equal(size_of(&w.client), lowered ? most_bytes : PAYLOAD(1500));
  assert_int_equal(stats(&w.client)->mtu_hints_refused, most_bytes < 1200 || quote_bytes < 21);
  world_end(&w);
  return lowered;
}

/* RFC 9000 section 14.2.1. */
static void icmp_is_validated(void **state) {
  (void)state;
  assert_true(believes(1300, 0, 64, true));
  assert_false(believes(1300, 0, 64, false));
  assert_false(believes(1300, 1, 64, true));
  assert_false(believes(1300, 0, 8, true));
  assert_false(believes(1199, 0, 64, true));
  assert_false(believes(1452, 0, 64, true));
}

static void refused_send_lowers_the_size_at_the_first_loss(void **state) {
  (void)state;
  struct world w;
  begin_at(&w, 1500);
  set_path(&w, 1400, false);
  call(&w, body, asked = 1400);
  run_ms(&w, 1, NULL);
  rn_quic_mtu_refused(w.client.q, &w.path.remote, 1420, false);
  assert_true(run_ms(&w, 1000, answered));
  run_ms(&w, 1000, NULL);
  assert_int_equal(stats(&w.client)->mtu_lowered, 1);
  assert_int_equal(size_of(&w.client), PAYLOAD(1400));
  world_end(&w);
}

/* ---- losses that are no black hole ---- */

/* Calls for a minute on a path that loses 5 % each way. */
static void noise(uint32_t mtu, size_t len, uint64_t delay_ns) {
  struct world w;
  prepare(&w, mtu, mtu);
  start(&w, mtu, false);
  net_unchecked(w.net);
  w.client_host->link.loss = w.server_host->link.loss = 0.05;
  w.client_host->link.delay_ns = w.server_host->link.delay_ns = delay_ns;
  for (const uint64_t end_ns = net_now(w.net) + 60000 * MS; net_now(w.net) < end_ns;)
    echo(&w, 1, len);
  const uint64_t lowered = stats(&w.client)->mtu_lowered + stats(&w.server)->mtu_lowered;
  const uint64_t lost = w.client_host->link.lost + w.server_host->link.lost;
  print_message("MTU %u, calls of %zu bytes: %lu datagrams lost, size lowered %lu times\n", mtu,
                len, (unsigned long)lost, (unsigned long)lowered);
  assert_true(lost > 100);
  assert_in_range(lowered, 0, 1);
  world_end(&w);
}

static void random_losses_lower_the_size_at_most_once_a_minute(void **state) {
  (void)state;
  const uint64_t delay_ns = is_long ? MS / 10 : 20 * MS;
  noise(1500, LARGE, delay_ns);
  noise(9000, LARGE, delay_ns);
  noise(1500, 1300, delay_ns);
}

static void outages_and_full_queues_do_not_lower_the_size(void **state) {
  (void)state;
  struct world w;
  begin_at(&w, 1500);
  w.client_host->link.rate_bytes_s = 2000000;
  w.client_host->link.queue_ns = 3 * MS;
  for (uint64_t i = 1; i <= 4; i++) {
    const uint64_t from_ns = net_now(w.net) + 15 * MS;
    w.client_host->link.holes[0] = (struct net_hole){ from_ns, from_ns + i * 300 * MS };
    echo(&w, 1, LARGE);
  }
  assert_true(w.client_host->link.lost > 30);
  assert_int_equal(stats(&w.client)->mtu_lowered, 0);
  world_end(&w);
}

int main(int argc, char **argv) {
  is_long = argc > 1 && strcmp(argv[1], "--long") == 0;
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(interfaces_mtu_is_found_with_few_probes),
    cmocka_unit_test(a_dial_for_small_datagrams_stops_the_probes_of_both_ends),
    cmocka_unit_test(usual_mtus_of_a_path_are_found_without_icmp),
    cmocka_unit_test(any_mtu_of_a_path_is_found_with_icmp),
    cmocka_unit_test(no_probe_is_longer_than_the_peers_interface_takes),
    cmocka_unit_test(the_owner_is_told_of_each_probe),
    cmocka_unit_test(size_falls_and_rises_without_icmp),
    cmocka_unit_test(size_falls_and_rises_with_icmp),
    cmocka_unit_test(only_the_direction_that_shrinks_is_lowered),
    cmocka_unit_test(packets_of_small_calls_are_split),
    cmocka_unit_test(black_hole_is_found_between_calls_that_fit),
    cmocka_unit_test(rare_long_packets_show_a_black_hole_too),
    cmocka_unit_test(idle_connection_does_not_search),
    cmocka_unit_test(client_that_moves_while_the_mtu_falls_goes_on),
    cmocka_unit_test(icmp_shortens_the_pause),
    cmocka_unit_test(icmp_is_validated),
    cmocka_unit_test(refused_send_lowers_the_size_at_the_first_loss),
    cmocka_unit_test(random_losses_lower_the_size_at_most_once_a_minute),
    cmocka_unit_test(outages_and_full_queues_do_not_lower_the_size),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
