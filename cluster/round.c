/* cluster/round.c: which members we ping, each round and in between. */
#include "cluster/cluster_priv.h"

#include <string.h>

/* Members that fail within this many rounds may have failed for one common reason. */
#define PARTITION_ROUNDS 60u
/* Rounds between two Pings to Failed members, and to seeds where we know no member. */
#define HEAL_ROUNDS 10u
/* On average, we send our whole table to one member per SYNC_ROUNDS rounds. Larger clusters do this
 * less often, so that the cost per node stays the same. */
#define SYNC_ROUNDS  30u
#define SYNC_MEMBERS 64u
/* A new node pulls whole tables during its first PULL_ROUNDS rounds. If its own table grew by more
 * than a sixteenth since the last pull, it pulls again in the next round. Otherwise it waits
 * PULL_PAUSE rounds. */
#define PULL_ROUNDS 30u
#define PULL_GROWTH 16u
#define PULL_PAUSE  10u
/* News waits for this part of an interval, so that changes which come together travel together. */
#define GATHER_PARTS 20u
/* Strangers of one host that are pinged in a round. */
#define MEETS_PER_HOST 8u
/* Random draws for a suitable member, before all members are tried in order. */
#define DRAWS 16u

/* In intervals: the longest time-out of a slow member; how long a late answer still counts; and the
 * time that a suspect has to answer its last Ping, while our health score is 0. */
#define SLOW_ROUNDS 2u
#define LATE_ROUNDS 3u
#define LAST_ROUNDS 2u

/* ---- single requests ---- */

uint64_t rn_round_timeout_ns(const struct rn_cluster *c, const struct watch *w) {
  const uint64_t least_ns = rn_health_stretch_ns(&c->health, c->cfg.probe_ns);
  const uint64_t needs_ns =
      w != NULL ? rn_patience_timeout_ns(&w->patience, SLOW_ROUNDS * c->cfg.interval_ns) : 0;
  return needs_ns > least_ns ? needs_ns : least_ns;
}

/* The helpers may be as far away as the member, and are dialled first: three round trips. */
static uint64_t help_timeout_ns(const struct rn_cluster *c, const struct watch *w) {
  const uint64_t way_ns = w != NULL ? 3 * w->patience.mean_ns : 0;
  return c->cfg.help_ns + (way_ns < c->cfg.interval_ns ? way_ns : c->cfg.interval_ns);
}

void rn_round_probe(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  if (rn_ask_is_open(c, PROBE, member))
    return;
  const struct watch *w = rn_round_watch(c, member);
  struct ask *a = rn_ask_open(c, PROBE, member, rn_round_timeout_ns(c, w), now_ns);
  if (a == NULL)
    return;
  a->wait_ns += help_timeout_ns(c, w);
  /* Only one probe at a time waits long. The end of a short wait makes the lcore give up a dead
   * connection, so that it reaches a process that was restarted. */
  const uint64_t late_ns = LATE_ROUNDS * c->cfg.interval_ns;
  if (w != NULL && a->wait_ns < late_ns && !rn_ask_is_open(c, LATE, member))
    a->wait_ns = late_ns;
  rn_msg_ping(c, a, &member->about->addr);
}

struct ask *rn_round_last(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  const uint64_t wait_ns = rn_health_stretch_ns(&c->health, LAST_ROUNDS * c->cfg.interval_ns);
  struct ask *a = rn_ask_open(c, LAST, member, wait_ns, now_ns);
  if (a != NULL)
    rn_msg_ping(c, a, &member->about->addr);
  return a;
}

void rn_round_address(struct rn_cluster *c, const struct rn_addr *addr, uint64_t now_ns) {
  if (rn_addr_eq(addr, &rn_members_self(c->members)->about->addr))
    return;
  struct rn_member *member = rn_members_by_addr(c->members, addr);
  struct ask *a = rn_ask_open(c, ADDRESS, member, c->cfg.interval_ns, now_ns);
  if (a != NULL)
    rn_msg_ping(c, a, addr);
}

