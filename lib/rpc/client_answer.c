/* lib/rpc/client_answer.c: reads the answers to the calls of lib/rpc/client.h.
 *
 * An answer that comes in one piece is parsed in place; otherwise its pieces are gathered in a
 * buffer. */
#include "rpc/client_priv.h"

#include <stdio.h>
#include <string.h>

#include "quic/liveness.h"
#include "rpc/flow/reset.h"
#include "rpc/growth.h"
#include "util/err.h"
#include "wire/rpc.h"

#define RESET_TEXT "Connection error: The stream was reset by the peer"

static const struct rn_rpc_result stream_ended = { .err = RN_OK, .text = "" };
static const struct rn_rpc_result cut_short = {
  .err = RN_ERR_CLOSED, .text = "Connection error: Stream closed unexpectedly"
};
static const struct rn_rpc_result was_reset = { .err = RN_ERR_CLOSED, .text = RESET_TEXT };
static const struct rn_rpc_result was_closed = { .err = RN_ERR_CLOSED, .text = RN_RPC_CLOSED_TEXT };
static const struct rn_rpc_result was_refused = { .err = RN_ERR_AGAIN,
                                                  .text =
                                                      "Connection error: Early data was refused" };

/* ---- large answers wait for memory ---- */

#define DRIP_NS    UINT64_C(1000000000)
#define DRIP_BYTES 32768u

/* Answers in line are still read slowly, or their servers would drop them: rpc.min_rate. */
static void on_drip(struct rn_timer *t) {
  struct rn_rpc_client *v = RN_LIST_ENTRY(t, struct rn_rpc_client, drip);
  for (struct rn_list *n = v->line.next; n != &v->line; n = n->next) {
    struct rn_rpc_client_call *c = RN_LIST_ENTRY(n, struct rn_rpc_client_call, node);
    const size_t bytes = rn_least(c->owed, DRIP_BYTES);
    c->owed -= bytes;
    rn_quic_stream_grant(c->s, bytes);
    rn_quic_stream_nudge(c->s);
  }
  rn_wheel_set(v->wheel, t, rn_wheel_now(v->wheel) + DRIP_NS);
}

static void join_line(struct rn_rpc_client_call *c) {
  struct rn_rpc_client *v = c->v;
  if (rn_list_empty(&v->line)) {
    rn_timer_init(&v->drip, on_drip);
    rn_wheel_set(v->wheel, &v->drip, rn_wheel_now(v->wheel) + DRIP_NS);
  }
  rn_list_push_back(&v->line, &c->node);
}

static void leave_line(struct rn_rpc_client_call *c) {
  c->in_line = false;
  rn_list_remove(&c->node);
  if (rn_list_empty(&c->v->line))
    rn_wheel_cancel(c->v->wheel, &c->v->drip);
}

static bool may_book(const struct rn_rpc_client *v, size_t bytes) {
  return v->booked == 0 || v->booked + bytes <= v->unary_bytes;
}

static void book(struct rn_rpc_client_call *c) {
  const struct rn_quic_window window = rn_quic_stream_window(c->s);
  c->v->booked += c->booked;
  rn_quic_stream_grant(c->s, c->owed + (c->need > window.first ? window.most - window.first : 0));
  c->owed = 0;
}

/* Sets c->is_held, and returns it. */
static __attribute__((noinline)) bool ask_gate(struct rn_rpc_client_call *c) {
  const bool holds = !c->over && !c->paused && c->s != NULL &&
                     c->need > rn_quic_stream_window(c->s).first && !c->gate(c->user, c->need);
  if (holds && !c->is_held)
    rn_list_push_back(&c->v->held, &c->node);
  else if (!holds && c->is_held)
    rn_list_remove(&c->node);
  c->is_held = holds;
  return holds;
}

/* c has a part of a unary answer. */
static void await_memory(struct rn_rpc_client_call *c) {
  if (c->need <= RN_QUIC_FIRST_WINDOW || c->booked != 0 || (c->has_gate && ask_gate(c)))
    return;
  c->booked = rn_double_to(1, c->need);
  c->in_line = !rn_list_empty(&c->v->line) || !may_book(c->v, c->booked);
  if (c->in_line)
    join_line(c);
  else
    book(c);
}

