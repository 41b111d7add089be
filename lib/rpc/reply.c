/* lib/rpc/reply.c: turns a handler's answers into bytes. FIN goes on the answer's last STREAM
 * frame: a client that gets it separately sends a STOP_SENDING as well. */
#include "quic/overdue.h"
#include "rpc/item.h"
#include "rpc/server_priv.h"
#include "util/err.h"
#include "util/text.h"
#include "wire/msgpack.h"
#include "wire/rpc.h"

#include <stdio.h>
#include <string.h>

/* An answer up to this size is copied to the stream's segments; a longer one is kept in a body. */
#define COPY_MAX 16384u
/* rn_call_reply_params: from this size on, the params are sent from where they are, not copied. */
#define IN_PLACE_MIN   1024u
#define ERROR_TEXT_MAX 1000u

static const char handler_item_error[] = RN_CALL_ITEM_ERROR;

/* ---- a call's data and timer ---- */

void *rn_call_scratch(struct rn_call *c) { return c->scratch; }
const struct rn_handler *rn_call_handler(const struct rn_call *c) { return c->h; }
const void *rn_call_server_user(const struct rn_call *c) { return c->v->user; }
uint64_t rn_call_now(const struct rn_call *c) { return server_now(c->v); }
uint64_t rn_call_count(const struct rn_call *c) { return c->v->stats.calls; }
void rn_call_timer(struct rn_call *c, uint64_t at_ns) {
  rn_wheel_set(c->v->wheel, &c->timer, at_ns);
}

int rn_call_hold(struct rn_call *c, const uint8_t **params) {
  if (c->body == NULL && c->params_bytes > 0) {
    struct body *b = body_new(c, c->params_bytes);
    if (b == NULL)
      return RN_ERR_LIMIT;
    memcpy(b->bytes, c->params, c->params_bytes);
    b->len = c->params_bytes;
    c->body = b;
    c->params = b->bytes;
  }
  c->held = true;
  *params = c->params;
  return RN_OK;
}

void rn_call_drop_params(struct rn_call *c) {
  if (!c->held)
    return;
  c->held = false;
  c->params = NULL;
  body_free(c->body);
  c->body = NULL;
}

/* ---- unary ---- */

void reply_give_up(struct rn_call *c) {
  c->v->stats.unanswered++;
  c->outcome = RN_RPC_UNANSWERED;
  rn_quic_stream_reset(c->s, 0);
  if (c->state == CALL_RUNNING)
    call_end(c, RN_RPC_UNANSWERED, 0);
  else
    call_done(c);
}

/* The texts end with whole characters, else the peer cannot decode the answer. */
static void write_error(struct rn_call *c, const char *text, size_t len, const char *more,
                        size_t more_len) {
  uint8_t head[RN_WIRE_ERROR_HEAD_BYTES];
  rn_wire_error_head(head, c->id, len + more_len);
  const struct rn_quic_part parts[] = { { head, sizeof(head) }, { text, len }, { more, more_len } };
  c->v->stats.errors++;
  if (rn_quic_stream_writev(c->s, parts, 3, true) == RN_OK)
    call_end(c, RN_RPC_ERROR, len + more_len);
  else
    reply_give_up(c);
}

void reply_text(struct rn_call *c, const char *text, uint64_t *counter) {
  ++*counter;
  write_error(c, text, strlen(text), NULL, 0);
}

static void write_error_about(struct rn_call *c, const char *text, const char *method, size_t len) {
  write_error(c, text, strlen(text), method, rn_text_cut(method, len, COPY_MAX));
}

void reply_unknown_method(struct rn_call *c, const char *method, size_t len) {
  char text[RN_WIRE_NAME_BYTES_MAX + 64];
  c->v->stats.errors_unknown++;
  if (rn_rpc_methods_find(c->v->methods, RN_HANDLER_STREAMING, method, len) == NULL) {
    write_error_about(c, "Unknown method: ", method, len);
    return;
  }
  const int bytes = snprintf(text, sizeof(text), "Unknown method: %.*s (it is a streaming method)",
                             (int)len, method);
  write_error(c, text, (size_t)bytes, NULL, 0);
}

void reply_msgpack(struct rn_call *c, const uint8_t *buf, size_t len) {
  uint8_t refusal[RN_MSGPACK_REFUSAL_BYTES];
  uint64_t id;
  (void)rn_msgpack_begins(buf, len, &id);
  c->v->stats.msgpack++;
  if (rn_quic_stream_write(c->s, refusal, rn_msgpack_refusal(refusal, id), true) == RN_OK)
    call_done(c);
  else
    call_refuse(c, NULL);
}

