/* control/config/app_names.c */
#include "control/config/app_names.h"

#include <string.h>

#include "cluster/balance/routes.h"
#include "schema/builtin.h"

/* Length of the pattern without the "*" at its end, if there is one. */
static size_t fixed_bytes(const char *pattern) {
  const size_t len = strlen(pattern);
  return len > 0 && pattern[len - 1] == '*' ? len - 1 : len;
}

bool rn_app_name_fits(const char *pattern, const char *method) {
  const size_t fixed = fixed_bytes(pattern);
  return strncmp(pattern, method, fixed) == 0 && (pattern[fixed] == '*' || method[fixed] == '\0');
}

enum rn_served_as rn_app_name_served(const struct rn_config *cfg, const char *name) {
  const struct rn_config_director *d = &cfg->director;
#define RN_METHOD(method, kind, about_node)                                                        \
  if (strcmp(name, method) == 0 && (cfg->rpc.examples || (about_node)))                            \
    return RN_SERVED_##kind;
#include "schema/methods.def"
  if (d->enabled && d->get_worker && strcmp(name, RN_ROUTE_WORKER_LIST) == 0)
    return RN_SERVED_STREAMING;
  return d->enabled && d->get_worker && strcmp(name, RN_ROUTE_GET_WORKER) == 0 ? RN_SERVED_UNARY
                                                                               : RN_SERVED_NOT;
}

static bool is_of_directors(const struct rn_config_director *d, const char *name) {
  return d->enabled && (strcmp(name, RN_ROUTE_WORKER_LIST) == 0 ||
                        (d->get_worker && strcmp(name, RN_ROUTE_GET_WORKER) == 0));
}

/* A pattern is forwarded if a single route covers all of it. */
static bool forwarded(const struct rn_config_director *d, const char *name) {
  for (uint32_t i = 0; d->enabled && i < d->routes_count; i++) {
    const char *route = d->routes[i].method;
    const bool same = strcmp(route, name) == 0;
    if (same || (route[fixed_bytes(route)] == '*' && rn_app_name_fits(route, name)))
      return true;
  }
  return false;
}

const char *rn_app_name_taken(const struct rn_config *cfg, const char *name) {
  if (rn_builtin_keeps(name) || is_of_directors(&cfg->director, name))
    return "is a method that every node serves itself";
  return forwarded(&cfg->director, name) ? "is forwarded by a route of this node (director.routes)"
                                         : NULL;
}
