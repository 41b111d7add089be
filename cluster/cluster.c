/* cluster/cluster.c */
#include "cluster/cluster_priv.h"

#include <string.h>

#include "cluster/balance/offer.h"
#include "cluster/worker_tags.h"
#include "util/err.h"
#include "util/require.h"

#define SECOND_NS UINT64_C(1000000000)

/* ---- requests of ours ---- */

struct ask *rn_ask_open(struct rn_cluster *c, enum purpose purpose, struct rn_member *member,
                        uint64_t wait_ns, uint64_t now_ns) {
  if (rn_list_empty(&c->spare)) {
    c->stats.asks_limit++;
    return NULL;
  }
  struct ask *a = RN_LIST_ENTRY(c->spare.next, struct ask, node);
  rn_list_remove(&a->node);
  rn_list_push_back(&c->open, &a->node);
  *a = (struct ask){ .node = a->node,
                     .id = a->id + RN_CLUSTER_ASKS_MAX,
                     .purpose = (uint8_t)purpose,
                     .sent_ns = now_ns,
                     .due_ns = now_ns + wait_ns,
                     .wait_ns = wait_ns,
                     .seq = c->seq++,
                     .incarnation = member != NULL ? member->incarnation : 0,
                     .member = member };
  c->stats.asks++;
  return a;
}

struct ask *rn_ask_find(struct rn_cluster *c, uint32_t id) {
  struct ask *a = &c->asks[id % RN_CLUSTER_ASKS_MAX];
  return a->id == id && a->purpose < PURPOSE_COUNT ? a : NULL;
}

bool rn_ask_is_open(const struct rn_cluster *c, enum purpose purpose,
                    const struct rn_member *member) {
  for (const struct rn_list *at = c->open.next; at != &c->open; at = at->next) {
    const struct ask *a = RN_LIST_ENTRY(at, struct ask, node);
    if (a->purpose == purpose && a->member == member)
      return true;
  }
  return false;
}

void rn_ask_close(struct rn_cluster *c, struct ask *a) {
  a->purpose = PURPOSE_COUNT;
  rn_list_remove(&a->node);
  rn_list_push_back(&c->spare, &a->node);
}

/* ---- members that change ---- */

static enum rn_cluster_event_type event_of(const struct rn_member *member, bool is_new) {
  static const uint8_t of[RN_SWIM_STATE_COUNT] = { [RN_SWIM_ALIVE] = RN_CLUSTER_RECOVERED,
                                                   [RN_SWIM_SUSPECT] = RN_CLUSTER_SUSPECTED,
                                                   [RN_SWIM_FAILED] = RN_CLUSTER_FAILED,
                                                   [RN_SWIM_LEFT] = RN_CLUSTER_LEFT };
  return is_new ? RN_CLUSTER_JOINED : (enum rn_cluster_event_type)of[member->state];
}

void rn_cluster_changed(struct rn_cluster *c, struct rn_member *member, unsigned int changes) {
  const bool is_new = changes & RN_MEMBER_ADDED, gone = member->state >= RN_SWIM_FAILED;
  if (!rn_compare_changed(c, member, changes)) {
    rn_rumors_tell(&c->rumors, member, changes);
    c->has_news |= member->rumor_class != RN_RUMOR_IDLE;
  } else {
    rn_rumors_forget(&c->rumors, member); /* such as the suspicion that this has ended */
  }
  if (member == rn_members_self(c->members))
    c->changed_round = c->rounds;
  c->partition_stale = true;
  if (changes & (RN_MEMBER_ADDED | RN_MEMBER_STATE | RN_MEMBER_TAGS))
    c->watches_stale = true;
  /* A member that we never knew is gone: remember that, but do not report it. */
  if (changes & RN_MEMBER_STATE && !(is_new && gone))
    c->io->event(c->app, event_of(member, is_new), member);
  if (changes & RN_MEMBER_TAGS)
    c->io->event(c->app, RN_CLUSTER_TAGS, member);
  if (changes & RN_MEMBER_ADDR)
    c->io->event(c->app, RN_CLUSTER_MOVED, member);
  if (changes & RN_MEMBER_REFUTE)
    c->io->event(c->app, RN_CLUSTER_REFUTED, member);
  if (changes == RN_MEMBER_INCARNATION && member->state == RN_SWIM_LEFT && c->io->lingers != NULL)
    c->io->lingers(c->app, member);
}

