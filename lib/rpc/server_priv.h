/* lib/rpc/server_priv.h: declarations for the files of the server only.
 *
 *   server.c     memory, methods, stream events -> calls
 *   access.h     who may call what
 *   arrival.c    the context of a call, its caller, the hooks
 *   request.c    bytes -> complete request, unary dispatch
 *   small.c      the usual course of a small call, in fewer steps
 *   streaming.c  frames -> items
 *   gate.c       calls that wait for a place, and claims
 *   timers.c     timeouts, deadlines and cancellation
 *   reply.c      a handler's answers -> bytes
 *   status.c     the blocks of an answer
 *   pieces.c     the same for answers that come in pieces
 *   flow/        credit, and waiting for memory
 *   body.c       memory for requests and answers that do not fit one datagram */
#pragma once
#include "rpc/flow/drain.h"
#include "rpc/access.h"
#include "rpc/deadline.h"
#include "rpc/flow/flow.h"
#include "rpc/flow/reset.h"
#include "rpc/methods.h"
#include "rpc/server.h"
#include "util/buddy.h"
#include "util/layout.h"
#include "util/list.h"
#include "util/share.h"
#include "util/slab.h"
#include "util/wheel.h"
#include "wire/rpc.h"

#include <string.h>

#define UNARY_NAME_AT 16u /* after the id and the name's length */

/* A call from its first byte to its answer:
 *
 *   READING --unary request complete--> RUNNING --answer--> DONE
 *      |  \--streaming method-> STREAMING --our end, cancel--^
 *      +--refused--------------------------------------------+
 *
 * DONE lasts until the functions at work on the call have returned. */
enum call_state { CALL_READING, CALL_RUNNING, CALL_STREAMING, CALL_DONE, CALL_STATE_COUNT };
enum call_event { CALL_EV_REQUEST, CALL_EV_STREAM, CALL_EV_DONE, CALL_EV_COUNT };

/* Each of the following is one aspect of a call, and begins with its first value. */

enum call_context {
  CONTEXT_EMPTY,
  CONTEXT_AWAITED,  /* over rpcnet/1, until its block is complete */
  CONTEXT_BORROWED, /* `context` is valid, but points into the bytes of this event */
  CONTEXT_KEPT,
};

enum call_turn {
  TURN_AT_ONCE,
  TURN_AWAITED, /* it has no slot: its stream gets no credit, and its peer is not timed */
  TURN_OVER,    /* it has waited, as `wait` says */
};

/* Whether a call that has begun is in its meter. */
enum call_count { COUNT_DONE, COUNT_DUE, COUNT_NEVER /* it was turned back while that was due */ };

/* The first block of the answer. */
enum call_head { FIRST_BLOCK_EMPTY, FIRST_BLOCK_FILLED, FIRST_BLOCK_SENT };

/* The two directions of a streaming call. */
enum call_input {
  INPUT_OPEN,
  INPUT_FIN,   /* all bytes have come, but the handler has not taken them */
  INPUT_ENDED, /* the handler was told of the end marker or FIN */
};
enum call_output {
  OUTPUT_OPEN,
  OUTPUT_FULL,   /* an item was refused; the handler gets no further item until writable */
  OUTPUT_ENDING, /* the call is over for its handler; `answer` holds the last bytes */
};

/* Bytes gathered over several datagrams. Freed by body_free, or by the stream once it was queued by
 * reference. */
struct body {
  struct rn_rpc_server *v;
  size_t len, cap; /* of bytes */
  /* Of a request: bytes of items that were delivered. Of an answer: all but the item that is not
   * complete. */
  size_t used;
  size_t left;     /* of an answer: bytes that are missing */
  uint32_t holder; /* in the share of its use */
  uint16_t use;    /* enum body_use */
  uint16_t bucket; /* USE_WAITING: in room.waiting_bytes */
  uint8_t bytes[];
};

