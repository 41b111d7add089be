/* cluster/balance/errors.c */
#include "cluster/balance/errors.h"

/* A worker does much worse if its rate of results is at most this part of the others' rate. */
#define WORSE 0.75
#define ALIKE 0.875 /* above this part, it does about as well */

#define ALIKE_ANSWERS  8u
#define SUSPECT_ODDS   8.0
#define OUTLIER_ERRORS 5u
#define OUTLIER_ODDS   1e4 /* for each test */

/* With more answers of the others, a likelihood could be too small for a double. */
#define OTHERS_MAX (2 * (uint64_t)RN_ERRORS_ANSWERS_MAX)

/* The probability of these answers, in one order, at their own rate of errors. */
static double likelihood(struct rn_answers a) {
  const double rate = rn_answers_error_rate(a);
  return __builtin_powi(rate, (int)a.errors) * __builtin_powi(1 - rate, (int)a.results);
}

/* How many times better two rates explain the answers than one rate does. */
static double odds_of(struct rn_answers own, struct rn_answers others) {
  while (rn_answers_count(others) > OTHERS_MAX)
    others = (struct rn_answers){ others.results / 2, (others.errors + 1) / 2 };
  const struct rn_answers all = { own.results + others.results, own.errors + others.errors };
  return likelihood(own) * likelihood(others) / likelihood(all);
}

enum rn_errors_verdict rn_errors_judge(struct rn_answers own, struct rn_answers others,
                                       uint64_t tests) {
  const double ours = 1 - rn_answers_error_rate(own), theirs = 1 - rn_answers_error_rate(others);
  if (ours > ALIKE * theirs && rn_answers_count(own) >= ALIKE_ANSWERS)
    return RN_ERRORS_ALIKE;
  if (ours > WORSE * theirs || own.errors < RN_ERRORS_LEAST)
    return RN_ERRORS_UNDECIDED;
  if (others.results == 0 && others.errors < RN_ERRORS_LEAST) /* errors are often much quicker */
    return RN_ERRORS_SUSPECT;
  const double odds = odds_of(own, others);
  if (own.errors >= OUTLIER_ERRORS && odds >= OUTLIER_ODDS * (double)tests)
    return RN_ERRORS_OUTLIER;
  return odds >= SUSPECT_ODDS ? RN_ERRORS_SUSPECT : RN_ERRORS_UNDECIDED;
}
