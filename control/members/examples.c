/* control/members/examples.c */
#include "control/members/examples.h"

#include <stdio.h>
#include <string.h>

#include "cluster/worker_tags.h"
#include "control/members/membership.h"
#include "control/node/node.h"
#include "schema/builtin.h"
#include "util/err.h"

static uint64_t taken_in(const struct rn_tags *tags) {
  struct rn_bin_str value = { "", 0 };
  uint64_t set = 0;
  (void)rn_tags_get(tags, (struct rn_bin_str){ RN_TAKEN_TAG, strlen(RN_TAKEN_TAG) }, &value);
  for (size_t from = 0, to = 0; to <= value.len; to++) {
    if (to < value.len && value.p[to] != ',')
      continue;
    set |= rn_example_bit(value.p + from, to - from);
    from = to + 1;
  }
  return set;
}

/* A director's own examples answer only calls that no route takes. */
static void send_heard(struct rn_node *n) {
  const struct rn_msg_examples_taken m = { .set = n->examples.heard };
  bool all = true;
  if (m.set == n->examples.told || n->cfg->director.enabled)
    return;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++)
    all = rn_node_try(n, i, RN_MSG_EXAMPLES_TAKEN, &m, NULL, 0) == RN_OK && all;
  n->examples.told = all ? m.set : 0;
}

static void tell_lcores(struct rn_node *n) {
  if (n->state == RN_NODE_SERVING)
    send_heard(n);
}

/* Directors do not repeat each other, or a name would never be forgotten. */
void rn_examples_hear(struct rn_node *n, const struct rn_member *member) {
  if (member == NULL || (n->cfg->director.enabled && rn_tags_director(&member->about->tags)))
    return;
  n->examples.heard |= taken_in(&member->about->tags);
  tell_lcores(n);
}

static void announce(struct rn_node *n, const struct rn_members *members) {
  const uint64_t set = n->examples.own | (n->cfg->director.enabled ? n->examples.heard : 0);
  char text[RN_TAG_MAX + 1];
  size_t len = 0;
  if (set == taken_in(&rn_members_self(members)->about->tags))
    return;
  for (uint32_t i = 0; rn_builtin_at(i) != NULL && len < sizeof(text); i++) {
    if ((set >> i & 1U) != 0)
      len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s", len > 0 ? "," : "",
                              rn_builtin_at(i)->name);
  }
  (void)rn_membership_tag_set(n->gossip, RN_TAKEN_TAG, set != 0 ? text : NULL);
}

void rn_examples_settle(struct rn_node *n) {
  const struct rn_cluster *c = rn_membership_cluster(n->gossip);
  if (c == NULL)
    return;
  const struct rn_members *members = rn_cluster_members(c);
  /* Members from the state file have caused no event. */
  for (uint32_t i = 0; !n->examples.has_read_members && i < rn_members_count(members); i++)
    rn_examples_hear(n, rn_members_at(members, i));
  n->examples.has_read_members = true;
  tell_lcores(n);
  announce(n, members);
}

/* The message waits in the rings, and each lcore reads it in its first turn. */
static void examples_attach(struct rn_node *n) {
  n->examples.told = 0;
  send_heard(n);
}

static void examples_tick(struct rn_node *n, uint64_t now_ns) {
  (void)now_ns;
  rn_examples_settle(n);
}

const struct rn_feature rn_feature_examples = { .attach = examples_attach,
                                                .serving = rn_examples_settle,
                                                .tick = examples_tick };
