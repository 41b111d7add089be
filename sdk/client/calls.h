/* sdk/client/calls.h: the unary calls of librpcnet, for its other files. */
#pragma once
#include "client/library.h"

struct rn_gather;

struct rn_client_call {
  /* Guarded by the client's lock. */
  struct rn_list all_node, cancel_node;
  struct rn_ask *ask; /* the thread that waits; NULL: there is none, or it has gone */

  /* Used by the thread that has the turn. */
  struct rn_job job; /* its node is also for the client's lists of started and of lost calls */
  struct rn_timer timer;
  struct rn_rpc_client_call *rpc; /* NULL: not SENT */
  struct rn_quic_conn *conn;      /* SENT */
  struct rn_gather *gather;       /* a call to all workers, once it has begun; else NULL */
  uint64_t sent_ns;               /* SENT */
  uint64_t stream_id;             /* SENT */
  uint32_t loans;                 /* streams that still send its params */
  bool over;                      /* only the loans keep it */
  uint8_t tries;                  /* how often it was sent, and may have run */
  bool went_early;                /* SENT: as early data */
  bool taken;                     /* counts as active */

  /* Not changed once the driver has taken the call. */
  struct rpcnet_client *cl;
  uint64_t id, until_ns;
  uint64_t span_ns;  /* its whole time */
  rpcnet_done *done; /* NULL: a thread waits */
  void *user;
  size_t len;
  uint8_t *params;
  char method[];
};

/* For any thread: rpcnet_client_start and rpcnet_client_call, for any kind of request. */
uint64_t rn_calls_start(struct rpcnet_client *cl, const struct rn_request *r, rpcnet_done *done,
                        void *user);
struct rpcnet_answer *rn_calls_await(struct rpcnet_client *cl, const struct rn_request *r);

/* Makes a call to the client's server that is not started. Copies the arguments. until_ns is
 * not set. NULL: no memory. */
struct rn_client_call *rn_calls_new(struct rpcnet_client *cl, const char *method,
                                    const void *params, size_t len, uint64_t span_ns);
/* Frees a call that was not started, with its choice and its terms. */
void rn_calls_free(struct rn_client_call *c);

/* For the thread that has the turn. A call's answer may run a function of the user, and that may
 * close the client. */

/* Looks at calls that were started or cancelled. True if there were any. */
bool rn_calls_take(struct rpcnet_client *cl);
/* Queues a call of rn_calls_new, or answers it. */
void rn_calls_take_one(struct rn_client_call *c);
/* Gives the call its answer, and frees it. Sets a->worker, and a->code unless the server has. */
void rn_calls_answer(struct rn_client_call *c, struct rpcnet_answer *a);
/* The same, with RPCNET_ANSWER_CANCELLED. */
void rn_calls_cancel(struct rn_client_call *c, const char *why);
/* After a connection has ended: queues each of its calls again, or fails it. */
void rn_calls_on_closed(struct rpcnet_client *cl, const struct rn_quic_conn *c,
                        const struct rn_quic_close *why);
/* Takes the idempotent calls back from a connection that was left, and queues them again. */
void rn_calls_repeat(struct rpcnet_client *cl, const struct rn_quic_conn *conn);
void rn_calls_end_all(struct rpcnet_client *cl);
/* Frees what rpcnet_client_idempotent and rpcnet_client_early have allocated. */
void rn_calls_forget_names(struct rpcnet_client *cl);
