/* cluster/members.c */
#include "cluster/members.h"

#include "cluster/kring.h"
#include "cluster/lookup.h"

#include <stdio.h>
#include <string.h>

#include "util/err.h"
#include "util/hash.h"
#include "util/layout.h"
#include "util/require.h"
#include "util/slab.h"
#include "util/text.h"

#define CAPACITY_MAX (1u << 20)
#define GROUPS       1024u /* hosts with the same hash count as one host for eviction */
/* rn_members_rise stops this far below the highest incarnation: refutations need the rest. */
#define RISE_ROOM_MS 3600000u

struct rn_members {
  uint8_t hash_key[16];
  struct rn_slab *slab;
  struct rn_member_about *abouts; /* by index in the slab; that of this node is the first */
  rn_members_keeper *keep;        /* NULL: rn_members_share was not called */
  void *keep_app;
  struct rn_lookup ids;
  struct rn_lookup addrs; /* no tombstones */
  uint32_t *places;       /* indexes in the slab */
  struct rn_member *self;
  uint32_t count, capacity;
  uint64_t highest;    /* the highest incarnation that is believed */
  struct rn_addr told; /* rn_members_told_by; family 0: this node */
  bool left;
  const struct rn_members_events *events;
  void *app;
  struct rn_members_stats stats;
  struct rn_order orders[RN_KRING];
  struct rn_digest digest;
};

static const struct rn_addr no_addr;

static bool is_tombstone(const struct rn_member *m) { return m->state >= RN_SWIM_FAILED; }

/* ---- memory ---- */

struct layout {
  size_t slab, ids, addrs, places, orders, abouts, bytes;
};

static struct layout layout(uint32_t capacity) {
  struct layout l = { .slab = (sizeof(struct rn_members) + 63) & ~(size_t)63 };
  l.ids = l.slab + rn_slab_footprint(sizeof(struct rn_member), capacity);
  l.addrs = l.ids + rn_lookup_footprint(capacity);
  l.places = l.addrs + rn_lookup_footprint(capacity);
  l.orders = l.places + capacity * sizeof(uint32_t);
  l.abouts = rn_round64(l.orders + sizeof(uint32_t) * RN_KRING * capacity);
  l.bytes = rn_round64(l.abouts + capacity * sizeof(struct rn_member_about));
  return l;
}

size_t rn_members_footprint(uint32_t capacity) {
  return capacity >= 1 && capacity <= CAPACITY_MAX ? layout(capacity).bytes : 0;
}

/* ---- finding ---- */

static struct rn_bin_str id_of(const struct rn_member *member) {
  return (struct rn_bin_str){ member->about->id, member->about->id_len };
}

static bool has_id(const struct rn_member *member, struct rn_bin_str id) {
  return member->about->id_len == id.len && memcmp(member->about->id, id.p, id.len) == 0;
}

static uint64_t id_hash(const struct rn_members *m, struct rn_bin_str id) {
  return rn_siphash(m->hash_key, id.p, id.len);
}

static uint64_t addr_hash(const struct rn_members *m, const struct rn_addr *addr) {
  return rn_siphash(m->hash_key, addr, sizeof(*addr));
}

static uint64_t id_hash_at(const void *app, uint32_t idx) {
  const struct rn_members *m = app;
  return id_hash(m, id_of(rn_slab_at(m->slab, idx)));
}

static uint64_t addr_hash_at(const void *app, uint32_t idx) {
  const struct rn_members *m = app;
  const struct rn_member *member = rn_slab_at(m->slab, idx);
  return addr_hash(m, &member->about->addr);
}

struct rn_member *rn_members_by_id(const struct rn_members *m, struct rn_bin_str id) {
  struct rn_lookup_walk w = rn_lookup_begin(&m->ids, id_hash(m, id));
  for (uint32_t idx; rn_lookup_next(&m->ids, &w, &idx);)
    if (has_id(rn_slab_at(m->slab, idx), id))
      return rn_slab_at(m->slab, idx);
  return NULL;
}

