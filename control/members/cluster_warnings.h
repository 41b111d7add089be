/* control/members/cluster_warnings.h: lines of the log about other nodes: their events, and
 * signs that they are set up wrongly. */
#pragma once
#include "cluster/cluster.h"
#include "config/config.h"
#include "sys/log.h"

/* All zeros at first. */
struct rn_cluster_warnings {
  struct rn_log_limit twin_limit, foreign_limit, unmet_limit, unreached_limit, full_limit;
  uint64_t twins_said, foreign_said; /* the cluster's counters at the last warning */
  uint64_t alone_ns; /* since when this node knows no other member; 0: it knows some */
  struct rn_log_limit alone_limit, event_limit;
};

/* Call it once a second. Warns of a node with our id, of nodes of another cluster, and of a node
 * that cannot be reached at the address that it advertises. */
void rn_cluster_warn(struct rn_cluster_warnings *w, const struct rn_cluster *c, uint64_t now_ns);

/* Warns when no seed answers. Otherwise the node would look like a healthy cluster of one. alone:
 * it has not left, and knows no other member that is alive. */
void rn_cluster_warn_of_silence(struct rn_cluster_warnings *w, const struct rn_cluster *c,
                                const struct rn_config_cluster *cfg, bool alone, uint64_t now_ns);

/* Other members cause the events, so the rate of these lines is limited. */
void rn_cluster_log_event(struct rn_cluster_warnings *w, enum rn_cluster_event_type type,
                          const struct rn_member *member, const struct rn_partition *p,
                          uint64_t now_ns);
