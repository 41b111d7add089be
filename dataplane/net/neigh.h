/* dataplane/net/neigh.h: neighbour cache: the MAC address of each IP address on the link.
 *
 * The cache has a fixed size, in sets of four entries. A new entry replaces the least recently
 * confirmed one of its set. Entries come from received frames (the answer goes back to where the
 * question came from), from ARP, from neighbour discovery and from the kernel:
 *
 *      lookup          learn                    30 s without a frame
 *   -----------> ASKED -----> KNOWN (confirmed) --------------------> KNOWN (used on; asked again
 *                  |                                                    |    once a second)
 *                  +-- asked 3 times --> gone <----- asked 3 times -----+
 *
 * The intervals are those of RFC 4861 section 10. One lcore owns each table; time is an
 * argument. */
#pragma once
#include "dataplane/net/net.h"
#include "util/err.h"

struct rn_neigh;

/* Bytes needed, 64-byte aligned; 0 unless capacity is a power of two, 4..65,536. */
size_t rn_neigh_footprint(uint32_t capacity);

/* Formats mem, which stays the caller's. seed: random, so that an attacker cannot choose addresses
 * that share a set. st: the counters. RN_OK or RN_ERR_INVAL. Nothing to release. */
int rn_neigh_init(void *mem, uint32_t capacity, uint64_t seed, struct rn_stats_net *st,
                  struct rn_neigh **out);

/* A frame from addr (its port is ignored) came from mac: adds or confirms the entry. An entry that
 * was confirmed in the last second keeps its MAC address. */
void rn_neigh_learn(struct rn_neigh *t, uint64_t now_ns, const struct rn_addr *addr,
                    const uint8_t mac[6]);

/* The same, but only if the address is in the table: for unsolicited announcements. */
void rn_neigh_update(struct rn_neigh *t, uint64_t now_ns, const struct rn_addr *addr,
                     const uint8_t mac[6]);

/* A datagram of addr came from mac, which may be a router's or a balancer's. Confirms an entry that
 * has the same; one that has another is asked for again. */
void rn_neigh_compare(struct rn_neigh *t, uint64_t now_ns, const struct rn_addr *addr,
                      const uint8_t mac[6]);

/* What the kernel's table has for a neighbour. */
enum rn_neigh_trust {
  RN_NEIGH_NOTHING,
  RN_NEIGH_STALE, /* used, but asked for: the kernel checks only what it uses itself */
  RN_NEIGH_REACHABLE,
  RN_NEIGH_FIXED, /* set by the operator: no frame changes it */
};

/* Takes over the kernel's entry, if addr is in the table. mac is not read for RN_NEIGH_NOTHING. */
void rn_neigh_tell(struct rn_neigh *t, uint64_t now_ns, const struct rn_addr *addr,
                   enum rn_neigh_trust trust, const uint8_t mac[6]);
/* Whether the entry of addr is good without a request. */
bool rn_neigh_is_sure(struct rn_neigh *t, const struct rn_addr *addr);
/* Whether addr has had rn_neigh_tell, since it was added and since the last rn_neigh_untell. */
bool rn_neigh_was_told(struct rn_neigh *t, const struct rn_addr *addr);
void rn_neigh_untell(struct rn_neigh *t);

/* For a router that is watched all the time. True: send a request now, which is the case after each
 * second of silence. */
bool rn_neigh_probe(struct rn_neigh *t, uint64_t now_ns, const struct rn_addr *addr);
/* True, with mac written, if addr is known and has not left a request unanswered for a second. */
bool rn_neigh_answers(struct rn_neigh *t, const struct rn_addr *addr, uint8_t mac[6]);

enum rn_neigh_verdict {
  RN_NEIGH_NONE,      /* nothing known; nothing changed */
  RN_NEIGH_KNOWN,     /* mac is written */
  RN_NEIGH_KNOWN_ASK, /* mac is written, and it is time to ask again */
  RN_NEIGH_ASK,       /* not known: send a request for it now */
  RN_NEIGH_WAIT,      /* not known: asked less than a second ago */
};

/* Looks up without asking: RN_NEIGH_NONE or RN_NEIGH_KNOWN. */
enum rn_neigh_verdict rn_neigh_peek(struct rn_neigh *t, const struct rn_addr *addr, uint8_t mac[6]);

/* Looks up the next hop of a frame that is to be sent. Returns any verdict but RN_NEIGH_NONE. */
enum rn_neigh_verdict rn_neigh_lookup(struct rn_neigh *t, uint64_t now_ns,
                                      const struct rn_addr *addr, uint8_t mac[6]);

/* Checks all invariants, for tests and fuzzers. RN_OK or RN_ERR_STATE. */
int rn_neigh_check(const struct rn_neigh *t);
