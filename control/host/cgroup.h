/* control/host/cgroup.h: the limits of a container or a systemd unit, in both versions of control
 * groups. Only the node knows its own group. Any other process gets the limits of the topmost group
 * that it sees, which in a container are the container's. */
#pragma once
#include "control/host/host.h"

/* The cores that may be used, as a list such as "0-3,8". "": not known. */
struct rn_word rn_cgroup_cores(const struct rn_host *h);

/* The lowest limit of memory, in MiB. -1: there is none. */
int64_t rn_cgroup_memory_mb(const struct rn_host *h);

/* Whether a list of the kernel, such as "0-3,8", has this core. */
bool rn_host_list_has(const char *list, uint32_t core);
