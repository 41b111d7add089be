/* control/host/check_queues.c: an AF_XDP socket serves one queue of the interface, and each lcore
 * has one socket. Frames of further queues go through the kernel to the first lcore. */
#include "control/host/check.h"

#include <linux/ethtool.h>

#include "util/err.h"

/* An interface that does not tell has one queue. */
static struct ethtool_channels channels_of(const struct rn_host *h) {
  struct ethtool_channels c = { .cmd = ETHTOOL_GCHANNELS };
  if (rn_host_ethtool(h, &c) != 0)
    c = (struct ethtool_channels){ .max_combined = 1, .combined_count = 1 };
  return c;
}

/* Most cards have pairs of a receive and a transmit queue, called combined. */
static struct ethtool_channels with_count(struct ethtool_channels c, uint32_t count) {
  const bool pairs = c.max_combined > 0;
  c.combined_count = pairs ? count : 0;
  c.rx_count = c.tx_count = pairs ? 0 : count;
  return c;
}

static struct rn_word command_for(const struct rn_host *h, const struct ethtool_channels *c) {
  struct rn_word w;
  if (c->rx_count == 0 && c->tx_count == 0)
    snprintf(w.text, sizeof(w.text), "ethtool -L %s combined %u", h->card.interface,
             c->combined_count);
  else
    snprintf(w.text, sizeof(w.text), "ethtool -L %s rx %u tx %u", h->card.interface, c->rx_count,
             c->tx_count);
  return w;
}

static void check_interface(const struct rn_host *h, struct rn_finding *f) {
  const struct ethtool_channels c = channels_of(h);
  const uint32_t lcores = h->cfg->lcores.count, have = c.combined_count + c.rx_count;
  const uint32_t most = c.max_combined > 0 ? c.max_combined : c.max_rx;
  if (have == lcores) {
    rn_found(f, RN_CHECK_FINE, "%u, one for each lcore", have);
  } else if (most < lcores) {
    rn_found(f, RN_CHECK_BROKEN, "%s can have %u receive queues, but there are %u lcores",
             h->card.interface, most, lcores);
    rn_wanted(f, "lcores.count: %u", most);
  } else {
    const struct ethtool_channels wanted = with_count(c, lcores);
    rn_found(f, have < lcores ? RN_CHECK_BROKEN : RN_CHECK_SLOW, "%s has %u receive queues",
             h->card.interface, have);
    rn_wanted(f, "%u, one for each lcore", lcores);
    rn_command(f, "%s", command_for(h, &wanted).text);
    f->by_init = true;
  }
}

/* A bond tells ethtool nothing. It has a socket for each of its own queues, and a frame keeps the
 * number of the queue on which a member received it. */
static void check_bond(const struct rn_host *h, struct rn_finding *f) {
  const char *bond = h->card.interface;
  const uint32_t lcores = h->cfg->lcores.count;
  struct rn_host member = *h;
  if (!rn_host_has(h, "/sys/class/net/%s/bonding", bond)) {
    rn_found(f, RN_CHECK_UNKNOWN, "/sys does not show the members of %s", bond);
    return;
  }
  if (!rn_host_has(h, "/sys/class/net/%s/queues/rx-%u", bond, lcores - 1)) {
    rn_found(f, RN_CHECK_BROKEN, "%s has fewer receive queues than the %u lcores", bond, lcores);
    rn_wanted(f, "a bond that was made with numrxqueues %u, or fewer lcores", lcores);
    return;
  }
  rn_found(f, RN_CHECK_FINE, "%u on each member of %s, one for each lcore", lcores, bond);
  for (size_t i = 0; f->verdict == RN_CHECK_FINE; i++) {
    const struct rn_word lower = rn_host_match(h, i, "/sys/class/net/%s/lower_*", bond);
    struct rn_finding own = *f;
    if (sscanf(lower.text, "lower_%15s", member.card.interface) != 1)
      return;
    check_interface(&member, &own);
    if (own.verdict == RN_CHECK_FINE)
      continue;
    /* The node starts all the same. A change would take the member out of its bond for a while, so
     * that is left to the operator. */
    *f = own;
    f->verdict = RN_CHECK_SLOW;
    f->by_init = false;
  }
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  (h->card.is_bond ? check_bond : check_interface)(h, f);
}

static int set_channels(struct rn_host *h, struct ethtool_channels c) {
  c.cmd = ETHTOOL_SCHANNELS;
  return rn_host_set(h, &c, "%s", command_for(h, &c).text);
}

static int init(struct rn_host *h, yyjson_mut_val *kept) {
  const struct ethtool_channels c = channels_of(h);
  rn_keep_number(h, kept, "combined", c.combined_count);
  rn_keep_number(h, kept, "rx", c.rx_count);
  rn_keep_number(h, kept, "tx", c.tx_count);
  const int err = rn_host_keep(h);
  return err == RN_OK ? set_channels(h, with_count(c, h->cfg->lcores.count)) : err;
}

static int fini(struct rn_host *h, yyjson_mut_val *kept) {
  struct ethtool_channels c = channels_of(h);
  c.combined_count = (uint32_t)rn_kept_number(kept, "combined");
  c.rx_count = (uint32_t)rn_kept_number(kept, "rx");
  c.tx_count = (uint32_t)rn_kept_number(kept, "tx");
  return set_channels(h, c);
}

const struct rn_check rn_check_queues = {
  .applies = rn_check_is_xdp,
  .check = check,
  .init = init,
  .fini = fini,
  .interrupts = true, /* most cards take the link down for a moment */
  .privileges = "CAP_NET_ADMIN",
};
