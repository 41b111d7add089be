/* dataplane/serve/upstream.h: an lcore's connections to the workers to which a director sends
 * calls: lib/rpc/forward/pool.h with the settings of the configuration. There is one pool for
 * forwarded calls, and one for calls to every worker. */
#pragma once
#include "cluster/balance/worker_set.h"
#include "dataplane/module.h"
#include "rpc/forward/pool.h"

/* Whether the configuration has a route with this value of call_all. */
bool rn_upstream_is_needed(const struct rn_config *c, bool call_all);

/* Bytes needed, 64-byte aligned. */
size_t rn_upstream_footprint(const struct rn_topo *t);
/* As rn_pool_init. waiters: calls that may wait for connections at a time. */
int rn_upstream_init(void *mem, const struct rn_module_env *env, uint32_t waiters,
                     struct rn_pool **out);
/* Takes the settings of a configuration that has changed. */
void rn_upstream_configure(struct rn_pool *pool, const struct rn_module_env *env, uint32_t waiters);

/* These workers may be dialled at once, even if earlier dials failed. workers NULL: none. */
void rn_upstream_revive(struct rn_pool *pool, const struct rn_worker_set *workers);

/* Adds the pool's counters to out->pool. */
void rn_upstream_publish(const struct rn_pool *pool, struct rn_lcore_stats *out);
