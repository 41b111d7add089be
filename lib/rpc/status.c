/* lib/rpc/status.c: the blocks of an answer: its metadata, the server's load, and how a call
 * ended. */
#include <string.h>

#include "quic/overdue.h"
#include "rpc/server_priv.h"
#include "util/err.h"

#define LATENCY_SHIFT 3 /* each call has an eighth of the weight */

/* ---- load ---- */

void rn_rpc_server_share_load(struct rn_rpc_server *v, struct rn_rpc_load *all, uint32_t count,
                              uint32_t own_idx) {
  v->loads = all;
  v->load_count = count;
  v->own_load = &all[own_idx];
}

/* Calls of the other servers of the node. Their lines of memory are read once in a turn. */
static uint32_t calls_of_others(struct rn_rpc_server *v) {
  if (v->others_ns == server_now(v))
    return v->others_calls;
  v->others_ns = server_now(v);
  v->others_calls = 0;
  for (const struct rn_rpc_load *l = v->loads; l < v->loads + v->load_count; l++) {
    if (l != v->own_load)
      v->others_calls += atomic_load_explicit(&l->calls, memory_order_relaxed);
  }
  return v->others_calls;
}

/* A refusal is quick, and would make a worker that cannot serve look fast. */
static void add_load(struct rn_call *c, struct rn_status *st) {
  struct rn_rpc_server *v = c->v;
  if (c->state == CALL_RUNNING && (st->has & RN_HAS(NOT_RUN)) == 0) {
    const uint64_t took_ns = server_now(v) - c->begun_ns;
    v->latency_ns = v->latency_ns == 0 ? took_ns
                                       : v->latency_ns - (v->latency_ns >> LATENCY_SHIFT) +
                                             (took_ns >> LATENCY_SHIFT);
  }
  st->has |= RN_HAS_LOAD;
  st->open_calls = (uint32_t)(v->stats.calls - 1) + (v->load_count > 1 ? calls_of_others(v) : 0);
  st->latency_ns = v->latency_ns;
}

/* ---- metadata ---- */

int rn_call_add_metadata(struct rn_call *c, const uint8_t *fields, size_t len) {
  struct body *b = c->metadata;
  const size_t have = b != NULL ? b->len : 0;
  if (len > RPCNET_METADATA_BYTES - have)
    return RN_ERR_TOOBIG;
  if (!c->blocks || len == 0)
    return RN_OK;
  if (b == NULL || len > b->cap - have) {
    struct body *bigger = body_new(c, have + len);
    if (bigger == NULL)
      return RN_ERR_LIMIT;
    if (have > 0)
      memcpy(bigger->bytes, b->bytes, have);
    body_free(b);
    c->metadata = b = bigger;
  }
  memcpy(b->bytes + have, fields, len);
  b->len = have + len;
  if (c->head == FIRST_BLOCK_EMPTY)
    c->head = FIRST_BLOCK_FILLED;
  return RN_OK;
}

void rn_call_drop_metadata(struct rn_call *c) {
  if (c->metadata != NULL)
    c->metadata->len = 0;
}

/* ---- blocks ---- */

static size_t put(const struct rn_status *st, uint8_t out[RN_BLOCK_BYTES_MAX]) {
  const size_t bytes = rn_status_put(st, out, RN_BLOCK_BYTES_MAX);
  RN_ASSERT(bytes > 0); /* the limits of the members see to that */
  return bytes;
}

/* Adds what c has to say in its next block. */
static struct rn_status with_extras(struct rn_call *c, const struct rn_status *st) {
  struct rn_status all = st != NULL ? *st : (struct rn_status){ 0 };
  if (c->metadata != NULL && c->metadata->len > 0) {
    all.has |= RN_HAS(METADATA);
    all.fields = (struct rn_fields){ c->metadata->bytes, c->metadata->len };
  }
  if (call_has_context(c) && (c->context.has & RN_HAS(WANTS_LOAD)) != 0)
    add_load(c, &all);
  return all;
}

static size_t put_head(struct rn_call *c, uint32_t has, uint8_t out[RN_BLOCK_BYTES_MAX]) {
  if (!c->blocks || c->head == FIRST_BLOCK_SENT)
    return 0;
  struct rn_status all = with_extras(c, NULL);
  all.has |= has | (c->bare_items ? RN_HAS(BARE_ITEMS) : 0);
  return put(&all, out);
}

size_t status_head(struct rn_call *c, uint8_t out[RN_BLOCK_BYTES_MAX]) {
  return put_head(c, 0, out);
}

void status_head_sent(struct rn_call *c) {
  c->head = FIRST_BLOCK_SENT;
  rn_call_drop_metadata(c);
}

