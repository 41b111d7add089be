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
static struct rn_accounts accounts;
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

static void begin(uint32_t limit) {
  static _Alignas(64) uint64_t memory[2 * CLIENTS];
  memset(memory, 0, sizeof(memory));
  memset(waiters, 0, sizeof(waiters));
  rn_wheel_init(&wheel, 1000 * MS);
  memset(&accounts, 0, sizeof(accounts));
  all = (struct rn_queues){
    .wheel = &wheel, .accounts = &accounts, .is_held = is_held, .refuse = on_refuse
  };
  rn_share_init(memory,
                &(struct rn_share_config){ .total = limit, .holders = CLIENTS, .whole = true },
                &all.share);
  rn_queue_init(&q, &all);
  memset(&times, 0, sizeof(times));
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
      rn_queue_join(&q, &waiters[made], false);
    pass(MS);
  }
}

static void serve(struct rn_queue_entry *w) {
  rn_clock_served(w->queue->clock, w->queue->name, rn_wheel_now(&wheel));
  rn_queue_serve(w);
}

static void are_served_as(const char *order) {
  for (; *order != '\0'; order++) {
    assert_ptr_equal(rn_queue_choose(&q, &times), &waiters[*order - '0']);
    serve(&waiters[*order - '0']);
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
  come("d", 0, 0);
  are_served_as("5612");
  come("a", 2, 0);
  are_served_as("73");
}

/* The next call holds the slot for the time of its key. Returns that key. */
static uint32_t run_next(const uint64_t job_ms[]) {
  struct rn_queue_entry *w = rn_queue_choose(&q, &times);
  serve(w);
  pass(job_ms[w->caller_key] * MS);
  rn_queue_settle(&q, w, job_ms[w->caller_key] * MS, 1);
  assert_int_equal(rn_queue_check(&q), RN_OK);
  return w->caller_key;
}

TEST(a_share_counts_time_between_clients_and_between_their_keys) {
  for (uint32_t i = 0; i < 6; i++) {
    const uint64_t job_ms[] = { 0, 1000, (uint64_t[]){ 30, 300, 700 }[i / 2] };
    uint64_t held_ms[3] = { 0 };
    begin(1000);
    for (uint32_t k = 0; k < 20; k++) {
      come("a", 1, 0);
      come(i % 2 == 0 ? "aaaaaaaaaaaaaaaaaaaa" : "bbbbbbbbbbbbbbbbbbbb", 2, 0);
    }
    while (held_ms[1] < 10000) {
      const uint32_t key = run_next(job_ms);
      held_ms[key] += job_ms[key];
    }
    assert_in_range(held_ms[2], 8900, 10000);
  }
}

TEST(a_caller_with_long_jobs_takes_only_its_part_of_many_slots) {
  static const uint64_t job_ms[] = { 0, 1000, 100 };
  uint32_t got[3] = { 0 };
  begin(1000);
  for (uint32_t i = 0; i < 20; i++) {
    come("a", 1, 0);
    come("bbbbbbbbbb", 2, 0);
  }
  for (uint32_t i = 0; i < 3; i++)
    (void)run_next(job_ms);
  for (uint32_t i = 0; i < 55; i++) { /* none of these jobs ends */
    struct rn_queue_entry *w = rn_queue_choose(&q, &times);
    got[w->caller_key]++;
    serve(w);
  }
  assert_in_range(got[1], 4, 6);
}

TEST(a_caller_cannot_save_up_time) {
  static const uint64_t job_ms[] = { 0, 100, 100 };
  begin(1000);
  come("b", 2, 0);
  come("aaaaaaaaaaaaaaaaaaaa", 1, 0);
  for (uint32_t i = 0; i < 10; i++)
    (void)run_next(job_ms);
  come("bbbb", 2, 0);
  assert_in_range(run_next(job_ms) + run_next(job_ms) + run_next(job_ms), 4, 5);
}

TEST(ever_new_callers_do_not_starve_a_batch) {
  static const uint64_t job_ms[] = { 0, 100, 100 };
  uint32_t of_batch = 0;
  begin(1000);
  come("aaaaaaaaaaaaaaaaaaaa", 1, 0);
  for (char client[2] = { (char)128 }; made < 120; client[0]++) {
    come(client, 2, 0);
    of_batch += run_next(job_ms) == 1;
  }
  assert_in_range(of_batch, 4, 16);
}

/* As three shell loops that run rpcnet-call, or curl at a gateway. */
TEST(callers_that_reconnect_for_each_call_get_equal_shares) {
  static const uint64_t job_ms[] = { 100, 100 };
  uint32_t of_batch = 0;
  char client[2] = { (char)128 };
  begin(1000);
  come("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", 1, 0);
  for (uint32_t jobs = 0; jobs < 100; jobs++) {
    for (; q.turns.callers < 4; client[0]++)
      come(client, 0, 0);
    of_batch += run_next(job_ms);
  }
  assert_in_range(of_batch, 19, 26);
}

/* It makes one call at a time, as each of the others does. */
TEST(a_caller_that_keeps_its_connection_waits_no_longer_than_those_that_reconnect) {
  static const uint64_t job_ms[] = { 300, 300 };
  static const uint32_t others[] = { 3, 6, 16, 40 };
  for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
    uint32_t ahead = 0;
    begin(1000);
    bool waits = false;
    for (uint32_t client = 1000; made < 400;) {
      for (; q.count < others[i] + waits; made++) {
        waiters[made] =
            (struct rn_queue_entry){ .since_ns = rn_wheel_now(&wheel), .client = client++ };
        rn_queue_join(&q, &waiters[made], false);
      }
      if (!waits && made > 2 * others[i]) {
        come("a", 1, 0);
        waits = true;
      }
      waits &= run_next(job_ms) == 0;
      ahead = waits ? ahead + 1 : 0;
      assert_in_range(ahead, 0, others[i] + 2);
    }
  }
}

