/* tests/unit/wait/test_slots.c */
#include "rn_cases.h"

#include <pthread.h>
#include <semaphore.h>

#include "wait/admission.h"

#define LCORES 4u
#define MOST   2u
#define ROUNDS 3000u

static struct rn_slots lcores[LCORES];
static sem_t bells[LCORES];
static pthread_barrier_t all;
static _Atomic uint32_t turns, holders, too_many;

static void wake(void *ctx, uint32_t idx) {
  (void)ctx;
  sem_post(&bells[idx]);
}

static int setup(void **state) {
  static _Alignas(64) uint8_t shared[sizeof(struct rn_accounts) + 2048];
  (void)state;
  memset(shared, 0, sizeof(shared));
  for (uint32_t i = 0; i < LCORES; i++) {
    sem_init(&bells[i], 0, 0);
    rn_slots_init(&lcores[i],
                  &(struct rn_slots_params){
                      .shared = shared, .lcores = LCORES, .lcore_idx = i, .wake = wake });
  }
  return rn_slots_shared_bytes(LCORES, 1) > sizeof(shared);
}

/* A pass for one call. */
static bool is_placed(struct rn_slots *p, uint32_t most, uint64_t turn) {
  rn_slots_begin(p);
  const bool got = rn_slots_free(p, 0, most, turn) > 0 && rn_slots_take(p, 0, most);
  if (!got)
    rn_slots_want(p, 0, most, turn);
  rn_slots_end(p);
  return got;
}

TEST_WITH(a_place_is_left_to_the_earliest_turn_until_that_withdraws, setup, NULL) {
  assert_true(is_placed(&lcores[0], 1, 10));
  assert_false(is_placed(&lcores[1], 1, 30));
  assert_false(is_placed(&lcores[2], 1, 20));
  assert_true(rn_slots_sleep(&lcores[2]));
  rn_slots_give(&lcores[0], 0);
  assert_int_equal(sem_trywait(&bells[2]), 0);
  assert_int_equal(rn_slots_free(&lcores[0], 0, 1, 40), 0);
  assert_false(is_placed(&lcores[1], 1, 30));
  assert_false(rn_slots_is_due(&lcores[1]));
  rn_slots_begin(&lcores[2]);
  rn_slots_end(&lcores[2]);
  assert_true(rn_slots_is_due(&lcores[1]));
  assert_true(is_placed(&lcores[1], 1, 30));
}

/* The threads meet often, so no later call makes up for a lost wake-up: the test would hang. */
static void *compete(void *arg) {
  struct rn_slots *p = arg;
  for (uint32_t i = 0; i < ROUNDS; i++) {
    if (i % 16 == 0)
      pthread_barrier_wait(&all);
    const uint32_t most = 1 + i / 16 % MOST;
    for (const uint32_t turn = turns++; !is_placed(p, most, turn);) {
      if (rn_slots_sleep(p))
        sem_wait(&bells[p->p.lcore_idx]);
    }
    too_many += ++holders > most;
    if (i % 16 == 0)
      nanosleep(&(struct timespec){ .tv_nsec = 1000 }, NULL);
    holders--;
    rn_slots_give(p, 0);
  }
  return NULL;
}

TEST_WITH(threads_keep_the_limit_and_miss_no_bell, setup, NULL) {
  pthread_t threads[LCORES];
  (void)state;
  pthread_barrier_init(&all, NULL, LCORES);
  for (uint32_t i = 0; i < LCORES; i++)
    assert_int_equal(pthread_create(&threads[i], NULL, compete, &lcores[i]), 0);
  for (uint32_t i = 0; i < LCORES; i++)
    pthread_join(threads[i], NULL);
  assert_int_equal(too_many, 0);
  assert_int_equal(rn_slots_used(&lcores[0], 0), 0);
}

/* ---- the queues of two lcores, for one slot ---- */

#define MS UINT64_C(1000000)

static struct rn_wheel wheel;
static struct {
  struct rn_admission admission;
  struct rn_wait_method wait;
  _Alignas(64) uint8_t share[1024];
} both[2];
static struct rn_entry *running, *shed;

static void on_start(void *ctx, struct rn_entry *e) { (void)ctx, running = e; }
static void on_grant(void *ctx, struct rn_entry *e) { (void)ctx, (void)e; }
static void on_end(void *ctx, struct rn_entry *e, enum rn_verdict why) {
  (void)ctx;
  assert_true(why == RN_SHED || (why == RN_PLACED && e->is_claim));
  shed = e;
}
static uint64_t no_rtt(void *ctx, const struct rn_entry *e) { return (void)ctx, (void)e, 0; }

static int setup_queues(void **state) {
  static const struct rn_admission_ops ops = {
    .start = on_start, .grant = on_grant, .end = on_end, .rtt_ns = no_rtt, .least_rtt_ns = no_rtt
  };
  (void)setup(state);
  memset(both, 0, sizeof(both));
  rn_wheel_init(&wheel, 1000 * MS);
  for (uint32_t i = 0; i < 2; i++) {
    struct rn_admission *a = &both[i].admission;
    struct rn_admission_params p = { .slots = lcores[i].p, .wheel = &wheel, .ops = &ops };
    rn_share_init(both[i].share, &(struct rn_share_config){ .total = 100, .holders = 2 },
                  &p.waiting);
    rn_admission_init(a, &p);
    rn_admission_thread(a, 0, (struct rn_thread){ .open_most = 9, .easy = 9, .slots = 1 });
    rn_admission_open(a, 0, true);
    rn_wait_method_init(&both[i].wait, a);
    rn_wait_method_serve(&both[i].wait, 0, 0, 0);
  }
  return 0;
}

