/* tools/port_test/steer.c: a node's card spreads only UDP, so all echo replies come to one queue.
 * To reach another queue with them, the test changes how the card chooses. */
#include <rte_ethdev.h>
#include <rte_flow.h>

#include "tools/port_test/trial.h"

/* mlx5 would restart the port for a new table, which the sandbox does not allow. */
static bool has_mlx5(void) {
  struct rte_eth_dev_info info;
  for (uint16_t i = 0; i < RTE_MAX_ETHPORTS; i++) {
    if (rte_eth_dev_is_valid_port(i) && rte_eth_dev_info_get(i, &info) == 0 &&
        strncmp(info.driver_name, "mlx5", 4) == 0)
      return true;
  }
  return false;
}

static bool steer_by_rule(uint16_t ethdev, uint8_t family, uint16_t queue) {
  static struct rte_flow *rule;
  struct rte_flow_error error;
  const struct rte_flow_item pattern[] = {
    { .type = RTE_FLOW_ITEM_TYPE_ETH },
    { .type = family == 4 ? RTE_FLOW_ITEM_TYPE_IPV4 : RTE_FLOW_ITEM_TYPE_IPV6 },
    { .type = family == 4 ? RTE_FLOW_ITEM_TYPE_ICMP : RTE_FLOW_ITEM_TYPE_ICMP6 },
    { .type = RTE_FLOW_ITEM_TYPE_END },
  };
  const struct rte_flow_action actions[] = {
    { RTE_FLOW_ACTION_TYPE_QUEUE, &(struct rte_flow_action_queue){ .index = queue } },
    { .type = RTE_FLOW_ACTION_TYPE_END },
  };
  if (rule != NULL)
    (void)rte_flow_destroy(ethdev, rule, &error);
  rule = rte_flow_create(ethdev, &(struct rte_flow_attr){ .ingress = 1 }, pattern, actions, &error);
  return rule != NULL;
}

/* Hashes all IP packets, and puts this queue into every entry of the table. */
static bool steer_by_table(uint16_t ethdev, uint16_t queue) {
  struct rte_eth_rss_reta_entry64 table[RN_RSS_TABLE_MAX / RTE_ETH_RETA_GROUP_SIZE] = { 0 };
  struct rte_eth_dev_info info;
  if (rte_eth_dev_info_get(ethdev, &info) != 0 || info.reta_size == 0 ||
      info.reta_size > RN_RSS_TABLE_MAX)
    return false;
  struct rte_eth_rss_conf conf = { .rss_hf = info.flow_type_rss_offloads &
                                             (RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP) };
  (void)rte_eth_dev_rss_hash_update(ethdev, &conf); /* some cards always hash them */
  for (uint16_t i = 0; i < info.reta_size; i++) {
    table[i / RTE_ETH_RETA_GROUP_SIZE].mask |= UINT64_C(1) << i % RTE_ETH_RETA_GROUP_SIZE;
    table[i / RTE_ETH_RETA_GROUP_SIZE].reta[i % RTE_ETH_RETA_GROUP_SIZE] = queue;
  }
  return rte_eth_dev_rss_reta_update(ethdev, table, info.reta_size) == 0;
}

bool rn_trial_steer(struct rn_trial *t, uint8_t family, uint16_t queue) {
  if (t->cfg->port.driver != RN_CONFIG_DRIVER_nic)
    return false;
  return has_mlx5() ? steer_by_rule(t->port->ethdev, family, queue)
                    : steer_by_table(t->port->ethdev, queue);
}
