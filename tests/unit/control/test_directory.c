/* tests/unit/control/test_directory.c: when lcores are told of workers, and which methods are
 * forwarded. */
#include "fake_node.h"

#include "../cluster/table.h"
#include "control/members/directory.h"
#include "util/err.h"

#define MS UINT64_C(1000000)

static const struct rn_ring_size ring = { 64, 1u << 16 };

static struct fake_node f;
static struct rn_ring_rx lcores[FAKE_LCORES];
static struct rn_members *members;
static struct rn_directory *directory;

static int setup(void **state) {
  (void)state;
  fake_node_init(&f);
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    void *mem = aligned_alloc(64, rn_ring_footprint(&ring));
    assert_non_null(mem);
    assert_int_equal(rn_ring_format(mem, &ring, 1, 1), RN_OK);
    assert_int_equal(rn_ring_tx_attach(&f.node.lcores[i].to, mem, &ring, 1), RN_OK);
    assert_int_equal(rn_ring_rx_attach(&lcores[i], mem, &ring, 1), RN_OK);
  }
  struct rn_config_director *c = &f.cfg.director;
  c->enabled = c->get_worker = true;
  c->routes_count = 2;
  snprintf(c->routes[0].method, sizeof(c->routes[0].method), "*");
  snprintf(c->routes[1].method, sizeof(c->routes[1].method), "nobody.*");
  assert_int_equal(rn_tags_set(&c->routes[1].tags, (struct rn_bin_str){ "role", 4 },
                               (struct rn_bin_str){ "nobody", 6 }),
                   RN_OK);
  members = table_new(16, NULL, NULL, 0);
  table_add(members, 2, RN_SWIM_ALIVE);
  directory = rn_directory_new(&f.node, &f.node.cfg->director, NULL);
  assert_non_null(directory);
  return 0;
}

static int teardown(void **state) {
  (void)state;
  rn_directory_free(directory);
  free(members);
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    free(lcores[i].hdr);
  return 0;
}

/* Control follows the same rule as the lcores (docs/operations/cluster.md). */
static void calls_about_the_node_itself_are_not_forwarded(void **state) {
  (void)state;
  assert_int_equal(rn_directory_route(directory, "any"), 0);
  assert_int_equal(rn_directory_route(directory, "nobody.there"), 1);
  assert_int_equal(rn_directory_route(directory, "health"), RN_ROUTE_NONE);
  assert_int_equal(rn_directory_route(directory, "DirectorRegistry.get_worker"), RN_ROUTE_NONE);
}

/* The ring of lcore 0 is full, so control must try again soon. It must not wait for lcore 1, which
 * keeps its old workers longer for a route that has no known worker. */