struct rn_member *rn_members_by_addr(const struct rn_members *m, const struct rn_addr *addr) {
  struct rn_lookup_walk w = rn_lookup_begin(&m->addrs, addr_hash(m, addr));
  for (uint32_t idx; rn_lookup_next(&m->addrs, &w, &idx);) {
    struct rn_member *member = rn_slab_at(m->slab, idx);
    if (rn_addr_eq(&member->about->addr, addr))
      return member;
  }
  return NULL;
}

struct rn_member *rn_members_self(const struct rn_members *m) { return m->self; }
uint32_t rn_members_count(const struct rn_members *m) { return m->count; }
struct rn_member *rn_members_at(const struct rn_members *m, uint32_t place) {
  return rn_slab_at(m->slab, m->places[place]);
}
const struct rn_members_stats *rn_members_stats(const struct rn_members *m) { return &m->stats; }
const struct rn_digest *rn_members_digest(const struct rn_members *m) { return &m->digest; }
const struct rn_order *rn_members_order(const struct rn_members *m, uint32_t ring) {
  return &m->orders[ring];
}
bool rn_members_nearly_full(const struct rn_members *m) {
  return m->count > m->capacity - m->capacity / 5;
}

/* ---- coming and going ---- */

/* Puts a member into the counts and sums, or takes it out, before and after each change. */
static void account(struct rn_members *m, const struct rn_member *member, bool in) {
  const uint64_t one = in ? 1 : UINT64_MAX;
  m->stats.alive += member->state == RN_SWIM_ALIVE ? one : 0;
  m->stats.by_state[member->state] += member->alias ? 0 : one;
  if (is_tombstone(member))
    m->stats.tombstones += one;
  else if (member->kind == RN_MEMBER_PUBLISHED && !member->alias && member->place != 0)
    m->stats.published += one; /* the first place is this node's, whose tag comes later */
  rn_digest_toggle(&m->digest, member);
}

static void set_incarnation(struct rn_members *m, struct rn_member *member, uint64_t incarnation) {
  account(m, member, false);
  member->incarnation = incarnation;
  account(m, member, true);
}

static void set_state(struct rn_members *m, struct rn_member *member, enum rn_swim_state state,
                      uint64_t now_ns) {
  account(m, member, false);
  member->state = (uint8_t)state;
  account(m, member, true);
  member->since_ns = now_ns;
}

static void forget_addr(struct rn_members *m, const struct rn_member *member) {
  if (rn_members_by_addr(m, &member->about->addr) == member)
    rn_lookup_remove(&m->addrs, rn_slab_idx(m->slab, member), addr_hash_at, m);
}

static void remove_member(struct rn_members *m, struct rn_member *member) {
  if (m->events != NULL)
    m->events->gone(m->app, member);
  forget_addr(m, member);
  rn_lookup_remove(&m->ids, rn_slab_idx(m->slab, member), id_hash_at, m);
  account(m, member, false);
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    rn_order_remove(&m->orders[ring], member);
  m->places[member->place] = m->places[--m->count];
  rn_members_at(m, member->place)->place = member->place;
  rn_slab_give(m->slab, member);
  m->stats.members = m->count;
}

void rn_members_told_by(struct rn_members *m, const struct rn_addr *by) {
  m->told = by != NULL ? *by : no_addr;
}

/* Hosts that rn_addr_same_host calls the same are in one group. */
static uint16_t group_of(const struct rn_members *m, const struct rn_addr *host) {
  return (uint16_t)(rn_siphash(m->hash_key, host->ip, host->family == 6 ? 8 : 4) % GROUPS);
}

void rn_members_met(struct rn_members *m, struct rn_member *member) {
  member->met = true;
  member->group = group_of(m, &member->about->addr);
}

uint64_t rn_members_secret(const struct rn_members *m, const struct rn_member *member) {
  return id_hash(m, id_of(member));
}

/* The youngest member of the largest group. NULL: the newcomer's group would then be larger. */
static struct rn_member *member_to_evict(const struct rn_members *m, uint16_t newcomer) {
  uint32_t count[GROUPS] = { 0 }, largest = 0;
  for (uint32_t i = 0; i < m->count; i++)
    count[rn_members_at(m, i)->group]++;
  for (uint32_t i = 1; i < GROUPS; i++)
    largest = count[i] > count[largest] ? i : largest;
  if (count[largest] < count[newcomer] + 2)
    return NULL;
  struct rn_member *youngest = NULL;
  for (uint32_t i = 0; i < m->count; i++) {
    struct rn_member *member = rn_members_at(m, i);
    if (member->group == largest && member != m->self &&
        (youngest == NULL || member->since_ns > youngest->since_ns))
      youngest = member;
  }
  return youngest;
}

