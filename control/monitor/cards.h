/* control/monitor/cards.h: the extended statistics of the port's cards. On the event loop. */
#pragma once
#include "control/node/node.h"
#include "topo/xstats.h"

/* Finds the cards that the data plane has opened, and returns how many. They point into the region,
 * so use them before the event loop goes on. */
uint32_t rn_cards_of(const struct rn_node *n, struct rn_xstats_card out[RN_CONFIG_MEMBERS_MAX]);

/* The response to rpcnetctl xstats, which the caller must free(). NULL: out of memory. */
char *rn_cards_json(struct rn_node *n, size_t *len);
