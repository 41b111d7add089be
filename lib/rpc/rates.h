/* lib/rpc/rates.h: how many calls a second each client may make (rpc.rates).
 *
 * Each pair of a rule and a client has a token bucket, kept as the time at which it is full again.
 * All lcores share one table of them, so a rate holds for the node however its calls are spread.
 * A call that passes costs one compare-and-swap; a refused one writes nothing.
 *
 * The table is bounded, and a crowd of addresses cannot turn it against others:
 *   - Two clients never share a bucket, and no call is refused for lack of room.
 *   - A full bucket holds no information, so its place is free.
 *   - Without a free place, the bucket that is nearest to full is forgotten. Its client then starts
 *     with a full one. So the clients that are over their rate are the last to be forgotten.
 *   - Places depend on a secret key, so nobody can aim at the place of a certain client. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"
#include "util/addr.h"
#include "util/routes.h"

#define RN_RATES_SETS 16384u
#define RN_RATES_WAYS 8u /* places at which a bucket may be */
#define RN_RATES_RULES_MAX                                                                         \
  (sizeof(((struct rn_config_rpc *)NULL)->rates) / sizeof(struct rn_config_rate))

/* Shared by the lcores. Zeroed at first; then set the key, before any lcore uses the table. */
struct rn_rate_table {
  uint8_t key[16]; /* random */
  struct rn_rate_set {
    _Alignas(64) _Atomic uint64_t tags[RN_RATES_WAYS]; /* hash of rule and client */
    _Atomic uint64_t full_ns[RN_RATES_WAYS];
  } sets[RN_RATES_SETS];
};

/* The counters of lib/schema/metrics/rates.def. */
struct rn_rates_stats {
#define RN_METRIC(name, kind, unit, help) uint64_t name;
#include "schema/metrics/rates.def"
#undef RN_METRIC
};

/* One lcore owns each. All zeros: no rules. */
struct rn_call_rates {
  struct rn_routes methods; /* the patterns of the rules, each once */
  struct rn_rate_table *table;
  const struct rn_config_rate *rules;
  uint32_t count;
  struct rn_rate_rule {
    uint32_t method_idx; /* in methods */
    uint64_t salt;       /* the same while the rule is the same, wherever it is in the list */
    uint64_t cost_ns, depth_ns; /* of one call, and of a burst; 0: unlimited */
  } of[RN_RATES_RULES_MAX];
  struct rn_rates_stats stats;
};

/* The first caller of a call. */
struct rn_rate_client {
  const struct rn_addr *addr;
  const char *names;  /* of its certificate, as in struct rn_identity */
  size_t names_bytes; /* 0: it has no certificate */
};

/* Sets the rules, which are kept, not copied. They must have passed rn_config_check. The buckets of
 * rules that are unchanged go on. */
void rn_rates_set(struct rn_call_rates *r, struct rn_rate_table *table,
                  const struct rn_config_rate *rules, uint32_t count);

/* Whether a rule may apply to calls of the method. Such calls must not run on early data: the
 * address of their caller is not validated, and its names are not known. */
static inline bool rn_rates_covers(const struct rn_call_rates *r, const char *method, size_t len) {
  return r->count > 0 && rn_routes_match(&r->methods, method, len) != RN_ROUTE_NONE;
}

/* Counts a call against its client's rate. False: refuse it with RESOURCE_EXHAUSTED. Call it once
 * for each call, and only if r->count > 0. now_ns < 2^62. */
bool rn_rates_admit(struct rn_call_rates *r, const char *method, size_t len,
                    const struct rn_rate_client *client, uint64_t now_ns);
