/* control/supervisor/port_attach.c */
#include "control/supervisor/port_attach.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "control/host/check.h"
#include "control/host/cores.h"
#include "control/supervisor/udp_guard.h"
#include "control/supervisor/predecessor.h"
#include "sys/linux.h"
#include "sys/log.h"
#include "util/err.h"

void rn_port_attach_init(struct rn_port_attach *a) {
  *a = (struct rn_port_attach){ .udp_ports = 1 };
  memset(a->guard_fds, -1, sizeof(a->guard_fds));
  memset(a->cores, -1, sizeof(a->cores));
}

/* Takes a near port, or from RN_NEAR_PORTS_MAX on a far one. All lcores share the first port; a
 * further one belongs to one lcore. */
static int bind_port(struct rn_port_attach *a, const struct rn_config *cfg, uint32_t i, char *why,
                     size_t why_bytes) {
  const uint16_t udp_port =
      (uint16_t)(i < RN_NEAR_PORTS_MAX ? cfg->port.listen_port + i
                                       : a->far_ports.first + i - RN_NEAR_PORTS_MAX);
  if (cfg->port.driver == RN_CONFIG_DRIVER_udp)
    return rn_udp_sockets_add(&a->sockets, &cfg->port, udp_port, i == 0 ? cfg->lcores.count : 1,
                              why, why_bytes);
  return rn_udp_guard_open(a->grant.interface, udp_port, a->guard_fds[i], why, why_bytes);
}

/* Returns how many of a->far_ports are free in a row. Unless that is all, it keeps none. */
static uint32_t bind_far_ports(struct rn_port_attach *a, const struct rn_config *cfg) {
  const uint32_t sockets = a->sockets.count;
  char why[256];
  uint32_t n = 0;
  while (n < a->far_ports.count &&
         bind_port(a, cfg, RN_NEAR_PORTS_MAX + n, why, sizeof(why)) == RN_OK)
    n++;
  if (n == a->far_ports.count)
    return n;
  for (uint32_t i = 0; i < n; i++)
    rn_udp_guard_close(a->guard_fds[RN_NEAR_PORTS_MAX + i]);
  rn_udp_sockets_close(&a->sockets, sockets);
  return n;
}

/* A data plane is started with two copies of each descriptor, and applications need room too. */
static bool has_descriptors_for(const struct rn_port_attach *a, uint32_t ports) {
  struct rlimit l;
  return getrlimit(RLIMIT_NOFILE, &l) == 0 &&
         l.rlim_cur >= 2048 + (rlim_t)2 * ports * MAX(a->sockets.addrs, 1);
}

/* Chooses the first free range. binds false: the kernel does not see these ports. */
static void take_far_ports(struct rn_port_attach *a, const struct rn_config *cfg, bool binds) {
  const uint32_t count = cfg->port.dial_ports - rn_near_ports(cfg->port.dial_ports);
  const uint32_t near = cfg->port.listen_port;
  if (count == 0)
    return;
  const bool may = !binds || has_descriptors_for(a, count);
  for (uint32_t first = RN_FAR_PORTS_FROM; may && first + count <= UINT16_MAX + 1; first++) {
    if (near < first + count && first < near + RN_NEAR_PORTS_MAX)
      continue;
    a->far_ports = (struct rn_port_range){ (uint16_t)first, (uint16_t)count };
    const uint32_t free = binds ? bind_far_ports(a, cfg) : count;
    if (free == count)
      return;
    first += free;
  }
  a->far_ports.count = 0;
  rn_warn("port.dial_ports: %s for %u more UDP ports from %u on, so calls may not reach all lcores "
          "of the other side",
          may ? "there is no free range" : "ulimit -n is too low", count, RN_FAR_PORTS_FROM);
}

/* The first port is required. Of the others, the node uses those that are free. */
static int bind_ports(struct rn_port_attach *a, const struct rn_config *cfg) {
  char why[256];
  uint32_t pauses = 0;
  for (uint32_t i = 0; i < rn_near_ports(cfg->port.dial_ports); i++) {
    int err = bind_port(a, cfg, i, why, sizeof(why));
    while (i == 0 && err != RN_OK && err != RN_ERR_NOENT && rn_await_predecessor(&pauses))
      err = bind_port(a, cfg, i, why, sizeof(why));
    if (err == RN_OK)
      continue;
    if (i == 0) {
      rn_error("port: %s", why);
      return err == RN_ERR_NOENT ? RN_ERR_SYS : RN_ERR_CONFIG; /* an address may still appear */
    }
    a->udp_ports &= ~(UINT64_C(1) << i);
    rn_warn("%s: workers are not dialled from there", why);
  }
  return RN_OK;
}

