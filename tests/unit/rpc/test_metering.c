/* The meters of forwarded methods, and errors by their code. */
#include "rn_cases.h"

#include <stdio.h>
#include <string.h>

#include "rpc/metering.h"

static struct rn_meters table;
static struct rn_metering m;

static uint16_t meter_of(const char *method, uint16_t route_idx) {
  return rn_metering_forwarded(&m, method, strlen(method), route_idx);
}

TEST(forwarded_methods_get_meters_up_to_the_limit) {
  char name[RN_METERING_NAME_BYTES + 2] = "";
  struct rn_meter_copy copy;
  (void)state;
  rn_metering_init(&m, table.of, RN_METERS);
  const uint16_t route = rn_metering_find(&m, RN_METER_FORWARDED, "Shop.*");
  memset(name, 'x', sizeof(name) - 1);
  rn_metering_learn(&m, name, strlen(name));
  assert_int_equal(meter_of(name, route), route);
  for (uint32_t i = 0; i < RN_METERING_LEARNT + 10; i++) {
    /* Most of these differ only where the hash does not look. */
    snprintf(name, sizeof(name), i % 8 == 0 ? "S.%u" : "Shop.method_%03u_of_many", i);
    assert_int_equal(meter_of(name, route), route);
    rn_metering_learn(&m, name, strlen(name));
    rn_metering_learn(&m, name, strlen(name));
    assert_true(rn_meter_read(&table.of[meter_of(name, route)], &copy));
    assert_string_equal(copy.label.name, i < RN_METERING_LEARNT ? name : "Shop.*");
  }
  assert_int_not_equal(rn_metering_find(&m, RN_METER_UNARY, "local"), RN_METER_OTHER);
}

static bool is_new(void *ctx, const char *method, size_t len) {
  (void)len;
  return ctx != NULL || method[0] == 'n';
}

static void learn_all(const char *prefix, uint32_t count) {
  char name[32];
  for (uint32_t i = 0; i < count; i++)
    rn_metering_learn(&m, name, (size_t)snprintf(name, sizeof(name), "%s%u", prefix, i));
}

TEST(methods_that_no_worker_serves_give_way) {
  memset(&table, 0, sizeof(table));
  rn_metering_init(&m, table.of, RN_METERS);
  learn_all("old", 10);
  rn_metering_sweep(&m, 1, is_new, NULL);
  const uint16_t idx = meter_of("old0", 0);
  assert_int_not_equal(idx, 0); /* there is room, so its errors are counted on */
  learn_all("old", RN_METERING_LEARNT);
  rn_metering_sweep(&m, 1, is_new, NULL);
  learn_all("new", RN_METERING_LEARNT - 1);
  assert_true(meter_of("old0", 0) == 0 && meter_of("new126", 0) != 0);
  learn_all("old", 1);
  assert_int_equal(meter_of("old0", 0), idx); /* it comes back with its counts */
}

TEST(methods_without_calls_give_way_if_workers_do_not_tell_theirs) {
  memset(&table, 0, sizeof(table));
  rn_metering_init(&m, table.of, RN_METERS);
  learn_all("old", RN_METERING_LEARNT);
  rn_metering_sweep(&m, 1, is_new, &m);
  rn_meter_begin(&table.of[meter_of("old7", 0)]);
  rn_metering_sweep(&m, RN_METERING_UNUSED_NS, is_new, &m);
  assert_int_equal(m.learnt_count, RN_METERING_LEARNT);
  rn_metering_sweep(&m, RN_METERING_UNUSED_NS + 1, is_new, &m);
  assert_true(m.learnt_count == 1 && meter_of("old7", 0) != 0);
}

TEST(a_released_meter_is_reused_after_its_last_call) {
  struct rn_meter_copy copy;
  memset(&table, 0, sizeof(table));
  rn_metering_init(&m, table.of, 2);
  const uint16_t idx = rn_metering_find(&m, RN_METER_UNARY, "old");
  rn_meter_begin(&table.of[idx]);
  rn_metering_release(&m, idx);
  assert_int_equal(rn_metering_find(&m, RN_METER_UNARY, "new"), RN_METER_OTHER);
  rn_meter_end(&table.of[idx]);
  assert_int_equal(rn_metering_find(&m, RN_METER_UNARY, "new"), idx);
  assert_true(rn_meter_read(&table.of[idx], &copy) && copy.calls == 0);
  assert_string_equal(copy.label.name, "new");
}

TEST(failures_are_apart_from_other_errors) {
  static struct rn_meter meter;
  const struct rn_meter_label label = rn_meter_label(RN_METER_UNARY, "get", 3);
  const uint32_t not_found = 5, unavailable = 14, unknown = 2;
  struct rn_meter_copy copy, sum = { 0 };
  (void)state;
  rn_meter_set(&meter, &label);
  for (int i = 0; i < 3; i++)
    rn_meter_code(&meter, not_found);
  rn_meter_code(&meter, unavailable);
  rn_meter_code(&meter, 99);
  assert_true(rn_meter_read(&meter, &copy));
  rn_meter_merge(&sum, &copy);
  rn_meter_merge(&sum, &copy);
  assert_true(sum.errors == 10 && sum.failures == 4);
  assert_true(sum.codes[not_found] == 6 && sum.codes[unavailable] == 2 && sum.codes[unknown] == 2);
}
