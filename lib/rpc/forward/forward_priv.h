/* lib/rpc/forward/forward_priv.h: declarations for the files of the forwarder only.
 *
 *   forward.c        memory, new calls, stream events
 *   forward_small.c  small calls, with a short record in place of a fwd_call
 *   forward_time.c   the route's timeout, and what counts as progress
 *   forward_try.c    tries: workers are chosen, reached, replaced
 *   forward_marks.c  which tries may be repeated
 *   forward_recall.c takes requests back from a worker that fails
 *   forward_queue.c  calls that wait for a place, and their claims
 *   forward_pump.c   passes on bytes
 *   forward_credit.c gives credit for them
 *   forward_context.c keeps a call's context, and writes it for each worker
 *   forward_status.c translates the blocks of an answer
 *   forward_answer.c tells results from errors while an answer passes
 *   forward_prefetch.c prefetches the calls of a packet of answers
 *   forward_end.c    ends calls, with errors of our own
 *   forward_buf.c    keeps bytes
 *   forward_check.c  verifies the invariants */
#pragma once
#include "rpc/flow/gauge.h"
#include "rpc/flow/tuning.h"
#include "rpc/forward/forward.h"
#include "util/list.h"
#include "util/share.h"
#include "util/slab.h"
#include "util/wheel.h"
#include "wait/marks.h"
#include "wait/retry.h"
#include "wire/reason.h"
#include "wire/rpc.h"

#define TRIES_AT_ONCE 2u    /* the first try and its hedge */
#define SMALL_BYTES   128u  /* of a request, kept without a buffer */
#define CONTEXT_BYTES 192u  /* of a context, the same */
#define HEAD_BYTES    1152u /* of a request: enough for any name, and for a hash key behind it */
#define KEY_CELLS     4096u /* callers that are told apart in rn_forward.callers */
#define RESULT_TAG_AT 8u    /* after the call's id: the tag of the Option that has the result */
#define LOOK_NS       UINT64_C(1000000000) /* between two looks at a call, at most */
/* A worker may notice this much before our timer that a call's time has run out. */
#define EARLY_NS UINT64_C(1000000)

/* ---- bytes that are kept, in the order in which they came ---- */

struct fwd_chunk {
  struct fwd_chunk *next;
  uint64_t at; /* offset of its first byte */
  uint32_t len, cap;
  uint8_t *bytes;
};

/* Whether c's bytes lie in a send segment that it holds. Its own room is then unused. */
static inline bool chunk_refers(const struct fwd_chunk *c, const struct fwd_chunk *small) {
  return c != small && c->bytes != (const uint8_t *)(c + 1);
}

/* Offsets count all bytes of a direction. The bytes from base to end are kept. */
struct fwd_buf {
  struct fwd_chunk *head, *tail;
  uint64_t base, end;
};

/* ---- one worker's part in a call ---- */

/*   NONE --picked--> WAITING --connection--> OPEN      Each of them may end, and is NONE again. */
enum try_state { TRY_NONE, TRY_WAITING, TRY_OPEN };

struct fwd_try {
  struct fwd_call *call;
  struct rn_quic_stream *s; /* OPEN; its user is the try */
  struct rn_pool_waiter w;  /* WAITING */
  uint64_t begun_ns;        /* when it was opened, or began to wait */
  uint64_t latency_ns;
  uint64_t sent;   /* offset of the next byte to write to it */
  uint32_t worker; /* the owner's number for it */
  uint32_t count;  /* rn_dispatch_choice.count */
  uint32_t ticket; /* rn_dispatch_choice.ticket */
  struct rn_addr addr;
  uint16_t context_bytes; /* that its stream has before the request */
  uint8_t state;          /* enum try_state; written by try_set_state only */
  bool blocks : 1;        /* the worker speaks rpcnet/1 */
  bool is_older : 1;      /* it does, but does not know RN_TRAIT_IF_MARKED */
  bool if_marked : 1;     /* the try has that trait */
  bool to_leaver : 1;     /* it has RN_TRAIT_LAST_RESORT */
  bool fin_sent : 1;
  bool waits : 1;  /* counted in rn_forward.wait_share */
  bool closed : 1; /* the worker takes no more of the request */
};

