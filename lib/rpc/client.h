/* lib/rpc/client.h: the client side of RPC over the streams of lib/quic. Sans-IO; one thread owns
 * each client.
 *
 * The owner of the endpoint passes stream events of client-role connections on to the functions
 * below.
 *
 * On a connection with the ALPN name rpcnet/1, each call begins with a context, and each answer
 * with a status (wire/context.h). On other connections, a call goes without its context. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "wire/context.h"

struct rn_claim;
struct rn_post;
struct rn_rpc_client;
struct rn_rpc_client_call; /* one call; valid until its done callback returns */

/* A user's client: the first window of a stream, and the widest of a stream or connection. */
#define RN_RPC_CLIENT_FIRST_WINDOW (2u << 20)
#define RN_RPC_CLIENT_WINDOW       (16u << 20)

struct rn_rpc_client_limits {
  uint32_t calls;     /* calls outstanding, 1..16,777,216 */
  size_t body_bytes;  /* for answers that span datagrams, >= 64 KiB */
  size_t unary_bytes; /* of these, for large unary ones, which wait for it; 0: half */
  /* Gets the pages of large answers that end while over unary_bytes are in use, and all free pages
   * once a peak is over. May be NULL. Otherwise the wheel must not outlive the client. */
  void (*give_back)(void *pages, size_t bytes);
};

#define RN_RPC_TEXT_BYTES  256
#define RN_RPC_CLOSED_TEXT "Connection error: The connection was closed"

/* How a call ended. err RN_OK: data is the result. Else text is the error text that a published
 * client would give ("Stream error: ...", "Request timeout", ...). All fields are valid only during
 * the callback. */
struct rn_rpc_result {
  /* RN_ERR_REFUSED: the peer answered with an error. Also RN_ERR_TIMEOUT, RN_ERR_CLOSED,
   * RN_ERR_PROTO, RN_ERR_LIMIT, RN_ERR_TOOBIG and RN_ERR_CANCEL. RN_ERR_AGAIN: the call went as
   * early data, which the peer has refused; make it again when the connection is ready. */
  int err;
  const uint8_t *data;
  size_t len;
  const char *text; /* "" without an error; cut to RN_RPC_TEXT_BYTES, its NUL included */
  /* RN_ERR_REFUSED: the peer's own text, UTF-8, whole and without a final NUL. */
  const char *error;
  size_t error_bytes;
  uint64_t id;
  /* RN_OK and RN_ERR_REFUSED: the block of a unary answer, or a stream's trailer. NULL: it is
   * empty, or there is none. A stream that has failed ends with RN_OK, and has its code here. */
  const struct rn_status *status;
  const char *cause; /* RN_ERR_CLOSED: what the code of the peer's reset says; NULL: nothing */
};

typedef void (*rn_rpc_done)(void *user, struct rn_rpc_client_call *call,
                            const struct rn_rpc_result *r);

struct rn_rpc_stream_events {
  void (*item)(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len);
  /* rn_rpc_client_send may succeed again. May be NULL. */
  void (*writable)(void *user, struct rn_rpc_client_call *call);
  /* The peer's end marker (err RN_OK), or what went wrong. Last event: every item that has arrived
   * whole comes before it. */
  rn_rpc_done done;
  /* The answer's first block, unless that is empty. It comes before all items. May be NULL. */
  void (*head)(void *user, const struct rn_status *status);
  /* An item that failed. May be NULL: `item` then gets RN_WIRE_FAILED_TEXT. */
  void (*failed)(void *user, struct rn_rpc_client_call *call);
  /* An item of more than RN_QUIC_FIRST_WINDOW bytes has begun to come; 0: it is no longer coming.
   * May be NULL. */
  void (*coming)(void *user, size_t bytes);
};

/* Bytes needed, 64-byte aligned; 0 if a limit is out of range. */
size_t rn_rpc_client_footprint(const struct rn_rpc_client_limits *lim);
/* max_response_bytes: limit of one answer or item, 32..1 GiB. wheel: the endpoint's. RN_OK or
 * RN_ERR_INVAL. Nothing to release. */
int rn_rpc_client_init(void *mem, const struct rn_rpc_client_limits *lim, size_t max_response_bytes,
                       struct rn_wheel *wheel, struct rn_rpc_client **out);
