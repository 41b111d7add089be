/* lib/rpc/forward/forward_answer.c: tells results from errors while an answer passes, in pieces of
 * any size. It only looks, and sees no blocks: forward_status.c has taken them out. */
#include "rpc/forward/forward_priv.h"
#include "util/code.h"
#include "wire/rpc.h"

#include <string.h>

#define LENGTH_BYTES 4u /* before each item */

static const char failed_item[] = RN_WIRE_FAILED_TEXT;

static bool tell(const struct fwd_try *t, const struct rn_forward_reply *r) {
  const struct rn_forward *f = t->call->f;
  return f->ops->replied != NULL && f->ops->replied(f->ctx, t->worker, r);
}

static void tell_result(const struct fwd_try *t) {
  static const struct rn_forward_reply result = { .code = RPCNET_CODE_OK };
  if (t->if_marked)
    rn_marks_note(&t->call->f->marks, t->call->method_key, RN_MARK_POSSIBLE, 0);
  (void)tell(t, &result);
}

static bool tell_error(const struct fwd_try *t) {
  struct fwd_call *k = t->call;
  struct fwd_reading *r = &k->reading;
  /* A worker that refuses a call for its schema is healthy, and must not be ejected. */
  const bool is_unable = r->refused && r->code != RPCNET_CODE_FAILED_PRECONDITION;
  const bool is_answer = r->code != RPCNET_CODE_OK && !is_unable && !rn_code_blames_peer(r->code);
  const bool expired =
      r->code == RPCNET_CODE_DEADLINE_EXCEEDED && k->expires_ns <= forward_now(k->f) + EARLY_NS;
  if (r->code == RPCNET_CODE_OK)
    r->code = (uint8_t)rn_code_of_text(k->text, r->text_bytes);
  return tell(t, &(struct rn_forward_reply){ .code = (enum rpcnet_code)r->code,
                                             .is_answer = is_answer || expired,
                                             .refuses_schema = r->refused && !is_unable,
                                             .text = k->text,
                                             .text_bytes = r->text_bytes });
}

void answer_has_status(struct fwd_call *k, const struct rn_status *st) {
  struct fwd_reading *r = &k->reading;
  r->code = st->code;
  r->bare_items |= !r->head && k->bare_items && (st->has & RN_HAS(BARE_ITEMS)) != 0;
  r->refused = (st->has & RN_HAS(NOT_RUN)) != 0;
  if (st->text_bytes > 0 && r->marked) {
    r->text_bytes = (uint8_t)(st->text_bytes < sizeof(k->text) ? st->text_bytes : sizeof(k->text));
    memcpy(k->text, st->text, r->text_bytes);
  }
}

/* ---- unary ---- */

/* data begins at offset `at` of the answer. */
static void keep_text(struct fwd_call *k, uint64_t at, const uint8_t *data, size_t len) {
  const size_t skip = at < RN_WIRE_ERROR_HEAD_BYTES ? RN_WIRE_ERROR_HEAD_BYTES - (size_t)at : 0;
  const size_t room = sizeof(k->text) - k->reading.text_bytes;
  if (len <= skip)
    return;
  const size_t n = len - skip < room ? len - skip : room;
  memcpy(k->text + k->reading.text_bytes, data + skip, n);
  k->reading.text_bytes = (uint8_t)(k->reading.text_bytes + n);
}

static bool read_unary(const struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  struct fwd_call *k = t->call;
  const uint64_t at = k->reading.at;
  if (at + len <= RESULT_TAG_AT)
    return false;
  if (at <= RESULT_TAG_AT && data[RESULT_TAG_AT - at] != 0) {
    k->reading.done = true;
    tell_result(t);
    return false;
  }
  /* The text is whole when its length is reached, which may be before FIN comes. */
  const bool whole = at == 0 && len >= RN_WIRE_ERROR_HEAD_BYTES &&
                     len - RN_WIRE_ERROR_HEAD_BYTES >= rn_wire_u64(data + RESULT_TAG_AT + 2);
  k->reading.is_error = true;
  keep_text(k, at, data, len);
  k->reading.done = fin || whole;
  return k->reading.done && tell_error(t) && at == 0;
}

/* ---- streaming ---- */

static void tell_good(const struct fwd_try *t) {
  static const struct rn_forward_reply first = { .code = RPCNET_CODE_OK, .goes_on = true };
  t->call->reading.is_error = false;
  if (!t->call->reading.good)
    (void)tell(t, &first);
  t->call->reading.good = true;
}

void answer_stream_ends(const struct fwd_try *t) {
  t->call->reading.done = true;
  t->call->reading.is_error |= t->call->reading.code != RPCNET_CODE_OK;
  t->call->reading.good |= !t->call->reading.is_error;
  if (t->call->reading.is_error)
    (void)tell_error(t);
  else
    tell_result(t);
}

/* Reads what data has of the present item's bytes. Returns how many those are. */
static size_t read_item(const struct fwd_try *t, const uint8_t *data, size_t len) {
  struct fwd_reading *r = &t->call->reading;
  const size_t n = len < r->item_bytes ? len : r->item_bytes;
  if (!r->differs)
    r->differs = memcmp(data, failed_item + sizeof(failed_item) - 1 - r->item_bytes, n) != 0;
  r->item_bytes -= (uint32_t)n;
  if (r->differs)
    tell_good(t);
  else if (r->item_bytes == 0)
    t->call->reading.is_error = true;
  if (r->item_bytes == 0)
    r->length_at = 0;
  return n;
}

static void read_bare(const struct fwd_try *t) {
  struct fwd_reading *r = &t->call->reading;
  if (r->item_bytes == RN_WIRE_EMPTY_ITEM)
    tell_good(t);
  else
    t->call->reading.is_error = true;
  r->item_bytes = 0;
  r->length_at = 0;
}

/* Returns how many bytes there are up to the end marker, and with it. */
static size_t read_items(const struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  struct fwd_reading *r = &t->call->reading;
  size_t at = 0;
  while (at < len && !r->marked) {
    if (r->length_at == LENGTH_BYTES) {
      at += read_item(t, data + at, len - at);
      continue;
    }
    r->item_bytes |= (uint32_t)data[at++] << (8 * r->length_at++);
    r->differs = r->bare_items || r->item_bytes != sizeof(failed_item) - 1;
    r->marked = r->length_at == LENGTH_BYTES && r->item_bytes == 0;
    if (r->item_bytes >= RN_WIRE_FAILED_ITEM && r->bare_items)
      read_bare(t);
  }
  if (!r->done && (r->marked ? !t->blocks : fin))
    answer_stream_ends(t);
  return at;
}

bool answer_read(struct fwd_try *t, const uint8_t *data, size_t *len, bool fin) {
  struct fwd_reading *r = &t->call->reading;
  bool lacks = false;
  if (t->call->kind == RN_HANDLER_STREAMING)
    *len = read_items(t, data, *len, fin);
  else if (!r->done)
    lacks = read_unary(t, data, *len, fin);
  r->at += *len;
  return lacks;
}
