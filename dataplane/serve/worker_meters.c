/* dataplane/serve/worker_meters.c */
#include "dataplane/serve/worker_meters.h"

#include <stdio.h>
#include <string.h>

#define GONE_KEPT 64u

void rn_worker_meters_init(struct rn_worker_meters *m, struct rn_meters *table) {
  memset(m, 0, sizeof(*m));
  m->of = table->of;
  m->workers[RN_METER_OTHER].label = rn_meter_label(RN_METER_REST, "other", strlen("other"));
}

static uint16_t find(const struct rn_worker_meters *m, const struct rn_bal_worker *w) {
  const uint16_t guess = m->by_slot[w->slot % RN_DIRECTOR_SLOTS];
  if (m->workers[guess].key == w->key)
    return guess;
  for (uint16_t i = 1; i < RN_METERS; i++)
    if (m->workers[i].key == w->key)
      return i;
  return RN_METER_OTHER;
}

/* An unused meter, or that of the worker that has left first. Workers that come back have their
 * counts, but passing ones do not touch the whole table. */
static uint16_t find_free(const struct rn_worker_meters *m) {
  uint16_t oldest = RN_METER_OTHER, gone = 0;
  for (uint16_t i = 1; i < RN_METERS; i++) {
    const struct rn_metered_worker *w = &m->workers[i];
    if (w->key == 0)
      return gone < GONE_KEPT ? i : oldest;
    if (!w->present && w->in_flight == 0 && (gone++ == 0 || w->round < m->workers[oldest].round))
      oldest = i;
  }
  return oldest;
}

/* adds: a worker without a meter gets one. Returns whether that is worth trying again. */
static bool assign(struct rn_worker_meters *m, const struct rn_worker_set *set,
                   const struct rn_bal_worker *w, bool adds) {
  uint16_t idx = find(m, w);
  if (idx == RN_METER_OTHER && adds && (idx = find_free(m)) != RN_METER_OTHER) {
    rn_meter_clear(&m->of[idx]);
    m->workers[idx] = (struct rn_metered_worker){
      .key = w->key,
      .label = rn_meter_label(RN_METER_WORKER, rn_worker_set_text(set, w), w->text_len)
    };
  }
  m->by_slot[w->slot % RN_DIRECTOR_SLOTS] = idx;
  if (idx == RN_METER_OTHER)
    return !adds;
  m->workers[idx].label.addr = w->addr;
  m->workers[idx].present = true;
  m->workers[idx].round = m->rounds;
  return true;
}

/* Returns false if a worker is left without a meter. */
static bool assign_all(struct rn_worker_meters *m, struct rn_bal *const *routes, size_t count,
                       bool adds) {
  for (size_t r = 0; r < count; r++) {
    const struct rn_worker_set *set = rn_worker_set(routes[r]);
    for (uint32_t i = 0; set != NULL && i < set->count; i++)
      if (!assign(m, set, &rn_worker_set_workers(set)[i], adds))
        return false;
  }
  return true;
}

/* The first pass finds out which workers have left. */
void rn_worker_meters_assign(struct rn_worker_meters *m, struct rn_bal *const *routes,
                             size_t count) {
  for (size_t i = 0; i < RN_METERS; i++)
    m->workers[i].present = false;
  m->rounds++;
  assign_all(m, routes, count, false);
  m->workers[RN_METER_OTHER].present = !assign_all(m, routes, count, true);
}

static bool is_ejected(struct rn_bal *const *routes, size_t count, uint64_t key) {
  struct rn_outlier outlier;
  for (size_t r = 0; r < count; r++)
    if (rn_bal_look(routes[r], key, NULL, NULL, &outlier) && outlier.state != RN_OUTLIER_IN)
      return true;
  return false;
}

/* The label names one method: an ejection comes before a lack. */
static void on_trouble(void *ctx, const struct rn_bal_worker *w, const char *method, bool lacks) {
  struct rn_worker_meters *m = ctx;
  struct rn_meter_label *label = &m->workers[find(m, w)].label;
  if (label->kind != RN_METER_WORKER)
    return;
  if (label->methods_failed == 0 && (!lacks || label->methods_lacked == 0))
    snprintf(label->method, sizeof(label->method), "%s", method);
  label->methods_lacked += lacks;
  label->methods_failed += !lacks;
}

void rn_worker_meters_refresh(struct rn_worker_meters *m, struct rn_bal *const *routes,
                              size_t count, const struct rn_pool *pool, uint64_t now_ns) {
  static const struct rn_meter_label hidden = { .kind = RN_METER_UNUSED };
  for (size_t i = 0; i < RN_METERS; i++)
    m->workers[i].label.methods_lacked = m->workers[i].label.methods_failed = 0;
  for (size_t r = 0; r < count; r++)
    rn_bal_troubles(routes[r], now_ns, on_trouble, m);
  for (size_t i = 0; i < RN_METERS; i++) {
    struct rn_metered_worker *w = &m->workers[i];
    const bool shown = w->present || w->in_flight > 0;
    if (shown && i != RN_METER_OTHER) {
      /* Looking costs a search in each route, and most workers were never ejected. */
      w->label.ejected = w->label.methods_failed > 0 ||
                         (w->label.ejections > 0 && is_ejected(routes, count, w->key));
      w->label.connections = (uint16_t)rn_pool_ready(pool, &w->label.addr);
    }
    if (shown || w->shown)
      rn_meter_set(&m->of[i], shown ? &w->label : &hidden);
    w->shown = shown;
  }
}
