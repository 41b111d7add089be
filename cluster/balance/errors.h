/* cluster/balance/errors.h: whether one worker's errors far exceed those of the other workers.
 *
 * An error can be the right answer, so no rate of errors is too high in itself. The answers of one
 * worker are compared with those that the others gave in the same time. The difference has to be
 * large, and too large for chance: a likelihood-ratio test of two rates against a common one. */
#pragma once
#include <stdint.h>

/* Counts up to this keep their weight. The caller should halve a worker's counts when they get
 * here, so that old answers fade. */
#define RN_ERRORS_ANSWERS_MAX 256u
#define RN_ERRORS_LEAST       3U /* that make a suspect */

struct rn_answers {
  uint64_t results, errors;
};

enum rn_errors_verdict {
  RN_ERRORS_ALIKE,     /* the worker does about as well as the others */
  RN_ERRORS_UNDECIDED, /* more answers are needed */
  RN_ERRORS_SUSPECT,   /* it does much worse, but that may be chance */
  RN_ERRORS_OUTLIER,
};

static inline uint64_t rn_answers_count(struct rn_answers a) { return a.results + a.errors; }

/* 0 without answers. */
static inline double rn_answers_error_rate(struct rn_answers a) {
  return a.errors > 0 ? (double)a.errors / (double)rn_answers_count(a) : 0;
}

/* own: at most RN_ERRORS_ANSWERS_MAX answers. tests: how often this was asked about these workers,
 * at least 1. Each test is another chance of a wrong verdict, so more tests need more evidence. */
enum rn_errors_verdict rn_errors_judge(struct rn_answers own, struct rn_answers others,
                                       uint64_t tests);
