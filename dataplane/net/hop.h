/* dataplane/net/hop.h: chooses the source address of a dial, and the MAC address of each datagram.
 *
 * With a kernel (shared mode), the kernel decides. Its answers are cached (route.h):
 *
 *   path -> cache -- miss, old, or the tables have changed --> ask for the route
 *        -> next hop -> neigh.h -- not known --> ask the kernel, then the link
 *
 * A question is a few system calls, and their rate is limited. Beyond the limit an old answer is
 * used on. A client without one is answered through the neighbour that its datagrams came from.
 * Dials have a limit of their own, so clients cannot hold them up.
 *
 * Without a kernel, the prefixes, routes and gateways of struct rn_net_if decide.
 *
 * One lcore owns each object; time is an argument. */
#pragma once
#include "dataplane/net/neigh.h"
#include "dataplane/net/route.h"
#include "util/bucket.h"

/* Questions a second, and in a burst: once for dials, and once for answers to clients. */
#define RN_HOP_QUESTIONS_PER_S 2000u
#define RN_HOP_QUESTIONS_BURST 64u

#define RN_HOP_LAST                1024U
#define RN_HOP_PATHS_PER_NEIGHBOUR 8u /* capacity of the cache of routes */

struct rn_hop_kernel {
  /* The route of a UDP datagram. With path->local.family 0 the kernel chooses the source. */
  void (*route)(void *ctx, const struct rn_net_if *nif, const struct rn_path *path,
                struct rn_route *out);
  /* What the kernel knows of a neighbour. Writes mac unless that is nothing. */
  enum rn_neigh_trust (*neighbour)(void *ctx, const struct rn_addr *addr, uint8_t mac[6]);
  /* Tells the operator that the node does not reach peer as the kernel does. */
  void (*explain)(void *ctx, uint64_t now_ns, const struct rn_net_if *nif,
                  const struct rn_addr *peer, const struct rn_route *route);
};

struct rn_hops_config {
  const struct rn_net_if *nif; /* outlives the object */
  struct rn_stats_net *st;
  uint32_t neighbours;                /* capacity: a power of two, 4..65,536 */
  uint64_t seed;                      /* random */
  const struct rn_hop_kernel *kernel; /* NULL: there is none */
  void *kernel_ctx;
  /* Sends an ARP request or a neighbour solicitation. */
  void (*solicit)(void *ctx, const struct rn_addr *source, const struct rn_addr *target);
  void *solicit_ctx;
};

struct rn_hops {
  struct rn_hops_config cfg;
  struct rn_neigh *neigh;   /* next hops: what ARP, NDP and the kernel say */
  struct rn_neigh *senders; /* peers, with the MAC address that their datagrams came from */
  struct rn_route_cache routes;
  struct rn_route_entry
      *last_route; /* of the last lookup, or NULL; it may have a new path by now */
  uint64_t generation;
  struct rn_bucket questions[2]; /* by rn_route_entry.dialled */
  /* The last lookups for each peer, by the end of its address. They are good for a moment. */
  struct rn_hop_last {
    struct rn_addr peer;
    uint8_t rx_mac[6], tx_mac[6];
    uint64_t rx_end_ns, tx_end_ns;
  } last[RN_HOP_LAST];
};

/* Bytes needed for the tables, 64-byte aligned; 0 if neighbours is out of range. */
size_t rn_hops_footprint(uint32_t neighbours);
/* Formats h and mem, which stay the caller's. RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_hops_init(struct rn_hops *h, void *mem, const struct rn_hops_config *cfg);

/* The address to dial peer from, with port 0. RN_OK; RN_ERR_AGAIN: too many questions, try again in
 * a millisecond; RN_ERR_NOENT: the peer cannot be reached, which is counted. */
int rn_hops_source(struct rn_hops *h, uint64_t now_ns, const struct rn_addr *peer,
                   struct rn_addr *out);

/* The MAC address for a datagram. RN_OK; RN_ERR_AGAIN: the next hop has been asked for it;
 * RN_ERR_NOENT: there is no route. mac may be written after an error too. */
int rn_hops_find(struct rn_hops *h, uint64_t now_ns, const struct rn_path *path, uint8_t mac[6]);

/* A datagram of peer came from mac. */
void rn_hops_heard(struct rn_hops *h, uint64_t now_ns, const struct rn_addr *peer,
                   const uint8_t mac[6]);
/* The MAC address that the last datagram of peer came from. False: it is not known. */
bool rn_hops_sender(struct rn_hops *h, const struct rn_addr *peer, uint8_t mac[6]);

/* The kernel's tables have changed: each path is asked for again, and used as before until then. */
void rn_hops_outdate(struct rn_hops *h);

/* Call a few times a second: asks the gateways of nif->routes whether they still answer. */
void rn_hops_tidy(struct rn_hops *h, uint64_t now_ns);
