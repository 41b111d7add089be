/* cluster/members.c */
#include "cluster/members.h"

#include "cluster/kring.h"

#include <stdio.h>
#include <string.h>

#include "util/err.h"
#include "util/hash.h"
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
  struct rn_cidmap *ids;   /* hash of the id -> index in the slab */
  struct rn_cidmap *addrs; /* address -> index in the slab; no tombstones */
  struct rn_member **places;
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
static const uint8_t no_key[1];

static bool is_tombstone(const struct rn_member *m) { return m->state >= RN_SWIM_FAILED; }

/* ---- memory ---- */

struct layout {
  size_t slab, ids, addrs, places, orders, bytes;
};

static struct layout layout(uint32_t capacity) {
  struct layout l = { .slab = (sizeof(struct rn_members) + 63) & ~(size_t)63 };
  l.ids = l.slab + rn_slab_footprint(sizeof(struct rn_member), capacity);
  l.addrs = l.ids + rn_cidmap_footprint(capacity);
  l.places = l.addrs + rn_cidmap_footprint(capacity);
  l.orders = l.places + capacity * sizeof(struct rn_member *);
  l.bytes = (l.orders + sizeof(uint32_t) * RN_KRING * capacity + 63) & ~(size_t)63;
  return l;
}

size_t rn_members_footprint(uint32_t capacity) {
  return capacity >= 1 && capacity <= CAPACITY_MAX ? layout(capacity).bytes : 0;
}

/* ---- finding ---- */

static void id_key(const struct rn_members *m, struct rn_bin_str id, uint8_t key[8]) {
  uint64_t h = rn_siphash(m->hash_key, id.p, id.len);
  memcpy(key, &h, 8);
}

static struct rn_bin_str id_of(const struct rn_member *member) {
  return (struct rn_bin_str){ member->id, member->id_len };
}

static bool has_id(const struct rn_member *member, struct rn_bin_str id) {
  return member->id_len == id.len && memcmp(member->id, id.p, id.len) == 0;
}

/* Finds a member by the hash of the id alone. After a collision, its id differs from `id`. */
static struct rn_member *by_hash(const struct rn_members *m, struct rn_bin_str id) {
  uint8_t key[8];
  uint32_t idx;
  id_key(m, id, key);
  return rn_cidmap_get(m->ids, key, sizeof(key), &no_addr, &idx) ? rn_slab_at(m->slab, idx) : NULL;
}

struct rn_member *rn_members_by_id(const struct rn_members *m, struct rn_bin_str id) {
  struct rn_member *member = by_hash(m, id);
  return member != NULL && has_id(member, id) ? member : NULL;
}

struct rn_member *rn_members_by_addr(const struct rn_members *m, const struct rn_addr *addr) {
  uint32_t idx;
  return rn_cidmap_get(m->addrs, no_key, 0, addr, &idx) ? rn_slab_at(m->slab, idx) : NULL;
}

struct rn_member *rn_members_self(const struct rn_members *m) { return m->self; }
uint32_t rn_members_count(const struct rn_members *m) { return m->count; }
struct rn_member *rn_members_at(const struct rn_members *m, uint32_t place) {
  return m->places[place];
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
  if (rn_members_by_addr(m, &member->addr) == member)
    rn_cidmap_del(m->addrs, no_key, 0, &member->addr);
}

static void remove_member(struct rn_members *m, struct rn_member *member) {
  uint8_t key[8];
  if (m->events != NULL)
    m->events->gone(m->app, member);
  forget_addr(m, member);
  id_key(m, id_of(member), key);
  rn_cidmap_del(m->ids, key, sizeof(key), &no_addr);
  account(m, member, false);
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    rn_order_remove(&m->orders[ring], member);
  m->places[member->place] = m->places[--m->count];
  m->places[member->place]->place = member->place;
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
  member->group = group_of(m, &member->addr);
}

uint64_t rn_members_secret(const struct rn_members *m, const struct rn_member *member) {
  return rn_siphash(m->hash_key, member->id, member->id_len);
}

