/* bench/cluster/control_load_region.h: maps the memory that control shares with a data plane of one
 * lcore. This code cannot be in control_load_plane.c, its user. That file is compiled with a
 * smaller RN_TAGS_BYTES, so its struct rn_config does not match the shared memory. */
#pragma once
#include "ring/ring.h"
#include "topo/stats.h"

struct load_region {
  struct rn_ring_tx tx;
  struct rn_ring_rx rx;
  struct rn_stats_page *page;
  int control_bell_fd, bell_fd; /* doorbells: control's, the lcore's */
};

/* Maps the region and finds the doorbells among the inherited descriptors. RN_OK, or RN_ERR_INVAL
 * with a line in the log. */
int load_region_attach(struct load_region *out);
