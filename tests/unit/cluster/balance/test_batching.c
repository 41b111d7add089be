/* Rule 7 of balance.h, and the counts of other lcores. */
#include "rn_cases.h"

#include "some.h"
#include "wait/queueing.h"

#define US      UINT64_C(1000)
#define WORKERS 4U
#define BURST   16U
#define LONGEST 64U

static struct some lcores[2];
static struct some *const s = &lcores[0];
static uint64_t now_ns;

static int begin(void **state) {
  struct rn_bal_config cfg = rn_bal_defaults(&rn_bal_least_connections);
  void *shared = some_sums(2, SOME_SLOTS);
  (void)state;
  cfg.batch = LONGEST;
  for (uint32_t i = 0; i < 2; i++) {
    some_on(&lcores[i], shared, 2, i, &cfg, i);
    some_adopt(&lcores[i], WORKERS, 0, NULL);
  }
  now_ns = 100 * SECOND;
  return 0;
}

static int end(void **state) {
  const int err = rn_bal_check(s->b) + rn_load_check(s->load);
  (void)state;
  some_end(&lcores[1]);
  some_stop(s);
  return err;
}

static uint32_t pick(struct some *at, const char *method, struct rn_bal_ticket *t) {
  const struct rn_bal_ask ask = { .now_ns = now_ns,
                                  .method = method,
                                  .method_bytes = (uint16_t)strlen(method) };
  return some_pick(at, &ask, t);
}

/* When the worker answers the nth call that it has got in a turn, from 1. */
typedef uint64_t timing(uint32_t worker, uint32_t nth);

static uint64_t quickly(uint32_t worker, uint32_t nth) { return (void)worker, (50 + nth) * US; }

/* A turn with `count` calls. got[w] counts those of each worker. Returns the largest of these. */
static uint32_t turn(const char *method, uint32_t count, timing *took, uint32_t got[WORKERS]) {
  struct rn_bal_ticket t[WORKERS * LONGEST];
  uint64_t took_ns[WORKERS * LONGEST], longest_ns = 0;
  uint32_t most = 0;
  memset(got, 0, WORKERS * sizeof(*got));
  for (uint32_t i = 0; i < count; i++) {
    const uint32_t w = pick(s, method, &t[i]);
    took_ns[i] = took(w, ++got[w]);
    most = got[w] > most ? got[w] : most;
  }
  for (uint32_t i = 0; i < count; i++) {
    rn_bal_done(s->b, &t[i], RN_BAL_GOOD, now_ns + took_ns[i]);
    longest_ns = took_ns[i] > longest_ns ? took_ns[i] : longest_ns;
  }
  now_ns += longest_ns + 200 * US;
  return most;
}

/* Many turns of BURST calls. Returns the most calls that a worker got in one of them. */
static uint32_t teach(const char *method, timing *took) {
  uint32_t got[WORKERS], most = 0;
  for (uint32_t i = 0; i < 1000; i++) {
    const uint32_t n = turn(method, BURST, took, got);
    most = n > most ? n : most;
  }
  return most;
}

TEST_WITH(quick_calls_of_a_turn_go_to_one_worker_and_workers_take_turns, begin, end) {
  uint32_t got[WORKERS], all[WORKERS] = { 0 };
  assert_int_equal(turn("quick", BURST, quickly, got), BURST / WORKERS);
  teach("quick", quickly);
  for (uint32_t i = 0; i < WORKERS; i++) {
    assert_int_equal(turn("quick", BURST, quickly, got), BURST);
    for (uint32_t w = 0; w < WORKERS; w++)
      all[w] += got[w];
  }
  for (uint32_t w = 0; w < WORKERS; w++)
    assert_int_equal(all[w], BURST);
  assert_int_equal(turn("quick", WORKERS * BURST, quickly, got), BURST);
  assert_int_equal(turn("other", BURST, quickly, got), BURST / WORKERS);
  now_ns += RN_BATCH_STALE_NS;
  assert_int_equal(turn("quick", BURST, quickly, got), BURST / WORKERS);
}

