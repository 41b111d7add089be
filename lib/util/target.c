/* lib/util/target.c */
#include "util/target.h"

#include <stdio.h>

#include "util/err.h"

#define LABEL_MAX 63u /* RFC 1035, 2.3.4 */

static bool is_digit(char c) { return c >= '0' && c <= '9'; }

/* RFC 1123, 2.1, and underscores, which Docker's names may have. The last label is not a number: so
 * a mistyped address such as 192.0.2.300 is not taken for a name. */
static bool is_host_name(const char *text, size_t len) {
  size_t label = 0;
  bool number = true;
  len -= len > 0 && text[len - 1] == '.';
  for (size_t i = 0; i < len; i++) {
    const char c = text[i], lower = (char)(c | 0x20);
    if (c == '.' && label > 0) {
      label = 0;
      number = true;
      continue;
    }
    if (!is_digit(c) && (lower < 'a' || lower > 'z') && c != '_' && (c != '-' || label == 0))
      return false;
    number &= is_digit(c);
    if (++label > LABEL_MAX)
      return false;
  }
  return len <= 253 && !number;
}

/* 0: the text is no port. */
static uint16_t read_port(const char *text) {
  uint32_t port = 0;
  for (; is_digit(*text) && port <= UINT16_MAX; text++)
    port = port * 10 + (uint32_t)(*text - '0');
  return *text == '\0' && port <= UINT16_MAX ? (uint16_t)port : 0;
}

const char *rn_target_parse(const char *text, size_t len, uint16_t default_port,
                            struct rn_target *out) {
  static const char neither[] = "neither an IP address nor a host name";
  struct rn_target t = { 0 };
  char copy[RN_TARGET_TEXT_BYTES], *host = copy;
  if (len >= sizeof(copy) || memchr(text, '\0', len) != NULL)
    return neither;
  memcpy(copy, text, len);
  copy[len] = '\0';
  /* Only an IPv6 address has several colons; then the port follows a bracket. */
  char *colon = strrchr(copy, ':');
  if (colon != NULL && colon != strchr(copy, ':') && colon[-1] != ']')
    colon = NULL;
  const uint16_t port = colon != NULL ? read_port(colon + 1) : default_port;
  if (colon != NULL)
    *colon = '\0';
  len = strlen(copy);
  const bool brackets = copy[0] == '[' && copy[len - 1] == ']';
  if (brackets) {
    copy[len - 1] = '\0';
    host++;
  }
  if (rn_addr_parse(host, &t.addr) != RN_OK) {
    if (brackets || !is_host_name(host, len))
      return neither;
    memcpy(t.name, host, len);
  } else if (t.addr.port != 0 || host[0] == '[' || (brackets && t.addr.family != 6)) {
    return neither;
  }
  if (port == 0)
    return colon != NULL ? "a port is 1 to 65535" : "the port is missing";
  t.addr.port = port;
  *out = t;
  return NULL;
}

const char *rn_target_text(const struct rn_target *t, char *out) {
  if (t->name[0] == '\0')
    return rn_addr_text(&t->addr, out);
  snprintf(out, RN_TARGET_TEXT_BYTES, "%s:%u", t->name, t->addr.port);
  return out;
}
