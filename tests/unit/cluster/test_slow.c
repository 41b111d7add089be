/* tests/unit/cluster/test_slow.c: members that answer late, and the votes of watchers. */
#include "rn_cases.h"

#include "one_node.h"

#include "cluster/patience.h"

#define HOSTS 40u
#define NEVER UINT64_MAX

/* How the other nodes behave. A node acknowledges a Ping after delay_ns. As a helper it says at
 * once that it could not reach the target, or else it says nothing. */
static struct {
  uint64_t delay_ns[HOSTS];
  bool says_no[HOSTS];
  uint32_t asked_to_help[HOSTS];
  uint64_t due_ns[ASKED];
  uint32_t seen;
} others;

static void reply(const struct asked *a) {
  struct rn_swim_msg m;
  parse(a->msg, a->len, &m);
  if (m.type == RN_SWIM_PING_REQ)
    rn_cluster_answered(c, a->id, NULL, 0, now);
  else
    ack(a, member(a->to.ip[3])->about->id, 0);
}

static uint64_t reply_due_ns(const struct asked *a) {
  const uint32_t host = a->to.ip[3];
  struct rn_swim_msg m;
  parse(a->msg, a->len, &m);
  others.asked_to_help[host] += m.type == RN_SWIM_PING_REQ;
  if (m.type == RN_SWIM_PING_REQ)
    return others.says_no[host] ? now : NEVER;
  return others.delay_ns[host] <= a->wait_ns ? now + others.delay_ns[host] : NEVER;
}

static void play(uint64_t ns) {
  for (const uint64_t end = now + ns; now < end;) {
    run_to(now + 10 * MS);
    for (; others.seen < asked_count; others.seen++)
      others.due_ns[others.seen % ASKED] = reply_due_ns(&asked[others.seen % ASKED]);
    for (uint32_t i = 0; i < ASKED && i < others.seen; i++)
      if (others.due_ns[i] <= now) {
        others.due_ns[i] = NEVER;
        reply(&asked[i]);
      }
  }
}

static bool watches(uint32_t host, const struct rn_member *whom) {
  const struct rn_members *m = rn_cluster_members(c);
  return rn_kring_watches(m, host == 1 ? rn_members_self(m) : member(host), whom, rn_cluster_own);
}

/* Makes a quiet cluster. Returns the host of a member that we watch. */
static uint32_t quiet_cluster(void) {
  memset(&others, 0, sizeof(others));
  for (uint32_t host = 2; host < HOSTS; host++)
    hear_ping(host, true);
  play(40 * S);
  memset(others.asked_to_help, 0, sizeof(others.asked_to_help));
  uint32_t host = 2;
  while (!watches(1, member(host)))
    host++;
  return host;
}

static void play_until_doubt(void) {
  for (uint32_t i = 0; i < 300 && rn_cluster_stats(c)->doubts == 0; i++)
    play(10 * MS);
  assert_int_equal(rn_cluster_stats(c)->doubts, 1);
}

TEST_WITH(the_time_out_rises_at_once_and_falls_gradually, setup, teardown) {
  struct rn_patience p = { 0 };
  rn_patience_add(&p, S, S / 2);
  assert_true(rn_patience_timeout_ns(&p, NEVER) > S);
  assert_int_equal(rn_patience_timeout_ns(&p, S), S);
  rn_patience_add(&p, MS, S);
  assert_true(rn_patience_timeout_ns(&p, NEVER) > S);
  for (uint32_t i = 0; i < 50; i++)
    rn_patience_add(&p, MS, S);
  assert_in_range(rn_patience_timeout_ns(&p, NEVER), MS, 10 * MS);
}

TEST_WITH(a_late_answer_ends_a_doubt_and_lengthens_the_time_out, setup, teardown) {
  const uint32_t slow = quiet_cluster();
  others.delay_ns[slow] = 1400 * MS;
  play(60 * S);
  assert_int_equal(events[RN_CLUSTER_SUSPECTED], 0);
  assert_int_equal(rn_cluster_stats(c)->doubts, 1);
  assert_int_equal(rn_cluster_stats(c)->late_answers, 1);
  others.delay_ns[slow] = NEVER;
  play(12 * S);
  assert_int_equal(member(slow)->state, RN_SWIM_SUSPECT);
}

