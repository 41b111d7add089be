/* control/members/seeds.h: the hosts at which this node looks for members: cluster.seeds, and those
 * of rpcnetctl join. Keeps the addresses of their names, and says when a name has to be looked up
 * again. Time is an argument. One thread. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "cluster/cluster.h"
#include "config/config.h"

#define RN_SEEDS_JOINED_MAX 16u

/* Time from one lookup of a name to the next. A node that is alone waits 1 s, 2 s and 4 s at first:
 * when a cluster starts, its name may be a little late. A name that leads to no member may be about
 * to move: it waits for an eighth of the time for which that has been so, and at least LOST_NS. */
#define RN_SEEDS_LOST_NS  UINT64_C(2000000000)
#define RN_SEEDS_ALONE_NS UINT64_C(5000000000)
#define RN_SEEDS_EVERY_NS UINT64_C(60000000000)

struct rn_seed {
  struct rn_target target;
  bool joined;        /* by rpcnetctl join: it stays when the configuration changes */
  bool configured;    /* in cluster.seeds */
  bool failing;       /* the last lookup failed */
  uint32_t lookups;   /* begun so far */
  uint64_t looked_ns; /* when the last one began */
  uint64_t lost_ns;   /* since when no member is alive at any of its addresses; 0: one is */
  uint64_t seen_ns;   /* of the last rn_seeds_look */
  uint32_t addr_count;
  struct rn_addr addrs[RN_CLUSTER_SEEDS_MAX];
};

/* All zeros: no seeds. */
struct rn_seeds {
  uint32_t count;
  struct rn_seed of[RN_CLUSTER_SEEDS_MAX]; /* so each seed has room for one address at least */
};

/* Replaces the seeds of the configuration. A seed that stays keeps its addresses. */
void rn_seeds_configure(struct rn_seeds *s, const struct rn_config_cluster *cfg);

/* Adds a seed. A name that is a seed already is looked up at once. If RN_SEEDS_JOINED_MAX were
 * added, it replaces one that has led to no member for RN_SEEDS_EVERY_NS. RN_OK or RN_ERR_LIMIT. */
int rn_seeds_join(struct rn_seeds *s, const struct rn_target *target);

/* True if a seed is a name. */
bool rn_seeds_have_names(const struct rn_seeds *s);

/* Notes which seeds lead to a member. is_alive: whether one is at this address. */
void rn_seeds_look(struct rn_seeds *s, bool (*is_alive)(void *ctx, const struct rn_addr *addr),
                   void *ctx, uint64_t now_ns);
/* is_alive for a struct rn_cluster. */
static inline bool rn_seeds_is_alive_in(void *cluster, const struct rn_addr *addr) {
  const struct rn_member *m = rn_members_by_addr(rn_cluster_members(cluster), addr);
  return m != NULL && m->state == RN_SWIM_ALIVE;
}

/* Returns the seed whose lookup is most overdue; NULL: none is due. alone: the node knows no other
 * member that is alive. */
struct rn_seed *rn_seeds_due(struct rn_seeds *s, bool alone, uint64_t now_ns);
/* Notes that a lookup of the seed has begun. */
void rn_seed_asked(struct rn_seed *seed, uint64_t now_ns);

/* Takes the result of a lookup: status as in sys/resolve.h, and at most RN_CLUSTER_SEEDS_MAX
 * addresses. A failure that may pass leaves the old addresses. Addresses that no node can have are
 * left out. True: this lookup failed and the one before did not, or the other way round. */
bool rn_seeds_found(struct rn_seeds *s, const struct rn_target *target, int status,
                    const struct rn_addr *addrs, uint32_t count);

/* Writes the addresses to ask for members, each once; returns their number. If there are too many,
 * the seeds take turns, so a name with many addresses does not crowd out the others. */
uint32_t rn_seeds_addrs(const struct rn_seeds *s, struct rn_addr out[RN_CLUSTER_SEEDS_MAX]);
