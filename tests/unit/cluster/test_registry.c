/* tests/unit/cluster/test_registry.c */
#include "rn_test.h"

#include "cluster/balance/balance.h"
#include "cluster/registry.h"
#include "table.h"
#include "util/err.h"
#include "util/rng.h"

static struct rn_members *members;
static struct rn_registry *reg;
static uint64_t incarnation;

static int start_with(struct rn_registry_limits lim) {
  members = table_new(256, NULL, NULL, 0);
  incarnation = 10;
  void *mem = aligned_alloc(64, rn_registry_footprint(&lim));
  assert_non_null(mem);
  memset(mem, 0x5a, rn_registry_footprint(&lim));
  return rn_registry_init(mem, &lim, 1000, &reg);
}

static int start(void **state) {
  (void)state;
  return start_with((struct rn_registry_limits){ .routes = 8, .workers = 100, .slots = 200 });
}

static int stop(void **state) {
  (void)state;
  free(members);
  free(reg);
  return 0;
}

/* pair: "key=value". */
static int set_tag(struct rn_tags *t, const char *pair) {
  const char *eq = strchr(pair, '=');
  return rn_tags_set(t, (struct rn_bin_str){ pair, (size_t)(eq - pair) }, text(eq + 1));
}

/* Puts "n<host>" into the table, with the tags "key=value ...". */
static struct rn_member *put(uint32_t host, enum rn_swim_state state, const char *tags) {
  uint8_t buf[1000];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  struct rn_tags t = { 0 };
  struct rn_swim_update u;
  struct rn_member *member;
  char id[16], text_buf[200], *save = NULL;
  size_t used;
  snprintf(id, sizeof(id), "n%u", host);
  snprintf(text_buf, sizeof(text_buf), "%s", tags);
  for (char *s = strtok_r(text_buf, " ", &save); s != NULL; s = strtok_r(NULL, " ", &save))
    assert_int_equal(set_tag(&t, s), RN_OK);
  struct rn_addr addr = addr_of(host);
  rn_swim_put_update(&w, text(id), &addr, ++incarnation, state, t.count);
  rn_tags_put(&w, &t);
  assert_int_equal(rn_swim_update_get(buf, w.len, &u, &used), RN_OK);
  rn_members_apply(members, &u, RN_MEMBER_HEARSAY, host, &member);
  return member;
}

static struct rn_tags wants[16]; /* the tags of each route of one test */
static uint32_t wants_next;

static struct rn_registry_route route(const char *pattern, const char *want) {
  struct rn_tags *tags = &wants[wants_next++ % 16];
  *tags = (struct rn_tags){ 0 };
  if (want != NULL)
    assert_int_equal(set_tag(tags, want), RN_OK);
  return (struct rn_registry_route){ .method = pattern, .want = tags };
}

static void one_route(const char *want) {
  struct rn_registry_route r = route("*", want);
  assert_int_equal(rn_registry_set_routes(reg, &r, 1), RN_OK);
}

/* The worker "n<host>" of a route, or NULL. */
static const struct rn_bal_worker *worker(uint32_t route_idx, uint32_t host) {
  char id[16];
  int n = snprintf(id, sizeof(id), "n%u", host);
  const struct rn_worker_set *p = rn_registry_snapshot(reg, route_idx);
  uint32_t i = rn_worker_set_find(p, rn_bal_key(id, (size_t)n));
  return i < p->count ? &rn_worker_set_workers(p)[i] : NULL;
}

static uint32_t refresh(void) {
  uint32_t n = rn_registry_refresh(reg, members);
  assert_int_equal(rn_registry_check(reg), RN_OK);
  return n;
}

