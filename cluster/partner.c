/* cluster/partner.c: the members that we ping besides those that we watch. A new member in each
 * round would cost a handshake each time, so we keep one partner for minutes. The rings alone
 * connect all members; partners make the ways shorter. */
#include "cluster/cluster_priv.h"

#define PARTNER_EACH   4u   /* rounds between two Pings */
#define PARTNER_ROUNDS 300u /* until another partner is drawn */

static bool may_partner(const struct rn_cluster *c, const struct rn_member *member,
                        const struct rn_member *than) {
  return member->state == RN_SWIM_ALIVE && rn_cluster_own(member) &&
         rn_round_unwatched(c, member, than);
}

/* A published node learns about this node only from our Pings, and an alias has no watcher. So
 * these still get their turn by chance. */
static void ping_by_chance(struct rn_cluster *c, uint64_t now_ns) {
  struct rn_member *member = rn_round_draw(c, rn_round_unwatched, NULL);
  if (member != NULL && member->alias)
    rn_round_address(c, &member->about->addr, now_ns);
  else if (member != NULL && !rn_cluster_own(member))
    rn_round_probe(c, member, now_ns);
}

void rn_partner_round(struct rn_cluster *c, uint64_t now_ns) {
  ping_by_chance(c, now_ns);
  if (c->partner == NULL || !may_partner(c, c->partner, NULL) ||
      c->rounds - c->partner_round >= PARTNER_ROUNDS) {
    c->partner = rn_round_draw(c, may_partner, NULL);
    c->partner_round = c->rounds;
  }
  if (c->partner != NULL && c->partner != c->compare.peer && c->rounds % PARTNER_EACH == 0)
    rn_round_news(c, c->partner, now_ns);
}
