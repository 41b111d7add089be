/* cluster/phi.h: the phi accrual failure detector (Hayashibara et al., "The phi accrual failure
 * detector", 2004). It does not say whether a member is gone. It says how unusual the member's
 * silence is, compared with earlier intervals. phi = -log10 of the probability of an interval as
 * long as this one: at 8, one in 10^8. */
#pragma once
#include <stdint.h>

#define RN_PHI_WINDOW 100u

struct rn_phi {
  uint64_t heard_ns; /* time of the last sign of life */
  uint64_t sum_us, sum_us2;
  uint32_t count, next;
  uint32_t us[RN_PHI_WINDOW]; /* the last intervals */
};

/* Starts with a sign of life at now_ns, and with two assumed intervals: expected_ns minus and plus
 * a quarter. */
void rn_phi_init(struct rn_phi *p, uint64_t expected_ns, uint64_t now_ns);
/* Adds a sign of life at now_ns. A now_ns that goes back is ignored. An interval above 268 s counts
 * as 268 s. */
void rn_phi_heard(struct rn_phi *p, uint64_t now_ns);
/* phi at now_ns: 0 and up, without bound. deviation_min_ns, above 0: the least deviation of the
 * intervals that is assumed. Without it, the first short delay in a quiet network would make every
 * member look dead. */
double rn_phi_at(const struct rn_phi *p, uint64_t deviation_min_ns, uint64_t now_ns);
