/* include/rpcnet/cluster.h: call the workers of a cluster directly.
 *
 *   #include <rpcnet/cluster.h>
 *   #include <stdio.h>
 *
 *   int main(void) {
 *     struct rpcnet_client *cl = rpcnet_cluster_open("director-1,director-2", NULL, NULL);
 *     struct rpcnet_answer *a = rpcnet_client_call(cl, "greet", "Ada", 3, 1000);
 *     printf("%.*s\n", (int)a->len, (const char *)a->data);
 *     rpcnet_answer_free(a);
 *     rpcnet_client_close(cl);
 *   }
 *
 *   cc call.c $(pkg-config --cflags --libs rpcnet)
 *
 * The client asks one of the directors for its workers, and then gets each change. It connects to a
 * worker with the first call that goes there. Calls do not pass the director, so they go on while
 * no director can be reached. The client takes no part in the gossip of the cluster.
 *
 * It is a client as in rpcnet/client.h, and all that is said there holds: blocking calls, event
 * loops, a thread, streams, fork. Calls and streams of that header go to a worker that the strategy
 * chooses. The functions here, and `choice` in the options of a call, say more exactly where it
 * goes.
 *
 * When workers are full: a worker without a free place turns a call or stream back. It then waits
 * in the client, and goes to the first worker that has a place. With consistent_hash it waits for
 * its own worker. A call for a named worker, or for all, waits at the worker. The option `calls`
 * bounds the queue. A call that can no longer meet its deadline ends with RPCNET_ANSWER_LIMIT. A
 * waiting call moves on only while a thread drives the client.
 *
 * A call that a node has not run, as when its service is not there, goes to another worker. If the
 * last worker of a method has gone, calls wait until 60 s after that, and then end
 * with RPCNET_ANSWER_NO_WORKER.
 *
 * When a worker fails: a call that was not sent yet goes to another worker, after at most 500 ms
 * and eight round trips to the director. One that is marked with rpcnet_client_idempotent does so
 * after 3 s of silence. Any other call that the worker has acknowledged waits for it, until its
 * deadline or the idle timeout. A worker that leaves the list gets no new calls, and finishes those
 * that it has.
 *
 * A worker that answers a method with far more errors than the others do, or says that it lacks the
 * method, gets no calls of that method for 5 to 30 s. So does a worker that leaves calls unanswered
 * which the others answer in time. A call that got an error from a handler is not repeated.
 * A service's own errors, with codes such as RPCNET_CODE_NOT_FOUND, do not count for that.
 *
 * Workers may be nodes, or programs that use the Rust crate. A director that uses the crate has no
 * list of workers. With such a director only rpcnet_cluster_get_worker works; all other calls end
 * as RPCNET_ANSWER_NO_WORKER after a second, with a text that says so. */
#pragma once
#include <rpcnet/client.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#endif

/* ---- workers ---- */

/* A worker, and this client's figures for it. It is valid as long as the answer or event that
 * brings it. Later versions may add fields. */
struct rpcnet_worker {
  const char *id;       /* its name in the cluster */
  const char *address;  /* "ADDRESS:PORT" */
  const char *tags;     /* "KEY=VALUE,KEY=VALUE", sorted by key */
  uint64_t calls;       /* calls and streams for which it was chosen, and had a place */
  uint64_t failures;    /* of these: those that timed out, were lost, or found no connection */
  uint64_t waits;       /* of these: those that had to wait for a connection */
  uint64_t connections; /* made so far */
  uint32_t in_flight;   /* calls and streams that it has now */
  uint32_t connected;   /* 1: there is a connection now */
  uint32_t down;        /* 1: it cannot be reached, and is not chosen until that has changed */
  uint32_t rtt_us;      /* round trip of the connection; 0 without one */
};

/* These values never change. Later versions may add some: ignore those that you do not know. */
enum rpcnet_worker_event {
  RPCNET_WORKER_JOINED = 0, /* also for each worker of the first list */
  RPCNET_WORKER_LEFT = 1,   /* it has left, drains, is suspected to be dead, or lost its tags */
  RPCNET_WORKER_CHANGED = 2 /* it has other tags */
};

/* Gets each change of the list. event: enum rpcnet_worker_event. It is called like rpcnet_done,
 * while a thread drives the client. For events between your calls, use a thread or a loop. */
typedef void rpcnet_changed(void *user, int32_t event, const struct rpcnet_worker *worker);

/* ---- open ---- */

/* A field that is 0 or NULL has its default. */
struct rpcnet_cluster_options {
  uint32_t size; /* write RPCNET_SIZE(object) as the first initialiser */

