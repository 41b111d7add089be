/* dataplane/net/hop.c */
#include "dataplane/net/hop.h"

#define LAST_NS UINT64_C(10000000) /* struct rn_hop_last is good for this long */
#define GOOD_NS UINT64_C(50000000) /* and the MAC address of a path */
/* The kernel does not announce all changes: a redirect, for example, or a router that fell silent.
 * So its answers have an age. */
#define FOUND_NS   UINT64_C(10000000000)
#define MISSING_NS UINT64_C(1000000000)
/* An answer waits this long for the kernel's next hop. Then it goes back as its question came. */
#define PATIENCE_NS UINT64_C(100000000)

size_t rn_hops_footprint(uint32_t neighbours) {
  const size_t table = rn_neigh_footprint(neighbours);
  const size_t paths = (size_t)neighbours * RN_HOP_PATHS_PER_NEIGHBOUR;
  return table == 0 ? 0 : 2 * table + paths * sizeof(struct rn_route_entry);
}

int rn_hops_init(struct rn_hops *h, void *mem, const struct rn_hops_config *cfg) {
  const size_t table = rn_neigh_footprint(cfg->neighbours);
  uint8_t *at = mem;
  *h = (struct rn_hops){ .cfg = *cfg };
  int err = rn_neigh_init(at, cfg->neighbours, cfg->seed, cfg->st, &h->neigh);
  if (err == RN_OK)
    err = rn_neigh_init(at + table, cfg->neighbours, cfg->seed, cfg->st, &h->senders);
  for (size_t i = 0; i < 2 && err == RN_OK; i++)
    err = rn_bucket_init(&h->questions[i], RN_HOP_QUESTIONS_PER_S, RN_HOP_QUESTIONS_BURST);
  if (err == RN_OK && cfg->kernel != NULL)
    rn_route_cache_init(&h->routes, (void *)(at + 2 * table),
                        cfg->neighbours * RN_HOP_PATHS_PER_NEIGHBOUR, cfg->seed);
  return err;
}

static bool may_ask(struct rn_hops *h, uint64_t now_ns, bool dialled) {
  const bool may = rn_bucket_take(&h->questions[dialled], 1, now_ns) == RN_OK;
  h->cfg.st->route_questions += may;
  return may;
}

/* The peer's entry, which may have to be taken from another peer. */
static inline struct rn_hop_last *last_of(struct rn_hops *h, const struct rn_addr *peer) {
  const uint8_t *end = peer->ip + (peer->family == 4 ? 2 : 14);
  struct rn_hop_last *l = &h->last[(uint32_t)(end[0] << 8 | end[1]) % RN_HOP_LAST];
  if (!rn_addr_same_ip(peer, &l->peer))
    *l = (struct rn_hop_last){ .peer = *peer };
  return l;
}

/* ---- neighbours ---- */

/* local: the source of the datagram that needs the neighbour; NULL: there is none. */
static void solicit(const struct rn_hops *h, const struct rn_addr *local,
                    const struct rn_addr *hop) {
  const struct rn_net_if *nif = h->cfg.nif;
  const struct rn_addr *source = rn_net_source(nif, hop);
  /* A router outside our prefixes may know only the address that it routes to us. A service address
   * belongs to other machines too, and must not get our MAC address. */
  if (local != NULL && local->family == hop->family && !rn_net_on_link(nif, hop) &&
      !rn_net_is_service(nif, local))
    source = local;
  for (uint32_t i = 0; source == NULL && i < nif->addr_count; i++) {
    if (nif->addrs[i].addr.family == hop->family)
      source = &nif->addrs[i].addr;
  }
  if (source != NULL)
    h->cfg.solicit(h->cfg.solicit_ctx, source, hop);
}

