/* lib/wait/admission.h: a worker's side of waiting: which call gets a place, and when. One lcore
 * owns each object; all lcores share the places (places.h).
 *
 * A runner is a thread of an application, and a desk is a method with its queue. A call needs room
 * among its runner's open calls, a place of the runner if that has declared any, and a place of its
 * method's group if there is one.
 *
 * A dispatcher (dispatch.h) would rather keep a call than have it wait here. Such a call is turned
 * back, and the dispatcher's claim waits in its stead:
 *
 *   call ---> PLACED ------------------------------------------------> rn_admission_leave
 *     |         ^   ^
 *     +-> WAITING   +-- the client's next call takes the place over
 *                   |
 *   claim -> WAITING -> GRANTED -- or the grant expires
 *
 * Where jobs are about as short as a round trip, a few of the dispatcher's calls do wait here, the
 * backlog. Claims are then granted before a place is free, and reserve none, so that no place
 * idles.
 *
 * Quick calls of one turn go to one runner (wait/batch.h), if that sleeps and has no other call. */
#pragma once
#include "util/share.h"
#include "util/wheel.h"
#include "wait/batch.h"
#include "wait/limit.h"
#include "wait/places.h"
#include "wait/queue.h"

#define RN_RUNNERS          64u
#define RN_LAPSED           4096u                    /* further clients share these marks */
#define RN_GROUPS           1025u                    /* 0 is no group */
#define RN_GROUP_FREE       UINT32_MAX               /* the method needs no place at all */
#define RN_ADMISSION_COUNTS (RN_RUNNERS + RN_GROUPS) /* for rn_places_shared_bytes */

#define RN_GRANT_NS     UINT64_C(1000000000)  /* a grant lasts this long, and four round trips */
#define RN_CLAIM_AGE_NS UINT64_C(60000000000) /* a claim overtakes calls by at most this much */

enum rn_entry_state { RN_ENTRY_NEW, RN_ENTRY_WAITING, RN_ENTRY_GRANTED, RN_ENTRY_PLACED };

struct rn_desk {
  uint64_t runners;  /* that serve it, a bit for each */
  uint64_t declared; /* of these: those at which it needs a place */
  uint64_t barred;   /* of these: those that get calls only if no other does. The owner sets it */
  uint64_t leavers;  /* runners that have served it and still drain: rn_desk_retire */
  uint32_t running;  /* entries that have a runner */
  uint32_t claims;   /* entries of the queue that are claims */
  uint32_t promised; /* calls that the present grants allow */
  uint32_t method;   /* a hash of its name, the same on all lcores. The owner sets it */
  struct rn_limit limit;
  bool limits_silent; /* callers without a named deadline were among those that were late */
  struct rn_overload overload;
  struct rn_batch batch; /* kept only while it has several runners */
  struct rn_pace pace;   /* the same; one for all of them */
  struct rn_queue queue;
  uint64_t freed_ns; /* when its last call was answered */
  struct rn_admission *admission;
  struct rn_list waiting_claims, granted;
  struct rn_list hungry; /* in rn_admission.hungry while entries wait */
  uint16_t groups[RN_RUNNERS];
};

/* A call or a claim. The fields before `w` are zero at first. The owner then sets the first group
 * of them, and its part of `w`. */
struct rn_entry {
  struct rn_desk *desk;
  bool no_queue;  /* a dispatcher's call that can be turned back */
  bool is_guest;  /* with no_queue: it has no other worker now, and so waits here for a while */
  bool is_stream; /* its client decides how long it lasts */
  bool is_claim;
  bool has_spoken; /* stream: its handler has sent an item */
  bool only_asks;  /* claim: no place is reserved for it */

  uint8_t state;  /* enum rn_entry_state */
  uint8_t runner; /* if has_runner */
  bool has_runner, has_place /* of the runner */;
  uint16_t group;     /* whose place it has */
  uint16_t room;      /* claim: calls that its grant allows */
  uint16_t at_runner; /* open calls of its runner, with itself; 0: the desk had one runner */
  uint32_t extra;     /* further places of the group that it holds */
  uint32_t among;     /* rn_limit_sample */
  uint64_t placed_ns;
  struct rn_queue_entry w;
  struct rn_timer timer; /* WAITING and GRANTED */
  struct rn_list node;   /* claim: in a list of its desk */
};

/* The functions that act may call rn_admission_leave, for any entry. */
struct rn_admission_ops {
  /* A call that has waited is PLACED at e->runner. */
  void (*start)(void *ctx, struct rn_entry *e);
  /* A claim is GRANTED: its client may send e->room calls. Once before that, e->room may be 0:
   * the claim is still WAITING, and other calls have got places. */
  void (*grant)(void *ctx, struct rn_entry *e);
  /* e has left. A call: RN_TURNED_BACK, RN_SHED, RN_EXPIRED or RN_QUEUE_FULL. A claim: RN_PLACED
   * if a call has used it. */
  void (*end)(void *ctx, struct rn_entry *e, enum rn_verdict why);
  /* The round-trip time to e's client. */
  uint64_t (*rtt_ns)(void *ctx, const struct rn_entry *e);
  /* Whether a runner with at least `easy` open calls keeps up with reading them. */
  bool (*keeps_up)(void *ctx, uint32_t runner);
  /* Only `left` more calls can be opened. Whether e's client has that many streams already. */
  bool (*has_many)(void *ctx, struct rn_entry *e, uint32_t left);
  /* Whether the runner's thread sleeps, so that no handler runs there. Asked only with `batch`. */
  bool (*sleeps)(void *ctx, uint32_t runner);
  /* Whether e's caller has stalled in a place, and so gets no other for now. May be NULL. */
  bool (*is_stalled)(void *ctx, const struct rn_entry *e);
  /* Those of the desk's leavers that admit e. Asked only while it has leavers, but no runners. */
  uint64_t (*last_resorts)(void *ctx, const struct rn_entry *e);
};

