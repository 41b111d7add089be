/* control/members/cluster_warnings.c */
#include "control/members/cluster_warnings.h"

#include <inttypes.h>

#include "control/members/event_log.h"
#include "sys/clock.h"

#define EVERY_NS UINT64_C(60000000000)
#define ALONE_NS UINT64_C(10000000000) /* without an answer of any seed, before it is logged */

/* Once is no proof: this node may have moved, with a clock that is behind. */
static void warn_of_twin(struct rn_cluster_warnings *w, const struct rn_members *m,
                         uint64_t now_ns) {
  uint64_t held_back;
  if (rn_members_stats(m)->twins < w->twins_said + 3 ||
      !rn_log_may(&w->twin_limit, now_ns, EVERY_NS, 1, &held_back))
    return;
  w->twins_said = rn_members_stats(m)->twins;
  rn_warn("cluster: a node at another address has the id %s too. Give each node a "
          "cluster.node_id of its own",
          rn_members_self(m)->about->id);
}

static void warn_of_foreigner(struct rn_cluster_warnings *w, const struct rn_cluster *c,
                              uint64_t now_ns) {
  const struct rn_cluster_foreigner *f = rn_cluster_foreigner(c);
  const uint64_t refused = rn_cluster_stats(c)->foreign;
  char addr[RN_ADDR_TEXT_BYTES];
  uint64_t held_back;
  if (refused == w->foreign_said || !rn_log_may(&w->foreign_limit, now_ns, EVERY_NS, 3, &held_back))
    return;
  rn_warn("cluster: %s (%s) is refused: its cluster.name is \"%s\", and this node has another. "
          "Updates refused since the last such line: %" PRIu64,
          f->id, rn_addr_text(&f->addr, addr), f->name, refused - w->foreign_said);
  w->foreign_said = refused;
}

static void warn_of_unmet(struct rn_cluster_warnings *w, const struct rn_cluster *c,
                          uint64_t now_ns) {
  const struct rn_cluster_unmet *u = rn_cluster_unmet(c, now_ns);
  char at[RN_ADDR_TEXT_BYTES], by[RN_ADDR_TEXT_BYTES];
  uint64_t held_back;
  if (u != NULL && rn_log_may(&w->unmet_limit, now_ns, EVERY_NS, 1, &held_back))
    rn_warn("cluster: a node gossips from %s, but does not answer at %s, which it advertises. So "
            "%s %s. Let UDP pass to that address, or set cluster.advertise_addr on that node",
            rn_addr_text(&u->by, by), rn_addr_text(&u->at, at), u->id[0] != '\0' ? u->id : "it",
            u->id[0] != '\0' ? "gets no calls" : "is no member");
  if (rn_cluster_is_unreached(c) &&
      rn_log_may(&w->unreached_limit, now_ns, EVERY_NS, 1, &held_back))
    rn_warn("cluster: other members do not reach this node at %s, which it advertises. Correct "
            "cluster.advertise_addr, or let UDP pass to that address",
            rn_addr_text(&rn_members_self(rn_cluster_members(c))->about->addr, at));
}

static void warn_of_full_table(struct rn_cluster_warnings *w, const struct rn_members *m,
                               uint64_t now_ns) {
  uint64_t held_back;
  if (rn_members_nearly_full(m) && rn_log_may(&w->full_limit, now_ns, 60 * EVERY_NS, 1, &held_back))
    rn_warn(
        "cluster: %u members, with those that have failed or left, fill over 80 %% of the table. "
        "Raise cluster.members",
        rn_members_count(m));
}

void rn_cluster_warn(struct rn_cluster_warnings *w, const struct rn_cluster *c, uint64_t now_ns) {
  warn_of_twin(w, rn_cluster_members(c), now_ns);
  warn_of_full_table(w, rn_cluster_members(c), now_ns);
  warn_of_foreigner(w, c, now_ns);
  warn_of_unmet(w, c, now_ns);
}

void rn_cluster_warn_of_silence(struct rn_cluster_warnings *w, const struct rn_cluster *c,
                                const struct rn_config_cluster *cfg, bool alone, uint64_t now_ns) {
  char addr[RN_ADDR_TEXT_BYTES];
  uint64_t held_back;
  if (cfg->seeds_count == 0 || !alone) {
    w->alone_ns = 0;
    return;
  }
  if (w->alone_ns == 0)
    w->alone_ns = now_ns;
  if (now_ns - w->alone_ns >= ALONE_NS &&
      rn_log_may(&w->alone_limit, now_ns, EVERY_NS, 1, &held_back))
    rn_warn("cluster: none of cluster.seeds answers. Look at their addresses; whether they reach "
            "this node at %s, and no other node has that address (cluster.advertise_addr); whether "
            "their certificates are trusted here (cluster.ca) and valid for \"%s\" "
            "(cluster.server_name); and at cluster.peers and cluster.name on both sides",
            rn_addr_text(&rn_members_self(rn_cluster_members(c))->about->addr, addr),
            cfg->server_name);
}

void rn_cluster_log_event(struct rn_cluster_warnings *w, enum rn_cluster_event_type type,
                          const struct rn_member *member, const struct rn_partition *p,
                          uint64_t now_ns) {
  static const char *const sides[] = { "is whole", "may be partitioned", "is partitioned" };
  char addr[RN_ADDR_TEXT_BYTES];
  uint64_t held_back;
  if (type == RN_CLUSTER_PARTITION)
    rn_warn("cluster: the network %s: %u members reached, %u not%s", sides[p->state], p->reached,
            p->out, p->minority ? "; this is the smaller side" : "");
  if (type == RN_CLUSTER_PARTITION ||
      !rn_log_may(&w->event_limit, now_ns, 100 * RN_NS_PER_MS, 100, &held_back))
    return;
  if (held_back > 0)
    rn_info("cluster: %llu more lines were suppressed; \"rpcnetctl events\" shows "
            "the newest",
            (unsigned long long)held_back);
  rn_info("cluster: %s %s (%s), incarnation %llu", member->about->id, rn_event_name(type),
          rn_addr_text(&member->about->addr, addr), (unsigned long long)member->incarnation);
}
