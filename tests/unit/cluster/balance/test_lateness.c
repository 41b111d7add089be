/* Workers that are hung, and workers that are only busy. Each worker runs one job at a time, in the
 * order of arrival, and refuses nothing. Time advances in steps of 1 ms. */
#include "rn_cases.h"

#include "some.h"
#include "util/rng.h"

#define MS       UINT64_C(1000000)
#define WORKERS  4u
#define OPEN_MAX 4096u
#define SEEDS    3u

#define EACH_STRATEGY(s) for (enum rn_strategy s = 0; (s) < RN_STRATEGY_COUNT; (s)++)

struct open_call {
  struct rn_bal_ticket t;
  uint64_t end_ns;
  bool answered;
};

static struct farm {
  struct some s;
  struct rn_rng rng;
  uint64_t now_ns, job_ns, deadline_ns;
  enum rn_bal_outcome silence; /* how a call without an answer ends */
  bool parallel;               /* the workers run any number of jobs at a time */
  bool stubborn;               /* they also run jobs whose callers have gone */
  uint32_t hangs[WORKERS];     /* percent of a worker's calls */
  uint32_t keys;               /* different hash keys; 0: any number */
  uint64_t free_ns[WORKERS];
  uint32_t got[WORKERS], calls, failed;
  struct open_call open[OPEN_MAX];
  uint32_t open_count;
} f;

static void start(enum rn_strategy strategy, uint32_t workers, uint64_t seed, uint64_t job_ms,
                  uint64_t deadline_ms) {
  const struct rn_bal_config cfg = rn_bal_defaults(rn_bal_strategies[strategy]);
  f = (struct farm){ .now_ns = SECOND,
                     .job_ns = job_ms * MS,
                     .deadline_ns = deadline_ms * MS,
                     .silence = seed % 2 == 0 ? RN_BAL_LATE : RN_BAL_GIVEN_UP };
  some_start(&f.s, &cfg, workers, seed);
  rn_rng_init(&f.rng, seed + 99);
}

static void stop(void) {
  assert_int_equal(rn_bal_check(f.s.b), RN_OK);
  some_stop(&f.s);
}

static uint64_t ejections(void) { return rn_bal_stats(f.s.b)->ejected; }

static uint32_t pick(struct rn_bal_ticket *t) {
  const struct rn_bal_ask ask = { .now_ns = f.now_ns,
                                  .affinity = f.keys != 0
                                                  ? some_key((uint32_t)rn_rng_below(&f.rng, f.keys))
                                                  : rn_rng_next(&f.rng),
                                  .method = "work",
                                  .method_bytes = 4 };
  const uint32_t worker = some_pick(&f.s, &ask, t);
  assert_in_range(worker, 0, WORKERS - 1);
  return worker;
}

static void pick_first_worker(struct rn_bal_ticket *t) {
  for (uint32_t i = 0; pick(t) != 0; i++) {
    assert_in_range(i, 0, WORKERS);
    rn_bal_done(f.s.b, t, RN_BAL_CANCELLED, f.now_ns);
  }
}

static void end(struct rn_bal_ticket *t, bool answered) {
  if (answered)
    rn_bal_replied(f.s.b, t, RN_BAL_RESULT, f.now_ns);
  rn_bal_done(f.s.b, t, answered ? RN_BAL_GOOD : f.silence, f.now_ns);
}

static void call(void) {
  assert_true(f.open_count < OPEN_MAX);
  struct open_call *o = &f.open[f.open_count++];
  const uint32_t w = pick(&o->t);
  const uint64_t begin_ns = f.free_ns[w] > f.now_ns ? f.free_ns[w] : f.now_ns;
  const uint64_t until_ns = f.now_ns + f.deadline_ns;
  if (!f.parallel && (f.stubborn || begin_ns < until_ns))
    f.free_ns[w] = begin_ns + f.job_ns;
  o->answered = begin_ns + f.job_ns <= until_ns && rn_rng_below(&f.rng, 100) >= f.hangs[w];
  o->end_ns = o->answered ? begin_ns + f.job_ns : until_ns;
  f.got[w]++;
  f.calls++;
  f.failed += !o->answered;
}

