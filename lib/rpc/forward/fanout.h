/* lib/rpc/forward/fanout.h: sends a client's call to all workers of a route together, and returns
 * all answers as one. Sans-IO; one lcore owns each fan-out.
 *
 *   client ==unary call==> server ==handler==> fan-out ==one unary call each==> worker, worker, ...
 *          <==Vec<(String, Result<Vec<u8>, String>)>==      <==result, error or no answer in time==
 *
 * The client's answer holds the id and the result of each worker, in the order in which the owner
 * lists the workers. If a worker gave no result, its entry is an error with the text that a
 * published client would give (docs/reference/protocol.md, "A call to every worker"). The endpoint,
 * the server and the pool belong to the same lcore. The pool's connections must serve only this
 * fan-out. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/forward/pool.h"
#include "rpc/server.h"

struct rn_fanout;

/* The counters of lib/schema/metrics/call_all.def. */
struct rn_fanout_stats {
#define RN_METRIC(name, kind, unit, help) uint64_t name;
#include "schema/metrics/call_all.def"
#undef RN_METRIC
};

struct rn_config_route;

/* The settings for the calls of one method. Owned by the caller; stays in place while it serves
 * calls, or has calls in progress. The content of *cfg may change at any time. */
struct rn_fanout_route {
  /* The route's configuration; stays in place as long as the route. Its timeout_ns counts from the
   * request's last byte to the end of a worker's answer. */
  const struct rn_config_route *cfg;
  /* Limit of calls in progress per client connection. Calls above it are answered with an error.
   * NULL: no limit. */
  struct rn_share *in_flight;
  struct rn_fanout *fanout; /* set by the fan-out, as is handler */
  struct rn_handler handler;
};

#define RN_FANOUT_ID_MAX 255u

struct rn_fanout_worker {
  const char *id; /* UTF-8, 0..RN_FANOUT_ID_MAX bytes, not terminated */
  size_t id_bytes;
  struct rn_addr addr;
};

struct rn_fanout_ops {
  /* How many workers the route has now. */
  uint32_t (*count)(void *ctx, const struct rn_fanout_route *r);
  /* Whether a call should wait for a worker, while the route has none. May be NULL: never. */
  bool (*awaits)(void *ctx, const struct rn_fanout_route *r);
  /* The n-th worker, from 0; called right after count. out->id must stay valid until the next
   * call. */
  void (*worker)(void *ctx, const struct rn_fanout_route *r, uint32_t n,
                 struct rn_fanout_worker *out);
  /* Gets the encoded answers, and has to answer c. NULL: they are the answer. */
  void (*answer)(void *ctx, struct rn_call *c, const uint8_t *all, size_t len);
};

struct rn_fanout_limits {
  uint32_t calls; /* client calls at a time, 1..65,536 */
  uint32_t asks;  /* requests to workers at a time, for all client calls together, 1..1,048,576 */
  size_t answer_bytes; /* most that rn_fanout_configure can allow, 1 KiB..1 GiB */
  /* Memory for workers' answers, >= 64 KiB. The same amount again holds incomplete answers. */
  size_t body_bytes;
  /* The endpoint's rn_quic_limits.conns: each connection has its share of calls, asks and
   * body_bytes. */
  uint32_t conns;
};

struct rn_fanout_params {
  struct rn_fanout_limits limits;
  struct rn_quic *quic; /* must outlive the fan-out, as must the pool */
  struct rn_pool *pool;
  const struct rn_fanout_ops *ops;
  void *ctx; /* first argument of every function in ops */
};

/* Bytes needed, 64-byte aligned; 0 if a limit is out of range. Most of them are touched only when
 * used. */
size_t rn_fanout_footprint(const struct rn_fanout_limits *lim);
/* Formats mem, which stays the caller's. RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_fanout_init(void *mem, const struct rn_fanout_params *p, struct rn_fanout **out);
/* Sets the limit of the whole answer to a client, 1 KiB..limits.answer_bytes. At first it is
 * limits.answer_bytes. It applies to the workers' answers that come from now on. */
void rn_fanout_configure(struct rn_fanout *f, size_t answer_bytes);

/* From now on r serves the unary calls of method, in place of any earlier handler. method is kept,
 * not copied. Returns what rn_rpc_server_replace returns. To end this, remove &r->handler from
 * v. */
int rn_fanout_serve(struct rn_fanout *f, struct rn_rpc_server *v, const char *method,
                    struct rn_fanout_route *r);

/* The fan-out has no timers of its own: it uses those of the server's calls and of the pool. */

/* The counters so far; the pointer stays valid. */
const struct rn_fanout_stats *rn_fanout_stats(struct rn_fanout *f);
/* For tests: from now on, refuses every n-th call object (or ask, or body) as if the limit were
 * reached; 0: none. Returns how many were refused since the last call. Only in builds with
 * RN_REFUSALS, see util/refuse.h. */
uint64_t rn_fanout_fail_calls(struct rn_fanout *f, uint32_t n);
uint64_t rn_fanout_fail_asks(struct rn_fanout *f, uint32_t n);
uint64_t rn_fanout_fail_bodies(struct rn_fanout *f, uint32_t n);
/* Checks all invariants, for simulations and fuzzers: slow. RN_OK or RN_ERR_STATE. */
int rn_fanout_check(const struct rn_fanout *f);