/* A driver's word that it can do zero copy is not enough: several corrupted memory or reset their
 * card with it. */
static bool wants_zero_copy(const struct rn_config_port *port, const struct rn_card *card) {
  return port->xdp == RN_CONFIG_XDP_ZERO_COPY ||
         (port->xdp == RN_CONFIG_XDP_AUTO && strcmp(card->driver, "mlx5_core") == 0);
}

/* On a veth, the XDP program would make the kernel cut joined frames. False: the kernel lacks what
 * the socket filter needs, and nothing is attached. */
static bool attach_for_socket(struct rn_port_attach *a, const struct rn_config_port *port) {
  char why[256] = "it is older than 6.2";
  if (rn_sys_joins_datagrams() &&
      rn_bpf_load_for_socket((uint16_t)port->listen_port, a->udp_ports, a->far_ports,
                             port->mode == RN_CONFIG_MODE_OWNED, &a->bpf, why,
                             sizeof(why)) == RN_OK &&
      rn_bpf_attach(&a->bpf, port->interface, RN_BPF_NATIVE, why, sizeof(why)) == RN_OK)
    return true;
  rn_debug("port: no socket filter on this kernel: %s", why);
  rn_bpf_release(&a->bpf);
  return false;
}

/* A bond passes a native program to its members. Their drivers may reset the link for it, and their
 * frames would not reach the AF_XDP sockets. */
static unsigned int xdp_modes(const struct rn_config_port *port, const struct rn_card *card) {
  if (port->xdp == RN_CONFIG_XDP_AUTO)
    return card->xdp_goes_down ? RN_BPF_GENERIC : RN_BPF_NATIVE | RN_BPF_GENERIC;
  return port->xdp == RN_CONFIG_XDP_GENERIC ? RN_BPF_GENERIC : RN_BPF_NATIVE;
}

/* af_packet works without the program, unless port.bpf requires it. */
static int attach_bpf(struct rn_port_attach *a, const struct rn_config_port *port,
                      const struct rn_card *card) {
  const unsigned int modes = xdp_modes(port, card);
  char why[256];
  int err = RN_OK;
  if (port->driver != RN_CONFIG_DRIVER_af_packet || !card->is_veth || !attach_for_socket(a, port)) {
    err = rn_bpf_load((uint16_t)port->listen_port, a->udp_ports, a->far_ports, &a->bpf, why,
                      sizeof(why));
    if (err == RN_OK)
      err = rn_bpf_attach(&a->bpf, port->interface, modes, why, sizeof(why));
  }
  if (err != RN_OK &&
      (port->bpf == RN_CONFIG_BPF_REQUIRED || port->driver == RN_CONFIG_DRIVER_af_xdp)) {
    rn_error("port: %s%s", why,
             err == RN_ERR_SYS && modes == RN_BPF_NATIVE ? "; try port.xdp: auto" : "");
    return RN_ERR_CONFIG;
  }
  if (err != RN_OK) {
    rn_bpf_release(&a->bpf);
    rn_warn("port: %s: the lcores drop floods themselves, and a kernel before 6.2 loses large "
            "sends from the other end of a veth",
            why);
    return RN_OK;
  }
  if (a->bpf.mode == RN_BPF_GENERIC && modes != RN_BPF_GENERIC)
    rn_warn(
        "port: the driver of %s refuses the XDP program, so the kernel runs it, which is slower; "
        "rpcnetctl port check says why",
        port->interface);
  a->grant.has_xdp = true;
  a->grant.zero_copy = a->bpf.mode == RN_BPF_NATIVE && wants_zero_copy(port, card);
  a->grant.page_fd = a->bpf.page_fd;
  a->grant.sockets_fd = a->bpf.sockets_fd;
  a->grant.has_filter = a->bpf.for_socket;
  a->grant.filter_fd = a->bpf.filter_fd;
  return RN_OK;
}

