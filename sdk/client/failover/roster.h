/* sdk/client/failover/roster.h: the servers that a client has heard of, and how it has fared with
 * each.
 *
 * A director that a new list lacks is not forgotten at once: the list may come from a director that
 * is cut off from its cluster. That is safe only for a director that says to which cluster and
 * group it belongs, so those of release 92b97d6 are forgotten. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "wire/director_list.h"

#define RN_ROSTER_MAX       (RN_DIRECTOR_LIST_MAX + 16u)
#define RN_ROSTER_FORMER_NS UINT64_C(600000000000) /* until an unlisted director is forgotten */

enum rn_listing {
  RN_UNLISTED, /* only met; it is dialled only if it is named */
  RN_FORMER,   /* an earlier list had it */
  RN_LISTED
};

/* Times are 0 if it has not happened. */
struct rn_roster_entry {
  struct rn_addr addr;
  enum rn_listing listing;
  bool draining;
  bool has_facts;     /* the director there answers with struct rn_director_facts */
  bool is_named;      /* it has answered at a named address */
  uint64_t rank;      /* higher is better; not 0 once it was listed */
  uint64_t group;     /* as it last said itself; 0: not known */
  uint64_t seen_ns;   /* last listed, or connected */
  uint64_t tried_ns;  /* a connection to it was made or lost */
  uint64_t lacked_ns; /* it had no worker for a call */
  uint64_t unfit_ns;  /* it proved to be no stand-in; the next list that has it clears this */
};

struct rn_roster {
  uint64_t id;   /* of the client, random */
  uint64_t zone; /* rn_bal_key of the client's zone; 0: none */
  uint32_t count;
  struct rn_roster_entry entries[RN_ROSTER_MAX];
};

/* zone may be NULL. */
void rn_roster_init(struct rn_roster *r, uint64_t id, const char *zone);

/* The entry of an address; NULL: there is none. */
const struct rn_roster_entry *rn_roster_find(const struct rn_roster *r, const struct rn_addr *addr);
/* The same, but it makes the entry. That may replace the unlisted one that was seen longest ago. */
struct rn_roster_entry *rn_roster_meet(struct rn_roster *r, const struct rn_addr *addr,
                                       uint64_t now_ns);

/* Takes a list in place of the last one. from_loopback: it came from this machine, so its loopback
 * addresses are ours. True if it offers a director that the last one did not. */
bool rn_roster_take(struct rn_roster *r, const struct rn_director_list_view *list,
                    bool from_loopback, uint64_t now_ns);
/* Makes an unlisted director a former one. */
void rn_roster_keep(struct rn_roster *r, const struct rn_addr *addr, uint64_t now_ns);
/* No director counts as listed any more, nor as a former one. */
void rn_roster_unlist(struct rn_roster *r);

/* How many entries have at least this listing. but: an address that does not count, or NULL. */
uint32_t rn_roster_count(const struct rn_roster *r, enum rn_listing least,
                         const struct rn_addr *but);
/* The rank of a listed director that takes clients; else 0. e may be NULL. */
uint64_t rn_roster_rank(const struct rn_roster_entry *e);

/* RN_OK, or RN_ERR_STATE: an address has two entries, or too many are listed. */
int rn_roster_check(const struct rn_roster *r);