/* Whether ADDRESS Pings take half of the requests. No stranger is pinged then, so that members can
 * always be pinged. */
static bool many_addresses(const struct rn_cluster *c) {
  uint32_t n = 0;
  for (const struct rn_list *at = c->open.next; at != &c->open; at = at->next)
    n += RN_LIST_ENTRY(at, struct ask, node)->purpose == ADDRESS;
  return n >= RN_CLUSTER_ASKS_MAX / 2;
}

void rn_round_meet(struct rn_cluster *c, const struct rn_addr *at, const struct rn_addr *by,
                   uint64_t now_ns) {
  const bool elsewhere = !rn_addr_same_host(at, by);
  uint32_t same = 0;
  if (at->port == 0)
    return;
  for (uint32_t i = 0; i < c->meet_count; i++) {
    const struct meet *m = &c->meets[i];
    if (rn_addr_eq(&m->at, at))
      return;
    same += rn_addr_same_host(&m->by, by) && !rn_addr_same_host(&m->at, by) == elsewhere;
  }
  if (c->meet_count == MEETS_MAX || same >= (elsewhere ? 1 : MEETS_PER_HOST) || many_addresses(c)) {
    c->stats.meets_limit++;
    return;
  }
  c->meets[c->meet_count++] = (struct meet){ .at = *at, .by = *by };
  rn_unmet_stranger(c, at, by, now_ns);
  rn_round_address(c, at, now_ns);
}

bool rn_round_sync(struct rn_cluster *c, struct rn_member *to, uint64_t now_ns) {
  uint8_t slot = SYNCS_MAX;
  for (uint8_t i = 0; i < SYNCS_MAX; i++) {
    if (c->syncs[i].to == to)
      return true;
    if (c->syncs[i].to == NULL)
      slot = i;
  }
  struct ask *a = slot < SYNCS_MAX ? rn_ask_open(c, SYNC, to, c->cfg.interval_ns, now_ns) : NULL;
  if (a == NULL) {
    c->stats.syncs_limit += slot == SYNCS_MAX;
    return false;
  }
  c->stats.syncs++;
  a->slot = slot;
  c->syncs[slot] = (struct sync){ .to = to };
  rn_msg_sync(c, a);
  return true;
}

struct rn_member *rn_round_draw(struct rn_cluster *c, rn_round_may *may,
                                const struct rn_member *than) {
  const uint32_t count = rn_members_count(c->members);
  uint32_t place = 0;
  for (uint32_t i = 0; i < DRAWS + count; i++) {
    /* After the random draws, try all members in order. */
    place = i <= DRAWS ? (uint32_t)rn_rng_below(&c->rng, count) : (place + 1) % count;
    struct rn_member *member = rn_members_at(c->members, place);
    if (member != rn_members_self(c->members) && may(c, member, than))
      return member;
  }
  return NULL;
}

static bool is_own_and_alive(const struct rn_member *member) {
  return member->state == RN_SWIM_ALIVE && rn_cluster_own(member);
}

static bool may_help(const struct rn_cluster *c, const struct rn_member *member,
                     const struct rn_member *than) {
  (void)c;
  return member != than && is_own_and_alive(member);
}

/* Adds a member to helpers[0..count), unless it is there or cannot help. Returns the new count. */
static uint32_t add_helper(const struct rn_cluster *c, struct rn_member **helpers, uint32_t count,
                           struct rn_member *member) {
  if (member == NULL || member == rn_members_self(c->members) || count == c->cfg.indirect_probes)
    return count;
  for (uint32_t i = 0; i < count; i++)
    if (helpers[i] == member)
      return count;
  helpers[count] = member;
  return count + 1;
}

