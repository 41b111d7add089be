/* sdk/client/failover/roster.c */
#include "client/failover/roster.h"

#include <string.h>

#include "cluster/balance/worker_set.h"
#include "util/err.h"

void rn_roster_init(struct rn_roster *r, uint64_t id, const char *zone) {
  r->id = id;
  r->zone = zone != NULL && zone[0] != '\0' ? rn_bal_key(zone, strlen(zone)) : 0;
  r->count = 0;
}

/* The count of entries if there is none. */
static uint32_t idx_of(const struct rn_roster *r, const struct rn_addr *addr) {
  uint32_t idx = 0;
  while (idx < r->count && !rn_addr_eq(&r->entries[idx].addr, addr))
    idx++;
  return idx;
}

const struct rn_roster_entry *rn_roster_find(const struct rn_roster *r,
                                             const struct rn_addr *addr) {
  const uint32_t idx = idx_of(r, addr);
  return idx < r->count ? &r->entries[idx] : NULL;
}

/* A list is shorter than the roster, so a listed entry is never the result. */
static uint32_t least_useful_idx(const struct rn_roster *r) {
  uint32_t least = 0;
  for (uint32_t i = 1; i < r->count; i++) {
    const struct rn_roster_entry *e = &r->entries[i], *l = &r->entries[least];
    if (e->listing != RN_LISTED && (l->listing == RN_LISTED || e->seen_ns < l->seen_ns))
      least = i;
  }
  return least;
}

struct rn_roster_entry *rn_roster_meet(struct rn_roster *r, const struct rn_addr *addr,
                                       uint64_t now_ns) {
  uint32_t idx = idx_of(r, addr);
  if (idx == r->count) {
    idx = r->count < RN_ROSTER_MAX ? r->count++ : least_useful_idx(r);
    r->entries[idx] = (struct rn_roster_entry){ .addr = *addr };
  }
  r->entries[idx].seen_ns = now_ns;
  return &r->entries[idx];
}

/* Rendezvous hashing: a director that comes or goes moves only its own part of the clients. */
static uint64_t rank_new(const struct rn_roster *r, const struct rn_listed_director *d) {
  uint8_t both[sizeof(r->id) + sizeof(d->addr)];
  memcpy(both, &r->id, sizeof(r->id));
  memcpy(both + sizeof(r->id), &d->addr, sizeof(d->addr));
  const uint64_t near = d->zone.len > 0 && rn_bal_key(d->zone.p, d->zone.len) == r->zone;
  return near << 63 | rn_bal_key((const char *)both, sizeof(both)) >> 1 | 1;
}

static bool is_ours(const struct rn_listed_director *d, bool from_loopback) {
  return from_loopback || !rn_addr_is_loopback(&d->addr);
}

bool rn_roster_take(struct rn_roster *r, const struct rn_director_list_view *list,
                    bool from_loopback, uint64_t now_ns) {
  const struct rn_listed_director *end = list->directors + list->count;
  bool is_news = false;
  for (const struct rn_listed_director *d = list->directors; d < end; d++)
    is_news |= is_ours(d, from_loopback) && !d->draining &&
               rn_roster_rank(rn_roster_find(r, &d->addr)) == 0;
  for (struct rn_roster_entry *e = r->entries; e < r->entries + r->count; e++) {
    const bool is_kept = e->has_facts && now_ns - e->seen_ns < RN_ROSTER_FORMER_NS;
    e->listing = e->listing != RN_UNLISTED && is_kept ? RN_FORMER : RN_UNLISTED;
  }
  for (const struct rn_listed_director *d = list->directors; d < end; d++) {
    if (!is_ours(d, from_loopback))
      continue;
    struct rn_roster_entry *e = rn_roster_meet(r, &d->addr, now_ns);
    e->listing = RN_LISTED;
    e->draining = d->draining;
    e->has_facts = d->has_facts;
    e->rank = rank_new(r, d);
    e->unfit_ns = 0;
  }
  return is_news;
}

void rn_roster_keep(struct rn_roster *r, const struct rn_addr *addr, uint64_t now_ns) {
  struct rn_roster_entry *e = rn_roster_meet(r, addr, now_ns);
  e->listing = e->listing == RN_UNLISTED ? RN_FORMER : e->listing;
  e->rank |= 1;
}

void rn_roster_unlist(struct rn_roster *r) {
  for (uint32_t i = 0; i < r->count; i++)
    r->entries[i].listing = RN_UNLISTED;
}

uint32_t rn_roster_count(const struct rn_roster *r, enum rn_listing least,
                         const struct rn_addr *but) {
  uint32_t count = 0;
  for (const struct rn_roster_entry *e = r->entries; e < r->entries + r->count; e++)
    count += e->listing >= least && (but == NULL || !rn_addr_eq(&e->addr, but));
  return count;
}

uint64_t rn_roster_rank(const struct rn_roster_entry *e) {
  return e != NULL && e->listing == RN_LISTED && !e->draining ? e->rank : 0;
}

int rn_roster_check(const struct rn_roster *r) {
  if (r->count > RN_ROSTER_MAX || rn_roster_count(r, RN_LISTED, NULL) > RN_DIRECTOR_LIST_MAX)
    return RN_ERR_STATE;
  for (uint32_t i = 0; i < r->count; i++) {
    const struct rn_roster_entry *e = &r->entries[i];
    if (idx_of(r, &e->addr) != i || (e->listing != RN_UNLISTED && e->rank == 0))
      return RN_ERR_STATE;
  }
  return RN_OK;
}
