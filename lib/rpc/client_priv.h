/* lib/rpc/client_priv.h: what client.c and client_answer.c share. Only they include it. */
#pragma once
#include "rpc/client.h"
#include "rpc/flow/tuning.h"
#include "util/buddy.h"
#include "util/slab.h"
#include "util/wheel.h"

/* The next part in the answer of a streaming call. Without blocks there are only items. */
enum answer_part { PART_ITEMS, PART_HEAD, PART_TRAILER };

struct rn_rpc_client_call {
  /* Zero at first, up to v. */
  uint8_t *body;
  size_t body_len, body_cap, need;
  size_t owed; /* bytes that came in a pause or in line: the stream has no credit for them yet */
  size_t item_sent; /* bytes of an item that is queued only in part */
  size_t booked;    /* its part of rn_rpc_client.booked */
  /* streaming: the events of struct rn_rpc_stream_events */
  void (*item)(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len);
  void (*writable)(void *user, struct rn_rpc_client_call *call);
  void (*head)(void *user, const struct rn_status *status);
  void (*failed)(void *user, struct rn_rpc_client_call *call);
  void (*coming)(void *user, size_t bytes);
  size_t coming_bytes; /* what `coming` was told last */
  /* No more bytes will come: how the call ends if those that are kept do not end it. NULL: more
   * may come. */
  const struct rn_rpc_result *last;
  bool streaming : 1;
  bool ended : 1; /* our end marker is queued */
  bool paused : 1;
  bool busy : 1;    /* stream_data is working on it, and frees it */
  bool over : 1;    /* done was called */
  bool is_paid : 1; /* rn_rpc_client_paid_by */
  bool in_line : 1; /* its answer waits for memory, and gets little credit */
  bool has_gate : 1;
  bool is_held : 1;    /* its gate has refused, so it gets no credit */
  bool blocks : 1;     /* the connection has the ALPN name rpcnet/1 */
  bool sends_bare : 1; /* its context has BARE_ITEMS */
  bool reads_bare : 1; /* so has the first block of the answer */
  bool sent_empty : 1;
  uint8_t part;          /* streaming: enum answer_part */
  uint16_t reset_reason; /* enum rn_reason */

  struct rn_rpc_client *v;
  struct rn_quic_stream *s; /* NULL: it was closed during a pause */
  uint64_t id;
  rn_rpc_done done;
  void *user;
  uint64_t timeout_ns;
  struct rn_timer timer;
  struct rn_list node; /* in_line: in rn_rpc_client.line. is_held: in its `held` */
  rn_rpc_gate *gate;
  /* streaming: its window, and the bytes that have got credit again, modulo 2^32 */
  struct rn_tuning tuning;
  uint32_t taken;
  struct rn_credit credit;
  uint32_t body_read; /* paused: bytes at the front of `body` that are delivered already */
};

struct rn_rpc_client {
  struct rn_slab *calls;
  struct rn_buddy *bodies;
  struct rn_wheel *wheel;
  size_t max_response_bytes, body_bytes, unary_bytes;
  void (*give_back)(void *pages, size_t bytes);
  uint64_t next_id;
  struct rn_timer drip;          /* set while `line` has calls */
  size_t booked;                 /* memory that the large answers which are under way will need */
  struct rn_list line;           /* calls whose answers wait for that, oldest first */
  struct rn_credit_pool windows; /* an eighth of body_bytes: a pause has to keep a whole window */
  uint64_t window_limit;
  const struct rn_quic_conn *payer; /* NULL: none */
  struct rn_list held;
  struct rn_timer trim; /* set since the last peak of `bodies` */
};

/* More than this in `bodies` is a peak. It is over after a time that is longer than most pauses of
 * an active client. */
#define CLIENT_PEAK_BYTES (256u << 10)
#define CLIENT_PEAK_NS    UINT64_C(3000000000)

/* User pointer of streams whose call is over. */
extern char rn_rpc_client_answered;

/* Ends the call: detaches it from its stream, calls done, and frees it unless it is busy. */
void rn_rpc_client_finish(struct rn_rpc_client_call *c, const struct rn_rpc_result *r);
void rn_rpc_client_fail(struct rn_rpc_client_call *c, int err, const char *text);
/* Tells the peer that the call is given up. */
void rn_rpc_client_drop_stream(struct rn_rpc_client_call *c);
void rn_rpc_client_call_free(struct rn_rpc_client_call *c);
/* c is about to be freed, and has booked memory or waits for it. */
void rn_rpc_client_unbook(struct rn_rpc_client_call *c);

static inline void send_fin(struct rn_rpc_client_call *c) {
  if (c->s != NULL)
    rn_quic_stream_write(c->s, NULL, 0, true);
}

static inline void restart_timer(struct rn_rpc_client_call *c) {
  if (c->timeout_ns != 0 && !c->paused)
    rn_wheel_set(c->v->wheel, &c->timer, rn_wheel_now(c->v->wheel) + c->timeout_ns);
}

/* Frees c->body, and leaves the pointer as it is. */
static inline void rn_rpc_client_free_body(const struct rn_rpc_client_call *c) {
  const size_t page = 65536; /* a multiple of each machine's */
  struct rn_rpc_client *v = c->v;
  if (c->body == NULL)
    return;
  if (v->give_back != NULL && rn_buddy_in_use(v->bodies) > CLIENT_PEAK_BYTES)
    rn_wheel_set(v->wheel, &v->trim, rn_wheel_now(v->wheel) + CLIENT_PEAK_NS);
  if (v->give_back != NULL && c->body_cap > page && rn_buddy_in_use(v->bodies) > v->unary_bytes) {
    const size_t skipped = -(uintptr_t)c->body % page;
    v->give_back(c->body + skipped, (c->body_cap - skipped) / page * page);
  }
  rn_buddy_free(v->bodies, c->body);
}