int rn_call_send_metadata(struct rn_call *c) {
  uint8_t block[RN_BLOCK_BYTES_MAX];
  const size_t bytes = c->state == CALL_STREAMING ? put_head(c, RN_HAS(AHEAD), block) : 0;
  if (bytes == 0)
    return RN_OK;
  status_head_sent(c);
  const int err = rn_quic_stream_write(c->s, block, bytes, false);
  if (err == RN_OK || (err == RN_ERR_AGAIN && pieces_keep(c, block, bytes) == RN_OK))
    return RN_OK;
  reply_give_up(c, RN_REASON_NO_SEND_BUFFER);
  return RN_ERR_CLOSED;
}

/* ---- errors and ends ---- */

static int write_error(struct rn_quic_stream *s, uint64_t id, const struct rn_status *st) {
  uint8_t block[RN_BLOCK_BYTES_MAX], head[RN_WIRE_ERROR_HEAD_BYTES];
  struct rn_status coded = *st;
  coded.has &= ~RN_HAS(TEXT);
  rn_wire_error_head(head, id, st->text_bytes);
  const struct rn_quic_part parts[] = {
    { block, rn_quic_stream_has_blocks(s) ? put(&coded, block) : 0 },
    { head, sizeof(head) },
    { st->text, st->text_bytes },
  };
  return rn_quic_stream_writev(s, parts, 3, true);
}

int status_write_error(struct rn_call *c, const struct rn_status *st) {
  const struct rn_status all = with_extras(c, st);
  return write_error(c->s, c->id, &all);
}

static size_t put_end(bool blocks, bool head_sent, bool bare_items, const struct rn_status *st,
                      uint8_t out[STATUS_END_BYTES]) {
  static const char item[] = RN_WIRE_FAILED_TEXT;
  uint8_t *at = out;
  if (blocks && !head_sent) { /* the caller decides by the first block whether to retry */
    const uint32_t said = (st->has & STATUS_FOR_RETRY) != 0 ? STATUS_FOR_RETRY | RN_HAS(CODE) : 0;
    const uint32_t has = (st->has & said) | (bare_items ? RN_HAS(BARE_ITEMS) : 0);
    at += put(&(struct rn_status){ .has = has, .code = st->code, .attempts = st->attempts }, at);
  }
  if (st->code != RPCNET_CODE_OK && bare_items) {
    rn_wire_put_u32(at, RN_WIRE_FAILED_ITEM);
    at += 4;
  } else if (st->code != RPCNET_CODE_OK) {
    rn_wire_put_u32(at, sizeof(item) - 1);
    memcpy(at + 4, item, sizeof(item) - 1);
    at += 4 + sizeof(item) - 1;
  }
  rn_wire_put_u32(at, 0);
  at += 4;
  return (size_t)(at - out) + (blocks ? put(st, at) : 0);
}

size_t status_end(struct rn_call *c, const struct rn_status *st, uint8_t out[STATUS_END_BYTES]) {
  const struct rn_status all = with_extras(c, st);
  return put_end(c->blocks, c->head == FIRST_BLOCK_SENT, c->bare_items, &all, out);
}

int rn_rpc_write_failure(struct rn_quic_stream *s, enum rn_handler_kind kind, uint64_t id,
                         const struct rn_status *st) {
  uint8_t end[STATUS_END_BYTES];
  if (kind == RN_HANDLER_UNARY)
    return write_error(s, id, st);
  const size_t len = put_end(rn_quic_stream_has_blocks(s), false, false, st, end);
  return rn_quic_stream_write(s, end, len, true);
}

int rn_rpc_write_late_failure(struct rn_quic_stream *s, bool bare_items,
                              const struct rn_status *st) {
  uint8_t end[STATUS_END_BYTES];
  const size_t len = put_end(rn_quic_stream_has_blocks(s), true, bare_items, st, end);
  return rn_quic_stream_write(s, end, len, true);
}

void status_turn_away(struct rn_rpc_server *v, const struct rn_rpc_arrival *a, uint64_t id,
                      const struct rn_status *why, bool fin) {
  struct rn_meter *other = &v->metering.of[RN_METER_OTHER];
  v->stats.errors++;
  rn_meter_begin(other);
  rn_meter_code(other, why->code);
  rn_meter_end(other);
  if (rn_rpc_hooks_want(v->hooks, why->code, a->note))
    arrival_tell_end(v, a, why, 0, 0);
  if (a->kind == RN_HANDLER_STREAMING && !fin)
    rn_quic_stream_stop_after_answer(a->s);
  if (rn_rpc_write_failure(a->s, a->kind, id, why) != RN_OK) {
    v->stats.unanswered++;
    rn_reset_stream(a->s, RN_REASON_NO_SEND_BUFFER);
  }
}
