/* cluster/balance/p2c_ewma.c: power of two choices (Mitzenmacher, "The power of two choices in
 * randomized load balancing", 2001). Of two random workers it takes the one with the lower cost.
 * The cost is the latency times the open calls, with the new call counted.
 *
 * The latency is a moving average over time. It rises at once to a higher value, and falls slowly
 * to a lower one. So a worker that begins to stall is avoided after one slow answer or timeout.
 *
 * A worker without calls gives no new latency: its old latency fades, until a call goes to the
 * worker again. A worker that has never answered counts as an average one. */
#include "cluster/balance/balance_priv.h"

/* The part of an old value that is left after dt_ns: e^-t, t being dt_ns / decay_ns.
 *
 * Computed as (1 + t/8)^-8, which needs no libm and is never below e^-t. */
static double left_after(const struct rn_bal *b, uint64_t dt_ns) {
  double eighth = (double)b->cfg.decay_ns * 8;
  double x = eighth / (eighth + (double)dt_ns);
  x *= x;
  x *= x;
  return x * x;
}

static uint64_t since(uint64_t then_ns, uint64_t now_ns) {
  return now_ns > then_ns ? now_ns - then_ns : 0;
}

void ewma_add(struct rn_bal *b, struct item *it, uint64_t latency_ns, uint64_t now_ns) {
  double ns = (double)latency_ns;
  if (ns >= it->ewma_ns)
    it->ewma_ns = ns;
  else
    it->ewma_ns = ns + (it->ewma_ns - ns) * left_after(b, since(it->heard_ns, now_ns));
  it->heard_ns = now_ns;
  b->typical_ns = b->typical_ns > 0 ? b->typical_ns + (ns - b->typical_ns) / 64 : ns;
}

static double cost(const struct rn_bal *b, uint32_t idx, uint64_t now_ns) {
  const struct item *it = &b->items[idx];
  double ns = it->ewma_ns > 0 ? it->ewma_ns : b->typical_ns;
  /* The latency fades only while this lcore has no open call to the worker. The answer to an open
   * call will give a new latency. */
  if (it->open_count == 0 && it->ewma_ns > 0)
    ns *= left_after(b, since(it->heard_ns, now_ns));
  return (ns + 1) * (load_of(b, idx) + 1);
}

static uint32_t pick(struct rn_bal *b, const struct rn_bal_set *set, const struct rn_bal_ask *ask) {
  /* The two halves of one random number. Their bias is below one in 2^21. */
  uint64_t r = rn_rng_next(&b->rng);
  uint32_t first = (uint32_t)((r >> 32) * set->count >> 32);
  uint32_t second = (uint32_t)((uint32_t)r * (uint64_t)(set->count - 1) >> 32);
  second += second >= first;
  uint32_t x = set->at[first], y = set->at[second];
  return cost(b, x, ask->now_ns) <= cost(b, y, ask->now_ns) ? x : y;
}

const struct rn_bal_strategy rn_bal_p2c_ewma = { .pick = pick };
