/* dataplane/serve/worker_meters.h: gives the workers of a director their meters (util/meter.h).
 *
 * A worker keeps its meter after it has left, so its counts go on if it comes back. The meter goes
 * to a new worker only when no other is free. Without one, a worker counts as "other". */
#pragma once
#include "dataplane/serve/director.h"
#include "rpc/forward/pool.h"
#include "util/meter.h"

struct rn_worker_meters {
  struct rn_meter *of; /* RN_METERS of them */
  struct rn_metered_worker {
    uint64_t key; /* 0: none */
    struct rn_meter_label label;
    uint64_t round; /* the last in which a route had it */
    uint32_t in_flight;
    bool present; /* a route has it */
    bool shown;   /* its meter has a label */
  } workers[RN_METERS];
  uint64_t rounds;                     /* of rn_worker_meters_assign */
  uint16_t by_slot[RN_DIRECTOR_SLOTS]; /* a guess: the key has to be the same */
};

/* table: zeroed; it stays the caller's. */
void rn_worker_meters_init(struct rn_worker_meters *m, struct rn_meters *table);

/* The routes' workers have changed. routes[0..count): the balancer of each route. */
void rn_worker_meters_assign(struct rn_worker_meters *m, struct rn_bal *const *routes,
                             size_t count);

/* Publishes what calls do not change: whether a worker is there, is ejected, lacks methods, has
 * connections. */
void rn_worker_meters_refresh(struct rn_worker_meters *m, struct rn_bal *const *routes,
                              size_t count, const struct rn_pool *pool, uint64_t now_ns);

/* Counts a try at a worker. Returns the index of its meter, for rn_worker_meters_end. */
static inline uint16_t rn_worker_meters_begin(struct rn_worker_meters *m,
                                              const struct rn_bal_worker *w) {
  const uint16_t guess = m->by_slot[w->slot % RN_DIRECTOR_SLOTS];
  const uint16_t idx = m->workers[guess].key == w->key ? guess : RN_METER_OTHER;
  m->workers[idx].in_flight++;
  rn_meter_begin(&m->of[idx]);
  return idx;
}

/* latency_ns: until the first byte of the answer; 0: none came. */
static inline void rn_worker_meters_end(struct rn_worker_meters *m, uint16_t idx,
                                        uint64_t latency_ns) {
  m->workers[idx].in_flight--;
  if (latency_ns != 0)
    rn_meter_answered(&m->of[idx], latency_ns, 1);
  else
    rn_meter_end(&m->of[idx]);
}

/* A result has made a balancer eject the worker. */
static inline void rn_worker_meters_ejected(struct rn_worker_meters *m, uint16_t idx) {
  m->workers[idx].label.ejections++;
}
