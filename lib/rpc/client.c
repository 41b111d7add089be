/* lib/rpc/client.c
 *
 * A unary request carries FIN, so that the call costs one STREAM frame each way. A streaming call
 * sends FIN when the answer has ended. An answer that comes in one piece is parsed in place;
 * otherwise its pieces are gathered in a buffer. */
#include "rpc/client.h"
#include "rpc/growth.h"
#include "rpc/item.h"
#include "util/buddy.h"
#include "util/err.h"
#include "util/list.h"
#include "util/slab.h"
#include "util/wheel.h"
#include "wire/rpc.h"

#include <stdio.h>
#include <string.h>

#define BODY_BLOCK_BYTES 4096u
#define COPIED_MOST      2048u /* of lent params: a copy of these costs less than a segment more */
#define SIZE_CAP         ((size_t)1 << 30)

struct rn_rpc_client_call {
  /* Zero at first, up to v. */
  uint8_t *body;
  size_t body_len, body_cap, need;
  size_t owed; /* bytes that came during a pause: the stream has no credit for them yet */
  /* streaming: the events of struct rn_rpc_stream_events */
  void (*item)(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len);
  void (*writable)(void *user, struct rn_rpc_client_call *call);
  /* No more bytes will come: how the call ends if those that are kept do not end it. NULL: more
   * may come. */
  const struct rn_rpc_result *last;
  bool streaming : 1;
  bool ended : 1; /* our end marker is queued */
  bool paused : 1;
  bool busy : 1;    /* stream_data is working on it, and frees it */
  bool over : 1;    /* done was called */
  bool is_paid : 1; /* rn_rpc_client_paid_by */

  struct rn_rpc_client *v;
  struct rn_quic_stream *s; /* NULL: it was closed during a pause */
  uint64_t id;
  rn_rpc_done done;
  void *user;
  uint64_t timeout_ns;
  struct rn_timer timer;
};

struct rn_rpc_client {
  struct rn_slab *calls;
  struct rn_buddy *bodies;
  struct rn_wheel *wheel;
  size_t max_response_bytes, body_bytes;
  uint64_t next_id;
  const struct rn_quic_conn *payer; /* NULL: none */
};

/* User pointer of streams whose call is over. */
static char answered;

static const struct rn_rpc_result stream_ended = { .err = RN_OK, .text = "" };
static const struct rn_rpc_result cut_short = {
  .err = RN_ERR_CLOSED, .text = "Connection error: Stream closed unexpectedly"
};
static const struct rn_rpc_result was_reset = {
  .err = RN_ERR_CLOSED, .text = "Connection error: The stream was reset by the peer"
};
static const struct rn_rpc_result was_closed = {
  .err = RN_ERR_CLOSED, .text = "Connection error: The connection was closed"
};
static const struct rn_rpc_result was_refused = { .err = RN_ERR_AGAIN,
                                                  .text =
                                                      "Connection error: Early data was refused" };

/* ---- memory ---- */

struct layout {
  size_t calls, bodies, total, region;
};

static struct layout layout_of(const struct rn_rpc_client_limits *lim) {
  struct layout l;
  l.region = (lim->body_bytes + BODY_BLOCK_BYTES - 1) / BODY_BLOCK_BYTES * BODY_BLOCK_BYTES;
  l.calls = (sizeof(struct rn_rpc_client) + 63) & ~(size_t)63;
  l.bodies = l.calls + rn_slab_footprint(sizeof(struct rn_rpc_client_call), lim->calls);
  l.total = (l.bodies + rn_buddy_footprint(l.region, BODY_BLOCK_BYTES) + 63) & ~(size_t)63;
  return l;
}

size_t rn_rpc_client_footprint(const struct rn_rpc_client_limits *lim) {
  if (lim->calls < 1 || lim->calls > 1u << 24 || lim->body_bytes < 65536)
    return 0;
  return layout_of(lim).total;
}

int rn_rpc_client_init(void *mem, const struct rn_rpc_client_limits *lim, size_t max_response_bytes,
                       struct rn_wheel *wheel, struct rn_rpc_client **out) {
  if (rn_rpc_client_footprint(lim) == 0 || max_response_bytes < 32 || max_response_bytes > SIZE_CAP)
    return RN_ERR_INVAL;
  const struct layout l = layout_of(lim);
  uint8_t *base = mem;
  struct rn_rpc_client *v = mem;
  *v = (struct rn_rpc_client){
    .wheel = wheel, .max_response_bytes = max_response_bytes, .body_bytes = l.region, .next_id = 1
  };
  rn_slab_init(base + l.calls, sizeof(struct rn_rpc_client_call), lim->calls, &v->calls);
  rn_buddy_init(base + l.bodies, l.region, BODY_BLOCK_BYTES, &v->bodies);
  *out = v;
  return RN_OK;
}

