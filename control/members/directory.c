/* control/members/directory.c */
#include "control/members/directory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/balance/balance.h"
#include "cluster/worker_tags.h"
#include "control/apps/apps.h"
#include "control/members/director_list.h"
#include "control/node/node.h"
#include "control/members/worker_list.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"
#include "wire/worker_list.h"

/* Shortest time between refreshes: when hundreds of members join, there are many changes. */
#define REFRESH_NS UINT64_C(10000000)
#define RETRY_NS   UINT64_C(50000000)
/* A refresh and its snapshots cost more with each member, so the pause grows too: to a second at
 * 10,000 members. The first change after a pause is still published at once. */
#define REFRESH_MEMBER_NS UINT64_C(100000)
#define REFRESH_MOST_NS   UINT64_C(1000000000)
/* Where no worker of a route is known, the lcores keep the old ones for this many times hold_ns. */
#define KEEP_HOLDS 10u
/* A director without a past waits this long at most for the table of another member. */
#define LEARNS_NS UINT64_C(1000000000)
/* A route that had no worker for this long is reported in the log. */
#define EMPTY_NS UINT64_C(5000000000)
/* A director that has just started, and knows no worker, turns clients away for this long. */
#define STARTING_NS UINT64_C(3000000000)
/* WORKER_AWAY and LEAVER leave the rest of a ring to messages that matter more. */
#define AWAY_IN_RING 48u
/* Between two looks for members with services that drain. */
#define LEAVERS_NS UINT64_C(500000000)

_Static_assert(RN_CONFIG_ROUTES_MAX < RN_ROUTES_MAX, "one more for get_worker");

struct rn_directory {
  struct rn_node *node;
  const struct rn_config_director *cfg;
  bool next; /* true: the lcores do not use this directory's configuration yet */
  struct rn_registry *registry;
  uint32_t route_count;
  uint32_t get_worker; /* RN_ROUTE_NONE: is not served */
  bool changed;
  bool is_fresh;    /* the lcores have just started, and have seen no member go */
  bool has_no_past; /* it has started without members, and has yet to learn which have gone */
  uint64_t learns_until_ns; /* with has_no_past: the latest time of its first workers */
  uint64_t hold_until_ns;   /* until then we learn the members, and make no snapshots */
  uint64_t not_before_ns;   /* of the next refresh by a tick; at least hold_until_ns */
  uint64_t refresh_ns;      /* the longer pause of a large cluster, which delays no sending */
  /* Until then, an lcore is not told that a route has no workers: we may not know them yet. */
  uint64_t keep_until_ns;
  uint64_t retry_ns;   /* when lcores whose ring was full are told again; UINT64_MAX: none was */
  uint64_t leavers_ns; /* of the next look; 0: the last one has found none */
  bool unsent[RN_TOPO_LCORES_MAX][RN_ROUTES_MAX];
  /* When to log that a route has no worker. 0: the route has a worker. UINT64_MAX: already
   * logged. */
  uint64_t report_ns[RN_ROUTES_MAX];
  struct rn_worker_list list;
  struct rn_director_list directors;
  struct rn_director_group group; /* empty: there is no route, or it was not announced yet */
  bool alone;                     /* group is for a node with methods of its own */
  uint64_t starting_until_ns;     /* see STARTING_NS; 0: that is over */
};

/* ---- routes ---- */

static int set_routes(struct rn_directory *d) {
  const struct rn_config_director *cfg = d->cfg;
  struct rn_registry_route routes[RN_ROUTES_MAX];
  uint32_t count = 0;
  for (; count < cfg->routes_count; count++) {
    const struct rn_config_route *r = &cfg->routes[count];
    routes[count] = (struct rn_registry_route){
      .method = r->method,
      .want = &r->tags,
      .same_everywhere = r->call_all || rn_bal_strategies[r->strategy]->uses_affinity,
      .takes_suspects = true,
    };
  }
  d->get_worker = RN_ROUTE_NONE;
  if (cfg->get_worker) {
    d->get_worker = count;
    routes[count++] = (struct rn_registry_route){
      .method = RN_ROUTE_GET_WORKER,
      .want = &cfg->worker_tags,
      .same_everywhere = rn_bal_strategies[cfg->strategy]->uses_affinity,
    };
  }
  d->route_count = count;
  return rn_registry_set_routes(d->registry, routes, count);
}