struct rn_call {
  /* The fields above begun_ns are zero at first. */
  uint8_t state;        /* enum call_state; written by call_set_state only */
  uint8_t watched;      /* rn_rpc_watch.begun's number for it, or 0 */
  uint16_t meter_idx;   /* from RUNNING or STREAMING on; not for gossip */
  uint8_t outcome;      /* streaming: enum rn_rpc_outcome */
  uint8_t code;         /* enum rpcnet_code: how it has ended */
  uint8_t context_is;   /* enum call_context */
  uint8_t turn;         /* enum call_turn */
  uint8_t count;        /* enum call_count */
  uint8_t head;         /* enum call_head */
  uint8_t input;        /* enum call_input */
  uint8_t output;       /* enum call_output */
  bool blocks;          /* its ALPN name is rpcnet/1 */
  bool gated;           /* its handler has seen it in `admit`, but not in `request` or `open` */
  bool lasts : 1;       /* it has outlasted an event: `expiry` is initialised */
  bool end_told : 1;    /* to the hooks */
  bool has_run : 1;     /* rn_call_has_run */
  bool held : 1;        /* rn_call_hold keeps the params */
  bool busy : 1;        /* between server_enter and leave: DONE does not free it yet */
  bool paused : 1;      /* streaming: the handler refused an item; no more until rn_call_resume */
  bool short_name : 1;  /* reading: its few bytes name a streaming method that nobody serves */
  bool is_large : 1;    /* in rn_rpc_server.large */
  bool is_small : 1;    /* small.c has started it */
  bool has_flow : 1;    /* `flow` is initialised */
  bool unwanted : 1;    /* it was refused before its last byte: its stream gets no more credit */
  bool is_excepted : 1; /* from the drain */
  bool bare_items : 1;  /* streaming: the caller has sent that field */
  const struct rn_handler *h;
  struct body *body;   /* bytes that have come and were not used up */
  struct body *answer; /* an answer in pieces, or one that waits for the peer */
  const uint8_t *params;
  size_t params_bytes;
  size_t need;           /* parse again only with this many bytes */
  size_t uncredited;     /* received bytes for which the connection got no credit yet */
  uint64_t received;     /* bytes that call_credit has seen */
  struct body *block;    /* the bytes that `context` points into, unless it borrows them */
  struct body *metadata; /* fields for the answer's next block */
  uint64_t deadline_ns;  /* the caller's own; 0: none */
  uint64_t note[2];      /* rn_rpc_arrival.note */
  union {
    struct { /* streaming */
      uint64_t items_rx_bytes, items_tx_bytes;
    };
    struct { /* the method of a call that is refused without a handler */
      const char *name;
      size_t bytes;
    } asked;
    const struct rn_handler *claimed; /* of a claim */
  };
  uint64_t begun_ns; /* when the request was complete */
  union {
    uint64_t id;        /* unary */
    uint64_t nudged_ns; /* streaming: rn_call_nudge */
  };
  struct rn_rpc_server *v;
  struct rn_quic_stream *s;
  uint32_t holder; /* index of the connection in the server's shares */
  struct rn_timer deadline;
  struct rn_timer timer;
  struct rn_list large;
  _Alignas(16) uint8_t scratch[RN_CALL_SCRATCH_BYTES];
  struct rn_timer expiry;    /* at deadline_ns */
  struct rn_context context; /* it has a caller only if that was believed */
  struct rn_waited wait;
  struct call_flow flow;
};