TEST_WITH(the_configuration_limits_a_batch, begin, end) {
  struct rn_bal_config cfg = rn_bal_defaults(&rn_bal_least_connections);
  uint32_t got[WORKERS];
  teach("quick", quickly);
  cfg.batch = 8;
  assert_int_equal(rn_bal_configure(s->b, &cfg), RN_OK);
  assert_int_equal(turn("quick", BURST, quickly, got), 8);
  cfg.strategy = &rn_bal_round_robin;
  assert_int_equal(rn_bal_configure(s->b, &cfg), RN_OK);
  assert_int_equal(turn("quick", BURST, quickly, got), BURST / WORKERS);
}

static uint64_t one_by_one(uint32_t worker, uint32_t nth) { return (void)worker, 600 * US * nth; }
static uint64_t side_by_side(uint32_t worker, uint32_t nth) {
  return (void)worker, (void)nth, 3000 * US;
}
static uint64_t one_in_50_slowly(uint32_t worker, uint32_t nth) {
  static uint32_t calls[WORKERS];
  return ++calls[worker] % 50 == 0 ? 13000 * US : quickly(worker, nth);
}

TEST_WITH(methods_that_take_time_get_no_batches, begin, end) {
  timing *const all[] = { one_by_one, side_by_side, one_in_50_slowly };
  const char *const names[] = { "a", "b", "c" };
  for (uint32_t i = 0; i < 3; i++)
    assert_int_equal(teach(names[i], all[i]), BURST / WORKERS);
  assert_int_equal(rn_bal_stats(s->b)->batched, 0);
}

static uint64_t first_slowly(uint32_t worker, uint32_t nth) {
  return worker == 0 ? 20000 * US : quickly(worker, nth);
}

TEST_WITH(a_worker_that_becomes_slow_gets_no_more_batches, begin, end) {
  uint32_t got[WORKERS] = { 0 };
  teach("quick", quickly);
  while (got[0] == 0)
    turn("quick", BURST, first_slowly, got);
  for (uint32_t i = 0; i < 300; i++) { /* through the pause, and beyond it */
    turn("quick", BURST, first_slowly, got);
    assert_in_range(got[0], 0, BURST / WORKERS);
  }
}

/* A turn whose first call blocks its worker for 200 ms. Returns the calls that it held up. */
static uint32_t turn_with_a_miss(enum rn_bal_outcome outcome) {
  struct rn_bal_ticket t[BURST];
  uint32_t at[BURST], behind = 0;
  for (uint32_t i = 0; i < BURST; i++)
    at[i] = pick(s, "quick", &t[i]);
  for (uint32_t i = 1; i < BURST; i++)
    if (at[i] != at[0])
      rn_bal_done(s->b, &t[i], RN_BAL_GOOD, now_ns + 50 * US);
  now_ns += 200000 * US;
  for (uint32_t i = 0; i < BURST; i++) {
    if (at[i] == at[0]) {
      rn_bal_done(s->b, &t[i], outcome, now_ns);
      behind += i > 0;
    }
  }
  return behind;
}

/* Makes quick calls. Returns how many of them followed another. */
static uint64_t batched_of(uint32_t calls) {
  const uint64_t before = rn_bal_stats(s->b)->batched;
  uint32_t got[WORKERS];
  for (uint32_t i = 0; i < calls; i += BURST)
    turn("quick", BURST, quickly, got);
  return rn_bal_stats(s->b)->batched - before;
}

static void expect_one_batch_held_up(enum rn_bal_outcome outcome) {
  teach("quick", quickly);
  assert_int_equal(turn_with_a_miss(outcome), BURST - 1);
  for (uint32_t gap = 1000; gap < RN_BATCH_PAUSE_MOST; gap *= 3) {
    assert_int_equal(batched_of(gap), 0);
    assert_int_equal(turn_with_a_miss(outcome), BURST / WORKERS - 1);
  }
  batched_of(RN_BATCH_PAUSE_MOST + 1000);
  assert_int_equal(batched_of(BURST), BURST - 1);
}

TEST_WITH(a_method_that_is_rarely_slow_holds_up_only_one_batch, begin, end) {
  expect_one_batch_held_up(RN_BAL_GOOD);
}

TEST_WITH(slow_calls_that_are_cancelled_hold_up_only_one_batch, begin, end) {
  expect_one_batch_held_up(RN_BAL_CANCELLED);
}

TEST_WITH(other_methods_do_not_end_a_pause, begin, end) {
  uint32_t got[WORKERS];
  teach("quick", quickly);
  turn_with_a_miss(RN_BAL_GOOD);
  for (uint32_t i = 0; i < 2000; i++) { /* they take each place of the table */
    const char name[] = { (char)('0' + i % 64), (char)('0' + i / 64), 0 };
    turn(name, WORKERS, quickly, got);
  }
  assert_int_equal(batched_of(50000), 0);
}

