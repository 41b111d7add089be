/* tests/sim/test_balance.c: strategies with simulated workers, one of which may be slow. Figures:
 * bench/micro/balance_farm. */
#include "rn_test.h"

#include "harness/farm.h"

#define SEEDS 3u

static struct farm_result run(const struct rn_bal_strategy *strategy, double slow, double load,
                              uint32_t lcores, uint64_t seed) {
  struct farm_config cfg = farm_defaults(strategy);
  cfg.slow = slow;
  cfg.load = load;
  cfg.lcores = lcores;
  cfg.seed = seed;
  cfg.seconds = 10;
  return farm_run(&cfg);
}

static void the_same_seed_gives_the_same_figures(void **state) {
  (void)state;
  for (uint32_t i = 0; i < RN_STRATEGY_COUNT; i++) {
    struct farm_result a = run(rn_bal_strategies[i], 5, 0.5, 2, 9);
    struct farm_result b = run(rn_bal_strategies[i], 5, 0.5, 2, 9);
    assert_memory_equal(&a, &b, sizeof(a));
  }
}

/* The slow worker gets a fifth of the calls. At a fifth of the speed that is more than it can do,
 * although the others have capacity left. */
static void round_robin_piles_up_calls_at_a_slow_worker(void **state) {
  (void)state;
  for (uint64_t seed = 1; seed <= SEEDS; seed++) {
    struct farm_result r = run(&rn_bal_round_robin, 5, 0.8, 1, seed);
    assert_true(r.answered_per_s < 0.9 * r.offered_per_s);
    assert_true(r.p99_ms > 1000);
  }
}

static void a_slow_worker_gets_what_it_can_do(void **state) {
  (void)state;
  const struct rn_bal_strategy *const strategies[] = { &rn_bal_least_connections, &rn_bal_p2c_ewma,
                                                       &rn_bal_consistent_hash_bounded };
  for (uint64_t seed = 1; seed <= SEEDS; seed++)
    for (uint32_t i = 0; i < 3; i++)
      for (uint32_t lcores = 1; lcores <= 4; lcores *= 4)
        for (double load = 0.2; load < 0.95; load += 0.15) {
          struct farm_result r = run(strategies[i], 5, load, lcores, seed);
          if (r.answered_per_s < 0.99 * r.offered_per_s || r.p99_ms > (i < 2 ? 50 : 100))
            fail_msg("seed=%u %s load %.2f lcores %u: %.0f of %.0f/s, p99 %.1f ms", (unsigned)seed,
                     rn_bal_strategy_name(strategies[i]), load, lcores, r.answered_per_s,
                     r.offered_per_s, r.p99_ms);
        }
}

/* The other strategies cost nothing when all workers are equally fast. */
static void no_strategy_is_much_worse_than_round_robin_with_equal_workers(void **state) {
  (void)state;
  for (uint64_t seed = 1; seed <= SEEDS; seed++) {
    double usual_ms = run(&rn_bal_round_robin, 1, 0.8, 1, seed).p99_ms;
    assert_true(run(&rn_bal_least_connections, 1, 0.8, 1, seed).p99_ms < usual_ms);
    assert_true(run(&rn_bal_p2c_ewma, 1, 0.8, 1, seed).p99_ms < usual_ms);
  }
}

/* Sixteen directors, and 20 workers of which half are slow. */
static struct farm_config directors(void) {
  struct farm_config cfg = farm_defaults(NULL);
  cfg.directors = 16;
  cfg.workers = 20;
  cfg.slow_workers = 10;
  cfg.slow = 3;
  cfg.load = 0.8;
  cfg.seconds = 2;
  return cfg;
}

static double mean_p99_ms(struct farm_config cfg, const struct rn_bal_strategy *strategy) {
  double sum = 0;
  cfg.strategy = strategy;
  for (cfg.seed = 1; cfg.seed <= SEEDS; cfg.seed++)
    sum += farm_run(&cfg).p99_ms;
  return sum / SEEDS;
}

