/* tests/unit/util/test_target.c */
#include "rn_test.h"
#include "util/target.h"

static void names_and_addresses_are_read(void **state) {
  (void)state;
  static const char *const cases[][3] = {
    /* text, name, as it is written back */
    { "node-1:81", "node-1", "node-1:81" },
    { "a_b.3com.Example.", "a_b.3com.Example.", "a_b.3com.Example.:80" },
    { "192.0.2.1", "", "192.0.2.1:80" },
    { "192.0.2.1:65535", "", "192.0.2.1:65535" },
    { "2001:db8::1", "", "[2001:db8::1]:80" },
    { "[2001:db8::1]", "", "[2001:db8::1]:80" },
    { "[::1]:81", "", "[::1]:81" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char text[RN_TARGET_TEXT_BYTES];
    struct rn_target t;
    assert_null(rn_target_parse(cases[i][0], strlen(cases[i][0]), 80, &t));
    assert_string_equal(t.name, cases[i][1]);
    assert_string_equal(rn_target_text(&t, text), cases[i][2]);
  }
}

static void mistakes_are_named(void **state) {
  (void)state;
  static const char *const cases[][2] = {
    { "", "neither" },
    { ":80", "neither" },
    { "192.0.2.300:1", "neither" },
    { "a..b:1", "neither" },
    { "-a:1", "neither" },
    { "a b:1", "neither" },
    { "[a]:1", "neither" },
    { "[::1:1", "neither" },
    { "[192.0.2.1]:1", "neither" },
    { "[", "neither" },
    { "[]:1", "neither" },
    { ".:1", "neither" },
    { "[[::1]:2]:1", "neither" },
    { "udp://a:1", "neither" },
    { "a", "port is missing" },
    { "::1", "port is missing" },
    { "a:0", "1 to 65535" },
    { "a:65536", "1 to 65535" },
    { "a:4294967297", "1 to 65535" },
    { "a:", "1 to 65535" },
    { "a:http", "1 to 65535" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    struct rn_target t = { .name = "before" };
    const char *wrong = rn_target_parse(cases[i][0], strlen(cases[i][0]), 0, &t);
    if (wrong == NULL || strstr(wrong, cases[i][1]) == NULL)
      fail_msg("%s: %s", cases[i][0], wrong != NULL ? wrong : "accepted");
    assert_string_equal(t.name, "before");
  }
}

/* RFC 1035, 2.3.4 */
static void labels_and_names_have_their_limits(void **state) {
  (void)state;
  char text[300];
  struct rn_target t;
  memset(text, 'a', sizeof(text));
  assert_null(rn_target_parse(text, 63, 1, &t));
  assert_non_null(rn_target_parse(text, 64, 1, &t));
  for (size_t i = 60; i < sizeof(text); i += 60)
    text[i] = '.';
  assert_null(rn_target_parse(text, 253, 1, &t));
  assert_non_null(rn_target_parse(text, 254, 1, &t));
  assert_non_null(rn_target_parse(text, sizeof(text), 1, &t));
  assert_non_null(rn_target_parse("a\0b", 3, 1, &t));
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(names_and_addresses_are_read),
    cmocka_unit_test(mistakes_are_named),
    cmocka_unit_test(labels_and_names_have_their_limits),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
