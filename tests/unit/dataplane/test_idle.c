/* tests/unit/dataplane/test_idle.c: a simulated lcore waits for work that comes after given gaps.
 * Its costs are compared with those of two fixed rules: never sleep, and always sleep at once. */
#include "dataplane/idle.h"
#include "rn_test.h"
#include "util/rng.h"

#define US      UINT64_C(1000)
#define MS      UINT64_C(1000000)
#define LOOK_NS 200u /* one poll that finds no work */
#define WORK_NS (5 * US)

struct sim {
  struct rn_idle idle;
  uint64_t now_ns;
  uint64_t late_ns, cpu_ns; /* what this machine needs for a wake */
  uint64_t yield_ns;        /* more than about 1 us: another process runs */
  uint64_t look_ns;
  uint64_t awake_ns, wakes, yields; /* so far */
  uint64_t gaps, gaps_ns;
};

static void sim_init(struct sim *s, uint64_t late_ns, uint64_t cpu_ns) {
  *s = (struct sim){
    .now_ns = 1000 * MS, .late_ns = late_ns, .cpu_ns = cpu_ns, .yield_ns = US, .look_ns = LOOK_NS
  };
  rn_idle_init(&s->idle, s->now_ns);
  for (int i = 0; i < 100; i++)
    rn_idle_measured(&s->idle, late_ns, cpu_ns);
}

static void wait_awake(struct sim *s, enum rn_idle_way how) {
  const uint64_t took_ns = how == RN_IDLE_YIELD ? s->yield_ns : s->look_ns;
  s->now_ns += took_ns;
  s->yields += how == RN_IDLE_YIELD;
  rn_idle_waited(&s->idle, how, s->now_ns, took_ns);
}

/* The next work comes after gap_ns. */
static void run(struct sim *s, uint64_t gap_ns) {
  const uint64_t start_ns = s->now_ns, at_ns = start_ns + gap_ns;
  enum rn_idle_way how = RN_IDLE_POLL;
  while (s->now_ns < at_ns && how != RN_IDLE_SLEEP) {
    how = rn_idle_choose(&s->idle, s->now_ns);
    if (how != RN_IDLE_SLEEP)
      wait_awake(s, how);
  }
  s->awake_ns += (s->now_ns < at_ns ? s->now_ns : at_ns) - start_ns;
  if (how == RN_IDLE_SLEEP) {
    s->now_ns = at_ns + s->late_ns;
    s->wakes++;
    rn_idle_waited(&s->idle, how, s->now_ns, s->now_ns - start_ns);
  }
  s->gaps++;
  s->gaps_ns += gap_ns;
  rn_idle_worked(&s->idle, s->now_ns, s->now_ns + WORK_NS);
  s->now_ns += WORK_NS;
}

static void run_many(struct sim *s, uint64_t gap_ns, int count) {
  for (int i = 0; i < count; i++)
    run(s, gap_ns);
}

static uint64_t wake_ns(const struct sim *s) { return s->late_ns + s->cpu_ns; }
static uint64_t spent_ns(const struct sim *s) { return s->awake_ns + s->wakes * wake_ns(s); }

/* What the better of the two fixed rules spends. */
static uint64_t fixed_ns(const struct sim *s) {
  const uint64_t asleep_ns = s->gaps * wake_ns(s);
  return s->gaps_ns < asleep_ns ? s->gaps_ns : asleep_ns;
}

/* Checks the promise of dataplane/idle.h, with a margin because each simulated poll takes time. */
static void assert_promise(const struct sim *s) {
  assert_true(spent_ns(s) <= fixed_ns(s) * 22 / 10 + 10 * wake_ns(s) + s->gaps * s->look_ns);
}

/* ---- traffic ---- */

static void steady_fast_traffic_finds_the_lcore_awake(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  run_many(&s, 4 * US, 10000);
  assert_int_equal(s.wakes, 0);
  assert_int_equal(s.yields, 0);
  assert_promise(&s);
}

static void steady_slow_traffic_finds_the_lcore_asleep(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  run_many(&s, 150 * US, 1000);
  assert_int_equal(s.wakes, 1000);
  /* The lcore learns within a few gaps, and then sleeps at once. */
  assert_true(s.awake_ns < 10 * wake_ns(&s));
  assert_promise(&s);
}

