/* cluster/message.c: what our messages contain, and what the updates of other nodes do. */
#include "cluster/cluster_priv.h"

#include <string.h>

#include "util/err.h"
#include "util/text.h"

/* Bytes of a message without its updates: tag, from, an address, the count, seq. An Ack and a
 * PingReq have a second id. */
#define HEAD_BYTES(ids) (4 + 8 + 22 + 8 + 8 + 8 + (ids))

/* Members that an Ack names to a node of this implementation that is not yet a member. */
#define NEWCOMER_TOLD 8u

/* Rounds after a change of our own update in which every Ack has it. */
#define CHANGED_ROUNDS 5u

struct draft {
  uint32_t count;
  size_t left; /* bytes for more updates */
  const struct rn_member *tell[2 + RN_RUMOR_PICK_MAX];
};

static struct rn_bin_str id_of(const struct rn_member *member) {
  return (struct rn_bin_str){ member->about->id, member->about->id_len };
}

static bool same_id(struct rn_bin_str a, struct rn_bin_str b) {
  return a.len == b.len && memcmp(a.p, b.p, a.len) == 0;
}

static void message_add(struct draft *d, const struct rn_member *member) {
  if (rn_member_bytes(member) > d->left)
    return;
  d->left -= rn_member_bytes(member);
  d->tell[d->count++] = member;
}

static struct draft draft_new(const struct rn_cluster *c, size_t second_id_bytes) {
  return (struct draft){ .left = RN_CLUSTER_MSG_MAX -
                                 HEAD_BYTES(rn_members_self(c->members)->about->id_len +
                                            second_id_bytes) };
}

/* Adds rumors, but no member twice. */
static void add_rumors(struct rn_cluster *c, struct draft *d, const struct rn_member *to) {
  struct rn_member *picked[RN_RUMOR_PICK_MAX];
  const uint32_t before = d->count;
  uint32_t rounds = rn_rumors_rounds((uint32_t)rn_members_stats(c->members)->alive);
  uint32_t n = rn_rumors_pick(&c->rumors, rounds, to, d->left, picked, RN_RUMOR_PICK_MAX);
  for (uint32_t i = 0; i < n; i++) {
    bool twice = false;
    for (uint32_t k = 0; k < before; k++)
      twice |= d->tell[k] == picked[i];
    if (!twice)
      message_add(d, picked[i]);
  }
}

/* Lifeguard's buddy system: whatever we send to a suspected node of this implementation tells it of
 * the suspicion, so that it can refute it.
 * We do the same for a node whose incarnation is lower than in its previous run, because its clock
 * was set back. Peers ignore what it says about itself until its incarnation is higher. Published
 * nodes are not told: they would believe it. */
static void add_buddy(struct draft *d, const struct rn_member *to) {
  if (to != NULL && (to->state != RN_SWIM_ALIVE || to->behind) && rn_cluster_own(to))
    message_add(d, to);
}

static size_t message_put(const struct rn_cluster *c, uint8_t *buf, const struct draft *d,
                          enum rn_swim_type type, const struct rn_addr *addr, struct rn_bin_str to,
                          uint64_t seq) {
  struct rn_bin_writer w = { .buf = buf, .cap = RN_CLUSTER_MSG_MAX };
  rn_swim_put_head(&w, type, id_of(rn_members_self(c->members)), addr, to, d->count);
  for (uint32_t i = 0; i < d->count; i++)
    rn_member_put(&w, d->tell[i]);
  rn_swim_put_seq(&w, seq);
  RN_ASSERT(w.err == RN_OK);
  return w.len;
}

static void emit(const struct rn_cluster *c, struct ask *a, const struct rn_addr *to,
                 const struct draft *d, const struct rn_member *target) {
  uint8_t buf[RN_CLUSTER_MSG_MAX];
  const struct rn_member *me = rn_members_self(c->members);
  a->to = *to;
  size_t len = target != NULL ? message_put(c, buf, d, RN_SWIM_PING_REQ, &target->about->addr,
                                            id_of(target), a->seq)
                              : message_put(c, buf, d, RN_SWIM_PING, &me->about->addr,
                                            (struct rn_bin_str){ "", 0 }, a->seq);
  c->io->ask(c->app, a->id, to, a->wait_ns, buf, len);
}

