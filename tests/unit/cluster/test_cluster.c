/* tests/unit/cluster/test_cluster.c: requests, limits, and what a node tells others.
 * tests/sim/test_cluster.c tests many nodes together. */
#include "one_node.h"

/* ---- limits of the input ---- */

static void a_configuration_out_of_range_is_refused(void **state) {
  (void)state;
  struct rn_cluster_config cfg = config();
  assert_true(rn_cluster_footprint(&cfg) > 0);
#define REFUSED(field, value)                                                                      \
  cfg = config();                                                                                  \
  cfg.field = (value);                                                                             \
  assert_int_equal(rn_cluster_footprint(&cfg), 0)
  REFUSED(capacity, 0);
  REFUSED(interval_ns, 9 * MS);
  REFUSED(interval_ns, 3601 * S);
  REFUSED(probe_ns, MS - 1);
  REFUSED(probe_ns, cfg.interval_ns + 1);
  REFUSED(help_ns, RN_CLUSTER_RELAY_NS);
  REFUSED(indirect_probes, RN_CLUSTER_HELP_MAX + 1);
  REFUSED(suspicion_multiplier, 0);
  REFUSED(suspicion_multiplier, 101);
  REFUSED(tombstone_ns, 0);
}

static void our_own_update_stays_small(void **state) {
  (void)state;
  char value[255], key[2] = "a";
  int err = RN_OK;
  memset(value, 'v', sizeof(value));
  for (uint32_t i = 0; i < 20 && err == RN_OK; i++, key[0]++)
    err = rn_cluster_tag_set(c, text(key), (struct rn_bin_str){ value, 100 });
  assert_int_equal(err, RN_ERR_LIMIT);
  assert_in_range(rn_member_bytes(rn_members_self(rn_cluster_members(c))),
                  RN_CLUSTER_SELF_MAX - 120, RN_CLUSTER_SELF_MAX);
  assert_int_equal(rn_cluster_tag_set(c, text(RN_CLUSTER_TAG), text("2")), RN_ERR_INVAL);
  assert_int_equal(rn_cluster_tag_unset(c, text(RN_CLUSTER_TAG)), RN_ERR_INVAL);
  assert_true(events[RN_CLUSTER_TAGS] >= 2);
  const uint32_t told = events[RN_CLUSTER_TAGS];
  assert_int_equal(rn_cluster_tag_unset(c, text("none")), RN_OK);
  assert_int_equal(events[RN_CLUSTER_TAGS], told);
  assert_int_equal(rn_cluster_tag_unset(c, text("a")), RN_OK);
  assert_int_equal(events[RN_CLUSTER_TAGS], told + 1);
}

static void seeds_are_asked_until_one_is_known(void **state) {
  (void)state;
  for (uint32_t i = 0; i < RN_CLUSTER_SEEDS_MAX; i++) {
    const struct rn_addr seed = addr_of(10 + i);
    assert_int_equal(rn_cluster_seed(c, &seed), RN_OK);
    assert_int_equal(rn_cluster_seed(c, &seed), RN_OK);
  }
  const struct rn_addr more = addr_of(9);
  assert_int_equal(rn_cluster_seed(c, &more), RN_ERR_LIMIT);
  run_to(now + S);
  assert_int_equal(asked_count, RN_CLUSTER_SEEDS_MAX);
  struct rn_swim_update u;
  assert_true(tells(asked[0].msg, asked[0].len, "me", &u));
  run_to(now + S);
  assert_int_equal(asked_count, 2 * RN_CLUSTER_SEEDS_MAX);
  hear_ping(10, true);
  asked_count = 0;
  run_answering(now + 3 * S, 0);
  assert_null(last_to(11, RN_SWIM_PING));
}

