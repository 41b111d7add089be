/* lib/rpc/client.c
 *
 * A unary request carries FIN, so that the call costs one STREAM frame each way. A streaming call
 * sends FIN when the answer has ended. client_answer.c reads the answers. */
#include "rpc/client.h"
#include "quic/liveness.h"
#include "quic/window.h"
#include "rpc/client_priv.h"
#include "rpc/flow/tuning.h"
#include "rpc/deadline.h"
#include "rpc/item.h"
#include "util/buddy.h"
#include "util/err.h"
#include "util/layout.h"
#include "util/list.h"
#include "util/slab.h"
#include "util/wheel.h"
#include "wire/rpc.h"

#include <string.h>

#define BODY_BLOCK_BYTES 4096u
#define COPIED_MOST      2048u /* of lent params: a copy of these costs less than a segment more */
#define SIZE_CAP         ((size_t)1 << 30)
#define PART_BYTES       ((size_t)64 << 10) /* of an item, at a time */

char rn_rpc_client_answered;

/* ---- memory ---- */

struct layout {
  size_t windows, calls, bodies, total, region;
};

static struct layout layout_of(const struct rn_rpc_client_limits *lim) {
  struct layout l;
  l.region = (lim->body_bytes + BODY_BLOCK_BYTES - 1) / BODY_BLOCK_BYTES * BODY_BLOCK_BYTES;
  l.windows = (sizeof(struct rn_rpc_client) + 63) & ~(size_t)63;
  l.calls = l.windows + rn_share_footprint(1);
  l.bodies = l.calls + rn_slab_footprint(sizeof(struct rn_rpc_client_call), lim->calls);
  l.total = (l.bodies + rn_buddy_footprint(l.region, BODY_BLOCK_BYTES) + 63) & ~(size_t)63;
  return l;
}

size_t rn_rpc_client_footprint(const struct rn_rpc_client_limits *lim) {
  if (lim->calls < 1 || lim->calls > 1u << 24 || lim->body_bytes < 65536)
    return 0;
  return layout_of(lim).total;
}

static void on_trim(struct rn_timer *t) {
  const struct rn_rpc_client *v = RN_LIST_ENTRY(t, struct rn_rpc_client, trim);
  rn_buddy_give_back_all(v->bodies, v->give_back);
}

int rn_rpc_client_init(void *mem, const struct rn_rpc_client_limits *lim, size_t max_response_bytes,
                       struct rn_wheel *wheel, struct rn_rpc_client **out) {
  if (rn_rpc_client_footprint(lim) == 0 || max_response_bytes < 32 || max_response_bytes > SIZE_CAP)
    return RN_ERR_INVAL;
  const struct layout l = layout_of(lim);
  uint8_t *base = mem;
  struct rn_rpc_client *v = mem;
  *v = (struct rn_rpc_client){ .wheel = wheel,
                               .max_response_bytes = max_response_bytes,
                               .body_bytes = l.region,
                               .unary_bytes =
                                   lim->unary_bytes != 0 ? lim->unary_bytes : l.region / 2,
                               .give_back = lim->give_back,
                               .next_id = 1 };
  const struct rn_share_config windows = { .total = l.region / 8, .holders = 1, .whole = true };
  struct rn_share *share;
  rn_share_init(memset(base + l.windows, 0, rn_share_footprint(1)), &windows, &share);
  rn_credit_pool_init(&v->windows, share, wheel, NULL);
  rn_list_init(&v->line);
  rn_list_init(&v->held);
  rn_timer_init(&v->trim, on_trim);
  rn_slab_init(base + l.calls, sizeof(struct rn_rpc_client_call), lim->calls, &v->calls);
  rn_buddy_init(base + l.bodies, l.region, BODY_BLOCK_BYTES, &v->bodies);
  *out = v;
  return RN_OK;
}

void rn_rpc_client_configure(struct rn_rpc_client *v, size_t max_response_bytes) {
  v->max_response_bytes = max_response_bytes;
}

/* ---- end ---- */

void rn_rpc_client_call_free(struct rn_rpc_client_call *c) {
  struct rn_rpc_client *v = c->v;
  rn_wheel_cancel(v->wheel, &c->timer);
  rn_rpc_client_free_body(c);
  if (c->booked != 0)
    rn_rpc_client_unbook(c);
  if (c->streaming || c->is_held) {
    if (c->is_held)
      rn_list_remove(&c->node);
    if (c->streaming)
      rn_credit_return(&v->windows, &c->credit);
  }
  rn_slab_give(v->calls, c);
}

