/* tests/unit/cluster/test_division.c: directors with thousands of workers, each with the registry
 * and the balancers of a real node. All of them know the same members. */
#include "rn_cases.h"

#include "balance/some.h"
#include "cluster/registry.h"
#include "cluster/worker_tags.h"
#include "table.h"

#define WORKERS_MAX  5000u
#define FIRST_WORKER 100u /* the host of worker 0; directors have the hosts from 2 on */

struct cluster {
  uint32_t workers, directors;
  uint32_t failed;      /* a bit for each director */
  uint32_t other_group; /* likewise */
  bool same_everywhere;
};

struct director {
  struct rn_members *members;
  struct rn_registry *registry;
  struct rn_tags want;
};

static uint16_t owners[WORKERS_MAX]; /* a bit for each director that has the worker */
static uint32_t calls[WORKERS_MAX];

static struct rn_member *add(struct rn_members *m, uint32_t host, enum rn_swim_state state,
                             const char *key, const char *value) {
  struct rn_member *member = table_add(m, host, state);
  assert_int_equal(rn_tags_set(&about_of(member)->tags, text(key), text(value)), RN_OK);
  return member;
}

static const char *group_of(const struct cluster *c, uint32_t idx) {
  return (c->other_group >> idx & 1) != 0 ? "1:b" : "1:a";
}

static struct rn_members *members_of(const struct cluster *c, uint32_t idx) {
  const uint8_t secret[16] = { (uint8_t)idx };
  char id[16];
  struct rn_members *m;
  snprintf(id, sizeof(id), "n%u", 2 + idx);
  const struct rn_swim_update self = update(id, 2 + idx, 1, RN_SWIM_ALIVE);
  const uint32_t capacity = 2 * (c->workers + c->directors);
  void *mem = aligned_alloc(64, rn_members_footprint(capacity));
  assert_int_equal(rn_members_init(mem, capacity, secret, &self, NULL, NULL, 0, &m), RN_OK);
  struct rn_member *own = rn_members_by_id(m, text(id));
  assert_int_equal(rn_tags_set(&about_of(own)->tags, text(RN_DIRECTOR_TAG), text(group_of(c, idx))),
                   RN_OK);
  for (uint32_t i = 0; i < c->directors; i++) {
    if (i == idx)
      continue;
    struct rn_member *other = add(m, 2 + i, RN_SWIM_ALIVE, RN_DIRECTOR_TAG, group_of(c, i));
    if ((c->failed >> i & 1) != 0)
      assert_true(rn_members_judge(m, other, RN_SWIM_FAILED, 1));
  }
  for (uint32_t i = 0; i < c->workers; i++)
    add(m, FIRST_WORKER + i, RN_SWIM_ALIVE, "role", "worker");
  return m;
}

static void start(struct director *d, const struct cluster *c, uint32_t idx) {
  static const struct rn_registry_limits lim = { 1, RN_BAL_WORKERS_MAX, SOME_SLOTS };
  *d = (struct director){ .members = members_of(c, idx) };
  assert_int_equal(rn_tags_set(&d->want, text("role"), text("worker")), RN_OK);
  const struct rn_registry_route route = { "*", &d->want, c->same_everywhere, false };
  assert_int_equal(rn_registry_init(some_mem(rn_registry_footprint(&lim)), &lim, 0, &d->registry),
                   RN_OK);
  assert_int_equal(rn_registry_set_routes(d->registry, &route, 1), RN_OK);
  rn_registry_refresh(d->registry, d->members);
}

static uint32_t number_of(const struct rn_bal_worker *w) {
  return (uint32_t)(w->addr.ip[2] << 8 | w->addr.ip[3]) - FIRST_WORKER;
}

/* Each of `lcores` makes the same number of calls. */
static void call(const struct rn_worker_set *snapshot, uint16_t lcores) {
  for (uint16_t i = 0; i < lcores; i++) {
    struct rn_bal_config cfg = rn_bal_defaults(&rn_bal_least_connections);
    const struct rn_bal_ask ask = { 0 };
    struct some s;
    some_on(&s, some_sums(1, SOME_SLOTS), 1, 0, &cfg, i);
    assert_int_equal(rn_bal_adopt(s.b, snapshot), RN_OK);
    for (uint32_t n = 0; n < 24000u / lcores; n++) {
      struct rn_bal_ticket t;
      assert_int_equal(rn_bal_pick(s.b, &ask, &t), RN_OK);
      calls[number_of(rn_bal_worker_of(s.b, &t))]++;
      rn_bal_done(s.b, &t, RN_BAL_GOOD, 0);
    }
    some_stop(&s);
  }
}