/* The counts are those of this run alone. */
static void run(uint32_t ms, uint32_t per_s) {
  memset(f.got, 0, sizeof(f.got));
  f.calls = f.failed = 0;
  for (uint32_t n = 0; n < ms; n++) {
    f.now_ns += MS;
    for (uint32_t i = f.open_count; i-- > 0;) {
      if (f.open[i].end_ns > f.now_ns)
        continue;
      end(&f.open[i].t, f.open[i].answered);
      f.open[i] = f.open[--f.open_count];
    }
    if (rn_rng_below(&f.rng, 1000) < per_s)
      call();
  }
}

/* ---- hung workers ---- */

TEST(a_hung_worker_is_ejected_at_any_deadline_and_comes_back) {
  static const uint32_t times_ms[][2] = {
    { 1, 2 }, { 1, 30 }, { 25, 30 }, { 20, 2000 }, { 400, 500 }
  };
  EACH_STRATEGY(s) {
    for (uint32_t i = 0; i < 10; i++) {
      start(s, 2 + i % 3, i, times_ms[i / 2][0], times_ms[i / 2][1]);
      f.parallel = true;
      f.hangs[0] = 100;
      run(4000, 200);
      run(6000, 200);
      assert_in_range(f.failed, 0, f.calls / 50);
      f.hangs[0] = 0;
      run(20000, 20);
      run(2000, 200);
      assert_in_range(f.got[0], f.calls / 10, f.calls);
      stop();
    }
  }
}

TEST(several_hung_workers_and_half_hung_ones_are_ejected) {
  static const uint32_t hangs[][WORKERS] = { { 100, 100 }, { 100, 100, 100 }, { 60 } };
  for (uint32_t i = 0; i < 6 * SEEDS; i++) {
    start(i % 2 == 0 ? RN_STRATEGY_round_robin : RN_STRATEGY_random, WORKERS, i, 1, 100);
    memcpy(f.hangs, hangs[i % 3], sizeof(f.hangs));
    run(5000, 200);
    run(20000, 200);
    assert_in_range(f.failed, 0, f.calls / 25);
    stop();
  }
}

TEST(a_worker_that_hangs_in_a_surge_is_ejected_after_it) {
  start(RN_STRATEGY_round_robin, WORKERS, 0, 25, 500);
  run(2000, 480);
  f.hangs[0] = 100;
  run(20000, 480);
  run(23000, 80);
  run(5000, 80);
  assert_in_range(f.failed, 0, 2);
  stop();
}

TEST(a_hung_worker_with_few_hash_keys_is_ejected) {
  start(RN_STRATEGY_consistent_hash, 3, 0, 1, 30);
  f.keys = 8;
  f.hangs[0] = 100;
  run(2000, 200);
  assert_int_equal(ejections(), 1);
  stop();
}

TEST(a_probe_that_never_ends_does_not_keep_a_worker_out) {
  struct rn_bal_ticket probe;
  start(RN_STRATEGY_round_robin, 3, 0, 1, 30);
  f.hangs[0] = 100;
  run(1000, 200);
  run(5000, 0);
  pick_first_worker(&probe);
  f.hangs[0] = 0;
  run(29000, 20);
  assert_int_equal(f.got[0], 0);
  run(3000, 20);
  assert_int_equal(rn_bal_stats(f.s.b)->readmitted, 1);
  stop();
}

/* The first worker leaves some calls unanswered, and is full from then on. pinned: its calls wait
 * in vain, and do not go elsewhere. Returns whether it is ejected. */
static bool is_ejected_when_full(uint32_t unanswered, bool pinned, bool has_job) {
  struct rn_bal_ticket job, t;
  start(RN_STRATEGY_round_robin, 3, 0, 1, 10);
  if (has_job)
    pick_first_worker(&job);
  for (uint32_t i = 0; i < 3000; i++) {
    const bool full = pick(&t) == 0, silent = full && i < 3 * unanswered;
    f.now_ns += silent ? 10 * MS : MS;
    if (!full || silent)
      end(&t, !silent);
    else if (pinned)
      rn_bal_starved(f.s.b, &t, f.now_ns - 10 * MS, f.now_ns);
    else
      rn_bal_done(f.s.b, &t, RN_BAL_CANCELLED, f.now_ns);
  }
  const bool ejected = ejections() > 0;
  stop();
  return ejected;
}

