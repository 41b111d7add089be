#include "rn_test.h"

#include "util/err.h"
#include "util/share.h"

#define HOLDERS 8

struct owner {
  struct rn_share *s;
  uint32_t asked, ended; /* the holder that was ended last */
  bool refuses;
};

static bool anybody(void *ctx, uint32_t holder) { return (void)ctx, (void)holder, true; }

/* Ends the largest holder at once. */
static bool make_room(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants) {
  struct owner *o = ctx;
  o->asked++;
  (void)holder;
  const uint32_t most = rn_share_largest(s, 2 * wants, anybody, NULL);
  if (o->refuses || most == UINT32_MAX)
    return false;
  o->ended = most;
  rn_share_give(s, most, s->held[most]);
  return true;
}

static _Alignas(64) uint8_t mem[1024];

/* A pool of 1,600. A small holding is at most 200, the largest possible holding is 800; the reserve
 * begins at 1,500. */
static struct owner owner_of(bool whole) {
  struct owner o = { .ended = UINT32_MAX };
  memset(mem, 0, sizeof(mem));
  const struct rn_share_config cfg = { .total = 1600, .holders = HOLDERS, .whole = whole };
  assert_in_range(rn_share_footprint(HOLDERS), 1, sizeof(mem));
  rn_share_init(mem, &cfg, &o.s);
  return o;
}

static void each_holder_gets_at_most_what_it_leaves_free(void **state) {
  (void)state;
  struct owner o = owner_of(false);
  assert_true(rn_share_take(o.s, 0, 800));
  assert_false(rn_share_take(o.s, 0, 1));
  assert_true(rn_share_take(o.s, 1, 350)); /* as much as it leaves free */
  assert_false(rn_share_take(o.s, 1, 1));
  assert_int_equal(o.s->refused, 2);
  assert_int_equal(rn_share_check(o.s), RN_OK);
}

static void small_holdings_have_the_reserve(void **state) {
  (void)state;
  struct owner o = owner_of(false);
  assert_true(rn_share_take(o.s, 0, 800));
  assert_true(rn_share_take(o.s, 1, 350));
  assert_true(rn_share_take(o.s, 2, 200));
  assert_true(rn_share_take(o.s, 3, 200));
  assert_true(rn_share_take(o.s, 4, 50));
  assert_int_equal(o.s->used, 1600);
  assert_false(rn_share_take(o.s, 5, 1)); /* the pool is empty */
  rn_share_give(o.s, 0, 1);
  assert_true(rn_share_take(o.s, 5, 1));
}

static void the_largest_makes_room(void **state) {
  (void)state;
  struct owner o = owner_of(false);
  rn_share_end_by(o.s, make_room, &o);
  assert_true(rn_share_take(o.s, 0, 800));
  assert_true(rn_share_take(o.s, 1, 350));
  assert_int_equal(o.asked, 0);
  assert_true(rn_share_take(o.s, 2, 300)); /* holder 0 has more than twice as much */
  assert_int_equal(o.ended, 0);
  assert_int_equal(o.s->held[0], 0);
  /* No holder is ended in favour of another holder that would then hold as much. */
  assert_true(rn_share_take(o.s, 3, 400));
  o.ended = UINT32_MAX;
  assert_false(rn_share_take(o.s, 3, 200));
  assert_int_equal(o.ended, UINT32_MAX);
}

static void room_is_made_before_a_small_one_is_refused(void **state) {
  (void)state;
  struct owner o = owner_of(false);
  assert_true(rn_share_take(o.s, 0, 800));
  assert_true(rn_share_take(o.s, 1, 350));
  assert_true(rn_share_take(o.s, 2, 200));
  assert_true(rn_share_take(o.s, 3, 150));
  rn_share_end_by(o.s, make_room, &o);
  assert_true(rn_share_take(o.s, 4, 50)); /* half of the reserve */
  assert_int_equal(o.asked, 0);
  assert_true(rn_share_take(o.s, 4, 1));
  assert_int_equal(o.ended, 0);
  assert_int_equal(o.s->refused, 0);
}

static void whole_pool_is_for_one_holder_too(void **state) {
  (void)state;
  struct owner o = owner_of(true);
  assert_true(rn_share_take(o.s, 0, 1500));
  assert_false(rn_share_take(o.s, 0, 1));
  assert_true(rn_share_take(o.s, 1, 100));
}

static void a_new_limit_holds_at_once(void **state) {
  (void)state;
  struct owner o = owner_of(true);
  assert_true(rn_share_take(o.s, 0, 1000));
  struct rn_share_config cfg = { .total = 800, .holders = HOLDERS, .whole = true };
  rn_share_configure(o.s, &cfg);
  assert_false(rn_share_take(o.s, 1, 1)); /* more is held than the pool has now */
  assert_int_equal(rn_share_room(o.s, 1), 0);
  rn_share_give(o.s, 0, 300);
  assert_true(rn_share_take(o.s, 1, 100));
  assert_false(rn_share_take(o.s, 1, 1));
  cfg.total = 3200;
  rn_share_configure(o.s, &cfg);
  assert_true(rn_share_take(o.s, 1, 2000));
  assert_int_equal(o.s->refused, 2);
  assert_int_equal(rn_share_check(o.s), RN_OK);
}

/* rn_share_room promises no more than rn_share_may gives, and no less. */
static void room_agrees_with_may(void **state) {
  (void)state;
  for (uint64_t first = 0; first <= 1500; first += 100) {
    for (uint64_t held = 0; held <= 400; held += 50) {
      struct owner o = owner_of(false);
      rn_share_add(o.s, 0, first);
      if (first + held > 1600)
        continue;
      rn_share_add(o.s, 1, held);
      const uint64_t room = rn_share_room(o.s, 1);
      assert_true(room == 0 || rn_share_may(o.s, 1, room));
      assert_false(rn_share_may(o.s, 1, room + 1));
    }
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(each_holder_gets_at_most_what_it_leaves_free),
    cmocka_unit_test(small_holdings_have_the_reserve),
    cmocka_unit_test(the_largest_makes_room),
    cmocka_unit_test(room_is_made_before_a_small_one_is_refused),
    cmocka_unit_test(whole_pool_is_for_one_holder_too),
    cmocka_unit_test(a_new_limit_holds_at_once),
    cmocka_unit_test(room_agrees_with_may),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