TEST(quick_jobs_between_long_ones_do_not_lower_their_price) {
  uint64_t job_ms[] = { 0, 1, 3000 }, held_ms[3] = { 0 };
  begin(1000);
  for (uint32_t i = 0; i < 20; i++) {
    come("a", 1, 0);
    come("bbbbbbbbbb", 2, 0);
  }
  while (held_ms[1] < 300000) {
    const uint32_t key = run_next(job_ms);
    held_ms[key] += job_ms[key];
    job_ms[1] = key == 1 ? 60001 - job_ms[1] : job_ms[1];
  }
  assert_in_range(held_ms[2], 170000, 300000);
}

TEST(a_new_client_does_not_pay_for_the_last_job_of_its_index) {
  static const uint64_t job_ms[] = { 0, 10, 10 };
  struct rn_queue_entry gone = { .client = 'a', .origin = 7 };
  begin(1000);
  rn_queue_join(&q, &gone, false);
  serve(&gone);
  come("bbbb", 2, 0);
  (void)run_next(job_ms);
  come("a", 1, 0);
  rn_queue_settle(&q, &gone, 60000 * MS, 1);
  assert_int_equal(run_next(job_ms), 1);
}

TEST(a_long_job_is_forgotten_when_the_queue_has_run_empty) {
  static const uint64_t job_ms[] = { 0, 60000, 10 };
  begin(1000);
  come("a", 1, 0);
  (void)run_next(job_ms);
  q.clock->began_ns = rn_wheel_now(&wheel);
  come("bbbb", 2, 0);
  come("a", 1, 0);
  assert_int_equal(run_next(job_ms), 2);
  assert_int_equal(run_next(job_ms), 1);
}

TEST(one_long_job_does_not_lock_its_caller_out) {
  uint64_t job_ms[] = { 0, 20, 300 };
  uint32_t before = 0;
  begin(1000);
  come("aaa", 1, 0);
  come("bbbbbbbbbbbbbbbbbbbb", 2, 0);
  assert_int_equal(run_next(job_ms), 1);
  job_ms[1] = 28000;
  while (run_next(job_ms) != 1)
    continue;
  while (run_next(job_ms) != 1)
    before++;
  assert_in_range(before, 1, 4);
}

TEST(among_very_many_clients_each_gets_its_turn) {
  struct rn_rng rng;
  begin(1000);
  rn_rng_init(&rng, 1);
  for (; made < WAITERS; made++) {
    waiters[made] = (struct rn_queue_entry){ .client = made / 2 };
    rn_queue_join(&q, &waiters[made], false);
  }
  for (uint32_t i = 0; i < WAITERS; i++) {
    struct rn_queue_entry *w = rn_queue_choose(&q, &times);
    assert_int_equal((w - waiters) % 2, i / (WAITERS / 2));
    serve(w);
    rn_queue_settle(&q, w, (100 + rn_rng_below(&rng, 100)) * MS, 0);
    assert_int_equal(rn_queue_check(&q), RN_OK);
  }
}

/* A job ends without its caller, who has waited and lived that long. */
static void waste(uint64_t waited_ns, uint64_t life_ns) {
  (void)rn_overload_given_up(&times, &(struct rn_queue_entry){ 0 }, waited_ns, life_ns);
}

/* Callers with a second have gone while their jobs ran. */
static void begin_overloaded(void) {
  begin(100);
  for (uint32_t i = 0; i < 4; i++)
    waste(900 * MS, 1000 * MS);
}

static bool is_overloaded(void) {
  return rn_overload_is_stale(&times, &(struct rn_queue_entry){ .deadline_ns = MS }, 2, MS);
}

