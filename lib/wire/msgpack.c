/* lib/wire/msgpack.c
 *
 *   a request as an array   93 | id | method | params
 *   a request as a map      83 | "id" | id | "method" | method | ...
 *   gossip                  81 | "Ping", "Ack", "PingReq" or 0 to 2 | an array or a map */
#include "wire/msgpack.h"

#include <assert.h>
#include <string.h>

#define REFUSAL_TEXT                                                                               \
  "This server speaks bincode, and this client MessagePack: use release 0.1.0 of the crate rpcnet"

struct reader {
  const uint8_t *at, *end;
};

/* The next byte; -1: there is none. */
static int next(struct reader *r) { return r->at < r->end ? *r->at++ : -1; }

static bool skip_literal(struct reader *r, const char *bytes) {
  const size_t len = strlen(bytes);
  if ((size_t)(r->end - r->at) < len || memcmp(r->at, bytes, len) != 0)
    return false;
  r->at += len;
  return true;
}

static bool read_big_endian(struct reader *r, size_t bytes, uint64_t *out) {
  if ((size_t)(r->end - r->at) < bytes)
    return false;
  for (*out = 0; bytes > 0; bytes--)
    *out = *out << 8 | *r->at++;
  return true;
}

static bool read_uint(struct reader *r, uint64_t *out) {
  const int tag = next(r);
  if (tag >= 0xcc && tag <= 0xcf)
    return read_big_endian(r, (size_t)1 << (tag - 0xcc), out);
  *out = (uint64_t)tag;
  return tag >= 0 && tag < 0x80;
}

/* Skips a string that is not empty and has no control character. */
static bool skip_name(struct reader *r) {
  const int tag = next(r);
  uint64_t len = tag > 0xa0 && tag < 0xc0 ? (uint64_t)tag - 0xa0 : 0;
  if ((tag == 0xd9 || tag == 0xda) && !read_big_endian(r, (size_t)tag - 0xd8, &len))
    return false;
  for (uint64_t i = 0; i < len; i++) {
    if (next(r) < 0x20)
      return false;
  }
  return len > 0;
}

/* Whether an array, a map or binary data begins with this byte. */
static bool is_container(int tag) {
  return (tag >= 0x80 && tag < 0xa0) || (tag >= 0xc4 && tag <= 0xc6) ||
         (tag >= 0xdc && tag <= 0xdf);
}

/* No node's id is empty, so a string follows the head of each gossip message. */
static bool is_gossip(struct reader *r) {
  uint64_t variant = 0;
  const bool named =
      skip_literal(r, "\xa4Ping") || skip_literal(r, "\243Ack") || skip_literal(r, "\xa7PingReq");
  return (named || (read_uint(r, &variant) && variant <= 2)) && is_container(next(r)) &&
         skip_name(r);
}

bool rn_msgpack_begins(const uint8_t *buf, size_t len, uint64_t *id) {
  struct reader r = { buf, buf + len };
  *id = 0;
  switch (next(&r)) {
  case 0x93:
    return read_uint(&r, id) && skip_name(&r) && is_container(next(&r));
  case 0x83:
    return skip_literal(&r, "\xa2id") && read_uint(&r, id) && skip_literal(&r, "\xa6method");
  case 0x81:
    return is_gossip(&r);
  default:
    return false;
  }
}

size_t rn_msgpack_refusal(uint8_t out[RN_MSGPACK_REFUSAL_BYTES], uint64_t id) {
  static const char head[] = "\x83\xa2id\xcf";
  static const char keys[] = "\xa6result\xc0\245error\xd9";
  static const char text[] = REFUSAL_TEXT;
  static_assert(sizeof(head) + 8 + sizeof(keys) + sizeof(text) <= RN_MSGPACK_REFUSAL_BYTES, "room");
  uint8_t *at = mempcpy(out, head, sizeof(head) - 1);
  for (int shift = 56; shift >= 0; shift -= 8)
    *at++ = (uint8_t)(id >> shift);
  at = mempcpy(at, keys, sizeof(keys) - 1);
  *at++ = sizeof(text) - 1;
  at = mempcpy(at, text, sizeof(text) - 1);
  return (size_t)(at - out);
}
