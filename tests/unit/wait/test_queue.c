/* tests/unit/wait/test_queue.c */
#include "rn_cases.h"

#include "util/err.h"
#include "util/rng.h"
#include "wait/queue.h"

#define WAITERS 64u

static struct rn_queue_index chains;
static struct rn_queue q;
static struct rn_queue_entry waiters[WAITERS];

/* Waiter i comes at the time i, from the client with the i-th letter. */
static void come(const char *clients) {
  rn_queue_init(&q, &chains);
  for (uint32_t i = 0; clients[i] != '\0'; i++) {
    waiters[i] = (struct rn_queue_entry){ .since_ns = i, .client = (uint8_t)clients[i] };
    rn_queue_join(&q, &waiters[i], i);
  }
}

static void are_served_as(const char *order) {
  for (uint64_t now_ns = 100; *order != '\0'; order++) {
    assert_int_equal(rn_queue_next(&q, NULL) - waiters, *order - '0');
    rn_queue_serve(rn_queue_next(&q, NULL), now_ns++);
  }
  assert_null(rn_queue_next(&q, NULL));
}

TEST(clients_take_turns) {
  come("aaaabbc");
  assert_int_equal(rn_queue_ahead(&q, 'd'), 3);
  assert_int_equal(rn_queue_ahead(&q, 'a'), 7);
  are_served_as("0461523");
}

TEST(a_client_keeps_its_turn_if_a_call_gives_up) {
  come("aba");
  rn_queue_leave(&waiters[0]);
  are_served_as("21");
}

TEST(a_call_that_comes_back_keeps_its_turn) {
  come("abac");
  rn_queue_serve(&waiters[0], 50);
  rn_queue_join(&q, &waiters[0], waiters[0].turn_ns);
  are_served_as("0132");
}

/* Half of the clients have the same chain of the index. */
TEST(two_queues_share_an_index) {
  struct rn_queue both[2];
  struct rn_rng rng;
  uint32_t waiting = 0;
  (void)state;
  rn_rng_init(&rng, 1);
  rn_queue_init(&both[0], &chains);
  rn_queue_init(&both[1], &chains);
  for (uint64_t now_ns = 100; now_ns < 20000; now_ns++) {
    struct rn_queue_entry *w = &waiters[rn_rng_below(&rng, WAITERS)];
    waiting = w->queue == NULL ? waiting + 1 : waiting - 1;
    if (w->queue == NULL) {
      w->since_ns = now_ns - rn_rng_below(&rng, 100);
      w->client = (uint32_t)rn_rng_below(&rng, 8) * RN_QUEUE_CHAINS / 2;
      rn_queue_join(&both[now_ns % 2], w, w->since_ns);
    } else if (now_ns % 2 == 0) {
      rn_queue_leave(w);
    } else {
      rn_queue_serve(rn_queue_next(w->queue, NULL), now_ns);
    }
    assert_int_equal(rn_queue_check(&both[0]) + rn_queue_check(&both[1]), RN_OK);
    assert_int_equal(both[0].count + both[1].count, waiting);
  }
}
