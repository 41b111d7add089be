#include "tools/ctl/doctor/redact.h"

#include "rn_test.h"

static void assert_becomes(const char *text, size_t most_bytes, bool hide, const char *wanted) {
  char *copy = strdup(text), *got = NULL;
  size_t len;
  FILE *out = open_memstream(&got, &len);
  rn_doctor_redact(out, copy, most_bytes, hide);
  assert_int_equal(fclose(out), 0);
  assert_string_equal(got, wanted);
  free(got);
  free(copy);
}

static void hides_addresses_wherever_they_stand(void **state) {
  (void)state;
  assert_becomes(
      "192.0.2.17:443 a:198.51.100.7. [2001:db8::1f]:80 ::ffff:192.0.2.1 fe80::1%eth0", 999, true,
      "xxx.x.x.xx:443 a:xxx.xx.xxx.x. [xxxx:xxx::xx]:80 ::xxxx:xxx.x.x.x xxxx::x%eth0\n");
  assert_becomes("192.0.2.17", 999, false, "192.0.2.17\n");
}

static void keeps_times_numbers_and_names_of_connections(void **state) {
  (void)state;
  assert_becomes("12:04:31 0.12.3 1.25 face\n\nb\n", 999, true, "12:04:31 0.12.3 1.25 face\n\nb\n");
}

static void cuts_at_a_line_and_says_how_much_is_left_out(void **state) {
  (void)state;
  assert_becomes("abc\ndef\n", 8, false, "abc\ndef\n");
  assert_becomes("abc\ndef\n", 7, false, "abc\n(4 more bytes are left out)\n");
}

static void masks_control_characters(void **state) {
  (void)state;
  assert_becomes("a\033[2J", 999, false, "a?[2J\n");
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(hides_addresses_wherever_they_stand),
    cmocka_unit_test(keeps_times_numbers_and_names_of_connections),
    cmocka_unit_test(cuts_at_a_line_and_says_how_much_is_left_out),
    cmocka_unit_test(masks_control_characters),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