/* State files of earlier versions may hold the highest possible incarnation. */
static void an_incarnation_of_a_state_file_is_not_final(void **state) {
  (void)state;
  struct rn_swim_update u = update("n2", 2, UINT64_MAX / 2, RN_SWIM_ALIVE);
  rn_cluster_remember(c, &u, now);
  assert_non_null(member(2)); /* its address may be right */
  hear_ping(2, true);
  assert_int_equal(member(2)->incarnation, 1);
  u = update("n2", 2, 2, RN_SWIM_LEFT);
  hear_of("n2", 2, &u, true);
  assert_int_equal(member(2)->state, RN_SWIM_LEFT);
}

/* ---- requests ---- */

static void a_ping_is_answered_with_our_own_update(void **state) {
  (void)state;
  struct rn_swim_msg m;
  struct rn_swim_update u;
  seq_of_others = 4711;
  hear_ping(2, false);
  assert_int_equal(answers, 1);
  assert_int_equal(answer_to, 77);
  parse(answer_msg, answer_len, &m);
  assert_int_equal(m.type, RN_SWIM_ACK);
  assert_int_equal(m.seq, 4711);
  assert_memory_equal(m.from.p, "me", 2);
  assert_int_equal(m.to.len, 2);
  assert_memory_equal(m.to.p, "n2", 2);
  assert_true(tells(answer_msg, answer_len, "me", &u));
  assert_int_equal(u.incarnation, 100);
  assert_int_equal(member(2)->state, RN_SWIM_ALIVE);
  assert_int_equal(events[RN_CLUSTER_JOINED], 1);
}

/* The answer repeats the sender's id: at most 255 bytes of it, and only whole characters. */
static void a_long_id_is_cut_between_characters(void **state) {
  (void)state;
  static const char *const chars[] = { "\u00e9", "\u20ac", "\U0001f600" };
  for (size_t i = 0; i < 3; i++) {
    const size_t bytes = strlen(chars[i]);
    for (size_t at = 250; at < 256; at++) {
      char id[300] = "";
      struct rn_swim_msg m;
      memset(id, 'a', at);
      strcpy(id + at, chars[i]);
      hear(&(struct said){ .type = RN_SWIM_PING, .from = id, .host = 2 });
      parse(answer_msg, answer_len, &m);
      assert_int_equal(m.to.len, at + bytes <= 255 ? at + bytes : at);
    }
  }
}

static void invalid_requests_get_no_bytes(void **state) {
  (void)state;
  const struct rn_addr from = addr_of(2);
  uint8_t buf[256];
  const struct said s = { .type = RN_SWIM_ACK, .from = "n2", .host = 2, .to = "me" };
  size_t len = say(&s, buf, sizeof(buf));
  assert_int_equal(rn_cluster_heard(c, &from, 5, buf, len, now), RN_ERR_PROTO);
  assert_int_equal(rn_cluster_heard(c, &from, 6, buf, len - 1, now), RN_ERR_SHORT);
  assert_int_equal(answers, 2);
  assert_int_equal(answer_to, 6);
  assert_int_equal(answer_len, 0);
  assert_int_equal(rn_cluster_stats(c)->bad_messages, 2);
}

static void news_goes_to_our_own_nodes_only_in_acks(void **state) {
  (void)state;
  struct rn_swim_update u;
  hear_ping(2, true);
  hear_ping(3, false);
  assert_false(tells(answer_msg, answer_len, "n2", &u));
  hear_ping(2, true);
  assert_true(tells(answer_msg, answer_len, "n3", &u));
}

static void a_message_is_never_too_long(void **state) {
  (void)state;
  char ids[40][LONG_ID + 1];
  for (uint32_t i = 0; i < 40; i++) {
    memset(ids[i], 'a' + (int)(i % 26), LONG_ID);
    ids[i][LONG_ID] = 0;
    ids[i][0] = (char)('A' + i / 26);
    const struct rn_swim_update u = update(ids[i], 2 + i, 1, RN_SWIM_ALIVE);
    hear_of(ids[i], 2 + i, &u, true);
    assert_true(answer_len > 0);
  }
  /* An id that is too long for a member is cut in the answer. */
  char longer[1000];
  memset(longer, 'x', sizeof(longer) - 1);
  longer[sizeof(longer) - 1] = 0;
  memcpy(longer + 254, "\xc3\xa4", 2); /* the cut would fall into this character */
  hear(&(struct said){ .type = RN_SWIM_PING, .from = longer, .host = 60 });
  struct rn_swim_msg m;
  parse(answer_msg, answer_len, &m);
  assert_int_equal(m.to.len, 254);
  run_to(now + 5 * S); /* on_ask checks the length */
  assert_true(asked_count > 20);
}

