/* tests/unit/control/test_seeds.c: the seeds, and the resolver that has their names looked up. The
 * test stands in for rpcnetd and rpcnet-resolve. */
#include "rn_test.h"

#include <unistd.h>

#include "control/shared/parent_msg.h"
#include "control/shared/resolve_msg.h"
#include "control/members/resolver.h"
#include "sys/channel.h"
#include "util/err.h"

#define S UINT64_C(1000000000)

static struct rn_seeds seeds;
static struct rn_addr addrs[RN_CLUSTER_SEEDS_MAX];

static struct rn_target target(const char *text) {
  struct rn_target t;
  assert_null(rn_target_parse(text, strlen(text), 1, &t));
  return t;
}

/* Either seed may be NULL. */
static void configure(const char *a, const char *b) {
  static struct rn_config_cluster cfg;
  cfg.seeds_count = 0;
  if (a != NULL)
    cfg.seeds[cfg.seeds_count++] = target(a);
  if (b != NULL)
    cfg.seeds[cfg.seeds_count++] = target(b);
  rn_seeds_configure(&seeds, &cfg);
}

static void begin(const char *a, const char *b) {
  seeds = (struct rn_seeds){ 0 };
  configure(a, b);
}

/* The name has the addresses 10.0.NET.1 and so on. */
static bool found(const char *name, int status, uint8_t net, uint32_t count) {
  const struct rn_target t = target(name);
  for (uint32_t i = 0; i < count; i++)
    addrs[i] = (struct rn_addr){ .family = 4, .ip = { 10, 0, net, (uint8_t)(i + 1) } };
  return rn_seeds_found(&seeds, &t, status, addrs, count);
}

static void lookups_are_frequent_only_while_alone(void **state) {
  (void)state;
  static const uint64_t alone_s[] = { 100, 101, 103, 107, 112, 117 };
  begin("a", "192.0.2.1");
  for (size_t i = 0; i < sizeof(alone_s) / sizeof(alone_s[0]); i++) {
    assert_true(i == 0 || rn_seeds_due(&seeds, true, alone_s[i] * S - 1) == NULL);
    assert_ptr_equal(rn_seeds_due(&seeds, true, alone_s[i] * S), &seeds.of[0]);
    rn_seed_asked(&seeds.of[0], alone_s[i] * S);
  }
  assert_null(rn_seeds_due(&seeds, false, 177 * S - 1));
  assert_non_null(rn_seeds_due(&seeds, false, 177 * S));
}

static bool is_in_net(void *net, const struct rn_addr *addr) {
  return addr->ip[2] == *(const uint8_t *)net && addr->ip[3] == 2;
}

/* Plays the seconds from..to of a node in a cluster. Returns the number of its lookups. */
static uint32_t lookups_within(uint64_t from, uint64_t to, uint8_t members_net) {
  const uint32_t before = seeds.of[0].lookups;
  for (uint64_t s = from; s < to; s++) {
    rn_seeds_look(&seeds, is_in_net, &members_net, s * S);
    if (rn_seeds_due(&seeds, false, s * S) != NULL)
      rn_seed_asked(&seeds.of[0], s * S);
  }
  return seeds.of[0].lookups - before;
}

static void a_name_without_a_member_is_looked_up_often_at_first(void **state) {
  (void)state;
  begin("a:7", NULL);
  (void)found("a:7", RN_OK, 1, 3);
  assert_int_equal(lookups_within(100, 700, 1), 10); /* one of its three addresses is enough */
  assert_int_equal(lookups_within(700, 716, 2), 8);
  (void)lookups_within(716, 2000, 2);
  assert_int_equal(lookups_within(2000, 2600, 2), 10); /* such as the name of a load balancer */
  (void)found("a:7", RN_OK, 2, 3);
  assert_int_equal(lookups_within(2600, 3200, 2), 10);
  assert_int_equal(lookups_within(3200, 3216, 3), 8);
}

static void addresses_outlast_a_name_server_but_not_their_name(void **state) {
  (void)state;
  begin("a:7", NULL);
  assert_false(found("a:7", RN_OK, 0, 3));
  assert_true(found("a:7", RN_ERR_SYS, 0, 0));
  assert_int_equal(rn_seeds_addrs(&seeds, addrs), 3);
  assert_int_equal(addrs[2].port, 7);
  assert_false(found("a:7", RN_ERR_NOENT, 0, 0));
  assert_int_equal(rn_seeds_addrs(&seeds, addrs), 0);
  assert_true(found("a:7", RN_OK, 0, 1));
}

static void a_large_name_leaves_room_for_other_seeds(void **state) {
  (void)state;
  begin("large", "small");
  found("large", RN_OK, 1, RN_CLUSTER_SEEDS_MAX);
  found("small", RN_OK, 2, 2);
  assert_int_equal(rn_seeds_addrs(&seeds, addrs), RN_CLUSTER_SEEDS_MAX);
  assert_true(addrs[1].ip[2] == 2 && addrs[3].ip[2] == 2);
  found("large", RN_OK, 2, 3); /* the same hosts count once */
  assert_int_equal(rn_seeds_addrs(&seeds, addrs), 3);
}

