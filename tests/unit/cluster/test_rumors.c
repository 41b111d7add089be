/* tests/unit/cluster/test_rumors.c */
#include "rn_test.h"

#include "cluster/rumors.h"
#include "table.h"
#include "util/rng.h"

#define CAPACITY 64u

static struct rn_members *m;
static struct rn_rumors r;
static struct rn_member *picked[RN_RUMOR_PICK_MAX];

static int setup(void **state) {
  (void)state;
  m = table_new(CAPACITY, NULL, NULL, 0);
  rn_rumors_init(&r);
  return 0;
}

static int teardown(void **state) {
  (void)state;
  free(m);
  return 0;
}

static struct rn_member *news(uint32_t host, enum rn_swim_state state) {
  struct rn_member *member = table_add(m, host, state);
  rn_rumors_tell(&r, member, RN_MEMBER_ADDED | RN_MEMBER_STATE);
  return member;
}

static uint32_t pick(uint32_t rounds, size_t budget) {
  return rn_rumors_pick(&r, rounds, NULL, budget, picked, RN_RUMOR_PICK_MAX);
}

static void rounds_grow_with_the_logarithm(void **state) {
  (void)state;
  assert_int_equal(rn_rumors_rounds(0), 3);
  assert_int_equal(rn_rumors_rounds(2), 3);
  assert_int_equal(rn_rumors_rounds(3), 6);
  assert_int_equal(rn_rumors_rounds(1000), 30);
  assert_int_equal(rn_rumors_rounds(1024), 30);
  assert_int_equal(rn_rumors_rounds(1025), 33);
  assert_true(rn_rumors_rounds(UINT32_MAX) <= RN_RUMOR_ROUNDS_MAX);
}

static void news_is_sent_a_limited_number_of_times(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_ALIVE);
  for (int i = 0; i < 5; i++) {
    assert_int_equal(pick(5, 1000), 1);
    assert_ptr_equal(picked[0], a);
  }
  assert_int_equal(pick(5, 1000), 0);
  assert_int_equal(r.count, 0);
}

static void news_sent_least_often_goes_first(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_ALIVE), *b = news(3, RN_SWIM_ALIVE);
  size_t one = rn_member_bytes(a);
  assert_int_equal(pick(9, one), 1);
  assert_ptr_equal(picked[0], a);
  assert_int_equal(pick(9, one), 1);
  assert_ptr_equal(picked[0], b);
  struct rn_member *c = news(4, RN_SWIM_ALIVE);
  assert_int_equal(pick(9, 2 * one), 2);
  assert_ptr_equal(picked[0], c);
  assert_ptr_equal(picked[1], a);
}

static void newer_news_takes_the_place_of_older(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_ALIVE);
  assert_int_equal(pick(2, 1000), 1);
  rn_rumors_tell(&r, a, RN_MEMBER_TAGS);
  assert_int_equal(r.count, 1);
  assert_int_equal(pick(2, 1000), 1);
  assert_int_equal(pick(2, 1000), 1);
  assert_int_equal(pick(2, 1000), 0);
}

static void smaller_news_passes_news_that_does_not_fit(void **state) {
  (void)state;
  struct rn_member *big = news(2, RN_SWIM_ALIVE), *small = news(3, RN_SWIM_ALIVE);
  assert_int_equal(rn_tags_set(&about_of(big)->tags, text("role"), text("worker")), RN_OK);
  assert_int_equal(pick(9, rn_member_bytes(small)), 1);
  assert_ptr_equal(picked[0], small);
  assert_int_equal(pick(9, rn_member_bytes(big)), 1);
  assert_ptr_equal(picked[0], big);
}

static void member_bytes_is_the_size_written(void **state) {
  (void)state;
  uint8_t buf[2000];
  for (int family = 4; family <= 6; family += 2) {
    struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
    struct rn_member *a = news(2, RN_SWIM_ALIVE);
    about_of(a)->addr.family = (uint8_t)family;
    assert_int_equal(rn_tags_set(&about_of(a)->tags, text("role"), text("worker")), RN_OK);
    assert_int_equal(rn_tags_set(&about_of(a)->tags, text(""), text("")), RN_OK);
    rn_member_put(&w, a);
    assert_int_equal(w.err, RN_OK);
    assert_int_equal(w.len, rn_member_bytes(a));
    about_of(a)->addr.family = 4;
  }
}

