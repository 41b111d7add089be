/* cluster/balance/balance_priv.h: what balance.c and the strategies share. */
#pragma once
#include "cluster/balance/balance.h"
#include "util/rng.h"
#include "wait/queueing.h"

#define SET_WORDS (RN_BAL_WORKERS_MAX / 64)
#define PAIRS     256U

/* A set of indices in the snapshot, stored twice: in order, and as bits. */
struct rn_bal_set {
  uint32_t count;
  uint16_t *at;
  uint64_t bits[SET_WORDS];
};

/* least_load.c: what a worker's reports have said. */
struct reported {
  uint64_t at_ns;     /* of the last one */
  float latency_ns;   /* 0: there was none */
  float others;       /* open calls that were not this node's, in the last one */
  float usual_others; /* their moving average */
  float usual_ours;   /* that of this node's open calls */
  bool fresh;         /* the answer that is being handled had one */
};

/* What this lcore knows of one worker. */
struct item {
  uint64_t key;
  uint64_t since;     /* version of the snapshot that added the worker */
  double ewma_ns;     /* 0: nothing yet */
  uint64_t heard_ns;  /* when ewma_ns was last updated */
  uint64_t moved_ns;  /* when it last answered, or got a call while it had none */
  uint64_t result_ns; /* how long its last result took */
  uint64_t turn;      /* weighted.c: its next turn */
  uint32_t open_count;
  uint32_t weight;
  struct reported reported;
  struct rn_outlier outlier;
  /* Differs when the worker has come back, or a service has ended in order. A crash keeps it. */
  uint64_t life;
  struct rn_offer offered; /* all that the worker has offered since it was added */
};

/* batching.h: how quick a method is at a worker. */
struct pair {
  uint64_t tag;
  struct rn_pace pace;
  struct rn_queueing_path path;
};

/* The same at all workers. */
struct batching {
  uint64_t method;
  struct rn_batch batch;
  struct rn_queueing queueing;
};

/* weighted.c: a binary heap by turn. */
struct turn {
  uint64_t turn;
  uint32_t idx;
};

struct rn_bal {
  /* read by each pick */
  struct rn_bal_config cfg;
  const struct rn_worker_set *snapshot; /* NULL at first */
  struct rn_load *load;
  struct item *items; /* by index in the snapshot */
  uint16_t *slots;    /* of the snapshot's workers, close together in memory */
  uint64_t wake_ns;   /* when the next ejection ends */
  bool dirty;         /* set must be computed again */
  bool panic;         /* ejection is ignored */
  bool away;          /* near_first, but no near worker can be used */
  bool watching;      /* `methods` is in use */
  bool offers_differ; /* not all workers have, and have had, the same offer */
  bool is_quick;      /* the route's answers are, so old counts of other lcores do no harm */
  uint32_t epoch;     /* of the last pick, for rn_load_recent */
  uint64_t method_seed, name_seed;
  uint32_t open_count; /* calls of the workers in the snapshot */
  uint32_t set_open;   /* calls of the workers in set */
  uint32_t in_flight;  /* all calls, also of workers that have left */
  uint32_t capacity;
  uint32_t eligible, out; /* workers that are not draining; of these, the ejected or probing ones */
  struct rn_bal_set set;  /* the "usual set": for picks that leave out no tried worker */

  /* written by each pick */
  struct rn_rng rng;
  /* round_robin.c: index of the next worker. least_connections.c: where to begin in the set. */
  uint32_t cursor;
  uint64_t turn_now;               /* weighted.c: the turn of the last pick */
  double typical_ns;               /* an average answer of this route; 0: there was none */
  uint64_t batch_ns;               /* the first turn of the present batch */
  uint32_t batch_idx, batch_count; /* count 0: there is none */
  struct rn_bal_stats stats;

  struct rn_bal_set rest;   /* for a pick that leaves out workers */
  struct rn_bal_set narrow; /* for a pick that leaves out workers because of its method */
  struct methods *methods;  /* methods_priv.h */
  uint64_t method_serial;   /* of the newest entry */
  uint64_t trouble_ns;      /* of the last answer that was no result */
  uint64_t version;
  struct turn *turns; /* weighted.c: the heap of the workers in set */
  uint64_t *ring;     /* consistent_hash.c: the snapshot's ring with the points of set alone */
  uint16_t *ring_first;
  struct item *spare; /* second array for items: the two are swapped at each adopt */
  struct pair pairs[PAIRS];
  struct batching batchings[PAIRS];
};

/* Calls that the worker has open over all lcores, for a strategy. */
static inline uint32_t load_of(const struct rn_bal *b, uint32_t idx) {
  return rn_load_recent(b->load, b->slots[idx], b->epoch).open_count;
}

static inline bool set_has(const struct rn_bal_set *s, uint32_t idx) {
  return (s->bits[idx / 64] >> (idx % 64) & 1) != 0;
}

/* What we know of the worker. NULL: it is no longer in the snapshot, or it left and came back after
 * the call began. */
static inline struct item *item_of(struct rn_bal *b, const struct rn_bal_ticket *t) {
  uint32_t idx = t->idx;
  if (t->version != b->version)
    idx = rn_worker_set_find(b->snapshot, t->key);
  if (idx >= b->snapshot->count || b->items[idx].since > t->version)
    return NULL;
  return &b->items[idx];
}

/* Brings the usual set and the counts of workers up to date. */
void balance_refresh(struct rn_bal *b, uint64_t now_ns);

/* Adds a sample to the worker's latency, as p2c_ewma.c sees it. */
void ewma_add(struct rn_bal *b, struct item *it, uint64_t latency_ns, uint64_t now_ns);

/* The same for least_load.c. */
void least_load_answered(struct rn_bal *b, struct item *it, uint64_t latency_ns, uint64_t now_ns);

/* Whether the heap and the turns, or the ring, match the usual set. */
bool weighted_check(const struct rn_bal *b);
bool consistent_hash_check(const struct rn_bal *b);
