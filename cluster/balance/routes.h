/* cluster/balance/routes.h: which methods a director forwards, by the patterns of director.routes
 * (util/routes.h). */
#pragma once
#include "util/routes.h"

/* The method by which a client asks a director for a worker, to call that worker directly. */
#define RN_ROUTE_GET_WORKER "DirectorRegistry.get_worker"
/* The method by which a client follows the list of these workers (wire/worker_list.h). */
#define RN_ROUTE_WORKER_LIST "rpcnet.workers"

/* As rn_routes_match, for a node that has handlers of its own. Calls about the node itself
 * are forwarded only by a route for exactly that method, not by a pattern with "*". These are the
 * methods with about_node in lib/schema/methods.def, and the two methods above if get_worker is
 * set. */
uint32_t rn_routes_leave(const struct rn_routes *t, bool get_worker, const char *method,
                         size_t len);
