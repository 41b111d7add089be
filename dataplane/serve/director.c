/* dataplane/serve/director.c: takes snapshots of workers, and keeps each until the next one. */
#include "dataplane/serve/builtin.h"
#include "dataplane/serve/director_priv.h"
#include "util/err.h"

#include <assert.h>
#include <string.h>

/* ---- memory ---- */

size_t snapshot_bytes(void) {
  return (rn_worker_set_bytes(RN_DIRECTOR_WORKERS, RN_DIRECTOR_WORKERS * RN_BAL_ID_MAX) + 63) &
         ~(size_t)63;
}

/* The parts that every director uses come first, so that they share huge pages. */
struct layout {
  size_t load, by_client, share, places, memory, leases, total;
};

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l;
  l.load = (sizeof(struct rn_director) + 63) & ~(size_t)63;
  l.by_client = l.load + rn_load_footprint(RN_DIRECTOR_SLOTS);
  l.share = l.by_client + LEASE_HEADS * sizeof(uint32_t);
  l.places = l.share + rn_share_footprint(LEASE_CELLS);
  l.memory = l.places + ((RN_DIRECTOR_PLACES * sizeof(struct place) + 63) & ~(size_t)63);
  l.leases = l.memory + places_bytes(t);
  l.total = l.leases + ((LEASES_MAX * sizeof(struct lease) + 63) & ~(size_t)63);
  return l;
}

size_t rn_director_footprint(const struct rn_topo *t) {
  return t->config.director.enabled ? layout_of(t).total : 0;
}

size_t rn_director_shared_bytes(const struct rn_topo *t) {
  return t->config.director.enabled ? rn_load_shared_bytes(t->lcore_count, RN_DIRECTOR_SLOTS) : 0;
}

int rn_director_init(void *mem, const struct rn_module_env *env, void *shared,
                     struct rn_director **out) {
  const struct rn_config_director *cfg = &env->topo->config.director;
  if (!cfg->enabled)
    return RN_ERR_INVAL;
  const struct layout l = layout_of(env->topo);
  char why[80];
  uint8_t *base = mem;
  struct rn_director *d = mem;
  *d = (struct rn_director){ .env = env,
                             .cfg = cfg,
                             .now.get_worker = RN_ROUTE_NONE,
                             .places = (struct place *)(void *)(base + l.places),
                             .memory = base + l.memory,
                             .wheel = rn_quic_wheel(env->quic),
                             .started_ns = rn_wheel_now(rn_quic_wheel(env->quic)),
                             .get_worker = get_worker_handler };
  env->rand(NULL, (uint8_t *)&d->seed, sizeof(d->seed));
  rn_share_init(base + l.share,
                &(struct rn_share_config){ .total = LEASES_MAX, .holders = LEASE_CELLS },
                &d->lease_share);
  leases_init(d, (struct lease *)(void *)(base + l.leases),
              (uint32_t *)(void *)(base + l.by_client));
  int err = rn_load_init(base + l.load, shared, env->topo->lcore_count, RN_DIRECTOR_SLOTS,
                         env->lcore_idx, &d->load);
  if (err == RN_OK)
    err = rn_director_prepare(d, cfg, why, sizeof(why));
  if (err != RN_OK)
    return err;
  rn_director_configure(d);
  *out = d;
  return RN_OK;
}

/* ---- snapshots ---- */

static int bad(struct rn_director *d, struct place *p) {
  d->stats.snapshots_bad++;
  p->got = 0;
  return RN_ERR_CORRUPT;
}

/* The ring keeps snapshots in order, so the last one holds. Their versions may come from different
 * registries, so the balancer gets a version number of ours. */
static int adopt(struct rn_director *d, struct place *p) {
  struct rn_worker_set *next = (struct rn_worker_set *)(void *)p->snapshot[!p->current];
  p->got = 0;
  next->version = ++d->version;
  const struct rn_worker_set *before = rn_worker_set(p->bal);
  if (rn_bal_adopt(p->bal, next) != RN_OK)
    return bad(d, p);
  rn_departures_note(&p->departures, before, next, rn_wheel_now(d->wheel));
  p->current = !p->current;
  d->stats.snapshots++;
  return RN_OK;
}

uint64_t rn_director_gone_ns(const struct rn_director *d, uint32_t place, const char *method,
                             size_t len) {
  const struct place *p = &d->places[place];
  const struct rn_worker_set *present = rn_worker_set(p->bal);
  const uint64_t now_ns = rn_wheel_now(d->wheel);
  const uint64_t gone_ns = rn_departures_gone_ns(&p->departures, present, method, len, now_ns);
  const bool is_new = now_ns - d->started_ns < d->cfg->grace_ns;
  return gone_ns == 0 && is_new && (present == NULL || present->count == 0) ? d->started_ns
                                                                            : gone_ns;
}

bool rn_director_read_away(const struct rn_msg *m, struct rn_tags *out) {
  memcpy(out, m->tail, sizeof(*out));
  return m->tail_bytes == sizeof(*out) && rn_tags_check(out) == RN_OK;
}

