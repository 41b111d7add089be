/* The limits of the meters of methods and of workers, and a reader of a table that is garbage.
 * tests/system/watching.py compares the counts with real calls. */
#include "rn_test.h"

#include "../cluster/balance/some.h"
#include "dataplane/serve/worker_meters.h"
#include "rpc/metering.h"

static struct rn_meters table;
static struct rn_worker_meters workers;
static struct some lcore;

static int start(void **state) {
  const struct rn_bal_config cfg = rn_bal_defaults(&rn_bal_round_robin);
  (void)state;
  memset(&table, 0, sizeof(table));
  rn_worker_meters_init(&workers, &table);
  some_start(&lcore, &cfg, 1, 1);
  return 0;
}

static int stop(void **state) {
  (void)state;
  some_stop(&lcore);
  return 0;
}

static struct rn_meter_copy copy_of(uint16_t idx) {
  struct rn_meter_copy copy;
  assert_true(rn_meter_read(&table.of[idx], &copy));
  return copy;
}

static void a_name_keeps_its_meter_and_the_257th_is_other(void **state) {
  static struct rn_metering m;
  char name[16];
  (void)state;
  rn_metering_init(&m, table.of, RN_METERS);
  for (uint32_t round = 0; round < 2; round++) {
    for (uint32_t i = 1; i <= 256; i++) {
      snprintf(name, sizeof(name), "m%u", i);
      assert_int_equal(rn_metering_find(&m, RN_METER_UNARY, name), i);
    }
  }
  assert_int_equal(m.refused, 0);
  assert_int_equal(rn_metering_find(&m, RN_METER_STREAM, "m1"), RN_METER_OTHER);
  assert_int_equal(m.refused, 1);
  assert_string_equal(copy_of(RN_METER_OTHER).label.name, "other");
  assert_string_equal(copy_of(256).label.name, "m256");
}

static void calls_of_one_turn_get_its_time(void **state) {
  static struct rn_metering m;
  (void)state;
  rn_metering_init(&m, table.of, RN_METERS);
  const uint16_t a = rn_metering_find(&m, RN_METER_UNARY, "a");
  for (uint32_t i = 0; i < 4; i++)
    rn_meter_begin(&table.of[a]);
  for (uint32_t i = 0; i < 3; i++)
    rn_metering_at_once(&m, a);
  rn_metering_at_once(&m, RN_METER_OTHER);
  assert_int_equal(rn_metering_sent(&m, 500), 4);
  assert_int_equal(rn_metering_sent(&m, 900), 0);
  assert_int_equal(copy_of(a).latency.sum_ns, 1500);
  assert_int_equal(copy_of(a).in_flight, 1);
}

static void garbage_is_read_as_a_printable_name_or_not_at_all(void **state) {
  struct rn_meter_label label = { .kind = RN_METER_KIND_COUNT };
  struct rn_meter_copy copy;
  (void)state;
  rn_meter_set(&table.of[0], &label);
  assert_false(rn_meter_read(&table.of[0], &copy));
  label.kind = RN_METER_UNARY;
  memset(label.name, '\033', sizeof(label.name));
  rn_meter_set(&table.of[0], &label);
  rn_meter_end(&table.of[0]);
  assert_int_equal(strspn(copy_of(0).label.name, "?"), RN_METER_NAME_BYTES - 1);
  assert_int_equal(copy_of(0).in_flight, 0);
  table.of[0].seq = 1; /* its writer has died in the middle */
  assert_false(rn_meter_read(&table.of[0], &copy));
}

static uint32_t first_present;
static bool from_first(struct rn_bal_spec *s, uint32_t i) { return (void)s, i >= first_present; }

/* The workers first..end-1 are there. */
static void workers_are(uint32_t first, uint32_t end) {
  first_present = first;
  some_adopt(&lcore, end, 0, from_first);
  rn_worker_meters_assign(&workers, &lcore.b, 1);
}

static uint16_t begin_at(uint32_t i) {
  char id[16];
  const struct rn_bal_spec spec = some_spec(i, id);
  return rn_worker_meters_begin(&workers, &spec.worker);
}

static void a_worker_that_comes_back_has_its_counts(void **state) {
  (void)state;
  workers_are(0, 2);
  const uint16_t idx = begin_at(0);
  rn_worker_meters_end(&workers, idx, 1000);
  workers_are(1, 50);
  workers_are(0, 50);
  assert_int_equal(begin_at(0), idx);
  assert_int_equal(table.of[idx].begun, 2);
}

static void passing_workers_touch_only_a_part_of_the_table(void **state) {
  (void)state;
  for (uint32_t i = 0; i < 200; i++)
    workers_are(i, i + 1);
  assert_int_equal(workers.workers[66].key, 0);
}

static void a_new_worker_gets_a_meter_only_from_one_that_is_gone_and_idle(void **state) {
  (void)state;
  workers_are(0, 256);
  const uint16_t idx = begin_at(0);
  workers_are(0, 257);
  assert_int_equal(begin_at(256), RN_METER_OTHER);
  workers_are(1, 257);
  assert_int_equal(begin_at(256), RN_METER_OTHER); /* w0 still has a call */
  rn_worker_meters_end(&workers, idx, 1000);
  workers_are(1, 257);
  assert_int_equal(begin_at(256), idx);
  assert_int_equal(table.of[idx].begun, 1);
  assert_string_equal(workers.workers[idx].label.name, "w256");
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(a_name_keeps_its_meter_and_the_257th_is_other, start, stop),
    cmocka_unit_test_setup_teardown(calls_of_one_turn_get_its_time, start, stop),
    cmocka_unit_test_setup_teardown(garbage_is_read_as_a_printable_name_or_not_at_all, start, stop),
    cmocka_unit_test_setup_teardown(a_worker_that_comes_back_has_its_counts, start, stop),
    cmocka_unit_test_setup_teardown(passing_workers_touch_only_a_part_of_the_table, start, stop),
    cmocka_unit_test_setup_teardown(a_new_worker_gets_a_meter_only_from_one_that_is_gone_and_idle,
                                    start, stop),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
