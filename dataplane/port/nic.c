/* dataplane/port/nic.c: a network card that DPDK drives, with a queue pair for each lcore.
 *
 * In mode owned the card is ours alone. In mode shared (mlx5) it sends only the node's UDP ports to
 * our queues, and everything else to the kernel; a packet socket then brings us ARP and NDP.
 *
 * Reading a card's link state or counters can take milliseconds. So a thread of our own reads
 * them, and the lcores see its results. A card that is reset or removed is not set up again in
 * place: the port is lost, and the next data plane opens it anew. */
#include <linux/sockios.h>
#include <linux/vfio.h>
#include <rdma/rdma_user_ioctl_cmds.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <rte_dev.h>
#include <rte_ethdev.h>
#include <rte_flow.h>
#include <rte_spinlock.h>
#include <rte_thread.h>
#include <rte_timer.h>

#include "dataplane/port/drivers.h"
#include "dataplane/port/ethdev.h"
#include "dataplane/port/packet_socket.h"
#include "sys/log.h"

#define LOOK_US    200000u
#define SIDE_BURST 8u

static const enum rte_eth_event_type fatal_events[] = { RTE_ETH_EVENT_INTR_RESET,
                                                        RTE_ETH_EVENT_INTR_RMV,
                                                        RTE_ETH_EVENT_ERR_RECOVERING };
#define FATAL_EVENTS (sizeof(fatal_events) / sizeof(fatal_events[0]))

static rte_thread_t watcher;
static _Atomic bool closing, link_up, lost;
static _Atomic uint64_t missed_frames; /* that queue 0 has not counted yet */
static uint64_t missed_before;

static bool shared;
static struct rn_packet_ring side;
/* A card that has an interface too: its link state is asked through this socket. DPDK would open a
 * new socket each time, which the sandbox refuses. -1: there is none. */
static int kernel_fd = -1;
/* Some drivers keep the interrupts of all queues in one word. */
static rte_spinlock_t arming = RTE_SPINLOCK_INITIALIZER;

static int probe(const struct rn_port_config *cfg, struct rn_port_info *out, char *why,
                 size_t why_bytes) {
  if (cfg->grant.interface[0] == '\0')
    return rn_ethdev_probe(cfg, out, why, why_bytes);
  return rn_interface_probe(cfg->grant.interface, cfg->profile->mtu, out, why, why_bytes);
}

/* ---- watching the card ---- */

static void look_at_card(struct rn_port *p) {
  struct rte_eth_link link;
  struct rte_eth_stats st;
  if (kernel_fd >= 0) {
    const enum rn_port_state of_kernel = rn_interface_state(p, kernel_fd);
    link_up = of_kernel == RN_PORT_UP;
    if (of_kernel == RN_PORT_LOST)
      lost = true;
  } else if (rte_eth_link_get_nowait(p->ethdev, &link) == 0) {
    p->mbit_per_s = link.link_speed != RTE_ETH_SPEED_NUM_UNKNOWN ? link.link_speed : 0;
    link_up = link.link_status == RTE_ETH_LINK_UP;
  }
  if (rte_eth_stats_get(p->ethdev, &st) == 0) {
    missed_frames += st.imissed > missed_before ? st.imissed - missed_before : 0;
    missed_before = st.imissed;
  }
}

/* Not on DPDK's interrupt thread: an ena card answers by an interrupt. */
static uint32_t watch_card(void *port) {
  while (usleep(LOOK_US), !closing && !lost)
    look_at_card(port);
  return 0;
}

static int on_event(uint16_t ethdev, enum rte_eth_event_type type, void *port, void *unused) {
  (void)ethdev, (void)port, (void)unused;
  rn_error(type == RTE_ETH_EVENT_INTR_RMV ? "the card was removed" : "the card is being reset");
  lost = true;
  return 0;
}

/* vfio asks for the card, and waits until we have closed it. */
static void on_request(const char *name, enum rte_dev_event_type type, void *port) {
  (void)port;
  if (type == RTE_DEV_EVENT_REMOVE && !atomic_exchange(&lost, true))
    rn_error("the kernel takes %s back: it is being removed, or gets another driver", name);
}

/* ---- mode shared ---- */