/* RN_OK or RN_ERR_AGAIN. */
static int neighbour(struct rn_hops *h, uint64_t now_ns, const struct rn_path *path,
                     const struct rn_addr *hop, bool dialled, uint8_t mac[6]) {
  const enum rn_neigh_verdict v = rn_neigh_lookup(h->neigh, now_ns, hop, mac);
  bool known = v == RN_NEIGH_KNOWN || v == RN_NEIGH_KNOWN_ASK;
  bool due = v == RN_NEIGH_ASK || v == RN_NEIGH_KNOWN_ASK;
  if (h->cfg.kernel != NULL && (due || !rn_neigh_was_told(h->neigh, hop)) &&
      may_ask(h, now_ns, dialled)) {
    const enum rn_neigh_trust trust = h->cfg.kernel->neighbour(h->cfg.kernel_ctx, hop, mac);
    rn_neigh_tell(h->neigh, now_ns, hop, trust, mac);
    known = rn_neigh_peek(h->neigh, hop, mac) == RN_NEIGH_KNOWN;
    due = due && !rn_neigh_is_sure(h->neigh, hop);
  }
  if (due)
    solicit(h, &path->local, hop);
  return known ? RN_OK : RN_ERR_AGAIN;
}

static bool came_from(struct rn_hops *h, const struct rn_addr *peer, uint8_t mac[6]) {
  return rn_neigh_peek(h->senders, peer, mac) == RN_NEIGH_KNOWN;
}

/* By the port's prefixes and its default gateway. A peer that came through another router is
 * answered through that. But a balancer that brings datagrams for a service address takes no
 * answers back. */
static int by_prefix(struct rn_hops *h, uint64_t now_ns, const struct rn_path *path,
                     uint8_t mac[6]) {
  const struct rn_addr *hop = rn_net_next_hop(h->cfg.nif, &path->remote);
  if ((hop == NULL || !rn_net_is_service(h->cfg.nif, &path->local)) &&
      came_from(h, &path->remote, mac))
    return RN_OK;
  return hop != NULL ? neighbour(h, now_ns, path, hop, false, mac) : RN_ERR_NOENT;
}

/* ---- configured routes ---- */

/* Rendezvous hashing: when a gateway falls silent, only its own peers move. The hash has no key, so
 * that all lcores, and the next start, choose the same. */
static uint64_t weight(const struct rn_addr *peer, const struct rn_addr *gateway) {
  uint64_t w[4], h = 0;
  memcpy(w, gateway->ip, 16);
  memcpy(w + 2, peer->ip, 16);
  for (size_t i = 0; i < 4; i++) {
    h = (h ^ w[i]) * 0x9e3779b97f4a7c15u;
    h ^= h >> 32;
  }
  return h;
}

static int by_route(struct rn_hops *h, const struct rn_config_gateways *r,
                    const struct rn_addr *peer, uint8_t mac[6]) {
  uint64_t best = 0;
  for (const struct rn_addr *g = r->gateways; g < r->gateways + r->count; g++) {
    const uint64_t w = weight(peer, g) | 1;
    if (w > best && rn_neigh_answers(h->neigh, g, mac))
      best = w;
  }
  return best != 0 || came_from(h, peer, mac) ? RN_OK : RN_ERR_AGAIN;
}

void rn_hops_tidy(struct rn_hops *h, uint64_t now_ns) {
  const struct rn_net_if *nif = h->cfg.nif;
  for (const struct rn_config_gateways *r = nif->routes; r < nif->routes + nif->route_count; r++) {
    for (const struct rn_addr *g = r->gateways; g < r->gateways + r->count; g++) {
      if (rn_neigh_probe(h->neigh, now_ns, g))
        solicit(h, NULL, g);
    }
  }
}

__attribute__((noinline)) static int by_config(struct rn_hops *h, uint64_t now_ns,
                                               const struct rn_path *path, uint8_t mac[6]) {
  struct rn_hop_last *l = last_of(h, &path->remote);
  if (now_ns < l->tx_end_ns) {
    memcpy(mac, l->tx_mac, 6);
    return RN_OK;
  }
  const struct rn_config_gateways *r = rn_net_route(h->cfg.nif, &path->remote);
  const int err = r != NULL ? by_route(h, r, &path->remote, mac) : by_prefix(h, now_ns, path, mac);
  if (err == RN_OK) {
    l->tx_end_ns = now_ns + LAST_NS;
    memcpy(l->tx_mac, mac, 6);
  }
  return err;
}

