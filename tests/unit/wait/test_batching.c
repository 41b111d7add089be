/* Batches for the threads of an application. */
#include "rn_cases.h"

#include <string.h>

#include "wait/admission.h"

#define US      UINT64_C(1000)
#define THREADS 4U
#define BURST   16U

static struct rn_admission a;
static struct rn_wheel wheel;
static struct rn_wait_method quick, job;
static _Alignas(64) uint8_t shared[1U << 19];
static bool are_asleep;

static bool sleeps(void *ctx, uint32_t thread) { return (void)ctx, (void)thread, are_asleep; }
static void pass(uint64_t ns) { rn_wheel_set_now(&wheel, rn_wheel_now(&wheel) + ns); }

static void begin(uint32_t places) {
  static const struct rn_admission_ops ops = { .sleeps = sleeps };
  assert_true(rn_slots_shared_bytes(1, RN_ADMISSION_COUNTS) <= sizeof(shared));
  memset(&a, 0, sizeof(a));
  memset(shared, 0, sizeof(shared));
  rn_wheel_init(&wheel, 1000000 * US);
  rn_admission_init(&a, &(struct rn_admission_params){ .slots = { .shared = shared, .lcores = 1 },
                                                       .wheel = &wheel,
                                                       .ops = &ops });
  rn_wait_method_init(&quick, &a);
  rn_wait_method_init(&job, &a);
  for (uint32_t i = 0; i < THREADS; i++) {
    rn_admission_thread(&a, i, (struct rn_thread){ .open_most = 99, .easy = 99, .slots = places });
    rn_admission_open(&a, i, true);
    rn_wait_method_serve(&quick, i, 0, 0);
    rn_wait_method_serve(&job, i, 0, 0);
  }
  a.batch = RN_BATCH_MOST;
  are_asleep = true;
}

static uint32_t call(struct rn_wait_method *d, struct rn_entry *e) {
  *e = (struct rn_entry){ .method = d };
  assert_int_equal(rn_admission_call(&a, e), RN_PLACED);
  return e->thread;
}

/* BURST calls that end after took_ns. Returns the most that one thread got. */
static uint32_t turn(struct rn_wait_method *d, uint64_t took_ns) {
  struct rn_entry e[BURST];
  uint32_t got[THREADS] = { 0 }, most = 0;
  for (uint32_t i = 0; i < BURST; i++) {
    const uint32_t n = ++got[call(d, &e[i])];
    most = n > most ? n : most;
  }
  pass(took_ns);
  for (uint32_t i = 0; i < BURST; i++) {
    rn_admission_answered(&a, &e[i]);
    rn_admission_leave(&a, &e[i]);
  }
  pass(100 * US);
  return most;
}

static uint32_t teach(struct rn_wait_method *d, uint64_t took_ns) {
  for (uint32_t i = 0; i < 100; i++)
    turn(d, took_ns);
  return turn(d, took_ns);
}

TEST(quick_calls_of_a_turn_wake_one_thread) {
  begin(0);
  assert_int_equal(turn(&quick, 20 * US), BURST / THREADS);
  assert_int_equal(teach(&quick, 20 * US), BURST);
  assert_int_equal(teach(&job, 3000 * US), BURST / THREADS);
  turn(&quick, 20000 * US);
  assert_int_equal(turn(&quick, 20 * US), BURST / THREADS);
}

TEST(a_call_that_fails_slowly_ends_the_batches) {
  struct rn_entry e;
  begin(0);
  teach(&quick, 20 * US);
  for (uint32_t is_slow = 0; is_slow < 2; is_slow++) {
    call(&quick, &e);
    pass(is_slow ? 20000 * US : 20 * US);
    rn_admission_failed(&a, &e);
    rn_admission_leave(&a, &e);
    assert_int_equal(turn(&quick, 20 * US), is_slow ? BURST / THREADS : BURST);
  }
}