/* Work comes in bursts. Polling pays off in the short gaps of a burst, but not between bursts. */
static void bursts_cost_one_wake_each(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  for (int i = 0; i < 500; i++) {
    run_many(&s, 2 * US, 20);
    run(&s, 2 * MS);
  }
  assert_in_range(s.wakes, 500, 520);
  /* The cost is far below that of either fixed rule. The minimum is 40 us awake and one wake for
   * each of the 500 bursts. */
  assert_true(spent_ns(&s) < 500 * (40 * US + wake_ns(&s)) * 13 / 10);
  assert_true(spent_ns(&s) < fixed_ns(&s) / 3);
}

static void changes_are_learned_within_some_gaps(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  for (int i = 0; i < 20; i++) {
    run_many(&s, 300 * US, 200);
    uint64_t wakes = s.wakes;
    run_many(&s, 3 * US, 200);
    assert_true(s.wakes - wakes < 40);
  }
  assert_promise(&s);
}

static void random_traffic_keeps_the_promise(void **state) {
  (void)state;
  struct rn_rng rng;
  rn_rng_init(&rng, 1);
  for (int round = 0; round < 300; round++) {
    struct sim s;
    sim_init(&s, (1 + rn_rng_below(&rng, 60)) * US, (1 + rn_rng_below(&rng, 60)) * US);
    for (int phase = 0; phase < 10; phase++) {
      const uint64_t short_ns = 1 + rn_rng_below(&rng, 30 * US), share = rn_rng_below(&rng, 101);
      const uint64_t long_ns = 1 + rn_rng_below(&rng, 500 * US), count = rn_rng_below(&rng, 300);
      for (uint64_t i = 0; i < count; i++)
        run(&s, 1 + rn_rng_below(&rng, rn_rng_below(&rng, 100) < share ? short_ns : long_ns));
      assert_promise(&s);
    }
  }
}

/* The worst case. If the lcore sleeps at once, work comes at once. If the lcore polls first, work
 * comes just after it has stopped polling. */
static void malicious_traffic_keeps_the_promise(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  for (int i = 0; i < 100000; i++)
    run(&s, s.idle.patience_ns == 0 ? 1 : s.idle.patience_ns + 2 * US);
  assert_promise(&s);
}

static void lcores_learn_each_for_itself(void **state) {
  (void)state;
  struct sim fast, slow;
  sim_init(&fast, 12 * US, 15 * US);
  sim_init(&slow, 12 * US, 15 * US);
  for (int i = 0; i < 1000; i++) {
    run(&fast, 4 * US);
    run(&slow, 400 * US);
  }
  assert_int_equal(fast.wakes, 0);
  assert_int_equal(slow.idle.patience_ns, 0);
}

/* ---- machines ---- */

static void dear_wakes_make_patient(void **state) {
  (void)state;
  struct sim cheap, dear;
  sim_init(&cheap, 2 * US, 2 * US);
  sim_init(&dear, 60 * US, 20 * US);
  run_many(&cheap, 40 * US, 1000);
  run_many(&dear, 40 * US, 1000);
  assert_int_equal(cheap.wakes, 1000);
  assert_int_equal(cheap.idle.patience_ns, 0);
  assert_in_range(dear.wakes, 0, 1); /* one wake before the lcore has learned */
}

static void few_extreme_measurements_do_not_matter(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  for (int i = 0; i < 1000; i++)
    rn_idle_measured(&s.idle, i % 10 == 0 ? 5 * MS : 12 * US, 15 * US);
  assert_in_range(rn_idle_wake_ns(&s.idle), 22 * US, 34 * US);
  /* Not even if all wakes are slow: the cost of a wake has a limit. */
  for (int i = 0; i < 1000; i++)
    rn_idle_measured(&s.idle, 5 * MS, 5 * MS);
  assert_true(rn_idle_wake_ns(&s.idle) <= RN_IDLE_MEASURE_NS);
}

static void measures_often_at_first_then_seldom(void **state) {
  (void)state;
  struct rn_idle idle;
  uint64_t now_ns = 1000 * MS, count = 0;
  rn_idle_init(&idle, now_ns);
  for (; now_ns < 3000 * MS; now_ns += MS) {
    if (!rn_idle_measures(&idle, now_ns))
      continue;
    rn_idle_measured(&idle, 50 * US, 5 * US);
    count++;
  }
  assert_in_range(count, 30, 40);
  assert_in_range(rn_idle_wake_ns(&idle), 48 * US, 64 * US);
}

/* ---- cores ---- */

/* Another process runs whenever the lcore yields. The lcore then yields from the start and sleeps
 * sooner, because the other process is waiting for the core. */
