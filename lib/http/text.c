/* lib/http/text.c */
#include "http/text.h"

#include "util/text.h"

static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
static const char hex[] = "0123456789ABCDEF";

void rn_http_put_number(struct rn_http_text *t, uint64_t n) {
  char digits[20];
  size_t at = sizeof(digits);
  do {
    digits[--at] = (char)('0' + n % 10);
    n /= 10;
  } while (n > 0);
  rn_http_put(t, digits + at, sizeof(digits) - at);
}

void rn_http_put_base64(struct rn_http_text *t, const void *bytes, size_t len) {
  const uint8_t *from = bytes;
  for (size_t at = 0; at < len; at += 3) {
    const size_t count = len - at < 3 ? len - at : 3;
    uint32_t bits = 0;
    for (size_t i = 0; i < count; i++)
      bits |= (uint32_t)from[at + i] << (16 - 8 * i);
    const char group[4] = { base64[bits >> 18], base64[bits >> 12 & 63], base64[bits >> 6 & 63],
                            base64[bits & 63] };
    rn_http_put(t, group, count + 1);
  }
}

bool rn_http_take_base64(struct rn_http_text *t, const char *text, size_t len) {
  for (int padding = len % 4 == 0 ? 2 : 0; padding > 0 && len > 0 && text[len - 1] == '=';
       padding--)
    len--;
  uint32_t bits = 0, count = 0;
  for (size_t i = 0; i < len; i++) {
    const char *digit = text[i] != '\0' ? strchr(base64, text[i]) : NULL;
    if (digit == NULL)
      return false;
    bits = (bits & 0xff) << 6 | (uint32_t)(digit - base64);
    count += 6;
    if (count >= 8) {
      count -= 8;
      rn_http_put(t, &(uint8_t){ (uint8_t)(bits >> count) }, 1);
    }
  }
  return len % 4 != 1;
}

void rn_http_put_percent(struct rn_http_text *t, const char *text, size_t len, size_t most) {
  for (size_t at = 0, used = 0; at < len;) {
    uint32_t c = 0xfffd;
    const size_t valid = rn_text_char(text + at, len - at, &c), bytes = valid > 0 ? valid : 1;
    /* The value of a header may neither begin nor end with a space. */
    const bool at_edge = at == 0 || at + 1 == len || used + 1 + 12 > most;
    const bool plain = c >= ' ' && c <= '~' && c != '%' && (c != ' ' || !at_edge);
    const char *from = valid > 0 ? text + at : "\xef\xbf\xbd";
    const size_t count = valid > 0 ? valid : 3;
    used += plain ? 1 : 3 * count;
    if (used > most)
      return;
    if (plain)
      rn_http_put(t, from, 1);
    for (size_t i = 0; !plain && i < count; i++)
      rn_http_put(t, (char[]){ '%', hex[(uint8_t)from[i] >> 4], hex[from[i] & 15] }, 3);
    at += bytes;
  }
}

void rn_http_put_json(struct rn_http_text *t, const char *text, size_t len) {
  rn_http_puts(t, "\"");
  for (size_t at = 0; at < len;) {
    uint32_t c = 0;
    const size_t bytes = rn_text_char(text + at, len - at, &c);
    if (bytes == 0)
      rn_http_puts(t, "\\ufffd");
    else if (c == '"' || c == '\\')
      rn_http_put(t, (char[]){ '\\', (char)c }, 2);
    else if (c < ' ' || (c >= 0x7f && c < 0xa0)) /* curl prints this to a terminal */
      rn_http_put(t, (char[]){ '\\', 'u', '0', '0', hex[c >> 4], hex[c & 15] }, 6);
    else
      rn_http_put(t, text + at, bytes);
    at += bytes > 0 ? bytes : 1;
  }
  rn_http_puts(t, "\"");
}
