/* sdk/client/job.h: what unary calls and streams share: admission, deadline, refusal and loss. A
 * job is either of them. They differ in how they replay a request, and how they reach the user. All
 * of this belongs to the thread that has the turn (client/library.h).
 *
 *   NEW --admit--> WAITS --send--> SENT --"not run"--> REFUSED
 *                    ^               |                    |
 *                    +-----retry-----+--------------------+        any state --end--> OVER
 *
 * wait/retry.h decides on each retry. A job waits for a connection (peer.h), for a buffer at its
 * server (holdback.h), for another director (failover/detour.h), or for a worker (cluster/). */
#pragma once
#include <rpcnet/client.h>

#include "client/failover/detour.h"
#include "cluster/balance/balance.h"
#include "rpc/client.h"
#include "util/list.h"
#include "util/wheel.h"
#include "wait/retry.h"
#include "wire/reason.h"

struct rn_job;

enum rn_job_state { RN_JOB_NEW, RN_JOB_WAITS, RN_JOB_SENT, RN_JOB_REFUSED, RN_JOB_OVER };

struct rn_job_ops {
  bool is_stream;
  /* False: the job cannot be sent now. Else it has set job->rpc, and called rn_job_sent. */
  bool (*send)(struct rn_job *job, struct rn_quic_conn *conn);
  /* Whether the job still has its whole request, and its user has seen no response. */
  bool (*can_replay)(const struct rn_job *job);
  /* Prepares the next attempt. ended: the call of the last one, within its `done`; else NULL. */
  void (*rewind)(struct rn_job *job, struct rn_rpc_client_call *ended);
  /* Calls rn_job_end, and gives the user the answer. That may free the job, or close the client. */
  void (*answer)(struct rn_job *job, struct rpcnet_answer *a);
};

struct rn_job {
  struct rn_list node;   /* in one of the client's lists or queues, or linked to itself */
  struct rn_list active; /* in rpcnet_client.crowd while it counts for the option `calls` */
  const struct rn_job_ops *ops;
  struct rpcnet_client *cl;
  const char *method;
  struct rn_choice *choice;   /* which worker; NULL: the client's server */
  struct rn_terms *terms;     /* client/terms.h; may be NULL */
  uint64_t until_ns, span_ns; /* its deadline and its whole time; 0: no limit */
  uint64_t begun_ns;
  struct rn_timer timer;
  struct rn_peer *peer; /* NULL: it has none now */

  /* The present attempt. A paused stream outlives its connection, and `conn` is NULL then. */
  struct rn_rpc_client_call *rpc; /* NULL: there is none, or it has ended */
  struct rn_quic_conn *conn;
  uint64_t sent_ns, stream_id;
  char *cause; /* why the job is held back, or why `conn` has ended; else NULL */

  struct rn_detour detour;
  uint32_t drain_serial; /* of the connection that last refused the job for a drain */
  struct rn_retry retry;
  uint8_t state;    /* enum rn_job_state */
  bool early;       /* it may be sent as early data */
  bool idempotent;  /* the user has marked its method */
  bool went_early;  /* the present attempt went as early data */
  bool has_standby; /* the present attempt has the field STANDBY */
  bool is_named;    /* the user has given it a timeout */
  bool has_waited;  /* a server says that it has spent its time in a queue; `cause` says why */
  uint8_t traits;   /* of the present attempt */
  uint8_t marking;  /* enum rn_marking of marking.h */
  bool knows_marks; /* the server of the present attempt does */
  bool may_inquire; /* an older server has kept the present attempt from RN_TRAIT_IF_MARKED */
  bool holds_peer;  /* it counts in rn_peer.barred */
  bool is_unsorted; /* only while turn.c sorts the queue */
  bool is_barred;   /* marking.h: its timer starts an inquiry */
};

static inline bool rn_job_is_sent(const struct rn_job *job) {
  return job->state == RN_JOB_SENT || job->state == RN_JOB_REFUSED;
}

static inline bool rn_job_may_have_run(const struct rn_job *job) {
  return job->state == RN_JOB_SENT || job->retry.attempts > 0;
}

/* ---- job.c ---- */

/* For any thread. The job is zero; `method` is not copied. */
void rn_job_init(struct rn_job *job, struct rpcnet_client *cl, const struct rn_job_ops *ops,
                 const char *method);
void rn_job_fini(struct rn_job *job);

/* Queues a new job, or fails it. request_bytes: 0 for a stream. */
void rn_job_admit(struct rn_job *job, size_t request_bytes);
/* The context with which the job is sent over conn now. */
void rn_job_context(struct rn_job *job, const struct rn_quic_conn *conn, struct rn_context *out);
void rn_job_sent(struct rn_job *job, struct rn_quic_conn *conn);
/* The server says that the present attempt has not run. */
void rn_job_not_run(struct rn_job *job);

/* Cancels the present attempt, and takes the job from its peer and its queue. outcome: what that
 * says about the peer. */
void rn_job_leave(struct rn_job *job, enum rn_bal_outcome outcome);
/* Lets a job that has left wait for a peer. first: before the other jobs. */
void rn_job_queue(struct rn_job *job, bool first);
/* Ends the job in any state, without a word to the user. status: enum rpcnet_answer_status. */
void rn_job_end(struct rn_job *job, int32_t status);

/* Answers the job with an error. Its text has the method, the reason's text, and the details. */
__attribute__((format(printf, 3, 4))) void rn_job_fail(struct rn_job *job, enum rn_reason why,
                                                       const char *details, ...);
/* The same where the caller words the whole text. */
__attribute__((format(printf, 3, 4))) void rn_job_fail_as(struct rn_job *job, enum rn_reason why,
                                                          const char *text, ...);
/* The same without details. */
void rn_job_cancel(struct rn_job *job, enum rn_reason why);
/* The same for a job whose deadline has passed. */
void rn_job_expire(struct rn_job *job);

/* ---- job_retry.c ---- */

/* These two are for `done` of the call `ended`, after job->rpc was cleared. */

/* The server has sent an error; st may be NULL. False: the caller answers the job with it. */
bool rn_job_takes_error(struct rn_job *job, struct rn_rpc_client_call *ended,
                        const struct rn_status *st, const char *text, size_t len);
/* The attempt has ended with neither a result nor an error of the server. */
void rn_job_broke(struct rn_job *job, struct rn_rpc_client_call *ended,
                  const struct rn_rpc_result *r);

/* After a connection has ended: retries each of its jobs, or fails it. */
void rn_jobs_on_closed(struct rpcnet_client *cl, const struct rn_quic_conn *conn,
                       const struct rn_quic_close *why);
/* Takes unary calls back from workers that have begun to fail, if their last byte has not left.
 * Each call moves only once. Not from within events of the client. */
void rn_jobs_recall(struct rpcnet_client *cl);
/* Moves the jobs of a silent connection that may run twice and can go elsewhere. With may_fail, it
 * takes the other unary calls that the server has never acknowledged as lost. Returns whether any
 * job remains on the connection. Not from within events of the client; it may run functions of the
 * user. */
bool rn_jobs_divert(struct rpcnet_client *cl, const struct rn_quic_conn *silent, bool may_fail);