/* How far forward_answer.c has read the answer. */
struct fwd_reading {
  uint64_t at;         /* bytes so far, without blocks */
  uint32_t item_bytes; /* streaming: of the present item, those that are still to come */
  uint8_t length_at;   /* streaming: how many bytes of that item's length have come */
  uint8_t text_bytes;  /* in fwd_call.text */
  uint8_t code;        /* enum rpcnet_code; OK: none was given so far */
  bool is_error : 1;   /* the answer is an error, or its last item so far has failed */
  bool refused : 1;    /* the status says that no handler has run */
  bool head : 1;       /* the first block has come, or was made up */
  bool marked : 1;     /* streaming: the end marker has come */
  bool differs : 1;    /* streaming: the present item is not the failed item */
  bool bare_items : 1; /* streaming: the first block has that field */
  bool good : 1;       /* streaming: a good item was reported */
  bool done : 1;
};

/* The window of one direction of a call. */
struct fwd_window {
  struct rn_tuning tuning, lead;
  struct rn_credit credit;
  uint64_t acked, allowed; /* by the receiver, when the sender last got credit */
  uint32_t from_us, to_us; /* the round trips to the sender and to the receiver */
  bool is_long;            /* together they are worth a head start */
  bool grows;              /* the last step of `tuning` has widened it */
  uint32_t seen;           /* the receiver's progress at the last look, modulo 2^32 */
};

/* What only a large or lasting call needs: call_flow. */
struct fwd_flow {
  struct fwd_window up, down;
  struct rn_gauge gauge;
  struct rn_pause pause;
  uint64_t told_ns;       /* when the worker last heard of that pause */
  uint32_t worker_credit; /* as queue_note_credit saw it last, modulo 2^32 */
  bool is_wanted; /* since the last look, the worker has said that calls wait for the slot */
  bool told_slot; /* credit_tell_slot has sent credit */
  bool up_waited; /* at the last look, bytes of the request were on their way to a worker */
};

/* ---- the states of a call ---- */

/* How far the client's request has come. A stream goes back and forth between the first two. */
enum fwd_request {
  REQUEST_PARTIAL, /* the client owes the rest of a unary request, or of an item */
  REQUEST_BETWEEN, /* between two items */
  REQUEST_WHOLE,   /* up to its last byte, or its end marker */
  REQUEST_FIN,
};

/* In the last two states, the call ends when the client's stream has taken the kept bytes. */
enum fwd_response {
  RESPONSE_AWAITED,
  RESPONSE_PASSING, /* from fwd_call.from */
  RESPONSE_FIN,
  RESPONSE_BROKEN, /* streaming: the worker was lost, or has reset the call */
};

/*   PLAIN --> JOB --> QUEUED <--> WAITED        Each of them may go to ENDED. */
enum fwd_place {
  PLACE_PLAIN,  /* the dispatcher does not know the call */
  PLACE_JOB,    /* fwd_call.job is valid from here on */
  PLACE_QUEUED, /* the call has no try; fwd_call.wait is valid from here on */
  PLACE_WAITED,
  PLACE_ENDED, /* it holds nothing but its own memory, which call_leave frees */
};

/* What the request is kept for. It only falls. */
enum fwd_replay {
  REPLAY_NONE,  /* bytes are dropped once the worker's stream has them */
  REPLAY_RETRY, /* another worker, after the present one has failed or refused */
  REPLAY_HEDGE, /* also a second worker beside a slow one */
};

/* Which handlers may run a call that no declared mark covers. It only rises. */
enum fwd_marking {
  MARKING_NONE,     /* any: it is a stream, or a handler has refused the trait */
  MARKING_TRIED,    /* any, but a try has the trait unless rn_forward.marks is against it */
  MARKING_WANTED,   /* a marked process was lost with it: marked ones, or those of older workers */
  MARKING_REQUIRED, /* only marked ones */
};

