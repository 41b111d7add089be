/* tests/unit/wait/test_queue.c */
#include "rn_cases.h"

#include <string.h>

#include "util/err.h"
#include "util/rng.h"
#include "wait/queue.h"

#define WAITERS 512u
#define CLIENTS (4 * RN_TURNS_CHAINS)
#define MS      UINT64_C(1000000)

static struct rn_wheel wheel;
static struct rn_queues all;
static struct rn_queue q;
static struct rn_overload times;
static struct rn_queue_entry waiters[WAITERS];
static enum rn_verdict verdicts[WAITERS];
static uint32_t made, stalled;

static bool is_held(struct rn_queue_entry *w) { return w->client == stalled; }

static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why) {
  verdicts[w - waiters] = why;
  rn_queue_leave(w);
}

static void pass(uint64_t ns) { rn_wheel_fire(&wheel, rn_wheel_now(&wheel) + ns); }

/* Jobs take 200 ms, from 100 ms up to 500 ms. */
static void begin(uint32_t limit) {
  static _Alignas(64) uint64_t memory[2 * CLIENTS];
  memset(memory, 0, sizeof(memory));
  memset(waiters, 0, sizeof(waiters));
  rn_wheel_init(&wheel, 1000 * MS);
  all = (struct rn_queues){ .wheel = &wheel, .is_held = is_held, .refuse = on_refuse };
  rn_share_init(memory,
                &(struct rn_share_config){ .total = limit, .holders = CLIENTS, .whole = true },
                &all.share);
  rn_queue_init(&q, &all);
  times =
      (struct rn_overload){ .job_ns = 200 * MS, .job_spread_ns = 50 * MS, .quick_ns = 100 * MS };
  made = 0;
  stalled = UINT32_MAX;
}

/* A call comes from the client of each letter. */
static void come(const char *clients, uint32_t key, uint64_t budget_ns) {
  for (; *clients != '\0'; clients++, made++) {
    const uint64_t now_ns = rn_wheel_now(&wheel);
    waiters[made] = (struct rn_queue_entry){ .since_ns = now_ns,
                                             .deadline_ns = budget_ns != 0 ? now_ns + budget_ns : 0,
                                             .client = (uint8_t)*clients,
                                             .caller_key = key };
    verdicts[made] = rn_queue_make_room(&q, &waiters[made]) ? RN_WAITS : RN_QUEUE_FULL;
    if (verdicts[made] == RN_WAITS)
      rn_queue_join(&q, &waiters[made], now_ns);
    pass(MS);
  }
}

static void are_served_as(const char *order) {
  for (; *order != '\0'; order++) {
    assert_ptr_equal(rn_queue_choose(&q, &times), &waiters[*order - '0']);
    rn_queue_serve(&waiters[*order - '0']);
    pass(MS);
  }
}

TEST(clients_take_turns) {
  begin(100);
  come("aaaabbc", 0, 0);
  are_served_as("0461523");
  assert_null(rn_queue_choose(&q, &times));
}

TEST(newcomers_wait_for_one_job_of_a_batch) {
  begin(100);
  come("aaaa", 1, 0);
  are_served_as("0");
  come("bc", 0, 0);
  are_served_as("4");
  come("d", 0, 0); /* the batch has waited for a whole job by now */
  are_served_as("5162");
  come("a", 2, 0);
  are_served_as("73");
}

TEST(a_quick_call_keeps_its_turn_beside_jobs_that_outlast_its_deadline) {
  begin(100);
  come("aaaaaaa", 0, 0);
  are_served_as("0");
  come("b", 0, 90 * MS);
  pass(40 * MS);
  are_served_as("71");
}

TEST(a_passed_call_lets_other_lcores_go_first_but_not_other_methods) {
  begin(100);
  come("a", 0, 1000 * MS);
  pass(600 * MS);
  assert_int_equal(rn_queue_choose(&q, &times)->turn_ns, waiters[0].deadline_ns);
  q.rival_ns = rn_wheel_now(&wheel);
  assert_int_equal(rn_queue_choose(&q, &times)->turn_ns, waiters[0].since_ns);
  pass(340 * MS);
  assert_true(rn_queue_choose(&q, &times)->turn_ns >= RN_TURN_HOPELESS_NS);
}

