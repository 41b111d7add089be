/* cluster/balance/load.h: how many calls each worker has open, over all lcores, without a lock.
 *
 * The lcores share one sum for each worker, on a cache line of its own, so a pick costs the same
 * with any number of lcores. Each use of a sum takes that line from another core. So for quick
 * calls an lcore reads the sum only once in each epoch. It adds its own count then, and whenever
 * that has doubled or halved.
 *
 * A slot is a place among these sums, the same for all routes. Control gives a slot to a worker for
 * as long as it knows the worker. When another worker gets the slot, each lcore counts from 0
 * again. Open calls to the previous worker then end without being counted. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_LOAD_LCORES_MAX 256u
#define RN_LOAD_SLOTS_MAX  8192u
#define RN_LOAD_EXACT      0u /* in place of an epoch */

/* A worker's calls. */
struct rn_load_calls {
  uint32_t open_count;
  bool has_slow;
};

/* Private to an lcore. The lcore uses the shared memory for sums only, and never relies on it
 * otherwise. */
struct rn_load_slot {
  uint64_t key; /* of the worker; 0: none yet */
  uint32_t open_count;
  uint32_t generation; /* number of workers that this lcore has seen in the slot */
  uint32_t slow_count; /* of open_count */
  uint32_t epoch;      /* in which `others` was read */
  struct rn_load_calls others;
  uint64_t shown; /* this lcore's part of the sum */
  bool is_quick;  /* the worker's calls are, so the sum may lag. The balancer sets it */
};

/* The counts of one lcore. */
struct rn_load {
  struct rn_load_sum {
    _Alignas(64) _Atomic uint64_t both; /* open calls; above them, the lcores with a slow call */
  } *sums;
  uint32_t lcores, slots;
  struct rn_load_slot slot[];
};

/* Bytes of the shared sums, 64-byte aligned; 0 unless lcores is 1..RN_LOAD_LCORES_MAX and slots
 * 1..RN_LOAD_SLOTS_MAX. The sums must be all zeros at first. */
size_t rn_load_shared_bytes(uint32_t lcores, uint32_t slots);
/* Bytes of a struct rn_load, 64-byte aligned; 0 when slots is out of range. */
size_t rn_load_footprint(uint32_t slots);

/* Formats mem for the lcore. Both memories stay the caller's.
 * RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_load_init(void *mem, void *shared, uint32_t lcores, uint32_t slots, uint32_t lcore_idx,
                 struct rn_load **out);

/* Gives the slot to the worker with that key. If it has the slot already, nothing changes.
 * slot < slots. */
void rn_load_claim(struct rn_load *l, uint32_t slot, uint64_t key);

/* A call begins. Pass *generation to rn_load_end. False, and nothing is counted, when another
 * worker has the slot. slot < slots. */
bool rn_load_begin(struct rn_load *l, uint32_t slot, uint64_t key, bool may_be_slow,
                   uint32_t *generation);
/* The call ends. The arguments are those of rn_load_begin. */
void rn_load_end(struct rn_load *l, uint32_t slot, bool may_be_slow, uint32_t generation);

/* Open calls of the slot's worker, over all lcores. slot < slots. */
static inline uint32_t rn_load_sum(const struct rn_load *l, uint32_t slot) {
  const struct rn_load_slot *s = &l->slot[slot];
  const uint64_t both = atomic_load_explicit(&l->sums[slot].both, memory_order_relaxed);
  return (uint32_t)(both - s->shown) + s->open_count;
}

/* An epoch lasts 131 us. Never RN_LOAD_EXACT. */
static inline uint32_t rn_load_epoch(uint64_t now_ns) { return (uint32_t)(now_ns >> 16) | 1; }

/* Internal: reads the other lcores' counts of a slot. */
void rn_load_read(struct rn_load *l, uint32_t slot, uint32_t epoch);

/* The calls of the slot's worker: those of this lcore as they are now, and those of the others as
 * they were in this epoch. slot < slots. */
static inline struct rn_load_calls rn_load_recent(struct rn_load *l, uint32_t slot,
                                                  uint32_t epoch) {
  const struct rn_load_slot *s = &l->slot[slot];
  if (l->lcores > 1 && epoch == RN_LOAD_EXACT) {
    const uint64_t both = atomic_load_explicit(&l->sums[slot].both, memory_order_relaxed);
    return (struct rn_load_calls){ (uint32_t)(both - s->shown) + s->open_count,
                                   s->slow_count > 0 || both >> 32 != 0 };
  }
  if (l->lcores > 1 && s->epoch != epoch)
    rn_load_read(l, slot, epoch);
  return (struct rn_load_calls){ s->open_count + s->others.open_count,
                                 s->slow_count > 0 || s->others.has_slow };
}

/* Checks this lcore's counts, and its part of the sums. RN_OK or RN_ERR_STATE. Slow. */
int rn_load_check(const struct rn_load *l);
