/* lib/rpc/forward/forward.h: forwards clients' calls to workers, cut-through: bytes are passed on
 * as they arrive, in both directions. Only the blocks of rpcnet/1 (wire/context.h) are rewritten,
 * added or dropped: client and worker may each speak either ALPN name. Sans-IO; one lcore owns each
 * forwarder.
 *
 *   client ==server-role stream==> forwarder ==client-role stream of a pooled connection==> worker
 *          <=====================           <============================================
 *
 * The endpoint, the server whose calls are forwarded and the pool belong to the same lcore. Bytes
 * that a slow reader has not taken stay with the forwarder, and their sender gets no more credit
 * for that stream. So a call keeps at most one stream window in each direction:
 * forward_credit.c. The connection's credit is given back at once, so that
 * no other stream waits. If a worker fails in the middle of a streaming answer, the client gets
 * all bytes that have come, and then a reset.
 *
 * wait/retry.h decides whether a call goes to another worker. If no worker has a free slot, or the
 * method's workers are away for a while, the call waits here (wait/dispatch.h). The owner chooses
 * the workers, through struct rn_forward_ops. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/divert.h"
#include "rpc/flow/drain.h"
#include "rpc/forward/pool.h"
#include "rpc/metering.h"
#include "rpc/server.h"
#include "wait/dispatch.h"

struct rn_forward;

/* The counters of lib/schema/metrics/forward.def. */
struct rn_forward_stats {
#define RN_METRIC(name, kind, unit, help) uint64_t name;
#include "schema/metrics/forward.def"
#undef RN_METRIC
};

#define RN_FORWARD_TRIES_MAX  8u
#define RN_FORWARD_TEXT_BYTES 192u

struct rn_config_route;

/* The settings for the calls of a route. Owned by the caller; stays in place while calls > 0.
 * hedge_ns and the content of *cfg may change at any time. */
struct rn_forward_route {
  /* The route's configuration; stays in place as long as the route. The forwarder uses:
   *   idempotent       a call may be made again although a worker may have started on it. The value
   *                    at the start of the call counts
   *   max_per_worker   rn_dispatch_job.most
   *   timeout_ns       the longest time in which nothing moves: forward_time.c says what counts
   *   try_timeout_ns   idempotent: another worker is tried if no byte of an answer has come this
   *                    long after the last byte of the request */
  const struct rn_config_route *cfg;
  uint8_t tries; /* 1: no call runs twice, whatever cfg says. Else wait/retry.h has the limits */
  /* Hedge, if idempotent: after this time a second worker is tried in parallel; 0: never. */
  uint64_t hedge_ns;
  /* Limit of calls in progress per client connection (rn_quic_conn_idx). Calls above it are
   * answered with an error. A unary call counts from its last byte. NULL: no limit. */
  struct rn_share *in_flight;
  /* Counts the route's calls: each under its method if that has a meter, else under meter_idx. May
   * be NULL. */
  struct rn_metering *metering;
  uint16_t meter_idx;
  bool has_many;   /* the route's pattern fits more than one method */
  bool wants_load; /* workers are asked for load reports */
  bool is_pinned;  /* its strategy has one worker for each call */
  uint32_t counts; /* rn_dispatch_job.counts: differs between routes */
  void *user;      /* the owner's */
  uint32_t calls;  /* being forwarded; written by the forwarder; 0 at first */
};

/* The call for which a worker is to be chosen. */
struct rn_forward_question {
  const struct rn_forward_route *route;
  const struct rn_quic_stream *client;
  /* The call's first bytes, from which a hash key may be made: the method and what came with it.
   * NULL if they are not kept. */
  const uint8_t *head;
  size_t head_bytes;
  const struct rn_context *context; /* NULL if it is not kept */
  uint64_t *memo;                   /* the owner's, for all questions about this call; 0 at first */
  enum rn_handler_kind kind;
  const char *method; /* not NUL-terminated; NULL if it is not kept */
  uint16_t method_bytes;
  const uint64_t *tried; /* keys of the workers that must not be chosen again */
  uint32_t tried_count;
  bool is_first;                     /* no worker was chosen for the call before */
  struct rn_dispatch_choice *choice; /* as in rn_dispatch_ops.pick; NULL: any worker will do */
  uint8_t watched;                   /* the number that rn_forward_ops.watch gave the call, or 0 */
};

