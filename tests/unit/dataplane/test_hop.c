/* tests/unit/dataplane/test_hop.c: the choice of the next hop, with a kernel that the test plays. A
 * MAC address is named by its last byte. */
#include "dataplane/net/hop.h"
#include "frames.h"
#include "rn_cases.h"

#define MS         1000000ull
#define NEIGHBOURS 1024u

static struct {
  struct rn_route route;
  enum rn_neigh_trust trust;
  uint8_t mac;
  uint32_t routes_asked, explained, solicited;
} kernel;

static struct rn_net_if nif;
static struct rn_stats_net st;
static struct rn_hops h;
static uint64_t now;

static struct rn_addr addr(const char *text) {
  struct rn_addr a;
  assert_int_equal(rn_addr_parse(text, &a), RN_OK);
  return a;
}

static struct rn_addr client(uint32_t n) {
  return (struct rn_addr){ .family = 4,
                           .ip = { 11, (uint8_t)(n >> 16), (uint8_t)(n >> 8), (uint8_t)n },
                           .port = 40000 };
}

static void on_route(void *ctx, const struct rn_net_if *port, const struct rn_path *path,
                     struct rn_route *out) {
  (void)ctx, (void)port, (void)path;
  kernel.routes_asked++;
  *out = kernel.route;
}

static enum rn_neigh_trust on_neighbour(void *ctx, const struct rn_addr *a, uint8_t mac[6]) {
  (void)ctx;
  if (kernel.trust != RN_NEIGH_NOTHING)
    memcpy(mac, (uint8_t[6]){ 2, [5] = kernel.mac != 0 ? kernel.mac : a->ip[3] }, 6);
  return kernel.trust;
}

static void on_explain(void *ctx, uint64_t now_ns, const struct rn_net_if *port,
                       const struct rn_addr *peer, const struct rn_route *route) {
  (void)ctx, (void)now_ns, (void)port, (void)peer, (void)route;
  kernel.explained++;
}

static void on_solicit(void *ctx, const struct rn_addr *source, const struct rn_addr *target) {
  (void)ctx, (void)source, (void)target;
  kernel.solicited++;
}

static int begin(void **state, bool owned) {
  static const struct rn_hop_kernel ops = { on_route, on_neighbour, on_explain };
  const struct rn_hops_config cfg = { .nif = &nif,
                                      .st = &st,
                                      .neighbours = NEIGHBOURS,
                                      .seed = 12345,
                                      .kernel = owned ? NULL : &ops,
                                      .solicit = on_solicit };
  memset(&kernel, 0, sizeof(kernel));
  kernel.route = (struct rn_route){ .hop = addr("10.0.0.5"), .source = addr("10.0.0.2") };
  kernel.trust = RN_NEIGH_REACHABLE;
  nif = frames_port(owned);
  st = (struct rn_stats_net){ 0 };
  now = 1000 * MS;
  *state = aligned_alloc(64, rn_hops_footprint(NEIGHBOURS));
  return rn_hops_init(&h, *state, &cfg);
}

static int shared(void **state) { return begin(state, false); }
static int owned(void **state) { return begin(state, true); }

static int teardown(void **state) {
  free(*state);
  return 0;
}

/* The MAC address for a datagram to peer, or the error. */
static int via(struct rn_addr peer) {
  const struct rn_path path = { .local = addr("10.0.0.2:8080"), .remote = peer };
  uint8_t mac[6];
  const int err = rn_hops_find(&h, now, &path, mac);
  return err != RN_OK ? err : mac[5];
}

static void heard(struct rn_addr peer, uint8_t mac) {
  rn_hops_heard(&h, now, &peer, (uint8_t[6]){ 2, [5] = mac });
}

/* An ARP reply. */
static void replies(const char *ip, uint8_t mac) {
  const struct rn_addr a = addr(ip);
  rn_neigh_update(h.neigh, now, &a, (uint8_t[6]){ 2, [5] = mac });
}

static int dial(struct rn_addr peer) {
  struct rn_addr source;
  return rn_hops_source(&h, now, &peer, &source);
}

/* ---- with a kernel ---- */

TEST_WITH(the_kernel_is_asked_once_and_again_after_a_change, shared, teardown) {
  for (int i = 0; i < 50; i++, now += 100 * MS)
    assert_int_equal(via(client(1)), 5);
  assert_int_equal(kernel.routes_asked, 1);
  assert_int_equal(kernel.solicited, 0);
  kernel.route.hop = addr("10.0.0.6");
  rn_hops_outdate(&h);
  assert_int_equal(via(client(1)), 6);
  kernel.route.hop = addr("10.0.0.7"); /* a redirect, which is not announced */
  now += 10000 * MS;
  assert_int_equal(via(client(1)), 7);
}