/* Whether a call may go to a draining worker: now, at the next news of one, or no more. PICKED
 * lasts from the pick of such a worker to the start of the try. */
enum fwd_leavers { LEAVERS_NOW, LEAVERS_PICKED, LEAVERS_LATER, LEAVERS_NEVER };

struct fwd_call {
  struct rn_forward *f;
  struct rn_quic_stream *client; /* NULL: closed */
  struct rn_forward_route *route;
  struct fwd_try *from;     /* the try whose answer is passed on; NULL: no answer yet */
  struct fwd_try *last;     /* the try that began last; NULL: none */
  struct fwd_buf req, resp; /* as h3 has the request, and as the client gets the answer */
  struct fwd_buf context;   /* its fields but TIME_LEFT, while a worker may need them */
  struct fwd_buf status;    /* the beginning of a block of the answer */
  struct rn_meter *meter;   /* may be NULL */
  uint64_t expires_ns;      /* when the caller's own time runs out; UINT64_MAX: never */
  uint64_t memo;            /* rn_forward_question.memo */
  uint64_t method_key;      /* for rn_forward.marks, unless MARKING_NONE */
  uint64_t note[2];         /* rn_rpc_arrival.note */
  uint64_t req_credited, resp_credited; /* up to these offsets the stream got credit */
  uint64_t id;                          /* unary */
  uint32_t item_bytes;                  /* streaming: as in fwd_reading, of the request */
  uint64_t length_at;                   /* unary: offset of the 8-byte length of the parameters */
  uint64_t params_bytes;                /* unary: that length, as far as it has come */
  struct fwd_reading reading;
  uint64_t begun_ns;
  uint64_t asked_ns; /* when bytes of the request came last */
  uint64_t moved_ns; /* when the call last made progress */
  struct rn_timer timer;
  struct rn_list node;                  /* in rn_forward.calls */
  uint64_t tried[RN_FORWARD_TRIES_MAX]; /* keys of workers to avoid, until the call is queued */
  uint32_t holder;                      /* index of the client's connection, in all shares */
  uint32_t caller_key;                  /* of the client's context */
  uint32_t chunks;                      /* buffers that the call holds */
  uint16_t waited_ms;                   /* of the client's context */
  struct rn_retry retry;
  uint8_t request, response, place, replay; /* enum fwd_request, and so on */
  uint8_t marking;                          /* enum fwd_marking */
  uint8_t traits;                           /* of the client's context */
  uint8_t events;                           /* that are being handled: call_enter */
  uint8_t tried_count;
  uint8_t try_count;    /* for the log; without those that found no free slot */
  uint8_t reset_code;   /* of the worker's reset, to be passed on */
  uint8_t watched;      /* rn_rpc_watch.begun's number for it, or 0 */
  uint8_t length_bytes; /* unary: how many of the eight have come; streaming: of an item's four */
  uint8_t kind;         /* enum rn_handler_kind */
  uint8_t name_bytes;   /* in `name`; 0: its method needs no meter */
  bool blocks;          /* the client speaks rpcnet/1 */
  bool bare_items;      /* streaming: the client's context has that field */
  bool has_standby;     /* the same */
  bool resends;         /* its context has ATTEMPTS: the client keeps the whole request */
  bool relayed;         /* the client is a gateway or a director */
  bool repeats;         /* the route or the client lets it run twice */
  bool may_have_run;    /* a try that has ended may have started a handler */
  bool met_older;       /* a worker that does not know RN_TRAIT_IF_MARKED was lost or left out */
  uint8_t leavers;      /* enum fwd_leavers */
  bool counted;         /* in route->in_flight */
  bool has_empty;       /* the request has an empty item */
  bool has_flow;        /* `flow` is initialised */
  bool was_recalled;
  struct fwd_try tries[TRIES_AT_ONCE];
  struct fwd_chunk small;         /* its bytes are small_bytes */
  struct fwd_chunk small_context; /* its bytes are context_bytes */
  uint8_t context_bytes[CONTEXT_BYTES];
  uint8_t small_bytes[SMALL_BYTES];
  char text[RN_FORWARD_TEXT_BYTES];  /* the beginning of the answer's error */
  char name[RN_METERING_NAME_BYTES]; /* of its method, until that has a meter */
  struct rn_waited wait;
  struct rn_dispatch_job job;
  struct fwd_flow flow;
};

