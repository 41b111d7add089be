/* lib/util/rss.h: Receive Side Scaling: computes into which of its queues a network card puts a
 * datagram. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/addr.h"

#define RN_RSS_KEY_MAX   52u
#define RN_RSS_KEY_MIN   40u /* the 36 bytes of an IPv6 flow, and 4 more */
#define RN_RSS_TABLE_MAX 512u

/* The settings of a card. */
struct rn_rss {
  uint8_t key[RN_RSS_KEY_MAX]; /* RN_RSS_KEY_MIN bytes or more */
  uint16_t table[RN_RSS_TABLE_MAX];
  uint32_t entries; /* of the table, a power of two; 0: not known */
};

/* The Toeplitz hash over both addresses and both ports of a datagram as it is received:
 * path->remote is its sender. */
uint32_t rn_rss_hash(const uint8_t key[RN_RSS_KEY_MIN], const struct rn_path *path);

/* The queue of such a datagram. rss->entries is not 0. */
uint16_t rn_rss_queue(const struct rn_rss *rss, const struct rn_path *path);

/* Fills rss->table so that each of 1..32 queues gets the datagrams of every peer to one of any 63
 * consecutive local ports. That holds for one family, 4 or 6. The queues get equal shares of the
 * table. False, and the table is unchanged: rss->key tells too few of these ports apart. */
bool rn_rss_cover(struct rn_rss *rss, uint16_t queues, uint8_t family);
