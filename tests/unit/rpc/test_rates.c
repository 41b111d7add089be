/* The rates of clients: which rule counts, how exactly it holds, and what a crowd can do. */
#include "rn_cases.h"

#include <pthread.h>
#include <string.h>

#include "rpc/rates.h"

#define SECOND_NS UINT64_C(1000000000)
#define START_NS  (1000 * SECOND_NS)
#define NAMES(of) .names = "sha256:00\0" of, .names_bytes = sizeof("sha256:00\0" of)

static struct rn_rate_table table;
static struct rn_config_rate rules[4];
static struct rn_call_rates lcores[2];

static int clear(void **state) {
  (void)state;
  memset(&table, 0, sizeof(table));
  memset(rules, 0, sizeof(rules));
  memset(lcores, 0, sizeof(lcores));
  return 0;
}

static void set_rules(uint32_t count) {
  for (size_t i = 0; i < 2; i++)
    rn_rates_set(&lcores[i], &table, rules, count);
}

static struct rn_addr addr(const char *text) {
  struct rn_addr a = { 0 };
  assert_int_equal(rn_addr_parse(text, &a), 0);
  return a;
}

/* How many of 100 calls pass at one moment. */
static int passing(const char *method, const char *from, struct rn_rate_client client) {
  const struct rn_addr a = addr(from);
  int count = 0;
  client.addr = &a;
  for (int i = 0; i < 100; i++)
    count += rn_rates_admit(&lcores[i % 2], method, strlen(method), &client, START_NS);
  return count;
}

static const struct rn_rate_client nameless;

TEST_WITH(the_longest_pattern_for_the_client_counts, clear, NULL) {
  const struct rn_rate_client batch = { NAMES("dns:batch.a.org") }, web = { NAMES("dns:web") };
  (void)state;
  rules[0] = (struct rn_config_rate){
    .method = "Shop.*", .clients_count = 1, .clients = { "dns:*.a.org" }, .calls_per_second = 30
  };
  rules[1] = (struct rn_config_rate){ .method = "Shop.*", .calls_per_second = 10 };
  rules[2] = (struct rn_config_rate){ .method = "Shop.pay",
                                      .clients_count = 1,
                                      .clients = { "dns:web" },
                                      .calls_per_second = 5,
                                      .burst = 2 };
  rules[3] = (struct rn_config_rate){ .method = "Shop.ping" };
  set_rules(4);
  assert_int_equal(passing("Shop.pay", "192.0.2.1", batch), 30);
  assert_int_equal(passing("Shop.list", "192.0.2.1", batch), 0);
  assert_int_equal(passing("Shop.pay", "192.0.2.1", web), 2);
  assert_int_equal(passing("Shop.list", "192.0.2.1", web), 10);
  assert_int_equal(passing("Shop.pay", "192.0.2.1", nameless), 10);
  assert_int_equal(passing("Shop.ping", "192.0.2.1", web), 100);
  assert_int_equal(passing("echo", "192.0.2.1", web), 100);
  assert_true(rn_rates_covers(lcores, "Shop.x", 6) && !rn_rates_covers(lcores, "echo", 4));
  assert_int_equal(lcores[0].stats.admitted + lcores[1].stats.admitted, 52);
  assert_int_equal(lcores[0].stats.refused + lcores[1].stats.refused, 448);
}

TEST_WITH(a_client_is_an_identity_an_address_or_a_network, clear, NULL) {
  const struct rn_rate_client web = { NAMES("dns:web") };
  const struct rn_rate_client renewed = { .names = "sha256:11\0dns:web", .names_bytes = 18 };
  (void)state;
  rules[0] = (struct rn_config_rate){ .method = "i", .calls_per_second = 3 };
  rules[1] = rules[2] = rules[0];
  strcpy(rules[1].method, "a");
  strcpy(rules[2].method, "n");
  rules[1].per = RN_CONFIG_PER_ADDRESS;
  rules[2].per = RN_CONFIG_PER_NETWORK;
  set_rules(3);
  const struct {
    const char *method, *from;
    const struct rn_rate_client *client;
    int passes;
  } steps[] = {
    { "i", "192.0.2.1", &web, 3 },         { "i", "198.51.100.1", &renewed, 0 },
    { "i", "192.0.2.1", &nameless, 3 },    { "a", "192.0.2.1:1", &web, 3 },
    { "a", "192.0.2.1:2", &nameless, 0 },  { "a", "192.0.2.2", &web, 3 },
    { "a", "2001:db8:0:1::1", &web, 3 },   { "a", "2001:db8:0:1::2", &web, 0 },
    { "a", "2001:db8:0:2::1", &web, 3 },   { "n", "192.0.2.1", &web, 3 },
    { "n", "192.0.2.200", &web, 0 },       { "n", "198.51.100.1", &web, 3 },
    { "n", "2001:db8:0:1::1", &web, 3 },   { "n", "2001:db8:0:ff::1", &web, 0 },
    { "n", "2001:db8:0:100::1", &web, 3 },
  };
  for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
    assert_int_equal(passing(steps[i].method, steps[i].from, *steps[i].client), steps[i].passes);
}

/* Calls at three times the rate for ten seconds; every `second_every`-th one on the second lcore,
 * whose clock is behind. Returns how many passed after the first second. */
