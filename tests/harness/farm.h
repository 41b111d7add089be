/* tests/harness/farm.h: directors and their workers, simulated as queues. Calls come at random at a
 * given rate. Each worker serves its calls in order of arrival, and reports its load with each
 * answer; some workers may be slower than the others. The same seed gives the same result. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "cluster/balance/balance.h"

struct farm_config {
  const struct rn_bal_strategy *strategy;
  uint32_t workers;
  uint32_t slow_workers; /* the first ones */
  uint32_t threads;      /* calls that a worker serves at a time */
  uint32_t directors;    /* they know nothing of each other */
  uint32_t lcores;       /* of each director; a call comes to any of them */
  uint64_t service_ns;   /* of a worker, on average; exponentially distributed */
  double slow;           /* a slow worker takes this many times as long */
  uint64_t wire_ns;      /* one way */
  double load;    /* calls offered, as a share of what all workers together can do; below 1 */
  double seconds; /* measured time; a warm-up of a tenth of this comes first */
  /* Not 0: a tenth of the calls come in bursts of this many, each straight to a random worker. They
   * are not measured. */
  uint32_t burst;
  bool mute;            /* the workers send no load reports */
  uint8_t batch;        /* as in rn_bal_config */
  uint32_t together;    /* calls that arrive in one turn, on average; 0: one */
  uint64_t wake_ns;     /* not 0: the workers share one core, and each switch takes this long */
  uint32_t miss_one_in; /* not 0: one call in so many takes miss_ns more */
  uint64_t miss_ns;
  bool in_rounds; /* a worker with one thread serves all calls that wait, and then answers them */
  uint64_t slow_from_ns; /* until then the slow workers are as quick as the others */
  uint64_t seed;
};

struct farm_result {
  double capacity_per_s, offered_per_s;
  double answered_per_s; /* within the time measured */
  /* Latency of the calls that arrived in the measured time, even if they were answered later. */
  double p50_ms, p99_ms;
  double slow_share;    /* share of these calls that went to slow workers */
  double batched_share; /* of the first lcore's calls: those that followed another */
};

/* Five workers that take 1 ms for a call, one director, 50 us on the wire, 20 s. */
struct farm_config farm_defaults(const struct rn_bal_strategy *strategy);
struct farm_result farm_run(const struct farm_config *cfg);
