/* sdk/client/lookup.h: finds the addresses of hosts without making the caller wait, and hands them
 * out in the order in which to dial them. Each name is looked up by a thread of its own, which
 * lives until the system has answered. So a silent name server delays only its own names.
 *
 * The families of a host alternate (RFC 8305 section 4). The hosts take turns, in their order, with
 * two addresses each. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/failover/found.h"
#include "util/target.h"

#define RN_LOOKUP_HOSTS 8u
#define RN_LOOKUP_ADDRS 64u /* of each host; others are left out */

struct rn_query;

/* Begins as zero. The fields belong to the functions below. */
struct rn_lookup {
  struct rn_query *queries[RN_LOOKUP_HOSTS]; /* NULL: it could not be started */
  uint64_t taken[RN_LOOKUP_HOSTS];           /* a bit for each address that was handed out */
  uint64_t taken_more;                       /* the same for struct rn_lookup_more */
  uint32_t count;
};

/* Addresses that come before those of the hosts, in their own order. */
struct rn_lookup_more {
  const struct rn_addr *addrs;
  uint32_t count;      /* 0..64 */
  uint32_t target_idx; /* for those that no host has */
  /* True for an address that is not handed out now, also for one of a host. */
  bool (*skips)(const void *ctx, const struct rn_found *at);
  const void *ctx;
};

struct rn_lookup_order {
  struct rn_addr special;            /* comes last, if a host has it */
  bool hurried;                      /* do not wait for a name whose turn it is */
  const struct rn_lookup_more *more; /* may be NULL */
};

/* Begins a round with 1..RN_LOOKUP_HOSTS targets, the same each time. They are copied. A name that
 * was too slow for the last round is not looked up again: its result serves this one. bell: an
 * eventfd that rings with each result; it is duplicated. */
void rn_lookup_begin(struct rn_lookup *l, const struct rn_target *targets, uint32_t count,
                     int bell);

/* RN_OK: *out is the next address. RN_ERR_AGAIN: a name is being looked up. RN_ERR_NOENT: all
 * addresses were handed out. */
int rn_lookup_next(struct rn_lookup *l, const struct rn_lookup_order *order, struct rn_found *out);

/* How many addresses there are. A name that is being looked up counts as one. */
uint32_t rn_lookup_count(const struct rn_lookup *l);

/* For a round without any address. RN_ERR_NOENT: none of the hosts exists. RN_ERR_SYS: a later
 * lookup may succeed. *why is a static text. */
int rn_lookup_failure(const struct rn_lookup *l, const char **why);

/* Forgets all results. May be called at any time; l may begin again. */
void rn_lookup_end(struct rn_lookup *l);
