/* lib/rpc/forward/forward_buf.c: keeps bytes for a slow receiver or for a retry.
 *
 * A chunk may refer to bytes in the worker's send queue. It is taken and counted like one with a
 * copy. So the limits are the same for both, and a reference can always become a copy. */
#include "quic/window.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"

#include <string.h>

static void set_chunks(struct fwd_call *k, uint32_t chunks) {
  call_caller(k)->chunks += chunks - k->chunks;
  k->chunks = chunks;
  if (k->client != NULL)
    rn_quic_stream_keeps(k->client, (size_t)chunks * RN_FORWARD_BUFFER_BYTES);
}

static struct fwd_chunk *chunk_new(struct fwd_call *k, uint64_t at) {
  struct rn_forward *f = k->f;
  struct fwd_chunk *c = rn_share_may(f->chunk_share, k->holder, 1) ? rn_slab_take(f->chunks) : NULL;
  if (c == NULL) {
    f->stats.buffer_limit++;
    return NULL;
  }
  *c = (struct fwd_chunk){ .at = at,
                           .cap = RN_FORWARD_BUFFER_BYTES - (uint32_t)sizeof(*c),
                           .bytes = (uint8_t *)(c + 1) };
  rn_share_add(f->chunk_share, k->holder, 1);
  f->stats.buffers++;
  set_chunks(k, k->chunks + 1);
  return c;
}

static struct fwd_chunk *next_chunk(struct fwd_call *k, struct fwd_buf *b,
                                    struct fwd_chunk *small) {
  struct fwd_chunk *c = small;
  if (small != NULL && b->head == NULL)
    *small = (struct fwd_chunk){ .at = b->end, .cap = small->cap, .bytes = small->bytes };
  else
    c = chunk_new(k, b->end);
  if (c == NULL)
    return NULL;
  if (b->tail != NULL)
    b->tail->next = c;
  else
    b->head = c;
  b->tail = c;
  return c;
}

static void make_copy(struct fwd_call *k, struct fwd_chunk *c) {
  const uint8_t *held = c->bytes;
  c->bytes = memcpy(c + 1, held, c->len);
  rn_quic_release(k->f->quic, held);
}

/* The next bytes do not follow those to which b's tail refers. The tail becomes a copy, so that it
 * can be filled. So do all chunks of that segment, unless they use half of it. */
static void leave_segment(struct fwd_call *k, struct fwd_buf *b) {
  struct fwd_chunk *first = b->head;
  for (const struct fwd_chunk *c = b->head; c != b->tail; c = c->next) {
    if (c->bytes + c->len != c->next->bytes)
      first = c->next;
  }
  if (b->tail->at - first->at >= RN_QUIC_LONG_SEG_BYTES / 2)
    first = b->tail;
  for (struct fwd_chunk *c = first; c != NULL; c = c->next)
    make_copy(k, c);
}

/* refers: data is from rn_quic_stream_last. */
static __attribute__((noinline)) int append_chunks(struct fwd_call *k, struct fwd_buf *b,
                                                   struct fwd_chunk *small, const uint8_t *data,
                                                   size_t len, bool refers) {
  if (len > 0 && b->tail != NULL && chunk_refers(b->tail, small) &&
      !(refers && data == b->tail->bytes + b->tail->len))
    leave_segment(k, b);
  while (len > 0) {
    struct fwd_chunk *c = b->tail;
    if ((c == NULL || c->len == c->cap) && (c = next_chunk(k, b, small)) == NULL)
      return RN_ERR_LIMIT;
    size_t room = c->cap - c->len, n = len < room ? len : room;
    if (refers && c->len == 0 && c != small) {
      c->bytes = (uint8_t *)(uintptr_t)data;
      rn_quic_hold(k->f->quic, data);
    }
    if (!chunk_refers(c, small))
      memcpy(c->bytes + c->len, data, n);
    c->len += (uint32_t)n;
    b->end += n;
    data += n;
    len -= n;
  }
  return RN_OK;
}

int buf_append(struct fwd_call *k, struct fwd_buf *b, struct fwd_chunk *small, const uint8_t *data,
               size_t len) {
  if (small == NULL || b->head != NULL || len - 1 >= small->cap)
    return append_chunks(k, b, small, data, len, false);
  buf_fill_small(b, small, len); /* most requests and contexts fit */
  memcpy(small->bytes, data, len);
  return RN_OK;
}

int buf_refer(struct fwd_call *k, const uint8_t *queued, size_t len) {
  return append_chunks(k, &k->req, &k->small, queued, len, true);
}

const uint8_t *buf_at(const struct fwd_buf *b, uint64_t at, size_t *len) {
  const struct fwd_chunk *c = b->head;
  while (at >= c->at + c->len)
    c = c->next;
  *len = (size_t)(c->at + c->len - at);
  return c->bytes + (at - c->at);
}

size_t buf_copy(const struct fwd_buf *b, uint8_t *out, size_t cap) {
  size_t at = 0;
  for (const struct fwd_chunk *c = b->head; c != NULL && at < cap; c = c->next) {
    const size_t n = rn_least(c->len, cap - at);
    memcpy(out + at, c->bytes, n);
    at += n;
  }
  return at;
}

void buf_trim(struct fwd_call *k, struct fwd_buf *b, const struct fwd_chunk *small, uint64_t upto) {
  if (upto <= b->base)
    return;
  b->base = upto;
  if (b->tail == small && b->head == small && upto == b->end) {
    b->head = b->tail = NULL;
    return;
  }
  while (b->head != NULL && b->head->at + b->head->len <= upto) {
    struct fwd_chunk *c = b->head;
    b->head = c->next;
    if (b->head == NULL)
      b->tail = NULL;
    if (c == small)
      continue;
    if (chunk_refers(c, small))
      rn_quic_release(k->f->quic, c->bytes);
    rn_share_give(k->f->chunk_share, k->holder, 1);
    rn_slab_give(k->f->chunks, c);
    k->f->stats.buffers--;
    set_chunks(k, k->chunks - 1);
  }
}
