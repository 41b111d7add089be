/* lib/util/addr.c */
#include "util/addr.h"
#include "util/err.h"

#include <arpa/inet.h>
#include <stdio.h>

/* ---- text ---- */

static uint16_t group(const uint8_t *p) { return (uint16_t)(p[0] << 8 | p[1]); }

/* inet_ntop follows RFC 5952, except that it writes ::102:304 in the deprecated form ::1.2.3.4. */
static void ip6_text(const uint8_t ip[16], char out[INET6_ADDRSTRLEN]) {
  static const uint8_t zeros[12];
  if (memcmp(ip, zeros, sizeof(zeros)) == 0 && group(ip + 12) != 0)
    snprintf(out, INET6_ADDRSTRLEN, "::%x:%x", group(ip + 12), group(ip + 14));
  else
    inet_ntop(AF_INET6, ip, out, INET6_ADDRSTRLEN);
}

const char *rn_addr_text(const struct rn_addr *a, char *out) {
  char ip6[INET6_ADDRSTRLEN];
  if (a->family == 6) {
    ip6_text(a->ip, ip6);
    snprintf(out, RN_ADDR_TEXT_BYTES, "[%s]:%u", ip6, a->port);
  } else if (a->family == 4) {
    snprintf(out, RN_ADDR_TEXT_BYTES, "%u.%u.%u.%u:%u", a->ip[0], a->ip[1], a->ip[2], a->ip[3],
             a->port);
  } else {
    snprintf(out, RN_ADDR_TEXT_BYTES, "none");
  }
  return out;
}

/* ---- parsing ---- */

/* Reads the rest of the text after an address: nothing, or ":" and a port without leading zeros. */
static bool parse_port(const char *s, uint16_t *out) {
  unsigned int v = 0;
  if (*s == '\0')
    return true;
  if (*s++ != ':' || *s == '\0' || (*s == '0' && s[1] != '\0'))
    return false;
  for (; *s >= '0' && *s <= '9' && v <= UINT16_MAX; s++)
    v = v * 10 + (unsigned int)(*s - '0');
  *out = (uint16_t)v;
  return *s == '\0' && v <= UINT16_MAX;
}

int rn_addr_parse(const char *text, struct rn_addr *out) {
  const bool bracket = *text == '[', six = bracket || text[strcspn(text, ".:")] == ':';
  struct rn_addr a = { .family = six ? 6 : 4 };
  char ip[INET6_ADDRSTRLEN] = "";
  text += bracket;
  const size_t len = strcspn(text, six ? "]" : ":");
  if (len >= sizeof(ip) || bracket != (text[len] == ']'))
    return RN_ERR_INVAL;
  memcpy(ip, text, len);
  if (inet_pton(six ? AF_INET6 : AF_INET, ip, a.ip) != 1 ||
      !parse_port(text + len + bracket, &a.port))
    return RN_ERR_INVAL;
  *out = a;
  return RN_OK;
}
