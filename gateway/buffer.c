/* gateway/buffer.c */
#include "gateway/buffer.h"

#include <stdlib.h>
#include <string.h>

#include "gateway/conn.h"
#include "rpc/flow/tuning.h"

#define LEAST_BYTES 64u

/* A peer may lie about `whole`, so a block is at most four times what has come. */
static size_t next_cap(const struct rn_gw_buffer *b, size_t need, size_t whole) {
  const size_t cap = whole < need ? need + b->len / 2 : whole < 4 * need ? whole : 4 * need;
  return cap > LEAST_BYTES ? cap : LEAST_BYTES;
}

static uint8_t *grow(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t more, size_t whole,
                     bool asks) {
  const size_t need = b->len + more;
  if (b->block != NULL && b->at + need <= b->cap)
    return b->block + b->at + b->len;
  if (b->block != NULL && b->at > 0) {
    memmove(b->block, b->block + b->at, b->len);
    b->at = 0;
  }
  if (b->block != NULL && need <= b->cap)
    return b->block + b->len;
  const size_t cap = next_cap(b, need, whole);
  uint8_t *block =
      !asks || rn_share_may(c->loop->memory, c->slot, cap - b->cap) ? realloc(b->block, cap) : NULL;
  if (block == NULL)
    return NULL;
  rn_gw_conn_charge(c, cap - b->cap);
  b->block = block;
  b->cap = cap;
  return block + b->len;
}

uint8_t *rn_gw_buffer_room(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t more,
                           size_t whole) {
  return grow(c, b, more, whole, true);
}

void rn_gw_buffer_put(struct rn_gw_conn *c, struct rn_gw_buffer *b, const void *data, size_t len) {
  if (len == 0)
    return;
  uint8_t *to = grow(c, b, len, 0, false);
  if (to == NULL) {
    rn_gw_conn_doom_for(c, RN_GW_LIMIT_MEMORY);
    return;
  }
  memcpy(to, data, len);
  b->len += len;
}

void rn_gw_buffer_drop(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t len) {
  b->at += len;
  b->len -= len;
  if (b->len > 0)
    return;
  c->loop->budget.has_news |= b->cap >= RN_GW_LARGE_BYTES;
  free(b->block);
  rn_gw_conn_refund(c, b->cap);
  *b = (struct rn_gw_buffer){ 0 };
}

void rn_gw_buffer_trim(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t wanted) {
  if (b->len == 0 || b->cap / 2 <= rn_most(b->len, wanted))
    return;
  memmove(b->block, b->block + b->at, b->len);
  b->at = 0;
  uint8_t *block = realloc(b->block, b->len);
  if (block == NULL)
    return;
  c->loop->budget.has_news = true;
  rn_gw_conn_refund(c, b->cap - b->len);
  b->block = block;
  b->cap = b->len;
}
