/* lib/wait/queue.h: the calls that wait for a slot of one method, and the choice among them.
 * Workers and dispatchers use the same queue. One lcore owns each.
 *
 * A free slot goes to the first call in turn (accounts.h) that is not stale (overload.h), or else
 * to the newest one. A call steps aside when its turn comes, so no choice searches:
 *
 *   HELD <-- its caller has stalled --> IN_TURN -- it is stale --> PASSED
 *
 * The queue itself ends a call for three reasons. RN_SHED: its deadline is at hand, and other calls
 * have got slots meanwhile. RN_EXPIRED: the same, but the queue has stood still. RN_QUEUE_FULL: it
 * is the newest call of the largest caller or method, and a smaller one needs its room. */
#pragma once
#include "util/share.h"
#include "wait/accounts.h"
#include "wait/overload.h"
#include "wait/turns.h"

/* While calls wait for something that has no event, their owner chooses again this often. */
#define RN_QUEUE_LOOK_NS UINT64_C(100000000)

/* The turn of a call that has just come: after all calls in turn, but before the stale ones. */
#define RN_TURN_NEW (UINT64_C(1) << 62U)
/* From here on lie the turns of stale calls that have used half of their time. */
#define RN_TURN_LATE (UINT64_C(1) << 63U)

/* What becomes of a call that needs a slot. */
enum rn_verdict {
  RN_PLACED,
  RN_WAITS,
  RN_TURNED_BACK, /* it waits at its dispatcher instead */
  RN_SHED,        /* it cannot be served in time */
  RN_QUEUE_FULL,
  RN_UNSERVED, /* no worker serves its method any more */
  RN_EXPIRED,  /* only with rn_queue_entry.has_timer */
};

/* What the queues of one owner have in common. All zeros, but for the first five fields. */
struct rn_queues {
  struct rn_wheel *wheel;
  struct rn_accounts *accounts;
  struct rn_share *share;                    /* of the calls that wait, by client */
  bool (*is_held)(struct rn_queue_entry *w); /* whether w may get no slot for now */
  /* Called from a timer. It has to call rn_queue_leave. */
  void (*refuse)(struct rn_queue_entry *w, enum rn_verdict why);

  uint32_t largest;            /* the client that was last seen to hold most */
  struct rn_queue *largest_in; /* where it was seen; may be NULL */
  struct rn_turns_index index;
};

struct rn_queue {
  uint32_t count;
  struct rn_queues *all;
  struct rn_turns turns;
  struct rn_list entries; /* all of them, in the order of joining */
  struct rn_list passed;  /* the oldest first */
  struct rn_list held;
  struct rn_list *visited; /* in `entries` */
  uint32_t name;           /* a hash, the same on all lcores. The owner sets it */
  uint32_t job_us;         /* what the last job took; 0: not known */
  struct rn_clock *clock;  /* rn_queue_use_clock */
  struct rn_clock own_clock;
  uint64_t looked_ns; /* at all held calls */
};

/* The counters that both sides keep: lib/schema/metrics/queue.def. */
struct rn_wait_stats {
  uint64_t waiting, waited, shed, full, expired, turned_back, batched, claims, unused, limited,
      paused;
};

/* Makes q empty. `all` must outlive it. */
void rn_queue_init(struct rn_queue *q, struct rn_queues *all);

/* Whether the share allows w to join q, if need be in place of a larger caller's call. */
bool rn_queue_make_room(struct rn_queue *q, const struct rn_queue_entry *w);
/* The queue competes with all others that use this clock. NULL: with none. */
void rn_queue_use_clock(struct rn_queue *q, struct rn_clock *clock);
/* w waits from now on. is_back: it has had a slot, and keeps its turn. */
void rn_queue_join(struct rn_queue *q, struct rn_queue_entry *w, bool is_back);
/* w gives up or is refused. Its caller keeps its turn. */
void rn_queue_leave(struct rn_queue_entry *w);

/* The call that gets the next free slot; NULL: none may. If it was passed over, its turn is far
 * in the future: the calls that are in turn on other lcores go first, and then the newest. That
 * does not hold beside a rival, which would then get all slots. */
struct rn_queue_entry *rn_queue_choose(struct rn_queue *q, const struct rn_overload *o);
/* w leaves for its slot. Its caller pays in advance what its jobs take, or it would get each
 * slot that comes free before this job ends. The owner also calls rn_clock_served. */
void rn_queue_serve(struct rn_queue_entry *w);
/* The payment alone, for a call that takes the slot of a claim over. */
void rn_queue_pay(struct rn_queue *q, struct rn_queue_entry *w);
/* w has held a slot for this long, and its caller pays the difference. A large one becomes a debt,
 * and later jobs count twice until that is paid. jobs 0: no handler had it. Above 1, it costs the
 * average of that many jobs if it is within that factor of them, but no more than is owed. */
void rn_queue_settle(struct rn_queue *q, struct rn_queue_entry *w, uint64_t held_ns, uint32_t jobs);

/* Whether a call waits that is not held. */
static inline bool rn_queue_is_ready(const struct rn_queue *q) {
  return q->turns.count > 0 || !rn_list_empty(&q->passed);
}
/* The call that joined first; NULL: q is empty. */
static inline struct rn_queue_entry *rn_queue_oldest(const struct rn_queue *q) {
  return q->count > 0 ? RN_LIST_ENTRY(q->entries.next, struct rn_queue_entry, node) : NULL;
}
/* Goes round all calls of q, one each time. q is not empty. */
struct rn_queue_entry *rn_queue_visit(struct rn_queue *q);
/* Whether a call that could use a slot has another caller than w. */
bool rn_queue_has_other(const struct rn_queue *q, const struct rn_queue_entry *w);

/* Walks all calls. RN_OK or RN_ERR_STATE. */
int rn_queue_check(const struct rn_queue *q);
