/* control/monitor/rates.h: the gauges of lib/schema/metrics/exposed.def, each over the time between
 * the last two samples. On the event loop. */
#pragma once
#include <stdint.h>

#include "util/tally.h"

struct rn_node;

struct rn_rates {
  /* at the last sample */
  uint64_t at_ns; /* 0: there was none */
  uint32_t generation;
  uint64_t calls;
  uint64_t hits, misses; /* of connections to workers */
  double cpu_s;
  struct rn_tally_copy latency; /* of all lcores */

  /* between the last two samples; 0 before there are two */
  double latency_p999_us;
#define RN_EXPOSED(group, name, help) double name;
#include "schema/metrics/exposed.def"
};

/* Sums over all lcores of the running data plane; zeros when none runs. */
void rn_rates_hist(const struct rn_node *n, uint32_t hist_id, struct rn_tally_copy *out);
uint64_t rn_rates_calls(const struct rn_node *n);
