/* sdk/client/peer.h: a server that librpcnet calls, and the jobs that wait for it. A job is a call
 * or a stream. All of this belongs to the thread that has the turn (client/library.h).
 *
 *   rn_job_queue --> at the client's server, or unplaced --> at a worker --send--> sent
 *
 * A job that the client's server has refused may wait on a detour (client/failover/detour.h) before
 * it is queued again, or sent to the spare. rn_job_leave takes a job out of any of these states. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/dialler.h"
#include "client/directors.h"
#include "cluster/balance/balance.h"
#include "util/list.h"

struct rpcnet_client;
struct rn_choice;
struct rn_job;
struct rn_status;
struct rn_terms;

struct rn_peer {
  struct rn_dialler dialler;
  struct rn_list queued;          /* jobs that wait for the connection, or for a stream of it */
  uint32_t sent;                  /* jobs on the connection */
  struct rn_directors *directors; /* set by the owner for the client's server; else NULL */
  struct rn_list detoured;        /* jobs for which rn_detour_waits */
  /* Set by the owner for a worker: only the connection with the serial `passed` gets jobs. */
  bool is_vetted;
  uint32_t passed;
};

struct rn_job_ops {
  /* False: the job cannot be sent now. Else it has called rn_job_sent. */
  bool (*send)(struct rn_job *job, struct rn_quic_conn *conn);
  /* Ends a job that is not sent. status: enum rpcnet_answer_status. */
  void (*fail)(struct rn_job *job, int32_t status, const char *text);
  /* Ends a job in any state, with RPCNET_ANSWER_CANCELLED. */
  void (*cancel)(struct rn_job *job, const char *why);
};

struct rn_job {
  struct rn_list node; /* in one of the client's lists or queues, or linked to itself */
  const struct rn_job_ops *ops;
  struct rn_choice *choice; /* which worker; NULL: the client's server. Freed with the job */
  struct rn_terms *terms;   /* client/terms.h; may be NULL. Freed with the job */
  struct rn_peer *peer;     /* NULL: it has none now */
  struct rn_detour detour;
  bool sent;
  bool early;      /* it may be sent as early data */
  bool idempotent; /* it may be sent again although it may have run */
};

void rn_peer_init(struct rn_peer *p, struct rn_dial_env *env, const struct rn_dial_to *to);
/* Sends as many queued jobs as possible. True if any was sent. */
bool rn_peer_send(struct rn_peer *p);
/* Whether jobs wait for the handshake, queued or sent as early data. */
bool rn_peer_is_wanted(const struct rn_peer *p);
/* Whether jobs were sent as early data, and wait for the handshake. */
bool rn_peer_has_early(const struct rn_peer *p);
/* Whether jobs must not be sent to p now, although it may be connected. */
static inline bool rn_peer_is_held(const struct rn_peer *p) {
  if (p->is_vetted)
    return p->dialler.conn == NULL || p->dialler.serial != p->passed;
  return p->directors != NULL && rn_directors_hold(p->directors);
}
/* Closes a connection in its handshake that has early jobs, so that they can go elsewhere. */
void rn_peer_recall_early(struct rn_peer *p);
/* True if waiting for a connection cannot help. */
bool rn_peer_is_hopeless(const struct rn_peer *p);
/* Ends all jobs of a queue, with the reason why there is no connection to p. True if there were
 * any. */
bool rn_peer_fail_all(const struct rn_peer *p, struct rn_list *queue);

/* A new job waits for its peer. until_ns: its deadline; 0: none. */
void rn_job_begin(struct rpcnet_client *cl, struct rn_job *job, uint64_t until_ns);
/* Lets a job wait for its peer. first: before the other jobs. */
void rn_job_queue(struct rpcnet_client *cl, struct rn_job *job, bool first);
/* The job is on its peer's connection now. */
void rn_job_sent(struct rn_job *job);
/* Undoes rn_job_sent: the job waits for its peer again, before the other jobs. */
void rn_job_unsent(struct rn_job *job);
/* The server at conn has answered a job with an error. True: the job has not run, and another
 * server may take it, or the same one later. Then the caller queues it again. status may be NULL.
 * until_ns as for rn_job_begin. */
bool rn_job_is_passed_on(struct rn_job *job, struct rn_quic_conn *conn,
                         const struct rn_status *status, const char *text, size_t len,
                         uint64_t until_ns);
/* The job no longer has a peer, nor waits for one. outcome: what that says about the peer. */
void rn_job_leave(struct rpcnet_client *cl, struct rn_job *job, enum rn_bal_outcome outcome);
/* The same for a job that is over. */
void rn_job_end(struct rpcnet_client *cl, struct rn_job *job, enum rn_bal_outcome outcome);
