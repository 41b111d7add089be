/* tests/unit/dataplane/test_tsc.c: a counter whose real rate differs from the reported one. */
#include "dataplane/tsc.h"
#include "rn_test.h"
#include "sys/cpu.h"

#include <unistd.h>

#define MS 1000000ull
#define S  1000000000ull

/* The counter's value after ns, for a counter of hz that starts at 1e15. */
static uint64_t ticks(uint64_t hz, uint64_t ns) {
  return 1000000000000000u + (uint64_t)((unsigned __int128)ns * hz / S);
}

static int64_t error_at(struct rn_tsc *t, uint64_t hz, uint64_t ns) {
  return (int64_t)(rn_tsc_ns(t, ticks(hz, ns)) - ns);
}

static void right_rate_stays_right_for_days(void **state) {
  (void)state;
  struct rn_tsc t;
  rn_tsc_init(&t, 2600000000u, ticks(2600000000u, 0), 0);
  for (uint64_t ns = 200 * MS; ns <= 86400 * S; ns += 200 * MS)
    rn_tsc_adjust(&t, ticks(2600000000u, ns), ns);
  assert_in_range(error_at(&t, 2600000000u, 86400 * S + 100 * MS) + 10, 0, 20);
}

/* The kernel's clock does not count a sleep. The counter may, or it begins anew. */
static void after_a_jump_it_takes_the_time_of_the_kernel(void **state) {
  (void)state;
  static const int64_t jumps_ms[] = { -3600000, -150, 500, 8 * 3600000 };
  for (size_t k = 0; k < sizeof(jumps_ms) / sizeof(jumps_ms[0]); k++) {
    struct rn_tsc t;
    const uint64_t tsc = ticks(S, 100 * MS) + (uint64_t)jumps_ms[k] * MS;
    rn_tsc_init(&t, S, ticks(S, 0), 0);
    assert_false(rn_tsc_has_jumped(&t, ticks(S, 300 * MS)));
    assert_true(rn_tsc_has_jumped(&t, tsc));
    rn_tsc_adjust(&t, tsc, 100 * MS);
    assert_int_equal(rn_tsc_ns(&t, tsc + 200 * MS), 300 * MS);
  }
}

static void wrong_rate_is_corrected(void **state) {
  (void)state;
  static const uint64_t said[] = { 2600000000u, 2590000000u, 2610000000u };
  const uint64_t real = 2599123457u;
  for (size_t k = 0; k < 3; k++) {
    struct rn_tsc t;
    uint64_t ns = 5 * S;
    rn_tsc_init(&t, said[k], ticks(real, ns), ns);
    for (int i = 0; i < 10000; i++) {
      ns += 200 * MS;
      rn_tsc_adjust(&t, ticks(real, ns), ns);
      if (i > 2)
        assert_in_range(error_at(&t, real, ns + 100 * MS) + 1000, 0, 2000);
    }
  }
}

static void time_never_goes_back(void **state) {
  (void)state;
  struct rn_tsc t;
  uint64_t last = 0, ns = 0;
  const uint64_t real = 2000000000u;
  rn_tsc_init(&t, 1800000000u, ticks(real, 0), 0); /* 11 % too fast */
  for (int i = 0; i < 100; i++) {
    for (int k = 0; k < 10; k++) {
      ns += 20 * MS;
      uint64_t now = rn_tsc_ns(&t, ticks(real, ns));
      assert_true(now >= last);
      last = now;
    }
    rn_tsc_adjust(&t, ticks(real, ns), ns);
  }
  assert_in_range(error_at(&t, real, ns) + 1000, 0, 2000);
  last = rn_tsc_ns(&t, ticks(real, ns + 20 * MS));
  assert_int_equal(rn_tsc_ns(&t, ticks(real, ns + 10 * MS)),
                   last); /* another core's counter is behind */
  assert_int_equal(rn_tsc_ns(&t, ticks(real, ns - 50 * MS)),
                   last); /* even before the last correction */
}

