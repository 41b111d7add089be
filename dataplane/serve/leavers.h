/* dataplane/serve/leavers.h: the workers that drain, or whose services do, and that still admit
 * calls as a last resort (wait/last_resort.h). They are in no route's set for those methods. */
#pragma once
#include "cluster/balance/worker_set.h"
#include "wire/tags.h"

#define RN_LEAVERS 16U /* the one that was heard of longest ago is forgotten first */
/* A draining member of a cluster of 1,000 tells of itself every 2 s. */
#define RN_LEAVER_NS UINT64_C(3000000000)

struct rn_leaver {
  struct rn_bal_worker worker; /* its key, its address, and the methods that it still admits */
  struct rn_tags tags;         /* the first that were heard: it drops apps.tags while it drains */
  uint64_t until_ns;
};

/* All zeros at first. */
struct rn_leavers {
  struct rn_leaver of[RN_LEAVERS];
  uint64_t until_ns; /* the latest of all */
  uint32_t turn;
};

/* Reads the key, the address and the tags of `heard`. is_whole: its node drains. */
void rn_leavers_note(struct rn_leavers *l, const struct rn_leaver *heard, bool is_whole,
                     uint64_t now_ns);

/* One that has the tags of a route and offers the method; several take turns. NULL: none. */
const struct rn_bal_worker *rn_leavers_pick(struct rn_leavers *l, const struct rn_tags *wanted,
                                            uint64_t method_key, uint64_t now_ns);