TEST_WITH(a_second_watcher_makes_a_doubt_a_suspicion, setup, teardown) {
  const uint32_t dead = quiet_cluster();
  uint32_t second = 2;
  while (!watches(second, member(dead)))
    second++;
  others.delay_ns[dead] = NEVER;
  others.says_no[second] = true;
  play(1900 * MS);
  assert_int_equal(member(dead)->state, RN_SWIM_SUSPECT);
  assert_int_equal(rn_cluster_stats(c)->doubts, 0);
  for (uint32_t host = 2; host < HOSTS; host++)
    assert_true(!watches(host, member(dead)) || others.asked_to_help[host] > 0);
}

TEST_WITH(every_helper_has_a_vote_on_a_fast_member, setup, teardown) {
  const uint32_t dead = quiet_cluster();
  others.delay_ns[dead] = NEVER;
  for (uint32_t host = 2; host < HOSTS; host++)
    others.says_no[host] = !watches(host, member(dead));
  play(1900 * MS);
  assert_int_equal(member(dead)->state, RN_SWIM_SUSPECT);
  assert_int_equal(rn_cluster_stats(c)->doubts, 0);
}

TEST_WITH(only_watchers_vote_on_a_slow_member_and_silent_ones_are_replaced, setup, teardown) {
  const uint32_t dead = quiet_cluster();
  others.delay_ns[dead] = 300 * MS;
  play(30 * S);
  others.delay_ns[dead] = NEVER;
  for (uint32_t host = 2; host < HOSTS; host++)
    others.says_no[host] = !watches(host, member(dead));
  play_until_doubt();
  assert_int_equal(member(dead)->state, RN_SWIM_ALIVE);
  for (uint32_t i = 0; i < 300 && member(dead)->state == RN_SWIM_ALIVE; i++)
    play(10 * MS);
  assert_int_equal(member(dead)->state, RN_SWIM_SUSPECT);
  for (uint32_t host = 2; host < HOSTS; host++)
    assert_true(others.says_no[host] || others.asked_to_help[host] == 1);
}

TEST_WITH(a_probe_from_before_a_restart_is_no_reason_for_a_suspicion, setup, teardown) {
  const uint32_t host = quiet_cluster();
  const struct rn_swim_update back = update(member(host)->about->id, host, 2, RN_SWIM_ALIVE);
  const uint32_t teller = host == 2 ? 3 : 2;
  others.delay_ns[host] = NEVER;
  memset(others.says_no, true, sizeof(others.says_no));
  others.seen = asked_count = 0;
  while (last_to(host, RN_SWIM_PING) == NULL)
    play(10 * MS);
  others.delay_ns[host] = 0;
  hear_of(member(teller)->about->id, teller, &back, true);
  play(5 * S);
  assert_true(rn_cluster_stats(c)->failed > 0);
  assert_int_equal(events[RN_CLUSTER_SUSPECTED], 0);
}

/* The end of the shorter wait makes the lcore give up a dead connection. */
TEST_WITH(only_one_probe_of_a_member_waits_long, setup, teardown) {
  const uint32_t dead = quiet_cluster();
  others.delay_ns[dead] = NEVER;
  others.seen = asked_count = 0;
  play_until_doubt();
  assert_int_equal(last_to(dead, RN_SWIM_PING)->wait_ns, 3 * S);
  play(500 * MS);
  assert_in_range(last_to(dead, RN_SWIM_PING)->wait_ns, 900 * MS, 1500 * MS);
}

/* Returns whether a PingReq for the member is acknowledged at once. */
static bool speaks_for(uint32_t host) {
  answers = 0;
  hear(&(struct said){
      .type = RN_SWIM_PING_REQ, .from = "n99", .host = host, .to = member(host)->about->id });
  return answers == 1 && answer_len > 0;
}

TEST_WITH(a_watcher_speaks_for_a_slow_member_while_that_answers, setup, teardown) {
  const uint32_t slow = quiet_cluster();
  assert_false(speaks_for(slow));
  others.delay_ns[slow] = 450 * MS;
  play(10 * S);
  assert_true(speaks_for(slow));
  others.delay_ns[slow] = NEVER;
  play(2500 * MS);
  assert_false(speaks_for(slow));
}

TEST_WITH(a_watcher_to_which_all_seem_slow_speaks_for_none, setup, teardown) {
  const uint32_t watched = quiet_cluster();
  for (uint32_t host = 2; host < HOSTS; host++)
    others.delay_ns[host] = 450 * MS;
  play(10 * S);
  assert_false(speaks_for(watched));
}
