/* dataplane/port/null.c: a port without packets: to try out a node, and to measure what the loop
 * costs without a driver. */
#include "dataplane/port/drivers.h"
#include "dataplane/port/ethdev.h"

static int probe(const struct rn_port_config *cfg, struct rn_port_info *out, char *why,
                 size_t why_bytes) {
  (void)why;
  (void)why_bytes;
  uint16_t mtu = cfg->profile->mtu != 0 ? (uint16_t)cfg->profile->mtu : 1500;
  *out = (struct rn_port_info){ .mtu = mtu, .mac = { 2, 0, 0, 0, 0, 1 }, .frame_bytes = mtu + 32u };
  return RN_OK;
}

static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  int err = rn_ethdev_make(p, "net_null0", "no-rx=1", why, why_bytes);
  return err == RN_OK ? rn_ethdev_start(p, cfg, why, why_bytes) : err;
}

static enum rn_port_state state(struct rn_port *p) {
  (void)p;
  return RN_PORT_UP;
}

const struct rn_port_driver rn_port_null = {
  .flows_stay = true,
  .probe = probe,
  .open = open_port,
  .rx_burst = rn_ethdev_rx,
  .tx_burst = rn_ethdev_tx,
  .missed = rn_ethdev_missed,
  .state = state,
  .close = rn_ethdev_close,
};
