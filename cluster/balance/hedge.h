/* cluster/balance/hedge.h: the delay after which a call without an answer gets a second try (a
 * hedge) at another worker. The delay is a quantile of the latencies of the last one to two
 * windows. budget.h says whether there is a token for that try. One lcore owns each object; time is
 * an argument. */
#pragma once
#include <stdint.h>

#include "util/tally.h"

#define RN_HEDGE_NEVER UINT64_MAX

struct rn_hedge_config {
  uint32_t percentile; /* 50..99 */
  uint32_t calls_min;  /* with fewer latencies, no call is hedged; at least 1 */
  uint64_t min_ns;     /* a hedge never starts earlier */
  uint64_t window_ns;  /* above 0 */
};

struct rn_hedge {
  struct rn_hedge_config cfg;
  uint64_t begin_ns; /* of the current window */
  uint64_t delay_ns; /* or RN_HEDGE_NEVER */
  uint32_t count[2]; /* in this window, in the previous one */
  uint32_t fresh;    /* latencies added since delay_ns was computed */
  uint32_t now;      /* index of this window's tally */
  struct rn_tally tally[2];
};

/* Defaults: the 95th percentile, not below 1 ms, from 100 calls within 10 s. */
struct rn_hedge_config rn_hedge_defaults(void);
/* Begins without latencies. RN_OK, or RN_ERR_INVAL with *h unchanged. */
int rn_hedge_init(struct rn_hedge *h, const struct rn_hedge_config *cfg);

/* A first try was answered after latency_ns. Computes the delay again after every 64 of them, or
 * after every calls_min if that is less. */
void rn_hedge_add(struct rn_hedge *h, uint64_t latency_ns, uint64_t now_ns);
/* A first try ended without an answer after waited_ns: it was late, was given up, or the second try
 * was faster. It counts as a latency of waited_ns if that is not below the delay. Otherwise each
 * hedge that wins would take a slow call out of the percentile, and the delay would sink. */
void rn_hedge_unanswered(struct rn_hedge *h, uint64_t waited_ns, uint64_t now_ns);

/* Measured from the start of the call; RN_HEDGE_NEVER while there were too few calls. */
static inline uint64_t rn_hedge_delay_ns(const struct rn_hedge *h) { return h->delay_ns; }
