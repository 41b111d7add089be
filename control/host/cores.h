/* control/host/cores.h: the cores of a machine, and the choice of lcores.cores: auto.
 *
 * auto chooses from the affinity of rpcnetd, so taskset and systemd's CPUAffinity count. A process
 * gets no isolated core unless it asks for one. So if the affinity has none, the isolated cores of
 * the cpuset are candidates too. cores.c ranks the candidates. The choice lasts through reloads and
 * restarts of the data plane, unless the cpuset has lost a chosen core. */
#pragma once
#include "control/host/host.h"

#define RN_HOST_CPUS      "/sys/devices/system/cpu/"
#define RN_HOST_NODE      "/sys/devices/system/node/node"
#define RN_HOST_NODES_MAX 64 /* NUMA nodes with higher numbers count as not known */

struct rn_cores {
  cpu_set_t affinity; /* where the node's processes run unless they are pinned */
  cpu_set_t isolated; /* by the kernel parameters isolcpus and nohz_full */
  cpu_set_t usable;   /* what auto chooses from */
};

void rn_cores_find(const struct rn_host *h, struct rn_cores *out);

/* Writes the core of each lcore of h->cfg, or -1 if it is not pinned. The same machine gives the
 * same choice. False: auto finds fewer cores than lcores, and all are -1. */
bool rn_cores_choose(const struct rn_host *h, int32_t out[RN_CONFIG_LCORES_MAX]);

/* The NUMA node of a core, and that of the port's first card. -1: it is not known, or the machine
 * has only one. */
int rn_cores_node(const struct rn_host *h, int32_t core);
int rn_cores_card_node(const struct rn_host *h);

/* The cores of pinned lcores, as a list such as "2-3". */
struct rn_word rn_cores_text(const int32_t cores[RN_CONFIG_LCORES_MAX]);
