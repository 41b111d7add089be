/* control/host/pages.h: predicts which huge pages the data plane gets. It follows the rule of
 * dataplane/port/eal.c: each lcore's part of the packet memory comes from its own NUMA node, and
 * what is missing there from any other.
 *
 * A container with its own cgroup namespace cannot see the limits of its parents. A login session
 * has other limits than the node's unit, so there the machine's limits count. */
#pragma once
#include "control/host/cgroup.h"
#include "control/host/cores.h"

#define RN_PAGES_SIZES 4

struct rn_pages_size {
  int64_t mb;
  const char *in_cgroup, *in_kubernetes, *name;
};
extern const struct rn_pages_size rn_pages_sizes[RN_PAGES_SIZES]; /* the smallest first: 2 MiB */

/* The memory wanted of one NUMA node. */
struct rn_pages_part {
  int node; /* -1: any */
  int64_t wanted_mb, taken_mb;
};

struct rn_pages {
  int64_t usable_mb; /* free, and within the control group's limits and cpuset.mems */
  int64_t taken_mb;  /* of these; whole pages, so it may be far more than the packet memory */
  struct rn_cgroup_room room[RN_PAGES_SIZES];
  struct rn_word confined_to; /* cpuset.mems, if that leaves a NUMA node out */
  int excluded_node;          /* one that has an lcore but is not in cpuset.mems; -1: none */
  bool pinned;                /* else the only part is for the card's NUMA node */
  uint32_t part_count;
  struct rn_pages_part parts[RN_CONFIG_LCORES_MAX];
};

/* The packet memory. If memory.packet_memory is auto, also what the card's driver takes. */
uint32_t rn_pages_need_mb(const struct rn_host *h);

/* True: the card's driver needs adjacent physical memory, which pages of 2 MiB may lack. */
bool rn_pages_may_be_too_small(const struct rn_host *h);

void rn_pages_find(const struct rn_host *h, struct rn_pages *out);

/* The directory for the pages of a NUMA node; -1: of the machine. */
struct rn_word rn_pages_pool(int node);
/* Pages of rn_pages_sizes[size] there. what: "nr", "free" or "resv". */
int64_t rn_pages_count(const struct rn_host *h, int node, size_t size, const char *what);
