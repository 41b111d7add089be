/* tests/unit/control/test_director_list.c: which directors a director lists. */
#include "rn_test.h"

#include "../cluster/table.h"
#include "cluster/worker_tags.h"
#include "control/members/director_list.h"

#define GROUP "1 0000abcd"

static struct rn_members *members;
static struct rn_director_list list;
static struct rn_listed_director got[RN_DIRECTOR_LIST_MAX];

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
  struct rn_director_group group = { 0 };
  uint32_t count = 0;
  snprintf(group.routes, sizeof(group.routes), "%s", routes);
  rn_director_list_make(&list, members, &group, starting);
  assert_int_equal(rn_director_list_get(list.bytes, list.len, got, &count), RN_OK);
  assert_true(count == 0 || rn_addr_eq(&got[0].addr, &rn_members_self(members)->about->addr));
  return count;
}

static void only_living_directors_of_the_group_are_listed(void **state) {
  (void)state;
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

static void a_director_that_starts_or_leaves_turns_clients_away(void **state) {
  (void)state;
  assert_true(make(GROUP, true) == 1 && got[0].draining);
  assert_true(make(GROUP, false) == 1 && !got[0].draining);
  list.unsent = 0;
  assert_true(make(GROUP, false) == 1 && list.unsent == 0);
  rn_members_leave(members, 1);
  assert_true(make(GROUP, false) == 1 && got[0].draining && list.unsent != 0);
}

static void too_many_directors_are_left_out(void **state) {
  (void)state;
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

static void a_group_has_the_same_routes_and_rules(void **state) {
  (void)state;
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

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(only_living_directors_of_the_group_are_listed),
    CASE(a_director_that_starts_or_leaves_turns_clients_away),
    CASE(too_many_directors_are_left_out),
    CASE(a_group_has_the_same_routes_and_rules),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
