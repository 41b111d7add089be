/* dataplane/net/route.c */
#include "dataplane/net/route.h"

/* For this long after its last use, an entry is safe from the paths of clients. */
#define KEPT_NS         UINT64_C(1000000000)
#define KEPT_DIALLED_NS UINT64_C(60000000000)

void rn_route_cache_init(struct rn_route_cache *c, struct rn_route_entry *entries,
                         uint32_t capacity, uint64_t seed) {
  memset(entries, 0, capacity * sizeof(*entries));
  *c = (struct rn_route_cache){ .entries = entries,
                                .seed = (seed * 0x9e3779b97f4a7c15u) | 1,
                                .set_mask = capacity / RN_ROUTE_WAYS - 1 };
}

/* The local address is left out: a port has few. */
static struct rn_route_entry *set_of_path(const struct rn_route_cache *c, const struct rn_path *p) {
  uint64_t w[2];
  memcpy(w, p->remote.ip, sizeof(w));
  uint64_t h = (w[0] ^ c->seed) * 0x9e3779b97f4a7c15u + w[1];
  h = (h ^ h >> 32) * c->seed + ((uint64_t)p->remote.port << 16 | p->local.port);
  h = (h ^ h >> 32) * 0x9e3779b97f4a7c15u;
  return &c->entries[(size_t)((uint32_t)(h >> 40) & c->set_mask) * RN_ROUTE_WAYS];
}

struct rn_route_entry *rn_route_cache_find(const struct rn_route_cache *c,
                                           const struct rn_path *path) {
  struct rn_route_entry *set = set_of_path(c, path);
  for (struct rn_route_entry *e = set; e < set + RN_ROUTE_WAYS; e++) {
    if (rn_route_same_path(&e->path, path))
      return e;
  }
  return NULL;
}

static uint64_t kept_until(const struct rn_route_entry *e) {
  return e->ask_ns == 0 ? 0 : e->used_ns + (e->dialled ? KEPT_DIALLED_NS : KEPT_NS);
}

struct rn_route_entry *rn_route_cache_room(const struct rn_route_cache *c, uint64_t now_ns,
                                           const struct rn_path *path, bool dialled) {
  struct rn_route_entry *set = set_of_path(c, path), *least = set;
  for (struct rn_route_entry *e = set + 1; e < set + RN_ROUTE_WAYS; e++) {
    if (kept_until(e) < kept_until(least))
      least = e;
  }
  return dialled || kept_until(least) <= now_ns ? least : NULL;
}