static void shared_core_is_offered_to_others(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  run_many(&s, 20 * US, 100);
  assert_int_equal(s.wakes, 0);
  s.yield_ns = 50 * US;
  run(&s, 20 * US);
  assert_int_equal(rn_idle_choose(&s.idle, s.now_ns), RN_IDLE_YIELD);
  run_many(&s, 20 * US, 100);
  assert_true(s.idle.patience_ns <= wake_ns(&s) / 2);
  /* The lcore has the core to itself again. */
  s.yield_ns = US;
  run_many(&s, 5 * US, 2000);
  assert_int_equal(rn_idle_choose(&s.idle, s.now_ns), RN_IDLE_POLL);
}

/* Processes of other containers do not run when the lcore yields. The kernel preempts the lcore for
 * them. */
static void core_that_was_taken_is_shared(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  run_many(&s, 3 * US, 100);
  s.look_ns = 3 * MS;
  run(&s, 3 * US);
  s.look_ns = LOOK_NS;
  assert_int_equal(rn_idle_choose(&s.idle, s.now_ns), RN_IDLE_YIELD);
  run_many(&s, 20 * US, 100);
  assert_true(s.idle.patience_ns <= wake_ns(&s) / 2);
}

/* Each yield gives a whole time slice to a program that never waits. */
static void busy_program_gets_one_yield_a_second(void **state) {
  (void)state;
  struct sim s;
  sim_init(&s, 12 * US, 15 * US);
  s.yield_ns = 3 * MS;
  const uint64_t start_ns = s.now_ns;
  while (s.now_ns - start_ns < 5000 * MS)
    run(&s, 12 * US);
  assert_in_range(s.yields, 1, 5);
  /* The program has ended. Shorter yields cost nothing, so the lcore offers its core again. */
  s.yield_ns = US;
  s.now_ns += 1000 * MS;
  rn_idle_worked(&s.idle, s.now_ns, s.now_ns);
  s.yields = 0;
  run_many(&s, 12 * US, 1000);
  assert_true(s.yields > 500);
}

static void naps_begin_late_and_stay_short(void **state) {
  (void)state;
  const uint64_t ms = 1000000;
  struct rn_idle s;
  rn_idle_init(&s, 0);
  assert_int_equal(rn_idle_nap_ns(&s, 9 * ms), 0);
  assert_int_equal(rn_idle_nap_ns(&s, 20 * ms), 200000);
  assert_int_equal(rn_idle_nap_ns(&s, 5000 * ms), 500000);
  rn_idle_worked(&s, 5000 * ms, 5000 * ms);
  assert_int_equal(rn_idle_nap_ns(&s, 5001 * ms), 0);
}

static unsigned int hand_overs(struct rn_idle *s, bool answered) {
  unsigned int count = 0;
  for (unsigned int i = 0; i < 1000; i++) {
    if (!rn_idle_hands_over(s))
      continue;
    rn_idle_handed_over(s, answered);
    count++;
  }
  return count;
}

static void core_is_handed_over_only_while_that_brings_answers(void **state) {
  (void)state;
  struct rn_idle s;
  rn_idle_init(&s, 0);
  assert_int_equal(hand_overs(&s, true), 1000);
  assert_in_range(hand_overs(&s, false), 4, 12);
  assert_in_range(hand_overs(&s, true), 1000 - 255, 1000);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(naps_begin_late_and_stay_short),
    cmocka_unit_test(steady_fast_traffic_finds_the_lcore_awake),
    cmocka_unit_test(steady_slow_traffic_finds_the_lcore_asleep),
    cmocka_unit_test(bursts_cost_one_wake_each),
    cmocka_unit_test(changes_are_learned_within_some_gaps),
    cmocka_unit_test(random_traffic_keeps_the_promise),
    cmocka_unit_test(malicious_traffic_keeps_the_promise),
    cmocka_unit_test(lcores_learn_each_for_itself),
    cmocka_unit_test(dear_wakes_make_patient),
    cmocka_unit_test(few_extreme_measurements_do_not_matter),
    cmocka_unit_test(measures_often_at_first_then_seldom),
    cmocka_unit_test(shared_core_is_offered_to_others),
    cmocka_unit_test(core_that_was_taken_is_shared),
    cmocka_unit_test(busy_program_gets_one_yield_a_second),
    cmocka_unit_test(core_is_handed_over_only_while_that_brings_answers),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
