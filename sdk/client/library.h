/* sdk/client/library.h: what the files of librpcnet share. Only they include it.
 *
 *   open.c      options; open and close
 *   job.c       what calls and streams share; job_retry.c, holdback.c, marking.c, inquiry.c: their
 *               retries; crowd.c: their limit
 *   calls.c     calls, from their start to their one answer; calls_user.c: the user's functions
 *   stream.c    streaming calls; stream_user.c: the user's functions
 *   terms.c     the options of one call or stream; terms_job.c: its parent
 *   turn.c      which thread drives the client, and how the others wait
 *   peer.c      a server, and the calls and streams that wait for it
 *   dialler.c   the connection to a server; lookup.c finds its addresses
 *   failover/   which of several servers is that server: a state machine without I/O
 *   directors.c the connections of that machine
 *   servers.c   what the user learns of these two
 *   left.c      connections that get no new calls
 *   cluster/    what a client of a cluster has besides
 *   answer.c    answers that the user frees
 *   trust.c     files with certificates; credentials.c: their renewal
 *   session_file.c  sessions for the program's next run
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

#include "client/answer.h"
#include "client/crowd.h"
#include "client/directors.h"
#include "client/socket/client.h"
#include "client/peer.h"
#include "client/servers.h"
#include "client/terms.h"
#include "client/trust.h"
#include "cluster/balance/budget.h"
#include "util/list.h"
#include "util/wheel.h"

#define RN_CLIENT_ERROR_BYTES 1280u

struct rn_client_call;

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

/* A thread in rpcnet_client_wait. Guarded by lock. */
struct rn_follower {
  struct rn_list node; /* in rpcnet_client.followers */
  struct rn_waiter waiter;
  uint64_t call;
};

struct rpcnet_client {
  /* ---- set in rpcnet_client_open ---- */
  struct rpcnet_client_options options; /* all defaults filled in; its texts are not used */
  uint32_t forks;
  char error[RN_CLIENT_ERROR_BYTES]; /* "": all is well */
  struct rn_target targets[RN_LOOKUP_HOSTS];
  char zones[RN_LOOKUP_HOSTS][IF_NAMESIZE]; /* what follows % in each target; "": nothing */
  uint32_t target_count;
  char where[256], server_name[RN_HOST_NAME_BYTES]; /* where: for error texts */
  char *sessions;                                   /* the option; NULL: none, or it was wrong */
  int bell; /* eventfd: wakes the thread that has the turn; -1: there is none */
  struct rn_cluster_client *cluster; /* NULL: not a client of a cluster, or one with an error */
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
  struct rn_list followers;
  /* These two are also used without the lock, and sequentially consistent: either the driver sees a
   * new follower, or the follower sees that `done` has returned. */
  _Atomic uint32_t follower_count;
  _Atomic uint64_t answering; /* the call whose `done` is running; 0: none */
  struct rn_list streams;     /* all that the user has not closed, and closed ones in stream_news */
  struct rn_list stream_news; /* streams that the driver has to look at */
  const struct rpcnet_stream *told; /* the stream whose `ready` is running */
  struct rn_name *marked;           /* methods that are idempotent or early */
  uint64_t next_id;
  uint32_t inside;        /* threads that drive or wait */
  bool driven, asleep;    /* a thread has the turn; it waits for the bell */
  pthread_t driver, loop; /* loop: the thread that calls rpcnet_client_process; see epoll */
  _Atomic int epoll;      /* -1: no event loop drives the client; read without the lock */
  bool orphan;            /* closed by its driver: the last thread inside frees it */
  bool parted;            /* the client is being freed, except the parts that its streams need */
  bool bare;              /* only these parts are left: closing the last stream frees them */
  bool readmits;          /* rpcnet_client_readmit was called */
  _Atomic bool news;      /* started, cancelled or stream_news has entries; read without the lock */
  _Atomic bool closing;   /* read without the lock */

  /* ---- used by the thread that has the turn ---- */
  struct rn_client *io; /* NULL: the client has an error */
  struct rn_udp *udp;   /* io closes it */
  struct rn_credentials credentials;
  struct rn_dial_env dial;
  struct rn_peer server;    /* of a cluster: its directors */
  struct rn_timer patience; /* the option connect_ms */
  struct rn_directors directors;
  struct rn_servers servers; /* a part of it is guarded by lock */
  struct rn_budget budget;
  struct rn_list sent;      /* jobs on any connection */
  struct rn_list held_back; /* the queues of holdback.c */
  uint32_t ordered_serial;  /* of the last connection for which the queue was sorted */
  struct rn_list inquiries; /* the questions of inquiry.c */
  uint32_t active;          /* calls and streams that count for the option `calls` */
  struct rn_crowd crowd;    /* these */
  struct rn_marks *marks;   /* NULL: no handler has refused RN_TRAIT_IF_MARKED */
  uint64_t busy_ns;         /* when there last was something to do */
  uint64_t left_ns;         /* when a thread last gave back the turn */
  uint64_t read_ns;         /* when the sockets were last read */
  uint32_t streams_unsent;  /* streams that wait for a connection, or for their turn on it */
  uint64_t stream_begun_ns; /* when the newest of them began */
  int timer;                /* timerfd of the event loop */
  uint64_t timer_ns;        /* when the timer expires; 0: not set */
};