void rn_rpc_client_configure(struct rn_rpc_client *v, size_t max_response_bytes) {
  v->max_response_bytes = max_response_bytes;
}

/* ---- end ---- */

static void call_free(struct rn_rpc_client_call *c) {
  struct rn_rpc_client *v = c->v;
  rn_wheel_cancel(v->wheel, &c->timer);
  rn_buddy_free(v->bodies, c->body);
  rn_slab_give(v->calls, c);
}

/* Ends the call: detaches it from its stream and calls done. */
static void client_finish(struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  if (c->over)
    return;
  c->over = true;
  if (c->s != NULL)
    rn_quic_stream_set_user(c->s, &answered);
  if (c->is_paid && c->s != NULL) /* the payer may end now */
    rn_quic_stream_paid_by(c->s, rn_quic_stream_conn(c->s));
  c->done(c->user, c, r);
  if (!c->busy)
    call_free(c);
}

static void client_fail(struct rn_rpc_client_call *c, int err, const char *text) {
  client_finish(c, &(struct rn_rpc_result){ .err = err, .text = text, .id = c->id });
}

static void send_fin(struct rn_rpc_client_call *c) {
  if (c->s != NULL)
    rn_quic_stream_write(c->s, NULL, 0, true);
}

/* Closes the stream as a published client does when it drops a call: FIN, and STOP_SENDING if the
 * peer has not finished. Items that were cut short must not look complete, so they get no FIN. */
static void drop_stream(struct rn_rpc_client_call *c) {
  if (c->s == NULL)
    return;
  if (c->streaming && !c->ended)
    rn_quic_stream_reset(c->s, 0);
  else
    send_fin(c);
  rn_quic_stream_stop(c->s, 0);
}

void rn_rpc_client_cancel(struct rn_rpc_client_call *call) {
  drop_stream(call);
  client_fail(call, RN_ERR_CANCEL, "Connection error: cancelled");
}

void rn_rpc_client_abandon(struct rn_rpc_client_call *call) {
  if (call->s != NULL)
    rn_quic_stream_reset(call->s, 0);
  rn_rpc_client_cancel(call);
}

void rn_rpc_client_paid_by(struct rn_rpc_client *v, const struct rn_quic_conn *c) { v->payer = c; }

/* ---- start ---- */

static void on_timer(struct rn_timer *t);

static void restart_timer(struct rn_rpc_client_call *c) {
  if (c->timeout_ns != 0 && !c->paused)
    rn_wheel_set(c->v->wheel, &c->timer, rn_wheel_now(c->v->wheel) + c->timeout_ns);
}

/* A call with a new stream, which is about to send len bytes. RN_OK, or the errors of
 * rn_rpc_client_call. */