struct rn_directory *rn_directory_new(struct rn_node *n, const struct rn_config_director *cfg,
                                      const struct rn_directory *before) {
  static const struct rn_registry_limits lim = { .routes = RN_ROUTES_MAX,
                                                 .workers = RN_DIRECTORY_WORKERS,
                                                 .slots = RN_DIRECTORY_SLOTS };
  struct rn_directory *d = calloc(1, sizeof(*d));
  void *mem = aligned_alloc(64, rn_registry_footprint(&lim));
  int err = d != NULL && mem != NULL ? RN_OK : RN_ERR_SYS;
  if (err == RN_OK)
    err = rn_registry_init(mem, &lim, 0, &d->registry);
  if (err == RN_OK) {
    d->node = n;
    d->cfg = cfg;
    if (before != NULL) {
      rn_registry_follow(d->registry, before->registry);
      d->keep_until_ns = before->keep_until_ns;
      d->starting_until_ns = before->starting_until_ns;
      /* The pause between refreshes is not taken over: this directory has no snapshots yet. */
      d->not_before_ns = d->hold_until_ns = before->hold_until_ns;
    }
    d->retry_ns = UINT64_MAX;
    err = set_routes(d);
  }
  if (err == RN_OK)
    return d;
  rn_error("director: %s", rn_err_text(err));
  free(mem);
  free(d);
  return NULL;
}

void rn_directory_free(struct rn_directory *d) {
  if (d == NULL)
    return;
  rn_worker_list_fini(&d->list);
  free(d->registry);
  free(d);
}

void rn_directory_announce(struct rn_directory *d, struct rn_cluster *c) {
  static const struct rn_director_group none;
  const struct rn_member *self = rn_members_self(rn_cluster_members(c));
  const bool alone = d->node->cfg->plugins.load_count > 0 || rn_apps_have_served(d->node->apps);
  if (d->route_count > 0 && (d->group.routes[0] == '\0' || alone != d->alone)) {
    d->group = rn_director_group(d->node->cfg, alone ? self->about->id : NULL);
    d->alone = alone;
    d->changed = true;
  }
  rn_director_group_announce(self->state != RN_SWIM_LEFT ? &d->group : &none, c);
}

/* ---- to the lcores ---- */

/* Sends a snapshot in parts. False: the ring is full, or the lcore has the routes of another
 * configuration. An lcore that has a part of a snapshot drops it when another snapshot begins. */
static bool publish(struct rn_directory *d, uint32_t lcore_idx, uint32_t route) {
  const struct rn_worker_set *snapshot = rn_registry_snapshot(d->registry, route);
  struct rn_msg_workers m = {
    .version = snapshot->version, .route = route, .bytes = snapshot->bytes, .next = d->next
  };
  if (!d->next && !rn_reload_is_current(d->node, lcore_idx))
    return false;
  for (; m.offset < snapshot->bytes; m.offset += RN_MSG_WORKERS_TAIL_MAX) {
    const uint32_t left = snapshot->bytes - m.offset;
    const uint32_t n = left < RN_MSG_WORKERS_TAIL_MAX ? left : RN_MSG_WORKERS_TAIL_MAX;
    if (rn_node_send(d->node, lcore_idx, RN_MSG_WORKERS, &m, (const uint8_t *)snapshot + m.offset,
                     n) != RN_OK)
      return false;
  }
  return true;
}

/* True while the lcores keep the old snapshot of a route, because no worker for it is known yet. */
static bool kept(const struct rn_directory *d, uint32_t route, uint64_t now_ns) {
  const struct rn_worker_set *snapshot = rn_registry_snapshot(d->registry, route);
  return now_ns < d->keep_until_ns && (snapshot->count == 0 || rn_worker_set_is_suspect(snapshot));
}

