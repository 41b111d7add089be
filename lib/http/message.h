/* lib/http/message.h: the envelope around each message of gRPC and of Connect's streams, and as
 * much of protobuf as health checks and the details of errors need. Any bytes are safe.
 *
 *   | flags | length, 4 bytes, big-endian | message | */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_HTTP_ENVELOPE_BYTES 5u
#define RN_HTTP_COMPRESSED     1u
#define RN_HTTP_END_OF_STREAM  2u /* Connect's last message of an answer */

static inline uint32_t rn_http_envelope_len(const uint8_t head[RN_HTTP_ENVELOPE_BYTES]) {
  return (uint32_t)head[1] << 24 | (uint32_t)head[2] << 16 | (uint32_t)head[3] << 8 | head[4];
}

static inline void rn_http_envelope_put(uint8_t head[RN_HTTP_ENVELOPE_BYTES], uint8_t flags,
                                        uint32_t len) {
  head[0] = flags;
  for (size_t i = 1; i < RN_HTTP_ENVELOPE_BYTES; i++)
    head[i] = (uint8_t)(len >> (32 - 8 * i));
}

struct rn_http_bytes {
  const uint8_t *data;
  size_t len;
};

static inline bool rn_http_varint(struct rn_http_bytes *rest, uint64_t *out) {
  *out = 0;
  for (unsigned int shift = 0; shift < 64 && rest->len > 0; shift += 7) {
    const uint8_t byte = *rest->data++;
    rest->len--;
    *out |= (uint64_t)(byte & 0x7f) << shift;
    if (byte < 0x80)
      return true;
  }
  return false;
}

/* Finds the next field with this number that has a length, and moves *rest past it. False: there
 * is no such field, or the bytes before it are not protobuf. */
static inline bool rn_http_protobuf_next(struct rn_http_bytes *rest, uint32_t number,
                                         struct rn_http_bytes *out) {
  enum { VARINT = 0, FIXED64 = 1, LENGTH = 2, FIXED32 = 5 };
  for (uint64_t tag, len; rn_http_varint(rest, &tag);) {
    const uint64_t type = tag & 7;
    if (type == FIXED64 || type == FIXED32)
      len = type == FIXED64 ? 8 : 4;
    else if ((type != VARINT && type != LENGTH) || !rn_http_varint(rest, &len))
      return false;
    if (type == VARINT)
      continue;
    if (len > rest->len)
      return false;
    const struct rn_http_bytes value = { rest->data, len };
    *rest = (struct rn_http_bytes){ rest->data + len, rest->len - len };
    if (type == LENGTH && tag >> 3 == number) {
      *out = value;
      return true;
    }
  }
  return false;
}