static void a_stranger_is_pinged_at_its_address(void **state) {
  (void)state;
  const struct rn_addr from = addr_of(9);
  uint8_t buf[256];
  hear(&(struct said){ .type = RN_SWIM_PING, .from = "who", .host = 7 });
  assert_non_null(last_to(7, RN_SWIM_PING));
  /* A node that is bound to all addresses is pinged at the host that its request came from. */
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  const struct rn_addr all = { .port = 9000, .family = 4 };
  rn_swim_put_head(&w, RN_SWIM_PING, text("node-0.0.0.0:9000"), &all, text(""), 0);
  rn_swim_put_seq(&w, 0);
  assert_int_equal(rn_cluster_heard(c, &from, 1, buf, w.len, now), RN_OK);
  assert_int_equal(asked[asked_count - 1].to.port, 9000);
  assert_memory_equal(asked[asked_count - 1].to.ip, from.ip, 16);
  for (uint32_t i = 0; i < 50; i++)
    hear(&(struct said){ .type = RN_SWIM_PING, .from = "who", .host = 7 });
  assert_true(asked_count <= 4); /* in one round */
  run_to(now + S);
  hear(&(struct said){ .type = RN_SWIM_PING, .from = "who", .host = 7 });
  assert_true(is_to(&asked[asked_count - 1], 7));
}

/* ---- open clusters: any node may gossip ---- */

static void begin_open(void) {
  struct rn_cluster_config cfg = config();
  cfg.open = true;
  begin(&cfg);
}

/* Answers request `a` with an Ack from node `id`, which has updates about itself and others. */
static void answer_as(const struct asked *a, const char *id, const struct rn_swim_update *updates,
                      uint32_t count) {
  struct rn_swim_msg m;
  uint8_t buf[4096];
  const struct asked to = *a;
  parse(to.msg, to.len, &m);
  const struct said s = { .type = RN_SWIM_ACK,
                          .from = id,
                          .to = "me",
                          .updates = updates,
                          .count = count,
                          .own = true,
                          .seq = m.seq };
  rn_cluster_answered(c, to.id, buf, say(&s, buf, sizeof(buf)), now);
}

static void a_stranger_is_a_member_once_it_has_answered(void **state) {
  (void)state;
  begin_open();
  const struct rn_swim_update said[] = { update("n2", 2, 1, RN_SWIM_ALIVE),
                                         update("n3", 3, 1, RN_SWIM_ALIVE) };
  hear(&(struct said){
      .type = RN_SWIM_PING, .from = "n2", .host = 2, .updates = said, .count = 2, .own = true });
  assert_true(answer_len > 0); /* published nodes never ask again if they get no Ack */
  assert_null(member(2));
  assert_null(member(3));
  assert_null(last_to(3, RN_SWIM_PING));
  assert_int_equal(rn_cluster_stats(c)->strangers, 2);
  answer_as(last_to(2, RN_SWIM_PING), "n2", said, 2);
  assert_non_null(member(2));
  assert_non_null(member(3)); /* from now on its updates count */
  hear_ping(2, true);
  assert_int_equal(rn_cluster_stats(c)->strangers, 2);
}

