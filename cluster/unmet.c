/* cluster/unmet.c: notices a node that reaches others, but that they cannot reach.
 *
 * Such a node refutes each suspicion, so it stays a member and gets no call. One is watched at a
 * time, until it answers or has been silent for a while. */
#include "cluster/cluster_priv.h"

#include <string.h>

#define UNMET_NS UINT64_C(5000000000)
#define EVIDENCE 3U /* requests without an answer, or suspicions without a request */

static bool is_watching(const struct rn_cluster *c, uint64_t now_ns) {
  const struct rn_cluster_unmet *u = &c->unmet;
  if (u->at.family == 0 || now_ns > u->last_ns + (2 * UNMET_NS))
    return false;
  if (u->id[0] != '\0') /* in a large cluster, we may never ask that member */
    return u->misses > 0 || now_ns <= u->since_ns + (2 * UNMET_NS);
  const struct rn_member *member = rn_members_by_addr(c->members, &u->at);
  return member == NULL || member->state != RN_SWIM_ALIVE;
}

const struct rn_cluster_unmet *rn_cluster_unmet(const struct rn_cluster *c, uint64_t now_ns) {
  const struct rn_cluster_unmet *u = &c->unmet;
  const bool is_sure =
      u->last_ns - u->since_ns >= UNMET_NS && (u->id[0] == '\0' || u->misses >= EVIDENCE);
  return is_sure && is_watching(c, now_ns) ? u : NULL;
}

void rn_unmet_stranger(struct rn_cluster *c, const struct rn_addr *at, const struct rn_addr *by,
                       uint64_t now_ns) {
  if (!is_watching(c, now_ns))
    c->unmet = (struct rn_cluster_unmet){ .at = *at, .by = *by, .since_ns = now_ns };
  if (rn_addr_eq(at, &c->unmet.at))
    c->unmet.last_ns = now_ns;
}

void rn_unmet_asked(struct rn_cluster *c, const struct rn_member *sender, bool was_suspect,
                    const struct rn_addr *by, uint64_t now_ns) {
  struct rn_cluster_unmet *u = &c->unmet;
  c->refuted_unasked = 0;
  if (sender == NULL)
    return;
  const struct rn_member_about *about = sender->about;
  if (strcmp(u->id, about->id) == 0 && !rn_addr_eq(&about->addr, &u->at)) /* it has moved */
    *u = (struct rn_cluster_unmet){ 0 };
  if (was_suspect && !is_watching(c, now_ns)) {
    *u = (struct rn_cluster_unmet){ .at = about->addr, .by = *by, .since_ns = now_ns };
    memcpy(u->id, about->id, about->id_len);
  }
  if (strcmp(u->id, about->id) == 0)
    u->last_ns = now_ns;
}

void rn_unmet_ended(struct rn_cluster *c, const struct rn_addr *to, const struct rn_member *from) {
  struct rn_cluster_unmet *u = &c->unmet;
  if (u->id[0] == '\0' || !rn_addr_eq(to, &u->at))
    return;
  if (from != NULL && strcmp(u->id, from->about->id) == 0)
    *u = (struct rn_cluster_unmet){ 0 };
  else
    u->misses++;
}

bool rn_cluster_is_unreached(const struct rn_cluster *c) { return c->refuted_unasked >= EVIDENCE; }
