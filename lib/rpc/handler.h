/* lib/rpc/handler.h: a handler, which serves a method, and the functions that it may use on a call.
 *
 * A handler may answer at once or later, from a timer, a ring or another connection's event. It is
 * never called again for a call that it has answered or that was cancelled. All functions belong to
 * the lcore that owns the server. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_addr;
struct rn_call;
struct rn_context; /* wire/context.h */
struct rn_quic_conn;
struct rn_status;

enum rn_handler_kind { RN_HANDLER_UNARY, RN_HANDLER_STREAMING, RN_HANDLER_GOSSIP };

struct rn_claim;

struct rn_handler {
  const char *name; /* UTF-8, at most 1,023 bytes */
  enum rn_handler_kind kind;
  /* Unary: a complete request has no deadline except the caller's, and the handler's own. */
  bool keeps_time;
  /* A handler of the same name that is added later removes this one for good. */
  bool stands_in;
  /* Unary: it has no side effects, so it may run on early data whatever the configuration says. */
  bool early;
  /* Its service has gone, and may come back: rn_listed.absent. */
  bool is_absent;
  /* Unary: its service lets a lost call run again. */
  bool is_idempotent;

  /* Unary: the request. Gossip: the message, which lib/wire/swim.h can read. params are valid
   * during this function. To keep them until the answer, call rn_call_hold before it returns. */
  void (*request)(struct rn_call *c, const uint8_t *params, size_t len);

  /* Streaming; each may be NULL. An item's data is valid during the function. `item` returns RN_OK
   * if it takes the item, else RN_ERR_AGAIN: then the item is delivered again. If rn_call_item had
   * returned RN_ERR_AGAIN, that happens as soon as the peer reads again; otherwise after
   * rn_call_resume. After `end` the peer sends no more items. */
  void (*open)(struct rn_call *c);
  int (*item)(struct rn_call *c, const uint8_t *data, size_t len);
  void (*end)(struct rn_call *c);
  /* rn_call_item, which returned RN_ERR_AGAIN before, may succeed now. */
  void (*writable)(struct rn_call *c);
  /* Whether `item` would take an item now. It is asked before a large item gets memory, and must
   * not act on c. After false, the item stays with the peer until rn_call_resume. */
  bool (*takes)(struct rn_call *c);

  /* For handlers with a limited number of places; both may be NULL. `admit` gets each call before
   * `request` or `open`. is_whole: that follows at once; else only the head of a large request has
   * come. It may call rn_call_wait, rn_call_send_back or rn_call_reject. If the call ends
   * before `request` or `open`, for whatever reason, `cancel` is called, and perhaps twice. */
  void (*admit)(struct rn_call *c, bool is_whole);
  /* A shortcut for a unary handler with `admit` and without keeps_time; may be NULL. Does what
   * admit(c, true) does. Returns true if it has also done what `request` does, without waiting,
   * holding the params or ending the call. Otherwise `request` follows.
   * limit_ns: rn_call_limit_ns. */
  bool (*start)(struct rn_call *c, const uint8_t *params, size_t len, uint64_t limit_ns);
  /* For a unary handler with `admit`; may be NULL. Whether `admit` would refuse c, which has
   * RN_TRAIT_IF_MARKED, for lack of the mark. It then gets the head of a request of any size. */
  bool (*lacks_mark)(struct rn_call *c, const struct rn_handler *h);
  /* c is a claim (wire/claim.h) for a place of h. It ends with rn_claim_end, or with `cancel`.
   * Without may_reserve, rpc.access may deny the calls that follow. */
  void (*claim)(struct rn_call *c, const struct rn_handler *h, const struct rn_claim *claim,
                bool may_reserve);

  /* Either kind; each may be NULL. */
  void (*timer)(struct rn_call *c);
  /* rn_call_reserve or rn_call_takes, which let the call wait, may have another result now. */
  void (*room)(struct rn_call *c);
  /* The call was reset or stopped, is too late, or its connection is gone. c is invalid when this
   * returns. */
  void (*cancel)(struct rn_call *c);
};

#define RN_CALL_SCRATCH_BYTES 64

/* The handler's memory for this call, zero at its start, 16-byte aligned. */
void *rn_call_scratch(struct rn_call *c);
const struct rn_handler *rn_call_handler(const struct rn_call *c);
/* The pointer that rn_rpc_server_set_user has set. */
const void *rn_call_server_user(const struct rn_call *c);
uint64_t rn_call_now(const struct rn_call *c); /* ns, of the event being handled */
/* Calls in progress on the server, c among them. */
uint64_t rn_call_count(const struct rn_call *c);

/* The call's context. It has its caller over h3 too, as rn_rpc_arrival.context says. The pointers
 * in *out are valid until the handler's function returns, or the call is used again. */
