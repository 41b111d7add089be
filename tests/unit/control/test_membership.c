/* tests/unit/control/test_membership.c: this node's part in its cluster. The test plays the lcores,
 * which may send anything, and rpcnetd, which writes the state file. */
#include "fake_apps.h"

#include "cluster/worker_tags.h"
#include "control/members/membership.h"
#include "control/members/state_file.h"
#include "sys/clock.h"
#include "unit/clock.h"

static struct fake_apps t;
static int parent;                     /* rpcnetd's end of the channel */
static struct rn_membership *replaced; /* its timers stay in the loop until the teardown */

static int setup(void **state) {
  (void)state;
  const struct rn_addr addr = { .family = 4, .ip = { 192, 0, 2, 1 }, .port = 8080 };
  int pair[2];
  fake_apps_init(&t);
  struct rn_config_cluster *c = &t.f.cfg.cluster;
  c->enabled = true;
  c->members = 64;
  c->gossip_interval_ns = RN_NS_PER_S;
  c->probe_timeout_ns = RN_NS_PER_S / 2;
  c->suspicion_multiplier = 4;
  c->tombstone_ns = 600 * RN_NS_PER_S;
  snprintf(c->state_file, sizeof(c->state_file), "members");
  assert_int_equal(rn_sys_channel(pair), RN_OK);
  parent = pair[0];
  t.f.node.channel = pair[1];
  assert_int_equal(rn_membership_new(&t.loop, &t.f.node, NULL, 0), RN_OK);
  rn_membership_serving(t.f.node.gossip, &addr);
  assert_non_null(rn_membership_cluster(t.f.node.gossip));
  return 0;
}

static int teardown(void **state) {
  (void)state;
  fake_apps_fini(&t);
  rn_membership_free(t.f.node.gossip);
  rn_membership_free(replaced);
  replaced = NULL;
  close(parent);
  close(t.f.node.channel);
  return 0;
}

/* The cluster has only a few requests open, so an lcore that delivers more answers is
 * compromised. */
static void answers_without_end_are_not_kept(void **state) {
  (void)state;
  const struct rn_msg m = { .type = RN_MSG_GOSSIP_CAME,
                            .gossip_came = { .id = 12345, .status = RN_ERR_TIMEOUT } };
  const uint64_t *late = &t.f.node.stats.gossip_late;
  for (uint32_t i = 0; i < 20000 && *late == 0; i++)
    rn_membership_on_message(&t.f.node, 0, &m);
  assert_int_equal(*late, 1);
  for (uint32_t i = 0; i < 100; i++) /* handles some answers, so there is room again */
    uv_run(&t.loop, UV_RUN_NOWAIT);
  rn_membership_on_message(&t.f.node, 0, &m);
  assert_int_equal(*late, 1);
}

static bool is_saved(void) {
  struct rn_parent_msg m;
  int fd;
  size_t len, fd_count = 1;
  if (rn_sys_recv(parent, &m, sizeof(m), &len, &fd, &fd_count) != RN_OK)
    return false;
  assert_int_equal(m.type, RN_PARENT_SAVE);
  close(fd);
  return true;
}

static void the_state_file_is_written_again_after_an_error(void **state) {
  (void)state;
  const struct rn_parent_msg failed = {
    .type = RN_PARENT_REPLY, .arg = RN_PARENT_SAVE, .status = RN_ERR_SYS, .text = "no space left"
  };
  assert_int_equal(rn_membership_tag_set(t.f.node.gossip, "zone", "z1"), RN_OK);
  assert_true(is_saved());
  assert_int_equal(rn_node_on_parent(&t.f.node, &failed, NULL, 0), RN_OK);
  ahead_ms += RN_STATE_PAUSE_MIN_NS / RN_NS_PER_MS + 10;
  rn_membership_second(&t.f.node, rn_sys_now_ns());
  assert_true(is_saved());
  assert_false(is_saved());
}

/* Other members can cause any number of events. The log takes 100 lines at once, and then 10 a
 * second. */
static void events_without_end_do_not_fill_the_log(void **state) {
  (void)state;
  char line[RN_LOG_LINE_BYTES];
  uint32_t lines = 0;
  const int saved = dup(STDERR_FILENO);
  FILE *log = tmpfile();
  assert_non_null(log);
  assert_true(dup2(fileno(log), STDERR_FILENO) >= 0);
  rn_log_set_level(RN_LOG_INFO);
  for (uint32_t i = 0; i < 1000; i++)
    rn_membership_tag_set(t.f.node.gossip, "zone", i % 2 == 0 ? "a" : "b");
  rn_log_set_level(RN_LOG_ERROR);
  dup2(saved, STDERR_FILENO);
  close(saved);
  rewind(log);
  while (fgets(line, sizeof(line), log) != NULL)
    lines += strstr(line, "tags_updated") != NULL;
  fclose(log);
  assert_in_range(lines, 50, 500);
}

static bool says_director(void) {
  return rn_tags_director(
      &rn_members_self(rn_cluster_members(rn_membership_cluster(t.f.node.gossip)))->about->tags);
}

static void a_node_says_that_it_directs_while_it_has_routes(void **state) {
  (void)state;
  struct rn_config_director *d = &t.f.cfg.director;
  struct rn_membership *plain = t.f.node.gossip;
  assert_false(says_director());
  d->enabled = d->get_worker = true;
  assert_int_equal(rn_membership_new(&t.loop, &t.f.node, NULL, 0), RN_OK);
  rn_membership_serving(t.f.node.gossip, &(struct rn_addr){ .family = 4, .ip = { 1 }, .port = 1 });
  assert_true(says_director());
  d->get_worker = false;
  rn_membership_configure(&t.f.node, &t.f.cfg);
  assert_false(says_director());
  d->get_worker = true;
  rn_membership_configure(&t.f.node, &t.f.cfg);
  assert_true(says_director());
  assert_int_equal(rn_membership_leave(t.f.node.gossip), RN_OK);
  assert_false(says_director());
  replaced = plain;
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  frozen_s = 1000;
  reading_ns = 10000; /* gossip has a budget of time */
  rn_log_init("test", RN_LOG_ERROR);
  const struct CMUnitTest tests[] = {
    CASE(answers_without_end_are_not_kept),
    CASE(the_state_file_is_written_again_after_an_error),
    CASE(events_without_end_do_not_fill_the_log),
    CASE(a_node_says_that_it_directs_while_it_has_routes),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