static void a_member_gets_no_news_about_itself(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_SUSPECT);
  assert_int_equal(rn_rumors_pick(&r, 9, a, 1000, picked, 9), 0);
  assert_int_equal(rn_rumors_pick(&r, 9, NULL, 1000, picked, 9), 1);
}

static void news_too_long_for_a_message_is_not_sent(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_ALIVE);
  for (uint32_t i = 0; rn_member_bytes(a) <= RN_RUMOR_BYTES_MAX; i++) {
    const char key[2] = { (char)('a' + i % 26), (char)('a' + i / 26) };
    rn_rumors_tell(&r, a, RN_MEMBER_TAGS);
    assert_int_equal(r.count, 1);
    assert_int_equal(rn_tags_set(&about_of(a)->tags, (struct rn_bin_str){ key, 2 }, text("")),
                     RN_OK);
  }
  rn_rumors_tell(&r, a, RN_MEMBER_TAGS);
  assert_int_equal(r.count, 0);
  assert_int_equal(r.too_long, 1);
}

static void an_alias_is_never_told(void **state) {
  (void)state;
  struct rn_swim_update u = update("seed-10.0.0.9:8080", 9, 0, RN_SWIM_ALIVE);
  struct rn_member *member;
  rn_members_apply(m, &u, RN_MEMBER_HEARSAY, 1, &member);
  assert_true(member->alias);
  rn_rumors_tell(&r, member, RN_MEMBER_ADDED | RN_MEMBER_STATE);
  assert_int_equal(pick(9, 1000), 0);
  rn_rumors_forget(&r, member);
  rn_rumors_forget(&r, member);
  assert_int_equal(r.count, 0);
}

/* With more news than a message holds, all news is sent equally often, and no message is above its
 * budget. */
static void all_news_gets_its_rounds(void **state) {
  (void)state;
  enum { NEWS = 60 }; /* ids of one length */
  for (uint64_t seed = 1; seed <= 50; seed++) {
    struct rn_rng rng;
    uint32_t told[10 + NEWS] = { 0 }, rounds = 2;
    rn_rng_init(&rng, seed);
    rounds += (uint32_t)rn_rng_below(&rng, 20);
    for (uint32_t i = 10; i < 10 + NEWS; i++)
      news(i, RN_SWIM_ALIVE);
    for (int messages = 0; r.count > 0; messages++) {
      size_t budget = 60 + rn_rng_below(&rng, 1000), bytes = 0;
      uint32_t n = pick(rounds, budget), least = UINT32_MAX;
      for (uint32_t i = 0; i < n; i++) {
        bytes += rn_member_bytes(picked[i]);
        told[picked[i]->about->addr.ip[3]]++;
      }
      assert_true(bytes <= budget && n > 0 && messages < 10000);
      for (uint32_t i = 10; i < 10 + NEWS; i++)
        least = told[i] < least ? told[i] : least;
      for (uint32_t i = 10; i < 10 + NEWS; i++)
        assert_true(told[i] <= least + 1);
    }
    for (uint32_t i = 10; i < 10 + NEWS; i++)
      assert_int_equal(told[i], rounds);
  }
}

/* ---- classes ---- */

static uint32_t picked_in(uint32_t count, enum rn_rumor_class k) {
  uint32_t n = 0;
  for (uint32_t i = 0; i < count; i++)
    n += picked[i]->rumor_class == k;
  return n;
}

static void deaths_go_first_and_each_other_class_keeps_a_quarter(void **state) {
  (void)state;
  for (uint32_t i = 10; i < 20; i++) {
    news(i, RN_SWIM_ALIVE);
    rn_rumors_tell(&r, table_add(m, 10 + i, RN_SWIM_ALIVE), RN_MEMBER_INCARNATION);
  }
  struct rn_member *dead = news(30, RN_SWIM_FAILED);
  const size_t one = rn_member_bytes(dead);
  for (uint32_t i = 0; i < 3; i++) { /* also when it was sent more often than the others */
    assert_int_equal(pick(9, one), 1);
    assert_ptr_equal(picked[0], dead);
  }
  for (uint32_t i = 31; i < 50; i++)
    news(i, RN_SWIM_SUSPECT);
  assert_int_equal(pick(9, 8 * one), 8);
  assert_int_equal(picked_in(8, RN_RUMOR_URGENT), 4);
  assert_int_equal(picked_in(8, RN_RUMOR_USUAL), 2);
}

