/* bench/cluster/plain_partner.c: replaces cluster/partner.c in plain SWIM, which probes another
 * random member in each round. */
#include "cluster/cluster_priv.h"

void rn_partner_round(struct rn_cluster *c, uint64_t now_ns) {
  struct rn_member *member = rn_round_draw(c, rn_round_unwatched, NULL);
  if (member != NULL)
    rn_round_probe(c, member, now_ns);
}
