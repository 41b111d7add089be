/* lib/rpc/access.c */
#include "rpc/access.h"

#include <assert.h>

#include "util/err.h"

static_assert(sizeof(((struct rn_config_rpc *)NULL)->access) / sizeof(struct rn_config_access) < 64,
              "a bit for each rule");

void rn_rpc_access_set(struct rn_rpc_access *a, const struct rn_config_access *rules,
                       uint32_t count) {
  a->rules = rules;
  a->methods = (struct rn_routes){ 0 };
  a->version++;
  a->by_caller = 0;
  for (uint32_t i = 0; i < count; i++) {
    int err = rn_routes_add(&a->methods, rules[i].method);
    RN_ASSERT(err == RN_OK);
    a->by_caller |= (uint64_t)(rules[i].callers_count > 0) << i;
  }
}

void rn_rpc_access_judge(const struct rn_rpc_access *a, struct rn_identity *peer) {
  peer->allowed = 0;
  peer->version = a->version;
  for (uint32_t i = 0; i < a->methods.count; i++) {
    if (rn_identity_fits(peer, a->rules[i].clients, a->rules[i].clients_count))
      peer->allowed |= UINT64_C(1) << i;
  }
}

bool rn_rpc_access_allows_caller(const struct rn_rpc_access *a, const char *names, size_t bytes,
                                 uint64_t rules) {
  for (uint64_t left = rules & a->by_caller; left != 0; left &= left - 1) {
    const struct rn_config_access *rule = &a->rules[__builtin_ctzll(left)];
    if (!rn_identity_names_fit(names, bytes, rule->callers, rule->callers_count))
      return false;
  }
  return true;
}

bool rn_rpc_access_has_client(const struct rn_rpc_access *a, const char *names, size_t bytes,
                              uint64_t rules) {
  for (uint64_t left = rules; left != 0; left &= left - 1) {
    const struct rn_config_access *rule = &a->rules[__builtin_ctzll(left)];
    if (!rn_identity_names_fit(names, bytes, rule->clients, rule->clients_count))
      return false;
  }
  return true;
}
