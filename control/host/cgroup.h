/* control/host/cgroup.h: the limits of a container or a systemd unit, in both versions of control
 * groups. They are those of this process. An operator's login session says nothing about the node's
 * unit, so it gets the limits of the topmost group. */
#pragma once
#include "control/host/host.h"

/* The cpuset's cores. False: they are not known, as under `ip netns exec`, which hides the files of
 * control groups. */
bool rn_cgroup_cores(const struct rn_host *h, cpu_set_t *out);

/* A list of /proc/self/status: "Cpus_allowed_list:" or "Mems_allowed_list:". Empty: not known. */
cpu_set_t rn_cgroup_allowed(const struct rn_host *h, const char *key);

/* The lowest limit of memory, in MiB. -1: there is none. */
int64_t rn_cgroup_memory_mb(const struct rn_host *h);

/* The lowest quota of processor time, in thousandths of a core. INT64_MAX: there is none. */
int64_t rn_cgroup_millicores(const struct rn_host *h);

struct rn_cgroup_room {
  int64_t left_mb; /* more than any machine has, if there is no limit */
  int64_t used_mb; /* of the limit that leaves least */
};
/* The room for huge pages of one size, such as "2MB". */
struct rn_cgroup_room rn_cgroup_huge_pages(const struct rn_host *h, const char *size);

/* Whether a list of the kernel, such as "0-3,8", has this core. */
bool rn_host_list_has(const char *list, uint32_t core);

/* Reads such a list, of any length, from the first line that begins with key. The path has the root
 * in front. Empty: there is none. */
cpu_set_t rn_host_list(const char *key, const char *path);