static inline int call_new(struct rn_rpc_client *v, struct rn_quic_conn *conn, size_t len,
                           struct rn_rpc_client_call **out) {
  /* Without send buffers, a stream would be opened only to be reset. */
  struct rn_rpc_client_call *c = rn_quic_conn_has_room(conn, len) ? rn_slab_take(v->calls) : NULL;
  if (c == NULL)
    return RN_ERR_LIMIT;
  memset(c, 0, offsetof(struct rn_rpc_client_call, v));
  c->v = v;
  rn_timer_init(&c->timer, on_timer);
  const int err = rn_quic_stream_open(conn, &c->s);
  if (err != RN_OK) {
    rn_slab_give(v->calls, c);
    return err;
  }
  rn_quic_stream_set_user(c->s, &answered);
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
static int write_request(struct rn_rpc_client_call *c, const char *method, size_t method_bytes,
                         const void *params, size_t len, const struct rn_quic_loan *loan) {
  const size_t head_bytes = RN_WIRE_REQUEST_HEAD_BYTES(method_bytes);
  uint8_t *at = NULL;
  const int err = rn_quic_stream_message(c->s, head_bytes + len, &at);
  if (err == RN_ERR_TOOBIG) {
    uint8_t head[RN_WIRE_REQUEST_HEAD_BYTES(RN_WIRE_NAME_BYTES_MAX)];
    rn_wire_request_head(head, c->id, method, method_bytes, len);
    const struct rn_quic_part parts[] = { { head, head_bytes }, { params, len } };
    return loan != NULL ? rn_quic_stream_lend(c->s, parts, loan)
                        : rn_quic_stream_writev(c->s, parts, 2, true);
  }
  if (err != RN_OK)
    return err;
  rn_wire_request_head(at, c->id, method, method_bytes, len);
  if (len > 0) /* or params may be NULL */
    memcpy(at + head_bytes, params, len);
  return RN_OK;
}

static inline int start_unary(struct rn_rpc_client *v, struct rn_quic_conn *conn,
                              const char *method, const void *params, size_t len,
                              const struct rn_quic_loan *loan, uint64_t timeout_ns,
                              rn_rpc_done done, void *user, struct rn_rpc_client_call **out) {
  struct rn_rpc_client_call *c = NULL;
  const size_t method_bytes = strlen(method);
  if (method_bytes > RN_WIRE_NAME_BYTES_MAX)
    return RN_ERR_INVAL;
  int err = call_new(v, conn, RN_WIRE_REQUEST_HEAD_BYTES(method_bytes) + len, &c);
  if (err != RN_OK)
    return err;
  c->id = v->next_id;
  c->done = done;
  c->user = user;
  c->timeout_ns = timeout_ns;
  err = call_begin(c, write_request(c, method, method_bytes, params, len, loan), out);
  if (err == RN_OK)
    v->next_id++;
  return err;
}

int rn_rpc_client_call(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                       const void *params, size_t len, uint64_t timeout_ns, rn_rpc_done done,
                       void *user, struct rn_rpc_client_call **out) {
  return start_unary(v, conn, method, params, len, NULL, timeout_ns, done, user, out);
}

int rn_rpc_client_call_lent(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                            const struct rn_quic_loan *params, uint64_t timeout_ns,
                            rn_rpc_done done, void *user, struct rn_rpc_client_call **out) {
  const bool copied = params->len <= COPIED_MOST;
  const int err = start_unary(v, conn, method, params->data, params->len, copied ? NULL : params,
                              timeout_ns, done, user, out);
  if ((copied || err != RN_OK) && params->release != NULL)
    params->release(params->arg);
  return err;
}

int rn_rpc_client_stream(struct rn_rpc_client *v, struct rn_quic_conn *conn, const char *method,
                         uint64_t idle_timeout_ns, const struct rn_rpc_stream_events *ev,
                         void *user, struct rn_rpc_client_call **out) {
  struct rn_rpc_client_call *c = NULL;
  const size_t method_bytes = strlen(method);
  if (method_bytes == 0 || method_bytes > RN_WIRE_NAME_BYTES_MAX)
    return RN_ERR_INVAL;
  const int err = call_new(v, conn, 4 + method_bytes, &c);
  if (err != RN_OK)
    return err;
  c->id = 0;
  c->done = ev->done;
  c->user = user;
  c->timeout_ns = idle_timeout_ns;
  c->item = ev->item;
  c->writable = ev->writable;
  c->streaming = true;
  /* The method's name has the form of an item. */
  return call_begin(c, rn_rpc_item_write(c->s, method, method_bytes), out);
}

int64_t rn_rpc_client_stream_id(const struct rn_rpc_client_call *call) {
  return rn_quic_stream_id(call->s);
}

int rn_rpc_client_send(struct rn_rpc_client_call *call, const void *data, size_t len) {
  if (len == 0 || len > UINT32_MAX)
    return RN_ERR_INVAL;
  if (call->ended || call->s == NULL)
    return RN_ERR_CLOSED;
  return rn_rpc_item_write(call->s, data, len);
}

int rn_rpc_client_send_end(struct rn_rpc_client_call *call) {
  static const uint8_t marker[4];
  if (call->ended || call->s == NULL)
    return RN_OK;
  int err = rn_quic_stream_write(call->s, marker, sizeof(marker), false);
  call->ended = err == RN_OK;
  return err;
}

/* ---- answers ---- */

/* Has the rest of the answer or item decrypted to its place. */
static void expect_rest(struct rn_rpc_client_call *c) {
  const size_t end = c->need < c->body_cap ? c->need : c->body_cap;
  if (c->body_len >= RN_QUIC_BORROWED_BYTES && c->body_len < end)
    rn_quic_stream_expect(c->s, c->body + c->body_len, end - c->body_len);
}

static int gather(struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  size_t total = c->body_len + len;
  if (total > c->body_cap) {
    size_t want = rn_growth_next(total, c->need, rn_buddy_in_use(c->v->bodies), c->v->body_bytes);
    uint8_t *bigger = rn_buddy_alloc(c->v->bodies, want, &want);
    if (bigger == NULL)
      return RN_ERR_LIMIT;
    if (c->body_len > 0)
      memcpy(bigger, c->body, c->body_len);
    rn_buddy_free(c->v->bodies, c->body);
    c->body = bigger;
    c->body_cap = want;
  }
  if (data != c->body + c->body_len)
    memcpy(c->body + c->body_len, data, len);
  c->body_len = total;
  return RN_OK;
}

static void finish_response(struct rn_rpc_client_call *c, const struct rn_wire_response *w) {
  struct rn_rpc_result r = { .text = "", .id = c->id };
  if (w->id != c->id) {
    client_fail(c, RN_ERR_PROTO, "Connection error: Stream closed unexpectedly");
  } else if (w->result != NULL && w->error == NULL) {
    r.data = w->result;
    r.len = w->result_bytes;
    client_finish(c, &r);
  } else if (w->error != NULL && w->result == NULL) {
    char text[RN_RPC_TEXT_BYTES];
    r.err = RN_ERR_REFUSED;
    r.text = text;
    r.error = w->error;
    r.error_bytes = w->error_bytes;
    snprintf(text, sizeof(text), "Stream error: %.*s",
             (int)(w->error_bytes < 230 ? w->error_bytes : 230), w->error);
    client_finish(c, &r);
  } else {
    client_fail(c, RN_ERR_PROTO, "Stream error: Invalid response");
  }
}

static void read_response(struct rn_rpc_client_call *c, const uint8_t *buf, size_t len) {
  struct rn_wire_response w;
  size_t used;
  int err = rn_wire_response_get(buf, len, c->v->max_response_bytes, &w, &used, &c->need);
  if (err == RN_OK) {
    finish_response(c, &w);
  } else if (err != RN_ERR_SHORT) {
    drop_stream(c);
    client_fail(c, err == RN_ERR_TOOBIG ? RN_ERR_TOOBIG : RN_ERR_PROTO,
                err == RN_ERR_TOOBIG ? "Stream error: Response too large"
                                     : "Stream error: Invalid response");
  }
}

/* Returns the bytes used up. */
static size_t read_items(struct rn_rpc_client_call *c, const uint8_t *buf, size_t len) {
  size_t at = 0;
  while (!c->over && !c->paused) {
    const uint8_t *item;
    size_t item_bytes, used;
    int err = rn_wire_frame_get(buf + at, len - at, c->v->max_response_bytes, &item, &item_bytes,
                                &used, &c->need);
    if (err == RN_ERR_SHORT)
      break;
    if (err != RN_OK) {
      drop_stream(c);
      client_fail(c, RN_ERR_TOOBIG, "Stream error: Item too large");
      break;
    }
    at += used;
    if (item_bytes > 0) {
      c->item(c->user, c, item, item_bytes);
      continue;
    }
    send_fin(c);
    client_finish(c, &stream_ended);
  }
  return at;
}

static void client_feed(struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  const uint8_t *buf = data;
  size_t n = len, used = 0;
  bool kept = c->body_len > 0;
  if (kept) {
    if (gather(c, data, len) != RN_OK) {
      drop_stream(c);
      client_fail(c, RN_ERR_LIMIT, "Stream error: Out of memory for the response");
      return;
    }
    buf = c->body;
    n = c->body_len;
  }
  /* Parse again only when all the bytes that the parser asked for are there. */
  if (c->paused)
    used = 0;
  else if (n >= c->need && c->streaming)
    used = read_items(c, buf, n);
  else if (n >= c->need)
    read_response(c, buf, n);
  if (c->over)
    return;
  if (kept) {
    if (used > 0)
      memmove(c->body, c->body + used, n - used);
    c->body_len = n - used;
  } else if (n > used && gather(c, buf + used, n - used) != RN_OK) {
    drop_stream(c);
    client_fail(c, RN_ERR_LIMIT, "Stream error: Out of memory for the response");
  }
}

/* Ends the call if all its bytes were read, and no more can come. Every server ends a good answer
 * with a whole response or an end marker. FIN alone comes from a handler that has panicked. */
static void read_last(struct rn_rpc_client_call *c) {
  if (c->last == NULL || c->over || c->paused)
    return;
  send_fin(c);
  client_fail(c, c->last->err, c->last->text);
}

/* No more bytes will come. The first reason counts. */
static void no_more(struct rn_rpc_client_call *c, const struct rn_rpc_result *why) {
  if (c->last == NULL)
    c->last = why;
  read_last(c);
}

void rn_rpc_client_nudge(struct rn_rpc_client_call *call) {
  if (call->s != NULL)
    rn_quic_stream_nudge(call->s);
}

void rn_rpc_client_pause(struct rn_rpc_client_call *call) {
  call->paused = true;
  rn_wheel_cancel(call->v->wheel, &call->timer);
}

void rn_rpc_client_resume(struct rn_rpc_client_call *call) {
  struct rn_rpc_client_call *c = call;
  c->paused = false;
  restart_timer(c);
  c->busy = true;
  const size_t used = read_items(c, c->body, c->body_len);
  if (!c->over && used > 0) {
    memmove(c->body, c->body + used, c->body_len - used);
    c->body_len -= used;
  }
  if (!c->over && c->s != NULL) {
    /* Bytes that are still kept get no credit, unless they are the start of one incomplete item. */
    const size_t kept = !c->paused ? 0 : c->body_len < c->owed ? c->body_len : c->owed;
    rn_quic_stream_consume_own(c->s, c->owed - kept);
    c->owed = kept;
  }
  read_last(c);
  c->busy = false;
  if (c->over)
    call_free(c);
}

void rn_rpc_client_stream_data(void *owner, struct rn_quic_stream *s, const uint8_t *data,
                               size_t len, bool fin) {
  (void)owner;
  struct rn_rpc_client_call *c = rn_quic_stream_user(s);
  if (c == (void *)&answered || c == NULL) {
    rn_quic_stream_consume(s, len);
    return;
  }
  rn_quic_stream_consume_conn(s, len); /* other calls do not have to wait for this one */
  if (c->paused)
    c->owed += len;
  else
    rn_quic_stream_consume_own(s, len);
  c->busy = true;
  if (len > 0) {
    if (c->streaming)
      restart_timer(c);
    client_feed(c, data, len);
  }
  if (fin && !c->over)
    no_more(c, &cut_short);
  c->busy = false;
  if (c->over)
    call_free(c);
  else
    expect_rest(c);
}

static struct rn_rpc_client_call *call_of(const struct rn_quic_stream *s) {
  struct rn_rpc_client_call *c = rn_quic_stream_user(s);
  return c == (void *)&answered ? NULL : c;
}

void rn_rpc_client_stream_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  (void)owner, (void)code;
  struct rn_rpc_client_call *c = call_of(s);
  if (c != NULL)
    no_more(c, &was_reset);
}

