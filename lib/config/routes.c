/* lib/config/routes.c */
#include "config/routes.h"

#include <stdlib.h>
#include <string.h>

#include "util/err.h"

#define LENGTH_OF(type, list) (sizeof((type){ 0 }.list) / sizeof((type){ 0 }.list[0]))
static_assert(LENGTH_OF(struct rn_config_port, routes) == RN_CONFIG_PORT_ROUTES_MAX &&
                  LENGTH_OF(struct rn_config_port, service_addresses) == RN_CONFIG_SERVICES_MAX &&
                  LENGTH_OF(struct rn_config_port_route, gateways) == RN_CONFIG_GATEWAYS_MAX,
              "as in config.def");

bool rn_config_is_unicast(const struct rn_addr *a) {
  static const uint8_t zeros[10];
  if (a->family == 4)
    return a->ip[0] != 0 && a->ip[0] != 127 && a->ip[0] < 224;
  return a->family == 6 && a->ip[0] != 0xff && memcmp(a->ip, zeros, sizeof(zeros)) != 0;
}

/* An address without a port, in text[0..len). */
static bool read_ip(const char *text, size_t len, struct rn_addr *out) {
  char copy[RN_ADDR_TEXT_BYTES] = "";
  if (len >= sizeof(copy))
    return false;
  memcpy(copy, text, len);
  return rn_addr_parse(copy, out) == RN_OK && out->port == 0;
}

static const char *read_destinations(const char *text, struct rn_config_prefix *out) {
  const char *slash = strchr(text, '/');
  if (slash == NULL || !read_ip(text, (size_t)(slash - text), &out->addr))
    return "prefix is not an address with a length, such as 198.51.100.0/24 or ::/0";
  const size_t digits = strspn(slash + 1, "0123456789");
  const unsigned long bits = strtoul(slash + 1, NULL, 10), most = out->addr.family == 4 ? 32 : 128;
  if (digits == 0 || slash[1 + digits] != '\0' || bits > most)
    return most == 32 ? "the length of prefix is not 0 to 32"
                      : "the length of prefix is not 0 to 128";
  for (unsigned long bit = bits; bit < most; bit++) {
    if (out->addr.ip[bit / 8] & (0x80 >> bit % 8))
      return "prefix has bits set beyond its length";
  }
  out->prefix_bits = (uint32_t)bits;
  return NULL;
}

static const char *read_gateway(const struct rn_config_port *p, const char *text,
                                struct rn_config_gateways *r) {
  struct rn_addr *g = &r->gateways[r->count];
  bool has_source = false;
  if (!read_ip(text, strlen(text), g) || !rn_config_is_unicast(g))
    return "a gateway is not the address of a router, such as 192.0.2.254";
  if (g->family != r->to.addr.family)
    return "a gateway is of another address family than prefix";
  for (uint32_t i = 0; i < p->addresses_count; i++) {
    if (rn_addr_eq(g, &p->addresses[i].addr))
      return "a gateway is one of port.addresses itself";
    has_source |= p->addresses[i].addr.family == g->family;
  }
  for (uint32_t i = 0; i < r->count; i++) {
    if (rn_addr_eq(g, &r->gateways[i]))
      return "a gateway is listed twice";
  }
  r->count++;
  return has_source ? NULL : "port.addresses has no address of the family of prefix";
}

const char *rn_config_port_route(const struct rn_config_port *p, uint32_t idx,
                                 struct rn_config_gateways *out) {
  const struct rn_config_port_route *text = &p->routes[idx];
  struct rn_config_gateways r = { 0 };
  const char *wrong = read_destinations(text->prefix, &r.to);
  if (wrong == NULL && (text->gateways_count == 0 || text->gateways_count > RN_CONFIG_GATEWAYS_MAX))
    wrong = "gateways is empty; allowed: one router or more";
  for (uint32_t i = 0; wrong == NULL && i < text->gateways_count; i++)
    wrong = read_gateway(p, text->gateways[i], &r);
  if (wrong == NULL)
    *out = r;
  return wrong;
}

const char *rn_config_port_service(const struct rn_config_port *p, uint32_t idx,
                                   struct rn_addr *out) {
  const char *text = p->service_addresses[idx];
  struct rn_addr a;
  if (!read_ip(text, strlen(text), &a))
    return "not an address without prefix and port, such as 203.0.113.7";
  if (!rn_config_is_unicast(&a))
    return "a loopback, multicast or empty address, which the node never serves";
  *out = a;
  return NULL;
}