/* The youngest member of the largest group. NULL: the newcomer's group would then be larger. */
static struct rn_member *member_to_evict(const struct rn_members *m, uint16_t newcomer) {
  uint32_t count[GROUPS] = { 0 }, largest = 0;
  for (uint32_t i = 0; i < m->count; i++)
    count[m->places[i]->group]++;
  for (uint32_t i = 1; i < GROUPS; i++)
    largest = count[i] > count[largest] ? i : largest;
  if (count[largest] < count[newcomer] + 2)
    return NULL;
  struct rn_member *youngest = NULL;
  for (uint32_t i = 0; i < m->count; i++) {
    struct rn_member *member = m->places[i];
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
  for (uint32_t i = 0; i < m->count; i++)
    if (is_tombstone(m->places[i]) && m->places[i] != m->self &&
        (oldest == NULL || m->places[i]->since_ns < oldest->since_ns))
      oldest = m->places[i];
  if (oldest == NULL)
    oldest = member_to_evict(m, newcomer);
  if (oldest == NULL)
    return false;
  m->stats.evicted++;
  remove_member(m, oldest);
  return true;
}

void rn_members_bury(struct rn_members *m, uint64_t before_ns) {
  for (uint32_t i = m->count; m->stats.tombstones > 0 && i-- > 0;)
    if (is_tombstone(m->places[i]) && m->places[i] != m->self && m->places[i]->since_ns < before_ns)
      remove_member(m, m->places[i]);
}

/* ---- addresses ---- */

static bool addr_usable(const struct rn_addr *a) {
  static const uint8_t zero[16];
  return (a->family == 4 || a->family == 6) && a->port != 0 && memcmp(a->ip, zero, 16) != 0;
}

static bool is_alias(const struct rn_swim_update *u) {
  char text[RN_ADDR_TEXT_BYTES], alias[RN_ADDR_TEXT_BYTES + 5];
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

/* The maps are as large as the table, so there is room. */
static void index_addr(struct rn_members *m, const struct rn_member *member) {
  int err = rn_cidmap_put(m->addrs, no_key, 0, &member->addr, rn_slab_idx(m->slab, member));
  RN_ASSERT(err == RN_OK);
}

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
  if (member->alias || !rn_tags_get(&member->tags, tag, &value))
    return RN_MEMBER_PUBLISHED;
  return value.len == 1 && value.p[0] == '1' ? RN_MEMBER_SWIM_1 : RN_MEMBER_SWIM_2;
}

static struct rn_member *members_add(struct rn_members *m, const struct rn_swim_update *u,
                                     bool alias, uint64_t now_ns) {
  uint8_t key[8];
  const uint16_t group = group_of(m, m->told.family != 0 ? &m->told : &u->addr);
  if (by_hash(m, u->node_id) != NULL || !make_room(m, group)) {
    m->stats.limit++;
    return NULL;
  }
  struct rn_member *member = rn_slab_take(m->slab);
  if (member == NULL) {
    m->stats.limit++;
    return NULL;
  }
  memset(member, 0, sizeof(*member));
  memcpy(member->id, u->node_id.p, u->node_id.len);
  member->id_len = (uint8_t)u->node_id.len;
  member->addr = u->addr;
  member->group = group;
  rn_list_init(&member->rumor);
  rn_kring_places(u->node_id, member->ring);
  member->incarnation = u->incarnation;
  member->state = (uint8_t)u->state;
  member->since_ns = now_ns;
  m->stats.tags_left_out += rn_tags_of_wire(&member->tags, u->tags);
  member->alias = alias;
  member->kind = kind_of(member);
  member->place = m->count;
  account(m, member, true);
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    rn_order_add(&m->orders[ring], member);
  m->places[m->count++] = member;
  m->stats.members = m->count;
  id_key(m, u->node_id, key);
  int err = rn_cidmap_put(m->ids, key, sizeof(key), &no_addr, rn_slab_idx(m->slab, member));
  RN_ASSERT(err == RN_OK);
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
  m->stats.twins += u->state == RN_SWIM_ALIVE && !rn_addr_eq(&u->addr, &me->addr);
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
  if (rn_tags_eq(&tags, &member->tags))
    return 0;
  account(m, member, false);
  member->tags = tags;
  member->kind = kind_of(member);
  account(m, member, true);
  return RN_MEMBER_TAGS;
}

static unsigned int change(struct rn_members *m, struct rn_member *member,
                           const struct rn_swim_update *u, enum rn_member_source source,
                           uint64_t now_ns) {
  unsigned int changes = 0;
  const bool keeps_addr = u->state < RN_SWIM_FAILED, moves = !rn_addr_eq(&u->addr, &member->addr);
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
    member->addr = u->addr;
    changes |= RN_MEMBER_ADDR;
  }
  if (keeps_addr)
    index_addr(m, member);
  if (u->incarnation > member->incarnation) {
    set_incarnation(m, member, u->incarnation);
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
  if (rn_addr_eq(&u->addr, &m->self->addr)) {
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
    if (!claim_addr(m, member, member->alias, member->incarnation + 1, &member->addr, now_ns))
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
  m->places = (struct rn_member **)(void *)(base + l.places);
  rn_members_clock(m, self->incarnation);
  if (rn_slab_init(base + l.slab, sizeof(struct rn_member), capacity, &m->slab) != RN_OK ||
      rn_cidmap_init(base + l.ids, capacity, hash_key, &m->ids) != RN_OK ||
      rn_cidmap_init(base + l.addrs, capacity, hash_key, &m->addrs) != RN_OK ||
      !acceptable(m, self) || self->state != RN_SWIM_ALIVE)
    return RN_ERR_INVAL;
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    m->orders[ring] =
        (struct rn_order){ .slab = m->slab,
                           .idx = (uint32_t *)(void *)(base + l.orders) + (size_t)ring * capacity,
                           .ring = ring };
  insert(m, self, false, RN_MEMBER_ITSELF, now_ns, &m->self);
  *out = m;
  return RN_OK;
}

int rn_members_tag_set(struct rn_members *m, struct rn_bin_str key, struct rn_bin_str value) {
  int err = rn_tags_set(&m->self->tags, key, value);
  if (err == RN_OK)
    raise_own_incarnation(m, m->self->incarnation);
  return err;
}

void rn_members_tag_unset(struct rn_members *m, struct rn_bin_str key) {
  if (rn_tags_unset(&m->self->tags, key))
    raise_own_incarnation(m, m->self->incarnation);
}

bool rn_members_move(struct rn_members *m, const struct rn_addr *addr, uint64_t now_ns) {
  if (m->left || !addr_usable(addr) || rn_addr_eq(addr, &m->self->addr))
    return false;
  /* Peers give the address to the member with the higher incarnation. */
  const struct rn_member *before = rn_members_by_addr(m, addr);
  const bool is_newer = before != NULL && before->incarnation > m->self->incarnation;
  raise_own_incarnation(m, is_newer ? before->incarnation : m->self->incarnation);
  (void)claim_addr(m, m->self, false, UINT64_MAX, addr, now_ns);
  forget_addr(m, m->self);
  m->self->addr = *addr;
  index_addr(m, m->self);
  return true;
}

void rn_members_rise(struct rn_members *m, uint64_t by) {
  if (!m->left && m->self->incarnation + by + RISE_ROOM_MS <= m->highest)
    raise_own_incarnation(m, m->self->incarnation + by - 1);
}

void rn_members_leave(struct rn_members *m, uint64_t now_ns) {
  if (m->left)
    return;
  m->left = true;
  raise_own_incarnation(m, m->self->incarnation);
  set_state(m, m->self, RN_SWIM_LEFT, now_ns);
}

void rn_member_put(struct rn_bin_writer *w, const struct rn_member *member) {
  rn_swim_put_update(w, id_of(member), &member->addr, member->incarnation,
                     (enum rn_swim_state)member->state, member->tags.count);
  rn_tags_put(w, &member->tags);
}

/* ---- checking ---- */

static int check_member(const struct rn_members *m, const struct rn_member *member,
                        uint32_t place) {
  RN_REQUIRE(member->place == place && member->id_len > 0 && member->id[member->id_len] == 0);
  RN_REQUIRE(member->state < RN_SWIM_STATE_COUNT && member->incarnation <= RN_INCARNATION_MAX);
  RN_REQUIRE(rn_members_by_id(m, id_of(member)) == member && rn_tags_check(&member->tags) == RN_OK);
  const bool at_addr = rn_members_by_addr(m, &member->addr) == member;
  return at_addr == (!is_tombstone(member) || member == m->self) ? RN_OK : RN_ERR_STATE;
}

int rn_members_check(const struct rn_members *m) {
  uint64_t alive = 0, tombstones = 0;
  struct rn_digest digest = { 0 };
  RN_REQUIRE(m->count >= 1 && m->count <= m->capacity && m->stats.members == m->count);
  RN_REQUIRE(rn_slab_in_use(m->slab) == m->count && rn_cidmap_count(m->ids) == m->count);
  RN_REQUIRE(rn_cidmap_count(m->addrs) <= m->count && m->places[m->self->place] == m->self);
  RN_REQUIRE(rn_cidmap_check(m->ids) == RN_OK && rn_cidmap_check(m->addrs) == RN_OK);
  for (uint32_t i = 0; i < m->count; i++) {
    RN_REQUIRE(check_member(m, m->places[i], i) == RN_OK);
    alive += m->places[i]->state == RN_SWIM_ALIVE;
    tombstones += is_tombstone(m->places[i]);
    rn_digest_toggle(&digest, m->places[i]);
  }
  for (uint32_t ring = 0; ring < RN_KRING; ring++)
    RN_REQUIRE(m->orders[ring].count == m->count && rn_order_check(&m->orders[ring]) == RN_OK);
  RN_REQUIRE(tombstones == m->stats.tombstones && memcmp(&digest, &m->digest, sizeof(digest)) == 0);
  return alive == m->stats.alive ? RN_OK : RN_ERR_STATE;
}