/* Sends the datagrams for one UDP port to our queues. */
static bool steer_port(const struct rn_port *p, enum rte_flow_item_type ip, uint16_t udp_port,
                       struct rte_flow_error *error) {
  uint16_t queues[RN_TOPO_LCORES_MAX];
  for (uint16_t i = 0; i < p->queues; i++)
    queues[i] = i;
  const struct rte_flow_attr ingress = { .ingress = 1 };
  const struct rte_flow_item_udp udp = { .hdr.dst_port = rte_cpu_to_be_16(udp_port) },
                                 mask = { .hdr.dst_port = UINT16_MAX };
  const struct rte_flow_item pattern[] = {
    { .type = RTE_FLOW_ITEM_TYPE_ETH },
    { .type = ip },
    { .type = RTE_FLOW_ITEM_TYPE_UDP, .spec = &udp, .mask = &mask },
    { .type = RTE_FLOW_ITEM_TYPE_END },
  };
  const struct rte_flow_action_queue first = { .index = 0 };
  const struct rte_flow_action_rss spread = { .types = ip == RTE_FLOW_ITEM_TYPE_IPV4
                                                           ? RTE_ETH_RSS_NONFRAG_IPV4_UDP
                                                           : RTE_ETH_RSS_NONFRAG_IPV6_UDP,
                                              .queue_num = p->queues,
                                              .queue = queues };
  const struct rte_flow_action actions[] = {
    p->queues > 1 ? (struct rte_flow_action){ RTE_FLOW_ACTION_TYPE_RSS, &spread }
                  : (struct rte_flow_action){ RTE_FLOW_ACTION_TYPE_QUEUE, &first },
    { .type = RTE_FLOW_ACTION_TYPE_END },
  };
  return rte_flow_create(p->ethdev, &ingress, pattern, actions, error) != NULL;
}

static int flow_refuse(struct rn_port *p, const struct rte_flow_error *error, char *why,
                       size_t why_bytes) {
  snprintf(why, why_bytes, "%s cannot be shared with the kernel: %s; try port.driver af_xdp",
           p->interface, error->message != NULL ? error->message : "it takes no flow rules");
  rn_ethdev_close(p);
  return RN_ERR_SYS;
}

static int start_shared(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                        size_t why_bytes) {
  struct rte_flow_error error = { 0 };
  int err = rn_ethdev_start(p, cfg, why, why_bytes);
  if (err != RN_OK)
    return err;
  p->rss.entries = 0; /* a rule has a table of its own, which cannot be read */
  for (uint64_t left = cfg->udp_ports; left != 0; left &= left - 1) {
    const uint16_t udp_port =
        (uint16_t)(cfg->profile->listen_port + (uint32_t)__builtin_ctzll(left));
    if (!steer_port(p, RTE_FLOW_ITEM_TYPE_IPV4, udp_port, &error) ||
        !steer_port(p, RTE_FLOW_ITEM_TYPE_IPV6, udp_port, &error))
      return flow_refuse(p, &error, why, why_bytes);
  }
  err = rn_side_socket_open(&side, p, cfg, why, why_bytes);
  if (err != RN_OK)
    rn_ethdev_close(p);
  return err;
}

/* ---- open and close ---- */

static int start_owned(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                       size_t why_bytes) {
  struct rte_ether_addr mac;
  const int err = rn_ethdev_start(p, cfg, why, why_bytes);
  if (err != RN_OK)
    return err;
  /* The card's own address: a switch or a cloud may accept no other. */
  if (rte_eth_macaddr_get(p->ethdev, &mac) == 0)
    memcpy(p->info.mac, mac.addr_bytes, sizeof(p->info.mac));
  if (cfg->promiscuous)
    (void)rte_eth_promiscuous_enable(p->ethdev);
  return RN_OK;
}

static int check_card(struct rn_port *p, char *why, size_t why_bytes) {
  struct rte_eth_dev_info info = { 0 };
  if (rte_eth_dev_info_get(p->ethdev, &info) != 0)
    return RN_OK; /* the start says what is wrong */
  const uint16_t most = (uint16_t)RTE_MIN(info.max_rx_queues, info.max_tx_queues);
  if (p->queues > most)
    snprintf(why, why_bytes, "lcores.count is %u, but the card has queues for %u", p->queues, most);
  else if (p->info.mtu > info.max_mtu)
    snprintf(why, why_bytes, "port.mtu is %u, but the card takes at most %u", p->info.mtu,
             info.max_mtu);
  else
    return RN_OK;
  rn_ethdev_close(p);
  return RN_ERR_SYS;
}

static void release_card(struct rn_port *p) {
  (void)rte_dev_event_callback_unregister(NULL, on_request, p);
  for (size_t i = 0; i < FATAL_EVENTS; i++)
    (void)rte_eth_dev_callback_unregister(p->ethdev, fatal_events[i], on_event, p);
  if (kernel_fd >= 0)
    close(kernel_fd);
  if (shared)
    rn_packet_socket_close(&side);
  rn_ethdev_close(p);
}

