/* tests/unit/control/test_topo_of.c: every accepted configuration gives a valid topology. */
#include "rn_test.h"

#include "control/supervisor/parent.h"
#include "control/node/topo_of.h"
#include "util/err.h"

static const uint8_t secret[32] = { 1, 2, 3 };
static char why[256];

static struct rn_config config(const char *more) {
  struct rn_config cfg;
  struct rn_config_errors *errs = rn_config_errors_new();
  char text[4096];
  snprintf(text, sizeof(text), "tls:\n  cert: a.crt\n  key: a.key\n%s", more);
  if (rn_config_load_text("test", text, strlen(text), &cfg, errs) != RN_OK) {
    rn_config_errors_print(errs, stderr);
    fail();
  }
  rn_config_errors_free(errs);
  return cfg;
}

static struct rn_topo describe(const char *more, uint8_t epoch) {
  const struct rn_config cfg = config(more);
  const struct rn_topo_inputs in = { .secret = secret,
                                     .secret_bytes = sizeof(secret),
                                     .epoch = epoch,
                                     .start_unix_ns = 1000u + epoch,
                                     .user = { 59802, 59802 } };
  struct rn_topo t;
  memset(&t, 0xa5, sizeof(t));
  assert_int_equal(rn_topo_of_config(&cfg, &in, &t), RN_OK);
  const struct rn_topo_blobs blobs = { .cert = { "c", 1 },
                                       .ca = { "c", cfg.tls.ca[0] != 0 },
                                       .peer_ca = { "c", cfg.cluster.enabled } };
  assert_int_not_equal(rn_topo_place(&t, &blobs), 0);
  return t;
}

static void accepted(struct rn_topo t) {
  if (rn_topo_check(&t, why, sizeof(why)) != RN_OK)
    fail_msg("%s", why);
}

static void defaults_are_complete(void **state) {
  (void)state;
  struct rn_topo t = describe("port:\n  interface: eth0\n", 0);
  accepted(t);
  assert_int_equal(t.lcore_count, 1);
  assert_int_equal(t.lcores[0].cpu, -1);
  assert_int_equal(t.memory_mb, 64 + 4096 * 17408 / (1 << 20));
  assert_int_equal(t.uid, 59802);
  assert_int_equal(t.ring.slot_count, 512);
}

/* rpcnetd and control each derive the topology from the same file. */
static void the_description_agrees_with_the_mandate(void **state) {
  (void)state;
  static const char *const more[] = {
    "port:\n  interface: eth0\n",
    "node:\n  sandbox: false\nport:\n  interface: eth0\n",
    "port:\n  driver: \"null\"\n  mode: owned\n  addresses: [192.0.2.1/24]\n",
  };
  for (size_t i = 0; i < 2 * sizeof(more) / sizeof(more[0]); i++) {
    const struct rn_config cfg = config(more[i / 2]);
    const struct rn_user user = i % 2 == 0 ? (struct rn_user){ 7, 8 } : (struct rn_user){ 0 };
    const struct rn_topo_inputs in = { .secret = secret,
                                       .secret_bytes = sizeof(secret),
                                       .user = user };
    const struct rn_mandate m = rn_parent_mandate(&cfg, user);
    struct rn_topo t;
    assert_int_equal(rn_topo_of_config(&cfg, &in, &t), RN_OK);
    if (rn_mandate_check(&m, &t, why, sizeof(why)) != RN_OK)
      fail_msg("%s", why);
    assert_int_equal(m.uid, user.uid);
    assert_int_equal(m.sandbox, i / 2 != 1);
  }
}

static void extremes_are_accepted_too(void **state) {
  (void)state;
  accepted(describe("port:\n  interface: eth0\n  mtu: 1280\n"
                    "quic:\n  max_concurrent_streams: 1\n"
                    "limits:\n  connections: 1\n  half_open: 1\n  signing_queue: 1\n  streams: 1\n "
                    " calls: 1\n  send_segments: 16\n"
                    "  bulk_segments: 16\n",
                    1));
  accepted(describe("port:\n  interface: eth0\n  mtu: 9216\n"
                    "limits:\n  connections: 65536\n  half_open: 65536\n  signing_queue: 65536\n"
                    "  connection_heap: 3 GiB\n",
                    2));
  accepted(describe(
      "port:\n  interface: eth0\nlcores:\n  count: 32\nmemory:\n  packet_memory: 2 GiB\n", 3));
}

