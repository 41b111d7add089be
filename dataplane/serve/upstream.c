/* dataplane/serve/upstream.c */
#include "dataplane/serve/upstream.h"

#include "quic/liveness.h"
#include "util/err.h"

#include <assert.h>

#define CONNS_MAX 4096u
/* With this many streams on each connection to a worker, another connection is made. */
#define STREAMS_BUSY 256u
/* For idle connections to hundreds of workers: gossip tells of a failed one sooner. It is half
 * of the default quic.max_idle_timeout. */
#define KEEP_ALIVE_MOST_NS UINT64_C(15000000000)
#define BACKOFF_NS         UINT64_C(100000000)
#define BACKOFF_MOST       UINT64_C(3200000000)

bool rn_upstream_is_needed(const struct rn_config *c, bool call_all) {
  for (uint32_t i = 0; i < c->director.routes_count; i++) {
    if (c->director.routes[i].call_all == call_all)
      return true;
  }
  return false;
}

static struct rn_pool_limits limits(const struct rn_topo *t) {
  const uint32_t most =
      t->config.limits.connections < CONNS_MAX ? t->config.limits.connections : CONNS_MAX;
  return (struct rn_pool_limits){ .conns = most, .peers = CONNS_MAX };
}

size_t rn_upstream_footprint(const struct rn_topo *t) {
  const struct rn_pool_limits lim = limits(t);
  return rn_pool_footprint(&lim);
}

static struct rn_pool_config config(const struct rn_module_env *env, uint32_t waiters) {
  const struct rn_config_director *d = &env->topo->config.director;
  const uint64_t half_idle_ns = env->topo->config.quic.max_idle_timeout_ns / 2;
  const bool ends_sooner = half_idle_ns != 0 && half_idle_ns < KEEP_ALIVE_MOST_NS;
  const bool is_auto = d->silence_timeout_ns == RN_CONFIG_AUTO_NS;
  /* The worker's key decides, unless the operator has changed the director's. */
  const bool has_default_idle = half_idle_ns == KEEP_ALIVE_MOST_NS;
  return (struct rn_pool_config){ .conns_per_peer = d->connections_per_worker,
                                  .streams_per_conn = STREAMS_BUSY,
                                  .waiters = waiters,
                                  .dial_timeout_ns = d->connect_timeout_ns,
                                  .idle_timeout_ns = d->idle_timeout_ns,
                                  .keep_alive_ns = RN_QUIC_BUSY_PING_NS,
                                  .keep_alive_most_ns =
                                      ends_sooner ? half_idle_ns : KEEP_ALIVE_MOST_NS,
                                  .silence_ns = is_auto ? RN_QUIC_SILENT_NS : d->silence_timeout_ns,
                                  .keeps_silent = is_auto,
                                  .backoff_first_ns = BACKOFF_NS,
                                  .backoff_most_ns = BACKOFF_MOST,
                                  .server_name = env->topo->config.cluster.server_name,
                                  .cluster = env->topo->config.cluster.name,
                                  .offer_blocks = true,
                                  .defers_idle = has_default_idle };
}

int rn_upstream_init(void *mem, const struct rn_module_env *env, uint32_t waiters,
                     struct rn_pool **out) {
  struct rn_pool_params p = { .limits = limits(env->topo),
                              .config = config(env, waiters),
                              .quic = env->quic,
                              .local = env->dial,
                              .spread = env->dial_spread,
                              .ctx = env->source_ctx };
  env->rand(NULL, p.hash_key, sizeof(p.hash_key));
  return rn_pool_init(mem, &p, out);
}

void rn_upstream_configure(struct rn_pool *pool, const struct rn_module_env *env,
                           uint32_t waiters) {
  const struct rn_pool_config cfg = config(env, waiters);
  int err = rn_pool_configure(pool, &cfg);
  RN_ASSERT(err == RN_OK); /* the configuration was checked */
}

void rn_upstream_revive(struct rn_pool *pool, const struct rn_worker_set *workers) {
  for (uint32_t i = 0; workers != NULL && i < workers->count; i++)
    rn_pool_revive(pool, &rn_worker_set_workers(workers)[i].addr);
}

void rn_upstream_publish(const struct rn_pool *pool, struct rn_lcore_stats *out) {
  const struct rn_pool_stats *s = rn_pool_stats(pool);
  static_assert(sizeof(*s) == sizeof(out->pool), "made from the same list");
#define RN_METRIC(name, kind, unit, help) out->pool.name += s->name;
#include "schema/metrics/pool.def"
#undef RN_METRIC
}
