/* lib/rpc/flow/credit.c: a stream gets credit only for bytes that the call's buffer can hold.
 *
 *   | delivered | kept in c->body | may still come |
 *                                 ^ c->received    ^ granted
 *
 * The first window fits a small block, which is taken when the bytes come. For anything more, the
 * block is taken first. The length of a message may be a lie. So while memory is short, its buffer
 * grows in steps, each after the peer has filled half of the last step. A call that gets no step
 * waits for a block for the whole message, with which it is sure to finish.
 *
 * An idle stream gives its block back, and keeps its credit: tuning.h. Bytes that come on that
 * credit take memory as those of the first window do. */
#include "quic/liveness.h"
#include "rpc/growth.h"
#include "rpc/server_priv.h"

struct call_flow *flow_of(struct rn_call *c) {
  struct call_flow *f = &c->flow;
  if (c->has_flow)
    return f;
  const struct rn_quic_window range = rn_quic_stream_window(c->s);
  c->has_flow = true;
  *f = (struct call_flow){ .range = range,
                           .granted = range.first,
                           .tuning = { .window = range.first, .since_ns = server_now(c->v) } };
  rn_list_init(&f->node);
  rn_list_init(&f->answer_node);
  return f;
}

/* ---- the buffer ---- */

static size_t block_for(size_t bytes) {
  return rn_double_to(FLOW_SMALL_BLOCK, bytes + FLOW_MARGIN);
}

static bool has_block(const struct rn_call *c) {
  return c->body != NULL && c->body->use >= USE_SPARE;
}

/* The bytes that c is sure to have room for. A large first window has promised more already. */
static size_t capacity_of(const struct rn_call *c) {
  if (c->flow.range.first > RN_QUIC_FIRST_WINDOW)
    return SIZE_MAX;
  return has_block(c) ? body_block(c->body) - FLOW_MARGIN : RN_QUIC_FIRST_WINDOW;
}

/* Bytes that are kept or may still come. */
static size_t promised_to(const struct rn_call *c) {
  return body_kept(c) + rn_beyond(c->flow.granted, c->received);
}

/* The bytes that c can keep without a new block. */
static size_t reach_of(const struct rn_call *c) {
  return c->state == CALL_STREAMING ? rn_most(capacity_of(c), promised_to(c)) : capacity_of(c);
}

static bool handler_takes(struct rn_call *c) {
  if (c->state != CALL_STREAMING || c->h->takes == NULL || c->h->takes(c))
    return true;
  c->paused = true;
  rn_wheel_cancel(c->v->wheel, &c->deadline);
  return false;
}

/* The message needs a buffer of this many bytes, which is more than c has. */
static void grow_for_message(struct rn_call *c, size_t bytes) {
  const size_t whole = block_for(bytes), kept = body_kept(c), capacity = reach_of(c);
  const bool believed = kept >= RN_GROWTH_FAR_FROM && room_is_ample(c->v, whole);
  if ((!believed && kept < capacity / 2) || c->flow.has_whole || !handler_takes(c))
    return;
  const size_t step = believed ? whole : rn_growth_block(block_for(capacity + 1), whole);
  struct body *b = step < whole ? room_for_window(c, step) : NULL;
  if (b == NULL) {
    b = room_for_message(c, USE_INPUT, whole);
    c->flow.has_whole = b != NULL;
  }
  if (b != NULL)
    body_replace(c, b);
  else
    room_await(c, whole, step);
}

/* Gives back a large block, when the kept bytes and the first window fit a small one. */
static void leave_block(struct rn_call *c) {
  const size_t kept = body_kept(c);
  struct body *b = kept > 0 ? body_try(c, kept + 1) : NULL;
  if (kept == 0 || b != NULL)
    body_replace(c, b);
}

/* Lets the buffer of a streaming call follow its window. */
static void fit_window(struct rn_call *c, size_t least) {
  struct call_flow *f = &c->flow;
  const size_t capacity = capacity_of(c), used = rn_most(least, promised_to(c));
  if (f->has_whole || capacity == SIZE_MAX || (!has_block(c) && f->tuning.window <= capacity))
    return;
  const size_t has = capacity + FLOW_MARGIN;
  size_t block = rn_double_to(FLOW_SMALL_BLOCK, f->tuning.window);
  if (block < has && used <= block - FLOW_MARGIN && block == FLOW_SMALL_BLOCK) {
    leave_block(c);
    return;
  }
  for (; block != has && used <= block - FLOW_MARGIN && block > FLOW_SMALL_BLOCK; block /= 2) {
    struct body *b = room_for_window(c, block);
    if (b != NULL) {
      body_replace(c, b);
      return;
    }
    f->tuning.window = (uint32_t)rn_least(f->tuning.window, block / 2 - FLOW_MARGIN);
  }
}

