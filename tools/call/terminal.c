/* tools/call/terminal.c */
#include "tools/call/terminal.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "util/text.h"

/* The bytes of the first character; 0: a terminal would not show it. */
static size_t shown_bytes(const char *text, size_t len, bool lines) {
  uint32_t c = 0;
  const size_t bytes = rn_text_char(text, len, &c);
  return rn_text_printable(text, bytes) || (lines && (c == '\n' || c == '\t')) ? bytes : 0;
}

bool rn_terminal_garbles(const void *data, size_t len) {
  size_t bytes = 1;
  if (!isatty(STDOUT_FILENO))
    return false;
  for (size_t at = 0; at < len && bytes > 0; at += bytes)
    bytes = shown_bytes((const char *)data + at, len - at, true);
  return bytes == 0;
}

void rn_terminal_put(FILE *to, const void *text, size_t len, bool lines) {
  const char *p = text;
  size_t begin = 0; /* of the bytes that are fine, and not written yet */
  for (size_t at = 0; at < len;) {
    const size_t bytes = shown_bytes(p + at, len - at, lines);
    if (bytes > 0) {
      at += bytes;
      continue;
    }
    fwrite(p + begin, 1, at - begin, to);
    fprintf(to, "\\x%02x", (unsigned char)p[at]);
    begin = ++at;
  }
  if (begin < len)
    fwrite(p + begin, 1, len - begin, to);
}

bool rn_terminal_result(const char *program, const void *data, size_t len, bool newline) {
  if (isatty(STDOUT_FILENO))
    rn_terminal_put(stdout, data, len, true);
  else if (len > 0)
    fwrite(data, 1, len, stdout);
  if (newline)
    putchar('\n');
  if (fflush(stdout) == 0 && !ferror(stdout))
    return true;
  fprintf(stderr, "%s: the answer cannot be written to standard output: %s\n", program,
          strerror(errno));
  return false;
}

/* Valid JSON has characters below the space only between its tokens. */
void rn_terminal_put_json(FILE *to, const void *json, size_t len) {
  const char *p = json;
  size_t begin = 0;
  for (size_t at = 0, bytes; at < len; at += bytes) {
    uint32_t c = 0xfffd;
    bytes = rn_text_char(p + at, len - at, &c);
    if (bytes > 0 && rn_text_printable(p + at, bytes))
      continue;
    bytes += bytes == 0;
    fwrite(p + begin, 1, at - begin, to);
    if (c < ' ')
      fputc(' ', to);
    else
      fprintf(to, "\\u%04x", c);
    begin = at + bytes;
  }
  if (begin < len)
    fwrite(p + begin, 1, len - begin, to);
}
