/* lib/rpc/server_priv.h: declarations for the files of the server only.
 *
 *   server.c     memory, methods, stream events -> calls
 *   access.h     who may call what
 *   request.c    bytes -> complete request, unary dispatch
 *   streaming.c  frames -> items
 *   reply.c      a handler's answers -> bytes
 *   pieces.c     the same for answers that come in pieces
 *   body.c       memory for requests and answers that do not fit one datagram */
#pragma once
#include "rpc/access.h"
#include "rpc/methods.h"
#include "rpc/server.h"
#include "util/buddy.h"
#include "util/list.h"
#include "util/share.h"
#include "util/slab.h"
#include "util/wheel.h"

/* A call from its first byte to its answer:
 *
 *   READING --unary request complete--> RUNNING --answer--> DONE
 *      |  \--streaming method-> STREAMING --our end, cancel--^
 *      +--refused--------------------------------------------+
 *
 * DONE lasts until the functions at work on the call have returned. */
enum call_state { CALL_READING, CALL_RUNNING, CALL_STREAMING, CALL_DONE, CALL_STATE_COUNT };
enum call_event { CALL_EV_REQUEST, CALL_EV_STREAM, CALL_EV_DONE, CALL_EV_COUNT };

/* Bytes gathered over several datagrams. Freed by body_free, or by the stream once it was queued by
 * reference. */
struct body {
  struct rn_rpc_server *v;
  size_t len, cap; /* of bytes */
  /* Of a request: bytes of items that were delivered. Of an answer: all but the item that is not
   * complete. */
  size_t used;
  size_t left;     /* of an answer: bytes that are missing */
  uint64_t holder; /* in rn_rpc_server.body_share */
  uint8_t bytes[];
};

struct rn_call {
  /* The fields above begun_ns are zero at first. */
  uint8_t state;       /* enum call_state; written by call_set_state only */
  uint8_t watched;     /* rn_rpc_watch.begun's number for it, or 0 */
  uint16_t meter_idx;  /* from RUNNING or STREAMING on; not for gossip */
  uint8_t outcome;     /* streaming: enum rn_rpc_outcome */
  bool held : 1;       /* rn_call_hold keeps the params */
  bool busy : 1;       /* between server_enter and leave: DONE does not free it yet */
  bool stalled : 1;    /* streaming: an item was refused; no further item until writable */
  bool paused : 1;     /* streaming: the handler refused an item; no more until rn_call_resume */
  bool ending : 1;     /* streaming: over for the handler; `answer` holds the last bytes */
  bool peer_ended : 1; /* the handler was told of the end marker or FIN */
  bool peer_fin : 1;
  bool short_name : 1; /* reading: its few bytes name a streaming method that nobody serves */
  bool is_large : 1;   /* in rn_rpc_server.large */
  const struct rn_handler *h;
  struct body *body;   /* bytes that have come and were not used up */
  struct body *answer; /* an answer in pieces, or one that waits for the peer */
  const uint8_t *params;
  size_t params_bytes;
  size_t need;       /* parse again only with this many bytes */
  size_t uncredited; /* received bytes the peer got no credit for yet */
  size_t advanced;   /* of these: the connection has its credit already, only the stream has not */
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
  bool armed; /* only with a watch */
  struct rn_rpc_stats stats;
  struct rn_rpc_access access;
  const struct rn_config_method *configured; /* rn_rpc_server_early */
  uint32_t configured_count;
  struct rn_metering metering;
  struct rn_meter unseen; /* until rn_rpc_server_meter */
};

static inline uint64_t server_now(const struct rn_rpc_server *v) { return rn_wheel_now(v->wheel); }

/* server.c */
void call_set_state(struct rn_call *c, enum call_event ev);
/* Ends the call and detaches it from its stream: later bytes are credited and dropped. */
void call_done(struct rn_call *c);
/* call_done for a unary call whose request was complete; bytes: of its answer. */
void call_end(struct rn_call *c, enum rn_rpc_outcome how, size_t bytes);
void call_free(struct rn_call *c);
/* The bytes are not a valid request: ends both directions. counter may be NULL. */
void call_refuse(struct rn_call *c, uint64_t *counter);
void call_cancel(struct rn_call *c);
/* Ends a call whose request or item is not complete, for lack of memory. Not for the call that is
 * being worked on. */
void call_end_for_room(struct rn_call *c);
void call_credit(struct rn_call *c);
/* own_ns: the method's own timeout; 0: as configured for all. */
void call_start_deadline(struct rn_call *c, uint64_t own_ns);

/* The call is about to get its handler, or to be refused. */
static inline void call_begin(struct rn_call *c, enum call_event ev, uint16_t meter_idx) {
  call_set_state(c, ev);
  c->begun_ns = server_now(c->v);
  c->meter_idx = meter_idx;
  rn_meter_begin(&c->v->metering.of[meter_idx]);
}

/* request.c: new bytes of a READING call. */
void request_feed(struct rn_call *c, const uint8_t *data, size_t len, bool fin);
/* There is no memory for the rest of a request that begins with these bytes: ends the call. */
void request_no_room(struct rn_call *c, const uint8_t *data, size_t len);
/* Whether the diversion took the stream with its first bytes, so that it needs no rn_call. This
 * fast path handles most calls: unary ones with an id below 2^32, whose bytes are unambiguous
 * (classify.c). */
bool request_divert(struct rn_rpc_server *v, struct rn_quic_stream *s, const uint8_t *data,
                    size_t len, bool fin);

/* streaming.c */
void streaming_open(struct rn_call *c, const struct rn_handler *h);
void streaming_feed(struct rn_call *c, const uint8_t *data, size_t len, bool fin);
void streaming_resume(struct rn_call *c);
/* The handler takes items again. */
void streaming_go_on(struct rn_call *c);

/* reply.c */
void reply_unknown_method(struct rn_call *c, const char *method, size_t len);
/* The stream begins with these bytes of MessagePack. */
void reply_msgpack(struct rn_call *c, const uint8_t *buf, size_t len);
void reply_denied(struct rn_call *c, const char *method, size_t len);
void reply_refused_stream(struct rn_call *c, uint64_t *counter);
void reply_text(struct rn_call *c, const char *text, uint64_t *counter);
/* Resets the stream without an answer, because nothing more can be queued. */
void reply_give_up(struct rn_call *c);
/* If a result of len bytes is above the limit, answers with an error instead, and returns true. */
bool reply_too_large(struct rn_call *c, size_t len);
/* Sends `bytes` bytes of b, from `from` on, as the whole answer. The stream owns b then. */
void reply_from_body(struct rn_call *c, struct body *b, uint8_t *from, size_t bytes);

/* pieces.c: gives the kept bytes to the stream. RN_OK: no bytes are kept any more; RN_ERR_AGAIN:
 * the stream does not take them yet; RN_ERR_CLOSED: it never will. */
int pieces_flush(struct rn_call *c);
/* Streaming, while bytes are kept: appends the last bytes to them. The call is over for its
 * handler. */
void pieces_end(struct rn_call *c, const void *bytes, size_t len);

/* body.c: RN_OK or RN_ERR_LIMIT. If there is no memory for c, these first end another call of the
 * same connection whose request is much larger and incomplete. */
int body_append(struct rn_call *c, const uint8_t *data, size_t len, size_t need);
struct body *body_new(struct rn_call *c, size_t cap);
void body_free(void *body);
/* Has the rest of the request or item in c->body decrypted to its place. */
void body_expect(struct rn_call *c);
