/* The strike register: a ticket is good once, whatever the threads and the load. */
#include "rn_test.h"

#include <pthread.h>

#include "quic/tls/strike.h"

#define CELLS 8u

static struct rn_strike strike;
static rn_strike_cell cells[CELLS];

static int setup(void **state) {
  (void)state;
  for (uint32_t i = 0; i < CELLS; i++)
    cells[i] = 0;
  rn_strike_init(&strike, cells, CELLS, (const uint8_t[RN_STRIKE_HOME_BYTES]){ 1 });
  return 0;
}

static void a_ticket_is_good_once(void **state) {
  (void)state;
  const struct rn_strike_stamp a = rn_strike_issue(&strike), b = rn_strike_issue(&strike);
  assert_int_equal(rn_strike_use(&strike, &a, 7), RN_STRIKE_FIRST);
  assert_int_equal(rn_strike_use(&strike, &a, 7), RN_STRIKE_REPLAY);
  assert_int_equal(rn_strike_use(&strike, &a, 8), RN_STRIKE_USED);
  assert_int_equal(rn_strike_use(&strike, &b, 0), RN_STRIKE_FIRST);
  assert_int_equal(rn_strike_use(&strike, &b, 0), RN_STRIKE_REPLAY);
}

static void only_its_home_accepts_a_ticket(void **state) {
  (void)state;
  struct rn_strike_stamp own = rn_strike_issue(&strike), foreign = own, future = own;
  foreign.home[RN_STRIKE_HOME_BYTES - 1]++;
  future.serial += CELLS;
  assert_int_equal(rn_strike_use(&strike, &foreign, 1), RN_STRIKE_FOREIGN);
  assert_int_equal(rn_strike_use(&strike, &future, 1), RN_STRIKE_OLD);
  assert_int_equal(rn_strike_use(&strike, &own, 1), RN_STRIKE_FIRST);
}

static void a_cell_that_is_used_again_revives_no_ticket(void **state) {
  (void)state;
  struct rn_strike_stamp all[CELLS + 1];
  for (uint32_t i = 0; i < CELLS; i++)
    all[i] = rn_strike_issue(&strike);
  assert_int_equal(rn_strike_use(&strike, &all[0], 1), RN_STRIKE_FIRST);
  all[CELLS] = rn_strike_issue(&strike);
  assert_int_equal(rn_strike_use(&strike, &all[0], 1), RN_STRIKE_OLD);
  for (uint32_t i = 1; i <= CELLS; i++)
    assert_int_equal(rn_strike_use(&strike, &all[i], 1), RN_STRIKE_FIRST);
}

#define TICKETS 200000u
#define THREADS 4u

static _Atomic uint8_t firsts[TICKETS];

/* Issues tickets, and tries the newest one and the one that is about to lose its cell. */
static void *issue_and_use(void *arg) {
  (void)arg;
  for (uint32_t i = 0; i < TICKETS / THREADS; i++) {
    struct rn_strike_stamp s = rn_strike_issue(&strike);
    for (int old = 0; old < 2 && s.serial < TICKETS; old++, s.serial -= CELLS - 1)
      firsts[s.serial] += rn_strike_use(&strike, &s, 1) == RN_STRIKE_FIRST;
  }
  return NULL;
}

static void threads_never_get_the_same_ticket(void **state) {
  (void)state;
  pthread_t threads[THREADS];
  uint32_t good = 0;
  for (uint32_t i = 0; i < THREADS; i++)
    assert_int_equal(pthread_create(&threads[i], NULL, issue_and_use, NULL), 0);
  for (uint32_t i = 0; i < THREADS; i++)
    pthread_join(threads[i], NULL);
  for (uint32_t i = 0; i < TICKETS; i++) {
    assert_in_range(firsts[i], 0, 1);
    good += firsts[i];
  }
  assert_true(good > TICKETS / 2);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(a_ticket_is_good_once, setup),
    cmocka_unit_test_setup(only_its_home_accepts_a_ticket, setup),
    cmocka_unit_test_setup(a_cell_that_is_used_again_revives_no_ticket, setup),
    cmocka_unit_test_setup(threads_never_get_the_same_ticket, setup),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
