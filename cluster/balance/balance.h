/* cluster/balance/balance.h: which worker a call goes to. There is one struct rn_bal per route and
 * lcore; only that lcore calls it. It chooses among the workers of the last snapshot it was given
 * (worker_set.h), by the rule of a strategy. A worker's measured values are stored under its key,
 * so they outlive snapshots.
 *
 *   rn_bal_pick ------> call ------> rn_bal_answered ------> rn_bal_done
 *   counts it as open                latency, success        no longer counts it as open;
 *                                                            a failure counts against the worker
 *
 * Between these, rn_bal_replied says what the answer is. That counts for the call's method alone.
 *
 * The workers that can be chosen, in this order:
 *
 *   1  never a draining worker, nor one that this call has tried
 *   2  no ejected worker, whether control or outlier.h ejected it. But when more than half are
 *      ejected, the fault is more likely ours than theirs, and ejection is ignored
 *   3  with near_first: the workers of our own zone, while there are any
 *   4  no worker that lacks the call's method, or was ejected for its errors in it (errors.h). If
 *      that leaves none, rules 3 and 2 give way, then the errors, and for a first try the lack.
 *      Offers lag, so a call that seeks its method then asks the workers that never offered it
 *   5  no worker that is suspected of such errors and pauses (track.h), unless all do
 *   6  with `batch`, a quick unary call follows the last one of the same now_ns to its worker
 *      (wait/batch.h), unless that worker has a call of any route or lcore that may be slow.
 *      Under saturation it also follows a call of an earlier now_ns (wait/queueing.h) */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/balance/load.h"
#include "cluster/balance/outlier.h"
#include "cluster/balance/worker_set.h"
#include "schema/strategy.h"
#include "wait/outcomes.h"

#define RN_BAL_TRIED_MAX  8u
#define RN_BAL_METHODS    256u  /* methods with errors that a balancer keeps track of */
#define RN_BAL_RECORDS    2048u /* pairs of such a method and a worker */
#define RN_BAL_NAME_BYTES 64u   /* of a method's name in rn_bal_troubles, with the NUL */

struct rn_bal; /* opaque; balance_priv.h */
struct rn_bal_set;

/* Workers that a call must not go to again. */
struct rn_bal_tried {
  uint32_t count; /* 0..RN_BAL_TRIED_MAX */
  bool seeks;     /* the last one does not know the method, and none has served it lately */
  uint64_t key[RN_BAL_TRIED_MAX];
};

/* Has the last word on the workers of a pick. `may` gets each worker that the rules above leave,
 * from a random one on; with a strategy that uses affinity, the one that the strategy chooses,
 * and then the others only if it spills. `take` gets the chosen one. */
struct rn_bal_filter {
  bool (*may)(void *ctx, uint64_t key, uint32_t slot, const struct rn_addr *addr);
  bool (*take)(void *ctx, uint64_t key, uint32_t slot);
  void *ctx;
};

struct rn_bal_ask {
  uint64_t now_ns;
  uint64_t affinity; /* calls with the same value go to one worker, consistent_hash only */
  const struct rn_bal_tried *tried; /* NULL: none yet */
  bool or_tried;                    /* if it has tried all workers, one of those will do */
  const char *method;               /* not NUL-terminated; NULL: the call has none */
  uint16_t method_bytes;
  bool streaming; /* a unary and a streaming method of one name are two methods */
  const struct rn_bal_filter *filter; /* may be NULL */
};

struct rn_bal_strategy {
  /* Returns the index in the snapshot of one worker of set. set has at least two. */
  uint32_t (*pick)(struct rn_bal *b, const struct rn_bal_set *set, const struct rn_bal_ask *ask);
  /* Called after the usual set has changed: the workers that a first try can go to. May be NULL. */
  void (*changed)(struct rn_bal *b);
  bool uses_affinity; /* pick reads ask->affinity */
  bool spills;        /* with affinity: if a filter refuses the chosen worker, another will do */
  bool uses_reports;  /* pick reads what rn_bal_reported was told */
  bool batches;       /* rule 6 applies */
};

/* rn_bal_round_robin and so on. The index of the table is enum rn_strategy. */
#define RN_STRATEGY(name, help) extern const struct rn_bal_strategy rn_bal_##name;
#include "schema/strategies.def"
extern const struct rn_bal_strategy *const rn_bal_strategies[RN_STRATEGY_COUNT];
/* The name of a strategy in the configuration. */
const char *rn_bal_strategy_name(const struct rn_bal_strategy *strategy);

struct rn_bal_config {
  const struct rn_bal_strategy *strategy;
  bool near_first;
  uint8_t batch;     /* the most calls of a batch; 0 or 1: no batches */
  uint32_t max_open; /* calls of this route on this lcore; 0: no limit */
  uint64_t decay_ns; /* p2c_ewma, least_load: how long a slow answer is remembered; above 0 */
  struct rn_outlier_config outlier;
};

