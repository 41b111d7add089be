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