static void least_load_shortens_the_tail_of_16_directors(void **state) {
  (void)state;
  const double ms = mean_p99_ms(directors(), &rn_bal_least_load);
  assert_true(ms < 0.6 * mean_p99_ms(directors(), &rn_bal_p2c_ewma));
  assert_true(ms < 0.4 * mean_p99_ms(directors(), &rn_bal_least_connections));
}

static void load_reports_reveal_the_bursts_of_other_callers(void **state) {
  (void)state;
  struct farm_config cfg = directors();
  cfg.burst = 20;
  cfg.load = 0.9;
  const double ms = mean_p99_ms(cfg, &rn_bal_least_load);
  cfg.mute = true;
  const double without_ms = mean_p99_ms(cfg, &rn_bal_least_load);
  assert_true(ms < 0.95 * without_ms);
  assert_true(without_ms < mean_p99_ms(cfg, &rn_bal_p2c_ewma));
}

/* Ten workers without load reports, as Rust workers are, and 50,000 calls in small bursts. */
static struct farm_config in_bursts(uint64_t service_ns, double load) {
  struct farm_config cfg = farm_defaults(&rn_bal_least_connections);
  cfg.workers = 10;
  cfg.mute = true;
  cfg.batch = 64;
  cfg.together = 4;
  cfg.service_ns = service_ns;
  cfg.load = load;
  cfg.seconds = 5e-6 * (double)service_ns / load;
  return cfg;
}

static void jobs_get_no_batches_however_long_they_queue(void **state) {
  (void)state;
  struct farm_config cfg = in_bursts(100000000, 0.95);
  assert_true(farm_run(&cfg).batched_share == 0);
  cfg.threads = 8;
  cfg.seconds /= 8;
  assert_true(farm_run(&cfg).batched_share == 0);
}

static void batches_keep_slow_calls_out_of_the_p99(void **state) {
  (void)state;
  struct farm_config misses = in_bursts(5000, 0.02), turns_slow = misses;
  misses.miss_one_in = 1000;
  misses.miss_ns = 5000000;
  assert_true(farm_run(&misses).p99_ms < 0.25);
  turns_slow.slow = 1000;
  turns_slow.slow_from_ns = 500000000;
  assert_true(farm_run(&turns_slow).p99_ms < 0.25);
}

static void batches_relieve_a_core_that_wakes_saturate(void **state) {
  (void)state;
  struct farm_config cfg = in_bursts(3000, 0.012);
  cfg.wake_ns = 150000;
  const struct farm_result r = farm_run(&cfg);
  cfg.batch = 1;
  assert_true(r.p50_ms < 0.6 * farm_run(&cfg).p50_ms);
}

static void batches_do_not_feed_on_their_own_delay(void **state) {
  (void)state;
  struct farm_config cfg = in_bursts(200000, 0.8);
  cfg.in_rounds = true;
  const double ms = farm_run(&cfg).p99_ms;
  cfg.batch = 1;
  assert_true(ms < farm_run(&cfg).p99_ms + 1.5);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(the_same_seed_gives_the_same_figures),
    cmocka_unit_test(round_robin_piles_up_calls_at_a_slow_worker),
    cmocka_unit_test(a_slow_worker_gets_what_it_can_do),
    cmocka_unit_test(no_strategy_is_much_worse_than_round_robin_with_equal_workers),
    cmocka_unit_test(least_load_shortens_the_tail_of_16_directors),
    cmocka_unit_test(load_reports_reveal_the_bursts_of_other_callers),
    cmocka_unit_test(jobs_get_no_batches_however_long_they_queue),
    cmocka_unit_test(batches_keep_slow_calls_out_of_the_p99),
    cmocka_unit_test(batches_relieve_a_core_that_wakes_saturate),
    cmocka_unit_test(batches_do_not_feed_on_their_own_delay),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