/* How a call may be repeated. The fields are those of fwd_call, when the call begins. */
struct fwd_terms {
  uint64_t method_key;
  uint8_t traits, marking;
  bool repeats;
};

/* A whole small request that one worker has: forward_small.c. Unless a comment says otherwise, a
 * field is as in fwd_call or fwd_try. */
struct fwd_small {
  struct rn_list node; /* in rn_forward.smalls */
  struct rn_forward *f;
  struct rn_quic_stream *client, *s;
  struct rn_forward_route *route;
  struct rn_meter *meter;
  uint64_t begun_ns;
  struct rn_timer timer; /* for the first look, which needs a fwd_call */
  uint32_t worker, holder;
  struct fwd_terms terms;
  uint8_t request_bytes;
  uint8_t context_bytes; /* 0: the worker's stream has not taken the request */
  bool blocks, fin, counted, if_marked;
  /* A result needs nothing from here on. */
  bool relayed;
  uint8_t attempts;
  uint32_t has; /* of the client's context */
  uint32_t caller_key;
  uint64_t deadline_ns; /* 0: none */
  uint64_t memo;
  uint16_t waited_ms;
  struct rn_addr addr, caller;
  uint8_t request[SMALL_BYTES];
};

struct rn_forward {
  struct rn_quic *quic;
  struct rn_pool *pool;
  struct rn_rpc_server *server;
  const struct rn_forward_ops *ops;
  void *ctx;
  const struct rn_rpc_watch *watch; /* the last one that ops->watch gave */
  struct rn_forward_config cfg;
  struct rn_forward_limits lim;
  struct rn_rpc_diversion diversion;
  struct rn_slab *slab; /* calls */
  struct rn_slab *chunks;
  struct rn_dispatch *dispatch;
  const struct fwd_first *first; /* during rn_dispatch_choose: as in try_begin */
  uint32_t picked;               /* the result of try_pick */
  struct rn_addr picked_addr;
  uint8_t hash_key[16];
  struct rn_share *call_share, *chunk_share, *wait_share; /* by client's connection */
  struct rn_wheel *wheel;                                 /* the endpoint's */
  struct rn_list calls, smalls;
  struct rn_forward_stats stats;
  struct rn_share *window_share; /* credit beyond first windows, in bytes */
  struct rn_credit_pool credits; /* keeps the books of window_share */
  bool drains;
  uint64_t leavers_ns;       /* when rn_forward_try_leavers last looked at the waiting calls */
  uint64_t leavers_until_ns; /* there is no draining worker after this */
  struct rn_timer recall, unmarked;
  struct rn_marks marks;
  struct fwd_caller {
    uint32_t chunks;
    uint64_t claims_until_ns; /* a whole request of the caller waits, and may have a claim */
  } callers[KEY_CELLS];
};

static inline uint64_t forward_now(const struct rn_forward *f) { return rn_wheel_now(f->wheel); }

/* Each event of a call stands between these two. Any step may end the call, but none frees it. */
static inline void call_enter(struct fwd_call *k) { k->events++; }
static inline void call_leave(struct fwd_call *k) {
  if (--k->events == 0 && k->place == PLACE_ENDED)
    rn_slab_give(k->f->slab, k);
}

static inline struct fwd_flow *call_flow(struct fwd_call *k) {
  if (!k->has_flow)
    k->flow = (struct fwd_flow){ 0 };
  k->has_flow = true;
  return &k->flow;
}