/* ---- the kernel's routes ---- */

/* Asks the kernel for a path, unless its entry e is fresh. e may be NULL. Returns the entry, which
 * is old or NULL if a limit is in the way. */
static struct rn_route_entry *refresh(struct rn_hops *h, uint64_t now_ns,
                                      const struct rn_path *path, struct rn_route_entry *e,
                                      bool dialled) {
  if (e != NULL) {
    e->used_ns = now_ns;
    if (e->generation == h->generation && now_ns < e->ask_ns)
      return e;
  }
  struct rn_route_entry *to =
      e != NULL ? e : rn_route_cache_room(&h->routes, now_ns, path, dialled);
  if (to == NULL || !may_ask(h, now_ns, dialled)) {
    h->cfg.st->route_limit++;
    return e;
  }
  if (e == NULL)
    *to = (struct rn_route_entry){ .path = *path, .dialled = dialled, .used_ns = now_ns };
  const struct rn_route before = to->route;
  h->cfg.kernel->route(h->cfg.kernel_ctx, h->cfg.nif, path, &to->route);
  if (to->route.verdict != before.verdict || to->route.elsewhere != before.elsewhere)
    to->explained = false;
  to->generation = h->generation;
  to->ask_ns = now_ns + (to->route.verdict == RN_ROUTE_FOUND ? FOUND_NS : MISSING_NS);
  return to;
}

static void explain(const struct rn_hops *h, uint64_t now_ns, struct rn_route_entry *e) {
  if (!e->explained)
    h->cfg.kernel->explain(h->cfg.kernel_ctx, now_ns, h->cfg.nif, &e->path.remote, &e->route);
  e->explained = true;
}

/* For a path without a route: whether the way that the peer's datagrams came may be used. */
static bool goes_back(struct rn_hops *h, const struct rn_route_entry *e, uint8_t mac[6]) {
  return e->route.verdict != RN_ROUTE_FORBIDDEN && came_from(h, &e->path.remote, mac);
}

static int by_entry(struct rn_hops *h, uint64_t now_ns, const struct rn_path *path,
                    struct rn_route_entry *e, uint8_t mac[6]) {
  if (e->route.verdict != RN_ROUTE_FOUND) {
    if (goes_back(h, e, mac))
      return RN_OK;
    explain(h, now_ns, e);
    return RN_ERR_NOENT;
  }
  if (e->dialled && e->route.elsewhere != 0) /* a rule for the source is not seen before */
    explain(h, now_ns, e);
  if (neighbour(h, now_ns, path, &e->route.hop, e->dialled, mac) == RN_OK) {
    e->waiting_ns = 0;
    e->good_ns = now_ns + GOOD_NS;
    memcpy(e->mac, mac, 6);
    return RN_OK;
  }
  if (e->waiting_ns == 0)
    e->waiting_ns = now_ns;
  /* A peer on the link is nearly always the sender of its own datagrams. */
  const bool direct =
      rn_addr_same_ip(&e->route.hop, &path->remote) && !rn_net_is_service(h->cfg.nif, &path->local);
  const bool waits = !direct && now_ns - e->waiting_ns < PATIENCE_NS;
  return !waits && came_from(h, &path->remote, mac) ? RN_OK : RN_ERR_AGAIN;
}

static struct rn_path dial_key(const struct rn_addr *peer) {
  return (struct rn_path){ .remote = *peer };
}