static void missing_values_are_computed(void **state) {
  (void)state;
  struct rn_topo t = describe("node: {server_id: 513}\n"
                              "port: {interface: eth1, mtu: 1400}\n"
                              "lcores: {cores: [2, 5]}\n"
                              "memory: {packet_buffers: 2048}\n"
                              "limits: {signing_queue: 1}\n",
                              9);
  accepted(t);
  assert_int_equal(t.cid.server_id, 513);
  assert_int_equal(t.cid.epoch, 9);
  assert_int_equal(t.uid, 59802);
  assert_int_equal(t.lcore_count, 2);
  assert_int_equal(t.cid.lcore_count, 2);
  assert_int_equal(t.lcores[1].cpu, 5);
  assert_int_equal(t.memory_mb, 64 + 2 * 2048 * 3072 / (1 << 20));
  assert_int_equal(t.ring.slot_count, 256);
}

/* The data plane does not use these keys, so a change of them does not restart it. */
static void a_data_plane_does_not_see_what_only_control_uses(void **state) {
  (void)state;
  const char *here = "port: {interface: eth0}\ncluster: {enabled: true}\n";
  const char *there =
      "port: {interface: eth0}\n"
      "http: {enabled: true, listen: '127.0.0.1:1', connections: 9}\n"
      "node: {drain_timeout: 1s}\n"
      "cluster: {enabled: true, seeds: ['192.0.2.1:1'], tags: {a: b}, state_file: f, "
      "gossip_interval: 2s, probe_timeout: 1s, indirect_probes: 1}\n";
  struct rn_topo a = describe(here, 1), b = describe(there, 2);
  accepted(b);
  assert_int_equal(b.config.cluster.seeds_count, 0);
  assert_int_equal(b.config.cluster.tags.count, 0);
  assert_true(rn_topo_starts_same(&a, &b));
}

static void keys_follow_from_the_secret_alone(void **state) {
  (void)state;
  const struct rn_config cfg = config("port:\n  interface: eth0\n");
  struct rn_topo_inputs in = { .secret = secret, .secret_bytes = sizeof(secret) };
  const uint8_t other_secret[32] = { 9 };
  struct rn_topo a, b, c;
  assert_int_equal(rn_topo_of_config(&cfg, &in, &a), RN_OK);
  assert_int_equal(rn_topo_of_config(&cfg, &in, &b), RN_OK);
  in.secret = other_secret;
  assert_int_equal(rn_topo_of_config(&cfg, &in, &c), RN_OK);
  assert_memory_equal(&a, &b, sizeof(a));
  assert_memory_not_equal(a.cid.key, c.cid.key, sizeof(a.cid.key));
  assert_memory_not_equal(a.cid.reset_key, c.cid.reset_key, sizeof(a.cid.reset_key));
  assert_memory_not_equal(a.cid.token_key, c.cid.token_key, sizeof(a.cid.token_key));
  assert_memory_not_equal(a.ticket_keys, c.ticket_keys, sizeof(a.ticket_keys));
  assert_memory_not_equal(a.cid.reset_key, a.cid.token_key, 32);
  in.secret_bytes = 31;
  assert_int_equal(rn_topo_of_config(&cfg, &in, &c), RN_ERR_CONFIG);
}

static void only_what_a_start_changes_is_ignored(void **state) {
  (void)state;
  struct rn_topo a = describe("port:\n  interface: eth0\n", 1),
                 b = describe("port:\n  interface: eth0\n", 2);
  assert_true(rn_topo_starts_same(&a, &b));
  b = describe("port:\n  interface: eth0\nquic: {max_idle_timeout: 31s}\n", 2);
  assert_true(rn_topo_starts_same(&a, &b)); /* it can change while the data plane runs */
  static const char *const others[] = { "  listen_port: 8081\n", "lcores: {count: 2}\n" };
  for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
    char text[128];
    snprintf(text, sizeof(text), "port:\n  interface: eth0\n%s", others[i]);
    b = describe(text, 2);
    assert_false(rn_topo_starts_same(&a, &b));
  }
  b = describe("port:\n  interface: eth0\n", 2);
  b.cid.key[0] ^= 1;
  assert_false(rn_topo_starts_same(&a, &b));
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(defaults_are_complete),
    cmocka_unit_test(the_description_agrees_with_the_mandate),
    cmocka_unit_test(extremes_are_accepted_too),
    cmocka_unit_test(missing_values_are_computed),
    cmocka_unit_test(a_data_plane_does_not_see_what_only_control_uses),
    cmocka_unit_test(keys_follow_from_the_secret_alone),
    cmocka_unit_test(only_what_a_start_changes_is_ignored),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
