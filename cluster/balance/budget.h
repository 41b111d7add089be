/* cluster/balance/budget.h: limits the retries and hedges of a route. Without such a limit, retries
 * would make an overload worse. One lcore owns each object; time is an argument. The objects of
 * several lcores act as one if they have the same rn_budget_shared.
 *
 * A try beyond the first takes a token. The last RN_BUDGET_SLICES slices of time count, the present
 * one included; together they are window_ns long. There is a token while, in these slices,
 *
 *   tries taken  <  reserve + percent / 100 * first tries
 *
 * The reserve is for routes with few calls, and for the first failure after a quiet time. */
#pragma once
#include <stdatomic.h>
#include <stdint.h>

#define RN_BUDGET_SLICES 10u

struct rn_budget_config {
  uint32_t percent;   /* 0..1000 */
  uint32_t reserve;   /* tries per window, 0..10^6 */
  uint64_t window_ns; /* at least RN_BUDGET_SLICES */
};

/* All zeros at first. A word has the number of its slice in the upper half, and a count. */
struct rn_budget_shared {
  _Atomic uint64_t first[RN_BUDGET_SLICES], extra[RN_BUDGET_SLICES];
};

struct rn_budget {
  struct rn_budget_config cfg;
  uint64_t slice;          /* the present one, counted from time 0 */
  uint64_t firsts, extras; /* sums over the slices */
  uint32_t first[RN_BUDGET_SLICES], extra[RN_BUDGET_SLICES];
  uint64_t refused;                /* tries that did not get a token */
  struct rn_budget_shared *shared; /* NULL: none. The owner may set it after rn_budget_init */
  uint32_t untold;                 /* first tries that `shared` does not have yet */
};

/* Defaults: 10 % and 10 tries in 10 s. */
struct rn_budget_config rn_budget_defaults(void);
/* Begins with no tries counted. RN_OK, or RN_ERR_INVAL with *b unchanged. */
int rn_budget_init(struct rn_budget *b, const struct rn_budget_config *cfg);

/* Counts the first try of a call. */
void rn_budget_first(struct rn_budget *b, uint64_t now_ns);
/* Takes a token for one more try. RN_OK, or RN_ERR_AGAIN: the call fails with the result it has. A
 * now_ns that goes back counts as the latest time seen. */
int rn_budget_take(struct rn_budget *b, uint64_t now_ns);

/* Checks the sums over the slices. RN_OK or RN_ERR_STATE. */
int rn_budget_check(const struct rn_budget *b);
