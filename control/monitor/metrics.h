/* control/monitor/metrics.h: a node's metrics in the Prometheus text format 0.0.4. On the event
 * loop. */
#pragma once
#include <stddef.h>

#include "control/node/node.h"

/* Writes every metric that lib/schema/metrics declares. Reads the statistics pages without delaying
 * the lcores. Without a data plane the metrics of lcores are absent; a new data plane counts from
 * zero. Returns *len bytes of text, which the caller must free(); NULL: out of memory. */
char *rn_metrics_text(struct rn_node *n, size_t *len);