static void on_gone(void *app, struct rn_member *m) {
  struct rn_cluster *c = app;
  rn_rumors_forget(&c->rumors, m);
  rn_rumors_lost(&c->rumors, m);
  rn_verdict_clear(c, m);
  rn_compare_gone(c, m);
  if (c->partner == m)
    c->partner = NULL;
  if (c->sender == m)
    c->sender = NULL;
  for (struct rn_list *at = c->open.next; at != &c->open; at = at->next) {
    struct ask *a = RN_LIST_ENTRY(at, struct ask, node);
    if (a->member == m)
      a->member = NULL;
  }
  for (uint32_t i = 0; i < SYNCS_MAX; i++)
    if (c->syncs[i].to == m)
      c->syncs[i].to = NULL;
  struct watch *w = rn_round_watch(c, m);
  if (w != NULL) {
    *w = c->watches[--c->watch_count];
    c->watches_stale = true;
  }
}

static void on_replaced(void *app, struct rn_member *m) {
  struct rn_cluster *c = app;
  rn_verdict_clear(c, m);
  rn_cluster_changed(c, m, RN_MEMBER_STATE);
}

static const struct rn_members_events members_events = { .gone = on_gone, .replaced = on_replaced };

/* ---- the object ---- */

static bool config_ok(const struct rn_cluster_config *cfg) {
  return rn_members_footprint(cfg->capacity) != 0 && cfg->interval_ns >= SECOND_NS / 100 &&
         cfg->interval_ns <= 3600 * SECOND_NS && cfg->probe_ns >= SECOND_NS / 1000 &&
         cfg->probe_ns <= cfg->interval_ns && cfg->help_ns > RN_CLUSTER_RELAY_NS &&
         cfg->help_ns <= 60 * SECOND_NS && cfg->indirect_probes <= RN_CLUSTER_HELP_MAX &&
         cfg->suspicion_multiplier >= 1 && cfg->suspicion_multiplier <= 100 &&
         cfg->tombstone_ns > 0;
}

struct layout {
  size_t members, suspects, bytes;
};

static struct layout layout(uint32_t capacity) {
  struct layout l = { .members = (sizeof(struct rn_cluster) + 63) & ~(size_t)63 };
  l.suspects = l.members + rn_members_footprint(capacity);
  l.bytes = l.suspects + rn_slab_footprint(sizeof(struct suspect), capacity);
  return l;
}

size_t rn_cluster_footprint(const struct rn_cluster_config *cfg) {
  return config_ok(cfg) ? layout(cfg->capacity).bytes : 0;
}

int rn_cluster_init(void *mem, const struct rn_cluster_config *cfg,
                    const struct rn_swim_update *self, uint64_t seed, const uint8_t hash_key[16],
                    const struct rn_cluster_io *io, void *app, uint64_t now_ns,
                    struct rn_cluster **out) {
  if (!config_ok(cfg))
    return RN_ERR_INVAL;
  const struct layout l = layout(cfg->capacity);
  struct rn_cluster *c = mem;
  memset(c, 0, sizeof(*c));
  c->cfg = *cfg;
  c->io = io;
  c->app = app;
  rn_rng_init(&c->rng, seed);
  rn_rumors_init(&c->rumors);
  rn_list_init(&c->suspects);
  rn_list_init(&c->open);
  rn_list_init(&c->spare);
  for (uint32_t i = 0; i < RN_CLUSTER_ASKS_MAX; i++) {
    c->asks[i].id = i;
    c->asks[i].purpose = PURPOSE_COUNT;
    rn_list_push_back(&c->spare, &c->asks[i].node);
  }
  if (rn_members_init((uint8_t *)mem + l.members, cfg->capacity, hash_key, self, &members_events, c,
                      now_ns, &c->members) != RN_OK ||
      rn_slab_init((uint8_t *)mem + l.suspects, sizeof(struct suspect), cfg->capacity,
                   &c->suspect_slab) != RN_OK)
    return RN_ERR_INVAL;
  if (rn_members_mark_own(c->members) != RN_OK ||
      rn_member_bytes(rn_members_self(c->members)) > RN_CLUSTER_SELF_MAX)
    return RN_ERR_LIMIT;
  c->quarter_ns = c->hurry_ns = c->compare.due_ns = UINT64_MAX;
  /* A random start, so that nodes that were started together do not act in step. */
  c->round_ns = now_ns + rn_rng_below(&c->rng, cfg->interval_ns);
  c->pull_round = 2; /* the first round pings the seeds */
  *out = c;
  return RN_OK;
}