/* The caller keeps it until the call is done. Plain data: it may be copied and moved. */
struct rn_bal_ticket {
  uint64_t key;
  uint64_t version; /* of the snapshot when the worker was picked */
  uint64_t begin_ns;
  uint64_t method;     /* a hash of its name; 0: none */
  uint32_t generation; /* of the slot */
  uint16_t idx;        /* in that snapshot */
  uint16_t slot;
  uint16_t method_bytes;
  uint16_t affinity; /* a part of rn_bal_ask.affinity */
  uint16_t among;    /* the worker's open calls with this one; 0: it teaches nothing on batches */
  bool counted : 1;  /* in struct rn_load */
  bool may_be_slow : 1;
  bool probe : 1, method_probe : 1;
  bool answered : 1;
  bool has_begun : 1; /* RN_BAL_BEGUN was told */
};

enum rn_bal_reply {
  RN_BAL_RESULT,
  /* The first item of a stream. It counts as a result, unless the stream ends with an error. */
  RN_BAL_BEGUN,
  RN_BAL_ERROR,          /* may be the right answer, or a sign that the worker is not well */
  RN_BAL_UNKNOWN_METHOD, /* the worker says that it lacks the call's method */
  RN_BAL_SILENCE,        /* only for rn_bal_heard: rn_bal_is_silence */
};

/* What a worker says of itself with an answer. Any values are safe. */
struct rn_bal_report {
  uint32_t open_count; /* calls of all its callers, without this one */
  uint64_t latency_ns; /* of its recent calls, from their arrival */
};

enum rn_bal_outcome {
  RN_BAL_GOOD,
  RN_BAL_BAD, /* no connection, or a reset */
  /* The next two count for the call's method, and only if other workers do better (lateness.h). */
  RN_BAL_LATE,      /* a timeout or the deadline ended the call */
  RN_BAL_GIVEN_UP,  /* the caller cancelled it, or a hedge won; counts only before an answer */
  RN_BAL_CANCELLED, /* it was not sent, or found no place: tells nothing about the worker */
};

struct rn_bal_stats {
  uint64_t picks;
  uint64_t batched; /* picks by rule 6 */
  uint64_t none;    /* RN_ERR_NOENT */
  uint64_t limit;   /* RN_ERR_LIMIT */
  uint64_t again;   /* picks that left out a worker that the call had tried */
  uint64_t panic;   /* picks with ejection ignored */
  uint64_t ejected;
  uint64_t spared; /* ejections skipped because half of the snapshot was already ejected */
  uint64_t probes;
  uint64_t readmitted;
  uint64_t lacking;   /* times that a worker was left out of a method because it lacks it */
  uint64_t forgotten; /* errors not tracked, or counts dropped: RN_BAL_METHODS, RN_BAL_RECORDS */
  uint64_t gone;      /* calls that ended after their worker had left the snapshot */
};

/* Defaults: decay_ns 1 s, outlier as rn_outlier_defaults, all else 0. */
struct rn_bal_config rn_bal_defaults(const struct rn_bal_strategy *strategy);

/* Bytes needed for pools of up to `workers` workers, 64-byte aligned; 0 unless that is
 * 1..RN_BAL_WORKERS_MAX. */
size_t rn_bal_footprint(uint32_t workers);
/* Formats mem, which stays the caller's, with an empty snapshot. load: the lcore's counts of open
 * calls, shared by its routes; must outlive *out. seed: random, and different on each lcore, or all
 * lcores begin with the same worker. RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_bal_init(void *mem, uint32_t workers, const struct rn_bal_config *cfg, struct rn_load *load,
                uint64_t seed, struct rn_bal **out);
/* Takes all of cfg, or nothing on an error. Open calls and the workers' measured values stay. RN_OK
 * or RN_ERR_INVAL. */
int rn_bal_configure(struct rn_bal *b, const struct rn_bal_config *cfg);

/* Takes the workers of snapshot from now on. rn_worker_set_check must have accepted snapshot.
 * snapshot must not change until the next rn_bal_adopt has returned, which reads it a last time.
 * RN_OK; RN_ERR_STATE: its version is not above the last; RN_ERR_TOOBIG: too many workers;
 * RN_ERR_INVAL: a slot that load does not have. */
int rn_bal_adopt(struct rn_bal *b, const struct rn_worker_set *snapshot);

/* Whether the strategy reads rn_bal_ask.affinity. If not, the caller need not compute it. */
bool rn_bal_uses_affinity(const struct rn_bal *b);

/* Whether the strategy reads load reports. If not, the caller need not ask workers for them. */
bool rn_bal_uses_reports(const struct rn_bal *b);

/* Chooses a worker, and counts a call to it as open. RN_OK with *out, which must be given back by
 * rn_bal_done; RN_ERR_NOENT: no worker, or none left; RN_ERR_LIMIT: max_open; RN_ERR_AGAIN: the
 * filter allows none. */
