/* control/host/check_cores.c: the cores that the lcores are pinned to. */
#include "control/host/check.h"

#include "config/table.h"
#include "control/host/cgroup.h"
#include "control/host/cores.h"
#include "sys/cpuset.h"

#define CORES RN_HOST_CPUS

static bool spins_beyond_quota(const struct rn_host *h) {
  const struct rn_config_lcores *l = &h->cfg->lcores;
  return l->idle == RN_CONFIG_IDLE_SPIN && rn_cgroup_millicores(h) < INT64_C(1000) * l->count;
}

static const char *noun(int count) { return count == 1 ? "core" : "cores"; }

static bool applies(const struct rn_host *h) {
  if (h->cfg->lcores.cores_count == 0)
    return rn_host_read(h, CORES "isolated").text[0] != '\0' || spins_beyond_quota(h);
  return h->is_node || rn_host_has(h, CORES "online");
}

/* The kernel moves no thread to or from an isolated core by itself. */
static void check_unpinned(const struct rn_host *h, struct rn_finding *f) {
  char list[RN_HOST_WORD_BYTES];
  struct rn_cores c;
  cpu_set_t both;
  rn_cores_find(h, &c);
  CPU_AND(&both, &c.affinity, &c.isolated);
  rn_found(f, RN_CHECK_FINE, "the lcores are not pinned");
  if (CPU_COUNT(&both) > 1 && CPU_EQUAL(&both, &c.affinity)) {
    f->verdict = RN_CHECK_SLOW;
    rn_found_more(f, ", so all threads may stay on one of the isolated cores %s",
                  rn_sys_cpuset_text(&both, list, sizeof(list)));
  } else if (CPU_COUNT(&c.isolated) > 0 && h->cfg->lcores.idle == RN_CONFIG_IDLE_SPIN) {
    f->verdict = RN_CHECK_NOTE;
    rn_found_more(f, ", so they do not get the isolated cores %s",
                  rn_sys_cpuset_text(&c.isolated, list, sizeof(list)));
  }
  if (f->verdict != RN_CHECK_FINE)
    rn_wanted(f, "lcores.cores: auto");
}

static void check_auto(const struct rn_host *h, struct rn_finding *f) {
  const uint32_t count = h->cfg->lcores.count;
  int32_t cores[RN_CONFIG_LCORES_MAX];
  char list[RN_HOST_WORD_BYTES];
  struct rn_cores c;
  rn_cores_find(h, &c);
  rn_sys_cpuset_text(&c.usable, list, sizeof(list));
  if (!rn_cores_choose(h, cores))
    rn_found(f, RN_CHECK_BROKEN,
             "%u lcores need a core each, but cpuset and affinity have only %s %s", count,
             noun(CPU_COUNT(&c.usable)), list);
  else if (CPU_COUNT(&c.usable) == (int)count)
    rn_found(f, RN_CHECK_SLOW, "auto takes %s %s, which leaves no core for other processes",
             noun((int)count), list);
  else
    rn_found(f, RN_CHECK_FINE, "auto takes %s %s of the cores %s", noun((int)count),
             rn_cores_text(cores).text, list);
  if (f->verdict != RN_CHECK_FINE)
    rn_wanted(f, "%u cores (docker run --cpuset-cpus, resources.limits.cpu, AllowedCPUs)%s",
              count + 1, count > 1 ? ", or a lower lcores.count" : "");
}

/* Not the affinity of this process: an lcore may be pinned to an isolated core outside of it.
 * Returns the verdict for a core outside of *out. The node may get another cpuset than an
 * operator's shell has. */
static enum rn_verdict find_cpuset(const struct rn_host *h, cpu_set_t *out) {
  if (rn_cgroup_cores(h, out))
    return RN_CHECK_BROKEN;
  return h->ops->cpuset(out) == 0 ? RN_CHECK_NOTE : RN_CHECK_FINE;
}

static void check_listed(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_config_lcores *l = &h->cfg->lcores;
  const struct rn_word online = rn_host_read(h, CORES "online");
  rn_found(f, RN_CHECK_FINE, "all of lcores.cores are there");
  for (uint32_t i = 0; online.text[0] != '\0' && i < l->cores_count; i++) {
    if (rn_host_has(h, CORES "cpu%u/topology/core_id", l->cores[i])) /* not while it is offline */
      continue;
    rn_found(f, RN_CHECK_BROKEN, "there is no core %u", l->cores[i]);
    rn_wanted(f, "lcores.cores from %s", online.text);
    return;
  }
  cpu_set_t cpuset;
  char list[RN_HOST_WORD_BYTES];
  const enum rn_verdict verdict = find_cpuset(h, &cpuset);
  for (uint32_t i = 0; verdict != RN_CHECK_FINE && i < l->cores_count; i++) {
    if (CPU_ISSET(l->cores[i], &cpuset))
      continue;
    rn_found(f, verdict, "core %u is outside the cpuset of this %s, %s", l->cores[i],
             verdict == RN_CHECK_BROKEN ? "container or unit" : "shell",
             rn_sys_cpuset_text(&cpuset, list, sizeof(list)));
    rn_wanted(f,
              "lcores.cores from %s, or the word auto; or a cpuset with core %u (docker run "
              "--cpuset-cpus, AllowedCPUs)",
              list, l->cores[i]);
    return;
  }
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  if (rn_config_cores_are_auto(&h->cfg->lcores))
    check_auto(h, f);
  else if (h->cfg->lcores.cores_count > 0)
    check_listed(h, f);
  else
    check_unpinned(h, f);
  if (f->verdict == RN_CHECK_BROKEN || !spins_beyond_quota(h))
    return;
  f->verdict = RN_CHECK_SLOW;
  rn_found_more(f, "; the lcores spin, and the kernel throttles them at a CPU limit of %g",
                (double)rn_cgroup_millicores(h) / 1000);
  rn_wanted(
      f, "%u cores (docker run --cpus, resources.limits.cpu, CPUQuota), or lcores.idle: adaptive",
      h->cfg->lcores.count + 1);
}

const struct rn_check rn_check_cores = {
  .applies = applies,
  .check = check,
  .of_all_cards = true,
};
