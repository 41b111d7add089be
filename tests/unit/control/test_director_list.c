/* tests/unit/control/test_director_list.c: which directors a director lists. */
#include "rn_cases.h"

#include "../cluster/table.h"
#include "cluster/worker_tags.h"
#include "control/members/director_list.h"

#define GROUP "1 0000abcd"
#define TERMS "00000001"

static struct rn_members *members;
static struct rn_director_list list;
static struct rn_director_list_view view;
static const struct rn_listed_director *const got = view.directors;

static int setup(void **state) {
  (void)state;
  members = table_new(128, NULL, NULL, 0);
  list = (struct rn_director_list){ 0 };
  return 0;
}

static int teardown(void **state) {
  (void)state;
  free(members);
  return 0;
}

static struct rn_member *add(uint32_t host, enum rn_swim_state state, const char *group) {
  struct rn_member *m = table_add(members, host, state);
  assert_int_equal(rn_tags_set(&about_of(m)->tags, text(RN_DIRECTOR_TAG), text(group)), RN_OK);
  return m;
}

static uint32_t make(const char *routes, bool starting) {
  struct rn_director_group group = { .terms = TERMS, .key = 77 };
  snprintf(group.routes, sizeof(group.routes), "%s", routes);
  rn_director_list_make(&list, members, &group, starting, !starting);
  assert_int_equal(rn_director_list_get(list.bytes, list.len, &view), RN_OK);
  assert_true(view.has_facts && view.facts.group == 77 && view.facts.has_workers == !starting);
  assert_true(view.count == 0 || rn_addr_eq(&got[0].addr, &rn_members_self(members)->about->addr));
  return view.count;
}

/* A director without the tag is of release 92b97d6. */
TEST_WITH(other_terms_keep_a_director_out_of_the_list, setup, teardown) {
  struct rn_member *other = add(2, RN_SWIM_ALIVE, GROUP);
  assert_true(make(GROUP, false) == 2 && got[0].has_facts && !got[1].has_facts);
  rn_tags_set(&about_of(other)->tags, text(RN_TERMS_TAG), text(TERMS));
  assert_true(make(GROUP, false) == 2 && got[1].has_facts);
  rn_tags_set(&about_of(other)->tags, text(RN_TERMS_TAG), text("00000002"));
  assert_int_equal(make(GROUP, false), 1);
}

TEST_WITH(only_living_directors_of_the_group_are_listed, setup, teardown) {
  struct rn_member *suspect = add(2, RN_SWIM_SUSPECT, GROUP);
  add(3, RN_SWIM_FAILED, GROUP);
  add(4, RN_SWIM_LEFT, GROUP);
  add(5, RN_SWIM_ALIVE, "1 0000abce");
  add(6, RN_SWIM_ALIVE, "1");
  table_add(members, 7, RN_SWIM_ALIVE);
  rn_tags_set(&about_of(add(8, RN_SWIM_ALIVE, GROUP))->tags, text(RN_APART_TAG), text("00000001"));
  assert_int_equal(make(GROUP, false), 2);
  assert_true(rn_addr_eq(&got[1].addr, &suspect->about->addr) && !got[1].draining);
  rn_tags_set(&about_of(suspect)->tags, text("zone"), text("eu"));
  rn_tags_set(&about_of(suspect)->tags, text("draining"), text("yes"));
  assert_int_equal(make(GROUP, false), 2);
  assert_true(got[1].zone.len == 2 && got[1].draining);
  assert_int_equal(make("", false), 0);
}

TEST_WITH(a_director_that_starts_or_leaves_turns_clients_away, setup, teardown) {
  assert_true(make(GROUP, true) == 1 && got[0].draining);
  assert_true(make(GROUP, false) == 1 && !got[0].draining);
  list.unsent = 0;
  assert_true(make(GROUP, false) == 1 && list.unsent == 0);
  rn_members_leave(members, 1);
  assert_true(make(GROUP, false) == 1 && got[0].draining && list.unsent != 0);
}

