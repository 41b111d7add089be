#include "util/text.h"

#include <string.h>

static bool printable(uint32_t c) {
  const bool control = c < 0x20 || (c >= 0x7f && c <= 0x9f);
  const bool separator = c == 0x2028 || c == 0x2029;
  const bool direction = (c >= 0x202a && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
  return !control && !separator && !direction;
}

bool rn_text_printable(const char *text, size_t len) {
  uint32_t c = 0;
  for (size_t i = 0, n; i < len; i += n) {
    n = 1;
    if (text[i] >= ' ' && text[i] <= '~') /* nearly always */
      continue;
    n = rn_text_char(text + i, len - i, &c);
    if (n == 0 || !printable(c))
      return false;
  }
  return true;
}

void rn_text_mask(char *text, size_t len, char by) {
  uint32_t c = 0;
  for (size_t i = 0; i < len;) {
    size_t n = rn_text_char(text + i, len - i, &c);
    if (n > 0 && printable(c)) {
      i += n;
      continue;
    }
    for (n = n > 0 ? n : 1; n > 0; n--)
      text[i++] = by;
  }
}

static uint8_t smaller(uint8_t a, uint8_t b) { return a < b ? a : b; }

/* Optimal string alignment. */
size_t rn_text_distance(const char *a, size_t a_len, const char *b) {
  /* d[i][j]: the distance between a[0..i) and b[0..j). */
  uint8_t d[RN_TEXT_WORD_MAX + 1][RN_TEXT_WORD_MAX + 1];
  const size_t b_len = strlen(b);
  if (a_len > RN_TEXT_WORD_MAX || b_len > RN_TEXT_WORD_MAX)
    return SIZE_MAX;
  for (size_t j = 0; j <= b_len; j++)
    d[0][j] = (uint8_t)j;
  for (size_t i = 1; i <= a_len; i++) {
    d[i][0] = (uint8_t)i;
    for (size_t j = 1; j <= b_len; j++) {
      d[i][j] = (uint8_t)(d[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
      d[i][j] = smaller(d[i][j], (uint8_t)(smaller(d[i - 1][j], d[i][j - 1]) + 1));
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        d[i][j] = smaller(d[i][j], (uint8_t)(d[i - 2][j - 2] + 1));
    }
  }
  return d[a_len][b_len];
}