TEST(a_call_that_outlives_the_least_patience_gives_no_grants_back) {
  begin(100);
  times.abandoned[0] = (struct rn_abandoned){ 1000 * MS, 10000 * MS };
  times.period_ns = rn_wheel_now(&wheel);
  come("a", 0, 0);
  waiters[0].is_silent = true;
  pass(950 * MS);
  assert_true(rn_queue_choose(&q, &times)->turn_ns >= RN_TURN_HOPELESS_NS);
  pass(100 * MS);
  assert_true(rn_queue_choose(&q, &times)->turn_ns < rn_wheel_now(&wheel));
}

TEST(a_client_keeps_its_turn_if_a_call_gives_up) {
  begin(100);
  come("aba", 0, 0);
  rn_queue_leave(&waiters[0]);
  are_served_as("21");
}

TEST(a_call_that_comes_back_keeps_its_turn) {
  begin(100);
  come("abac", 0, 0);
  are_served_as("0");
  rn_queue_join(&q, &waiters[0], waiters[0].turn_ns);
  are_served_as("0132");
}

TEST(keys_divide_the_turns_of_their_client) {
  begin(100);
  come("aaa", 1, 0);
  assert_false(rn_queue_has_other(&q, &waiters[0]));
  come("a", 2, 0);
  assert_true(rn_queue_has_other(&q, &waiters[0]));
  come("abbb", 3, 0);
  are_served_as("05364712");
}

TEST(keys_beyond_the_limit_share_one_turn) {
  begin(1000);
  for (uint32_t key = 1; key <= RN_TURNS_KEYS + 10; key++)
    come("a", key, 0);
  assert_int_equal(q.turns.callers, RN_TURNS_KEYS + 1);
  while (q.count > 0)
    rn_queue_serve(rn_queue_choose(&q, &times));
  assert_int_equal(rn_queue_check(&q), RN_OK);
}

/* As behind a gateway whose clients have a connection for each request. */
TEST(newcomers_do_not_pass_the_keys_beyond_the_limit) {
  const uint32_t waiting = RN_TURNS_KEYS + 50;
  begin(1000);
  for (uint32_t key = 1; key <= waiting; key++)
    come("a", key, 0);
  for (uint32_t served = 0; served < waiting + 2; served++) {
    rn_queue_serve(rn_queue_choose(&q, &times));
    if (made < WAITERS)
      come("a", made + 1, 0);
    assert_int_equal(rn_queue_check(&q), RN_OK);
  }
  for (uint32_t i = 0; i < waiting; i++)
    assert_null(waiters[i].queue);
}

TEST(a_stalled_client_gets_no_slot_until_it_moves) {
  begin(100);
  come("aab", 0, 0);
  stalled = 'a';
  are_served_as("2");
  assert_null(rn_queue_choose(&q, &times));
  stalled = UINT32_MAX;
  are_served_as("01");
}

TEST(a_full_queue_drops_the_newest_call_of_the_largest_caller) {
  begin(12);
  come("aaaaaaaaaaaaa", 1, 0);
  come("a", 2, 0);
  come("bb", 0, 0);
  for (uint32_t i = 0; i < made; i++)
    assert_int_equal(verdicts[i], i >= 9 && i <= 12 ? RN_QUEUE_FULL : RN_WAITS);
}

TEST(a_call_that_was_passed_over_is_told_before_its_deadline) {
  begin(100);
  come("a", 0, 1000 * MS);
  pass(700 * MS);
  come("b", 0, 1000 * MS);
  are_served_as("1");
  pass(200 * MS);
  assert_int_equal(verdicts[0], RN_WAITS);
  pass(80 * MS);
  assert_int_equal(verdicts[0], RN_SHED);
}

TEST(a_call_is_not_shed_unless_another_gets_a_slot) {
  begin(100);
  come("a", 0, 1000 * MS);
  pass(995 * MS);
  are_served_as("0");
}

TEST(if_no_call_has_time_the_one_with_most_goes_first) {
  begin(100);
  come("aa", 0, 1000 * MS);
  come("a", 0, 1200 * MS);
  pass(800 * MS);
  are_served_as("201");
}