static void an_lcore_whose_ring_was_full_is_told_soon(void **state) {
  (void)state;
  const struct rn_msg_ctl_hello filler = { .pid = 1 };
  const uint64_t now_ns = 100000 * MS, hold_ns = 1000 * MS;
  while (rn_node_try(&f.node, 0, RN_MSG_CTL_HELLO, &filler, NULL, 0) == RN_OK)
    ;
  rn_directory_serving(directory, now_ns, hold_ns);
  rn_directory_tick(directory, members, now_ns + hold_ns);
  struct rn_msg m;
  assert_int_equal(rn_msg_pop(&lcores[1], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_WORKERS);
  assert_true(rn_directory_next_ns(directory) <= now_ns + hold_ns + 100 * MS);
}

static void only_workers_that_get_calls_are_healthy(void **state) {
  (void)state;
  const uint64_t now_ns = 100000 * MS;
  struct rn_member *second = table_add(members, 3, RN_SWIM_ALIVE);
  rn_directory_serving(directory, now_ns, 0);
  rn_directory_tick(directory, members, now_ns);
  assert_int_equal(f.node.healthy_workers, 2); /* each once, although two routes have them */
  assert_true(rn_members_judge(members, second, RN_SWIM_FAILED, now_ns));
  rn_directory_changed(directory);
  rn_directory_tick(directory, members, now_ns + 100 * MS);
  assert_int_equal(f.node.healthy_workers, 1);
}

static void workers_without_room_are_counted_and_refreshes_become_rarer(void **state) {
  (void)state;
  const uint64_t now_ns = 100000 * MS;
  free(members);
  members = table_new(4096, NULL, NULL, 0);
  for (uint32_t host = 2; host < 2 + 1999; host++)
    table_add(members, host, RN_SWIM_ALIVE);
  rn_directory_serving(directory, now_ns, 0);
  rn_directory_tick(directory, members, now_ns);
  assert_int_equal(f.node.stats.workers_left_out, 2 * (1999 - 1024)); /* "*" and get_worker */
  table_add(members, 5000, RN_SWIM_ALIVE);
  rn_directory_changed(directory);
  rn_directory_tick(directory, members, now_ns + 199 * MS);
  assert_int_equal(f.node.stats.workers_left_out, 2 * (1999 - 1024));
  assert_true(rn_directory_next_ns(directory) <= now_ns + 200 * MS);
  rn_directory_tick(directory, members, now_ns + 200 * MS);
  assert_int_equal(f.node.stats.workers_left_out, 2 * (2000 - 1024));
}

/* A route without a worker is reported once, but not at the start: the members are unknown then. */
static void a_route_without_workers_is_reported(void **state) {
  (void)state;
  const uint64_t now_ns = 100000 * MS;
  rn_directory_serving(directory, now_ns, 0);
  rn_directory_tick(directory, members, now_ns);
  const uint64_t at_ns = rn_directory_next_ns(directory);
  assert_int_equal(at_ns, now_ns + 5000 * MS);
  rn_directory_tick(directory, members, at_ns);
  assert_int_equal(rn_directory_next_ns(directory), UINT64_MAX);
}

/* Takes the messages of lcore 0. Returns how many snapshots for the next configuration it got. */
static uint32_t snapshots_for_next(void) {
  uint32_t count = 0;
  for (struct rn_msg m; rn_msg_pop(&lcores[0], RN_MSG_TO_LCORE, &m) == RN_OK;)
    count += m.type == RN_MSG_WORKERS && m.workers.next != 0;
  return count;
}

/* The pause between refreshes must not apply: a new route would begin without workers. */
static void a_reload_right_after_a_refresh_sends_the_workers_first(void **state) {
  (void)state;
  const uint64_t now_ns = 100000 * MS;
  rn_directory_serving(directory, now_ns, 0);
  rn_directory_tick(directory, members, now_ns);
  struct rn_directory *next = rn_directory_new(&f.node, &f.node.cfg->director, directory);
  assert_true(rn_directory_prepare(next, members, now_ns + MS));
  assert_int_equal(snapshots_for_next(), 3);
  rn_directory_free(next);
}

/* If only control's own keys change, nothing is prepared. rpcnetctl must still list the workers. */
static void a_new_directory_knows_the_workers_after_its_first_tick(void **state) {
  (void)state;
  const uint64_t now_ns = 100000 * MS;
  rn_directory_serving(directory, now_ns, 0);
  rn_directory_tick(directory, members, now_ns);
  struct rn_directory *next = rn_directory_new(&f.node, &f.node.cfg->director, directory);
  rn_directory_use(next);
  rn_directory_tick(next, members, now_ns + MS);
  assert_non_null(rn_registry_snapshot(rn_directory_registry(next), 0));
  rn_directory_free(next);
}

static void a_reload_sends_no_workers_while_control_learns_the_members(void **state) {
  (void)state;
  const uint64_t now_ns = 100000 * MS;
  rn_directory_serving(directory, now_ns, 1000 * MS);
  struct rn_directory *next = rn_directory_new(&f.node, &f.node.cfg->director, directory);
  assert_true(rn_directory_prepare(next, members, now_ns + 999 * MS));
  assert_int_equal(snapshots_for_next(), 0);
  rn_directory_use(next);
  assert_int_equal(rn_directory_next_ns(next), now_ns + 1000 * MS);
  rn_directory_free(next);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(calls_about_the_node_itself_are_not_forwarded),
    CASE(an_lcore_whose_ring_was_full_is_told_soon),
    CASE(only_workers_that_get_calls_are_healthy),
    CASE(workers_without_room_are_counted_and_refreshes_become_rarer),
    CASE(a_route_without_workers_is_reported),
    CASE(a_reload_right_after_a_refresh_sends_the_workers_first),
    CASE(a_new_directory_knows_the_workers_after_its_first_tick),
    CASE(a_reload_sends_no_workers_while_control_learns_the_members),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
