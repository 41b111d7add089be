/* client/library.h: what the files of librpcnet share. Only they include it.
 *
 *   open.c      options; open and close
 *   calls.c     calls, from their start to their one answer
 *   stream.c    streaming calls
 *   turn.c      which thread drives the client, and how the others wait
 *   dialler.c   the connection to the server; lookup.c finds its addresses
 *   trust.c     files with certificates
 *   assert.c    failed assertions of ngtcp2
 *
 * One thread at a time, the "driver", has the turn: it drives the client, and calls the user's
 * functions. The other threads put their calls into lists, wake the driver, and wait. So each field
 * of struct rpcnet_client, and of its calls, belongs to one of three groups: set in
 * rpcnet_client_open and never changed; guarded by `lock`; used only by the thread that has the
 * turn. The lock is not held while a function of the user runs. */
#pragma once
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/client.h"
#include "client/dialler.h"
#include "client/trust.h"
#include "cluster/balance/budget.h"
#include "util/list.h"
#include "util/wheel.h"

#include <rpcnet/client.h>

#define RN_CLIENT_ERROR_BYTES 1280u

/* A thread in a blocking function. */
struct rn_waiter {
  struct rn_list node; /* in rpcnet_client.waiters; guarded by lock */
  pthread_cond_t wake;
  _Atomic bool woken;
};

/* A unary call in rpcnet_client_call. Guarded by lock. */
struct rn_ask {
  struct rn_waiter waiter;
  struct rn_client_call *call;  /* NULL: it is over */
  struct rpcnet_answer *answer; /* when woken */
};

struct rpcnet_client {
  /* ---- set in rpcnet_client_open ---- */
  struct rpcnet_client_options options; /* all defaults filled in; its texts are not used */
  uint32_t forks;
  char error[RN_CLIENT_ERROR_BYTES]; /* "": all is well */
  struct rn_target target;
  char server_name[RN_HOST_NAME_BYTES], trusts[256];
  int bell; /* eventfd: wakes the thread that has the turn; -1: there is none */
  bool threaded;
  pthread_t thread;

  /* ---- guarded by lock ---- */
  pthread_mutex_t lock;
  /* `told` was cleared; while closing: the turn is free, or a thread left */
  pthread_cond_t changed;
  struct rn_list all;     /* calls without an answer, the newest last */
  struct rn_list started; /* calls that the driver has not seen */
  struct rn_list cancelled;
  struct rn_list waiters;
  struct rn_list streams;     /* all that the user has not closed, and closed ones in stream_news */
  struct rn_list stream_news; /* streams that the driver has to look at */
  const struct rpcnet_stream *told; /* the stream whose `ready` is running */
  struct rn_name *idempotent;       /* names of methods */
  uint64_t next_id;
  uint32_t inside;        /* threads that drive or wait */
  bool driven, asleep;    /* a thread has the turn; it waits for the bell */
  pthread_t driver, loop; /* loop: the thread that calls rpcnet_client_process; see epoll */
  _Atomic int epoll;      /* -1: no event loop drives the client; read without the lock */
  bool orphan;            /* closed by its driver: the last thread inside frees it */
  bool parted;            /* the client is being freed, except the parts that its streams need */
  bool bare;              /* only these parts are left: closing the last stream frees them */
  _Atomic bool news;      /* started, cancelled or stream_news has entries; read without the lock */
  _Atomic bool closing;   /* read without the lock */

  /* ---- used by the thread that has the turn ---- */
  struct rn_client *io; /* NULL: the client has an error */
  struct rn_udp *udp;   /* io closes it */
  struct rn_dialler dialler;
  struct rn_budget budget;
  struct rn_list queued; /* calls that wait for a connection, or for a stream of it */
  struct rn_list sent;
  struct rn_list lost;         /* their connection is gone; rn_calls_on_closed follows */
  uint32_t active;             /* calls in these three lists, and streams in the next one */
  struct rn_list stream_queue; /* streams that wait for a connection */
  uint32_t live;               /* streams on a connection */
  uint64_t busy_ns;            /* when there last was something to do */
  uint64_t left_ns;            /* when a thread last gave back the turn */
  int timer;                   /* timerfd of the event loop */
  uint64_t timer_ns;           /* when the timer expires; 0: not set */
};

/* open.c */

/* Returns why this thread cannot use the client now; NULL: it can. blocks: the thread wants to
 * wait. */
const char *rn_library_refusal(struct rpcnet_client *cl, bool blocks);
/* A thread calls these around driving or waiting: the client is not freed in between. enter also
 * takes the lock, and leave releases it. */
void rn_library_enter(struct rpcnet_client *cl);
void rn_library_leave(struct rpcnet_client *cl);

/* Frees what is left of the client when the user has closed its last stream. */
void rn_library_free_rest(struct rpcnet_client *cl);

/* calls.c */

/* Returns a copy, never NULL. Free it with rpcnet_answer_free. */
struct rpcnet_answer *rn_answer_copy(const struct rpcnet_answer *a);

/* For the thread that has the turn: */

/* Looks at calls that were started or cancelled. True if there were any. */
bool rn_calls_take(struct rpcnet_client *cl);
/* Sends as many queued calls as possible. True if a call was sent or has failed. */
bool rn_calls_send(struct rpcnet_client *cl);
/* After a connection has ended: queues each of its calls again, or fails it. */
void rn_calls_on_closed(struct rpcnet_client *cl, const struct rn_quic_conn *c,
                        const struct rn_quic_close *why);
void rn_calls_end_all(struct rpcnet_client *cl);
/* Frees what rpcnet_client_idempotent has allocated. */
void rn_calls_forget_names(struct rpcnet_client *cl);

/* stream.c: the same for streams. */
void rn_streams_take(struct rpcnet_client *cl);
bool rn_streams_send(struct rpcnet_client *cl);
void rn_streams_end_all(struct rpcnet_client *cl);
/* Frees the streams that the user has closed. True if there are no others. */
bool rn_streams_free_closed(struct rpcnet_client *cl);

/* turn.c: with the lock held, unless it says otherwise. */

void rn_waiter_init(struct rn_waiter *w);
void rn_waiter_wake(struct rn_waiter *w);
/* Waits until w is woken or until_ns has come. Drives the client if no other thread does. */
void rn_turn_await(struct rpcnet_client *cl, struct rn_waiter *w, uint64_t until_ns);
/* Reports new work to the driver thread. Wakes that thread if it sleeps. */
void rn_turn_poke(struct rpcnet_client *cl);
bool rn_turn_is_mine(const struct rpcnet_client *cl);
/* Call this while closing. Waits for the turn and keeps it: no other thread gets it any more. */
void rn_turn_take_last(struct rpcnet_client *cl);
/* Without the lock: one turn, if no other thread drives the client or will do so. */
void rn_turn_once(struct rpcnet_client *cl);
/* The client's own thread; without the lock. */
void *rn_turn_thread(void *cl);