int rn_cluster_configure(struct rn_cluster *c, const struct rn_cluster_config *cfg,
                         uint64_t now_ns) {
  if (!config_ok(cfg))
    return RN_ERR_INVAL;
  const uint32_t capacity = c->cfg.capacity;
  c->cfg = *cfg;
  c->cfg.capacity = capacity;
  /* A shorter interval must not wait for the end of the old one, which may be an hour away. */
  const uint64_t latest_ns = now_ns + rn_health_stretch_ns(&c->health, cfg->interval_ns);
  if (c->round_ns > latest_ns)
    c->round_ns = latest_ns;
  return RN_OK;
}

static bool has_seed(const struct rn_cluster *c, const struct rn_addr *addr) {
  for (uint32_t i = 0; i < c->seed_count; i++)
    if (rn_addr_eq(&c->seeds[i], addr))
      return true;
  return false;
}

int rn_cluster_seed(struct rn_cluster *c, const struct rn_addr *addr) {
  if (has_seed(c, addr))
    return RN_OK;
  if (c->seed_count == RN_CLUSTER_SEEDS_MAX)
    return RN_ERR_LIMIT;
  c->seeds[c->seed_count++] = *addr;
  return RN_OK;
}

void rn_cluster_set_seeds(struct rn_cluster *c, const struct rn_addr *addrs, uint32_t count) {
  for (uint32_t i = 0; i < count; i++)
    if (!has_seed(c, &addrs[i]))
      c->seed_rounds = RN_CLUSTER_NEW_SEED_ROUNDS;
  c->seed_count = 0;
  for (uint32_t i = 0; i < count; i++)
    (void)rn_cluster_seed(c, &addrs[i]);
}

void rn_cluster_clock(struct rn_cluster *c, uint64_t wall_ms) {
  rn_members_clock(c->members, wall_ms);
}

void rn_cluster_remember(struct rn_cluster *c, const struct rn_swim_update *known,
                         uint64_t now_ns) {
  struct rn_swim_update u = *known;
  struct rn_member *member = rn_members_by_id(c->members, u.node_id);
  if (member == rn_members_self(c->members) || rn_name_refuses(c, &u))
    return;
  if (u.state == RN_SWIM_SUSPECT)
    u.state = RN_SWIM_ALIVE;
  /* The address may still be right. Any update from the member itself is newer than 0. */
  if (u.incarnation >= rn_members_highest(c->members))
    u.incarnation = 0;
  rn_members_told_by(c->members, NULL);
  unsigned int changes = rn_members_apply(c->members, &u, RN_MEMBER_HEARSAY, now_ns, &member);
  if (member != NULL && changes != 0)
    rn_cluster_changed(c, member, changes);
}

const struct rn_members *rn_cluster_members(const struct rn_cluster *c) { return c->members; }
const struct rn_cluster_stats *rn_cluster_stats(const struct rn_cluster *c) { return &c->stats; }
const struct rn_partition *rn_cluster_partition(const struct rn_cluster *c) {
  return &c->partition;
}
uint32_t rn_cluster_health(const struct rn_cluster *c) { return c->health.score; }

bool rn_cluster_own(const struct rn_member *member) { return member->kind != RN_MEMBER_PUBLISHED; }

/* ---- ourselves ---- */

static bool is_key(struct rn_bin_str key, const char *text) {
  return key.len == strlen(text) && memcmp(key.p, text, key.len) == 0;
}

static bool is_marker(struct rn_bin_str key) {
  return is_key(key, RN_CLUSTER_TAG) || is_key(key, RN_CLUSTER_NAME_TAG);
}

