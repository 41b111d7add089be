/* cluster/patience.h: how long one member takes to answer, as a smoothed mean and deviation
 * (RFC 6298, 2). All zeros is a member that has not answered yet. */
#pragma once
#include <stdint.h>

struct rn_patience {
  uint64_t mean_ns, deviation_ns;
};

/* Adds an answer. One that took more than allowed_ns counts at once; others count gradually. */
void rn_patience_add(struct rn_patience *p, uint64_t took_ns, uint64_t allowed_ns);
/* The time that nearly all answers need: the mean and four deviations, but at most most_ns. */
uint64_t rn_patience_timeout_ns(const struct rn_patience *p, uint64_t most_ns);
