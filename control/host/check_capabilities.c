/* control/host/check_capabilities.c: what the data plane needs to open its port. */
#include "control/host/check.h"

#include <linux/capability.h>
#include <string.h>

#define BIT(capability) (UINT64_C(1) << (capability))

static uint64_t needed(const struct rn_host *h) {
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

/* Writes the names of the capabilities in set, each after `before`. Returns out. */
static const char *names_of(uint64_t set, const char *before, char out[RN_HOST_WORD_BYTES]) {
  static const char *const names[] = {
    [CAP_NET_ADMIN] = "NET_ADMIN", [CAP_NET_RAW] = "NET_RAW", [CAP_SYS_RAWIO] = "SYS_RAWIO",
    [CAP_SYS_ADMIN] = "SYS_ADMIN", [CAP_BPF] = "BPF",
  };
  out[0] = '\0';
  for (; set != 0; set &= set - 1)
    snprintf(out + strlen(out), RN_HOST_WORD_BYTES - strlen(out), "%s%s%s",
             out[0] != '\0' ? " " : "", before, names[__builtin_ctzll(set)]);
  return out;
}

static bool applies(const struct rn_host *h) { return needed(h) != 0; }

static void check(const struct rn_host *h, struct rn_finding *f) {
  char text[RN_HOST_WORD_BYTES];
  uint64_t missing = 0;
  for (uint64_t left = needed(h); left != 0; left &= left - 1) {
    const int one = __builtin_ctzll(left);
    if (!rn_host_may(h, one) && !(one == CAP_BPF && rn_host_may(h, CAP_SYS_ADMIN)))
      missing |= BIT(one);
  }
  if (missing == 0) {
    rn_found(f, RN_CHECK_FINE, "%s%s", names_of(needed(h), "CAP_", text),
             h->is_node ? "" : ", if rpcnetd starts as root");
    return;
  }
  rn_found(f, RN_CHECK_BROKEN, "missing: %s", names_of(missing, "CAP_", text));
  rn_wanted(f, "rpcnetd started as root, with %s%s", names_of(needed(h), "CAP_", text),
            (missing & BIT(CAP_BPF)) != 0 ? " (or CAP_SYS_ADMIN for CAP_BPF)" : "");
  rn_command(f, "docker run %s", names_of(missing, "--cap-add ", text));
}

const struct rn_check rn_check_capabilities = {
  .applies = applies,
  .check = check,
  .privileges = "the right to change the node's container or unit",
  .of_process = true,
};
