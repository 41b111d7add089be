/* dataplane/port/rss.c: how a device spreads datagrams over its queues. */
#include "dataplane/port/ethdev.h"

#include <string.h>

#include <rte_ethdev.h>

#define GROUPS (RN_RSS_TABLE_MAX / RTE_ETH_RETA_GROUP_SIZE)

void rn_ethdev_spread(const struct rn_port *p, uint16_t queues, struct rte_eth_conf *conf) {
  struct rte_eth_dev_info info;
  if (queues < 2 || rte_eth_dev_info_get(p->ethdev, &info) != 0)
    return;
  conf->rx_adv_conf.rss_conf.rss_hf =
      info.flow_type_rss_offloads & (RTE_ETH_RSS_NONFRAG_IPV4_UDP | RTE_ETH_RSS_NONFRAG_IPV6_UDP);
  if (conf->rx_adv_conf.rss_conf.rss_hf != 0)
    conf->rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
}

/* Asks the device to use rss->table, and then reads the table: the device may not let us choose. */
static bool exchange_table(const struct rn_port *p, struct rn_rss *rss) {
  struct rte_eth_rss_reta_entry64 table[GROUPS] = { 0 };
  const uint16_t entries = (uint16_t)rss->entries;
  for (uint16_t i = 0; i < entries; i++) {
    table[i / RTE_ETH_RETA_GROUP_SIZE].mask = UINT64_MAX;
    table[i / RTE_ETH_RETA_GROUP_SIZE].reta[i % RTE_ETH_RETA_GROUP_SIZE] = rss->table[i];
  }
  (void)rte_eth_dev_rss_reta_update(p->ethdev, table, entries);
  if (rte_eth_dev_rss_reta_query(p->ethdev, table, entries) != 0)
    return false;
  for (uint16_t i = 0; i < entries; i++)
    rss->table[i] = table[i / RTE_ETH_RETA_GROUP_SIZE].reta[i % RTE_ETH_RETA_GROUP_SIZE];
  return true;
}

void rn_ethdev_read_rss(struct rn_port *p, const struct rn_port_config *cfg) {
  struct rte_eth_dev_info info;
  struct rn_rss rss = { 0 };
  struct rte_eth_rss_conf conf = { .rss_key = rss.key, .rss_key_len = sizeof(rss.key) };
  if (p->queues < 2 || rte_eth_dev_info_get(p->ethdev, &info) != 0)
    return;
  const uint16_t entries = info.reta_size;
  if (entries < RTE_ETH_RETA_GROUP_SIZE || entries > RN_RSS_TABLE_MAX ||
      (entries & (entries - 1)) != 0)
    return;
  rss.entries = entries;
  for (uint16_t i = 0; i < entries; i++)
    rss.table[i] = i % p->queues;
  /* A device that tells no length has the usual 40 bytes. */
  const bool whole_key = info.hash_key_size == 0 || info.hash_key_size >= RN_RSS_KEY_MIN;
  if (!exchange_table(p, &rss) || !whole_key ||
      rte_eth_dev_rss_hash_conf_get(p->ethdev, &conf) != 0 ||
      (conf.rss_hf & RTE_ETH_RSS_NONFRAG_IPV4_UDP) == 0 ||
      (conf.algorithm != RTE_ETH_HASH_FUNCTION_DEFAULT &&
       conf.algorithm != RTE_ETH_HASH_FUNCTION_TOEPLITZ))
    return;
  const uint8_t family = cfg->profile->addresses[0].addr.family == 6 ? 6 : 4;
  if (cfg->deals_ports && rn_rss_cover(&rss, p->queues, family) && !exchange_table(p, &rss))
    return;
  p->rss = rss;
}