int rn_bal_pick(struct rn_bal *b, const struct rn_bal_ask *ask, struct rn_bal_ticket *out);
/* The worker of a ticket that was just picked; valid until the next rn_bal_adopt. */
const struct rn_bal_worker *rn_bal_worker_of(const struct rn_bal *b, const struct rn_bal_ticket *t);
/* The first bytes of an answer have come. Use this for calls whose end says little about the
 * worker. Optional; only the first use for a ticket counts. */
void rn_bal_answered(struct rn_bal *b, struct rn_bal_ticket *t, uint64_t now_ns);
/* Says what the answer is. Optional; before rn_bal_done. A stream may have RN_BAL_BEGUN
 * first. */
void rn_bal_replied(struct rn_bal *b, struct rn_bal_ticket *t, enum rn_bal_reply reply,
                    uint64_t now_ns);
/* Takes the load report that came with an answer. Optional; before rn_bal_answered. */
void rn_bal_reported(struct rn_bal *b, const struct rn_bal_ticket *t, struct rn_bal_report report,
                     uint64_t now_ns);
/* What the error text[0..len) of a unary call is; any bytes are safe. RN_BAL_UNKNOWN_METHOD does
 * not prove that the call has not run: a handler may pass on the error of a call of its own. */
enum rn_bal_reply rn_bal_reply_of_error(const struct rn_bal *b, const struct rn_bal_ticket *t,
                                        const char *text, size_t len);
/* The call is over. Call this once for each ticket. A good call counts as answered now, unless
 * rn_bal_answered was called for it. */
void rn_bal_done(struct rn_bal *b, struct rn_bal_ticket *t, enum rn_bal_outcome outcome,
                 uint64_t now_ns);
/* In place of rn_bal_done, for a ticket that was just picked. Its call could go to no other worker,
 * and has waited in vain for a place since since_ns. That counts as a call without an answer,
 * unless the worker is busy with other calls of this node. Returns whether it has counted. */
bool rn_bal_starved(struct rn_bal *b, struct rn_bal_ticket *t, uint64_t since_ns, uint64_t now_ns);
static inline bool rn_bal_is_silence(const struct rn_bal_ticket *t, enum rn_bal_outcome outcome) {
  return outcome == RN_BAL_LATE || (outcome == RN_BAL_GIVEN_UP && !t->answered);
}

/* The balancers of one route on all lcores keep one record, through wait/outcomes.h. For that they
 * need the same random seed, before their first pick. */
void rn_bal_name_seed(struct rn_bal *b, uint64_t seed);
/* Whether the call's method has had errors, so that the others need its results too. */
bool rn_bal_watches(struct rn_bal *b, const struct rn_bal_ticket *t, uint64_t now_ns);
/* What to tell them, before rn_bal_replied or rn_bal_done. */
static inline struct rn_outcome rn_bal_outcome_of(const struct rn_bal_ticket *t,
                                                  enum rn_bal_reply reply, uint64_t now_ns) {
  return (struct rn_outcome){ .method = t->method,
                              .peer = t->key,
                              .begin_ns = t->begin_ns,
                              .end_ns = now_ns,
                              .affinity = t->affinity,
                              .kind = (uint8_t)reply,
                              .was_probe = t->method_probe,
                              .has_begun = t->has_begun };
}
/* Counts a call of another lcore. */
void rn_bal_heard(struct rn_bal *b, const struct rn_outcome *o);

/* Whether t's worker now fails call after call, while a peer serves the method.
 * sure: only an ejection counts. */
bool rn_bal_regrets(struct rn_bal *b, const struct rn_bal_ticket *t, bool sure, uint64_t now_ns);

/* Adds a worker. Above RN_BAL_TRIED_MAX, the oldest one is dropped. */
void rn_bal_tried_add(struct rn_bal_tried *tried, uint64_t key);

/* The present snapshot; NULL before the first. */
const struct rn_worker_set *rn_worker_set(const struct rn_bal *b);
/* Tickets that were not given back yet. */
uint32_t rn_bal_in_flight(const struct rn_bal *b);
const struct rn_bal_stats *rn_bal_stats(const struct rn_bal *b);
/* Reads the measured values of the worker with that key; false when it is not in the snapshot. Each
 * output may be NULL. */
bool rn_bal_look(const struct rn_bal *b, uint64_t key, uint32_t *open_count, double *latency_ns,
                 struct rn_outlier *outlier);

/* Gets a worker that is left out of a method: it lacks it, or else it was ejected for its errors.
 * The name may be cut, and is "" until the method is called again. */
typedef void rn_bal_trouble(void *ctx, const struct rn_bal_worker *w, const char *method,
                            bool lacks);
/* Calls tell for each such pair. Methods that no worker has are skipped. */
void rn_bal_troubles(struct rn_bal *b, uint64_t now_ns, rn_bal_trouble *tell, void *ctx);

/* Checks every worker, the sets, and the strategy's own state. RN_OK or RN_ERR_STATE. Slow. */
int rn_bal_check(const struct rn_bal *b);
