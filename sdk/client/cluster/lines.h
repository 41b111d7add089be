/* sdk/client/cluster/lines.h: the jobs of a cluster client that wait for a place, and its claims at
 * the workers. lib/wait/dispatch.h has the policy, which directors share. Its types stay out of
 * this header, because the client has jobs, choices and waiters of its own. */
#pragma once
#include "cluster/balance/balance.h"
#include "rpc/client.h"

#define RN_LINES         1024u /* methods, sets of tags and hashed workers for which jobs wait */
#define RN_LINES_CLAIMS  (2 * RN_LINES)
#define RN_LINES_GRACE_S 60u /* for which jobs wait while no worker serves their method */

struct rn_lines;
struct rn_lined; /* what the lines know of one job */

enum rn_lines_refusal { RN_LINES_SHED, RN_LINES_FULL, RN_LINES_UNSERVED };

struct rn_lined_job {
  void *job;                 /* for the functions of rn_lines_ops */
  const char *method, *tags; /* stay valid until rn_lined_end */
  bool streaming;
  bool is_pinned;              /* the strategy has only one worker for it */
  uint64_t since_ns, until_ns; /* until_ns 0: it has no deadline */
};

/* They may be called within events and timers. start and refuse may end any job. */
struct rn_lines_ops {
  /* Chooses the job's worker. Returns as rn_bal_pick. */
  int (*pick)(void *ctx, void *job, const struct rn_bal_filter *filter);
  /* The job goes to the worker just picked. granted: the connection for which that worker keeps a
   * place; NULL: none. */
  void (*start)(void *ctx, void *job, struct rn_quic_conn *granted);
  void (*refuse)(void *ctx, void *job, enum rn_lines_refusal why);
  /* A pinned job has waited, and ends without a place. */
  void (*starved)(void *ctx, void *job);
  /* Returns the worker with this key, which stays until `drop`, and sets *conn. NULL: it has no
   * connection yet. */
  void *(*hold)(void *ctx, uint64_t key, struct rn_quic_conn **conn);
  void (*drop)(void *worker);
};

/* jobs: the most that the client has at a time. NULL: no memory. */
struct rn_lines *rn_lines_new(struct rn_rpc_client *rpc, struct rn_wheel *wheel, uint32_t jobs,
                              const struct rn_lines_ops *ops, void *ctx);
/* After all jobs have ended. NULL is fine. */
void rn_lines_free(struct rn_lines *l);
/* The set of workers has changed. */
void rn_lines_changed(struct rn_lines *l);
/* How many jobs wait; how many of them are streams. */
uint32_t rn_lines_jobs(const struct rn_lines *l);
uint32_t rn_lines_streams(const struct rn_lines *l);

/* NULL: no memory. */
struct rn_lined *rn_lined_new(struct rn_lines *l, const struct rn_lined_job *job);
/* Starts the job, refuses it, or lets it wait. False: none of these, as it has no worker. */
bool rn_lined_place(struct rn_lined *j);
/* The worker with this key has not run the job. rn_lined_place follows. */
void rn_lined_refused(struct rn_lined *j, uint64_t key, bool was_full);
bool rn_lined_has_waited(const struct rn_lined *j);
/* The job is over, in any state. Frees j. */
void rn_lined_end(struct rn_lined *j, bool was_answered);
