/* Nodes of other clusters, and the tags that a node sets itself. This node's cluster is "shop". */
#include "rn_cases.h"

#include "one_node.h"

#include "cluster/worker_tags.h"

/* An update about "n<host>". name NULL: it has none. The last few results stay valid. */
static struct rn_swim_update named(uint32_t host, uint64_t incarnation, const char *name) {
  static uint8_t bufs[8][256];
  static uint32_t next;
  struct rn_bin_writer w = { .buf = bufs[next++ % 8], .cap = sizeof(bufs[0]) };
  const struct rn_addr addr = addr_of(host);
  struct rn_swim_update u;
  char id[16];
  size_t used;
  snprintf(id, sizeof(id), "n%u", host);
  rn_swim_put_update(&w, text(host == 1 ? "me" : id), &addr, incarnation, RN_SWIM_ALIVE,
                     1 + (name != NULL));
  rn_swim_put_tag(&w, text(RN_CLUSTER_TAG), text("1"));
  if (name != NULL)
    rn_swim_put_tag(&w, text(RN_CLUSTER_NAME_TAG), text(name));
  assert_int_equal(rn_swim_update_get(w.buf, w.len, &u, &used), RN_OK);
  return u;
}

static void begin_as(const char *name) {
  const struct rn_cluster_config cfg = config();
  const struct rn_swim_update self = named(1, 100, name);
  begin(&cfg);
  assert_int_equal(rn_cluster_init(c, &cfg, &self, 1, hash_key, &io, NULL, now, &c), RN_OK);
}

static int start(void **state) {
  (void)state;
  begin_as("shop");
  return 0;
}

/* A Ping from "n<host>", or its Ack for `to`. */
static void sends(uint32_t host, const struct asked *to, const struct rn_swim_update *updates,
                  uint32_t count) {
  uint8_t buf[RN_CLUSTER_MSG_MAX];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  const struct rn_addr addr = addr_of(host);
  struct rn_swim_msg ping = { 0 };
  char id[16];
  snprintf(id, sizeof(id), "n%u", host);
  if (to != NULL)
    parse(to->msg, to->len, &ping);
  rn_swim_put_head(&w, to != NULL ? RN_SWIM_ACK : RN_SWIM_PING, text(id), &addr, text("me"), count);
  for (const struct rn_swim_update *u = updates; u < updates + count; u++) {
    struct rn_tags tags;
    assert_int_equal(rn_tags_of_wire(&tags, u->tags), 0);
    rn_swim_put_update(&w, u->node_id, &u->addr, u->incarnation, u->state, tags.count);
    rn_tags_put(&w, &tags);
  }
  rn_swim_put_seq(&w, ping.seq);
  if (to != NULL)
    rn_cluster_answered(c, to->id, buf, w.len, now);
  else
    assert_int_equal(rn_cluster_heard(c, &addr, 1, buf, w.len, now), RN_OK);
}

static void joins(uint32_t host, const char *name) {
  const struct rn_swim_update u = named(host, 5, name);
  sends(host, NULL, &u, 1);
}

static uint64_t refused(void) { return rn_cluster_stats(c)->foreign; }

TEST_WITH(only_another_name_is_refused, start, teardown) {
  struct rn_swim_update told;
  joins(2, "shop");
  joins(3, NULL);
  joins(4, "shop2");
  assert_non_null(member(2));
  assert_non_null(member(3));
  assert_null(member(4));
  assert_int_equal(refused(), 1);
  assert_string_equal(rn_cluster_foreigner(c)->id, "n4");
  assert_string_equal(rn_cluster_foreigner(c)->name, "shop2");
  assert_true(tells(answer_msg, answer_len, "me", &told));
  assert_false(tells(answer_msg, answer_len, "n3", &told));
  assert_null(last_to(4, RN_SWIM_PING));
}

TEST_WITH(a_node_without_a_name_accepts_all, start, teardown) {
  begin_as(NULL);
  joins(2, "shop");
  joins(3, "mail");
  assert_non_null(member(2));
  assert_non_null(member(3));
}

TEST_WITH(hearsay_and_the_state_file_bring_no_foreign_node, start, teardown) {
  const struct rn_swim_update heard[] = { named(3, 5, "mail"), named(4, 5, "shop"),
                                          named(5, 5, NULL), named(1, 900, "mail") };
  joins(2, NULL);
  sends(2, NULL, heard, 4);
  const struct rn_swim_update saved = named(6, 5, "mail\x1b");
  rn_cluster_remember(c, &saved, now);
  assert_null(member(3));
  assert_non_null(member(4));
  assert_non_null(member(5));
  assert_null(member(6));
  assert_string_equal(rn_cluster_foreigner(c)->name, "mail?");
  assert_int_equal(events[RN_CLUSTER_REFUTED], 0);
  assert_int_equal(refused(), 3);
}

TEST_WITH(a_foreign_node_brings_no_unnamed_member, start, teardown) {
  const struct rn_swim_update heard[] = { named(3, 5, NULL), named(2, 5, "mail") };
  sends(2, NULL, heard, 2);
  sends(2, NULL, heard, 1); /* as to a node that it takes for a member */
  assert_null(member(3));
}