void credit_delivered(struct rn_call *c) {
  if (c->has_flow) /* the item may have fitted after all */
    room_await_no_more(c);
  if (c->has_flow && c->flow.has_whole) {
    c->flow.has_whole = false;
    leave_block(c);
  } else if (!has_block(c) && body_kept(c) == 0) {
    body_replace(c, NULL);
  }
}

void credit_on_idle(struct rn_credit *credit) {
  struct rn_call *c = RN_LIST_ENTRY(credit, struct rn_call, flow.credit);
  if (!has_block(c) || body_kept(c) > RN_QUIC_FIRST_WINDOW || c->need > RN_QUIC_FIRST_WINDOW)
    return;
  c->flow.tuning.window = c->flow.range.first;
  leave_block(c);
}

/* ---- credit ---- */

static void grant(struct rn_call *c, size_t more) {
  c->flow.granted += more;
  rn_quic_stream_grant(c->s, more);
}

void credit_nudge(struct rn_call *c, enum nudge bytes) {
  flow_of(c)->granted += bytes;
  rn_quic_stream_grant(c->s, bytes);
  rn_quic_stream_nudge(c->s);
}

/* Lets the bytes that are kept or may come be `goal`. Wide windows move in large steps, unless the
 * message cannot be completed without the credit: it needs `least`. */
static void grant_up_to(struct rn_call *c, size_t goal, size_t least) {
  const struct call_flow *f = &c->flow;
  const size_t promised = promised_to(c), reach = body_kept(c) + f->range.most;
  const size_t more = rn_beyond(rn_least(goal, reach), promised);
  const size_t window = rn_least(goal, f->range.most);
  const bool completes = promised < least && goal <= reach;
  if (more > 0 && (window <= f->range.first || more >= window / 4 || completes))
    grant(c, more);
}

/* The credit reaches beyond the request's end, because the peer is not told of a small rest. It
 * moves at fixed offsets, so it does not depend on the pieces in which the bytes have come. */
static void credit_request(struct rn_call *c) {
  const struct call_flow *f = &c->flow;
  if (c->need + RN_BLOCK_BYTES_MAX <= f->range.first)
    return;
  if (c->need > capacity_of(c))
    grow_for_message(c, c->need);
  const size_t goal = c->need <= capacity_of(c) ? c->need + f->range.first : capacity_of(c);
  const size_t kept = body_kept(c), reach = kept - kept % (f->range.most / 4) + f->range.most;
  const size_t more = rn_beyond(rn_least(goal, reach), promised_to(c));
  if (more > 0)
    grant(c, more);
}

static void credit_items(struct rn_call *c) {
  struct call_flow *f = &c->flow;
  const uint64_t taken = c->received - body_kept(c);
  struct rn_credit_pool *windows = &c->v->room.windows;
  if (rn_tuning_is_due(&f->tuning, taken)) {
    struct rn_quic_window range = f->range;
    range.most = range.first + (uint32_t)rn_credit_allow(windows, &f->credit, c->holder,
                                                         range.most - range.first);
    rn_tuning_adjust(&f->tuning, range, taken, server_now(c->v),
                     rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(c->s)), RN_TUNING_SLICE_NS);
  }
  const bool reads = call_delivers(c) && c->input != INPUT_ENDED && body_kept(c) > 0;
  const size_t least = reads ? c->need + f->range.first / 4 + 1 : 0;
  const size_t whole = reads ? c->need + f->range.first : 0;
  fit_window(c, least);
  if (least > reach_of(c))
    grow_for_message(c, whole);
  const size_t goal = f->has_whole || least > f->tuning.window ? whole : f->tuning.window;
  grant_up_to(c, rn_least(goal, capacity_of(c)), least);
  if (f->has_whole) /* the credit is that of a message, which has memory of its own */
    rn_credit_return(windows, &f->credit);
  else
    rn_credit_book(windows, &f->credit, c->holder,
                   (struct rn_offsets){ f->range.first, taken, c->received, f->granted });
}

bool credit_is_withheld(const struct rn_call *c) {
  return call_waits(c) || (c->has_flow && !rn_list_empty(&c->flow.node));
}

__attribute__((noinline)) void credit_stream(struct rn_call *c) {
  struct call_flow *f = flow_of(c);
  if (c->state == CALL_READING) /* a pause that a proxy has told before these bytes is over */
    f->peer_credit = rn_quic_stream_credit_end(c->s);
  if (call_waits(c))
    room_await_no_more(c);
  if (!credit_is_withheld(c) && c->context_is != CONTEXT_AWAITED) {
    if (c->state == CALL_READING)
      credit_request(c);
    else
      credit_items(c);
  }
  const bool was_untimed = f->untimed;
  f->untimed = credit_is_withheld(c);
  if (call_waits(c)) /* its timer is that of the wait */
    return;
  if (f->untimed)
    rn_wheel_cancel(c->v->wheel, &c->deadline);
  else if (was_untimed && c->state == CALL_READING)
    call_start_deadline(c, 0);
  else if (was_untimed)
    streaming_await_item(c);
}