TEST_WITH(old_routes_are_used_until_all_are_asked_for_again, shared, teardown) {
  enum { PATHS = 500 };
  uint32_t moved = 0;
  for (uint32_t i = 0; i < PATHS; i++, now += MS)
    assert_int_equal(via(client(i)), 5);
  kernel.route.hop = addr("10.0.0.6");
  rn_hops_outdate(&h);
  for (int round = 0; round < 10; round++) {
    now += 100 * MS;
    moved = 0;
    for (uint32_t i = 0; i < PATHS; i++) {
      const int mac = via(client(i));
      assert_in_range(mac, 5, 6);
      moved += mac == 6;
    }
    assert_true(round > 0 || moved <= RN_HOP_QUESTIONS_BURST);
  }
  assert_int_equal(moved, PATHS);
}

TEST_WITH(a_flood_of_peers_is_answered_and_holds_no_dial_up, shared, teardown) {
  const struct rn_addr worker = addr("10.9.0.1:8080");
  assert_int_equal(dial(worker), RN_OK);
  assert_int_equal(via(worker), 5);
  for (uint32_t i = 0; i < 200000; i++, now += MS / 10) { /* 10,000 a second */
    heard(client(i), 5);
    assert_int_equal(via(client(i)), 5);
  }
  assert_in_range(st.route_questions, 1, 20 * RN_HOP_QUESTIONS_PER_S + 2 * RN_HOP_QUESTIONS_BURST);
  assert_true(st.route_limit >= 150000);
  const uint32_t asked = kernel.routes_asked;
  assert_int_equal(dial(addr("10.9.0.2:8080")), RN_OK);
  assert_int_equal(via(addr("10.9.0.2:8080")), 5);
  assert_int_equal(via(worker), 5);
  assert_int_equal(kernel.routes_asked, asked + 3);
}

TEST_WITH(dials_beyond_the_limit_wait_but_not_their_datagrams, shared, teardown) {
  assert_int_equal(dial(client(0)), RN_OK);
  assert_int_equal(via(client(0)), 5);
  uint32_t n = 1;
  while (dial(client(n)) == RN_OK)
    n++;
  assert_in_range(n, RN_HOP_QUESTIONS_BURST - 2, RN_HOP_QUESTIONS_BURST);
  assert_int_equal(dial(client(n)), RN_ERR_AGAIN);
  assert_int_equal(via(client(n - 1)), 5);
  now += MS;
  assert_int_equal(dial(client(n)), RN_OK);
}

TEST_WITH(without_a_route_only_answers_go_back_and_the_cause_is_said_once, shared, teardown) {
  kernel.route = (struct rn_route){ .verdict = RN_ROUTE_ELSEWHERE, .elsewhere = 7 };
  for (int i = 0; i < 5; i++, now += 1000 * MS)
    assert_int_equal(dial(client(1)), RN_ERR_NOENT);
  assert_int_equal(kernel.explained, 1);
  assert_int_equal(st.drop_no_route, 5);
  heard(client(2), 9);
  assert_int_equal(via(client(2)), 9);
  kernel.route = (struct rn_route){ .verdict = RN_ROUTE_FORBIDDEN };
  rn_hops_outdate(&h);
  assert_int_equal(via(client(2)), RN_ERR_NOENT);
}

TEST_WITH(an_answer_waits_a_moment_for_the_router, shared, teardown) {
  kernel.trust = RN_NEIGH_NOTHING;
  heard(client(1), 9);
  assert_int_equal(via(client(1)), RN_ERR_AGAIN);
  assert_int_equal(kernel.solicited, 1);
  now += 100 * MS;
  assert_int_equal(via(client(1)), 9);
  replies("10.0.0.5", 5);
  assert_int_equal(via(client(1)), 5);
}

TEST_WITH(a_permanent_neighbour_is_neither_asked_nor_replaced, shared, teardown) {
  const struct rn_addr peer = addr("10.0.0.5:8080");
  kernel.trust = RN_NEIGH_FIXED;
  kernel.mac = 77;
  for (int i = 0; i < 100; i++, now += 1000 * MS) {
    assert_int_equal(via(peer), 77);
    heard(peer, 5);
    replies("10.0.0.5", 5);
  }
  assert_int_equal(kernel.solicited, 0);
  kernel.trust = RN_NEIGH_NOTHING; /* the operator deletes it */
  rn_neigh_tell(h.neigh, now, &peer, RN_NEIGH_NOTHING, NULL);
  assert_int_equal(via(peer), 5);
  assert_int_equal(kernel.solicited, 1);
}

