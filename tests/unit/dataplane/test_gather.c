/* tests/unit/dataplane/test_gather.c: an lcore's loop on a made-up clock, with datagrams that
 * arrive at given times. */
#include "rn_test.h"

#include "dataplane/gather.h"
#include "quic/quic.h"

#define LOOK_NS   100u  /* a turn that finds nothing */
#define HANDLE_NS 1000u /* a turn that finds datagrams */
#define SEND_NS   4000u
#define FULL      1400u
#define SHORT     100u
#define PAUSE_NS  100000u /* between two bursts */
#define LEARNING  200u    /* bursts that are enough to learn from */

struct loop {
  struct rn_gather g;
  uint64_t now_ns;
  /* of the last burst */
  uint32_t sends;
  uint64_t waited_ns; /* the longest time from a ready answer to the start of its send */
};

/* Plays `count` datagrams, gap_ns apart, and the pause after them. All but the last are full. */
static void burst(struct loop *l, uint32_t count, uint64_t gap_ns, uint32_t last_bytes) {
  const uint64_t start_ns = l->now_ns, end_ns = start_ns + count * gap_ns + PAUSE_NS;
  uint64_t ready_ns = 0; /* 0: nothing waits to be sent */
  l->sends = 0;
  l->waited_ns = 0;
  for (uint32_t seen = 0; l->now_ns < end_ns;) {
    const uint64_t turn_ns = l->now_ns, due = (turn_ns - start_ns) / gap_ns + 1;
    const uint32_t there = due < count ? (uint32_t)due : count;
    l->now_ns += there > seen ? HANDLE_NS : LOOK_NS;
    if (there > seen) {
      rn_gather_came(&l->g, turn_ns, l->now_ns, there == count ? last_bytes : FULL);
      ready_ns = ready_ns != 0 ? ready_ns : l->now_ns;
    } else {
      rn_gather_none(&l->g, turn_ns);
    }
    seen = there;
    if (rn_gather_waits(&l->g, ready_ns != 0) || ready_ns == 0)
      continue;
    l->waited_ns = l->now_ns - ready_ns > l->waited_ns ? l->now_ns - ready_ns : l->waited_ns;
    l->sends++;
    l->now_ns += SEND_NS;
    ready_ns = 0;
  }
  assert_int_equal(ready_ns, 0);
}

static void bursts(struct loop *l, uint32_t count, uint64_t gap_ns, uint32_t last_bytes) {
  for (uint32_t i = 0; i < LEARNING; i++)
    burst(l, count, gap_ns, last_bytes);
}

static void a_burst_is_answered_by_one_send(void **state) {
  (void)state;
  struct loop l = { .now_ns = 1 };
  burst(&l, 4, 2500, SHORT);
  assert_true(l.sends > 1); /* nothing is known yet */
  bursts(&l, 4, 2500, SHORT);
  assert_int_equal(l.sends, 1);
  assert_in_range(l.waited_ns, 3 * 2500, 3 * 2500 + LOOK_NS); /* no wait after the last datagram */
}

static void a_short_datagram_is_answered_at_once(void **state) {
  (void)state;
  struct loop l = { .now_ns = 1 };
  bursts(&l, 4, 2500, SHORT);
  burst(&l, 1, 2500, SHORT);
  assert_int_equal(l.waited_ns, 0);
}

static void large_calls_that_come_alone_soon_wait_no_more(void **state) {
  (void)state;
  struct loop l = { .now_ns = 1 };
  bursts(&l, 4, 2500, SHORT);
  burst(&l, 1, 2500, FULL);
  assert_in_range(l.waited_ns, RN_GATHER_WAIT_NS, RN_GATHER_WAIT_NS + 2 * LOOK_NS);
  for (int i = 0; i < 16; i++)
    burst(&l, 1, 2500, FULL);
  assert_int_equal(l.waited_ns, 0);
}

static void datagrams_that_are_far_apart_are_not_waited_for(void **state) {
  (void)state;
  struct loop l = { .now_ns = 1 };
  bursts(&l, 4, 10000, SHORT);
  assert_int_equal(l.sends, 4);
  assert_int_equal(l.waited_ns, 0);
}

static void a_flood_does_not_hold_answers_back(void **state) {
  (void)state;
  struct loop l = { .now_ns = 1 };
  for (uint64_t gap_ns = 500; gap_ns <= 3500; gap_ns += 500) {
    bursts(&l, 100, gap_ns, FULL);
    assert_in_range(l.waited_ns, RN_GATHER_MOST_NS / 2, RN_GATHER_MOST_NS + HANDLE_NS + LOOK_NS);
  }
}

/* For example the answer of an application, a little after the datagram with its call. */
static void what_becomes_ready_later_goes_at_once(void **state) {
  (void)state;
  struct loop l = { .now_ns = 1 };
  bursts(&l, 4, 2500, SHORT);
  rn_gather_came(&l.g, l.now_ns, l.now_ns + HANDLE_NS, FULL);
  assert_false(rn_gather_waits(&l.g, false));
  rn_gather_none(&l.g, l.now_ns + HANDLE_NS + LOOK_NS);
  assert_false(rn_gather_waits(&l.g, true));
}

static bool reads_on(struct rn_gather *g, size_t count, uint32_t bytes) {
  struct rn_dgram d[64];
  for (size_t i = 0; i < count; i++)
    d[i] = (struct rn_dgram){ .len = bytes };
  rn_gather_weigh(g, d, count);
  return g->reads_on;
}

static void bulk_is_read_on_until_a_turn_finds_less(void **state) {
  (void)state;
  struct rn_gather g = { 0 };
  assert_false(reads_on(&g, 64, 1100));
  assert_true(reads_on(&g, 15, FULL));
  assert_false(reads_on(&g, 14, FULL));
  assert_true(reads_on(&g, 3, 8900));
  rn_gather_none(&g, 0);
  assert_false(g.reads_on);
}

static void endless_bulk_does_not_hold_answers_back(void **state) {
  (void)state;
  struct rn_gather g = { 0 };
  for (int sends = 0; sends < 2; sends++) {
    for (int turn = 0; turn < 6; turn++) /* the lcore may have another reason not to send */
      assert_int_equal(reads_on(&g, 44, FULL), turn < 4);
    rn_gather_sent(&g);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_burst_is_answered_by_one_send),
    cmocka_unit_test(a_short_datagram_is_answered_at_once),
    cmocka_unit_test(large_calls_that_come_alone_soon_wait_no_more),
    cmocka_unit_test(datagrams_that_are_far_apart_are_not_waited_for),
    cmocka_unit_test(a_flood_does_not_hold_answers_back),
    cmocka_unit_test(what_becomes_ready_later_goes_at_once),
    cmocka_unit_test(bulk_is_read_on_until_a_turn_finds_less),
    cmocka_unit_test(endless_bulk_does_not_hold_answers_back),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
