/* lib/wait/dispatch.h: a dispatcher's side of waiting. A dispatcher is one lcore of a director, or
 * a cluster client. It binds a job to a worker only when that worker has a slot.
 *
 *   new job --> a worker, by the strategy --> it runs
 *                  | turned back, twice          ^
 *                  v                             | a claim is granted
 *               the queue of its method ---------+
 *
 * While a queue stands, new jobs of its method join it, and it has a post at each worker. A post
 * keeps one claim in that worker's queue (admission.h). So the workers alone know their slots, and
 * dispatchers need no agreement. A worker that knows no claims gets any number of jobs, or as many
 * as rn_dispatch_job.most allows.
 *
 * The lcores of a director share their claims and turns on a board (board.h), and so act as one
 * dispatcher. Those claims outlast the queue's jobs for a while, so a queue that often empties does
 * not open and cancel one at each worker each time.
 *
 * While rn_dispatch_is_idle, the owner may send a job without `most` to a worker by itself, and
 * fill in the rn_dispatch_job only if the call comes back. */
#pragma once
#include "util/addr.h"
#include "util/wheel.h"
#include "util/rng.h"
#include "wait/board.h"
#include "wait/queue.h"

struct rn_dispatch;
struct rn_dispatch_queue;

/* Zeroed at first. The owner sets its part of `w`, and the first group of fields. */
struct rn_dispatch_job {
  struct rn_queue_entry w;
  uint64_t method;  /* a keyed hash of the route, and of the method's name and kind */
  uint32_t most;    /* jobs that one worker may have, over all lcores; 0: any number */
  uint32_t counts;  /* with `most`: a worker's count in the slots is this plus its index */
  uint64_t gone_ns; /* when a service of its method last went; 0: not known. ops.pick may set it */
  bool is_pinned;   /* it waits in the queue of the first worker that its strategy offers */
  bool was_unknown; /* the worker that it tried last does not know its method */

  bool was_full, has_waited;
  uint8_t refusals;
  uint64_t refused_by, pin; /* keys of workers */
  uint64_t lost_by, shuns;  /* the same: it has lost an attempt there, and two in a row */
  uint64_t queue_id;        /* of the queue in which it waited last */
  uint64_t started_ns;
};

/* One queue's dealings with one worker. */
struct rn_post {
  void *claim; /* the owner's, from ops.claim until ops.release */
  struct rn_dispatch_queue *queue;
  uint64_t key;
  uint64_t at_ns;      /* when its state began; for a rest, when that ends */
  uint64_t seen_ns;    /* when the worker was last offered */
  uint64_t yielded_ns; /* when it last left a grant to other dispatchers */
  struct rn_post *chain;
  struct rn_list node;
  struct rn_list offer; /* in rn_dispatch.offers */
  uint32_t room;
  uint32_t ticket; /* that the claim has to carry; 0: none */
  uint16_t worker_idx;
  uint8_t state;
  bool has_cell;  /* its claim is the one on the board */
  bool has_slots; /* the worker has turned a job back, so it knows claims for sure */
  bool has_failed, was_used;
  bool was_passed;   /* the worker has given slots to others since the claim */
  bool lacked_count; /* a grant came while the worker had rn_dispatch_job.most jobs */
};

/* The choice of a worker for one job. */
struct rn_dispatch_choice {
  /* The result. */
  struct rn_post *post; /* send the job on the connection of its claim; NULL: on any */
  uint32_t count;       /* for rn_dispatch_give, when the worker has the job no more */
  uint32_t ticket;      /* that the job has to carry; 0: none */

  struct rn_dispatch *d;
  struct rn_dispatch_job *job;
  struct rn_dispatch_queue *queue;
  const struct rn_board *board; /* it shows the workers that are full, or have room; may be NULL */
  uint32_t offers;              /* workers that the pick has offered to a pinned job */
  bool claims;
  bool allows_all; /* the pick needs no filter */
  bool has_room;   /* the job's turn allows it to take room from the board */
  bool only_pins;  /* it only learns the worker of a pinned job */
};

struct rn_dispatch_ops {
  /* Chooses a worker by the job's strategy. Offers each worker that the job may go to to
   * rn_dispatch_may, and the chosen one of those allowed to rn_dispatch_take. rn_bal_pick does so
   * with a filter. RN_OK; RN_ERR_AGAIN: either said no; RN_ERR_NOENT: there is no worker now. After
   * any other error a job that waits is refused. */
  int (*pick)(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *c);
  /* A job has left its queue, for the worker just picked, or for the reason `why`.
   * These two may call every function but rn_dispatch_granted. */
  void (*start)(void *ctx, struct rn_dispatch_job *job, const struct rn_dispatch_choice *c);
  void (*refuse)(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why);
  /* Opens a claim for the job's method, and sets post->claim.
   * RN_OK; RN_ERR_AGAIN: a connection is being made; RN_ERR_PROTO: the worker knows
   * no claims; else it cannot be reached. */
  int (*claim)(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
               const struct rn_addr *worker, uint64_t age_ns);
  /* Forgets post->claim. If a job was sent for it, the worker ends the claim. If not, cancel it. */
  void (*release)(void *ctx, struct rn_post *post, bool was_used);
  /* Whether the job's caller has stalled in a slot, and so gets no other for now. May be NULL. */
  bool (*is_stalled)(void *ctx, const struct rn_dispatch_job *job);
};

struct rn_dispatch_limits {
  uint32_t waiting; /* jobs, with a share for each client */
  uint32_t clients, queues, posts;
};

