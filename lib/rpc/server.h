/* lib/rpc/server.h: the server side of RPC over the streams of lib/quic. Sans-IO; one lcore owns
 * each server.
 *
 * The owner of the endpoint gives the stream events of server-role connections to the functions
 * below. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "rpc/divert.h"
#include "rpc/handler.h"
#include "rpc/metering.h"
#include "rpc/stats.h"
#include "util/identity.h"
#include "wait/last_resort.h"

struct rn_config_access;
struct rn_config_method;
struct rn_rpc_server;

struct rn_rpc_server_limits {
  /* Call objects: incomplete requests, unanswered calls and streaming calls; 1..16,777,216. */
  uint32_t calls;
  size_t body_bytes; /* for requests that span datagrams and for large answers; >= 64 KiB */
  uint32_t methods;  /* 1..4,096 */
  /* The endpoint's rn_quic_limits.conns: each connection has its share of calls and body_bytes. */
  uint32_t conns;
};

struct rn_rpc_server_config {
  size_t max_request_bytes; /* the params of a unary request, 32..1 GiB */
  size_t max_item_bytes;    /* one streaming item, 1..1 GiB */
  /* From the first byte to the last, and from the last byte to the answer; 0: no limit.
   * It may be RN_CONFIG_AUTO_NS. */
  uint64_t request_timeout_ns;
  size_t max_response_bytes; /* a unary call's result; 0: no limit */
  /* How long a peer may be silent before the end of its stream; 0: no limit. */
  uint64_t stream_item_timeout_ns;
  uint64_t max_deadline_ns; /* what auto gives a call with a deadline; 0: no limit */
  uint64_t min_bytes_per_s; /* rpc.min_rate; 0: no caller is slow or stalled */
  bool min_rate_is_auto;    /* the rate ends no call that has begun: flow/slow.c */
};

/* The longest SWIM message in bytes; a longer one is refused. */
#define RN_RPC_GOSSIP_MAX 8192u

/* How a call ended, once its request was complete, or its stream was open. */
enum rn_rpc_outcome {
  RN_RPC_RESULT,
  RN_RPC_ERROR,      /* an error text was queued */
  RN_RPC_UNANSWERED, /* nothing could be queued */
  RN_RPC_CANCELLED,  /* the peer gave up or is gone */
};

/* A call whose handler is about to run, or that is about to be forwarded. */
struct rn_rpc_begun {
  enum rn_handler_kind kind;
  bool forwarded;
  const struct rn_quic_stream *s;
  const char *method; /* as received: not NUL-terminated; there may be no such method */
  size_t method_bytes;
  size_t params_bytes;
};

/* Observes calls; must not act on them. */
struct rn_rpc_watch {
  /* A unary call was answered at a later time (now_ns) than since_ns, when its last byte came.
   * Calls answered at the same now_ns are only counted, see rn_rpc_server_metering. */
  void (*answered_late)(void *ctx, uint64_t since_ns);
  /* Called while the server is armed. Returns 0: not of interest; else a number that is passed to
   * `ended`. */
  uint8_t (*begun)(void *ctx, const struct rn_rpc_begun *b);
  /* bytes: of the result or the error text; 0 for a streaming call. */
  void (*ended)(void *ctx, uint8_t number, enum rn_rpc_outcome how, size_t bytes);
  void *ctx;
};

/* Bytes needed, 64-byte aligned; 0 if a limit is out of range. */
size_t rn_rpc_server_footprint(const struct rn_rpc_server_limits *lim);
/* Formats mem, which stays the caller's. wheel: that of the endpoint. RN_OK or RN_ERR_INVAL.
 * Nothing to release. */
int rn_rpc_server_init(void *mem, const struct rn_rpc_server_limits *lim,
                       const struct rn_rpc_server_config *cfg, struct rn_wheel *wheel,
                       struct rn_rpc_server **out);
/* When calls or body_bytes run short, ends those connections of q that hold most of them. Without
 * this, no connection is ended. */
void rn_rpc_server_on(struct rn_rpc_server *v, struct rn_quic *q);
/* rn_buddy_tidy, for the memory of requests. */
void rn_rpc_server_tidy(struct rn_rpc_server *v, uint64_t now_ns,
                        void (*give_back)(void *mem, size_t n));
/* New values hold for requests that come later. RN_OK or RN_ERR_INVAL. */
int rn_rpc_server_configure(struct rn_rpc_server *v, const struct rn_rpc_server_config *cfg);
/* Sets who may call what (access.h), for new calls. The rules are kept, not copied: call this again
 * when they have changed. */
void rn_rpc_server_access(struct rn_rpc_server *v, const struct rn_config_access *rules,
                          uint32_t count);
/* Sets the peers whose word on a call's caller is believed. The patterns (util/identity.h) are
 * kept, not copied: call this again when they have changed. */
void rn_rpc_server_trust(struct rn_rpc_server *v, const char (*patterns)[RN_IDENTITY_TEXT_BYTES],
                         uint32_t count);
/* Whether the `clients` of a rule may also match the caller that such a peer names, and match the
 * calls that it makes for itself. False at first. */
void rn_rpc_server_access_by_caller(struct rn_rpc_server *v, bool by_caller);
/* Sets which methods may run on early data, besides those whose handler says so: the entries with
 * `early`. The list is kept, not copied: call this again when it has changed. */
void rn_rpc_server_early(struct rn_rpc_server *v, const struct rn_config_method *methods,
                         uint32_t count);
/* Sets the handler of SWIM messages, which come on the same port (docs/reference/protocol.md,
 * "Gossip"). h, of kind RN_HANDLER_GOSSIP, is kept, not copied. Its calls have no deadline except
 * those that it sets itself. NULL: SWIM messages are answered with FIN, as by a node without a
 * cluster. */