/* False: a card has gone since the checks. */
static bool grant_members(struct rn_port_grant *g, const struct rn_config *cfg) {
  static_assert(RN_GRANT_MEMBERS_MAX == RN_CONFIG_MEMBERS_MAX, "one for each of port.members");
  struct rn_host h = { .root = "", .ops = &rn_host_linux, .cfg = cfg };
  for (; h.member < cfg->port.members_count; h.member++) {
    struct rn_grant_member *m = &g->members[g->member_count++];
    rn_card_find(&h);
    if (h.card.kind == RN_CARD_MISSING) {
      rn_error("port: %s", h.card.missing);
      return false;
    }
    memcpy(m->pci, h.card.pci, sizeof(m->pci));
    memcpy(m->interface, h.card.interface, sizeof(m->interface));
    g->no_iommu |= h.card.kind == RN_CARD_VFIO && h.card.no_iommu;
  }
  return true;
}

int rn_port_attach(struct rn_port_attach *a, const struct rn_config *cfg) {
  const struct rn_config_port *port = &cfg->port;
  struct rn_card card;
  const struct rn_host host = { .root = "", .ops = &rn_host_linux, .cfg = cfg, .is_node = true };
  int err = rn_host_allows(cfg, &card);
  if (err == RN_OK && !rn_cores_choose(&host, a->cores)) {
    rn_error("lcores.cores is auto, but the cpuset has shrunk since the checks");
    err = RN_ERR_SYS;
  }
  if (port->members_count == 0) {
    memcpy(a->grant.pci, card.pci, sizeof(card.pci));
    memcpy(a->grant.interface, card.interface, sizeof(card.interface));
    a->ifindex = if_nametoindex(card.interface);
    a->grant.no_iommu = card.kind == RN_CARD_VFIO && card.no_iommu;
  } else if (err == RN_OK && !grant_members(&a->grant, cfg)) {
    err = RN_ERR_SYS;
  }
  a->udp_ports = port->dial_ports > 1 ? UINT64_MAX >> (64 - rn_near_ports(port->dial_ports)) : 1;
  const bool binds = port->mode == RN_CONFIG_MODE_SHARED &&
                     (card.interface[0] != '\0' || card.kind == RN_CARD_SOCKETS);
  if (err == RN_OK && binds)
    err = bind_ports(a, cfg);
  if (err == RN_OK)
    take_far_ports(a, cfg, binds);
  if (err == RN_OK && card.kind == RN_CARD_INTERFACE && port->bpf != RN_CONFIG_BPF_OFF)
    err = attach_bpf(a, port, &card);
  if (err != RN_OK)
    rn_port_attach_release(a);
  return err;
}

static void unbind_ports(struct rn_port_attach *a) {
  for (uint32_t i = 0; i < RN_PORT_GUARDS_MAX; i++)
    rn_udp_guard_close(a->guard_fds[i]);
  rn_udp_sockets_close(&a->sockets, 0);
}

void rn_port_attach_follow(struct rn_port_attach *a, const struct rn_config *cfg) {
  const unsigned int ifindex = if_nametoindex(a->grant.interface);
  char why[256];
  if (ifindex == 0 || ifindex == a->ifindex)
    return;
  rn_info("port: %s was made anew", a->grant.interface);
  unbind_ports(a);
  if (cfg->port.mode == RN_CONFIG_MODE_SHARED && bind_ports(a, cfg) != RN_OK)
    return;
  if (cfg->port.mode == RN_CONFIG_MODE_SHARED && bind_far_ports(a, cfg) != a->far_ports.count) {
    rn_error("port: a UDP port from %u on is taken by another program now", a->far_ports.first);
    return;
  }
  if (a->grant.has_xdp && rn_bpf_attach(&a->bpf, a->grant.interface, a->bpf.mode | RN_BPF_GENERIC,
                                        why, sizeof(why)) != RN_OK)
    rn_error("port: %s", why);
  else
    a->ifindex = ifindex;
}

void rn_port_attach_release(struct rn_port_attach *a) {
  rn_bpf_release(&a->bpf);
  unbind_ports(a);
  rn_port_attach_init(a);
}