static void limits_out_of_range_are_refused(void **state) {
  (void)state;
  struct rn_registry_limits good = { 8, 100, 200 }, lim = good;
  struct rn_registry *r = NULL;
  char mem[8];
  lim.routes = RN_ROUTES_MAX + 1;
  assert_int_equal(rn_registry_footprint(&lim), 0);
  lim = good, lim.workers = RN_BAL_WORKERS_MAX + 1;
  assert_int_equal(rn_registry_footprint(&lim), 0);
  lim = good, lim.slots = 0;
  assert_int_equal(rn_registry_footprint(&lim), 0);
  assert_int_equal(rn_registry_init(mem, &lim, 1, &r), RN_ERR_INVAL);
  assert_null(r);
  struct rn_registry_route nine[9];
  static const char names[9][3] = { "m0", "m1", "m2", "m3", "m4", "m5", "m6", "m7", "m8" };
  for (uint32_t i = 0; i < 9; i++)
    nine[i] = route(names[i], NULL);
  assert_int_equal(rn_registry_set_routes(reg, nine, 9), RN_ERR_LIMIT);
  assert_int_equal(rn_registry_set_routes(reg, nine, 8), RN_OK);
  nine[1] = nine[0];
  assert_int_equal(rn_registry_set_routes(reg, nine, 3), RN_ERR_EXIST);
  assert_int_equal(rn_registry_routes(reg)->count, 8);
}

static void only_the_alive_others_with_the_tags_are_workers(void **state) {
  (void)state;
  one_route("role=worker");
  put(2, RN_SWIM_ALIVE, "role=worker gpu=a");
  put(3, RN_SWIM_ALIVE, "role=director");
  put(4, RN_SWIM_ALIVE, "");
  put(5, RN_SWIM_SUSPECT, "role=worker");
  put(6, RN_SWIM_FAILED, "role=worker");
  put(7, RN_SWIM_LEFT, "role=worker");
  put(8, RN_SWIM_ALIVE, "role=worker draining=1");
  put(9, RN_SWIM_ALIVE, "role=worker draining=no");
  put(10, RN_SWIM_ALIVE, "role=worker weight=0");
  struct rn_swim_update seed = update("seed-10.0.0.11:8080", 11, 0, RN_SWIM_ALIVE);
  rn_members_apply(members, &seed, RN_MEMBER_HEARSAY, 1, NULL);
  assert_int_equal(rn_members_tag_set(members, text("role"), text("worker")), RN_OK);
  assert_int_equal(refresh(), 1);
  const struct rn_worker_set *p = rn_registry_snapshot(reg, 0);
  assert_int_equal(p->count, 2);
  assert_non_null(worker(0, 2));
  assert_non_null(worker(0, 9));
  assert_int_equal(rn_registry_stats(reg)->workers, 2);
  struct rn_addr addr = addr_of(9);
  assert_true(rn_addr_eq(&worker(0, 9)->addr, &addr));
  assert_int_equal(worker(0, 9)->text_len, 2);
  assert_memory_equal(rn_worker_set_text(p, worker(0, 9)), "n9", 2);
}

static void suspects_are_the_last_resort_of_a_route_that_takes_them(void **state) {
  (void)state;
  struct rn_registry_route r[2] = { route("A.*", "a=1"), route("B.*", "a=1") };
  r[0].takes_suspects = true;
  assert_int_equal(rn_registry_set_routes(reg, r, 2), RN_OK);
  put(2, RN_SWIM_SUSPECT, "a=1");
  put(3, RN_SWIM_ALIVE, "a=1");
  put(4, RN_SWIM_SUSPECT, "a=1 draining=1");
  put(5, RN_SWIM_SUSPECT, "a=2");
  refresh();
  assert_null(worker(0, 2));
  assert_false(rn_worker_set_is_suspect(rn_registry_snapshot(reg, 0)));
  put(3, RN_SWIM_ALIVE, "a=1 weight=0");
  refresh();
  assert_non_null(worker(0, 2));
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 1);
  assert_true(rn_worker_set_is_suspect(rn_registry_snapshot(reg, 0)));
  assert_int_equal(rn_registry_snapshot(reg, 1)->count, 0);
  assert_int_equal(rn_registry_stats(reg)->chosen, 0);
  put(2, RN_SWIM_ALIVE, "a=1");
  refresh();
  assert_false(rn_worker_set_is_suspect(rn_registry_snapshot(reg, 0)));
  put(2, RN_SWIM_FAILED, "a=1");
  refresh();
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 0);
}

