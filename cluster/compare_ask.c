/* cluster/compare_ask.c: when we compare our table, with which member, and the steps of it.
 *
 * Few changes travel as rumors, and a comparison every QUIET_ROUNDS finds what those have missed.
 * A burst of changes is too much for rumors. During a burst, each change makes this node compare
 * with all its neighbours, one at a time. So each node gets each update about once. */
#include "cluster/cluster_priv.h"

#include <string.h>

#include "util/err.h"

#define QUIET_ROUNDS   12u /* a multiple of the partner's rounds: the Sync replaces a Ping */
#define BURST_CHANGES  16u /* in one round */
#define BURST_ROUNDS   3u  /* that a burst lasts after such a round */
#define NEIGHBOURS     (RN_KRING + 1)
#define PAUSE_PARTS    8u  /* of an interval, between two comparisons */
#define WAIT_ROUNDS    2u  /* for an answer */
#define LONGEST_ROUNDS 60u /* of a whole comparison */
#define REFUSALS_MAX   16u /* in a row; then the next attempt is a quiet one */
#define GROUP_MEMBERS  4u  /* that one sum should cover at least */
#define WANTED_MAX     96u /* keys in one message */

/* ---- when, and with which member ---- */

static bool may_compare(const struct rn_cluster *c, const struct rn_member *member,
                        const struct rn_member *than) {
  (void)c;
  (void)than;
  return member != NULL && member->kind == RN_MEMBER_SWIM_2 && member->state == RN_SWIM_ALIVE;
}

/* The next neighbour in turn; any member while we know too few to tell our neighbours. */
static struct rn_member *next_peer(struct rn_cluster *c) {
  struct rn_member *near[NEIGHBOURS] = { NULL };
  if (c->compare.informed) {
    (void)rn_kring_watched(c->members, rn_members_self(c->members), rn_cluster_own, near);
    near[RN_KRING] = c->partner;
  }
  for (uint32_t i = 0; i < NEIGHBOURS; i++) {
    struct rn_member *member = near[c->compare.turn++ % NEIGHBOURS];
    if (may_compare(c, member, NULL))
      return member;
  }
  return rn_round_draw(c, may_compare, NULL);
}

static bool watches_only_comparers(const struct rn_cluster *c) {
  for (uint32_t i = 0; i < c->watch_count; i++)
    if (c->watches[i].member->kind != RN_MEMBER_SWIM_2)
      return false;
  return true;
}

bool rn_compare_changed(struct rn_cluster *c, const struct rn_member *member,
                        unsigned int changes) {
  struct compare *s = &c->compare;
  /* Beside published nodes, incarnations rise all the time (round.c). */
  if (changes == RN_MEMBER_INCARNATION && rn_members_stats(c->members)->published > 0)
    return false;
  if (++s->changes >= BURST_CHANGES)
    s->burst_round = c->rounds + BURST_ROUNDS;
  if (s->informed && c->rounds >= s->burst_round)
    return false;
  s->owed = NEIGHBOURS;
  return s->taking && member->state == RN_SWIM_ALIVE && member != rn_members_self(c->members) &&
         watches_only_comparers(c);
}

void rn_compare_plan(struct rn_cluster *c, uint64_t now_ns) {
  struct compare *s = &c->compare;
  if (s->peer == NULL && s->due_ns == UINT64_MAX && (s->owed > 0 || s->wish != NULL))
    s->due_ns = now_ns + c->cfg.interval_ns / PAUSE_PARTS;
}

bool rn_cluster_learns_table(struct rn_cluster *c) {
  struct compare *s = &c->compare;
  s->wants_gone = true;
  return !s->informed && (s->peer != NULL || s->due_ns != UINT64_MAX);
}

void rn_compare_gone(struct rn_cluster *c, const struct rn_member *member) {
  struct compare *s = &c->compare;
  if (s->peer == member)
    s->peer = NULL;
  if (s->wish == member)
    s->wish = NULL;
  for (uint32_t i = 0; i < COMPARE_GUESTS; i++)
    if (s->guests[i].member == member)
      s->guests[i].member = NULL;
}

/* ---- requests ---- */

static void send_step(struct rn_cluster *c, const struct compare_draft *d, uint64_t now_ns) {
  struct compare *s = &c->compare;
  uint8_t buf[RN_CLUSTER_SYNC_MAX];
  struct ask *a = rn_ask_open(c, COMPARE, s->peer, WAIT_ROUNDS * c->cfg.interval_ns, now_ns);
  if (a == NULL) {
    s->peer = NULL;
    return;
  }
  s->ask = a->id;
  s->step = d->body_bytes[0];
  a->to = s->peer->about->addr;
  c->io->ask(c->app, a->id, &a->to, a->wait_ns, buf, rn_compare_put(c, d, a->seq, buf));
}

