/* bench/cluster/meters.h: the CPU time that membership takes in rpcnet-control, measured on the
 * first METERED nodes of a simulation. Two of them are seeds. Their tables are those of a real
 * node, and the other nodes push them out of the caches.
 *
 * Included: all of cluster/cluster.h, and the page faults of a new table. For a director also the
 * workers of one route, chosen anew each second in which a member changed.
 * Not included: the event loop, the rings to the lcores, the lists for clients, log lines and
 * cluster.state_file. QUIC runs in the data plane. */
#pragma once
#include "cluster/registry.h"
#include "harness/swarm.h"

#define METERED 8u

struct meter {
  struct rn_registry *registry;
  bool changed;                  /* a member has, since the last refresh */
  uint64_t cleared_ns, route_ns; /* swarm_cpu_ns at meters_clear; for the route since then */
};

struct meters {
  struct meter of[METERED];
  uint32_t count;
  uint64_t since_ns;
};

/* Percent of one core, each of the busiest metered node. seconds 0: nothing was measured. */
struct meters_reading {
  double seconds, member_percent, director_percent;
};

void meters_init(struct meters *m, uint32_t nodes);
void meters_fini(struct meters *m);
/* Call it once in each simulated second. */
void meters_second(struct meters *m, const struct swarm *s);
void meters_clear(struct meters *m, const struct swarm *s);
/* Since meters_clear. */
struct meters_reading meters_read(const struct meters *m, const struct swarm *s);