uint32_t rn_round_help(struct rn_cluster *c, struct ask *probe, uint64_t now_ns) {
  struct rn_member *helpers[RN_CLUSTER_HELP_MAX], *watchers[RN_KRING];
  const struct rn_member *target = probe->member;
  const struct watch *w = rn_round_watch(c, target);
  probe->helped = true;
  probe->due_ns = now_ns + help_timeout_ns(c, w);
  if (target == NULL)
    return 0;
  /* After a doubt that no watcher has answered, the next members on the rings take their place. */
  const bool behind = w != NULL && w->misses > 0 && target->state == RN_SWIM_ALIVE;
  const uint32_t found = rn_kring_watchers(c->members, target, is_own_and_alive, behind, watchers);
  uint32_t count = 0;
  for (uint32_t i = 0; i < found; i++)
    count = add_helper(c, helpers, count, watchers[i]);
  const uint32_t voters = count;
  if (c->partner != NULL && may_help(c, c->partner, target))
    count = add_helper(c, helpers, count, c->partner);
  for (uint32_t i = 0; count < c->cfg.indirect_probes && i < 2 * c->cfg.indirect_probes; i++)
    count = add_helper(c, helpers, count, rn_round_draw(c, may_help, target));
  for (uint32_t i = 0; i < count; i++) {
    struct ask *a = rn_ask_open(c, HELP, helpers[i], probe->due_ns - now_ns, now_ns);
    if (a == NULL)
      continue;
    a->probe = probe->id;
    a->voter = i < voters;
    probe->asked++;
    probe->voters = (uint8_t)(probe->voters + a->voter);
    rn_msg_ping_req(c, a, target);
  }
  return probe->asked;
}

/* ---- members pinged in each round ---- */

struct watch *rn_round_watch(struct rn_cluster *c, const struct rn_member *member) {
  for (uint32_t i = 0; i < c->watch_count; i++)
    if (c->watches[i].member == member)
      return &c->watches[i];
  return NULL;
}

/* Adds the members behind suspects to watched[0..n): all their watchers may have failed with them.
 * Returns the new count. */
static uint32_t add_unwatched(const struct rn_cluster *c, struct rn_member **watched, uint32_t n) {
  struct rn_member *alive[RN_KRING];
  bool suspects = false;
  for (uint32_t i = 0; i < n; i++)
    suspects |= watched[i]->state == RN_SWIM_SUSPECT;
  if (!suspects)
    return n;
  const uint32_t found =
      rn_kring_watched(c->members, rn_members_self(c->members), is_own_and_alive, alive);
  for (uint32_t i = 0; i < found; i++) {
    uint32_t k = 0;
    while (k < n && watched[k] != alive[i])
      k++;
    if (k == n)
      watched[n++] = alive[i];
  }
  return n;
}

static void rewatch(struct rn_cluster *c, uint64_t now_ns) {
  struct rn_member *watched[RN_CLUSTER_WATCH_MAX];
  struct watch after[RN_CLUSTER_WATCH_MAX];
  const struct rn_member *me = rn_members_self(c->members);
  uint32_t n = add_unwatched(c, watched, rn_kring_watched(c->members, me, rn_cluster_own, watched));
  const uint32_t room = RN_CLUSTER_WATCH_MAX - n;
  uint32_t kept = rn_kring_kept(c->members, me, rn_cluster_own, watched + n, room);
  c->stats.watch_limit += kept > room ? kept - room : 0;
  n += kept < room ? kept : room;
  uint32_t count = 0;
  for (uint32_t i = 0; i < n; i++) {
    if (watched[i]->alias)
      continue; /* its address is pinged to learn its id, not whether it is alive */
    const struct watch *before = rn_round_watch(c, watched[i]);
    struct watch *w = &after[count++];
    *w = before != NULL ? *before : (struct watch){ .member = watched[i] };
    if (before == NULL)
      rn_phi_init(&w->phi, c->cfg.interval_ns, now_ns);
  }
  memcpy(c->watches, after, count * sizeof(after[0]));
  c->watch_count = count;
  c->watches_stale = false;
}

/* ---- the round ---- */

bool rn_round_unwatched(const struct rn_cluster *c, const struct rn_member *member,
                        const struct rn_member *than) {
  (void)than;
  if (member->state > RN_SWIM_SUSPECT)
    return false;
  for (uint32_t i = 0; i < c->watch_count; i++)
    if (c->watches[i].member == member)
      return false;
  return true;
}