static int set_within_limit(struct rn_member_about *about, struct rn_bin_str key,
                            struct rn_bin_str value) {
  const int err = rn_tags_set(&about->tags, key, value);
  return err == RN_OK && rn_member_about_bytes(about) > RN_CLUSTER_SELF_MAX ? RN_ERR_LIMIT : err;
}

/* The tags that give their room to others, in this order. RN_DIRECTOR_TAG goes before RN_APART_TAG,
 * because alone it would put the node into the wrong group. Clients notice for themselves what
 * RN_TERMS_TAG tells. */
static const char *const dispensable[] = { RN_LEAVING_TAG,  RN_DIGEST_TAG, RN_OFFER_TAG,
                                           RN_TAKEN_TAG,    RN_DRAIN_TAG,  RN_TERMS_TAG,
                                           RN_DIRECTOR_TAG, RN_APART_TAG,  NULL };

static struct rn_bin_str dispensable_key(size_t i) {
  return (struct rn_bin_str){ dispensable[i], strlen(dispensable[i]) };
}

int rn_cluster_tag_set(struct rn_cluster *c, struct rn_bin_str key, struct rn_bin_str value) {
  struct rn_member *me = rn_members_self(c->members);
  struct rn_member_about rest = *me->about, after = rest;
  size_t gone = 0;
  int err;
  if (is_marker(key))
    return RN_ERR_INVAL;
  while ((err = set_within_limit(&after, key, value)) != RN_OK) {
    if (dispensable[gone] == NULL || is_key(key, dispensable[gone]))
      return err;
    (void)rn_tags_unset(&rest.tags, dispensable_key(gone++));
    after = rest;
  }
  for (size_t i = 0; i < gone; i++)
    rn_members_tag_unset(c->members, dispensable_key(i));
  err = rn_members_tag_set(c->members, key, value);
  if (err == RN_OK)
    rn_cluster_changed(c, me, RN_MEMBER_TAGS);
  return err;
}

int rn_cluster_tag_unset(struct rn_cluster *c, struct rn_bin_str key) {
  struct rn_member *me = rn_members_self(c->members);
  struct rn_bin_str value;
  if (is_marker(key))
    return RN_ERR_INVAL;
  if (rn_tags_get(&me->about->tags, key, &value)) {
    rn_members_tag_unset(c->members, key);
    rn_cluster_changed(c, me, RN_MEMBER_TAGS);
  }
  return RN_OK;
}

void rn_cluster_move(struct rn_cluster *c, const struct rn_addr *addr, uint64_t now_ns) {
  struct rn_member *me = rn_members_self(c->members);
  struct rn_member_about after = *me->about;
  after.addr = *addr;
  if (rn_member_about_bytes(&after) <= RN_CLUSTER_SELF_MAX &&
      rn_members_move(c->members, addr, now_ns))
    rn_cluster_changed(c, me, RN_MEMBER_ADDR);
}

void rn_cluster_leave(struct rn_cluster *c, uint64_t now_ns) {
  if (c->left)
    return;
  c->left = true;
  rn_members_leave(c->members, now_ns);
  rn_cluster_changed(c, rn_members_self(c->members), RN_MEMBER_STATE);
  for (uint32_t i = 0; i < c->watch_count; i++)
    rn_round_address(c, &c->watches[i].member->about->addr, now_ns);
}

/* The news goes to every member, so it comes less often in a large cluster: each 20 s at 10,000. */
#define LINGER_MEMBER_NS (SECOND_NS / 500)

bool rn_cluster_linger(struct rn_cluster *c, uint64_t now_ns) {
  struct rn_member *me = rn_members_self(c->members);
  if (!c->left || now_ns - me->since_ns < rn_members_count(c->members) * LINGER_MEMBER_NS)
    return false;
  rn_members_leave(c->members, now_ns);
  rn_cluster_changed(c, me, RN_MEMBER_INCARNATION);
  return true;
}

void rn_cluster_spread(struct rn_cluster *c, uint64_t now_ns) { rn_round_plan(c, now_ns); }

/* ---- time ---- */

uint64_t rn_cluster_next_ns(const struct rn_cluster *c) {
  uint64_t next = c->quarter_ns < c->round_ns ? c->quarter_ns : c->round_ns;
  next = c->hurry_ns < next ? c->hurry_ns : next;
  next = c->compare.due_ns < next ? c->compare.due_ns : next;
  for (const struct rn_list *at = c->open.next; at != &c->open; at = at->next) {
    const struct ask *a = RN_LIST_ENTRY(at, struct ask, node);
    next = a->due_ns < next ? a->due_ns : next;
  }
  return next;
}

