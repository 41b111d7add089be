/* tests/unit/cluster/test_compare.c: two nodes compare their tables. Only their Syncs arrive, so no
 * rumor helps. */
#include "rn_cases.h"

#include "cluster/cluster_priv.h"
#include "table.h"
#include "util/err.h"

#define S UINT64_C(1000000000)

struct node {
  struct rn_cluster *c;
  uint32_t host;
  uint32_t id; /* of its open Sync */
  size_t len;  /* 0: none is open */
  uint8_t request[RN_CLUSTER_SYNC_MAX];
  uint64_t updates; /* that it has sent in Syncs */
};

static struct node asker, peer;
static uint8_t answer[RN_CLUSTER_SYNC_MAX];
static size_t answer_len;

static struct rn_swim_msg parsed(const uint8_t *msg, size_t len) {
  struct rn_swim_msg m;
  size_t used;
  assert_int_equal(rn_swim_get(msg, len, &m, &used), RN_OK);
  return m;
}

static void on_ask(void *app, uint32_t id, const struct rn_addr *to, uint64_t wait_ns,
                   const uint8_t *msg, size_t len) {
  struct node *n = app;
  (void)to;
  (void)wait_ns;
  if (parsed(msg, len).type != RN_SWIM_SYNC)
    return;
  n->id = id;
  n->len = len;
  n->updates += parsed(msg, len).updates.left;
  memcpy(n->request, msg, len);
}

static void on_answer(void *app, uint64_t request, const uint8_t *msg, size_t len) {
  struct node *n = app;
  (void)request;
  answer_len = len;
  if (len == 0)
    return;
  n->updates += parsed(msg, len).updates.left;
  memcpy(answer, msg, len);
}

static void on_event(void *app, enum rn_cluster_event_type type, const struct rn_member *member) {
  (void)app;
  (void)type;
  (void)member;
}

static struct rn_member *entry(const struct node *n, uint32_t host) {
  char id[16];
  snprintf(id, sizeof(id), "n%u", host);
  return rn_members_by_id(n->c->members, text(id));
}

static void know(struct node *n, uint32_t host, uint64_t incarnation, enum rn_swim_state state) {
  char id[16];
  uint8_t tags[64];
  struct rn_bin_writer w = { .buf = tags, .cap = sizeof(tags) };
  snprintf(id, sizeof(id), "n%u", host);
  struct rn_swim_update u = update(id, host, incarnation, state);
  rn_swim_put_tag(&w, text(RN_CLUSTER_TAG), text(RN_CLUSTER_VERSION));
  u.tags = (struct rn_swim_tags){ .buf = tags, .len = w.len, .left = 1 };
  rn_members_apply(n->c->members, &u, RN_MEMBER_HEARSAY, S, NULL);
}

static void make(struct node *n, const char *id, uint32_t host) {
  static const struct rn_cluster_io io = { .ask = on_ask, .answer = on_answer, .event = on_event };
  const uint8_t hash_key[16] = { (uint8_t)host };
  struct rn_cluster_config cfg = { RN_CLUSTER_DEFAULTS(S) };
  cfg.capacity = 4000;
  const struct rn_swim_update self = update(id, host, 1, RN_SWIM_ALIVE);
  void *mem = aligned_alloc(64, rn_cluster_footprint(&cfg));
  assert_non_null(mem);
  *n = (struct node){ .host = host };
  assert_int_equal(rn_cluster_init(mem, &cfg, &self, host, hash_key, &io, n, S, &n->c), RN_OK);
  n->c->compare.informed = true;
}

static int setup(void **state) {
  (void)state;
  make(&asker, "n1", 1);
  make(&peer, "n2", 2);
  know(&asker, 2, 1, RN_SWIM_ALIVE);
  know(&peer, 1, 1, RN_SWIM_ALIVE);
  return 0;
}

static int teardown(void **state) {
  (void)state;
  const bool sound = rn_cluster_check(asker.c) == RN_OK && rn_cluster_check(peer.c) == RN_OK;
  free(asker.c);
  free(peer.c);
  return sound ? 0 : -1;
}

static void begin(void) {
  asker.c->compare.wish = entry(&asker, 2);
  rn_compare_begin(asker.c, S);
}

