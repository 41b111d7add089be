/* lib/util/text.h: checks untrusted text before it goes to a terminal, a log or a table; and
 * compares words, to guess what a mistyped one should be. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Reads one UTF-8 character (RFC 3629) of text[0..len). Returns its bytes, 1..4, and the character
 * in *out; 0 if there is none. */
static inline size_t rn_text_char(const void *text, size_t len, uint32_t *out) {
  static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
  const uint8_t *p = text, first = len > 0 ? p[0] : 0;
  size_t n = first < 0x80             ? 1
             : (first & 0xe0) == 0xc0 ? 2
             : (first & 0xf0) == 0xe0 ? 3
             : (first & 0xf8) == 0xf0 ? 4
                                      : 0;
  if (n == 0 || n > len)
    return 0;
  uint32_t c = n == 1 ? first : first & (0x7fu >> n);
  for (size_t i = 1; i < n; i++) {
    if ((p[i] & 0xc0) != 0x80)
      return 0;
    c = c << 6 | (p[i] & 0x3f);
  }
  if (c < least[n] || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff))
    return 0;
  *out = c;
  return n;
}

/* Whether text is UTF-8 that a terminal shows unchanged: no control characters (C0, DEL, C1), no
 * line or paragraph separators, and no character that changes the direction of writing. */
bool rn_text_printable(const char *text, size_t len);

/* Replaces each byte of text that is not part of such a printable character by `by`. */
void rn_text_mask(char *text, size_t len, char by);

/* How many bytes of text[0..len) fit into `most`, without cutting a UTF-8 character. */
static inline size_t rn_text_cut(const char *text, size_t len, size_t most) {
  if (len <= most)
    return len;
  while (most > 0 && ((uint8_t)text[most] & 0xc0) == 0x80)
    most--;
  return most;
}

#define RN_TEXT_WORD_MAX 48u

/* The fewest changes that turn a[0..a_len) into b. A change adds, removes or replaces a byte, or
 * swaps two neighbours. SIZE_MAX if one of them is longer than RN_TEXT_WORD_MAX. */
size_t rn_text_distance(const char *a, size_t a_len, const char *b);
