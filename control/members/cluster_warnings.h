/* control/members/cluster_warnings.h: lines of the log about other nodes that are set up
 * wrongly. */
#pragma once
#include "cluster/cluster.h"
#include "sys/log.h"

/* All zeros at first. */
struct rn_cluster_warnings {
  struct rn_log_limit twin_limit, foreign_limit, unmet_limit, full_limit;
  uint64_t twins_said, foreign_said; /* the cluster's counters at the last warning */
};

/* Call it once a second. Warns of a node with our id, of nodes of another cluster, and of a node
 * that cannot be reached at the address that it advertises. */
void rn_cluster_warn(struct rn_cluster_warnings *w, const struct rn_cluster *c, uint64_t now_ns);
