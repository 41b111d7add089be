/* cluster/balance/strategies.c: the table of all strategies. */
#include "cluster/balance/methods_priv.h"

const struct rn_bal_strategy *const rn_bal_strategies[RN_STRATEGY_COUNT] = {
#define RN_STRATEGY(name, help) [RN_STRATEGY_##name] = &rn_bal_##name,
#include "schema/strategies.def"
};

const char *rn_bal_strategy_name(const struct rn_bal_strategy *strategy) {
#define RN_STRATEGY(name, help)                                                                    \
  if (strategy == &rn_bal_##name)                                                                  \
    return #name;
#include "schema/strategies.def"
  return NULL;
}

struct rn_bal_config rn_bal_defaults(const struct rn_bal_strategy *strategy) {
  return (struct rn_bal_config){ .strategy = strategy,
                                 .decay_ns = 1000000000u,
                                 .outlier = rn_outlier_defaults() };
}