void rn_rpc_client_unbook(struct rn_rpc_client_call *c) {
  struct rn_rpc_client *v = c->v;
  if (c->in_line)
    leave_line(c);
  else
    v->booked -= c->booked;
  while (!rn_list_empty(&v->line)) {
    struct rn_rpc_client_call *next = RN_LIST_ENTRY(v->line.next, struct rn_rpc_client_call, node);
    if (next->over || !may_book(v, next->booked))
      return;
    leave_line(next);
    book(next);
  }
}

/* ---- the window of a stream follows its reader ---- */

/* extra: the stream's credit beyond its first window. */
static void book_window(struct rn_rpc_client_call *c, uint64_t extra) {
  const uint64_t first = rn_quic_stream_window(c->s).first, taken = c->taken;
  rn_credit_book(&c->v->windows, &c->credit, 0,
                 (struct rn_offsets){ first, taken, taken + c->owed, taken + first + extra });
}

/* Gives credit for n bytes of items that the user has taken, and more or less to change the window
 * (flow/tuning.h). A window shrinks by at most half of n, or a server with rpc.min_rate would see
 * no reader at all. */
static void credit_items(struct rn_rpc_client_call *c, size_t n) {
  struct rn_rpc_client *v = c->v;
  struct rn_tuning *t = &c->tuning;
  c->taken += (uint32_t)n;
  const bool is_due = rn_tuning_is_due(t, c->taken);
  if (is_due || c->credit.bytes != 0) {
    const struct rn_quic_window range = rn_quic_stream_window(c->s);
    if (is_due)
      rn_tuning_adjust(t, range, c->taken, rn_wheel_now(v->wheel),
                       rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(c->s)), 0);
    const uint64_t allowed = rn_credit_allow(&v->windows, &c->credit, 0, t->window - range.first);
    const uint64_t extra = rn_most(allowed, rn_beyond(c->credit.bytes, n / 2));
    v->window_limit += is_due && allowed < t->window - range.first;
    n = n + extra - c->credit.bytes;
    book_window(c, extra);
  }
  rn_quic_stream_consume_own(c->s, n);
}

/* ---- gates ---- */

static void pass_gate(struct rn_rpc_client_call *c) {
  if (!c->streaming) {
    await_memory(c);
  } else if (!ask_gate(c) && !c->paused && c->owed > 0) {
    const size_t owed = c->owed;
    c->owed = 0;
    credit_items(c, owed);
  }
}

void rn_rpc_client_gate(struct rn_rpc_client_call *call, rn_rpc_gate *gate) {
  call->has_gate = true;
  call->gate = gate;
}

void rn_rpc_client_ask_gates(struct rn_rpc_client *v) {
  for (struct rn_list *n = v->held.next, *next; n != &v->held; n = next) {
    struct rn_rpc_client_call *c = RN_LIST_ENTRY(n, struct rn_rpc_client_call, node);
    next = n->next;
    if (!c->over && c->s != NULL)
      pass_gate(c);
  }
}

/* ---- reading ---- */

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
    rn_rpc_client_free_body(c);
    c->body = bigger;
    c->body_cap = want;
  }
  if (data != c->body + c->body_len)
    memcpy(c->body + c->body_len, data, len);
  c->body_len = total;
  return RN_OK;
}

size_t rn_rpc_client_window(const struct rn_rpc_client_call *call) {
  return call->s != NULL ? rn_quic_stream_window(call->s).first + call->credit.bytes : 0;
}

static void tell_coming(struct rn_rpc_client_call *c) {
  size_t bytes = !c->paused && c->need > RN_QUIC_FIRST_WINDOW ? c->need : 0;
  if (c->has_gate && !c->over && c->s != NULL) {
    pass_gate(c);
    bytes = rn_least(bytes, rn_rpc_client_window(c)); /* the gate's owner counts the rest */
  }
  if (bytes == c->coming_bytes || c->over || c->coming == NULL)
    return;
  c->coming_bytes = bytes;
  c->coming(c->user, bytes);
}

/* Drops the first `used` bytes of a stream's buffer. Gives back a block that only an earlier item,
 * or a window that has shrunk since, has needed. */