/* Each of many hosts names an address that never answers. */
static void strangers_leave_requests_for_members(void **state) {
  (void)state;
  begin_open();
  const struct rn_swim_update n2 = update("n2", 2, 1, RN_SWIM_ALIVE);
  hear_ping(2, true);
  answer_as(last_to(2, RN_SWIM_PING), "n2", &n2, 1);
  for (uint32_t host = 20; host < 250; host++)
    hear_ping(host, true);
  assert_true(rn_cluster_stats(c)->meets_limit > 0);
  assert_int_equal(rn_cluster_stats(c)->asks_limit, 0);
  for (uint32_t round = 0; round < 5; round++) {
    for (uint32_t host = 20; host < 250; host++)
      hear_ping(host, true);
    run_to(now + 1 * S);
  }
  assert_int_equal(rn_cluster_stats(c)->asks_limit, 0);
  assert_int_not_equal(member(2)->state, RN_SWIM_ALIVE); /* its silence was noticed */
}

static void a_strangers_suspicion_of_us_is_refuted(void **state) {
  (void)state;
  begin_open();
  struct rn_swim_update u = update("me", 1, 200, RN_SWIM_SUSPECT);
  hear_of("n2", 2, &u, false);
  assert_true(tells(answer_msg, answer_len, "me", &u));
  assert_int_equal(u.state, RN_SWIM_ALIVE);
  assert_int_equal(u.incarnation, 201);
  assert_null(member(2));
}

static void a_stranger_of_ours_is_told_of_others_to_ask(void **state) {
  (void)state;
  begin_open();
  struct rn_swim_update u = update("n2", 2, 1, RN_SWIM_ALIVE);
  hear_ping(2, true);
  answer_as(last_to(2, RN_SWIM_PING), "n2", &u, 1);
  bool told = false;
  for (uint32_t host = 3; host < 20 && !told; host++) { /* an Ack names random members */
    hear_ping(host, true);
    told = tells(answer_msg, answer_len, "n2", &u);
  }
  assert_true(told);
  hear_ping(30, false); /* a published node reads only the sender's own update */
  assert_false(tells(answer_msg, answer_len, "n2", &u));
}

/* The node is bound to all addresses, so it gives no address in its answer either. */
static void a_published_node_without_an_address_becomes_a_member(void **state) {
  (void)state;
  begin_open();
  struct rn_swim_update u = update("node-0.0.0.0:8080", 9, 1, RN_SWIM_ALIVE);
  memset(u.addr.ip, 0, sizeof(u.addr.ip));
  const struct rn_addr from = { .ip = { 10, 0, 0, 9 }, .port = 40000, .family = 4 };
  uint8_t buf[512];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  rn_swim_put_head(&w, RN_SWIM_PING, u.node_id, &u.addr, text(""), 1);
  put_update(&w, &u, false);
  rn_swim_put_seq(&w, 0);
  assert_int_equal(rn_cluster_heard(c, &from, 1, buf, w.len, now), RN_OK);
  answer_as(last_to(9, RN_SWIM_PING), "node-0.0.0.0:8080", &u, 1);
  const struct rn_member *member = rn_members_by_id(rn_cluster_members(c), u.node_id);
  const struct rn_addr there = addr_of(9);
  assert_non_null(member);
  assert_true(rn_addr_eq(&member->about->addr, &there));
}

static void a_stranger_cannot_have_others_asked(void **state) {
  (void)state;
  begin_open();
  const struct rn_addr from = addr_of(7);
  for (uint32_t i = 100; i < 150; i++) {
    uint8_t buf[512];
    char id[16];
    snprintf(id, sizeof(id), "n%u", i);
    const struct rn_swim_update u = update(id, i, 1, RN_SWIM_ALIVE);
    const struct said s = {
      .type = RN_SWIM_PING, .from = id, .host = i, .updates = &u, .count = 1, .own = true
    };
    assert_int_equal(rn_cluster_heard(c, &from, 1, buf, say(&s, buf, sizeof(buf)), now), RN_OK);
  }
  assert_int_equal(asked_count, 1);
  /* A node on another host is still pinged at once. */
  hear_ping(8, true);
  assert_non_null(last_to(8, RN_SWIM_PING));
  /* The node answers, but gives an address on another host. */
  const struct rn_swim_update liar = update("n8", 200, 1, RN_SWIM_ALIVE);
  answer_as(last_to(8, RN_SWIM_PING), "n8", &liar, 1);
  assert_null(member(8));
  assert_int_equal(rn_members_count(rn_cluster_members(c)), 1);
}

