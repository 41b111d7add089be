/* bench/micro/workers.h: the set of workers that a director of these benches has. */
#pragma once
#include <stdio.h>

#include "bench/wire.h"
#include "cluster/balance/worker_set.h"
#include "harness/peer.h"
#include "util/layout.h"

#define WORKER_ID_BYTES 16u

/* Sets what the worker in slot w->slot needs besides its key and weight. */
typedef void workers_complete(const void *ctx, struct rn_bal_worker *w);

/* The workers w0, w1 and so on, in slots 0, 1 and so on. complete may be NULL. Never freed. */
static inline const struct rn_worker_set *workers_new(uint32_t count, workers_complete *complete,
                                                      const void *ctx) {
  static struct rn_bal_spec specs[RN_BAL_WORKERS_MAX];
  static char ids[RN_BAL_WORKERS_MAX][WORKER_ID_BYTES];
  const size_t cap = rn_worker_set_bytes(count, (size_t)count * WORKER_ID_BYTES);
  const struct rn_worker_set *set;
  for (uint32_t i = 0; i < count; i++) {
    const uint8_t len = (uint8_t)snprintf(ids[i], WORKER_ID_BYTES, "w%u", i);
    specs[i] = (struct rn_bal_spec){
      .worker = { .key = rn_bal_key(ids[i], len), .weight = 1, .slot = (uint16_t)i },
      .id = ids[i],
      .id_len = len,
    };
    if (complete != NULL)
      complete(ctx, &specs[i].worker);
  }
  must(rn_worker_set_form(region_new(rn_round64(cap)), cap, 1, 0, specs, count, &set),
       "the workers");
  return set;
}
