/* bench/cluster/world.h: a simulated cluster under observation: what each node thinks of the
 * others, since when, and what that costs. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "cost.h"
#include "harness/swarm.h"
#include "meters.h"
#include "util/rng.h"

#define DIRECTOR 0u /* the node that shows how long a dead node is still chosen */

/* A subject: a node that was killed or has changed its tags, and the nodes that know of this.
 * at_ns: when it happened. The other times are in ns since then; UINT64_MAX: not yet. */
struct subject {
  uint32_t node;
  bool tags;
  uint64_t at_ns, first_ns, director_ns, all_ns;
  uint32_t knows, wanted; /* nodes that know; nodes that have to */
  uint8_t *known;         /* by node */
};

/* Wrong verdicts: a running node was taken for Suspect or Failed. Index 1: verdicts on impaired
 * nodes, 0: on healthy nodes. */
struct wrong {
  uint64_t suspected[2]; /* by a node's own judgement, not by hearsay */
  /* Times that a running node became Failed in any view. The same node counts again only after no
   * view has it as Failed. */
  uint64_t failed[2];
  uint64_t failed_events[2]; /* the same, counted for each node that judged so */
};

struct world {
  struct swarm *swarm;
  struct swarm_config cfg;
  struct cost *cost;
  struct meters meters;
  struct rn_rng rng;
  bool *impaired;        /* by node: slow, stalled, cut off, or with a clock that jumps */
  uint32_t *failed_with; /* by node: how many have it as Failed though it runs */
  uint64_t *judged;      /* by node: its own suspicions counted so far */
  struct wrong wrong;
  struct subject *subjects;
  uint32_t subject_count;
  int32_t *subject_of; /* by node; -1: none */
};

/* Makes a cluster whose nodes all run and know each other. If `empty`, no node is started. */
struct world *world_new(const struct swarm_config *cfg, bool empty);
void world_free(struct world *w);

/* Runs the simulation for ns. */
void world_run(struct world *w, uint64_t ns);
/* Starts a stopped node. Its seeds are the nodes 0, 1 and, if there are more than 2, nodes / 2. */
void world_start(struct world *w, uint32_t i);
/* True if every running node has i as Alive, with i's own incarnation. */
bool world_knows(const struct world *w, uint32_t i);
/* True if every running node has exactly the running nodes as Alive, with their own incarnations,
 * and no suspect. Compares the sums of the tables: all pairs would take minutes. */
bool world_settled(const struct world *w);

/* Makes these nodes the subjects, in place of the earlier subjects. */
void world_subjects(struct world *w, const uint32_t *nodes, uint32_t count, bool tags);
/* Runs until all nodes know of all subjects, at most for limit_ns. */
void world_until_known(struct world *w, uint64_t limit_ns);
/* A random node that runs, is healthy, and is not the director. */
uint32_t world_pick(struct world *w);