static void updates_of_a_member_from_another_host_are_ignored(void **state) {
  (void)state;
  begin_open();
  const struct rn_addr from = addr_of(7);
  const struct rn_swim_update n2 = update("n2", 2, 1, RN_SWIM_ALIVE);
  hear_ping(2, true);
  answer_as(last_to(2, RN_SWIM_PING), "n2", &n2, 1);
  const struct rn_swim_update false_word[] = { update("n2", 2, 50, RN_SWIM_LEFT),
                                               update("n9", 9, 1, RN_SWIM_ALIVE) };
  uint8_t buf[512];
  const struct said s = {
    .type = RN_SWIM_PING, .from = "n2", .host = 2, .updates = false_word, .count = 2, .own = true
  };
  const size_t len = say(&s, buf, sizeof(buf));
  assert_int_equal(rn_cluster_heard(c, &from, 1, buf, len, now), RN_OK);
  assert_int_equal(member(2)->state, RN_SWIM_ALIVE);
  assert_null(member(9));
  /* The same message from its own host counts, whatever the port. */
  const struct rn_addr own = { .ip = { 10, 0, 0, 2 }, .port = 33333, .family = 4 };
  assert_int_equal(rn_cluster_heard(c, &own, 1, buf, len, now), RN_OK);
  assert_int_equal(member(2)->state, RN_SWIM_LEFT);
  assert_non_null(member(9));
}

/* Like a container that was restarted with its name, but with another address. */
static void a_member_that_moved_is_asked_at_its_new_address(void **state) {
  (void)state;
  begin_open();
  struct rn_swim_update u = update("n2", 2, 1, RN_SWIM_ALIVE);
  hear_ping(2, true);
  answer_as(last_to(2, RN_SWIM_PING), "n2", &u, 1);
  u = update("n2", 22, 2, RN_SWIM_ALIVE);
  hear_of("n2", 22, &u, true);
  answer_as(last_to(22, RN_SWIM_PING), "n2", &u, 1);
  const struct rn_addr there = addr_of(22);
  assert_true(rn_addr_eq(&member(2)->about->addr, &there));
}

/* ---- indirect probes for peers ---- */

static void hear_ping_req(uint32_t target, uint64_t seq) {
  char id[16];
  snprintf(id, sizeof(id), "n%u", target);
  hear(&(struct said){
      .type = RN_SWIM_PING_REQ, .from = "n2", .host = target, .to = id, .seq = seq });
}

static void a_ping_req_is_tried(void **state) {
  (void)state;
  struct rn_swim_msg m;
  struct rn_swim_update u;
  hear_ping(2, true);
  hear_ping(3, true);
  answers = asked_count = 0;
  hear_ping_req(3, 200);
  assert_int_equal(answers, 0);
  assert_int_equal(asked_count, 1);
  assert_true(is_to(&asked[0], 3) && asked[0].wait_ns <= RN_CLUSTER_RELAY_NS);
  ack(&asked[0], "n3", 0);
  assert_int_equal(answers, 1);
  parse(answer_msg, answer_len, &m);
  assert_int_equal(m.seq, 200);
  assert_memory_equal(m.from.p, "n3", 2);
  assert_memory_equal(m.to.p, "n2", 2);
  assert_true(tells(answer_msg, answer_len, "n3", &u));
}

static void a_failed_indirect_probe_is_answered_in_time(void **state) {
  (void)state;
  hear_ping(2, true);
  hear_ping(3, true);
  run_answering(now + S, 0);
  answers = 0;
  hear_ping_req(3, 1);
  run_answering(now + RN_CLUSTER_RELAY_NS, 3);
  assert_int_equal(answers, 1);
  assert_int_equal(answer_len, 0);
  hear_ping_req(99, 1); /* the target is not a member */
  assert_int_equal(answers, 2);
  assert_int_equal(answer_len, 0);
  /* The indirect probe lasted only 300 ms: too short for us to suspect the member. */
  assert_int_equal(member(3)->state, RN_SWIM_ALIVE);
}

