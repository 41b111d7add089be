/* gateway/buffer.h: a queue of bytes whose memory counts for a connection. All zeros: empty.
 * An empty buffer has no memory. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_gw_conn;

struct rn_gw_buffer {
  uint8_t *block;
  size_t at, len, cap; /* the bytes are block[at..at + len) */
};

static inline uint8_t *rn_gw_buffer_data(const struct rn_gw_buffer *b) {
  return b->block != NULL ? b->block + b->at : NULL;
}

/* Returns room for `more` > 0 bytes at the end; add what you use to b->len. whole: the length that
 * the buffer is expected to reach, or 0. NULL: there is no memory, or the connection's share is
 * used up. */
uint8_t *rn_gw_buffer_room(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t more, size_t whole);

/* Appends a few bytes that HTTP needs, whatever the share says. If there is no memory at all, it
 * dooms the connection. */
void rn_gw_buffer_put(struct rn_gw_conn *c, struct rn_gw_buffer *b, const void *data, size_t len);

/* Removes bytes from the front. */
void rn_gw_buffer_drop(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t len);

/* Shrinks a block that is more than twice as large as its content and as `wanted`. */
void rn_gw_buffer_trim(struct rn_gw_conn *c, struct rn_gw_buffer *b, size_t wanted);

static inline void rn_gw_buffer_clear(struct rn_gw_conn *c, struct rn_gw_buffer *b) {
  if (b->block != NULL)
    rn_gw_buffer_drop(c, b, b->len);
}