void rn_rpc_client_finish(struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  if (c->over)
    return;
  c->over = true;
  if (c->s != NULL)
    rn_quic_stream_set_user(c->s, &rn_rpc_client_answered);
  if (c->is_paid && c->s != NULL) /* the payer may end now */
    rn_quic_stream_paid_by(c->s, rn_quic_stream_conn(c->s));
  c->done(c->user, c, r);
  if (!c->busy)
    rn_rpc_client_call_free(c);
}

void rn_rpc_client_fail(struct rn_rpc_client_call *c, int err, const char *text) {
  rn_rpc_client_finish(c, &(struct rn_rpc_result){ .err = err, .text = text, .id = c->id });
}

/* Closes the stream as a published client does when it drops a call: FIN, and STOP_SENDING if the
 * peer has not finished. Items that were cut short must not look complete, so they get no FIN. */
void rn_rpc_client_drop_stream(struct rn_rpc_client_call *c) {
  if (c->s == NULL)
    return;
  if (c->streaming && !c->ended)
    rn_quic_stream_reset(c->s, 0);
  else
    send_fin(c);
  rn_quic_stream_stop(c->s, 0);
}

/* STOP_SENDING may overtake such a request, which would then be uploaded and run in vain. */
static bool is_uploading(const struct rn_rpc_client_call *c) {
  return c->s != NULL && c->blocks && !c->streaming &&
         rn_quic_stream_queued(c->s) > RN_QUIC_FIRST_WINDOW;
}

void rn_rpc_client_cancel(struct rn_rpc_client_call *call) {
  if (is_uploading(call))
    rn_quic_stream_reset(call->s, 0);
  rn_rpc_client_drop_stream(call);
  rn_rpc_client_fail(call, RN_ERR_CANCEL, "Connection error: cancelled");
}

/* Call it before the stream is dropped: only the first code of each direction is sent. */
static void say_expired(struct rn_rpc_client_call *c) {
  if (c->s == NULL || !c->blocks)
    return;
  rn_quic_stream_stop(c->s, RN_RESET_DEADLINE);
  if ((c->streaming && !c->ended) || is_uploading(c))
    rn_quic_stream_reset(c->s, RN_RESET_DEADLINE);
}

void rn_rpc_client_expire(struct rn_rpc_client_call *call) {
  say_expired(call);
  rn_rpc_client_cancel(call);
}

void rn_rpc_client_abandon(struct rn_rpc_client_call *call) {
  if (call->s != NULL)
    rn_quic_stream_reset(call->s, 0);
  rn_rpc_client_cancel(call);
}

void rn_rpc_client_paid_by(struct rn_rpc_client *v, const struct rn_quic_conn *c) { v->payer = c; }

/* ---- start ---- */

static void on_timer(struct rn_timer *t);

/* The start of a call's bytes: its block, and then the head of a request. */
struct front {
  size_t len;
  uint8_t bytes[RN_BLOCK_BYTES_MAX + RN_WIRE_REQUEST_HEAD_BYTES(RN_WIRE_NAME_BYTES_MAX)];
};

/* Writes the block, if the connection has blocks. False: the context is too long. */
static inline bool front_begin(struct front *f, const struct rn_quic_conn *conn,
                               const struct rn_context *context) {
  f->len = rn_quic_conn_has_blocks(conn);
  f->bytes[0] = RN_BLOCK_EMPTY;
  if (f->len == 0 || context == NULL)
    return true;
  f->len = rn_context_put(context, f->bytes, RN_BLOCK_BYTES_MAX);
  return f->len > 0;
}

/* A call with a new stream, which is about to send len bytes. RN_OK, or the errors of
 * rn_rpc_client_call. */
static inline int call_new(struct rn_rpc_client *v, struct rn_quic_conn *conn, size_t len,
                           struct rn_rpc_client_call **out) {
  /* Without send buffers, a stream would be opened only to be reset. */
  struct rn_rpc_client_call *c = rn_quic_conn_has_room(conn, len) ? rn_slab_take(v->calls) : NULL;
  if (c == NULL)
    return RN_ERR_LIMIT;
  rn_clear(c, offsetof(struct rn_rpc_client_call, v));
  c->v = v;
  rn_timer_init(&c->timer, on_timer);
  const int err = rn_quic_stream_open(conn, &c->s);
  if (err != RN_OK) {
    rn_slab_give(v->calls, c);
    return err;
  }
  rn_quic_stream_set_user(c->s, &rn_rpc_client_answered);
  c->is_paid = v->payer != NULL;
  if (c->is_paid)
    rn_quic_stream_paid_by(c->s, v->payer);
  *out = c;
  return RN_OK;
}

