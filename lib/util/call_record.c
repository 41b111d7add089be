/* lib/util/call_record.c */
#include "util/call_record.h"

#include <string.h>

#include "util/code.h"
#include "util/text.h"

static bool is_addr(const struct rn_addr *a) {
  return a->family == 0 || a->family == 4 || a->family == 6;
}

bool rn_record_get(const uint8_t *buf, size_t len, struct rn_record_view *out) {
  struct rn_record_view v = { .bytes = sizeof(v.head) };
  if (len < sizeof(v.head))
    return false;
  memcpy(&v.head, buf, sizeof(v.head));
  for (size_t i = 0; i < RN_RECORD_TEXTS; i++) {
    const size_t n = v.head.text_bytes[i];
    const size_t most = i == RN_RECORD_METADATA ? RN_RECORD_METADATA_MAX : RN_RECORD_TEXT_MAX;
    if (n > most || n > len - v.bytes)
      return false;
    v.texts[i] = (struct rn_record_str){ (const char *)buf + v.bytes, n };
    v.bytes += n;
  }
  if (v.head.code >= RN_CODES || !is_addr(&v.head.caller) || !is_addr(&v.head.peer) ||
      !is_addr(&v.head.worker))
    return false;
  *out = v;
  return true;
}

bool rn_record_next_entry(struct rn_record_str *metadata, struct rn_record_str *key,
                          struct rn_record_str *value) {
  if (metadata->len < 2)
    return false;
  const size_t key_bytes = (uint8_t)metadata->p[0], value_bytes = (uint8_t)metadata->p[1];
  const size_t bytes = 2 + key_bytes + value_bytes;
  if (bytes > metadata->len)
    return false;
  *key = (struct rn_record_str){ metadata->p + 2, key_bytes };
  *value = (struct rn_record_str){ key->p + key_bytes, value_bytes };
  *metadata = (struct rn_record_str){ metadata->p + bytes, metadata->len - bytes };
  return true;
}

size_t rn_record_utf8(struct rn_record_str text, char out[RN_RECORD_UTF8_BYTES]) {
  static const char digits[] = "0123456789abcdef";
  size_t len = 0;
  for (size_t at = 0; at < text.len;) {
    uint32_t c = 0;
    const size_t n = rn_text_char(text.p + at, text.len - at, &c);
    if (n > 0 && c != 0 && c != 0x7f) {
      memcpy(out + len, text.p + at, n);
      len += n;
      at += n;
    } else {
      const uint8_t byte = (uint8_t)text.p[at++];
      const char escape[] = { '\\', 'x', digits[byte >> 4], digits[byte & 15] };
      memcpy(out + len, escape, sizeof(escape));
      len += sizeof(escape);
    }
  }
  out[len] = '\0';
  return len;
}
