/* dataplane/net/route.h: cache of the kernel's routing decisions, one for each path. Rules and
 * routes with several next hops may look at both addresses and both ports, so all four are the key.
 *
 * The cache has a fixed size, in sets of four entries. Clients cannot push out the entries of peers
 * that this node dials, nor those in use. One lcore owns each cache; time is an argument. */
#pragma once
#include "dataplane/net/net.h"

enum rn_route_verdict {
  RN_ROUTE_FOUND,
  RN_ROUTE_NONE,      /* the kernel has no route */
  RN_ROUTE_ELSEWHERE, /* only over another interface */
  RN_ROUTE_NO_SOURCE, /* the port has no address to send from */
  RN_ROUTE_WRAPPED,   /* the kernel would put more headers in front, as for MPLS */
  RN_ROUTE_LOCAL,     /* the destination is this machine */
  /* A route or rule of type blackhole, prohibit or unreachable. Not even an answer goes back the
   * way that its question came. */
  RN_ROUTE_FORBIDDEN,
};

struct rn_route {
  struct rn_addr hop;    /* if FOUND: the peer itself or a router, perhaps of the other family */
  struct rn_addr source; /* the address that the kernel would send from; family 0: not said */
  uint32_t elsewhere;    /* index of another interface that the kernel prefers; 0: none */
  enum rn_route_verdict verdict;
};

struct rn_route_entry {
  /* All that a datagram needs, in one cache line. */
  _Alignas(
      64) struct rn_path path; /* local.family 0: the entry of a dial, which finds the source */
  uint64_t good_ns;            /* mac may be used until then */
  uint8_t mac[6];
  bool dialled;
  bool explained; /* the log has what is wrong with the route */

  struct rn_route route;
  uint64_t used_ns;
  uint64_t ask_ns;     /* from then on the kernel is asked again; 0: it was never asked */
  uint64_t waiting_ns; /* since when the MAC address of the hop is not known; 0: it is */
  uint64_t generation; /* of the kernel's tables, when it was asked */
};

/* As rn_path_eq, which compiles to a call of memcmp. */
static inline bool rn_route_same_path(const struct rn_path *a, const struct rn_path *b) {
  return a->remote.port == b->remote.port && rn_addr_same_ip(&a->remote, &b->remote) &&
         a->local.port == b->local.port && rn_addr_same_ip(&a->local, &b->local);
}

#define RN_ROUTE_WAYS 4u

struct rn_route_cache {
  struct rn_route_entry *entries;
  uint64_t seed;
  uint32_t set_mask;
};

/* entries[capacity] stay the caller's; capacity: a power of two, 4 or more. seed: random, so that
 * peers cannot choose paths that share a set. */
void rn_route_cache_init(struct rn_route_cache *c, struct rn_route_entry *entries,
                         uint32_t capacity, uint64_t seed);

/* NULL: the path has no entry. */
struct rn_route_entry *rn_route_cache_find(const struct rn_route_cache *c,
                                           const struct rn_path *path);

/* The entry that a new path may have, with its old contents. NULL: all are needed; never if
 * dialled. */
struct rn_route_entry *rn_route_cache_room(const struct rn_route_cache *c, uint64_t now_ns,
                                           const struct rn_path *path, bool dialled);
