/* control/host/check_xdp.c: whether the kernel's driver runs the XDP program itself (native mode),
 * and what that costs. The limits are those of Linux 6.12. */
#include "control/host/check.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <string.h>
#include <unistd.h>

#define ENA_BUFFER_MAX   16384 /* ena has a buffer of one page, up to this size */
#define ENA_BUFFER_SPARE 598 /* for XDP's headroom, the Ethernet header and the kernel's own use */
#define GVE_MTU_MAX      2032

static bool has_driver(const struct rn_host *h, const char *name) {
  return strcmp(h->card.kernel_driver, name) == 0;
}

static bool is_cloud_card(const struct rn_host *h) {
  return has_driver(h, "ena") || has_driver(h, "gve");
}

/* These drivers build their rings anew when a program comes or goes. */
static bool resets_card(const struct rn_host *h) {
  return has_driver(h, "ixgbe") || has_driver(h, "ixgbevf") || has_driver(h, "i40e");
}

static bool applies(const struct rn_host *h) {
  return h->card.kind == RN_CARD_INTERFACE && h->cfg->port.bpf != RN_CONFIG_BPF_OFF &&
         (h->card.xdp_goes_down || is_cloud_card(h) || resets_card(h));
}

static void check_upper_device(const struct rn_host *h, struct rn_finding *f) {
  const char *kind = h->card.is_bond ? "a bond" : "a netvsc device";
  if (h->cfg->port.xdp == RN_CONFIG_XDP_AUTO) {
    rn_found(f, RN_CHECK_FINE, "generic mode, because %s is %s", h->card.interface, kind);
    return;
  }
  rn_found(f, rn_check_is_xdp(h) ? RN_CHECK_BROKEN : RN_CHECK_NOTE,
           "%s is %s, which gives a native XDP program to the devices below it: %s",
           h->card.interface, kind,
           rn_check_is_xdp(h) ? "the kernel would drop their datagrams, and count nothing"
                              : "their links may go down for it");
  rn_wanted(f, "port.xdp: auto or generic");
}

/* Both drivers take one further transmit queue for each queue in use. `port init` gives af_xdp a
 * queue for each lcore. */
static void check_cloud_card(const struct rn_host *h, struct rn_finding *f) {
  const char *name = h->card.interface;
  const int page_bytes = getpagesize() < ENA_BUFFER_MAX ? getpagesize() : ENA_BUFFER_MAX;
  const int mtu_max = has_driver(h, "ena") ? page_bytes - ENA_BUFFER_SPARE : GVE_MTU_MAX;
  const enum rn_verdict generic = rn_check_is_xdp(h) ? RN_CHECK_SLOW : RN_CHECK_NOTE;
  struct ethtool_channels c = { .cmd = ETHTOOL_GCHANNELS };
  struct ifreq ifr = { 0 };
  if (rn_host_ioctl(h, SIOCGIFMTU, &ifr) != 0 || rn_host_ethtool(h, &c) != 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "%s does not tell its MTU and its queues", name);
    return;
  }
  const uint32_t all = c.max_combined + c.max_tx, half = all / 2;
  const uint32_t used = rn_check_is_xdp(h) ? h->cfg->lcores.count : c.combined_count + c.tx_count;
  if (ifr.ifr_mtu > mtu_max) {
    rn_found(f, generic, "no native mode: %s has an MTU of %d", name, ifr.ifr_mtu);
    rn_wanted(f, "at most %d, which is the limit of %s for XDP", mtu_max, h->card.kernel_driver);
    rn_command(f, "ip link set dev %s mtu %d", name, mtu_max);
  } else if (used > half) {
    rn_found(f, generic, "no native mode: %s needs half of its %u queues free, and %u are in use",
             h->card.kernel_driver, all, used);
    if (half == 0)
      rn_wanted(f, "a machine with more queues");
    else if (rn_check_is_xdp(h))
      rn_wanted(f, "lcores.count: %u", half);
    else if (c.max_combined > 0)
      rn_command(f, "ethtool -L %s combined %u", name, half);
    else
      rn_command(f, "ethtool -L %s rx %u tx %u", name, half, half);
  } else {
    rn_found(f, RN_CHECK_FINE, "the MTU and the queues allow native mode%s",
             has_driver(h, "gve") ? ", if the card has the queue format GQI-QPL" : "");
  }
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  if (h->cfg->port.xdp == RN_CONFIG_XDP_GENERIC) {
    rn_found(f, RN_CHECK_FINE, "generic mode");
  } else if (h->card.xdp_goes_down) {
    check_upper_device(h, f);
  } else if (is_cloud_card(h)) {
    check_cloud_card(h, f);
  } else {
    rn_found(f, RN_CHECK_NOTE,
             "%s resets the card for a native XDP program: all traffic of %s pauses when the node "
             "starts, and when it ends",
             h->card.kernel_driver, h->card.interface);
    rn_wanted(f, "if that is not acceptable, port.xdp: generic, which is slower%s",
              rn_check_is_xdp(h) ? "" : "; or port.bpf: off");
  }
}

const struct rn_check rn_check_xdp = {
  .applies = applies,
  .check = check,
};
