/* lib/wait/dispatch_priv.h: shared by dispatch.c (queues and their jobs), dispatch_posts.c (posts
 * and their claims) and dispatch_board.c (what a queue shows to the other lcores). */
#pragma once
#include "wait/dispatch.h"

/*   IDLE --claim--> CLAIMED --> GRANTED --jobs are sent--> IDLE
 *     |               |  |         ^
 *     |               |  +----> OFFERED, on the board --other lcores send jobs--> IDLE
 *     +---------------+--failed--> RESTING --later--> IDLE
 *     +---------------+--the worker knows no claims--> PLAIN --a job comes back--> IDLE, RESTING */
enum post_state { POST_IDLE, POST_CLAIMED, POST_GRANTED, POST_OFFERED, POST_RESTING, POST_PLAIN };

struct rn_dispatch_queue {
  struct rn_dispatch *d;
  uint64_t id;
  struct rn_dispatch_queue *chain;
  struct rn_list node; /* in a list of d */
  struct rn_list posts;
  struct rn_timer timer;
  struct rn_queue jobs;
  struct rn_overload overload; /* without a board */
  uint64_t paused_ns;          /* it starts no job before */
  uint64_t empty_ns;           /* since when it is in rn_dispatch.empty */
  uint64_t alive_ns;           /* when a worker last seemed to serve its method */
  uint64_t sorted_ns;          /* when its pinned jobs were last asked for their workers */
  uint64_t turn;               /* is_counted: of its next job, at the last pass */
  struct rn_board *board;      /* NULL: the queue acts alone */
  uint32_t counts;             /* rn_dispatch_job.counts */
  bool is_counted, is_pinned;
  bool lingers;
  bool has_news;    /* for the other lcores, which board_tell rings */
  bool has_slots;   /* a worker has turned one of its jobs back, so claims are worth making */
  bool is_of_route; /* its jobs wait only for rn_dispatch_job.most, and may have any method */
};

static inline uint64_t dispatch_now(const struct rn_dispatch *d) {
  return rn_wheel_now(d->p.wheel);
}

/* dispatch.c */
/* Has the queue looked at after at most this time. */
void queue_wake(struct rn_dispatch_queue *q, uint64_t after_ns);
/* Makes rn_dispatch_feed run soon, if it is due. */
void dispatch_heed_bell(struct rn_dispatch *d);
/* Starts the queue's jobs as far as workers allow, and makes claims for the others. */
void queue_run(struct rn_dispatch_queue *q);
/* Whether jobs like this pinned one wait for the worker with this key. */
bool queue_stands_at(struct rn_dispatch *d, const struct rn_dispatch_job *job, uint64_t key);

/* dispatch_posts.c */
/* The job has joined q after a refusal. */
void posts_refused(struct rn_dispatch_queue *q, const struct rn_dispatch_job *job);
/* Ends the grants of q: each lasts for one run. */
void posts_settle(struct rn_dispatch_queue *q);
/* Frees the posts that were not seen since before_ns. */
void posts_drop(struct rn_dispatch_queue *q, uint64_t before_ns);
/* Frees the posts, but for those with a claim on the board. */
void posts_linger(struct rn_dispatch_queue *q);
/* The timer rn_dispatch.offer_ends. */
void posts_on_offer_ends(struct rn_timer *t);

/* dispatch_board.c. Only board_join is for queues without a board. */
void board_join(struct rn_dispatch_queue *q);
void board_leave(struct rn_dispatch_queue *q);
/* w is the queue's next job; NULL: it has none. */
void board_show(struct rn_dispatch_queue *q, const struct rn_queue_entry *w);
/* A job has joined the queue, and may be its next one. */
void board_show_newcomer(struct rn_dispatch_queue *q);
/* If the queue has news, rings the lcores that can go on. */
void board_tell(struct rn_dispatch_queue *q);
