/* cluster/balance/load.h: how many calls each worker has open, over all lcores, without a lock.
 *
 *   shared   lcore 0   [slot 0][slot 1] ...       written by lcore 0 alone
 *            lcore 1   [slot 0][slot 1] ...       written by lcore 1 alone
 *
 * A worker's sum is one relaxed load per lcore: it can be a call behind, never torn. Each lcore
 * begins on a cache line of its own.
 *
 * A slot is a place in these arrays, the same for all routes. Control gives a slot to a worker for
 * as long as it knows the worker. When another worker gets the slot, each lcore counts from 0
 * again. Open calls to the previous worker then end without being counted. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_LOAD_LCORES_MAX 256u
#define RN_LOAD_SLOTS_MAX  8192u

/* Private to an lcore. The lcore uses the shared memory for sums only, and never relies on it
 * otherwise. */
struct rn_load_slot {
  uint64_t key; /* of the worker; 0: none yet */
  uint32_t open_count;
  uint32_t generation; /* number of workers that this lcore has seen in the slot */
};

/* The counts of one lcore. */
struct rn_load {
  _Atomic uint32_t *all;  /* the shared arrays */
  _Atomic uint32_t *mine; /* the part of this lcore */
  uint32_t lcores, slots, stride;
  uint32_t lcore_idx;
  uint64_t taken_over; /* slots that another worker got while calls were open */
  uint64_t stale;      /* calls that ended after another worker had got the slot */
  struct rn_load_slot slot[];
};

/* Bytes of the shared arrays, 64-byte aligned; 0 unless lcores is 1..RN_LOAD_LCORES_MAX and slots
 * 1..RN_LOAD_SLOTS_MAX. The arrays must be all zeros at first. */
size_t rn_load_shared_bytes(uint32_t lcores, uint32_t slots);
/* Bytes of a struct rn_load, 64-byte aligned; 0 when slots is out of range. */
size_t rn_load_footprint(uint32_t slots);

/* Formats mem for the lcore, and clears its own shared array. Both memories stay the caller's.
 * RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_load_init(void *mem, void *shared, uint32_t lcores, uint32_t slots, uint32_t lcore_idx,
                 struct rn_load **out);

/* Gives the slot to the worker with that key. If it has the slot already, nothing changes.
 * slot < slots. */
void rn_load_claim(struct rn_load *l, uint32_t slot, uint64_t key);

/* A call begins. Pass *generation to rn_load_end. False, and nothing is counted, when another
 * worker has the slot. slot < slots. */
bool rn_load_begin(struct rn_load *l, uint32_t slot, uint64_t key, uint32_t *generation);
/* The call ends. slot and generation: as in rn_load_begin. */
void rn_load_end(struct rn_load *l, uint32_t slot, uint32_t generation);

/* Open calls of the slot's worker, over all lcores. slot < slots. */
static inline uint32_t rn_load_sum(const struct rn_load *l, uint32_t slot) {
  uint32_t sum = 0;
  for (uint32_t i = 0; i < l->lcores; i++)
    sum += atomic_load_explicit(&l->all[(size_t)i * l->stride + slot], memory_order_relaxed);
  return sum;
}

/* Checks that the shared counts are our own counts. RN_OK or RN_ERR_STATE. Slow. */
int rn_load_check(const struct rn_load *l);
