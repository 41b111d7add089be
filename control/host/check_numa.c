/* control/host/check_numa.c: on a machine with several processors, a card is connected to one of
 * them. An lcore on another processor waits longer for each frame. */
#include "control/host/check.h"

#include <inttypes.h>

#include "config/table.h"
#include "control/host/cores.h"

static bool applies(const struct rn_host *h) { return h->card.numa_node >= 0; }

static void check(const struct rn_host *h, struct rn_finding *f) {
  const int64_t node = h->card.numa_node;
  int32_t cores[RN_CONFIG_LCORES_MAX];
  uint32_t near = 0;
  (void)rn_cores_choose(h, cores);
  while (near < RN_CONFIG_LCORES_MAX && rn_cores_node(h, cores[near]) == node)
    near++;
  if (near > 0 && (near == RN_CONFIG_LCORES_MAX || cores[near] < 0)) {
    rn_found(f, RN_CHECK_FINE, "the card and the lcores are on NUMA node %" PRId64, node);
    return;
  }
  if (cores[0] < 0)
    rn_found(f, RN_CHECK_NOTE, "the lcores are not pinned; the card is on NUMA node %" PRId64,
             node);
  else
    rn_found(f, RN_CHECK_SLOW, "core %d is not on NUMA node %" PRId64 ", where the card is",
             cores[near], node);
  rn_wanted(f, "%s from %s",
            rn_config_cores_are_auto(&h->cfg->lcores) ? "a cpuset with enough cores"
                                                      : "lcores.cores",
            rn_host_read(h, "/sys/devices/system/node/node%" PRId64 "/cpulist", node).text);
}

const struct rn_check rn_check_numa = {
  .applies = applies,
  .check = check,
};