TEST_WITH(too_many_directors_are_left_out, setup, teardown) {
  for (uint32_t host = 2; host <= 100; host++)
    add(host, RN_SWIM_ALIVE, GROUP);
  assert_int_equal(make(GROUP, false), 64);
  assert_int_equal(list.left_out, 36);
  uint32_t late = 0;
  for (uint32_t i = 0; i < 64; i++)
    late += got[i].addr.ip[3] > 64;
  assert_in_range(late, 10, 35); /* not simply those that came first */
}

static bool same_group(const struct rn_config *a, const struct rn_config *b, const char *b_alone) {
  const struct rn_director_group of_a = rn_director_group(a, NULL),
                                 of_b = rn_director_group(b, b_alone);
  return strcmp(of_a.routes, of_b.routes) == 0 && strcmp(of_a.apart, of_b.apart) == 0;
}

TEST_WITH(a_group_has_the_same_routes_and_rules, setup, teardown) {
  static struct rn_config a = {
    .director = { .routes_count = 2, .routes = { { .method = "A.*" }, { .method = "B.*" } } }
  };
  static struct rn_config b;
  b = a;
  b.director.routes[0] = a.director.routes[1];
  b.director.routes[1] = a.director.routes[0];
  b.director.routes[1].timeout_ns = 1;
  assert_true(same_group(&a, &b, NULL));
  assert_false(same_group(&a, &b, "n2"));
  /* Such directors still divide the workers among them. */
  const struct rn_director_group plain = rn_director_group(&a, NULL),
                                 alone = rn_director_group(&a, "n2");
  assert_string_equal(plain.routes, alone.routes);
  rn_tags_set(&b.director.routes[0].tags, text("tier"), text("canary"));
  assert_false(same_group(&a, &b, NULL));
  b = a;
  b.director.get_worker = true;
  assert_false(same_group(&a, &b, NULL));
  a.rpc.access[a.rpc.access_count++] =
      (struct rn_config_access){ .method = "A.*", .clients_count = 1, .clients = { "dns:a" } };
  b = a;
  b.rpc.access[0].clients[0][4] = 'b';
  assert_false(same_group(&a, &b, NULL));
}

/* The tags of release 92b97d6 stay as they are, so that its directors go on listing today's. */
TEST_WITH(the_terms_are_what_a_caller_notices, setup, teardown) {
  static const struct rn_config a = {
    .director = { .routes_count = 1, .routes = { { .method = "A.*" } } },
    .rpc = { .rates_count = 1, .rates = { { .method = "A.*", .calls_per_second = 5 } } }
  };
  static struct rn_config b;
  const struct rn_director_group of_a = rn_director_group(&a, NULL);
#define EXPECT(differs, change)                                                                    \
  do {                                                                                             \
    b = a;                                                                                         \
    (void)(change);                                                                                \
    assert_true(same_group(&a, &b, NULL));                                                         \
    assert_int_equal(strcmp(rn_director_group(&b, NULL).terms, of_a.terms) != 0, differs);         \
    assert_int_equal(rn_director_group(&b, NULL).key != of_a.key, differs);                        \
  } while (0)
  EXPECT(true, b.rpc.rates_count = 0);
  EXPECT(true, b.rpc.rates[0].calls_per_second++);
  EXPECT(true, b.rpc.rates[0].per = RN_CONFIG_PER_NETWORK);
  EXPECT(true, b.rpc.max_deadline_ns++);
  EXPECT(true, b.rpc.max_request_bytes++);
  EXPECT(true, b.rpc.methods_count++);
  EXPECT(true, b.rpc.trusted_directors_count++);
  EXPECT(true, b.director.routes[0].timeout_ns++);
  EXPECT(true, b.director.routes[0].idempotent = true);
  EXPECT(true, b.director.routes[0].strategy = RN_STRATEGY_consistent_hash);
  EXPECT(true, b.tls.ca[0] = '/');
  EXPECT(true, b.tls.require_client_cert = true);
  EXPECT(true, b.cluster.name[0] = 's');
  EXPECT(false, b.director.routes[0].max_in_flight++);
  EXPECT(false, b.director.routes[0].near_first = true);
  EXPECT(false, b.director.routes[0].strategy = RN_STRATEGY_least_connections);
  EXPECT(false, b.director.connections_per_worker++);
}