TEST(it_takes_four_wasted_jobs_of_eight_and_lasts_until_the_queue_is_empty) {
  begin(100);
  for (uint32_t i = 0; i < 10; i++) {
    waste(900 * MS, 1000 * MS);
    waste(200 * MS, 1000 * MS);  /* its job was too long */
    waste(1000 * MS, 1000 * MS); /* it has only waited */
    rn_overload_answered(&times);
    rn_overload_answered(&times);
  }
  assert_false(is_overloaded());
  begin_overloaded();
  for (uint32_t i = 0; i < 100; i++)
    rn_overload_answered(&times);
  times.usual_ns = 100 * MS;
  rn_overload_forget(&times, 1100 * MS);
  assert_true(is_overloaded());
  rn_overload_forget(&times, 1300 * MS);
  waste(900 * MS, 1000 * MS);
  assert_false(is_overloaded());
}

TEST(one_hasty_caller_makes_no_other_call_stale) {
  begin_overloaded();
  waste(2 * MS, 3 * MS);
  assert_false(
      rn_overload_is_stale(&times, &(struct rn_queue_entry){ .is_silent = true }, 2, 400 * MS));
}

TEST(without_an_overload_the_oldest_call_goes_first_however_little_time_it_has) {
  begin(100);
  come("a", 0, 1000 * MS);
  pass(900 * MS);
  come("b", 0, 1000 * MS);
  are_served_as("01");
}

TEST(a_passed_call_lets_other_lcores_go_first_but_not_other_methods) {
  begin_overloaded();
  come("a", 0, 1000 * MS);
  pass(600 * MS);
  assert_true(rn_queue_choose(&q, &times)->turn > RN_TURN_NEW);
  rn_clock_served(q.clock, q.name + 1, rn_wheel_now(&wheel));
  assert_int_equal(rn_queue_choose(&q, &times)->turn, q.clock->turn + 1);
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
  rn_queue_join(&q, &waiters[0], true);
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

/* As behind a gateway whose clients have a connection for each request. */
TEST(many_keys_go_in_the_order_of_their_arrival_and_before_a_batch) {
  static const uint64_t job_ms[] = { 0, 60000 };
  begin(1000);
  come("aaaa", 1, 0);
  (void)run_next(job_ms);
  q.job_us = 1000;
  for (uint32_t key = 2; key < 300; key++)
    come("a", key, 0);
  for (uint32_t key = 2; key < 200; key++) {
    struct rn_queue_entry *w = rn_queue_choose(&q, &times);
    assert_int_equal(w->caller_key, key);
    serve(w);
    come("a", key + 298, 0);
    assert_int_equal(rn_queue_check(&q), RN_OK);
  }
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
  begin_overloaded();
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

TEST(of_stale_calls_the_newest_goes_first_but_a_patient_one_keeps_its_turn) {
  begin_overloaded();
  come("a", 0, 1000 * MS);
  pass(100 * MS);
  come("a", 0, 1000 * MS);
  pass(100 * MS);
  come("b", 0, 1000 * MS);
  come("c", 0, 10000 * MS);
  pass(600 * MS);
  are_served_as("3210");
}

TEST(a_call_with_time_for_many_jobs_keeps_its_turn) {
  begin_overloaded();
  times.usual_ns = 10 * MS;
  come("a", 0, 1000 * MS);
  pass(800 * MS);
  come("b", 0, 1000 * MS);
  are_served_as("01");
}

TEST(a_caller_below_its_share_keeps_its_turn_for_half_of_its_time) {
  begin_overloaded();
  come("a", 0, 1000 * MS);
  come("b", 0, 700 * MS);
  come("cccccccccc", 0, 0);
  pass(400 * MS);
  are_served_as("02");
}

TEST(two_queues_share_an_index) {
  struct rn_queue both[2];
  struct rn_rng rng;
  begin(40);
  times.longest_ns = 500 * MS;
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
        rn_queue_join(&both[i % 2], w, i % 3 == 0);
    } else if (i % 2 == 0) {
      rn_queue_leave(rn_queue_visit(w->queue));
    } else if (rn_queue_choose(w->queue, &times) != NULL) {
      rn_queue_serve(rn_queue_choose(w->queue, &times));
    }
    assert_int_equal(rn_queue_check(&both[0]) + rn_queue_check(&both[1]), RN_OK);
    assert_int_equal(both[0].count + both[1].count, all.share->used);
  }
}

static void silent_ones_come(const char *clients) {
  const uint32_t first = made;
  come(clients, 0, 0);
  for (uint32_t i = first; i < made; i++)
    waiters[i].is_silent = true;
}

TEST(a_call_that_outlasts_those_that_hang_up_gets_its_turn_back) {
  begin_overloaded();
  silent_ones_come("a");
  pass(900 * MS);
  silent_ones_come("b");
  are_served_as("1");
  pass(1200 * MS);
  silent_ones_come("c");
  are_served_as("02");
}

/* As after a director's restart. */
TEST(a_wait_in_the_client_makes_only_that_call_stale) {
  begin_overloaded();
  silent_ones_come("ab");
  waiters[0].waited_ms = 60000;
  assert_false(
      rn_overload_given_up(&times, &waiters[0], waiters[0].since_ns, rn_wheel_now(&wheel)));
  are_served_as("10");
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
