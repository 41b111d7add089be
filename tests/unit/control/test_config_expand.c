/* tests/unit/control/test_config_expand.c: environment variables in a configuration. */
#include "tests/unit/control/config_case.h"

#include <stdlib.h>

#include "control/config/config_expand.h"
#include "util/err.h"

static void variables_are_replaced_once(void **state) {
  (void)state;
  static const char *const cases[][2] = {
    { "${A}", "one" },          { "x${A}y${A}", "xoneyone" }, { "${EMPTY}", "" },
    { "${UNSET:-d:1}", "d:1" }, { "${EMPTY:-d}", "d" },       { "${A:-d}", "one" },
    { "${UNSET:-}", "" },       { "$${A}", "${A}" },          { "$A $ $$ }", "$A $ $$ }" },
    { "${NESTED}", "${A}" },
  };
  setenv("A", "one", 1);
  setenv("EMPTY", "", 1);
  setenv("NESTED", "${A}", 1);
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char out[RN_CONFIG_EXPANDED_BYTES];
    size_t len;
    assert_true(rn_config_expand(cases[i][0], strlen(cases[i][0]), out, &len));
    assert_string_equal(out, cases[i][1]);
    assert_int_equal(len, strlen(out));
  }
}

static void what_is_no_variable_is_refused(void **state) {
  (void)state;
  static const char *const cases[] = {
    "${", "${}", "${A", "${1}", "${A-d}", "${A B}", "${U:-${A}}"
  };
  char out[RN_CONFIG_EXPANDED_BYTES], large[RN_CONFIG_EXPANDED_BYTES / 2 + 1] = "";
  size_t len;
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    assert_false(rn_config_expand(cases[i], strlen(cases[i]), out, &len));
    assert_non_null(strstr(out, "write ${NAME}"));
  }
  setenv("LARGE", memset(large, 'x', sizeof(large) - 1), 1);
  assert_false(rn_config_expand("${LARGE}${LARGE}", 16, out, &len));
  assert_non_null(strstr(out, "too long"));
}

static void values_of_each_type_take_variables(void **state) {
  (void)state;
  struct config_case c;
  setenv("N", "7", 1);
  setenv("YAML", "a, b: [c", 1);
  config_load_good(&c, "node:\n  name: n${N}\n  drain_timeout: ${N}s\n"
                       "port: {interface: eth0, listen_port: '${N}'}\n"
                       "cluster: {seeds: ['seed-${N}:${N}'], tags: {t: '${YAML}'}}\n" CONFIG_TLS);
  assert_string_equal(c.cfg.node.name, "n7");
  assert_int_equal(c.cfg.node.drain_timeout_ns, 7000000000);
  assert_int_equal(c.cfg.port.listen_port, 7);
  assert_string_equal(c.cfg.cluster.seeds[0].name, "seed-7");
  struct rn_bin_str value;
  assert_true(rn_tags_get(&c.cfg.cluster.tags, (struct rn_bin_str){ "t", 1 }, &value));
  assert_memory_equal(value.p, "a, b: [c", 8);
  config_done(&c);
}

static void errors_name_line_and_variable(void **state) {
  (void)state;
  config_one_error(CONFIG_PORT CONFIG_TLS "node:\n  name: a-${POD_NAME}\n", RN_CONFIG_VALUE, 4, 9,
                   "node.name", "the environment variable POD_NAME is not set");
  struct config_case c;
  config_load(&c, CONFIG_PORT "node: {name: ${A}}\n" CONFIG_TLS);
  bool hinted = false;
  for (size_t i = 0; i < rn_config_errors_count(c.errs); i++)
    hinted |= strstr(rn_config_errors_get(c.errs, i)->text, "in quotes") != NULL;
  assert_true(hinted);
  config_done(&c);
  setenv("WAIT", "soon", 1);
  config_one_error(CONFIG_PORT CONFIG_TLS "node:\n  drain_timeout: ${WAIT}\n", RN_CONFIG_VALUE, 4,
                   18, "node.drain_timeout", "found \"${WAIT}\", which is \"soon\"; allowed: a");
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(variables_are_replaced_once),
    cmocka_unit_test(what_is_no_variable_is_refused),
    cmocka_unit_test(values_of_each_type_take_variables),
    cmocka_unit_test(errors_name_line_and_variable),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
