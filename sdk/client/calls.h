/* sdk/client/calls.h: the unary calls of librpcnet, for its other files. */
#pragma once
#include "client/library.h"

struct rn_gather;

struct rn_client_call {
  /* Guarded by the client's lock. */
  struct rn_list all_node, cancel_node;
  struct rn_ask *ask; /* the thread that waits; NULL: there is none, or it has gone */

  /* Used by the thread that has the turn. */
  struct rn_job job;        /* its node is also for the client's list of started calls */
  struct rn_gather *gather; /* a call to all workers, once it has begun; else NULL */
  uint32_t loans;           /* streams that still send its params */
  bool over;                /* only the loans keep it */

  /* Not changed once the driver has taken the call. */
  uint64_t id;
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
/* With the lock held: whether the user has marked the method. */
bool rn_calls_is_idempotent(const struct rpcnet_client *cl, const char *method);

/* For the thread that has the turn. A call's answer may run a function of the user, and that may
 * close the client. */

/* Looks at calls that were started or cancelled. True if there were any. */
bool rn_calls_take(struct rpcnet_client *cl);
/* Gives the call its answer, and frees it. Sets a->worker. */
void rn_calls_answer(struct rn_client_call *c, struct rpcnet_answer *a);
void rn_calls_end_all(struct rpcnet_client *cl);
/* Frees what rpcnet_client_idempotent and rpcnet_client_early have allocated. */
void rn_calls_forget_names(struct rpcnet_client *cl);