/* Fills owners, and calls if lcores is not 0. Returns the sums of the directors' counts. */
static struct rn_registry_stats divide(const struct cluster *c, uint16_t lcores) {
  struct rn_registry_stats sum = { 0 };
  memset(owners, 0, sizeof(owners));
  memset(calls, 0, sizeof(calls));
  for (uint32_t i = 0; i < c->directors; i++) {
    struct director d;
    if ((c->failed >> i & 1) != 0)
      continue;
    start(&d, c, i);
    const struct rn_worker_set *snapshot = rn_registry_snapshot(d.registry, 0);
    for (uint32_t k = 0; k < snapshot->count; k++)
      owners[number_of(&rn_worker_set_workers(snapshot)[k])] |= (uint16_t)(1u << i);
    call(snapshot, lcores);
    sum.left_out += rn_registry_stats(d.registry)->left_out;
    sum.elsewhere += rn_registry_stats(d.registry)->elsewhere;
    free(d.registry);
    free(d.members);
  }
  return sum;
}

/* How many workers belong to exactly `copies` directors. */
static uint32_t with_copies(const struct cluster *c, int copies) {
  uint32_t n = 0;
  for (uint32_t i = 0; i < c->workers; i++)
    n += __builtin_popcount(owners[i]) == copies;
  return n;
}

TEST(of_5000_workers_with_10_directors_none_is_idle_or_much_busier) {
  const struct cluster c = { .workers = 5000, .directors = 10 };
  for (uint16_t lcores = 1; lcores <= 8; lcores *= 8) {
    const struct rn_registry_stats sum = divide(&c, lcores);
    uint32_t least = UINT32_MAX, most = 0, all = 0;
    for (uint32_t i = 0; i < c.workers; i++) {
      least = calls[i] < least ? calls[i] : least;
      most = calls[i] > most ? calls[i] : most;
      all += calls[i];
    }
    print_message("lcores %u: the idlest worker has %.2f of the mean, the busiest %.2f\n", lcores,
                  (double)least * c.workers / all, (double)most * c.workers / all);
    assert_true(least > 0 && 10 * most * c.workers <= 13 * all);
    assert_int_equal(sum.left_out, 0);
    assert_int_equal(sum.elsewhere, 9 * 5000);
  }
}

TEST(a_worker_has_as_many_directors_as_there_is_room_for) {
  static const uint32_t rows[][3] = { { 1024, 4, 4 }, { 1025, 4, 3 }, { 2000, 5, 2 } };
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    const struct cluster c = { .workers = rows[i][0], .directors = rows[i][1] };
    assert_int_equal(divide(&c, 0).left_out, 0);
    assert_int_equal(with_copies(&c, (int)rows[i][2]), c.workers);
  }
}

TEST(only_the_workers_of_a_failed_director_move) {
  static uint16_t before[WORKERS_MAX];
  struct cluster c = { .workers = 3000, .directors = 5 };
  divide(&c, 0);
  memcpy(before, owners, sizeof(before));
  c.failed = 1u << 2;
  divide(&c, 0);
  assert_int_equal(with_copies(&c, 1), c.workers);
  for (uint32_t i = 0; i < c.workers; i++)
    assert_true(owners[i] == before[i] || before[i] == c.failed);
}

TEST(each_group_of_directors_has_all_workers) {
  const struct cluster c = { .workers = 1500, .directors = 4, .other_group = 0xc };
  divide(&c, 0);
  for (uint32_t i = 0; i < c.workers; i++)
    assert_true((owners[i] & 0x3) != 0 && (owners[i] & 0xc) != 0);
}

TEST(too_few_directors_count_what_they_leave_out) {
  const struct cluster c = { .workers = 2500, .directors = 2 };
  assert_int_equal(divide(&c, 0).left_out, 2500 - 2 * 1024);
  assert_int_equal(with_copies(&c, 1), 2 * 1024);
}

TEST(for_a_hash_key_all_directors_have_the_same_workers) {
  const struct cluster c = { .workers = 1500, .directors = 3, .same_everywhere = true };
  divide(&c, 0);
  assert_int_equal(with_copies(&c, 3), 1024);
}
