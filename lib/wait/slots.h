/* lib/wait/slots.h: counts of slots in use, which all lcores share without a lock.
 *
 * An lcore whose calls wait for a count publishes the turn of its first call there. A free slot is
 * left to the lcore with the earliest turn, and only that lcore's bell is rung. So the queues of
 * all lcores act as one. When its bell has rung, an lcore makes a pass over its queues:
 *
 *   rn_slots_begin;  rn_slots_take while that succeeds;  rn_slots_want for what it still lacks;
 *   rn_slots_end */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wait/accounts.h"
#include "wait/overload.h"

#define RN_SLOTS_LCORES_MAX 64U
#define RN_SLOTS_NONE       UINT32_MAX /* the index of no count */

/* Shared. All accesses are sequentially consistent: an lcore that gives a slot and then reads
 * `wanting` cannot miss another that sets its bit and then reads `used`. */
struct rn_slots_count {
  _Atomic uint32_t used;
  _Atomic uint64_t wanting;    /* lcores, a bit for each */
  struct rn_overload overload; /* of the calls that wait for it */
  struct rn_clock clock;
  _Atomic uint64_t turns[]; /* by lcore. A struct rn_slots_want for each lcore follows */
};

struct rn_slots_bell {
  _Alignas(64) _Atomic uint32_t state;
};

struct rn_slots_params {
  void *shared; /* rn_slots_shared_bytes, zeroed, 64-byte aligned */
  uint32_t lcores, lcore_idx;
  /* Wakes an lcore that has called rn_slots_sleep. May be NULL if none does. */
  void (*wake)(void *ctx, uint32_t lcore_idx);
  void *ctx;
};

/* One lcore's view. */
struct rn_slots {
  struct rn_accounts *accounts; /* shared too */
  uint8_t *counts;
  size_t stride;
  uint32_t wanted;    /* the first count of its list */
  uint32_t listeners; /* the owner's other reasons to hear the bell: rn_slots_ring */
  bool in_pass;
  bool is_due; /* a pass is needed. The owner may set this too */
  struct rn_slots_params p;
};

/* lcores: 1..RN_SLOTS_LCORES_MAX. Counts that are never used are never touched. */
size_t rn_slots_shared_bytes(uint32_t lcores, uint32_t counts);
void rn_slots_init(struct rn_slots *p, const struct rn_slots_params *params);

static inline uint64_t rn_slots_bit(const struct rn_slots *p) {
  return UINT64_C(1) << p->p.lcore_idx;
}

static inline struct rn_slots_count *rn_slots_at(const struct rn_slots *p, uint32_t idx) {
  return (struct rn_slots_count *)(void *)(p->counts + idx * p->stride);
}

static inline uint32_t rn_slots_used(const struct rn_slots *p, uint32_t idx) {
  return atomic_load(&rn_slots_at(p, idx)->used);
}

static inline bool rn_slots_is_wanted(const struct rn_slots *p, uint32_t idx) {
  return atomic_load(&rn_slots_at(p, idx)->wanting) != 0;
}

/* The same, by another lcore. */
static inline bool rn_slots_is_wanted_elsewhere(const struct rn_slots *p, uint32_t idx) {
  return (atomic_load(&rn_slots_at(p, idx)->wanting) & ~rn_slots_bit(p)) != 0;
}

/* The lcore with the earliest turn. `lcores` has a bit for each, and is not 0. */
uint32_t rn_lcores_first(const _Atomic uint64_t *turns, uint64_t lcores);
/* How many of them, apart from `own`, go before a turn of that lcore. */
uint32_t rn_lcores_before(const _Atomic uint64_t *turns, uint64_t lcores, uint32_t own,
                          uint64_t turn);
/* Makes a pass due on these lcores. */
void rn_slots_ring(struct rn_slots *p, uint64_t lcores);

/* Internal: how many lcores have an earlier turn; rings the bells of those that can use c. */
uint32_t rn_slots_earlier(const struct rn_slots *p, struct rn_slots_count *c, uint64_t turn);
void rn_slots_offer(struct rn_slots *p, struct rn_slots_count *c);

/* How many of `most` slots a call with this turn could take now. */
static inline uint32_t rn_slots_free(const struct rn_slots *p, uint32_t idx, uint32_t most,
                                     uint64_t turn) {
  struct rn_slots_count *c = rn_slots_at(p, idx);
  uint32_t used = atomic_load(&c->used);
  if (atomic_load(&c->wanting) != 0)
    used += rn_slots_earlier(p, c, turn);
  return used < most ? most - used : 0;
}

static inline void rn_slots_give(struct rn_slots *p, uint32_t idx) {
  struct rn_slots_count *c = rn_slots_at(p, idx);
  atomic_fetch_sub(&c->used, 1);
  if (atomic_load(&c->wanting) != 0)
    rn_slots_offer(p, c);
}

/* Takes a slot that rn_slots_free has shown. False: another lcore was faster. */
static inline bool rn_slots_take(struct rn_slots *p, uint32_t idx, uint32_t most) {
  if (atomic_fetch_add(&rn_slots_at(p, idx)->used, 1) < most)
    return true;
  rn_slots_give(p, idx);
  p->is_due = true;
  return false;
}

/* A shortcut for rn_slots_free and rn_slots_take. It may fail although they would not. */
static inline bool rn_slots_take_unwanted(struct rn_slots *p, uint32_t idx, uint32_t most) {
  struct rn_slots_count *c = rn_slots_at(p, idx);
  uint32_t used = atomic_load(&c->used);
  return used < most && atomic_load(&c->wanting) == 0 &&
         atomic_compare_exchange_strong(&c->used, &used, used + 1);
}

static inline bool rn_slots_listens(const struct rn_slots *p) {
  return (~p->wanted | p->listeners) != 0;
}

/* Whether a pass is needed. */
bool rn_slots_rang(const struct rn_slots *p);
static inline bool rn_slots_is_due(const struct rn_slots *p) {
  return p->is_due || (rn_slots_listens(p) && rn_slots_rang(p));
}

/* Begins a pass, and silences the bell. */
void rn_slots_begin(struct rn_slots *p);
/* A call with this turn waits for one of the count's `most` slots. */
void rn_slots_want(struct rn_slots *p, uint32_t idx, uint32_t most, uint64_t turn);
/* Publishes what this pass has wanted, and withdraws the rest. */
void rn_slots_end(struct rn_slots *p);

/* Tells all lcores that calls wait for a learnt limit (limit.h) of the method with this hash. */
void rn_slots_mark(struct rn_slots *p, uint32_t method, uint32_t limit, uint64_t now_ns);
/* The last such limit, up to 255. 0: there is none after since_ns, to within 9 ms, or the last
 * mark is of this lcore or of another method. */
uint32_t rn_slots_marked(const struct rn_slots *p, uint32_t method, uint64_t since_ns);

/* The lcore is about to sleep, and wants `wake` for its bell. False: a pass is needed first. */
bool rn_slots_sleep(struct rn_slots *p);