/* Begins the call if its first bytes were written (write_err is RN_OK), else frees it. */
static inline int call_begin(struct rn_rpc_client_call *c, int write_err,
                             struct rn_rpc_client_call **out) {
  if (write_err != RN_OK) {
    if (c->is_paid)
      rn_quic_stream_paid_by(c->s, rn_quic_stream_conn(c->s));
    rn_quic_stream_reset(c->s, 0);
    rn_quic_stream_stop(c->s, 0);
    rn_slab_give(c->v->calls, c);
    return RN_ERR_LIMIT;
  }
  rn_quic_stream_set_user(c->s, c);
  restart_timer(c);
  if (out != NULL)
    *out = c;
  return RN_OK;
}

/* A small request is written in place. loan: NULL, or the same params. */
static int write_request(struct rn_rpc_client_call *c, struct front *f, const char *method,
                         size_t method_bytes, const void *params, size_t len,
                         const struct rn_quic_loan *loan) {
  const size_t head_bytes = RN_WIRE_REQUEST_HEAD_BYTES(method_bytes);
  uint8_t *at = NULL;
  const int err = rn_quic_stream_message(c->s, f->len + head_bytes + len, &at);
  if (err == RN_ERR_TOOBIG) {
    rn_wire_request_head(f->bytes + f->len, c->id, method, method_bytes, len);
    const struct rn_quic_part parts[] = { { f->bytes, f->len + head_bytes }, { params, len } };
    return loan != NULL ? rn_quic_stream_lend(c->s, parts, loan)
                        : rn_quic_stream_writev(c->s, parts, 2, true);
  }
  if (err != RN_OK)
    return err;
  at[0] = f->bytes[0]; /* without blocks, the head overwrites it */
  if (f->len > 1)
    memcpy(at, f->bytes, f->len);
  at += f->len;
  rn_wire_request_head(at, c->id, method, method_bytes, len);
  if (len > 0) /* or params may be NULL */
    memcpy(at + head_bytes, params, len);
  return RN_OK;
}

static inline int start_unary(struct rn_rpc_client *v, struct rn_quic_conn *conn,
                              const char *method, const struct rn_context *context,
                              const void *params, size_t len, const struct rn_quic_loan *loan,
                              uint64_t timeout_ns, rn_rpc_done done, void *user,
                              struct rn_rpc_client_call **out) {
  struct rn_rpc_client_call *c = NULL;
  const size_t method_bytes = strlen(method);
  struct front f;
  if (method_bytes > RN_WIRE_NAME_BYTES_MAX || !front_begin(&f, conn, context))
    return RN_ERR_INVAL;
  const size_t counted = loan != NULL ? rn_quic_conn_loan_bytes(conn, len) : len;
  int err = call_new(v, conn, f.len + RN_WIRE_REQUEST_HEAD_BYTES(method_bytes) + counted, &c);
  if (err != RN_OK)
    return err;
  c->blocks = f.len > 0;
  c->id = v->next_id;
  c->done = done;
  c->user = user;
  c->timeout_ns = timeout_ns;
  err = call_begin(c, write_request(c, &f, method, method_bytes, params, len, loan), out);
  if (err == RN_OK)
    v->next_id++;
  return err;
}

int rn_rpc_client_call(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                       const void *params, size_t len, uint64_t timeout_ns, rn_rpc_done done,
                       void *user, struct rn_rpc_client_call **out) {
  return start_unary(v, conn, method, NULL, params, len, NULL, timeout_ns, done, user, out);
}

int rn_rpc_client_call_copied(struct rn_rpc_client *v, struct rn_quic_conn *conn,
                              const char *method, const struct rn_context *context,
                              const void *params, size_t len, uint64_t timeout_ns, rn_rpc_done done,
                              void *user, struct rn_rpc_client_call **out) {
  return start_unary(v, conn, method, context, params, len, NULL, timeout_ns, done, user, out);
}

