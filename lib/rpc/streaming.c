/* lib/rpc/streaming.c: items of a streaming call, in both directions.
 *
 * When an answer is refused because the peer reads too slowly, the call stalls: items that come are
 * kept and the peer gets no more credit, so that it stops by itself. It pauses in the same way when
 * the handler refuses an item for reasons of its own. */
#include "rpc/server_priv.h"
#include "util/err.h"
#include "wire/rpc.h"

#include <string.h>

#define NUDGE_NS UINT64_C(250000000)

void rn_call_nudge(struct rn_call *c) {
  if (c->state != CALL_STREAMING || call_waits(c) || server_now(c->v) - c->nudged_ns < NUDGE_NS)
    return;
  c->nudged_ns = server_now(c->v);
  credit_nudge(c, NUDGE_ITEMS_TAKEN);
}

void streaming_await_item(struct rn_call *c) {
  if (c->v->cfg.stream_item_timeout_ns != 0 && c->state == CALL_STREAMING &&
      c->input != INPUT_ENDED && !c->paused)
    rn_wheel_set(c->v->wheel, &c->deadline, server_now(c->v) + c->v->cfg.stream_item_timeout_ns);
}

void streaming_open(struct rn_call *c, const struct rn_handler *h) {
  struct rn_rpc_server *v = c->v;
  const struct rn_rpc_begun b = {
    .kind = h->kind, .s = c->s, .method = h->name, .method_bytes = strlen(h->name)
  };
  c->h = h;
  c->need = 0;
  c->bare_items = call_has_context(c) && (c->context.has & RN_HAS(BARE_ITEMS)) != 0;
  c->nudged_ns = server_now(v);
  const struct rn_rpc_method *m =
      rn_rpc_methods_find(v->methods, h->kind, b.method, b.method_bytes);
  if (h->admit != NULL && !gate_pass(c, m, true))
    return;
  rn_wheel_cancel(v->wheel, &c->deadline);
  call_begin(c, CALL_EV_STREAM, m->meter_idx);
  v->stats.streams++;
  if (v->armed)
    c->watched = v->watch->begun(v->watch->ctx, &b);
  if (!call_admit(c))
    return;
  streaming_await_item(c);
  c->gated = false;
  if (h->open != NULL)
    h->open(c);
}

static void peer_end(struct rn_call *c) {
  if (c->input == INPUT_ENDED)
    return;
  c->input = INPUT_ENDED;
  rn_wheel_cancel(c->v->wheel, &c->deadline);
  if (c->h->end != NULL)
    c->h->end(c);
}

/* FIN without the end marker is an end as well. Any bytes that are left then are an incomplete
 * item: the handler must not take the items before it for all. */
static void end_at_fin(struct rn_call *c) {
  if (c->state != CALL_STREAMING || c->input != INPUT_FIN || !call_delivers(c))
    return;
  if (c->body == NULL || c->body->len == c->body->used) {
    peer_end(c);
    return;
  }
  c->v->stats.bad_requests++;
  call_abort(c, rn_reason_status(RN_REASON_BAD_ITEM, 0));
}

/* Gives an item to the handler. False: the handler did not take it. The timeout stops then: a peer
 * whose items wait for the handler is not silent. */
static bool streaming_give(struct rn_call *c, const uint8_t *item, size_t len) {
  if (c->h->item == NULL || c->h->item(c, item, len) != RN_ERR_AGAIN)
    return true;
  if (c->output == OUTPUT_FULL || c->state != CALL_STREAMING)
    return false;
  c->paused = true;
  rn_wheel_cancel(c->v->wheel, &c->deadline);
  return false;
}

/* Delivers complete items until the call stalls or ends. Returns the bytes used up. */
static size_t streaming_deliver(struct rn_call *c, const uint8_t *buf, size_t len, size_t *need) {
  size_t at = 0;
  while (c->state == CALL_STREAMING && call_delivers(c)) {
    const uint8_t *item;
    size_t item_bytes, used;
    if (c->input == INPUT_ENDED)
      return len; /* bytes after the end marker are ignored */
    int err = rn_wire_frame_get(buf + at, len - at, c->v->cfg.max_item_bytes, &item, &item_bytes,
                                &used, need);
    if (err == RN_ERR_SHORT)
      break;
    if (err != RN_OK && c->bare_items && rn_wire_u32(buf + at) == RN_WIRE_EMPTY_ITEM) {
      item = buf + at;
      item_bytes = 0;
      used = 4;
    } else if (err != RN_OK) {
      c->v->stats.too_large++;
      call_abort(c, rn_reason_status(RN_REASON_LARGE_REQUEST, 0));
      break;
    } else if (item_bytes == 0) {
      at += used;
      peer_end(c);
      continue;
    }
    c->items_rx_bytes += item_bytes; /* first: the handler may end the call */
    if (!streaming_give(c, item, item_bytes)) {
      c->items_rx_bytes -= item_bytes;
      break;
    }
    at += used;
    c->v->stats.stream_items_rx++;
  }
  return at;
}

/* Delivers kept items. If the peer reads slowly, they are delivered one by one. So the rest is
 * moved to the front only after more than half of the bytes were delivered. */
static void deliver_kept(struct rn_call *c) {
  struct body *b = c->body;
  size_t need = 0;
  const size_t used = streaming_deliver(c, b->bytes + b->used, b->len - b->used, &need);
  b->used += used;
  if (c->state != CALL_STREAMING)
    return;
  if (used > 0 && !call_delivers(c))
    rn_call_nudge(c);
  c->need = need;
  if (used > 0)
    credit_delivered(c);
  b = c->body;
  if (b != NULL && b->used > b->len / 2) {
    memmove(b->bytes, b->bytes + b->used, b->len - b->used);
    b->len -= b->used;
    b->used = 0;
  }
}

void streaming_feed(struct rn_call *c, const uint8_t *data, size_t len, bool fin) {
  streaming_await_item(c);
  size_t used = 0, need = 0;
  if (body_kept(c) == 0) {
    used = streaming_deliver(c, data, len, &need);
    if (c->state != CALL_STREAMING)
      return;
    c->need = need;
  }
  if (len > used && body_append(c, data + used, len - used, c->need) != RN_OK) {
    call_no_room(c);
    return;
  }
  if (used == 0 && c->body != NULL && c->body->len - c->body->used >= c->need)
    deliver_kept(c);
  if (fin && c->input == INPUT_OPEN)
    c->input = INPUT_FIN;
  end_at_fin(c);
}

void streaming_resume(struct rn_call *c) {
  int err = pieces_flush(c);
  if (err == RN_ERR_CLOSED)
    call_cancel(c);
  if (err != RN_OK || c->state != CALL_STREAMING)
    return;
  c->output = OUTPUT_OPEN;
  streaming_await_item(c);
  if (pieces_await_reader(c)) {
    c->flow.awaits_reader = false;
    c->h->room(c);
  }
  if (c->state == CALL_STREAMING && c->h->writable != NULL)
    c->h->writable(c);
  if (c->state == CALL_STREAMING && c->output != OUTPUT_FULL && c->body != NULL)
    deliver_kept(c);
  end_at_fin(c);
}

void streaming_go_on(struct rn_call *c) {
  c->paused = false;
  streaming_await_item(c);
  if (c->output != OUTPUT_FULL && c->body != NULL)
    deliver_kept(c);
  end_at_fin(c);
}
