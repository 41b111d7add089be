/* lib/codec/utf8.c: the functions of include/rpcnet/bincode.h for UTF-8 (RFC 3629). */
#include <rpcnet/bincode.h>

#include "util/text.h"

#define HIGH_BITS UINT64_C(0x8080808080808080)

/* 0: a surrogate, or beyond Unicode. */
static size_t bytes_of(uint32_t c) {
  if (c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff))
    return 0;
  return c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
}

static uint64_t word_at(const uint8_t *p) {
  uint64_t word;
  memcpy(&word, p, sizeof(word));
  return word;
}

static bool is_ascii(const uint8_t *p, size_t len) {
  uint64_t bits = 0;
  if (len < 8) {
    for (size_t i = 0; i < len; i++)
      bits |= p[i];
  } else {
    bits = word_at(p + len - 8);
    for (size_t i = 0; i + 8 < len; i += 8)
      bits |= word_at(p + i);
  }
  return (bits & HIGH_BITS) == 0;
}

bool rpcnet_is_utf8(const uint8_t *p, size_t len) {
  if (is_ascii(p, len))
    return true;
  for (size_t at = 0, bytes; at < len; at += bytes) {
    uint32_t c;
    if (len - at >= 8 && (word_at(p + at) & HIGH_BITS) == 0)
      bytes = 8;
    else if ((bytes = rn_text_char(p + at, len - at, &c)) == 0)
      return false;
  }
  return true;
}

size_t rpcnet_char_size(uint32_t c, bool *wrong) {
  const size_t bytes = bytes_of(c);
  *wrong |= bytes == 0;
  return bytes;
}

uint8_t *rpcnet_put_char(uint8_t *p, uint32_t c) {
  static const uint8_t lead[] = { 0, 0, 0xc0, 0xe0, 0xf0 };
  const size_t bytes = bytes_of(c);
  for (size_t i = bytes; i-- > 0; c >>= 6)
    p[i] = (uint8_t)(i > 0 ? 0x80 | (c & 0x3f) : lead[bytes] | c);
  return p + bytes;
}

uint32_t rpcnet_get_char(struct rpcnet_reader *r) {
  uint32_t c = 0;
  const size_t bytes = rn_text_char(r->at, (size_t)(r->end - r->at), &c);
  if (bytes == 0)
    rpcnet_reader_fail(r, "a char is not UTF-8");
  r->at += bytes;
  return c;
}
