/* lib/config/routes.h: reads the texts of port.routes and port.service_addresses. Control checks
 * them with these functions, and the data plane gets its tables from the same. */
#pragma once
#include "config/config.h"

/* As in lib/schema/config.def. */
#define RN_CONFIG_PORT_ROUTES_MAX 32u
#define RN_CONFIG_GATEWAYS_MAX    8u
#define RN_CONFIG_SERVICES_MAX    16u

/* An element of port.routes. */
struct rn_config_gateways {
  struct rn_config_prefix to; /* prefix_bits may be 0 */
  uint32_t count;             /* 1 or more */
  struct rn_addr gateways[RN_CONFIG_GATEWAYS_MAX];
};

/* Read element idx of the list. They return NULL, or what is wrong with the element, and *out is
 * then unchanged. */
const char *rn_config_port_route(const struct rn_config_port *p, uint32_t idx,
                                 struct rn_config_gateways *out);
const char *rn_config_port_service(const struct rn_config_port *p, uint32_t idx,
                                   struct rn_addr *out);

/* False for an address that no machine has on a link: none, loopback, multicast, broadcast, or
 * IPv4-mapped. */
bool rn_config_is_unicast(const struct rn_addr *a);
