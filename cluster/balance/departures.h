/* cluster/balance/departures.h: remembers which methods workers have stopped offering, and when.
 * A dispatcher can then tell a service that restarts from a method that nobody serves. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "cluster/balance/offer.h"
#include "cluster/balance/worker_set.h"

#define RN_DEPARTURES         32U /* different changes of an offer; the oldest is forgotten first */
#define RN_DEPARTURES_KEPT_NS UINT64_C(600000000000)

/* All zeros at first. */
struct rn_departures {
  struct rn_departure {
    struct rn_offer before, after; /* after is all zeros if the worker has left or drains */
    uint64_t at_ns;
  } of[RN_DEPARTURES];
};

/* The workers change from `before` to `after`. Either may be NULL, for no workers. */
void rn_departures_note(struct rn_departures *d, const struct rn_worker_set *before,
                        const struct rn_worker_set *after, uint64_t now_ns);

/* A worker that has left counts as gone from now on, for example because it still drains. offer is
 * the value of its RN_OFFER_TAG, or empty. */
void rn_departures_await(struct rn_departures *d, const char *offer, size_t offer_bytes,
                         uint64_t now_ns);

/* When a worker last stopped offering the method; 0: not within RN_DEPARTURES_KEPT_NS. A worker
 * that never said what it has counts for every method, but only while `present` has no usable
 * worker. The result is now_ns if one worker has stopped, but a present one offers the method. */
uint64_t rn_departures_gone_ns(const struct rn_departures *d, const struct rn_worker_set *present,
                               const char *method, size_t method_bytes, uint64_t now_ns);
