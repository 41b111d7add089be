/* control/monitor/slow_plugins.c: logs the plugins that ran for longer than their budget. */
#include "control/node/feature.h"
#include "sys/clock.h"
#include "sys/log.h"

static void log_slow_plugin(struct rn_node *n, uint32_t idx, const struct rn_msg *m) {
  static struct rn_log_limit limit;
  const struct rn_msg_plugin_slow *slow = &m->plugin_slow;
  uint64_t suppressed;
  (void)n;
  if (rn_log_may(&limit, rn_sys_now_ns(), RN_NS_PER_S, 10, &suppressed))
    rn_warn("%.*s ran for %llu us, its budget is %llu us; %llu such run(s) on lcore %u since its "
            "last report",
            (int)m->tail_bytes, (const char *)m->tail, (unsigned long long)(slow->took_ns / 1000),
            (unsigned long long)(slow->budget_ns / 1000), (unsigned long long)slow->runs, idx);
}

const struct rn_feature rn_feature_slow_plugins = { .messages = RN_FEATURE_WANTS(PLUGIN_SLOW),
                                                    .message = log_slow_plugin };
