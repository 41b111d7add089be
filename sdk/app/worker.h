/* sdk/app/worker.h: an application, and its threads.
 *
 * Each thread ("worker") has its own attachment to the node (link.h). It attaches again when the
 * node comes back.
 *
 *   AWAY --connect, HELLO--> GREETING --WELCOME--> HERE --the connection ends--> AWAY
 *
 * While HERE, the thread compares the application's methods with those that the node knows
 * (rn_link.served), and tells the node each difference, one request at a time. */
#pragma once
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "app/declared.h"
#include "app/link.h"

#define RN_TROUBLE_BYTES (RN_ATTACH_TEXT_BYTES + 200u)

enum rn_app_thread_state { RN_WORKER_AWAY, RN_WORKER_GREETING, RN_WORKER_HERE };

/* Who may send on a worker's socket. A worker lends it out between its requests, so that
 * rpcnet_app_stop can send LEAVE while the worker is in a handler. */
enum rn_socket_use { RN_SOCKET_OWN, RN_SOCKET_LENT, RN_SOCKET_SENDING, RN_SOCKET_LEAVE_SENT };

struct rn_app_thread {
  struct rpcnet_app *app;
  pthread_t thread;
  enum rn_app_thread_state state;
  int sock;             /* -1 while AWAY */
  struct rn_link *link; /* NULL unless HERE */
  uint32_t asked;       /* enum rn_attach_type of the request that waits for its answer; 0: none */
  uint32_t asked_number;
  _Atomic uint32_t socket_use; /* enum rn_socket_use */
  uint32_t version;            /* rpcnet_app.version of the methods that the node knows */
  uint32_t pause_ms;
  uint64_t looked_ns; /* coarse time at which rn_app_thread_woken last looked at all events */
  bool over;          /* the connection has ended, or is to end */
  bool left;          /* after rpcnet_app_stop: the thread has no calls any more */

  int epoll;
  int poke;  /* eventfd: look at everything again */
  int alarm; /* timerfd: try to attach again, or give up waiting */

  char trouble[RN_TROUBLE_BYTES]; /* the last problem, as text; "" when all is well */
  bool news;                      /* trouble has changed and is not printed yet */
};

struct rpcnet_app {
  char socket[108];
  int connected; /* see rn_app_open */
  char name[64];
  struct rpcnet_app_options options;
  uint32_t forks;
  bool started;                 /* errors from now on are not remembered */
  char error[RN_TROUBLE_BYTES]; /* the first one; "" if none */

  pthread_mutex_t lock;
  struct rn_method *methods[RN_ATTACH_METHODS_MAX];
  uint32_t next_number;
  struct rn_declared declared;
  _Atomic uint32_t version; /* of methods */
  _Atomic bool stopping;
  _Atomic uint32_t last_resort_ms; /* for LEAVE */
  _Atomic uint32_t stoppers;       /* threads that are in rpcnet_app_stop */
  char printed[RN_TROUBLE_BYTES];  /* the trouble printed last */

  /* The first worker belongs to the thread that opened the application. rpcnet_app_run starts the
   * others. */
  _Atomic uint32_t worker_count;
  struct rn_app_thread workers[];
};

/* rpcnet_app_open. Unless `connected` is -1, it is a connection to the node, which stays the
 * caller's; `socket` is then only a name for error texts. */
struct rpcnet_app *rn_app_open(const char *socket, int connected,
                               const struct rpcnet_app_options *options);

/* Copies the caller's structure, which may be of another version. Fields that we do not know must
 * be 0. */
bool rn_app_take_struct(void *to, size_t to_bytes, const void *from, uint32_t from_bytes);

/* Makes the descriptors. RN_OK, or RN_ERR_SYS with the reason in w->trouble. */
int rn_app_thread_init(struct rn_app_thread *w, struct rpcnet_app *app);
void rn_app_thread_fini(struct rn_app_thread *w);

/* Connects and sends HELLO. RN_OK; RN_ERR_AGAIN: no node is running; RN_ERR_SYS: this user may not
 * connect, or the path is not a socket. */
int rn_app_thread_connect(struct rn_app_thread *w);

/* Waits until the node has answered all requests but LEAVE; handles no calls meanwhile. RN_OK;
 * RN_ERR_TIMEOUT; RN_ERR_CLOSED: the connection has ended. */
int rn_worker_settle(struct rn_app_thread *w, uint32_t timeout_ms);

/* Waits for a bell or another event, at most timeout_ms (-1: no limit), and handles it. Does not
 * handle calls. */
void rn_app_thread_events(struct rn_app_thread *w, int timeout_ms);

/* The same without waiting, for a thread that has waited for w->epoll itself. Mostly the bell has
 * woken it, so that saves a system call by reading the bell first. Other events then keep w->epoll
 * readable. They wait for the next call, or at most for a step of the coarse clock. */
void rn_app_thread_woken(struct rn_app_thread *w);

/* Tells the node to send no new calls, unless the worker is about to do so itself. For any thread,
 * and for signal handlers. */
void rn_app_thread_leave(struct rn_app_thread *w);

/* Whether the node refuses the method of that number. */
bool rn_app_thread_is_refused(const struct rn_app_thread *w, uint32_t number);

/* Sets w->trouble, a text for people. */
void rn_app_thread_trouble(struct rn_app_thread *w, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
