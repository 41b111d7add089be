/* dataplane/port/af_xdp.c: a card that stays the kernel's. The XDP program
 * (control/bpf/filter.bpf.c) sends the node's datagrams to the AF_XDP socket of their queue, and
 * leaves all else to the kernel.
 *
 * A packet socket beside the queues brings ARP and NDP. It also gets the node's datagrams that
 * arrive on a queue without an lcore, so they are slower but not lost. */
#include <errno.h>
#include <linux/bpf.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "dataplane/port/drivers.h"
#include "dataplane/port/packet_socket.h"
#include "dataplane/port/xsk.h"
#include "sys/log.h"

#define BUSY_MS    5000 /* the kernel frees a queue some time after its last socket was closed */
#define SIDE_BURST 8u   /* places of each burst that the packet socket may have */

static struct rn_xsk sockets[RN_TOPO_LCORES_MAX]; /* one for each queue */
static struct rn_packet_ring side;

static int probe(const struct rn_port_config *cfg, struct rn_port_info *out, char *why,
                 size_t why_bytes) {
  const uint32_t mtu = cfg->profile->mtu;
  return rn_interface_probe(cfg->profile->interface,
                            mtu != 0 && mtu < RN_XSK_MTU_MAX ? mtu : RN_XSK_MTU_MAX, out, why,
                            why_bytes);
}

/* ---- open and close ---- */

/* 0 or an errno. */
static int bind_queue(struct rn_port *p, const struct rn_port_config *cfg, uint16_t queue) {
  const struct rn_xsk_config x = { .ifindex = p->ifindex,
                                   .queue = queue,
                                   .mtu = p->info.mtu,
                                   .rx_descs = cfg->rx_descs,
                                   .tx_descs = cfg->tx_descs,
                                   .zero_copy = p->zero_copy };
  int error = rn_xsk_open(&sockets[queue], &x);
  for (int ms = 0; error == EBUSY && ms < BUSY_MS; ms += 20) {
    usleep(20000);
    error = rn_xsk_open(&sockets[queue], &x);
  }
  return error;
}

/* Tells the XDP program of the socket, and lets the lcore wait for it. 0 or an errno. */
static int announce_queue(struct rn_port *p, const struct rn_port_config *cfg, uint16_t queue) {
  const uint32_t key = queue;
  struct epoll_event event = { .events = EPOLLIN };
  union bpf_attr update;
  memset(&update, 0, sizeof(update));
  update.map_fd = (uint32_t)cfg->grant.sockets_fd;
  update.key = (uintptr_t)&key;
  update.value = (uintptr_t)&sockets[queue].fd;
  const bool ok = epoll_ctl(p->fds[queue], EPOLL_CTL_ADD, sockets[queue].fd, &event) == 0 &&
                  syscall(__NR_bpf, BPF_MAP_UPDATE_ELEM, &update, sizeof(update)) == 0;
  return ok ? 0 : errno;
}

static const char *remedy_for(const struct rn_port *p, int error) {
  if (error == EBUSY)
    return "; another program has this queue";
  if (error == ENOBUFS)
    return "; raise RLIMIT_MEMLOCK, or give the node CAP_IPC_LOCK";
  return p->zero_copy ? "; the kernel's driver may not have zero copy: try port.xdp: copy"
                      : "; rpcnetctl port check may say why";
}

static int open_queue(struct rn_port *p, const struct rn_port_config *cfg, uint16_t queue,
                      char *why, size_t why_bytes) {
  int error = bind_queue(p, cfg, queue);
  if (error != 0 && queue == 0 && p->zero_copy && cfg->profile->xdp == RN_CONFIG_XDP_AUTO) {
    rn_info("%s: no zero copy (%s): the kernel copies the frames", p->interface, strerror(error));
    p->zero_copy = false;
    error = bind_queue(p, cfg, queue);
  }
  if (error == 0) {
    p->fds[queue] = epoll_create1(EPOLL_CLOEXEC);
    error = p->fds[queue] >= 0 ? announce_queue(p, cfg, queue) : errno;
  }
  if (error == 0)
    return RN_OK;
  snprintf(why, why_bytes, "an AF_XDP socket on queue %u of %s: %s%s", queue, p->interface,
           strerror(error), remedy_for(p, error));
  return RN_ERR_SYS;
}

static void close_queues(struct rn_port *p, uint16_t count) {
  for (uint16_t i = 0; i < count; i++) {
    rn_xsk_close(&sockets[i]);
    if (p->fds[i] >= 0)
      close(p->fds[i]);
  }
}

static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  uint16_t count = 0;
  int err = RN_OK;
  if (!cfg->grant.has_xdp) {
    snprintf(why, why_bytes, "%s has no XDP program of ours", cfg->profile->interface);
    return RN_ERR_SYS;
  }
  rn_interface_use(p, cfg->profile->interface);
  p->zero_copy = cfg->grant.zero_copy;
  while (count < p->queues && err == RN_OK)
    err = open_queue(p, cfg, count++, why, why_bytes);
  if (err == RN_OK)
    err = rn_side_socket_open(&side, p, cfg, why, why_bytes);
  if (err != RN_OK)
    close_queues(p, count);
  return err;
}

static void close_port(struct rn_port *p) {
  rn_packet_socket_close(&side);
  close_queues(p, p->queues);
}

/* ---- frames ---- */

/* Neither source can keep the other one out of a burst. */
static uint16_t rx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  const uint16_t kept = queue == 0 && n > SIDE_BURST ? SIDE_BURST : 0;
  const uint16_t got = rn_xsk_read(&sockets[queue], p->pools[queue], m, n - kept);
  return queue != 0 ? got : got + rn_packet_ring_read(&side, p->pools[0], m + got, n - got);
}

static uint16_t tx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  (void)p;
  return rn_xsk_write(&sockets[queue], m, n);
}

static uint64_t missed(struct rn_port *p, uint16_t queue) {
  (void)p;
  return rn_xsk_missed(&sockets[queue]) + (queue == 0 ? rn_side_socket_tidy(&side) : 0);
}

static enum rn_port_state state(struct rn_port *p) { return rn_interface_state(p, side.fd); }

static const struct rn_sys_call calls[] = {
  RN_SYS_CALL_IF(sendto, 1, 0, "without a buffer: tells the kernel to send"),
  RN_SYS_CALL(recvfrom, "tells the kernel that it has chunks to fill again"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFFLAGS, "whether the interface is up"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFINDEX, "whether it is still the same"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFNAME, "its new name, if it was renamed"),
  RN_SYS_CALL(getsockopt, "frames the kernel lost; the error of an interface that went down"),
};

const struct rn_port_driver rn_port_af_xdp = {
  .flows_stay = true, /* the card's RSS */
  .sends_are_dear = true,
  .probe = probe,
  .open = open_port,
  .rx_burst = rx_burst,
  .tx_burst = tx_burst,
  .missed = missed,
  .state = state,
  .close = close_port,
  .calls = RN_SYS_CALLS(calls),
};