static void a_joined_seed_without_a_member_gives_way(void **state) {
  (void)state;
  struct rn_target joined = target("192.0.2.9");
  uint8_t no_net = 9;
  begin(NULL, NULL);
  for (joined.addr.port = 1; joined.addr.port <= RN_SEEDS_JOINED_MAX; joined.addr.port++)
    assert_int_equal(rn_seeds_join(&seeds, &joined), RN_OK);
  rn_seeds_look(&seeds, is_in_net, &no_net, S);
  assert_int_equal(rn_seeds_join(&seeds, &joined), RN_ERR_LIMIT);
  rn_seeds_look(&seeds, is_in_net, &no_net, S + RN_SEEDS_EVERY_NS);
  assert_int_equal(rn_seeds_join(&seeds, &joined), RN_OK);
  assert_int_equal(seeds.count, RN_SEEDS_JOINED_MAX);
}

static void a_reload_keeps_what_was_joined_or_found(void **state) {
  (void)state;
  struct rn_target joined = target("192.0.2.9");
  begin("a", "b");
  found("a", RN_OK, 1, 1);
  found("b", RN_OK, 2, 2);
  for (joined.addr.port = 1; joined.addr.port <= RN_SEEDS_JOINED_MAX; joined.addr.port++)
    assert_int_equal(rn_seeds_join(&seeds, &joined), RN_OK);
  assert_int_equal(rn_seeds_join(&seeds, &joined), RN_ERR_LIMIT);
  configure("b", NULL);
  assert_false(found("a", RN_OK, 1, 1));
  assert_int_equal(rn_seeds_addrs(&seeds, addrs), RN_SEEDS_JOINED_MAX + 2);
}

/* ---- the resolver ---- */

static struct rn_resolver r;
static struct rn_control_stats stats;
static int parent[2], child[2];

static bool has_message(int fd, size_t bytes) {
  char buf[512];
  size_t len = 0, fd_count = 0;
  return rn_sys_recv(fd, buf, sizeof(buf), &len, NULL, &fd_count) == RN_OK && len == bytes;
}

/* The resolver asks for a process, gets one, and asks that for the name. */
static void start_and_ask(uint64_t now_ns) {
  assert_false(rn_resolver_tick(&r, &seeds, true, now_ns));
  assert_true(has_message(parent[1], sizeof(struct rn_parent_msg)));
  assert_int_equal(rn_sys_channel(child), RN_OK);
  rn_resolver_started(&r, child[0]);
  assert_false(rn_resolver_tick(&r, &seeds, true, now_ns));
  assert_true(has_message(child[1], sizeof(struct rn_target)));
}

static void a_resolver_that_lies_hangs_or_dies_is_replaced(void **state) {
  (void)state;
  struct rn_resolve_answer a = { .count = RN_CLUSTER_SEEDS_MAX + 1 };
  begin("a", NULL);
  assert_int_equal(rn_sys_channel(parent), RN_OK);
  rn_resolver_init(&r, parent[0], &stats);
  start_and_ask(10 * S);
  assert_int_equal(rn_sys_send(child[1], &a, sizeof(a), NULL, 0), RN_OK);
  assert_true(rn_resolver_tick(&r, &seeds, false, 10 * S));
  close(child[1]);

  start_and_ask(100 * S);
  assert_false(rn_resolver_tick(&r, &seeds, false, 100 * S + RN_RESOLVER_LOOKUP_NS - 1));
  assert_true(rn_resolver_tick(&r, &seeds, false, 100 * S + RN_RESOLVER_LOOKUP_NS));
  close(child[1]);

  start_and_ask(200 * S);
  close(child[1]);
  assert_true(rn_resolver_tick(&r, &seeds, false, 200 * S));
  assert_int_equal(stats.lookups_failed, 3);

  start_and_ask(300 * S);
  a = (struct rn_resolve_answer){ .count = 3,
                                  .addrs = { { .family = 9 },
                                             { .family = 4, .ip = { 224 } },
                                             { .family = 4, .ip = { 10, 0, 0, 1 }, .port = 22 } } };
  assert_int_equal(rn_sys_send(child[1], &a, sizeof(a), NULL, 0), RN_OK);
  assert_true(rn_resolver_tick(&r, &seeds, false, 300 * S));
  assert_int_equal(rn_seeds_addrs(&seeds, addrs), 1);
  assert_int_equal(addrs[0].port, 1); /* the seed's own */

  configure("192.0.2.1", NULL); /* without names, the process ends */
  assert_false(rn_resolver_tick(&r, &seeds, false, 301 * S));
  assert_int_equal(r.fd, -1);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(lookups_are_frequent_only_while_alone),
    cmocka_unit_test(a_name_without_a_member_is_looked_up_often_at_first),
    cmocka_unit_test(addresses_outlast_a_name_server_but_not_their_name),
    cmocka_unit_test(a_large_name_leaves_room_for_other_seeds),
    cmocka_unit_test(a_joined_seed_without_a_member_gives_way),
    cmocka_unit_test(a_reload_keeps_what_was_joined_or_found),
    cmocka_unit_test(a_resolver_that_lies_hangs_or_dies_is_replaced),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