/* For the thread that has the turn, if the client has no error. */
static inline struct rn_wheel *rn_library_wheel(const struct rpcnet_client *cl) {
  return rn_quic_wheel(rn_client_quic(cl->io));
}
static inline uint64_t rn_library_now(const struct rpcnet_client *cl) {
  return rn_quic_now(rn_client_quic(cl->io));
}

/* A call or a stream, as the user asks for it. */
struct rn_request {
  enum rn_request_to {
    RN_TO_ANY,    /* the server; of a cluster: any worker */
    RN_TO_SERVER, /* of a cluster: the director */
    RN_TO_ONE,    /* a worker of the choice */
    RN_TO_ALL,    /* every worker of the choice */
    RN_TO_NONE,   /* only lists the workers of the choice */
  } to;
  const struct rpcnet_choice *choice; /* may be NULL */
  const char *method;
  const void *params;
  size_t len;
  uint32_t timeout_ms;
  const struct rn_options *options; /* NULL: none. Else choice and timeout_ms are theirs */
};

/* A request with the user's options, which may be NULL. They are copied to *o. */
static inline struct rn_request rn_request_with(enum rn_request_to to, const char *method,
                                                const void *params, size_t len,
                                                const struct rpcnet_call_options *options,
                                                struct rn_options *o) {
  rn_options_take(options, o);
  return (struct rn_request){ to == RN_TO_ANY && o->given.choice != NULL ? RN_TO_ONE : to,
                              o->given.choice,
                              method,
                              params,
                              len,
                              o->given.timeout_ms,
                              o };
}

/* open.c */

/* rpcnet_client_open. cluster_options, unless NULL, make it a client of a cluster. */
struct rpcnet_client *rn_library_open(const char *server,
                                      const struct rpcnet_client_options *options,
                                      const struct rpcnet_cluster_options *cluster_options);
/* While opening: remembers the first error. Returns false. */
__attribute__((format(printf, 2, 3))) bool rn_library_fail(struct rpcnet_client *cl,
                                                           const char *format, ...);

/* Returns why this thread cannot use the client now; NULL: it can. blocks: the thread wants to
 * wait. */
const char *rn_library_refusal(struct rpcnet_client *cl, bool blocks);
/* A thread calls these around driving or waiting: the client is not freed in between. enter also
 * takes the lock, and leave releases it. */
void rn_library_enter(struct rpcnet_client *cl);
void rn_library_leave(struct rpcnet_client *cl);

/* For a call that was sent at sent_ns, and whose connection has ended. If the program has left the
 * client alone for too long since then, writes that to out[RN_CLIENT_NEGLECT_BYTES] and returns
 * true. */
#define RN_CLIENT_NEGLECT_BYTES 256u
bool rn_library_neglect(const struct rpcnet_client *cl, uint64_t sent_ns, char *out);

/* Frees what is left of the client when the user has closed its last stream. */
void rn_library_free_rest(struct rpcnet_client *cl);

/* stream.c */

/* rpcnet_stream_open, for any kind of request. */
struct rpcnet_stream *rn_streams_open(struct rpcnet_client *cl, const struct rn_request *r,
                                      rpcnet_ready *ready, void *user);
/* For the thread that has the turn, as in calls.h: */
void rn_streams_take(struct rpcnet_client *cl);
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
/* For a function that does not wait for an answer; call rn_library_enter first. Does nothing if
 * another thread drives the client, or will do so. Else reads, and sends what is due. Waits
 * linger_ms at most for a connection, and for the congestion window; with 0, only for pacing. */
void rn_turn_visit(struct rpcnet_client *cl, uint32_t linger_ms);
/* rn_turn_visit, unless the client has just run and has no news, or was never connected. */
void rn_turn_keep_up(struct rpcnet_client *cl);
/* The function of rpcnet_client.patience. */
void rn_turn_on_impatient(struct rn_timer *t);
/* The client's own thread; without the lock. */
void *rn_turn_thread(void *cl);
