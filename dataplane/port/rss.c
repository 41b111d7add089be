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

/* Asks the device to use the queues round-robin, and then reads the table: the device may not let
 * us choose. */
static int table_of(const struct rn_port *p, uint16_t entries,
                    struct rte_eth_rss_reta_entry64 table[GROUPS]) {
  for (uint16_t i = 0; i < entries; i++) {
    table[i / RTE_ETH_RETA_GROUP_SIZE].mask = UINT64_MAX;
    table[i / RTE_ETH_RETA_GROUP_SIZE].reta[i % RTE_ETH_RETA_GROUP_SIZE] = i % p->queues;
  }
  (void)rte_eth_dev_rss_reta_update(p->ethdev, table, entries);
  return rte_eth_dev_rss_reta_query(p->ethdev, table, entries);
}

void rn_ethdev_read_rss(struct rn_port *p) {
  struct rte_eth_dev_info info;
  struct rte_eth_rss_reta_entry64 table[GROUPS] = { 0 };
  struct rn_rss rss = { 0 };
  struct rte_eth_rss_conf conf = { .rss_key = rss.key, .rss_key_len = sizeof(rss.key) };
  if (p->queues < 2 || rte_eth_dev_info_get(p->ethdev, &info) != 0)
    return;
  const uint16_t entries = info.reta_size;
  const bool known_size = entries >= RTE_ETH_RETA_GROUP_SIZE && entries <= RN_RSS_TABLE_MAX &&
                          (entries & (entries - 1)) == 0;
  /* A device that tells no length has the usual 40 bytes. */
  const bool whole_key = info.hash_key_size == 0 || info.hash_key_size >= RN_RSS_KEY_MIN;
  if (!known_size || table_of(p, entries, table) != 0 || !whole_key ||
      rte_eth_dev_rss_hash_conf_get(p->ethdev, &conf) != 0 ||
      (conf.rss_hf & RTE_ETH_RSS_NONFRAG_IPV4_UDP) == 0 ||
      (conf.algorithm != RTE_ETH_HASH_FUNCTION_DEFAULT &&
       conf.algorithm != RTE_ETH_HASH_FUNCTION_TOEPLITZ))
    return;
  for (uint16_t i = 0; i < entries; i++)
    rss.table[i] = table[i / RTE_ETH_RETA_GROUP_SIZE].reta[i % RTE_ETH_RETA_GROUP_SIZE];
  rss.entries = entries;
  p->rss = rss;
}
