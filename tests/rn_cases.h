/* tests/rn_cases.h: the main function of a unit test whose cases are defined with TEST or
 * TEST_WITH. They run in the order of the file, and each gets cmocka's `void **state`. An argument
 * chooses cases by a pattern. */
#pragma once
#include "rn_test.h"

/* A case has the place of its line, because constructors run in any order. cmocka skips gaps. */
static struct CMUnitTest cases_by_line[1000];

#define TEST(name) TEST_WITH(name, NULL, NULL)
#define TEST_WITH(name, setup, teardown)                                                           \
  static void name(void **state);                                                                  \
  __attribute__((constructor)) static void add_##name(void) {                                      \
    _Static_assert(__LINE__ < sizeof(cases_by_line) / sizeof(*cases_by_line), "split this file");  \
    cases_by_line[__LINE__] = (struct CMUnitTest){ #name, name, setup, teardown, NULL };           \
  }                                                                                                \
  static void name(void **state __attribute__((unused)))

int main(int argc, char **argv) {
  if (argc > 1)
    cmocka_set_test_filter(argv[1]);
  return cmocka_run_group_tests_name("tests", cases_by_line, NULL, NULL);
}