/* Tells the call's caller from all others of the forwarder, except by chance. Never 0. */
static inline uint32_t caller_key_of(uint32_t caller_key, uint32_t holder) {
  const uint32_t key = caller_key * UINT32_C(0x9e3779b1) + holder + 1;
  return key != 0 ? key : UINT32_MAX;
}

static inline uint32_t call_key(const struct fwd_call *k) {
  return caller_key_of(k->caller_key, k->holder);
}

static inline struct fwd_caller *call_caller(const struct fwd_call *k) {
  return &k->f->callers[call_key(k) % KEY_CELLS];
}

/* A call of either form has ended. counted: as in fwd_call. */
static inline void call_uncount(struct rn_forward *f, struct rn_forward_route *r, uint32_t holder,
                                bool counted) {
  if (counted)
    rn_share_give(r->in_flight, holder, 1);
  r->calls--;
  f->stats.in_flight--;
  rn_share_give(f->call_share, holder, 1);
}

/* Whether data begins a unary result behind an empty block. */
static inline bool is_bare_result(const uint8_t *data, size_t len) {
  return len > RN_WIRE_RESULT_HEAD_BYTES && data[0] == RN_BLOCK_EMPTY &&
         data[1 + RESULT_TAG_AT] != 0;
}

/* What small_take has done for a call's first try. */
struct fwd_found {
  int err;                   /* of ops->pick, whose worker is in rn_forward.picked */
  struct rn_quic_conn *conn; /* to that worker; NULL: the pool has none ready */
};

/* What a call came with. */
struct fwd_first {
  const uint8_t *bytes;
  size_t len;
  const struct rn_context *context;
  const struct fwd_found *found; /* NULL: no worker was asked for */
};

/* forward.c */
/* Sets the fields of a call that is counted already, and takes its client's stream. */
void call_init(struct fwd_call *k, struct rn_forward *f, struct rn_forward_route *route,
               const struct rn_rpc_arrival *a, struct fwd_terms terms);
/* Gives a new call, whose context is kept, to a worker or to the queue. */
void call_send(struct fwd_call *k, const struct fwd_first *first);
/* Events of clients' streams (their owner is the fwd_call) and of streams to workers (their owner
 * is the rn_forward). */
extern const struct rn_quic_stream_events fwd_client_streams, fwd_worker_streams;
/* The length of the request, without bytes that came behind it. Only if call_is_asked. */
uint64_t call_request_bytes(const struct fwd_call *k);
/* Whether the client's request is complete. */
bool call_is_whole(const struct fwd_call *k);
/* Whether the worker has what it needs to answer. A streaming call needs no complete request. */
bool call_is_asked(const struct fwd_call *k);
/* Whether the next bytes have to come from the worker. If not, a failure is not the worker's fault:
 * the request is not complete, or the client does not read the answer. */
bool call_waits_for_worker(const struct fwd_call *k);

/* forward_small.c */
/* Whether a call that begins with these bytes may have a short record. */
bool small_fits(const struct rn_forward *f, const struct rn_forward_route *r,
                const struct rn_rpc_arrival *a, const uint8_t *bytes, size_t len);
/* Forwards such a call. m has f, route, meter and holder, and its route has room for it. */
void small_take(struct fwd_small *m, const struct rn_rpc_arrival *a, const uint8_t *bytes,
                size_t len, bool fin);

/* forward_prefetch.c: the event `prefetch` of streams to workers, for each form of call. */
void fwd_prefetch(struct rn_quic_stream *const *streams, size_t count);
void fwd_prefetch_small(struct rn_quic_stream *const *streams, size_t count);