/* A default id is made of the address, so the foreign node has the member's id too. */
TEST_WITH(a_member_fails_when_a_foreign_node_answers_at_its_address, start, teardown) {
  joins(2, "shop");
  joins(3, NULL);
  const struct rn_swim_update foreign = named(2, 50, "mail");
  asked_count = 0;
  sends(3, NULL, &foreign, 1);
  assert_int_equal(member(2)->state, RN_SWIM_ALIVE);
  const struct asked *probe = last_to(2, RN_SWIM_PING);
  assert_non_null(probe);
  sends(2, probe, &foreign, 1);
  assert_int_equal(member(2)->state, RN_SWIM_FAILED);
  assert_int_equal(events[RN_CLUSTER_FAILED], 1);
  sends(2, NULL, &foreign, 1);
  sends(3, NULL, &foreign, 1);
  assert_int_equal(member(2)->state, RN_SWIM_FAILED);
  const struct rn_swim_update back = named(2, 60, "shop");
  sends(2, NULL, &back, 1);
  assert_int_equal(member(2)->state, RN_SWIM_ALIVE);
}

TEST_WITH(the_name_stays, start, teardown) {
  assert_int_equal(rn_cluster_tag_set(c, text(RN_CLUSTER_NAME_TAG), text("mail")), RN_ERR_INVAL);
  assert_int_equal(rn_cluster_tag_unset(c, text(RN_CLUSTER_NAME_TAG)), RN_ERR_INVAL);
}

TEST_WITH(the_offer_gives_its_room_to_other_tags, start, teardown) {
  const struct rn_tags *tags = &rn_members_self(rn_cluster_members(c))->about->tags;
  char filler[255];
  struct rn_bin_str value;
  memset(filler, 'x', sizeof(filler));
  const struct rn_bin_str offer = { filler, RN_OFFER_TEXT_BYTES };
  assert_int_equal(rn_cluster_tag_set(c, text(RN_OFFER_TAG), offer), RN_OK);
  assert_int_equal(rn_cluster_tag_set(c, text("a"), (struct rn_bin_str){ filler, 255 }), RN_OK);
  assert_int_equal(rn_cluster_tag_set(c, text("b"), (struct rn_bin_str){ filler, 255 }),
                   RN_ERR_LIMIT);
  assert_true(rn_tags_get(tags, text(RN_OFFER_TAG), &value));
  assert_int_equal(rn_cluster_tag_set(c, text("b"), (struct rn_bin_str){ filler, 100 }), RN_OK);
  assert_false(rn_tags_get(tags, text(RN_OFFER_TAG), &value));
  assert_int_equal(rn_cluster_tag_set(c, text(RN_OFFER_TAG), offer), RN_ERR_LIMIT);
}

/* Tags that had room before there was this one still have it. */
TEST_WITH(the_director_tag_gives_its_room_to_other_tags, start, teardown) {
  const struct rn_member *self = rn_members_self(rn_cluster_members(c));
  char filler[255];
  memset(filler, 'x', sizeof(filler));
  assert_int_equal(rn_cluster_tag_set(c, text("a"), (struct rn_bin_str){ filler, 255 }), RN_OK);
  assert_int_equal(rn_cluster_tag_set(c, text("b"), text("")), RN_OK);
  const struct rn_bin_str rest = { filler, RN_CLUSTER_SELF_MAX - rn_member_bytes(self) };
  assert_int_equal(rn_cluster_tag_set(c, text(RN_DIRECTOR_TAG), text("1")), RN_OK);
  assert_true(rn_tags_director(&self->about->tags));
  assert_int_equal(rn_cluster_tag_set(c, text("b"), rest), RN_OK);
  assert_false(rn_tags_director(&self->about->tags));
  assert_int_equal(rn_cluster_tag_set(c, text(RN_DIRECTOR_TAG), text("1")), RN_ERR_LIMIT);
}

TEST_WITH(the_tag_that_tells_directors_apart_is_the_last_to_go, start, teardown) {
  const struct rn_member *self = rn_members_self(rn_cluster_members(c));
  char filler[255];
  struct rn_bin_str value;
  memset(filler, 'x', sizeof(filler));
  assert_int_equal(rn_cluster_tag_set(c, text("a"), (struct rn_bin_str){ filler, 255 }), RN_OK);
  assert_int_equal(rn_cluster_tag_set(c, text("b"), text("")), RN_OK);
  const struct rn_bin_str all = { filler, RN_CLUSTER_SELF_MAX - rn_member_bytes(self) };
  assert_int_equal(rn_cluster_tag_set(c, text(RN_APART_TAG), text("1")), RN_OK);
  const struct rn_bin_str most = { filler, RN_CLUSTER_SELF_MAX - rn_member_bytes(self) };
  assert_int_equal(rn_cluster_tag_set(c, text(RN_DIRECTOR_TAG), text("1")), RN_OK);

  assert_int_equal(rn_cluster_tag_set(c, text("b"), most), RN_OK);
  assert_false(rn_tags_director(&self->about->tags));
  assert_int_equal(rn_cluster_tag_set(c, text(RN_DIRECTOR_TAG), text("1")), RN_ERR_LIMIT);
  assert_true(rn_tags_get(&self->about->tags, text(RN_APART_TAG), &value));

  assert_int_equal(rn_cluster_tag_set(c, text("b"), all), RN_OK);
  assert_false(rn_tags_get(&self->about->tags, text(RN_APART_TAG), &value));
}