__attribute__((noinline)) static int by_kernel(struct rn_hops *h, uint64_t now_ns,
                                               const struct rn_path *path, struct rn_route_entry *e,
                                               uint8_t mac[6]) {
  const struct rn_path key = dial_key(&path->remote);
  struct rn_route_entry *dial = e == NULL ? rn_route_cache_find(&h->routes, &key) : NULL;
  e = refresh(h, now_ns, path, e, e != NULL ? e->dialled : dial != NULL);
  if (e == NULL)
    e = dial; /* the same peer, from another port */
  return e != NULL ? by_entry(h, now_ns, path, e, mac) : by_prefix(h, now_ns, path, mac);
}

int rn_hops_find(struct rn_hops *h, uint64_t now_ns, const struct rn_path *path, uint8_t mac[6]) {
  if (h->cfg.kernel == NULL)
    return by_config(h, now_ns, path, mac);
  struct rn_route_entry *e = h->last_route;
  if (e == NULL || !rn_route_same_path(&e->path, path))
    e = h->last_route = rn_route_cache_find(&h->routes, path);
  if (e == NULL || now_ns >= e->good_ns)
    return by_kernel(h, now_ns, path, e, mac);
  memcpy(mac, e->mac, 6);
  return RN_OK;
}

int rn_hops_source(struct rn_hops *h, uint64_t now_ns, const struct rn_addr *peer,
                   struct rn_addr *out) {
  const struct rn_net_if *nif = h->cfg.nif;
  const struct rn_addr *source = rn_net_source(nif, peer);
  if (h->cfg.kernel != NULL) {
    const struct rn_path key = dial_key(peer);
    struct rn_route_entry *e =
        refresh(h, now_ns, &key, rn_route_cache_find(&h->routes, &key), true);
    uint8_t mac[6];
    if (e == NULL)
      return RN_ERR_AGAIN;
    const struct rn_route *r = &e->route;
    const bool found = r->verdict == RN_ROUTE_FOUND;
    if (found && rn_net_is_ours(nif, r->source.family, r->source.ip))
      source = &r->source;
    else if (!found && !goes_back(h, e, mac))
      source = NULL;
    if (source != &r->source || r->elsewhere != 0)
      explain(h, now_ns, e);
  }
  if (source == NULL) {
    h->cfg.st->drop_no_route++;
    return RN_ERR_NOENT;
  }
  *out = *source;
  return RN_OK;
}

void rn_hops_outdate(struct rn_hops *h) { h->generation++; }

/* ---- senders ---- */

__attribute__((noinline)) static void
learn_sender(struct rn_hops *h, uint64_t now_ns, const struct rn_addr *peer, const uint8_t mac[6]) {
  const struct rn_addr *hop = rn_net_next_hop(h->cfg.nif, peer);
  uint8_t known[6];
  if (hop == peer && h->cfg.kernel == NULL) {
    rn_neigh_learn(h->neigh, now_ns, peer, mac);
    return;
  }
  if (hop == peer)
    rn_neigh_compare(h->neigh, now_ns, peer, mac);
  else if (hop != NULL && rn_neigh_peek(h->neigh, hop, known) == RN_NEIGH_KNOWN &&
           memcmp(known, mac, 6) == 0)
    return; /* a peer behind the default gateway needs no entry */
  rn_neigh_learn(h->senders, now_ns, peer, mac);
}

void rn_hops_heard(struct rn_hops *h, uint64_t now_ns, const struct rn_addr *peer,
                   const uint8_t mac[6]) {
  struct rn_hop_last *l = last_of(h, peer);
  if (memcmp(mac, l->rx_mac, 6) != 0)
    l->tx_end_ns = 0;
  else if (now_ns < l->rx_end_ns)
    return;
  l->rx_end_ns = now_ns + LAST_NS;
  memcpy(l->rx_mac, mac, 6);
  learn_sender(h, now_ns, peer, mac);
}

bool rn_hops_sender(struct rn_hops *h, const struct rn_addr *peer, uint8_t mac[6]) {
  if (came_from(h, peer, mac))
    return true;
  const struct rn_addr *hop = rn_net_next_hop(h->cfg.nif, peer);
  return hop != NULL && rn_neigh_peek(h->neigh, hop, mac) == RN_NEIGH_KNOWN;
}