/* An alias is not the id of a node: we do not know which node is there. An Ack that names the alias
 * would spread it. */
static void an_alias_is_not_tried_and_asked_for_nothing(void **state) {
  (void)state;
  const struct rn_swim_update alias = update("seed-10.0.0.3:8080", 3, 1, RN_SWIM_ALIVE);
  hear_ping(2, true);
  hear_of("n2", 2, &alias, true); /* with RN_CLUSTER_TAG */
  answers = 0;
  hear(&(struct said){
      .type = RN_SWIM_PING_REQ, .from = "n2", .host = 3, .to = "seed-10.0.0.3:8080", .seq = 1 });
  assert_int_equal(answers, 1);
  assert_int_equal(answer_len, 0);
  const struct rn_member *member = rn_members_by_id(rn_cluster_members(c), alias.node_id);
  assert_true(member->alias && !rn_cluster_own(member));
  run_answering(now + 3 * S, 0);
  assert_null(last_to(3, RN_SWIM_PING_REQ));
}

static void trying_for_others_is_bounded(void **state) {
  (void)state;
  hear_ping(2, true);
  hear_ping(3, true);
  answers = 0;
  for (uint32_t i = 0; i < RN_CLUSTER_RELAY_MAX; i++)
    hear_ping_req(3, i);
  assert_int_equal(answers, 0);
  hear_ping_req(3, 99);
  assert_int_equal(answers, 1);
  assert_int_equal(answer_len, 0);
  assert_int_equal(rn_cluster_stats(c)->relays_limit, 1);
}

/* ---- spreading news ---- */

static void a_new_member_gets_the_whole_table(void **state) {
  (void)state;
  struct rn_swim_update u;
  for (uint32_t i = 20; i < 80; i++) {
    char id[16];
    snprintf(id, sizeof(id), "n%u", i);
    u = update(id, i, 1, i % 2 ? RN_SWIM_ALIVE : RN_SWIM_FAILED);
    hear_of("n20", 20, &u, false);
  }
  for (int own = 0; own <= 1; own++) {
    bool told[80] = { false };
    const uint32_t host = own ? 2 : 3;
    asked_count = 0;
    hear_ping(host, own);
    for (uint32_t seen = 0; seen < asked_count; seen++) {
      if (!is_to(&asked[seen], host))
        continue;
      for (uint32_t i = 20; i < 80; i++) {
        char id[16];
        snprintf(id, sizeof(id), "n%u", i);
        told[i] |= tells(asked[seen].msg, asked[seen].len, id, &u);
      }
      ack(&asked[seen], own ? "n2" : "n3", 0);
    }
    for (uint32_t i = 21; i < 80; i++) /* the published node is not told of Failed members */
      assert_int_equal(told[i], i % 2 || own);
    assert_true(asked_count > 1);
  }
  assert_true(rn_cluster_stats(c)->syncs >= 2);
}

static void hear_pull(uint32_t host) {
  char id[16];
  snprintf(id, sizeof(id), "n%u", host);
  hear(&(struct said){ .type = RN_SWIM_PING_REQ, .from = id, .host = host, .to = id, .seq = 9 });
}

/* A PingReq whose target is its own sender cannot mean an indirect probe. It is a pull: it asks for
 * our whole table. */