void rn_call_context(const struct rn_call *c, struct rn_context *out);
/* A shortcut. True: all that the context tells a handler is the caller's address, in *out. */
bool rn_call_only_caller(const struct rn_call *c, struct rn_addr *out);
/* Tells apart the callers on the connection of a director or gateway; 0: there is no key. */
uint32_t rn_call_caller_key(const struct rn_call *c);
/* When the caller's own time runs out, in ns as rn_call_now; 0: never. The server ends the call
 * then, also a streaming one. */
uint64_t rn_call_deadline(const struct rn_call *c);
/* When the server will end the call: at that deadline, or by a timeout before it; 0: never. */
uint64_t rn_call_limit_ns(const struct rn_call *c);
/* rpc.max_deadline, for a handler that keeps the time itself; 0: none. */
uint64_t rn_call_max_deadline_ns(const struct rn_call *c);
/* Within `cancel`: whether the call's time has run out, by our timer or by the caller's. */
bool rn_call_timed_out(const struct rn_call *c);

/* The call begins to wait for a place, or stops waiting; a repetition does nothing. The time counts
 * in its method's meter and in its record. A timer that ends it meanwhile says that it has not run.
 * The request may be incomplete: its peer then gets no credit, and is not timed. End the wait
 * before you answer the call. */
void rn_call_wait(struct rn_call *c);
void rn_call_wait_ends(struct rn_call *c);
/* Marks a call that waits to be repeated: no timer may say that it has not run. */
void rn_call_has_run(struct rn_call *c);
/* Ends a call with a status of the node's own, which is sent as it is, and counts a failure. The
 * request may be incomplete. */
void rn_call_reject(struct rn_call *c, const struct rn_status *st);

/* Adds fields that rn_metadata_add has written to the next block of the answer. For a result in
 * pieces, do that before rn_call_begin. Over h3 they are dropped. RN_OK; RN_ERR_TOOBIG: more than
 * RPCNET_METADATA_BYTES would wait; RN_ERR_LIMIT: there is no memory. */
int rn_call_add_metadata(struct rn_call *c, const uint8_t *fields, size_t len);
/* Drops those that are not sent yet. */
void rn_call_drop_metadata(struct rn_call *c);
/* Sends a stream's first block now, if it is still due. RN_OK; RN_ERR_CLOSED: there was no room,
 * and the call has ended. */
int rn_call_send_metadata(struct rn_call *c);

/* Calls handler->timer at that time, once. Setting it again moves it. */
void rn_call_timer(struct rn_call *c, uint64_t at_ns);

/* Unary: keeps params valid until the answer. RN_OK, or RN_ERR_LIMIT: copy what you need, or answer
 * with an error. */
int rn_call_hold(struct rn_call *c, const uint8_t **params);

/* Unary: frees the params that rn_call_hold keeps. */
void rn_call_drop_params(struct rn_call *c);

/* Unary: the answer; the call is over. The bytes are copied. When there is no memory for them the
 * peer gets an error instead. */
void rn_call_reply(struct rn_call *c, const void *data, size_t len);
/* Unary: answers with the request's own params, without a copy where they were gathered in a
 * buffer. */
void rn_call_reply_params(struct rn_call *c);
/* Ends the call with an error. Of st it takes code, text, and DETAILS, NOT_RUN, NO_ROOM, IDEMPOTENT
 * and ATTEMPTS if `has` names them. The text is UTF-8; above 1,000 bytes it is cut after the last
 * character that fits. The peer of a streaming call gets one error item and the end, and over h3 no
 * text. A text that says that the call has not run gets a few words added, unless NOT_RUN is set
 * too: RN_WIRE_DRAINING, RN_WIRE_NO_WORKERS and that of rn_wire_is_unknown_method. */
void rn_call_fail(struct rn_call *c, const struct rn_status *st);
/* The same with the code of the text: rn_code_of_text. */
void rn_call_error(struct rn_call *c, const char *text, size_t len);
/* The same with NOT_RUN, for the node's own handlers: nothing was done for the call. */
void rn_call_refuse(struct rn_call *c, const char *text);

/* Gossip: the answer, in one frame of one packet if it fits, and FIN; len 0: FIN alone. The call is
 * over. */
void rn_call_gossip(struct rn_call *c, const void *msg, size_t len);
/* The connection on which the call came. */
struct rn_quic_conn *rn_call_conn(const struct rn_call *c);

/* Streaming: one item. RN_OK; RN_ERR_AGAIN: the peer reads too slowly, nothing was taken, writable
 * follows, and no further item is delivered until then; RN_ERR_INVAL: it is too long for a frame;
 * RN_ERR_CLOSED: the call is over. An empty item ends the call of a peer that cannot take it. */
int rn_call_item(struct rn_call *c, const void *data, size_t len);
/* Streaming: sends an item that failed; the stream goes on. Errors as rn_call_item. */
int rn_call_item_error(struct rn_call *c);
/* Streaming: fails the call for an empty item, and counts that. text: RN_WIRE_NO_EMPTY. */
void rn_call_no_empty(struct rn_call *c, const char *text);
/* Streaming: no more items from us; the call is over. */
void rn_call_end(struct rn_call *c);
/* Streaming: delivers again an item that the handler refused with RN_ERR_AGAIN for reasons of its
 * own. Not from within a function of the handler. c may be over when this returns. */
