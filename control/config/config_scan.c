/* control/config/config_scan.c: turns the bytes of a file into the text that libfyaml gets.
 *
 * It refuses bytes that no configuration has: some of them have made libfyaml loop for ever.
 *
 * YAML gives a meaning to the first character of [fd00::7]:8080 and of a lone *, so both are no
 * YAML without quotes. Such characters are hidden behind stand-ins, which YAML takes for letters
 * and which a file cannot have. Each scalar gets them back, so a text in quotes stays as it is. */
#include <stdlib.h>
#include <string.h>

#include "control/config/config_load.h"
#include "util/text.h"

#define BYTE_ORDER_MARK 0xfeffu
#define DOS_END_OF_FILE 0x1au
#define STAND_IN        0xfff9u /* for hidden[0]; the next ones follow */
static const char hidden[] = "[]*";

/* Writes a character as UTF-8. Returns the end. */
static char *put_char(char *out, uint32_t c) {
  const unsigned more = (unsigned)((c >= 0x80) + (c >= 0x800) + (c >= 0x10000));
  *out++ = (char)(more == 0 ? c : 0xff80u >> more | c >> 6 * more);
  for (unsigned i = more; i > 0; i--)
    *out++ = (char)(0x80 | (c >> 6 * (i - 1) & 0x3f));
  return out;
}

/* ---- UTF-16 and UTF-32 ---- */

struct encoding {
  size_t unit_bytes;
  bool big_endian;
};

static uint32_t unit_at(const char *p, struct encoding e) {
  uint32_t unit = 0;
  for (size_t i = 0; i < e.unit_bytes; i++)
    unit = unit << 8 | (uint8_t)p[e.big_endian ? i : e.unit_bytes - 1 - i];
  return unit;
}

/* YAML 1.2, 5.2: a file begins with a byte order mark or with an ASCII character. */
static struct encoding encoding_of(const char *bytes, size_t len) {
  static const struct encoding wide[] = { { 4, false }, { 4, true }, { 2, false }, { 2, true } };
  for (size_t i = 0; len >= 4 && i < sizeof(wide) / sizeof(wide[0]); i++) {
    const uint32_t first = unit_at(bytes, wide[i]);
    if (first == BYTE_ORDER_MARK || (first > 0 && first < 0x80))
      return wide[i];
  }
  return (struct encoding){ 1, false };
}

/* Returns the length of the UTF-8 in out[2 * len]. An invalid unit becomes the byte 0xff. */
static size_t to_utf8(const char *bytes, size_t len, char *out) {
  const struct encoding e = encoding_of(bytes, len);
  char *end = out;
  if (e.unit_bytes == 1) {
    memcpy(out, bytes, len);
    return len;
  }
  for (size_t i = 0; i < len; i += e.unit_bytes) {
    uint32_t c = len - i >= e.unit_bytes ? unit_at(bytes + i, e) : UINT32_MAX;
    const uint32_t low = e.unit_bytes == 2 && len - i >= 4 ? unit_at(bytes + i + 2, e) : 0;
    if (c >> 10 == 0x36 && low >> 10 == 0x37) {
      c = 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff));
      i += 2;
    }
    if (c > 0x10ffff)
      *end++ = (char)0xff;
    else
      end = put_char(end, c);
  }
  return (size_t)(end - out);
}

/* ---- characters ---- */

/* YAML 1.2, 5.1: c-printable, without the separators of other standards and the byte order mark. */
static bool printable(uint32_t c) {
  if (c < 0x20)
    return c == '\t' || c == '\n' || c == '\r';
  return c != 0x7f && (c < 0x80 || c > 0x9f) && c != 0x2028 && c != 0x2029 &&
         c != BYTE_ORDER_MARK && (c < 0xfff0 || c > 0xffff);
}

static bool is_one_of(char c, const char *set) { return c != '\0' && strchr(set, c) != NULL; }

/* If p begins an IPv6 address with a port, its closing bracket; else NULL. */
static const char *closing_bracket(const char *p) {
  const char *end = p + 1 + strcspn(p + 1, "[] \t\r\n,'\"");
  return end > p + 1 && end[0] == ']' && end[1] == ':' && is_one_of(end[2], "0123456789$") ? end
                                                                                           : NULL;
}

static bool is_lone_star(const char *p) {
  return p[0] == '*' && (p[1] == '\0' || is_one_of(p[1], " \t\r\n,]}"));
}