static uint64_t steady(uint32_t rate, uint64_t second_every, uint64_t start_ns) {
  const struct rn_addr a = addr("192.0.2.1");
  const struct rn_rate_client client = { .addr = &a };
  uint64_t passed = 0;
  for (uint64_t i = 0; i < 30 * (uint64_t)rate; i++) {
    const bool second = i % second_every == 0;
    const uint64_t at_ns = i * SECOND_NS / rate / 3;
    const bool passes =
        rn_rates_admit(&lcores[second], "m", 1, &client, start_ns + at_ns - (second ? 50000 : 0));
    passed += passes && at_ns >= SECOND_NS;
  }
  return passed;
}

TEST_WITH(the_rate_holds_however_calls_are_spread_over_lcores, clear, NULL) {
  const uint64_t spreads[] = { 1, 2, 10, UINT64_MAX };
  (void)state;
  rules[0] = (struct rn_config_rate){ .method = "*", .calls_per_second = 700 };
  set_rules(1);
  for (size_t i = 0; i < 4; i++)
    assert_in_range(steady(700, spreads[i], (i + 1) * START_NS), 9 * 700 - 2, 9 * 700 + 2);
}

static void *take_all(void *lcore) {
  const struct rn_addr a = { .family = 4 };
  while (rn_rates_admit(lcore, "m", 1, &(struct rn_rate_client){ .addr = &a }, START_NS))
    continue;
  return NULL;
}

TEST_WITH(threads_never_take_the_same_token, clear, NULL) {
  const struct rn_addr a = { .family = 4 };
  pthread_t threads[2];
  (void)state;
  rules[0] = (struct rn_config_rate){ .method = "*", .calls_per_second = 200000 };
  set_rules(1);
  assert_true(rn_rates_admit(lcores, "m", 1, &(struct rn_rate_client){ .addr = &a }, START_NS));
  for (size_t i = 0; i < 2; i++)
    assert_int_equal(pthread_create(&threads[i], NULL, take_all, &lcores[i]), 0);
  for (size_t i = 0; i < 2; i++)
    assert_int_equal(pthread_join(threads[i], NULL), 0);
  assert_int_equal(lcores[0].stats.admitted + lcores[1].stats.admitted, 200000);
}

TEST_WITH(a_crowd_refuses_nobody_and_frees_no_client_over_its_rate, clear, NULL) {
  rules[0] = (struct rn_config_rate){ .method = "*", .calls_per_second = 10 };
  set_rules(1);
  assert_int_equal(passing("m", "192.0.2.1", nameless), 10);
  for (uint32_t i = 0; i < 3 * RN_RATES_SETS * RN_RATES_WAYS; i++) {
    struct rn_addr a = { .family = 6, .ip = { 0x20, 0x01 } };
    memcpy(a.ip + 4, &i, sizeof(i));
    assert_true(rn_rates_admit(lcores, "m", 1, &(struct rn_rate_client){ .addr = &a }, START_NS));
  }
  assert_true(lcores[0].stats.forgotten > 2 * (uint64_t)RN_RATES_SETS * RN_RATES_WAYS);
  assert_int_equal(passing("m", "192.0.2.1", nameless), 0);
  assert_int_equal(passing("m", "192.0.2.2", nameless), 10);
}

static int passing_as(const char *names, size_t bytes) {
  return passing("m", "192.0.2.1", (struct rn_rate_client){ .names = names, .names_bytes = bytes });
}
#define PASSING_AS(names) passing_as(names, sizeof(names))

TEST_WITH(certificates_that_share_some_names_share_no_rate, clear, NULL) {
  rules[0] = (struct rn_config_rate){ .method = "m", .calls_per_second = 10 };
  set_rules(1);
  assert_int_equal(PASSING_AS("sha256:01\0dns:localhost\0dns:batch"), 10);
  assert_int_equal(PASSING_AS("sha256:02\0dns:localhost\0dns:web"), 10);
  assert_int_equal(PASSING_AS("sha256:03\0dns:shop\0dns:batch"), 10);
  assert_int_equal(PASSING_AS("sha256:04\0dns:shop\0dns:web"), 10);
  assert_int_equal(PASSING_AS("sha256:05\0dns:localhost"), 10);
  assert_int_equal(PASSING_AS("sha256:06\0dns:localhost"), 10);
  assert_int_equal(PASSING_AS("sha256:07\0spiffe://a.org/web\0dns:web"), 10);
  /* The same holders again, some with a renewed certificate. */
  assert_int_equal(PASSING_AS("sha256:11\0dns:batch"), 0);
  assert_int_equal(PASSING_AS("sha256:14\0dns:web\0dns:localhost\0dns:shop"), 0);
  assert_int_equal(PASSING_AS("sha256:05\0dns:localhost"), 0);
  assert_int_equal(PASSING_AS("sha256:17\0spiffe://a.org/web\0dns:pod-2"), 0);
}

TEST_WITH(a_reload_keeps_the_buckets_of_unchanged_rules, clear, NULL) {
  rules[0] = (struct rn_config_rate){ .method = "m", .calls_per_second = 10 };
  set_rules(1);
  assert_int_equal(passing("m", "192.0.2.1", nameless), 10);
  rules[1] = rules[0];
  strcpy(rules[0].method, "other");
  set_rules(2);
  assert_int_equal(passing("m", "192.0.2.1", nameless), 0);
  rules[1].calls_per_second = 20;
  set_rules(2);
  assert_int_equal(passing("m", "192.0.2.1", nameless), 20);
}