/* This process was stopped, or got no CPU. Overdue answers may have come meanwhile: give all
 * deadlines the lost time back. */
static void forgive(struct rn_cluster *c, uint64_t lost_ns, uint64_t now_ns) {
  c->stats.lost_time++;
  for (struct rn_list *at = c->open.next; at != &c->open; at = at->next) {
    struct ask *a = RN_LIST_ENTRY(at, struct ask, node);
    a->due_ns += lost_ns;
    a->sent_ns += lost_ns;
  }
  for (struct rn_list *at = c->suspects.next; at != &c->suspects; at = at->next)
    RN_LIST_ENTRY(at, struct suspect, node)->suspicion.start_ns += lost_ns;
  for (uint32_t i = 0; i < c->watch_count; i++) {
    struct rn_phi *p = &c->watches[i].phi;
    p->heard_ns = p->heard_ns + lost_ns < now_ns ? p->heard_ns + lost_ns : now_ns;
  }
}

void rn_cluster_tick(struct rn_cluster *c, uint64_t now_ns) {
  const uint64_t due = rn_cluster_next_ns(c);
  if (now_ns > due && now_ns - due > c->cfg.interval_ns / 2)
    forgive(c, now_ns - due, now_ns);
  for (struct rn_list *at = c->open.next, *next; at != &c->open; at = next) {
    struct ask *a = RN_LIST_ENTRY(at, struct ask, node);
    next = at->next;
    if (a->due_ns > now_ns)
      continue;
    c->stats.failed += a->purpose != LATE;
    rn_unmet_ended(c, &a->to, NULL);
    rn_verdict_silence(c, a, false, now_ns);
    /* The list may have changed: start again. The loop ends, because each pass leaves one overdue
     * request fewer. */
    next = c->open.next;
  }
  if (c->quarter_ns <= now_ns)
    rn_round_quarter(c, now_ns);
  if (c->round_ns <= now_ns) {
    /* Set this before the round: next_quarter() reads it. */
    c->round_ns = now_ns + rn_health_stretch_ns(&c->health, c->cfg.interval_ns);
    rn_round(c, now_ns);
  }
  if (c->compare.due_ns <= now_ns)
    rn_compare_begin(c, now_ns);
  if (c->hurry_ns <= now_ns)
    rn_round_hurry(c, now_ns);
  rn_round_plan(c, now_ns);
}

/* ---- what comes in ---- */

/* A PingReq with its sender as the target: the sender wants our whole table. */
static void on_pull(struct rn_cluster *c, const struct rn_swim_msg *msg, uint64_t request,
                    struct rn_member *sender, uint64_t now_ns) {
  if (rn_cluster_own(sender) && sender->state <= RN_SWIM_SUSPECT &&
      rn_round_sync(c, sender, now_ns))
    rn_msg_ack(c, request, msg);
  else
    c->io->answer(c->app, request, NULL, 0);
}

static int on_ping_req(struct rn_cluster *c, const struct rn_swim_msg *msg, uint64_t request,
                       struct rn_member *sender, uint64_t now_ns) {
  struct rn_member *member = rn_members_by_id(c->members, msg->to);
  struct relay *r = NULL;
  if (sender != NULL && member == sender && member != rn_members_self(c->members)) {
    on_pull(c, msg, request, sender, now_ns);
    return RN_OK;
  }
  for (uint32_t i = 0; i < RN_CLUSTER_RELAY_MAX && r == NULL; i++)
    r = c->relays[i].used ? NULL : &c->relays[i];
  c->stats.relays_limit += r == NULL;
  if (r == NULL || member == NULL || member->alias || member->state == RN_SWIM_LEFT ||
      msg->from.len > RN_MEMBER_ID_MAX || member == rn_members_self(c->members)) {
    c->io->answer(c->app, request, NULL, 0);
    return RN_OK;
  }
  *r = (struct relay){ .asker_len = (uint8_t)msg->from.len, .request = request, .seq = msg->seq };
  memcpy(r->asker, msg->from.p, msg->from.len);
  if (rn_verdict_only_slow(c, member, now_ns)) {
    rn_msg_relayed(c, r, member);
    return RN_OK;
  }
  struct ask *a = rn_ask_open(c, RELAY, member, RN_CLUSTER_RELAY_NS, now_ns);
  if (a == NULL) {
    c->io->answer(c->app, request, NULL, 0);
    return RN_OK;
  }
  r->used = true;
  a->slot = (uint8_t)(r - c->relays);
  rn_msg_ping(c, a, &member->about->addr);
  return RN_OK;
}

