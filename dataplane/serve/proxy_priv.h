/* dataplane/serve/proxy_priv.h: the state of proxy.c, own and shared, and the slots of tries. */
#pragma once
#include "cluster/balance/budget.h"
#include "cluster/balance/hedge.h"
#include "dataplane/serve/leavers.h"
#include "dataplane/serve/proxy.h"
#include "dataplane/serve/worker_meters.h"
#include "util/layout.h"

#define SEAT_BITS 20u
#define SLOT_MASK ((1u << SEAT_BITS) - 1)
#define SLOTS     (1u << 18) /* two for each call, and more, so that a place is not reused soon */

/* One try of a call at a worker. Its number holds the place and how often that place was used, so
 * an old number is recognised as invalid. Places are reused in FIFO order. */
struct slot {
  struct rn_bal_ticket ticket;
  uint32_t used; /* how often */
  uint32_t next; /* the next free place */
  uint16_t route;
  uint16_t meter_idx; /* of the worker */
  bool first;         /* the call's first worker */
  bool mute;          /* the worker has sent no answer and no item */
  bool timed_out;     /* the worker's answer says only that the call's time is over */
  bool streaming;
  bool to_leaver; /* the balancer knows nothing of it: the ticket has only its key and its time */
};

struct route {
  struct rn_forward_route to;
  struct rn_bal *bal; /* the director's */
  struct rn_budget budget;
  uint32_t percentile; /* of hedges; 0: none */
  bool is_used;        /* by the configuration */
};

struct rn_proxy {
  const struct rn_module_env *env;
  struct rn_director *director;
  struct rn_wheel *wheel;
  struct rn_pool *pool;
  struct rn_forward *forward;
  struct rn_dispatch *dispatch;            /* the forwarder's */
  struct route routes[RN_DIRECTOR_PLACES]; /* by their places at the director */
  struct rn_hedge *hedges;          /* of each route; used where a percentile is configured */
  struct rn_budget_shared *budgets; /* of each route; NULL: there is one lcore */
  struct slot *slots;
  uint32_t free_first, free_last, fresh; /* UINT32_MAX: none */
  uint32_t seats_used;
  struct rn_bal *in_use[RN_DIRECTOR_PLACES]; /* the balancers of the routes that are used */
  uint32_t in_use_count;
  struct rn_worker_meters meters;
  uint64_t refreshed_ns;
  struct rn_outcomes outcomes; /* `scope` is a route's place */
  uint64_t name_seed;
  struct rn_leavers leavers;
  struct refuser {
    uint64_t worker_key, method_key, at_ns;
  } refusers[RN_PROXY_REFUSERS]; /* the newest first */
};

/* ---- slots ---- */

static inline struct slot *slot_take(struct rn_proxy *f, uint32_t *number) {
  uint32_t place = f->free_first;
  if (f->fresh < SLOTS) {
    place = f->fresh++;
    f->slots[place] = (struct slot){ 0 };
  } else if (place == UINT32_MAX) {
    return NULL;
  } else {
    f->free_first = f->slots[place].next;
    f->free_last = f->free_first != UINT32_MAX ? f->free_last : UINT32_MAX;
  }
  if (f->free_first != UINT32_MAX) /* it was free for longest, so it is not in the cache */
    __builtin_prefetch(&f->slots[f->free_first]);
  struct slot *s = &f->slots[place];
  s->used++;
  *number = place | s->used << SEAT_BITS;
  f->seats_used++;
  return s;
}

static inline void slot_give(struct rn_proxy *f, uint32_t number) {
  const uint32_t place = number & SLOT_MASK;
  f->slots[place].next = UINT32_MAX;
  if (f->free_last != UINT32_MAX)
    f->slots[f->free_last].next = place;
  else
    f->free_first = place;
  f->free_last = place;
  f->seats_used--;
}

/* The slot with this number; NULL: another call has used it since. */
static inline const struct slot *slot_of(const struct rn_proxy *f, uint32_t number) {
  const struct slot *s = &f->slots[number & SLOT_MASK];
  return (number ^ s->used << SEAT_BITS) >> SEAT_BITS == 0 ? s : NULL;
}

/* ---- the memory that the lcores share ---- */

/* For max_per_worker: a count for each route and worker. */
static inline size_t places_bytes(const struct rn_topo *t) {
  return rn_round64(rn_slots_shared_bytes(
      t->lcore_count, t->config.director.enabled ? RN_DIRECTOR_PLACES * RN_LOAD_SLOTS_MAX : 0));
}

static inline size_t budgets_at(const struct rn_topo *t) {
  return places_bytes(t) + rn_round64(sizeof(struct rn_outcome_log));
}

static inline size_t boards_at(const struct rn_topo *t) {
  return budgets_at(t) + rn_round64((size_t)RN_DIRECTOR_PLACES * sizeof(struct rn_budget_shared));
}