void rn_call_resume(struct rn_call *c);

/* Streaming: says that a slow handler has taken items. A director in front then lets the call go
 * on. The server does this by itself for items that it has kept. Cheap, and limited in rate. */
void rn_call_nudge(struct rn_call *c);

/* Ends c if its caller is stalled or too slow: flow/slow.c. Call it about once a second while any
 * call waits for the slot of c. others_wait: one of them has another caller. A handler that has the
 * call gets `cancel`. Not from within a function of the handler. */
void rn_call_judge(struct rn_call *c, bool others_wait);
/* Whether c should get no slot now: it needs more bytes from a client that has stalled. */
bool rn_call_is_stalled(const struct rn_call *c);
/* c waits with an incomplete request. Lets rn_call_is_stalled learn whether its client is there. */
void rn_call_ask(struct rn_call *c);
/* Whether c's caller owes the rest of a message, and has stopped for a moment. Call it about every
 * RN_PAUSE_LOOK_NS (flow/gauge.h) while c holds something that other calls wait for. */
bool rn_call_has_paused(struct rn_call *c);
/* The bytes that c's caller has sent so far. */
uint64_t rn_call_received(const struct rn_call *c);
/* Whether the rest of c's request waits for memory. rn_call_wait ends that wait. */
bool rn_call_lacks_memory(const struct rn_call *c);

/* Sets memory aside for the next answer or item, of len bytes. RN_OK; RN_ERR_AGAIN: the call waits
 * in line, and `room` follows; RN_ERR_LIMIT: there will be no room. Asking again keeps the place in
 * line. Up to 16 KiB need no reservation. */
int rn_call_reserve(struct rn_call *c, size_t len);
/* Gives up the reservation or the place in line, if c has one. */
void rn_call_unreserve(struct rn_call *c);

/* Answers and items in pieces. The pieces are kept in the server's memory for bodies, within the
 * share of the call's connection, until the answer or item is complete. An item also stays there
 * while the peer reads too slowly. So a handler that cannot wait for `writable` can use this,
 * too. */

/* Begins an answer or item of len > 0 bytes. RN_OK; RN_ERR_LIMIT: there is no memory for it;
 * RN_ERR_CLOSED: the result is longer than the server allows, the peer got an error and the call is
 * over. */
int rn_call_begin(struct rn_call *c, size_t len);
/* Streaming: how many of the `left` bytes of an item to take from their source now. That is all of
 * them while memory is plentiful, else about what the reader has credit for. So a paused reader
 * holds next to no memory. After 0, `room` follows. */
size_t rn_call_takes(struct rn_call *c, size_t left);
/* As rn_call_begin, for the next `part` of those bytes, which is sent when it is complete. If the
 * call ends before the last part, its stream is reset. */
int rn_call_begin_part(struct rn_call *c, size_t left, size_t part);
/* Adds the next bytes, not more than are missing. The last bytes of a result end the call. RN_OK,
 * or RN_ERR_CLOSED: the item can never be sent, and the call is over. */
int rn_call_add(struct rn_call *c, const void *data, size_t len);
/* Streaming: sends an empty or a failed item, or keeps it in the same way. RN_OK; RN_ERR_LIMIT:
 * there is no memory for it; RN_ERR_CLOSED: the call is over. */
int rn_call_bare_item(struct rn_call *c, bool failed);
/* Streaming: how many bytes are kept in this way. While there are any, rn_call_item and
 * rn_call_item_error may not be used. `writable` is called when they are gone. */
size_t rn_call_kept(const struct rn_call *c);

/* For handlers with `admit`. */

/* Ends the wait of c, which has its slot now. c may be over after that. */
void rn_call_proceed(struct rn_call *c);
/* Whether the peer is a dispatcher that keeps the request until it gets credit. */
bool rn_call_may_turn_back(const struct rn_call *c);
/* Ends such a call, so that it goes to another worker. Without NOT_RUN it may have run, but can be
 * retried, and `why` is its error if it is not. */
void rn_call_send_back(struct rn_call *c, const struct rn_status *why);
/* The same for a call with RN_TRAIT_IF_MARKED whose handler lacks the mark. */
void rn_call_refuse_unmarked(struct rn_call *c);
/* The bits of enum rn_trait. */
uint8_t rn_call_traits(const struct rn_call *c);
/* Its context, as it came. Only the members that need no pointers are valid. */
const struct rn_context *rn_call_fields(const struct rn_call *c);
/* Tells the dispatcher how many calls it may send. False: there is no memory for that.
 * calls 0: it still waits, and others have got places. */
bool rn_claim_grant(struct rn_call *c, uint32_t calls);
void rn_claim_end(struct rn_call *c);