/* How a try ended, for the worker's statistics. */
enum rn_forward_outcome {
  RN_FORWARD_ANSWERED,
  RN_FORWARD_UNREACHED,   /* no connection */
  RN_FORWARD_BROKEN,      /* a whole unary request was reset, or the connection was lost */
  RN_FORWARD_LATE,        /* try_timeout_ns, timeout_ns or the caller's deadline */
  RN_FORWARD_TURNED_BACK, /* the worker had no place */
  RN_FORWARD_RECALLED,    /* by rn_forward_recall, before the worker had the whole request */
  /* Says nothing about the worker. The client gave up, never finished its request or did not read
   * the answer. Or a streaming call was reset, another worker was faster, or we had no room. */
  RN_FORWARD_DROPPED,
};

/* Durations of an answered call, in ns, by the time of the endpoint's wheel. */
struct rn_forward_times {
  enum rn_handler_kind kind;
  uint32_t worker;
  uint8_t watched; /* as in struct rn_forward_question */
  bool is_error;   /* the answer is an error text, or its last item is a failed one */
  /* From the call's first bytes until a stream to the answering worker was open; includes earlier
   * tries. */
  uint64_t connect_ns;
  uint64_t worker_ns; /* from then until the first byte of the answer */
  uint64_t answer_ns; /* from then until the answer's end was passed on */
  uint64_t asked_ns;  /* from the request's last byte until the answer's end was passed on */
};

/* What a worker has answered: a result, the first good item of a stream, its end, or an error. */
struct rn_forward_reply {
  enum rpcnet_code code;
  bool goes_on; /* it is the first item */
  /* An error that a handler chose as its answer, such as NOT_FOUND, or the end of the caller's own
   * time. It is not the worker's fault. */
  bool is_answer;
  bool lacks;          /* the node says that it lacks the method; there may be no text */
  bool refuses_schema; /* the worker has the method, in another version: wire/schema.h */
  /* Of an error; cut at RN_FORWARD_TEXT_BYTES. A stream that has failed has none over h3. */
  const char *text;
  size_t text_bytes;
};

struct rn_forward_ops {
  /* Returns the route of a method, or NULL: the call is not forwarded. As in struct
   * rn_rpc_diversion. */
  struct rn_forward_route *(*route)(void *ctx, enum rn_handler_kind kind, const char *name,
                                    size_t len);
  /* Chooses a worker. RN_OK with the worker and its address, or an error: there is none. */
  int (*pick)(void *ctx, const struct rn_forward_question *q, uint32_t *worker,
              struct rn_addr *addr);
  /* Whether only draining workers serve q's method. This and `pick_leaver` may be NULL if the owner
   * never calls rn_forward_try_leavers. */
  bool (*has_leaver)(void *ctx, const struct rn_forward_question *q);
  /* As `pick`, among those workers. RN_ERR_NOENT: `has_leaver` is false. RN_ERR_AGAIN: the call has
   * to wait for a connection, or for max_per_worker. */
  int (*pick_leaver)(void *ctx, const struct rn_forward_question *q, uint32_t *worker,
                     struct rn_addr *addr);
  /* When a worker last stopped serving q's method; 0: not lately. May be NULL. */
  uint64_t (*gone_ns)(void *ctx, const struct rn_forward_question *q);
  /* Whether any worker that takes calls may have q's method, answering or not. May be NULL. */
  bool (*is_offered)(void *ctx, const struct rn_forward_question *q);
  /* Whether a worker other than the one at `except` answers, and may have q's method. */
  bool (*has_worker)(void *ctx, const struct rn_forward_question *q, const struct rn_addr *except);
  /* The key that `pick` gives to rn_dispatch_may for this worker, before `ended`. */
  uint64_t (*key_of)(void *ctx, uint32_t worker);
  /* The worker's answer is about to be read. May be NULL. */
  void (*prefetch)(void *ctx, uint32_t worker);
  /* A call has got a place after this time. May be NULL. */
  void (*waited)(void *ctx, uint64_t ns);
  /* A pinned call has waited in vain since then, for the worker just picked. Takes the place of
   * `ended`. May be NULL. */
  void (*starved)(void *ctx, uint32_t worker, uint64_t since_ns);
  /* Called once for each worker that `pick` has chosen. latency_ns: from the
   * stream's opening to the first byte of the answer; 0: none came. */
  void (*ended)(void *ctx, uint32_t worker, enum rn_forward_outcome how, uint64_t latency_ns);
  /* Whether another worker may be tried because the first one, which was reached, failed or is
   * slow. Returning true uses up retry budget. */
  bool (*may_retry)(void *ctx, struct rn_forward_route *route);
  /* Tells what a worker answers, before `ended`. Returns true if the worker lacks the
   * method. May be NULL. */
  bool (*replied)(void *ctx, uint32_t worker, const struct rn_forward_reply *r);
  /* Whether the worker has turned out to fail the call's method since it was picked. sure: a
   * suspicion is not enough. May be NULL if the owner never calls rn_forward_recall. */
  bool (*regrets)(void *ctx, uint32_t worker, bool sure);
  /* Tells a worker's load report, before `ended`. May be NULL. */
  void (*reported)(void *ctx, uint32_t worker, uint32_t open_calls, uint64_t latency_ns);
  /* The end of an answer was passed on. May be NULL. */
  void (*answered)(void *ctx, const struct rn_forward_times *t);
  /* Returns the observer for a call that begins now; NULL: nobody follows it. The observer's
   * answered_late is not used. May be NULL. */
  const struct rn_rpc_watch *(*watch)(void *ctx);
};