struct scan {
  struct rn_config_place at;
  const char *closing; /* the next bracket to hide */
  bool quotes;         /* the line has had a quote */
  bool in_word;        /* the last character of the line was no blank */
  bool comment;        /* the rest of the line is a comment */
};

/* What libfyaml gets for the character c at p; 0: the character is refused. */
static uint32_t replacement(struct scan *s, const char *p, uint32_t c) {
  if (!printable(c)) /* if the comment is part of a text after all, that text is refused */
    return s->comment && c >= 0x80 && c != 0x85 && c != 0x2028 && c != 0x2029 ? '\t' : 0;
  if (c == '%' && s->at.column == 1)
    return strncmp(p, "%YAML 1.", 8) == 0 ? '#' : 0;
  if (c == '[')
    s->closing = closing_bracket(p);
  if ((c == '[' && s->closing != NULL) || p == s->closing || is_lone_star(p))
    return STAND_IN + (uint32_t)(strchr(hidden, *p) - hidden);
  return c;
}

static void advance(struct scan *s, const char *p, size_t bytes) {
  s->quotes |= *p == '"' || *p == '\'';
  s->comment |= *p == '#' && !s->quotes && !s->in_word;
  s->in_word = *p != ' ' && *p != '\t';
  s->at.column++;
  if (*p == '\n' || (*p == '\r' && p[bytes] != '\n'))
    *s = (struct scan){ .at = { s->at.line + 1, 1 } };
}

static void report_char(struct rn_config_errors *errs, struct rn_config_place at, const char *p,
                        size_t bytes, uint32_t c) {
  if (bytes == 0)
    rn_config_report(errs, RN_CONFIG_SYNTAX, at, "",
                     "not UTF-8; found byte 0x%02x; save the file as UTF-8", (uint8_t)*p);
  else if (c == '%')
    rn_config_report(errs, RN_CONFIG_SYNTAX, at, "",
                     "directives have no place in a configuration, except %%YAML");
  else
    rn_config_report(errs, RN_CONFIG_SYNTAX, at, "",
                     "a control character, which an editor may not show; found U+%04X", c);
}

/* text[len] is NUL. Writes out[3 * len + 1]. False: an error was reported. */
static bool clean(struct rn_config_errors *errs, const char *text, size_t len, char *out) {
  struct scan s = { .at = { 1, 1 } };
  const char *const first = out;
  for (size_t i = 0; i < len;) {
    uint32_t c = 0;
    const size_t bytes = rn_text_char(text + i, len - i, &c), step = bytes > 0 ? bytes : 1;
    /* Files that were joined have a byte order mark at the start of a later line. */
    if ((c != BYTE_ORDER_MARK || s.at.column > 1) && (c != DOS_END_OF_FILE || i + 1 < len)) {
      const uint32_t given = replacement(&s, text + i, bytes > 0 ? c : 0xfffd);
      if (given == 0) {
        report_char(errs, s.at, text + i, bytes, c);
        return false;
      }
      if (c != '\r' || text[i + 1] != '\n') /* libfyaml 0.9.3 counts CR LF as two lines */
        out = put_char(out, given);
      advance(&s, text + i, step);
    }
    i += step;
  }
  if (out > first && out[-1] == '\\') /* it aborts if the input ends within an escape */
    *out++ = '\n';
  *out = '\0';
  return true;
}

char *rn_config_scan(struct rn_config_errors *errs, const char *bytes, size_t len) {
  char *utf8 = malloc(2 * len + 1), *out = malloc(6 * len + 1);
  bool ok = utf8 != NULL && out != NULL;
  if (ok) {
    len = to_utf8(bytes, len, utf8);
    utf8[len] = '\0';
    ok = clean(errs, utf8, len, out);
  } else {
    rn_config_report(errs, RN_CONFIG_UNREADABLE, (struct rn_config_place){ 0 }, "",
                     "out of memory");
  }
  free(utf8);
  if (ok)
    return out;
  free(out);
  return NULL;
}

size_t rn_config_reveal(char *text, size_t len) {
  size_t used = 0;
  for (size_t i = 0; i < len;) {
    uint32_t c = 0;
    const size_t bytes = rn_text_char(text + i, len - i, &c);
    const bool stands_in = bytes > 0 && c - STAND_IN < sizeof(hidden) - 1;
    text[used++] = *(stands_in ? &hidden[c - STAND_IN] : &text[i]);
    i += stands_in ? bytes : 1;
  }
  return used;
}