TEST(a_thread_that_is_awake_may_run_a_job_of_another_lcore) {
  begin(0);
  teach(&quick, 20 * US);
  are_asleep = false;
  assert_int_equal(turn(&quick, 20 * US), BURST / THREADS);
}

TEST(no_batch_goes_behind_a_job_that_still_lies_in_the_ring) {
  struct rn_entry jobs[THREADS];
  begin(0);
  teach(&quick, 20 * US);
  for (uint32_t i = 0; i < THREADS; i++)
    call(&job, &jobs[i]);
  assert_int_equal(turn(&quick, 20 * US), BURST / THREADS);
}

TEST(a_batch_takes_only_free_places) {
  begin(6);
  assert_int_equal(teach(&quick, 20 * US), 6);
}

/* A turn whose first call blocks its thread for slow_ns. Returns the calls that it held up. */
static uint32_t turn_with_a_miss(uint64_t slow_ns, bool fails) {
  struct rn_entry e[BURST];
  uint32_t at[BURST], behind = 0;
  for (uint32_t i = 0; i < BURST; i++)
    at[i] = call(&quick, &e[i]);
  pass(20 * US);
  for (uint32_t i = 1; i < BURST; i++) {
    if (at[i] != at[0]) {
      rn_admission_answered(&a, &e[i]);
      rn_admission_leave(&a, &e[i]);
    }
  }
  pass(slow_ns);
  for (uint32_t i = 0; i < BURST; i++) {
    if (at[i] == at[0]) {
      (fails ? rn_admission_failed : rn_admission_answered)(&a, &e[i]);
      rn_admission_leave(&a, &e[i]);
      behind += i > 0;
    }
  }
  return behind;
}

/* Returns the calls until the next batch. */
static uint32_t calls_without_batches(void) {
  uint32_t calls = 0;
  while (calls < 1000000 && turn(&quick, 20 * US) < BURST)
    calls += BURST;
  return calls;
}

TEST(a_method_that_is_rarely_slow_holds_up_only_one_batch) {
  const struct {
    uint32_t ms, one_in;
  } methods[] = { { 200, 1000 }, { 200, 2000 }, { 200, 90000 }, { 30, 2000 }, { 5000, 2000 } };
  for (uint32_t i = 0; i < 2 * sizeof(methods) / sizeof(*methods); i++) {
    begin(0);
    teach(&quick, 20 * US);
    for (uint32_t miss = 0; miss < 5; miss++) {
      assert_int_equal(turn_with_a_miss(1000 * US * methods[i / 2].ms, i % 2),
                       miss == 0 ? BURST - 1 : BURST / THREADS - 1);
      for (uint32_t calls = 0; calls < methods[i / 2].one_in; calls += BURST)
        turn(&quick, 20 * US);
    }
    assert_in_range(calls_without_batches(), 1, RN_BATCH_PAUSE_MOST);
  }
}

TEST(stalls_of_the_machine_cost_few_batches_and_do_not_add_up) {
  begin(0);
  teach(&quick, 20 * US);
  for (uint32_t i = 0; i < 20; i++) {
    turn(&quick, 20000 * US);
    assert_in_range(calls_without_batches(), RN_BATCH_BLOCK, 1600);
    turn(&quick, 50000 * US);
    turn(&quick, 50000 * US);
    assert_in_range(calls_without_batches(), 9000, 10000);
  }
}

TEST(neither_a_short_stall_nor_a_new_thread_ends_a_pause) {
  begin(0);
  teach(&quick, 20 * US);
  turn_with_a_miss(200000 * US, false);
  turn(&quick, 20000 * US);
  rn_wait_method_serve(&quick, 0, 0, 0);
  assert_int_equal(calls_without_batches(), RN_BATCH_PAUSE_MOST);
}

TEST(a_slow_start_begins_no_pause) {
  begin(0);
  turn(&quick, 500000 * US);
  assert_int_equal(calls_without_batches(), 2 * RN_BATCH_BLOCK); /* the first has a low rate */
}
