/* control/host/check_link.c: the cable, and the PCIe slot behind the card. */
#include "control/host/check.h"

#include <inttypes.h>
#include <linux/sockios.h>
#include <stdlib.h>

/* Mbit/s of the card's PCIe link; 0: not known. which: "current" or "max". */
static int64_t slot_mbit(const struct rn_host *h, const char *which) {
  const char *pci = h->card.pci;
  const double gt_per_s = atof(rn_host_read(h, RN_HOST_PCI "%s/%s_link_speed", pci, which).text);
  const int64_t lanes = rn_host_number(h, RN_HOST_PCI "%s/%s_link_width", pci, which);
  const double coding = gt_per_s < 8 ? 8.0 / 10 : 128.0 / 130; /* before and since PCIe 3 */
  return lanes > 0 && lanes <= 32 ? (int64_t)(gt_per_s * coding * 1000) * lanes : 0;
}

/* wire_mbit below 1: not known, as for a card that the kernel does not drive. */
static bool check_slot(const struct rn_host *h, int64_t wire_mbit, struct rn_finding *f) {
  const int64_t now = slot_mbit(h, "current"),
                wanted = wire_mbit > 0 ? wire_mbit : slot_mbit(h, "max");
  if (now == 0 || now >= wanted)
    return true;
  rn_found(f, wire_mbit > 0 ? RN_CHECK_SLOW : RN_CHECK_NOTE,
           "the PCIe slot carries %" PRId64 " Mbit/s", now);
  rn_wanted(f, "%" PRId64 " Mbit/s, which the %s can carry: a wider or newer slot", wanted,
            wire_mbit > 0 ? "link" : "card");
  rn_command(f, "lspci -vv -s %s", h->card.pci);
  return false;
}

static bool applies(const struct rn_host *h) {
  return h->card.kind == RN_CARD_INTERFACE || rn_check_is_card(h) ||
         (h->card.kind == RN_CARD_SOCKETS && h->card.interface[0] != '\0');
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_card *c = &h->card;
  struct ifreq ifr = { 0 };
  if (c->pci[0] != '\0' &&
      !check_slot(h, rn_host_number(h, RN_HOST_PCI "%s/net/%s/speed", c->pci, c->interface), f))
    return;
  if (c->kind == RN_CARD_VFIO || rn_host_ioctl(h, SIOCGIFFLAGS, &ifr) != 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "only a running node sees the link: rpcnetctl status");
  } else if ((ifr.ifr_flags & IFF_UP) == 0) {
    rn_found(f, RN_CHECK_NOTE, "%s is down", c->interface);
    rn_command(f, "ip link set dev %s up", c->interface);
  } else if ((ifr.ifr_flags & IFF_RUNNING) == 0) {
    rn_found(f, RN_CHECK_NOTE, "%s has no carrier", c->interface);
    rn_wanted(f, "a cable, and the other end up");
  } else {
    rn_found(f, RN_CHECK_FINE, "%s is up", c->interface);
  }
}

const struct rn_check rn_check_link = {
  .applies = applies,
  .check = check,
  .privileges = "CAP_NET_ADMIN, or hands on the machine",
};