TEST(a_caller_below_its_share_keeps_its_turn_while_a_quick_job_fits) {
  begin(100);
  come("a", 0, 1000 * MS);
  come("b", 0, 900 * MS);
  come("ccccccc", 0, 0);
  pass(820 * MS);
  are_served_as("02");
}

/* Half of the clients have the same chain of the index. */
TEST(two_queues_share_an_index) {
  struct rn_queue both[2];
  struct rn_rng rng;
  begin(40);
  rn_rng_init(&rng, 1);
  rn_queue_init(&both[0], &all);
  rn_queue_init(&both[1], &all);
  for (uint32_t i = 0; i < 20000; i++, pass(5 * MS)) {
    struct rn_queue_entry *w = &waiters[rn_rng_below(&rng, 80)];
    stalled = i / 100 % 8 * RN_TURNS_CHAINS / 2;
    if (w->queue == NULL) {
      w->since_ns = rn_wheel_now(&wheel) - rn_rng_below(&rng, 100 * MS);
      w->deadline_ns = w->since_ns + rn_rng_below(&rng, 2000 * MS);
      w->client = (uint32_t)rn_rng_below(&rng, 8) * RN_TURNS_CHAINS / 2;
      w->caller_key = (uint32_t)rn_rng_below(&rng, 3);
      if (rn_queue_make_room(&both[i % 2], w))
        rn_queue_join(&both[i % 2], w, w->since_ns);
    } else if (i % 2 == 0) {
      rn_queue_leave(rn_queue_visit(w->queue));
    } else if (rn_queue_choose(w->queue, &times) != NULL) {
      rn_queue_serve(rn_queue_choose(w->queue, &times));
    }
    assert_int_equal(rn_queue_check(&both[0]) + rn_queue_check(&both[1]), RN_OK);
    assert_int_equal(both[0].count + both[1].count, all.share->used);
  }
}

TEST(a_job_above_the_deadline_is_not_planned_for) {
  begin(100);
  come("a", 0, 2000 * MS);
  times.slow_ns = 1500 * MS;
  pass(1100 * MS);
  assert_int_equal(rn_overload_prospect(&times, waiters, rn_wheel_now(&wheel)), RN_FITS_QUICK);
  times.slow_ns = 60000 * MS;
  assert_int_equal(rn_overload_prospect(&times, waiters, rn_wheel_now(&wheel)), RN_FITS_LONG);
}

static void silent_ones_come(const char *clients) {
  const uint32_t first = made;
  come(clients, 0, 0);
  for (uint32_t i = first; i < made; i++)
    waiters[i].is_silent = true;
}

TEST(while_callers_hang_up_a_new_call_goes_before_a_stale_one) {
  begin(100);
  silent_ones_come("a");
  pass(100 * MS);
  silent_ones_come("b");
  pass(900 * MS);
  silent_ones_come("c");
  assert_ptr_equal(rn_queue_choose(&q, &times), &waiters[0]);
  rn_queue_leave(&waiters[0]);
  assert_true(
      rn_overload_given_up(&times, &waiters[0], rn_wheel_now(&wheel), rn_wheel_now(&wheel)));
  are_served_as("2");
  pass(500 * MS); /* b has more patience than a */
  silent_ones_come("d");
  are_served_as("3");
  silent_ones_come("e");
  are_served_as("14");
}

/* As after a director's restart. Callers hang up after 30 s. */
TEST(a_wait_in_the_client_counts_as_age_but_gives_no_turn) {
  begin(100);
  silent_ones_come("abc");
  waiters[0].waited_ms = 29900;
  waiters[2].waited_ms = 10000;
  pass(100 * MS);
  rn_queue_leave(&waiters[0]);
  assert_true(
      rn_overload_given_up(&times, &waiters[0], rn_wheel_now(&wheel), rn_wheel_now(&wheel)));
  silent_ones_come("de");
  waiters[3].waited_ms = 29900;
  are_served_as("1243");
}

TEST(a_caller_with_a_timer_hears_before_its_deadline_that_it_has_only_waited) {
  begin(100);
  come("ab", 0, 1000 * MS);
  waiters[0].has_timer = true;
  for (uint32_t ms = 0; ms < 997; ms++)
    pass(MS);
  assert_int_equal(verdicts[0], RN_EXPIRED);
  assert_int_equal(verdicts[1], RN_WAITS);
}