int rn_rpc_client_call_lent(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                            const struct rn_quic_loan *params, uint64_t timeout_ns,
                            rn_rpc_done done, void *user, struct rn_rpc_client_call **out) {
  return rn_rpc_client_call_with(v, conn, method, NULL, params, timeout_ns, done, user, out);
}

int rn_rpc_client_call_with(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                            const struct rn_context *context, const struct rn_quic_loan *params,
                            uint64_t timeout_ns, rn_rpc_done done, void *user,
                            struct rn_rpc_client_call **out) {
  const bool copied = params->len <= COPIED_MOST;
  const int err = start_unary(v, conn, method, context, params->data, params->len,
                              copied ? NULL : params, timeout_ns, done, user, out);
  if ((copied || err != RN_OK) && params->release != NULL)
    params->release(params->arg);
  return err;
}

int rn_rpc_client_stream(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                         uint64_t idle_timeout_ns, const struct rn_rpc_stream_events *ev,
                         void *user, struct rn_rpc_client_call **out) {
  return rn_rpc_client_stream_with(v, conn, method, NULL, idle_timeout_ns, ev, user, out);
}

int rn_rpc_client_stream_with(struct rn_rpc_client *v, struct rn_quic_conn *conn,
                              const char *method, const struct rn_context *context,
                              uint64_t idle_timeout_ns, const struct rn_rpc_stream_events *ev,
                              void *user, struct rn_rpc_client_call **out) {
  struct rn_rpc_client_call *c = NULL;
  const size_t method_bytes = strlen(method);
  struct front f;
  if (method_bytes == 0 || method_bytes > RN_WIRE_NAME_BYTES_MAX || !front_begin(&f, conn, context))
    return RN_ERR_INVAL;
  const int err = call_new(v, conn, f.len + 4 + method_bytes, &c);
  if (err != RN_OK)
    return err;
  c->blocks = f.len > 0;
  c->part = c->blocks ? PART_HEAD : PART_ITEMS;
  c->sends_bare = c->blocks && context != NULL && (context->has & RN_HAS(BARE_ITEMS)) != 0;
  c->head = ev->head;
  c->failed = ev->failed;
  c->coming = ev->coming;
  c->coming_bytes = 0;
  c->id = 0;
  c->done = ev->done;
  c->user = user;
  c->timeout_ns = idle_timeout_ns;
  c->item = ev->item;
  c->writable = ev->writable;
  c->streaming = true;
  c->tuning = (struct rn_tuning){ .window = rn_quic_stream_window(c->s).first,
                                  .since_ns = rn_wheel_now(v->wheel) };
  c->credit = (struct rn_credit){ 0 };
  c->taken = c->body_read = 0;
  /* The method's name has the form of an item. */
  rn_wire_put_u32(f.bytes + f.len, (uint32_t)method_bytes);
  const struct rn_quic_part parts[] = { { f.bytes, f.len + 4 }, { method, method_bytes } };
  return call_begin(c, rn_quic_stream_writev(c->s, parts, 2, false), out);
}

int64_t rn_rpc_client_stream_id(const struct rn_rpc_client_call *call) {
  return rn_quic_stream_id(call->s);
}

/* Queues only what the peer has given credit for. So a call that waits at its server holds no send
 * buffers, which the running calls need. */
static __attribute__((noinline)) int send_within_credit(struct rn_rpc_client_call *c,
                                                        const uint8_t *data, size_t len) {
  uint8_t head[4];
  rn_wire_put_u32(head, (uint32_t)len);
  while (c->item_sent < len) {
    const uint64_t credit = rn_quic_stream_credit_left(c->s);
    if (credit == 0) {
      rn_quic_stream_watch(c->s);
      return RN_ERR_AGAIN;
    }
    const size_t n =
        rn_least(len - c->item_sent, rn_least(rn_most(credit, COPIED_MOST), PART_BYTES));
    const struct rn_quic_part parts[] = { { head, c->item_sent == 0 ? sizeof(head) : 0 },
                                          { data + c->item_sent, n } };
    const int err = rn_quic_stream_writev(c->s, parts, 2, false);
    if (err != RN_OK)
      return err;
    c->item_sent += n;
  }
  c->item_sent = 0;
  return RN_OK;
}

