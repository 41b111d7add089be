/* gateway/events.c: the format text/event-stream (HTML Standard, "Server-sent events"). */
#include "gateway/exchange.h"

static size_t put(uint8_t *out, size_t at, const char *bytes, size_t len) {
  if (out != NULL)
    memcpy(out + at, bytes, len);
  return at + len;
}

/* CR, LF and CR LF each end a line. Every line gets the field's name, so none can end the event or
 * begin another field. */
size_t rn_gw_event_put(const char *text, size_t len, uint8_t *out) {
  static const char field[] = "data: ";
  size_t at = 0;
  for (size_t from = 0, to = 0; from <= len; from = ++to) {
    while (to < len && text[to] != '\r' && text[to] != '\n')
      to++;
    at = put(out, at, field, sizeof(field) - 1);
    if (to > from)
      at = put(out, at, text + from, to - from);
    at = put(out, at, "\n", 1);
    if (to + 1 < len && text[to] == '\r' && text[to + 1] == '\n')
      to++;
  }
  return put(out, at, "\n", 1);
}