  /* How a worker is chosen, as in a director's routes: round_robin, random, least_connections,
   * p2c_ewma, least_load, weighted, consistent_hash or consistent_hash_bounded.
   * Default: least_connections */
  const char *strategy;

  /* The client knows only workers that have all of these tags: "KEY=VALUE,KEY=VALUE". Default: all
   * workers that the director has for get_worker, at most 1,024 */
  const char *tags;

  /* The name that the certificates of workers must be valid for. Default: the client's option
   * server_name, or else "localhost", which the members of a cluster check among themselves */
  const char *worker_name;

  rpcnet_changed *changed;
  void *user; /* for `changed` */
};

/* Makes a client for the cluster of these directors, as rpcnet_client_open does for a server. It
 * asks one director, which it chooses and changes as "Several directors" in rpcnet/client.h says.
 * Both options may be NULL. End it with rpcnet_client_close. */
struct rpcnet_client *rpcnet_cluster_open(const char *directors,
                                          const struct rpcnet_client_options *options,
                                          const struct rpcnet_cluster_options *cluster_options);

/* ---- calls ---- */

/* Where a call may go. It is copied. NULL, and a field that is NULL, allow every worker. If no
 * worker fits, the answer is RPCNET_ANSWER_NO_WORKER at once. */
struct rpcnet_choice {
  uint32_t size;      /* write RPCNET_SIZE(object) as the first initialiser */
  const char *tags;   /* only workers with all of these: "KEY=VALUE,KEY=VALUE" */
  const char *worker; /* only the worker with this id */
  /* With consistent_hash: calls with the same key go to the same worker. Default: hash_key in the
   * options of the call; else the method and the parameters */
  const char *key;
};

/* rpcnet_client_call, rpcnet_client_start and rpcnet_stream_open, with a choice. The answer of a
 * call names its worker. */
struct rpcnet_answer *rpcnet_cluster_call_worker(struct rpcnet_client *cl,
                                                 const struct rpcnet_choice *choice,
                                                 const char *method, const void *params, size_t len,
                                                 uint32_t timeout_ms);
uint64_t rpcnet_cluster_start_worker(struct rpcnet_client *cl, const struct rpcnet_choice *choice,
                                     const char *method, const void *params, size_t len,
                                     uint32_t timeout_ms, rpcnet_done *done, void *user);
struct rpcnet_stream *rpcnet_cluster_stream(struct rpcnet_client *cl,
                                            const struct rpcnet_choice *choice, const char *method,
                                            rpcnet_ready *ready, void *user);

/* Calls every worker of the choice, all at the same time. The answer has that of each worker in
 * `each`, sorted by id; rpcnet_answer_free frees them with it. Its own status is RPCNET_ANSWER_OK
 * if all of them are, else RPCNET_ANSWER_ERROR, and its text counts them. With any other status,
 * `each` is empty. Its code is that of the first answer that failed. */
struct rpcnet_answer *rpcnet_cluster_call_all_workers(struct rpcnet_client *cl,
                                                      const struct rpcnet_choice *choice,
                                                      const char *method, const void *params,
                                                      size_t len, uint32_t timeout_ms);
uint64_t rpcnet_cluster_start_all_workers(struct rpcnet_client *cl,
                                          const struct rpcnet_choice *choice, const char *method,
                                          const void *params, size_t len, uint32_t timeout_ms,
                                          rpcnet_done *done, void *user);

/* The same with options, which may be NULL. They have the choice, and apply to each call. */
struct rpcnet_answer *
rpcnet_cluster_call_all_workers_with(struct rpcnet_client *cl, const char *method,
                                     const void *params, size_t len,
                                     const struct rpcnet_call_options *options);
uint64_t rpcnet_cluster_start_all_workers_with(struct rpcnet_client *cl, const char *method,
                                               const void *params, size_t len,
                                               const struct rpcnet_call_options *options,
                                               rpcnet_done *done, void *user);

/* Lists the workers of the choice without calling them: each[i]->worker, sorted by id. The list may
 * be empty. Waits only for the first list of a director. Never returns NULL. */
struct rpcnet_answer *rpcnet_cluster_workers(struct rpcnet_client *cl,
                                             const struct rpcnet_choice *choice,
                                             uint32_t timeout_ms);

/* Asks the director to choose a worker (DirectorRegistry.get_worker). Directors of both kinds can.
 * The result is the text "ADDRESS:PORT"; worker->address is the same with a NUL, for
 * rpcnet_client_open. Works with a client of rpcnet_client_open too. Never returns NULL. */
struct rpcnet_answer *rpcnet_cluster_get_worker(struct rpcnet_client *cl, uint32_t timeout_ms);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