static uint64_t all_stalled(uint32_t worker, uint32_t nth) {
  return (void)worker, (void)nth, 40000 * US;
}

TEST_WITH(stalls_of_the_machine_cost_few_batches_and_do_not_add_up, begin, end) {
  uint32_t got[WORKERS];
  teach("quick", quickly);
  for (uint32_t i = 0; i < 20; i++) {
    turn("quick", WORKERS * BURST, all_stalled, got);
    batched_of(6400);
    assert_int_equal(batched_of(BURST), BURST - 1);
  }
}

/* The first worker answers after 200 ms. Returns the calls that followed another. */
static uint64_t batched_beside_a_slow_worker(uint64_t for_ns) {
  const uint64_t before = rn_bal_stats(s->b)->batched, until_ns = now_ns + for_ns;
  struct rn_bal_ticket t[BURST];
  uint32_t at[BURST];
  for (; now_ns < until_ns; now_ns += 250 * US) {
    for (uint32_t i = 0; i < BURST; i++)
      at[i] = pick(s, "quick", &t[i]);
    for (uint32_t i = 0; i < BURST; i++) {
      t[i].begin_ns -= at[i] == 0 ? 200000 * US : 0;
      rn_bal_done(s->b, &t[i], RN_BAL_GOOD, now_ns + 50 * US);
    }
  }
  return rn_bal_stats(s->b)->batched - before;
}

TEST_WITH(a_worker_that_stays_slow_leaves_the_others_their_batches, begin, end) {
  teach("quick", quickly);
  batched_beside_a_slow_worker(6 * SECOND);
  assert_true(batched_beside_a_slow_worker(1000 * US) > 0);
}

static uint64_t first_erratically(uint32_t worker, uint32_t nth) {
  static uint32_t calls;
  if (worker != 0 || ++calls % 20 == 0)
    return quickly(worker, nth);
  return (calls % 20 == 1 ? 50000 : 3000) * US;
}

TEST_WITH(a_lucky_answer_of_a_slow_worker_begins_no_pause, begin, end) {
  teach("quick", first_erratically);
  assert_true(batched_of(2000) > 1000);
}

/* Each worker has one such call, so the strategy sees no difference between them. */
static void expect_no_batch_behind(struct some *at, const char *method, uint64_t for_ns) {
  struct rn_bal_ticket t[WORKERS];
  uint32_t got[WORKERS];
  for (uint32_t w = 0; w < WORKERS; w++, now_ns++)
    pick(at, method, &t[w]);
  now_ns += for_ns;
  assert_int_equal(turn("quick", WORKERS, quickly, got), 1);
  for (uint32_t w = 0; w < WORKERS; w++)
    rn_bal_done(at->b, &t[w], RN_BAL_GOOD, now_ns);
  now_ns += 200 * US;
}

TEST_WITH(no_batch_goes_behind_a_call_that_may_be_slow, begin, end) {
  uint32_t got[WORKERS];
  teach("quick", quickly);
  expect_no_batch_behind(s, "job", 0);
  expect_no_batch_behind(&lcores[1], "job", 200 * US);
  assert_int_equal(turn("quick", BURST, quickly, got), BURST);
  expect_no_batch_behind(s, "quick", RN_BATCH_SLOW_NS);
}

TEST_WITH(a_worker_that_turns_a_call_back_gets_no_batch, begin, end) {
  struct rn_bal_ticket t;
  uint32_t got[WORKERS];
  teach("quick", quickly);
  const uint32_t full = pick(s, "quick", &t);
  rn_bal_done(s->b, &t, RN_BAL_CANCELLED, now_ns++);
  for (uint32_t i = 0; i < 20; i++) {
    turn("quick", BURST, quickly, got);
    assert_in_range(got[full], 0, 1);
  }
}

/* ---- saturation ---- */

static uint64_t queueing_ns, handler_ns;

static uint64_t queued(uint32_t worker, uint32_t nth) {
  return quickly(worker, 0) + queueing_ns + nth * handler_ns;
}