struct rn_runner {
  uint32_t open, open_most; /* calls of this lcore */
  uint32_t easy;            /* with fewer open calls, it has room for sure */
  uint32_t places;          /* over all lcores; 0: not declared */
  uint32_t own_places;      /* the same, apart from a trial */
  uint64_t trial_ns;        /* when its trial ends */
};

struct rn_admission_params {
  struct rn_places_params places;
  struct rn_wheel *wheel;
  struct rn_share *waiting; /* limits the entries that wait, by rn_queue_entry.client */
  const struct rn_admission_ops *ops;
  void *ctx;
};

struct rn_admission {
  uint64_t open;     /* runners that take calls, a bit for each */
  uint64_t on_trial; /* runners, a bit for each */
  bool is_tight;    /* a runner does not keep up. No event tells the end of that: feed again soon */
  bool is_adaptive; /* desks without declared places may learn a limit. The owner sets it */
  uint32_t batch;   /* the most calls of a batch; 0 or 1: no batches. The owner sets it */
  uint32_t batch_runner, batch_count; /* of the present batch */
  uint64_t batch_ns;                  /* its turn */
  struct rn_list hungry;
  struct rn_timer look; /* at learnt limits, trials and held calls */
  struct rn_places places;
  struct rn_admission_params p;
  struct rn_wait_stats stats;
  struct rn_runner runners[RN_RUNNERS];
  uint32_t group_places[RN_GROUPS];
  /* By client: it has let a grant expire, and gets no place reserved until it uses one. */
  bool lapsed[RN_LAPSED];
  struct rn_queues queues;
};

/* *a is zeroed. Nothing to release. */
void rn_admission_init(struct rn_admission *a, const struct rn_admission_params *p);
void rn_desk_init(struct rn_desk *d, struct rn_admission *a);

/* A new thread has this runner's number. r.open is ignored. It takes no calls yet. */
void rn_admission_runner(struct rn_admission *a, uint32_t runner, struct rn_runner r);
/* Whether the runner takes new calls from now on. */
void rn_admission_open(struct rn_admission *a, uint32_t runner, bool is_open);
/* Until then, or until it has answered a call of this lcore, the runner gets one call at a time, of
 * all methods that declare places. */
void rn_admission_try(struct rn_admission *a, uint32_t runner, uint64_t until_ns);
/* The runner serves the desk from now on. group: below RN_GROUPS, or RN_GROUP_FREE. */
void rn_desk_serve(struct rn_desk *d, uint32_t runner, uint32_t group, uint32_t places);
void rn_desk_forget(struct rn_desk *d, uint32_t runner);
/* The runner drains. While it is open, it may get the calls that no other runner serves. */
void rn_desk_retire(struct rn_desk *d, uint32_t runner);

/* A call has come, or has left and needs a place again. Any verdict but RN_UNSERVED. Unless it is
 * RN_PLACED or RN_WAITS, e is still NEW. */
enum rn_verdict rn_admission_call(struct rn_admission *a, struct rn_entry *e);
/* A claim has come, whose dispatcher's first call has waited for age_ns. RN_WAITS or
 * RN_QUEUE_FULL. */
enum rn_verdict rn_admission_claim(struct rn_admission *a, struct rn_entry *e, uint64_t age_ns);

/* How a call has ended for its caller, before rn_admission_leave. A handler may go on without its
 * caller, and so keeps its place. */
void rn_admission_answered(struct rn_admission *a, const struct rn_entry *e);
void rn_admission_given_up(struct rn_admission *a, const struct rn_entry *e);
void rn_admission_failed(struct rn_admission *a, const struct rn_entry *e); /* by its handler */
/* Makes a PLACED call hold up to this many places of its group, as far as they are free. */
void rn_admission_occupy(struct rn_admission *a, struct rn_entry *e, uint32_t places);
/* The handler has finished, but the call is still open. Gives back its places. */
void rn_admission_vacate(struct rn_admission *a, struct rn_entry *e);
/* Moves a PLACED call that has not begun to one of these runners. False: none has a free slot. */
bool rn_admission_move(struct rn_admission *a, struct rn_entry *e, uint64_t runners);
/* Gives back all that e has, in any state. It is NEW then. */
void rn_admission_leave(struct rn_admission *a, struct rn_entry *e);

/* Gives free places to the entries that wait, a limited number at a time. Call it whenever
 * rn_admission_is_due. Returns how many entries it has handled. */
uint32_t rn_admission_feed(struct rn_admission *a);
static inline bool rn_admission_is_due(const struct rn_admission *a) {
  return a->is_tight || rn_places_is_due(&a->places);
}

/* An entry that waits at the desk; NULL: none does. */
static inline struct rn_entry *rn_desk_first(const struct rn_desk *d) {
  struct rn_queue_entry *w = rn_queue_oldest(&d->queue);
  return w != NULL ? RN_LIST_ENTRY(w, struct rn_entry, w) : NULL;
}

/* Whether another call, of any lcore, waits for what e holds. */
bool rn_admission_is_wanted(const struct rn_admission *a, const struct rn_entry *e);
/* The same, but calls of e's own caller do not count. */
bool rn_admission_others_wait(const struct rn_admission *a, const struct rn_entry *e);

/* Walks all entries that wait. RN_OK or RN_ERR_STATE. */
int rn_admission_check(const struct rn_admission *a);
