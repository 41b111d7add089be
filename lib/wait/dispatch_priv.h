/* lib/wait/dispatch_priv.h: shared by dispatch.c (lines and their jobs) and dispatch_posts.c (posts
 * and their claims). */
#pragma once
#include "wait/dispatch.h"

/*   IDLE --claim--> CLAIMED --> GRANTED --jobs are sent--> IDLE
 *     |               |
 *     +---------------+--failed--> RESTING --later--> IDLE
 *     +---------------+--the worker knows no claims--> PLAIN --a job comes back--> IDLE, RESTING */
enum post_state { POST_IDLE, POST_CLAIMED, POST_GRANTED, POST_RESTING, POST_PLAIN };

struct rn_line {
  struct rn_dispatch *d;
  uint64_t id;
  struct rn_line *chain;
  struct rn_list node; /* in a list of d */
  struct rn_list posts;
  struct rn_timer timer;
  struct rn_queue queue;
  struct rn_overload overload;
  uint64_t stands_ns; /* since when it has jobs */
  uint64_t alive_ns;  /* when a worker last seemed to serve its method */
  uint64_t sorted_ns; /* when its pinned jobs were last asked for their workers */
  uint32_t claims;
  bool is_counted;
  bool has_places;  /* a worker has turned one of its jobs back, so claims are worth making */
  bool is_of_route; /* its jobs wait only for rn_dispatch_job.most, and may have any method */
};

static inline uint64_t dispatch_now(const struct rn_dispatch *d) {
  return rn_wheel_now(d->p.wheel);
}

/* dispatch.c */
/* Has the line looked at after at most this time. */
void line_wake(struct rn_line *l, uint64_t after_ns);
/* Starts the line's jobs as far as workers allow, and makes claims for the others. */
void line_run(struct rn_line *l);
/* Whether jobs like this pinned one wait for the worker with this key. */
bool line_stands_at(struct rn_dispatch *d, const struct rn_dispatch_job *job, uint64_t key);

/* dispatch_posts.c */
/* The job has joined l after a refusal. */
void posts_refused(struct rn_line *l, const struct rn_dispatch_job *job);
/* Ends the grants of l: each lasts for one run. */
void posts_settle(struct rn_line *l);
/* Frees the posts that were not seen since before_ns. */
void posts_drop(struct rn_line *l, uint64_t before_ns);
