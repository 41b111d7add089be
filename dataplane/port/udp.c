/* dataplane/port/udp.c: the driver for the kernel's UDP sockets, which rpcnetd has bound. */
#include "dataplane/port/udp.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "dataplane/port/drivers.h"
#include "dataplane/port/packet_socket.h"
#include "sys/udp.h"

#define MTU_MOST 9216u

static int probe(const struct rn_port_config *cfg, struct rn_port_info *out, char *why,
                 size_t why_bytes) {
  const struct rn_config_port *profile = cfg->profile;
  const struct rn_port_grant *g = &cfg->grant;
  struct rn_port_info found = { .mtu = (uint16_t)(profile->mtu != 0 ? profile->mtu : MTU_MOST) };
  if (g->udp_groups < (uint32_t)cfg->queues + cfg->far_ports.count ||
      g->udp_groups > RN_GRANT_GROUPS_MAX || g->udp_addrs == 0 ||
      g->udp_addrs > RN_GRANT_ADDRS_MAX) {
    snprintf(why, why_bytes, "driver udp has not got its sockets from rpcnetd");
    return RN_ERR_NOENT;
  }
  const int err = profile->interface[0] != '\0'
                      ? rn_interface_probe(profile->interface, profile->mtu, &found, why, why_bytes)
                      : RN_OK;
  if (err == RN_OK)
    *out = (struct rn_port_info){ .mtu = found.mtu };
  return err;
}

static uint64_t missed(struct rn_port *p, uint16_t queue) {
  struct rn_port_sockets *all = p->sockets;
  uint64_t sum = 0;
  for (uint32_t g = queue; g < all->groups; g += p->queues) {
    for (struct rn_port_socket *s = all->at[g]; s < all->at[g] + all->addrs; s++) {
      uint32_t info[SK_MEMINFO_VARS] = { [SK_MEMINFO_DROPS] = s->drops };
      socklen_t len = sizeof(info);
      (void)getsockopt(s->fd, SOL_SOCKET, SO_MEMINFO, info, &len);
      sum += info[SK_MEMINFO_DROPS] - s->drops;
      s->drops = info[SK_MEMINFO_DROPS];
    }
  }
  return sum;
}

/* False: the sockets do not have the ports that the configuration names. */
static bool find_sockets(struct rn_port_sockets *all, const struct rn_port_config *cfg) {
  static const uint8_t any[16];
  int fd = cfg->grant.udp_fd;
  all->groups = cfg->grant.udp_groups;
  all->addrs = cfg->grant.udp_addrs;
  all->near_groups = all->groups - cfg->far_ports.count;
  for (uint32_t g = 0; g < all->groups; g++) {
    for (uint32_t a = 0; a < all->addrs; a++, fd++)
      all->at[g][a] = (struct rn_port_socket){ .fd = fd, .local = rn_sys_udp_local(fd) };
    const uint32_t nth = all->at[g][0].local.port - cfg->profile->listen_port;
    if (g >= all->near_groups &&
        all->at[g][0].local.port == cfg->far_ports.first + g - all->near_groups)
      continue;
    if (g >= all->near_groups || nth >= RN_NEAR_PORTS_MAX || (nth == 0) != (g < cfg->queues)) {
      errno = EINVAL;
      return false;
    }
    all->group_of[nth] = nth > 0 ? (uint8_t)g : 0;
  }
  const struct rn_addr *first = &all->at[0][0].local;
  all->any_address = memcmp(first->ip, any, sizeof(any)) == 0;
  all->how = RN_SYS_UDP_TO;
  if (all->any_address)
    all->how |= RN_SYS_UDP_FROM | (first->family == 6 ? RN_SYS_UDP_MAPPED : 0u);
  return true;
}

static bool open_queue(struct rn_port *p, uint16_t queue) {
  struct rn_port_sockets *all = p->sockets;
  (void)missed(p, queue); /* what an earlier data plane has lost */
  if (all->addrs == 1 && (uint32_t)queue + p->queues >= all->groups) {
    p->fds[queue] = all->at[queue][0].fd;
    return true;
  }
  p->fds[queue] = epoll_create1(EPOLL_CLOEXEC);
  for (uint32_t g = queue; g < all->groups; g += p->queues) {
    for (struct rn_port_socket *s = all->at[g]; s < all->at[g] + all->addrs; s++) {
      struct epoll_event ev = { .events = EPOLLIN, .data.ptr = s };
      if (p->fds[queue] < 0 || epoll_ctl(p->fds[queue], EPOLL_CTL_ADD, s->fd, &ev) != 0)
        return false;
    }
  }
  return true;
}

static void close_port(struct rn_port *p) {
  for (uint16_t i = 0; p->sockets != NULL && i < p->queues; i++) {
    if (p->fds[i] >= 0 && p->fds[i] != p->sockets->at[i][0].fd)
      close(p->fds[i]);
  }
  free(p->sockets);
  p->sockets = NULL;
}

static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  rn_interface_use(p, cfg->profile->interface);
  p->sockets = calloc(1, sizeof(*p->sockets));
  bool ok = p->sockets != NULL && find_sockets(p->sockets, cfg);
  for (uint16_t i = 0; ok && i < p->queues; i++)
    ok = open_queue(p, i);
  if (ok)
    return RN_OK;
  snprintf(why, why_bytes, "the sockets of driver udp: %s", strerror(errno));
  close_port(p);
  return RN_ERR_SYS;
}

static enum rn_port_state state(struct rn_port *p) {
  return p->interface[0] != '\0' ? rn_interface_state(p, p->sockets->at[0][0].fd) : RN_PORT_UP;
}

static const struct rn_sys_call calls[] = {
  RN_SYS_CALL(recvmmsg, "receives datagrams"),
  RN_SYS_CALL(sendmmsg, "sends datagrams, to any address"),
  RN_SYS_CALL(epoll_pwait, "which sockets have datagrams"),
  RN_SYS_CALL(getsockopt, "datagrams that the kernel lost; how full a socket is"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFFLAGS, "whether port.interface is up"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFINDEX, "whether it is still the same"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFNAME, "its new name, if it was renamed"),
};

const struct rn_port_driver rn_port_udp = {
  .flows_stay = true, /* SO_REUSEPORT */
  .sends_are_dear = true,
  .probe = probe,
  .open = open_port,
  .missed = missed,
  .state = state,
  .close = close_port,
  .calls = RN_SYS_CALLS(calls),
};
