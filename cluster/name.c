/* cluster/name.c: keeps clusters apart by RN_CLUSTER_NAME_TAG. Two nodes are foreign to each other
 * only if both have a name. So published nodes take part, and a cluster can get its name node by
 * node. */
#include "cluster/cluster_priv.h"

#include <string.h>

#include "util/text.h"

static const struct rn_bin_str name_tag = { RN_CLUSTER_NAME_TAG, sizeof(RN_CLUSTER_NAME_TAG) - 1 };

static bool is_same(struct rn_bin_str a, struct rn_bin_str b) {
  return a.len == b.len && (a.len == 0 || memcmp(a.p, b.p, a.len) == 0);
}

/* Empty: none. */
static struct rn_bin_str our_name(const struct rn_cluster *c) {
  struct rn_bin_str name = { "", 0 };
  (void)rn_tags_get(&rn_members_self(c->members)->about->tags, name_tag, &name);
  return name;
}

/* Empty: none. Of two tags the last one counts, as in rn_tags_of_wire. */
static struct rn_bin_str name_in(const struct rn_swim_update *u) {
  struct rn_swim_tags tags = u->tags;
  struct rn_bin_str key, value, name = { "", 0 };
  while (rn_swim_next_tag(&tags, &key, &value))
    name = is_same(key, name_tag) ? value : name;
  return name;
}

static void copy_masked(char *out, size_t bytes, struct rn_bin_str text) {
  const size_t len = text.len < bytes ? text.len : bytes - 1;
  if (len > 0)
    memcpy(out, text.p, len);
  out[len] = '\0';
  rn_text_mask(out, len, '?');
}

bool rn_name_refuses(struct rn_cluster *c, const struct rn_swim_update *u) {
  const struct rn_bin_str ours = our_name(c), theirs = ours.len > 0 ? name_in(u) : ours;
  if (theirs.len == 0 || is_same(ours, theirs))
    return false;
  c->stats.foreign++;
  copy_masked(c->foreigner.id, sizeof(c->foreigner.id), u->node_id);
  copy_masked(c->foreigner.name, sizeof(c->foreigner.name), theirs);
  c->foreigner.addr = u->addr;
  return true;
}

const struct rn_cluster_foreigner *rn_cluster_foreigner(const struct rn_cluster *c) {
  return &c->foreigner;
}

/* The other member that is Alive or Suspect at this address; NULL: none. */
static struct rn_member *member_at(const struct rn_cluster *c, const struct rn_addr *addr) {
  struct rn_member *member = rn_members_by_addr(c->members, addr);
  return member != rn_members_self(c->members) ? member : NULL;
}

/* A foreign node is said to be at this address. Only its own answer proves that. */
static void look_at(struct rn_cluster *c, const struct rn_addr *addr, uint64_t now_ns) {
  struct rn_member *member = member_at(c, addr);
  if (member != NULL)
    rn_round_probe(c, member, now_ns);
}

/* A foreign node has answered at this address. Waiting for a refutation would only send it more
 * calls. */
static void take_address_from(struct rn_cluster *c, const struct rn_addr *addr, uint64_t now_ns) {
  struct rn_member *member = member_at(c, addr);
  if (member == NULL || !rn_members_judge(c->members, member, RN_SWIM_FAILED, now_ns))
    return;
  rn_verdict_clear(c, member);
  rn_cluster_changed(c, member, RN_MEMBER_STATE);
}

bool rn_name_refuses_sender(struct rn_cluster *c, const struct rn_swim_msg *msg,
                            const struct rn_addr *at, const struct ask *a, uint64_t now_ns) {
  struct rn_swim_updates updates = msg->updates;
  struct rn_swim_update u;
  if (our_name(c).len == 0)
    return false;
  while (rn_swim_next_update(&updates, &u)) {
    if (!is_same(u.node_id, msg->from) || !rn_name_refuses(c, &u))
      continue;
    if (a != NULL && a->purpose != HELP) /* a helper answers in the name of another node */
      take_address_from(c, at, now_ns);
    else
      look_at(c, &u.addr, now_ns);
    return true;
  }
  return false;
}

bool rn_name_refuses_hearsay(struct rn_cluster *c, const struct rn_swim_update *u,
                             struct rn_bin_str sender, const struct rn_addr *at,
                             const struct ask *a, uint64_t now_ns) {
  if (rn_name_refuses(c, u)) {
    if (u->state == RN_SWIM_ALIVE)
      look_at(c, &u->addr, now_ns);
    return true;
  }
  if (our_name(c).len == 0 || a != NULL || name_in(u).len > 0 ||
      rn_members_by_id(c->members, u->node_id) != NULL)
    return false;
  /* A request need not have its sender's own update. A foreign node that takes us for one of its
   * members must not bring its unnamed members in. */
  const struct rn_member *by = rn_members_by_id(c->members, sender);
  const bool known =
      by != NULL && by->state != RN_SWIM_FAILED && rn_addr_same_host(&by->about->addr, at);
  c->stats.strangers += !known;
  return !known;
}
