/* dataplane/port/dpdk.c: opens any virtual device of DPDK that this program links (meson.build).
 * DPDK alone interprets the device's text. */
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <rte_ethdev.h>

#include "dataplane/port/drivers.h"
#include "dataplane/port/ethdev.h"

static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  int err = rn_ethdev_add(cfg->profile->device, "", &p->ethdev, why, why_bytes);
  if (err == RN_OK)
    err = rn_ethdev_start(p, cfg, why, why_bytes);
  if (err == RN_OK)
    (void)rte_eth_promiscuous_enable(p->ethdev); /* our MAC address is not the device's */
  return err;
}

static const struct rn_sys_call calls[] = {
  /* net_tap */
  RN_SYS_CALL(readv, "a frame comes"),
  RN_SYS_CALL(writev, "a frame goes"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFFLAGS, "whether the interface is up"),
  RN_SYS_CALL_IF(sendto, 4, 0, "the same by netlink, since DPDK 25.11"),
  RN_SYS_CALL(recvfrom, "the kernel's response"),
  /* net_memif */
  RN_SYS_CALL(accept, "server: a peer comes"),
  RN_SYS_CALL(memfd_create, "client: memory that it shares with its server"),
  RN_SYS_CALL(ftruncate, "the same"),
  RN_SYS_CALL(fcntl, "the same: its size is final"),
  RN_SYS_CALL(eventfd2, "client: signals between the two"),
  RN_SYS_CALL_OLD(epoll_create, epoll_create1, "waits for the new peer's messages"),
  RN_SYS_CALL(epoll_ctl, "the same"),
  RN_SYS_CALL(sendmsg, "tells the peer about memory and queues"),
};

const struct rn_port_driver rn_port_dpdk = {
  .flows_stay = true,
  .probe = rn_ethdev_probe,
  .open = open_port,
  .rx_burst = rn_ethdev_rx,
  .tx_burst = rn_ethdev_tx,
  .missed = rn_ethdev_missed,
  .state = rn_ethdev_state,
  .close = rn_ethdev_close,
  .calls = RN_SYS_CALLS(calls),
};
