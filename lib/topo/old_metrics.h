/* lib/topo/old_metrics.h: the metrics of lib/schema/metrics/deprecated.def, one by one. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "topo/stats.h"

#define RN_OLD_METRIC_ZERO SIZE_MAX

struct rn_old_metric {
  struct rn_metric_desc desc; /* with the old names */
  /* The metric that has its value: a counter of control if that is not NULL; else the index for
   * rn_stats_value, or RN_OLD_METRIC_ZERO. */
  const char *of_control;
  size_t idx;
};

/* Calls visit for each. m is valid only during the call, but its group, name and unit are
 * static. */
void rn_old_metrics(void (*visit)(void *ctx, const struct rn_old_metric *m), void *ctx);
