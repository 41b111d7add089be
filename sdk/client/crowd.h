/* sdk/client/crowd.h: shares the option `calls` among methods. At the limit the largest holder
 * loses, so the calls that wait for a dead service leave room for those of the others. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/list.h"

#define RN_CROWD_CELLS 256U /* methods with the same hash count as one */

struct rn_job;

/* Only `jobs` has to be initialised. */
struct rn_crowd {
  struct rn_list jobs; /* by rn_job.active, the newest last */
  uint64_t counted_ns;
  uint32_t counts[RN_CROWD_CELLS]; /* as counted then, and changed by displacements */
};

/* The job that has to make room for `job`; NULL: no method has twice as many as its own. */
struct rn_job *rn_crowd_victim(struct rn_crowd *c, const struct rn_job *job, uint64_t now_ns);