static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  shared = cfg->profile->mode == RN_CONFIG_MODE_SHARED;
  rn_interface_use(p, cfg->grant.interface);
  int err = rn_ethdev_make_named(p, cfg->profile->device, cfg->grant.pci, why, why_bytes);
  if (err != RN_OK) {
    snprintf(why + strlen(why), why_bytes - strlen(why),
             "; if rpcnetctl port check finds nothing, DPDK may have no driver for this model: "
             "port.driver af_xdp works with every card");
    return err;
  }
  err = check_card(p, why, why_bytes);
  if (err == RN_OK)
    err = (shared ? start_shared : start_owned)(p, cfg, why, why_bytes);
  if (err != RN_OK)
    return err;
  for (size_t i = 0; i < FATAL_EVENTS; i++)
    (void)rte_eth_dev_callback_register(p->ethdev, fatal_events[i], on_event, p);
  (void)rte_dev_event_callback_register(NULL, on_request, p);
  look_at_card(p); /* also for the speed, while DPDK may still ask the kernel */
  if (p->interface[0] != '\0')
    kernel_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (rte_thread_create_control(&watcher, "card", watch_card, p) == 0)
    return RN_OK;
  snprintf(why, why_bytes, "a thread that watches the card cannot be started");
  release_card(p);
  return RN_ERR_SYS;
}

static void close_port(struct rn_port *p) {
  closing = true;
  (void)rte_thread_join(watcher, NULL);
  release_card(p);
}

/* ---- on the lcores ---- */

static uint16_t rx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  if (!shared || queue != 0)
    return rn_ethdev_rx(p, queue, m, n);
  const uint16_t got = rn_packet_ring_read(&side, p->pools[0], m, n < SIDE_BURST ? n : SIDE_BURST);
  return got + rn_ethdev_rx(p, 0, m + got, n - got);
}

/* The card counts for all queues together. */
static uint64_t missed(struct rn_port *p, uint16_t queue) {
  (void)p;
  if (queue != 0)
    return 0;
  (void)rte_timer_manage(); /* the watchdog of an ena card, which asks for its reset */
  return atomic_exchange(&missed_frames, 0) + (shared ? rn_side_socket_tidy(&side) : 0);
}

static void arm(struct rn_port *p, uint16_t queue, bool on) {
  rte_spinlock_lock(&arming);
  rn_ethdev_arm(p, queue, on);
  rte_spinlock_unlock(&arming);
}

static enum rn_port_state state(struct rn_port *p) {
  (void)p;
  return lost ? RN_PORT_LOST : link_up ? RN_PORT_UP : RN_PORT_DOWN;
}

static const struct rn_sys_call calls[] = {
  RN_SYS_CALL(timerfd_settime, "alarms of drivers"),
  RN_SYS_CALL(epoll_ctl, "the interrupt thread waits anew after each change"),
  RN_SYS_CALL_OLD(epoll_create, epoll_create1, "the same"),
  RN_SYS_CALL(clock_nanosleep, "drivers wait for their card"),
  RN_SYS_CALL(pread64, "the card's PCI configuration, through vfio"),
  RN_SYS_CALL(pwrite64, "the same"),
  RN_SYS_CALL_IF(ioctl, 1, VFIO_DEVICE_SET_IRQS, "acknowledges an interrupt"),
  /* ixgbe sets up a fibre link in a thread that it starts each time the link was down. */
  RN_SYS_CALLS_FOR_THREADS,
  RN_SYS_CALL(sched_getaffinity, "the new thread stays off the lcores' cores"),
  RN_SYS_CALL(sched_setaffinity, "the same"),
  /* mlx5 and net_tap */
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFINDEX, "whether the interface is still the same"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFNAME, "its new name, if it was renamed"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFFLAGS, "the link state, from the kernel's interface"),
  RN_SYS_CALL_IF(ioctl, 1, RDMA_VERBS_IOCTL, "mlx5 asks its kernel driver for counters"),
  RN_SYS_CALL(getsockopt, "frames that the packet socket lost"),
  RN_SYS_CALL(readv, "net_tap: a frame comes"),
  RN_SYS_CALL(writev, "net_tap: a frame goes"),
};

const struct rn_port_driver rn_port_nic = {
  .flows_stay = true, /* RSS, or all on one queue */
  .may_poll = true,
  .probe = probe,
  .open = open_port,
  .rx_burst = rx_burst,
  .tx_burst = rn_ethdev_tx,
  .missed = missed,
  .arm = arm,
  .state = state,
  .close = close_port,
  .calls = RN_SYS_CALLS(calls),
};