static void drop_front(struct rn_rpc_client_call *c, size_t used) {
  const size_t rest = c->body_len - used;
  const size_t needed = rn_most(rest + c->need, rn_rpc_client_window(c));
  size_t cap = 0;
  uint8_t *smaller = c->body_cap / 2 > needed ? rn_buddy_alloc(c->v->bodies, rest + 1, &cap) : NULL;
  memmove(smaller != NULL ? smaller : c->body, c->body + used, rest);
  if (smaller != NULL) {
    rn_rpc_client_free_body(c);
    c->body = smaller;
    c->body_cap = cap;
  }
  c->body_len = rest;
  c->body_read = 0;
}

static __attribute__((noinline)) void finish_error(struct rn_rpc_client_call *c, const char *error,
                                                   size_t len, const struct rn_status *status) {
  char text[RN_RPC_TEXT_BYTES];
  (void)snprintf(text, sizeof(text), "Stream error: %.*s", (int)rn_least(len, 230), error);
  rn_rpc_client_finish(c, &(struct rn_rpc_result){ .err = RN_ERR_REFUSED,
                                                   .text = text,
                                                   .error = error,
                                                   .error_bytes = len,
                                                   .id = c->id,
                                                   .status = status });
}

static void finish_response(struct rn_rpc_client_call *c, const struct rn_wire_response *w,
                            const struct rn_status *status) {
  if (w->id != c->id) {
    rn_rpc_client_fail(c, RN_ERR_PROTO, "Connection error: Stream closed unexpectedly");
  } else if (w->result != NULL && w->error == NULL) {
    const struct rn_rpc_result r = {
      .data = w->result, .len = w->result_bytes, .text = "", .id = c->id, .status = status
    };
    rn_rpc_client_finish(c, &r);
  } else if (w->error != NULL && w->result == NULL) {
    finish_error(c, w->error, w->error_bytes, status);
  } else {
    rn_rpc_client_fail(c, RN_ERR_PROTO, "Stream error: Invalid response");
  }
}

/* Reads a block, and returns its length. 0: it is not complete, or the call has failed. */
static size_t read_block(struct rn_rpc_client_call *c, const uint8_t *buf, size_t len,
                         struct rn_status *out) {
  size_t bytes = 0;
  const int err = rn_status_get(buf, len, out, &bytes);
  c->need = err == RN_ERR_SHORT ? bytes : 0;
  if (err != RN_OK && err != RN_ERR_SHORT) {
    rn_rpc_client_drop_stream(c);
    rn_rpc_client_fail(c, RN_ERR_PROTO, "Stream error: Invalid status");
  }
  return err == RN_OK ? bytes : 0;
}

/* len > 0. */
static void read_response(struct rn_rpc_client_call *c, const uint8_t *buf, size_t len) {
  struct rn_wire_response w;
  struct rn_status status;
  const bool has_status = c->blocks && buf[0] != RN_BLOCK_EMPTY;
  const size_t at = has_status ? read_block(c, buf, len, &status) : c->blocks;
  if (has_status && at == 0)
    return;
  size_t used;
  int err = rn_wire_response_get(buf + at, len - at, c->v->max_response_bytes, &w, &used, &c->need);
  c->need += at;
  if (err == RN_OK) {
    finish_response(c, &w, has_status ? &status : NULL);
  } else if (err != RN_ERR_SHORT) {
    rn_rpc_client_drop_stream(c);
    rn_rpc_client_fail(c, err == RN_ERR_TOOBIG ? RN_ERR_TOOBIG : RN_ERR_PROTO,
                       err == RN_ERR_TOOBIG ? "Stream error: Response too large"
                                            : "Stream error: Invalid response");
  }
}

/* A node that does not know the frame of an empty item takes it for a huge one. */
static void explain_trailer(const struct rn_rpc_client_call *c, struct rn_status *st) {
  static const char said[] = RN_WIRE_REQUEST_TOO_LARGE;
  static const char meant[] = RN_WIRE_NO_EMPTY("a node on its way");
  if (!c->sent_empty || c->reads_bare || st->text_bytes != sizeof(said) - 1 ||
      memcmp(st->text, said, st->text_bytes) != 0)
    return;
  st->code = RPCNET_CODE_FAILED_PRECONDITION;
  st->text = meant;
  st->text_bytes = sizeof(meant) - 1;
}