static int await_worker(struct rn_director *d, const struct rn_msg *m) {
  struct rn_tags tags;
  struct rn_bin_str offer = { "", 0 };
  if (!rn_director_read_away(m, &tags))
    return RN_ERR_CORRUPT;
  (void)rn_tags_get(&tags, (struct rn_bin_str){ RN_OFFER_TAG, strlen(RN_OFFER_TAG) }, &offer);
  for (struct place *p = d->places; p < d->places + d->opened; p++) {
    if (rn_tags_match(&tags, &p->cfg.tags))
      rn_departures_await(&p->departures, offer.p, offer.len, rn_wheel_now(d->wheel));
  }
  return RN_OK;
}

/* Pieces come in order, because the ring keeps their order. A new version starts at offset 0. The
 * previous snapshot stays in use until the new one is complete and checked. */
int rn_director_take(struct rn_director *d, const struct rn_msg_workers *m, const uint8_t *tail,
                     size_t tail_bytes) {
  const uint32_t place = place_of(d, m);
  if (m->next != 0 && !d->has_next)
    return RN_OK;
  if (place == RN_ROUTE_NONE) {
    d->stats.snapshots_bad++;
    return RN_ERR_CORRUPT;
  }
  struct place *p = &d->places[place];
  uint8_t *next = p->snapshot[!p->current];
  if (m->offset == 0) {
    d->stats.snapshots_bad += p->got != 0;
    p->got = 0;
    p->version = m->version;
    p->bytes = m->bytes;
  }
  if (m->version != p->version || m->offset != p->got || m->bytes != p->bytes ||
      m->bytes > snapshot_bytes() || tail_bytes == 0 || tail_bytes > m->bytes - p->got)
    return bad(d, p);
  memcpy(next + p->got, tail, tail_bytes);
  p->got += (uint32_t)tail_bytes;
  if (p->got < m->bytes)
    return RN_OK;
  return rn_worker_set_check(next, m->bytes) == RN_OK ? adopt(d, p) : bad(d, p);
}

/* ---- counters and invariants ---- */

void add_balancer(struct rn_director_stats *s, const struct rn_bal *b) {
  const struct rn_bal_stats *from = rn_bal_stats(b);
  s->picks += from->picks;
  s->picks_none += from->none;
  s->batched += from->batched;
  s->ejected += from->ejected;
  s->spared += from->spared;
  s->readmitted += from->readmitted;
  s->lacking += from->lacking;
  s->errors_forgotten += from->forgotten;
}

const struct rn_director_stats *rn_director_stats(struct rn_director *d) {
  struct rn_director_stats *s = &d->stats;
  s->picks = d->past.picks;
  s->picks_none = d->past.picks_none;
  s->batched = d->past.batched;
  s->ejected = d->past.ejected;
  s->spared = d->past.spared;
  s->readmitted = d->past.readmitted;
  s->lacking = d->past.lacking;
  s->errors_forgotten = d->past.errors_forgotten;
  for (uint32_t i = 0; i < d->opened; i++)
    add_balancer(s, d->places[i].bal);
  const struct rn_worker_set *snapshot =
      d->now.get_worker != RN_ROUTE_NONE ? rn_worker_set(d->places[d->now.get_worker].bal) : NULL;
  s->workers = snapshot != NULL ? snapshot->count : 0;
  return s;
}

int rn_director_check(const struct rn_director *d) {
  if (places_check(d) != RN_OK || rn_load_check(d->load) != RN_OK)
    return RN_ERR_STATE;
  return leases_check(d);
}

/* ---- the module ---- */

static int init(void *self, const struct rn_module_env *env, void *shared) {
  struct rn_director *d;
  return rn_director_init(self, env, shared, &d);
}

static void tell_workers(struct rn_director *d) {
  struct rn_builtin_info *info = rn_modules_find(d->env->modules, &rn_module_builtin);
  info->workers_available = rn_director_stats(d)->workers;
}

static int message(void *self, const struct rn_msg *m) {
  if (m->type == RN_MSG_WORKER_AWAY)
    return await_worker(self, m);
  int err = rn_director_take(self, &m->workers, m->tail, m->tail_bytes);
  tell_workers(self);
  return err;
}

static int prepare(void *self, const struct rn_module_env *env, const struct rn_config *next,
                   char *why, size_t why_bytes) {
  (void)env;
  return rn_director_prepare(self, &next->director, why, why_bytes);
}

static void configure(void *self, const struct rn_module_env *env) {
  (void)env;
  rn_director_configure(self);
  tell_workers(self);
}

static void publish(void *self, struct rn_lcore_stats *out) {
  const struct rn_director_stats *s = rn_director_stats(self);
  static_assert(sizeof(*s) == sizeof(out->director), "made from the same list");
  memcpy(&out->director, s, sizeof(*s));
}

const struct rn_module rn_module_director = {
  .name = "director",
  .shared_bytes = rn_director_shared_bytes,
  .footprint = rn_director_footprint,
  .init = init,
  .messages = RN_MODULE_WANTS(WORKERS) | RN_MODULE_WANTS(WORKER_AWAY),
  .message = message,
  .prepare = prepare,
  .configure = configure,
  .publish = publish,
};
