/* gateway/upstream.h: a loop's client of librpcnet. It takes renewed files by itself. */
#pragma once
#include "gateway/loop.h"
#include "util/err.h"

#define RN_GW_CONNECT_MS 60000u /* that calls wait for a connection, as they do for a service */

/* For any thread. NULL: the reason is logged. */
struct rpcnet_client *rn_gw_client_open(const struct rn_gw_options *o);

/* Takes over the client. False: it is closed, for lack of descriptors or memory. */
bool rn_gw_upstream_init(struct rn_gw_loop *l, struct rpcnet_client *client);

void rn_gw_upstream_drive(struct rn_gw_loop *l);

/* The client for a new call or stream. */
static inline struct rn_gw_upstream *rn_gw_upstream_take(struct rn_gw_loop *l) {
  l->upstream.is_due = true;
  return &l->upstream;
}