struct rn_rpc_server {
  struct rn_rpc_server_limits lim;
  struct rn_rpc_server_config cfg;
  struct rn_rpc_methods *methods;
  struct rn_slab *calls;
  struct rn_buddy *bodies;
  struct rn_share *call_share, *body_share; /* by connection */
  struct rn_list large;                     /* calls with large requests or items: body.c */
  struct rn_wheel *wheel;                   /* the endpoint's */
  const struct rn_handler *gossip;          /* NULL: FIN */
  const void *user;
  /* The unary method that was called last, and the length of its name; NULL: none. */
  const struct rn_rpc_method *last;
  size_t last_name_bytes;
  uint64_t last_rule; /* for that method, in access */
  const struct rn_rpc_diversion *diversion;
  const struct rn_rpc_watch *watch;
  const struct rn_rpc_hooks *hooks;
  bool armed;      /* only with a watch */
  bool is_leaving; /* it drains, or has announced that: rpc/flow/drain.h */
  struct rn_rpc_stats stats;
  struct rn_rpc_access access;
  const struct rn_config_method *configured; /* rn_rpc_server_early */
  uint32_t configured_count;
  bool access_by_caller;
  const char (*trusted)[RN_IDENTITY_TEXT_BYTES]; /* rn_rpc_server_trust */
  uint32_t trusted_count;
  uint32_t trust_version;               /* even: rn_identity.trust */
  struct rn_rpc_load *loads, *own_load; /* rn_rpc_server_share_load; NULL before */
  uint32_t load_count;
  uint32_t lasting;      /* calls with `lasts` */
  uint32_t others_calls; /* in the other loads, at the time others_ns */
  uint64_t others_ns;
  uint64_t latency_ns; /* moving average of the unary calls that asked for the load */
  uint64_t waited_ns;  /* for a slot, by the last call that had to wait */
  struct rn_metering metering;
  struct rn_meter unseen; /* until rn_rpc_server_meter */
  struct room room;
  struct rn_drain_state drain;
};

static inline uint64_t server_now(const struct rn_rpc_server *v) { return rn_wheel_now(v->wheel); }

static inline bool call_has_context(const struct rn_call *c) {
  return c->context_is >= CONTEXT_BORROWED;
}
static inline uint8_t call_traits(const struct rn_call *c) {
  return call_has_context(c) ? c->context.traits : 0;
}
static inline bool call_waits(const struct rn_call *c) { return c->turn == TURN_AWAITED; }
/* Whether the handler of a streaming call is offered items now. */
static inline bool call_delivers(const struct rn_call *c) {
  return c->output != OUTPUT_FULL && !c->paused;
}

/* server.c */
void call_set_state(struct rn_call *c, enum call_event ev);
/* Ends the call and detaches it from its stream: later bytes are credited and dropped. */
void call_done(struct rn_call *c);
/* call_done for a unary call whose request was complete; bytes: of its answer. c->code is set. */
void call_end(struct rn_call *c, enum rn_rpc_outcome how, size_t bytes);
void call_free(struct rn_call *c);
/* Ends a call that can get no status, by a reset. counter may be NULL. */
void call_refuse(struct rn_call *c, enum rn_reason why, uint64_t *counter);
void call_cancel(struct rn_call *c);
/* The server gives the call up. Over h3 a running stream is reset, as no reason can be sent. */
void call_abort(struct rn_call *c, struct rn_status st);
/* Ends a call whose request or item is not complete. Not for the call that is being worked on. */
void call_evict(struct rn_call *c, enum rn_reason why);
/* The same for the call that is being worked on, whose bytes find no memory. */
void call_no_room(struct rn_call *c);
void call_credit(struct rn_call *c);
/* own_ns: the method's own timeout; 0: as configured for all. */
void call_start_deadline(struct rn_call *c, uint64_t own_ns);

/* Tells the handler that its call is over, and answers with an error in its place. */
void call_take_away(struct rn_call *c, struct rn_status st);
/* Makes a unary call whose request is incomplete RUNNING, so that it can get an error. Its id is at
 * the start of c->body, or else in c->id. Does nothing in another state. */
void call_begin_unread(struct rn_call *c);
/* The functions of a call's timers. */
void call_on_deadline(struct rn_timer *t);
void call_on_handler_timer(struct rn_timer *t);
void call_on_expiry(struct rn_timer *t);