TEST(a_full_worker_is_ejected_only_if_it_seems_to_hang) {
  assert_true(is_ejected_when_full(8, false, false));
  assert_true(is_ejected_when_full(0, true, false));
  assert_false(is_ejected_when_full(2, false, false));
  assert_false(is_ejected_when_full(8, false, true));
  assert_false(is_ejected_when_full(0, true, true));
}

/* ---- busy workers ---- */

/* The workers can serve 160 calls a second. */
TEST(a_surge_ejects_no_worker) {
  static const uint32_t rates[] = { 240, 480, 1000 };
  EACH_STRATEGY(s) {
    for (uint32_t i = 0; i < 4 * SEEDS; i++) {
      start(s, WORKERS, i, 25, 500);
      f.stubborn = i >= 3 * SEEDS;
      run(2000, 112);
      run(3000, rates[f.stubborn ? 0 : i % 3]);
      run(f.stubborn ? 20000 : 3000, 112);
      run(5000, 112);
      assert_int_equal(ejections(), 0);
      assert_in_range(f.failed, 0, f.calls / 20);
      stop();
    }
  }
}

/* Its calls would overload the next worker. */
TEST(a_worker_whose_queue_grows_for_a_while_is_not_ejected) {
  start(RN_STRATEGY_round_robin, WORKERS, 0, 25, 500);
  f.stubborn = true;
  for (uint32_t i = 0; i < 30; i++) { /* other callers load it too */
    f.free_ns[0] = (f.free_ns[0] > f.now_ns ? f.free_ns[0] : f.now_ns) + 75 * MS;
    run(100, 112);
  }
  run(10000, 112);
  assert_true(f.failed > 30);
  assert_int_equal(ejections(), 0);
  stop();
}

/* They have waited in a queue, or are the second try of a hedge. */
TEST(calls_with_too_little_time_do_not_count) {
  start(RN_STRATEGY_round_robin, 3, 0, 20, 1000);
  for (uint32_t i = 0; i < 200; i++) {
    struct rn_bal_ticket t[3];
    pick_first_worker(&t[0]);
    pick(&t[1]);
    pick(&t[2]);
    f.now_ns += 15 * MS;
    end(&t[0], false);
    f.now_ns += 5 * MS;
    end(&t[1], true);
    end(&t[2], true);
  }
  assert_int_equal(ejections(), 0);
  stop();
}

TEST(long_jobs_that_time_out_at_one_worker_do_not_eject_it) {
  struct rn_bal_ticket jobs[40];
  start(RN_STRATEGY_round_robin, 3, 0, 1, 1000);
  for (uint32_t i = 0; i < 40; i++)
    pick_first_worker(&jobs[i]);
  run(10000, 50);
  for (uint32_t i = 0; i < 40; i++) {
    end(&jobs[i], false);
    run(20, 100);
  }
  assert_int_equal(ejections(), 0);
  stop();
}

TEST(a_short_pause_ejects_no_worker) {
  start(RN_STRATEGY_round_robin, 3, 1, 1, 5);
  f.free_ns[0] = f.now_ns + 200 * MS;
  run(2000, 1000);
  assert_in_range(f.failed, 50, 100);
  assert_int_equal(ejections(), 0);
  stop();
}

/* Until the job ends, nothing tells this worker from a hung one. */
TEST(a_worker_that_a_long_job_has_blocked_is_back_when_the_job_ends) {
  struct rn_bal_ticket job;
  start(RN_STRATEGY_round_robin, 3, 0, 1, 100);
  pick_first_worker(&job);
  f.free_ns[0] = f.now_ns + 7000 * MS;
  run(7000, 100);
  end(&job, true);
  run(500, 100);
  assert_in_range(f.got[0], f.calls / 4, f.calls);
  stop();
}