/* Reads a stream's first block, or its trailer. Returns as read_block. */
static size_t read_status(struct rn_rpc_client_call *c, const uint8_t *buf, size_t len) {
  struct rn_status status;
  const size_t bytes = read_block(c, buf, len, &status);
  if (bytes == 0)
    return 0;
  if (c->part == PART_TRAILER) {
    explain_trailer(c, &status);
    rn_rpc_client_finish(
        c, &(struct rn_rpc_result){ .text = "", .status = status.has != 0 ? &status : NULL });
    return bytes;
  }
  c->part = PART_ITEMS;
  c->reads_bare = c->sends_bare && (status.has & RN_HAS(BARE_ITEMS)) != 0;
  if ((status.has & ~RN_HAS(BARE_ITEMS)) != 0 && c->head != NULL)
    c->head(c->user, &status);
  return bytes;
}

static void deliver_failed(struct rn_rpc_client_call *c) {
  if (c->failed != NULL)
    c->failed(c->user, c);
  else
    c->item(c->user, c, (const uint8_t *)RN_WIRE_FAILED_TEXT, sizeof(RN_WIRE_FAILED_TEXT) - 1);
}

/* The frame's length is above the limit. Returns the bytes used up. */
static size_t read_bare(struct rn_rpc_client_call *c, const uint8_t *frame) {
  const uint32_t length = c->reads_bare ? rn_wire_u32(frame) : 0;
  if (length == RN_WIRE_EMPTY_ITEM) {
    c->item(c->user, c, frame, 0);
  } else if (length == RN_WIRE_FAILED_ITEM) {
    deliver_failed(c);
  } else {
    rn_rpc_client_drop_stream(c);
    rn_rpc_client_fail(c, RN_ERR_TOOBIG, "Stream error: Item too large");
  }
  return 4;
}

/* Returns the bytes used up. */
static size_t read_items(struct rn_rpc_client_call *c, const uint8_t *buf, size_t len) {
  size_t at = 0;
  while (!c->over && !c->paused) {
    if (c->part != PART_ITEMS) {
      const size_t bytes = read_status(c, buf + at, len - at);
      if (bytes == 0)
        break;
      at += bytes;
      continue;
    }
    const uint8_t *item;
    size_t item_bytes, used;
    int err = rn_wire_frame_get(buf + at, len - at, c->v->max_response_bytes, &item, &item_bytes,
                                &used, &c->need);
    if (err == RN_ERR_SHORT)
      break;
    if (err != RN_OK) {
      at += read_bare(c, buf + at);
      continue;
    }
    at += used;
    if (item_bytes > 0) {
      if (rn_wire_is_failed_text(item, item_bytes) && !c->reads_bare)
        deliver_failed(c);
      else
        c->item(c->user, c, item, item_bytes);
      continue;
    }
    send_fin(c);
    if (c->blocks)
      c->part = PART_TRAILER;
    else
      rn_rpc_client_finish(c, &stream_ended);
  }
  return at;
}

