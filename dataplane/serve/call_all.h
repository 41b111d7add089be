/* dataplane/serve/call_all.h: serves the routes with call_all on an lcore. Each call goes to every
 * worker of its route (lib/rpc/forward/fanout.h). The director module knows the workers. */
#pragma once
#include "dataplane/module.h"
#include "dataplane/serve/director.h"
#include "rpc/forward/fanout.h"
#include "rpc/forward/pool.h"
#include "topo/topo.h"

struct rn_call_all; /* opaque; call_all.c */

/* Bytes needed, 64-byte aligned, most of them touched only when used. 0: t has no director. */
size_t rn_call_all_footprint(const struct rn_topo *t);
/* Formats mem, which stays the caller's, as do env and director. RN_OK or RN_ERR_INVAL. Nothing to
 * release. */
int rn_call_all_init(void *mem, const struct rn_module_env *env, struct rn_director *director,
                     struct rn_call_all **out);

struct rn_fanout *rn_call_all_fanout(struct rn_call_all *a);

/* Call when the workers of the route at this place have changed: the new ones may be dialled at
 * once, even if earlier dials failed. A route without call_all is ignored. */
void rn_call_all_changed(struct rn_call_all *a, uint32_t place);

/* Checks all invariants, for tests: slow. RN_OK or RN_ERR_STATE. */
int rn_call_all_check(const struct rn_call_all *a);