static void without_a_filter_all_others_are_workers(void **state) {
  (void)state;
  one_route(NULL);
  for (uint32_t i = 2; i < 12; i++)
    put(i, RN_SWIM_ALIVE, "");
  /* An alias is not a worker. */
  struct rn_swim_update seed = update("seed-10.0.0.99:8080", 99, 0, RN_SWIM_ALIVE);
  rn_members_apply(members, &seed, RN_MEMBER_HEARSAY, 1, NULL);
  refresh();
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 10);
}

static void each_route_has_its_own_workers(void **state) {
  (void)state;
  struct rn_tags two = { 0 };
  assert_int_equal(set_tag(&two, "model=e5"), RN_OK);
  assert_int_equal(set_tag(&two, "role=worker"), RN_OK);
  struct rn_registry_route r[3] = { route("Inference.*", "role=worker"),
                                    { .method = "Embed.*", .want = &two },
                                    route("*", "zone=b") };
  assert_int_equal(rn_registry_set_routes(reg, r, 3), RN_OK);
  put(2, RN_SWIM_ALIVE, "role=worker model=e5");
  put(3, RN_SWIM_ALIVE, "role=worker zone=b");
  put(4, RN_SWIM_ALIVE, "model=e5 zone=b");
  assert_int_equal(refresh(), 3);
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 2);
  assert_int_equal(rn_registry_snapshot(reg, 1)->count, 1);
  assert_int_equal(rn_registry_snapshot(reg, 2)->count, 2);
  /* A worker has one slot, the same in all routes. */
  assert_int_equal(worker(0, 2)->slot, worker(1, 2)->slot);
  assert_int_equal(worker(0, 3)->slot, worker(2, 3)->slot);
  assert_int_equal(rn_routes_match(rn_registry_routes(reg), "Embed.x", 7), 1);
}

static void only_changed_snapshots_are_told_of(void **state) {
  (void)state;
  struct rn_registry_route r[2] = { route("A.*", "a=1"), route("B.*", "b=1") };
  assert_int_equal(rn_registry_set_routes(reg, r, 2), RN_OK);
  put(2, RN_SWIM_ALIVE, "a=1");
  put(3, RN_SWIM_ALIVE, "b=1");
  assert_int_equal(refresh(), 2);
  assert_int_equal(rn_registry_next_changed(reg), 0);
  assert_int_equal(rn_registry_next_changed(reg), 1);
  assert_int_equal(rn_registry_next_changed(reg), RN_ROUTE_NONE);
  uint64_t version = rn_registry_snapshot(reg, 0)->version;
  assert_true(version > 1000);
  assert_int_equal(refresh(), 0);
  put(4, RN_SWIM_ALIVE, "c=1");         /* a worker of no route */
  put(3, RN_SWIM_ALIVE, "b=1 other=x"); /* a tag that no route uses */
  assert_int_equal(refresh(), 0);
  assert_true(rn_registry_snapshot(reg, 0)->version == version);
  put(3, RN_SWIM_ALIVE, "b=1 weight=5");
  assert_int_equal(refresh(), 1);
  assert_int_equal(rn_registry_next_changed(reg), 1);
  assert_true(rn_registry_snapshot(reg, 1)->version > version + 1);
  put(2, RN_SWIM_SUSPECT, "a=1");
  assert_int_equal(refresh(), 1);
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 0);
  put(2, RN_SWIM_ALIVE, "a=1");
  assert_int_equal(refresh(), 1); /* two unseen changes are reported as one */
  assert_int_equal(rn_registry_next_changed(reg), 0);
  assert_int_equal(rn_registry_next_changed(reg), RN_ROUTE_NONE);
}

static void other_routes_have_other_snapshots(void **state) {
  (void)state;
  struct rn_registry_route r[2] = { route("A.*", "a=1"), route("B.*", "b=1") };
  put(2, RN_SWIM_ALIVE, "a=1");
  put(3, RN_SWIM_ALIVE, "b=1");
  assert_int_equal(rn_registry_set_routes(reg, r, 2), RN_OK);
  assert_int_equal(refresh(), 2);
  assert_int_equal(rn_registry_set_routes(reg, &r[1], 1), RN_OK);
  assert_int_equal(refresh(), 1);
  assert_non_null(worker(0, 3));
  assert_null(rn_registry_snapshot(reg, 1));
  assert_int_equal(rn_registry_set_routes(reg, r, 2), RN_OK);
  assert_int_equal(refresh(), 2);
}