void rn_msg_ping(struct rn_cluster *c, struct ask *a, const struct rn_addr *to) {
  struct draft d = draft_new(c, 0);
  /* Members of this implementation learn about us by rumor. All others get our update in each Ping:
   * they may not know us, or not read our Acks. */
  if (a->member == NULL || a->purpose == ADDRESS || !rn_cluster_own(a->member))
    message_add(&d, rn_members_self(c->members));
  add_buddy(&d, a->member);
  add_rumors(c, &d, a->member);
  emit(c, a, to, &d, NULL);
}

void rn_msg_ping_req(struct rn_cluster *c, struct ask *a, const struct rn_member *target) {
  struct draft d = draft_new(c, target->about->id_len);
  add_rumors(c, &d, a->member);
  emit(c, a, &a->member->about->addr, &d, target);
}

void rn_msg_pull(struct rn_cluster *c, struct ask *a) {
  const struct rn_member *me = rn_members_self(c->members);
  struct draft d = draft_new(c, me->about->id_len);
  message_add(&d, me);
  emit(c, a, &a->member->about->addr, &d, me);
}

void rn_msg_sync(struct rn_cluster *c, struct ask *a) {
  struct sync *s = &c->syncs[a->slot];
  struct draft d = draft_new(c, 0);
  const bool own = rn_cluster_own(s->to);
  /* Published nodes are not told of Failed and Left members. Nodes of this implementation are,
   * because they would bring these members back. */
  for (; s->place < rn_members_count(c->members) && d.count < 1 + RN_RUMOR_PICK_MAX; s->place++) {
    const struct rn_member *member = rn_members_at(c->members, s->place);
    if (member->alias || member == s->to || (!own && member->state >= RN_SWIM_FAILED) ||
        rn_member_bytes(member) > RN_RUMOR_BYTES_MAX)
      continue;
    if (rn_member_bytes(member) > d.left)
      break;
    message_add(&d, member);
  }
  emit(c, a, &s->to->about->addr, &d, NULL);
}

/* Whether a message says that its sender is a node of this implementation. */
static bool says_own(const struct rn_swim_msg *msg) {
  struct rn_swim_updates updates = msg->updates;
  struct rn_swim_update u;
  struct rn_bin_str key, value;
  while (rn_swim_next_update(&updates, &u))
    while (same_id(u.node_id, msg->from) && rn_swim_next_tag(&u.tags, &key, &value))
      if (same_id(key, (struct rn_bin_str){ RN_CLUSTER_TAG, sizeof(RN_CLUSTER_TAG) - 1 }))
        return true;
  return false;
}

/* Adds random members. When many nodes start together with one seed, the seed cannot ping all of
 * them soon. This gives them other members to ping. It does not use up rumors. */
static void add_some(struct rn_cluster *c, struct draft *d) {
  for (uint32_t i = 0; i < NEWCOMER_TOLD; i++) {
    const uint64_t place = rn_rng_below(&c->rng, rn_members_count(c->members));
    const struct rn_member *member = rn_members_at(c->members, (uint32_t)place);
    bool twice = false;
    for (uint32_t k = 0; k < d->count; k++)
      twice |= d->tell[k] == member;
    if (!twice && !member->alias && member->state == RN_SWIM_ALIVE)
      message_add(d, member);
  }
}

/* Cuts an id to RN_MEMBER_ID_MAX, between two UTF-8 characters. That does no harm: the sender does
 * not compare the id in our Ack with its own. */
static struct rn_bin_str short_id(struct rn_bin_str id) {
  return (struct rn_bin_str){ id.p, rn_text_cut(id.p, id.len, RN_MEMBER_ID_MAX) };
}

/* Whether the Ack may leave out our own update and the asker's id. A node that does not know us
 * sends its own update, and one that doubts us sends ours. */
