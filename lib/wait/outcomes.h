/* lib/wait/outcomes.h: a log through which the lcores of a node tell each other how calls have
 * ended, so that all of them judge a peer by the same record. It needs no lock.
 *
 * An lcore writes only about methods that have had errors, and at most RN_OUTCOMES_PER_S entries:
 * at higher rates it has enough calls of its own. A reader that falls behind loses the oldest. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/bucket.h"

#define RN_OUTCOMES       1024U
#define RN_OUTCOMES_PER_S 500U
#define RN_OUTCOME_WORDS  5U

/* The owner gives all members their meaning. */
struct rn_outcome {
  uint64_t method, peer;
  uint64_t begin_ns, end_ns;
  uint16_t scope, affinity;
  uint8_t kind;
  bool was_probe, has_begun;
  uint8_t lcore; /* set by rn_outcomes_tell */
};

/* Shared. All zeros at first. */
struct rn_outcome_log {
  _Alignas(64) _Atomic uint64_t count; /* of all entries that were begun */
  _Atomic uint64_t seed;
  struct {
    _Alignas(64) _Atomic uint64_t number; /* from 1; 0 while it is written */
    _Atomic uint64_t words[RN_OUTCOME_WORDS];
  } of[RN_OUTCOMES];
};

/* One lcore's view. */
struct rn_outcomes {
  struct rn_outcome_log *log; /* NULL: the node has no other lcore */
  uint64_t read;
  struct rn_bucket bucket;
  uint8_t lcore;
};

/* With one lcore, `log` is not used. Nothing to release. */
void rn_outcomes_init(struct rn_outcomes *o, struct rn_outcome_log *log, uint32_t lcores,
                      uint32_t lcore_idx);
/* A random number that all lcores agree on, for their keys of methods. `own` is not 0. */
uint64_t rn_outcomes_seed(const struct rn_outcomes *o, uint64_t own);

/* Writes it to the log, unless this lcore has reached its rate. */
void rn_outcomes_tell(struct rn_outcomes *o, struct rn_outcome outcome);

static inline bool rn_outcomes_has_news(const struct rn_outcomes *o) {
  return o->log != NULL && atomic_load_explicit(&o->log->count, memory_order_relaxed) != o->read;
}
/* Takes the next outcome of another lcore. False: there is none now. */
bool rn_outcomes_next(struct rn_outcomes *o, struct rn_outcome *out);