static void send_unsent(struct rn_directory *d, uint64_t now_ns) {
  d->retry_ns = UINT64_MAX;
  for (uint32_t i = 0; i < d->node->topo.lcore_count; i++) {
    for (uint32_t r = 0; r < d->route_count; r++) {
      if (!d->unsent[i][r] || rn_registry_snapshot(d->registry, r) == NULL)
        continue;
      if (kept(d, r, now_ns)) {
        d->retry_ns = d->retry_ns < d->keep_until_ns ? d->retry_ns : d->keep_until_ns;
        continue;
      }
      if (!publish(d, i, r)) {
        d->retry_ns = now_ns + RETRY_NS;
        break;
      }
      d->unsent[i][r] = false;
    }
  }
}

/* Call it after send_unsent. Like the snapshot of get_worker, an empty list may have to wait. */
static void send_list(struct rn_directory *d, uint64_t now_ns) {
  if (d->list.bytes == NULL || (d->list.len == 0 && now_ns < d->keep_until_ns))
    return;
  if (!rn_worker_list_send(&d->list, d->node))
    d->retry_ns = now_ns + RETRY_NS;
}

static void mark(struct rn_directory *d, uint32_t route) {
  for (uint32_t i = 0; i < RN_TOPO_LCORES_MAX; i++)
    d->unsent[i][route] = true;
}

void rn_directory_changed(struct rn_directory *d) { d->changed = true; }

void rn_directory_await(struct rn_directory *d, const struct rn_member *member) {
  const struct rn_msg_worker_away m = { 0 };
  const struct rn_tags *tags = &member->about->tags;
  for (uint32_t i = 0; i < d->node->topo.lcore_count; i++) {
    if (rn_ring_used(&d->node->lcores[i].to) < AWAY_IN_RING)
      (void)rn_node_try(d->node, i, RN_MSG_WORKER_AWAY, &m, tags, sizeof(*tags));
  }
}

void rn_directory_leaver(struct rn_directory *d, const struct rn_member *member) {
  const struct rn_member_about *about = member->about;
  const uint64_t key = rn_bal_key(about->id, about->id_len);
  const struct rn_msg_leaver m = { .slot = rn_registry_slot(d->registry, key),
                                   .is_whole = member->state == RN_SWIM_LEFT };
  uint8_t buf[RN_WORKER_LIST_ITEM_BYTES];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  bool is_bad;
  const uint32_t weight = rn_worker_weight(&about->tags, &is_bad);
  if (rn_worker_draining(&about->tags) || weight == 0) /* an operator's wish */
    return;
  rn_listed_worker_put(&w, about->id, &about->addr, weight, &about->tags);
  for (uint32_t i = 0; i < d->node->topo.lcore_count; i++) {
    if (rn_ring_used(&d->node->lcores[i].to) < AWAY_IN_RING)
      (void)rn_node_try(d->node, i, RN_MSG_LEAVER, &m, buf, w.len);
  }
}

static void find_leavers(struct rn_directory *d, const struct rn_members *m, uint64_t now_ns) {
  d->leavers_ns = 0;
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    const struct rn_offer leaving = rn_worker_leaving(&member->about->tags);
    if (member->state == RN_SWIM_ALIVE && !rn_offer_is_empty(&leaving)) {
      rn_directory_leaver(d, member);
      d->leavers_ns = now_ns + LEAVERS_NS;
    }
  }
}

static void await_absent(struct rn_directory *d, const struct rn_members *m) {
  d->is_fresh = false;
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    if (rn_members_at(m, i)->state >= RN_SWIM_FAILED)
      rn_directory_await(d, rn_members_at(m, i));
  }
}

/* Otherwise the first workers would make a method unknown whose own workers are restarting. */
void rn_directory_learn(struct rn_directory *d, struct rn_cluster *c, uint64_t now_ns) {
  const struct rn_members *m = rn_cluster_members(c);
  d->has_no_past |= d->is_fresh && rn_members_count(m) == 1;
  if (!d->has_no_past)
    return;
  const bool learns = rn_cluster_learns_table(c);
  if (rn_members_count(m) == 1)
    return;
  if (d->learns_until_ns == 0)
    d->learns_until_ns = now_ns + LEARNS_NS;
  if (!learns) {
    d->has_no_past = false;
    d->is_fresh = true;
  } else if (now_ns < d->learns_until_ns && d->not_before_ns < now_ns + REFRESH_NS) {
    d->not_before_ns = now_ns + REFRESH_NS;
  }
}