static void a_pull_gets_the_whole_table(void **state) {
  (void)state;
  struct rn_swim_msg m;
  hear_ping(2, true);
  hear_ping(3, false);
  run_answering(now + S, 0); /* new members get the whole table */
  const uint64_t syncs = rn_cluster_stats(c)->syncs;
  answers = 0;
  hear_pull(2);
  assert_int_equal(answers, 1);
  parse(answer_msg, answer_len, &m);
  assert_true(m.type == RN_SWIM_ACK && m.seq == 9);
  assert_int_equal(rn_cluster_stats(c)->syncs, syncs + 1);
  hear_pull(2); /* the table is on its way already */
  assert_true(answer_len > 0);
  hear_pull(3); /* a published node does not ask for the table */
  assert_int_equal(answer_len, 0);
  hear_pull(4); /* not a member */
  assert_int_equal(answer_len, 0);
  assert_int_equal(rn_cluster_stats(c)->syncs, syncs + 1);
  for (uint32_t i = 10; i < 20; i++)
    hear_ping(i, true);
  hear_pull(19);
  assert_int_equal(answer_len, 0); /* four other members are getting the table */
  assert_int_equal(answers, 15);
}

/* n2 leaves and is forgotten before it has acknowledged our table. The transfer to n3 takes the
 * slot of the transfer to n2. The end of the request to n2 must not stop the transfer to n3. */
static void a_table_is_sent_on_though_the_last_one_ends(void **state) {
  (void)state;
  struct rn_cluster_config cfg = config();
  const struct rn_swim_update left = update("n2", 2, 2, RN_SWIM_LEFT);
  cfg.capacity = 2;
  for (uint32_t answers_late = 0; answers_late < 2; answers_late++) {
    begin(&cfg);
    hear_ping(2, true);
    assert_int_equal(rn_cluster_stats(c)->syncs, 1);
    const uint32_t to_n2 = asked_count;
    hear_of("n2", 2, &left, true);
    hear_ping(3, true);
    assert_null(member(2));
    assert_int_equal(rn_cluster_stats(c)->syncs, 2);
    for (uint32_t i = 0; i < to_n2; i++) {
      if (answers_late)
        ack(&asked[i], "n2", 0);
      else
        rn_cluster_failed(c, asked[i].id, now);
    }
    hear_pull(3); /* the table is still on its way */
    assert_int_equal(rn_cluster_stats(c)->syncs, 2);
  }
}

static uint32_t pulls(uint32_t from) {
  uint32_t n = 0;
  for (; from < asked_count; from++) {
    struct rn_swim_msg m;
    parse(asked[from].msg, asked[from].len, &m);
    n += m.type == RN_SWIM_PING_REQ && m.to.len == 2 && memcmp(m.to.p, "me", 2) == 0;
  }
  return n;
}

/* The other members may know us from an earlier run. Then they do not send their tables unless we
 * ask. */
static void a_new_node_pulls_whole_tables(void **state) {
  (void)state;
  hear_ping(2, true);
  run_answering(now + S, 0); /* time to contact seeds, if there were any */
  assert_int_equal(pulls(0), 0);
  uint32_t seen = asked_count;
  for (uint32_t i = 3; i < 6; i++) { /* the table grows by more than a sixteenth each time */
    hear_ping(i, true);
    run_answering(now + S, 0);
    assert_int_equal(pulls(seen), 1);
    seen = asked_count;
  }
  run_answering(now + S, 0); /* no new member: one more pull, then a pause */
  assert_int_equal(pulls(seen), 1);
  seen = asked_count;
  run_answering(now + 9 * S, 0);
  assert_int_equal(pulls(seen), 0);
  run_answering(now + 50 * S, 0);
  assert_in_range(pulls(seen), 1, 2);
}

static void telling_all_is_bounded(void **state) {
  (void)state;
  for (uint32_t i = 2; i < 10; i++)
    hear_ping(i, true);
  assert_int_equal(rn_cluster_stats(c)->syncs, 4);
  assert_int_equal(rn_cluster_stats(c)->syncs_limit, 4);
}

