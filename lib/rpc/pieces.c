/* lib/rpc/pieces.c: answers and items that come in pieces.
 *
 *   unary       | head | result ............ | 0 |         sent when it is complete
 *   streaming   | item | item | item, not complete         sent when the last item is complete and
 *                             ^ used              ^ len    the stream takes it: all that was queued
 *                                                          before has to be acknowledged first */
#include "rpc/server_priv.h"
#include "util/err.h"
#include "wire/rpc.h"

#include <string.h>

#define FRAME_BYTES 256u /* around an answer or item: a block without metadata, a head, an end */
#define LEAST_PART  512u /* of an item */

static size_t framing_of(const struct rn_call *c) {
  return (c->metadata != NULL ? c->metadata->len : 0) + FRAME_BYTES;
}

static struct body *answer_body(struct rn_call *c, size_t cap) {
  struct body *b = c->has_flow ? c->flow.reserved : NULL;
  if (b != NULL && b->cap >= cap) {
    c->flow.reserved = NULL;
    return b;
  }
  rn_call_unreserve(c);
  b = cap > FLOW_SMALL_BLOCK ? room_for_message(c, USE_OUTPUT, body_block_for(cap)) : NULL;
  return b != NULL ? b : body_new(c, cap);
}

int rn_call_reserve(struct rn_call *c, size_t len) {
  const size_t most = c->state == CALL_RUNNING ? c->v->cfg.max_response_bytes : 0;
  const bool is_part =
      c->has_flow && len > 0 && c->flow.part == len; /* it needs a body, however short */
  if ((len <= FLOW_COPY_BYTES && !is_part) ||
      (most != 0 && len > most)) /* rn_call_begin reports that */
    return RN_OK;
  const size_t bytes = rn_call_kept(c) + framing_of(c) + len;
  return c->answer != NULL && bytes <= c->answer->cap ? RN_OK : room_reserve(c, bytes);
}

/* Makes room for n more bytes in c->answer. */
static int pieces_room(struct rn_call *c, size_t n) {
  struct body *b = c->answer;
  const size_t have = b != NULL ? b->len : 0;
  if (b != NULL && n <= b->cap - have)
    return RN_OK;
  struct body *bigger = answer_body(c, have + n);
  if (bigger == NULL)
    return RN_ERR_LIMIT;
  if (b != NULL) {
    memcpy(bigger->bytes, b->bytes, have);
    bigger->len = have;
    bigger->used = b->used;
    body_free(b);
  }
  c->answer = bigger;
  return RN_OK;
}

/* length: the length field of an item. */
static int begin_piecewise(struct rn_call *c, size_t len, uint32_t length) {
  const bool unary = c->state == CALL_RUNNING;
  RN_ASSERT(unary || c->state == CALL_STREAMING);
  RN_ASSERT(c->answer == NULL || c->answer->left == 0);
  if (unary && reply_too_large(c, len))
    return RN_ERR_CLOSED;
  uint8_t block[RN_BLOCK_BYTES_MAX];
  const size_t block_bytes = status_head(c, block);
  if (len >= RN_WIRE_FAILED_ITEM ||
      pieces_room(c, block_bytes + RN_WIRE_RESULT_HEAD_BYTES + len + 1) != RN_OK)
    return RN_ERR_LIMIT;
  struct body *b = c->answer;
  memcpy(b->bytes + b->len, block, block_bytes);
  b->len += block_bytes;
  b->used = b->len;
  b->left = len;
  if (unary) {
    rn_wire_result_head(b->bytes + b->len, c->id, len);
    b->len += RN_WIRE_RESULT_HEAD_BYTES;
  } else {
    if (block_bytes > 0)
      status_head_sent(c);
    c->items_tx_bytes += len;
    rn_wire_put_u32(b->bytes + b->len, length);
    b->len += 4;
    /* If rn_call_item refused this item before, the stall is over: the item is kept here now. */
    c->output = OUTPUT_OPEN;
  }
  return RN_OK;
}

int rn_call_begin(struct rn_call *c, size_t len) {
  RN_ASSERT(len > 0);
  return begin_piecewise(c, len, (uint32_t)len);
}

size_t rn_call_takes(struct rn_call *c, size_t left) {
  struct call_flow *f = flow_of(c);
  if (f->part > 0 && (f->reserved != NULL || !rn_list_empty(&f->answer_node)))
    return rn_least(left, f->part); /* a larger part would have to wait for memory again */
  const uint64_t credit = c->answer == NULL ? rn_quic_stream_credit_left(c->s) : 0;
  /* One byte beyond the credit would keep the whole part in memory. */
  const uint64_t fits = rn_beyond(credit, f->item_left > 0 ? 0 : framing_of(c));
  /* Only queued bytes show quic.stream_timeout and rpc.min_rate that the reader has stopped. */
  const bool is_drained = c->answer == NULL && rn_quic_stream_queued(c->s) == 0;
  const uint64_t wanted = credit > 0 || is_drained ? rn_most(fits, LEAST_PART) : 0;
  f->part = (uint32_t)(room_is_plentiful(c->v, left) ? left : rn_least(left, wanted));
  f->awaits_reader = f->part == 0;
  if (f->awaits_reader)
    rn_quic_stream_watch(c->s);
  return f->part;
}