int rn_cluster_heard(struct rn_cluster *c, const struct rn_addr *from, uint64_t request,
                     const uint8_t *msg, size_t len, uint64_t now_ns) {
  struct rn_swim_msg m;
  size_t used;
  int err = rn_swim_get(msg, len, &m, &used);
  if (err == RN_OK && m.type == RN_SWIM_ACK)
    err = RN_ERR_PROTO;
  if (err != RN_OK) {
    c->stats.bad_messages++;
    c->io->answer(c->app, request, NULL, 0);
    return err;
  }
  if (rn_name_refuses_sender(c, &m, from, NULL, now_ns)) {
    rn_msg_ack_alone(c, request, &m); /* our own update tells the sender why */
    return RN_OK;
  }
  const struct rn_member *known = rn_members_by_id(c->members, m.from);
  const bool was_suspect = known != NULL && known->state != RN_SWIM_ALIVE;
  struct rn_member *sender = rn_msg_updates(c, &m, from, NULL, now_ns);
  rn_unmet_asked(c, sender, was_suspect, from, now_ns);
  if (sender != NULL)
    rn_verdict_asked(c, sender, now_ns);
  rn_round_plan(c, now_ns);
  if (m.type == RN_SWIM_SYNC)
    return rn_compare_answer(c, &m, request, sender, now_ns);
  if (m.type == RN_SWIM_PING_REQ)
    return on_ping_req(c, &m, request, sender, now_ns);
  c->stats.pings++;
  /* Answer first, because the sender is waiting. Then ping it, if it is a stranger. */
  rn_msg_ack(c, request, &m);
  if (sender == NULL) {
    const struct rn_addr there = rn_msg_complete(&m.addr, from);
    rn_round_meet(c, &there, from, now_ns);
  }
  return RN_OK;
}

void rn_cluster_answered(struct rn_cluster *c, uint32_t id, const uint8_t *msg, size_t len,
                         uint64_t now_ns) {
  struct ask *a = rn_ask_find(c, id);
  struct rn_swim_msg m;
  size_t used;
  if (a == NULL)
    return;
  a->ended = true;
  if (len == 0) {
    c->stats.empty++;
    rn_verdict_silence(c, a, true, now_ns);
    rn_round_plan(c, now_ns);
    return;
  }
  /* A node of another cluster answers a Sync with an Ack. */
  if (rn_swim_get(msg, len, &m, &used) != RN_OK || m.seq != a->seq ||
      (m.type != RN_SWIM_ACK && (m.type != RN_SWIM_SYNC || a->purpose != COMPARE))) {
    c->stats.bad_messages++;
    rn_verdict_silence(c, a, false, now_ns);
    rn_round_plan(c, now_ns);
    return;
  }
  c->stats.answers++;
  const struct rn_addr at = a->to;
  struct rn_member *from =
      rn_name_refuses_sender(c, &m, &at, a, now_ns) ? NULL : rn_msg_updates(c, &m, &at, a, now_ns);
  if (from != NULL && rn_addr_eq(&from->about->addr, &at))
    rn_members_met(c->members, from);
  if (a->purpose != HELP)
    rn_unmet_ended(c, &at, from);
  const bool compares = a->purpose == COMPARE;
  const bool fits = m.type == RN_SWIM_SYNC && from != NULL && from == a->member;
  rn_verdict_answer(c, a, from, now_ns);
  if (compares)
    rn_compare_ended(c, id, fits ? &m : NULL, now_ns);
  rn_round_plan(c, now_ns);
}

