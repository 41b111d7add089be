/* tests/unit/control/test_users.c: needs the user and the group daemon, which Debian has as 1. */
#include "rn_test.h"

#include <stdio.h>

#include "control/config/users.h"
#include "util/err.h"

static struct rn_node_users users;
static char why[256];

static int find(const char *control, const char *dataplane, const char *group, bool root) {
  static struct rn_config cfg;
  snprintf(cfg.node.control_user, sizeof(cfg.node.control_user), "%s", control);
  snprintf(cfg.node.dataplane_user, sizeof(cfg.node.dataplane_user), "%s", dataplane);
  snprintf(cfg.apps.group, sizeof(cfg.apps.group), "%s", group);
  return rn_users_of_node(&cfg, root, &users, why, sizeof(why));
}

static void users_go_by_name_or_number(void **state) {
  (void)state;
  assert_int_equal(find("daemon", "7:8", "daemon", true), RN_OK);
  assert_true(users.control.uid == 1 && users.control.gid == 1 && users.apps_gid == 1);
  assert_true(users.dataplane.uid == 7 && users.dataplane.gid == 8 && users.resolve.uid != 0);
}

static void the_defaults_need_not_exist(void **state) {
  (void)state;
  assert_int_equal(find("rpcnet-control", "rpcnet-dataplane", "", true), RN_OK);
  assert_true(users.control.uid != 0 && users.dataplane.uid != 0 && users.apps_gid == 0);
}

static void users_are_kept_when_asked_or_without_root(void **state) {
  (void)state;
  assert_int_equal(find("keep", "keep", "", true), RN_OK);
  assert_memory_equal(&users, &(struct rn_node_users){ 0 }, sizeof(users));
  assert_int_equal(find("daemon", "7:8", "12", false), RN_OK);
  assert_memory_equal(&users, &(struct rn_node_users){ .apps_gid = 12 }, sizeof(users));
}

static void mistakes_name_their_key(void **state) {
  (void)state;
  static const char *const cases[][4] = {
    { "no-such", "7:8", "", "node.control_user no-such: this machine has no such user" },
    { "daemon", "7:", "", "node.dataplane_user 7:: write two numbers" },
    { "root", "7:8", "", "node.control_user root: user or group is root" },
    { "daemon", "7:0", "", "node.dataplane_user 7:0: user or group is root" },
    { "daemon", "1:8", "", "node.dataplane_user 1:8: rpcnet-control has this user too" },
    { "daemon", "7:8", "no-such", "apps.group no-such: this machine has no such group" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    assert_int_equal(find(cases[i][0], cases[i][1], cases[i][2], true), RN_ERR_CONFIG);
    assert_memory_equal(why, cases[i][3], strlen(cases[i][3]));
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(users_go_by_name_or_number),
    cmocka_unit_test(the_defaults_need_not_exist),
    cmocka_unit_test(users_are_kept_when_asked_or_without_root),
    cmocka_unit_test(mistakes_name_their_key),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
