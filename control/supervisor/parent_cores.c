/* control/supervisor/parent_cores.c: keeps the lcores and the node's other processes on different
 * cores. */
#include <sched.h>
#include <string.h>

#include "config/table.h"
#include "control/host/cores.h"
#include "control/supervisor/parent.h"
#include "sys/cpuset.h"
#include "sys/log.h"

void rn_parent_leave_cores(const struct rn_parent *p) {
  const int32_t *cores = p->port.cores;
  cpu_set_t others;
  if (cores[0] < 0 || sched_getaffinity(0, sizeof(others), &others) != 0)
    return;
  if (rn_config_cores_are_auto(&p->cfg.lcores))
    rn_info("lcores.cores: auto takes core(s) %s", rn_cores_text(cores).text);
  for (uint32_t i = 0; i < p->cfg.lcores.count; i++)
    CPU_CLR((size_t)cores[i], &others);
  if (CPU_COUNT(&others) == 0)
    return;
  (void)sched_setaffinity(0, sizeof(others), &others);
  /* Moving a process of another user needs CAP_SYS_NICE. Without it, its next start moves it. */
  if (rn_child_running(&p->control))
    (void)sched_setaffinity(p->control.pid, sizeof(others), &others);
}

/* Undoes rn_parent_leave_cores, because a choice begins at our affinity. Takes the whole cpuset
 * only if too little is left of the cores that the node began with. */
static void return_to_cores(const struct rn_parent *p, const struct rn_host *h,
                            const cpu_set_t *cpuset) {
  struct rn_cores c;
  rn_cores_find(h, &c);
  for (uint32_t i = 0; i < p->cfg.lcores.count; i++) {
    const size_t core = (size_t)p->port.cores[i];
    if (CPU_ISSET(core, cpuset) && !CPU_ISSET(core, &c.usable)) {
      CPU_SET(core, &c.affinity);
      CPU_SET(core, &c.usable);
    }
  }
  const bool enough = CPU_COUNT(&c.usable) > (int)p->cfg.lcores.count;
  (void)sched_setaffinity(0, sizeof(*cpuset), enough ? &c.affinity : cpuset);
}

void rn_parent_follow_cpuset(struct rn_parent *p) {
  const struct rn_host h = { .root = "", .ops = &rn_host_linux, .cfg = &p->cfg, .is_node = true };
  int32_t next[RN_CONFIG_LCORES_MAX];
  cpu_set_t cpuset;
  uint32_t kept = 0;
  if (!rn_config_cores_are_auto(&p->cfg.lcores) || !rn_sys_cpuset(&cpuset))
    return;
  while (kept < p->cfg.lcores.count && CPU_ISSET((size_t)p->port.cores[kept], &cpuset))
    kept++;
  if (kept == p->cfg.lcores.count)
    return;
  return_to_cores(p, &h, &cpuset);
  if (!rn_cores_choose(&h, next)) {
    rn_error("lcores.cores is auto, but the cpuset has shrunk to %d core(s) for %u lcores",
             CPU_COUNT(&cpuset), p->cfg.lcores.count);
    return;
  }
  memcpy(p->port.cores, next, sizeof(next));
  rn_parent_leave_cores(p);
}
