/* lib/topo/mandate.c */
#include "topo/mandate.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "util/err.h"

void rn_mandate_text(const struct rn_mandate *m, char out[RN_MANDATE_TEXT_BYTES]) {
  snprintf(out, RN_MANDATE_TEXT_BYTES,
           "%" PRIu32 ":%" PRIu32 ":%" PRIu32 ":%" PRIu32 ":%" PRIu32 ":%" PRIu64 ":%u:%u:%s",
           m->uid, m->gid, m->sandbox, m->driver, m->mode, m->udp_ports, m->far_ports.first,
           m->far_ports.count, m->place);
}

/* Reads decimal digits up to a ':', and moves *text past the ':'. */
static int read_number(const char **text, uint64_t max, uint64_t *out) {
  const char *p = *text;
  uint64_t n = 0;
  for (; *p >= '0' && *p <= '9'; p++) {
    const uint64_t digit = (uint64_t)(*p - '0');
    if (n > (max - digit) / 10)
      return RN_ERR_INVAL;
    n = n * 10 + digit;
  }
  if (p == *text || *p != ':')
    return RN_ERR_INVAL;
  *text = p + 1;
  *out = n;
  return RN_OK;
}

int rn_mandate_parse(const char *text, struct rn_mandate *out) {
  struct rn_mandate m = { 0 };
  uint32_t *const numbers[] = { &m.uid, &m.gid, &m.sandbox, &m.driver, &m.mode };
  for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
    uint64_t n;
    if (read_number(&text, UINT32_MAX, &n) != RN_OK)
      return RN_ERR_INVAL;
    *numbers[i] = (uint32_t)n;
  }
  if (read_number(&text, UINT64_MAX, &m.udp_ports) != RN_OK || (m.udp_ports & 1) == 0)
    return RN_ERR_INVAL;
  uint64_t first, count;
  if (read_number(&text, UINT16_MAX, &first) != RN_OK ||
      read_number(&text, RN_FAR_PORTS_MAX, &count) != RN_OK || first + count > UINT16_MAX + 1)
    return RN_ERR_INVAL;
  m.far_ports = (struct rn_port_range){ (uint16_t)first, (uint16_t)count };
  size_t n = strlen(text); /* all the rest, with any ':' in it */
  if (n >= sizeof(m.place))
    return RN_ERR_INVAL;
  memcpy(m.place, text, n);
  *out = m;
  return RN_OK;
}

int rn_mandate_check(const struct rn_mandate *m, const struct rn_topo *t, char *why,
                     size_t why_bytes) {
  const struct {
    const char *name;
    uint32_t is, has_to_be;
  } numbers[] = { { "uid", t->uid, m->uid },
                  { "gid", t->gid, m->gid },
                  { "sandbox", t->config.node.sandbox, m->sandbox },
                  { "mode", t->config.port.mode, m->mode } };
  for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
    if (numbers[i].is != numbers[i].has_to_be) {
      snprintf(why, why_bytes, "%s is %" PRIu32 ", but the configuration says %" PRIu32,
               numbers[i].name, numbers[i].is, numbers[i].has_to_be);
      return RN_ERR_REFUSED;
    }
  }
  char place[RN_CONFIG_PLACE_BYTES];
  rn_config_port_place(&t->config.port, place);
  if (t->config.port.driver != m->driver || strcmp(place, m->place) != 0) {
    snprintf(why, why_bytes, "the port is %s, but the configuration says %s%s",
             place[0] != 0 ? place : "nothing", m->place[0] != 0 ? m->place : "nothing",
             t->config.port.driver != m->driver ? ", by another driver" : "");
    return RN_ERR_REFUSED;
  }
  return RN_OK;
}
