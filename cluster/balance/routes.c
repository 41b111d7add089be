/* cluster/balance/routes.c */
#include "cluster/balance/routes.h"

#include <string.h>

static bool about_node(bool get_worker, const char *method, size_t len) {
#define IS(name) (len == sizeof(name) - 1 && memcmp(method, name, len) == 0)
#define RN_METHOD(name, kind, about_node)                                                          \
  if (about_node && IS(name))                                                                      \
    return true;
#include "schema/methods.def"
  return get_worker && (IS(RN_ROUTE_GET_WORKER) || IS(RN_ROUTE_WORKER_LIST));
#undef IS
}

uint32_t rn_routes_leave(const struct rn_routes *t, bool get_worker, const char *method,
                         size_t len) {
  uint32_t idx = rn_routes_match(t, method, len);
  bool stays = idx != RN_ROUTE_NONE && t->of[idx].text[t->of[idx].len - 1] == '*' &&
               about_node(get_worker, method, len);
  return stays ? RN_ROUTE_NONE : idx;
}