void reply_denied(struct rn_call *c, const char *method, size_t len) {
  c->v->stats.errors_denied++;
  write_error_about(c, "Permission denied: ", method, len);
}

static void overloaded(struct rn_call *c) {
  reply_text(c, "Internal error: server overloaded", &c->v->stats.errors_overload);
}

void reply_from_body(struct rn_call *c, struct body *b, uint8_t *from, size_t bytes) {
  int err = rn_quic_stream_write_ref(c->s, from, bytes, true, body_free, b);
  if (err != RN_OK) {
    body_free(b);
    reply_give_up(c);
    return;
  }
  c->v->stats.replies++;
  call_end(c, RN_RPC_RESULT, bytes - RN_WIRE_RESULT_HEAD_BYTES - 1);
}

static void reply_copied_to_body(struct rn_call *c, const void *data, size_t len) {
  struct body *b = body_new(c, RN_WIRE_RESULT_HEAD_BYTES + len + 1);
  if (b == NULL) {
    overloaded(c);
    return;
  }
  rn_wire_result_head(b->bytes, c->id, len);
  memcpy(b->bytes + RN_WIRE_RESULT_HEAD_BYTES, data, len);
  b->bytes[RN_WIRE_RESULT_HEAD_BYTES + len] = 0;
  reply_from_body(c, b, b->bytes, RN_WIRE_RESULT_HEAD_BYTES + len + 1);
}

bool reply_too_large(struct rn_call *c, size_t len) {
  size_t most = c->v->cfg.max_response_bytes;
  if (most == 0 || len <= most)
    return false;
  reply_text(c, "Internal error: response is larger than the server allows",
             &c->v->stats.errors_response);
  return true;
}

static int write_result(struct rn_call *c, const void *data, size_t len) {
  static const uint8_t no_error = 0;
  uint8_t *at = NULL;
  int err = rn_quic_stream_message(c->s, RN_WIRE_RESULT_HEAD_BYTES + len + 1, &at);
  if (err == RN_ERR_TOOBIG) {
    uint8_t head[RN_WIRE_RESULT_HEAD_BYTES];
    rn_wire_result_head(head, c->id, len);
    const struct rn_quic_part parts[] = { { head, sizeof(head) }, { data, len }, { &no_error, 1 } };
    return rn_quic_stream_writev(c->s, parts, 3, true);
  }
  if (err != RN_OK)
    return err;
  rn_wire_result_head(at, c->id, len);
  at += RN_WIRE_RESULT_HEAD_BYTES;
  if (len > 0) /* data may be NULL if len is 0 */
    memcpy(at, data, len);
  at[len] = no_error;
  return RN_OK;
}

void rn_call_reply(struct rn_call *c, const void *data, size_t len) {
  RN_ASSERT(c->state == CALL_RUNNING);
  if (reply_too_large(c, len))
    return;
  if (len > COPY_MAX) {
    reply_copied_to_body(c, data, len);
    return;
  }
  if (write_result(c, data, len) == RN_OK) {
    c->v->stats.replies++;
    call_end(c, RN_RPC_RESULT, len);
  } else {
    overloaded(c);
  }
}

void rn_call_reply_params(struct rn_call *c) {
  RN_ASSERT(c->state == CALL_RUNNING);
  if (reply_too_large(c, c->params_bytes))
    return;
  struct body *b = c->body;
  /* c->params, but not const */
  uint8_t *params = b != NULL ? b->bytes + (c->params - b->bytes) : NULL;
  /* The answer's head overwrites the request's head, which lies in front of the params and is
   * longer. If rn_call_hold has copied the params alone, there is no such room. */
  if (b == NULL || c->params_bytes < IN_PLACE_MIN ||
      (size_t)(params - b->bytes) < RN_WIRE_RESULT_HEAD_BYTES) {
    rn_call_reply(c, c->params, c->params_bytes);
    return;
  }
  rn_wire_result_head(params - RN_WIRE_RESULT_HEAD_BYTES, c->id, c->params_bytes);
  params[c->params_bytes] = 0;
  c->body = NULL;
  reply_from_body(c, b, params - RN_WIRE_RESULT_HEAD_BYTES,
                  RN_WIRE_RESULT_HEAD_BYTES + c->params_bytes + 1);
}