/* forward_time.c */
/* When the route's timeout ends the call if nothing moves; UINT64_MAX: never. */
uint64_t call_late_ns(const struct fwd_call *k);
/* The error of that timeout, in out[RN_DEADLINE_TEXT_BYTES]. Returns out. */
const char *call_late_text(const struct fwd_call *k, char *out);
/* Whether a client that gives the call up now does so because its time has run out. */
bool call_is_at_deadline(const struct fwd_call *k);
static inline bool call_has_expired(const struct fwd_call *k) {
  return k->expires_ns <= forward_now(k->f);
}
/* Sets the call's timer to its next look, or to the next try_look if that is earlier. */
void call_arm(struct fwd_call *k);
/* The same as if it had been called at that time. */
void call_arm_from(struct fwd_call *k, uint64_t from_ns);
struct fwd_times {
  uint64_t look_ns; /* a fwd_call would have no look before then */
  uint64_t left_ns; /* for the worker's context; UINT64_MAX: there is no limit */
};
/* Of a call that begins now. */
struct fwd_times small_times(const struct fwd_small *m);
void call_on_timer(struct rn_timer *t);

/* forward_buf.c: appends len bytes to b. small: a chunk to use first, with its cap and bytes, or
 * NULL. RN_OK or RN_ERR_LIMIT. */
int buf_append(struct fwd_call *k, struct fwd_buf *b, struct fwd_chunk *small, const uint8_t *data,
               size_t len);
/* b is empty, and its next len bytes are those of `small`. */
static inline void buf_fill_small(struct fwd_buf *b, struct fwd_chunk *small, size_t len) {
  small->next = NULL;
  small->at = b->end;
  small->len = (uint32_t)len;
  b->head = b->tail = small;
  b->end += len;
}
/* As buf_append for bytes of the request, by reference. queued: from rn_quic_stream_last. */
int buf_refer(struct fwd_call *k, const uint8_t *queued, size_t len);
/* The bytes at offset `at`, base <= at < end; *len: how many, at least 1. */
const uint8_t *buf_at(const struct fwd_buf *b, uint64_t at, size_t *len);
/* Copies the first bytes of b, of which none was trimmed. Returns how many, at most cap. */
size_t buf_copy(const struct fwd_buf *b, uint8_t *out, size_t cap);
/* Frees everything before offset upto. */
void buf_trim(struct fwd_call *k, struct fwd_buf *b, const struct fwd_chunk *small, uint64_t upto);
static inline size_t buf_bytes(const struct fwd_buf *b) { return (size_t)(b->end - b->base); }
/* Counts bytes that were passed on without being kept; b is empty. */
static inline void buf_pass(struct fwd_buf *b, size_t len) { b->base = b->end += len; }
static inline bool buf_empty(const struct fwd_buf *b) { return b->base == b->end; }

/* forward_context.c */
/* Keeps what workers get of x. RN_OK, RN_ERR_TOOBIG or RN_ERR_LIMIT. */
int context_keep(struct fwd_call *k, const struct rn_context *x);
/* The fields of x that workers get as they are. */
static inline uint32_t context_passed(const struct rn_forward_route *r,
                                      const struct rn_context *x) {
  return (x->has & ~(RN_HAS_ONE_HOP | RN_HAS(ATTEMPTS) | RN_HAS(CALLER_KEY))) |
         (r->wants_load ? RN_HAS(WANTS_LOAD) : 0);
}
static inline bool context_has_only_caller(const struct rn_forward_route *r,
                                           const struct rn_context *x) {
  return context_passed(r, x) == RN_HAS(CALLER_ADDR);
}
/* context_keep for such a context. */
void context_keep_caller(struct fwd_call *k, const struct rn_addr *caller);
void context_drop(struct fwd_call *k);
/* Writes the context and the first bytes of the request to t. Errors as rn_quic_stream_write. */
int context_write(struct fwd_try *t, const uint8_t *data, size_t len, bool fin);
/* The same for the whole request of m, with FIN. */
int context_write_small(struct fwd_small *m, const uint8_t *request, uint64_t left_ns);

/* forward_status.c: passes on the next bytes of t's stream, in the form that the client speaks. */
void status_translate(struct fwd_try *t, const uint8_t *data, size_t len, bool fin);