void rn_directory_serving(struct rn_directory *d, uint64_t now_ns, uint64_t hold_ns) {
  for (uint32_t r = 0; r < d->route_count; r++)
    mark(d, r);
  rn_worker_list_resend(&d->list);
  rn_director_list_resend(&d->directors);
  d->starting_until_ns = now_ns + STARTING_NS;
  d->is_fresh = hold_ns == 0;
  d->changed = true;
  d->retry_ns = 0;
  d->keep_until_ns = now_ns + KEEP_HOLDS * hold_ns;
  if (d->hold_until_ns < now_ns + hold_ns)
    d->hold_until_ns = now_ns + hold_ns;
  if (d->not_before_ns < d->hold_until_ns)
    d->not_before_ns = d->hold_until_ns;
}

/* ---- routes without workers ---- */

static uint32_t workers_of(const struct rn_directory *d, uint32_t route) {
  const struct rn_worker_set *snapshot = rn_registry_snapshot(d->registry, route);
  return snapshot != NULL ? snapshot->count : 0;
}

static void look_for_empty(struct rn_directory *d, uint64_t now_ns) {
  for (uint32_t r = 0; r < d->route_count; r++) {
    uint64_t *at = &d->report_ns[r];
    const bool is_empty = workers_of(d, r) == 0;
    if (!is_empty && *at == UINT64_MAX)
      rn_info("director: route %s has workers", rn_registry_routes(d->registry)->of[r].text);
    if (!is_empty)
      *at = 0;
    else if (*at == 0) /* no report while the lcores still keep the old workers */
      *at = (now_ns > d->keep_until_ns ? now_ns : d->keep_until_ns) + EMPTY_NS;
  }
}

static void report_empty(struct rn_directory *d, const struct rn_members *m, uint64_t now_ns) {
  for (uint32_t r = 0; r < d->route_count; r++) {
    char why[600];
    if (d->report_ns[r] == 0 || d->report_ns[r] > now_ns)
      continue;
    d->report_ns[r] = UINT64_MAX;
    rn_registry_why_empty(rn_directory_tags(d, r), m, why, sizeof(why));
    rn_warn("director: route %s has no worker: %s", rn_registry_routes(d->registry)->of[r].text,
            why);
  }
}

static uint64_t next_report_ns(const struct rn_directory *d) {
  uint64_t next = UINT64_MAX;
  for (uint32_t r = 0; r < d->route_count; r++) {
    if (d->report_ns[r] != 0 && d->report_ns[r] < next)
      next = d->report_ns[r];
  }
  return next;
}

/* ---- routes with too many workers ---- */

static void count_unused(struct rn_directory *d) {
  const struct rn_registry_stats *s = rn_registry_stats(d->registry);
  const uint64_t left_out = s->left_out + s->no_slot;
  if (left_out > 0 && d->node->stats.workers_left_out == 0)
    rn_warn("director: there is no room for %" PRIu64 " workers: a route holds %u, and all routes "
            "%u. Add directors with the same routes, which then divide the workers",
            left_out, RN_DIRECTORY_WORKERS, RN_DIRECTORY_SLOTS);
  d->node->stats.workers_left_out = left_out;
  d->node->stats.workers_elsewhere = s->elsewhere;
}

/* ---- time ---- */

static uint64_t pause_ns(const struct rn_members *m) {
  const uint64_t ns = rn_members_count(m) * REFRESH_MEMBER_NS;
  return ns < REFRESH_NS ? REFRESH_NS : ns < REFRESH_MOST_NS ? ns : REFRESH_MOST_NS;
}

