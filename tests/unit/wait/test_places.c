/* tests/unit/wait/test_places.c */
#include "rn_cases.h"

#include <pthread.h>
#include <semaphore.h>

#include "wait/places.h"

#define LCORES 4u
#define MOST   2u
#define ROUNDS 3000u

static struct rn_places lcores[LCORES];
static sem_t bells[LCORES];
static pthread_barrier_t all;
static _Atomic uint32_t turns, holders, too_many;

static void wake(void *ctx, uint32_t idx) {
  (void)ctx;
  sem_post(&bells[idx]);
}

static int setup(void **state) {
  static _Alignas(64) uint8_t shared[1024];
  (void)state;
  memset(shared, 0, sizeof(shared));
  for (uint32_t i = 0; i < LCORES; i++) {
    sem_init(&bells[i], 0, 0);
    rn_places_init(&lcores[i],
                   &(struct rn_places_params){
                       .shared = shared, .lcores = LCORES, .lcore_idx = i, .wake = wake });
  }
  return rn_places_shared_bytes(LCORES, 1) > sizeof(shared);
}

/* A pass for one call. */
static bool is_placed(struct rn_places *p, uint32_t most, uint64_t turn_ns) {
  rn_places_begin(p);
  const bool got = rn_places_free(p, 0, most, turn_ns) > 0 && rn_places_take(p, 0, most);
  if (!got)
    rn_places_want(p, 0, most, turn_ns);
  rn_places_end(p);
  return got;
}

TEST_WITH(a_place_is_left_to_the_earliest_turn_until_that_withdraws, setup, NULL) {
  assert_true(is_placed(&lcores[0], 1, 10));
  assert_false(is_placed(&lcores[1], 1, 30));
  assert_false(is_placed(&lcores[2], 1, 20));
  assert_true(rn_places_sleep(&lcores[2]));
  rn_places_give(&lcores[0], 0);
  assert_int_equal(sem_trywait(&bells[2]), 0);
  assert_int_equal(rn_places_free(&lcores[0], 0, 1, 40), 0);
  assert_false(is_placed(&lcores[1], 1, 30));
  assert_false(rn_places_is_due(&lcores[1]));
  rn_places_begin(&lcores[2]);
  rn_places_end(&lcores[2]);
  assert_true(rn_places_is_due(&lcores[1]));
  assert_true(is_placed(&lcores[1], 1, 30));
}

/* The threads meet often, so no later call makes up for a lost wake-up: the test would hang. */
static void *compete(void *arg) {
  struct rn_places *p = arg;
  for (uint32_t i = 0; i < ROUNDS; i++) {
    if (i % 16 == 0)
      pthread_barrier_wait(&all);
    const uint32_t most = 1 + i / 16 % MOST;
    for (const uint32_t turn = turns++; !is_placed(p, most, turn);) {
      if (rn_places_sleep(p))
        sem_wait(&bells[p->p.lcore_idx]);
    }
    too_many += ++holders > most;
    if (i % 16 == 0)
      nanosleep(&(struct timespec){ .tv_nsec = 1000 }, NULL);
    holders--;
    rn_places_give(p, 0);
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
  assert_int_equal(rn_places_used(&lcores[0], 0), 0);
}
