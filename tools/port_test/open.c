/* tools/port_test/open.c: takes the same steps as rpcnetd and the data plane. */
#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <unistd.h>

#include "control/config/users.h"
#include "control/supervisor/port_attach.h"
#include "dataplane/port/eal.h"
#include "dataplane/sandbox.h"
#include "tools/port_test/trial.h"

#define NEIGHBOURS 64u

/* Returns what is wrong with the interface, or NULL. */
static const char *open_peer(struct rn_peer *p) {
  struct ifreq ifr = { 0 };
  const struct sockaddr_ll at = { .sll_family = AF_PACKET,
                                  .sll_protocol = htons(ETH_P_ALL),
                                  .sll_ifindex = (int)if_nametoindex(p->name) };
  if (at.sll_ifindex == 0)
    return "there is no such interface";
  snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", p->name);
  p->fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (p->fd < 0 || bind(p->fd, (const struct sockaddr *)&at, sizeof(at)) != 0 ||
      ioctl(p->fd, SIOCGIFHWADDR, &ifr) != 0)
    return errno == EPERM ? "sending frames there needs CAP_NET_RAW" : strerror(errno);
  if (ifr.ifr_hwaddr.sa_family != ARPHRD_ETHER)
    return "it carries no Ethernet frames";
  memcpy(p->nif.mac, ifr.ifr_hwaddr.sa_data, 6);
  if (ioctl(p->fd, SIOCGIFMTU, &ifr) != 0 || ifr.ifr_mtu < (int)RN_PROBE_IP_BYTES)
    return "its MTU is too small";
  p->nif.mtu = (uint16_t)(ifr.ifr_mtu < UINT16_MAX ? ifr.ifr_mtu : UINT16_MAX);
  if (ioctl(p->fd, SIOCGIFFLAGS, &ifr) != 0 || (ifr.ifr_flags & IFF_UP) == 0)
    return "it is down";
  return NULL;
}

static bool is_before(void *until_ns) { return rn_sys_now_ns() < *(const uint64_t *)until_ns; }

static int open_as_node(struct rn_trial *t, const struct rn_port_attach *attached, char *why,
                        size_t why_bytes) {
  static uint64_t until_ns;
  const struct rn_config *c = t->cfg;
  struct rn_eal_config eal = { .lcore_count = c->lcores.count,
                               .memory_mb = rn_config_packet_memory_mb(c),
                               .hugepages = c->memory.hugepages,
                               .nic = rn_config_port_is_card(&c->port),
                               .no_iommu = attached->grant.no_iommu,
                               .grant = &attached->grant };
  const struct rn_port_config port = { .profile = &c->port,
                                       .grant = attached->grant,
                                       .udp_ports = attached->udp_ports,
                                       .queues = (uint16_t)c->lcores.count,
                                       .rx_descs = (uint16_t)c->port.rx_descriptors,
                                       .tx_descs = (uint16_t)c->port.tx_descriptors,
                                       .mbufs = rn_config_packet_buffers(c),
                                       .spins = c->lcores.idle == RN_CONFIG_IDLE_SPIN,
                                       .mtu_planned = rn_config_planned_mtu(c),
                                       .go_on = is_before,
                                       .go_on_ctx = &until_ns };
  for (uint32_t i = 0; i < c->lcores.count; i++)
    eal.cpus[i] = attached->cores[i];
  int err = rn_eal_init(&eal, why, why_bytes);
  until_ns = rn_sys_now_ns() + t->wait_s * RN_NS_PER_S;
  if (err == RN_OK)
    err = rn_port_open(&port, &t->port, why, why_bytes);
  if (err == RN_ERR_CLOSED)
    snprintf(why, why_bytes, "the port's peer did not come within %u s", t->wait_s);
  return err;
}

static int open_link(struct rn_trial *t, uint16_t queue) {
  struct rn_trial_queue *q = &t->queues[queue];
  struct rn_link_config cfg = { .port = t->port,
                                .queue = queue,
                                .neighbours = NEIGHBOURS,
                                .port_stats = &q->port_stats,
                                .net_stats = &q->net_stats };
  memcpy(&cfg.seed, t->key, sizeof(cfg.seed));
  if (t->cfg->port.mode == RN_CONFIG_MODE_SHARED && t->port->interface[0] != '\0')
    cfg.kernel = &q->kernel;
  int err = cfg.kernel != NULL ? rn_kernel_open(t->port->interface, cfg.kernel) : RN_OK;
  if (err == RN_OK)
    err = rn_kernel_if(t->port, &t->cfg->port, cfg.kernel, (uint32_t)cfg.seed, &cfg.nif);
  if (err != RN_OK)
    return err;
  void *mem = aligned_alloc(64, rn_link_footprint(NEIGHBOURS));
  err = mem != NULL ? rn_link_init(mem, &cfg, &q->link) : RN_ERR_SYS;
  if (err != RN_OK) {
    free(mem);
    return err;
  }
  q->trial = t;
  rn_link_watch(q->link, rn_trial_watch, q);
  return RN_OK;
}

int rn_trial_open(struct rn_trial *t, char *why, size_t why_bytes) {
  static struct rn_port_attach attached;
  struct rn_node_users users;
  int err = rn_users_of_node(t->cfg, geteuid() == 0, &users, why, why_bytes);
  if (err != RN_OK)
    return err;
  if (getrandom(t->key, sizeof(t->key), 0) != (ssize_t)sizeof(t->key)) {
    snprintf(why, why_bytes, "the kernel gives no random bytes");
    return RN_ERR_SYS;
  }
  rn_port_attach_init(&attached);
  err = rn_port_attach(&attached, t->cfg);
  if (err != RN_OK) {
    snprintf(why, why_bytes, "the machine is not ready for the port: see rpcnetctl port check");
    return err;
  }
  err = open_as_node(t, &attached, why, why_bytes);
  if (err != RN_OK)
    return err;
  for (uint16_t i = 0; i < t->port->queues && err == RN_OK; i++)
    err = open_link(t, i);
  if (err != RN_OK) {
    snprintf(why, why_bytes, "the port's addresses cannot be read: %s", rn_err_text(err));
    return err;
  }
  t->nif = rn_link_if(t->queues[0].link);
  /* Only now, because a virtual device makes the interface at its other end. */
  const char *fault = t->peer.name != NULL ? open_peer(&t->peer) : NULL;
  if (fault != NULL) {
    snprintf(why, why_bytes, "--peer %s: %s", t->peer.name, fault);
    return RN_ERR_INVAL;
  }
  const struct rn_sys_calls calls[] = { t->port->driver->calls, rn_kernel_calls };
  return rn_sandbox_enter(users.dataplane.uid, users.dataplane.gid, t->cfg->node.sandbox, calls,
                          t->nif->owned ? 1 : 2, why, why_bytes);
}