void rn_directory_tick(struct rn_directory *d, const struct rn_members *m, uint64_t now_ns) {
  if (now_ns < d->not_before_ns || d->node->state != RN_NODE_SERVING)
    return;
  if (d->is_fresh)
    await_absent(d, m);
  if (d->starting_until_ns != 0 && now_ns >= d->starting_until_ns) {
    d->starting_until_ns = 0;
    d->changed = true;
  }
  if (d->leavers_ns != 0 ? now_ns >= d->leavers_ns : d->changed && now_ns >= d->refresh_ns)
    find_leavers(d, m, now_ns);
  if (d->changed && now_ns >= d->refresh_ns) {
    d->changed = false;
    d->not_before_ns = now_ns + REFRESH_NS;
    d->refresh_ns = now_ns + pause_ns(m);
    if (rn_registry_refresh(d->registry, m) > 0)
      d->retry_ns = 0;
    const uint32_t workers = (uint32_t)rn_registry_stats(d->registry)->chosen;
    if (workers != d->node->healthy_workers)
      d->node->workers_changed_ns = now_ns;
    d->node->healthy_workers = workers;
    count_unused(d);
    for (uint32_t r; (r = rn_registry_next_changed(d->registry)) != RN_ROUTE_NONE;)
      mark(d, r);
    look_for_empty(d, now_ns);
    if (workers > 0)
      d->starting_until_ns = 0;
    rn_director_list_make(&d->directors, m, &d->group, d->starting_until_ns != 0, workers > 0);
    if (d->get_worker != RN_ROUTE_NONE) { /* also if only tags have changed */
      d->changed =
          !rn_worker_list_make(&d->list, rn_registry_snapshot(d->registry, d->get_worker), m);
      d->retry_ns = 0;
    }
  }
  report_empty(d, m, now_ns);
  if (now_ns >= d->retry_ns) {
    send_unsent(d, now_ns);
    send_list(d, now_ns);
  }
  if (!rn_director_list_send(&d->directors, d->node) && d->retry_ns > now_ns + RETRY_NS)
    d->retry_ns = now_ns + RETRY_NS;
}

uint64_t rn_directory_next_ns(const struct rn_directory *d) {
  const uint64_t report_ns = next_report_ns(d);
  uint64_t at = d->changed && d->refresh_ns < d->retry_ns ? d->refresh_ns : d->retry_ns;
  at = at < report_ns ? at : report_ns;
  if (d->starting_until_ns != 0 && d->starting_until_ns < at)
    at = d->starting_until_ns;
  if (d->leavers_ns != 0 && d->leavers_ns < at)
    at = d->leavers_ns;
  return at < d->not_before_ns ? d->not_before_ns : at;
}

/* ---- another configuration ---- */

bool rn_directory_prepare(struct rn_directory *d, const struct rn_members *m, uint64_t now_ns) {
  if (!d->next) {
    d->next = d->changed = true;
    for (uint32_t r = 0; r < d->route_count; r++)
      mark(d, r);
  }
  /* While we learn the members, the lcores keep the workers that they have. */
  if (now_ns < d->hold_until_ns)
    return true;
  if (d->changed)
    (void)rn_registry_refresh(d->registry, m);
  d->changed = false;
  send_unsent(d, now_ns);
  /* Routes whose workers we do not know yet are no reason to wait. */
  return d->retry_ns == UINT64_MAX || d->retry_ns == d->keep_until_ns;
}

void rn_directory_use(struct rn_directory *d) {
  d->next = false;
  d->changed = true;
}

/* ---- for people ---- */

const struct rn_registry *rn_directory_registry(const struct rn_directory *d) {
  return d->registry;
}

uint32_t rn_directory_route(const struct rn_directory *d, const char *method) {
  uint32_t r = rn_routes_leave(rn_registry_routes(d->registry), d->get_worker != RN_ROUTE_NONE,
                               method, strlen(method));
  return r == d->get_worker ? RN_ROUTE_NONE : r;
}

uint32_t rn_directory_route_count(const struct rn_directory *d) { return d->route_count; }

const struct rn_tags *rn_directory_tags(const struct rn_directory *d, uint32_t route) {
  const struct rn_config_director *cfg = d->cfg;
  return route == d->get_worker ? &cfg->worker_tags : &cfg->routes[route].tags;
}

uint32_t rn_directory_get_worker(const struct rn_directory *d) { return d->get_worker; }
