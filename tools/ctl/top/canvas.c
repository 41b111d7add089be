/* tools/ctl/top/canvas.c */
#include "tools/ctl/top/top.h"

#include <langinfo.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#include "util/text.h"

bool rn_top_canvas_init(struct rn_top_canvas *c, int width, int height) {
  const size_t count = (size_t)width * (size_t)height;
  *c = (struct rn_top_canvas){ width, height, .unicode = strcmp(nl_langinfo(CODESET), "UTF-8") == 0,
                               .cells = calloc(count + 1, sizeof(c->cells[0])) };
  for (size_t i = 0; c->cells != NULL && i < count; i++)
    c->cells[i].c = ' ';
  return c->cells != NULL;
}

static void put_char(struct rn_top_canvas *c, enum rn_top_style style, wchar_t wc) {
  if (c->x >= 0 && c->x < c->width && c->y < c->height)
    c->cells[c->y * c->width + c->x] = (struct rn_top_cell){ wc, style };
  c->x++;
}

/* Takes the next character of a text. One that does not fill exactly one column becomes '?'. Names
 * come from the network, and must neither steer the terminal nor move the columns. */
static wchar_t take(const char **text) {
  uint32_t wc = 0;
  const size_t bytes = rn_text_char(*text, strnlen(*text, 4), &wc);
  *text += bytes > 0 ? bytes : 1;
  return bytes > 0 && wcwidth((wchar_t)wc) == 1 ? (wchar_t)wc : '?';
}

void rn_top_put(struct rn_top_canvas *c, enum rn_top_style style, const char *format, ...) {
  char text[1024];
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  for (const char *at = text; *at != '\0';)
    put_char(c, style, take(&at));
}

void rn_top_put_field(struct rn_top_canvas *c, enum rn_top_style style, int width,
                      const char *text) {
  const int columns = abs(width);
  int len = 0;
  for (const char *at = text; *at != '\0'; len++)
    take(&at);
  const int before = width > 0 && len < columns ? columns - len : 0;
  for (int i = 0; i < columns; i++) {
    const wchar_t wc = i >= before && *text != '\0' ? take(&text) : ' ';
    put_char(c, style, i == columns - 1 && *text != '\0' ? (c->unicode ? L'\u2026' : '~') : wc);
  }
}

void rn_top_put_wrapped(struct rn_top_canvas *c, enum rn_top_style style, const char *text) {
  const int left = c->x;
  for (char previous = ' '; *text != '\0'; previous = text[-1]) {
    const int needed = previous == ' ' ? (int)strcspn(text, " ") : 1;
    if (c->x + needed > c->width && c->x > left) {
      c->y++;
      c->x = left;
    }
    put_char(c, style, take(&text));
  }
}

void rn_top_newline(struct rn_top_canvas *c) {
  c->x = 0;
  c->y++;
}

void rn_top_put_bar(struct rn_top_canvas *c, enum rn_top_style style, int width, double share) {
  for (int i = 0; i < width; i++) {
    const int eighths = (int)(8 * (share * width - i) + 0.5);
    if (eighths <= (c->unicode ? 0 : 3))
      put_char(c, RN_TOP_DIM, c->unicode ? L'\u00b7' : '.');
    else /* U+2588 is a full block, and each of the next seven is an eighth narrower */
      put_char(c, style, !c->unicode ? '#' : L'\u2588' + (wchar_t)(eighths < 8 ? 8 - eighths : 0));
  }
}

void rn_top_put_sparkline(struct rn_top_canvas *c, const double *values, size_t count) {
  double most = 0;
  for (size_t i = 0; i < count; i++)
    most = values[i] > most ? values[i] : most;
  for (size_t i = 0; i < count; i++) {
    const int level = most > 0 ? (int)(7 * values[i] / most + 0.5) : 0;
    put_char(c, RN_TOP_DIM, c->unicode ? L'\u2581' + (wchar_t)level : L"_.,-=+*#"[level]);
  }
}