/* If the table is full, removes the oldest tombstone, or else a member of the largest group. */
static bool make_room(struct rn_members *m, uint16_t newcomer) {
  struct rn_member *oldest = NULL;
  if (m->count < m->capacity)
    return true;
  for (uint32_t i = 0; i < m->count; i++) {
    struct rn_member *member = rn_members_at(m, i);
    if (is_tombstone(member) && member != m->self &&
        (oldest == NULL || member->since_ns < oldest->since_ns))
      oldest = member;
  }
  if (oldest == NULL)
    oldest = member_to_evict(m, newcomer);
  if (oldest == NULL)
    return false;
  m->stats.evicted++;
  remove_member(m, oldest);
  return true;
}

void rn_members_bury(struct rn_members *m, uint64_t before_ns) {
  for (uint32_t i = m->count; m->stats.tombstones > 0 && i-- > 0;) {
    struct rn_member *member = rn_members_at(m, i);
    if (is_tombstone(member) && member != m->self && member->since_ns < before_ns)
      remove_member(m, member);
  }
}

/* ---- addresses ---- */

static bool addr_usable(const struct rn_addr *a) {
  static const uint8_t zero[16];
  return (a->family == 4 || a->family == 6) && a->port != 0 && memcmp(a->ip, zero, 16) != 0;
}

static bool is_alias(const struct rn_swim_update *u) {
  char text[RN_ADDR_TEXT_BYTES], alias[RN_ADDR_TEXT_BYTES + 5];
  if (u->node_id.len < 5 || memcmp(u->node_id.p, "seed-", 5) != 0)
    return false;
  int n = snprintf(alias, sizeof(alias), "seed-%s", rn_addr_text(&u->addr, text));
  return u->node_id.len == (size_t)n && memcmp(u->node_id.p, alias, u->node_id.len) == 0;
}

/* Whether a member with this incarnation may have the address. If so, the member that has it now
 * loses it: an alias is removed, any other member becomes Failed. Only Alive and Suspect members
 * have an address. */
static bool claim_addr(struct rn_members *m, const struct rn_member *member, bool alias,
                       uint64_t incarnation, const struct rn_addr *addr, uint64_t now_ns) {
  struct rn_member *other = rn_members_by_addr(m, addr);
  if (other == NULL || other == member)
    return true;
  if (alias || (!other->alias && incarnation <= other->incarnation))
    return false;
  if (other->alias) {
    remove_member(m, other);
    return true;
  }
  m->stats.replaced++;
  forget_addr(m, other);
  set_state(m, other, RN_SWIM_FAILED, now_ns);
  if (m->events != NULL)
    m->events->replaced(m->app, other);
  return true;
}

/* No other member may have the address: claim_addr. */
static void index_addr(struct rn_members *m, const struct rn_member *member) {
  if (rn_members_by_addr(m, &member->about->addr) != member)
    rn_lookup_add(&m->addrs, addr_hash(m, &member->about->addr), rn_slab_idx(m->slab, member));
}

/* ---- what members say about themselves ---- */

void rn_members_share(struct rn_members *m, rn_members_keeper *keep, void *app) {
  m->keep = keep;
  m->keep_app = app;
}

static void set_about(struct rn_members *m, struct rn_member *member,
                      const struct rn_member_about *about) {
  struct rn_member_about *own = &m->abouts[rn_slab_idx(m->slab, member)];
  if (m->keep == NULL)
    *own = *about;
  member->about = m->keep == NULL ? own : m->keep(m->keep_app, about);
}

static struct rn_member_about *about_self(struct rn_members *m) { return &m->abouts[0]; }

/* ---- applying ---- */