static void request_arrives(void) {
  const struct rn_addr from = addr_of(asker.host);
  assert_int_equal(rn_cluster_heard(peer.c, &from, 0, asker.request, asker.len, S), RN_OK);
  asker.len = 0;
}

static void answer_arrives(void) { rn_cluster_answered(asker.c, asker.id, answer, answer_len, S); }

/* Returns how many requests it took. */
static uint32_t play(void) {
  uint32_t requests = 0;
  for (; asker.len > 0; requests++) {
    assert_true(requests < 1000);
    request_arrives();
    answer_arrives();
  }
  return requests;
}

static uint32_t compare(void) {
  begin();
  return play();
}

static bool sums_are_equal(void) {
  return rn_members_digest(asker.c->members)->all == rn_members_digest(peer.c->members)->all;
}

static void both_know(uint32_t from, uint32_t to) {
  for (uint32_t host = from; host < to; host++) {
    know(&asker, host, 5, RN_SWIM_ALIVE);
    know(&peer, host, 5, RN_SWIM_ALIVE);
  }
}

TEST_WITH(equal_tables_take_one_request_whatever_their_tombstones, setup, teardown) {
  both_know(10, 100);
  know(&asker, 200, 1, RN_SWIM_FAILED);
  know(&peer, 201, 1, RN_SWIM_LEFT);
  assert_int_equal(compare(), 1);
}

TEST_WITH(only_what_differs_travels_and_both_ways, setup, teardown) {
  both_know(10, 2000);
  know(&asker, 10, 6, RN_SWIM_ALIVE);
  know(&asker, 11, 5, RN_SWIM_FAILED);
  know(&asker, 2000, 1, RN_SWIM_ALIVE);
  know(&peer, 20, 6, RN_SWIM_ALIVE);
  know(&peer, 21, 5, RN_SWIM_LEFT);
  know(&peer, 2001, 1, RN_SWIM_ALIVE);
  assert_int_equal(compare(), 4);
  assert_true(sums_are_equal());
  assert_int_equal(asker.updates, 1 + 3); /* the first request has its own */
  assert_int_equal(peer.updates, 3);
  assert_int_equal(entry(&peer, 11)->state, RN_SWIM_FAILED);
  assert_int_equal(entry(&asker, 21)->state, RN_SWIM_LEFT);
  assert_int_equal(entry(&asker, 20)->incarnation, 6);
}

TEST_WITH(tables_larger_than_a_list_are_joined, setup, teardown) {
  for (uint32_t host = 10; host < 3010; host++)
    know(host % 3 == 0 ? &peer : &asker, host, 1, RN_SWIM_ALIVE);
  compare();
  assert_true(sums_are_equal());
  assert_int_equal(rn_members_count(peer.c->members), 3002);
  assert_int_equal(asker.updates + peer.updates, 1 + 3000);
  assert_true(peer.c->rumors.count < 20); /* a burst goes on by comparisons */
  assert_true(peer.c->compare.owed > 0);
}

TEST_WITH(a_burst_drops_the_rumors_that_it_has_overtaken, setup, teardown) {
  both_know(10, 110);
  for (uint32_t host = 10; host < 110; host++) {
    rn_rumors_tell(&asker.c->rumors, entry(&asker, host), RN_MEMBER_STATE);
    know(&peer, host, 6, RN_SWIM_ALIVE);
  }
  compare();
  assert_true(sums_are_equal());
  assert_true(asker.c->rumors.count < 20);
}

TEST_WITH(only_a_new_node_takes_tombstones_of_unknown_members, setup, teardown) {
  know(&peer, 10, 1, RN_SWIM_FAILED);
  know(&peer, 11, 1, RN_SWIM_ALIVE);
  compare();
  assert_null(entry(&asker, 10));
  know(&peer, 12, 1, RN_SWIM_ALIVE);
  asker.c->compare.informed = false;
  compare();
  assert_int_equal(entry(&asker, 10)->state, RN_SWIM_FAILED);
}

