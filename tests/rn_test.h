/* tests/rn_test.h: cmocka with the headers it asks for, and what our tests share. */
#pragma once
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* True if the name matches one of the patterns, which stand on a line each. */
static inline bool rn_test_matches(const char *patterns, const char *name) {
  for (const char *at = patterns; *at != '\0'; at += *at == '\n') {
    char pattern[256];
    size_t len = strcspn(at, "\n");
    snprintf(pattern, sizeof(pattern), "%.*s", (int)len, at);
    if (fnmatch(pattern, name, 0) == 0)
      return true;
    at += len;
  }
  return false;
}

/* Runs a group as cmocka does, but only the cases that RPCNET_CASES chooses, if that is set. The
 * others are listed, so that tools/test can offer them when no case matches. */
static inline int rn_test_run_group(const char *group, const struct CMUnitTest *tests, size_t count,
                                    CMFixtureFunction setup, CMFixtureFunction teardown) {
  const char *patterns = getenv("RPCNET_CASES");
  if (patterns == NULL || *patterns == '\0')
    return _cmocka_run_group_tests(group, tests, count, setup, teardown);

  struct CMUnitTest *chosen = calloc(count, sizeof(*chosen));
  if (chosen == NULL)
    abort();
  size_t n = 0;
  for (size_t i = 0; i < count; i++) {
    if (tests[i].name != NULL && rn_test_matches(patterns, tests[i].name))
      chosen[n++] = tests[i];
    else if (tests[i].name != NULL)
      printf("[ LEFT OUT ] %s\n", tests[i].name);
  }
  int failed = n == 0 ? 0 : _cmocka_run_group_tests(group, chosen, n, setup, teardown);
  free(chosen);
  return failed;
}
/* All of cmocka's macros that run a group expand to this name. */
#define _cmocka_run_group_tests rn_test_run_group /* NOLINT(bugprone-reserved-identifier) */

/* Turns hex digits into bytes; asserts that hex is well formed and fits cap.
 * Returns the byte count. */
static inline size_t rn_test_unhex(const char *hex, uint8_t *out, size_t cap) {
  size_t n = strlen(hex) / 2;
  assert_int_equal(strlen(hex) % 2, 0);
  assert_true(n <= cap);
  for (size_t i = 0; i < n; i++) {
    unsigned int byte;
    assert_int_equal(sscanf(hex + 2 * i, "%2x", &byte), 1);
    out[i] = (uint8_t)byte;
  }
  return n;
}