void rn_members_clock(struct rn_members *m, uint64_t wall_ms) {
  const uint64_t highest = wall_ms < RN_INCARNATION_MAX - RN_INCARNATION_AHEAD
                               ? wall_ms + RN_INCARNATION_AHEAD
                               : RN_INCARNATION_MAX;
  if (highest > m->highest)
    m->highest = highest;
}

uint64_t rn_members_highest(const struct rn_members *m) { return m->highest; }

static bool acceptable(struct rn_members *m, const struct rn_swim_update *u) {
  uint64_t *reason = NULL;
  if (u->node_id.len == 0 || u->node_id.len > RN_MEMBER_ID_MAX ||
      !rn_text_printable(u->node_id.p, u->node_id.len))
    reason = &m->stats.bad_ids;
  else if (u->incarnation > m->highest - (u->state != RN_SWIM_ALIVE))
    reason = &m->stats.bad_incarnations;
  else if (!addr_usable(&u->addr))
    reason = &m->stats.bad_addrs;
  if (reason != NULL)
    ++*reason;
  return reason == NULL;
}

static uint8_t kind_of(const struct rn_member *member) {
  static const struct rn_bin_str tag = { RN_CLUSTER_TAG, sizeof(RN_CLUSTER_TAG) - 1 };
  struct rn_bin_str value;
  /* An alias stands for an unknown node, so its tags say nothing. */
  if (member->alias || !rn_tags_get(&member->about->tags, tag, &value))
    return RN_MEMBER_PUBLISHED;
  return value.len == 1 && value.p[0] == '1' ? RN_MEMBER_SWIM_1 : RN_MEMBER_SWIM_2;
}

static struct rn_member *members_add(struct rn_members *m, const struct rn_swim_update *u,
                                     bool alias, uint64_t now_ns) {
  const uint16_t group = group_of(m, m->told.family != 0 ? &m->told : &u->addr);
  if (!make_room(m, group)) {
    m->stats.limit++;
    return NULL;
  }
  struct rn_member *member = rn_slab_take(m->slab);
  if (member == NULL) {
    m->stats.limit++;
    return NULL;
  }
  memset(member, 0, sizeof(*member));
  struct rn_member_about about = { .addr = u->addr, .id_len = (uint8_t)u->node_id.len };
  memcpy(about.id, u->node_id.p, u->node_id.len);
  rn_kring_places(u->node_id, about.ring);
  m->stats.tags_left_out += rn_tags_of_wire(&about.tags, u->tags);
  set_about(m, member, &about);
  member->group = group;
  rn_list_init(&member->rumor);
  member->incarnation = u->incarnation;
  member->state = (uint8_t)u->state;
  member->since_ns = now_ns;
  member->alias = alias;
  member->kind = kind_of(member) & 3u;
  member->place = m->count;
  account(m, member, true);
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    rn_order_add(&m->orders[ring], member);
  m->places[m->count++] = rn_slab_idx(m->slab, member);
  m->stats.members = m->count;
  rn_lookup_add(&m->ids, id_hash(m, u->node_id), rn_slab_idx(m->slab, member));
  return member;
}

static unsigned int insert(struct rn_members *m, const struct rn_swim_update *u, bool alias,
                           enum rn_member_source source, uint64_t now_ns, struct rn_member **out) {
  const bool keeps_addr = u->state < RN_SWIM_FAILED;
  if (keeps_addr && !claim_addr(m, NULL, alias, u->incarnation, &u->addr, now_ns)) {
    m->stats.stale++;
    *out = alias ? rn_members_by_addr(m, &u->addr) : NULL;
    return 0;
  }
  struct rn_member *member = *out = members_add(m, u, alias, now_ns);
  if (member == NULL)
    return 0;
  member->own_incarnation = source != RN_MEMBER_HEARSAY ? u->incarnation : 0;
  if (keeps_addr)
    index_addr(m, member);
  return RN_MEMBER_ADDED | RN_MEMBER_STATE;
}

/* Raises our incarnation above `than`, so that peers take our update for newer. The result may be
 * one above rn_members_highest: peers then believe it a millisecond later. */
static void raise_own_incarnation(struct rn_members *m, uint64_t than) {
  set_incarnation(m, m->self, than < RN_INCARNATION_MAX ? than + 1 : RN_INCARNATION_MAX);
}

