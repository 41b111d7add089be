/* control/host/check_device.c: the card or interface exists, and the data plane can drive it. */
#include "control/host/check.h"

#define CLASS_NETWORK 0x02 /* the first of a PCI class's three bytes */

/* Makers of the cards whose DPDK drivers are linked (dataplane/port/meson.build). */
static const char *maker_of(int64_t vendor) {
  static const struct {
    int64_t vendor;
    const char *name;
  } makers[] = { { 0x8086, "Intel" },  { 0x15b3, "NVIDIA" }, { 0x1d0f, "Amazon" },
                 { 0x1ae0, "Google" }, { 0x1af4, "virtio" }, { 0x15ad, "VMware" } };
  for (size_t i = 0; i < sizeof(makers) / sizeof(makers[0]); i++) {
    if (makers[i].vendor == vendor)
      return makers[i].name;
  }
  return NULL;
}

static bool applies(const struct rn_host *h) { return h->card.kind != RN_CARD_NONE; }

static void check_card(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_card *c = &h->card;
  const char *maker = maker_of(c->vendor);
  if (rn_host_number(h, RN_HOST_PCI "%s/class", c->pci) >> 16 != CLASS_NETWORK) {
    rn_found(f, RN_CHECK_BROKEN, "%s is no network card", c->pci);
    rn_command(f, "lspci -D -d ::0200");
  } else if (maker == NULL) {
    rn_found(f, RN_CHECK_BROKEN, "the node has no driver for %s, a card of vendor %#06x", c->pci,
             (unsigned int)c->vendor);
    rn_wanted(f, "port.driver: af_xdp, which works with every card");
  } else if (h->cfg->port.mode == RN_CONFIG_MODE_SHARED && c->kind != RN_CARD_MLX5) {
    rn_found(f, RN_CHECK_BROKEN,
             "%s cannot be shared with the kernel, and port.mode is shared by default", c->pci);
    rn_wanted(f, "port.mode: owned with port.addresses; or port.driver: af_xdp");
  } else {
    rn_found(f, RN_CHECK_FINE, "%s, %s%s%s", c->pci, maker, c->interface[0] != '\0' ? ", " : "",
             c->interface);
  }
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_card *c = &h->card;
  if (c->kind == RN_CARD_MISSING) {
    rn_found(f, RN_CHECK_BROKEN, "%s", c->missing);
    rn_command(f, h->cfg->port.driver == RN_CONFIG_DRIVER_nic ? "ip link; lspci -D -d ::0200"
                                                              : "ip link");
  } else if (c->kind == RN_CARD_INTERFACE) {
    rn_found(f, RN_CHECK_FINE, "%s", c->interface);
  } else if (c->kind != RN_CARD_TAP) {
    check_card(h, f);
  } else if (h->cfg->port.mode == RN_CONFIG_MODE_SHARED && c->interface[0] == '\0') {
    rn_found(f, RN_CHECK_BROKEN, "port.mode is shared, but net_tap has no remote=INTERFACE");
    rn_wanted(f, "port.mode: owned");
  } else {
    rn_found(f, RN_CHECK_NOTE, "net_tap stands in for a card; it is meant for tests");
  }
}

const struct rn_check rn_check_device = {
  .applies = applies,
  .check = check,
};