/* Sets another max_response_bytes, also for calls in progress. */
void rn_rpc_client_configure(struct rn_rpc_client *v, size_t max_response_bytes);

/* Starts a unary call. Method and params are copied. timeout_ns 0: no timeout. RN_OK: done is
 * called once. RN_ERR_AGAIN (peer's stream limit), RN_ERR_LIMIT, RN_ERR_STATE (connection neither
 * ready nor early), RN_ERR_INVAL: nothing was sent and done is not called. out may be NULL. */
int rn_rpc_client_call(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                       const void *params, size_t len, uint64_t timeout_ns, rn_rpc_done done,
                       void *user, struct rn_rpc_client_call **out);

/* The same without a copy of large params. They are released exactly once: before this returns if
 * they were copied or there is an error, and otherwise perhaps only after done was called. */
int rn_rpc_client_call_lent(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                            const struct rn_quic_loan *params, uint64_t timeout_ns,
                            rn_rpc_done done, void *user, struct rn_rpc_client_call **out);

/* The same with a context, which is copied; NULL: an empty one. Also RN_ERR_INVAL if the context is
 * too long for a block. */
int rn_rpc_client_call_with(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                            const struct rn_context *context, const struct rn_quic_loan *params,
                            uint64_t timeout_ns, rn_rpc_done done, void *user,
                            struct rn_rpc_client_call **out);

/* The same with params that are copied. */
int rn_rpc_client_call_copied(struct rn_rpc_client *v, struct rn_quic_conn *conn,
                              const char *method, const struct rn_context *context,
                              const void *params, size_t len, uint64_t timeout_ns, rn_rpc_done done,
                              void *user, struct rn_rpc_client_call **out);

/* Starts a streaming call. idle_timeout_ns: longest time between two items; 0: no limit. Errors as
 * above. */
int rn_rpc_client_stream(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                         uint64_t idle_timeout_ns, const struct rn_rpc_stream_events *ev,
                         void *user, struct rn_rpc_client_call **out);
/* The same with a context, as rn_rpc_client_call_with. */
int rn_rpc_client_stream_with(struct rn_rpc_client *v, struct rn_quic_conn *conn,
                              const char *method, const struct rn_context *context,
                              uint64_t idle_timeout_ns, const struct rn_rpc_stream_events *ev,
                              void *user, struct rn_rpc_client_call **out);
/* Sends one item. RN_OK, RN_ERR_AGAIN (writable follows) or RN_ERR_CLOSED. After RN_ERR_AGAIN offer
 * the same item again: a part of it may be queued. RN_ERR_INVAL: the item is too long for a frame,
 * or it is empty, and the call has not sent the field BARE_ITEMS. */
int rn_rpc_client_send(struct rn_rpc_client_call *call, const void *data, size_t len);
/* Sends the end marker: no more items from us. Idempotent. RN_OK or RN_ERR_AGAIN (writable
 * follows). */
int rn_rpc_client_send_end(struct rn_rpc_client_call *call);

/* The ID of the call's stream. Only while the call is not paused. */
int64_t rn_rpc_client_stream_id(const struct rn_rpc_client_call *call);

/* How many bytes of the call the peer has acknowledged; 0 once its stream is closed. */
uint64_t rn_rpc_client_acked(const struct rn_rpc_client_call *call);
/* Whether the server's credit says that the call has a slot. If not, `writable` comes when it gives
 * more. */
bool rn_rpc_client_has_slot(struct rn_rpc_client_call *call);
/* Whether the peer has acknowledged or answered any part of the call. Slow. */
bool rn_rpc_client_is_acknowledged(const struct rn_rpc_client_call *call);
/* Whether a unary call's last byte has not left yet. If it is abandoned now, it has not run. */
bool rn_rpc_client_is_unsent(const struct rn_rpc_client_call *call);
/* False only for a unary call of which no byte has left. Slow. */
bool rn_rpc_client_has_begun(const struct rn_rpc_client_call *call);

/* Streaming: delivers no more items, and no end, until rn_rpc_client_resume. The peer may send one
 * more window and then has to wait. May be called from within `item`. A paused call outlives its
 * stream and its connection, until it is resumed or cancelled. */