static bool may_be_lean(const struct rn_cluster *c, const struct rn_member *asker,
                        const struct rn_swim_msg *msg) {
  struct rn_swim_updates updates = msg->updates;
  struct rn_swim_update u;
  if (asker == NULL || asker->kind != RN_MEMBER_SWIM_2 || asker->state != RN_SWIM_ALIVE ||
      c->left || c->rounds - c->changed_round < CHANGED_ROUNDS)
    return false;
  while (rn_swim_next_update(&updates, &u))
    if (same_id(u.node_id, msg->from) || same_id(u.node_id, id_of(rn_members_self(c->members))))
      return false;
  return true;
}

void rn_msg_ack(struct rn_cluster *c, uint64_t request, const struct rn_swim_msg *msg) {
  uint8_t buf[RN_CLUSTER_MSG_MAX];
  const struct rn_member *asker = rn_members_by_id(c->members, msg->from);
  const bool lean = may_be_lean(c, asker, msg);
  const struct rn_bin_str to = lean ? (struct rn_bin_str){ "", 0 } : short_id(msg->from);
  struct draft d = draft_new(c, to.len);
  if (!lean)
    message_add(&d, rn_members_self(c->members));
  /* A published node reads only our own update. */
  if (asker != NULL && rn_cluster_own(asker)) {
    add_buddy(&d, asker);
    add_rumors(c, &d, asker);
  } else if (asker == NULL && says_own(msg)) {
    add_some(c, &d);
  }
  size_t len = message_put(c, buf, &d, RN_SWIM_ACK, NULL, to, msg->seq);
  c->io->answer(c->app, request, buf, len);
}

void rn_msg_ack_alone(struct rn_cluster *c, uint64_t request, const struct rn_swim_msg *msg) {
  uint8_t buf[RN_CLUSTER_MSG_MAX];
  const struct rn_bin_str to = short_id(msg->from);
  struct draft d = draft_new(c, to.len);
  message_add(&d, rn_members_self(c->members));
  c->io->answer(c->app, request, buf, message_put(c, buf, &d, RN_SWIM_ACK, NULL, to, msg->seq));
}

void rn_msg_relayed(struct rn_cluster *c, const struct relay *r, const struct rn_member *member) {
  uint8_t buf[RN_CLUSTER_MSG_MAX];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  const bool fits = rn_member_bytes(member) <= RN_RUMOR_BYTES_MAX - RN_MEMBER_ID_MAX;
  rn_swim_put_head(&w, RN_SWIM_ACK, id_of(member), NULL,
                   (struct rn_bin_str){ r->asker, r->asker_len }, fits);
  if (fits)
    rn_member_put(&w, member);
  rn_swim_put_seq(&w, r->seq);
  RN_ASSERT(w.err == RN_OK);
  c->io->answer(c->app, r->request, buf, w.len);
}

/* ---- incoming updates ---- */

struct rn_addr rn_msg_complete(const struct rn_addr *from, const struct rn_addr *at) {
  static const uint8_t zero[16];
  struct rn_addr whole = *from;
  if (memcmp(from->ip, zero, sizeof(zero)) == 0) {
    memcpy(whole.ip, at->ip, sizeof(whole.ip));
    whole.family = at->family;
  }
  return whole;
}

/* Whether the sender is a member and speaks for itself: the message came from the member's host, or
 * answers a request to the member. The answer of a helper counts too: it is in the name of another
 * member. */
static bool speaks(const struct rn_cluster *c, const struct rn_member *sender,
                   const struct rn_addr *at, const struct ask *a) {
  if (sender == NULL || !c->cfg.open || (a != NULL && (a->purpose == HELP || a->member == sender)))
    return sender != NULL;
  return !sender->alias && sender != rn_members_self(c->members) &&
         rn_addr_same_host(&sender->about->addr, at);
}

/* Whether a sender's update about itself counts. The address in it must be the address at which the
 * sender answered, or be on the sender's known host. */
static bool shows_addr(const struct rn_cluster *c, const struct rn_swim_update *u,
                       const struct rn_member *before, const struct rn_addr *at,
                       const struct ask *a) {
  if (a != NULL && (a->purpose == HELP || rn_addr_eq(&u->addr, at)))
    return true;
  return speaks(c, before, at, a) && rn_addr_same_host(&u->addr, at);
}

