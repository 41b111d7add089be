/* lib/quic/quirks/frame.h: reads STREAM frames, in a fraction of the time of ngtcp2's decoder. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ngtcp2_conv.h"

/* The type of STREAM frames and its flags, RFC 9000 section 19.8. */
#define STREAM     0x08u
#define STREAM_OFF 0x04u
#define STREAM_LEN 0x02u
#define STREAM_FIN 0x01u

/* A STREAM frame of a bidirectional stream. */
struct frame {
  int64_t id;
  uint64_t offset, len;
  const uint8_t *data;
  bool fin;
  bool sized; /* it has a length field */
};

/* Reads a variable-length integer, and moves *at past it. False: it is not complete. */
static inline bool read_varint(const uint8_t **at, const uint8_t *end, uint64_t *out) {
  if (*at == end || (size_t)(end - *at) < ngtcp2_get_uvarintlen(*at))
    return false;
  *at = ngtcp2_get_uvarint(out, *at);
  return true;
}

/* Reads the frame that from[0..len) begins with; len > 0. Any bytes are safe. False: it is no
 * complete STREAM frame of a bidirectional stream. */
static inline bool frame_read(const uint8_t *from, size_t len, struct frame *f) {
  const uint8_t type = from[0], *at = from + 1, *end = from + len;
  uint64_t id;
  *f = (struct frame){ .fin = (type & STREAM_FIN) != 0, .sized = (type & STREAM_LEN) != 0 };
  if ((type & ~(STREAM_OFF | STREAM_LEN | STREAM_FIN)) != STREAM || !read_varint(&at, end, &id) ||
      ((type & STREAM_OFF) != 0 && !read_varint(&at, end, &f->offset)))
    return false;
  if ((type & STREAM_LEN) == 0)
    f->len = (size_t)(end - at);
  else if (!read_varint(&at, end, &f->len) || f->len > (size_t)(end - at))
    return false;
  f->id = (int64_t)id;
  f->data = at;
  return (id & 2) == 0;
}
