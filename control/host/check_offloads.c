/* control/host/check_offloads.c: drivers refuse an XDP program while the card merges received
 * packets (LRO). The kernel's own merging (GRO) comes after XDP, and does no harm. */
#include "control/host/check.h"

#include <linux/ethtool.h>

#include "util/err.h"

static uint32_t flags_of(const struct rn_host *h) {
  struct ethtool_value v = { .cmd = ETHTOOL_GFLAGS };
  return rn_host_ethtool(h, &v) == 0 ? v.data : 0;
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  if ((flags_of(h) & ETH_FLAG_LRO) == 0) {
    rn_found(f, RN_CHECK_FINE, "LRO is off");
    return;
  }
  rn_found(f, RN_CHECK_SLOW, "LRO is on, so the driver may not run the XDP program itself");
  rn_wanted(f, "LRO off");
  rn_command(f, "ethtool -K %s lro off", h->card.interface);
  f->by_init = true;
}

static int set_lro(struct rn_host *h, bool on) {
  const uint32_t others = flags_of(h) & ~(uint32_t)ETH_FLAG_LRO;
  struct ethtool_value v = { .cmd = ETHTOOL_SFLAGS, .data = others | (on ? ETH_FLAG_LRO : 0) };
  return rn_host_set(h, &v, "ethtool -K %s lro %s", h->card.interface, on ? "on" : "off");
}

static int init(struct rn_host *h, yyjson_mut_val *kept) {
  rn_keep_number(h, kept, "lro", 1);
  const int err = rn_host_keep(h);
  return err == RN_OK ? set_lro(h, false) : err;
}

static int fini(struct rn_host *h, yyjson_mut_val *kept) {
  return set_lro(h, rn_kept_number(kept, "lro") != 0);
}

const struct rn_check rn_check_offloads = {
  .applies = rn_check_is_xdp,
  .check = check,
  .init = init,
  .fini = fini,
  .interrupts = true, /* many cards set up their queues anew */
  .privileges = "CAP_NET_ADMIN",
};