void rn_cluster_failed(struct rn_cluster *c, uint32_t id, uint64_t now_ns) {
  struct ask *a = rn_ask_find(c, id);
  if (a == NULL)
    return;
  a->ended = true;
  c->stats.failed += a->purpose != LATE;
  rn_verdict_silence(c, a, false, now_ns);
  rn_round_plan(c, now_ns);
}

/* ---- checking ---- */

static bool is_member(const struct rn_cluster *c, const struct rn_member *member) {
  return member->place < rn_members_count(c->members) &&
         rn_members_at(c->members, member->place) == member;
}

static int check_asks(const struct rn_cluster *c) {
  uint32_t open = 0, spare = 0, relays = 0, used = 0;
  for (const struct rn_list *at = c->open.next; at != &c->open; at = at->next, open++) {
    const struct ask *a = RN_LIST_ENTRY(at, struct ask, node);
    RN_REQUIRE(a == &c->asks[a->id % RN_CLUSTER_ASKS_MAX] && a->purpose < PURPOSE_COUNT);
    RN_REQUIRE(a->member == NULL || is_member(c, a->member));
    RN_REQUIRE(a->purpose != RELAY || c->relays[a->slot].used);
    relays += a->purpose == RELAY;
  }
  for (const struct rn_list *at = c->spare.next; at != &c->spare; at = at->next)
    spare++;
  for (uint32_t i = 0; i < RN_CLUSTER_RELAY_MAX; i++)
    used += c->relays[i].used;
  RN_REQUIRE(open + spare == RN_CLUSTER_ASKS_MAX && relays == used);
  return RN_OK;
}

int rn_cluster_check(const struct rn_cluster *c) {
  uint32_t suspects = 0, marked = 0, rumors = 0, in_classes = 0;
  RN_REQUIRE(rn_members_check(c->members) == RN_OK && check_asks(c) == RN_OK);
  for (const struct rn_list *at = c->suspects.next; at != &c->suspects; at = at->next) {
    const struct suspect *s = RN_LIST_ENTRY(at, struct suspect, node);
    const struct ask *last = &c->asks[s->last % RN_CLUSTER_ASKS_MAX];
    RN_REQUIRE(is_member(c, s->member) && rn_verdict_suspect(c, s->member) == s &&
               s->member->state == RN_SWIM_SUSPECT);
    RN_REQUIRE(!s->asked || (last->id == s->last && last->purpose == LAST));
    suspects++;
  }
  for (uint32_t i = 0; i < rn_members_count(c->members); i++) {
    const struct rn_member *member = rn_members_at(c->members, i);
    RN_REQUIRE((member->user != 0) == (member->state == RN_SWIM_SUSPECT));
    marked += member->user != 0;
    rumors += !rn_list_empty(&member->rumor);
  }
  RN_REQUIRE(suspects == marked && suspects == rn_slab_in_use(c->suspect_slab));
  for (uint32_t k = 0; k < RN_RUMOR_CLASSES; k++)
    in_classes += c->rumors.in_class[k];
  for (uint32_t i = 0; i < RN_RUMOR_PEERS; i++)
    RN_REQUIRE(c->rumors.peers[i].member == NULL || is_member(c, c->rumors.peers[i].member));
  const struct compare *s = &c->compare;
  const struct ask *step = &c->asks[s->ask % RN_CLUSTER_ASKS_MAX];
  RN_REQUIRE(s->peer == NULL ||
             (step->id == s->ask && step->purpose == COMPARE && step->member == s->peer));
  RN_REQUIRE(s->wish == NULL || is_member(c, s->wish));
  RN_REQUIRE(rumors == in_classes && (c->partner == NULL || is_member(c, c->partner)));
  RN_REQUIRE(rumors == c->rumors.count && c->watch_count <= RN_CLUSTER_WATCH_MAX);
  for (uint32_t i = 0; i < c->watch_count; i++)
    RN_REQUIRE(is_member(c, c->watches[i].member) &&
               c->watches[i].member != rn_members_self(c->members));
  const struct rn_member *me = rn_members_self(c->members);
  RN_REQUIRE(me->state == (c->left ? RN_SWIM_LEFT : RN_SWIM_ALIVE));
  return rn_member_bytes(me) <= RN_CLUSTER_SELF_MAX ? RN_OK : RN_ERR_STATE;
}
