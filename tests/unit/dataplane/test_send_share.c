/* tests/unit/dataplane/test_send_share.c: peers that send into one socket's buffer. */
#include "rn_cases.h"

#include "dataplane/net/send_share.h"

#define CAP      425984U /* what Linux gives a socket without privileges */
#define DATAGRAM 1200U
#define COST     (DATAGRAM + RN_SEND_SHARE_SKB_BYTES)
#define MS       UINT64_C(1000000)

static struct rn_send_level level;

/* Sends all that the peer may, and returns the number of datagrams. */
static uint32_t fill(struct rn_send_share *s, uint64_t now_ns) {
  const struct rn_send_level before = level;
  const uint32_t count = rn_send_share_allows(s, level, DATAGRAM, now_ns);
  level.used_bytes += count * COST;
  if (count > 0)
    rn_send_share_sent(s, before, level, now_ns);
  return count;
}

static int half_full(void **state) {
  (void)state;
  level = (struct rn_send_level){ .used_bytes = CAP / 2, .cap_bytes = CAP };
  return 0;
}

TEST(only_the_first_half_is_common) {
  assert_int_equal(rn_send_common_room((struct rn_send_level){ 100, CAP }), CAP / 2 - 100);
  assert_int_equal(rn_send_common_room((struct rn_send_level){ CAP / 2 + 1, CAP }), 0);
}

TEST_WITH(a_peer_that_takes_nothing_leaves_the_others_their_speed, half_full, NULL) {
  struct rn_send_share gone = { 0 }, quick = { 0 };
  (void)state;
  assert_int_equal(fill(&gone, MS), CAP / 8 / COST);
  const uint32_t stuck_bytes = level.used_bytes;
  for (int i = 0; i < 1000; i++) {
    assert_int_equal(fill(&gone, MS), 0);
    assert_int_equal(fill(&quick, MS), (CAP - stuck_bytes) / 4 / COST);
    level.used_bytes = stuck_bytes;
  }
}

/* 16 peers send without end, over a link that takes one datagram in a millisecond. */
TEST_WITH(peers_behind_a_slow_link_all_go_on_and_leave_room, half_full, NULL) {
  struct rn_send_share slow[16] = { 0 };
  uint32_t sent[16] = { 0 };
  (void)state;
  for (uint64_t ms = 1; ms <= 10000; ms++) {
    for (size_t turn = 0; turn < 16; turn++) {
      const size_t i = (turn + ms) % 16;
      sent[i] += fill(&slow[i], ms * MS) * (ms > 5000);
    }
    level.used_bytes -= COST;
    assert_true(level.used_bytes < CAP);
  }
  for (size_t i = 0; i < 16; i++)
    assert_true(sent[i] >= 10);
}

static struct rn_send_share *share_at(struct rn_send_shares *all, uint64_t key, uint8_t host,
                                      uint16_t port, uint64_t now_ns) {
  const struct rn_addr peer = { .family = 4, .ip = { 10, 0, 0, host }, .port = port };
  return rn_send_share_of(all, (uint64_t[2]){ key, ~key }, &peer, now_ns);
}

/* Each key is another start of the node. */
TEST(a_quick_peer_never_has_the_share_of_a_slow_one) {
  static struct rn_send_shares all;
  (void)state;
  for (uint64_t key = 0; key < 1000; key++) {
    all = (struct rn_send_shares){ 0 };
    for (uint16_t slow = 0; slow < 64; slow++)
      share_at(&all, key, 1, 40000 + slow, MS)->sent_ns = MS;
    assert_int_equal(share_at(&all, key, 2, 8080, 2 * MS)->sent_ns, 0);
    assert_int_equal(share_at(&all, key, 1, 40063, 2 * MS)->sent_ns, MS);
  }
}

TEST(more_peers_than_shares_join_each_other_until_some_are_quiet) {
  static struct rn_send_shares all;
  (void)state;
  for (uint16_t port = 0; port < 4 * RN_SEND_SHARE_PEERS; port++)
    share_at(&all, 1, 1, port, MS)->sent_ns = MS;
  assert_int_equal(share_at(&all, 1, 2, 8080, 1000 * MS)->sent_ns, MS);
  assert_int_equal(share_at(&all, 1, 2, 8080, 1001 * MS)->sent_ns, 0);
}