int rn_call_begin_part(struct rn_call *c, size_t left, size_t part) {
  RN_ASSERT(part > 0 && part <= left);
  if (left >= RN_WIRE_FAILED_ITEM)
    return RN_ERR_LIMIT;
  if (!pieces_within_item(c)) {
    const int err = begin_piecewise(c, part, (uint32_t)left);
    if (err == RN_OK && part < left)
      flow_of(c)->item_left = (uint32_t)left;
    return err;
  }
  if (pieces_room(c, part) != RN_OK)
    return RN_ERR_LIMIT;
  c->answer->left = part;
  c->items_tx_bytes += part;
  return RN_OK;
}

int rn_call_bare_item(struct rn_call *c, bool failed) {
  struct reply_frame f;
  int err = RN_ERR_AGAIN;
  if (c->answer == NULL)
    err = failed ? rn_call_item_error(c) : rn_call_item(c, "", 0);
  if (err != RN_ERR_AGAIN)
    return err;
  if (!reply_bare_frame(c, failed, &f))
    return RN_ERR_CLOSED;
  err = begin_piecewise(c, f.len, f.length);
  return err == RN_OK ? rn_call_add(c, f.data, f.len) : err;
}

int rn_call_add(struct rn_call *c, const void *data, size_t len) {
  struct body *b = c->answer;
  RN_ASSERT(b != NULL && len <= b->left);
  memcpy(b->bytes + b->len, data, len);
  b->len += len;
  b->left -= len;
  if (pieces_within_item(c))
    c->flow.item_left -= (uint32_t)len;
  if (b->left > 0)
    return RN_OK;
  if (c->state == CALL_RUNNING) {
    b->bytes[b->len++] = 0;
    c->answer = NULL;
    reply_from_body(c, b, b->bytes, b->len, b->len - b->used - RN_WIRE_RESULT_HEAD_BYTES - 1);
    return RN_OK;
  }
  c->v->stats.stream_items_tx += !pieces_within_item(c);
  if (pieces_flush(c) != RN_ERR_CLOSED)
    return RN_OK;
  reply_give_up(c, RN_REASON_NO_SEND_BUFFER);
  return RN_ERR_CLOSED;
}

size_t rn_call_kept(const struct rn_call *c) { return c->answer != NULL ? c->answer->len : 0; }

int pieces_flush(struct rn_call *c) {
  struct body *b = c->answer;
  if (b == NULL)
    return RN_OK;
  if (b->left > 0)
    return RN_ERR_AGAIN;
  /* Bytes that stay here hold back their source, which would otherwise fill the whole queue. */
  if (c->output != OUTPUT_ENDING && !room_is_plentiful(c->v, 0) &&
      rn_quic_stream_queued(c->s) > 0 && rn_quic_stream_credit_left(c->s) == 0) {
    body_tell_kept(c);
    rn_quic_stream_watch(c->s);
    return RN_ERR_AGAIN;
  }
  int err =
      rn_quic_stream_write_ref(c->s, b->bytes, b->len, c->output == OUTPUT_ENDING, body_free, b);
  if (err == RN_OK) {
    c->answer = NULL;
    if (c->output == OUTPUT_ENDING)
      call_done(c);
    return RN_OK;
  }
  if (err == RN_ERR_AGAIN)
    return err;
  return RN_ERR_CLOSED;
}

int pieces_keep(struct rn_call *c, const void *bytes, size_t len) {
  if (pieces_room(c, len) != RN_OK)
    return RN_ERR_LIMIT;
  memcpy(c->answer->bytes + c->answer->len, bytes, len);
  c->answer->len += len;
  return RN_OK;
}

void pieces_end(struct rn_call *c, const void *bytes, size_t len) {
  static const struct rn_handler nobody = { .kind = RN_HANDLER_STREAMING };
  struct body *b = c->answer;
  if (b->left > 0) { /* drop the incomplete item */
    b->len = b->used;
    b->left = 0;
  }
  if (pieces_keep(c, bytes, len) != RN_OK) {
    reply_give_up(c, RN_REASON_NO_SEND_BUFFER);
    return;
  }
  if (c->has_flow)
    room_leave(c);
  c->h = &nobody;
  c->output = OUTPUT_ENDING;
  c->input = INPUT_ENDED;
  c->paused = false;
  rn_wheel_cancel(c->v->wheel, &c->deadline);
  rn_wheel_cancel(c->v->wheel, &c->timer);
  if (pieces_flush(c) == RN_ERR_CLOSED)
    reply_give_up(c, RN_REASON_NO_SEND_BUFFER);
}
