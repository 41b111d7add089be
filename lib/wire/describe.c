/* lib/wire/describe.c */
#include "wire/describe.h"

#include "util/text.h"
#include "wire/rpc.h"

#define ABSENT "absent "

const char *rn_listed_head(const struct rn_listed *m) {
  static const char *const heads[RN_LISTED_KIND_COUNT][2] = {
    [RN_LISTED_UNARY] = { ABSENT "unary bytes ", ABSENT "unary typed " },
    [RN_LISTED_STREAM] = { ABSENT "stream bytes ", ABSENT "stream typed " },
    [RN_LISTED_ROUTE] = { ABSENT "route bytes ", ABSENT "route bytes " },
    [RN_LISTED_PARTIAL] = { ABSENT "partial bytes ", ABSENT "partial bytes " },
  };
  return heads[m->kind][m->typed] + (m->absent ? 0 : strlen(ABSENT));
}

static bool read_line(const char *line, size_t len, struct rn_listed *out) {
  for (unsigned int i = 0; i < 4 * RN_LISTED_KIND_COUNT; i++) {
    struct rn_listed m = { .kind = (enum rn_listed_kind)(i / 4),
                           .typed = (i & 1) != 0,
                           .absent = (i & 2) != 0 };
    const char *head = rn_listed_head(&m);
    const size_t head_bytes = strlen(head);
    if (len <= head_bytes || memcmp(line, head, head_bytes) != 0)
      continue;
    m.name = line + head_bytes;
    m.name_bytes = len - head_bytes;
    if (m.name_bytes > RN_WIRE_NAME_BYTES_MAX || !rn_text_printable(m.name, m.name_bytes))
      return false;
    *out = m;
    return true;
  }
  return false;
}

bool rn_listed_next(const char *list, size_t len, size_t *pos, struct rn_listed *out) {
  while (*pos < len) {
    const char *line = list + *pos, *end = memchr(line, '\n', len - *pos);
    if (end == NULL)
      break;
    *pos += (size_t)(end - line) + 1;
    if (read_line(line, (size_t)(end - line), out))
      return true;
  }
  return false;
}