static bool may_heal(const struct rn_cluster *c, const struct rn_member *member,
                     const struct rn_member *than) {
  (void)c;
  (void)than;
  return member->state == RN_SWIM_FAILED;
}

/* Pings the seeds where we know no member: each round while we are alone or one of them is new,
 * else each HEAL_ROUNDS. */
static void ask_seeds(struct rn_cluster *c, uint64_t now_ns) {
  const bool hurries = rn_members_stats(c->members)->alive <= 1 || c->seed_rounds > 0;
  c->seed_rounds -= c->seed_rounds > 0;
  for (uint32_t i = 0; i < c->seed_count; i++) {
    const struct rn_member *member = rn_members_by_addr(c->members, &c->seeds[i]);
    if ((member == NULL || member->alias) && (hurries || c->rounds % HEAL_ROUNDS == 0))
      rn_round_address(c, &c->seeds[i], now_ns);
  }
}

static void sync_sometimes(struct rn_cluster *c, uint64_t now_ns) {
  const uint64_t members = rn_members_count(c->members);
  const uint64_t rounds = SYNC_ROUNDS * (1 + members / SYNC_MEMBERS);
  if (rn_rng_below(&c->rng, rounds) != 0)
    return;
  struct rn_member *member = rn_round_draw(c, may_help, NULL);
  if (member != NULL && member->kind == RN_MEMBER_SWIM_1)
    rn_round_sync(c, member, now_ns);
}

/* Asks a member that cannot compare tables for its whole table. Peers may not send it by
 * themselves: a process that was restarted at once is no news to them, and a seed sends its table
 * to few nodes at a time. */
static void pull(struct rn_cluster *c, uint64_t now_ns) {
  const uint32_t members = rn_members_count(c->members);
  if (c->compare.informed || c->rounds > PULL_ROUNDS || c->rounds < c->pull_round)
    return;
  struct rn_member *member = rn_round_draw(c, may_help, NULL);
  if (member == NULL || member->kind != RN_MEMBER_SWIM_1)
    return;
  struct ask *a = rn_ask_open(c, PULL, member, c->cfg.interval_ns, now_ns);
  if (a == NULL)
    return;
  /* The reply may be incomplete: the peer may be new too. Pull again later, from another. */
  const bool grows = members > c->pulled_at + c->pulled_at / PULL_GROWTH;
  c->pulled_at = members;
  c->pull_round = (uint32_t)c->rounds + (grows ? 1 : PULL_PAUSE);
  rn_msg_pull(c, a);
}

void rn_round_news(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  if (rn_ask_is_open(c, SPREAD, member))
    return;
  struct ask *a = rn_ask_open(c, SPREAD, member, SLOW_ROUNDS * c->cfg.interval_ns, now_ns);
  if (a != NULL)
    rn_msg_ping(c, a, &member->about->addr);
}

void rn_round_plan(struct rn_cluster *c, uint64_t now_ns) {
  rn_compare_plan(c, now_ns);
  if (!c->has_news || c->hurry_ns != UINT64_MAX)
    return;
  const uint64_t soon_ns = now_ns + c->cfg.interval_ns / GATHER_PARTS;
  const uint64_t again_ns = c->hurried_ns + c->cfg.interval_ns / RN_CLUSTER_QUARTERS;
  c->hurry_ns = again_ns > soon_ns ? again_ns : soon_ns;
}

static void hurry_to(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  if (member == NULL || !is_own_and_alive(member) || !rn_rumors_pressing(&c->rumors, member))
    return;
  rn_round_news(c, member, now_ns);
  c->has_news = true; /* one message may not hold it all */
  c->hurried_ns = now_ns;
}

