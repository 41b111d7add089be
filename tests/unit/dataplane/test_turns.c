/* tests/unit/dataplane/test_turns.c */
#include "dataplane/turns.h"
#include "rn_test.h"

#define US UINT64_C(1000)
#define S  UINT64_C(1000000000)

static struct rn_turn_page page;
static struct rn_turns turns;
static uint64_t now_ns;

static int setup(void **state) {
  (void)state;
  memset(&page, 0, sizeof(page));
  rn_turns_init(&turns, &page);
  now_ns = 10000 * S;
  return 0;
}

/* A turn that takes took_ns, all of it for QUIC. True: it was kept. */
static bool turn(uint64_t took_ns) {
  rn_turns_begin(&turns, now_ns, 0);
  now_ns += took_ns;
  rn_turns_spent(&turns, RN_TURN_QUIC, now_ns);
  if (!rn_turns_end(&turns, now_ns, took_ns))
    return false;
  rn_turns_keep(&turns);
  return true;
}

static uint32_t kept(uint64_t took_ns) {
  struct rn_turn t;
  uint32_t count = 0;
  for (uint32_t i = 0; i < RN_TURNS_KEPT; i++)
    count += rn_turn_get(&page, i, &t) && t.took_ns == took_ns;
  return count;
}

static void longest_turns_are_kept(void **state) {
  (void)state;
  for (uint64_t i = 1; i <= 1000; i++)
    turn((i * 7919 % 1000 + 1) * US); /* each of 1..1000 us once */
  for (uint64_t i = 0; i < RN_TURNS_KEPT; i++)
    assert_int_equal(kept((1000 - i) * US), 1);
  assert_false(turn((1000 - RN_TURNS_KEPT) * US));
}

static void time_goes_to_the_part_that_took_it(void **state) {
  (void)state;
  struct rn_turn t;
  rn_turns_begin(&turns, now_ns, 50 * US);
  rn_turns_spent(&turns, RN_TURN_RX, now_ns + 1 * US);
  rn_turns_handshake(&turns, 200 * US);
  rn_turns_handshake(&turns, 100 * US);
  rn_turns_spent(&turns, RN_TURN_QUIC, now_ns + 311 * US);
  rn_turns_spent(&turns, RN_TURN_TX, now_ns + 315 * US);
  assert_true(rn_turns_end(&turns, now_ns + 317 * US, 317 * US));
  turns.turn.frames = 3;
  rn_turns_keep(&turns);
  assert_int_equal(kept(367 * US), 1);
  assert_true(rn_turn_get(&page, 0, &t) || rn_turn_get(&page, RN_TURNS_KEPT - 1, &t));
  assert_int_equal(t.part_ns[RN_TURN_CORE], 50 * US);
  assert_int_equal(t.part_ns[RN_TURN_RX], 1 * US);
  assert_int_equal(t.part_ns[RN_TURN_HANDSHAKE], 300 * US);
  assert_int_equal(t.part_ns[RN_TURN_QUIC], 10 * US);
  assert_int_equal(t.part_ns[RN_TURN_TX], 4 * US);
  assert_int_equal(t.part_ns[RN_TURN_STATS], 2 * US);
  assert_int_equal(t.handshakes, 2);
  assert_int_equal(t.frames, 3);
}

/* A turn that is not kept leaves nothing for the next one. */
static void turns_do_not_mix(void **state) {
  (void)state;
  struct rn_turn t;
  for (uint32_t i = 0; i < RN_TURNS_KEPT; i++)
    assert_true(turn(100 * US));
  rn_turns_begin(&turns, now_ns, 0);
  rn_turns_handshake(&turns, 10 * US);
  assert_false(rn_turns_end(&turns, now_ns + 20 * US, 20 * US));
  assert_true(turn(200 * US));
  for (uint32_t i = 0; i < RN_TURNS_KEPT; i++) {
    assert_true(rn_turn_get(&page, i, &t));
    assert_int_equal(t.part_ns[RN_TURN_QUIC], t.took_ns);
    assert_int_equal(t.handshakes, 0);
  }
}

static void old_turns_make_room(void **state) {
  (void)state;
  for (uint32_t i = 0; i < RN_TURNS_KEPT; i++)
    assert_true(turn(1000 * US));
  now_ns += RN_TURNS_FORGET_NS / 2;
  rn_turns_tidy(&turns, now_ns);
  assert_false(turn(10 * US));
  now_ns += RN_TURNS_FORGET_NS / 2;
  rn_turns_tidy(&turns, now_ns);
  assert_true(turn(10 * US));
}

static void the_longest_turn_shows_for_one_to_two_minutes(void **state) {
  (void)state;
  rn_turns_tidy(&turns, now_ns);
  rn_turns_note(&turns, 900 * US);
  rn_turns_note(&turns, 20 * US);
  rn_turns_tidy(&turns, now_ns + 60 * S);
  rn_turns_note(&turns, 30 * US);
  rn_turns_tidy(&turns, now_ns + 119 * S);
  assert_int_equal(rn_turns_recent_ns(&turns), 900 * US);
  rn_turns_tidy(&turns, now_ns + 120 * S);
  assert_int_equal(rn_turns_recent_ns(&turns), 30 * US);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(longest_turns_are_kept, setup),
    cmocka_unit_test_setup(time_goes_to_the_part_that_took_it, setup),
    cmocka_unit_test_setup(turns_do_not_mix, setup),
    cmocka_unit_test_setup(old_turns_make_room, setup),
    cmocka_unit_test_setup(the_longest_turn_shows_for_one_to_two_minutes, setup),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