struct rn_dispatch_params {
  struct rn_dispatch_limits limits; /* each at least 1 */
  struct rn_slots_params slots;     /* may be all zeros without `most` and boards */
  struct rn_boards boards;
  uint64_t seed;            /* random, for tickets */
  const uint64_t *grace_ns; /* how long a queue outlasts the last worker of its method */
  struct rn_wheel *wheel;
  const struct rn_dispatch_ops *ops;
  void *ctx;
};

/* The fields belong to the functions below, but `stats` may be read. */
struct rn_dispatch {
  struct rn_wait_stats stats;
  struct rn_dispatch_params p;
  struct rn_slots slots;
  struct rn_slab *queue_slab, *posts;
  struct rn_list standing, counted; /* queues with jobs: without and with `most` */
  struct rn_list lingering;         /* queues without jobs that still use a board */
  struct rn_list empty;             /* queues that only remember, the oldest first */
  struct rn_list offers;            /* posts whose grants are on a board, the oldest first */
  uint32_t lingering_count;
  struct rn_timer pass, offer_ends;
  struct rn_rng rng;
  struct rn_dispatch_queue *busy; /* the queue whose jobs are being started */
  struct rn_dispatch_queue *queue_chains[256];
  struct rn_post *post_chains[2048];
  struct rn_queues queues;
  struct rn_accounts accounts;
};

/* Bytes needed, 64-byte aligned. */
size_t rn_dispatch_footprint(const struct rn_dispatch_limits *lim);
/* Formats mem, which is zeroed and stays the caller's. Nothing to release once no job waits. */
struct rn_dispatch *rn_dispatch_init(void *mem, const struct rn_dispatch_params *p);

static inline bool rn_dispatch_is_idle(const struct rn_dispatch *d) {
  return (d->stats.waiting | d->lingering_count) == 0;
}
static inline bool rn_job_waits(const struct rn_dispatch_job *job) { return job->w.queue != NULL; }

/* ---- jobs ---- */

/* Picks a worker for a job that does not wait, unless others come first. Returns as ops.pick.
 * After RN_ERR_AGAIN the job may call rn_dispatch_wait. */
int rn_dispatch_choose(struct rn_dispatch *d, struct rn_dispatch_job *job,
                       struct rn_dispatch_choice *c);
/* RN_WAITS or RN_QUEUE_FULL. No function of ops is called before it returns. */
enum rn_verdict rn_dispatch_wait(struct rn_dispatch *d, struct rn_dispatch_job *job);
/* The worker with this key has not run the job: it was full, or else it cannot serve the method
 * now. Go on with rn_dispatch_choose. */
void rn_dispatch_refused(struct rn_dispatch *d, struct rn_dispatch_job *job, uint64_t key,
                         bool was_full);
/* The worker with this key has lost an attempt of the job. After two in a row, the job goes there
 * only while no other worker serves its method. */
static inline void rn_dispatch_lost_by(struct rn_dispatch_job *job, uint64_t key) {
  job->shuns = job->lost_by == key ? key : 0;
  job->lost_by = key;
}
/* The worker with this key cannot run this job, but the others of its method. */
static inline void rn_dispatch_unfit(struct rn_dispatch_job *job, uint64_t key) {
  job->shuns = key;
}
/* The job is over, whether it waits or not. was_awaited: its caller had not gone. */
void rn_dispatch_end(struct rn_dispatch *d, struct rn_dispatch_job *job, bool was_awaited);
/* count: of a choice, not RN_SLOTS_NONE. */
void rn_dispatch_give(struct rn_dispatch *d, uint32_t count);
/* Whether a job of any lcore waits for this count. */
static inline bool rn_dispatch_is_wanted(const struct rn_dispatch *d, uint32_t count) {
  return rn_slots_is_wanted(&d->slots, count);
}
/* Whether another caller waits for the slot of a job that runs. count: of its choice. */
bool rn_dispatch_others_wait(struct rn_dispatch *d, const struct rn_dispatch_job *job,
                             uint32_t count);

/* ---- workers ---- */

/* For ops.pick; choice is its rn_dispatch_choice. */
bool rn_dispatch_may(void *choice, uint64_t key, uint32_t worker_idx, const struct rn_addr *addr);
bool rn_dispatch_take(void *choice, uint64_t key, uint32_t worker_idx);

/* The dispatcher that has the post. */
struct rn_dispatch *rn_post_dispatch(const struct rn_post *post);

/* The post's claim allows `room` jobs. by_ticket: they may come on any connection, with the claim's
 * ticket. The claim is released once they have started, perhaps later and on another lcore. */
void rn_dispatch_granted(struct rn_dispatch *d, struct rn_post *post, uint32_t room,
                         bool by_ticket);
/* The claim still waits, and its worker has given slots to others. */
void rn_dispatch_passed(struct rn_post *post);
/* The claim has ended, and is released. is_unknown: the worker knows no claims. */
void rn_dispatch_lost(struct rn_dispatch *d, struct rn_post *post, bool is_unknown);
/* The set of workers has changed. */
void rn_dispatch_changed(struct rn_dispatch *d);

/* With several lcores: call rn_dispatch_feed whenever it is due, and rn_slots_sleep before a
 * sleep. */
static inline bool rn_dispatch_is_due(const struct rn_dispatch *d) {
  return rn_slots_is_due(&d->slots);
}
/* Runs the queues for which the bell has rung. */
void rn_dispatch_feed(struct rn_dispatch *d);

/* Walks all queues and posts. RN_OK or RN_ERR_STATE. */
int rn_dispatch_check(const struct rn_dispatch *d);
