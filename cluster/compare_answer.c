/* cluster/compare_answer.c: answers the steps of a comparison that a peer has begun. */
#include "cluster/cluster_priv.h"

#include <string.h>

#include "util/err.h"

#define NAMED_IF_BUSY 8u /* random members that a refused peer can ask instead */

/* Whether the sender has one of the places for guests, or gets one now. When thousands of nodes
 * start together, their seed cannot send its table to each. */
static bool admit_guest(struct rn_cluster *c, const struct rn_member *sender, uint64_t now_ns) {
  struct compare *s = &c->compare;
  uint32_t slot = COMPARE_GUESTS;
  for (uint32_t i = 0; i < COMPARE_GUESTS; i++) {
    if (s->guests[i].member == sender) {
      slot = i;
      break;
    }
    if (s->guests[i].member == NULL || now_ns - s->guests[i].heard_ns > c->cfg.probe_ns)
      slot = i;
  }
  c->stats.syncs_limit += slot == COMPARE_GUESTS;
  if (slot == COMPARE_GUESTS)
    return false;
  s->guests[slot].member = sender;
  s->guests[slot].heard_ns = now_ns;
  return true;
}

static void release_guest(struct rn_cluster *c, const struct rn_member *sender) {
  for (uint32_t i = 0; i < COMPARE_GUESTS; i++)
    if (c->compare.guests[i].member == sender)
      c->compare.guests[i].member = NULL;
}

static void say_busy(struct rn_cluster *c, struct compare_draft *d) {
  rn_compare_draft(d, COMPARE_BUSY);
  for (uint32_t i = 0; i < NAMED_IF_BUSY; i++) {
    const uint64_t place = rn_rng_below(&c->rng, rn_members_count(c->members));
    const struct rn_member *member = rn_members_at(c->members, (uint32_t)place);
    if (member->kind == RN_MEMBER_SWIM_2 && member->state == RN_SWIM_ALIVE)
      (void)rn_compare_tell(d, member);
  }
}

static bool say_sums(const struct rn_cluster *c, struct rn_bin_reader *r, struct compare_draft *d) {
  const uint8_t bits = rn_bin_u8(r);
  if (bits > RN_DIGEST_BITS)
    return false;
  for (uint32_t i = 0; i < 1u << bits; i++)
    rn_bin_put_u64(&d->body, rn_digest_sum(rn_members_digest(c->members), bits, i));
  return true;
}

static bool say_list(struct rn_cluster *c, struct rn_bin_reader *r, const struct rn_member *sender,
                     struct compare_draft *d) {
  uint64_t key = rn_bin_u64(r);
  struct compare_groups g = { .bits = rn_bin_u8(r) };
  const size_t bytes = g.bits <= RN_DIGEST_BITS ? ((1u << g.bits) + 7) / 8 : 0;
  const uint8_t *marked = rn_bin_take(r, bytes);
  uint8_t *end = rn_bin_room(&d->body, 8);
  uint32_t pos = UINT32_MAX;
  if (bytes == 0 || marked == NULL || end == NULL)
    return false;
  memcpy(g.marked, marked, bytes);
  for (uint32_t n = 0; n < COMPARE_LIST_MAX; n++) {
    const struct rn_member *member = rn_compare_next(c->members, &g, &key, &pos);
    if (member == NULL) {
      key = RN_DIGEST_END;
      release_guest(c, sender);
      break;
    }
    rn_compare_put_key(&d->body, rn_digest_key(member));
    rn_compare_put_key(&d->body, rn_digest_version(member));
  }
  rn_wire_put_u64(end, key);
  return true;
}

static void say_updates(const struct rn_cluster *c, struct rn_bin_reader *r,
                        struct compare_draft *d) {
  uint8_t served = 0;
  rn_bin_put_u8(&d->body, 0);
  for (; r->len - r->at >= COMPARE_KEY_BYTES && served < UINT8_MAX; served++) {
    const struct rn_member *member = rn_compare_find(c->members, rn_compare_get_key(r));
    if (member != NULL && !rn_compare_tell(d, member))
      break;
  }
  d->body_bytes[1] = served;
}

int rn_compare_answer(struct rn_cluster *c, const struct rn_swim_msg *msg, uint64_t request,
                      const struct rn_member *sender, uint64_t now_ns) {
  struct rn_bin_reader r = { .buf = (const uint8_t *)msg->to.p, .len = msg->to.len };
  const uint8_t step = rn_bin_u8(&r);
  struct compare_draft d;
  uint8_t buf[RN_CLUSTER_SYNC_MAX];
  bool ok = step < COMPARE_BUSY;
  rn_compare_draft(&d, (enum compare_step)step);
  const bool costly = step == COMPARE_SUMS || step == COMPARE_LIST;
  if (sender == NULL || (costly && !admit_guest(c, sender, now_ns)))
    say_busy(c, &d);
  else if (step == COMPARE_SUM)
    rn_bin_put_u64(&d.body, rn_members_digest(c->members)->all);
  else if (step == COMPARE_SUMS)
    ok = say_sums(c, &r, &d);
  else if (step == COMPARE_LIST)
    ok = say_list(c, &r, sender, &d);
  else if (step == COMPARE_TRADE)
    say_updates(c, &r, &d);
  ok = ok && r.err == RN_OK;
  c->stats.bad_messages += !ok;
  c->io->answer(c->app, request, buf, ok ? rn_compare_put(c, &d, msg->seq, buf) : 0);
  return ok ? RN_OK : RN_ERR_PROTO;
}