TEST_WITH(a_stale_neighbour_is_used_and_checked, shared, teardown) {
  kernel.trust = RN_NEIGH_STALE;
  kernel.mac = 77;
  assert_int_equal(via(client(1)), 77);
  assert_int_equal(kernel.solicited, 1);
  replies("10.0.0.5", 5);
  now += 100 * MS;
  assert_int_equal(via(client(1)), 5);
}

TEST_WITH(a_peer_that_sends_from_another_mac_address_is_asked_again, shared, teardown) {
  const struct rn_addr peer = addr("10.0.0.5:8080");
  assert_int_equal(via(peer), 5); /* the kernel goes on saying so */
  now += 2000 * MS;
  heard(peer, 66);
  assert_int_equal(via(peer), 5);
  assert_int_equal(kernel.solicited, 1);
  replies("10.0.0.5", 66);
  now += 100 * MS;
  assert_int_equal(via(peer), 66);
}

/* ---- configured routes ---- */

static void add_route(const char *prefix, uint32_t bits, const char *one, const char *two) {
  nif.routes[nif.route_count++] =
      (struct rn_config_gateways){ .to = { addr(prefix), bits },
                                   .count = two != NULL ? 2 : 1,
                                   .gateways = { addr(one), addr(two != NULL ? two : one) } };
}

/* For some seconds, the gateways 172.31.0.N with these N answer. */
static void gateways_answer(int seconds, const char *which) {
  for (int i = 0; i < 5 * seconds; i++, now += 200 * MS) {
    rn_hops_tidy(&h, now);
    for (const char *n = which; *n != '\0'; n++) {
      char ip[] = "172.31.0.N";
      ip[9] = *n;
      replies(ip, (uint8_t)(*n - '0'));
    }
  }
}

TEST_WITH(the_longest_prefix_counts, owned, teardown) {
  add_route("0.0.0.0", 0, "172.31.0.1", NULL);
  add_route("11.0.1.0", 24, "172.31.0.2", NULL);
  add_route("11.0.0.0", 8, "172.31.0.3", NULL);
  add_route("10.0.0.128", 25, "172.31.0.4", NULL);
  assert_int_equal(via(client(1)), RN_ERR_AGAIN);
  gateways_answer(1, "1234");
  assert_int_equal(via(addr("12.0.0.1:1")), 1);
  assert_int_equal(via(client(0x100)), 2);
  assert_int_equal(via(client(0x200)), 3);
  assert_int_equal(via(addr("10.0.0.200:1")), 4);
  heard(addr("10.0.0.9:1"), 9);
  assert_int_equal(via(addr("10.0.0.9:1")), 9);
}

TEST_WITH(peers_share_the_gateways_that_answer, owned, teardown) {
  int first[1000], ones = 0;
  add_route("11.0.0.0", 8, "172.31.0.1", "172.31.0.2");
  gateways_answer(1, "12");
  for (uint32_t i = 0; i < 1000; i++) {
    first[i] = via(client(i));
    heard(client(i), 1);
    ones += first[i] == 1;
  }
  assert_in_range(ones, 400, 600);
  gateways_answer(3, "2");
  for (uint32_t i = 0; i < 1000; i++)
    assert_int_equal(via(client(i)), 2);
  gateways_answer(10, "2");
  gateways_answer(1, "12");
  for (uint32_t i = 0; i < 1000; i++)
    assert_int_equal(via(client(i)), first[i]);
}

TEST_WITH(many_addresses_are_found_through_the_index, owned, teardown) {
  for (uint32_t n = 0; nif.addr_count < RN_NET_ADDRS_ROOM; n += 2)
    nif.addrs[nif.addr_count++] = (struct rn_net_addr){ .addr = client(n), .prefix_bits = 32 };
  rn_net_index(&nif);
  for (uint32_t n = 0; n < 1000; n++) {
    const struct rn_addr a = client(n);
    assert_int_equal(rn_net_is_ours(&nif, 4, a.ip), n % 2 == 0 && n / 2 < RN_NET_ADDRS_ROOM - 2);
  }
  const struct rn_addr near = addr("2001:db8::9"), far = addr("10.0.1.9");
  assert_true(rn_net_is_ours(&nif, 6, nif.addrs[1].addr.ip));
  assert_true(rn_net_on_link(&nif, &near));
  assert_false(rn_net_on_link(&nif, &far));
}
