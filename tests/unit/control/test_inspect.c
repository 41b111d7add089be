/* tests/unit/control/test_inspect.c: what an operator is shown of a data plane that may be
 * compromised. */
#include "fake_node.h"

#include <unistd.h>

#include "control/admin/inspect.h"

static struct fake_node f;

/* The data plane claims that its count of recorded calls has the highest possible value. */
static void calls_are_listed_up_to_the_highest_number(void **state) {
  (void)state;
  struct rn_trace t = { .method = "echo", .method_bytes = 4 };
  size_t len;
  fake_node_init(&f);
  atomic_store(&f.pages[0].traces.written, UINT64_MAX - 2);
  rn_trace_put(&f.pages[0].traces, &t);
  rn_trace_put(&f.pages[0].traces, &t);
  alarm(10); /* ends the test if the list has no end */
  char *json = rn_inspect_traces_json(&f.node, NULL, 0, 5, &len);
  alarm(0);
  assert_non_null(json);
  assert_non_null(strstr(json, "\"written\":[18446744073709551615,0]"));
  const char *first = strstr(json, "\"number\":18446744073709551614,");
  assert_non_null(first);
  assert_non_null(strstr(first, "\"number\":18446744073709551615,"));
  free(json);
}

/* Turns are sorted by their length, across all lcores. A part of the loop that belongs to a module
 * is shown by the module's name. */
static void longest_turns_come_first(void **state) {
  (void)state;
  const struct rn_turn turns[] = {
    { .at_ns = 1, .took_ns = 10, .part_ns = { [RN_TURN_TX] = 10 }, .module = "apps" },
    { .at_ns = 1, .took_ns = 30, .part_ns = { [RN_TURN_MODULES] = 20 }, .module = "apps" },
    { .at_ns = 1, .took_ns = 20, .part_ns = { [RN_TURN_CONTROL] = 20 }, .module = "a\033b" },
  };
  size_t len;
  fake_node_init(&f);
  rn_turn_put(&f.pages[0].turns, 0, &turns[0]);
  rn_turn_put(&f.pages[1].turns, 5, &turns[1]);
  rn_turn_put(&f.pages[0].turns, 7, &turns[2]);
  char *json = rn_inspect_turns_json(&f.node, &len);
  assert_non_null(json);
  const char *first = strstr(json, "{\"lcore\":1,");
  assert_non_null(first);
  const char *second = strstr(first, "\"took_ns\":20,");
  assert_non_null(second);
  assert_non_null(strstr(first, "\"mostly\":\"apps\""));
  assert_non_null(strstr(second, "\"mostly\":\"a?b\""));
  assert_non_null(strstr(second, "\"mostly\":\"tx\""));
  free(json);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(calls_are_listed_up_to_the_highest_number),
    cmocka_unit_test(longest_turns_come_first),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