static void room_that_a_class_does_not_need_goes_to_deaths(void **state) {
  (void)state;
  const size_t one = rn_member_bytes(news(10, RN_SWIM_ALIVE));
  for (uint32_t i = 11; i < 40; i++)
    news(i, RN_SWIM_FAILED);
  assert_int_equal(pick(9, 16 * one), 16);
  assert_int_equal(picked_in(16, RN_RUMOR_URGENT), 15);
}

static uint8_t class_after(struct rn_member *member, enum rn_swim_state state, uint64_t now_s) {
  const struct rn_swim_update u = update(member->about->id, 2, member->incarnation + 1, state);
  rn_rumors_tell(&r, member, rn_members_apply(m, &u, RN_MEMBER_HEARSAY, now_s * 1000000000, NULL));
  return member->rumor_class;
}

static void a_restless_member_goes_last_but_not_its_death(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_ALIVE);
  assert_int_equal(class_after(a, RN_SWIM_ALIVE, 1),
                   RN_RUMOR_USUAL); /* its joining is still news */
  assert_int_equal(class_after(a, RN_SWIM_SUSPECT, 1), RN_RUMOR_URGENT);
  assert_int_equal(class_after(a, RN_SWIM_ALIVE, 2), RN_RUMOR_USUAL);
  assert_int_equal(class_after(a, RN_SWIM_SUSPECT, 3), RN_RUMOR_URGENT);
  assert_int_equal(class_after(a, RN_SWIM_ALIVE, 4), RN_RUMOR_IDLE);
  assert_int_equal(class_after(a, RN_SWIM_SUSPECT, 5), RN_RUMOR_IDLE);
  assert_int_equal(class_after(a, RN_SWIM_FAILED, 6), RN_RUMOR_URGENT);
  assert_int_equal(class_after(a, RN_SWIM_ALIVE, 130), RN_RUMOR_USUAL); /* it has calmed down */
}

/* ---- what peers have ---- */

static struct rn_member *peer(uint32_t host) {
  struct rn_member *member = table_add(m, host, RN_SWIM_ALIVE);
  member->kind = RN_MEMBER_SWIM_1;
  return member;
}

static uint32_t pick_for(const struct rn_member *to) {
  return rn_rumors_pick(&r, RN_RUMOR_ROUNDS_MAX, to, 1000, picked, RN_RUMOR_PICK_MAX);
}

static void a_peer_gets_news_once_unless_the_message_is_lost(void **state) {
  (void)state;
  struct rn_member *a = news(2, RN_SWIM_ALIVE), *to = peer(3), *source = peer(4);
  rn_rumors_known(&r, a, source);
  assert_int_equal(pick_for(source), 0);
  assert_int_equal(pick_for(to), 1);
  assert_int_equal(pick_for(to), 0);
  rn_rumors_lost(&r, to);
  assert_int_equal(pick_for(to), 1);
  assert_int_equal(pick_for(source), 0);
  rn_rumors_tell(&r, a, RN_MEMBER_TAGS);
  assert_int_equal(pick_for(source), 1);
  const struct rn_member *published = table_add(m, 5, RN_SWIM_ALIVE);
  assert_int_equal(pick_for(published) + pick_for(published), 2);
}

static void a_new_peer_does_not_inherit_what_an_old_one_had(void **state) {
  (void)state;
  news(2, RN_SWIM_ALIVE);
  for (uint32_t i = 0; i < 3 * RN_RUMOR_PEERS; i++)
    assert_int_equal(pick_for(peer(10 + i)), 1);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(rounds_grow_with_the_logarithm),
    CASE(news_is_sent_a_limited_number_of_times),
    CASE(news_sent_least_often_goes_first),
    CASE(newer_news_takes_the_place_of_older),
    CASE(smaller_news_passes_news_that_does_not_fit),
    CASE(member_bytes_is_the_size_written),
    CASE(a_member_gets_no_news_about_itself),
    CASE(news_too_long_for_a_message_is_not_sent),
    CASE(an_alias_is_never_told),
    CASE(all_news_gets_its_rounds),
    CASE(deaths_go_first_and_each_other_class_keeps_a_quarter),
    CASE(room_that_a_class_does_not_need_goes_to_deaths),
    CASE(a_restless_member_goes_last_but_not_its_death),
    CASE(a_peer_gets_news_once_unless_the_message_is_lost),
    CASE(a_new_peer_does_not_inherit_what_an_old_one_had),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