static void expect_why(const char *want, const char *why) {
  struct rn_tags tags = { 0 };
  char text_buf[200], out[300], *save = NULL;
  snprintf(text_buf, sizeof(text_buf), "%s", want);
  for (char *s = strtok_r(text_buf, " ", &save); s != NULL; s = strtok_r(NULL, " ", &save))
    assert_int_equal(set_tag(&tags, s), RN_OK);
  rn_registry_why_empty(&tags, members, out, sizeof(out));
  assert_string_equal(out, why);
}

static void an_empty_route_has_a_reason(void **state) {
  (void)state;
  put(2, RN_SWIM_FAILED, "role=worker");
  expect_why("role=worker", "no other member is alive");
  put(3, RN_SWIM_ALIVE, "role=worker");
  put(4, RN_SWIM_ALIVE, "tier=fast");
  expect_why("role=worker tier=slow", "none of the other members (2 alive) has the tag tier=slow");
  expect_why("role=worker tier=fast", "none of the other members (2 alive) has all of its tags");
  put(5, RN_SWIM_ALIVE, "role=worker tier=fast draining=yes");
  expect_why("role=worker tier=fast", "the members that have its tags (1) take no new calls: they "
                                      "also have the tag draining, or weight=0");
}

static void a_member_without_calls_has_a_reason(void **state) {
  (void)state;
  static const struct {
    enum rn_swim_state state;
    const char *tags, *why;
  } cases[] = { { RN_SWIM_ALIVE, "role=worker tier=fast", NULL },
                { RN_SWIM_ALIVE, "role=worker", "lacks the tag tier=fast" },
                { RN_SWIM_ALIVE, "role=worker tier=slow", "has the tag tier=slow, not fast" },
                { RN_SWIM_ALIVE, "role=worker tier=fast weight=0", "has the tag weight=0" },
                { RN_SWIM_ALIVE, "role=worker tier=fast draining=1", "has the tag draining" },
                { RN_SWIM_SUSPECT, "role=worker tier=fast", "is suspect" },
                { RN_SWIM_FAILED, "role=worker tier=fast", "has failed" },
                { RN_SWIM_LEFT, "role=worker", NULL } };
  struct rn_tags want = { 0 };
  assert_int_equal(set_tag(&want, "role=worker"), RN_OK);
  assert_int_equal(set_tag(&want, "tier=fast"), RN_OK);
  for (uint32_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char out[100] = "";
    put(2 + i, RN_SWIM_ALIVE, cases[i].tags);
    const struct rn_member *member = put(2 + i, cases[i].state, cases[i].tags);
    assert_int_equal(rn_registry_why_not(&want, member, out, sizeof(out)), cases[i].why != NULL);
    assert_string_equal(out, cases[i].why != NULL ? cases[i].why : "");
  }
}

static void weight_and_zone_come_from_tags(void **state) {
  (void)state;
  static const struct {
    const char *tags;
    uint32_t weight;
  } cases[] = { { "", 1 },
                { "weight=7", 7 },
                { "weight=10000", 10000 },
                { "weight=10001", 10000 },
                { "weight=99999999999", 10000 },
                { "weight=x", 1 },
                { "weight=-3", 1 },
                { "weight=", 1 },
                { "weight=1.5", 1 } };
  one_route(NULL);
  for (uint32_t i = 0; i < 9; i++)
    put(2 + i, RN_SWIM_ALIVE, cases[i].tags);
  put(20, RN_SWIM_ALIVE, "zone=here");
  put(21, RN_SWIM_ALIVE, "zone=there");
  put(22, RN_SWIM_ALIVE, "zone=");
  refresh();
  for (uint32_t i = 0; i < 9; i++)
    assert_int_equal(worker(0, 2 + i)->weight, cases[i].weight);
  assert_int_equal(rn_registry_stats(reg)->bad_weights, 6);
  assert_int_equal(worker(0, 20)->flags, 0);
  assert_int_equal(rn_members_tag_set(members, text("zone"), text("here")), RN_OK);
  assert_int_equal(refresh(), 1);
  assert_int_equal(worker(0, 20)->flags, RN_BAL_NEAR);
  assert_int_equal(worker(0, 21)->flags, 0);
  assert_int_equal(worker(0, 22)->flags, 0);
  assert_int_not_equal(worker(0, 21)->zone, 0);
  assert_int_equal(worker(0, 22)->zone, 0);
}