/* How long the answer of a unary call may take; 0: for ever. own_ns as above. */
static inline uint64_t call_answer_timeout(const struct rn_call *c, uint64_t own_ns) {
  const struct rn_rpc_server_config *cfg = &c->v->cfg;
  return own_ns != 0 ? own_ns
                     : rn_deadline_timeout(cfg->request_timeout_ns, c->deadline_ns != 0,
                                           RN_CONFIG_REQUEST_TIMEOUT_NS, cfg->max_deadline_ns);
}

static inline void server_count_lasting(struct rn_rpc_server *v, uint32_t calls) {
  v->lasting = calls;
  if (v->own_load != NULL)
    atomic_store_explicit(&v->own_load->calls, calls, memory_order_relaxed);
}

/* c outlasts its first event. */
static inline void call_lasts(struct rn_call *c) {
  c->lasts = true;
  rn_timer_init(&c->expiry, call_on_expiry);
  server_count_lasting(c->v, c->v->lasting + 1);
}

/* Counts a unary call that has got a result or an error. */
static inline void call_count_answer(const struct rn_call *c) {
  struct rn_rpc_server *v = c->v;
  if (c->begun_ns == server_now(v)) {
    rn_metering_at_once(&v->metering, c->meter_idx);
    return;
  }
  rn_meter_answered(&v->metering.of[c->meter_idx], server_now(v) - c->begun_ns, 1);
  if (v->watch != NULL)
    v->watch->answered_late(v->watch->ctx, c->begun_ns);
}

/* The end of call_free, when c has neither bodies nor a handler's timer. */
static inline void call_release(struct rn_call *c) {
  struct rn_rpc_server *v = c->v;
  if (c->lasts) {
    rn_wheel_cancel(v->wheel, &c->expiry);
    server_count_lasting(v, v->lasting - 1);
  }
  rn_wheel_cancel(v->wheel, &c->deadline);
  v->stats.calls--;
  rn_share_give(v->call_share, c->holder, 1);
  rn_slab_give(v->calls, c);
}

/* Ends an event that has brought bytes, in place of server_leave. */
void server_settle(struct rn_call *c);

/* Every function that works on a call runs between these two. server_leave frees the call if it has
 * ended. */
static inline void server_enter(struct rn_call *c) { c->busy = true; }
static inline void server_leave(struct rn_call *c) {
  c->busy = false;
  if (c->state == CALL_DONE)
    call_free(c);
  else
    call_credit(c);
}

/* The call is about to get its handler, or to be refused. One that waits may still go back to its
 * dispatcher, and a counter cannot fall. So it counts only when it has a place, or ends here. */
static inline void call_begin(struct rn_call *c, enum call_event ev, uint16_t meter_idx) {
  call_set_state(c, ev);
  c->begun_ns = server_now(c->v);
  c->meter_idx = meter_idx;
  if (call_waits(c) && rn_call_may_turn_back(c))
    c->count = COUNT_DUE;
  else
    rn_meter_begin(&c->v->metering.of[meter_idx]);
}

/* Makes up for what call_begin has put off. */
static inline void call_count(struct rn_call *c) {
  if (c->count != COUNT_DUE)
    return;
  c->count = COUNT_DONE;
  rn_meter_begin(&c->v->metering.of[c->meter_idx]);
}

/* arrival.c: reads the block of a call's context. Returns how many bytes of data it took; 0: the
 * block is not complete, or the call is refused. */
size_t arrival_read(struct rn_call *c, const uint8_t *data, size_t len, bool fin);
/* Copies the bytes that the context borrows. RN_OK or RN_ERR_LIMIT. */
int arrival_keep(struct rn_call *c);
/* Whether the peer of s is in rpc.trusted_directors. */
bool arrival_is_trusted(const struct rn_rpc_server *v, const struct rn_quic_stream *s);
/* Drops the caller from x, and returns true, if it has one that the peer of s may not name. */
bool arrival_doubt(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                   struct rn_context *x);
/* Of a context that has just come. A time that has passed is never 0. */
static inline uint64_t arrival_deadline(const struct rn_rpc_server *v, const struct rn_context *x) {
  const uint64_t at_ns = server_now(v) + x->time_left_ns;
  return (x->has & RN_HAS(TIME_LEFT)) == 0 ? 0 : at_ns + (at_ns == 0);
}
/* Whether the `clients` of each of these rules allow the call. x: as for arrival_passes. */
bool arrival_is_client(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                       const struct rn_context *x, uint64_t rules);
/* Whether each of these rules of rpc.access allows the call. x: after arrival_doubt; NULL:
 * empty. */
