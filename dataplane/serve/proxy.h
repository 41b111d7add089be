/* dataplane/serve/proxy.h: forwards an lcore's calls (lib/rpc/forward/forward.h). cluster/balance
 * chooses the worker among those that the director knows. */
#pragma once
#include "dataplane/module.h"
#include "dataplane/serve/director.h"
#include "rpc/forward/forward.h"
#include "rpc/forward/pool.h"

struct rn_proxy; /* opaque; proxy.c */

/* Bytes needed, 64-byte aligned, most of them touched only when used. 0: t has no director. */
size_t rn_proxy_footprint(const struct rn_topo *t);
/* Formats mem, which stays the caller's, as do env and director. RN_OK or RN_ERR_INVAL. Nothing to
 * release. */
int rn_proxy_init(void *mem, const struct rn_module_env *env, struct rn_director *director,
                  void *shared, struct rn_proxy **out);

/* Its pool and its forwarder. */
struct rn_pool *rn_proxy_pool(struct rn_proxy *f);
struct rn_forward *rn_proxy_forward(struct rn_proxy *f);

/* The key of a worker that has just refused a call of this method for its schema, or 0. Gossip may
 * not yet have told that it serves the method. idx: below RN_PROXY_REFUSERS. */
#define RN_PROXY_REFUSERS 8U
uint64_t rn_proxy_refuser(const struct rn_proxy *f, uint32_t idx, const char *method, size_t len);

/* Call when the workers of the route at this place have changed. The new ones may be dialled at
 * once, even if earlier dials failed. Some connections to each worker are made before there are
 * calls. */
void rn_proxy_changed(struct rn_proxy *f, uint32_t place);

/* Checks all invariants, for tests: slow. RN_OK or RN_ERR_STATE. */
int rn_proxy_check(const struct rn_proxy *f);
