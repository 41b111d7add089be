/* lib/rpc/access.h: which clients may call which methods (rpc.access). The rule for a method is the
 * one with the longest pattern that fits. A method without a rule is open to everybody. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"
#include "util/identity.h"
#include "util/routes.h"

/* All zeros: no rules. */
struct rn_rpc_access {
  const struct rn_config_access *rules;
  struct rn_routes methods; /* the patterns of rules */
  uint64_t version;         /* how often the rules were set */
  uint64_t by_caller;       /* the rules that have `callers`, a bit for each */
};

/* Sets the rules, which are kept, not copied. They must have passed rn_config_check. */
void rn_rpc_access_set(struct rn_rpc_access *a, const struct rn_config_access *rules,
                       uint32_t count);

/* The rule for a method, as a bit; 0: there is none. */
static inline uint64_t rn_rpc_access_rule(const struct rn_rpc_access *a, const char *method,
                                          size_t len) {
  const uint32_t idx =
      a->methods.count > 0 ? rn_routes_match(&a->methods, method, len) : RN_ROUTE_NONE;
  return idx != RN_ROUTE_NONE ? UINT64_C(1) << idx : 0;
}
/* All rules. */
static inline uint64_t rn_rpc_access_all(const struct rn_rpc_access *a) {
  return (UINT64_C(1) << a->methods.count) - 1;
}

/* Finds out which rules allow a peer, and notes it in peer. */
void rn_rpc_access_judge(const struct rn_rpc_access *a, struct rn_identity *peer);

/* Whether each of these rules allows the peer. peer NULL: it has no certificate. */
static inline bool rn_rpc_access_allows(const struct rn_rpc_access *a, struct rn_identity *peer,
                                        uint64_t rules) {
  if (rules == 0 || peer == NULL)
    return rules == 0;
  if (peer->version != a->version)
    rn_rpc_access_judge(a, peer);
  return (peer->allowed & rules) == rules;
}

/* Whether one of these rules asks who the first caller is. */
static inline bool rn_rpc_access_asks_caller(const struct rn_rpc_access *a, uint64_t rules) {
  return (rules & a->by_caller) != 0;
}

/* Whether each of these rules allows the first caller. Ask this besides rn_rpc_access_allows.
 * names[0..bytes): of its certificate, as in struct rn_identity. They are the peer's own, unless
 * the peer is a trusted director that has named the caller. */
bool rn_rpc_access_allows_caller(const struct rn_rpc_access *a, const char *names, size_t bytes,
                                 uint64_t rules);

/* Whether the `clients` of each of these rules match one of names[0..bytes). */
bool rn_rpc_access_has_client(const struct rn_rpc_access *a, const char *names, size_t bytes,
                              uint64_t rules);
