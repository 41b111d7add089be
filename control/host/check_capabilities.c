/* control/host/check_capabilities.c: what rpcnetd needs to open the port and to run its
 * processes. debian/rpcnet.service and its drop-ins grant no more than this. */
#include "control/host/check.h"

#include <linux/capability.h>
#include <string.h>

#define BIT(capability) (UINT64_C(1) << (capability))
#define NAMES_BYTES     256u

static uint64_t for_driver(const struct rn_host *h) {
  const bool shared = h->cfg->port.mode == RN_CONFIG_MODE_SHARED;
  switch (h->card.kind) {
  case RN_CARD_INTERFACE:
    return BIT(CAP_NET_RAW) | (rn_check_is_xdp(h) ? BIT(CAP_NET_ADMIN) | BIT(CAP_BPF) : 0);
  case RN_CARD_MLX5:
    return BIT(CAP_NET_RAW);
  case RN_CARD_TAP:
    return BIT(CAP_NET_ADMIN) | (shared ? BIT(CAP_NET_RAW) : 0);
  case RN_CARD_VFIO: /* without an IOMMU, DPDK has to read physical addresses */
    return h->card.no_iommu ? BIT(CAP_SYS_RAWIO) | BIT(CAP_SYS_ADMIN) : 0;
  default:
    return 0;
  }
}

/* In mode shared, rpcnetd binds the node's UDP port. */
static uint64_t for_udp_port(const struct rn_host *h) {
  const bool binds = h->card.kind == RN_CARD_SOCKETS ||
                     (h->cfg->port.mode == RN_CONFIG_MODE_SHARED && h->card.interface[0] != '\0');
  const int64_t first_free = rn_host_number(h, "/proc/sys/net/ipv4/ip_unprivileged_port_start");
  return binds && h->cfg->port.listen_port < first_free ? BIT(CAP_NET_BIND_SERVICE) : 0;
}

/* Only root gives the processes other users. Without CAP_KILL it could not end one that hangs. */
static uint64_t for_users(const struct rn_host *h) {
  const struct rn_config_node *n = &h->cfg->node;
  const bool root = rn_host_field(h, "Uid:", "/proc/self/status").text[0] == '0';
  const bool keeps = strcmp(n->control_user, "keep") == 0 && strcmp(n->dataplane_user, "keep") == 0;
  return root && !keeps ? BIT(CAP_SETUID) | BIT(CAP_SETGID) | BIT(CAP_KILL) : 0;
}

static uint64_t needed(const struct rn_host *h) {
  return for_driver(h) | for_udp_port(h) | for_users(h);
}

/* Writes the names of the capabilities in set, each after `before`. Returns out. */
static const char *names_of(uint64_t set, const char *before, char out[NAMES_BYTES]) {
  static const char *const names[] = {
    [CAP_NET_ADMIN] = "NET_ADMIN",
    [CAP_NET_RAW] = "NET_RAW",
    [CAP_SYS_RAWIO] = "SYS_RAWIO",
    [CAP_SYS_ADMIN] = "SYS_ADMIN",
    [CAP_BPF] = "BPF",
    [CAP_KILL] = "KILL",
    [CAP_SETGID] = "SETGID",
    [CAP_SETUID] = "SETUID",
    [CAP_NET_BIND_SERVICE] = "NET_BIND_SERVICE",
  };
  out[0] = '\0';
  for (; set != 0; set &= set - 1)
    snprintf(out + strlen(out), NAMES_BYTES - strlen(out), "%s%s%s", out[0] != '\0' ? " " : "",
             before, names[__builtin_ctzll(set)]);
  return out;
}

static bool applies(const struct rn_host *h) { return needed(h) != 0; }

static void check(const struct rn_host *h, struct rn_finding *f) {
  char text[NAMES_BYTES];
  uint64_t missing = 0;
  for (uint64_t left = needed(h); left != 0; left &= left - 1) {
    const int one = __builtin_ctzll(left);
    if (!rn_host_may(h, one) && !(one == CAP_BPF && rn_host_may(h, CAP_SYS_ADMIN)))
      missing |= BIT(one);
  }
  /* DPDK's guide asks for it, to set the link, and the addresses of a virtual function. */
  if (missing == 0 && h->card.kind == RN_CARD_MLX5 && h->cfg->port.mode == RN_CONFIG_MODE_OWNED &&
      !rn_host_may(h, CAP_NET_ADMIN)) {
    rn_found(f, RN_CHECK_NOTE,
             "missing: CAP_NET_ADMIN, so the mlx5 driver cannot set the card's link, or the "
             "address filters of a virtual function");
    rn_wanted(f, "CAP_NET_ADMIN; without it, rpcnetctl port test shows whether frames arrive");
    rn_command(f, "docker run --cap-add NET_ADMIN");
    return;
  }
  if (missing == 0) {
    rn_found(f, RN_CHECK_FINE, "%s%s", names_of(needed(h), "CAP_", text),
             h->is_node ? "" : ", if rpcnetd starts as root");
    return;
  }
  rn_found(f, RN_CHECK_BROKEN, "missing: %s", names_of(missing, "CAP_", text));
  rn_wanted(f, "rpcnetd started as root, with %s%s%s", names_of(needed(h), "CAP_", text),
            (missing & BIT(CAP_BPF)) != 0 ? " (or CAP_SYS_ADMIN for CAP_BPF)" : "",
            (missing & (BIT(CAP_SYS_RAWIO) | BIT(CAP_SYS_ADMIN))) != 0
                ? "; for the unit, the drop-in /usr/share/doc/rpcnet/examples/nic-no-iommu.conf"
                : "");
  rn_command(f, "docker run %s", names_of(missing, "--cap-add ", text));
}

const struct rn_check rn_check_capabilities = {
  .applies = applies,
  .check = check,
  .of_all_cards = true,
  .privileges = "the right to change the node's container or unit",
  .of_process = true,
};