static void ask_sum(struct rn_cluster *c, struct rn_member *peer, bool patient, uint64_t now_ns) {
  struct compare *s = &c->compare;
  struct compare_draft d;
  s->peer = peer;
  if (peer == NULL)
    return;
  s->patient = patient;
  s->begun_round = c->rounds;
  rn_compare_draft(&d, COMPARE_SUM);
  if (!patient) /* the peer may not know us yet */
    (void)rn_compare_tell(&d, rn_members_self(c->members));
  send_step(c, &d, now_ns);
}

void rn_compare_begin(struct rn_cluster *c, uint64_t now_ns) {
  struct compare *s = &c->compare;
  struct rn_member *wish = s->wish;
  s->due_ns = UINT64_MAX;
  s->wish = NULL;
  const bool wished = may_compare(c, wish, NULL);
  if (!wished && s->owed == 0)
    return;
  s->owed -= !wished;
  ask_sum(c, wished ? wish : next_peer(c), false, now_ns);
}

void rn_compare_round(struct rn_cluster *c, uint64_t now_ns) {
  struct compare *s = &c->compare;
  s->changes = 0;
  if (c->rounds % QUIET_ROUNDS != 0 || s->peer != NULL || s->due_ns != UINT64_MAX)
    return;
  s->refusals = 0;
  ask_sum(c, may_compare(c, c->partner, NULL) ? c->partner : next_peer(c), s->informed, now_ns);
}

static void finish(struct rn_cluster *c) {
  struct compare *s = &c->compare;
  /* What a new node has learned so far goes on to its neighbours. */
  if (!s->informed)
    s->burst_round = c->rounds + BURST_ROUNDS;
  s->informed = true;
  s->refusals = 0;
  s->peer = NULL;
}

/* Trades what the last list has shown, or else asks for the next list. */
static void go_on(struct rn_cluster *c, uint64_t now_ns) {
  struct compare *s = &c->compare;
  struct compare_draft d;
  if (s->wanted.done < s->wanted.count || s->offered.done < s->offered.count) {
    rn_compare_draft(&d, COMPARE_TRADE);
    for (uint32_t i = s->wanted.done; i < s->wanted.count && i < s->wanted.done + WANTED_MAX; i++)
      rn_compare_put_key(&d.body, s->wanted.keys[i]);
    for (; s->offered.done < s->offered.count; s->offered.done++) {
      const struct rn_member *member =
          rn_compare_find(c->members, s->offered.keys[s->offered.done]);
      if (member != NULL && !rn_compare_tell(&d, member))
        break;
    }
  } else if (s->next_key < RN_DIGEST_END) {
    rn_compare_draft(&d, COMPARE_LIST);
    rn_bin_put_u64(&d.body, s->next_key);
    rn_bin_put_u8(&d.body, s->groups.bits);
    for (uint32_t i = 0; i < ((1u << s->groups.bits) + 7) / 8; i++)
      rn_bin_put_u8(&d.body, s->groups.marked[i]);
  } else {
    finish(c);
    return;
  }
  send_step(c, &d, now_ns);
}

/* ---- answers. Each function returns whether its answer makes sense ---- */

static bool take_sum(struct rn_cluster *c, struct rn_bin_reader *r, uint64_t now_ns) {
  struct compare *s = &c->compare;
  const uint64_t sum = rn_bin_u64(r);
  struct compare_draft d;
  if (r->err != RN_OK)
    return false;
  /* No sum covers the members that have gone, and a new director has to know them. */
  if (sum == rn_members_digest(c->members)->all && (s->informed || !s->wants_gone)) {
    rn_rumors_shared(&c->rumors, s->peer);
    finish(c);
  } else if (s->patient) {
    s->wish = s->peer;
    s->peer = NULL;
    s->due_ns = now_ns + c->cfg.interval_ns;
  } else {
    c->stats.comparisons++;
    s->groups = (struct compare_groups){ 0 };
    while (s->groups.bits < RN_DIGEST_BITS &&
           GROUP_MEMBERS << (s->groups.bits + 1) <= rn_members_count(c->members))
      s->groups.bits++;
    rn_compare_draft(&d, COMPARE_SUMS);
    rn_bin_put_u8(&d.body, s->groups.bits);
    send_step(c, &d, now_ns);
  }
  return true;
}

