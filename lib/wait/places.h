/* lib/wait/places.h: counts of places in use, which all lcores share without a lock.
 *
 * An lcore whose calls wait for a count publishes the turn of its first call there. A free place is
 * left to the lcore with the earliest turn, and that lcore's bell is rung. So the queues of all
 * lcores act as one. When its bell has rung, an lcore makes a pass over its queues:
 *
 *   rn_places_begin;  rn_places_take while that succeeds;  rn_places_want for what it still lacks;
 *   rn_places_end */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_PLACES_LCORES_MAX 32u
#define RN_PLACES_NONE       UINT32_MAX /* the index of no count */

/* Shared. All accesses are sequentially consistent: an lcore that gives a place and then reads
 * `wanting` cannot miss another that sets its bit and then reads `used`. */
struct rn_places_count {
  _Atomic uint32_t used;
  _Atomic uint32_t wanting; /* lcores, a bit for each */
  _Atomic uint32_t offered; /* of these: a place was given back since their last pass */
  struct rn_places_want {   /* each written by its lcore */
    _Atomic uint64_t turn_ns;
    uint64_t next_turn_ns; /* of the pass in progress */
    uint32_t next;         /* in the lcore's list of the counts that it wants */
    uint16_t most;         /* 0: not wanted in this pass; saturates */
    bool is_listed;
    bool was_offered; /* at the start of this pass */
  } of[];
};

struct rn_places_bell {
  _Alignas(64) _Atomic uint32_t state;
};

struct rn_places_params {
  void *shared; /* rn_places_shared_bytes, zeroed, 64-byte aligned */
  uint32_t lcores, lcore_idx;
  /* Wakes an lcore that has called rn_places_sleep. May be NULL if none does. */
  void (*wake)(void *ctx, uint32_t lcore_idx);
  void *ctx;
};

/* One lcore's view. */
struct rn_places {
  uint8_t *counts;
  size_t stride;
  uint32_t wanted; /* the first count of its list */
  bool in_pass;
  bool is_due; /* a pass is needed. The owner may set this too */
  struct rn_places_params p;
};

/* lcores: 1..RN_PLACES_LCORES_MAX. Counts that are never used are never touched. */
size_t rn_places_shared_bytes(uint32_t lcores, uint32_t counts);
void rn_places_init(struct rn_places *p, const struct rn_places_params *params);

static inline struct rn_places_count *rn_places_at(const struct rn_places *p, uint32_t idx) {
  return (struct rn_places_count *)(void *)(p->counts + idx * p->stride);
}

static inline uint32_t rn_places_used(const struct rn_places *p, uint32_t idx) {
  return atomic_load(&rn_places_at(p, idx)->used);
}

static inline bool rn_places_is_wanted(const struct rn_places *p, uint32_t idx) {
  return atomic_load(&rn_places_at(p, idx)->wanting) != 0;
}

/* The same, by another lcore. */
static inline bool rn_places_is_wanted_elsewhere(const struct rn_places *p, uint32_t idx) {
  return (atomic_load(&rn_places_at(p, idx)->wanting) & ~(1u << p->p.lcore_idx)) != 0;
}

/* Internal: how many lcores have an earlier turn; rings the bells of those that want c. */
uint32_t rn_places_earlier(const struct rn_places *p, struct rn_places_count *c, uint64_t turn_ns);
void rn_places_offer(struct rn_places *p, struct rn_places_count *c);

/* How many of `most` places a call with this turn could take now. */
static inline uint32_t rn_places_free(const struct rn_places *p, uint32_t idx, uint32_t most,
                                      uint64_t turn_ns) {
  struct rn_places_count *c = rn_places_at(p, idx);
  uint32_t used = atomic_load(&c->used);
  if (atomic_load(&c->wanting) != 0)
    used += rn_places_earlier(p, c, turn_ns);
  return used < most ? most - used : 0;
}

static inline void rn_places_give(struct rn_places *p, uint32_t idx) {
  struct rn_places_count *c = rn_places_at(p, idx);
  atomic_fetch_sub(&c->used, 1);
  if (atomic_load(&c->wanting) != 0)
    rn_places_offer(p, c);
}

/* Takes a place that rn_places_free has shown. False: another lcore was faster. */
static inline bool rn_places_take(struct rn_places *p, uint32_t idx, uint32_t most) {
  if (atomic_fetch_add(&rn_places_at(p, idx)->used, 1) < most)
    return true;
  rn_places_give(p, idx);
  p->is_due = true;
  return false;
}

/* A shortcut for rn_places_free and rn_places_take. It may fail although they would not. */
static inline bool rn_places_take_unwanted(struct rn_places *p, uint32_t idx, uint32_t most) {
  struct rn_places_count *c = rn_places_at(p, idx);
  uint32_t used = atomic_load(&c->used);
  return used < most && atomic_load(&c->wanting) == 0 &&
         atomic_compare_exchange_strong(&c->used, &used, used + 1);
}

/* Whether a pass is needed. */
bool rn_places_rang(const struct rn_places *p);
static inline bool rn_places_is_due(const struct rn_places *p) {
  return p->is_due || (p->wanted != RN_PLACES_NONE && rn_places_rang(p));
}

/* Begins a pass, and silences the bell. */
void rn_places_begin(struct rn_places *p);
/* A call with this turn waits for one of the count's `most` places. True: one has become free since
 * the last pass, so another call gets it. */
bool rn_places_want(struct rn_places *p, uint32_t idx, uint32_t most, uint64_t turn_ns);
/* Publishes what this pass has wanted, and withdraws the rest. */
void rn_places_end(struct rn_places *p);

/* Tells all lcores that calls wait for a learnt limit (limit.h) of the method with this hash. */
void rn_places_mark(struct rn_places *p, uint32_t method, uint32_t limit, uint64_t now_ns);
/* The last such limit, up to 255. 0: there is none after since_ns, to within 9 ms, or the last
 * mark is of this lcore or of another method. */
uint32_t rn_places_marked(const struct rn_places *p, uint32_t method, uint64_t since_ns);

/* The lcore is about to sleep, and wants `wake` for its bell. False: a pass is needed first. */
bool rn_places_sleep(struct rn_places *p);