static void pass(uint32_t ms) {
  for (uint32_t i = 0; i < ms; i++) {
    rn_wheel_fire(&wheel, rn_wheel_now(&wheel) + MS);
    if (rn_admission_is_due(&both[i % 2].admission))
      (void)rn_admission_feed(&both[i % 2].admission);
  }
}

/* The call has a second. */
static void come(struct rn_entry *e, uint32_t lcore_idx, uint32_t client) {
  const uint64_t now_ns = rn_wheel_now(&wheel);
  *e = (struct rn_entry){
    .method = &both[lcore_idx].wait,
    .w = { .since_ns = now_ns, .deadline_ns = now_ns + 1000 * MS, .client = client }
  };
  if (rn_admission_call(e->method->admission, e) == RN_PLACED)
    running = e;
  (void)rn_admission_feed(e->method->admission); /* in the same turn, as an lcore does */
  pass(10);
}

static struct rn_entry *next_job(void) {
  rn_admission_leave(running->method->admission, running);
  pass(10);
  return running;
}

TEST_WITH(a_newcomer_waits_for_one_job_of_a_batch_on_another_lcore, setup_queues, NULL) {
  static struct rn_entry calls[3];
  come(&calls[0], 0, 0);
  come(&calls[1], 0, 0);
  come(&calls[2], 1, 0);
  assert_ptr_equal(next_job(), &calls[2]);
  assert_ptr_equal(next_job(), &calls[1]);
}

TEST_WITH(in_an_overload_the_newest_call_of_all_lcores_goes_first, setup_queues, NULL) {
  static struct rn_entry calls[3];
  for (uint32_t i = 0; i < 3; i++)
    come(&calls[i], i / 2, 0);
  pass(300);
  for (uint32_t i = 0; i < 4; i++)
    (void)rn_overload_given_up(&rn_slots_at(&lcores[0], 0)->overload, &(struct rn_queue_entry){ 0 },
                               900 * MS, 1000 * MS);
  assert_ptr_equal(next_job(), &calls[2]);
}

TEST_WITH(a_call_is_shed_only_if_another_lcore_has_used_its_slot, setup_queues, NULL) {
  static struct rn_entry calls[4];
  come(&calls[0], 0, 0);
  come(&calls[1], 0, 1);
  come(&calls[2], 1, 0);
  assert_ptr_equal(next_job(), &calls[1]);
  come(&calls[3], 1, 0);
  pass(1000);
  assert_ptr_equal(shed, &calls[2]);
}

TEST_WITH(a_call_can_pass_its_own_queue_for_the_only_slot, setup_queues, NULL) {
  static struct rn_entry calls[3];
  for (uint32_t i = 0; i < 3; i++)
    come(&calls[i], 0, i % 2);
  assert_false(rn_admission_hasten(&both[0].admission, &calls[2]));
  rn_admission_leave(&both[0].admission, &calls[0]);
  assert_true(rn_admission_hasten(&both[0].admission, &calls[2]));
  assert_ptr_equal(running, &calls[2]);
}

static void claim(struct rn_entry *e) {
  *e = (struct rn_entry){ .method = &both[0].wait, .w.client = 1 };
  assert_int_equal(rn_admission_claim(&both[0].admission, e, 1), RN_WAITS);
  pass(50);
}

TEST_WITH(claims_neither_pass_a_call_twice_nor_keep_its_slot, setup_queues, NULL) {
  static struct rn_entry calls[2], claims[3];
  come(&calls[0], 0, 0);
  come(&calls[1], 0, 0);
  claim(&claims[0]);
  (void)next_job();
  assert_true(claims[0].has_thread);
  claim(&claims[1]);
  rn_admission_leave(&both[0].admission, &claims[0]);
  pass(10);
  assert_ptr_equal(running, &calls[1]);
  rn_admission_leave(&both[0].admission, &claims[1]);
  claim(&claims[2]);
  (void)next_job();
  assert_true(claims[2].state == RN_ENTRY_GRANTED && !claims[2].has_thread);
}

TEST_WITH(a_call_gets_back_what_its_claim_has_paid, setup_queues, NULL) {
  static struct rn_entry calls[2], sent, first;
  come(&calls[0], 0, 0);
  claim(&first);
  (void)next_job();
  struct rn_queue *q = &both[0].wait.queue;
  struct rn_account *a =
      rn_account_find(q->all->accounts, rn_account_id(q->name, first.w.origin), 0);
  a->job_us = 1000; /* a quick job of that director has ended meanwhile */
  come(&calls[1], 0, 0);
  come(&sent, 0, 1);
  assert_ptr_equal(next_job(), &calls[1]);
  assert_in_range(a->turn, 1, q->clock->turn + 100000);
}

TEST_WITH(a_claim_pays_for_the_time_of_its_reservation, setup_queues, NULL) {
  static struct rn_entry calls[4], quick, claims[2];
  for (uint32_t i = 0; i < 4; i++)
    come(&calls[i], 0, 0);
  for (uint32_t i = 0; i < 4; i++)
    calls[i].w.deadline_ns += 9000 * MS;
  claim(&claims[0]);
  (void)next_job();
  assert_true(claims[0].has_thread);
  pass(800);
  claim(&claims[1]);
  come(&quick, 0, 1);
  assert_ptr_equal(running, &quick);
  assert_ptr_equal(next_job(), &calls[1]);
  assert_ptr_equal(next_job(), &calls[2]);
}