void rn_rpc_client_stream_writable(void *owner, struct rn_quic_stream *s) {
  (void)owner;
  struct rn_rpc_client_call *c = call_of(s);
  if (c != NULL && c->writable != NULL)
    c->writable(c->user, c);
}

void rn_rpc_client_stream_closed(void *owner, struct rn_quic_stream *s) {
  (void)owner;
  struct rn_rpc_client_call *c = call_of(s);
  if (c == NULL)
    return;
  c->s = NULL;
  no_more(c, rn_quic_stream_was_refused(s) ? &was_refused : &was_closed);
}

/* ---- time ---- */

static void on_timer(struct rn_timer *t) {
  struct rn_rpc_client_call *c = RN_LIST_ENTRY(t, struct rn_rpc_client_call, timer);
  drop_stream(c);
  client_fail(c, RN_ERR_TIMEOUT, "Request timeout");
}

/* ---- counters and invariants ---- */

uint32_t rn_rpc_client_calls(const struct rn_rpc_client *v) { return rn_slab_in_use(v->calls); }

uint64_t rn_rpc_client_call_limit(const struct rn_rpc_client *v) {
  return rn_slab_failures(v->calls);
}
uint64_t rn_rpc_client_body_limit(const struct rn_rpc_client *v) {
  return rn_buddy_failures(v->bodies);
}

uint64_t rn_rpc_client_fail_calls(struct rn_rpc_client *v, uint32_t n) {
  return rn_slab_fail_every(v->calls, n);
}
uint64_t rn_rpc_client_fail_bodies(struct rn_rpc_client *v, uint32_t n) {
  return rn_buddy_fail_every(v->bodies, n);
}

int rn_rpc_client_check(const struct rn_rpc_client *v) {
  /* Bodies belong to calls: without calls there are none. */
  if (rn_slab_in_use(v->calls) == 0 && rn_buddy_in_use(v->bodies) != 0)
    return RN_ERR_STATE;
  return rn_buddy_check(v->bodies);
}