/* forward_try.c */
/* Picks a worker for try t: the call has none, or t is its hedge. first: what the call came with;
 * NULL: use the bytes that are kept. RN_OK: a worker is being asked. RN_ERR_AGAIN: the call may
 * wait for one, see queue_wait. RN_ERR_LIMIT, or RN_ERR_NOENT: there is no worker. */
int try_begin(struct fwd_call *k, struct fwd_try *t, const struct fwd_first *first);
/* Gives k, which has had no try, the one that m has begun. */
void try_adopt(struct fwd_call *k, const struct fwd_small *m);
/* The call as ops->pick sees it. Kept bytes are copied to head. */
struct rn_forward_question try_question(struct fwd_call *k, const struct fwd_first *first,
                                        uint8_t head[HEAD_BYTES]);
/* Asks ops->pick, and returns as it does. */
int try_pick(struct fwd_call *k, const struct fwd_first *first, struct rn_dispatch_choice *c);
/* Gives a call that has waited to the worker just picked. */
void try_start(struct fwd_call *k, const struct rn_dispatch_choice *c, bool to_leaver);
/* t has failed, and no byte of its answer was passed on. True: t has ended as `how`, and the call
 * has another worker, waits for one, or has ended. ops->replied has then got reply, unless that is
 * NULL. False: the call cannot go on without t, which stays as it is. */
bool try_again(struct fwd_try *t, struct rn_setback s, enum rn_forward_outcome how,
               const struct rn_forward_reply *reply);
/* The same for a failure without an answer. A call that cannot go on ends with `why`. */
void try_failed(struct fwd_try *t, enum rn_setback_kind kind, enum rn_forward_outcome how,
                enum rn_reason why);
/* A worker that is alive has given the call up. */
void try_rejected(struct fwd_try *t, enum rn_reason why);
/* As the event `silent` of t's stream. */
void try_silent(struct fwd_try *t, bool may_fail);
/* Whether t's worker may have started a handler. */
bool try_may_have_run(const struct fwd_try *t);
/* Ends t in any state. Its stream, if still open, is given up unless its answer is complete. */
void try_end(struct fwd_try *t, enum rn_forward_outcome how);
/* t's stream was closed. */
void try_closed(struct fwd_try *t);
/* t is the first to answer: ends the other try. No more tries will begin. */
void try_wins(struct fwd_try *t);
/* No byte of an answer has come for long: begins a hedge, or replaces a worker that is late. */
void try_look(struct fwd_call *k);
/* When to call try_look; UINT64_MAX: never. */
uint64_t try_look_ns(const struct fwd_call *k);
bool try_is_live(const struct fwd_try *t);
/* Whether t has a stream that takes more of the request. */
bool try_listens(const struct fwd_try *t);

/* forward_recall.c */
void recall_on_timer(struct rn_timer *timer);

/* forward_marks.c */
struct fwd_terms marks_terms(const struct rn_forward *f, const struct rn_forward_route *r,
                             const struct rn_rpc_arrival *a);
/* Whether the client's RN_TRAIT_IF_MARKED is known to be in vain. */
bool marks_refuse(struct fwd_call *k);
/* Of rn_forward.unmarked: refuses such calls that were waiting before it was known. */
void marks_on_timer(struct rn_timer *timer);
/* Decides whether t, which is about to go over c, has the trait. False: it must not go there. */
bool marks_open(struct fwd_try *t, const struct rn_quic_conn *c);
/* The same for m, whose worker knows the trait. */
bool marks_for_small(const struct fwd_small *m);
/* The traits for a worker, from the client's. */
static inline uint8_t marks_passed(uint8_t traits, bool repeats, bool if_marked) {
  return (uint8_t)((traits & (RN_TRAIT_UNNAMED | RN_TRAIT_CHILD)) |
                   (repeats ? RN_TRAIT_REPEATS : 0) | (if_marked ? RN_TRAIT_IF_MARKED : 0));
}
static inline uint8_t marks_traits(const struct fwd_try *t) {
  return (uint8_t)(marks_passed(t->call->traits, t->call->repeats, t->if_marked) |
                   (t->to_leaver ? RN_TRAIT_LAST_RESORT : 0));
}
/* t has failed with s. Returns whether the call can go on without the trait. */
bool marks_failed(struct fwd_try *t, struct rn_setback s);
/* Whether the call may run again if t is lost. */
static inline bool try_may_repeat(const struct fwd_try *t) {
  return t->call->repeats || t->if_marked;
}

