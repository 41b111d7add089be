/* dataplane/serve/director_routes.c: which routes there are, and how they change while they have
 * calls.
 *
 * A route has a place, which holds its workers and what is known of them. The route keeps its place
 * for as long as new configurations have the route, and then until the last call of the route has
 * ended. There are twice as many places as routes, so that all routes can be replaced together. */
#include "dataplane/serve/director_priv.h"
#include "util/err.h"

#include <stdio.h>
#include <string.h>

/* ---- one route ---- */

/* A route whose tags select other workers counts as another route. */
static bool is_same(const struct rn_config_route *a, const struct rn_config_route *b) {
  return a->call_all == b->call_all && strcmp(a->method, b->method) == 0 &&
         rn_tags_eq(&a->tags, &b->tags);
}

static bool is_get_worker(const struct rn_config_route *r) { return r->method[0] == '\0'; }

static struct rn_config_route get_worker_route(const struct rn_config_director *cfg) {
  return (struct rn_config_route){ .tags = cfg->worker_tags,
                                   .strategy = cfg->strategy,
                                   .max_in_flight = 1 };
}

static struct rn_bal_config bal_config(const struct rn_config_route *r) {
  struct rn_bal_config c = rn_bal_defaults(rn_bal_strategies[r->strategy]);
  c.near_first = r->near_first;
  c.batch = (uint8_t)r->batch;
  return c;
}

/* For struct rn_share_config. Only a client with hardly any calls of the route gets room in this
 * way. Busy clients get errors instead, and keep the calls that they have. */
static bool make_room(void *quic, struct rn_share *s, uint32_t holder, uint64_t wants) {
  return wants <= s->small && rn_quic_make_room(quic, s, holder, wants);
}

/* How max_in_flight is divided among the clients' connections. */
static struct rn_share_config share_config(const struct rn_director *d,
                                           const struct rn_config_route *r) {
  const uint32_t conns = d->env->topo->config.limits.connections;
  return (struct rn_share_config){ .total = r->max_in_flight,
                                   .holders = conns,
                                   /* An honest client has a few calls at a time. */
                                   .least = r->max_in_flight / 1024,
                                   .whole = true,
                                   /* A lower limit protects the workers. A client that uses it up
                                    * does nothing wrong. */
                                   .make_room =
                                       !r->call_all && r->max_in_flight >= conns ? make_room : NULL,
                                   .ctx = d->env->quic,
                                   .name = "director.routes[].max_in_flight" };
}

/* ---- places ---- */

struct parts {
  size_t snapshots, share, total;
};

static struct parts parts_of(const struct rn_topo *t) {
  struct parts p = { .snapshots = rn_bal_footprint(RN_DIRECTOR_WORKERS) };
  p.share = p.snapshots + 2 * snapshot_bytes();
  p.total = p.share + rn_share_footprint(t->config.limits.connections);
  return p;
}

size_t places_bytes(const struct rn_topo *t) { return RN_DIRECTOR_PLACES * parts_of(t).total; }

/* A place without calls, which neither configuration uses. NULL: there is none. */
static struct place *free_place(struct rn_director *d) {
  for (uint32_t i = 0; i < d->opened; i++) {
    struct place *p = &d->places[i];
    if (!p->is_used && !p->is_next && rn_bal_in_flight(p->bal) == 0 && p->in_flight->used == 0)
      return p;
  }
  return d->opened < RN_DIRECTOR_PLACES ? &d->places[d->opened++] : NULL;
}

/* Makes a free place ready for a new route. */
static void open_place(struct rn_director *d, struct place *p, const struct rn_config_route *r) {
  const struct rn_bal_config balance = bal_config(r);
  const struct rn_share_config share = share_config(d, r);
  const struct parts at = parts_of(d->env->topo);
  uint8_t *mem = d->memory + (size_t)(p - d->places) * at.total;
  if (p->bal != NULL) {
    add_balancer(&d->past, p->bal);
  } else {
    p->snapshot[0] = mem + at.snapshots;
    p->snapshot[1] = mem + at.snapshots + snapshot_bytes();
    rn_share_init(mem + at.share, &share, &p->in_flight);
  }
  p->cfg = *r;
  p->got = 0;
  memset(&p->departures, 0, sizeof(p->departures));
  int err = rn_bal_init(mem, RN_DIRECTOR_WORKERS, &balance, d->load,
                        d->seed + (uint64_t)(p - d->places), &p->bal);
  RN_ASSERT(err == RN_OK);
}

/* The place for a route of the next configuration: its present one, or a new one. NULL: there is
 * none. */
static struct place *place_for(struct rn_director *d, const struct rn_config_route *r) {
  struct place *p = NULL;
  for (uint32_t i = 0; i < d->now.count && p == NULL; i++) {
    struct place *old = &d->places[d->now.place[i]];
    p = is_same(&old->cfg, r) ? old : NULL;
  }
  if (p == NULL && (p = free_place(d)) != NULL)
    open_place(d, p, r);
  if (p != NULL)
    p->is_next = true;
  return p;
}

/* ---- configurations ---- */

static int add_route(struct rn_director *d, const struct rn_config_route *r) {
  struct table *t = &d->next;
  const struct place *p = place_for(d, r);
  if (p == NULL)
    return RN_ERR_LIMIT;
  const uint32_t place = (uint32_t)(p - d->places);
  t->place[t->count] = place;
  t->to[t->count++] = r->call_all ? RN_ROUTE_NONE : place;
  if (!is_get_worker(r))
    return rn_routes_add(&t->patterns, p->cfg.method);
  t->get_worker = place;
  return RN_OK;
}