static void saturate(uint64_t queueing_us, uint64_t handler_us) {
  uint32_t got[WORKERS];
  handler_ns = handler_us * US;
  queueing_ns = 0;
  turn("quick", BURST, queued, got);
  queueing_ns = queueing_us * US;
  for (uint32_t i = 0; i < 100; i++)
    turn("quick", WORKERS * LONGEST, queued, got);
}

/* Calls come one by one. Returns how many in a row go to the worker of the first. */
static uint32_t in_a_row(uint64_t gap_ns) {
  struct rn_bal_ticket t[LONGEST + 1];
  uint32_t count = 0;
  now_ns += RN_QUEUEING_OPEN_NS;
  const uint32_t first = pick(s, "quick", &t[0]);
  do {
    now_ns += gap_ns;
    assert_true(count < LONGEST);
  } while (pick(s, "quick", &t[++count]) == first);
  now_ns += queued(first, count);
  for (uint32_t i = 0; i <= count; i++)
    rn_bal_done(s->b, &t[i], RN_BAL_GOOD, now_ns);
  return count;
}

TEST_WITH(a_batch_takes_later_calls_only_while_calls_queue, begin, end) {
  saturate(1000, 1);
  assert_in_range(in_a_row(US), RN_BATCH_MOST + 1, LONGEST);
  assert_int_equal(in_a_row(RN_QUEUEING_OPEN_NS / 4), 5);
  teach("quick", quickly);
  assert_int_equal(in_a_row(US), 1);
}

TEST_WITH(a_long_queue_is_no_slow_method, begin, end) {
  saturate(20000, 1);
  assert_in_range(in_a_row(US), RN_QUEUEING_CALLS, LONGEST);
}

TEST_WITH(a_queue_for_handlers_that_take_time_is_no_saturation, begin, end) {
  saturate(2000, 100);
  assert_int_equal(in_a_row(US), 1);
}

TEST_WITH(a_long_path_is_no_saturation, begin, end) {
  uint32_t got[WORKERS];
  for (uint32_t i = 0; i < 100; i++)
    turn("quick", WORKERS * LONGEST, side_by_side, got);
  assert_int_equal(in_a_row(US), 1);
}

TEST_WITH(a_miss_pauses_a_saturated_method_and_a_stall_does_not, begin, end) {
  uint32_t got[WORKERS];
  saturate(2000, 1);
  turn("quick", BURST, all_stalled, got);
  assert_true(in_a_row(US) > RN_BATCH_MOST);
  turn_with_a_miss(RN_BAL_GOOD);
  assert_int_equal(in_a_row(US), 1);
}

TEST_WITH(a_worker_that_was_slow_gets_its_share_again, begin, end) {
  uint32_t got[WORKERS], first = 0;
  teach("quick", quickly);
  batched_beside_a_slow_worker(3 * SECOND);
  batched_of(2000);
  for (uint32_t i = 0; i < WORKERS; i++) {
    turn("quick", BURST, quickly, got);
    first += got[0];
  }
  assert_int_equal(first, BURST);
}

/* ---- other lcores ---- */

TEST_WITH(quick_routes_read_other_lcores_once_in_an_epoch, begin, end) {
  struct rn_bal_ticket t;
  const uint32_t epoch = rn_load_epoch(now_ns);
  assert_int_equal(rn_load_recent(s->load, 0, epoch).open_count, 0);
  for (uint32_t w = 0; w < WORKERS; w++)
    pick(&lcores[1], "job", &t);
  assert_int_equal(rn_load_recent(s->load, 0, epoch).open_count, 0);
  assert_int_equal(rn_load_recent(s->load, 0, rn_load_epoch(now_ns + 132 * US)).open_count, 1);
  for (uint32_t w = 0; w < WORKERS; w++)
    pick(&lcores[1], "job", &t);
  assert_int_equal(rn_load_recent(s->load, 0, RN_LOAD_EXACT).open_count, 2);
}

TEST_WITH(slow_routes_read_other_lcores_for_each_call, begin, end) {
  struct rn_bal_ticket t;
  uint32_t got[WORKERS];
  turn("job", 1, side_by_side, got);
  for (uint32_t i = 0; i < 200; i++)
    turn("job", WORKERS, first_slowly, got);
  for (uint32_t i = 0; i < 10 * WORKERS; i++) {
    pick(&lcores[i % 3 == 0], "job", &t);
    assert_int_equal(rn_load_sum(s->load, t.slot), 1 + i / WORKERS);
  }
}