/* Refute: a peer reported a wrong state for us, so announce ourselves with a higher incarnation. */
static unsigned int refute(struct rn_members *m, const struct rn_swim_update *u) {
  const struct rn_member *me = m->self;
  const bool same = u->incarnation == me->incarnation && u->state == RN_SWIM_ALIVE;
  if (u->incarnation < me->incarnation || same)
    return 0;
  /* Peers ignore our Left while its incarnation is below the one from our previous run. */
  if (m->left) {
    if (u->incarnation == me->incarnation || u->state == RN_SWIM_LEFT)
      return 0;
    raise_own_incarnation(m, u->incarnation);
    return RN_MEMBER_INCARNATION;
  }
  raise_own_incarnation(m, u->incarnation);
  m->stats.refuted++;
  m->stats.twins += u->state == RN_SWIM_ALIVE && !rn_addr_eq(&u->addr, &me->about->addr);
  return RN_MEMBER_REFUTE | RN_MEMBER_INCARNATION;
}

static bool wins(const struct rn_member *member, const struct rn_swim_update *u,
                 enum rn_member_source source) {
  if (u->incarnation > member->incarnation)
    return true;
  if (u->incarnation == member->incarnation && (uint8_t)u->state > member->state)
    return true;
  return source != RN_MEMBER_HEARSAY && member->state != RN_SWIM_LEFT &&
         u->incarnation >= member->own_incarnation;
}

static unsigned int take_tags(struct rn_members *m, struct rn_member *member,
                              const struct rn_swim_update *u) {
  struct rn_tags tags;
  m->stats.tags_left_out += rn_tags_of_wire(&tags, u->tags);
  if (rn_tags_eq(&tags, &member->about->tags))
    return 0;
  struct rn_member_about about = *member->about;
  about.tags = tags;
  account(m, member, false);
  set_about(m, member, &about);
  member->kind = kind_of(member) & 3u;
  account(m, member, true);
  return RN_MEMBER_TAGS;
}

static unsigned int change(struct rn_members *m, struct rn_member *member,
                           const struct rn_swim_update *u, enum rn_member_source source,
                           uint64_t now_ns) {
  unsigned int changes = 0;
  const bool keeps_addr = u->state < RN_SWIM_FAILED,
             moves = !rn_addr_eq(&u->addr, &member->about->addr);
  if (keeps_addr &&
      !claim_addr(m, member, member->alias,
                  u->incarnation > member->incarnation ? u->incarnation : member->incarnation,
                  &u->addr, now_ns)) {
    m->stats.stale++;
    return 0;
  }
  if (moves || !keeps_addr)
    forget_addr(m, member);
  if (moves) {
    struct rn_member_about about = *member->about;
    about.addr = u->addr;
    set_about(m, member, &about);
    changes |= RN_MEMBER_ADDR;
  }
  if (keeps_addr)
    index_addr(m, member);
  if (u->incarnation > member->incarnation) {
    set_incarnation(m, member, u->incarnation);
    if (u->state == RN_SWIM_LEFT) /* it still drains, so it is not buried yet */
      member->since_ns = now_ns;
    changes |= RN_MEMBER_INCARNATION;
  }
  if (source != RN_MEMBER_HEARSAY)
    member->own_incarnation = u->incarnation;
  if ((uint8_t)u->state != member->state) {
    set_state(m, member, u->state, now_ns);
    changes |= RN_MEMBER_STATE;
  }
  /* An update about a Failed or Left member comes without its tags: keep the last ones. */
  if (keeps_addr)
    changes |= take_tags(m, member, u);
  return changes;
}

