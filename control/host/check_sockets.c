/* control/host/check_sockets.c: what the sockets of port.driver udp need. */
#include "control/host/check.h"

#include <inttypes.h>
#include <linux/capability.h>

#include "control/host/udp_sockets.h"
#include "util/err.h"

#define BURST_BYTES (128 << 10) /* less does not hold the bursts of even one large call */

static bool applies(const struct rn_host *h) { return h->card.kind == RN_CARD_SOCKETS; }

/* rpcnetd finds this out when it binds. A port below 1024 may be forbidden only to this process. */
static bool can_bind(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_config_port *port = &h->cfg->port;
  struct rn_udp_sockets trial = { 0 };
  char why[256];
  if (h->is_node || h->node_runs || h->root[0] != '\0' || port->listen_port < 1024)
    return true;
  const int err =
      rn_udp_sockets_add(&trial, port, (uint16_t)port->listen_port, 1, why, sizeof(why));
  rn_udp_sockets_close(&trial, 0);
  if (err == RN_OK)
    return true;
  rn_found(f, RN_CHECK_BROKEN, "%s", why);
  rn_wanted(f, err == RN_ERR_NOENT ? "other port.addresses" : "another port.listen_port");
  rn_command(f, err == RN_ERR_NOENT ? "ip -brief address" : "ss -ulpn");
  return false;
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  const int64_t rx = (int64_t)h->cfg->port.rx_descriptors * RN_UDP_PACKET_BYTES;
  const int64_t tx = (int64_t)h->cfg->port.tx_descriptors * RN_UDP_PACKET_BYTES;
  const int64_t rx_max = rn_host_number(h, "/proc/sys/net/core/rmem_max");
  const int64_t tx_max = rn_host_number(h, "/proc/sys/net/core/wmem_max");
  if (!can_bind(h, f))
    return;
  if ((rx_max >= rx && tx_max >= tx) || (h->is_node && rn_host_may(h, CAP_NET_ADMIN))) {
    rn_found(f, RN_CHECK_FINE, "buffers of %" PRId64 " and %" PRId64 " KiB", rx >> 10, tx >> 10);
  } else if (rx_max < 0 || tx_max < 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "net.core.rmem_max cannot be read in this network namespace");
  } else {
    rn_found(f, rx_max < BURST_BYTES || tx_max < BURST_BYTES ? RN_CHECK_SLOW : RN_CHECK_NOTE,
             "without CAP_NET_ADMIN, a socket's buffers get at most %" PRId64 " and %" PRId64
             " KiB, so heavy load may lose datagrams",
             rx_max >> 10, tx_max >> 10);
    rn_command(f, "sysctl -w net.core.rmem_max=%" PRId64 " net.core.wmem_max=%" PRId64,
               rx > rx_max ? rx : rx_max, tx > tx_max ? tx : tx_max);
  }
}

const struct rn_check rn_check_sockets = {
  .applies = applies,
  .check = check,
};
