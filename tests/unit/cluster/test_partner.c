/* tests/unit/cluster/test_partner.c: which members a node pings, and what its Acks leave out. */
#include "rn_cases.h"

#include "one_node.h"

/* Lets rounds pass, and counts the requests to each host. Returns to how many hosts they went. */
static uint32_t count_requests(uint32_t rounds, uint32_t silent, uint32_t to[256]) {
  uint32_t hosts = 0;
  memset(to, 0, 256 * sizeof(to[0]));
  for (uint32_t round = 0; round < rounds; round++) {
    asked_count = 0;
    run_answering(now + S, silent);
    for (uint32_t i = 0; i < asked_count; i++)
      hosts += to[asked[i].to.ip[3]]++ == 0;
  }
  return hosts;
}

/* Makes a cluster in which nothing is news any more. Returns the host of our partner. */
static uint32_t settle_with_partner(uint32_t to[256]) {
  for (uint32_t i = 2; i < 200; i++)
    hear_ping(i, true);
  run_answering(now + 200 * S, 0);
  count_requests(16, 0, to);
  uint32_t partner = 2;
  while (partner < 200 && to[partner] != 4)
    partner++;
  assert_in_range(partner, 2, 199);
  return partner;
}

TEST_WITH(a_partner_is_kept_for_minutes_unless_it_is_silent, setup, teardown) {
  uint32_t to[256];
  const uint32_t partner = settle_with_partner(to);
  assert_in_range(count_requests(40, 0, to), RN_KRING + 1, RN_KRING + 2); /* and a whole table */
  assert_int_equal(to[partner], 10);
  count_requests(20, partner, to);
  assert_int_equal(to[partner], 1);
  assert_int_equal(events[RN_CLUSTER_SUSPECTED], 0); /* that is for its watchers to say */
}

TEST_WITH(much_news_goes_to_the_same_members_more_often, setup, teardown) {
  uint32_t to[256];
  const uint32_t partner = settle_with_partner(to);
  for (uint32_t i = 200; i < 250; i++) {
    char id[16];
    snprintf(id, sizeof(id), "n%u", i);
    const struct rn_swim_update u = update(id, i, 1, RN_SWIM_FAILED);
    hear_of("n2", 2, &u, true);
  }
  assert_int_equal(count_requests(1, 0, to), RN_KRING + 1);
  assert_in_range(to[partner], 3, 5);
}

TEST_WITH(a_published_node_that_we_do_not_watch_is_pinged_by_chance, setup, teardown) {
  uint32_t to[256];
  for (uint32_t i = 2; i < 30; i++)
    hear_ping(i, i < 24);
  run_answering(now + 40 * S, 0);
  count_requests(300, 0, to);
  for (uint32_t i = 24; i < 30; i++)
    assert_true(to[i] >= 3);
}

static bool ack_is_lean(const char *from, uint32_t host, const struct rn_swim_update *told) {
  struct rn_swim_update u;
  hear(&(struct said){ .type = RN_SWIM_PING,
                       .from = from,
                       .host = host,
                       .updates = told,
                       .count = told != NULL,
                       .own = true });
  return !tells(answer_msg, answer_len, "me", &u);
}

TEST_WITH(our_own_update_is_left_out_for_a_node_that_has_it, setup, teardown) {
  const struct rn_swim_update us = update("me", 1, 7, RN_SWIM_SUSPECT);
  const struct rn_swim_update asker = update("n2", 2, 1, RN_SWIM_ALIVE);
  hear_ping(3, true);
  hear_ping(4, true);
  version_of_others = RN_CLUSTER_VERSION;
  hear_ping(2, true);
  run_answering(now + 20 * S, 0);
  assert_true(ack_is_lean("n2", 2, NULL));
  assert_false(ack_is_lean("n3", 3, NULL)); /* an earlier version */
  assert_false(ack_is_lean("n9", 9, NULL)); /* a stranger */
  assert_false(ack_is_lean("n2", 2, &us));
  assert_false(ack_is_lean("n2", 2, &asker));
  assert_int_equal(rn_cluster_tag_set(c, text("zone"), text("b")), RN_OK);
  assert_false(ack_is_lean("n2", 2, NULL));
  assert_false(ack_is_lean("n2", 2, NULL)); /* the first one may be lost */
}