int rn_director_prepare(struct rn_director *d, const struct rn_config_director *cfg, char *why,
                        size_t why_bytes) {
  const struct rn_config_route get_worker = get_worker_route(cfg);
  static const struct table none = { .get_worker = RN_ROUTE_NONE };
  int err = RN_OK;
  d->has_next = false;
  d->next = none;
  for (uint32_t i = 0; i < d->opened; i++)
    d->places[i].is_next = false;
  for (uint32_t i = 0; err == RN_OK && i < cfg->routes_count; i++)
    err = add_route(d, &cfg->routes[i]);
  if (err == RN_OK && cfg->get_worker)
    err = add_route(d, &get_worker);
  if (err == RN_ERR_LIMIT)
    snprintf(why, why_bytes, "director.routes: calls of removed routes are still in progress");
  if (err != RN_OK)
    d->next = none;
  d->has_next = err == RN_OK;
  return err;
}

static void serve_get_worker(struct rn_director *d, bool on) {
  const bool is_on = d->now.get_worker != RN_ROUTE_NONE;
  int err = RN_OK;
  if (on && !is_on)
    err = rn_rpc_server_replace(d->env->rpc, &d->get_worker);
  else if (!on && is_on)
    err = rn_rpc_server_remove(d->env->rpc, &d->get_worker);
  RN_ASSERT(err == RN_OK); /* METHODS in setup.c has room */
}

static void configure_place(struct rn_director *d, struct place *p,
                            const struct rn_config_route *r) {
  const struct rn_bal_config balance = bal_config(r);
  const struct rn_share_config share = share_config(d, r);
  p->cfg = *r;
  int err = rn_bal_configure(p->bal, &balance);
  RN_ASSERT(err == RN_OK);
  rn_share_configure(p->in_flight, &share);
}

void rn_director_configure(struct rn_director *d) {
  const struct rn_config_route get_worker = get_worker_route(d->cfg);
  RN_ASSERT(d->has_next);
  serve_get_worker(d, d->cfg->get_worker);
  d->now = d->next;
  for (uint32_t i = 0; i < d->opened; i++)
    d->places[i].is_used = d->places[i].is_next;
  for (uint32_t i = 0; i < d->now.count; i++)
    configure_place(d, &d->places[d->now.place[i]],
                    i < d->cfg->routes_count ? &d->cfg->routes[i] : &get_worker);
  leases_configure(d);
}

/* ---- questions ---- */

uint32_t rn_director_route(const struct rn_director *d, const char *method, size_t len) {
  const bool get_worker = d->now.get_worker != RN_ROUTE_NONE;
  const uint32_t idx = rn_routes_leave(&d->now.patterns, get_worker, method, len);
  return idx != RN_ROUTE_NONE ? d->now.to[idx] : RN_ROUTE_NONE;
}

uint32_t place_of(const struct rn_director *d, const struct rn_msg_workers *m) {
  const struct table *t = m->next != 0 ? &d->next : &d->now;
  return m->route < t->count ? t->place[m->route] : RN_ROUTE_NONE;
}

uint32_t rn_director_changed(const struct rn_director *d, const struct rn_msg *m) {
  const bool is_last = m->workers.offset + m->tail_bytes == m->workers.bytes;
  return is_last ? place_of(d, &m->workers) : RN_ROUTE_NONE;
}

const struct rn_config_route *rn_director_cfg(const struct rn_director *d, uint32_t place,
                                              bool call_all) {
  const struct place *p = &d->places[place];
  const bool has_route = place < d->opened && p->is_used && !is_get_worker(&p->cfg);
  return has_route && p->cfg.call_all == call_all ? &p->cfg : NULL;
}

struct rn_bal *rn_director_bal(struct rn_director *d, uint32_t place) {
  return d->places[place].bal;
}

struct rn_share *rn_director_share(struct rn_director *d, uint32_t place) {
  return d->places[place].in_flight;
}

uint64_t rn_director_ended(const struct rn_director *d) {
  uint64_t ended = 0;
  for (uint32_t i = 0; i < d->opened; i++)
    ended += d->places[i].in_flight->ended;
  return ended;
}

/* ---- invariants ---- */

static bool table_ok(const struct rn_director *d, const struct table *t, bool is_next) {
  uint32_t found = 0;
  for (uint32_t i = 0; i < d->opened; i++)
    found += is_next ? d->places[i].is_next : d->places[i].is_used;
  for (uint32_t i = 0; i < t->count; i++) {
    const struct place *p = &d->places[t->place[i]];
    if (!(is_next ? p->is_next : p->is_used) || is_get_worker(&p->cfg) != (i == t->patterns.count))
      return false;
  }
  return found == t->count && rn_routes_check(&t->patterns) == RN_OK;
}

int places_check(const struct rn_director *d) {
  for (uint32_t i = 0; i < d->opened; i++) {
    if (rn_bal_check(d->places[i].bal) != RN_OK || rn_share_check(d->places[i].in_flight) != RN_OK)
      return RN_ERR_STATE;
  }
  return table_ok(d, &d->now, false) && (!d->has_next || table_ok(d, &d->next, true))
             ? RN_OK
             : RN_ERR_STATE;
}