static bool take_sums(struct rn_cluster *c, struct rn_bin_reader *r) {
  struct compare *s = &c->compare;
  for (uint32_t i = 0; i < 1u << s->groups.bits; i++)
    if (rn_bin_u64(r) != rn_digest_sum(rn_members_digest(c->members), s->groups.bits, i) ||
        (s->wants_gone && !s->informed))
      s->groups.marked[i / 8] |= (uint8_t)(1u << i % 8);
  s->next_key = 0;
  s->wanted.count = s->wanted.done = s->offered.count = s->offered.done = 0;
  return r->err == RN_OK;
}

/* Notes which side has the newer update about one key. ours: NULL if we have none. theirs: a
 * version, or RN_DIGEST_END for none. */
static void weigh(struct compare *s, uint64_t key, const struct rn_member *ours, uint64_t theirs) {
  bool want, offer;
  if (ours == NULL) {
    /* Only a new node takes tombstones of members that it never knew. Otherwise two nodes would
     * hand them back and forth for ever. */
    want = theirs % 4 <= RN_SWIM_SUSPECT || !s->informed;
    offer = false;
  } else if (theirs == RN_DIGEST_END) {
    want = false;
    offer = ours->state <= RN_SWIM_SUSPECT;
  } else {
    want = theirs > rn_digest_version(ours);
    offer = theirs < rn_digest_version(ours);
  }
  if (want)
    s->wanted.keys[s->wanted.count++] = key;
  if (offer)
    s->offered.keys[s->offered.count++] = key;
}

/* Walks through the peer's list and our table together. */
static bool take_list(struct rn_cluster *c, struct rn_bin_reader *r) {
  struct compare *s = &c->compare;
  const uint64_t end = rn_bin_u64(r);
  size_t left = (r->len - r->at) / COMPARE_ENTRY_BYTES;
  if (r->err != RN_OK || end <= s->next_key || end > RN_DIGEST_END || left > COMPARE_LIST_MAX)
    return false;
  s->wanted.count = s->wanted.done = s->offered.count = s->offered.done = 0;
  uint32_t pos = UINT32_MAX;
  uint64_t walk = s->next_key, their_key = left > 0 ? rn_compare_get_key(r) : end;
  const struct rn_member *ours = rn_compare_next(c->members, &s->groups, &walk, &pos);
  for (;;) {
    const uint64_t our_key = ours != NULL ? rn_digest_key(ours) : end;
    const uint64_t key = our_key < their_key ? our_key : their_key;
    if (key < s->next_key)
      return false; /* not sorted */
    if (key >= end || s->offered.count == COMPARE_LIST_MAX) {
      s->next_key = key < end ? key : end;
      return true;
    }
    s->next_key = key + 1;
    weigh(s, key, key == our_key ? ours : NULL,
          key == their_key ? rn_compare_get_key(r) : RN_DIGEST_END);
    if (key == our_key)
      ours = rn_compare_next(c->members, &s->groups, &walk, &pos);
    if (key == their_key)
      their_key = --left > 0 ? rn_compare_get_key(r) : end;
  }
}

static bool take_trade(struct compare *s, struct rn_bin_reader *r) {
  const uint32_t served = rn_bin_u8(r), open = s->wanted.count - s->wanted.done;
  if (r->err != RN_OK || served > open || (served == 0 && open > 0))
    return false;
  s->wanted.done += served;
  return true;
}

static bool take_step(struct rn_cluster *c, const struct rn_swim_msg *msg, uint64_t now_ns) {
  struct compare *s = &c->compare;
  struct rn_bin_reader r = { .buf = (const uint8_t *)msg->to.p, .len = msg->to.len };
  const uint8_t step = rn_bin_u8(&r);
  if (step == COMPARE_BUSY || c->rounds - s->begun_round > LONGEST_ROUNDS)
    return false;
  bool ok = step == s->step;
  if (ok && step == COMPARE_SUM)
    ok = take_sum(c, &r, now_ns);
  else if (ok && step == COMPARE_SUMS)
    ok = take_sums(c, &r);
  else if (ok)
    ok = step == COMPARE_LIST ? take_list(c, &r) : take_trade(s, &r);
  c->stats.bad_messages += !ok;
  if (ok && step != COMPARE_SUM)
    go_on(c, now_ns);
  return ok;
}

void rn_compare_ended(struct rn_cluster *c, uint32_t id, const struct rn_swim_msg *msg,
                      uint64_t now_ns) {
  struct compare *s = &c->compare;
  if (s->peer == NULL || s->ask != id || (msg != NULL && take_step(c, msg, now_ns)))
    return;
  s->peer = NULL;
  if (!s->patient && s->owed < NEIGHBOURS && ++s->refusals < REFUSALS_MAX)
    s->owed++;
}