bool arrival_passes(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                    const struct rn_context *x, uint64_t rules);
static inline bool call_passes(const struct rn_call *c, uint64_t rules) {
  return rules == 0 || arrival_passes(c->v, c->s, call_has_context(c) ? &c->context : NULL, rules);
}
/* Whether rpc.access would let c call this method. */
bool call_may(const struct rn_call *c, const char *method, size_t len);
/* Sets `from_proxy`, `begun_ns` and the caller, of a call that has no rn_call. */
void arrival_complete(const struct rn_rpc_server *v, struct rn_rpc_arrival *a);
void arrival_of(const struct rn_call *c, enum rn_handler_kind kind, const char *method, size_t len,
                struct rn_rpc_arrival *a);
/* Whether a call may start: its time has not run out, and the hooks admit it. Else sets *why. */
bool arrival_admit(struct rn_rpc_server *v, struct rn_rpc_arrival *a, struct rn_status *why);
/* The same for a call that has its handler. False: the call has got its error. */
bool call_admit_slowly(struct rn_call *c);
static inline bool call_admit(struct rn_call *c) {
  return (c->v->hooks == NULL && c->deadline_ns - 1 >= server_now(c->v)) || call_admit_slowly(c);
}
/* Calls the hook `ended`, which wants to hear of the call. */
void arrival_tell_end(const struct rn_rpc_server *v, const struct rn_rpc_arrival *a,
                      const struct rn_status *st, uint64_t request_bytes, uint64_t answer_bytes);
/* The same if it does, and has not heard of c yet. st NULL: there is only c->code. */
void call_tell_end(struct rn_call *c, const struct rn_status *st, uint64_t answer_bytes);

/* status.c: a failed item, the end marker, and a block before and behind them. */
#define STATUS_END_BYTES (32 + 4 + sizeof(RN_WIRE_FAILED_TEXT) + 4 + RN_BLOCK_BYTES_MAX)
#define STATUS_FOR_RETRY                                                                           \
  (RN_HAS(NOT_RUN) | RN_HAS(NO_PLACE) | RN_HAS(NO_ROOM) | RN_HAS(IDEMPOTENT) | RN_HAS(ATTEMPTS) |  \
   RN_HAS(UNMARKED) | RN_HAS(STILL_ADMITS))
/* len: at most UINT16_MAX. */
static inline struct rn_status status_of(enum rpcnet_code code, const char *text, size_t len) {
  return (struct rn_status){ .has = RN_HAS(CODE) | RN_HAS(TEXT),
                             .code = (uint8_t)code,
                             .text = text,
                             .text_bytes = (uint16_t)len };
}
/* Writes what has to go before a result or the next item: the first block, or nothing. Returns its
 * length. Call status_head_sent when an item with these bytes is queued. */
size_t status_head(struct rn_call *c, uint8_t out[RN_BLOCK_BYTES_MAX]);
void status_head_sent(struct rn_call *c);
/* Unary: queues the whole answer. Errors as rn_quic_stream_write. */
int status_write_error(struct rn_call *c, const struct rn_status *st);
/* Streaming: writes the last bytes of the answer. Returns their length. st NULL: no error. */
size_t status_end(struct rn_call *c, const struct rn_status *st, uint8_t out[STATUS_END_BYTES]);
/* Answers and counts a call that would have been diverted, but was not admitted. */
void status_turn_away(struct rn_rpc_server *v, const struct rn_rpc_arrival *a, uint64_t id,
                      const struct rn_status *why, bool fin);