struct rn_forward_limits {
  uint32_t calls;   /* being forwarded at a time, 1..16,777,216 */
  uint32_t buffers; /* of RN_FORWARD_BUFFER_BYTES each, for kept bytes, 16..16,777,216 */
  uint32_t waits;   /* calls that wait for a connection to a worker: rn_pool_config.waiters; >= 1 */
  uint32_t queued;  /* calls that wait for a place; 0: as `calls` */
  /* The endpoint's rn_quic_limits.conns: each connection has its share of all four. */
  uint32_t conns;
};
#define RN_FORWARD_BUFFER_BYTES 4096u

struct rn_forward_config {
  uint32_t replay_bytes; /* of a request, kept for a retry; a longer request is not retried */
  bool learns_marks; /* by wait/marks.h. Else only calls that have a trait are passed on with it */
};

struct rn_forward_params {
  struct rn_forward_limits limits;
  struct rn_forward_config config;
  struct rn_quic *quic; /* must outlive the forwarder, as must the pool and the server */
  struct rn_pool *pool;
  struct rn_rpc_server *server; /* its hooks learn how calls end */
  struct rn_slots_params slots; /* as in struct rn_dispatch_params */
  struct rn_boards boards;      /* the same */
  uint64_t seed;                /* the same */
  const uint64_t *grace_ns;     /* the same */
  /* Random, because clients choose the names of methods. Lcores with boards have the same one. */
  uint8_t hash_key[16];
  const struct rn_forward_ops *ops;
  void *ctx; /* first argument of every function in ops */
};

/* Bytes needed, 64-byte aligned; 0 if a limit is out of range. */
size_t rn_forward_footprint(const struct rn_forward_limits *lim);
/* Formats mem, which stays the caller's. RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_forward_init(void *mem, const struct rn_forward_params *p, struct rn_forward **out);
/* For rn_rpc_server_divert. */
const struct rn_rpc_diversion *rn_forward_diversion(const struct rn_forward *f);

/* For rn_rpc_server_add_holder. */
struct rn_drain_holder rn_forward_holder(struct rn_forward *f);

/* The routes have changed. Calls that wait for a place go on with the present ones. */
void rn_forward_reroute(struct rn_forward *f);

/* The workers, or their methods, have changed. */
void rn_forward_changed(struct rn_forward *f);

/* rn_forward_ops.regrets may have become true. With the next timers, such calls go to another
 * worker if their request has not left yet. It may be called from within the ops. */
void rn_forward_recall(struct rn_forward *f);

/* rn_forward_ops.pick_leaver may have a worker for calls that wait, from now until then. */
void rn_forward_try_leavers(struct rn_forward *f, uint64_t until_ns);

/* From now on, calls that would wait go back to clients that can send them elsewhere. */
void rn_forward_drain(struct rn_forward *f);

/* For its counters. */
struct rn_dispatch *rn_forward_dispatch(struct rn_forward *f);

/* rn_slab_tidy, for the buffers. */
void rn_forward_tidy(struct rn_forward *f, void (*give_back)(void *mem, size_t n));
/* The counters so far; the pointer stays valid. */
const struct rn_forward_stats *rn_forward_stats(const struct rn_forward *f);
/* For tests: from now on, refuses every n-th call object (or buffer) as if the limit were reached;
 * 0: none. Returns how many were refused since the last call. Only in builds with RN_REFUSALS, see
 * util/refuse.h. */
uint64_t rn_forward_fail_calls(struct rn_forward *f, uint32_t n);
uint64_t rn_forward_fail_buffers(struct rn_forward *f, uint32_t n);
/* Checks all invariants, for simulations and fuzzers: slow. RN_OK or RN_ERR_STATE. */
int rn_forward_check(const struct rn_forward *f);