unsigned int rn_members_apply(struct rn_members *m, const struct rn_swim_update *heard,
                              enum rn_member_source source, uint64_t now_ns,
                              struct rn_member **out) {
  struct rn_member *ignored, **found = out != NULL ? out : &ignored;
  struct rn_swim_update said = *heard;
  const struct rn_swim_update *u = &said;
  *found = NULL;
  if (source != RN_MEMBER_HEARSAY && u->state != RN_SWIM_LEFT)
    said.state = RN_SWIM_ALIVE;
  if (!acceptable(m, u))
    return 0;
  struct rn_member *member = *found = rn_members_by_id(m, u->node_id);
  if (member == m->self)
    return refute(m, u);
  /* No other member gets our address, not even a Failed one: we would ping it there. */
  if (rn_addr_eq(&u->addr, &m->self->about->addr)) {
    m->stats.stale++;
    return 0;
  }
  if (member == NULL)
    return insert(m, u, is_alias(u), source, now_ns, found);
  if (source == RN_MEMBER_ASKER && u->state == RN_SWIM_ALIVE && member->state != RN_SWIM_LEFT &&
      u->incarnation <= member->incarnation)
    said.state = member->state;
  unsigned int changes = 0;
  if (wins(member, u, source))
    changes = change(m, member, u, source, now_ns);
  else
    m->stats.stale++;
  if (source != RN_MEMBER_HEARSAY)
    member->behind = u->incarnation < member->incarnation;
  return changes;
}

bool rn_members_judge(struct rn_members *m, struct rn_member *member, enum rn_swim_state state,
                      uint64_t now_ns) {
  RN_ASSERT(member != m->self && (state == RN_SWIM_SUSPECT || state == RN_SWIM_FAILED));
  if (state <= member->state)
    return false;
  if (state == RN_SWIM_FAILED)
    forget_addr(m, member);
  set_state(m, member, state, now_ns);
  return true;
}

bool rn_members_vouch(struct rn_members *m, struct rn_member *member, uint64_t now_ns) {
  if (member->state == RN_SWIM_ALIVE || member->state == RN_SWIM_LEFT || member == m->self ||
      member->incarnation >= m->highest)
    return false;
  if (is_tombstone(member)) {
    if (!claim_addr(m, member, member->alias, member->incarnation + 1, &member->about->addr,
                    now_ns))
      return false;
    index_addr(m, member);
  }
  set_incarnation(m, member, member->incarnation + 1);
  set_state(m, member, RN_SWIM_ALIVE, now_ns);
  return true;
}

/* ---- ourselves ---- */

int rn_members_init(void *mem, uint32_t capacity, const uint8_t hash_key[16],
                    const struct rn_swim_update *self, const struct rn_members_events *events,
                    void *app, uint64_t now_ns, struct rn_members **out) {
  if (capacity < 1 || capacity > CAPACITY_MAX)
    return RN_ERR_INVAL;
  const struct layout l = layout(capacity);
  uint8_t *base = mem;
  struct rn_members *m = mem;
  memset(m, 0, sizeof(*m));
  memcpy(m->hash_key, hash_key, sizeof(m->hash_key));
  m->capacity = capacity;
  m->events = events;
  m->app = app;
  m->places = (uint32_t *)(void *)(base + l.places);
  m->abouts = (struct rn_member_about *)(void *)(base + l.abouts);
  rn_lookup_init(&m->ids, base + l.ids, capacity);
  rn_lookup_init(&m->addrs, base + l.addrs, capacity);
  rn_members_clock(m, self->incarnation);
  if (rn_slab_init(base + l.slab, sizeof(struct rn_member), capacity, &m->slab) != RN_OK ||
      !acceptable(m, self) || self->state != RN_SWIM_ALIVE)
    return RN_ERR_INVAL;
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    m->orders[ring] = (struct rn_order){ .slab = m->slab,
                                         .entries = (uint32_t *)(void *)(base + l.orders) +
                                                    (size_t)ring * capacity,
                                         .idx_mask = (uint32_t)rn_double_to(1, capacity) - 1,
                                         .ring = ring };
  insert(m, self, false, RN_MEMBER_ITSELF, now_ns, &m->self);
  *out = m;
  return RN_OK;
}

int rn_members_mark_own(struct rn_members *m) {
  static const struct rn_bin_str tag = { RN_CLUSTER_TAG, sizeof(RN_CLUSTER_TAG) - 1 };
  const int err =
      rn_tags_set(&about_self(m)->tags, tag, (struct rn_bin_str){ RN_CLUSTER_VERSION, 1 });
  m->self->kind = kind_of(m->self) & 3u;
  return err;
}