TEST_WITH(a_quiet_node_goes_on_only_if_the_sums_differ_twice, setup, teardown) {
  know(&peer, 10, 1, RN_SWIM_ALIVE);
  rn_compare_round(asker.c, S);
  assert_int_equal(play(), 1);
  assert_int_equal(asker.c->compare.due_ns, 2 * S);
  rn_compare_begin(asker.c, 2 * S);
  play();
  assert_true(sums_are_equal());
}

/* Sends the peer a Sync with this body. Returns the step of the answer; -1: it has no bytes. */
static int step_for(uint32_t host, const char *body, size_t len, uint64_t now_ns) {
  char id[16];
  uint8_t buf[256];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  const struct rn_addr from = addr_of(host);
  snprintf(id, sizeof(id), "n%u", host);
  rn_swim_put_head(&w, RN_SWIM_SYNC, text(id), NULL, (struct rn_bin_str){ body, len }, 0);
  rn_swim_put_seq(&w, 0);
  const int err = rn_cluster_heard(peer.c, &from, 0, buf, w.len, now_ns);
  assert_int_equal(err, answer_len > 0 ? RN_OK : RN_ERR_PROTO);
  return answer_len > 0 ? parsed(answer, answer_len).to.p[0] : -1;
}

TEST_WITH(a_fifth_guest_and_a_stranger_are_told_of_others, setup, teardown) {
  both_know(10, 20);
  for (uint32_t i = 0; i < COMPARE_GUESTS; i++)
    assert_int_equal(step_for(10 + i, "\1\0", 2, S), COMPARE_SUMS);
  assert_int_equal(step_for(19, "\1\0", 2, S), COMPARE_BUSY);
  assert_true(parsed(answer, answer_len).updates.left > 0);
  assert_int_equal(rn_cluster_stats(peer.c)->syncs_limit, 1);
  assert_int_equal(step_for(10, "\1\0", 2, S), COMPARE_SUMS);
  assert_int_equal(step_for(19, "\1\0", 2, 2 * S), COMPARE_SUMS); /* the others fell silent */
  assert_int_equal(step_for(99, "\0", 1, 2 * S), COMPARE_BUSY);
}

TEST_WITH(a_request_that_makes_no_sense_gets_no_bytes, setup, teardown) {
  assert_int_equal(step_for(1, "", 0, S), -1);
  assert_int_equal(step_for(1, "\4", 1, S), -1);
  assert_int_equal(step_for(1, "\1", 1, S), -1);
  assert_int_equal(step_for(1, "\1\12", 2, S), -1);                      /* 2^10 groups */
  assert_int_equal(step_for(1, "\2\0\0\0\0\0\0\0\0\11\377", 11, S), -1); /* too few marks */
  assert_int_equal(step_for(1, "\2\0\0\0\0\0\0\0\0\377", 10, S), -1);
  assert_int_equal(rn_cluster_stats(peer.c)->bad_messages, 6);
}

/* Changes each byte of the bodies in turn. The comparison has to end, and the next one to work. */
TEST_WITH(a_damaged_answer_does_no_harm, setup, teardown) {
  both_know(10, 14);
  for (uint32_t step = 0; step <= COMPARE_TRADE; step++)
    for (uint32_t at = 0; at < 9 + 6 * COMPARE_ENTRY_BYTES; at++) {
      know(&peer, 10, entry(&peer, 10)->incarnation + 1, RN_SWIM_ALIVE);
      begin();
      for (uint32_t i = 0; i <= step; i++) {
        request_arrives();
        const struct rn_bin_str body = parsed(answer, answer_len).to;
        if (i == step && at < body.len)
          answer[(size_t)(body.p - (const char *)answer) + at] ^= 0x81;
        answer_arrives();
      }
      play();
      assert_null(asker.c->compare.peer);
      compare();
      assert_true(sums_are_equal());
    }
  assert_true(rn_cluster_stats(asker.c)->bad_messages > 0);
}

TEST_WITH(a_table_is_nearly_full_above_four_fifths, setup, teardown) {
  struct rn_members *m = table_new(10, NULL, NULL, 0);
  for (uint32_t host = 2; host <= 8; host++)
    table_add(m, host, RN_SWIM_ALIVE);
  assert_false(rn_members_nearly_full(m));
  table_add(m, 9, RN_SWIM_FAILED);
  assert_true(rn_members_nearly_full(m));
  free(m);
}