/* Only members to which we have a connection are pinged, so a burst of news dials nobody. */
void rn_round_hurry(struct rn_cluster *c, uint64_t now_ns) {
  c->hurry_ns = UINT64_MAX;
  c->has_news = false;
  /* Published nodes first: the other Pings use up the times that news is sent. */
  for (uint32_t i = 0; i < c->watch_count; i++) {
    struct rn_member *member = c->watches[i].member;
    if (member->state == RN_SWIM_ALIVE && !rn_cluster_own(member) &&
        rn_rumors_pressing(&c->rumors, member))
      rn_round_probe(c, member, now_ns);
  }
  for (uint32_t i = 0; i < c->watch_count; i++)
    hurry_to(c, c->watches[i].member, now_ns);
  hurry_to(c, c->partner, now_ns);
}

/* Updates c->partition. While no member is out, that is needed only after a member has changed. */
static void look_for_partition(struct rn_cluster *c, uint64_t now_ns) {
  const bool healthy = c->partition.state == RN_PARTITION_HEALTHY;
  if (healthy && c->partition.out == 0 && !c->partition_stale)
    return;
  c->partition_stale = false;
  if (rn_partition_look(&c->partition, c->members, now_ns, PARTITION_ROUNDS * c->cfg.interval_ns))
    c->io->event(c->app, RN_CLUSTER_PARTITION, rn_members_self(c->members));
}

/* Raises our incarnation if we watch a published node, and returns whether we do. Published nodes
 * have a defect: after the connection to us has failed once, such a node never gets an answer from
 * us again. With each request it then suspects us at an incarnation one higher. Our incarnation in
 * the Ping of each round must be above that, however many nodes do so. The rise is
 * rounded down, so that it does not outrun the clock (RN_CLUSTER_RISE_NS). */
static bool refute_in_advance(struct rn_cluster *c) {
  bool published = false;
  for (uint32_t i = 0; i < c->watch_count && !published; i++)
    published = !rn_cluster_own(c->watches[i].member);
  if (published) {
    rn_members_rise(c->members, c->cfg.interval_ns / RN_CLUSTER_RISE_NS / RN_CLUSTER_QUARTERS);
    c->changed_round = c->rounds;
  }
  return published;
}

/* Schedules the next extra Ping, unless it would be close to the start of the next round. */
static void next_quarter(struct rn_cluster *c, uint64_t now_ns) {
  const uint64_t quarter_ns = c->cfg.interval_ns / RN_CLUSTER_QUARTERS;
  c->quarter_ns =
      now_ns + quarter_ns + quarter_ns / 2 < c->round_ns ? now_ns + quarter_ns : UINT64_MAX;
}

void rn_round_quarter(struct rn_cluster *c, uint64_t now_ns) {
  next_quarter(c, now_ns);
  (void)refute_in_advance(c);
  for (uint32_t i = 0; i < c->watch_count; i++) {
    if (!rn_cluster_own(c->watches[i].member))
      rn_round_probe(c, c->watches[i].member, now_ns);
  }
}

void rn_round(struct rn_cluster *c, uint64_t now_ns) {
  c->rounds++;
  c->meet_count = 0;
  c->second_looks = 0;
  rn_verdict_expire(c, now_ns);
  look_for_partition(c, now_ns);
  if (c->watches_stale)
    rewatch(c, now_ns);
  if (refute_in_advance(c))
    next_quarter(c, now_ns);
  for (uint32_t i = 0; i < c->watch_count; i++) {
    c->watches[i].again = false;
    rn_round_probe(c, c->watches[i].member, now_ns);
  }
  rn_compare_round(c, now_ns);
  rn_partner_round(c, now_ns);
  ask_seeds(c, now_ns);
  if (c->rounds % HEAL_ROUNDS == 0 && rn_members_stats(c->members)->tombstones > 0) {
    const struct rn_member *member = rn_round_draw(c, may_heal, NULL);
    if (member != NULL)
      rn_round_address(c, &member->about->addr, now_ns);
  }
  sync_sometimes(c, now_ns);
  pull(c, now_ns);
  if (now_ns > c->cfg.tombstone_ns)
    rn_members_bury(c->members, now_ns - c->cfg.tombstone_ns);
}