void rn_rpc_server_on_gossip(struct rn_rpc_server *v, const struct rn_handler *h);

/* Sets the diversion, which may take calls from the server from now on. d is kept, not copied;
 * NULL: none. */
void rn_rpc_server_divert(struct rn_rpc_server *v, const struct rn_rpc_diversion *d);

/* Adds a method; h is kept, not copied. RN_OK, RN_ERR_EXIST, RN_ERR_LIMIT, or RN_ERR_INVAL for an
 * unusable name. */
int rn_rpc_server_add(struct rn_rpc_server *v, const struct rn_handler *h);

/* As add, but replaces a handler of the same name and kind, if there is one, until h is removed.
 * The method's limits stay. */
int rn_rpc_server_replace(struct rn_rpc_server *v, const struct rn_handler *h);

/* Removes h for new calls. Its calls in progress go on, so its memory must stay until the last of
 * them has ended. Not from within a handler. RN_OK or RN_ERR_NOENT. */
int rn_rpc_server_remove(struct rn_rpc_server *v, const struct rn_handler *h);

/* Sets limits for one method, in place of the configured ones; 0: the configured one.
 * max_request_bytes counts the params. RN_OK, or RN_ERR_NOENT when no handler has that name. */
int rn_rpc_server_limit(struct rn_rpc_server *v, const char *method, uint64_t request_timeout_ns,
                        size_t max_request_bytes);

/* From now on new calls get an error instead of their handler. Calls in progress go on, and so does
 * gossip. Cannot be undone. */
void rn_rpc_server_drain(struct rn_rpc_server *v);

/* Sets the pointer that rn_call_server_user returns; NULL at first. Handlers find their owner's
 * state through it. */
void rn_rpc_server_set_user(struct rn_rpc_server *v, const void *user);

/* Sets the observer; w is kept, not copied; NULL: none. w->begun is called only for calls that
 * begin while the server is armed. */
void rn_rpc_server_watch(struct rn_rpc_server *v, const struct rn_rpc_watch *w);
void rn_rpc_server_arm(struct rn_rpc_server *v, bool armed);

/* Sets the hooks; h is kept, not copied; NULL: none. */
void rn_rpc_server_hooks(struct rn_rpc_server *v, const struct rn_rpc_hooks *h);
const struct rn_rpc_hooks *rn_rpc_server_hooks_of(const struct rn_rpc_server *v);
/* Whether the method has a handler here, or a worker has shown that it has it (rpc/metering.h). */
bool rn_rpc_server_knows(const struct rn_rpc_server *v, const char *method, size_t len);

/* One server's part of the node's load. That server writes it, and all of them read it. */
struct rn_rpc_load {
  _Alignas(64) _Atomic uint32_t calls; /* that have outlasted their first event */
  struct rn_horizon_cell horizons[2];  /* while a drain is announced; during the drain */
};
/* Lets the load in answers be that of all servers in all[0..count), which is zeroed and stays the
 * caller's. Without this it is that of v alone. */
void rn_rpc_server_share_load(struct rn_rpc_server *v, struct rn_rpc_load *all, uint32_t count,
                              uint32_t own_idx);

/* Counts the calls of each method in table, which is zeroed and stays the caller's. Call it before
 * the first method is added. Without it, all calls count in one meter that nobody sees. */
void rn_rpc_server_meter(struct rn_rpc_server *v, struct rn_meters *table);
/* The server's meters. After each turn the owner gives the turn's time to rn_metering_sent. */
struct rn_metering *rn_rpc_server_metering(struct rn_rpc_server *v);
/* Call this when a handler's is_absent has changed. If meters are short, such methods give theirs
 * to those that are served. */
void rn_rpc_server_share_meters(struct rn_rpc_server *v);

/* Stream events, as in struct rn_quic_stream_events. `early` and `data` need the server. The others
 * find their call through the stream and ignore owner, so any table of events can name them. */
int rn_rpc_server_stream_open(void *owner, struct rn_quic_stream *s);
/* True for the start of a unary call of an early method that has no access rule, and is not
 * diverted. The method's name has to be complete, and the context must not name a caller. */
bool rn_rpc_server_stream_early(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                                const uint8_t *data, size_t len);
void rn_rpc_server_stream_data(struct rn_rpc_server *v, struct rn_quic_stream *s,
                               const uint8_t *data, size_t len, bool fin);
void rn_rpc_server_stream_reset(void *owner, struct rn_quic_stream *s, uint64_t code);
void rn_rpc_server_stream_stop(void *owner, struct rn_quic_stream *s);
void rn_rpc_server_stream_writable(void *owner, struct rn_quic_stream *s);
void rn_rpc_server_stream_closed(void *owner, struct rn_quic_stream *s);

/* The counters so far; the pointer stays valid. */
const struct rn_rpc_stats *rn_rpc_server_stats(const struct rn_rpc_server *v);
/* For tests: from now on, refuses every n-th call object (or body) as if the limit were reached;
 * 0: none. Returns how many were refused since the last call. Only in builds with RN_REFUSALS, see
 * util/refuse.h. */
uint64_t rn_rpc_server_fail_calls(struct rn_rpc_server *v, uint32_t n);
uint64_t rn_rpc_server_fail_bodies(struct rn_rpc_server *v, uint32_t n);
/* Checks all invariants, for simulations and fuzzers: slow. RN_OK or RN_ERR_STATE. */
int rn_rpc_server_check(const struct rn_rpc_server *v);

/* rn_rpc_server_config.max_deadline_ns, which holds for forwarded calls too. */
uint64_t rn_rpc_server_max_deadline_ns(const struct rn_rpc_server *v);
