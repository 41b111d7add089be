/* lib/quic/quirks/frame.h: reads STREAM frames, in a fraction of the time of ngtcp2's decoder. */
#pragma once
#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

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
static inline __attribute__((always_inline)) bool read_varint(const uint8_t **at,
                                                              const uint8_t *end, uint64_t *out) {
  const uint8_t *from = *at;
  if (from == end)
    return false;
  if (from[0] < 0x40) {
    *out = from[0];
    *at = from + 1;
  } else if (from[0] < 0x80 && end - from >= 2) {
    *out = (uint64_t)(from[0] & 0x3f) << 8 | from[1];
    *at = from + 2;
  } else if (from[0] < 0xc0 && end - from >= 4) {
    uint32_t word;
    memcpy(&word, from, sizeof(word));
    *out = be32toh(word) & 0x3fffffffU;
    *at = from + 4;
  } else if ((size_t)(end - from) >= ngtcp2_get_uvarintlen(from)) {
    *at = ngtcp2_get_uvarint(out, from);
  }
  return *at != from;
}

/* Writes one, and returns its end. */
static inline __attribute__((always_inline)) uint8_t *put_varint(uint8_t *at, uint64_t value) {
  if (value < 0x40) {
    *at = (uint8_t)value;
    return at + 1;
  }
  if (value < 0x4000) {
    at[0] = (uint8_t)(0x40 | value >> 8);
    at[1] = (uint8_t)value;
    return at + 2;
  }
  if (value >= 0x40000000)
    return ngtcp2_put_uvarint(at, value);
  const uint32_t word = htobe32((uint32_t)value | 0x80000000U);
  memcpy(at, &word, sizeof(word));
  return at + 4;
}

static inline size_t varint_bytes(uint64_t value) {
  if (value < 0x4000)
    return value < 0x40 ? 1 : 2;
  return value < 0x40000000 ? 4 : 8;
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