static __attribute__((noinline)) int send_empty(struct rn_rpc_client_call *c) {
  uint8_t frame[4];
  if (!c->sends_bare)
    return RN_ERR_INVAL;
  if (c->ended || c->s == NULL)
    return RN_ERR_CLOSED;
  rn_wire_put_u32(frame, RN_WIRE_EMPTY_ITEM);
  const int err = rn_quic_stream_write(c->s, frame, sizeof(frame), false);
  c->sent_empty |= err == RN_OK;
  return err;
}

int rn_rpc_client_send(struct rn_rpc_client_call *call, const void *data, size_t len) {
  if (len - 1 >= RN_WIRE_FAILED_ITEM - 1)
    return len == 0 ? send_empty(call) : RN_ERR_INVAL;
  if (call->ended || call->s == NULL)
    return RN_ERR_CLOSED;
  if (call->item_sent == 0 && rn_rpc_item_append(call->s, data, len))
    return RN_OK;
  if (call->item_sent > 0 || !rn_quic_stream_has_plenty(call->s, len))
    return send_within_credit(call, data, len);
  return rn_rpc_item_write(call->s, data, len);
}

int rn_rpc_client_send_end(struct rn_rpc_client_call *call) {
  static const uint8_t marker[4];
  if (call->ended || call->s == NULL)
    return RN_OK;
  if (call->item_sent > 0)
    return RN_ERR_AGAIN;
  int err = rn_quic_stream_write(call->s, marker, sizeof(marker), false);
  call->ended = err == RN_OK;
  return err;
}

/* ---- time ---- */

static void on_timer(struct rn_timer *t) {
  struct rn_rpc_client_call *c = RN_LIST_ENTRY(t, struct rn_rpc_client_call, timer);
  if (c->streaming && c->s != NULL && rn_quic_stream_credit_left(c->s) == 0) {
    restart_timer(c); /* the stream is not idle: the server holds its items back */
    return;
  }
  say_expired(c);
  rn_rpc_client_drop_stream(c);
  rn_rpc_client_fail(c, RN_ERR_TIMEOUT, "Request timeout");
}

bool rn_rpc_client_has_slot(struct rn_rpc_client_call *call) {
  if (call->s == NULL)
    return false;
  /* A director with a smaller window gives credit up to this size to a call in a worker's queue. */
  if (rn_quic_stream_credit_end(call->s) > RN_QUIC_FIRST_WINDOW)
    return true;
  rn_quic_stream_watch(call->s);
  return false;
}

/* ---- counters and invariants ---- */

uint64_t rn_rpc_client_acked(const struct rn_rpc_client_call *call) {
  return call->s != NULL ? rn_quic_stream_acked(call->s) : 0;
}

bool rn_rpc_client_is_acknowledged(const struct rn_rpc_client_call *call) {
  return call->s == NULL || rn_quic_stream_is_acknowledged(call->s);
}

bool rn_rpc_client_is_unsent(const struct rn_rpc_client_call *call) {
  return call->s != NULL && !call->streaming && rn_quic_stream_unsent(call->s) > 0;
}

bool rn_rpc_client_has_begun(const struct rn_rpc_client_call *call) {
  return !rn_rpc_client_is_unsent(call) ||
         rn_quic_stream_unsent(call->s) < rn_quic_stream_queued(call->s) ||
         rn_quic_stream_is_acknowledged(call->s);
}

uint32_t rn_rpc_client_calls(const struct rn_rpc_client *v) { return rn_slab_in_use(v->calls); }

uint64_t rn_rpc_client_call_limit(const struct rn_rpc_client *v) {
  return rn_slab_failures(v->calls);
}
uint64_t rn_rpc_client_body_limit(const struct rn_rpc_client *v) {
  return rn_buddy_failures(v->bodies);
}
uint64_t rn_rpc_client_window_limit(const struct rn_rpc_client *v) { return v->window_limit; }

uint64_t rn_rpc_client_fail_calls(struct rn_rpc_client *v, uint32_t n) {
  return rn_slab_fail_every(v->calls, n);
}
uint64_t rn_rpc_client_fail_bodies(struct rn_rpc_client *v, uint32_t n) {
  return rn_buddy_fail_every(v->bodies, n);
}

int rn_rpc_client_check(const struct rn_rpc_client *v) {
  /* Bodies belong to calls: without calls there are none. */
  if (rn_slab_in_use(v->calls) == 0 &&
      (rn_buddy_in_use(v->bodies) != 0 || v->windows.share->used != 0))
    return RN_ERR_STATE;
  return rn_buddy_check(v->bodies);
}