static void a_slot_stays_while_its_worker_is_a_member(void **state) {
  (void)state;
  one_route(NULL);
  put(2, RN_SWIM_ALIVE, "");
  put(3, RN_SWIM_ALIVE, "");
  refresh();
  uint16_t two = worker(0, 2)->slot, three = worker(0, 3)->slot;
  assert_int_not_equal(two, three);
  put(2, RN_SWIM_FAILED, "");
  put(4, RN_SWIM_ALIVE, "");
  refresh();
  assert_int_not_equal(worker(0, 4)->slot, two);
  put(2, RN_SWIM_ALIVE, "");
  refresh();
  assert_int_equal(worker(0, 2)->slot, two);
  /* The slot is freed when the worker is no longer a member. It is not reused at once. */
  put(2, RN_SWIM_LEFT, "");
  rn_members_bury(members, UINT64_MAX);
  refresh();
  assert_int_equal(rn_registry_stats(reg)->workers, 2);
  put(5, RN_SWIM_ALIVE, "");
  refresh();
  assert_int_not_equal(worker(0, 5)->slot, two);
}

static void passing_workers_take_few_slots(void **state) {
  (void)state;
  one_route(NULL);
  for (uint32_t host = 2; host < 200; host++) {
    put(host, RN_SWIM_ALIVE, "");
    refresh();
    assert_in_range(worker(0, host)->slot, 0, 65);
    put(host, RN_SWIM_LEFT, "");
    rn_members_bury(members, UINT64_MAX);
  }
}

static void a_registry_that_follows_another_has_its_slots(void **state) {
  (void)state;
  const struct rn_registry_limits lim = { .routes = 8, .workers = 100, .slots = 200 };
  struct rn_registry *before = reg;
  one_route("role=worker");
  put(2, RN_SWIM_ALIVE, "");
  put(3, RN_SWIM_ALIVE, "role=worker");
  refresh();
  put(2, RN_SWIM_ALIVE, "role=worker"); /* the first member, but the second worker */
  refresh();
  const uint16_t slots[] = { worker(0, 2)->slot, worker(0, 3)->slot };
  assert_int_equal(
      rn_registry_init(aligned_alloc(64, rn_registry_footprint(&lim)), &lim, 2000, &reg), RN_OK);
  rn_registry_follow(reg, before);
  free(before);
  one_route("role=worker");
  put(4, RN_SWIM_ALIVE, "role=worker");
  refresh();
  assert_int_equal(worker(0, 2)->slot, slots[0]);
  assert_int_equal(worker(0, 3)->slot, slots[1]);
}

static uint32_t find_all(uint32_t from, uint32_t to, bool found[200]) {
  uint32_t n = 0;
  for (uint32_t i = from; i < to; i++) {
    found[i] = worker(0, i) != NULL;
    n += found[i];
  }
  return n;
}

static void too_many_workers_are_left_out_and_counted(void **state) {
  (void)state;
  bool before[200], after[200];
  stop(NULL);
  start_with((struct rn_registry_limits){ .routes = 1, .workers = 5, .slots = 20 });
  one_route(NULL);
  for (uint32_t i = 2; i < 10; i++)
    put(i, RN_SWIM_ALIVE, "");
  refresh();
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 5);
  assert_int_equal(rn_registry_stats(reg)->left_out, 3);
  assert_int_equal(find_all(2, 10, before), 5);
  refresh(); /* the same workers each time */
  assert_int_equal(find_all(2, 10, after), 5);
  assert_memory_equal(before + 2, after + 2, 8);
}

