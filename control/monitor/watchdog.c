/* control/monitor/watchdog.c: has rpcnetd restart a data plane in which an lcore hangs, and tells
 * rpcnetd that this process does not hang.
 *
 * It counts its own ticks, not time. So a pause of the whole node counts as one second. */
#include "control/node/node.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"

static struct progress {
  uint64_t published_ns;
  uint32_t still_s;
} lcores[RN_TOPO_LCORES_MAX];

static void on_attach(struct rn_node *n) {
  for (uint32_t i = 0; i < n->topo.lcore_count; i++)
    lcores[i] = (struct progress){ 0 };
}

/* A data plane that starts may take long, or wait for its port's peer. An adopted one has run. */
static bool should_turn(const struct rn_node *n, const struct rn_node_lcore *l) {
  return n->state == RN_NODE_SERVING ||
         (n->adopted && l->stats_ns != 0 && l->stats.lcore.turns > 0);
}

static void on_tick(struct rn_node *n, uint64_t now_ns) {
  const uint64_t most_s = n->cfg->node.hang_timeout_ns / RN_NS_PER_S;
  (void)now_ns;
  (void)rn_node_tell(n, RN_PARENT_ALIVE, 0);
  for (uint32_t i = 0; n->state != RN_NODE_NONE && i < n->topo.lcore_count; i++) {
    const struct rn_node_lcore *l = &n->lcores[i];
    struct progress *p = &lcores[i];
    p->still_s = l->stats_ns == p->published_ns && should_turn(n, l) ? p->still_s + 1 : 0;
    p->published_ns = l->stats_ns;
    if (most_s == 0 || p->still_s < most_s || n->stopping ||
        rn_node_tell(n, RN_PARENT_STOP, 0) != RN_OK)
      continue;
    rn_error(
        "lcore %u has made no progress for %u s (node.hang_timeout): restarting the data plane", i,
        p->still_s);
    n->stats.lcores_hung++;
    on_attach(n);
    return;
  }
}

const struct rn_feature rn_feature_watchdog = { .attach = on_attach, .tick = on_tick };