/* small.c: takes the first bytes of a new call, behind its block, and ends the event as
 * server_settle does. The last method's handler has `start`. False: nothing has happened. */
bool small_start(struct rn_call *c, const uint8_t *data, size_t len);
/* call_end for the result of such a call. */
void small_end(struct rn_call *c, size_t result_bytes);

/* Fast path: most requests arrive complete and call the same method as the previous request, so no
 * lookup is needed. NULL: this request is different. */
static inline const struct rn_rpc_method *request_repeated(const struct rn_rpc_server *v,
                                                           const uint8_t *buf, size_t len,
                                                           struct rn_wire_request *r) {
  const size_t name_bytes = v->last_name_bytes, head = RN_WIRE_REQUEST_HEAD_BYTES(name_bytes);
  if (v->last == NULL || v->diversion != NULL || len < head || len > v->cfg.max_request_bytes ||
      rn_wire_u32(buf + 4) != 0 || /* else it may begin like a streaming call: classify.c */
      rn_wire_u64(buf + 8) != name_bytes || rn_wire_u64(buf + head - 8) != len - head ||
      memcmp(buf + UNARY_NAME_AT, v->last->h->name, name_bytes) != 0)
    return NULL;
  *r = (struct rn_wire_request){ .id = rn_wire_u64(buf),
                                 .method = v->last->h->name,
                                 .method_bytes = name_bytes,
                                 .params = buf + head,
                                 .params_bytes = len - head };
  return v->last;
}

/* request.c: the request of the READING call c is whole. m is NULL if there is no such method. */
void request_dispatch(struct rn_call *c, const struct rn_wire_request *r,
                      const struct rn_rpc_method *m);
/* New bytes of a READING call. */
void request_feed(struct rn_call *c, const uint8_t *data, size_t len, bool fin);
/* Refuses an incomplete request that begins with these bytes. */
void request_turn_away(struct rn_call *c, const uint8_t *data, size_t len, enum rn_reason why);
/* Whether the diversion took the stream with its first bytes, so that it needs no rn_call. This
 * fast path handles most calls: unary ones with an id below 2^32, whose bytes are unambiguous
 * (classify.c). */
bool request_divert(struct rn_rpc_server *v, struct rn_quic_stream *s, const uint8_t *data,
                    size_t len, bool fin);

/* gate.c */
extern const struct rn_handler gate_claims;
/* Shows a READING call to m->h->admit. False: the call has ended. */
static inline bool gate_pass(struct rn_call *c, const struct rn_rpc_method *m, bool is_whole) {
  c->h = m->h;
  c->meter_idx = m->meter_idx;
  c->gated = true;
  c->h->admit(c, is_whole);
  return c->state == CALL_READING;
}
/* Takes a gated call from its handler. */
void gate_release(struct rn_call *c);
/* The context of the READING call c has the field CLAIM. */
void gate_claim(struct rn_call *c);

/* drain.c: whether the draining server admits c, which is a call of this kind. */
bool drain_admits(struct rn_call *c, enum rn_handler_kind kind);
/* The same for a call that the server would serve itself. */
bool drain_admits_to(struct rn_call *c, const struct rn_handler *h);
/* Whether a drain judges c. Until it begins, it judges only calls whose senders know of it. */
static inline bool drain_concerns(const struct rn_call *c) {
  return c->v->stats.draining != 0 ||
         (c->v->is_leaving && (call_traits(c) & RN_TRAIT_LAST_RESORT) != 0);
}

/* streaming.c */
void streaming_open(struct rn_call *c, const struct rn_handler *h);
void streaming_feed(struct rn_call *c, const uint8_t *data, size_t len, bool fin);
void streaming_resume(struct rn_call *c);
/* Starts the timeout for the peer's next item. */
void streaming_await_item(struct rn_call *c);
/* The handler takes items again. */
void streaming_go_on(struct rn_call *c);