/* Any node can compute rn_bal_key, so an attacker can search for ids that give certain keys. */
static void no_id_displaces_a_worker_that_has_answered(void **state) {
  (void)state;
  bool found[200];
  stop(NULL);
  start_with((struct rn_registry_limits){ .routes = 1, .workers = 5, .slots = 12 });
  one_route(NULL);
  for (uint32_t i = 100; i < 190; i++)
    put(i, RN_SWIM_ALIVE, "");
  refresh();
  for (uint32_t i = 2; i < 6; i++)
    rn_members_met(members, put(i, RN_SWIM_ALIVE, ""));
  /* The slots that the other members took are free again. */
  refresh();
  refresh();
  assert_int_equal(find_all(2, 6, found), 4);
  assert_int_equal(find_all(100, 190, found), 1);
}

static void without_a_slot_there_is_no_worker(void **state) {
  (void)state;
  stop(NULL);
  start_with((struct rn_registry_limits){ .routes = 1, .workers = 50, .slots = 5 });
  one_route(NULL);
  for (uint32_t i = 2; i < 10; i++)
    put(i, RN_SWIM_ALIVE, "");
  refresh();
  assert_int_equal(rn_registry_snapshot(reg, 0)->count, 5);
  assert_int_equal(rn_registry_stats(reg)->no_slot, 3);
  refresh();
  assert_int_equal(rn_registry_stats(reg)->no_slot, 3);
}

/* Whatever the members do, snapshots are valid, with rising versions, and each worker keeps its
 * slot from one snapshot to the next. */
static void snapshots_follow_any_history(void **state) {
  (void)state;
  static const char *const tags[] = { "role=worker", "role=worker zone=a", "role=worker weight=3",
                                      "", "role=worker draining=yes" };
  for (uint64_t seed = 1; seed <= 20; seed++) {
    struct rn_rng rng;
    uint16_t slot[100];
    uint64_t version = 1000;
    rn_rng_init(&rng, seed);
    stop(NULL);
    start(NULL);
    one_route("role=worker");
    memset(slot, 0xff, sizeof(slot));
    for (uint32_t step = 0; step < 300; step++) {
      for (uint64_t n = rn_rng_below(&rng, 5); n > 0; n--)
        put(2 + (uint32_t)rn_rng_below(&rng, 90), (enum rn_swim_state)rn_rng_below(&rng, 4),
            tags[rn_rng_below(&rng, 5)]);
      if (rn_rng_below(&rng, 20) == 0) {
        rn_members_bury(members, UINT64_MAX);
        memset(slot, 0xff, sizeof(slot));
      }
      if (refresh() == 0)
        continue;
      assert_int_equal(rn_registry_next_changed(reg), 0);
      const struct rn_worker_set *p = rn_registry_snapshot(reg, 0);
      assert_true(p->version > version);
      version = p->version;
      for (uint32_t i = 0; i < p->count; i++) {
        const struct rn_bal_worker *w = &rn_worker_set_workers(p)[i];
        uint32_t host = w->addr.ip[3];
        assert_ptr_equal(worker(0, host), w);
        assert_true(slot[host] == 0xffff || slot[host] == w->slot);
        slot[host] = w->slot;
      }
    }
  }
}

int main(void) {
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
  const struct CMUnitTest tests[] = {
    CASE(limits_out_of_range_are_refused),
    CASE(only_the_alive_others_with_the_tags_are_workers),
    CASE(suspects_are_the_last_resort_of_a_route_that_takes_them),
    CASE(without_a_filter_all_others_are_workers),
    CASE(each_route_has_its_own_workers),
    CASE(only_changed_snapshots_are_told_of),
    CASE(other_routes_have_other_snapshots),
    CASE(an_empty_route_has_a_reason),
    CASE(a_member_without_calls_has_a_reason),
    CASE(weight_and_zone_come_from_tags),
    CASE(a_slot_stays_while_its_worker_is_a_member),
    CASE(passing_workers_take_few_slots),
    CASE(a_registry_that_follows_another_has_its_slots),
    CASE(too_many_workers_are_left_out_and_counted),
    CASE(no_id_displaces_a_worker_that_has_answered),
    CASE(without_a_slot_there_is_no_worker),
    CASE(snapshots_follow_any_history),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