/* ---- streaming ---- */

static int write_frame(struct rn_call *c, const void *data, size_t len) {
  int err = rn_rpc_item_write(c->s, data, len);
  if (err == RN_OK) {
    c->v->stats.stream_items_tx++;
  } else if (err == RN_ERR_AGAIN && !c->stalled) {
    c->stalled = true;
    c->v->stats.stream_stalls++;
  } else if (err == RN_ERR_LIMIT) {
    /* There will never be room for the item, and without it the answer would be wrong. */
    rn_quic_stream_stop(c->s, 0);
    reply_give_up(c);
    err = RN_ERR_CLOSED;
  }
  return err;
}

int rn_call_item(struct rn_call *c, const void *data, size_t len) {
  if (len == 0 || len > UINT32_MAX)
    return RN_ERR_INVAL;
  if (c->state != CALL_STREAMING)
    return RN_ERR_CLOSED;
  RN_ASSERT(c->answer == NULL);
  return write_frame(c, data, len);
}

int rn_call_item_error(struct rn_call *c) {
  return rn_call_item(c, handler_item_error, sizeof(handler_item_error) - 1);
}

/* Sends the last bytes of the stream, in one write. If the end marker went out without the error
 * item, the peer would mistake an incomplete answer for a complete one. */
static void end_stream(struct rn_call *c, const void *bytes, size_t len) {
  /* Asks the client to stop if it still sends: it could go on for ever. The published server does
   * the same. */
  if (c->state == CALL_STREAMING && !c->peer_ended && !c->peer_fin)
    rn_quic_stream_stop_after_answer(c->s);
  if (c->answer != NULL)
    pieces_end(c, bytes, len);
  else if (rn_quic_stream_write(c->s, bytes, len, true) == RN_OK)
    call_done(c);
  else
    reply_give_up(c);
}

void rn_call_end(struct rn_call *c) {
  static const uint8_t marker[4];
  RN_ASSERT(c->state == CALL_STREAMING);
  end_stream(c, marker, sizeof(marker));
}

static void error_item_and_end(struct rn_call *c) {
  uint8_t bytes[4 + sizeof(handler_item_error) - 1 + 4] = { 0 };
  rn_wire_put_u32(bytes, sizeof(handler_item_error) - 1);
  memcpy(bytes + 4, handler_item_error, sizeof(handler_item_error) - 1);
  c->v->stats.errors++;
  c->outcome = RN_RPC_ERROR;
  end_stream(c, bytes, sizeof(bytes));
}

void reply_refused_stream(struct rn_call *c, uint64_t *counter) {
  struct rn_meter *other = &c->v->metering.of[RN_METER_OTHER];
  ++*counter;
  rn_meter_begin(other);
  rn_meter_error(other);
  rn_meter_end(other);
  error_item_and_end(c);
}

void rn_call_refuse(struct rn_call *c, const char *text) {
  RN_ASSERT(c->state == CALL_RUNNING);
  c->v->stats.errors_handler++;
  write_error(c, text, strlen(text), "", 0);
}

/* ---- gossip ---- */

struct rn_quic_conn *rn_call_conn(const struct rn_call *c) { return rn_quic_stream_conn(c->s); }

void rn_call_gossip(struct rn_call *c, const void *msg, size_t len) {
  RN_ASSERT(c->state == CALL_RUNNING && c->h->kind == RN_HANDLER_GOSSIP);
  rn_quic_stream_keep_whole(c->s);
  if (rn_quic_stream_write(c->s, msg, len, true) != RN_OK) {
    c->v->stats.unanswered++;
    rn_quic_stream_reset(c->s, 0);
  }
  call_done(c);
}

/* ---- either ---- */

void rn_call_error(struct rn_call *c, const char *text, size_t len) {
  c->v->stats.errors_handler++;
  if (c->state == CALL_STREAMING) {
    error_item_and_end(c);
    return;
  }
  RN_ASSERT(c->state == CALL_RUNNING);
  /* A handler may pass on the error of a call that it made itself. But this call has run. */
  static const char ran[] = " (said by the handler)";
  const bool denies_run = rn_wire_is_draining(text, len) || rn_wire_is_no_workers(text, len) ||
                          rn_wire_is_unknown_method(text, len, c->h->name);
  write_error(c, text, rn_text_cut(text, len, ERROR_TEXT_MAX), ran,
              denies_run ? sizeof(ran) - 1 : 0);
}
