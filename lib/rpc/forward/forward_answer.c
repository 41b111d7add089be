/* lib/rpc/forward/forward_answer.c: tells results from errors while an answer passes, in pieces of
 * any size. It only looks: the client gets the bytes as they are. */
#include "rpc/forward/forward_priv.h"
#include "wire/rpc.h"

#include <string.h>

#define RESULT_TAG_AT 8u /* after the call's id: the tag of the Option that has the result */
#define LENGTH_BYTES  4u /* before each item */

static const char failed_item[] = RN_CALL_ITEM_ERROR;

static bool tell(const struct fwd_try *t, const char *error, size_t len) {
  const struct rn_forward *f = t->call->f;
  return f->ops->replied != NULL && f->ops->replied(f->ctx, t->worker, error, len);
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
  const uint64_t at = k->resp.end;
  if (at + len <= RESULT_TAG_AT)
    return false;
  if (at <= RESULT_TAG_AT && data[RESULT_TAG_AT - at] != 0) {
    k->reading.done = true;
    (void)tell(t, NULL, 0);
    return false;
  }
  /* The text is whole when its length is reached, which may be before FIN comes. */
  const bool whole = at == 0 && len >= RN_WIRE_ERROR_HEAD_BYTES &&
                     len - RN_WIRE_ERROR_HEAD_BYTES >= rn_wire_u64(data + RESULT_TAG_AT + 2);
  k->is_error = true;
  keep_text(k, at, data, len);
  k->reading.done = fin || whole;
  return k->reading.done && tell(t, k->text, k->reading.text_bytes) && at == 0;
}

/* ---- streaming ---- */

static void tell_good(const struct fwd_try *t) {
  t->call->is_error = false;
  if (!t->call->reading.good)
    (void)tell(t, NULL, 0);
  t->call->reading.good = true;
}

static void stream_ends(const struct fwd_try *t) {
  t->call->reading.done = true;
  if (t->call->is_error)
    (void)tell(t, "", 0);
  else
    tell_good(t);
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
    t->call->is_error = true;
  if (r->item_bytes == 0)
    r->length_at = 0;
  return n;
}

static void read_items(const struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  struct fwd_reading *r = &t->call->reading;
  for (size_t at = 0; at < len && !r->done;) {
    if (r->length_at == LENGTH_BYTES) {
      at += read_item(t, data + at, len - at);
      continue;
    }
    r->item_bytes |= (uint32_t)data[at++] << (8 * r->length_at++);
    r->differs = r->item_bytes != sizeof(failed_item) - 1;
    if (r->length_at == LENGTH_BYTES && r->item_bytes == 0)
      stream_ends(t);
  }
  if (fin && !r->done)
    stream_ends(t);
}

bool answer_read(struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  if (t->call->reading.done)
    return false;
  if (t->call->kind == RN_HANDLER_UNARY)
    return read_unary(t, data, len, fin);
  read_items(t, data, len, fin);
  return false;
}