static void client_feed(struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  const uint8_t *buf = data;
  size_t n = len, used = 0;
  bool kept = c->body_len > 0;
  if (kept) {
    if (gather(c, data, len) != RN_OK) {
      rn_rpc_client_drop_stream(c);
      rn_rpc_client_fail(c, RN_ERR_LIMIT, "Stream error: Out of memory for the response");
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
      drop_front(c, used);
  } else if (n > used && gather(c, buf + used, n - used) != RN_OK) {
    rn_rpc_client_drop_stream(c);
    rn_rpc_client_fail(c, RN_ERR_LIMIT, "Stream error: Out of memory for the response");
  }
}

/* The code of the peer's reset names a reason. Some of these prove that the call has not run. */
static void finish_reset(struct rn_rpc_client_call *c, enum rn_reason why) {
  const bool has_no_room = rn_reset_is_not_run(rn_reset_code(why));
  const char *text = rn_reason_text(why);
  struct rn_rpc_result r = { .err = RN_ERR_CLOSED, .text = RESET_TEXT, .id = c->id };
  if (why == RN_REASON_BAD_CONTEXT || why == RN_REASON_LARGE_CONTEXT || has_no_room) {
    const uint32_t has = RN_HAS(CODE) | RN_HAS(NOT_RUN) | (has_no_room ? RN_HAS(NO_ROOM) : 0);
    finish_error(c, text, strlen(text),
                 &(struct rn_status){ .has = has, .code = (uint8_t)rn_reason_code(why) });
    return;
  }
  if (why == RN_REASON_READ_TOO_SLOW)
    r.text = text;
  else
    r.cause = text + (strstr(text, RESET_TEXT ": ") == text ? strlen(RESET_TEXT ": ") : 0);
  rn_rpc_client_finish(c, &r);
}

/* Ends the call if all its bytes were read, and no more can come. Every server ends a good answer
 * with a whole response or an end marker. FIN alone comes from a handler that has panicked. A
 * trailer may be missing, but not cut short. */
static void read_last(struct rn_rpc_client_call *c) {
  if (c->last == NULL || c->over || c->paused)
    return;
  send_fin(c);
  if (c->part == PART_TRAILER && c->body_len == 0)
    rn_rpc_client_finish(c, &stream_ended);
  else if (c->last == &was_reset && c->reset_reason != RN_REASON_NONE)
    finish_reset(c, (enum rn_reason)c->reset_reason);
  else
    rn_rpc_client_fail(c, c->last->err, c->last->text);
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
  /* C forbids an offset from NULL, even one of 0. */
  const uint8_t *unread = c->body != NULL ? c->body + c->body_read : (const uint8_t *)"";
  const size_t used = c->body_read + read_items(c, unread, c->body_len - c->body_read);
  const size_t rest = c->body_len - used;
  /* A wide window is not moved for each few items of a slow reader. */
  if (c->paused && rest > RN_RPC_CLIENT_FIRST_WINDOW && used < rest / 4)
    c->body_read = (uint32_t)used;
  else if (!c->over && used > 0)
    drop_front(c, used);
  if (!c->over && c->s != NULL) {
    /* Bytes that are still kept get no credit, unless they are the start of one incomplete item. */
    const size_t kept = c->paused || (c->has_gate && ask_gate(c)) ? rn_least(rest, c->owed) : 0;
    const size_t taken = c->owed - kept;
    c->owed = kept;
    credit_items(c, taken);
  }
  tell_coming(c);
  read_last(c);
  c->busy = false;
  if (c->over)
    rn_rpc_client_call_free(c);
}

void rn_rpc_client_stream_data(void *owner, struct rn_quic_stream *s, const uint8_t *data,
                               size_t len, bool fin) {
  (void)owner;
  struct rn_rpc_client_call *c = rn_quic_stream_user(s);
  if (c == (void *)&rn_rpc_client_answered || c == NULL) {
    rn_quic_stream_consume(s, len);
    return;
  }
  rn_quic_stream_consume_conn(s, len); /* other calls do not have to wait for this one */
  if (c->paused || c->in_line || c->is_held) {
    c->owed += len;
    if (c->streaming)
      book_window(c, c->credit.bytes);
  } else if (c->streaming) {
    credit_items(c, len);
  } else {
    rn_quic_stream_consume_own(s, len);
  }
  c->busy = true;
  if (len > 0) {
    if (c->streaming)
      restart_timer(c);
    client_feed(c, data, len);
    if (c->streaming)
      tell_coming(c);
  }
  if (fin && !c->over)
    no_more(c, &cut_short);
  c->busy = false;
  if (c->over) {
    rn_rpc_client_call_free(c);
    return;
  }
  if (!c->streaming)
    await_memory(c);
  expect_rest(c);
}

static struct rn_rpc_client_call *call_of(const struct rn_quic_stream *s) {
  struct rn_rpc_client_call *c = rn_quic_stream_user(s);
  return c == (void *)&rn_rpc_client_answered ? NULL : c;
}

void rn_rpc_client_stream_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  (void)owner;
  struct rn_rpc_client_call *c = call_of(s);
  if (c == NULL)
    return;
  if (c->blocks)
    c->reset_reason = (uint16_t)rn_reset_reason(code);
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