/* forward_queue.c */
extern const struct rn_dispatch_ops fwd_dispatch_ops;
/* Visits the calls that are queued, or else all others. act may end any call, not only its own. */
void call_for_each(struct rn_forward *f, bool queued, void (*act)(struct fwd_call *k));
/* Fills in k->job, once. first: as in try_begin. */
void queue_make_job(struct fwd_call *k, const struct fwd_first *first);
/* The call has no try, and waits for a place. */
void queue_wait(struct fwd_call *k);
/* k is PLACE_QUEUED, and ends. */
void queue_give_up(struct fwd_call *k);
/* The worker may have given credit to t, whose call has a flow. */
void queue_note_credit(const struct fwd_try *t);
/* Tells the worker if the client has paused within a unary request. */
void queue_tell_pause(struct fwd_call *k);
/* Why k has to give its slot to a call that waits, if it has to. Call it about once a second. */
enum rn_reason queue_judge(struct fwd_call *k);

/* forward_answer.c: reads the next bytes of t's answer, before they are passed on, and calls
 * ops->replied. Lowers *len to leave out what follows a stream's end marker. True: they are a whole
 * answer, which says that the worker lacks the method. */
bool answer_read(struct fwd_try *t, const uint8_t *data, size_t *len, bool fin);
/* Takes code and text of one of the answer's blocks. */
void answer_has_status(struct fwd_call *k, const struct rn_status *st);
/* A stream's trailer was read, or there is none. */
void answer_stream_ends(const struct fwd_try *t);

/* forward_pump.c */
/* Passes on bytes of the request. */
void pump_request(struct fwd_call *k, const uint8_t *data, size_t len);
/* Have the next bytes of the request, or of t's answer, decrypted into the receiver's send queue.
 * Call them last in an event that brought bytes. */
void pump_expect_request(struct fwd_call *k);
void pump_expect_response(const struct fwd_try *t);
/* Keeps bytes of the request that no worker takes now. False: there is no room, and k has ended. */
bool pump_keep(struct fwd_call *k, const uint8_t *data, size_t len);
/* Passes on bytes of the answer, from k->from. */
void pump_response(struct fwd_call *k, const struct rn_quic_part *parts, size_t count, bool fin);
/* Writes the kept part of the request that t has not got yet, as far as its stream takes it. */
void pump_to_worker(struct fwd_try *t);
/* Writes the kept part of the answer. */
void pump_to_client(struct fwd_call *k);
/* Frees the part of the request that no try needs any more, and gives the client credit. */
void pump_settle(struct fwd_call *k);
/* Whether a worker has the call that cannot take its empty item. The call's timer ends it. */
bool pump_meets_empty(const struct fwd_call *k);

/* forward_credit.c: give the credit that is due for the request, and for the answer of k->from. */
void credit_client(struct fwd_call *k);
/* Tells a proxy once that its stream has a slot. Call this at each look. */
void credit_tell_slot(struct fwd_call *k);
void credit_worker(struct fwd_call *k);
/* k has a flow, and ends. */
void credit_return(struct fwd_call *k);

/* forward_end.c */
/* The answer is complete and queued for the client. */
void end_answered(struct fwd_call *k);
/* The client gave up. */
void end_cancelled(struct fwd_call *k);
/* The call failed: the client gets an error text, or a reset if part of an answer was already
 * passed on. */
void end_failed(struct fwd_call *k, enum rn_reason why);
/* The same for a call that is refused at once and has no fwd_call. */
void end_refused(struct rn_forward *f, struct rn_meter *meter, const struct rn_rpc_arrival *a,
                 uint64_t id, enum rn_reason why, bool fin);