static void far_ahead_it_goes_on_at_half_the_rate(void **state) {
  (void)state;
  struct rn_tsc t;
  const uint64_t real = 1800000000u;
  rn_tsc_init(&t, 1000000000u, ticks(real, 0), 0); /* 80 % too fast */
  rn_tsc_adjust(&t, ticks(real, 200 * MS), 200 * MS);
  uint64_t at = rn_tsc_ns(&t, ticks(real, 200 * MS)), later = rn_tsc_ns(&t, ticks(real, 300 * MS));
  assert_in_range(later - at, 49 * MS, 51 * MS);
  for (uint64_t ns = 400 * MS; ns < 3 * S; ns += 200 * MS)
    rn_tsc_adjust(&t, ticks(real, ns), ns);
  assert_in_range(error_at(&t, real, 3 * S) + 1000, 0, 2000);
}

static void lost_time_is_made_up_at_once(void **state) {
  (void)state;
  struct rn_tsc t;
  const uint64_t hz = 1000000000u;
  rn_tsc_init(&t, hz, 0, 0);
  rn_tsc_adjust(&t, 1 * S, 1 * S);
  /* An hour of sleep, during which the counter mostly stood still. */
  rn_tsc_adjust(&t, 1 * S + 200 * MS, 3600 * S);
  assert_int_equal(rn_tsc_ns(&t, 1 * S + 200 * MS), 3600 * S);
  rn_tsc_adjust(&t, 1 * S + 400 * MS, 3600 * S + 200 * MS);
  rn_tsc_adjust(&t, 1 * S + 600 * MS, 3600 * S + 400 * MS);
  uint64_t now = rn_tsc_ns(&t, 1 * S + 700 * MS);
  assert_true(now >= 3600 * S + 400 * MS);
}

static void pairs_too_close_are_ignored(void **state) {
  (void)state;
  struct rn_tsc t;
  rn_tsc_init(&t, 1000000000u, 0, 0);
  uint64_t rate = t.rate;
  rn_tsc_adjust(&t, 5 * MS, 9 * MS);
  rn_tsc_adjust(&t, 0, 100 * MS); /* the counter did not move */
  assert_int_equal(t.rate, rate);
}

/* The kernel's clock is the counter itself here. The first and the last readings are followed by
 * an interruption of 2 ms, which is at least 1,000,000 ticks. */
static unsigned readings;

uint64_t __wrap_rn_sys_now_ns(void);
uint64_t __wrap_rn_sys_now_ns(void) {
  const uint64_t tsc = rn_cpu_ticks();
  if (++readings < 3 || readings > 6)
    usleep(2000);
  return tsc;
}

static void interruptions_do_not_spoil_a_pair(void **state) {
  (void)state;
  const struct rn_tsc_pair pair = rn_tsc_read();
  assert_in_range(pair.tsc - pair.ns + 100000, 0, 200000);
}

static void two_pairs_give_the_rate(void **state) {
  (void)state;
  const uint64_t hz = 2599123000u;
  const struct rn_tsc_pair first = { ticks(hz, S), S }, soon = { ticks(hz, S + MS), S + MS };
  const struct rn_tsc_pair late = { ticks(hz, 86400 * S), 86400 * S };
  assert_int_equal(rn_tsc_hz(first, soon), hz);
  assert_int_equal(rn_tsc_hz(first, late), hz);
  assert_in_range(rn_tsc_hz(first, (struct rn_tsc_pair){ first.tsc - 1, soon.ns }), S, 10 * S);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(right_rate_stays_right_for_days),
    cmocka_unit_test(after_a_jump_it_takes_the_time_of_the_kernel),
    cmocka_unit_test(wrong_rate_is_corrected),
    cmocka_unit_test(time_never_goes_back),
    cmocka_unit_test(far_ahead_it_goes_on_at_half_the_rate),
    cmocka_unit_test(lost_time_is_made_up_at_once),
    cmocka_unit_test(pairs_too_close_are_ignored),
    cmocka_unit_test(interruptions_do_not_spoil_a_pair),
    cmocka_unit_test(two_pairs_give_the_rate),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