void rn_rpc_client_pause(struct rn_rpc_client_call *call);
/* Streaming: how many bytes the peer may send in a pause. */
size_t rn_rpc_client_window(const struct rn_rpc_client_call *call);
/* While paused: tells the peer that the reader is making progress with the items that it has, so
 * that the peer does not give the call up. Call it a few times a second at most. */
void rn_rpc_client_nudge(struct rn_rpc_client_call *call);
/* Delivers what has come meanwhile; the call may be over when this returns. Not from within events
 * of the call. */
void rn_rpc_client_resume(struct rn_rpc_client_call *call);

/* Says whether the rest of an answer or item of this length may come. It must not end a call. */
typedef bool rn_rpc_gate(void *user, size_t bytes);
/* From now on, an answer or item above the first window gets credit only while the gate agrees. */
void rn_rpc_client_gate(struct rn_rpc_client_call *call, rn_rpc_gate *gate);
/* Asks the gates again that have refused. */
void rn_rpc_client_ask_gates(struct rn_rpc_client *v);

/* Cancels the call: sends FIN and STOP_SENDING(0), as a published client does. A streaming call
 * that has not sent its end marker is reset instead, because a server takes FIN for that marker.
 * Calls done with RN_ERR_CANCEL before it returns. */
void rn_rpc_client_cancel(struct rn_rpc_client_call *call);
/* The same for a call whose time has run out. A server of rpcnet/1 learns that, and counts it. */
void rn_rpc_client_expire(struct rn_rpc_client_call *call);

/* Cancels the call, and resets both directions. Bytes that the peer has not received yet are
 * dropped. */
void rn_rpc_client_abandon(struct rn_rpc_client_call *call);

/* The requests of later calls count against c's share of the send segments (quic.h,
 * rn_quic_stream_paid_by), until they end. c must not end before them. NULL: against none. */
void rn_rpc_client_paid_by(struct rn_rpc_client *v, const struct rn_quic_conn *c);

/* For `claim` and `release` of struct rn_dispatch_ops; they need no client. post->claim is the
 * claim's stream in between, and its grant or its end goes to the post's dispatcher. RN_OK;
 * RN_ERR_AGAIN: there is no stream or buffer now; RN_ERR_PROTO: the worker knows no claims. */
int rn_rpc_claim_open(struct rn_quic_conn *conn, struct rn_post *post,
                      const struct rn_claim *claim);
void rn_rpc_claim_release(struct rn_post *post, bool was_used);

/* For struct rn_quic_stream_events. They find their call through the stream and ignore owner. There
 * is no `stop`: the answer may still come, and it tells what became of the request. */
void rn_rpc_client_stream_data(void *owner, struct rn_quic_stream *s, const uint8_t *data,
                               size_t len, bool fin);
void rn_rpc_client_stream_reset(void *owner, struct rn_quic_stream *s, uint64_t code);
void rn_rpc_client_stream_writable(void *owner, struct rn_quic_stream *s);
void rn_rpc_client_stream_closed(void *owner, struct rn_quic_stream *s);

uint32_t rn_rpc_client_calls(const struct rn_rpc_client *v); /* outstanding */
/* How often a limit was hit. */
uint64_t rn_rpc_client_call_limit(const struct rn_rpc_client *v); /* calls not started */
/* Answers for which there was no memory. */
uint64_t rn_rpc_client_body_limit(const struct rn_rpc_client *v);
/* Times that a stream's window stayed smaller than its reader needs. The streams share an eighth of
 * body_bytes for their growth. */
uint64_t rn_rpc_client_window_limit(const struct rn_rpc_client *v);
/* For tests: from now on, refuses every n-th call object (or body) as if the limit were reached;
 * 0: none. Returns how many were refused since the last call. Only in builds with RN_REFUSALS, see
 * util/refuse.h. */
uint64_t rn_rpc_client_fail_calls(struct rn_rpc_client *v, uint32_t n);
uint64_t rn_rpc_client_fail_bodies(struct rn_rpc_client *v, uint32_t n);
/* Checks all invariants, for simulations and fuzzers: slow. RN_OK or RN_ERR_STATE. */
int rn_rpc_client_check(const struct rn_rpc_client *v);