static void message_take(struct rn_cluster *c, struct rn_swim_update *u, struct rn_bin_str sender,
                         const struct rn_addr *at, const struct ask *a, uint64_t now_ns) {
  const bool about_sender = same_id(u->node_id, sender);
  struct rn_member *member, *before = rn_members_by_id(c->members, u->node_id);
  const enum rn_swim_state was =
      before != NULL ? (enum rn_swim_state)before->state : RN_SWIM_STATE_COUNT;
  enum rn_member_source source = RN_MEMBER_HEARSAY;
  if (about_sender)
    u->addr = rn_msg_complete(&u->addr, at);
  else if (rn_name_refuses_hearsay(c, u, sender, at, a, now_ns))
    return;
  /* We refute a wrong update about this node, no matter which node sent it. */
  const bool about_us = !about_sender && before == rn_members_self(c->members);
  const bool counts = about_sender ? shows_addr(c, u, before, at, a) : speaks(c, c->sender, at, a);
  if (c->cfg.open && !about_us && !counts) {
    c->stats.strangers++;
    if (about_sender)
      rn_round_meet(c, &u->addr, at, now_ns);
    return;
  }
  /* A published node does not refute. Alive at the same incarnation would lose against the
   * suspicion at other members. So rn_verdict_heard vouches for it, if this is an answer. */
  if (about_sender)
    source = before != NULL && !rn_cluster_own(before) ? RN_MEMBER_ASKER : RN_MEMBER_ITSELF;
  unsigned int changes = rn_members_apply(c->members, u, source, now_ns, &member);
  if (about_sender)
    c->sender = rn_members_by_id(c->members, sender);
  if (member == NULL)
    return;
  if (member->state != RN_SWIM_SUSPECT)
    rn_verdict_clear(c, member);
  /* Suspicions by published nodes do not count against our health: they lose members by a defect of
   * their own. */
  struct rn_member *by = c->sender;
  if (changes & RN_MEMBER_REFUTE && u->state != RN_SWIM_ALIVE && by != NULL && rn_cluster_own(by)) {
    rn_health_bad(&c->health);
    c->refuted_unasked++;
  }
  if (changes != 0)
    rn_cluster_changed(c, member, changes);
  /* A request with its sender's own update may come from a node that has ignored ours so far. */
  if (about_sender && a == NULL)
    rn_rumors_lost(&c->rumors, member);
  if (u->incarnation == member->incarnation && (uint8_t)u->state == member->state &&
      (a == NULL || a->purpose != HELP))
    rn_rumors_known(&c->rumors, member, by);
  if (member->state == RN_SWIM_SUSPECT && u->state == RN_SWIM_SUSPECT &&
      u->incarnation >= member->incarnation)
    rn_verdict_hearsay(c, member, by, changes & RN_MEMBER_STATE, now_ns);
  /* A new or returned member cannot know what we know: compare tables, or send it ours. */
  if (about_sender && member->state == RN_SWIM_ALIVE &&
      (was == RN_SWIM_STATE_COUNT || was == RN_SWIM_FAILED || was == RN_SWIM_LEFT)) {
    if (member->kind == RN_MEMBER_SWIM_2)
      c->compare.wish = member;
    else
      rn_round_sync(c, member, now_ns);
  }
}

struct rn_member *rn_msg_updates(struct rn_cluster *c, const struct rn_swim_msg *msg,
                                 const struct rn_addr *at, const struct ask *a, uint64_t now_ns) {
  struct rn_swim_updates updates = msg->updates;
  struct rn_swim_update u;
  rn_members_told_by(c->members, at);
  rn_verdict_message(c);
  c->sender = rn_members_by_id(c->members, msg->from);
  c->compare.taking = msg->type == RN_SWIM_SYNC;
  /* An answer begins with the sender's own update, which may make it a member. */
  while (rn_swim_next_update(&updates, &u))
    message_take(c, &u, msg->from, at, a, now_ns);
  c->compare.taking = false;
  return speaks(c, c->sender, at, a) ? c->sender : NULL;
}