static void open_requests_are_limited(void **state) {
  (void)state;
  struct rn_cluster_config cfg = config();
  cfg.indirect_probes = RN_CLUSTER_HELP_MAX;
  begin(&cfg);
  for (uint32_t i = 2; i < 10; i++)
    hear_ping(i, true);
  for (uint32_t i = 10; i < 200; i++)
    hear_ping(i, false);
  run_to(now + 3 * S);
  assert_true(rn_cluster_stats(c)->asks_limit > 0);
  assert_true(rn_cluster_stats(c)->watch_limit > 0);
}

static void a_leave_is_told_at_once_and_not_refuted(void **state) {
  (void)state;
  struct rn_swim_update u;
  hear_ping(2, true);
  run_answering(now + 3 * S, 0);
  asked_count = 0;
  rn_cluster_leave(c, now);
  const struct asked *a = last_to(2, RN_SWIM_PING);
  assert_true(a != NULL && tells(a->msg, a->len, "me", &u));
  assert_int_equal(u.state, RN_SWIM_LEFT);
  rn_cluster_leave(c, now);
  assert_int_equal(events[RN_CLUSTER_LEFT], 1);
  u = update("me", 1, 5000, RN_SWIM_FAILED);
  hear_of("n2", 2, &u, true);
  assert_true(tells(answer_msg, answer_len, "me", &u));
  assert_int_equal(u.state, RN_SWIM_LEFT);
  assert_int_equal(events[RN_CLUSTER_REFUTED], 0);
}

/* The next run starts at the clock. Published nodes ignore it while its incarnation is lower. */
static void the_incarnation_does_not_outrun_the_clock(void **state) {
  (void)state;
  const uint64_t intervals_ms[] = { 1000, 100, 10 };
  for (size_t i = 0; i < sizeof(intervals_ms) / sizeof(intervals_ms[0]); i++) {
    struct rn_cluster_config cfg = { RN_CLUSTER_DEFAULTS(intervals_ms[i] * MS) };
    cfg.capacity = 256;
    begin(&cfg);
    hear_ping(2, false);
    run_answering(now + 10 * cfg.interval_ns, 0);
    const struct rn_member *me = rn_members_self(rn_cluster_members(c));
    const uint64_t before = me->incarnation, run_ms = 100 * intervals_ms[i];
    run_answering(now + run_ms * MS, 0);
    assert_in_range(me->incarnation - before, run_ms * 3 / 4, run_ms);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(a_configuration_out_of_range_is_refused),
    CASE(our_own_update_stays_small),
    CASE(seeds_are_asked_until_one_is_known),
    CASE(an_incarnation_of_a_state_file_is_not_final),
    CASE(a_ping_is_answered_with_our_own_update),
    CASE(a_long_id_is_cut_between_characters),
    CASE(invalid_requests_get_no_bytes),
    CASE(news_goes_to_our_own_nodes_only_in_acks),
    CASE(a_message_is_never_too_long),
    CASE(a_stranger_is_pinged_at_its_address),
    CASE(a_stranger_is_a_member_once_it_has_answered),
    CASE(strangers_leave_requests_for_members),
    CASE(a_strangers_suspicion_of_us_is_refuted),
    CASE(a_stranger_of_ours_is_told_of_others_to_ask),
    CASE(a_published_node_without_an_address_becomes_a_member),
    CASE(a_stranger_cannot_have_others_asked),
    CASE(updates_of_a_member_from_another_host_are_ignored),
    CASE(a_member_that_moved_is_asked_at_its_new_address),
    CASE(a_ping_req_is_tried),
    CASE(a_failed_indirect_probe_is_answered_in_time),
    CASE(an_alias_is_not_tried_and_asked_for_nothing),
    CASE(trying_for_others_is_bounded),
    CASE(a_new_member_gets_the_whole_table),
    CASE(a_pull_gets_the_whole_table),
    CASE(a_table_is_sent_on_though_the_last_one_ends),
    CASE(a_new_node_pulls_whole_tables),
    CASE(telling_all_is_bounded),
    CASE(open_requests_are_limited),
    CASE(a_leave_is_told_at_once_and_not_refuted),
    CASE(the_incarnation_does_not_outrun_the_clock),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
