/* Keys and values of lib/schema/deprecated_keys.def keep working, with a warning. */
#include "rn_cases.h"

#include "tests/unit/control/config_case.h"

#include "util/err.h"

#define TLS_CA "tls: {cert: a.crt, key: a.key, ca: ca.crt}\n"
#define DIGITS "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(numbers_of_users_and_groups_give_the_users) {
  static const char *const cases[][4] = {
    { "control_uid: 7, control_gid: 8", "7:8", "rpcnet-dataplane", "node.control_gid" },
    { "control_uid: 7, dataplane_gid: 9", "7:59801", "59802:9", "node.control_uid" },
    { "dataplane_uid: keep, dataplane_gid: keep", "rpcnet-control", "keep", "node.dataplane_uid" },
    { "control_user: a, dataplane_uid: 4294967294", "a", "4294967294:59802", "node.dataplane_uid" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    struct config_case c;
    char text[256];
    snprintf(text, sizeof(text), "node: {%s}\n" CONFIG_PORT CONFIG_TLS, cases[i][0]);
    config_load_good(&c, text);
    assert_string_equal(c.cfg.node.control_user, cases[i][1]);
    assert_string_equal(c.cfg.node.dataplane_user, cases[i][2]);
    config_expect_warning(&c, RN_CONFIG_DEPRECATED, 1, cases[i][3], "_user: UID:GID, or keep");
    config_done(&c);
  }
}

TEST(wrong_uses_are_refused) {
  config_one_error("node: {control_uid: keep}\n" CONFIG_PORT CONFIG_TLS, RN_CONFIG_CONTRADICTION, 1,
                   21, "node.control_uid", "keep goes for control_uid and control_gid together");
  config_one_error("node: {control_uid: 0}\n" CONFIG_PORT CONFIG_TLS, RN_CONFIG_VALUE, 1, 21,
                   "node.control_uid", "too small");
  config_one_error("node: {control_uid: 7, control_user: a}\n" CONFIG_PORT CONFIG_TLS,
                   RN_CONFIG_CONTRADICTION, 1, 21, "node.control_uid", "control_user in line 1");
  config_one_error("cluster: {allowed_certs: [" DIGITS "], peers: ['dns:a']}\n" CONFIG_PORT TLS_CA,
                   RN_CONFIG_CONTRADICTION, 1, 26, "cluster.allowed_certs", "peers in line 1");
  config_one_error("cluster: {allowed_certs: [" DIGITS "]}\n" CONFIG_PORT CONFIG_TLS,
                   RN_CONFIG_CONTRADICTION, 1, 26, "cluster.peers", "needs tls.ca");
}

TEST(allowed_certs_limit_who_may_gossip_but_not_whom_the_node_dials) {
  struct config_case c;
  config_load_good(&c,
                   "cluster: {enabled: true, allowed_certs: [" DIGITS "]}\n" CONFIG_PORT TLS_CA);
  assert_int_equal(c.cfg.cluster.peers_count, 1);
  assert_string_equal(c.cfg.cluster.peers[0], "sha256:" DIGITS);
  assert_false(c.cfg.cluster.dial_only_peers);
  config_expect_warning(&c, RN_CONFIG_DEPRECATED, 1, "cluster.allowed_certs", "cluster.peers");
  config_done(&c);
  config_one_error(
      "cluster: {enabled: true, peers: ['dns:a'], dial_only_peers: false}\n" CONFIG_PORT TLS_CA,
      RN_CONFIG_CONTRADICTION, 3, 36, "cluster.ca", "could pass for a node");
}

TEST(values_of_wider_ranges_count_as_the_nearest) {
  struct config_case c;
  config_load_good(&c,
                   "node: {server_id: 0}\nlimits: {request_buffer: 4GiB}\n"
                   "rpc: {max_request_bytes: 2GiB, max_item_bytes: 1025MiB,\n"
                   "  methods: [{name: echo, max_request_bytes: 2G}]}\n" CONFIG_PORT CONFIG_TLS);
  assert_int_equal(c.cfg.node.server_id, 0);
  assert_int_equal(c.cfg.rpc.max_request_bytes, 1 << 30);
  assert_int_equal(c.cfg.rpc.max_item_bytes, 1 << 30);
  assert_int_equal(c.cfg.rpc.methods[0].max_request_bytes, 1 << 30);
  config_expect_warning(&c, RN_CONFIG_DEPRECATED, 1, "node.server_id", "write auto");
  config_expect_warning(&c, RN_CONFIG_DEPRECATED, 3, "rpc.max_request_bytes", "write 1GiB");
  config_done(&c);
  config_one_error("rpc: {max_item_bytes: 2049MiB}\n" CONFIG_PORT CONFIG_TLS, RN_CONFIG_VALUE, 1,
                   23, "rpc.max_item_bytes", "too large");
}