/* reply.c */
void reply_unknown_method(struct rn_call *c, const char *method, size_t len);
/* The stream begins with these bytes of MessagePack. */
void reply_msgpack(struct rn_call *c, const uint8_t *buf, size_t len);
void reply_denied(struct rn_call *c, const char *method, size_t len);
/* A streaming call that gets no handler. Its name, if known, is in c->asked. */
void reply_refused_stream(struct rn_call *c, enum rn_reason why);
/* Ends a call of either kind with an error. */
void reply_failure(struct rn_call *c, const struct rn_status *st);
/* The same for a call that has not run. */
void reply_refusal(struct rn_call *c, enum rn_reason why, uint64_t *counter);
/* A frame of a stream: its length field, and its bytes. */
struct reply_frame {
  uint32_t length, len;
  const char *data;
};
/* The frame of an empty or a failed item, as the caller reads it. False: the call is over, perhaps
 * because the caller cannot take the item. */
bool reply_bare_frame(struct rn_call *c, bool failed, struct reply_frame *out);
/* Resets the stream without an answer, because nothing more can be queued. */
void reply_give_up(struct rn_call *c, enum rn_reason why);
/* If a result of len bytes is above the limit, answers with an error instead, and returns true. */
bool reply_too_large(struct rn_call *c, size_t len);
/* Sends `bytes` bytes of b, from `from` on, as the whole answer. The stream owns b then. */
void reply_from_body(struct rn_call *c, struct body *b, uint8_t *from, size_t bytes,
                     size_t result_bytes);

/* pieces.c: gives the kept bytes to the stream. RN_OK: no bytes are kept any more; RN_ERR_AGAIN:
 * the stream does not take them yet; RN_ERR_CLOSED: it never will. */
int pieces_flush(struct rn_call *c);
/* Keeps bytes for the next pieces_flush. RN_OK, or RN_ERR_LIMIT. */
int pieces_keep(struct rn_call *c, const void *bytes, size_t len);
static inline bool pieces_await_reader(const struct rn_call *c) {
  return c->has_flow && c->flow.awaits_reader;
}
static inline bool pieces_within_item(const struct rn_call *c) {
  return c->has_flow && c->flow.item_left > 0;
}
/* Streaming, while bytes are kept: appends the last bytes to them. The call is over for its
 * handler. */
void pieces_end(struct rn_call *c, const void *bytes, size_t len);

/* body.c: RN_OK or RN_ERR_LIMIT. If there is no memory for c, these first end another call of the
 * same connection whose request is much larger and incomplete. */
int body_append(struct rn_call *c, const uint8_t *data, size_t len, size_t need);
struct body *body_new(struct rn_call *c, size_t cap);
/* The same, but it ends no call. */
struct body *body_try(const struct rn_call *c, size_t cap);
/* A block of at least `bytes`, which counts for that use. It asks no share. */
struct body *body_alloc(const struct rn_call *c, enum body_use use, size_t bytes);
/* Whether a small body of this size leaves the connection of c much of its share. */
bool body_has_plenty(const struct rn_call *c, size_t bytes);
void body_free(void *body);
/* Moves the kept bytes to b, which becomes c->body. b may be NULL if there are none. */
void body_replace(struct rn_call *c, struct body *b);
static inline size_t body_kept(const struct rn_call *c) {
  return c->body != NULL ? c->body->len - c->body->used : 0;
}
static inline size_t body_block(const struct body *b) {
  return sizeof(*b) + b->cap + (b->use >= USE_SPARE ? sizeof(struct hold) : 0);
}
/* Lets the endpoint compare the callers of a proxy. */
static inline void body_tell_kept(const struct rn_call *c) {
  rn_quic_stream_keeps(c->s, body_kept(c) + rn_call_kept(c));
}
/* The size of a block that holds cap bytes in any use. */
static inline size_t body_block_for(size_t cap) {
  return rn_double_to(256, sizeof(struct body) + cap + sizeof(struct hold));
}
/* Has the rest of the request or item in c->body decrypted to its place. */
void body_expect(struct rn_call *c);
