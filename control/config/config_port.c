/* control/config/config_port.c: checks the port's addresses and routes. */
#include <stdio.h>

#include "config/routes.h"
#include "control/config/config_load.h"

/* True if the list was read without an error, and fits the port's mode. */
static bool fits_mode(struct rn_config_load *l, enum rn_config_key_id id, const char *path,
                      enum rn_config_mode mode, const char *otherwise) {
  if (l->given[id].seen != RN_CONFIG_GIVEN || l->given[RN_CONFIG_port_mode].seen == RN_CONFIG_BAD)
    return false;
  if (l->cfg.port.mode != mode)
    rn_config_report(l->errs, RN_CONFIG_CONTRADICTION, l->given[id].at, path, "%s", otherwise);
  return l->cfg.port.mode == mode;
}

static void check_port_routes(struct rn_config_load *l) {
  const struct rn_config_port *p = &l->cfg.port;
  struct rn_config_gateways all[RN_CONFIG_PORT_ROUTES_MAX] = { 0 };
  char path[64];
  for (uint32_t i = 0; i < p->routes_count; i++) {
    const char *wrong = rn_config_port_route(p, i, &all[i]);
    for (uint32_t j = 0; wrong == NULL && j < i; j++) {
      if (rn_addr_eq(&all[j].to.addr, &all[i].to.addr) &&
          all[j].to.prefix_bits == all[i].to.prefix_bits)
        wrong = "an earlier route has the same prefix; one route may have several gateways";
    }
    snprintf(path, sizeof(path), "port.routes[%u]", i);
    if (wrong != NULL)
      rn_config_report(l->errs, RN_CONFIG_CONTRADICTION,
                       l->item_at[RN_CONFIG_SECTION_port_route][i], path, "%s: %s",
                       p->routes[i].prefix, wrong);
  }
}

static void check_port_services(struct rn_config_load *l) {
  const struct rn_config_port *p = &l->cfg.port;
  struct rn_addr unused;
  char path[64];
  for (uint32_t i = 0; i < p->service_addresses_count; i++) {
    const char *wrong = rn_config_port_service(p, i, &unused);
    snprintf(path, sizeof(path), "port.service_addresses[%u]", i);
    if (wrong != NULL)
      rn_config_report(l->errs, RN_CONFIG_CONTRADICTION,
                       l->given[RN_CONFIG_port_service_addresses].at, path, "%s: %s",
                       p->service_addresses[i], wrong);
  }
}

static void check_port_addresses(struct rn_config_load *l) {
  struct rn_config_port *p = &l->cfg.port;
  const bool any =
      p->driver == RN_CONFIG_DRIVER_udp || l->given[RN_CONFIG_port_driver].seen == RN_CONFIG_BAD;
  char path[64];
  for (uint32_t i = 0; i < p->addresses_count; i++) {
    struct rn_config_prefix *a = &p->addresses[i];
    const char *wrong = rn_addr_is_loopback(&a->addr)
                            ? "a loopback address, which needs port.driver: udp"
                        : a->prefix_bits == 0 ? "the prefix of the link is missing, as in /24"
                                              : NULL;
    snprintf(path, sizeof(path), "port.addresses[%u]", i);
    if (wrong != NULL && !any)
      rn_config_report(l->errs, RN_CONFIG_VALUE, l->given[RN_CONFIG_port_addresses].at, path, "%s",
                       wrong);
    if (a->prefix_bits == 0)
      a->prefix_bits = a->addr.family == 4 ? 32 : 128;
  }
}

static void check_port_mac(struct rn_config_load *l) {
  uint8_t mac[6];
  const char *wrong = rn_config_port_mac(&l->cfg.port, mac);
  if (wrong != NULL && l->given[RN_CONFIG_port_driver].seen != RN_CONFIG_BAD)
    rn_config_report(l->errs, RN_CONFIG_CONTRADICTION, l->given[RN_CONFIG_port_mac].at, "port.mac",
                     "%s: %s", l->cfg.port.mac, wrong);
}

void rn_config_check_port_lists(struct rn_config_load *l) {
  const struct rn_config_port *p = &l->cfg.port;
  check_port_mac(l);
  if (l->given[RN_CONFIG_port_addresses].seen == RN_CONFIG_GIVEN)
    check_port_addresses(l);
  if (p->routes_count > 0 && l->given[RN_CONFIG_port_addresses].seen != RN_CONFIG_BAD &&
      fits_mode(l, RN_CONFIG_port_routes, "port.routes", RN_CONFIG_MODE_OWNED,
                "has no meaning in shared mode, in which the kernel chooses the route"))
    check_port_routes(l);
  if (p->service_addresses_count > 0 &&
      fits_mode(l, RN_CONFIG_port_service_addresses, "port.service_addresses",
                RN_CONFIG_MODE_SHARED,
                "needs port.mode: shared; in owned mode list the address in port.addresses"))
    check_port_services(l);
}
