/* attach/bytes.h: a queue of bytes on the heap. All zeros: empty. */
#pragma once
#include <stddef.h>
#include <stdint.h>

struct rn_at_bytes {
  uint8_t *block;
  size_t at, len, cap; /* the bytes are block[at..at + len) */
};

static inline uint8_t *rn_at_bytes_data(const struct rn_at_bytes *b) {
  return b->block != NULL ? b->block + b->at : NULL;
}

/* Returns the result of an allocation. If that is NULL, it ends the process with an error, and the
 * node retries the calls that it can. */
void *rn_at_need(void *allocated);

/* Returns room for `more` bytes at the end. Add what you use to b->len. */
uint8_t *rn_at_bytes_room(struct rn_at_bytes *b, size_t more);

/* Appends bytes. */
void rn_at_bytes_put(struct rn_at_bytes *b, const void *data, size_t len);

/* Removes bytes from the front. An empty queue has no memory. */
void rn_at_bytes_drop(struct rn_at_bytes *b, size_t len);

static inline void rn_at_bytes_clear(struct rn_at_bytes *b) { rn_at_bytes_drop(b, b->len); }