int rn_members_tag_set(struct rn_members *m, struct rn_bin_str key, struct rn_bin_str value) {
  int err = rn_tags_set(&about_self(m)->tags, key, value);
  if (err == RN_OK)
    raise_own_incarnation(m, m->self->incarnation);
  return err;
}

void rn_members_tag_unset(struct rn_members *m, struct rn_bin_str key) {
  if (rn_tags_unset(&about_self(m)->tags, key))
    raise_own_incarnation(m, m->self->incarnation);
}

bool rn_members_move(struct rn_members *m, const struct rn_addr *addr, uint64_t now_ns) {
  if (m->left || !addr_usable(addr) || rn_addr_eq(addr, &m->self->about->addr))
    return false;
  /* Peers give the address to the member with the higher incarnation. */
  const struct rn_member *before = rn_members_by_addr(m, addr);
  const bool is_newer = before != NULL && before->incarnation > m->self->incarnation;
  raise_own_incarnation(m, is_newer ? before->incarnation : m->self->incarnation);
  (void)claim_addr(m, m->self, false, UINT64_MAX, addr, now_ns);
  forget_addr(m, m->self);
  about_self(m)->addr = *addr;
  index_addr(m, m->self);
  return true;
}

void rn_members_rise(struct rn_members *m, uint64_t by) {
  if (!m->left && m->self->incarnation + by + RISE_ROOM_MS <= m->highest)
    raise_own_incarnation(m, m->self->incarnation + by - 1);
}

void rn_members_leave(struct rn_members *m, uint64_t now_ns) {
  m->left = true;
  raise_own_incarnation(m, m->self->incarnation);
  set_state(m, m->self, RN_SWIM_LEFT, now_ns);
}

void rn_member_put(struct rn_bin_writer *w, const struct rn_member *member) {
  rn_swim_put_update(w, id_of(member), &member->about->addr, member->incarnation,
                     (enum rn_swim_state)member->state, member->about->tags.count);
  rn_tags_put(w, &member->about->tags);
}

/* ---- checking ---- */

static int check_member(const struct rn_members *m, const struct rn_member *member,
                        uint32_t place) {
  RN_REQUIRE(member->place == place && member->about->id_len > 0 &&
             member->about->id[member->about->id_len] == 0);
  RN_REQUIRE(member->state < RN_SWIM_STATE_COUNT && member->incarnation <= RN_INCARNATION_MAX);
  RN_REQUIRE(rn_members_by_id(m, id_of(member)) == member &&
             rn_tags_check(&member->about->tags) == RN_OK);
  const bool at_addr = rn_members_by_addr(m, &member->about->addr) == member;
  return at_addr == (!is_tombstone(member) || member == m->self) ? RN_OK : RN_ERR_STATE;
}

int rn_members_check(const struct rn_members *m) {
  uint64_t alive = 0, tombstones = 0, by_state[RN_SWIM_STATE_COUNT] = { 0 };
  struct rn_digest digest = { 0 };
  RN_REQUIRE(m->count >= 1 && m->count <= m->capacity && m->stats.members == m->count);
  RN_REQUIRE(rn_slab_in_use(m->slab) == m->count && m->ids.count == m->count);
  RN_REQUIRE(rn_members_at(m, m->self->place) == m->self && m->self->about == m->abouts);
  for (uint32_t i = 0; i < m->count; i++) {
    const struct rn_member *member = rn_members_at(m, i);
    RN_REQUIRE(check_member(m, member, i) == RN_OK);
    alive += member->state == RN_SWIM_ALIVE;
    tombstones += is_tombstone(member);
    by_state[member->state] += !member->alias;
    rn_digest_toggle(&digest, member);
  }
  RN_REQUIRE(m->addrs.count == m->count - tombstones + is_tombstone(m->self));
  RN_REQUIRE(memcmp(by_state, m->stats.by_state, sizeof(by_state)) == 0);
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    RN_REQUIRE(m->orders[ring].count == m->count && rn_order_check(&m->orders[ring]) == RN_OK);
  RN_REQUIRE(tombstones == m->stats.tombstones && memcmp(&digest, &m->digest, sizeof(digest)) == 0);
  return alive == m->stats.alive ? RN_OK : RN_ERR_STATE;
}
