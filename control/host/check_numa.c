/* control/host/check_numa.c: on a machine with several processors, a card is connected to one of
 * them. An lcore on another processor waits longer for each frame. */
#include "control/host/check.h"

#include <inttypes.h>

static bool applies(const struct rn_host *h) { return h->card.numa_node >= 0; }

static void check(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_config_lcores *l = &h->cfg->lcores;
  const int64_t node = h->card.numa_node;
  uint32_t near = 0;
  while (near < l->cores_count &&
         rn_host_has(h, "/sys/devices/system/node/node%" PRId64 "/cpu%u", node, l->cores[near]))
    near++;
  if (near > 0 && near == l->cores_count) {
    rn_found(f, RN_CHECK_FINE, "the card and the lcores are on NUMA node %" PRId64, node);
    return;
  }
  if (l->cores_count == 0)
    rn_found(f, RN_CHECK_NOTE, "the lcores are not pinned; the card is on NUMA node %" PRId64,
             node);
  else
    rn_found(f, RN_CHECK_SLOW, "core %u is not on NUMA node %" PRId64 ", where the card is",
             l->cores[near], node);
  rn_wanted(f, "lcores.cores from %s",
            rn_host_read(h, "/sys/devices/system/node/node%" PRId64 "/cpulist", node).text);
}

const struct rn_check rn_check_numa = {
  .applies = applies,
  .check = check,
};
