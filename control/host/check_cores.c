/* control/host/check_cores.c: the cores that the lcores are pinned to. */
#include "control/host/check.h"

#include "control/host/cgroup.h"

#define CORES "/sys/devices/system/cpu/"

static bool applies(const struct rn_host *h) {
  return h->cfg->lcores.cores_count > 0 && rn_host_has(h, CORES "online");
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_config_lcores *l = &h->cfg->lcores;
  rn_found(f, RN_CHECK_FINE, "all of lcores.cores are there");
  for (uint32_t i = 0; i < l->cores_count; i++) {
    if (rn_host_has(h, CORES "cpu%u/topology/core_id", l->cores[i])) /* not while it is offline */
      continue;
    rn_found(f, RN_CHECK_BROKEN, "there is no core %u", l->cores[i]);
    rn_wanted(f, "lcores.cores from %s", rn_host_read(h, CORES "online").text);
    return;
  }
  /* Not the affinity of this process: an lcore may be pinned to an isolated core outside of it. */
  const struct rn_word cpuset = rn_cgroup_cores(h);
  for (uint32_t i = 0; cpuset.text[0] != '\0' && i < l->cores_count; i++) {
    if (rn_host_list_has(cpuset.text, l->cores[i]))
      continue;
    rn_found(f, RN_CHECK_BROKEN, "core %u is outside the cpuset of this container or unit, %s",
             l->cores[i], cpuset.text);
    rn_wanted(f,
              "lcores.cores from %s, or none; or a cpuset with core %u (docker run "
              "--cpuset-cpus, AllowedCPUs)",
              cpuset.text, l->cores[i]);
    return;
  }
}

const struct rn_check rn_check_cores = {
  .applies = applies,
  .check = check,
  .of_all_cards = true,
};
