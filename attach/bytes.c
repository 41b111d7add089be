/* attach/bytes.c */
#include "attach/bytes.h"

#include <stdlib.h>
#include <string.h>

#include "sys/log.h"

#define SPARE_BYTES 256u

void *rn_at_need(void *allocated) {
  if (allocated == NULL) {
    rn_error("out of memory: lower --concurrency or --max-message");
    _Exit(EXIT_FAILURE);
  }
  return allocated;
}

uint8_t *rn_at_bytes_room(struct rn_at_bytes *b, size_t more) {
  if (b->block != NULL && b->at + b->len + more <= b->cap)
    return b->block + b->at + b->len;
  if (b->block != NULL && b->at > 0)
    memmove(b->block, b->block + b->at, b->len);
  b->at = 0;
  const size_t cap = b->len + b->len / 2 + more + SPARE_BYTES;
  if (b->block == NULL || cap > b->cap) {
    b->block = rn_at_need(realloc(b->block, cap));
    b->cap = cap;
  }
  return b->block + b->len;
}

void rn_at_bytes_put(struct rn_at_bytes *b, const void *data, size_t len) {
  if (len > 0)
    memcpy(rn_at_bytes_room(b, len), data, len);
  b->len += len;
}

void rn_at_bytes_drop(struct rn_at_bytes *b, size_t len) {
  b->at += len;
  b->len -= len;
  if (b->len > 0)
    return;
  free(b->block);
  *b = (struct rn_at_bytes){ 0 };
}
